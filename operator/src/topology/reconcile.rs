//! Reconciles an object that has broker objects in a virtual host.

use std::sync::Arc;
use std::time::Duration;

use entente_broker::admin::AdminError;
use entente_core::broker::external::{lacks_filters, why_unusable};
use entente_core::broker::status::answers_slowly;
use entente_core::broker_selection::Unresolved;
use entente_core::conditions::is_true;
use entente_core::queue::deletion::message_count;
use entente_core::quota;
use entente_core::resource::{BrokerView, NotReady, Outcome, Stages, is_paused};
use entente_core::topology::conflict::Conflict;
use entente_core::topology::desired::Desired;
use entente_core::topology::diff::{diff, waiting_bindings};
use entente_core::topology::observed::ObservedVirtualHost;
use entente_core::topology::plan::{Action as Change, Plan};
use entente_core::topology::virtual_host::{limits, owner_tag, virtual_host};
use entente_crds::Broker;
use entente_crds::condition::{reasons, types};
use jiff::Timestamp;
use tokio::sync::MutexGuard;

use super::context::Context;
use super::locate::{Location, TopologyController};
use super::partition_growth::{Added, add_partitions};
use super::requeue_intervals::{HOLD_BACK, MAX_HOLD_BACK, OUTAGE_REQUEUE, REPLAY_PROGRESS, RESYNC, WAIT};
use super::{delete, fresh_counts, partition_growth};
use crate::controller::action::Action;
use crate::controller::missed_finalizer::clean_up;
use crate::controller::reconciler::Retryable;
use crate::controller::{finalizer, status};
use crate::foreground::ForegroundWork;
use crate::k8s::client;
use crate::rabbitmq::virtual_host::VirtualHostCache;
use crate::rabbitmq::{BrokerConnection, BrokerError, NoConnection};

/// A write to the API server failed. The reconcile is repeated.
#[derive(Debug, thiserror::Error)]
#[error("the API server did not take a write: {0}")]
pub struct Error(#[from] pub kube::Error);

impl Retryable for Error {
    fn api_error(&self) -> Option<&kube::Error> {
        Some(&self.0)
    }
}

/// Reconciles an object: finds its location, checks that the Broker can serve it, connects, creates the desired state at the
/// broker and writes the status. A step that fails ends the reconcile with a status that says why.
pub async fn reconcile<K: TopologyController>(object: &K, ctx: &Context<K>) -> Result<Action, Error> {
    let object = ctx.last_statuses.with_last_status(object);
    if object.meta().deletion_timestamp.is_some() {
        return Box::pin(delete::reconcile(&object, ctx)).await;
    }
    if is_paused(&object) {
        return write_status(ctx, &object, &Outcome::Paused, None, Action::await_change()).await;
    }
    let settings = match object.settings(ctx) {
        Ok(settings) => settings,
        Err(invalid) => return write_status(ctx, &object, &not_ready(invalid), None, Action::await_change()).await,
    };
    let Location { broker, virtual_host } = match object.locate(ctx) {
        Ok(location) => location,
        Err(unresolved) => return stop_without_location(ctx, &object, unresolved).await,
    };
    if let Err(conflict) = object.claim_name(ctx, &broker) {
        // Without a view: the status must not name the Broker as one where the object has something.
        return write_status(ctx, &object, &not_ready(conflict), None, Action::requeue(WAIT)).await;
    }
    let view = BrokerView { broker: &broker, virtual_host: &virtual_host, settings: Some(&settings), observed: None };
    if let Err(unsuitable) = check_broker::<K>(&broker, &settings) {
        return write_status(ctx, &object, &not_ready(unsuitable), Some(view), Action::requeue(RESYNC)).await;
    }
    let connection = match ctx.connections.get(&broker).await {
        Ok(connection) => connection,
        Err(error) => {
            let outcome = no_connection_outcome(&broker, &error);
            return write_status(ctx, &object, &outcome, Some(view), Action::requeue(OUTAGE_REQUEUE)).await;
        }
    };
    let virtual_host = connection.virtual_host(&virtual_host);
    let reconciliation =
        Reconciliation { ctx, broker: &broker, settings: &settings, connection: &connection, virtual_host: &virtual_host };
    reconciliation.create_and_write_status(object).await
}

/// Revokes the access of an object that has no location any more, and writes the reason to the status.
async fn stop_without_location<K: TopologyController>(
    ctx: &Context<K>,
    object: &K,
    unresolved: Unresolved,
) -> Result<Action, Error> {
    if let Some(desired) = object.desired_without_access(&unresolved)
        && let Err(error) = Box::pin(revoke_access(object, ctx, &desired)).await
    {
        tracing::warn!(%error, "the access of an object could not be revoked; this is retried");
        return Ok(Action::requeue(OUTAGE_REQUEUE));
    }
    let outcome = Outcome::NotReady { reason: unresolved.reason, message: unresolved.message };
    write_status(ctx, object, &outcome, None, Action::requeue(RESYNC)).await
}

/// Reduces the broker objects of an object to what the object may still use.
pub async fn revoke_access<K: TopologyController>(object: &K, ctx: &Context<K>, desired: &Desired) -> Result<(), BrokerError> {
    if !finalizer::is_set(object) {
        return Ok(());
    }
    let Ok(Location { broker, virtual_host }) = object.last_location(ctx) else { return Ok(()) };
    // Without a connection nothing can be done now. The object is reconciled again when its Broker changes.
    let Ok(connection) = ctx.connections.get(&broker).await else { return Ok(()) };
    let virtual_host = connection.virtual_host(&virtual_host);
    connection.ensure_read(&virtual_host).await?;
    let owner = owner_tag(&connection.uid);
    // A virtual host that this Broker does not own is left as it is (invariant I2).
    let plan = virtual_host
        .inspect(|observed| observed.filter(|observed| observed.tags.contains(&owner)).map(|observed| diff(desired, observed)));
    match plan {
        Some(Ok(plan)) => connection.execute(&virtual_host, &plan).await,
        _ => Ok(()),
    }
}

/// Checks with the Broker's status alone whether the Broker can serve an object, so that the broker is not asked in vain
/// again and again.
fn check_broker<K: TopologyController>(broker: &Broker, settings: &K::Settings) -> Result<(), NotReady> {
    match why_unusable(broker).or_else(|| lacks_filters(broker, &K::desired(settings).usable, K::KIND)) {
        Some(reason) => Err(reason),
        None => Ok(()),
    }
}

/// Returns what the status says if there is no connection to a Broker.
pub fn no_connection_outcome(broker: &Broker, error: &NoConnection) -> Outcome {
    match error {
        NoConnection::NoCredentials(_) if !is_ready(broker) => Outcome::NotReady {
            reason: reasons::BROKER_NOT_READY,
            message: "the Broker is being set up; this goes on by itself once it serves".to_owned(),
        },
        NoConnection::NoCredentials(_) | NoConnection::BadCredentials(..) => {
            Outcome::Unreachable { reason: reasons::BROKER_UNREACHABLE, message: error.to_string() }
        }
        NoConnection::Api(_) => Outcome::Unreachable { reason: reasons::FORBIDDEN, message: error.to_string() },
    }
}

/// Returns what the status says while a Broker does not answer.
///
/// The message does not contain the time, so that the status does not change at each reconcile.
pub fn unreachable_outcome() -> Outcome {
    let message = "the broker does not answer; the status shows what was last observed".to_owned();
    Outcome::Unreachable { reason: reasons::BROKER_UNREACHABLE, message }
}

pub fn is_ready(broker: &Broker) -> bool {
    broker.status.as_ref().is_some_and(|status| is_true(&status.conditions, types::READY))
}

fn not_ready(NotReady { reason, message }: NotReady) -> Outcome {
    Outcome::NotReady { reason, message }
}

/// Writes the status of an object before there is a connection to its Broker.
async fn write_status<K: TopologyController>(
    ctx: &Context<K>,
    object: &K,
    outcome: &Outcome,
    view: Option<BrokerView<'_, K::Settings>>,
    next: Action,
) -> Result<Action, Error> {
    let now = Timestamp::now();
    let mut new = object.next_status(outcome, view, now);
    if *outcome != Outcome::Paused {
        object.add_conditions(ctx, &mut new, now);
    }
    Box::pin(status::write(ctx, &ctx.last_statuses, object, new)).await?;
    Ok(next)
}

/// The reason why a reconcile ends before the object is ready.
enum Stop {
    /// Write this outcome to the status and requeue the object after this time.
    Report(Outcome, Duration),
    /// Keep the status and requeue the object after this time.
    Requeue(Duration),
}

impl From<Conflict> for Stop {
    fn from(conflict: Conflict) -> Self {
        Self::Report(Outcome::NotReady { reason: reasons::CONFLICT, message: conflict.to_string() }, RESYNC)
    }
}

/// Guards that are held until the status is written, also if a step fails.
#[derive(Default)]
struct Guards<'a> {
    /// Prevents that two objects are created that fit the Broker's byte limit one by one, but not together.
    byte_limit: Option<MutexGuard<'a, ()>>,
    /// Holds background work back while the broker objects are created.
    foreground: Option<ForegroundWork>,
}

/// The reconcile of an object with a connection to its Broker.
struct Reconciliation<'a, K: TopologyController> {
    ctx: &'a Context<K>,
    broker: &'a Broker,
    settings: &'a K::Settings,
    connection: &'a Arc<BrokerConnection>,
    virtual_host: &'a Arc<VirtualHostCache>,
}

impl<'a, K: TopologyController> Reconciliation<'a, K> {
    /// Reads the virtual host, adds the finalizer, creates the desired state and writes the status.
    async fn create_and_write_status(&self, mut object: K) -> Result<Action, Error> {
        if let Err(stop) = self.ensure_read(&object).await {
            return self.stop(&object, stop).await;
        }
        // The finalizer is added before the first write to the broker, and not earlier: an object that never had broker
        // objects must not block its deletion.
        let is_new = !finalizer::is_set(&object);
        let mut turn = None;
        if is_new {
            turn = Some((self.connection.begin_creation(self.virtual_host).await, self.ctx.foreground.begin()));
            // The turn may have taken minutes, in which a grant has ended.
            if object.settings(self.ctx).is_err() || object.locate(self.ctx).is_err() {
                return Ok(Action::requeue(Duration::ZERO));
            }
            object = Box::pin(self.add_finalizer(&object)).await?;
        }
        // Boxed to save memory: after a start of the operator, thousands of reconciles wait for the same read of the virtual
        // host.
        let result = Box::pin(self.create(&object)).await;
        // The clean-up below is background work and may take a minute.
        drop(turn);
        if result.as_ref().is_err_and(Error::is_not_found) {
            // The object was deleted while this reconcile created its broker objects. An earlier clean-up did not find them.
            Box::pin(clean_up(self.ctx, &object)).await;
        }
        result
    }

    /// Ensures that the broker answers and that the virtual host was read.
    async fn ensure_read(&self, object: &K) -> Result<(), Stop> {
        if self.connection.is_unreachable() {
            return Err(Stop::Report(unreachable_outcome(), OUTAGE_REQUEUE));
        }
        let result = self.connection.ensure_read(self.virtual_host).await;
        self.check(object, result).await
    }

    async fn add_finalizer(&self, object: &K) -> Result<K, Error> {
        let mut updated = finalizer::add(self.ctx, object).await?;
        updated.set_last_status(object.last_status().cloned());
        Ok(updated)
    }

    /// Creates the desired state in two stages, see [`Stages`]. The object is `Ready` after the first stage.
    async fn create(&self, object: &K) -> Result<Action, Error> {
        let Stages { usable, complete } = K::desired(self.settings);
        let mut guards = Guards::default();
        if let Err(stop) = self.create_usable(object, &usable, &mut guards).await {
            return self.stop(object, stop).await;
        }
        // A conflict of the second stage is reported before `Ready` is written. Otherwise the status would change back and forth.
        if let Err(conflict) = self.plan(&complete) {
            return self.stop(object, conflict.into()).await;
        }
        self.write_status(object, &Outcome::Ready, Action::await_change()).await?;
        let added = match add_partitions(self.broker, self.connection, self.virtual_host, &usable).await {
            Ok(added) => added,
            Err(error) => {
                let object = self.ctx.last_statuses.with_last_status(object);
                let stop = self.failure(&object, &error).await;
                return self.stop(&object, stop).await;
            }
        };
        let next = self.next_reconcile(added, &usable, &complete);
        if added != Added::NotNeeded {
            let object = self.ctx.last_statuses.with_last_status(object);
            self.write_status(&object, &Outcome::Ready, Action::await_change()).await?;
        }
        self.create_complete(object, &complete, guards.foreground.is_some(), next).await
    }

    /// Creates the first stage: what the object needs before it can be used.
    async fn create_usable(&self, object: &K, usable: &Desired, guards: &mut Guards<'a>) -> Result<(), Stop> {
        self.ensure_virtual_host(object).await?;
        guards.byte_limit = self.lock_byte_limit().await;
        self.check_byte_limit(usable)?;
        self.replay_retained_messages(object).await?;
        let plan = self.plan(usable)?;
        guards.foreground = (!plan.is_empty()).then(|| self.ctx.foreground.begin());
        self.execute(object, usable, plan).await?;
        drop(guards.byte_limit.take());
        self.check_blocked()
    }

    /// Creates the second stage: what the object needs soon after it can be used.
    async fn create_complete(
        &self,
        object: &K,
        complete: &Desired,
        is_just_created: bool,
        next: Action,
    ) -> Result<Action, Error> {
        let plan = match self.plan(complete) {
            Ok(plan) => plan,
            Err(conflict) => return self.stop(object, conflict.into()).await,
        };
        if plan.is_empty() {
            return Ok(next);
        }
        let age = client::age(object).unwrap_or(MAX_HOLD_BACK);
        if is_just_created || (self.ctx.foreground.is_busy() && age < MAX_HOLD_BACK) {
            return Ok(Action::requeue(HOLD_BACK));
        }
        let object = self.ctx.last_statuses.with_last_status(object);
        if let Err(stop) = self.execute(&object, complete, plan).await {
            return self.stop(&object, stop).await;
        }
        self.write_status(&object, &Outcome::Ready, next).await
    }

    async fn ensure_virtual_host(&self, object: &K) -> Result<(), Stop> {
        let desired = virtual_host(&self.virtual_host.name, &self.connection.uid);
        let limits = limits(&self.broker.spec.limits);
        let result = self.connection.ensure_virtual_host(self.virtual_host, &desired, &limits).await;
        self.check(object, result).await
    }

    fn byte_limit(&self) -> Option<u64> {
        self.broker.spec.limits.bytes.as_ref().and_then(|bytes| bytes.as_bytes().ok())
    }

    async fn lock_byte_limit(&self) -> Option<MutexGuard<'a, ()>> {
        if self.byte_limit().is_some() { Some(self.virtual_host.byte_limit.lock().await) } else { None }
    }

    fn check_byte_limit(&self, desired: &Desired) -> Result<(), Stop> {
        let nothing = ObservedVirtualHost::default();
        let exceeded =
            self.virtual_host.inspect(|observed| quota::why_over_quota(self.byte_limit(), desired, observed.unwrap_or(&nothing)));
        exceeded.map_or(Ok(()), |reason| Err(Stop::Report(not_ready(reason), WAIT)))
    }

    /// Starts the replay of retained messages if the object needs one, and reports its progress. Does not wait for the replay.
    async fn replay_retained_messages(&self, object: &K) -> Result<(), Stop> {
        let Some(settings) = K::replay_settings(self.settings) else { return Ok(()) };
        let access = self.ctx.connections.access_to(&self.connection.uid).await;
        let result =
            self.ctx.replays.ensure_replayed(access, self.connection, self.virtual_host, settings, object.replayed()).await;
        let Some(unfinished) = self.check(object, result).await? else { return Ok(()) };
        let requeue_after = if unfinished.reason == reasons::REPLAYING { REPLAY_PROGRESS } else { WAIT };
        Err(Stop::Report(not_ready(unfinished), requeue_after))
    }

    fn plan(&self, desired: &Desired) -> Result<Plan, Conflict> {
        let nothing = ObservedVirtualHost::default();
        self.virtual_host.inspect(|observed| diff(desired, observed.unwrap_or(&nothing)))
    }

    async fn execute(&self, object: &K, desired: &Desired, plan: Plan) -> Result<(), Stop> {
        match self.try_execute(plan).await {
            Ok(()) => Ok(()),
            Err(error) => Err(self.execution_failure(object, desired, &error).await),
        }
    }

    /// Executes a plan. Queues that are no longer desired are deleted last, and only if they are empty once nothing leads to
    /// them any more.
    async fn try_execute(&self, plan: Plan) -> Result<(), BrokerError> {
        let (plan, surplus_queues) = plan.without_queue_deletions();
        self.connection.execute(self.virtual_host, &plan).await?;
        for name in surplus_queues {
            let kind = self
                .virtual_host
                .inspect(|observed| observed.and_then(|observed| observed.queues.get(&name)).map(|queue| queue.kind));
            let delay = fresh_counts::count_delay(self.broker, kind.as_slice());
            let observed =
                fresh_counts::read(self.connection, self.virtual_host, None, |queue| queue == name, Some(delay)).await?;
            if observed.is_some_and(|observed| message_count(&name, &observed) == Some(0)) {
                self.connection.execute(self.virtual_host, &Plan::of(Change::DeleteQueue { name })).await?;
            }
        }
        Ok(())
    }

    /// Returns why a plan failed.
    ///
    /// If the broker refuses a plan, mostly the virtual host has changed since it was read. Another read then shows the conflict.
    async fn execution_failure(&self, object: &K, desired: &Desired, error: &BrokerError) -> Stop {
        let is_refused = matches!(error, BrokerError::Admin(AdminError::Refused { .. } | AdminError::NotFound(_)));
        if is_refused
            && self.connection.refresh(self.virtual_host).await.is_ok()
            && let Err(conflict) = self.plan(desired)
        {
            return conflict.into();
        }
        self.failure(object, error).await
    }

    /// Checks whether the created object can be used, or waits for something else.
    fn check_blocked(&self) -> Result<(), Stop> {
        let blocked = self.virtual_host.inspect(|observed| observed.and_then(|observed| K::blocked(self.settings, observed)));
        let Some(reason) = blocked else { return Ok(()) };
        // The return of a queue member is observed and requeues the object. To reconcile thousands of queues often until
        // then would not help.
        let requeue_after = if reason.reason == reasons::QUORUM_LOST { RESYNC } else { WAIT };
        Err(Stop::Report(not_ready(reason), requeue_after))
    }

    /// Returns when to reconcile a ready object again.
    fn next_reconcile(&self, added: Added, usable: &Desired, complete: &Desired) -> Action {
        let has_waiting_bindings = self.has_waiting_bindings(usable) || self.has_waiting_bindings(complete);
        match added {
            Added::Waiting => Action::requeue(partition_growth::CHECK_INTERVAL),
            _ if has_waiting_bindings => Action::requeue(WAIT),
            _ => Action::requeue(RESYNC),
        }
    }

    /// Returns whether a binding waits for the broker object of another owner.
    fn has_waiting_bindings(&self, desired: &Desired) -> bool {
        let nothing = ObservedVirtualHost::default();
        self.virtual_host.inspect(|observed| !waiting_bindings(desired, observed.unwrap_or(&nothing)).is_empty())
    }

    async fn check<T>(&self, object: &K, result: Result<T, BrokerError>) -> Result<T, Stop> {
        match result {
            Ok(value) => Ok(value),
            Err(error) => Err(self.failure(object, &error).await),
        }
    }

    /// Returns how the reconcile ends after an error of the broker.
    async fn failure(&self, object: &K, error: &BrokerError) -> Stop {
        let message = error.to_string();
        match error {
            BrokerError::NotOwned(_) => Stop::Report(Outcome::NotReady { reason: reasons::CONFLICT, message }, WAIT),
            _ if error.is_outage() && !is_ready(self.broker) => {
                let message = "the Broker does not serve yet; this goes on by itself once it does".to_owned();
                Stop::Report(Outcome::NotReady { reason: reasons::BROKER_NOT_READY, message }, OUTAGE_REQUEUE)
            }
            // The status does not report a short outage, but only one that lasts.
            _ if error.is_outage() && object.has_conditions() => Stop::Requeue(OUTAGE_REQUEUE),
            _ if error.is_outage() => {
                let message = if self.broker.status.as_ref().is_some_and(answers_slowly) {
                    format!("{message}; the Broker's condition Overloaded says what helps")
                } else {
                    message
                };
                Stop::Report(Outcome::Unreachable { reason: reasons::BROKER_UNREACHABLE, message }, OUTAGE_REQUEUE)
            }
            BrokerError::Admin(AdminError::Unauthorized) => {
                self.ctx.connections.forget(&self.connection.uid).await;
                Stop::Report(Outcome::Unreachable { reason: reasons::BROKER_UNREACHABLE, message }, WAIT)
            }
            _ => Stop::Report(Outcome::NotReady { reason: reasons::BROKER_REFUSED, message }, WAIT),
        }
    }

    async fn stop(&self, object: &K, stop: Stop) -> Result<Action, Error> {
        match stop {
            Stop::Report(outcome, requeue_after) => self.write_status(object, &outcome, Action::requeue(requeue_after)).await,
            Stop::Requeue(requeue_after) => Ok(Action::requeue(requeue_after)),
        }
    }

    async fn write_status(&self, object: &K, outcome: &Outcome, next: Action) -> Result<Action, Error> {
        Box::pin(status::write(self.ctx, &self.ctx.last_statuses, object, self.next_status(object, outcome))).await?;
        Ok(next)
    }

    fn next_status(&self, object: &K, outcome: &Outcome) -> K::Status {
        let now = Timestamp::now();
        let mut new = self.virtual_host.inspect(|observed| {
            let virtual_host = &self.virtual_host.name;
            let view = BrokerView { broker: self.broker, virtual_host, settings: Some(self.settings), observed };
            object.next_status(outcome, Some(view), now)
        });
        object.add_conditions(self.ctx, &mut new, now);
        if let Some(replayed) = self.ctx.replays.replayed(self.connection, self.virtual_host, &object.queue_name()) {
            K::set_replayed(&mut new, replayed);
        }
        new
    }
}
