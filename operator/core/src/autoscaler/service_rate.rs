//! Learns how many messages a second one replica serves.

use serde::{Deserialize, Serialize};

use super::number::finite;
use super::start_time::StartTime;

/// Acknowledged messages that are necessary to know a rate.
const MIN_MESSAGES: f64 = 4.0;
/// Evidence of fewer messages than this is never forgotten.
const ENOUGH: f64 = 200.0;
/// A configured rate counts as evidence of this many messages.
const CONFIGURED: f64 = 50.0;
/// Time constant with which evidence beyond [`ENOUGH`] is forgotten, in seconds.
const MEMORY: f64 = 60.0;
/// Replicas have recovered if one interval has this many messages, and this many times more than the learned rate explains.
const RECOVERED_MESSAGES: f64 = 20.0;
const RECOVERED_FACTOR: f64 = 8.0;

/// Acknowledged messages, and the seconds that replicas worked for them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Evidence {
    #[serde(rename = "n", with = "super::number")]
    acknowledged: f64,
    #[serde(rename = "t", with = "super::number")]
    worked: f64,
}

impl Evidence {
    fn push(&mut self, acknowledged: f64, worked: f64, seconds: f64) {
        let kept = (-seconds / MEMORY).exp();
        if self.acknowledged * kept >= ENOUGH {
            self.acknowledged *= kept;
            self.worked *= kept;
        }
        self.acknowledged = finite(self.acknowledged + acknowledged);
        self.worked = finite(self.worked + worked);
    }

    fn rate(&self, min_messages: f64) -> Option<f64> {
        let rate = self.acknowledged / self.worked;
        (self.acknowledged >= min_messages && rate.is_finite() && rate > 1e-9).then_some(rate)
    }
}

/// The work of the replicas in one interval.
#[derive(Clone, Copy, Debug)]
pub struct Interval {
    /// The length of the interval.
    pub seconds: f64,
    pub acknowledged: f64,
    /// Replicas that were ready during the whole interval.
    pub ready: f64,
    /// Whether messages were waiting during the whole interval and the number of replicas had been constant for a while.
    pub saturated: bool,
}

/// The learned service rate and start time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Service {
    /// Evidence while messages were waiting. The rate is exact.
    saturated: Evidence,
    /// Evidence while replicas may have been idle. The rate is a lower bound. The unacknowledged messages in single reads
    /// add no information: messages that arrive in step with the reads never appear in them.
    idling: Evidence,
    /// The learned rate; 0 if unknown.
    #[serde(rename = "rate", with = "super::number")]
    learned: f64,
    /// Stored with the rate, in one object.
    #[serde(flatten)]
    pub start: StartTime,
}

impl Service {
    /// Learns from an interval. `configured` is the rate in the spec, if any.
    pub fn learn(&mut self, interval: Interval, configured: Option<f64>) {
        let Interval { seconds, acknowledged, ready, saturated } = interval;
        if saturated {
            if self.saturated == Evidence::default()
                && let Some(rate) = self.rate(configured).filter(|rate| *rate > 0.0)
            {
                self.saturated = Evidence { acknowledged: CONFIGURED, worked: finite(CONFIGURED / rate) };
            }
            self.saturated.push(acknowledged, ready * seconds, seconds);
            if let Some(rate) = self.saturated.rate(MIN_MESSAGES) {
                self.learned = rate;
                // An earlier lower bound says nothing about a service that is slower now.
                self.idling = Evidence::default();
            }
        } else {
            self.idling.push(acknowledged, ready * seconds, seconds);
            // Subtracts what chance may have added. Otherwise the highest of many reads would win.
            let sure = 1.0 - 3.0 / self.idling.acknowledged.max(9.0).sqrt();
            // A lower bound corrects a rate and is no rate itself: by it, replicas that are mostly idle would all be needed.
            if let Some(rate) = self.idling.rate(ENOUGH).map(|rate| rate * sure)
                && self.rate(configured).is_some_and(|known| rate > known)
            {
                self.learned = rate;
                // The new evidence begins with this rate.
                self.saturated = Evidence::default();
            }
        }
    }

    /// Forgets a rate that was learned while the replicas hung, for example on a database. They work off the backlog too soon for
    /// new evidence to outweigh the old. `worked` is the most seconds that all replicas together can have worked.
    pub fn notice_recovery(&mut self, acknowledged: f64, worked: f64) {
        if self.learned > 0.0 && acknowledged >= RECOVERED_MESSAGES && acknowledged > RECOVERED_FACTOR * self.learned * worked {
            (self.learned, self.saturated, self.idling) = (0.0, Evidence::default(), Evidence::default());
        }
    }

    /// Returns the messages per second of one replica: the learned rate, or the configured one.
    pub fn rate(&self, configured: Option<f64>) -> Option<f64> {
        Some(self.learned).filter(|rate| *rate > 0.0).or(configured)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn interval(acknowledged: f64, saturated: bool) -> Interval {
        Interval { seconds: 1.0, acknowledged, ready: 4.0, saturated }
    }

    #[test]
    fn a_given_rate_serves_until_one_is_learned() {
        let mut service = Service::default();
        assert_eq!(service.rate(None), None);
        assert_eq!(service.rate(Some(7.0)), Some(7.0));
        service.learn(interval(20.0, true), None);
        assert_eq!(service.rate(Some(7.0)), Some(5.0));
    }

    #[test]
    fn a_given_rate_gives_way_to_a_measured_one_and_not_to_a_few_messages() {
        let mut service = Service::default();
        service.learn(interval(4.0, true), Some(10.0));
        assert!(service.rate(Some(10.0)).unwrap() > 5.0);
        for _ in 0..300 {
            service.learn(interval(4.0, true), Some(10.0));
        }
        assert!((service.rate(Some(10.0)).unwrap() - 1.0).abs() < 0.1);
    }

    #[test]
    fn replicas_that_were_never_busy_have_no_rate() {
        let mut service = Service::default();
        for _ in 0..600 {
            service.learn(interval(4.0, false), None);
        }
        assert_eq!(service.rate(None), None);
    }

    #[test]
    fn a_rate_from_an_outage_is_forgotten_after_it() {
        let mut service = Service::default();
        service.learn(interval(200.0, true), None);
        service.notice_recovery(400.0, 4.0);
        assert_eq!(service.rate(None), Some(50.0));
        for _ in 0..600 {
            service.learn(interval(0.0, true), None);
        }
        assert!(service.rate(Some(50.0)).unwrap() < 1.0);
        service.notice_recovery(200.0, 4.0);
        assert_eq!(service.rate(Some(50.0)), Some(50.0));
    }

    #[test]
    fn idle_replicas_do_not_make_it_look_slow() {
        let mut service = Service::default();
        service.learn(interval(20.0, true), None);
        for _ in 0..600 {
            service.learn(interval(1.0, false), None);
        }
        assert_eq!(service.rate(None), Some(5.0));
    }

    #[test]
    fn a_rate_below_what_is_served_without_a_backlog_is_corrected() {
        let mut service = Service::default();
        service.learn(interval(20.0, true), None);
        for _ in 0..600 {
            service.learn(interval(32.0, false), None);
        }
        let rate = service.rate(None).unwrap();
        assert!((7.0..=8.0).contains(&rate), "{rate}");
    }

    #[test]
    fn one_that_got_slower_is_noticed_while_messages_wait() {
        let mut service = Service::default();
        for _ in 0..100 {
            service.learn(interval(40.0, true), None);
        }
        for _ in 0..180 {
            service.learn(interval(4.0, true), None);
        }
        assert!(service.rate(None).unwrap() < 2.0);
    }

    #[test]
    fn the_stored_format_has_the_start_time_beside_the_rate() {
        let stored = r#"{"saturated":{"n":0,"t":0},"idling":{"n":0,"t":0},"rate":2,"start":7.5,"awaited":3,"raised":1}"#;
        let service: Service = serde_json::from_str(stored).unwrap();
        assert_eq!((service.rate(None), service.start.seconds()), (Some(2.0), 7.5));
        let written = serde_json::to_value(service).unwrap();
        assert_eq!(["start", "awaited", "raised"].map(|key| written[key].as_f64()), [Some(7.5), Some(3.0), Some(1.0)]);
    }
}
