//! Reviews the deletion of a ServiceContract.

use entente_crds::ServiceContract;
use entente_crds::meta::DELETE_IN_USE_ANNOTATION;
use entente_crds::service_contract::{VersionState, VersionStatus, VersionUse};
use kube::ResourceExt;

use crate::admission_result::AdmissionResult;

/// Reviews a deletion. A contract with a version in use must not be deleted. If the namespace is being deleted (`ending`),
/// nothing is blocked, and the broker objects are kept as orphans for a while.
///
/// The status can only be a reason to refuse, never a reason to allow. So nobody gains anything by writing it.
pub fn review_deletion(contract: &ServiceContract, ending: bool) -> AdmissionResult {
    let mut result = AdmissionResult::default();
    let annotations = contract.annotations();
    let is_confirmed = annotations.get(DELETE_IN_USE_ANNOTATION).is_some_and(|reason| !reason.trim().is_empty());
    if ending || contract.metadata.deletion_timestamp.is_some() {
        return result;
    }
    let versions = contract.status.iter().flat_map(|status| &status.versions);
    let used: Vec<String> = versions
        .filter(|version| !matches!(version.state, VersionState::Draft | VersionState::Retired))
        .filter_map(|version| used_by(version).map(|who| format!("{} by {who}", version.name)))
        .collect();
    if used.is_empty() {
        return result;
    }
    let used = used.join("; ");
    if is_confirmed {
        result.warn(format!("the contract is deleted although it is in use, as its annotation asks: {used}"));
    } else {
        result.refuse(format!(
            "the contract is in use: {used}. Deprecate its versions and move the dependents first; to delete it as soon as nothing uses it any more, say why in the annotation {DELETE_IN_USE_ANNOTATION}"
        ));
    }
    result
}

/// Describes who uses a version, with counts and the time of the observation. `None` if nobody does.
pub(super) fn used_by(version: &VersionStatus) -> Option<String> {
    let VersionUse { consumers, producers, subscriptions, backlog, last_seen: _, observed_at, stale: _ } =
        version.use_.as_ref()?;
    let producers = &producers.unwrap_or_default();
    let parts: Vec<String> =
        [(consumers, "consumer"), (producers, "producer"), (subscriptions, "durable subscription"), (backlog, "waiting message")]
            .into_iter()
            .filter(|(count, _)| **count > 0)
            .map(|(count, what)| format!("{count} {what}{}", if *count == 1 { "" } else { "s" }))
            .collect();
    (!parts.is_empty()).then(|| format!("{} (seen at {})", parts.join(", "), observed_at.0))
}
