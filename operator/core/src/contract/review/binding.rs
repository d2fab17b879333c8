//! Reviews new dependents of a contract's version.

use entente_crds::ServiceContract;
use entente_crds::service_contract::{BrownoutState, BrownoutStatus, DesiredState, Version, VersionState, VersionStatus};
use kube::ResourceExt;

use crate::admission_result::AdmissionResult;

/// Reviews a new reference to a version. The caller has checked that the namespace is granted the contract: the messages name
/// things that others must not learn.
///
/// A missing contract or version is no reason to refuse, as it may be applied a moment later.
pub fn validate(contract: &ServiceContract, version: &str) -> AdmissionResult {
    let mut result = AdmissionResult::default();
    let declared = contract.spec.versions.iter().find(|known| known.name == version);
    let recorded = contract.status.iter().flat_map(|status| &status.versions).find(|known| known.name == version);
    let name = format!("{}/{version}", contract.name_any());
    let advice = declared.and_then(|version| version.successor.as_ref()).map(|to| format!(" move to {to}")).unwrap_or_default();
    match recorded.map(|recorded| recorded.state) {
        None if declared.is_none() => result.warn(format!("the contract {} has no version {version}", contract.name_any())),
        // A contract that was applied together with its dependents is not reconciled yet. The desired state in its spec then
        // counts.
        None | Some(VersionState::Draft) if !is_reconciled(contract) && declared.is_some_and(is_offered) => {}
        None | Some(VersionState::Draft) => {
            result.warn(format!("{name} is a draft: it may change, and nothing is sent under it"));
        }
        Some(VersionState::Active) => {}
        Some(VersionState::Deprecated) => {
            let reason = declared.and_then(|version| version.reason.as_ref()).map(|why| format!(" ({why})")).unwrap_or_default();
            result.warn(format!("{name} is deprecated{};{advice}{reason}", until(recorded)));
            for brownout in recorded.iter().flat_map(|recorded| &recorded.brownouts) {
                let BrownoutStatus { starts_at, ends_at, state, .. } = brownout;
                match state {
                    BrownoutState::Announced => {
                        result.warn(format!("{name} will be closed, as a rehearsal, from {} to {}", starts_at.0, ends_at.0));
                    }
                    BrownoutState::Underway => result.warn(format!("{name} is closed until {}, as a rehearsal", ends_at.0)),
                    BrownoutState::Over | BrownoutState::Skipped => {}
                }
            }
        }
        Some(VersionState::Sunset) => {
            result.refuse(format!("{name} takes no new bindings since its notice is over{};{advice}", until(recorded)));
        }
        Some(VersionState::Retired) => result.refuse(format!("{name} is retired;{advice}")),
    }
    result
}

/// Returns whether the status belongs to the current spec.
fn is_reconciled(contract: &ServiceContract) -> bool {
    contract.status.as_ref().is_some_and(|status| status.observed_generation == contract.metadata.generation)
}

fn is_offered(version: &Version) -> bool {
    version.desired_state != DesiredState::Draft
}

fn until(recorded: Option<&VersionStatus>) -> String {
    let date = recorded.and_then(|recorded| recorded.sunset_at.as_ref());
    date.map(|date| format!(", sunset {}", date.0.strftime("%Y-%m-%d"))).unwrap_or_default()
}
