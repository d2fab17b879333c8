//! What the controller of `ServiceContract`s holds.

use std::sync::Arc;
use std::time::Duration;

use entente_crds::{Client, ServiceContract, Subscription};
use kube::runtime::reflector::Store;

use super::checks::Checks;
use super::clock_jumps::ClockJumps;
use super::comparison::Comparisons;
use super::probes::Probes;
use super::{delete, reconcile};
use crate::controller::action::Action;
use crate::controller::context::SharedContext;
use crate::controller::reconciler::Reconciler;
use crate::topology::Context;
use crate::topology::reconcile::Error;

pub struct ContractContext {
    /// What the reconcile of [`crate::topology`] holds.
    pub topology: Arc<Context<ServiceContract>>,
    pub clients: Store<Client>,
    pub subscriptions: Store<Subscription>,
    pub comparisons: Comparisons,
    pub clock_jumps: ClockJumps,
    pub probes: Probes,
    pub checks: Checks,
    /// Whether probes may measure assurances.
    pub probes_enabled: bool,
    /// Whether messages may be checked.
    pub checks_enabled: bool,
    /// The longest time between two reconciles of a contract.
    pub resync: Duration,
}

impl ContractContext {
    pub fn new(shared: Arc<SharedContext>, clients: Store<Client>, subscriptions: Store<Subscription>, resync: Duration) -> Self {
        Self {
            topology: Context::new(shared),
            clients,
            subscriptions,
            comparisons: Comparisons::default(),
            clock_jumps: ClockJumps::default(),
            probes: Probes::default(),
            checks: Checks::default(),
            probes_enabled: false,
            checks_enabled: false,
            resync,
        }
    }

    /// Sets whether probes may measure assurances.
    #[must_use]
    pub fn with_probes(self, probes_enabled: bool) -> Self {
        Self { probes_enabled, ..self }
    }

    /// Sets whether messages may be checked.
    #[must_use]
    pub fn with_message_checks(self, checks_enabled: bool) -> Self {
        Self { checks_enabled, ..self }
    }
}

impl Reconciler for ContractContext {
    type Object = ServiceContract;
    type Error = Error;

    fn shared(&self) -> &SharedContext {
        &self.topology.shared
    }

    async fn reconcile(&self, contract: &ServiceContract) -> Result<Action, Error> {
        reconcile::reconcile(contract, self).await
    }

    async fn delete(&self, contract: &ServiceContract) -> Result<Action, Error> {
        delete::reconcile(contract, self).await
    }
}
