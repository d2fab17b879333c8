//! Grows the volumes of a Broker.
//!
//! The claim template of a `StatefulSet` cannot be changed, so the operator grows the claims themselves. The storage
//! class decides whether a volume can grow.

use entente_crds::Broker;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use serde_json::{Value, json};

use super::names;
use super::names::Identity;
use crate::k8s_quantity;

/// Seconds after which the operator tries again to grow a volume whose growth was refused. A change of the Broker
/// ends the pause at once.
pub const GROWTH_RETRY_SECONDS: i64 = 600;
/// Seconds that a volume may take to grow. A file system grows while it is mounted, and some drivers are slow.
pub const GROWTH_TIMEOUT_SECONDS: i64 = 300;
/// Reason of the condition `VolumesGrown`: the storage refuses to grow.
pub const GROWTH_REFUSED: &str = "GrowthRefused";
/// Reason of the condition `VolumesGrown`: the volume was asked to grow and has not grown yet.
pub const GROWTH_PENDING: &str = "GrowthPending";

/// Upper limit for the number of nodes. No Broker has that many.
const MOST_NODES: i32 = 10;

/// The reason why volumes are smaller than declared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotGrown {
    pub reason: &'static str,
    pub message: String,
}

/// Returns the names of the data claims whose request must be raised. Only a bound claim can grow.
pub fn to_grow(broker: &Broker, claims: &[PersistentVolumeClaim]) -> Vec<String> {
    let desired_size = k8s_quantity::nanos(&broker.spec.storage.size);
    let declared = claims_of(broker, claims).filter(|claim| is_bound(claim) && requested(claim) < desired_size);
    declared.filter_map(|claim| claim.metadata.name.clone()).collect()
}

/// Returns a problem for the first volume that was asked to grow to the declared size and is still smaller.
pub fn unfinished_growth(broker: &Broker, claims: &[PersistentVolumeClaim]) -> Option<NotGrown> {
    let size = &broker.spec.storage.size;
    let desired_size = k8s_quantity::nanos(size);
    let smaller =
        |claim: &&PersistentVolumeClaim| is_bound(claim) && requested(claim) >= desired_size && capacity(claim) < desired_size;
    let claim = claims_of(broker, claims).find(smaller)?;
    let conditions = claim.status.iter().flat_map(|status| status.conditions.iter().flatten());
    // The resizer writes there what it waits for, or what went wrong.
    let messages: Vec<&str> = conditions.filter_map(|condition| condition.message.as_deref()).collect();
    let details = if messages.is_empty() { String::new() } else { format!(": {}", messages.join("; ")) };
    let name = claim.metadata.name.as_deref().unwrap_or_default();
    let message = format!(
        "the volume {name} was asked to grow to {size}, and has not{details}; see whether the driver of its StorageClass can expand volumes that are in use, or set storage.size back"
    );
    Some(NotGrown { reason: GROWTH_PENDING, message })
}

/// Returns how many nodes had volumes, if fewer are declared now. This occurs, for example, when a Broker is created
/// again over the volumes of a deleted one.
pub fn previous_node_count(broker: &Broker, claims: &[PersistentVolumeClaim]) -> Option<i32> {
    let name = broker.metadata.name.as_deref().unwrap_or_default();
    let is_there = |ordinal: &i32| {
        let name = names::volume_claim(name, *ordinal);
        claims.iter().any(|claim| claim.metadata.name.as_ref() == Some(&name) && is_bound(claim))
    };
    (broker.spec.replicas..MOST_NODES).rfind(is_there).map(|last| last + 1)
}

/// Returns the commands that recreate the nodes of a Broker whose storage was declared wrongly from the start.
/// Nothing is lost as long as no volume is bound. Returns `None` if a volume is bound.
pub fn recreate_commands(identity: Identity<'_>, claims: &[PersistentVolumeClaim]) -> Option<String> {
    if claims.iter().any(is_bound) {
        return None;
    }
    let Identity { namespace, name, .. } = identity;
    let names: Vec<&str> = claims.iter().filter_map(|claim| claim.metadata.name.as_deref()).collect();
    let claims =
        if names.is_empty() { String::new() } else { format!(" && kubectl -n {namespace} delete pvc {}", names.join(" ")) };
    Some(format!(
        "no volume is there yet, so that nothing is lost by making the nodes anew: kubectl -n {namespace} delete statefulset {}{claims}",
        names::stateful_set(name)
    ))
}

/// Returns the patch that grows one claim.
pub fn patch(size: &str) -> Value {
    json!({"spec": {"resources": {"requests": {"storage": size}}}})
}

fn claims_of<'a>(broker: &Broker, claims: &'a [PersistentVolumeClaim]) -> impl Iterator<Item = &'a PersistentVolumeClaim> {
    let name = broker.metadata.name.as_deref().unwrap_or_default();
    let names: Vec<String> = (0..broker.spec.replicas).map(|ordinal| names::volume_claim(name, ordinal)).collect();
    claims.iter().filter(move |claim| claim.metadata.name.as_ref().is_some_and(|name| names.contains(name)))
}

fn is_bound(claim: &PersistentVolumeClaim) -> bool {
    claim.status.as_ref().and_then(|status| status.phase.as_deref()) == Some("Bound")
}

fn requested(claim: &PersistentVolumeClaim) -> Option<i128> {
    let requests = claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?;
    k8s_quantity::nanos(&requests.get("storage")?.0)
}

fn capacity(claim: &PersistentVolumeClaim) -> Option<i128> {
    k8s_quantity::nanos(&claim.status.as_ref()?.capacity.as_ref()?.get("storage")?.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::testing::broker;

    fn claim(name: &str, size: &str, capacity: Option<&str>) -> PersistentVolumeClaim {
        let status = capacity.map(|capacity| json!({"phase": "Bound", "capacity": {"storage": capacity}}));
        serde_json::from_value(json!({
            "metadata": {"name": name},
            "spec": {"resources": {"requests": {"storage": size}}},
            "status": status.unwrap_or(json!({"phase": "Pending"}))
        }))
        .unwrap()
    }

    fn main() -> Broker {
        broker("main", "messaging", |spec| spec.storage.size = "20Gi".into())
    }

    #[test]
    fn only_own_claims_that_are_bound_and_too_small_grow() {
        let claims = [
            claim("data-main-broker-0", "10Gi", Some("10Gi")),
            claim("data-main-broker-1", "20480Mi", Some("20Gi")),
            claim("data-main-broker-2", "10Gi", None),
            claim("data-main-broker-3", "10Gi", Some("10Gi")),
            claim("data-other-broker-0", "1Gi", Some("1Gi")),
        ];
        assert_eq!(to_grow(&main(), &claims), ["data-main-broker-0"]);
    }

    #[test]
    fn a_volume_that_was_asked_to_grow_and_does_not_is_named_with_the_cause() {
        let mut slow = claim("data-main-broker-1", "20Gi", Some("10Gi"));
        assert_eq!(unfinished_growth(&main(), &[claim("data-main-broker-0", "20Gi", Some("20Gi"))]), None);
        assert_eq!(unfinished_growth(&main(), &[claim("data-main-broker-0", "20Gi", None)]), None, "it has none yet");
        let conditions = json!([{"type": "FileSystemResizePending", "status": "True", "message": "Waiting for a restart"}]);
        slow.status.as_mut().unwrap().conditions = serde_json::from_value(conditions).unwrap();
        let NotGrown { reason, message } = unfinished_growth(&main(), &[slow]).unwrap();
        assert_eq!(reason, GROWTH_PENDING);
        assert!(message.contains("data-main-broker-1") && message.contains("has not: Waiting for a restart"), "{message}");
    }

    #[test]
    fn volumes_show_how_many_nodes_there_were() {
        let single = broker("main", "messaging", |spec| spec.replicas = 1);
        let claims: Vec<_> = (0..3).map(|ordinal| claim(&format!("data-main-broker-{ordinal}"), "1Gi", Some("1Gi"))).collect();
        assert_eq!(previous_node_count(&single, &claims), Some(3));
        assert_eq!(previous_node_count(&single, &claims[..1]), None);
        assert_eq!(previous_node_count(&main(), &claims), None);
    }

    #[test]
    fn i1_nodes_are_made_anew_only_where_no_volume_is_bound() {
        let identity = main();
        let identity = names::identity(&identity).unwrap();
        let waiting = claim("data-main-broker-0", "10Gi", None);
        assert_eq!(recreate_commands(identity, &[waiting.clone(), claim("data-main-broker-1", "1Gi", Some("1Gi"))]), None);
        let text = recreate_commands(identity, &[waiting]).unwrap();
        assert!(text.ends_with("delete statefulset main-broker && kubectl -n messaging delete pvc data-main-broker-0"), "{text}");
    }
}
