//! The life of a contract's version: Draft, Active, Deprecated, Sunset, Retired. A version never goes back.
//!
//! [`step`] is a pure function. It takes the desired state, the record from the status, the context and the time. It returns
//! the new record and the outcome. Each call moves the version by at most one state, and is repeated in every reconcile.
//!
//! Expected flow:
//!
//! 1. The owner activates a draft.
//! 2. The owner deprecates the version with a successor, a reason and a date.
//! 3. On that date the version enters Sunset, and new dependents are refused.
//! 4. When nobody has used the version for the quiet period, the owner may retire it.
//!
//! Guarantees, whatever the clock does and however often the operator was down:
//!
//! - The notice is never shortened. From Deprecated to Sunset, the date must have passed, and the watched time must reach the
//!   notice. A step of the clock that goes back, or is too long for a normal wait ([`LONGEST_STEP`]), does not count as
//!   watched. So a clock jump shortens nothing, and an outage of the operator makes the notice longer. A shorter notice or an
//!   earlier date in the spec has no effect on a version that is already deprecated.
//! - Retirement is never early. The quiet period is counted in the same way, from the last use. Unknown use does not count as
//!   quiet.
//! - A lost record (a restored backup, a deleted status) restarts the notice.
//!
//! Caveat: a clock jump shorter than [`LONGEST_STEP`] looks like a normal wait. So does a restored older record, if the clock
//! is only that far ahead of it.

mod guards;
mod model;
#[cfg(test)]
mod tests;

pub use model::{Context, Desired, DesiredState, Outcome, Override, Record, Rules, State, TransitionError, Use, Wait};

use jiff::{SignedDuration, Timestamp};

/// Times are stored in whole seconds. A period begins with the next whole second and ends after a full one, so that rounding
/// never shortens it.
pub(in crate::contract) const ROUNDING: SignedDuration = SignedDuration::from_secs(1);
/// Tolerance for a date that is too early. A date that was valid when the user set it may be too early when the operator reads
/// it, because of the delay, or because the operator's clock is ahead. Within the tolerance, the operator postpones the date
/// instead of refusing it.
pub(in crate::contract) const GRACE: SignedDuration = SignedDuration::from_mins(5);
/// Maximum time between two steps that counts as watched.
pub const LONGEST_STEP: SignedDuration = SignedDuration::from_mins(5);

/// Moves a version by at most one state. Returns the new record and the outcome.
pub fn step(desired: &Desired, recorded: Option<&Record>, context: &Context, now: Timestamp) -> (Record, Outcome) {
    let Some(recorded) = recorded else { return first_record(desired, context, now) };
    let record = count_time(recorded, desired, context, now);
    let (state, outcome) = match guards::next(desired, &record, context, now) {
        Ok(Some(state)) => (state, Outcome::Moved { from: record.state, to: state }),
        Ok(None) => (record.state, Outcome::Unchanged),
        Err(guards::Blocked::Refused(refusal)) => (record.state, Outcome::Refused(refusal)),
        Err(guards::Blocked::Waits(wait)) => (record.state, Outcome::Waits(wait)),
    };
    (if state == record.state { record } else { enter(record, state, desired, context, now) }, outcome)
}

/// Creates the first record. If the spec desires a state beyond Active, the version had an earlier record that was lost.
fn first_record(desired: &Desired, context: &Context, now: Timestamp) -> (Record, Outcome) {
    let draft = Record::draft(now);
    let state = match desired.state {
        DesiredState::Draft | DesiredState::Active => return (draft, Outcome::Unchanged),
        DesiredState::Deprecated => State::Active,
        // Not Active: from there the version would first need the desired state Deprecated, and the spec does not go back to
        // it.
        DesiredState::Retired => State::Deprecated,
    };
    (enter(draft, state, desired, context, now), Outcome::Moved { from: State::Draft, to: state })
}

/// Returns the record with the time since the last step, if that time was watched.
fn count_time(recorded: &Record, desired: &Desired, context: &Context, now: Timestamp) -> Record {
    let mut record = recorded.clone();
    let passed = now.duration_since(recorded.watched_at);
    let counts = passed.is_positive() && passed <= LONGEST_STEP;
    record.watched_at = now;
    if counts && record.state == State::Deprecated {
        record.noticed = record.noticed.saturating_add(passed);
    }
    match context.use_ {
        Use::Observed { .. } => record.quiet = SignedDuration::ZERO,
        Use::None if counts && record.state == State::Sunset => record.quiet = record.quiet.saturating_add(passed),
        Use::None | Use::Unknown => {}
    }
    if record.state == State::Deprecated {
        record.notice = record.notice.max(context.rules.notice);
        record.sunset_at = record.sunset_at.max(desired.sunset_at);
    }
    record.retirable = record.state == State::Sunset && guards::is_quiet(&record, context).is_ok();
    record
}

fn enter(mut record: Record, state: State, desired: &Desired, context: &Context, now: Timestamp) -> Record {
    record.state = state;
    record.since = now;
    record.retirable = false;
    match state {
        State::Draft => {}
        State::Active => record.activated_at = record.activated_at.or(Some(now)),
        State::Deprecated => {
            record.deprecated_at = record.deprecated_at.or(Some(now));
            record.notice = record.notice.max(context.rules.notice);
            record.noticed = SignedDuration::ZERO;
            let earliest = now.saturating_add(record.notice).ok();
            record.sunset_at = record.sunset_at.max(desired.sunset_at).max(earliest);
        }
        State::Sunset => record.quiet = SignedDuration::ZERO,
        State::Retired => record.retired_at = Some(now),
    }
    record
}
