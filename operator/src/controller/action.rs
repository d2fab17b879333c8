//! What a reconcile asks of its controller.

use std::time::Duration;

/// When an object is reconciled again without a change. As kube's `Action`, whose time cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Action {
    pub(super) requeue_after: Option<Duration>,
}

impl Action {
    pub fn requeue(after: Duration) -> Self {
        Self { requeue_after: Some(after) }
    }

    pub fn await_change() -> Self {
        Self { requeue_after: None }
    }
}
