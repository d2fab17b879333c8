//! How often a probe is sent.

use std::time::Duration;

/// Interval between two probes.
pub const EVERY: Duration = Duration::from_secs(5);
pub const FAILURE_INTERVAL: Duration = Duration::from_millis(500);
/// The number of first probes with a shorter interval, so that results are available soon.
pub const FIRST_PROBES: u64 = 5;
pub const FIRST_INTERVAL: Duration = Duration::from_secs(1);
