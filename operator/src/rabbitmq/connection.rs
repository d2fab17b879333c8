//! The connection to one Broker: every call to its administration goes through a circuit breaker.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use entente_broker::admin::{AdminError, BrokerAdmin};
use entente_core::circuit_breaker::{Breaker, Config, Permit};
use entente_core::topology::virtual_host::NotOwned;
use jiff::Timestamp;
use tokio::sync::{Notify, OnceCell, Semaphore};

use super::access_refusals::AccessRefusals;
use super::batched_reads::BatchedReads;
use super::client_features::ClientFeatures;
use super::requeue::Requeuer;
use super::slow_declarations::SlowDeclarations;
use super::stale_counts::StaleCounts;
use super::users::UserCache;
use super::virtual_host::VirtualHostCache;
use super::writes::{CREATIONS_OF_BROKER, WRITES_OF_BROKER};
use crate::metrics::{BrokerRequestLabels, Metrics};

/// Time without an answer of the broker after which the conditions of objects become `Unknown`.
const UNREACHABLE_AFTER: Duration = Duration::from_secs(10);

/// Why a call to a broker was not made, or failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum BrokerError {
    /// The broker has not answered for a while. No call is made until the breaker's next probe.
    #[error("the broker has not answered lately; it is tried again within seconds")]
    CircuitOpen,
    #[error(transparent)]
    Admin(#[from] AdminError),
    /// The virtual host has another owner.
    #[error(transparent)]
    NotOwned(#[from] NotOwned),
}

impl BrokerError {
    /// Returns whether the broker as a whole is down.
    pub fn is_outage(&self) -> bool {
        match self {
            Self::CircuitOpen => true,
            Self::Admin(error) => error.is_outage(),
            Self::NotOwned(_) => false,
        }
    }
}

/// The connection to one Broker, with the state that was last observed there.
#[derive(Debug)]
pub struct BrokerConnection {
    /// `namespace/name` of the Broker, for logs.
    pub key: String,
    /// UID of the Broker. As a tag of a virtual host, it proves that the Broker owns the virtual host.
    pub uid: String,
    admin: Arc<dyn BrokerAdmin>,
    breaker: Mutex<Breaker>,
    unreachable_since: Mutex<Option<Instant>>,
    /// Error of the last call that the broker did not answer.
    last_error: Mutex<Option<String>>,
    /// Limits the concurrent writes to the Broker.
    pub(super) writes: Semaphore,
    /// Limits the new objects that are set up at once.
    pub(super) creations: Semaphore,
    virtual_hosts: Mutex<HashMap<String, Arc<VirtualHostCache>>>,
    pub(super) requeuer: Requeuer,
    pub(super) stale_counts: Mutex<StaleCounts>,
    pub(super) batched_reads: BatchedReads,
    pub(super) slow_declarations: SlowDeclarations,
    /// Observed users. They are read only where a Client needs them.
    pub users: UserCache,
    /// Refused access of Clients' users, for the Clients.
    pub access_refusals: AccessRefusals,
    pub(super) client_features: ClientFeatures,
    /// Notified when a queue without consumers gets its first message.
    pub first_message: Notify,
    /// Whether Entente does not run this RabbitMQ. The operator's user there can then change.
    pub external: bool,
    /// Whether the Broker has volumes of its own. An earlier Broker object may have left virtual hosts and users on them.
    pub adopts: bool,
    /// Set once the virtual hosts and users of an earlier Broker object are adopted.
    pub(super) adopted: OnceCell<()>,
    metrics: Metrics,
}

/// The breaker's permit for one probe. Dropped before the probe has reported, it gives the permit back: the caller was
/// cancelled.
struct ProbePermit<'a> {
    breaker: &'a Mutex<Breaker>,
    reported: bool,
}

impl Drop for ProbePermit<'_> {
    fn drop(&mut self) {
        if !self.reported {
            lock(self.breaker).abandoned();
        }
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl BrokerConnection {
    /// Creates a connection with nothing observed yet.
    pub fn new(key: String, uid: String, admin: Arc<dyn BrokerAdmin>, requeuer: Requeuer, metrics: Metrics) -> Self {
        Self {
            key,
            uid,
            admin,
            breaker: Mutex::new(Breaker::new(Config::default())),
            unreachable_since: Mutex::default(),
            last_error: Mutex::default(),
            writes: Semaphore::new(WRITES_OF_BROKER),
            creations: Semaphore::new(CREATIONS_OF_BROKER),
            virtual_hosts: Mutex::default(),
            requeuer,
            stale_counts: Mutex::default(),
            batched_reads: BatchedReads::default(),
            slow_declarations: SlowDeclarations::default(),
            users: UserCache::default(),
            access_refusals: AccessRefusals::default(),
            client_features: ClientFeatures::default(),
            first_message: Notify::new(),
            external: false,
            adopts: false,
            adopted: OnceCell::new(),
            metrics,
        }
    }

    /// Returns the virtual host of a namespace. From now on the observer reads this virtual host too.
    pub fn virtual_host(&self, name: &str) -> Arc<VirtualHostCache> {
        Arc::clone(lock(&self.virtual_hosts).entry(name.to_owned()).or_insert_with(|| Arc::new(VirtualHostCache::new(name))))
    }

    /// Returns the virtual hosts that were asked for so far.
    pub fn virtual_hosts(&self) -> Vec<Arc<VirtualHostCache>> {
        lock(&self.virtual_hosts).values().cloned().collect()
    }

    /// Forgets a virtual host that no namespace uses any more.
    pub fn forget_virtual_host(&self, name: &str) {
        lock(&self.virtual_hosts).remove(name);
    }

    /// Returns for how long the broker has answered no call; `None` while it answers.
    pub fn unreachable_for(&self) -> Option<Duration> {
        lock(&self.unreachable_since).map(|since| since.elapsed())
    }

    /// Returns whether the broker has not answered for so long that the conditions of objects say so.
    pub fn is_unreachable(&self) -> bool {
        self.unreachable_for().is_some_and(|time| time >= UNREACHABLE_AFTER)
    }

    /// Returns the text of an error. While the circuit is open, this is the error that has opened it.
    pub fn cause(&self, error: &BrokerError) -> String {
        let last_error = if matches!(error, BrokerError::CircuitOpen) { lock(&self.last_error).clone() } else { None };
        last_error.unwrap_or_else(|| error.to_string())
    }

    /// Reads from the broker, through the breaker.
    pub async fn read<'a, T, F>(&'a self, read: impl FnOnce(&'a dyn BrokerAdmin) -> F + Send) -> Result<T, BrokerError>
    where
        F: Future<Output = Result<T, AdminError>> + Send,
    {
        self.call("read", read).await
    }

    /// Does planned work on the broker's nodes, through the breaker.
    pub async fn maintain<'a, T, F>(&'a self, work: impl FnOnce(&'a dyn BrokerAdmin) -> F + Send) -> Result<T, BrokerError>
    where
        F: Future<Output = Result<T, AdminError>> + Send,
    {
        self.call("work", work).await
    }

    /// Makes one call, unless the breaker refuses it. Counts the call by `kind` and outcome.
    pub(super) async fn call<'a, T, F>(
        &'a self,
        kind: &'static str,
        call: impl FnOnce(&'a dyn BrokerAdmin) -> F + Send,
    ) -> Result<T, BrokerError>
    where
        F: Future<Output = Result<T, AdminError>> + Send,
    {
        let count = |outcome| self.metrics.broker_calls.get_or_create(&BrokerRequestLabels { kind, outcome }).inc();
        let permit = lock(&self.breaker).permit(Timestamp::now());
        if let Permit::Refused { .. } = permit {
            count("held back");
            return Err(BrokerError::CircuitOpen);
        }
        let probe = (permit == Permit::Probe).then(|| ProbePermit { breaker: &self.breaker, reported: false });
        let result = call(self.admin.as_ref()).await;
        if let Some(mut probe) = probe {
            probe.reported = true;
        }
        match &result {
            Err(error) if error.is_outage() => {
                count("outage");
                lock(&self.breaker).failed(Timestamp::now());
                lock(&self.unreachable_since).get_or_insert_with(Instant::now);
                *lock(&self.last_error) = Some(error.to_string());
            }
            other => {
                count(if other.is_ok() { "ok" } else { "refused" });
                lock(&self.breaker).answered();
                *lock(&self.unreachable_since) = None;
            }
        }
        Ok(result?)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use entente_broker_fake::FakeBroker;

    use super::*;
    use crate::rabbitmq::requeue::RequeueStreams;

    /// Returns a broker in memory and a connection to it.
    pub fn connection() -> (Arc<FakeBroker>, BrokerConnection) {
        let (broker, connection, _) = connection_with_requeues();
        (broker, connection)
    }

    /// The same with the objects that the connection requeues.
    pub fn connection_with_requeues() -> (Arc<FakeBroker>, BrokerConnection, RequeueStreams) {
        let broker = Arc::new(FakeBroker::default());
        let admin: Arc<dyn BrokerAdmin> = broker.clone();
        let (requeuer, streams) = Requeuer::new();
        (broker, BrokerConnection::new("a/main".into(), "u".into(), admin, requeuer, Metrics::default()), streams)
    }

    #[tokio::test]
    async fn i7_a_dead_broker_costs_one_probe_and_not_one_call_an_object() {
        let (broker, connection) = connection();
        broker.fail_with(Some(AdminError::Unreachable("refused".into())));
        let virtual_host = connection.virtual_host("shop");
        for _ in 0..100 {
            assert!(connection.ensure_read(&virtual_host).await.unwrap_err().is_outage());
        }
        assert_eq!(broker.calls(), 3);
        assert!(connection.unreachable_for().is_some());
        assert!(connection.cause(&BrokerError::CircuitOpen).contains("refused"), "the cause is known while the circuit is open");
        broker.fail_with(None);
        tokio::time::sleep(Duration::from_millis(600)).await;
        connection.ensure_read(&virtual_host).await.unwrap();
        assert!(connection.unreachable_for().is_none());
    }

    #[tokio::test]
    async fn a_refused_call_is_an_answer_and_does_not_open_the_circuit() {
        let (broker, connection) = connection();
        broker.fail_with(Some(AdminError::Refused { status: 400, reason: "no".into() }));
        for _ in 0..10 {
            assert!(!connection.ensure_read(&connection.virtual_host("shop")).await.unwrap_err().is_outage());
        }
        assert_eq!(broker.calls(), 10);
    }
}
