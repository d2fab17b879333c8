//! Decides when the feature flags of a new RabbitMQ release are enabled, which is the last step of an upgrade.
//!
//! An upgrade leaves new flags off, and a later release refuses to start without them. Once they are on, the release before no longer starts.
//! So the step is announced, and can be held.

use entente_crds::broker::FeatureFlags;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::observed::ObservedPod;
use crate::conditions::{self, Status};

/// Condition: whether all stable feature flags are on. Set only while they are not.
pub const FEATURE_FLAGS_ENABLED: &str = "FeatureFlagsEnabled";
const SCHEDULED: &str = "FeatureFlagsScheduled";
const HELD: &str = "FeatureFlagsHeld";
const FAILED: &str = "FeatureFlagsFailed";
const NOTICE: SignedDuration = SignedDuration::from_hours(1);

/// What the status says of the feature flags.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// The broker did not answer. The status stays as it is (invariant I5).
    Unknown,
    /// All flags are on, or the nodes are not all up to date yet.
    NothingPending,
    Pending {
        flags: Vec<String>,
        why: Wait,
    },
}

/// Why flags are still off.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    Until(Timestamp),
    Held,
    Failed(String),
}

/// Returns since when all `size` nodes are ready with the present pod template; `None` if they are not.
pub fn settled_since(pods: &[ObservedPod], size: i32) -> Option<Timestamp> {
    let is_settled =
        i32::try_from(pods.len()) == Ok(size) && pods.iter().all(|pod| pod.ready && !pod.outdated && !pod.terminating);
    pods.iter().filter_map(|pod| pod.ready_changed_at).max().filter(|_| is_settled)
}

/// Returns what disabled flags wait for; `None` if they are to be enabled now.
///
/// The hour begins with the announcement, so that there is notice also after a time without an operator. A node that restarts begins it again.
pub fn wait(declared: FeatureFlags, settled_since: Timestamp, conditions: &[Condition], now: Timestamp) -> Option<Wait> {
    match declared {
        FeatureFlags::Hold => Some(Wait::Held),
        FeatureFlags::EnableAtOnce => None,
        FeatureFlags::EnableAfterAnHour => {
            let announcement = conditions::get(conditions, FEATURE_FLAGS_ENABLED).filter(|condition| condition.reason != HELD);
            let announced = announcement.map_or(conditions::whole_second(now), |condition| condition.last_transition_time.0);
            let due = announced.max(settled_since).checked_add(NOTICE).unwrap_or(Timestamp::MAX);
            (now < due).then_some(Wait::Until(due))
        }
    }
}

/// Sets or removes the condition.
pub fn write(conditions: &mut Vec<Condition>, state: &State, generation: Option<i64>, now: Timestamp) {
    let (flags, why) = match state {
        State::Unknown => return,
        State::NothingPending => return conditions::remove(conditions, FEATURE_FLAGS_ENABLED),
        State::Pending { flags, why } => (flags.join(", "), why),
    };
    let (reason, what) = match why {
        Wait::Until(due) => (
            SCHEDULED,
            format!(
                "will be enabled at {due}, which ends the way back to the release before; spec.featureFlags: Hold prevents that"
            ),
        ),
        Wait::Held => {
            (HELD, "are held by spec.featureFlags; enable them before the next upgrade, which may need them".to_owned())
        }
        Wait::Failed(error) => (FAILED, format!("could not be enabled, which is retried: {error}")),
    };
    // The time of the condition is that of the announcement, not that of a hold before it.
    if reason != HELD {
        conditions.retain(|condition| condition.reason != HELD);
    }
    let message = format!("RabbitMQ's new feature flags ({flags}) {what}");
    conditions::set(conditions, FEATURE_FLAGS_ENABLED, Status::False, reason, &message, generation, now);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(minute: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + 60 * minute).unwrap()
    }

    fn announced(minute: i64) -> Vec<Condition> {
        let mut conditions = Vec::new();
        write(
            &mut conditions,
            &State::Pending { flags: vec!["new".into()], why: Wait::Until(at(minute + 60)) },
            None,
            at(minute),
        );
        conditions
    }

    #[test]
    fn there_is_an_hour_of_notice() {
        let wait = |settled, conditions: &[Condition], now| wait(FeatureFlags::default(), at(settled), conditions, at(now));
        assert_eq!(wait(0, &[], 500), Some(Wait::Until(at(560))), "nobody has heard of it yet");
        assert_eq!(wait(0, &announced(1), 60), Some(Wait::Until(at(61))));
        assert_eq!(wait(0, &announced(1), 61), None);
        assert_eq!(wait(400, &announced(1), 401), Some(Wait::Until(at(460))), "an old status, as from a backup");
    }

    #[test]
    fn the_spec_holds_or_hastens_the_step() {
        assert_eq!(wait(FeatureFlags::Hold, at(0), &announced(0), at(9_999)), Some(Wait::Held));
        assert_eq!(wait(FeatureFlags::EnableAtOnce, at(0), &[], at(0)), None);
    }

    #[test]
    fn every_node_must_run_the_new_release() {
        let pod = |minute| ObservedPod {
            name: String::new(),
            ready: true,
            ready_changed_at: Some(at(minute)),
            terminating: false,
            outdated: false,
            serving: true,
            not_running_reason: None,
        };
        assert_eq!(settled_since(&[pod(1), pod(3), pod(2)], 3), Some(at(3)));
        assert_eq!(settled_since(&[pod(1), pod(3)], 3), None);
        assert_eq!(settled_since(&[pod(1), pod(3), ObservedPod { outdated: true, ..pod(0) }], 3), None);
        assert_eq!(settled_since(&[pod(1), pod(3), ObservedPod { ready: false, ..pod(0) }], 3), None);
    }

    #[test]
    fn i5_no_answer_leaves_the_announcement() {
        let mut conditions = announced(0);
        write(&mut conditions, &State::Unknown, None, at(5));
        assert_eq!(conditions, announced(0));
    }

    #[test]
    fn a_hold_that_is_dropped_by_mistake_leaves_an_hour() {
        let mut conditions = Vec::new();
        write(&mut conditions, &State::Pending { flags: Vec::new(), why: Wait::Held }, None, at(0));
        for now in [500, 501] {
            let why = wait(FeatureFlags::default(), at(0), &conditions, at(now)).unwrap();
            assert_eq!(why, Wait::Until(at(560)));
            write(&mut conditions, &State::Pending { flags: Vec::new(), why }, None, at(now));
        }
    }
}
