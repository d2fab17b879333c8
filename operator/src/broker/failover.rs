//! Measures failovers, for the status and an Event.
//!
//! Expected flow: [`NodeHealth`](super::node_health::NodeHealth) finds that a node has stopped answering. From then on the other nodes are
//! asked several times a second whether every queue has a leader. When every queue has a leader, the time since the lost node's last answer
//! is recorded. The result may be a little longer than what clients notice, and is never shorter: that is on purpose.

use std::sync::Arc;
use std::time::{Duration, Instant};

use entente_broker::nodes::Selection;
use entente_core::broker::failover;
use entente_core::broker::failover::Stage;
use entente_core::broker::maintenance::Members;
use entente_crds::Broker;
use entente_crds::broker::Failover;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::api::Patch;
use kube::runtime::events::Recorder;
use kube::{Api, Client, ResourceExt};
use serde_json::json;

use super::events;
use crate::k8s::client;
use crate::rabbitmq::ConnectionPool;

/// Time between two reads of the queues' members.
const INTERVAL: Duration = Duration::from_millis(150);
/// A failover that takes longer is an outage, which conditions report.
const MAX_DURATION: Duration = Duration::from_mins(2);
/// Attempts to write the status. Each fails if another writer changed the Broker in between.
const WRITE_ATTEMPTS: u32 = 5;

/// A node that stopped answering.
pub struct LostNode {
    pub broker: Arc<Broker>,
    pub pod: String,
    /// When the node answered last.
    pub last_answer: Instant,
}

/// Waits until every queue has a leader, and records how long that took.
pub async fn measure(client: Client, connections: Arc<ConnectionPool>, recorder: Recorder, lost: LostNode) {
    let LostNode { broker, pod, last_answer } = lost;
    let at = Timestamp::now().checked_sub(last_answer.elapsed()).unwrap_or_else(|_| Timestamp::now());
    while last_answer.elapsed() < MAX_DURATION {
        let Some(members) = read_members(&connections, &broker).await else {
            // The request went to the lost node. The pause is longer here: failed requests open the circuit breaker that all requests to this
            // broker share.
            tokio::time::sleep(INTERVAL * 4).await;
            continue;
        };
        match failover::stage(&members, &pod) {
            Stage::None => return,
            Stage::Electing => tokio::time::sleep(INTERVAL).await,
            Stage::Over => return record(&client, &recorder, &broker, pod, at, last_answer).await,
        }
    }
}

async fn read_members(connections: &ConnectionPool, broker: &Broker) -> Option<Members> {
    let connection = connections.get(broker).await.ok()?;
    connection.read(|admin| admin.members(Selection::All)).await.ok()?
}

async fn record(client: &Client, recorder: &Recorder, broker: &Broker, node: String, at: Timestamp, last_answer: Instant) {
    let recovered_millis = i64::try_from(last_answer.elapsed().as_millis()).unwrap_or(i64::MAX);
    let failover = Failover { node, at: Time(entente_core::conditions::whole_second(at)), recovered_millis };
    tracing::info!(broker = broker.name_any(), pod = failover.node, recovered_millis, "failover");
    events::publish_failover(recorder, broker, &failover).await;
    write_status(client, broker, failover).await;
}

async fn write_status(client: &Client, broker: &Broker, failover: Failover) {
    let api: Api<Broker> = Api::namespaced(client.clone(), &broker.namespace().unwrap_or_default());
    let params = client::patch();
    for _ in 0..WRITE_ATTEMPTS {
        let Ok(current) = api.get(&broker.name_any()).await else { return };
        let failovers = failover::with_newest(current.status.as_ref(), failover.clone());
        let version = current.metadata.resource_version;
        let patch = json!({"metadata": {"resourceVersion": version}, "status": {"failovers": failovers}});
        match api.patch_status(&broker.name_any(), &params, &Patch::Merge(patch)).await {
            Err(kube::Error::Api(status)) if status.code == 409 => tokio::time::sleep(INTERVAL).await,
            Err(error) => return tracing::warn!(%error, "cannot write a failover to the status"),
            Ok(_) => return,
        }
    }
}
