//! Simulates a queue, its consumers and the autoscaler, message by message. The time is simulated, and all random numbers
//! come from a seed.
//!
//! A [`World`](world::World) is one run. Messages arrive as in a [`Trace`](load_traces::Trace). The queue delivers them with a
//! prefetch limit. A [`Service`](random::Service) draws the time that each message takes. A [`Policy`](policy::Policy)
//! reads the counts of the queue from time to time and changes the number of replicas. New replicas take time to start.
//! The messages of a deleted replica return to the queue. The result is [`Metrics`](metrics::Metrics).
//!
//! Simulated: the age of the broker's counts, the phase of every poll, starts of pods, prefetch and redelivery, an
//! outage, counter resets, and a downstream service with a limited throughput. Not simulated: the delay of the API server
//! and the scheduler, a lack of nodes, and failing consumers.

pub mod load_traces;
pub mod metrics;
pub mod plot;
pub mod policy;
pub mod random;
pub mod suite;
pub mod world;

/// Settings of all runs.
pub mod setting {
    /// Mean time of one message, in seconds.
    pub const SERVICE_SECONDS: f64 = 0.5;
    /// Objective: the maximum age of a message, in seconds.
    pub const OBJECTIVE_SECONDS: f64 = 30.0;
    pub const MAX_REPLICAS: u32 = 50;
    /// Seconds between two updates of the broker's counts.
    pub const REFRESH_SECONDS: f64 = 1.0;
}
