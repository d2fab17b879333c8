//! Finds the changes between two statuses that the operator publishes as Events.

use entente_crds::BrokerStatus;
use entente_crds::broker::WorkKind;
use entente_crds::condition::{reasons, types};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::node_conditions::has_formed;
use super::{CERTIFICATE_EXPIRING, OVERLOADED, VOLUMES_GROWN};
use crate::broker::feature_flags::FEATURE_FLAGS_ENABLED;
use crate::broker::maintenance::planned_work;
use crate::broker::transition::Transition;
use crate::conditions::{self, Status};

/// Returns the changes between two statuses that need an Event.
pub fn transitions(before: &BrokerStatus, after: &BrokerStatus) -> Vec<Transition> {
    let mut transitions = Vec::new();
    // While a cluster forms for the first time, nodes join one after another. That needs no Event.
    let formed = has_formed(before);
    for node in after.nodes.iter().filter(|_| formed) {
        let previous = before.nodes.iter().find(|previous| previous.name == node.name);
        match previous.map(|previous| previous.running) {
            Some(true) if !node.running => {
                let planned = is_stopped_by_work(&node.name, [before, after]);
                let why = if planned { ": it is restarted or removed" } else { "" };
                transitions.push(Transition {
                    warning: !planned,
                    pod: Some(node.name.clone()),
                    reason: "NodeLost".into(),
                    note: format!("{} is no running member any more{why}", node.name),
                });
            }
            Some(false) if node.running => transitions.push(Transition {
                warning: false,
                pod: Some(node.name.clone()),
                reason: "NodeRunning".into(),
                note: format!("{} is a running member", node.name),
            }),
            _ => {}
        }
    }
    transitions.extend(planned_work::transitions(before, after));
    for type_ in [OVERLOADED, CERTIFICATE_EXPIRING, FEATURE_FLAGS_ENABLED] {
        let reason_of =
            |status: &BrokerStatus| conditions::get(&status.conditions, type_).map(|condition| condition.reason.clone());
        if let Some(now) = conditions::get(&after.conditions, type_)
            && reason_of(before).as_ref() != Some(&now.reason)
        {
            let (reason, note) = (now.reason.clone(), now.message.clone());
            transitions.push(Transition { warning: true, pod: None, reason, note });
        }
    }
    for type_ in [types::READY, VOLUMES_GROWN] {
        let Some(now) = conditions::get(&after.conditions, type_) else { continue };
        let previous = conditions::get(&before.conditions, type_);
        let changed = previous.is_none_or(|previous| previous.status != now.status || previous.reason != now.reason);
        if changed && !is_starting(now) {
            let mut missing = after.nodes.iter().filter(|node| !node.running);
            let planned =
                now.reason == reasons::NODES_MISSING && missing.all(|node| is_stopped_by_work(&node.name, [before, after]));
            transitions.push(Transition {
                warning: now.status != Status::True.as_str() && !planned,
                pod: None,
                reason: now.reason.clone(),
                note: now.message.clone(),
            });
        }
    }
    transitions
}

/// Returns whether planned work stops a node.
fn is_stopped_by_work(node: &str, statuses: [&BrokerStatus; 2]) -> bool {
    let mut work = statuses.into_iter().filter_map(|status| status.work.as_ref());
    work.any(|work| matches!(work.kind, WorkKind::Restart | WorkKind::Removal) && work.node.as_deref() == Some(node))
}

fn is_starting(condition: &Condition) -> bool {
    condition.reason == reasons::STARTING
}
