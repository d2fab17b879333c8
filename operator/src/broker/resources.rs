//! Brings the Kubernetes objects of a Broker to the desired state.

use entente_core::broker::{
    Inputs, config_map, disruption_budget, names, network_policy, services, stateful_set, validate, volumes,
};
use entente_core::resource::NotReady;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;

use super::context::Scope;
use super::outcome::{Error, Stop};
use super::patch_volume_claims::volume_claims;
use super::secrets::{self, Secrets};
use crate::k8s::apply::{apply, delete_owned, read_owned};

/// Creates and changes the objects of a Broker.
///
/// Returns the stored `StatefulSet`, if there is one, and why the Broker could not be applied as declared, if so.
pub async fn reconcile(scope: Scope<'_>) -> Result<(Option<StatefulSet>, Option<NotReady>), Error> {
    let Scope { ctx, identity, .. } = scope;
    let live =
        match read_owned::<StatefulSet>(&ctx.client, identity, &names::stateful_set(identity.name)).await.map_err(Stop::from) {
            Ok(live) => live,
            Err(Stop::NotReady(reason)) => return Ok((None, Some(reason))),
            Err(Stop::Failed(error)) => return Err(error),
        };
    match apply_all(scope, live.as_ref()).await {
        Ok(set) => Ok((Some(set), None)),
        Err(Stop::NotReady(reason)) => Ok((live, Some(reason))),
        Err(Stop::Failed(error)) => Err(error),
    }
}

/// Applies all objects of a Broker, each after the objects that it needs. Returns the `StatefulSet` as stored.
///
/// `live` is the `StatefulSet` that existed before.
async fn apply_all(scope: Scope<'_>, live: Option<&StatefulSet>) -> Result<StatefulSet, Stop> {
    let Scope { ctx, broker, identity, now, .. } = scope;
    validate::validate(broker).map_err(Stop::NotReady)?;
    if let Some(live) = live
        && let Err(mut not_ready) = validate::validate_change(broker, live)
    {
        let claims = volume_claims(scope).await.map_err(Stop::Failed)?;
        if let Some(way_out) = volumes::recreate_commands(identity, &claims) {
            not_ready.message = format!("{}; {way_out}", not_ready.message);
        }
        return Err(Stop::NotReady(not_ready));
    }
    let (client, settings) = (&ctx.client, &ctx.settings);
    let Secrets { admin_uid, certificate_expiry } =
        secrets::ensure(client, broker, identity, &settings.cluster_domain, now).await?;
    ctx.remember(identity.uid, |memory| memory.certificate_expiry = certificate_expiry);
    let inputs = Inputs {
        size: stateful_set::size(broker, live),
        image: &settings.image,
        image_pull_secrets: &settings.image_pull_secrets,
        assigned_user_ids: settings.assigned_user_ids,
        cluster_domain: &settings.cluster_domain,
        operator_namespace: &settings.operator_namespace,
        credentials: Some(&admin_uid),
        live_storage: live.and_then(stateful_set::storage_of),
        live_restart: live.and_then(stateful_set::restart_of),
    };
    apply(client, identity, &config_map::build(broker, identity, &inputs)).await?;
    apply(client, identity, &services::headless(broker, identity)).await?;
    apply(client, identity, &services::client(broker, identity)).await?;
    apply(client, identity, &disruption_budget::build(broker, identity)).await?;
    apply(client, identity, &network_policy::build(broker, identity, inputs.operator_namespace)).await?;
    let (_, set) = apply(client, identity, &stateful_set::build(broker, identity, &inputs)).await?;
    // Last, so that the nodes run also if a quota refuses a load balancer.
    match services::external(broker, identity) {
        Some(service) => drop(apply(client, identity, &service).await?),
        None => delete_owned::<Service>(client, identity, &names::external_service(identity.name)).await?,
    }
    Ok(set)
}
