//! Deletes a `ServiceContract`.

use std::time::Duration;

use entente_core::resource::{Outcome, TopologyResource};
use entente_crds::ServiceContract;
use entente_crds::condition::reasons;
use jiff::Timestamp;
use kube::ResourceExt;

use super::{ContractContext, assurances, checks, dependents, events_and_metrics};
use crate::controller::action::Action;
use crate::controller::{finalizer, status};
use crate::topology;
use crate::topology::reconcile::Error;

/// Requeue after this time while Clients may still send under the contract.
const WAIT: Duration = Duration::from_secs(3);

/// Waits until no Client may send under the contract, then deletes what the contract has at the broker.
///
/// The broker shows which Subscriptions a contract has. Of Clients the broker has only permissions, so Clients are looked up
/// here.
pub async fn reconcile(contract: &ServiceContract, ctx: &ContractContext) -> Result<Action, Error> {
    let namespace = contract.namespace().unwrap_or_default();
    let senders = dependents::senders(&ctx.clients, &namespace, &contract.name_any());
    if finalizer::is_set(contract) && !senders.is_empty() && !ctx.topology.is_terminating(&namespace) {
        report_senders(contract, ctx, &senders).await?;
        return Ok(Action::requeue(WAIT));
    }
    let action = topology::delete::reconcile(contract, &ctx.topology).await?;
    forget(contract, ctx).await;
    Ok(action)
}

async fn report_senders(contract: &ServiceContract, ctx: &ContractContext, senders: &[String]) -> Result<(), Error> {
    let message = format!("deletion waits: Clients may send under it ({}); move or delete them first", senders.join(", "));
    let outcome = Outcome::NotReady { reason: reasons::IN_USE, message };
    let contract = ctx.topology.last_statuses.with_last_status(contract);
    let new = contract.next_status(&outcome, None, Timestamp::now());
    Ok(status::write(&ctx.topology, &ctx.topology.last_statuses, &contract, new).await?)
}

/// Drops what the controller holds of the contract, with its metrics, probes and message checks.
async fn forget(contract: &ServiceContract, ctx: &ContractContext) {
    let uid = contract.uid().unwrap_or_default();
    ctx.comparisons.forget(&uid);
    ctx.clock_jumps.forget(&uid);
    ctx.topology.connections.contract_refusals.take(contract);
    events_and_metrics::remove_metrics(&ctx.topology, contract);
    assurances::forget(ctx, contract).await;
    checks::forget(ctx, contract).await;
}
