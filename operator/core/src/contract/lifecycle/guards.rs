//! Decides when a version may change its state.

use jiff::Timestamp;

use super::model::{Context, Desired, DesiredState, Record, State, TransitionError, Use, Wait};

/// The reason why a version keeps its state.
#[derive(Debug, PartialEq, Eq)]
pub enum Blocked {
    Refused(TransitionError),
    Waits(Wait),
}

/// Returns the next state, or `None` if the version has its desired state.
pub fn next(desired: &Desired, record: &Record, context: &Context, now: Timestamp) -> Result<Option<State>, Blocked> {
    use DesiredState as To;
    match (record.state, desired.state) {
        (State::Draft, To::Draft)
        | (State::Active, To::Active)
        | (State::Sunset, To::Deprecated)
        | (State::Retired, To::Retired) => Ok(None),
        (State::Draft, To::Active) => activate(context),
        (State::Active, To::Deprecated) => deprecate(desired, context, now),
        (State::Deprecated, To::Deprecated | To::Retired) => sunset(record, now),
        (State::Sunset, To::Retired) => retire(record, context),
        (from, to) => Err(Blocked::Refused(TransitionError::InvalidTransition { from, to })),
    }
}

fn activate(context: &Context) -> Result<Option<State>, Blocked> {
    if let Some(problem) = &context.schema_problem {
        return Err(Blocked::Refused(TransitionError::Schema(problem.clone())));
    }
    if context.others_supported >= context.rules.max_supported {
        let refusal = TransitionError::TooMany { supported: context.others_supported, max: context.rules.max_supported };
        return Err(Blocked::Refused(refusal));
    }
    Ok(Some(State::Active))
}

fn deprecate(desired: &Desired, context: &Context, now: Timestamp) -> Result<Option<State>, Blocked> {
    if desired.successor.is_none() || !context.successor_active {
        return Err(Blocked::Refused(TransitionError::Successor));
    }
    if desired.reason.as_ref().is_none_or(|reason| reason.trim().is_empty()) {
        return Err(Blocked::Refused(TransitionError::Reason));
    }
    let notice = context.rules.notice;
    let earliest = now.saturating_add(notice).unwrap_or(Timestamp::MAX);
    if desired.sunset_at.is_none_or(|date| date < earliest) {
        return Err(Blocked::Refused(TransitionError::TooSoon { earliest, notice }));
    }
    Ok(Some(State::Deprecated))
}

/// Moves to Sunset when two conditions are met: the date has passed, which covers a clock that was behind, and the watched time
/// is at least the notice, which covers a clock that is ahead.
fn sunset(record: &Record, now: Timestamp) -> Result<Option<State>, Blocked> {
    let until = record.sunset_at.unwrap_or(Timestamp::MAX);
    if now < until || record.noticed < record.notice {
        return Err(Blocked::Waits(Wait::Notice { until, watched: record.noticed, notice: record.notice }));
    }
    Ok(Some(State::Sunset))
}

fn retire(record: &Record, context: &Context) -> Result<Option<State>, Blocked> {
    let overridden = context.override_.as_ref().is_some_and(|by| !by.by.trim().is_empty() && !by.reason.trim().is_empty());
    if !overridden {
        is_quiet(record, context).map_err(Blocked::Waits)?;
    }
    Ok(Some(State::Retired))
}

/// Checks that nobody has used the version for the quiet period.
pub fn is_quiet(record: &Record, context: &Context) -> Result<(), Wait> {
    match context.use_ {
        Use::Unknown => Err(Wait::UseUnknown),
        Use::Observed { dependents, backlog } => Err(Wait::InUse { dependents, backlog }),
        Use::None if record.quiet < context.rules.quiet => Err(Wait::Quiet { quiet: record.quiet, period: context.rules.quiet }),
        Use::None => Ok(()),
    }
}
