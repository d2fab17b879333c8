//! One step of the autoscaler: updates the state with a sample, then decides.

use std::cmp::Reverse;

use jiff::Timestamp;

use super::config::Config;
use super::decision::{Decision, HeldBack, Inputs, Objective};
use super::limits::{DEAD_BAND, MAX_STEP, OWN_ZERO, STEADY};
use super::message_age::Change;
use super::objectives::{Need, Situation};
use super::sample::{QueueCounts, Reading, Sample, Target};
use super::schedule::Schedule;
use super::state::{Last, State};
use super::{downstream, number, objectives, service_rate};

/// Limits on the rate of change apply to a minute.
const MINUTE: i64 = 60_000;

/// Decides how many replicas the target should have.
///
/// This function is total: there is no error. `now` is the wall clock, which may jump.
pub fn step(config: &Config, mut state: State, sample: &Sample, now: Timestamp) -> (State, Decision) {
    let Sample { reading, target } = sample;
    let spec = target.spec_replicas;
    let passed =
        advance_time(&mut state, now.as_millisecond(), matches!(reading, Reading::Observed(counts) if !counts.is_lower_bound));
    observe_target(config, &mut state, target);
    let before = state.clone();
    let counts = match reading {
        Reading::Observed(counts) => {
            if !counts.is_lower_bound {
                observe_queue(config, &mut state, counts, target, now.as_millisecond(), passed);
            }
            Some(counts)
        }
        Reading::Failed | Reading::Stale => None,
    };
    let schedule = config.active_schedule(now);
    let floor = floor(config, &mut state, schedule, spec);
    let mut inputs = Inputs { spec_replicas: spec, ready_replicas: target.ready_replicas, ..Inputs::default() };
    let hands_off = if target.other_scaler {
        Some(HeldBack::ConflictingScaler)
    } else if state.paused {
        Some(HeldBack::Paused)
    } else {
        None
    };
    let choice = match (hands_off, counts) {
        (Some(reason), _) => Choice { desired: spec, requested: spec, need: Need::default(), held_back: Some(reason) },
        (None, None) => {
            let desired = spec.clamp(floor.now, config.max);
            Choice { desired, requested: desired, need: Need::default(), held_back: Some(HeldBack::Stale) }
        }
        (None, Some(counts)) => {
            let ledger =
                if counts.is_lower_bound { state.ledger.at_least(state.time, backlog(counts)) } else { state.ledger.clone() };
            // The service rate and the evaluated steps up come from the state before this sample. What this sample teaches
            // counts from the next step on. Otherwise a higher backlog, which teaches, could request fewer replicas than
            // a lower one.
            let situation = Situation {
                time: state.time,
                arrivals: state.arrivals.rate(&before.arrivals),
                service: before.service.rate(config.service_rate),
                start: before.service.start.seconds(),
                ledger: &ledger,
                ready: counts.ready,
                backlog: backlog(counts),
                in_work: counts.unacknowledged.min(u64::from(ready(target))),
                ready_replicas: ready(target),
                useful: before.downstream.limit(spec),
                steady: state.watched - state.steady >= STEADY,
                spec_replicas: spec,
            };
            fill_inputs(&mut inputs, counts, &situation);
            choose(config, &mut state, &situation, counts, target, floor)
        }
    };
    record_decision(config, &mut state, target, choice.desired, hands_off.is_none());
    let Choice { desired, requested, need, held_back } = choice;
    let mut decision = Decision {
        desired,
        requested,
        schedule: schedule.map(|schedule| schedule.name.clone()),
        objective: need.objective,
        held_back,
        inputs,
        sentence: String::new(),
    };
    decision.sentence = decision.explain();
    (state, decision)
}

struct Choice {
    desired: u32,
    requested: u32,
    need: Need,
    held_back: Option<HeldBack>,
}

/// The lowest number of replicas.
#[derive(Clone, Copy)]
struct Floor {
    /// The current minimum: `minReplicas`, or the part of the schedule's minimum that the rate limit allows so far.
    now: u32,
    /// The minimum of the schedule that is on; 0 without one.
    scheduled: u32,
}

/// Returns the current minimum. A schedule raises replicas no faster than the limit per minute allows: unlike
/// `minReplicas`, a schedule starts without a person.
fn floor(config: &Config, state: &mut State, schedule: Option<&Schedule>, spec: u32) -> Floor {
    let scheduled = schedule.map_or(0, |schedule| schedule.replicas);
    // The queue does not count as idle while a schedule is on, nor in the step in which the schedule ends. Otherwise a
    // clock that jumps over the end would set the target to zero at once.
    let was_on = std::mem::replace(&mut state.scheduled, schedule.is_some());
    if was_on || state.scheduled {
        state.idle = None;
    }
    Floor { now: scheduled.min(config.max).min(max_by_rate(config, state, spec)).max(config.min), scheduled }
}

fn backlog(counts: &QueueCounts) -> u64 {
    counts.ready.saturating_add(counts.unacknowledged)
}

/// Returns the working replicas. The surge pods of a rollout are no lasting capacity.
fn ready(target: &Target) -> u32 {
    target.ready_replicas.min(target.spec_replicas)
}

/// Advances the clocks of the state and returns the milliseconds that have passed.
fn advance_time(state: &mut State, wall: i64, watched: bool) -> i64 {
    let passed = state.stepped.map_or(0, |last| wall.saturating_sub(last));
    let passed = if (0..=MAX_STEP).contains(&passed) { passed } else { 0 };
    state.stepped = Some(wall);
    state.time = state.time.saturating_add(passed);
    if watched {
        state.watched = state.watched.saturating_add(passed);
    }
    passed
}

/// Detects changes that others made to the target.
fn observe_target(config: &Config, state: &mut State, target: &Target) {
    let spec = target.spec_replicas;
    if spec > 0 || target.zero_is_declared {
        state.paused = false;
    } else if state.spec.is_some_and(|last| last > 0)
        && state.decided.is_some_and(|decided| decided > 0)
        && state.zeroed.is_none_or(|at| state.time - at > OWN_ZERO)
    {
        state.paused = true;
    }
    let by_others = state.spec.is_some_and(|last| last != spec) && state.decided != Some(spec);
    if state.resumed || state.spec.is_none() || by_others {
        // Another client set this number for an unknown reason. The number counts as a need for a whole window.
        state.needs.push(state.watched, u64::from(spec) * 1000, config.down_window);
    }
    state.resumed = false;
    state.most.push(state.watched, spec, MINUTE);
    state.fewest.push(state.watched, Reverse(spec), MINUTE);
}

/// Learns from a complete read of the queue.
fn observe_queue(config: &Config, state: &mut State, counts: &QueueCounts, target: &Target, wall: i64, passed: i64) {
    let ready_replicas = ready(target);
    let spec = target.spec_replicas;
    let raised = state.spec.map_or(0, |last| spec.saturating_sub(last));
    state.service.start.learn(raised, spec - ready_replicas, number::seconds(passed));
    let last = state.last.take();
    if last.as_ref().is_none_or(|last| last.ready_replicas != ready_replicas) || state.spec != Some(spec) {
        state.steady = state.watched;
    }
    let total = backlog(counts);
    let delta = |now: Option<u64>, then: Option<u64>| match (now, then) {
        // A counter that fell was reset, so nothing is known about the interval.
        (Some(now), Some(then)) => now.checked_sub(then),
        _ => None,
    };
    let acknowledged = last.as_ref().and_then(|last| delta(counts.acknowledged_total, last.acknowledged));
    let published = last.as_ref().and_then(|last| delta(counts.published_total, last.published));
    let known = last.is_some() && counts.published_total.is_some();
    let was_reset = (known && published.is_none()) || (counts.acknowledged_total.is_some() && acknowledged.is_none());
    // Without a counter, the arrivals are the growth of the depth plus the acknowledged messages.
    let arrived = last.as_ref().and_then(|last| match published {
        Some(count) => Some(count),
        None if was_reset => None,
        None => Some(total.saturating_add(acknowledged.unwrap_or(0)).saturating_sub(last.backlog())),
    });
    state.ledger.update(Change {
        since: last.as_ref().map_or(state.time, |last| last.time),
        now: state.time,
        published: arrived,
        acknowledged,
        backlog: total,
        width: (config.time_objective().unwrap_or(60_000) / 16).max(1000),
    });
    let interval = last.as_ref().map(|last| wall.saturating_sub(last.wall)).filter(|t| (1..=MAX_STEP).contains(t));
    if let (Some(interval), Some(last)) = (interval, &last) {
        let seconds = number::seconds(interval);
        if let Some(arrived) = arrived {
            state.arrivals = state.arrivals.push(number::of_count(arrived), seconds);
        }
        if let Some(acknowledged) = acknowledged {
            let acknowledged = number::of_count(acknowledged);
            // However short the interval is, the broker's counts may be a second apart.
            state.service.notice_recovery(acknowledged, f64::from(spec.max(1)) * seconds.max(1.0));
            let waiting = last.ready > 0 && counts.ready > 0;
            // The backlog that shows the first rate may last only seconds, if `messagesPerReplica` raises the replicas. So it also
            // counts while they are known to be at work: they remain of more, or have each settled several messages.
            let are_at_work = state.most.get() > Some(spec) || acknowledged >= 4.0 * f64::from(ready_replicas);
            let is_first = state.service.rate(config.service_rate).is_none() && last.ready_replicas == ready_replicas;
            let steady = state.watched - state.steady >= STEADY || (is_first && are_at_work);
            if ready_replicas > 0 && steady && !state.downstream.is_suspect(ready_replicas) {
                // Only the start of the interval decides whether replicas were saturated. By chance, a slow interval is
                // more likely to end with a queue. Judging by the end would learn a rate that is too low.
                let rate = state.service.rate(config.service_rate);
                let sure = rate.map(|rate| f64::from(ready_replicas) * (1.0 + 2.0 * rate * seconds));
                let saturated =
                    sure.map_or(waiting || waits_in_prefetch(config, state, last), |sure| number::of_count(last.ready) >= sure);
                let interval = service_rate::Interval { seconds, acknowledged, ready: f64::from(ready_replicas), saturated };
                state.service.learn(interval, config.service_rate);
            }
            state.downstream.observe(downstream::Interval {
                now: state.watched,
                seconds,
                acknowledged,
                waiting,
                ready: ready_replicas,
                spec,
            });
        }
    }
    let quiet = total == 0 && arrived.is_none_or(|count| count == 0);
    state.idle = if quiet { state.idle.or(Some(state.watched)) } else { None };
    state.last = Some(Last::of(counts, wall, state.time, ready_replicas));
}

/// Returns whether messages wait inside the consumers. With a large prefetch, none is ready however late they are.
fn waits_in_prefetch(config: &Config, state: &State, last: &Last) -> bool {
    let is_late = |within: i64| state.ledger.oldest_age(state.time) > within / 4;
    last.backlog() >= 4 * u64::from(last.ready_replicas) && config.time_objective().is_some_and(is_late)
}

fn fill_inputs(inputs: &mut Inputs, counts: &QueueCounts, situation: &Situation) {
    inputs.ready = counts.ready;
    inputs.unacknowledged = counts.unacknowledged;
    inputs.arrival_rate = situation.arrivals;
    inputs.service_rate = situation.service;
    inputs.oldest_age = situation.ledger.oldest_age(situation.time);
    inputs.time_to_drain = situation.service.and_then(|service| {
        let spare = service * f64::from(situation.ready_replicas) - situation.arrivals;
        let seconds = number::of_count(situation.backlog) / spare;
        // More than a month counts as never.
        (spare > 0.0 && seconds < 2_592_000.0).then(|| i64::try_from(number::whole(seconds * 1000.0)).unwrap_or(i64::MAX))
    });
}

fn choose(
    config: &Config,
    state: &mut State,
    situation: &Situation,
    counts: &QueueCounts,
    target: &Target,
    floor: Floor,
) -> Choice {
    let spec = target.spec_replicas;
    let mut need = objectives::of(config, situation);
    let mut requested = number::replicas(need.replicas);
    let lasting = need.replicas.max(objectives::keep_up(config, situation)).max(f64::from(floor.scheduled.min(config.max)));
    let lasting =
        if counts.acknowledged_total.is_some() { lasting.max(objectives::until_measured(config, situation)) } else { lasting };
    state.needs.push(state.watched, number::whole((lasting * 1000.0).ceil()), config.down_window);
    let idle = situation.backlog == 0 && state.idle.is_some_and(|since| state.watched - since >= config.idle_after);
    let (desired, held_back) = if idle && floor.now == 0 && !counts.is_lower_bound {
        (0, None)
    } else if requested > spec {
        scale_up(config, state, situation, need, requested, target)
    } else {
        scale_down(config, state, counts, target, floor)
    };
    let by_schedule = floor.scheduled > requested.max(config.min);
    if by_schedule {
        (requested, need.objective) = (floor.scheduled, Some(Objective::Schedule));
    }
    let clamped = desired.clamp(floor.now, config.max);
    let held_back = if clamped < desired || (requested > config.max && held_back.is_none()) {
        Some(config.reason_for_max())
    } else if by_schedule && clamped < requested {
        Some(HeldBack::RateLimited)
    } else if clamped > desired {
        (!by_schedule).then_some(HeldBack::Minimum)
    } else {
        held_back
    };
    // While there is a message, there is at least one replica, whatever else was decided.
    let desired = if situation.backlog > 0 { clamped.max(1) } else { clamped };
    Choice { desired, requested, need, held_back }
}

fn scale_up(
    config: &Config,
    state: &State,
    situation: &Situation,
    need: Need,
    requested: u32,
    target: &Target,
) -> (u32, Option<HeldBack>) {
    let spec = target.spec_replicas;
    if spec > 0 && need.replicas <= f64::from(spec) * (1.0 + DEAD_BAND) {
        return (spec, Some(HeldBack::DeadBand));
    }
    if target.quota_exceeded || target.unschedulable > 0 {
        return (spec, Some(HeldBack::CapacityLimited));
    }
    if situation.useful <= spec {
        return (spec, Some(HeldBack::DownstreamSaturated));
    }
    let requested = requested.min(config.max).min(situation.useful);
    let limit = max_by_rate(config, state, spec);
    (requested.min(limit), (requested > limit).then_some(HeldBack::RateLimited))
}

/// Returns the highest number of replicas that `behavior.scaleUpReplicasPerMinute` allows now.
fn max_by_rate(config: &Config, state: &State, spec: u32) -> u32 {
    match (config.up_per_minute, state.fewest.get()) {
        (Some(max_added), Some(Reverse(fewest))) => fewest.saturating_add(max_added).max(spec),
        _ => u32::MAX,
    }
}

fn scale_down(config: &Config, state: &State, counts: &QueueCounts, target: &Target, floor: Floor) -> (u32, Option<HeldBack>) {
    let spec = target.spec_replicas;
    if counts.is_lower_bound {
        return (spec, Some(HeldBack::NodesMissing));
    }
    let lasting = number::replicas(number::of_count(state.needs.get().unwrap_or(0)) / 1000.0);
    // Only an idle queue gets zero replicas.
    let (goal, mut held) = match lasting.max(floor.now) {
        0 if spec > 0 => (1, Some(HeldBack::NotIdle)),
        goal => (goal, None),
    };
    if goal >= spec {
        return (spec, held.or((spec > floor.now && spec > 0).then_some(HeldBack::DownWindow)));
    }
    if f64::from(spec - goal) < f64::from(spec) * DEAD_BAND {
        return (spec, Some(HeldBack::DeadBand));
    }
    let highest = state.most.get().unwrap_or(spec);
    let share = u64::from(highest) * u64::from(config.down_percent_per_minute) / 100;
    let slowest = highest.saturating_sub(u32::try_from(share).unwrap_or(u32::MAX).max(1)).min(spec);
    let busy_replicas = counts.busy_replicas.map_or(counts.unacknowledged, u64::from).min(u64::from(ready(target)));
    let busy_replicas = u32::try_from(busy_replicas).unwrap_or(u32::MAX);
    let mut desired = goal;
    for (limit, reason) in [(slowest, HeldBack::RateLimited), (busy_replicas, HeldBack::Unacknowledged)] {
        if limit > desired {
            (desired, held) = (limit, Some(reason));
        }
    }
    (desired, held)
}

fn record_decision(config: &Config, state: &mut State, target: &Target, desired: u32, acts: bool) {
    let spec = target.spec_replicas;
    state.spec = Some(spec);
    state.decided = Some(desired);
    if desired == 0 && acts {
        state.zeroed = Some(state.time);
    }
    if acts && desired > spec {
        state.downstream.raised(ready(target));
    }
    if acts && desired != spec {
        // The decision counts for the rate limits at once, even if the target shows the change only later.
        state.most.push(state.watched, desired, MINUTE);
        state.fewest.push(state.watched, Reverse(desired), MINUTE);
    }
    debug_assert!(config.min <= config.max);
}
