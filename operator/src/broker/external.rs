//! Reconciles an external Broker: a RabbitMQ that Entente does not run.
//!
//! Nothing is created in Kubernetes, and nothing is written to that RabbitMQ. Its answer to a probe becomes the status.

use std::time::Duration;

use entente_core::broker::external::status::{ProbeOutcome, next};
use entente_core::broker::external::{ObservedRabbitMq, ProbeError};
use entente_core::broker::validate;
use entente_core::conditions::{self, Status};
use entente_crds::condition::types;

use super::context::Scope;
use super::observe::PROBE_TIMEOUT;
use super::outcome::{Error, Outcome};
use super::requeue_intervals::{LATER, SOON};
use super::status;

/// Requeue delay while a person has to fix something that is not watched: a Secret, a user, a plugin.
const AWAITING_FIX: Duration = Duration::from_secs(5);

/// Probes the RabbitMQ and writes the status.
pub async fn reconcile(scope: Scope<'_>) -> Result<Outcome, Error> {
    let next_status = |look: ProbeOutcome<'_>| next(scope.last_status, scope.broker, look, scope.now);
    if let Err(not_ready) = validate::validate(scope.broker) {
        status::write(scope, next_status(ProbeOutcome::Refused(&not_ready))).await?;
        // Only a change of the spec can fix this.
        return Ok(Outcome { requeue_after: None });
    }
    let (next_status, has_no_answer) = match probe(scope).await {
        Ok(answer) => (next_status(ProbeOutcome::Answered(&answer)), false),
        Err((trouble, times)) => {
            (next_status(ProbeOutcome::Failed { probe_error: &trouble, times }), matches!(trouble, ProbeError::NoAnswer(_)))
        }
    };
    let ready = conditions::get(&next_status.conditions, types::READY);
    let is_ready = ready.is_some_and(|ready| ready.status == Status::True.as_str());
    status::write(scope, next_status).await?;
    let requeue_after = if has_no_answer {
        SOON
    } else if is_ready {
        LATER
    } else {
        AWAITING_FIX
    };
    Ok(Outcome { requeue_after: Some(requeue_after) })
}

/// Probes the RabbitMQ. An error comes with the number of probes in a row that failed.
async fn probe(scope: Scope<'_>) -> Result<ObservedRabbitMq, (ProbeError, u32)> {
    let answer = match tokio::time::timeout(PROBE_TIMEOUT, scope.ctx.probe.probe_external(scope.broker)).await {
        Ok(answer) => answer,
        Err(_) => Err(ProbeError::NoAnswer(format!("no answer within {} s", PROBE_TIMEOUT.as_secs()))),
    };
    scope.ctx.remember(scope.identity.uid, |memory| match answer {
        Ok(answer) => {
            memory.failed_probes = 0;
            memory.last_probe_error = None;
            Ok(answer)
        }
        Err(trouble) => {
            memory.failed_probes = memory.failed_probes.saturating_add(1);
            let trouble = match trouble {
                // The circuit breaker sent no request. The last known error stays, or the status would change back and forth.
                ProbeError::NoAnswer(error) if error.is_empty() => ProbeError::NoAnswer(
                    memory.last_probe_error.clone().unwrap_or_else(|| "it has not answered lately".to_owned()),
                ),
                ProbeError::NoAnswer(error) => {
                    memory.last_probe_error = Some(error.clone());
                    ProbeError::NoAnswer(error)
                }
                other => other,
            };
            Err((trouble, memory.failed_probes))
        }
    })
}
