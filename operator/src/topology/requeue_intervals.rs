//! When a Queue, Topic or Subscription is reconciled again.

use std::time::Duration;

/// The interval at which an object is reconciled without a change, for what the watches cannot report.
pub const RESYNC: Duration = Duration::from_mins(5);
/// The requeue time while something else must happen first, such as the creation of another object.
pub const WAIT: Duration = Duration::from_secs(5);
/// The requeue time while the broker does not answer. Short, as the circuit breaker keeps these reconciles away from the broker.
pub const OUTAGE_REQUEUE: Duration = Duration::from_secs(2);
/// The interval at which the status reports the progress of a replay.
pub const REPLAY_PROGRESS: Duration = Duration::from_secs(1);
/// The requeue time of background work during foreground work.
pub const HOLD_BACK: Duration = Duration::from_secs(1);
/// The age of an object from which its background work is no longer held back.
pub const MAX_HOLD_BACK: Duration = Duration::from_secs(30);
