//! Computes the status of a Broker: `(last status, observations) → status`.

mod certificate;
mod node_conditions;
mod overload;
mod patch;
mod transitions;

use std::collections::BTreeMap;

use entente_crds::broker::NodeStatus;
use entente_crds::condition::types;
use entente_crds::{Broker, BrokerStatus};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::maintenance::{Decision, planned_work};
use super::observed::{ObservedCluster, ObservedPod};
use super::volumes::NotGrown;
use super::{feature_flags, names};
use crate::conditions::{self, Status};
use crate::resource::NotReady;
use crate::topology::names::pod_of_node;
pub use certificate::CERTIFICATE_EXPIRING;
use node_conditions::{ConditionState, NodeConditions};
pub use overload::{MEMORY_LOW, OVERLOADED, SLOW_ANSWERS, answers_slowly};
pub use patch::patch;
pub use transitions::transitions;

/// Condition: whether the volumes have the declared size. Set only while they do not.
pub const VOLUMES_GROWN: &str = "VolumesGrown";
pub const SINGLE_NODE: &str = "SingleNode";
/// Reason: the image contains another RabbitMQ version than `spec.version` declares.
pub const VERSION_MISMATCH: &str = "VersionMismatch";
/// Reason: RabbitMQ blocks publishers, because memory or disk space is short.
pub const RESOURCE_ALARM: &str = "ResourceAlarm";

/// Number of consecutive missing answers after which the broker counts as unreachable. Fewer may be a short
/// interruption.
pub const MISSED_ANSWERS_LIMIT: u32 = 3;

/// The result of asking the broker for its nodes.
#[derive(Clone, Copy, Debug)]
pub enum Answer<'a> {
    Answered(&'a ObservedCluster),
    /// The broker did not answer.
    NoAnswer {
        error: &'a str,
        /// Number of consecutive missing answers.
        times: u32,
    },
    /// No node was ready, so the broker was not asked.
    NotAsked,
}

/// The observations from which the status is computed.
#[derive(Clone, Copy, Debug)]
pub struct Observations<'a> {
    /// Number of nodes that the `StatefulSet` should have now, see [`super::stateful_set::size`].
    pub size: i32,
    pub pods: &'a [ObservedPod],
    pub answer: Answer<'a>,
    /// Why the Broker is not served as declared.
    pub why_not_ready: Option<&'a NotReady>,
    /// The decision about planned work.
    pub work: &'a Decision,
    pub feature_flags: &'a feature_flags::State,
    /// What Kubernetes does not provide for the Broker.
    pub missing: &'a Missing,
    /// Expiry of the user's own server certificate, if the Broker has one.
    pub certificate_expiry: Option<Timestamp>,
    /// DNS domain of the Kubernetes cluster.
    pub cluster_domain: &'a str,
}

/// What Kubernetes does not provide for a Broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Missing {
    /// Why pods were not created, by the name of the pod.
    pub pods: BTreeMap<String, String>,
    /// Why volumes are smaller than declared.
    pub storage: Option<NotGrown>,
    /// Number of nodes that have volumes. Set only if fewer nodes are declared and none has ever run.
    pub nodes: Option<i32>,
}

/// Returns how many of `declared` nodes are a majority.
pub fn majority(declared: i32) -> i32 {
    declared / 2 + 1
}

/// Returns whether queues work: according to the last status, a majority of the nodes runs.
///
/// This is weaker than `Ready`, which requires *every* node: with one of three nodes down, the broker still serves.
/// Queues that are declared before the first `Ready` would get too few members.
pub fn serves(broker: &Broker) -> bool {
    let nodes = || broker.status.iter().flat_map(|status| &status.nodes);
    let count = |number: usize| i32::try_from(number).unwrap_or(i32::MAX);
    // There are more nodes than declared until the surplus nodes have been removed.
    let size = broker.spec.replicas.max(count(nodes().count()));
    count(nodes().filter(|node| node.running).count()) >= majority(size)
}

pub fn next(before: &BrokerStatus, broker: &Broker, view: &Observations<'_>, now: Timestamp) -> BrokerStatus {
    let mut after = before.clone();
    after.observed_generation = broker.metadata.generation;
    if view.why_not_ready.is_none() || !view.pods.is_empty() {
        after.endpoints = Some(names::endpoints(broker, view.cluster_domain));
    }
    after.nodes = nodes(before, broker, view);
    if let Answer::Answered(answer) = view.answer {
        after.version = Some(answer.version.clone());
    }
    let node_conditions = NodeConditions::new(before, broker, view, &after.nodes);
    after.ready_nodes = Some(format!("{}/{}", node_conditions.running, node_conditions.declared));
    after.failures_survived = Some(node_conditions.spare());
    if !node_conditions.is_short_interruption() {
        let mut set = |type_: &str, condition: ConditionState| {
            let ConditionState { status, reason, message } = condition;
            conditions::set(&mut after.conditions, type_, status, reason, message, broker.metadata.generation, now);
        };
        set(types::CLUSTER_FORMED, node_conditions.cluster_formed());
        set(types::QUORUM_SAFE, node_conditions.quorum_safe());
        set(types::READY, node_conditions.ready());
    }
    if !node_conditions.is_short_interruption() || view.work.work.is_some() {
        planned_work::write(&mut after, broker.metadata.generation, view.work, now);
    }
    match &view.missing.storage {
        Some(NotGrown { reason, message }) => {
            let generation = broker.metadata.generation;
            conditions::set(&mut after.conditions, VOLUMES_GROWN, Status::False, reason, message, generation, now);
        }
        None => conditions::remove(&mut after.conditions, VOLUMES_GROWN),
    }
    if let Answer::Answered(cluster) = view.answer {
        overload::write(&mut after.conditions, cluster, broker.metadata.generation, now);
    }
    feature_flags::write(&mut after.conditions, view.feature_flags, broker.metadata.generation, now);
    certificate::write(&mut after.conditions, broker, view.certificate_expiry, now);
    conditions::set_paused(&mut after.conditions, false, broker.metadata.generation, now);
    for condition in &mut after.conditions {
        condition.observed_generation = broker.metadata.generation;
    }
    if matches!(view.answer, Answer::Answered(_)) && after != *before {
        after.observed_at = Some(Time(conditions::whole_second(now)));
    }
    after
}

/// Returns the status of a paused Broker: the last status, with the information that the Broker is paused.
pub fn paused(before: &BrokerStatus, broker: &Broker, now: Timestamp) -> BrokerStatus {
    let mut after = before.clone();
    conditions::set_paused(&mut after.conditions, true, broker.metadata.generation, now);
    after
}

fn nodes(before: &BrokerStatus, broker: &Broker, view: &Observations<'_>) -> Vec<NodeStatus> {
    if view.why_not_ready.is_some() && view.pods.is_empty() {
        return Vec::new();
    }
    let name = broker.metadata.name.as_deref().unwrap_or_default();
    let declared = (0..view.size).map(|ordinal| names::pod(name, ordinal));
    match view.answer {
        Answer::Answered(answer) => {
            let mut nodes: Vec<NodeStatus> = declared
                .map(|name| {
                    let node = answer.nodes.iter().find(|node| pod_of_node(&node.name) == name);
                    let alarms = node.map(|node| node.alarms.clone()).unwrap_or_default();
                    NodeStatus { name, running: node.is_some_and(|node| node.running), alarms }
                })
                .collect();
            for node in &answer.nodes {
                let pod = pod_of_node(&node.name);
                if !nodes.iter().any(|known| known.name == pod) {
                    nodes.push(NodeStatus { name: pod.to_owned(), running: node.running, alarms: node.alarms.clone() });
                }
            }
            nodes
        }
        // The last observed state stays (invariant I5), except where Kubernetes contradicts it.
        Answer::NoAnswer { .. } | Answer::NotAsked => declared
            .map(|name| {
                let known = before.nodes.iter().find(|known| known.name == name);
                let ready = view.pods.iter().any(|pod| pod.name == name && pod.ready);
                NodeStatus {
                    running: known.is_some_and(|known| known.running) && ready,
                    alarms: known.map(|known| known.alarms.clone()).unwrap_or_default(),
                    name,
                }
            })
            .collect(),
    }
}

#[cfg(test)]
mod tests;
