//! Detects a limit behind the consumers: two steps up without more throughput mean that the downstream service is
//! saturated.

use serde::{Deserialize, Serialize};

use super::arrival_rate::Average;

/// Time constant of the average throughput, in seconds.
const CONSTANT: f64 = 10.0;
/// How long new replicas run before their gain is evaluated, in milliseconds.
const SETTLE: i64 = 20_000;
/// Time after which one more step up is tried, in milliseconds.
const RETRY: i64 = 300_000;
/// A step up has failed if the gain is less than this share of the expected gain of the new replicas.
const LEAST_GAIN: f64 = 0.2;
/// The downstream limit is over once the throughput grows by this factor without a step up.
const RECOVERED: f64 = 1.25;
/// Messages per second below which no step up is evaluated: with slow messages, the gain is chance.
const LEAST_THROUGHPUT: f64 = 2.0;
/// Number of steps up without gain after which replicas are no longer raised.
const FAILURES: u8 = 2;

/// A step up whose gain is not evaluated yet.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Trial {
    replicas: u32,
    #[serde(with = "super::number")]
    throughput: f64,
    /// Since when all replicas are ready.
    settled: Option<i64>,
}

/// The state of this detection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Downstream {
    throughput: Average,
    trial: Option<Trial>,
    failures: u8,
    /// When raising stopped.
    stopped: Option<i64>,
    /// The throughput when raising stopped.
    #[serde(with = "super::number")]
    limit: f64,
}

/// The throughput of one interval.
#[derive(Clone, Copy, Debug)]
pub struct Interval {
    /// When the interval ended.
    pub now: i64,
    /// The length of the interval.
    pub seconds: f64,
    pub acknowledged: f64,
    /// Whether messages were waiting during the whole interval.
    pub waiting: bool,
    pub ready: u32,
    /// Desired replicas.
    pub spec: u32,
}

impl Downstream {
    /// Updates the state with an interval.
    pub fn observe(&mut self, interval: Interval) {
        let Interval { now, seconds, acknowledged, waiting, ready, spec } = interval;
        self.throughput.push(acknowledged / seconds, seconds, CONSTANT);
        if !waiting {
            // Without waiting messages, nothing limits the consumers.
            *self = Self { throughput: self.throughput, ..Self::default() };
            return;
        }
        if let Some(since) = self.stopped {
            if self.throughput.get() > self.limit * RECOVERED {
                (self.failures, self.stopped, self.trial) = (0, None, None);
            } else if now - since >= RETRY {
                (self.failures, self.stopped, self.trial) = (FAILURES - 1, None, None);
            }
            return;
        }
        let Some(trial) = &mut self.trial else { return };
        if ready < spec || ready <= trial.replicas {
            trial.settled = None;
            return;
        }
        let since = *trial.settled.get_or_insert(now);
        if now - since < SETTLE {
            return;
        }
        let more = f64::from(ready) / f64::from(trial.replicas.max(1)) - 1.0;
        let gain = self.throughput.get() / trial.throughput.max(1e-9) - 1.0;
        self.trial = None;
        if gain >= LEAST_GAIN * more {
            self.failures = 0;
        } else {
            self.failures += 1;
            if self.failures >= FAILURES {
                (self.stopped, self.limit) = (Some(now), self.throughput.get());
            }
        }
    }

    /// Starts to observe a step up from `ready` replicas.
    pub fn raised(&mut self, ready: u32) {
        // Steps up before the new replicas are evaluated belong to the same trial.
        if self.trial.is_none() && ready > 0 && self.throughput.get() >= LEAST_THROUGHPUT {
            self.trial = Some(Trial { replicas: ready, throughput: self.throughput.get(), settled: None });
        }
    }

    /// Returns whether raising is stopped.
    pub fn is_saturated(&self) -> bool {
        self.stopped.is_some()
    }

    /// Returns whether the current throughput may be lower than the replicas could reach: a step up failed, or is not
    /// evaluated yet.
    pub fn is_suspect(&self, ready: u32) -> bool {
        self.failures > 0 || self.trial.is_some_and(|trial| ready > trial.replicas)
    }

    /// Returns the highest number of replicas to request. After a failed step up, only one more small step is allowed.
    pub fn limit(&self, spec: u32) -> u32 {
        match (self.failures, self.trial) {
            _ if self.stopped.is_some() => spec,
            (0, _) => u32::MAX,
            (_, Some(_)) => spec,
            (_, None) => spec.saturating_add((spec / 2).max(1)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates `seconds` with a constant throughput and returns the time at the end.
    fn run(downstream: &mut Downstream, from: i64, seconds: i64, throughput: f64, replicas: u32) -> i64 {
        for second in 1..=seconds {
            downstream.observe(Interval {
                now: from + second * 1000,
                seconds: 1.0,
                acknowledged: throughput,
                waiting: true,
                ready: replicas,
                spec: replicas,
            });
        }
        from + seconds * 1000
    }

    fn saturated() -> (Downstream, i64) {
        let mut downstream = Downstream::default();
        let mut now = run(&mut downstream, 0, 60, 10.0, 2);
        for replicas in [4, 8] {
            downstream.raised(replicas / 2);
            now = run(&mut downstream, now, 30, 10.0, replicas);
        }
        (downstream, now)
    }

    #[test]
    fn two_steps_without_gain_stop_it() {
        assert!(saturated().0.is_saturated());
    }

    #[test]
    fn messages_that_take_minutes_do_not_stop_it() {
        let (mut downstream, mut now) = (Downstream::default(), 0);
        for replicas in [2, 4, 8] {
            downstream.raised(replicas / 2);
            now = run(&mut downstream, now, 30, 0.0, replicas);
        }
        assert_eq!(downstream.limit(8), u32::MAX);
    }

    #[test]
    fn one_step_without_gain_does_not() {
        let mut downstream = Downstream::default();
        let now = run(&mut downstream, 0, 60, 10.0, 2);
        downstream.raised(2);
        let now = run(&mut downstream, now, 30, 10.0, 4);
        assert!(!downstream.is_saturated() && downstream.is_suspect(4));
        assert_eq!(downstream.limit(4), 6);
        downstream.raised(4);
        assert_eq!(downstream.limit(8), 8);
        run(&mut downstream, now, 60, 20.0, 8);
        assert!(!downstream.is_saturated() && !downstream.is_suspect(8));
    }

    #[test]
    fn it_ends_when_the_throughput_grows_again() {
        let (mut downstream, now) = saturated();
        run(&mut downstream, now, 30, 20.0, 8);
        assert!(!downstream.is_saturated());
    }

    #[test]
    fn it_ends_when_nothing_waits() {
        let (mut downstream, now) = saturated();
        downstream.observe(Interval { now, seconds: 1.0, acknowledged: 1.0, waiting: false, ready: 8, spec: 8 });
        assert!(!downstream.is_saturated());
    }

    #[test]
    fn after_a_while_one_more_step_is_tried() {
        let (mut downstream, now) = saturated();
        let now = run(&mut downstream, now, 301, 10.0, 8);
        assert!(!downstream.is_saturated());
        downstream.raised(8);
        run(&mut downstream, now, 30, 10.0, 16);
        assert!(downstream.is_saturated());
    }
}
