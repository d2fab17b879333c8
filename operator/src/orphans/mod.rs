//! The controller of orphans: virtual hosts whose namespace was deleted.
//!
//! An orphan is marked, listed in the Broker's status, and deleted after `spec.orphanRetention`, or earlier if it is vacant. The status also
//! says how many queues and bytes each namespace uses. `entente_core::orphans` decides; this module reads and writes.

mod context;
mod controller;
mod deletion;
mod reconcile;
mod status;
mod users;

pub use context::OrphanController;
