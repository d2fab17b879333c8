//! Builds the Services of a Broker: those for clients, and a headless one for the DNS names of the nodes.

use std::collections::BTreeMap;

use entente_crds::Broker;
use entente_crds::broker::{ExternalAccess, ServiceMetadata, ServiceType, TrafficPolicy};
use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::listeners::Listener;
use super::names::{self, Identity};
use super::{listeners, metadata, serving};

/// Builds the Service that clients connect to. It selects ready nodes only, without those that do not answer; see
/// [`super::serving`].
pub fn client(broker: &Broker, identity: Identity<'_>) -> Service {
    let mut listeners = listeners::client_listeners(broker);
    listeners.extend(listeners::operational_listeners(broker));
    listeners.push(listeners::LOOK_LISTENER);
    Service {
        metadata: with_declared(identity, names::client_service(identity.name), broker.spec.service.as_ref()),
        spec: Some(ServiceSpec {
            type_: Some("ClusterIP".to_owned()),
            selector: Some(serving_nodes(identity)),
            ports: Some(service_ports(&listeners)),
            ..ServiceSpec::default()
        }),
        status: None,
    }
}

/// Builds the Service for clients outside the cluster, if one is declared. The HTTP API and the metrics stay inside.
pub fn external(broker: &Broker, identity: Identity<'_>) -> Option<Service> {
    let ExternalAccess { type_, metadata, load_balancer_class, load_balancer_source_ranges, external_traffic_policy } =
        broker.spec.external_access.clone()?;
    let type_ = match type_ {
        ServiceType::LoadBalancer => "LoadBalancer",
        ServiceType::NodePort => "NodePort",
    };
    let policy = match external_traffic_policy {
        TrafficPolicy::Cluster => "Cluster",
        TrafficPolicy::Local => "Local",
    };
    Some(Service {
        metadata: with_declared(identity, names::external_service(identity.name), Some(&metadata)),
        spec: Some(ServiceSpec {
            type_: Some(type_.to_owned()),
            selector: Some(serving_nodes(identity)),
            ports: Some(service_ports(&listeners::client_listeners(broker))),
            external_traffic_policy: Some(policy.to_owned()),
            load_balancer_class,
            load_balancer_source_ranges: Some(load_balancer_source_ranges).filter(|ranges| !ranges.is_empty()),
            ..ServiceSpec::default()
        }),
        status: None,
    })
}

fn with_declared(identity: Identity<'_>, name: String, declared: Option<&ServiceMetadata>) -> ObjectMeta {
    let mut owned = metadata::owned(identity, name);
    if let Some(ServiceMetadata { labels, annotations }) = declared {
        metadata::add(&mut owned, labels, annotations);
    }
    owned
}

fn serving_nodes(identity: Identity<'_>) -> BTreeMap<String, String> {
    let mut selector = metadata::selector(identity.name);
    selector.extend(serving::label(true));
    selector
}

/// Builds the headless Service, which gives each node a DNS name. The names also resolve before the nodes are ready,
/// because nodes must find each other to become ready.
pub fn headless(broker: &Broker, identity: Identity<'_>) -> Service {
    let mut listeners = listeners::INTERNAL_LISTENERS.to_vec();
    listeners.extend(listeners::client_listeners(broker));
    listeners.extend(listeners::operational_listeners(broker));
    Service {
        metadata: metadata::owned(identity, names::headless_service(identity.name)),
        spec: Some(ServiceSpec {
            cluster_ip: Some("None".to_owned()),
            publish_not_ready_addresses: Some(true),
            selector: Some(metadata::selector(identity.name)),
            ports: Some(service_ports(&listeners)),
            ..ServiceSpec::default()
        }),
        status: None,
    }
}

fn service_ports(listeners: &[Listener]) -> Vec<ServicePort> {
    listeners
        .iter()
        .map(|listener| ServicePort {
            name: Some(listener.name.to_owned()),
            port: listener.port,
            protocol: Some("TCP".to_owned()),
            target_port: Some(IntOrString::Int(listener.port)),
            ..ServicePort::default()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::testing::broker;

    fn ports(service: &Service) -> Vec<(String, i32)> {
        let ports = service.spec.as_ref().unwrap().ports.as_ref().unwrap();
        ports.iter().map(|port| (port.name.clone().unwrap(), port.port)).collect()
    }

    #[test]
    fn clients_see_ready_nodes_and_no_distribution_port() {
        let main = broker("main", "messaging", |_| {});
        let service = client(&main, names::identity(&main).unwrap());
        assert_eq!(service.metadata.name.as_deref(), Some("main"));
        assert_eq!(service.spec.as_ref().unwrap().publish_not_ready_addresses, None);
        let expected = [("amqps", 5671), ("management", 15671), ("prometheus", 15691), ("look", 15680)];
        assert_eq!(ports(&service), expected.map(|(name, port)| (name.to_owned(), port)));
        let selector = service.spec.unwrap().selector.unwrap();
        assert_eq!(selector.get("entente.dev/serving").map(String::as_str), Some("true"));
    }

    #[test]
    fn nodes_find_each_other_before_they_are_ready() {
        let main = broker("main", "messaging", |_| {});
        let spec = headless(&main, names::identity(&main).unwrap()).spec.unwrap();
        assert_eq!(spec.cluster_ip.as_deref(), Some("None"));
        assert_eq!(spec.publish_not_ready_addresses, Some(true));
        assert!(!spec.selector.unwrap().contains_key("entente.dev/serving"), "a node out of service keeps its name");
    }
}
