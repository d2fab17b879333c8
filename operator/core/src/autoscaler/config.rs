//! The settings of the autoscaler: `spec.scaling`, checked and converted to numbers.

use std::collections::BTreeSet;
use std::sync::Arc;

use entente_crds::scaling::{Behavior, Scaling, Schedule as Declared, TargetRef};
use entente_crds::units::DurationText;
use jiff::Timestamp;

use super::decision::HeldBack;
use super::limits::{MAX_DURATION, MAX_REPLICAS, MAX_SCHEDULES};
use super::sample::{QueueCounts, Reading};
use super::schedule::Schedule;

const DEFAULT_IDLE: i64 = 120_000;
const DEFAULT_DOWN_WINDOW: i64 = 60_000;
const DEFAULT_DOWN_PERCENT: u32 = 50;

/// The reason why additional consumers would get no messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cap {
    /// `singleActiveConsumer`: one consumer at a time gets messages.
    SingleActiveConsumer,
    /// The number of partitions. Each has one consumer.
    Partitions(u32),
}

/// The limits that the queue itself sets on the number of working consumers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Caps {
    /// `singleActiveConsumer` of the queue.
    pub single_active_consumer: bool,
    /// `partitions.count` of the queue.
    pub partitions: Option<u32>,
}

/// The checked settings. Durations are milliseconds, rates are messages per second.
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    /// The lowest number of replicas.
    pub min: u32,
    /// The highest number of replicas: `maxReplicas`, or the number of consumers that can work if that is lower. Never
    /// below `min`.
    pub max: u32,
    /// Times with a higher minimum.
    pub schedules: Arc<[Schedule]>,
    /// The reason why `max` is lower than `maxReplicas`.
    pub cap: Option<Cap>,
    /// Objective: messages per replica.
    pub messages_per_replica: Option<f64>,
    /// Objective: time in which the backlog is drained.
    pub drain_within: Option<i64>,
    /// Objective: age of the oldest message.
    pub max_age: Option<i64>,
    /// How long the queue must be empty and idle before replicas become zero.
    pub idle_after: i64,
    /// Service rate of one replica, if configured.
    pub service_rate: Option<f64>,
    /// Replicas are lowered to the highest need of this window.
    pub down_window: i64,
    /// Share of the replicas that may be removed in a minute, in percent.
    pub down_percent_per_minute: u32,
    /// Replicas that may be added in a minute.
    pub up_per_minute: Option<u32>,
}

impl Config {
    /// Checks `spec.scaling`. Repeats each rule of the CRD, since another version of the CRD may have admitted the
    /// object.
    ///
    /// Returns `None` if something is wrong, and adds each mistake to `problems`.
    pub fn new(scaling: &Scaling, caps: Caps, problems: &mut Vec<String>) -> Option<Self> {
        // Exhaustive: a new field cannot be skipped.
        let Scaling {
            target_ref,
            min_replicas,
            max_replicas,
            schedules,
            messages_per_replica,
            drain_within,
            max_age,
            idle_after,
            service_rate,
            service_time,
            behavior,
        } = scaling;
        let Behavior { scale_down_window, scale_down_percent_per_minute, scale_up_replicas_per_minute } =
            behavior.clone().unwrap_or_default();
        let before = problems.len();
        check_target(target_ref, problems);
        let mut refuse = |refused: bool, text: &str| {
            if refused {
                problems.push(format!("scaling: {text}"));
            }
        };
        refuse(!(0..=MAX_REPLICAS).contains(min_replicas), "minReplicas must be 0 to 10000");
        refuse(!(1..=MAX_REPLICAS).contains(max_replicas), "maxReplicas must be 1 to 10000");
        refuse(min_replicas > max_replicas, "minReplicas must not exceed maxReplicas");
        refuse(
            messages_per_replica.is_none() && drain_within.is_none() && max_age.is_none(),
            "name at least one objective: messagesPerReplica, drainWithin or maxAge",
        );
        refuse(messages_per_replica.is_some_and(|count| count < 1), "messagesPerReplica must be at least 1");
        refuse(service_rate.is_some_and(|rate| rate < 1), "serviceRate must be at least 1");
        refuse(service_rate.is_some() && service_time.is_some(), "serviceTime and serviceRate say the same: remove one of them");
        refuse(
            scale_down_percent_per_minute.is_some_and(|percent| !(1..=100).contains(&percent)),
            "behavior.scaleDownPercentPerMinute must be 1 to 100",
        );
        refuse(
            scale_up_replicas_per_minute.is_some_and(|count| count < 1),
            "behavior.scaleUpReplicasPerMinute must be at least 1",
        );
        let second = 1000; // in milliseconds
        let drain_within = millis("drainWithin", drain_within.as_ref(), second, problems);
        let max_age = millis("maxAge", max_age.as_ref(), second, problems);
        let service_time = millis("serviceTime", service_time.as_ref(), 1, problems);
        let idle_after = millis("idleAfter", idle_after.as_ref(), 0, problems);
        let down_window = millis("behavior.scaleDownWindow", scale_down_window.as_ref(), 0, problems);
        let schedules = parse_schedules(schedules, problems);
        if problems.len() > before {
            return None;
        }
        let min = u32::try_from(*min_replicas).ok()?;
        let (max, cap) = capped(u32::try_from(*max_replicas).ok()?, caps);
        Some(Self {
            min,
            // With a single active consumer, standby consumers are a good reason for a higher minimum.
            max: max.max(min),
            schedules,
            cap,
            messages_per_replica: messages_per_replica.map(to_f64),
            drain_within,
            max_age,
            idle_after: idle_after.unwrap_or(DEFAULT_IDLE),
            service_rate: service_rate.map(to_f64).or(service_time.map(|millis| to_f64(second) / to_f64(millis))),
            down_window: down_window.unwrap_or(DEFAULT_DOWN_WINDOW),
            down_percent_per_minute: match scale_down_percent_per_minute {
                Some(percent) => u32::try_from(percent).ok()?,
                None => DEFAULT_DOWN_PERCENT,
            },
            up_per_minute: scale_up_replicas_per_minute.and_then(|count| u32::try_from(count).ok()),
        })
    }

    /// Returns the shorter of `maxAge` and `drainWithin` in milliseconds, or `None` if neither is set.
    pub fn time_objective(&self) -> Option<i64> {
        self.max_age.into_iter().chain(self.drain_within).min()
    }

    /// Returns what the objectives may use of a reading. `messagesPerReplica` alone follows the depth, so no throughput is
    /// measured for it that could hold replicas back.
    pub fn relevant(&self, reading: Reading) -> Reading {
        match reading {
            Reading::Observed(counts) if self.time_objective().is_none() => {
                Reading::Observed(QueueCounts { acknowledged_total: None, ..counts })
            }
            reading => reading,
        }
    }

    /// Returns the schedule that is on now. If several are on, returns the one with the most replicas.
    pub(super) fn active_schedule(&self, now: Timestamp) -> Option<&Schedule> {
        self.schedules.iter().filter(|schedule| schedule.is_on(now)).max_by_key(|schedule| schedule.replicas)
    }

    /// Returns the reason behind the upper limit.
    pub(super) fn reason_for_max(&self) -> HeldBack {
        match self.cap {
            None => HeldBack::Maximum,
            Some(Cap::SingleActiveConsumer) => HeldBack::SingleActiveConsumer,
            Some(Cap::Partitions(_)) => HeldBack::Partitions,
        }
    }
}

/// Refuses a Job, which has no `/scale`. A user who names a Job needs something else, and the message says what. Other
/// kinds without `/scale` are found when they are scaled.
fn check_target(target: &TargetRef, problems: &mut Vec<String>) {
    let TargetRef { api_version, kind, name: _ } = target;
    // The default apiVersion is that of a Deployment.
    let group = api_version.split_once('/').map_or("", |(group, _)| group);
    if matches!(kind.as_str(), "Job" | "CronJob") && matches!(group, "batch" | "apps") {
        problems.push(format!(
            "scaling.targetRef: a {kind} cannot be scaled: it ends, and its parallelism is no /scale; name a Deployment of consumers that go \
             on, and with minReplicas: 0 there are none while the queue is empty"
        ));
    }
}

fn parse_schedules(declared: &[Declared], problems: &mut Vec<String>) -> Arc<[Schedule]> {
    if declared.len() > MAX_SCHEDULES {
        problems.push(format!("scaling.schedules must be at most {MAX_SCHEDULES}"));
        return Arc::default();
    }
    let mut names = BTreeSet::new();
    for Declared { name, .. } in declared {
        if !(1..=63).contains(&name.chars().count()) {
            problems.push("scaling.schedules: a name must have 1 to 63 characters".to_owned());
        } else if !names.insert(name) {
            problems.push(format!("scaling.schedules {name:?} is there twice"));
        }
    }
    declared.iter().filter_map(|one| Schedule::new(one, problems)).collect()
}

fn capped(max: u32, caps: Caps) -> (u32, Option<Cap>) {
    let Caps { single_active_consumer, partitions } = caps;
    match partitions.filter(|count| *count >= 1) {
        // Each partition has one active consumer.
        Some(count) if count < max => (count, Some(Cap::Partitions(count))),
        None if single_active_consumer && max > 1 => (1, Some(Cap::SingleActiveConsumer)),
        _ => (max, None),
    }
}

#[allow(clippy::cast_precision_loss)] // at most 10^9
fn to_f64(count: i64) -> f64 {
    count as f64
}

fn millis(field: &str, text: Option<&DurationText>, least: i64, problems: &mut Vec<String>) -> Option<i64> {
    let parsed = match text?.as_millis() {
        Ok(parsed) => i64::try_from(parsed).unwrap_or(i64::MAX),
        Err(error) => {
            problems.push(format!("scaling.{field}: {error}"));
            return None;
        }
    };
    if parsed < least {
        problems.push(format!("scaling.{field} must be at least {least}ms"));
    }
    if parsed > MAX_DURATION {
        problems.push(format!("scaling.{field} must be at most 7d"));
    }
    Some(parsed)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn checked(spec: &Value, caps: Caps) -> Result<Config, String> {
        let mut whole = json!({"targetRef": {"name": "worker"}});
        for (field, value) in spec.as_object().unwrap() {
            whole[field] = value.clone();
        }
        let mut problems = Vec::new();
        let config = Config::new(&serde_json::from_value(whole).unwrap(), caps, &mut problems);
        config.ok_or(problems.join("; "))
    }

    #[test]
    fn a_slow_worker_is_described_by_its_time() {
        let scaling = serde_json::from_value(json!({"targetRef": {"name": "w"}, "maxAge": "1m", "serviceTime": "5s"})).unwrap();
        assert_eq!(Config::new(&scaling, Caps::default(), &mut Vec::new()).unwrap().service_rate, Some(0.2));
    }

    #[test]
    fn what_is_left_out_has_its_documented_default() {
        let config = checked(&json!({"messagesPerReplica": 5}), Caps::default()).unwrap();
        assert_eq!((config.min, config.max, config.cap), (0, 10, None));
        assert_eq!((config.idle_after, config.down_window, config.down_percent_per_minute), (120_000, 60_000, 50));
        assert_eq!(config.up_per_minute, None);
    }

    #[test]
    fn each_rule_refuses_and_says_why() {
        for (spec, word) in [
            (json!({}), "at least one objective"),
            (json!({"maxAge": "1s", "minReplicas": -1}), "minReplicas must be 0"),
            (json!({"maxAge": "1s", "maxReplicas": 0}), "maxReplicas must be 1"),
            (json!({"maxAge": "1s", "minReplicas": 5, "maxReplicas": 2}), "must not exceed"),
            (json!({"messagesPerReplica": 0}), "messagesPerReplica must be"),
            (json!({"maxAge": "1s", "serviceRate": 0}), "serviceRate must be"),
            (json!({"maxAge": "1s", "serviceTime": "0s"}), "serviceTime must be"),
            (json!({"maxAge": "1s", "serviceTime": "5s", "serviceRate": 1}), "remove one of them"),
            (json!({"maxAge": "soon"}), "scaling.maxAge: \"soon\" is not a duration"),
            (json!({"maxAge": "0s"}), "maxAge must be at least 1000ms"),
            (json!({"drainWithin": "999ms"}), "drainWithin must be at least"),
            (json!({"maxAge": "8d"}), "at most 7d"),
            (json!({"maxAge": "1s", "idleAfter": "x"}), "idleAfter"),
            (json!({"maxAge": "1s", "behavior": {"scaleDownWindow": "x"}}), "scaleDownWindow"),
            (json!({"maxAge": "1s", "behavior": {"scaleDownPercentPerMinute": 0}}), "1 to 100"),
            (json!({"maxAge": "1s", "behavior": {"scaleUpReplicasPerMinute": 0}}), "scaleUpReplicasPerMinute"),
        ] {
            let problem = checked(&spec, Caps::default()).unwrap_err();
            assert!(problem.contains(word), "{spec}: {problem}");
        }
    }

    #[test]
    fn a_job_is_refused_with_what_to_do_instead() {
        let with = |target: Value| checked(&json!({"maxAge": "1s", "targetRef": target}), Caps::default());
        for target in [
            json!({"kind": "Job", "name": "w"}),
            json!({"apiVersion": "batch/v1", "kind": "Job", "name": "w"}),
            json!({"apiVersion": "batch/v1", "kind": "CronJob", "name": "w"}),
        ] {
            let problem = with(target).unwrap_err();
            assert!(problem.contains("name a Deployment") && problem.contains("minReplicas: 0"), "{problem}");
        }
        // A Job of another API group may have a /scale.
        assert!(with(json!({"apiVersion": "jobs.example.com/v1", "kind": "Job", "name": "w"})).is_ok());
        assert!(with(json!({"kind": "StatefulSet", "name": "w"})).is_ok());
    }

    #[test]
    fn schedules_are_checked_one_by_one_and_together() {
        let schedule = |name: &str| json!({"name": name, "cron": "0 8 * * *", "duration": "1h", "minReplicas": 20});
        let spec = |schedules: Vec<Value>| json!({"maxAge": "1s", "maxReplicas": 5, "schedules": schedules});
        let config = checked(&spec(vec![schedule("a"), schedule("b")]), Caps::default()).unwrap();
        // `maxReplicas` limits the schedule while it is on.
        assert_eq!((config.schedules.len(), config.schedules[0].replicas, config.max), (2, 20, 5));
        let nine = (0..9).map(|number| schedule(&number.to_string())).collect();
        for (schedules, word) in [
            (vec![schedule("a"), schedule("a")], "\"a\" is there twice"),
            (vec![schedule("")], "1 to 63"),
            (vec![schedule(&"n".repeat(64))], "1 to 63"),
            (nine, "at most 8"),
        ] {
            let problem = checked(&spec(schedules), Caps::default()).unwrap_err();
            assert!(problem.contains(word), "{problem}");
        }
        let mut wrong = schedule("office");
        wrong["cron"] = json!("0 8 * *");
        let problem = checked(&spec(vec![wrong]), Caps::default()).unwrap_err();
        assert!(problem.starts_with("scaling.schedules \"office\": cron \"0 8 * *\" has 4 fields"), "{problem}");
    }

    #[test]
    fn no_more_consumers_than_can_work() {
        let spec = json!({"maxAge": "30s", "maxReplicas": 8});
        let single = Caps { single_active_consumer: true, partitions: None };
        let config = checked(&spec, single).unwrap();
        assert_eq!((config.max, config.cap), (1, Some(Cap::SingleActiveConsumer)));
        let parts = Caps { single_active_consumer: true, partitions: Some(4) };
        let config = checked(&spec, parts).unwrap();
        assert_eq!((config.max, config.cap), (4, Some(Cap::Partitions(4))));
        let many = Caps { single_active_consumer: false, partitions: Some(16) };
        let config = checked(&spec, many).unwrap();
        assert_eq!((config.max, config.cap), (8, None));
    }

    #[test]
    fn standbys_of_a_single_active_consumer_may_be_asked_for() {
        let spec = json!({"maxAge": "30s", "minReplicas": 2, "maxReplicas": 8});
        let config = checked(&spec, Caps { single_active_consumer: true, partitions: None }).unwrap();
        assert_eq!((config.min, config.max), (2, 2));
    }
}
