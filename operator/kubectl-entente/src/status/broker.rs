//! Reads a Broker and its pods. The pods are current even if the operator is down.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use entente_crds::Broker;
use entente_crds::meta::BROKER_LABEL;
use k8s_openapi::api::core::v1::{ContainerStatus, Pod};
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt};
use serde::Serialize;

use super::object_findings::{Finding, Level};
use super::read_objects::of_broker;
use crate::cluster::is_forbidden;

/// A Broker on one screen.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerView {
    pub namespace: String,
    pub name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ready_nodes: Option<String>,
    /// What could not be read, with the reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<String>,
    #[serde(skip)]
    pub findings: Vec<Finding>,
}

/// Finds a Broker by its name: in the selected namespace, else in any other.
pub async fn find(client: &Client, namespace: &str, name: &str) -> Result<Broker> {
    let own: Api<Broker> = Api::namespaced(client.clone(), namespace);
    let not_here = match own.get_opt(name).await {
        Ok(Some(broker)) => return Ok(broker),
        Ok(None) => format!("there is no Broker {name} in {namespace}"),
        Err(error) if is_forbidden(&error) => format!("you may not read Brokers in {namespace}"),
        Err(error) => return Err(error.into()),
    };
    let all: Api<Broker> = Api::all(client.clone());
    let mut named = match all.list(&ListParams::default().fields(&format!("metadata.name={name}"))).await {
        Ok(found) => found.items,
        Err(error) if is_forbidden(&error) => bail!("{not_here}; name its namespace with -n"),
        Err(error) => return Err(error.into()),
    };
    match (named.pop(), named.is_empty()) {
        (Some(broker), true) => Ok(broker),
        (Some(_), false) => bail!("{not_here}, and several elsewhere; choose one with -n"),
        (None, _) => bail!("{not_here}, nor in any other namespace"),
    }
}

/// Reads the Brokers that serve objects, each named as `namespace/name`. Tenants often may not read them.
pub async fn serving(client: &Client, names: BTreeSet<&str>) -> Vec<BrokerView> {
    let mut views = Vec::new();
    for (namespace, name) in names.into_iter().filter_map(|name| name.split_once('/')) {
        let api: Api<Broker> = Api::namespaced(client.clone(), namespace);
        views.push(match api.get(name).await {
            Ok(broker) => view(client, &broker).await,
            Err(error) => BrokerView {
                namespace: namespace.to_owned(),
                name: name.to_owned(),
                version: None,
                ready_nodes: None,
                unreadable: vec![if is_forbidden(&error) { "you may not read it".to_owned() } else { error.to_string() }],
                findings: Vec::new(),
            },
        });
    }
    views
}

/// Reads the pods of a Broker, and returns what is to be said about both.
pub async fn view(client: &Client, broker: &Broker) -> BrokerView {
    let (namespace, name) = (broker.namespace().unwrap_or_default(), broker.name_any());
    let status = broker.status.as_ref();
    let mut view = BrokerView {
        version: status.and_then(|status| status.version.clone()),
        ready_nodes: status.and_then(|status| status.ready_nodes.clone()),
        unreadable: Vec::new(),
        findings: of_broker(broker).findings(),
        namespace,
        name,
    };
    if broker.spec.external.is_some() {
        return view;
    }
    let pods: Api<Pod> = Api::namespaced(client.clone(), &view.namespace);
    match pods.list(&ListParams::default().labels(&format!("{BROKER_LABEL}={}", view.name))).await {
        Ok(pods) => view.findings.extend(pods.items.iter().filter_map(pod_finding)),
        Err(error) if is_forbidden(&error) => view.unreadable.push("you may not read its pods".to_owned()),
        Err(error) => view.unreadable.push(format!("its pods: {error}")),
    }
    view
}

/// Returns why a pod is not ready, or `None` if it is.
fn pod_finding(pod: &Pod) -> Option<Finding> {
    let (namespace, name) = (pod.namespace().unwrap_or_default(), pod.name_any());
    let status = pod.status.as_ref();
    let conditions = || status.and_then(|status| status.conditions.as_ref()).into_iter().flatten();
    if conditions().any(|condition| condition.type_ == "Ready" && condition.status == "True") {
        return None;
    }
    let unscheduled = conditions().find(|condition| condition.type_ == "PodScheduled" && condition.status != "True");
    let container = status.and_then(|status| status.container_statuses.as_ref()).and_then(|containers| containers.first());
    let (reason, message) = unscheduled
        .map(|condition| (condition.reason.clone().unwrap_or_default(), condition.message.clone().unwrap_or_default()))
        .or_else(|| container.and_then(container_cause))
        .unwrap_or_else(|| ("NotReady".to_owned(), "the pod is not ready".to_owned()));
    let previous = if container.is_some_and(|container| container.restart_count > 0) { " --previous" } else { "" };
    let next = if unscheduled.is_some() {
        "kubectl get nodes: uncordon or repair the machine that has its volume, or make room there".to_owned()
    } else {
        format!("kubectl -n {namespace} logs {name}{previous}")
    };
    Some(Finding {
        level: Level::AtRisk,
        kind: "Pod",
        remedy: Some(format!("kubectl -n {namespace} describe pod {name}; {next}")),
        namespace,
        name,
        reason,
        message,
        since: None,
        messages: None,
    })
}

/// Returns the reason and the message of a container that waits, or why it ended the last time.
fn container_cause(container: &ContainerStatus) -> Option<(String, String)> {
    let state = container.state.as_ref()?;
    let ended = container.last_state.as_ref().and_then(|state| state.terminated.as_ref()).or(state.terminated.as_ref());
    let restarts = container.restart_count;
    match (&state.waiting, ended) {
        (waiting, Some(ended)) => {
            let reason = waiting.as_ref().and_then(|waiting| waiting.reason.clone()).or_else(|| ended.reason.clone());
            let last_words = ended.message.as_deref().unwrap_or_default().trim();
            let cause = ended.reason.as_deref().unwrap_or("ended");
            let message = format!("restarted {restarts} times; last: {cause}, exit code {}. {last_words}", ended.exit_code);
            Some((reason.unwrap_or_else(|| "Restarted".to_owned()), message.trim_end().to_owned()))
        }
        (Some(waiting), None) => Some((waiting.reason.clone().unwrap_or_default(), waiting.message.clone().unwrap_or_default())),
        (None, None) => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn finding(status: &serde_json::Value) -> Option<Finding> {
        pod_finding(
            &serde_json::from_value(json!({"metadata": {"name": "main-broker-0", "namespace": "m"}, "status": status})).unwrap(),
        )
    }

    #[test]
    fn a_pod_that_is_not_ready_says_why() {
        assert!(finding(&json!({"conditions": [{"type": "Ready", "status": "True"}]})).is_none());
        let pending =
            json!({"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "no node"}]});
        let found = finding(&pending).unwrap();
        assert_eq!((found.reason.as_str(), found.message.as_str()), ("Unschedulable", "no node"));
        let ended = json!({"terminated": {"exitCode": 137, "reason": "OOMKilled"}});
        let killed = json!({"containerStatuses": [{
            "name": "broker", "image": "", "imageID": "", "ready": false, "restartCount": 3,
            "state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": ended,
        }]});
        let found = finding(&killed).unwrap();
        assert_eq!(found.reason, "CrashLoopBackOff");
        assert!(found.message.contains("3 times; last: OOMKilled, exit code 137"), "{}", found.message);
    }
}
