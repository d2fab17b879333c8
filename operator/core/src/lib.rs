//! The decisions of Entente, as functions without I/O.
//!
//! Data flows one way: `snapshot → validate → desired → diff → plan → status`. The modules are named after these
//! steps. No function here does I/O, sleeps or reads a clock. `now` is always an argument, so that tests can check
//! every decision as a value.

pub mod admission;
pub mod admission_result;
pub mod adoption;
pub mod autoscaler;
pub mod binding_filter;
pub mod broker;
pub mod broker_selection;
pub mod circuit_breaker;
pub mod client;
pub mod conditions;
pub mod contract;
pub mod grants;
pub mod k8s_quantity;
pub mod leader_election;
pub mod orphans;
pub mod queue;
pub mod quota;
pub mod resource;
pub mod subscription;
pub mod subset;
pub mod taps;
pub mod topic;
pub mod topology;
