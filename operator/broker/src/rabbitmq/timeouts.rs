//! The time-outs of requests, and how they adapt to the speed of the broker: a busy broker gets more time.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// A declaration waits for a Raft majority. If this takes longer, the broker has no majority.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// RabbitMQ takes 15 s to delete a quorum queue with a member that does not answer (seen). With a shorter time-out,
/// each deletion would be interrupted and begin again, for ever.
pub const DELETE_TIMEOUT: Duration = Duration::from_secs(30);
/// RabbitMQ closes a connection 5 s after its last answer. A request that is sent at that moment fails, so an idle connection
/// is dropped earlier.
pub const POOL_IDLE: Duration = Duration::from_secs(4);
/// The time-out is this many times the duration of the slowest recent answer.
const PATIENCE: u32 = 5;
/// Upper limit of an adapted time-out, however slow the broker is.
const LONGEST: Duration = Duration::from_mins(1);

/// Duration of the slowest recent answer.
#[derive(Debug, Default)]
pub struct AdaptiveTimeout(Mutex<Duration>);

impl AdaptiveTimeout {
    /// Records the duration of an answer. Older durations lose weight with each one.
    pub fn record(&self, took: Duration) {
        let mut slowest = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *slowest = took.max(*slowest * 15 / 16);
    }

    /// Returns the time-out for the next request. `usual` is the time-out for a broker that is not busy, and the least
    /// one.
    pub fn at_least(&self, usual: Duration) -> Duration {
        let slowest = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        (slowest * PATIENCE).min(LONGEST).max(usual)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_broker_gets_time_until_it_is_fast_again() {
        let (timeout, usual) = (AdaptiveTimeout::default(), Duration::from_secs(10));
        assert_eq!(timeout.at_least(usual), usual);
        timeout.record(Duration::from_secs(4));
        assert_eq!(timeout.at_least(usual), Duration::from_secs(20));
        timeout.record(Duration::from_secs(30));
        assert_eq!(timeout.at_least(usual), LONGEST);
        for _ in 0..60 {
            timeout.record(Duration::from_millis(5));
        }
        assert_eq!(timeout.at_least(usual), usual);
    }
}
