//! Reconciles an object that is being deleted.
//!
//! Steps: read the present message counts; close the queue to new messages; read the counts again; delete the broker
//! objects; remove the finalizer. If messages arrived meanwhile, nothing is deleted: the queue is opened again and
//! everything that led to it is restored.
//!
//! Guarantees: a queue with messages, in whatever state, is not deleted under `DeleteIfEmpty`. The finalizer does not block
//! the deletion of an object whose broker objects, Broker, credentials or namespace do not exist any more.
//!
//! Caveat: RabbitMQ cannot delete a quorum queue on the condition that the queue is empty. A message may still be lost if it
//! arrives between the last read and the deletion, through a binding that a user created by hand, or by the queue's name
//! where the broker lacks Entente's plugin.

use std::time::Duration;

use entente_broker::admin::AdminError;
use entente_core::resource::{Decision, Outcome, Stages, deletion as decide};
use entente_core::topology::diff::diff;
use entente_core::topology::model::{Arguments, Policy, QueueKind};
use entente_core::topology::names::closing_policy;
use entente_core::topology::observed::ObservedVirtualHost;
use entente_core::topology::owner::{Owner, holds_only_copies};
use entente_core::topology::plan::{Action as Change, Plan, restore_exchanges};
use entente_core::topology::virtual_host::owner_tag;
use entente_crds::Broker;
use entente_crds::condition::reasons;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::events::EventType;
use serde_json::json;

use super::context::Context;
use super::fresh_counts;
use super::locate::{Location, TopologyController};
use super::reconcile::{Error, revoke_access};
use super::requeue_intervals::OUTAGE_REQUEUE;
use crate::controller::action::Action;
use crate::controller::{events, finalizer, status};
use crate::rabbitmq::virtual_host::VirtualHostCache;
use crate::rabbitmq::{BrokerConnection, BrokerError, NoConnection};

/// The interval at which a queue that is not empty is checked.
const NOT_EMPTY_REQUEUE: Duration = Duration::from_secs(3);
/// The priority of the policy that closes a queue. Higher than that of every other policy of Entente.
const CLOSING_PRIORITY: i64 = 1_000;
/// The time after which messages that were in transit when a queue was closed have arrived in the queue.
const TRANSIT: Duration = Duration::from_secs(1);

pub async fn reconcile<K: TopologyController>(object: &K, ctx: &Context<K>) -> Result<Action, Error> {
    if !finalizer::is_set(object) {
        ctx.last_statuses.forget(object);
        object.release_name(ctx);
        return Ok(Action::await_change());
    }
    if object.is_retained() {
        return retained(ctx, object, "what it stands for is kept in the broker, with its messages, as deletionPolicy says")
            .await;
    }
    if ctx.is_terminating(&object.namespace().unwrap_or_default()) {
        // There is only one attempt, so that the deletion of a namespace is never blocked.
        if let Some(desired) = object.desired_without_namespace()
            && let Err(error) = revoke_access(object, ctx, &desired).await
        {
            tracing::warn!(%error, "a queue of a deleted namespace may still receive messages from another namespace");
        }
        return retained(ctx, object, "the namespace is being deleted; what it stands for is kept in the broker as an orphan")
            .await;
    }
    let Ok(Location { broker, virtual_host }) = object.last_location(ctx) else {
        return retained(ctx, object, "no Broker serves it any more; nothing was deleted in a broker").await;
    };
    if broker.metadata.deletion_timestamp.is_some() {
        return retained(ctx, object, "its Broker is being deleted").await;
    }
    if object.claim_name(ctx, &broker).is_err() {
        return retained(ctx, object, "another Queue has its name at the broker; nothing was deleted there").await;
    }
    let connection = match ctx.connections.get(&broker).await {
        Ok(connection) => connection,
        Err(error) if lacks_credentials(&broker, &error) => {
            return retained(ctx, object, "the Broker's credentials are deleted; nothing was deleted in the broker").await;
        }
        Err(error) => return wait(ctx, object, &error.to_string()).await,
    };
    let virtual_host = connection.virtual_host(&virtual_host);
    match delete(ctx, object, &broker, &connection, &virtual_host).await {
        Ok(action) => action,
        Err(BrokerError::Admin(AdminError::Unauthorized)) => {
            ctx.connections.forget(&connection.uid).await;
            retained(ctx, object, "the Broker's credentials are not accepted; nothing was deleted in the broker").await
        }
        Err(error) => wait(ctx, object, &error.to_string()).await,
    }
}

async fn delete<K: TopologyController>(
    ctx: &Context<K>,
    object: &K,
    broker: &Broker,
    connection: &BrokerConnection,
    virtual_host: &VirtualHostCache,
) -> Result<Result<Action, Error>, BrokerError> {
    let queue_name = object.queue_name();
    ctx.replays.stop(connection, virtual_host, &queue_name);
    let owner = Owner::of_queue(&queue_name);
    let is_own = |queue: &str| owner.is_some() && Owner::of_queue(queue) == owner;
    // Reads the virtual host again whatever the deletion policy is: a former leader may have declared queues since the last read.
    let observed = fresh_counts::read(connection, virtual_host, owner.as_ref(), is_own, None).await?.unwrap_or_default();
    if !observed.tags.contains(&owner_tag(&connection.uid)) {
        // The virtual host is deleted or was never owned by this Broker, so it has nothing of this object (invariant I2).
        return Ok(retained(ctx, object, "its virtual host is not there or not ours; nothing was deleted").await);
    }
    let (plan, only_if_empty) = match decide(&object.resolved(ctx), &observed) {
        Decision::Release => return Ok(deleted(ctx, object, "nothing of its own was left in the broker").await),
        Decision::Unknown => return Ok(wait(ctx, object, "the broker does not tell yet how many messages are left").await),
        Decision::Wait(reason) => {
            open(connection, virtual_host, &queue_name).await?;
            restore(ctx, connection, virtual_host, object, &observed).await?;
            return Ok(wait_until_empty(ctx, object, &reason).await);
        }
        Decision::Delete { plan, only_if_empty } => (plan, only_if_empty),
    };
    let kinds: Vec<QueueKind> =
        deleted_queues(&plan).filter_map(|queue| observed.queues.get(queue)).map(|queue| queue.kind).collect();
    if only_if_empty && !kinds.is_empty() {
        let exchange_deletions = exchange_deletions(&plan);
        let restore_exchanges = restore_exchanges(&exchange_deletions, &observed);
        // A classic queue drops a dead-lettered message a moment before the message arrives in its next queue. Only a second
        // read finds it.
        let reads = if kinds.contains(&QueueKind::Classic) { 2 } else { 1 };
        let delay = fresh_counts::count_delay(broker, &kinds);
        let close_and_check = async {
            close(connection, virtual_host, object, &kinds, &exchange_deletions).await?;
            for _ in 0..reads {
                tokio::time::sleep(TRANSIT).await;
                let observed = fresh_counts::read(connection, virtual_host, owner.as_ref(), is_own, Some(delay)).await?;
                if !matches!(observed.map(|observed| decide(&object.resolved(ctx), &observed)), Some(Decision::Delete { .. })) {
                    return Ok::<_, BrokerError>(false);
                }
            }
            Ok(true)
        };
        let is_empty = close_and_check.await;
        if !matches!(is_empty, Ok(true)) {
            connection.execute(virtual_host, &restore_exchanges).await?;
            open(connection, virtual_host, &queue_name).await?;
            is_empty?;
            return Ok(wait(ctx, object, "messages arrived while it was about to be deleted").await);
        }
    }
    connection.execute(virtual_host, &plan).await?;
    open(connection, virtual_host, &queue_name).await?;
    Ok(deleted(ctx, object, "deleted in the broker").await)
}

/// Restores the declared state of an object while its deletion waits.
///
/// An interrupted deletion may have left the queue closed. If the object was deleted soon after its creation, its
/// dead-letter queue may not exist yet. Messages that are to be moved to this queue could not be consumed.
async fn restore<K: TopologyController>(
    ctx: &Context<K>,
    connection: &BrokerConnection,
    virtual_host: &VirtualHostCache,
    object: &K,
    observed: &ObservedVirtualHost,
) -> Result<(), BrokerError> {
    let Ok(settings) = object.settings(ctx) else { return Ok(()) };
    let Stages { usable, complete } = K::desired(&settings);
    let mut observed = observed.clone();
    for stage in [usable, complete] {
        // An object in conflict with existing broker objects is left as it is.
        let Ok(plan) = diff(&stage, &observed) else { return Ok(()) };
        let plan = plan.without_queue_deletions().0;
        connection.execute(virtual_host, &plan).await?;
        plan.actions().for_each(|action| observed.apply(action));
    }
    Ok(())
}

/// Returns whether the operator has no credentials for a Broker and will not get any.
///
/// Entente replaces its own Secret if the Secret has invalid content. The Secret of an external Broker may stay invalid, and
/// must not block a deletion (invariant I4).
pub fn lacks_credentials(broker: &Broker, error: &NoConnection) -> bool {
    match error {
        NoConnection::NoCredentials(_) => true,
        NoConnection::BadCredentials(..) => broker.spec.external.is_some(),
        NoConnection::Api(_) => false,
    }
}

/// Returns the queues that a plan deletes, without those that hold retained copies of messages. These are never empty, and
/// no consumer can empty them.
fn deleted_queues(deletion: &Plan) -> impl Iterator<Item = &String> {
    deletion.actions().filter_map(|action| match action {
        Change::DeleteQueue { name } if !holds_only_copies(name) => Some(name),
        _ => None,
    })
}

/// Returns the deletions of the exchanges that Clients send to. They run before the last read of the counts.
///
/// `max-length: 0` alone does not close a quorum queue whose consumers keep it empty (seen: each message sent in turn was
/// accepted). A message that is accepted after the last read would be lost.
fn exchange_deletions(deletion: &Plan) -> Vec<Change> {
    deletion.actions().filter(|action| matches!(action, Change::DeleteExchange { .. })).cloned().collect()
}

/// Closes a queue to new messages.
async fn close<K: TopologyController>(
    connection: &BrokerConnection,
    virtual_host: &VirtualHostCache,
    object: &K,
    kinds: &[QueueKind],
    exchange_deletions: &[Change],
) -> Result<(), BrokerError> {
    let mut plan = Plan::default();
    plan.step(closing_policy_of(object, kinds).map(Change::PutPolicy).into_iter().collect());
    plan.step(exchange_deletions.to_vec());
    connection.execute(virtual_host, &plan).await
}

/// Returns the policy that closes a queue.
///
/// The policy makes Entente's broker plugin return messages that are sent to the queue by name. For messages that arrive by
/// other ways, it limits the queue to a length of 0, so that the queue rejects messages as soon as it holds one. Consumers
/// are not disturbed.
fn closing_policy_of<K: TopologyController>(object: &K, kinds: &[QueueKind]) -> Option<Policy> {
    let mut definition = Arguments::from([("max-length".to_owned(), json!(0)), ("overflow".to_owned(), json!("reject-publish"))]);
    // RabbitMQ ignores a whole policy if the queue's type does not support one of its keys.
    let apply_to = match kinds.first()? {
        // A stream has no such limit. Its policy applies to no queue, and only tells the plugin that the stream is closed.
        QueueKind::Stream | QueueKind::Classic => "classic_queues",
        QueueKind::Quorum => {
            definition.insert("dead-letter-strategy".to_owned(), json!("at-least-once"));
            "quorum_queues"
        }
    };
    Some(Policy {
        name: closing_policy(&object.queue_name()),
        pattern: object.closing_pattern(),
        apply_to: apply_to.to_owned(),
        priority: CLOSING_PRIORITY,
        definition,
    })
}

/// Opens a queue again: deletes the closing policy if it exists.
async fn open(connection: &BrokerConnection, virtual_host: &VirtualHostCache, queue_name: &str) -> Result<(), BrokerError> {
    let policy = closing_policy(queue_name);
    if !virtual_host.inspect(|observed| observed.is_some_and(|observed| observed.policies.contains_key(&policy))) {
        return Ok(());
    }
    connection.execute(virtual_host, &Plan::of(Change::DeletePolicy { name: policy })).await
}

/// Releases an object whose queues and exchanges are deleted.
async fn deleted<K: TopologyController>(ctx: &Context<K>, object: &K, note: &str) -> Result<Action, Error> {
    release(ctx, object, "Deleted", note).await
}

/// Releases an object whose queues and exchanges may still exist in the broker.
async fn retained<K: TopologyController>(ctx: &Context<K>, object: &K, note: &str) -> Result<Action, Error> {
    release(ctx, object, "Retained", note).await
}

/// Removes the finalizer, so that the API server deletes the object.
async fn release<K: TopologyController>(ctx: &Context<K>, object: &K, reason: &str, note: &str) -> Result<Action, Error> {
    finalizer::remove(ctx, object).await?;
    events::publish(ctx, object, EventType::Normal, reason, note);
    ctx.last_statuses.forget(object);
    object.release_name(ctx);
    Ok(Action::await_change())
}

async fn wait_until_empty<K: TopologyController>(ctx: &Context<K>, object: &K, why: &str) -> Result<Action, Error> {
    let outcome = Outcome::NotReady { reason: reasons::NOT_EMPTY, message: format!("deletion waits: {why}") };
    write_status(ctx, object, &outcome, NOT_EMPTY_REQUEUE).await
}

async fn wait<K: TopologyController>(ctx: &Context<K>, object: &K, why: &str) -> Result<Action, Error> {
    let outcome = Outcome::NotReady { reason: reasons::DELETING, message: format!("deletion waits: {why}") };
    write_status(ctx, object, &outcome, OUTAGE_REQUEUE).await
}

async fn write_status<K: TopologyController>(
    ctx: &Context<K>,
    object: &K,
    outcome: &Outcome,
    requeue_after: Duration,
) -> Result<Action, Error> {
    status::write(ctx, &ctx.last_statuses, object, object.next_status(outcome, None, Timestamp::now())).await?;
    Ok(Action::requeue(requeue_after))
}
