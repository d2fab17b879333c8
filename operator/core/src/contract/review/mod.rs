//! Reviews changes of ServiceContracts in the admission webhook.
//!
//! [`review`] reviews a change of the spec, [`review_deletion`] a deletion, and [`binding`] a new dependent of a version. All
//! are functions of values. The controller refuses the same changes again, by [`crate::contract::comparer`] and
//! [`super::lifecycle`].
//!
//! - Only changes are reviewed: new schemas, and states that are newly desired. So a contract that an older version of Entente
//!   admitted can still be edited elsewhere.
//! - A ConfigMap that is missing or does not match its hash causes a warning and no refusal. It may be applied a moment later,
//!   and the version stays a draft until then.
//! - A new contract may contain deprecated or retired versions, because a restored backup contains them.
//! - Comparisons take time. `go_on` is called before each comparison. If it returns false, the controller does the rest, and
//!   the user gets a warning.

pub mod binding;
mod deletion;
mod durations;
mod states;
#[cfg(test)]
mod tests;

pub use deletion::review_deletion;

use std::collections::BTreeMap;

use entente_crds::ServiceContract;
use entente_crds::service_contract::{DesiredState, ServiceContractSpec, Version};
use jiff::Timestamp;

use super::compatibility::{Comparer, MayContinue};
use super::config_maps::SchemaTexts;
use crate::admission_result::AdmissionResult;

/// Reviews a change. `old` is `None` for a new contract. `new` carries the status from the API server. `kept` contains the
/// schemas from ConfigMaps, as far as they could be read.
pub fn review(
    old: Option<&ServiceContract>,
    new: &ServiceContract,
    kept: &SchemaTexts,
    now: Timestamp,
    go_on: &MayContinue<'_>,
) -> AdmissionResult {
    let mut result = AdmissionResult::default();
    let spec = &new.spec;
    durations::review(spec, &mut result);
    let before: BTreeMap<&str, &Version> =
        old.iter().flat_map(|old| &old.spec.versions).map(|version| (version.name.as_str(), version)).collect();
    let mut comparer = Comparer::new(spec, kept, go_on);
    let mut candidates: Vec<(&Version, Vec<&Version>)> = Vec::new();
    for (at, version) in spec.versions.iter().enumerate() {
        let previous = before.get(version.name.as_str()).copied();
        let activated = version.desired_state == DesiredState::Active
            && previous.is_none_or(|previous| previous.desired_state == DesiredState::Draft);
        let draft_changed =
            version.desired_state == DesiredState::Draft && previous.is_none_or(|previous| previous.messages != version.messages);
        // A draft may have been stored while the webhook was down, so that its schemas were never checked.
        let found = comparer.read(version, previous.filter(|_| !activated));
        if (activated || draft_changed) && found.is_empty() {
            candidates.push((version, earlier(spec, at, &before)));
        }
        for problem in &found {
            problem.add_to(&mut result);
        }
    }
    let found = comparer.compare(&candidates);
    for ((version, _), found) in candidates.iter().zip(&found) {
        match (version.desired_state, found.first()) {
            (DesiredState::Draft, Some(problem)) => {
                result.warn(format!("{} could not be activated as it stands: {}", version.name, problem.brief()));
            }
            _ => found.iter().for_each(|problem| problem.add_to(&mut result)),
        }
    }
    states::review(old, new, now, &mut result);
    if comparer.unfinished() {
        result.warn("the schemas were not compared to the end, for lack of time; the contract's status will say what came of it");
    }
    result
}

/// Returns the versions that a version must be compatible with: those that were offered before this change, and those earlier
/// in the list that are offered by the same change. Without `transitive`, only the last of them.
fn earlier<'a>(spec: &'a ServiceContractSpec, at: usize, before: &BTreeMap<&str, &Version>) -> Vec<&'a Version> {
    let offered = |version: &&Version| matches!(version.desired_state, DesiredState::Active | DesiredState::Deprecated);
    let was_offered = |version: &&Version| {
        before
            .get(version.name.as_str())
            .is_some_and(|previous| matches!(previous.desired_state, DesiredState::Active | DesiredState::Deprecated))
    };
    let mut all: Vec<&Version> = spec
        .versions
        .iter()
        .enumerate()
        .filter(|(other, version)| *other != at && offered(version) && (*other < at || was_offered(version)))
        .map(|(_, version)| version)
        .collect();
    if !spec.compatibility.transitive
        && let Some(last) = all.pop()
    {
        all = vec![last];
    }
    all
}
