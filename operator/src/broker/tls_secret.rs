//! Keeps the certificate of a Broker's nodes, and the CA that signs it, valid. Checks a certificate of the user's own.

use entente_core::broker::names::Identity;
use entente_core::broker::secrets::KeyPair;
use entente_core::broker::{certificate_hosts, names, secrets};
use entente_core::resource::NotReady;
use entente_crds::Broker;
use entente_crds::broker::TlsMode;
use entente_crds::condition::reasons;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use kube::Client;
use kube::api::Api;

use super::ca_rotation;
use super::outcome::Stop;
use super::owned_secret::{overwrite, read};
use crate::certificates::{self, Verdict};
use crate::k8s::apply;
use crate::k8s::apply::ApplyError;

/// Creates or renews what the nodes need for TLS, or checks the certificate that the user gives. Returns when the latter expires.
pub async fn ensure(
    client: &Client,
    broker: &Broker,
    identity: Identity<'_>,
    cluster_domain: &str,
    now: Timestamp,
) -> Result<Option<Timestamp>, Stop> {
    match broker.spec.tls.mode {
        TlsMode::Disabled => Ok(None),
        TlsMode::SelfIssued => {
            let ca = ensure_ca(client, identity, now).await?;
            let mut hosts = certificate_hosts::hosts(identity, cluster_domain);
            hosts.extend(broker.spec.tls.additional_names.iter().filter_map(|name| certificate_hosts::normalize(name)));
            ensure_server_certificate(client, identity, &ca, &hosts, now).await?;
            Ok(None)
        }
        TlsMode::Secret => check_user_secret(client, broker, identity).await,
    }
}

/// Returns the CA of a Broker. Creates or renews it if necessary.
async fn ensure_ca(client: &Client, identity: Identity<'_>, now: Timestamp) -> Result<KeyPair, Stop> {
    let title = format!("Entente Broker {}/{}", identity.namespace, identity.name);
    let Some(stored) = read(client, identity, &names::ca_secret(identity.name)).await? else {
        let ca = certificates::new_ca(&title, now)?;
        apply::create(client, identity, &secrets::ca_secret(identity, &ca)).await?;
        return Ok(ca);
    };
    let current = key_pair(&stored, names::CA_CERTIFICATE_KEY, names::CA_PRIVATE_KEY_KEY);
    let ca = match current.as_ref().map(|current| (current, certificates::check_ca(current, now))) {
        Some((current, Verdict::Good)) => return Ok(current.clone()),
        Some((current, Verdict::Replace(certificates::CA_IS_OLD))) => certificates::renew_ca(current, &title, now)?,
        Some((_, Verdict::Replace(reason))) => {
            tracing::warn!(
                namespace = identity.namespace,
                broker = identity.name,
                reason,
                "replaced the CA; clients trust the previous CA for ten more minutes"
            );
            certificates::new_ca(&title, now)?
        }
        None => certificates::new_ca(&title, now)?,
    };
    overwrite(client, identity, &secrets::ca_secret(identity, &ca), &stored).await?;
    Ok(ca)
}

/// Brings the server certificate, and the CAs that clients trust, to the desired state.
async fn ensure_server_certificate(
    client: &Client,
    identity: Identity<'_>,
    ca: &KeyPair,
    hosts: &[String],
    now: Timestamp,
) -> Result<(), Stop> {
    let stored = read(client, identity, &names::tls_secret(identity.name)).await?;
    let trusted = stored.as_ref().and_then(|stored| secrets::text(stored, names::CA_CERTIFICATE_KEY)).unwrap_or_default();
    let current = stored.as_ref().and_then(|stored| key_pair(stored, names::CERTIFICATE_KEY, names::PRIVATE_KEY_KEY));
    let rotation = ca_rotation::rotation(&ca.certificate, &trusted, now);
    let check = |ca: &str, hosts| current.as_ref().map(|current| certificates::check(current, ca, hosts, now));
    let verdict = match check(&ca.certificate, hosts) {
        // Clients do not trust the new CA yet, and the certificate that the previous CA signed is still valid for some minutes. New names wait, too.
        Some(Verdict::Replace(_))
            if !rotation.signs && rotation.previous.iter().any(|ca| check(ca, &[]) == Some(Verdict::Good)) =>
        {
            Some(Verdict::Good)
        }
        verdict => verdict,
    };
    let certificate = match (current, verdict) {
        (Some(_), Some(Verdict::Good)) if trusted == rotation.trusted => return Ok(()),
        (Some(current), Some(Verdict::Good)) => current,
        (_, verdict) => {
            if let Some(Verdict::Replace(reason)) = verdict {
                tracing::info!(namespace = identity.namespace, broker = identity.name, reason, "renewed the server certificate");
            }
            certificates::issue(ca, hosts, now)?
        }
    };
    let desired = secrets::server_certificate(identity, &certificate, &rotation.trusted);
    match &stored {
        None => drop(apply::create(client, identity, &desired).await?),
        Some(stored) => drop(overwrite(client, identity, &desired, stored).await?),
    }
    Ok(())
}

/// Checks that the Secret with the user's own certificate is complete. Otherwise pods would wait for the mount without an explanation. Returns
/// when the certificate expires.
async fn check_user_secret(client: &Client, broker: &Broker, identity: Identity<'_>) -> Result<Option<Timestamp>, Stop> {
    let Some(name) = names::serving_secret(broker) else { return Ok(None) };
    let api: Api<Secret> = Api::namespaced(client.clone(), identity.namespace);
    let secret = api.get_opt(&name).await.map_err(|source| ApplyError::Api {
        kind: "Secret".to_owned(),
        name: name.clone(),
        verb: "read",
        source: Box::new(source),
    })?;
    let keys = [names::CERTIFICATE_KEY, names::PRIVATE_KEY_KEY, names::CA_CERTIFICATE_KEY];
    let missing: Vec<&str> =
        keys.into_iter().filter(|key| secret.as_ref().is_none_or(|secret| secrets::text(secret, key).is_none())).collect();
    if missing.is_empty() {
        let certificate = secret.as_ref().and_then(|secret| secrets::text(secret, names::CERTIFICATE_KEY));
        return Ok(certificate.as_deref().and_then(certificates::expiry));
    }
    Err(Stop::NotReady(NotReady {
        reason: reasons::INVALID,
        message: format!(
            "tls.secretRef: the Secret {name} of this namespace needs {}; create it or add them",
            missing.join(", ")
        ),
    }))
}

fn key_pair(secret: &Secret, certificate: &str, private_key: &str) -> Option<KeyPair> {
    Some(KeyPair { certificate: secrets::text(secret, certificate)?, private_key: secrets::text(secret, private_key)? })
}
