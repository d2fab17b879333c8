//! Keeps the observation of one Broker fresh, and requeues the objects that a change concerns.

use std::sync::Arc;
use std::time::Duration;

use entente_broker::admin::{BrokerAdmin, Changes};
use entente_broker::events::BrokerEvent;
use entente_core::topology::affected::Affected;
use entente_core::topology::observed::ObservedVirtualHost;
use entente_core::topology::owner::Owner;
use futures::future::join_all;
use jiff::Timestamp;
use tokio::sync::mpsc;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval};

use super::access::Access;
use super::connection::BrokerConnection;
use super::contract_refusals::ContractRefusals;
use super::debounce::Debounce;
use super::event_batches::{Batch, EventBatches};
use super::events::{self, EventMessage};
use super::poll_intervals::{
    COUNT_REFUSALS_AFTER, COUNT_REFUSALS_EVERY, COUNTS_EVERY, COUNTS_EVERY_WHILE_BUSY, GATHER_USERS, LONGEST_USERS_REST,
    REQUEUED_AT_ONCE, SHARE,
};
use super::pool::ObserverSettings;
use super::requeue::Requeuer;
use super::resync::Resync;
use super::virtual_host::VirtualHostCache;
use crate::foreground::Foreground;
use crate::metrics::Metrics;
use crate::timer::sleep_until_due;

/// The task that observes one Broker.
#[derive(Debug)]
pub struct Observer {
    pub connection: Arc<BrokerConnection>,
    pub access: Access,
    /// Name of this process.
    pub replica: String,
    pub settings: ObserverSettings,
    /// Whether objects wait for the operator. Reads of counts are then rarer.
    pub foreground: Foreground,
    pub metrics: Metrics,
    pub requeuer: Requeuer,
    /// Refused access to versions of contracts, for the `ServiceContract`s.
    pub contract_refusals: Arc<ContractRefusals>,
}

/// Work that events have caused and that is not done yet.
#[derive(Default)]
struct Pending {
    virtual_hosts: EventBatches,
    users: Debounce,
    /// The requeue of `ServiceContract`s that count refused access.
    refusals: Debounce,
}

/// Time and duration of the last read of the counts.
struct LastCounts {
    read_at: Instant,
    /// Time until the next read, by [`rest_after`].
    rest: Duration,
}

impl Observer {
    /// Runs until the task is aborted, together with its connection.
    pub async fn run(self) {
        let (sender, messages) = mpsc::channel(256);
        let listen = async {
            if self.settings.events {
                events::listen(Arc::clone(&self.connection), self.access.clone(), self.replica.clone(), sender).await;
            }
        };
        // Side by side: the event of a first message must not wait for a read.
        tokio::join!(listen, self.observe(messages));
    }

    async fn observe(&self, mut messages: mpsc::Receiver<EventMessage>) {
        let mut pending = Pending::default();
        let (mut resync, mut resyncs) = (Resync::default(), ticks(self.settings.resync));
        resyncs.reset();
        let mut counts = ticks(COUNTS_EVERY);
        let mut last_counts = LastCounts { read_at: Instant::now(), rest: Duration::ZERO };
        let mut unreachable = false;
        loop {
            tokio::select! {
                // An event of the broker arrives, or the connection for events is open again.
                Some(message) = messages.recv() => self.receive(message, &mut pending).await,
                // Events have named virtual hosts: the observer reads these.
                () = sleep_until_due(pending.virtual_hosts.due()) => self.read_changed(&mut pending.virtual_hosts).await,
                // Events have named users: the observer reads all users.
                () = sleep_until_due(pending.users.due()) => self.read_changed_users(&mut pending.users).await,
                // Events have reported refused access: the contracts count this.
                () = sleep_until_due(pending.refusals.due()) => {
                    pending.refusals.done(COUNT_REFUSALS_EVERY);
                    self.requeue_refused_contracts();
                }
                // The resync is due: the observer reads everything, for changes without an event.
                _ = resyncs.tick() => {
                    let begin = Instant::now();
                    self.resync(&mut resync, &mut pending.virtual_hosts).await;
                    resyncs.reset_after(self.settings.resync.max(rest_after(begin)));
                }
                // The counts are due. The same tick finds the beginning and the end of an outage.
                _ = counts.tick() => {
                    self.read_counts_if_due(&mut last_counts, &mut resync).await;
                    self.report_reachability(&mut unreachable).await;
                }
            }
        }
    }

    /// Notes what an event makes necessary. After a new connection, reads everything: events may have been missed before.
    async fn receive(&self, message: EventMessage, pending: &mut Pending) {
        let event = match message {
            EventMessage::Event(event) => event,
            EventMessage::Connected => {
                self.read_all(&mut pending.virtual_hosts).await;
                return;
            }
        };
        self.metrics.broker_events.inc();
        if events::is_refusal(&event) {
            if let Some((namespace, client)) = self.connection.access_refusals.record(&event, Timestamp::now()) {
                self.requeuer.requeue_client(&namespace, &client);
            }
            if self.contract_refusals.record(&event, Timestamp::now()) {
                pending.refusals.request(COUNT_REFUSALS_AFTER);
            }
        } else if events::concerns_users(&event) {
            pending.users.request(GATHER_USERS);
        } else {
            pending.virtual_hosts.add(event);
        }
    }

    /// Reads everything, unless the broker says now that its definitions are unchanged.
    async fn resync(&self, resync: &mut Resync, batches: &mut EventBatches) {
        if resync.is_current() {
            self.read_counts(resync).await;
        }
        let begin = Instant::now();
        if !resync.skip() && self.read_all(batches).await {
            resync.record_read(begin);
        }
    }

    /// Reads all virtual hosts and the users, and returns whether this succeeded. A virtual host that could not be read is read
    /// again soon.
    async fn read_all(&self, batches: &mut EventBatches) -> bool {
        let read = |host: Arc<VirtualHostCache>| async move { (!self.read_virtual_host(&host).await).then(|| host.name.clone()) };
        let failed = join_all(self.connection.virtual_hosts().into_iter().map(read)).await;
        let are_all_read = failed.iter().all(Option::is_none);
        failed.into_iter().flatten().for_each(|name| batches.add_unread(name));
        self.read_users().await && are_all_read
    }

    /// Reads the virtual hosts whose events are due. Events that the answer does not show yet are kept for another read.
    async fn read_changed(&self, batches: &mut EventBatches) {
        let mut due = batches.take(Instant::now());
        let to_read: Vec<_> = self
            .connection
            .virtual_hosts()
            .into_iter()
            .filter_map(|host| {
                let mut batch = due.remove(&host.name)?;
                let mut changes = std::mem::take(&mut batch.unanswered);
                // Every event is checked, not only the first: each one may use up the record of an own write.
                changes.extend(std::mem::take(&mut batch.new_events).into_iter().filter(|event| host.is_foreign_change(event)));
                (batch.unread || !changes.is_empty()).then_some((host, batch, changes))
            })
            .collect();
        let read = |(host, batch, mut changes): (Arc<VirtualHostCache>, Batch, Vec<BrokerEvent>)| async move {
            let failed = !self.read_virtual_host(&host).await;
            // Checked at once, before the owner can create the deleted thing again. What is observed now comes from an answer
            // that is older than the deletion.
            changes.retain(|event| failed || host.still_observes(event));
            batch.retry(changes, failed).map(|batch| (host.name.clone(), batch))
        };
        let retries = join_all(to_read.into_iter().map(read)).await;
        retries.into_iter().flatten().for_each(|(name, batch)| batches.put_back(name, batch));
    }

    async fn read_changed_users(&self, due: &mut Debounce) {
        let begin = Instant::now();
        self.read_users().await;
        // Own writes cause events too. Without this pause, the creation of a thousand Clients would have the users read over and
        // over.
        due.done(rest_after(begin).min(LONGEST_USERS_REST));
    }

    /// Reads all users, once for all Clients. Leaves the first read to whoever needs the users. Returns `false` after a failure.
    async fn read_users(&self) -> bool {
        if !self.connection.users.were_read() {
            return true;
        }
        let result = self.connection.refresh_users().await;
        result.inspect_err(|error| tracing::debug!(broker = self.connection.key, %error, "cannot read the users")).is_ok()
    }

    /// Requeues the `ServiceContract`s, which count refused access when they are reconciled.
    fn requeue_refused_contracts(&self) {
        for (namespace, name) in self.contract_refusals.contracts() {
            self.requeuer.requeue(&namespace, &Owner::Contract(name));
        }
    }

    /// Reads a virtual host and requeues the objects that a difference concerns. Returns whether the read succeeded.
    async fn read_virtual_host(&self, host: &VirtualHostCache) -> bool {
        let read = host.begin_read().await;
        match self.connection.finish(read).await {
            Ok(affected) => {
                self.metrics.resyncs.inc();
                self.connection.requeue_affected(host, affected);
                return true;
            }
            Err(error) if error.is_outage() => {
                tracing::debug!(broker = self.connection.key, virtual_host = host.name, %error, "cannot read the virtual host");
            }
            Err(error) => {
                tracing::warn!(broker = self.connection.key, virtual_host = host.name, %error, "cannot read the virtual host");
            }
        }
        false
    }

    /// Reads the counts, unless the last read was too recent for its duration, or for what the operator has to do meanwhile.
    async fn read_counts_if_due(&self, last: &mut LastCounts, resync: &mut Resync) {
        let wait = if self.foreground.is_busy() { COUNTS_EVERY_WHILE_BUSY.max(last.rest) } else { last.rest };
        if last.read_at.elapsed() >= wait {
            let begin = Instant::now();
            self.read_counts(resync).await;
            *last = LastCounts { read_at: Instant::now(), rest: rest_after(begin) };
        }
    }

    /// Reads the counts and the state of the queue members where these have changed, and requeues objects whose status has old
    /// counts.
    async fn read_counts(&self, resync: &mut Resync) {
        let (hosts, asked_at) = (self.connection.virtual_hosts(), Timestamp::now());
        let known = hosts.iter().map(|host| (host.name.clone(), host.digest())).collect();
        let changes = self.connection.read(|admin| admin.read_changes(&known)).await;
        resync.report(changes.as_ref().ok().and_then(|changes| changes.as_ref()?.revision), Instant::now());
        if resync.is_current() {
            self.connection.users.confirm();
        }
        match changes {
            Ok(Some(Changes { mut queues, mut digests, revision: _ })) => {
                for host in hosts {
                    let Some(states) = queues.remove(&host.name) else { continue };
                    let affected = host.update_queue_states(states, digests.remove(&host.name).flatten(), asked_at);
                    self.connection.requeue_affected(&host, affected);
                }
            }
            Ok(None) => self.read_counts_by_virtual_host().await,
            Err(error) => tracing::debug!(broker = self.connection.key, %error, "cannot read the counts"),
        }
        for (virtual_host, owner) in self.connection.take_stale_counts(REQUEUED_AT_ONCE) {
            self.requeuer.requeue(&virtual_host, &owner);
        }
    }

    /// Reads the counts one virtual host after another, for a broker without Entente's plugin.
    async fn read_counts_by_virtual_host(&self) {
        for host in self.connection.virtual_hosts() {
            if !host.inspect(|observed| observed.is_some()) {
                continue;
            }
            let seen_at = Timestamp::now();
            let read = host.begin_read().await;
            let queues = match self.connection.read(|admin| admin.read_queues(&host.name)).await {
                Ok(queues) => queues,
                Err(error) => {
                    tracing::debug!(broker = self.connection.key, virtual_host = host.name, %error, "cannot read the counts");
                    continue;
                }
            };
            let Some(rest) = host.snapshot() else { continue };
            self.connection
                .requeue_affected(&host, read.finish(Some(ObservedVirtualHost { queues, observed_at: Some(seen_at), ..rest })));
        }
    }

    /// Requeues all objects when the broker has become unreachable, and when it answers again. Their
    /// reconciles rely on the observation and would not notice that the observation is old.
    async fn report_reachability(&self, reported: &mut bool) {
        if self.connection.unreachable_for().is_some() {
            // One call, as far as the breaker permits it: this finds the end of an outage.
            let _ = self.connection.read(BrokerAdmin::overview).await;
        }
        let unreachable = self.connection.is_unreachable();
        if unreachable != *reported {
            *reported = unreachable;
            tracing::warn!(broker = self.connection.key, unreachable, "the broker stopped or resumed answering");
            for host in self.connection.virtual_hosts() {
                self.connection.requeue_affected(&host, Affected { everything: true, ..Affected::default() });
            }
        }
    }
}

/// Ticks at once and then every `period`. After a late tick the next one waits the whole period.
fn ticks(period: Duration) -> Interval {
    let mut ticks = interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

/// Returns how long to pause after a read that began at `begin`, so that reads take no more than their [`SHARE`] of the time.
fn rest_after(begin: Instant) -> Duration {
    begin.elapsed() * (SHARE - 1)
}

#[cfg(test)]
mod tests {
    use entente_broker::admin::AdminError;
    use entente_broker::rabbitmq::Endpoint;
    use entente_broker_fake::FakeBroker;
    use entente_core::topology::model::{Arguments, ExchangeDeclaration};
    use entente_core::topology::plan::Action;
    use kube::runtime::reflector::{self, ObjectRef};

    use super::*;
    use crate::rabbitmq::requeue::RequeueStreams;

    const EXCHANGE: &str = "topic.orders";

    fn observer() -> (Arc<FakeBroker>, Observer, RequeueStreams) {
        let broker = Arc::new(FakeBroker::default());
        let admin: Arc<dyn BrokerAdmin> = broker.clone();
        let (requeuer, streams) = Requeuer::new();
        let connection =
            Arc::new(BrokerConnection::new("a/main".into(), "u".into(), admin, requeuer.clone(), Metrics::default()));
        let (uri, username, password) = (String::new(), String::new(), String::new());
        let endpoint = Endpoint { uri, username, password, ca_pem: None, address: None };
        let observer = Observer {
            connection,
            access: Access { endpoint, host: String::new(), amqp_port: 0, amqp_tls: false, external: false },
            replica: String::new(),
            settings: ObserverSettings { resync: Duration::from_mins(1), events: true },
            foreground: Foreground::default(),
            metrics: Metrics::default(),
            requeuer,
            contract_refusals: Arc::new(ContractRefusals::new(reflector::store().0)),
        };
        (broker, observer, streams)
    }

    fn declare_exchange(broker: &FakeBroker) {
        let declared = ExchangeDeclaration { name: EXCHANGE.into(), kind: "x-sql".into(), arguments: Arguments::new() };
        broker.tamper("shop", |host| host.apply(&Action::DeclareExchange(declared.clone())));
    }

    fn deletion() -> BrokerEvent {
        let (virtual_host, name) = (Some("shop".to_owned()), Some(EXCHANGE.to_owned()));
        BrokerEvent { kind: "exchange.deleted".into(), virtual_host, name, at: None, details: [].into() }
    }

    async fn when_due(observer: &Observer, batches: &mut EventBatches) {
        tokio::time::sleep_until(batches.due().unwrap()).await;
        observer.read_changed(batches).await;
    }

    /// Otherwise the deletion would be missed until the next resync.
    #[tokio::test]
    async fn a_deletion_that_the_answering_node_does_not_have_yet_is_found() {
        let (broker, observer, mut requeued) = observer();
        declare_exchange(&broker);
        observer.connection.ensure_read(&observer.connection.virtual_host("shop")).await.unwrap();
        let mut batches = EventBatches::default();
        batches.add(deletion());
        when_due(&observer, &mut batches).await;
        assert!(requeued.topics.try_recv().is_err(), "the first answer still has the exchange");
        broker.tamper("shop", |host| drop(host.exchanges.remove(EXCHANGE)));
        when_due(&observer, &mut batches).await;
        assert_eq!(requeued.topics.try_recv().unwrap(), ObjectRef::new("orders").within("shop"));
        assert_eq!(batches.due(), None);
    }

    #[tokio::test]
    async fn a_read_that_failed_loses_no_event() {
        let (broker, observer, mut requeued) = observer();
        declare_exchange(&broker);
        observer.connection.ensure_read(&observer.connection.virtual_host("shop")).await.unwrap();
        broker.tamper("shop", |host| drop(host.exchanges.remove(EXCHANGE)));
        broker.fail_with(Some(AdminError::Unreachable("refused".into())));
        let mut batches = EventBatches::default();
        batches.add(deletion());
        when_due(&observer, &mut batches).await;
        assert!(requeued.topics.try_recv().is_err());
        broker.fail_with(None);
        when_due(&observer, &mut batches).await;
        assert_eq!(requeued.topics.try_recv().unwrap(), ObjectRef::new("orders").within("shop"));
        assert_eq!(batches.due(), None);
    }

    /// Deletions by Entente, and of things that are not observed, cause no read.
    #[tokio::test]
    async fn i6_an_event_without_a_change_causes_no_read() {
        let (broker, observer, _requeued) = observer();
        broker.tamper("shop", |_| {});
        observer.connection.ensure_read(&observer.connection.virtual_host("shop")).await.unwrap();
        let before = broker.calls();
        let mut batches = EventBatches::default();
        batches.add(deletion());
        when_due(&observer, &mut batches).await;
        assert_eq!((broker.calls(), batches.due()), (before, None));
    }
}
