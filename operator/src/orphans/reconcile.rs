//! Reconciles the virtual hosts of a Broker with the namespaces that exist.

use std::collections::BTreeSet;
use std::time::Duration;

use entente_broker::admin::BrokerAdmin;
use entente_core::orphans::{Step, decide, is_vacant, may_be_vacant, next_due, orphan_tag};
use entente_core::topology::model::QueueKind;
use entente_core::topology::plan::{Action, Plan};
use entente_core::topology::virtual_host::virtual_host;
use entente_crds::Broker;
use futures::future::join_all;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt};

use super::context::OrphanController;
use super::{deletion, status, users};
use crate::rabbitmq::BrokerConnection;
use crate::topology::fresh_counts;

/// Delay until the next reconcile while a large orphan, or many, are being deleted.
const DURING_DELETION: Duration = Duration::from_secs(1);
/// Maximum age of the users by which an orphan is considered vacant. There are as many users as Clients, and they are not read again for each
/// orphan.
const USERS_AGE: Duration = Duration::from_secs(10);
/// Vacant orphans that are deleted at the same time.
const VACANT_AT_ONCE: usize = 4;
/// Vacant orphans after whose deletion a reconcile ends, so that neither the status nor other Brokers wait for hundreds.
const VACANT_IN_ONE_RECONCILE: usize = 40;

/// Marks, deletes and restores the orphans of a Broker, and writes its status. Returns when the next of these steps is due, if one is known.
pub async fn reconcile(ctx: &OrphanController, broker: &Broker) -> anyhow::Result<Option<Duration>> {
    // Read the virtual hosts and the users, and after them the namespaces: so the namespace of what was just created is found. The
    // namespaces are read from the API server, since a watch that lags behind would turn virtual hosts into orphans.
    let connection = ctx.connections.get(broker).await?;
    connection.adopt().await?;
    let virtual_hosts = connection.read(BrokerAdmin::virtual_hosts).await?;
    // Without a Client nothing else reads the users.
    let users_read = if connection.users.were_read() { Ok(()) } else { connection.refresh_users().await };
    let users = users::names(&connection);
    let namespaces = namespaces(&ctx.client).await?;

    // End the access of deleted namespaces. A user that stays keeps its own virtual host, and no other.
    let users_deleted = users::delete(&connection, users, &namespaces).await;

    // Decide what to do with each orphan.
    let now = Timestamp::now();
    let retention = broker.spec.orphan_retention.as_millis()?;
    let steps = decide(&virtual_hosts, &connection.uid, &namespaces, retention, now);
    let next_step = next_due(&steps, retention, now).map(Duration::from_millis);

    // Read the message counts of all orphans that stay, with one request.
    let stays = |(_, step): &(String, Step)| matches!(step, Step::Mark | Step::Keep(_));
    let counts = if steps.iter().any(stays) { connection.read(BrokerAdmin::read_queue_states).await? } else { None };

    // Execute the decisions.
    let (mut orphans, mut seemingly_vacant) = (Vec::new(), Vec::new());
    let mut is_deleting = false;
    for (name, step) in steps {
        match step {
            Step::Restore => restore(&connection, &name).await?,
            Step::Mark => {
                mark_as_orphan(&connection, &name, now).await?;
                orphans.push(status::orphan(&connection, broker, &name, now, counts.as_ref()).await?);
            }
            Step::Keep(since) => {
                let orphan = status::orphan(&connection, broker, &name, since, counts.as_ref()).await?;
                // RabbitMQ reports no counts of a queue of which only the name is left. With Entente's plugin, a read of the current messages
                // is cheap, and shows that such a queue is empty.
                let is_counted = orphan.uncounted.is_none() || counts.is_some();
                if may_be_vacant(since, now) && is_counted && orphan.messages.unwrap_or_default() == 0 {
                    seemingly_vacant.push(name);
                }
                orphans.push(orphan);
            }
            Step::Delete => {
                is_deleting |= !delete_expired(&ctx.client, &connection, &name).await?;
            }
        }
    }
    let deleted = delete_vacant(&ctx.client, &connection, broker, &seemingly_vacant).await?;
    orphans.retain(|orphan| !deleted.contains(&&orphan.virtual_host));
    is_deleting |= deleted.len() >= VACANT_IN_ONE_RECONCILE;

    // Write the orphans, and what each namespace uses, to the status.
    status::write(&ctx.client, broker, orphans, status::namespace_uses(&connection, broker, &virtual_hosts)).await?;
    users_read.and(users_deleted)?;
    Ok(next_step.into_iter().chain(is_deleting.then_some(DURING_DELETION)).min())
}

async fn namespaces(client: &Client) -> Result<BTreeSet<String>, kube::Error> {
    let all = Api::<Namespace>::all(client.clone()).list_metadata(&ListParams::default()).await?;
    Ok(all.iter().map(ResourceExt::name_any).collect())
}

async fn namespace_exists(client: &Client, name: &str) -> Result<bool, kube::Error> {
    Ok(Api::<Namespace>::all(client.clone()).get_metadata_opt(name).await?.is_some())
}

/// Removes the mark of an orphan whose namespace exists again.
async fn restore(connection: &BrokerConnection, name: &str) -> anyhow::Result<()> {
    write_tags(connection, name, None).await?;
    tracing::info!(broker = connection.key, virtual_host = name, "the namespace of an orphan exists again: removed its mark");
    Ok(())
}

/// Marks a virtual host whose namespace was deleted.
async fn mark_as_orphan(connection: &BrokerConnection, name: &str, now: Timestamp) -> anyhow::Result<()> {
    write_tags(connection, name, Some(orphan_tag(now))).await?;
    tracing::info!(
        broker = connection.key,
        virtual_host = name,
        "the namespace of a virtual host was deleted: marked it as an orphan, which is kept for spec.orphanRetention"
    );
    Ok(())
}

/// Writes the tags of a virtual host that Entente owns, with or without the mark of an orphan.
async fn write_tags(connection: &BrokerConnection, name: &str, mark: Option<String>) -> anyhow::Result<()> {
    let mut desired = virtual_host(name, &connection.uid);
    desired.tags.extend(mark);
    connection.execute(&connection.virtual_host(name), &Plan::of(Action::CreateVirtualHost(desired))).await?;
    Ok(())
}

/// Deletes those of these orphans that are vacant, up to a limit. Returns their names.
async fn delete_vacant<'a>(
    client: &Client,
    connection: &BrokerConnection,
    broker: &Broker,
    names: &'a [String],
) -> anyhow::Result<Vec<&'a String>> {
    let mut deleted = Vec::new();
    for some in names.chunks(VACANT_AT_ONCE) {
        // A failure cancels none of the others: a deletion that is cut off leaves queues without members.
        let results = join_all(some.iter().map(|name| delete_if_vacant(client, connection, broker, name))).await;
        for (name, is_deleted) in some.iter().zip(results) {
            deleted.extend(is_deleted?.then_some(name));
        }
        if deleted.len() >= VACANT_IN_ONE_RECONCILE {
            break;
        }
    }
    Ok(deleted)
}

/// Deletes an orphan if its content at this moment shows that nobody can miss it. Returns whether the orphan is deleted.
async fn delete_if_vacant(client: &Client, connection: &BrokerConnection, broker: &Broker, name: &str) -> anyhow::Result<bool> {
    let virtual_host = connection.virtual_host(name);
    connection.ensure_users_read(USERS_AGE).await?;
    // The counts of streams are published last.
    let delay = fresh_counts::count_delay(broker, &[QueueKind::Stream]);
    let observed = fresh_counts::read(connection, &virtual_host, None, |_| true, Some(delay)).await?;
    let is_vacant = observed.is_some_and(|observed| connection.users.inspect(|users| is_vacant(name, &observed, users)));
    if !is_vacant || namespace_exists(client, name).await? {
        connection.forget_virtual_host(name);
        return Ok(false);
    }
    let is_deleted = deletion::delete(connection, name).await?;
    if is_deleted {
        tracing::info!(broker = connection.key, virtual_host = name, "deleted an orphan without messages");
    }
    Ok(is_deleted)
}

/// Deletes an orphan after `spec.orphanRetention`, or some of its queues. Returns whether the orphan is deleted.
async fn delete_expired(client: &Client, connection: &BrokerConnection, name: &str) -> anyhow::Result<bool> {
    // The orphans before this one may have taken minutes.
    if namespace_exists(client, name).await? {
        return Ok(false);
    }
    let is_deleted = deletion::delete(connection, name).await?;
    if is_deleted {
        tracing::info!(
            broker = connection.key,
            virtual_host = name,
            "deleted an orphan with its messages, after spec.orphanRetention"
        );
    }
    Ok(is_deleted)
}
