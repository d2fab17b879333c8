//! The context of the controller of one kind.

use std::ops::Deref;
use std::sync::Arc;

use super::delete;
use super::locate::TopologyController;
use super::reconcile::{Error, reconcile};
use crate::controller::action::Action;
use crate::controller::context::SharedContext;
use crate::controller::reconciler::Reconciler;
use crate::controller::status::LastStatuses;

pub struct Context<K: TopologyController> {
    pub shared: Arc<SharedContext>,
    pub last_statuses: LastStatuses<K>,
}

impl<K: TopologyController> Context<K> {
    pub fn new(shared: Arc<SharedContext>) -> Arc<Self> {
        Arc::new(Self { shared, last_statuses: LastStatuses::default() })
    }
}

impl<K: TopologyController> Reconciler for Context<K> {
    type Object = K;
    type Error = Error;

    fn shared(&self) -> &SharedContext {
        &self.shared
    }

    async fn reconcile(&self, object: &K) -> Result<Action, Error> {
        reconcile(object, self).await
    }

    async fn delete(&self, object: &K) -> Result<Action, Error> {
        delete::reconcile(object, self).await
    }
}

impl<K: TopologyController> Deref for Context<K> {
    type Target = SharedContext;

    fn deref(&self) -> &SharedContext {
        &self.shared
    }
}
