//! Ends a reconcile of a Client: writes the status and requeues the Client.

use std::time::Duration;

use entente_broker::admin::AdminError;
use entente_core::client::status::{Facts, conflict, status};
use entente_core::resource::{NotReady, Outcome, StatusResource};
use entente_crds::Client;
use entente_crds::condition::reasons;
use jiff::Timestamp;
use kube::ResourceExt;

use super::context::ClientContext;
use super::reconcile::{Error, Reconciliation, WAIT};
use super::revoke_permissions::revoke;
use crate::controller::action::Action;
use crate::controller::{contract_notices, finalizer, status};
use crate::rabbitmq::BrokerError;
use crate::topology::locate::Location;
use crate::topology::reconcile::is_ready;
use crate::topology::requeue_intervals::OUTAGE_REQUEUE;

/// Why a reconcile ends before its last step.
pub enum Stop {
    /// The Client is paused or not valid. Only permissions that are no longer granted are revoked.
    Revoke(Outcome),
    /// The status gets this outcome, and the location if it is known.
    Report {
        outcome: Outcome,
        location: Option<Location>,
        requeue_after: Duration,
    },
    /// The status stays as it is.
    Requeue(Duration),
    Failed(Error),
}

impl<E: Into<Error>> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Failed(error.into())
    }
}

impl Stop {
    /// Ends the reconcile of a Client that is not valid.
    pub fn invalid(NotReady { reason, message }: NotReady) -> Self {
        Self::Revoke(Outcome::NotReady { reason, message })
    }

    /// Does what must still be done for the Client.
    pub async fn finish(self, ctx: &ClientContext, client: &Client) -> Result<Action, Error> {
        match self {
            Self::Revoke(outcome) => revoke_and_report(ctx, client, &outcome).await,
            Self::Report { outcome, location, requeue_after } => {
                let facts = location.as_ref().map(|Location { broker, virtual_host }| Facts {
                    broker,
                    virtual_host,
                    binding: None,
                    contracts: None,
                    refusals: None,
                });
                write_status(ctx, client, &outcome, facts.as_ref()).await?;
                Ok(Action::requeue(requeue_after))
            }
            Self::Requeue(after) => Ok(Action::requeue(after)),
            Self::Failed(error) => Err(error),
        }
    }
}

async fn revoke_and_report(ctx: &ClientContext, client: &Client, outcome: &Outcome) -> Result<Action, Error> {
    if finalizer::is_set(client)
        && let Some(broker) = ctx.broker(client).ok().or_else(|| ctx.last_broker(client))
        && let Err(error) = revoke(ctx, client, &broker).await
    {
        tracing::warn!(%error, "permissions that are no longer granted may still be in use; revoking them is retried");
        return Ok(Action::requeue(OUTAGE_REQUEUE));
    }
    write_status(ctx, client, outcome, None).await?;
    Ok(Action::requeue(ctx.resync))
}

/// Writes the status of a Client, with conditions about the contract versions that the Client depends on.
pub async fn write_status(
    ctx: &ClientContext,
    client: &Client,
    outcome: &Outcome,
    facts: Option<&Facts<'_>>,
) -> Result<(), Error> {
    let now = Timestamp::now();
    let mut new = status(client, outcome, facts, now);
    if *outcome != Outcome::Paused {
        let own = client.namespace().unwrap_or_default();
        let used = ctx.contracts_of(client);
        contract_notices::set_conditions(ctx, &own, used, &mut new.conditions, client.metadata.generation, now);
    }
    Ok(Box::pin(status::write(ctx, &ctx.last_statuses, client, new)).await?)
}

impl Reconciliation<'_> {
    /// Ends the reconcile with an outcome for the status.
    pub fn report(&self, outcome: Outcome, requeue_after: Duration) -> Stop {
        Stop::Report { outcome, location: Some(self.location.clone()), requeue_after }
    }

    /// Ends the reconcile if a request to the broker failed.
    pub async fn check(&self, client: &Client, result: Result<(), BrokerError>) -> Result<(), Stop> {
        match result {
            Ok(()) => Ok(()),
            Err(error) => Err(self.failure(client, &error).await),
        }
    }

    async fn failure(&self, client: &Client, error: &BrokerError) -> Stop {
        let message = error.to_string();
        match error {
            BrokerError::NotOwned(_) => self.report(conflict(message), self.ctx.resync),
            _ if error.is_outage() && !is_ready(&self.location.broker) => {
                let message = "the Broker does not serve yet; this goes on by itself once it does".to_owned();
                self.report(Outcome::NotReady { reason: reasons::BROKER_NOT_READY, message }, OUTAGE_REQUEUE)
            }
            // A short outage does not change the status. An outage that lasts does.
            _ if error.is_outage() && client.has_conditions() => Stop::Requeue(OUTAGE_REQUEUE),
            _ if error.is_outage() => {
                self.report(Outcome::Unreachable { reason: reasons::BROKER_UNREACHABLE, message }, OUTAGE_REQUEUE)
            }
            BrokerError::Admin(AdminError::Unauthorized) => {
                self.ctx.connections.forget(&self.connection.uid).await;
                self.report(Outcome::Unreachable { reason: reasons::BROKER_UNREACHABLE, message }, WAIT)
            }
            _ => self.report(Outcome::NotReady { reason: reasons::BROKER_REFUSED, message }, WAIT),
        }
    }
}
