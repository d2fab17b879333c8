//! Calculates how many replicas each objective requests, as a fractional number.

use super::config::Config;
use super::decision::Objective;
use super::message_age::Ledger;
use super::number::of_count;

/// The share of an objective's time that is planned with. The rest is a reserve for the unforeseen.
const PLANNED: f64 = 0.5;
/// Messages that the spare replicas serve within the planned time. If nearly all replicas are busy, a message waits
/// longer than the planned time with a probability of about exp(-SPARE), whatever the number of replicas.
const SPARE: f64 = 6.0;
/// The shortest remaining time to plan for, as a share of the planned time. Nearer deadlines, and missed ones, would
/// request replicas without limit.
const NEAREST: f64 = 0.5;
/// The share of the replicas that stays for another window while their service rate is unknown.
const KEPT_UNTIL_MEASURED: f64 = 0.85;

/// The observed values that the objectives use.
#[derive(Clone, Copy, Debug)]
pub struct Situation<'a> {
    /// The current time, on the clock of the ledger.
    pub time: i64,
    /// Messages that arrive per second.
    pub arrivals: f64,
    /// Messages that one replica serves per second, if known.
    pub service: Option<f64>,
    /// Seconds that a new replica takes to start.
    pub start: f64,
    /// The backlog by arrival.
    pub ledger: &'a Ledger,
    /// Messages ready.
    pub ready: u64,
    /// Messages ready or unacknowledged.
    pub backlog: u64,
    /// Messages that consumers are working on.
    pub in_work: u64,
    pub ready_replicas: u32,
    /// The highest number of replicas that may still bring more throughput.
    pub useful: u32,
    /// Whether the number of replicas has been constant for a while.
    pub steady: bool,
    /// `spec.replicas` of the target.
    pub spec_replicas: u32,
}

/// The highest need, and its objective.
#[derive(Clone, Copy, Debug, Default)]
pub struct Need {
    pub replicas: f64,
    pub objective: Option<Objective>,
}

impl Need {
    fn raise(&mut self, replicas: f64, objective: Objective) {
        if replicas > self.replicas {
            *self = Self { replicas, objective: Some(objective) };
        }
    }
}

/// Returns the current need.
pub fn of(config: &Config, situation: &Situation) -> Need {
    let mut need = Need::default();
    if situation.backlog > 0 {
        need.raise(1e-3, Objective::Waiting);
    }
    if let Some(count) = config.messages_per_replica {
        need.raise(of_count(situation.backlog) / count, Objective::MessagesPerReplica);
    }
    let to_keep_up = keep_up(config, situation);
    if let Some(within) = config.drain_within {
        let drain = to_drain(situation, within);
        need.raise(to_keep_up + drain, Objective::DrainWithin);
    }
    if let Some(within) = config.max_age {
        need.raise(to_drain(situation, within), Objective::MaxAge);
        need.raise(to_keep_up, Objective::ArrivalRate);
    }
    need
}

/// Returns the replicas that serve all arriving messages, plus a few spare ones. With fewer, a drained backlog would grow
/// again.
pub fn keep_up(config: &Config, situation: &Situation) -> f64 {
    let Some(service) = situation.service else { return 0.0 };
    let busy = situation.arrivals / service;
    let within = config.time_objective().map(super::number::seconds);
    // One replica serves its `messagesPerReplica` within this time.
    let within = within.or(config.messages_per_replica.map(|count| count / service)).unwrap_or(0.0);
    // If one message takes about as long as the objective allows, the square root covers the random variation.
    busy + (SPARE / (service * within * PLANNED)).min(busy.sqrt())
}

/// Returns the replicas to keep while messages flow and their service rate is unknown. The rate shows only when there are too
/// few replicas, so they are lowered in small steps, and the first backlog is a small one.
pub fn until_measured(config: &Config, situation: &Situation) -> f64 {
    let needs_rate = config.time_objective().is_some();
    let is_waiting = needs_rate && situation.service.is_none() && situation.arrivals > 0.0;
    if is_waiting { (f64::from(situation.spec_replicas) * KEPT_UNTIL_MEASURED).floor() } else { 0.0 }
}

/// Returns the replicas that serve each message of the backlog before the message is `within` milliseconds old.
///
/// The queue delivers the oldest messages first, so later messages do not delay them. Each bucket of the backlog, with
/// all buckets before it, must be served within its remaining time. The bucket that needs the most replicas decides.
fn to_drain(situation: &Situation, within: i64) -> f64 {
    let current = f64::from(situation.spec_replicas);
    let Some(service) = situation.service else { return probe(situation, within) };
    let planned = scaled(within, PLANNED);
    let nearest = super::number::seconds(planned) * NEAREST;
    let mut with_current: f64 = 0.0;
    let mut with_new: f64 = 0.0;
    for (messages, left) in situation.ledger.due(situation.time, planned, situation.in_work) {
        with_current = with_current.max(messages / (service * left.max(nearest)));
        // Until the new replicas have started, only the ready ones work.
        let alone = f64::from(situation.ready_replicas) * service * situation.start.min(left.max(nearest));
        with_new = with_new.max((messages - alone) / (service * (left - situation.start).max(nearest)));
    }
    // Prefetched messages do not move to a new replica. But the new replica takes its share of the arriving messages. So
    // the other replicas can work off the messages that they hold.
    if with_current > current { with_current.max(with_new) } else { with_current }
}

/// Doubles the replicas while the service rate is unknown, once messages have waited for half of the allowed time.
fn probe(situation: &Situation, within: i64) -> f64 {
    let all_ready = situation.ready_replicas >= situation.spec_replicas && situation.ready_replicas > 0;
    let all_ready = all_ready && situation.steady;
    let late = situation.ledger.oldest_age(situation.time) > within / 2;
    if all_ready && late && situation.ready > 0 { 2.0 * f64::from(situation.spec_replicas) } else { 0.0 }
}

#[allow(clippy::cast_possible_truncation, clippy::cast_precision_loss)] // at most a week
fn scaled(millis: i64, share: f64) -> i64 {
    (millis as f64 * share) as i64
}
