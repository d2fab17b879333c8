//! Broker objects: the observed state, the desired state, and the plan that leads from one to the other.
//!
//! [`model`] has the types of the broker objects, [`names`] their names, and [`owner`] reads from a name to which Kubernetes object
//! a broker object belongs. [`reserved_names`] has the rules for names that users choose. [`observed`] is the state that was read of a virtual host, [`desired`] what a Kubernetes object needs
//! there. [`diff`] is the pure function `(desired, observed) → plan`, [`conflict`] finds existing objects with other attributes,
//! and [`plan`] has the typed actions. [`hash_exchange`] handles exchanges that hash, [`virtual_host`] what every virtual host of
//! Entente has.

pub mod affected;
pub mod conflict;
pub mod default_policies;
pub mod desired;
pub mod diff;
pub mod hash_exchange;
pub mod model;
pub mod names;
pub mod observed;
pub mod observed_arguments;
pub mod owner;
pub mod plan;
pub mod reserved_names;
pub mod stream_segments;
pub mod user_names;
pub mod virtual_host;
