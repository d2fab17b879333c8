//! Tracks the messages of probes: which came back, which were lost, and for how long probes have failed.

use std::collections::VecDeque;
use std::time::Duration;

use super::probe_intervals::{EVERY, FAILURE_INTERVAL, FIRST_INTERVAL, FIRST_PROBES};
use super::status::ProbeResults;
use super::window::{Probe, Window};

/// Maximum number of awaited messages. Beyond it, the oldest messages are no longer awaited.
const MAX_AWAITED: usize = 1_000;
/// Minimum age of an awaited message that counts as lost, once a later message came back: queues keep the order.
const LOST_AFTER: Duration = Duration::from_secs(30);
/// Maximum time that a probe stands for: a stopped process observed nothing.
const MAX_COVERED_TIME: Duration = Duration::from_secs(30);

/// The state of all probe messages. Times are measured from the first probe on, by a clock that does not jump.
#[derive(Clone, Debug, Default)]
pub struct ProbeMessages {
    window: Window,
    /// The number and the sending time of each awaited message.
    awaited: VecDeque<(u64, Duration)>,
    failing_since: Option<Duration>,
    /// The last probe, which stands for the time until the next one.
    last: Option<(Duration, Probe)>,
}

impl ProbeMessages {
    /// Records the start of a probe.
    pub fn begin(&mut self, at: Duration) {
        if let Some((began, probe)) = self.last.take() {
            self.window.note(began, probe, at.saturating_sub(began).min(MAX_COVERED_TIME));
        }
    }

    /// Records that the broker accepted a message.
    pub fn accepted(&mut self, number: u64, at: Duration) {
        if self.awaited.len() >= MAX_AWAITED {
            self.awaited.pop_front();
        }
        self.awaited.push_back((number, at));
    }

    /// Records that a message came back, perhaps late.
    pub fn received(&mut self, number: u64) {
        self.awaited.retain(|(awaited, _)| *awaited != number);
    }

    /// Stops awaiting all messages, because their queue was created anew. This is no failure.
    pub fn stop_awaiting(&mut self) {
        self.awaited.clear();
    }

    /// Records the end of a probe. `latency` is `None` if the message did not come back in time.
    pub fn finish(&mut self, number: u64, began: Duration, at: Duration, latency: Option<Duration>) {
        let Some(latency) = latency else {
            self.failing_since = self.failing_since.or(Some(began));
            self.last = Some((began, Probe::Failed));
            return;
        };
        self.last = Some((began, Probe::Back(latency)));
        if let Some(since) = self.failing_since.take() {
            self.window.recovered(at, at.saturating_sub(since));
        }
        self.detect_losses(number, at);
    }

    fn detect_losses(&mut self, number: u64, at: Duration) {
        let earlier = self.awaited.iter().filter(|(awaited, _)| *awaited < number);
        let (Some(first), Some(last)) = (earlier.clone().next(), earlier.clone().next_back()) else { return };
        if at.saturating_sub(last.1) >= LOST_AFTER {
            let count = u64::try_from(earlier.count()).unwrap_or(u64::MAX);
            // The time span from the first to the last lost message, plus one interval: never less than what was lost.
            let within = last.1.saturating_sub(first.1).saturating_add(EVERY);
            self.window.lost(at, count, within);
            self.awaited.retain(|(awaited, _)| *awaited >= number);
        }
    }

    /// Returns the results so far.
    pub fn results(&self, at: Duration) -> ProbeResults {
        let failing = self.failing_since.map(|since| at.saturating_sub(since));
        ProbeResults { sum: self.window.sum(at), failing, age: at }
    }

    /// Returns the time until the next probe. It is short at first, and while probes fail, so that the recovery time is exact.
    pub fn interval(&self, number: u64) -> Duration {
        if self.failing_since.is_some() {
            FAILURE_INTERVAL
        } else if number <= FIRST_PROBES {
            FIRST_INTERVAL
        } else {
            EVERY
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn secs(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    /// Runs a probe that comes back within a second, or is not accepted.
    fn probe(messages: &mut ProbeMessages, number: u64, at: u64, back: bool) {
        messages.begin(secs(at));
        if back {
            messages.accepted(number, secs(at));
            messages.received(number);
        }
        messages.finish(number, secs(at), secs(at + 1), back.then_some(secs(1)));
    }

    #[test]
    fn a_probe_stands_for_the_time_up_to_the_next() {
        let mut messages = ProbeMessages::default();
        for (number, at, back) in [(1, 0, true), (2, 5, false), (3, 7, false), (4, 9, true), (5, 14, true), (6, 5_000, true)] {
            probe(&mut messages, number, at, back);
        }
        let seen = messages.results(secs(5_000));
        assert_eq!((seen.sum.up, seen.sum.down), (secs(5 + 5 + 30), secs(4)), "and not for an hour without any");
        assert_eq!((seen.sum.probes, seen.sum.longest_recovery, seen.failing), (5, secs(5), None));
    }

    #[test]
    fn a_failure_that_lasts_is_seen() {
        let mut messages = ProbeMessages::default();
        probe(&mut messages, 1, 0, true);
        assert_eq!(messages.interval(1), secs(1));
        probe(&mut messages, 2, 5, false);
        probe(&mut messages, 3, 8, false);
        assert_eq!(messages.results(secs(20)).failing, Some(secs(15)));
        assert_eq!((messages.interval(3), messages.interval(9)), (FAILURE_INTERVAL, FAILURE_INTERVAL));
        probe(&mut messages, 4, 21, true);
        assert_eq!((messages.results(secs(22)).failing, messages.interval(9)), (None, EVERY));
    }

    #[test]
    fn what_was_accepted_and_never_came_is_lost_and_what_came_late_is_not() {
        let mut messages = ProbeMessages::default();
        for (number, at) in [(1, 0), (2, 5), (3, 10)] {
            messages.begin(secs(at));
            messages.accepted(number, secs(at));
            messages.finish(number, secs(at), secs(at + 1), None);
        }
        messages.received(2);
        probe(&mut messages, 4, 20, true);
        assert_eq!(messages.results(secs(20)).sum.lost, 0, "it may still come");
        probe(&mut messages, 5, 45, true);
        let sum = messages.results(secs(45)).sum;
        assert_eq!((sum.lost, sum.longest_loss), (2, secs(15)));
        probe(&mut messages, 6, 90, true);
        assert_eq!(messages.results(secs(90)).sum.lost, 2, "told once");
        messages.accepted(7, secs(91));
        messages.stop_awaiting();
        probe(&mut messages, 8, 200, true);
        assert_eq!(messages.results(secs(200)).sum.lost, 2);
    }

    #[test]
    fn what_is_awaited_is_bounded() {
        let mut messages = ProbeMessages::default();
        (0..5_000).for_each(|number| messages.accepted(number, secs(number)));
        assert_eq!(messages.awaited.len(), MAX_AWAITED);
    }
}
