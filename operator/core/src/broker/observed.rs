//! The observed state of the nodes, from the broker itself and from Kubernetes.

use std::time::Duration;

use entente_crds::Broker;
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ContainerState, Pod, PodCondition};

use super::{names, serving, stateful_set};

/// The broker's answer about its nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedCluster {
    /// Every node that the answering node knows as a member of the cluster.
    pub nodes: Vec<ObservedNode>,
    pub version: String,
    pub response_time: Duration,
    /// Whether the declaration of a queue took seconds a moment ago.
    pub declares_slowly: bool,
    /// Memory in use on the fullest node, in percent of the amount at which publishers are blocked.
    pub memory_percent: Option<u64>,
}

/// A member of the cluster, as RabbitMQ reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedNode {
    /// RabbitMQ's name of the node, such as `rabbit@main-broker-0.main-nodes…`.
    pub name: String,
    pub running: bool,
    /// Alarms that block publishers: `memory`, `disk`.
    pub alarms: Vec<String>,
}

/// The fields of a pod of the `StatefulSet` that decisions need.
#[allow(clippy::struct_excessive_bools)] // Independent facts: every combination is possible.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedPod {
    pub name: String,
    /// Whether Kubernetes reports the pod as ready.
    pub ready: bool,
    /// Time at which `ready` last changed.
    pub ready_changed_at: Option<Timestamp>,
    /// Whether the pod is being deleted.
    pub terminating: bool,
    /// Whether the pod was created from an older pod template.
    pub outdated: bool,
    /// Whether the client Service selects the pod by its label.
    pub serving: bool,
    /// Why the pod does not run, if Kubernetes says so.
    pub not_running_reason: Option<String>,
}

/// Returns the pods of the `StatefulSet`, sorted by name.
pub fn pods(broker: &Broker, set: &StatefulSet, pods: &[Pod]) -> Vec<ObservedPod> {
    let name = broker.metadata.name.as_deref().unwrap_or_default();
    let set_uid = set.metadata.uid.as_deref();
    let status = set.status.as_ref();
    // The status names the present revision only after the StatefulSet controller has processed the newest spec.
    let current = status
        .filter(|status| status.observed_generation.is_some() && status.observed_generation == set.metadata.generation)
        .and_then(|status| status.update_revision.as_deref());
    let is_owned = |pod: &Pod| pod.metadata.owner_references.iter().flatten().any(|owner| Some(owner.uid.as_str()) == set_uid);
    let expected: Vec<String> = (0..stateful_set::size(broker, Some(set))).map(|ordinal| names::pod(name, ordinal)).collect();
    let mut observed: Vec<ObservedPod> = pods
        .iter()
        .filter(|pod| is_owned(pod) && pod.metadata.name.as_ref().is_some_and(|name| expected.contains(name)))
        .map(|pod| ObservedPod {
            name: pod.metadata.name.clone().unwrap_or_default(),
            ready: is_ready(pod),
            ready_changed_at: ready_condition(pod)
                .and_then(|condition| condition.last_transition_time.as_ref())
                .or(pod.metadata.creation_timestamp.as_ref())
                .map(|time| time.0),
            terminating: pod.metadata.deletion_timestamp.is_some(),
            outdated: current.is_some_and(|current| {
                let labels = pod.metadata.labels.as_ref();
                labels.and_then(|labels| labels.get("controller-revision-hash")).is_none_or(|is| is != current)
            }),
            serving: serving::is_labelled(pod),
            // A pod that is being deleted stops on purpose, so there is no problem to report.
            not_running_reason: not_running_reason(pod).filter(|_| pod.metadata.deletion_timestamp.is_none()),
        })
        .collect();
    observed.sort_by(|a, b| a.name.cmp(&b.name));
    observed
}

/// Returns whether Kubernetes reports a pod as ready.
pub fn is_ready(pod: &Pod) -> bool {
    ready_condition(pod).is_some_and(|condition| condition.status == "True")
}

fn ready_condition(pod: &Pod) -> Option<&PodCondition> {
    pod.status.as_ref()?.conditions.as_ref()?.iter().find(|condition| condition.type_ == "Ready")
}

/// Longest message in characters. Messages of the scheduler can be long, and the beginning is enough.
const REASON_LIMIT: usize = 200;

/// Returns why a pod does not run. The text stays the same while Kubernetes retries, because each change of the text
/// would cause a write of the status.
fn not_running_reason(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref()?;
    let unscheduled =
        status.conditions.iter().flatten().find(|condition| condition.type_ == "PodScheduled" && condition.status == "False");
    if let Some(condition) = unscheduled {
        let message: String = condition.message.as_deref().unwrap_or_default().chars().take(REASON_LIMIT).collect();
        return Some(format!("not scheduled: {message}"));
    }
    let container = status.container_statuses.iter().flatten().find(|container| container.name == names::CONTAINER)?;
    let waiting = container.state.as_ref().and_then(|state| state.waiting.as_ref());
    let reason = waiting.and_then(|waiting| waiting.reason.as_deref()).unwrap_or_default();
    if reason.contains("Image") {
        return Some(format!("the image {} cannot be pulled", container.image));
    }
    let ended = |state: Option<&ContainerState>| state.and_then(|state| state.terminated.clone());
    if let Some(ended) =
        ended(container.state.as_ref()).or_else(|| ended(container.last_state.as_ref()).filter(|_| !container.ready))
    {
        // The broker image writes the cause there, if it knows the cause.
        let message = ended.message.as_deref().map(str::trim).filter(|text| !text.is_empty());
        let message: String = message.unwrap_or("see the pod's log").chars().take(REASON_LIMIT).collect();
        return Some(format!("its container ended with exit code {}; {message}", ended.exit_code));
    }
    match reason {
        // Every pod passes through these states.
        "" | "ContainerCreating" | "PodInitializing" => None,
        reason => Some(reason.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::testing::broker;
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use serde_json::{Value, json};

    fn set(observed: i64) -> StatefulSet {
        serde_json::from_value(json!({
            "metadata": {"uid": "set", "generation": 2},
            "spec": {"selector": {}, "serviceName": "", "template": {}},
            "status": {"replicas": 3, "observedGeneration": observed, "updateRevision": "new"}
        }))
        .unwrap()
    }

    fn pod(name: &str, revision: &str, status: &Value) -> Pod {
        serde_json::from_value(json!({
            "metadata": {
                "name": name,
                "labels": {"controller-revision-hash": revision},
                "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "main-broker", "uid": "set"}]
            },
            "status": status
        }))
        .unwrap()
    }

    fn ready() -> Value {
        json!({"conditions": [{"type": "Ready", "status": "True"}]})
    }

    #[test]
    fn pods_of_others_do_not_count() {
        let main = broker("main", "messaging", |_| {});
        let mut foreign = pod("main-broker-1", "new", &ready());
        foreign.metadata.owner_references = None;
        let observed =
            pods(&main, &set(2), &[pod("main-broker-0", "new", &ready()), foreign, pod("main-broker-3", "new", &ready())]);
        assert_eq!(observed.iter().map(|pod| pod.name.as_str()).collect::<Vec<_>>(), ["main-broker-0"]);
        assert!(observed[0].ready && !observed[0].outdated);
    }

    #[test]
    fn outdated_is_known_only_for_the_newest_spec() {
        let main = broker("main", "messaging", |_| {});
        let all = [pod("main-broker-0", "old", &ready())];
        assert!(pods(&main, &set(2), &all)[0].outdated);
        assert!(!pods(&main, &set(1), &all)[0].outdated);
    }

    #[test]
    fn the_reason_keeps_its_text_while_kubernetes_retries() {
        let main = broker("main", "messaging", |_| {});
        let reason_for = |container: Value| {
            let mut status = json!({"containerStatuses": [{
                "name": "rabbitmq", "image": "x:1", "imageID": "", "ready": false, "restartCount": 0}]});
            for (key, value) in container.as_object().unwrap() {
                status["containerStatuses"][0][key] = value.clone();
            }
            pods(&main, &set(2), &[pod("main-broker-0", "new", &status)])[0].not_running_reason.clone()
        };
        let waiting = |reason: &str| reason_for(json!({"state": {"waiting": {"reason": reason, "message": "back-off 10s"}}}));
        assert_eq!(waiting("ErrImagePull").as_deref(), Some("the image x:1 cannot be pulled"));
        assert_eq!(waiting("ImagePullBackOff"), waiting("ErrImagePull"));
        assert_eq!(waiting("ContainerCreating"), None);
        assert_eq!(waiting("CreateContainerConfigError").as_deref(), Some("CreateContainerConfigError"));
        let last = json!({"terminated": {"exitCode": 137}});
        let crashed = reason_for(json!({"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": last}));
        assert!(crashed.as_ref().unwrap().contains("exit code 137"), "{crashed:?}");
        assert_eq!(reason_for(json!({"state": {"running": {}}, "lastState": last})), crashed, "while it tries again");
        assert_eq!(reason_for(json!({"state": {"running": {}}, "lastState": last, "ready": true})), None);
    }

    #[test]
    fn the_last_message_of_a_container_is_shown() {
        let main = broker("main", "messaging", |_| {});
        let last = json!({"terminated": {"exitCode": 1, "message": "RabbitMQ refuses its configuration: x\n"}});
        let status = json!({"containerStatuses": [{"name": "rabbitmq", "image": "x:1", "imageID": "", "ready": false, "restartCount": 2,
            "state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": last}]});
        let observed = pods(&main, &set(2), &[pod("main-broker-0", "new", &status)]);
        let expected = "its container ended with exit code 1; RabbitMQ refuses its configuration: x";
        assert_eq!(observed[0].not_running_reason.as_deref(), Some(expected));
    }

    #[test]
    fn a_pod_that_is_not_scheduled_has_the_reason() {
        let main = broker("main", "messaging", |_| {});
        let status = json!({"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/3 nodes"}]});
        let observed = pods(&main, &set(2), &[pod("main-broker-0", "new", &status), pod("main-broker-1", "new", &ready())]);
        assert_eq!(observed[0].not_running_reason.as_deref(), Some("not scheduled: 0/3 nodes"));
        assert_eq!(observed[1].not_running_reason, None);
        let mut going = pod("main-broker-0", "new", &status);
        going.metadata.deletion_timestamp = Some(Time(jiff::Timestamp::UNIX_EPOCH));
        assert_eq!(pods(&main, &set(2), &[going])[0].not_running_reason, None);
    }
}
