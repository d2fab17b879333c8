//! Computes the status of an external Broker: `(last status, result of a probe) → status`.

use entente_crds::broker::NodeStatus;
use entente_crds::condition::{reasons, types};
use entente_crds::{Broker, BrokerStatus};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::{ADMINISTRATOR, FILTER_PLUGIN, OLDEST, ObservedRabbitMq, ProbeError, Target};
use crate::broker::status::{MISSED_ANSWERS_LIMIT, RESOURCE_ALARM, SINGLE_NODE, VERSION_MISMATCH, majority};
use crate::conditions::{self, Status};

/// The result of a probe of an external RabbitMQ.
#[derive(Clone, Copy, Debug)]
pub enum ProbeOutcome<'a> {
    Answered(&'a ObservedRabbitMq),
    Failed {
        probe_error: &'a ProbeError,
        /// Number of consecutive failures.
        times: u32,
    },
    /// The Broker is not probed, for this reason.
    Refused(&'a crate::resource::NotReady),
}

struct ConditionState {
    status: Status,
    reason: &'static str,
    message: String,
}

fn condition_false(reason: &'static str, message: String) -> ConditionState {
    ConditionState { status: Status::False, reason, message }
}

fn condition_true(message: String) -> ConditionState {
    ConditionState { status: Status::True, reason: reasons::READY, message }
}

pub fn next(before: &BrokerStatus, broker: &Broker, probe: ProbeOutcome<'_>, now: Timestamp) -> BrokerStatus {
    let mut after = before.clone();
    let generation = broker.metadata.generation;
    let same_generation = before.observed_generation == generation;
    after.observed_generation = generation;
    after.endpoints =
        broker.spec.external.as_ref().and_then(|external| Target::of(external).ok()).map(|target| target.endpoints());
    // One missing answer may be a short interruption, so the conditions stay.
    let is_short_interruption = matches!(probe, ProbeOutcome::Failed { probe_error: ProbeError::NoAnswer(_), times } if times < MISSED_ANSWERS_LIMIT)
        && same_generation
        && conditions::get(&before.conditions, types::READY).is_some();
    if !is_short_interruption {
        let mut set = |type_: &str, condition: ConditionState| {
            let ConditionState { status, reason, message } = condition;
            conditions::set(&mut after.conditions, type_, status, reason, message, generation, now);
        };
        set(types::READY, ready(broker, probe));
        // Entente does not check how the nodes of an external RabbitMQ form a cluster, so `ClusterFormed` is not set.
        match probe {
            ProbeOutcome::Answered(answer) => {
                set(types::QUORUM_SAFE, quorum_safe(answer));
                set(types::EVENTS_HEARD, resync_only());
                if let Some(condition) = filters(answer) {
                    set(types::FILTERS_SUPPORTED, condition);
                }
            }
            ProbeOutcome::Failed { probe_error: trouble, .. } => {
                let condition = ConditionState {
                    status: Status::Unknown,
                    reason: reasons::BROKER_UNREACHABLE,
                    message: "see Ready: the RabbitMQ did not say".to_owned(),
                };
                set(types::QUORUM_SAFE, condition);
                // If the RabbitMQ lacked filters at the last answer, the condition stays until a new answer shows
                // otherwise (invariant I5). About another RabbitMQ nothing is known.
                if !same_generation || matches!(trouble, ProbeError::NotRabbitMq) {
                    conditions::remove(&mut after.conditions, types::FILTERS_SUPPORTED);
                }
            }
            ProbeOutcome::Refused(_) => {}
        }
    }
    if let ProbeOutcome::Answered(answer) = probe {
        after.version = Some(answer.version.clone());
        after.nodes = nodes(answer);
        let (running, all) = count(answer);
        after.ready_nodes = Some(format!("{running}/{all}"));
        after.failures_survived = Some((running - majority(all)).max(0));
    }
    conditions::set_paused(&mut after.conditions, false, generation, now);
    for condition in &mut after.conditions {
        condition.observed_generation = generation;
    }
    if matches!(probe, ProbeOutcome::Answered(_)) && after != *before {
        after.observed_at = Some(Time(conditions::whole_second(now)));
    }
    after
}

fn ready(broker: &Broker, probe: ProbeOutcome<'_>) -> ConditionState {
    let secret = broker.spec.external.as_ref().map(super::secret).unwrap_or_default();
    match probe {
        ProbeOutcome::Refused(refusal) => condition_false(refusal.reason, refusal.message.clone()),
        ProbeOutcome::Failed { probe_error: ProbeError::Secret(problem), .. } => condition_false(
            reasons::CREDENTIALS_REFUSED,
            format!("{problem}; external.secretRef needs a Secret of this namespace with username, password and, with https, ca.crt"),
        ),
        ProbeOutcome::Failed { probe_error: ProbeError::Credentials, .. } => condition_false(
            reasons::CREDENTIALS_REFUSED,
            format!(
                "the RabbitMQ does not accept the username and password in the Secret {secret}, or the user may not read its nodes; correct the Secret, or give the user the tag {ADMINISTRATOR}. It is tried again within seconds"
            ),
        ),
        ProbeOutcome::Failed { probe_error: ProbeError::NotRabbitMq, .. } => condition_false(
            reasons::NOT_RABBITMQ,
            "what answers at external.uri is not the HTTP API of a RabbitMQ; check host and port (15671 with TLS, 15672 without), and that rabbitmq_management is enabled".to_owned(),
        ),
        ProbeOutcome::Failed { probe_error: ProbeError::NoAnswer(why), .. } => ConditionState {
            status: Status::Unknown,
            reason: reasons::BROKER_UNREACHABLE,
            message: format!("the RabbitMQ at external.uri does not answer ({why}); objects are kept as last seen until it does"),
        },
        ProbeOutcome::Answered(answer) => ready_after_answer(broker, answer, secret),
    }
}

fn ready_after_answer(broker: &Broker, answer: &ObservedRabbitMq, secret: &str) -> ConditionState {
    if !answer.tags.iter().any(|tag| tag == ADMINISTRATOR) {
        let message = format!(
            "the user in the Secret {secret} lacks the tag {ADMINISTRATOR}, without which it can make no virtual host; give it the tag, or name another user"
        );
        return condition_false(reasons::CREDENTIALS_REFUSED, message);
    }
    let version = &answer.version;
    if answer.is_too_old() {
        let (major, minor) = OLDEST;
        return condition_false(
            VERSION_MISMATCH,
            format!("RabbitMQ {version} runs, and Queues need {major}.{minor} or later; upgrade it"),
        );
    }
    if let Some(desired_version) = broker.spec.version.as_deref()
        && !(*version == desired_version || version.starts_with(&format!("{desired_version}.")))
    {
        let message = format!(
            "spec.version is {desired_version}, and RabbitMQ {version} runs; change spec.version, or upgrade the RabbitMQ"
        );
        return condition_false(VERSION_MISMATCH, message);
    }
    let (running, all) = count(answer);
    if running < majority(all) {
        return condition_false(
            reasons::NODES_MISSING,
            format!("{running} of {all} nodes run; queues stand still until {} do", majority(all)),
        );
    }
    let alarms: Vec<String> = answer
        .nodes
        .iter()
        .filter(|(node, _)| !node.alarms.is_empty())
        .map(|(node, _)| format!("{}: {}", node.name, node.alarms.join(", ")))
        .collect();
    if !alarms.is_empty() {
        let message = format!("RabbitMQ stops all publishers, since resources are short ({})", alarms.join("; "));
        return condition_false(RESOURCE_ALARM, message);
    }
    let lacks_filters = answer.without_filters().is_some_and(|nodes| !nodes.is_empty());
    let suffix = if lacks_filters { "; it cannot filter, see FiltersSupported" } else { "" };
    condition_true(format!("RabbitMQ {version} answers, {running} of {all} nodes run{suffix}"))
}

/// Returns `None` while a node has not reported its plugins. The last condition then stays.
fn filters(answer: &ObservedRabbitMq) -> Option<ConditionState> {
    let without = answer.without_filters()?;
    if without.is_empty() {
        return Some(condition_true(format!("the plugin {FILTER_PLUGIN} is enabled on every node that runs")));
    }
    let message = format!(
        "the plugin {FILTER_PLUGIN} is not enabled on {}: Topics, Subscriptions, taps, and Clients that send are not served. Install and enable it on every node, or use a Broker that Entente runs",
        without.join(", ")
    );
    Some(condition_false(reasons::PLUGIN_MISSING, message))
}

fn resync_only() -> ConditionState {
    let message = "what others change in the RabbitMQ is seen at each resync and not at once: to hear its events, a queue would have to be made in the virtual host /, which is not Entente's";
    condition_false(reasons::RESYNC_ONLY, message.to_owned())
}

fn quorum_safe(answer: &ObservedRabbitMq) -> ConditionState {
    let (running, all) = count(answer);
    match running - majority(all) {
        remaining if remaining > 0 => condition_true(format!("{running} of {all} nodes run: {remaining} more may fail")),
        _ if all == 1 => condition_false(SINGLE_NODE, "a single node has no follower".to_owned()),
        _ => condition_false(reasons::NODES_MISSING, format!("{running} of {all} nodes run: none more may fail")),
    }
}

fn count(answer: &ObservedRabbitMq) -> (i32, i32) {
    let count = |number: usize| i32::try_from(number).unwrap_or(i32::MAX);
    (count(answer.nodes.iter().filter(|(node, _)| node.running).count()), count(answer.nodes.len()))
}

/// Returns the nodes, sorted by name, because RabbitMQ lists them in any order.
fn nodes(answer: &ObservedRabbitMq) -> Vec<NodeStatus> {
    let mut nodes: Vec<NodeStatus> = answer
        .nodes
        .iter()
        .map(|(node, _)| NodeStatus { name: node.name.clone(), running: node.running, alarms: node.alarms.clone() })
        .collect();
    nodes.sort_by(|a, b| a.name.cmp(&b.name));
    nodes
}
