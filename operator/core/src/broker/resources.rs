//! Returns the CPU and memory of a node.

use std::collections::BTreeMap;

use entente_crds::Broker;
use k8s_openapi::api::core::v1::ResourceRequirements;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

use crate::k8s_quantity;

/// Returns the resources of the container: either the declared ones or the documented defaults. The two are not
/// mixed: a Broker that declares only requests gets no limits.
pub fn requirements(broker: &Broker) -> ResourceRequirements {
    broker.spec.resources.clone().unwrap_or_else(|| {
        let quantities = |pairs: &[(&str, &str)]| -> BTreeMap<String, Quantity> {
            pairs.iter().map(|(name, value)| ((*name).to_owned(), Quantity((*value).to_owned()))).collect()
        };
        ResourceRequirements {
            requests: Some(quantities(&[("cpu", "250m"), ("memory", "512Mi")])),
            limits: Some(quantities(&[("memory", "2Gi")])),
            claims: None,
        }
    })
}

/// Returns the memory limit in bytes, if there is one.
pub fn memory_limit(broker: &Broker) -> Option<i128> {
    let requirements = requirements(broker);
    let limit = requirements.limits.as_ref()?.get("memory")?;
    k8s_quantity::units(&limit.0).filter(|bytes| *bytes > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::testing::{broker, quantities};

    #[test]
    fn defaults_are_as_documented() {
        let main = broker("main", "messaging", |_| {});
        let requirements = requirements(&main);
        assert_eq!(requirements.requests, Some(quantities(&[("cpu", "250m"), ("memory", "512Mi")])));
        assert_eq!(memory_limit(&main), Some(2 << 30));
    }

    #[test]
    fn declared_resources_stand_alone() {
        let main = broker("main", "messaging", |spec| {
            let requests = Some(quantities(&[("cpu", "2")]));
            spec.resources = Some(ResourceRequirements { requests, ..ResourceRequirements::default() });
        });
        assert_eq!(requirements(&main).limits, None);
        assert_eq!(memory_limit(&main), None);
    }
}
