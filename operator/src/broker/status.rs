//! Writes the status of a Broker, publishes its changes as Events, and chooses the requeue delay.

use std::time::Duration;

use entente_core::broker::feature_flags;
use entente_core::broker::maintenance::planned_work;
use entente_core::broker::status::{self, Answer, Missing, Observations};
use entente_core::conditions;
use entente_core::resource::NotReady;
use entente_crds::condition::types;
use entente_crds::{Broker, BrokerStatus};
use kube::api::{Api, Patch};

use super::context::Scope;
use super::outcome::{Error, Outcome};
use super::requeue_intervals::{LATER, SOON};
use super::{events, maintenance};
use crate::k8s::client;

/// Requeue delay during planned work: each step waits for the effect of the previous step.
const DURING_WORK: Duration = Duration::from_millis(300);

/// Writes the status if it changed, then publishes the changes as Events.
pub async fn write(scope: Scope<'_>, status: BrokerStatus) -> Result<(), Error> {
    let Scope { ctx, broker, identity, last_status, now: _ } = scope;
    let Some(patch) = status::patch(last_status, &status) else { return Ok(()) };
    let api: Api<Broker> = Api::namespaced(ctx.client.clone(), identity.namespace);
    match api.patch_status(identity.name, &client::patch(), &Patch::Merge(&patch)).await {
        Ok(_) => {
            events::publish(ctx, broker, status::transitions(last_status, &status)).await;
            Ok(())
        }
        // The Broker was deleted since it was read.
        Err(kube::Error::Api(error)) if error.code == 404 => Ok(()),
        Err(source) => Err(Error::kubernetes("write the status", source)),
    }
}

/// Writes the status that follows from what was observed.
pub async fn report(scope: Scope<'_>, view: &Observations<'_>) -> Result<Outcome, Error> {
    let status = status::next(scope.last_status, scope.broker, view, scope.now);
    let is_ready = conditions::is_true(&status.conditions, types::READY);
    let is_balance_due = planned_work::is_balance_due(&status);
    write(scope, status).await?;
    if view.work.action.is_some() || view.work.work.is_some() {
        return Ok(Outcome { requeue_after: Some(DURING_WORK) });
    }
    let has_no_answer = matches!(view.answer, Answer::NoAnswer { .. });
    let changes_soon =
        (!is_ready && view.why_not_ready.is_none()) || has_no_answer || is_balance_due || view.work.message.is_some();
    Ok(Outcome { requeue_after: Some(if changes_soon { SOON } else { LATER }) })
}

/// Writes the status of a Broker whose nodes are not observed, with the reason why it is not ready.
pub async fn report_without_nodes(scope: Scope<'_>, not_ready: Option<&NotReady>) -> Result<Outcome, Error> {
    let view = Observations {
        size: scope.broker.spec.replicas,
        pods: &[],
        answer: Answer::NotAsked,
        why_not_ready: not_ready,
        work: &maintenance::no_work(scope.last_status),
        feature_flags: &feature_flags::State::Unknown,
        missing: &Missing::default(),
        certificate_expiry: None,
        cluster_domain: &scope.ctx.settings.cluster_domain,
    };
    report(scope, &view).await
}

/// Writes that the Broker is paused.
pub async fn report_paused(scope: Scope<'_>) -> Result<Outcome, Error> {
    write(scope, status::paused(scope.last_status, scope.broker, scope.now)).await?;
    Ok(Outcome { requeue_after: None })
}

/// Writes that this operator runs no Brokers in the Broker's namespace.
///
/// The status is written once for each generation: if the operator of another installation runs Brokers in that namespace, the two would
/// otherwise overwrite each other's status for ever.
pub async fn report_namespace_not_served(scope: Scope<'_>) -> Result<Outcome, Error> {
    let Scope { ctx, broker, identity, .. } = scope;
    let generation = broker.metadata.generation;
    let last = ctx.remember(identity.uid, |memory| std::mem::replace(&mut memory.not_served_generation, generation));
    if last != generation {
        report_without_nodes(scope, Some(&ctx.settings.namespaces.why_not_served(identity.namespace))).await?;
    }
    Ok(Outcome { requeue_after: None })
}
