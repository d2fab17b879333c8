//! Deletes the users of a deleted Client at the broker, and closes their connections. Kubernetes deletes the Secret, which the
//! Client owns.
//!
//! The users are deleted in whatever order the objects are deleted. Where the broker can no longer be reached for good, the
//! finalizer is removed (invariant I4). In a namespace that is being deleted there is one attempt, and the finalizer is removed
//! even if the attempt fails.

use std::sync::Arc;
use std::time::Duration;

use entente_broker::admin::AdminError;
use entente_core::client::status::status;
use entente_core::resource::Outcome;
use entente_core::topology::user_names::serial_of;
use entente_crds::condition::reasons;
use entente_crds::{Broker, Client};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::events::EventType;

use super::context::ClientContext;
use super::reconcile::Error;
use crate::controller::action::Action;
use crate::controller::{events, finalizer, status};
use crate::rabbitmq::{BrokerError, ConnectionPool, NoConnection};
use crate::topology::delete::lacks_credentials;
use crate::topology::requeue_intervals::OUTAGE_REQUEUE;

/// The time between two attempts for a Client that no longer exists.
const PAUSE: Duration = Duration::from_secs(2);
/// The number of attempts for a Client that no longer exists. After the last one its users are left to the controller of
/// orphans.
const ATTEMPTS: u32 = 30;
/// The time limit of the one attempt in a namespace that is being deleted.
const TERMINATING_TIMEOUT: Duration = Duration::from_secs(25);

/// Why users were not deleted.
#[derive(Debug, thiserror::Error)]
pub enum UsersNotDeleted {
    #[error(transparent)]
    NoConnection(#[from] NoConnection),
    #[error(transparent)]
    Broker(#[from] BrokerError),
}

/// Deletes the users, then removes the finalizer.
pub async fn reconcile(client: &Client, ctx: &ClientContext) -> Result<Action, Error> {
    if !finalizer::is_set(client) {
        forget(client, ctx);
        return Ok(Action::await_change());
    }
    let broker = ctx.broker(client).ok().or_else(|| ctx.last_broker(client));
    let Some(broker) = broker else {
        return release(ctx, client, "no Broker serves this Client any more; nothing was deleted in a broker").await;
    };
    if broker.metadata.deletion_timestamp.is_some() {
        return release(ctx, client, "its Broker is being deleted").await;
    }
    let is_terminating = ctx.is_terminating(&client.namespace().unwrap_or_default());
    let result = if is_terminating {
        tokio::time::timeout(TERMINATING_TIMEOUT, delete_users(&ctx.connections, client, &broker))
            .await
            .unwrap_or(Err(BrokerError::CircuitOpen.into()))
    } else {
        delete_users(&ctx.connections, client, &broker).await
    };
    match result {
        Ok(()) => release(ctx, client, "its users were deleted in the broker, and their connections closed").await,
        Err(UsersNotDeleted::NoConnection(error)) if lacks_credentials(&broker, &error) => {
            release(ctx, client, "the Broker's credentials are deleted; nothing was deleted in the broker").await
        }
        Err(UsersNotDeleted::Broker(BrokerError::Admin(AdminError::Unauthorized))) => {
            ctx.connections.forget(&broker.uid().unwrap_or_default()).await;
            release(ctx, client, "the Broker's credentials are not accepted; nothing was deleted in the broker").await
        }
        Err(error) if is_terminating => {
            tracing::warn!(%error, "the Client's users are deleted in the background, as its namespace is being deleted");
            delete_users_later(ctx, client, &broker);
            release(ctx, client, "the namespace is being deleted and the broker did not answer; its users are deleted later")
                .await
        }
        Err(error) => {
            let outcome = Outcome::NotReady { reason: reasons::DELETING, message: format!("deletion waits: {error}") };
            status::write(ctx, &ctx.last_statuses, client, status(client, &outcome, None, Timestamp::now())).await?;
            Ok(Action::requeue(OUTAGE_REQUEUE))
        }
    }
}

/// Deletes all users of a Client at a Broker, and closes their connections.
pub async fn delete_users(connections: &ConnectionPool, client: &Client, broker: &Broker) -> Result<(), UsersNotDeleted> {
    let connection = connections.get(broker).await?;
    // A new read: a former leader that was killed may have created a user after the last read of this process.
    connection.refresh_users().await?;
    let (namespace, name) = (client.namespace().unwrap_or_default(), client.name_any());
    let is_own = |user: &&String| serial_of(&namespace, &name, user).is_some();
    let users = connection.users.inspect(|observed| observed.users.keys().filter(is_own).cloned().collect());
    Ok(connection.delete_own_users(users).await?)
}

/// Tries to delete the users in the background, a limited number of times.
fn delete_users_later(ctx: &ClientContext, client: &Client, broker: &Broker) {
    let (connections, client, broker) = (Arc::clone(&ctx.connections), client.clone(), broker.clone());
    tokio::spawn(async move {
        for _ in 0..ATTEMPTS {
            tokio::time::sleep(PAUSE).await;
            if delete_users(&connections, &client, &broker).await.is_ok() {
                return;
            }
        }
        let (namespace, name) = (client.namespace().unwrap_or_default(), client.name_any());
        tracing::warn!(namespace, name, "the broker did not answer: the Client's users are deleted once its namespace is gone");
    });
}

/// Removes the finalizer, and publishes an Event with what was deleted at the broker.
async fn release(ctx: &ClientContext, client: &Client, note: &str) -> Result<Action, Error> {
    finalizer::remove(ctx, client).await?;
    events::publish(ctx, client, EventType::Normal, "Deleted", note);
    forget(client, ctx);
    Ok(Action::await_change())
}

fn forget(client: &Client, ctx: &ClientContext) {
    ctx.last_statuses.forget(client);
    ctx.password_times.forget(&client.uid().unwrap_or_default());
}
