//! Removes nodes that do not answer from the client Service, and adds them again: see `entente_core::broker::serving`.
//!
//! Each node is probed by a task of its own, so that no Broker waits for another (invariant I7), and no node is considered lost before it had
//! the time that it needs at present.

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use entente_broker::rabbitmq::NodeProbe;
use entente_core::broker::serving::{Change, Node, ProbeHistory};
use entente_core::broker::status::answers_slowly;
use entente_core::broker::{metadata, names, observed, serving};
use entente_core::resource::is_paused;
use entente_crds::Broker;
use entente_crds::meta::{BROKER_LABEL, SERVING_LABEL};
use futures::StreamExt;
use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::api::Patch;
use kube::runtime::reflector::{self, Store};
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Client, Resource, ResourceExt};
use serde_json::json;
use tokio::task::JoinHandle;
use tokio::time::{MissedTickBehavior, interval, sleep};

use super::events;
use super::failover::{self, LostNode};
use super::served_namespaces::ServedNamespaces;
use crate::k8s::client;
use crate::rabbitmq::ConnectionPool;

/// Time between two rounds, and between two probes of a node.
const INTERVAL: Duration = Duration::from_millis(200);
/// Time limit of a write to the API server. After it, the next round writes again.
const WRITE_TIMEOUT: Duration = Duration::from_secs(2);

/// Watches the health of all nodes of all Brokers.
pub struct NodeHealth {
    pub client: Client,
    pub brokers: Store<Broker>,
    /// Provides the CA of each Broker's certificate.
    pub connections: Arc<ConnectionPool>,
    /// Namespaces in which the operator runs Brokers.
    pub namespaces: ServedNamespaces,
    /// DNS domain of the Kubernetes cluster.
    pub cluster_domain: String,
    pub recorder: kube::runtime::events::Recorder,
}

struct ProbedNode {
    address: SocketAddr,
    /// The latest results, written by `task`.
    health: Arc<Mutex<Health>>,
    task: JoinHandle<()>,
    /// The health of the node in this round.
    pulse: ProbeHistory,
    /// Whether the node answered since it was added, or since it was last lost.
    served: bool,
}

impl Drop for ProbedNode {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The results of a node's probes.
#[derive(Clone, Copy)]
struct Health {
    pulse: ProbeHistory,
    last_answer: Instant,
}

fn lock(health: &Mutex<Health>) -> MutexGuard<'_, Health> {
    health.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Probes a node for ever.
async fn probe(node: NodeProbe, health: Arc<Mutex<Health>>) {
    loop {
        let (begin, timeout) = (Instant::now(), lock(&health).pulse.timeout());
        let beat = node.check(timeout).await;
        {
            let mut health = lock(&health);
            health.pulse = health.pulse.with_result(beat, begin.elapsed());
            if beat == serving::ProbeResult::Answered {
                health.last_answer = Instant::now();
            }
        }
        sleep(INTERVAL.saturating_sub(begin.elapsed())).await;
    }
}

impl NodeHealth {
    /// Runs until the returned future is dropped.
    pub async fn run(self) {
        let pods = self.watch_pods();
        // By the uid of the pod.
        let mut nodes: HashMap<String, ProbedNode> = HashMap::new();
        let mut rounds = interval(INTERVAL);
        rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            rounds.tick().await;
            let brokers = self.brokers_with_pods(&pods);
            for (broker, pods) in &brokers {
                self.add_nodes(broker, pods, &mut nodes).await;
            }
            let existing: HashSet<String> =
                brokers.iter().flat_map(|(_, pods)| pods.iter().filter_map(|pod| pod.uid())).collect();
            nodes.retain(|uid, _| existing.contains(uid));
            for node in nodes.values_mut() {
                let mut health = lock(&node.health);
                if !node.served {
                    health.pulse = health.pulse.out_of_service_since(node.pulse);
                }
                node.pulse = health.pulse.without_answer_for(health.last_answer.elapsed());
            }
            let lost = join_all(brokers.iter().map(|(broker, pods)| self.update_service(broker, pods, &nodes))).await;
            for node in nodes.values_mut() {
                node.served |= node.pulse.may_serve();
            }
            for uid in lost.into_iter().flatten() {
                nodes.entry(uid).and_modify(|node| node.served = false);
            }
        }
    }

    /// Returns the Brokers with more than one node, each with its pods. Paused and deleted Brokers are left out.
    fn brokers_with_pods(&self, pods: &[Store<Pod>]) -> Vec<(Arc<Broker>, Vec<Arc<Pod>>)> {
        let mut by_broker: HashMap<(String, String), Vec<Arc<Pod>>> = HashMap::new();
        for pod in pods.iter().flat_map(Store::state) {
            let broker = pod.labels().get(BROKER_LABEL).cloned().unwrap_or_default();
            by_broker.entry((pod.namespace().unwrap_or_default(), broker)).or_default().push(pod);
        }
        self.brokers
            .state()
            .into_iter()
            .filter(|broker| broker.meta().deletion_timestamp.is_none() && !is_paused(broker.as_ref()))
            .filter_map(|broker| {
                let pods = by_broker.remove(&(broker.namespace()?, broker.name_any()))?;
                (broker.spec.replicas > 1 || pods.len() > 1).then_some((broker, pods))
            })
            .collect()
    }

    /// Watches the pods of all Brokers. Returns a store for each watch.
    fn watch_pods(&self) -> Vec<Store<Pod>> {
        let watch = |api: Api<Pod>| {
            let (reader, writer) = reflector::store();
            let of_brokers = format!("{}={}", metadata::NAME_LABEL, metadata::APPLICATION);
            let stream = watcher(api, watcher::Config::default().labels(&of_brokers))
                .default_backoff()
                .modify(client::drop_unused_metadata)
                .reflect(writer);
            tokio::spawn(stream.for_each(async |event| {
                if let Err(error) = event {
                    tracing::warn!(%error, "the watch of the Brokers' pods was interrupted; it is restarted");
                }
            }));
            reader
        };
        match &self.namespaces {
            ServedNamespaces::All => vec![watch(Api::all(self.client.clone()))],
            ServedNamespaces::Only(names) => names.iter().map(|name| watch(Api::namespaced(self.client.clone(), name))).collect(),
        }
    }

    /// Starts to probe nodes that are new, or have another address.
    async fn add_nodes(&self, broker: &Broker, pods: &[Arc<Pod>], nodes: &mut HashMap<String, ProbedNode>) {
        for pod in pods {
            let (Some(uid), Some(address)) = (pod.uid(), address(broker, pod)) else { continue };
            if nodes.get(&uid).is_some_and(|node| node.address == address) {
                continue;
            }
            let Some(endpoint) = self.connections.endpoint(&broker.uid().unwrap_or_default()).await else { continue };
            let uri = names::management_url(broker, &self.cluster_domain);
            match NodeProbe::new(&uri, address, endpoint.ca.as_deref().map(str::as_bytes)) {
                Ok(node) => {
                    let health = Arc::new(Mutex::new(Health { pulse: ProbeHistory::default(), last_answer: Instant::now() }));
                    let task = tokio::spawn(probe(node, Arc::clone(&health)));
                    nodes.insert(uid, ProbedNode { address, health, task, pulse: ProbeHistory::default(), served: false });
                }
                Err(error) => tracing::debug!(%error, pod = pod.name_any(), "cannot probe a node"),
            }
        }
    }

    /// Measures how long the other nodes take to lead all queues after a node was lost, unless the operator itself restarts or removes that
    /// node.
    fn measure_failover(&self, broker: &Arc<Broker>, pod: &Pod, last_answer: Instant, leaving: Option<&str>) {
        let pod = pod.name_any();
        if leaving != Some(&pod) {
            let lost = LostNode { broker: Arc::clone(broker), pod, last_answer };
            tokio::spawn(failover::measure(self.client.clone(), Arc::clone(&self.connections), self.recorder.clone(), lost));
        }
    }

    /// Adds and removes nodes of one Broker to and from the client Service, by a label of their pods. Returns the uids of lost nodes' pods.
    async fn update_service(&self, broker: &Arc<Broker>, pods: &[Arc<Pod>], probed: &HashMap<String, ProbedNode>) -> Vec<String> {
        let probed: Vec<(&Arc<Pod>, &ProbedNode)> = pods
            .iter()
            .filter(|pod| pod.meta().deletion_timestamp.is_none())
            .filter_map(|pod| Some((pod, probed.get(&pod.uid()?)?)))
            .collect();
        let pods: Vec<(&Arc<Pod>, String, ProbeHistory)> =
            probed.iter().map(|(pod, node)| (*pod, pod.name_any(), node.pulse)).collect();
        let answers_slowly = broker.status.as_ref().is_some_and(answers_slowly);
        let nodes: Vec<Node<'_>> = pods
            .iter()
            .map(|(pod, name, pulse)| Node {
                pod: name,
                ready: observed::is_ready(pod),
                labelled: serving::is_labelled(pod),
                answers_slowly,
                probe_history: *pulse,
            })
            .collect();
        let leaving = broker.status.as_ref().and_then(serving::leaving_node);
        let is_sure = serving::majority_answers(broker.spec.replicas, &nodes);
        let lost = probed.iter().zip(&nodes).filter(|(_, node)| is_sure && serving::is_down(node, &nodes));
        let lost: Vec<&(&Arc<Pod>, &ProbedNode)> = lost.map(|(probed, _)| probed).collect();
        for (pod, node) in lost.iter().filter(|(_, node)| node.served) {
            self.measure_failover(broker, pod, lock(&node.health).last_answer, leaving);
        }
        let changes = serving::changes(broker.spec.replicas, &nodes, leaving);
        join_all(changes.iter().map(|change| {
            let uid = pods.iter().find(|(_, name, _)| *name == change.pod).and_then(|(pod, ..)| pod.uid());
            self.write_label(broker, change, uid, leaving == Some(change.pod.as_str()))
        }))
        .await;
        lost.into_iter().filter_map(|(pod, _)| pod.uid()).collect()
    }

    async fn write_label(&self, broker: &Broker, change: &Change, uid: Option<String>, planned: bool) {
        let Change { pod, serve } = change;
        let api: Api<Pod> = Api::namespaced(self.client.clone(), &broker.namespace().unwrap_or_default());
        // With the uid, so that a new pod of the same name is not changed.
        let patch = Patch::Merge(json!({"metadata": {"uid": uid, "labels": {SERVING_LABEL: serve.to_string()}}}));
        let params = client::patch();
        match tokio::time::timeout(WRITE_TIMEOUT, api.patch_metadata(pod, &params, &patch)).await {
            Ok(Ok(_)) => {
                tracing::info!(broker = broker.name_any(), pod, serve, "changed whether the client Service selects a node");
                let (recorder, broker, change) = (self.recorder.clone(), broker.clone(), change.clone());
                tokio::spawn(async move { events::publish_serving(&recorder, &broker, &change, planned).await });
            }
            Ok(Err(kube::Error::Api(status))) if status.code == 404 || status.code == 409 => {}
            Ok(Err(error)) => {
                tracing::warn!(%error, pod, serve, "cannot change whether the client Service selects a node; this is tried again");
            }
            Err(_) => tracing::warn!(
                pod,
                serve,
                "the API server does not answer: cannot change whether the client Service selects a node"
            ),
        }
    }
}

fn address(broker: &Broker, pod: &Pod) -> Option<SocketAddr> {
    let address = pod.status.as_ref()?.pod_ip.as_deref()?.parse().ok()?;
    Some(SocketAddr::new(address, u16::try_from(names::management_port(broker)).ok()?))
}
