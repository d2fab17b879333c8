//! Creates the Secrets of a Broker. A Secret that the Broker does not own is never overwritten.

use entente_core::broker::names::Identity;
use entente_core::broker::{names, secrets};
use entente_crds::Broker;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use kube::{Client, ResourceExt};

use super::outcome::Stop;
use super::owned_secret::{overwrite, read};
use super::tls_secret;
use crate::k8s::apply;
use crate::random_password::random_password;

/// What the Secrets of a Broker say about it.
#[derive(Debug)]
pub struct Secrets {
    /// The uid of the admin Secret.
    pub admin_uid: String,
    /// Expiry of the user's own server certificate, if the Broker has one.
    pub certificate_expiry: Option<Timestamp>,
}

/// Creates missing Secrets, and renews certificates that are due.
///
/// A password or a cookie is generated only if there is no Secret. A Secret that was deleted while the nodes run is created again: RabbitMQ
/// reads the new password at the next start of any node, and the uid in the pod template causes these restarts, node by node.
pub async fn ensure(
    client: &Client,
    broker: &Broker,
    identity: Identity<'_>,
    cluster_domain: &str,
    now: Timestamp,
) -> Result<Secrets, Stop> {
    let admin = ensure_admin(client, identity).await?;
    if read(client, identity, &names::cookie_secret(identity.name)).await?.is_none() {
        apply::create(client, identity, &secrets::cookie(identity, &random_password()?)).await?;
    }
    let certificate_expiry = tls_secret::ensure(client, broker, identity, cluster_domain, now).await?;
    Ok(Secrets { admin_uid: admin.uid().unwrap_or_default(), certificate_expiry })
}

async fn ensure_admin(client: &Client, identity: Identity<'_>) -> Result<Secret, Stop> {
    let name = names::admin_secret(identity.name);
    let Some(stored) = read(client, identity, &name).await? else {
        return Ok(apply::create(client, identity, &secrets::admin(identity, &random_password()?)).await?);
    };
    // A user may have removed or changed the password: the configuration lines in the same Secret, which RabbitMQ reads, must match it.
    let password = match secrets::text(&stored, names::PASSWORD_KEY) {
        Some(password) => password,
        None => random_password()?,
    };
    let desired = secrets::admin(identity, &password);
    if desired.data == stored.data {
        return Ok(stored);
    }
    overwrite(client, identity, &desired, &stored).await
}
