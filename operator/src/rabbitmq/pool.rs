//! The connections by Broker. A connection is opened when it is first needed, and dropped with its Broker or when its
//! credentials change.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use entente_broker::admin::BrokerAdmin;
use entente_broker::rabbitmq::RabbitMq;
use entente_core::broker::names;
use entente_core::client::connection_keys::Endpoint as ClientEndpoint;
use entente_core::topology::affected::owners_in;
use entente_crds::{Broker, ServiceContract};
use kube::runtime::reflector::Store;
use kube::{Client, ResourceExt};
use tokio::sync::Mutex;
use tokio::task::JoinSet;

use super::access::{self, Access, NoConnection};
use super::connection::BrokerConnection;
use super::contract_refusals::ContractRefusals;
use super::observer::Observer;
use super::queue_names::QueueNames;
use super::requeue::{RequeueStreams, Requeuer};
use crate::foreground::Foreground;
use crate::k8s::throttle::KeyedLimit;
use crate::metrics::Metrics;

/// Limit of concurrent attempts to open the connection to one Broker. After a start every object asks at once, and thousands of
/// requests for the same Secret would cost the operator its lease.
const ATTEMPTS_AT_ONCE: usize = 4;

/// How connections observe their brokers.
#[derive(Clone, Copy, Debug)]
pub struct ObserverSettings {
    /// Time between two reads of everything.
    pub resync: Duration,
    /// Whether the connection receives the events of its broker.
    pub events: bool,
}

/// Objects in Kubernetes to which connections map what they observe.
pub struct KubernetesObjects {
    pub queue_names: QueueNames,
    pub contracts: Store<ServiceContract>,
}

pub struct ConnectionPool {
    client: Client,
    cluster_domain: String,
    replica: String,
    observer_settings: ObserverSettings,
    foreground: Foreground,
    metrics: Metrics,
    requeuer: Requeuer,
    /// Refused access to versions of contracts at all brokers, for the `ServiceContract`s.
    pub contract_refusals: Arc<ContractRefusals>,
    by_uid: Mutex<HashMap<String, Slot>>,
    attempts: KeyedLimit<ATTEMPTS_AT_ONCE>,
}

#[derive(Debug)]
struct Slot {
    connection: Arc<BrokerConnection>,
    access: Access,
    /// CA of the certificates that the nodes are about to use. Clients are made to trust this CA before.
    next_ca: Option<Vec<u8>>,
    /// Dropping the set aborts the observer.
    _observer: JoinSet<()>,
}

impl ConnectionPool {
    /// Creates an empty pool. `replica` names this process in the queues that it declares at a broker for itself.
    pub fn new(
        client: Client,
        cluster_domain: String,
        replica: String,
        observer_settings: ObserverSettings,
        foreground: Foreground,
        metrics: Metrics,
        objects: KubernetesObjects,
    ) -> (Arc<Self>, RequeueStreams) {
        let KubernetesObjects { queue_names, contracts } = objects;
        let (mut requeuer, streams) = Requeuer::new();
        requeuer.queue_names = queue_names;
        let pool = Self {
            client,
            cluster_domain,
            replica,
            observer_settings,
            foreground,
            metrics,
            requeuer,
            contract_refusals: Arc::new(ContractRefusals::new(contracts)),
            by_uid: Mutex::default(),
            attempts: KeyedLimit::default(),
        };
        (Arc::new(pool), streams)
    }

    /// Returns the connection to a Broker, and opens the connection if there is none.
    pub async fn get(&self, broker: &Broker) -> Result<Arc<BrokerConnection>, NoConnection> {
        let uid = broker.uid().unwrap_or_default();
        if let Some(connection) = self.opened(&uid).await {
            return Ok(connection);
        }
        let _permit = self.attempts.acquire(&uid).await;
        match self.opened(&uid).await {
            Some(connection) => Ok(connection),
            None => Box::pin(self.open(broker, uid)).await,
        }
    }

    async fn opened(&self, uid: &str) -> Option<Arc<BrokerConnection>> {
        self.by_uid.lock().await.get(uid).map(|slot| Arc::clone(&slot.connection))
    }

    async fn open(&self, broker: &Broker, uid: String) -> Result<Arc<BrokerConnection>, NoConnection> {
        // The lock is not held during the call to the API server: one slow answer must not hold up all Brokers.
        let access = access::read(&self.client, &self.cluster_domain, broker).await?;
        let external = broker.spec.external.as_ref();
        let secret =
            external.map_or_else(|| names::admin_secret(&broker.name_any()), |external| external.secret_ref.name.clone());
        let connect = if access.external { RabbitMq::external } else { RabbitMq::new };
        let admin = connect(access.endpoint.clone()).map_err(|error| NoConnection::BadCredentials(secret, error.to_string()))?;
        let mut connections = self.by_uid.lock().await;
        let slot = connections.entry(uid.clone()).or_insert_with(|| {
            let key = entente_core::resource::broker_key(broker);
            let mut connection = BrokerConnection::new(key, uid, Arc::new(admin), self.requeuer.clone(), self.metrics.clone());
            connection.external = access.external;
            connection.adopts = !access.external;
            let connection = Arc::new(connection);
            let observer = Observer {
                connection: Arc::clone(&connection),
                access: access.clone(),
                replica: self.replica.clone(),
                // An external broker has no events for Entente: to receive them, the operator would have to declare a
                // queue in a virtual host that Entente does not own (I2).
                settings: ObserverSettings {
                    events: self.observer_settings.events && !access.external,
                    ..self.observer_settings
                },
                foreground: self.foreground.clone(),
                metrics: self.metrics.clone(),
                requeuer: self.requeuer.clone(),
                contract_refusals: Arc::clone(&self.contract_refusals),
            };
            let mut task = JoinSet::new();
            task.spawn(observer.run());
            Slot { connection, access, next_ca: None, _observer: task }
        });
        Ok(Arc::clone(&slot.connection))
    }

    /// Returns where clients of a Broker connect, as this pool last read it; `None` without a connection.
    pub async fn endpoint(&self, uid: &str) -> Option<ClientEndpoint> {
        self.by_uid.lock().await.get(uid).map(|slot| {
            let mut endpoint = slot.access.client_endpoint();
            if let (Some(ca), Some(next_ca)) = (&mut endpoint.ca, &slot.next_ca) {
                ca.push('\n');
                ca.push_str(&String::from_utf8_lossy(next_ca));
            }
            endpoint
        })
    }

    /// Returns address and credentials of a Broker; `None` without a connection.
    pub async fn access_to(&self, uid: &str) -> Option<Access> {
        self.by_uid.lock().await.get(uid).map(|slot| slot.access.clone())
    }

    /// Drops a connection whose credentials the broker no longer accepts. The next connection reads the Secret again.
    pub async fn forget(&self, uid: &str) {
        self.by_uid.lock().await.remove(uid);
    }

    /// Drops the connections to all Brokers but these.
    pub async fn retain(&self, uids: &HashSet<String>) {
        self.by_uid.lock().await.retain(|uid, _| uids.contains(uid));
    }

    /// Follows a changed address, CA or password, once the broker answers with it: the nodes get a change later than
    /// the API server has it. Returns whether the connection was replaced.
    pub async fn follow_changes(&self, broker: &Broker) -> Result<bool, NoConnection> {
        let access = access::read(&self.client, &self.cluster_domain, broker).await?;
        let current = self.access_to(&broker.uid().unwrap_or_default()).await;
        if current.is_none_or(|current| current == access) {
            return Ok(false);
        }
        let ca = access.endpoint.ca_pem.clone();
        let Ok(admin) = RabbitMq::new(access.endpoint) else { return Ok(false) };
        if admin.overview().await.is_err() {
            self.announce_ca(&broker.uid().unwrap_or_default(), ca).await;
            return Ok(false);
        }
        self.renew(broker).await?;
        Ok(true)
    }

    /// Has Clients trust a new CA beside the present one.
    async fn announce_ca(&self, uid: &str, ca: Option<Vec<u8>>) {
        let mut connections = self.by_uid.lock().await;
        let Some(slot) = connections.get_mut(uid) else { return };
        let next_ca = ca.filter(|ca| slot.access.endpoint.ca_pem.as_ref() != Some(ca));
        if slot.next_ca != next_ca {
            slot.next_ca = next_ca;
            slot.connection.requeue_clients();
        }
    }

    /// Reads address and credentials of a Broker again, and drops a connection that was opened with others. A Broker
    /// whose Secret is deleted or unusable has no connection: such a Broker must not hold up deletions (invariant I4).
    pub async fn renew(&self, broker: &Broker) -> Result<(), NoConnection> {
        let uid = broker.uid().unwrap_or_default();
        let access = match access::read(&self.client, &self.cluster_domain, broker).await {
            Ok(access) => access,
            Err(NoConnection::Api(error)) => return Err(NoConnection::Api(error)),
            Err(unusable) => {
                self.forget(&uid).await;
                return Err(unusable);
            }
        };
        let mut connections = self.by_uid.lock().await;
        let outdated = connections.get(&uid).is_some_and(|slot| slot.access != access);
        if let Some(slot) = outdated.then(|| connections.remove(&uid)).flatten() {
            tracing::info!(broker = slot.connection.key, "credentials or address changed; connecting again");
            // The next connection knows no virtual host until a reconcile asks for it. Without this, nothing in them
            // would be kept in the desired state.
            for host in slot.connection.virtual_hosts() {
                let owners = host.inspect(|observed| observed.map(owners_in)).unwrap_or_default();
                for owner in &owners {
                    self.requeuer.requeue(&host.name, owner);
                }
            }
            // The Secrets of Clients say how to connect.
            slot.connection.requeue_clients();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use kube::client::Body;
    use kube::runtime::reflector::store;
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn i7_a_thousand_objects_cause_few_requests_for_their_brokers_secret() {
        static REQUESTS: AtomicUsize = AtomicUsize::new(0);
        let slow_api = tower::service_fn(|_: http::Request<Body>| {
            REQUESTS.fetch_add(1, Ordering::Relaxed);
            std::future::pending::<Result<http::Response<Body>, Infallible>>()
        });
        let settings = ObserverSettings { resync: Duration::from_mins(1), events: false };
        let objects = KubernetesObjects { queue_names: QueueNames::default(), contracts: store().0 };
        let client = Client::new(slow_api, "n");
        let (pool, _) = ConnectionPool::new(
            client,
            String::new(),
            String::new(),
            settings,
            Foreground::default(),
            Metrics::default(),
            objects,
        );
        let mut callers = JoinSet::new();
        for uid in ["a"; 1_000].into_iter().chain(["b"]) {
            let broker =
                serde_json::from_value(json!({"metadata": {"name": uid, "namespace": "n", "uid": uid}, "spec": {}})).unwrap();
            let pool = Arc::clone(&pool);
            callers.spawn(async move { pool.get(&broker).await.is_ok() });
        }
        for _ in 0..10_000 {
            tokio::task::yield_now().await;
        }
        assert_eq!(REQUESTS.load(Ordering::Relaxed), ATTEMPTS_AT_ONCE + 1);
    }
}
