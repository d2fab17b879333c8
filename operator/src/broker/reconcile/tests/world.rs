//! A Broker with a fake API server, and a fake RabbitMQ whose answers the test sets.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use entente_broker_fake::FakeBroker;
use entente_core::broker::external::{ObservedRabbitMq, ProbeError};
use entente_core::broker::maintenance::Members;
use entente_core::broker::maintenance::quorum_members::{Member, QueueMembers};
use entente_core::broker::observed::{ObservedCluster, ObservedNode};
use entente_core::conditions;
use entente_crds::Broker;
use entente_crds::condition::types;
use kube::runtime::events::{Recorder, Reporter};
use serde_json::{Value, json};

use crate::broker::outcome::Outcome;
use crate::broker::reconcile::reconcile;
use crate::broker::{BrokerContext, BrokerSettings, ServedNamespaces};
use crate::k8s::fake_api::FakeApi;
use crate::rabbitmq::BrokerConnection;
use crate::rabbitmq::connection::tests::connection;
use crate::rabbitmq::probe::BrokerProbe;

pub const BROKER: &str = "/apis/entente.dev/v1alpha1/namespaces/messaging/brokers/main";
pub const SET: &str = "/apis/apps/v1/namespaces/messaging/statefulsets/main-broker";
pub const CORE: &str = "/api/v1/namespaces/messaging";

/// Probes a broker in memory.
struct FakeProbe(Arc<FakeBroker>, Arc<BrokerConnection>);

#[async_trait]
impl BrokerProbe for FakeProbe {
    async fn probe(&self, _: &Broker) -> Result<ObservedCluster, String> {
        self.0.cluster().answer.clone()
    }

    async fn connection(&self, _: &Broker) -> Result<Arc<BrokerConnection>, String> {
        Ok(Arc::clone(&self.1))
    }

    async fn probe_external(&self, _: &Broker) -> Result<ObservedRabbitMq, ProbeError> {
        let tags = vec!["administrator".to_owned()];
        match self.0.cluster().answer.clone() {
            Ok(ObservedCluster { nodes, version, .. }) => Ok(ObservedRabbitMq {
                version,
                exchange_types: Vec::new(),
                nodes: nodes.into_iter().map(|node| (node, Some(Vec::new()))).collect(),
                tags,
            }),
            Err(why) => Err(ProbeError::NoAnswer(why)),
        }
    }
}

pub struct World {
    pub api: FakeApi,
    pub rabbitmq: Arc<FakeBroker>,
    pub ctx: BrokerContext,
}

impl World {
    pub fn new(spec: &Value) -> Self {
        let api = FakeApi::default();
        let (rabbitmq, connection) = connection();
        let probe = Arc::new(FakeProbe(Arc::clone(&rabbitmq), Arc::new(connection)));
        let client = api.client();
        let settings = BrokerSettings {
            image: "broker:dev".into(),
            image_pull_secrets: Vec::new(),
            assigned_user_ids: false,
            cluster_domain: "cluster.local".into(),
            operator_namespace: "entente-system".into(),
            namespaces: ServedNamespaces::parse(["messaging"], "entente-system"),
        };
        let recorder = Recorder::new(client.clone(), Reporter { controller: "entente".into(), instance: None });
        let ctx = BrokerContext::new(client, settings, probe, recorder);
        let world = Self { api, rabbitmq, ctx };
        world.declare(spec, 1);
        world
    }

    pub fn declare(&self, spec: &Value, generation: i64) {
        let status = self.api.get(BROKER).map(|broker| broker["status"].clone()).unwrap_or_default();
        self.api.put(
            BROKER,
            json!({
                "apiVersion": "entente.dev/v1alpha1", "kind": "Broker",
                "metadata": {"name": "main", "namespace": "messaging", "uid": "b1", "generation": generation},
                "spec": spec, "status": status
            }),
        );
    }

    pub fn broker(&self) -> Broker {
        serde_json::from_value(self.api.get(BROKER).unwrap()).unwrap()
    }

    /// Returns the context of an operator that has just started, and remembers nothing.
    pub fn another_operator(&self) -> BrokerContext {
        self.another_installation(self.ctx.settings.clone())
    }

    pub fn another_installation(&self, settings: BrokerSettings) -> BrokerContext {
        BrokerContext::new(self.api.client(), settings, self.ctx.probe.clone(), self.ctx.recorder.clone())
    }

    pub async fn reconcile(&self) -> Outcome {
        reconcile(&self.broker(), &self.ctx).await.unwrap()
    }

    pub fn ready(&self) -> (String, String, String) {
        let status = self.broker().status.unwrap();
        let ready = conditions::get(&status.conditions, types::READY).unwrap();
        (ready.status.clone(), ready.reason.clone(), ready.message.clone())
    }

    /// Acts as the `StatefulSet` controller and the kubelets: creates ready pods of the current template.
    pub fn start_pods(&self) {
        let revision = self.api.get(SET).unwrap()["spec"]["template"].to_string().len().to_string();
        for ordinal in 0..3 {
            self.start_pod(ordinal, &revision, true);
        }
        self.set_observed_revision(&revision);
        self.answer([true; 3]);
    }

    pub fn start_pod(&self, ordinal: usize, revision: &str, ready: bool) {
        let uid = self.api.get(SET).unwrap()["metadata"]["uid"].clone();
        self.api.put(
            &format!("{CORE}/pods/main-broker-{ordinal}"),
            json!({
                "metadata": {
                    "name": format!("main-broker-{ordinal}"), "namespace": "messaging",
                    "labels": {"controller-revision-hash": revision},
                    "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "main-broker", "uid": uid}]
                },
                "status": {"conditions": [{"type": "Ready", "status": if ready { "True" } else { "False" }}]}
            }),
        );
    }

    pub fn set_observed_revision(&self, revision: &str) {
        self.api.change(SET, |set| {
            set["metadata"]["generation"] = json!(1);
            set["status"] = json!({"replicas": 3, "observedGeneration": 1, "updateRevision": revision});
        });
    }

    pub fn answer(&self, running: [bool; 3]) {
        let node = |(ordinal, running): (usize, bool)| ObservedNode {
            name: format!("rabbit@main-broker-{ordinal}.main-nodes.messaging.svc.cluster.local"),
            running,
            alarms: Vec::new(),
        };
        let nodes = running.into_iter().enumerate().map(node).collect();
        self.rabbitmq.cluster().answer = Ok(ObservedCluster {
            nodes,
            version: "4.3.6".into(),
            memory_percent: None,
            response_time: std::time::Duration::ZERO,
            declares_slowly: false,
        });
    }

    /// Sets the queues' members: one queue with a member in sync on each node. The last node has the leader and a connection.
    pub fn set_members(&self) {
        let node = |ordinal: usize| format!("rabbit@main-broker-{ordinal}.main-nodes.messaging.svc.cluster.local");
        let members =
            (0..3).map(|ordinal| Member { node: node(ordinal), runs: true, votes: true, written: 1, committed: 1 }).collect();
        let queue = QueueMembers { virtual_host: "shop".into(), name: "q".into(), leader: Some(node(2)), members };
        let connections = [(node(2), 1)].into();
        self.rabbitmq.cluster().members = Some(Members { queues: vec![queue], connections, bound: Some(BTreeMap::new()) });
    }

    pub fn annotate(&self, key: &str, value: &str) {
        self.api.change(BROKER, |broker| broker["metadata"]["annotations"] = json!({key: value}));
    }

    pub fn evictions(&self) -> Vec<String> {
        self.api.take_writes().into_iter().filter(|write| write.ends_with("/eviction")).collect()
    }

    /// Reconciles so long after the previous reconcile that the broker's two answers are compared.
    pub async fn reconcile_later(&self) {
        tokio::time::sleep(Duration::from_millis(210)).await;
        self.reconcile().await;
    }

    pub async fn formed(spec: &Value) -> Self {
        let world = Self::new(spec);
        world.reconcile().await;
        world.start_pods();
        world.reconcile().await;
        assert_eq!(world.ready().0, "True", "{:?}", world.ready());
        world.api.take_writes();
        world
    }

    pub fn secret(&self, name: &str) -> k8s_openapi::api::core::v1::Secret {
        serde_json::from_value(self.api.get(&format!("{CORE}/secrets/{name}")).unwrap()).unwrap()
    }
}
