//! The controller of `ServiceContract`s. Offers new versions, checks that they are compatible with the earlier ones, and retires
//! old versions with notice.
//!
//! Steps of a reconcile:
//! 1. Compare the schemas of the versions that are about to be offered.
//! 2. Read who uses the offered versions.
//! 3. Move each version to its next state, and write the states. The API server refuses the write if somebody else wrote
//!    meanwhile.
//! 4. Bring the broker in line with the states, with the reconcile of [`crate::topology`].
//!
//! The decisions are made in `entente_core::contract`.

mod assurances;
mod broker_objects;
mod checks;
mod clock_jumps;
mod comparison;
mod context;
mod delete;
pub mod dependents;
pub mod events_and_metrics;
mod probes;
mod reconcile;
mod refused_clients;
mod usage;

pub use context::ContractContext;
