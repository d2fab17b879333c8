//! Decides whether a new status is worth a write. Without a change, nothing is written (invariant I6). The watched time must
//! still be stored before it could be lost.

use entente_crds::service_contract::{VersionState, VersionStatus, VersionUse};
use jiff::{SignedDuration, Timestamp};

/// Maximum interval between two writes of the watched time. It is shorter than the longest interval that counts as watched,
/// with a margin for a late reconcile.
const STORE_EVERY: SignedDuration = SignedDuration::from_mins(2);
/// Minimum interval between two writes that only change counts.
const STORE_COUNTS_EVERY: SignedDuration = SignedDuration::from_mins(1);

/// Returns the new status, or the last one if the difference is not yet worth a write.
pub fn last_or_new(before: Option<&VersionStatus>, new: VersionStatus, now: Timestamp) -> VersionStatus {
    let Some(before) = before else { return new };
    let watches_time = matches!(new.state, VersionState::Deprecated | VersionState::Sunset);
    let since_stored = now.duration_since(before.watched_at.0);
    // The absolute value also covers a clock that went back.
    let due = watches_time && since_stored.abs() >= STORE_EVERY;
    if due || !is_alike(before, &new) || !is_use_alike(before.use_.as_ref(), new.use_.as_ref()) { new } else { before.clone() }
}

fn is_alike(before: &VersionStatus, new: &VersionStatus) -> bool {
    let started_anew = new.quiet.is_none() && before.quiet.is_some();
    let without = |status: &VersionStatus| VersionStatus {
        watched_at: new.watched_at.clone(),
        noticed: None,
        quiet: None,
        use_: None,
        ..status.clone()
    };
    !started_anew && without(before) == without(new)
}

fn is_use_alike(before: Option<&VersionUse>, new: Option<&VersionUse>) -> bool {
    match (before, new) {
        (None, None) => true,
        (Some(before), Some(new)) => {
            let counts = |observed: &VersionUse| {
                [Some(observed.consumers), observed.producers, Some(observed.subscriptions), Some(observed.backlog)]
            };
            let is_positive =
                |observed: &VersionUse| (counts(observed).map(|number| number.map(|number| number > 0)), observed.stale);
            let age = new.observed_at.0.duration_since(before.observed_at.0);
            is_positive(before) == is_positive(new) && (counts(before) == counts(new) || age.abs() < STORE_COUNTS_EVERY)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

    use super::super::lifecycle::{Record, State};
    use super::*;
    use crate::contract::convert;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn status(state: State, second: i64, backlog: i64) -> VersionStatus {
        let record = Record { state, noticed: SignedDuration::from_secs(second), ..Record::draft(at(0)) };
        let mut status = convert::recorded("v1", &record, None);
        status.watched_at = Time(at(second));
        let observed_at = Time(at(second));
        status.use_ = Some(VersionUse {
            consumers: 1,
            producers: None,
            subscriptions: 1,
            backlog,
            last_seen: None,
            observed_at,
            stale: false,
        });
        status
    }

    fn written(before: &VersionStatus, new: &VersionStatus) -> bool {
        last_or_new(Some(before), new.clone(), new.watched_at.0) != *before
    }

    #[test]
    fn i6_time_alone_is_no_change_of_an_active_version() {
        assert!(!written(&status(State::Active, 10, 5), &status(State::Active, 100_000, 5)));
    }

    #[test]
    fn watched_time_is_stored_before_it_is_lost() {
        let before = status(State::Deprecated, 10, 5);
        assert!(!written(&before, &status(State::Deprecated, 100, 5)));
        assert!(written(&before, &status(State::Deprecated, 130, 5)));
        assert!(STORE_EVERY * 2 < super::super::lifecycle::LONGEST_STEP);
        assert!(written(&before, &status(State::Deprecated, -130, 5)), "a clock that went back");
    }

    #[test]
    fn use_that_begins_or_ends_is_written_at_once_and_other_counts_later() {
        let before = status(State::Active, 10, 5);
        assert!(written(&before, &status(State::Active, 11, 0)));
        assert!(!written(&before, &status(State::Active, 11, 6)));
        assert!(written(&before, &status(State::Active, 71, 6)));
    }

    #[test]
    fn a_quiet_period_that_starts_anew_is_a_change() {
        let mut before = status(State::Sunset, 10, 0);
        before.quiet = Some(convert::text(SignedDuration::from_secs(5)));
        assert!(written(&before, &status(State::Sunset, 11, 0)));
    }
}
