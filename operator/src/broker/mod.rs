//! The Broker controller: creates the nodes of a Broker, maintains them, and writes the status.

mod ca_rotation;
pub mod context;
pub mod controller;
pub mod events;
mod external;
mod failover;
mod feature_flags;
pub mod maintenance;
pub mod node_health;
pub mod observe;
pub mod outcome;
mod owned_secret;
pub mod patch_volume_claims;
pub mod reconcile;
mod requeue_intervals;
pub mod resources;
pub mod secrets;
pub mod served_namespaces;
pub mod status;
mod tls_secret;

pub use context::{BrokerContext, BrokerSettings};
pub use controller::run;
pub use served_namespaces::ServedNamespaces;
