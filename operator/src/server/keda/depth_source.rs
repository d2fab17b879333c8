//! Finds the depth that a trigger requests.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use entente_core::autoscaler::Reading;
use entente_core::autoscaler::keda::{Kind, Trigger};
use entente_crds::{Queue, Subscription};
use kube::runtime::reflector::{ObjectRef, Store};

use crate::autoscaler::{DepthsOnDemand, Location};
use crate::controller::context::SharedContext;

/// The reason why a depth is not available. Another attempt has the same result until the object or its Broker changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoDepth {
    /// The object does not exist, or no Broker serves it yet.
    #[error("there is no such Queue or Subscription in the ScaledObject's namespace, or it is not Ready yet")]
    Unknown,
    #[error("its Broker is an external one, whose depths are not read; use KEDA's own scaler for RabbitMQ")]
    External,
}

/// Returns depths. Tests replace this source.
#[async_trait]
pub trait DepthSource: Send + Sync + 'static {
    /// Returns the depth for a trigger. Waits up to `timeout` for an unknown depth.
    async fn read(&self, trigger: &Trigger, timeout: Duration) -> Result<Reading, NoDepth>;

    /// Waits until the depth may have changed. Callers check after a while in any case.
    async fn changed(&self, _trigger: &Trigger) {
        std::future::pending::<()>().await;
    }
}

/// Returns the depths that the leader reads from the brokers.
pub struct DepthReader {
    pub shared: Arc<SharedContext>,
    pub queues: Store<Queue>,
    pub subscriptions: Store<Subscription>,
    pub depths_on_demand: Arc<DepthsOnDemand>,
}

impl DepthReader {
    fn location(&self, trigger: &Trigger) -> Option<Location> {
        let Trigger { kind, namespace, name, messages_per_replica: _ } = trigger;
        match kind {
            Kind::Queue => Location::of(self.queues.get(&ObjectRef::new(name).within(namespace))?.as_ref(), &self.shared),
            Kind::Subscription => {
                Location::of(self.subscriptions.get(&ObjectRef::new(name).within(namespace))?.as_ref(), &self.shared)
            }
        }
    }
}

#[async_trait]
impl DepthSource for DepthReader {
    async fn read(&self, trigger: &Trigger, timeout: Duration) -> Result<Reading, NoDepth> {
        let location = self.location(trigger).ok_or(NoDepth::Unknown)?;
        if location.external {
            return Err(NoDepth::External);
        }
        Ok(self.depths_on_demand.read(&location, timeout).await)
    }

    async fn changed(&self, trigger: &Trigger) {
        match self.location(trigger) {
            Some(location) => self.depths_on_demand.next_read(&location).await,
            None => std::future::pending().await,
        }
    }
}
