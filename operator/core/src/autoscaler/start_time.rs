//! Learns how long a new replica takes to start.

use serde::{Deserialize, Serialize};

use super::number::finite;

/// Assumed seconds of a start until a start was measured.
const DEFAULT_START: f64 = 15.0;

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StartTime {
    /// Seconds that a start takes; 0 if unknown.
    #[serde(rename = "start", with = "super::number")]
    start: f64,
    /// Sum of the seconds that each new replica was awaited since the last raise began.
    #[serde(rename = "awaited", with = "super::number")]
    awaited: f64,
    /// Number of new replicas since the last raise began.
    raised: u32,
}

impl StartTime {
    /// Learns from an interval. `raised` is the number of newly requested replicas, `awaited` the number of replicas that are
    /// not ready.
    pub fn learn(&mut self, raised: u32, awaited: u32, seconds: f64) {
        self.raised = self.raised.saturating_add(raised);
        if awaited == 0 {
            if self.raised > 0 {
                let measured = (self.awaited / f64::from(self.raised)).min(600.0);
                self.start = if self.start > 0.0 { 0.7 * self.start + 0.3 * measured } else { measured };
            }
            (self.raised, self.awaited) = (0, 0.0);
        } else if self.raised > 0 {
            self.awaited = finite(self.awaited + f64::from(awaited) * seconds);
        }
    }

    pub fn seconds(&self) -> f64 {
        if self.start > 0.0 { self.start } else { DEFAULT_START }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_is_the_time_replicas_were_awaited() {
        let mut start = StartTime::default();
        start.learn(2, 2, 1.0);
        for _ in 0..9 {
            start.learn(0, 2, 1.0);
        }
        for _ in 0..10 {
            start.learn(0, 1, 1.0);
        }
        start.learn(0, 0, 1.0);
        assert!((start.seconds() - 15.0).abs() < 1e-9, "one of 10 s, one of 20 s");
    }
}
