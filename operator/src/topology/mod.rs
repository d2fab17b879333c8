//! The controllers of the kinds that have objects in a virtual host: Queue, Topic, Subscription and ServiceContract.
//!
//! All kinds share one pipeline: `watch → snapshot → validate → desired → diff → apply → status`. What differs between the
//! kinds is decided in `entente_core` ([`TopologyResource`](entente_core::resource::TopologyResource)). [`locate`] finds the
//! Broker and the virtual host of an object.

pub mod context;
pub mod delete;
pub mod fresh_counts;
pub mod locate;
pub mod partition_growth;
pub mod reconcile;
pub mod requeue_intervals;

pub use context::Context;
pub use locate::TopologyController;
