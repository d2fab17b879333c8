//! Carries out planned work on the nodes: restarts, removals, switchovers, and moves of queue leaders and members.
//!
//! `entente_core::broker::maintenance` decides the next step; this module reads what it needs for that, and executes the step.

use std::time::{Duration, Instant};

use entente_broker::nodes::Selection;
use entente_core::broker::maintenance::{
    Action, BrokerAnswer, Decision, Members, MembersAnswer, QueueStates, View, WeakestQueue, planned_work,
};
use entente_core::broker::status::MISSED_ANSWERS_LIMIT;
use entente_core::broker::{disruption_budget, maintenance, names};
use entente_core::topology::names::pod_of_node;
use entente_crds::BrokerStatus;
use entente_crds::meta::SWITCHOVER_ANNOTATION;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DeleteParams, EvictParams, Patch, Preconditions};
use serde_json::json;

use super::context::Scope;
use super::observe::ObservedNodes;
use super::outcome::Error;
use crate::k8s::client;

/// Answers closer together than this are not compared: the older one shows nothing of what was committed in between.
const MIN_ANSWER_INTERVAL: Duration = Duration::from_millis(200);
/// Time limit of reading the queues' members. A broker that takes longer is not healthy.
const READ_TIMEOUT: Duration = Duration::from_secs(8);
/// Time limit of a step at the broker. The broker's own limit for moving leaders is shorter.
const STEP_TIMEOUT: Duration = Duration::from_secs(12);

/// Returns the decision to do nothing. The result of an earlier switchover stays in the status.
pub fn no_work(last_status: &BrokerStatus) -> Decision {
    Decision { switchover: last_status.switchover.clone(), ..Decision::default() }
}

/// Decides the next step and executes it.
pub async fn maintain(scope: Scope<'_>, nodes: &ObservedNodes<'_>) -> Result<Decision, Error> {
    let Scope { broker, last_status, now, .. } = scope;
    let annotations = broker.metadata.annotations.as_ref();
    let view = View {
        declared: broker.spec.replicas,
        size: nodes.size,
        pods: &nodes.observed_pods,
        broker_answer: broker_answer(nodes, MembersAnswer::Unknown),
        work: last_status.work.as_ref(),
        requested_switchover: annotations.and_then(|all| all.get(SWITCHOVER_ANNOTATION)).map(String::as_str),
        last_switchover: last_status.switchover.as_ref(),
        balance_due: planned_work::is_balance_due(last_status),
        may_restart: disruption_budget::max_unavailable(broker) > 0,
    };
    // The members of thousands of queues are megabytes, and only planned work needs them.
    let queues = if view.has_no_work() { Selection::Weakest } else { Selection::All };
    let (members, weakest) = match &nodes.probed {
        Some(Ok(answer)) if nodes.size > 1 || answer.nodes.len() > 1 => read_members(scope, queues).await,
        _ => (MembersState::Unknown, None),
    };
    let answer = broker_answer(nodes, members.answer());
    let mut decision = maintenance::next(&View { broker_answer: answer, ..view }, now);
    decision.weakest = weakest;
    let problem = match &decision.action {
        None => None,
        Some(Action::Evict(pod)) => evict(scope, pod, &nodes.pods).await?,
        Some(Action::Resize(size)) => resize(scope, nodes.set, *size).await?,
        Some(Action::Move(moves)) if moves.is_empty() => None,
        Some(Action::Change(changes)) if changes.is_empty() => None,
        Some(action) => match tokio::time::timeout(STEP_TIMEOUT, execute_at_broker(scope, action, nodes)).await {
            Ok(outcome) => outcome.err().map(|error| error.to_string()),
            Err(_) => Some(format!("the broker did not answer within {} s", STEP_TIMEOUT.as_secs())),
        },
    };
    // Steps that only spare clients an interruption have a time limit: a failure here delays the work, and does not stop it.
    if let (Some(problem), Some(message)) = (problem, &mut decision.message) {
        *message = format!("{message}; {problem}");
    }
    Ok(decision)
}

fn broker_answer<'a>(nodes: &'a ObservedNodes<'_>, members: MembersAnswer<'a>) -> BrokerAnswer<'a> {
    match &nodes.probed {
        Some(Ok(cluster)) => BrokerAnswer::Answered { cluster, members },
        Some(Err(failure)) if failure.times >= MISSED_ANSWERS_LIMIT => BrokerAnswer::Unreachable,
        Some(Err(_)) | None => BrokerAnswer::Missed,
    }
}

/// What is known of the queues' members.
enum MembersState {
    Known(QueueStates),
    Unknown,
    NotServed,
}

impl MembersState {
    fn answer(&self) -> MembersAnswer<'_> {
        match self {
            Self::Known(standing) => MembersAnswer::Known(standing),
            Self::Unknown => MembersAnswer::Unknown,
            Self::NotServed => MembersAnswer::NotSupported,
        }
    }
}

/// Reads the state of the queues' members, and the queue that can lose the fewest members.
async fn read_members(scope: Scope<'_>, queues: Selection) -> (MembersState, Option<WeakestQueue>) {
    let Scope { ctx, broker, identity, .. } = scope;
    let requested_at = Instant::now();
    let read = async {
        let connection = ctx.probe.connection(broker).await?;
        connection.read(|admin| admin.members(queues)).await.map_err(|error| error.to_string())
    };
    let answer = match tokio::time::timeout(READ_TIMEOUT, read).await {
        Ok(Ok(Some(members))) => members,
        Ok(Ok(None)) => return (MembersState::NotServed, None),
        Ok(Err(error)) => {
            tracing::debug!(%error, broker = identity.name, "cannot read the state of the queues' members");
            return (MembersState::Unknown, None);
        }
        Err(_) => return (MembersState::Unknown, None),
    };
    let weakest = answer.weakest();
    if queues == Selection::Weakest {
        ctx.remember(identity.uid, |memory| memory.members = None);
        return (MembersState::Unknown, weakest);
    }
    (ctx.remember(identity.uid, |memory| compare(&mut memory.members, answer, requested_at)), weakest)
}

/// Compares an answer with the previous one, and stores the newer answer for the next comparison.
fn compare(previous: &mut Option<(Instant, Members)>, answer: Members, now: Instant) -> MembersState {
    match previous {
        Some((at, _)) if now.duration_since(*at) < MIN_ANSWER_INTERVAL => MembersState::Unknown,
        Some((_, before)) => {
            let standing = QueueStates::new(&answer, before);
            *previous = Some((now, answer));
            MembersState::Known(standing)
        }
        None => {
            *previous = Some((now, answer));
            MembersState::Unknown
        }
    }
}

/// Executes a step at the broker. What fails is tried again at the next reconcile.
async fn execute_at_broker(scope: Scope<'_>, action: &Action, nodes: &ObservedNodes<'_>) -> anyhow::Result<()> {
    let connection = scope.ctx.probe.connection(scope.broker).await.map_err(anyhow::Error::msg)?;
    let broker = &connection.key;
    match action {
        Action::Move(moves) => {
            let failed = connection.maintain(|admin| admin.move_leaders(moves)).await?;
            if let Some(first) = failed.first() {
                tracing::info!(broker, failed = failed.len(), first, "some leaders were not moved; trying again later");
            }
        }
        Action::Change(changes) => {
            let failed = connection.maintain(|admin| admin.change_members(changes)).await?;
            if let Some(first) = failed.first() {
                anyhow::bail!("{} of {} members could not be moved yet: {first}", failed.len(), changes.len());
            }
        }
        Action::Remove(node) => connection.maintain(|admin| admin.remove_node(node)).await?,
        Action::Close { pod, most } => {
            let Some(Ok(cluster)) = &nodes.probed else { return Ok(()) };
            let Some(node) = cluster.nodes.iter().find(|node| pod_of_node(&node.name) == pod) else { return Ok(()) };
            let closed = connection.maintain(|admin| admin.close_connections(&node.name, *most)).await?;
            tracing::info!(broker, node = node.name, closed, "closed client connections before a restart");
        }
        // These are steps in Kubernetes.
        Action::Evict(_) | Action::Resize(_) => {}
    }
    Ok(())
}

/// Evicts a pod. Returns why not, if the disruption budget or the API server does not allow it.
async fn evict(scope: Scope<'_>, name: &str, pods: &[Pod]) -> Result<Option<String>, Error> {
    let Scope { ctx, identity, .. } = scope;
    // With the uid, so that a new pod of the same name is not evicted.
    let uid = pods.iter().find(|pod| pod.metadata.name.as_deref() == Some(name)).and_then(|pod| pod.metadata.uid.clone());
    let delete = DeleteParams { preconditions: Some(Preconditions { uid, resource_version: None }), ..DeleteParams::default() };
    let api: Api<Pod> = Api::namespaced(ctx.client.clone(), identity.namespace);
    match api.evict(name, &EvictParams { delete_options: Some(delete), ..EvictParams::default() }).await {
        Ok(_) => {
            let (namespace, broker) = (identity.namespace, identity.name);
            tracing::info!(namespace, broker, pod = name, "evicted the pod of a node, to restart it");
            Ok(None)
        }
        Err(kube::Error::Api(status)) if status.code == 429 => {
            Ok(Some(format!("the disruption budget does not allow to restart {name} now")))
        }
        // The pod is deleted, or a new pod has its name: the next reconcile observes it.
        Err(kube::Error::Api(status)) if status.code == 404 || status.code == 409 => Ok(None),
        // The pod has two disruption budgets, or an admission webhook rejects the eviction.
        Err(kube::Error::Api(status)) => Ok(Some(format!("the API server does not allow to restart {name}: {}", status.message))),
        Err(source) => Err(Error::kubernetes("evict a pod to restart it", source)),
    }
}

/// Sets the number of replicas of the `StatefulSet`, whose controller then deletes the last pod. Returns why not, if the API server does not
/// allow it.
async fn resize(scope: Scope<'_>, set: &StatefulSet, size: i32) -> Result<Option<String>, Error> {
    let Scope { ctx, identity, .. } = scope;
    let api: Api<StatefulSet> = Api::namespaced(ctx.client.clone(), identity.namespace);
    // With the resource version that was read: another operator may have changed the number since.
    let version = &set.metadata.resource_version;
    let patch = Patch::Merge(json!({"metadata": {"resourceVersion": version}, "spec": {"replicas": size}}));
    let params = client::patch();
    match api.patch(&names::stateful_set(identity.name), &params, &patch).await {
        Ok(_) => {
            let (namespace, broker) = (identity.namespace, identity.name);
            tracing::info!(namespace, broker, size, "removed a node from the StatefulSet");
            Ok(None)
        }
        Err(kube::Error::Api(status)) if status.code == 404 || status.code == 409 => Ok(None),
        Err(kube::Error::Api(status)) => {
            Ok(Some(format!("the API server does not allow to change the number of nodes: {}", status.message)))
        }
        Err(source) => Err(Error::kubernetes("remove a node from the StatefulSet", source)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_compared_with_one_that_is_older() {
        let mut previous = None;
        let begin = Instant::now();
        assert!(matches!(compare(&mut previous, Members::default(), begin), MembersState::Unknown));
        assert!(matches!(compare(&mut previous, Members::default(), begin + MIN_ANSWER_INTERVAL / 2), MembersState::Unknown));
        assert!(matches!(compare(&mut previous, Members::default(), begin + MIN_ANSWER_INTERVAL), MembersState::Known(_)));
        assert!(matches!(compare(&mut previous, Members::default(), begin + MIN_ANSWER_INTERVAL * 3 / 2), MembersState::Unknown));
    }
}
