//! Publishes Events and metrics about the versions of a contract.

use entente_core::contract::brownouts::closed_until;
use entente_core::contract::refused_clients::RefusalEvent;
use entente_core::contract::transitions::Transition;
use entente_crds::ServiceContract;
use entente_crds::condition::reasons;
use entente_crds::service_contract::{BrownoutState, BrownoutStatus, VersionState, VersionStatus};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::events::EventType;

use crate::controller::context::SharedContext;
use crate::controller::events;
use crate::metrics::EndingVersion;

/// Publishes an Event for each version that moved to another state.
pub fn publish_transitions(shared: &SharedContext, contract: &ServiceContract, moves: &[Transition]) {
    for transition in moves {
        let (reason, is_warning) = transition.event();
        let type_ = if is_warning { EventType::Warning } else { EventType::Normal };
        let Transition { version, from, to } = transition;
        let declared = contract.spec.versions.iter().find(|declared| declared.name == *version);
        let retire_in_use =
            declared.and_then(|declared| declared.retire_in_use.as_ref()).filter(|_| *to == VersionState::Retired);
        let why = retire_in_use.map(|why| format!(", whoever uses it: {why}")).unwrap_or_default();
        events::publish(shared, contract, type_, reason, &format!("{version} went from {from:?} to {to:?}{why}"));
    }
}

/// Publishes an Event for each brownout that moved to another state.
pub fn publish_brownouts(shared: &SharedContext, contract: &ServiceContract, before: &[VersionStatus], now: &[VersionStatus]) {
    for VersionStatus { name, brownouts, .. } in now {
        let last_brownouts =
            before.iter().find(|last| last.name == *name).map(|last| last.brownouts.as_slice()).unwrap_or_default();
        for BrownoutStatus { starts_at, ends_at, state, announced_at: _, announced_before: _, message } in brownouts {
            let last = last_brownouts.iter().find(|last| (&last.starts_at, &last.ends_at) == (starts_at, ends_at));
            if last.is_some_and(|last| last.state == *state) {
                continue;
            }
            let (type_, reason, what) = match state {
                BrownoutState::Announced => (EventType::Normal, reasons::BROWNOUT_ANNOUNCED, "will be"),
                BrownoutState::Underway => (EventType::Warning, reasons::VERSION_BROWNOUT, "is"),
                BrownoutState::Over => (EventType::Normal, "BrownoutOver", "was"),
                BrownoutState::Skipped => (EventType::Warning, "BrownoutSkipped", "was not"),
            };
            let why = message.as_ref().map(|message| format!(": {message}")).unwrap_or_default();
            let text = format!("{name} {what} closed from {} to {}, as a rehearsal{why}", starts_at.0, ends_at.0);
            events::publish(shared, contract, type_, reason, &text);
        }
    }
}

/// Publishes an Event for each Client that the broker refused a version.
pub fn publish_refusals(
    shared: &SharedContext,
    contract: &ServiceContract,
    versions: &[VersionStatus],
    refusals: &[RefusalEvent],
) {
    for RefusalEvent { version, client, count } in refusals {
        let state = versions.iter().find(|status| status.name == *version).map(|status| status.state);
        let state = state.map(|state| format!(", which is {state:?}")).unwrap_or_default();
        let text = format!("{client} was refused {version}{state}, {count} times so far");
        events::publish(shared, contract, EventType::Warning, "VersionRefused", &text);
    }
}

/// Sets the metrics of a contract's versions.
pub fn set_metrics(shared: &SharedContext, contract: &ServiceContract, now: Timestamp) {
    for version in contract.status.iter().flat_map(|status| &status.versions) {
        let label = label(contract, &version.name);
        if closed_until(version, now).is_some() {
            shared.metrics.brownouts.get_or_create(&label).set(1);
        } else {
            shared.metrics.brownouts.remove(&label);
        }
        if let Some(refused) = &version.refused {
            shared.metrics.refused.get_or_create(&label).set(refused.count);
        }
        let is_ending = matches!(version.state, VersionState::Deprecated | VersionState::Sunset);
        match version.sunset_at.as_ref().filter(|_| is_ending) {
            Some(at) => {
                let days = at.0.duration_since(now).as_secs_f64() / 86_400.0;
                shared.metrics.days_to_sunset.get_or_create(&label).set(days);
            }
            None => {
                shared.metrics.days_to_sunset.remove(&label);
            }
        }
    }
}

/// Removes the metrics of a deleted contract.
pub fn remove_metrics(shared: &SharedContext, contract: &ServiceContract) {
    for version in contract.status.iter().flat_map(|status| &status.versions) {
        shared.metrics.days_to_sunset.remove(&label(contract, &version.name));
        shared.metrics.brownouts.remove(&label(contract, &version.name));
        shared.metrics.refused.remove(&label(contract, &version.name));
    }
}

fn label(contract: &ServiceContract, version: &str) -> EndingVersion {
    EndingVersion {
        namespace: contract.namespace().unwrap_or_default(),
        contract: contract.name_any(),
        version: version.to_owned(),
    }
}
