//! Asks a broker for its nodes and its version, for the Broker controller.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use entente_core::broker::external::{ObservedRabbitMq, ProbeError};
use entente_core::broker::observed::{ObservedCluster, ObservedNode};
use entente_crds::Broker;
use futures::try_join;
use kube::ResourceExt;

use super::connection::BrokerConnection;
use super::external;
use super::pool::ConnectionPool;

/// Observes a broker. Tests use a fake.
#[async_trait]
pub trait BrokerProbe: Send + Sync {
    /// Returns the nodes of the cluster and the version. This only reads. The error gets into the status, so it must
    /// not contain credentials.
    async fn probe(&self, broker: &Broker) -> Result<ObservedCluster, String>;

    /// Returns the connection for planned work on the nodes.
    async fn connection(&self, broker: &Broker) -> Result<Arc<BrokerConnection>, String>;

    /// Returns the state of an external broker, with the current data of its Secret. While the circuit breaker is
    /// open, the broker counts as [`Trouble::Silent`] without a reason.
    async fn probe_external(&self, broker: &Broker) -> Result<ObservedRabbitMq, ProbeError>;
}

/// Time between two checks whether the broker now answers at another address, or with another CA or password.
const FOLLOW: Duration = Duration::from_secs(15);

/// Uses the shared connections.
pub struct ConnectionProbe {
    connections: Arc<ConnectionPool>,
    /// Time of the last check for another address, CA or password, by the Broker's UID.
    checks: Mutex<HashMap<String, Instant>>,
}

impl ConnectionProbe {
    pub fn new(connections: Arc<ConnectionPool>) -> Self {
        Self { connections, checks: Mutex::default() }
    }

    async fn ask(&self, broker: &Broker) -> Result<ObservedCluster, String> {
        let connection = self.connection(broker).await?;
        // Both requests are one call for the circuit breaker. As two calls, one of them could be the breaker's probe.
        // The breaker would refuse the other, and this would cancel the probe.
        let begin = Instant::now();
        let answer = connection.read(|admin| async { try_join!(admin.overview(), admin.nodes()) }).await;
        let (overview, nodes) = answer.map_err(|error| connection.cause(&error))?;
        let memory_percent = nodes.iter().filter_map(|node| node.memory_percent).max();
        let nodes = nodes
            .into_iter()
            .map(|entente_broker::admin::Node { name, running, alarms, .. }| ObservedNode { name, running, alarms })
            .collect();
        Ok(ObservedCluster {
            nodes,
            version: overview.version,
            response_time: begin.elapsed(),
            declares_slowly: connection.slow_declarations.are_recent(Instant::now()),
            memory_percent,
        })
    }

    fn is_due(&self, uid: String) -> bool {
        let mut checks = self.checks.lock().unwrap_or_else(PoisonError::into_inner);
        let due = checks.get(&uid).is_none_or(|at| at.elapsed() >= FOLLOW);
        if due {
            checks.retain(|_, at| at.elapsed() < 2 * FOLLOW);
            checks.insert(uid, Instant::now());
        }
        due
    }
}

#[async_trait]
impl BrokerProbe for ConnectionProbe {
    async fn probe(&self, broker: &Broker) -> Result<ObservedCluster, String> {
        let answer = self.ask(broker).await;
        // This is checked also while the broker answers: an open connection outlives the certificate that it was
        // opened with.
        if (answer.is_err() || self.is_due(broker.uid().unwrap_or_default()))
            && self.connections.follow_changes(broker).await.is_ok_and(|followed| followed)
        {
            return self.ask(broker).await;
        }
        answer
    }

    async fn connection(&self, broker: &Broker) -> Result<Arc<BrokerConnection>, String> {
        self.connections.get(broker).await.map_err(|error| error.to_string())
    }

    async fn probe_external(&self, broker: &Broker) -> Result<ObservedRabbitMq, ProbeError> {
        external::probe(&self.connections, broker).await
    }
}
