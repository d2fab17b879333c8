//! Observes the nodes of a Broker: their pods, and the answer of RabbitMQ.

use std::collections::BTreeMap;
use std::time::Duration;

use entente_core::broker::observed::{ObservedCluster, ObservedPod};
use entente_core::broker::status::{Answer, Missing, answers_slowly};
use entente_core::broker::{metadata, names, observed, pod_creation, stateful_set, volumes};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Event, Pod};
use kube::api::{Api, ListParams};

use super::context::Scope;
use super::outcome::Error;
use super::patch_volume_claims::volume_claims;

/// Time limit of a probe. A broker that takes longer is not healthy.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit of a probe while the broker is known to be overloaded. A probe that is given up and repeated adds to the load.
const OVERLOADED_PROBE_TIMEOUT: Duration = Duration::from_secs(30);

/// The nodes of a Broker, as observed in one reconcile.
#[derive(Debug)]
pub struct ObservedNodes<'a> {
    pub set: &'a StatefulSet,
    /// Desired number of nodes at this moment, see [`stateful_set::size`].
    pub size: i32,
    /// The broker's pods, as the API server returned them.
    pub pods: Vec<Pod>,
    /// The pods of the `StatefulSet`, in the form in which decisions use them.
    pub observed_pods: Vec<ObservedPod>,
    /// The broker's answer to a probe; `None` if no pod was ready to be probed.
    pub probed: Option<Result<ObservedCluster, ProbeFailure>>,
}

/// A probe without an answer.
#[derive(Debug)]
pub struct ProbeFailure {
    pub error: String,
    /// Number of probes in a row without an answer, with this one.
    pub times: u32,
}

impl ObservedNodes<'_> {
    /// Returns the broker's answer in the form in which the status needs it.
    pub fn answer(&self) -> Answer<'_> {
        match &self.probed {
            None => Answer::NotAsked,
            Some(Ok(answer)) => Answer::Answered(answer),
            Some(Err(ProbeFailure { error, times })) => Answer::NoAnswer { error, times: *times },
        }
    }
}

/// Reads the pods of the `StatefulSet`, and probes the broker if a pod is ready.
pub async fn nodes<'a>(scope: Scope<'_>, set: &'a StatefulSet) -> Result<ObservedNodes<'a>, Error> {
    let Scope { ctx, broker, identity, .. } = scope;
    let api: Api<Pod> = Api::namespaced(ctx.client.clone(), identity.namespace);
    let list = api
        .list(&ListParams::default().labels(&metadata::selector_text(identity.name)))
        .await
        .map_err(|source| Error::kubernetes("list the broker's pods", source))?;
    let observed_pods = observed::pods(broker, set, &list.items);
    let probed = if observed_pods.iter().any(|pod| pod.ready) { Some(probe(scope).await) } else { None };
    Ok(ObservedNodes { set, size: stateful_set::size(broker, Some(set)), pods: list.items, observed_pods, probed })
}

async fn probe(scope: Scope<'_>) -> Result<ObservedCluster, ProbeFailure> {
    let limit = if answers_slowly(scope.last_status) { OVERLOADED_PROBE_TIMEOUT } else { PROBE_TIMEOUT };
    let answer = match tokio::time::timeout(limit, scope.ctx.probe.probe(scope.broker)).await {
        Ok(answer) => answer,
        Err(_) => Err(format!("no answer within {} s", limit.as_secs())),
    };
    scope.ctx.remember(scope.identity.uid, |memory| match answer {
        Ok(answer) => {
            memory.failed_probes = 0;
            Ok(answer)
        }
        Err(error) => {
            memory.failed_probes = memory.failed_probes.saturating_add(1);
            Err(ProbeFailure { error, times: memory.failed_probes })
        }
    })
}

/// Returns which pods Kubernetes does not create, and whether a Broker that never ran finds the volumes of more nodes than declared.
pub async fn missing(scope: Scope<'_>, nodes: &ObservedNodes<'_>) -> Result<Missing, Error> {
    let pods = pods_not_created(scope, nodes).await;
    let mut missing = Missing { pods, ..Missing::default() };
    if scope.last_status.version.is_none() && nodes.probed.is_none() {
        missing.nodes = volumes::previous_node_count(scope.broker, &volume_claims(scope).await?);
    }
    Ok(missing)
}

/// Returns why Kubernetes refuses to create pods, by their names.
///
/// The Events of the `StatefulSet` are read only while a pod is missing. If they cannot be read, no reason is reported.
async fn pods_not_created(scope: Scope<'_>, nodes: &ObservedNodes<'_>) -> BTreeMap<String, String> {
    let Scope { ctx, identity, .. } = scope;
    if i32::try_from(nodes.observed_pods.len()).is_ok_and(|pods| pods >= nodes.size) {
        return BTreeMap::new();
    }
    let api: Api<Event> = Api::namespaced(ctx.client.clone(), identity.namespace);
    let of_set = format!("involvedObject.kind=StatefulSet,involvedObject.name={}", names::stateful_set(identity.name));
    match api.list(&ListParams::default().fields(&of_set)).await {
        Ok(events) => pod_creation::creation_errors(&events.items),
        Err(error) => {
            tracing::debug!(%error, broker = identity.name, "cannot read the Events of the Broker's StatefulSet");
            BTreeMap::new()
        }
    }
}
