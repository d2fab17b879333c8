//! The state that the autoscaler keeps from step to step.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use super::arrival_rate::Arrivals;
use super::downstream::Downstream;
use super::message_age::Ledger;
use super::sample::QueueCounts;
use super::service_rate::Service;
use super::window::Highest;

/// The state between steps. As text, the state is shorter than 3 KB. Parsing the text gives the same state again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct State {
    /// Wall clock time of the last step.
    pub(super) stepped: Option<i64>,
    /// Milliseconds that passed in all steps, by a clock that does not jump. The ages of messages follow this clock.
    pub(super) time: i64,
    /// Like `time`, but without the time in which the broker did not answer. Windows follow this clock: time without
    /// counts is no reason to lower replicas.
    pub(super) watched: i64,
    /// The last complete read of the queue.
    pub(super) last: Option<Last>,
    pub(super) arrivals: Arrivals,
    pub(super) service: Service,
    pub(super) downstream: Downstream,
    pub(super) ledger: Ledger,
    /// Highest need within the down window, in thousandths of a replica.
    pub(super) needs: Highest<u64>,
    /// Highest number of replicas within the last minute. `fewest` is the lowest number.
    pub(super) most: Highest<u32>,
    pub(super) fewest: Highest<Reverse<u32>>,
    /// Since when the queue has been empty and idle.
    pub(super) idle: Option<i64>,
    /// `spec.replicas` of the target at the last step.
    pub(super) spec: Option<u32>,
    /// The last decided number of replicas.
    pub(super) decided: Option<u32>,
    /// When the autoscaler last decided on zero replicas.
    pub(super) zeroed: Option<i64>,
    /// Since when the number of replicas has been constant.
    pub(super) steady: i64,
    /// Whether a schedule was on in the last step.
    pub(super) scheduled: bool,
    /// Whether a person set zero replicas by hand.
    pub(super) paused: bool,
    /// Whether this process has resumed the state and has not made a step yet.
    #[serde(skip)]
    pub(super) resumed: bool,
}

/// The last complete read of the queue.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Last {
    pub wall: i64,
    pub time: i64,
    pub ready: u64,
    pub unacknowledged: u64,
    pub published: Option<u64>,
    pub acknowledged: Option<u64>,
    pub ready_replicas: u32,
}

impl Last {
    pub fn of(counts: &QueueCounts, wall: i64, time: i64, ready_replicas: u32) -> Self {
        Self {
            wall,
            time,
            ready: counts.ready,
            unacknowledged: counts.unacknowledged,
            published: counts.published_total,
            acknowledged: counts.acknowledged_total,
            ready_replicas,
        }
    }

    pub fn backlog(&self) -> u64 {
        self.ready.saturating_add(self.unacknowledged)
    }
}

impl State {
    /// Returns the state at the start of the process: the saved state, or a new one if the text cannot be parsed.
    ///
    /// A resumed state never lowers replicas before the lower need has lasted for a whole down window in this process.
    /// The saved state may be old, and nothing is known about the time since then.
    pub fn resume(text: Option<&str>) -> Self {
        let saved: Option<Self> = text.and_then(|text| serde_json::from_str(text).ok());
        let mut state = saved.filter(Self::is_sound).unwrap_or_default();
        state.resumed = true;
        state.idle = None;
        state
    }

    /// Returns the text to save.
    pub fn encode(&self) -> String {
        // All numbers are finite and all keys are strings, so JSON can represent the state.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns whether the queue was empty at the last read.
    pub fn is_quiet(&self) -> bool {
        self.last.as_ref().is_some_and(|last| last.backlog() == 0)
    }

    /// Returns whether the state differs from the saved one by something that a new process would miss. Short-lived
    /// differences do not count.
    pub fn worth_saving(&self, saved: &Self) -> bool {
        let differ_much = |now: Option<f64>, then: Option<f64>| match (now, then) {
            (Some(now), Some(then)) => (now - then).abs() > 0.2 * then,
            (now, then) => now.is_some() != then.is_some(),
        };
        self.paused != saved.paused
            || self.spec != saved.spec
            || self.decided != saved.decided
            || self.downstream.is_saturated() != saved.downstream.is_saturated()
            || differ_much(self.service.rate(None), saved.service.rate(None))
            || differ_much(Some(self.service.start.seconds()), Some(saved.service.start.seconds()))
    }

    /// Returns whether this code could have produced all times of the state. Text from a status may have been edited.
    fn is_sound(&self) -> bool {
        const CENTURIES: i64 = 10_000_000_000_000;
        let times = [
            Some(self.time),
            Some(self.watched),
            Some(self.steady),
            self.idle,
            self.zeroed,
            self.last.as_ref().map(|last| last.time),
        ];
        times.into_iter().flatten().all(|time| (0..=CENTURIES).contains(&time))
            && self.watched <= self.time
            && self.ledger.is_sound(self.time)
            && self.needs.is_sound(self.watched, 7 * 86_400_000)
            && self.most.is_sound(self.watched, 120_000)
            && self.fewest.is_sound(self.watched, 120_000)
            && self.steady <= self.watched
    }
}
