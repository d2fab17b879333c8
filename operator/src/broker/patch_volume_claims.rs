//! Grows the volumes of a Broker that are smaller than declared.

use entente_core::broker::volumes::{GROWTH_REFUSED, GROWTH_RETRY_SECONDS, GROWTH_TIMEOUT_SECONDS, NotGrown};
use entente_core::broker::{metadata, volumes};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{Api, ListParams, Patch};

use super::context::{RefusedGrowth, Scope};
use super::outcome::Error;
use crate::k8s::client;

/// Lists the volume claims of a Broker.
pub async fn volume_claims(scope: Scope<'_>) -> Result<Vec<PersistentVolumeClaim>, Error> {
    let Scope { ctx, identity, .. } = scope;
    let api: Api<PersistentVolumeClaim> = Api::namespaced(ctx.client.clone(), identity.namespace);
    let claims = api.list(&ListParams::default().labels(&metadata::selector_text(identity.name))).await;
    Ok(claims.map_err(|source| Error::kubernetes("list the broker's volume claims", source))?.items)
}

/// Requests the declared size for volumes that are smaller. Returns why volumes are still smaller, if the status has to report it.
pub async fn grow(scope: Scope<'_>) -> Result<Option<NotGrown>, Error> {
    let Scope { ctx, broker, identity, now, .. } = scope;
    let claims = volume_claims(scope).await?;
    let names = volumes::to_grow(broker, &claims);
    if names.is_empty() {
        let growing = volumes::unfinished_growth(broker, &claims);
        let since = ctx.remember(identity.uid, |memory| {
            memory.refused_growth = None;
            memory.growing_since = growing.as_ref().map(|_| memory.growing_since.unwrap_or(now));
            memory.growing_since
        });
        return Ok(growing.filter(|_| since.is_some_and(|since| now.as_second() - since.as_second() >= GROWTH_TIMEOUT_SECONDS)));
    }
    let not_grown = |message: String| NotGrown { reason: GROWTH_REFUSED, message };
    let generation = broker.metadata.generation;
    // After a refusal the API server is not asked again for a while, unless the spec changes.
    if let Some(refused) = ctx.remember(identity.uid, |memory| memory.refused_growth.clone())
        && refused.generation == generation
        && now.as_second() - refused.at.as_second() < GROWTH_RETRY_SECONDS
    {
        return Ok(Some(not_grown(refused.message)));
    }
    let api: Api<PersistentVolumeClaim> = Api::namespaced(ctx.client.clone(), identity.namespace);
    for name in names {
        let patch = Patch::Merge(volumes::patch(&broker.spec.storage.size));
        match api.patch(&name, &client::patch(), &patch).await {
            Ok(_) => tracing::info!(
                namespace = identity.namespace,
                broker = identity.name,
                claim = name,
                size = broker.spec.storage.size,
                "requested a larger volume"
            ),
            Err(kube::Error::Api(status)) if (400..500).contains(&status.code) && status.code != 409 => {
                let message = format!(
                    "the volume {name} does not grow to {}: {}; set allowVolumeExpansion in its StorageClass, if its driver can expand volumes, or set storage.size back",
                    broker.spec.storage.size, status.message
                );
                let refused = RefusedGrowth { generation, at: now, message: message.clone() };
                ctx.remember(identity.uid, |memory| memory.refused_growth = Some(refused));
                return Ok(Some(not_grown(message)));
            }
            Err(source) => return Err(Error::kubernetes("grow a volume claim", source)),
        }
    }
    Ok(None)
}
