//! The parts that every controller uses: the shared context, the reconcile loop, status, finalizer and Events.

pub mod action;
pub mod context;
pub mod contract_notices;
pub mod events;
pub mod finalizer;
pub mod missed_finalizer;
pub mod reconciler;
pub mod shutdown;
pub mod status;
pub mod triggers;
mod work_queue;
