//! Reconciles a `ServiceContract`.

use std::time::Duration;

use entente_core::conditions::is_true;
use entente_core::contract::lifecycle::Rules;
use entente_core::contract::resource::with_versions;
use entente_core::contract::transitions::{Observations, next_states};
use entente_core::contract::validate;
use entente_core::resource::{StatusResource, is_paused};
use entente_crds::ServiceContract;
use entente_crds::condition::types;
use jiff::SignedDuration;
use kube::ResourceExt;

use super::{ContractContext, assurances, checks, delete, events_and_metrics, refused_clients, usage};
use crate::controller::action::Action;
use crate::controller::status;
use crate::topology::reconcile::{self as topology, Error};
use crate::topology::requeue_intervals::OUTAGE_REQUEUE;

/// How often a contract is reconciled while a version is about to be retired, or while the use of a version cannot be read.
const SOON: Duration = Duration::from_secs(10);
/// Requeue after this time to read the first results of probes.
const FIRST_PROBES: SignedDuration = SignedDuration::from_secs(3);

/// Moves the versions to their next states, then brings the broker in line with the states.
pub async fn reconcile(contract: &ServiceContract, ctx: &ContractContext) -> Result<Action, Error> {
    let contract = ctx.topology.last_statuses.with_last_status(contract);
    if contract.metadata.deletion_timestamp.is_some() {
        return Box::pin(delete::reconcile(&contract, ctx)).await;
    }
    let Some(rules) = validate::validate(&contract).ok().filter(|_| !is_paused(&contract)) else {
        return topology::reconcile(&contract, &ctx.topology).await;
    };
    let next_move = advance_versions(&contract, ctx, rules).await?;
    let contract = ctx.topology.last_statuses.with_last_status(&contract);
    let action = topology::reconcile(&contract, &ctx.topology).await?;
    let contract = ctx.topology.last_statuses.with_last_status(&contract);
    let first_probes = assurances::is_awaited(&contract, ctx).then_some(FIRST_PROBES);
    let deadline = [next_move, first_probes].into_iter().flatten().min();
    Ok(requeue(&contract, deadline, ctx.resync).unwrap_or(action))
}

/// Decides the next state of each version, and writes the status with all that is observed of the versions. Returns the time
/// until the next version moves by itself.
async fn advance_versions(
    contract: &ServiceContract,
    ctx: &ContractContext,
    rules: Rules,
) -> Result<Option<SignedDuration>, Error> {
    let uid = contract.uid().unwrap_or_default();
    let last = contract.status.clone().unwrap_or_default();

    // Compare the schemas of versions that are about to be offered, and read who uses the offered ones.
    let assessments = ctx.comparisons.assess(&ctx.topology, contract).await;
    let uses = usage::read(contract, ctx).await;

    // Decide the next state of each version.
    let (clocks, clock_jumped) = ctx.clock_jumps.read(&uid);
    let now = clocks.time_of_day;
    let observations = Observations { assessments, uses, clock_jumped };
    let decided = next_states(&contract.spec, rules, &last.versions, &observations, now);

    // Add what probes and message checks have measured, and whom the broker refused.
    let mut status = with_versions(last.clone(), decided.versions);
    status.assurances = assurances::measure(contract, ctx, now).await;
    checks::update_counts(contract, ctx, &mut status.versions, now).await;
    let (refusals, counted) = refused_clients::count(contract, ctx, &mut status.versions);

    // Write the status before the broker is changed: the broker follows the states that are stored.
    if status != last
        && let Err(error) = status::write_if_unchanged(&ctx.topology, &ctx.topology.last_statuses, contract, status.clone()).await
    {
        refused_clients::put_back(contract, ctx, &counted);
        return Err(error.into());
    }
    ctx.clock_jumps.store(&uid, clocks);

    // Publish what changed.
    events_and_metrics::publish_refusals(&ctx.topology, contract, &status.versions, &refusals);
    events_and_metrics::publish_transitions(&ctx.topology, contract, &decided.transitions);
    events_and_metrics::publish_brownouts(&ctx.topology, contract, &last.versions, &status.versions);
    checks::publish_violations(&ctx.topology, contract, &last.versions, &status.versions);
    events_and_metrics::set_metrics(&ctx.topology, &ctx.topology.last_statuses.with_last_status(contract), now);
    Ok(decided.requeue_after)
}

/// Returns when the contract must be reconciled again. Returns `None` if [`topology::reconcile`] decides that.
fn requeue(contract: &ServiceContract, deadline: Option<SignedDuration>, resync: Duration) -> Option<Action> {
    let status = contract.last_status().filter(|_| contract.has_conditions())?;
    let deadline = deadline.map(|wait| Duration::try_from(wait).unwrap_or_default());
    let soon = (usage::is_ending(contract) || usage::is_stale(contract)).then_some(SOON);
    let not_ready = (!is_true(&status.conditions, types::READY)).then_some(2 * OUTAGE_REQUEUE);
    let all = [Some(resync), deadline, soon, not_ready];
    all.into_iter().flatten().min().map(Action::requeue)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn contract(ready: &str, versions: &Value) -> ServiceContract {
        let at = "2026-01-01T00:00:00Z";
        let spec = json!({
            "owner": "orders",
            "operations": [{"name": "placed", "action": "Send"}],
            "versions": [{"name": "v1", "desiredState": "Deprecated", "messages": []}],
        });
        let mut contract = ServiceContract::new("orders", serde_json::from_value(spec).unwrap());
        let ready = json!({"type": "Ready", "status": ready, "reason": "R", "message": "", "lastTransitionTime": at});
        let status = json!({"conditions": [ready], "versions": versions});
        contract.status = Some(serde_json::from_value(status).unwrap());
        contract
    }

    #[test]
    fn it_requeues_at_the_next_deadline_and_no_later_than_the_resync() {
        let minute = Duration::from_mins(1);
        let wait = |seconds: i64| Some(SignedDuration::from_secs(seconds));
        let at = "2026-01-01T00:00:00Z";
        let version = |state: &str, retirable: bool| json!([{"name": "v1", "state": state, "since": at, "watchedAt": at, "retirable": retirable}]);
        let used = json!({"consumers": 0, "subscriptions": 0, "backlog": 0, "observedAt": at, "stale": true});
        let stale = json!([{"name": "v1", "state": "Active", "since": at, "watchedAt": at, "retirable": false, "use": used}]);
        for (ready, versions, deadline, expected) in [
            ("True", json!([]), None, 60),
            ("True", version("Deprecated", false), wait(7), 7),
            ("True", version("Deprecated", false), wait(700), 60),
            ("True", version("Sunset", false), wait(700), 10),
            ("True", version("Sunset", true), None, 60),
            ("True", stale, None, 10),
            ("False", json!([]), None, 4),
        ] {
            let found = requeue(&contract(ready, &versions), deadline, minute);
            assert_eq!(found, Some(Action::requeue(Duration::from_secs(expected))), "{ready} {versions}");
        }
        assert_eq!(requeue(&ServiceContract::new("c", contract("True", &json!([])).spec), None, minute), None);
    }
}
