//! Reconciles a Broker.
//!
//! For a new Broker, the operator creates Secrets, configuration, Services, disruption budget, network policy and `StatefulSet`. The nodes
//! form a cluster by themselves, and the status follows. After that a reconcile only reads, until something differs (invariant I6).
//!
//! Brokers have no finalizer. Kubernetes deletes everything that the Broker owns; the volumes are not owned, and remain. So nothing here can
//! delay a deletion (invariant I4).

use entente_core::broker::feature_flags::State;
use entente_core::broker::names;
use entente_core::broker::status::Observations;
use entente_core::resource::is_paused;
use entente_crds::Broker;
use jiff::Timestamp;

use super::context::{BrokerContext, Scope};
use super::outcome::{Error, Outcome};
use super::{external, feature_flags, maintenance, observe, patch_volume_claims, resources, status};

pub async fn reconcile(broker: &Broker, ctx: &BrokerContext) -> Result<Outcome, Error> {
    // On the heap: otherwise the future of every caller would have room for all the objects.
    Box::pin(reconcile_in_steps(broker, ctx)).await
}

async fn reconcile_in_steps(broker: &Broker, ctx: &BrokerContext) -> Result<Outcome, Error> {
    let identity = names::identity(broker).ok_or(Error::NoIdentity)?;

    // Leave a deleted Broker to the garbage collector of Kubernetes.
    if broker.metadata.deletion_timestamp.is_some() {
        ctx.forget(identity.uid);
        return Ok(Outcome { requeue_after: None });
    }

    let last_status = broker.status.clone().unwrap_or_default();
    let scope = Scope { ctx, broker, identity, last_status: &last_status, now: Timestamp::now() };

    // Change nothing but the status while the Broker is paused, or where this operator runs no Brokers.
    if is_paused(broker) {
        return status::report_paused(scope).await;
    }
    if !ctx.settings.namespaces.contains(identity.namespace) {
        return status::report_namespace_not_served(scope).await;
    }

    // Only observe a RabbitMQ that Entente does not run.
    if broker.spec.external.is_some() {
        return external::reconcile(scope).await;
    }

    // Create or change the Kubernetes objects.
    let (set, not_ready) = resources::reconcile(scope).await?;
    let Some(set) = set else {
        return status::report_without_nodes(scope, not_ready.as_ref()).await;
    };

    // Observe the nodes, even if the Broker as it is now declared cannot be applied.
    let nodes = observe::nodes(scope, &set).await?;
    let mut missing = observe::missing(scope, &nodes).await?;

    // Take the next step of planned work, grow the volumes, and finish an upgrade.
    let mut work = maintenance::no_work(&last_status);
    let mut flags = State::Unknown;
    if not_ready.is_none() {
        work = maintenance::maintain(scope, &nodes).await?;
        missing.storage = patch_volume_claims::grow(scope).await?;
        flags = feature_flags::reconcile(scope, &nodes).await;
    }

    // Write the status, and publish its changes as Events.
    let view = Observations {
        size: nodes.size,
        pods: &nodes.observed_pods,
        answer: nodes.answer(),
        why_not_ready: not_ready.as_ref(),
        work: &work,
        feature_flags: &flags,
        missing: &missing,
        certificate_expiry: ctx.remember(identity.uid, |memory| memory.certificate_expiry),
        cluster_domain: &ctx.settings.cluster_domain,
    };
    status::report(scope, &view).await
}

#[cfg(test)]
mod tests;
