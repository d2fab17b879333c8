//! The input and output of the state machine.

use jiff::{SignedDuration, Timestamp};

/// The states of a version, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum State {
    /// The version may change, and nobody may rely on it.
    Draft,
    /// The version is offered, and its schemas are fixed.
    Active,
    /// The version is still offered, and dependents are warned.
    Deprecated,
    /// The notice is over. New dependents are refused, existing ones continue.
    Sunset,
    /// The version is closed for ever.
    Retired,
}

/// The state that the owner desires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum DesiredState {
    Draft,
    Active,
    /// The version ends on a date.
    Deprecated,
    Retired,
}

/// The desired state of a version in the spec.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Desired {
    pub state: DesiredState,
    pub sunset_at: Option<Timestamp>,
    /// The version that replaces this one.
    pub successor: Option<String>,
    pub reason: Option<String>,
}

/// The record of a version in the status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    pub state: State,
    /// The time of the last change of state, by the clock at that time.
    pub since: Timestamp,
    pub activated_at: Option<Timestamp>,
    pub deprecated_at: Option<Timestamp>,
    /// The earliest end of the notice. It is never moved to an earlier time.
    pub sunset_at: Option<Timestamp>,
    /// The length of the notice. It never gets shorter.
    pub notice: SignedDuration,
    /// The part of the notice that was watched.
    pub noticed: SignedDuration,
    /// The watched time without use, in Sunset.
    pub quiet: SignedDuration,
    /// The time of the last step.
    pub watched_at: Timestamp,
    /// Whether the version may be retired now. The admission webhook reads this field.
    pub retirable: bool,
    pub retired_at: Option<Timestamp>,
}

impl Record {
    /// Returns the record of a new version.
    pub fn draft(now: Timestamp) -> Self {
        Self {
            state: State::Draft,
            since: now,
            activated_at: None,
            deprecated_at: None,
            sunset_at: None,
            notice: SignedDuration::ZERO,
            noticed: SignedDuration::ZERO,
            quiet: SignedDuration::ZERO,
            watched_at: now,
            retirable: false,
            retired_at: None,
        }
    }
}

/// The rules in a contract's `lifecycle`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rules {
    /// Maximum number of versions that are neither Draft nor Retired.
    pub max_supported: usize,
    pub notice: SignedDuration,
    /// Minimum time without use before retirement.
    pub quiet: SignedDuration,
}

/// The observed use of a version at the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    /// The use could not be read completely. Unknown use never counts as no use.
    Unknown,
    /// There are no consumers, no producers, no durable subscriptions and no waiting messages.
    None,
    /// The version is in use.
    Observed {
        /// Number of consumers, producers and durable subscriptions.
        dependents: u64,
        /// Number of waiting messages.
        backlog: u64,
    },
}

/// Permission to retire a version that is in use, with a responsible person. It does not shorten the notice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Override {
    pub by: String,
    pub reason: String,
}

/// Everything outside a version that decides about its next state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Context {
    pub rules: Rules,
    /// The reason why the schemas prevent the activation: an invalid schema, or an incompatible change.
    pub schema_problem: Option<String>,
    /// Number of other versions that are neither Draft nor Retired.
    pub others_supported: usize,
    /// Whether the successor in the spec is another version, and Active.
    pub successor_active: bool,
    pub use_: Use,
    pub override_: Option<Override>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The version has its desired state.
    Unchanged,
    /// The version moved by one state.
    Moved { from: State, to: State },
    /// The version will move by itself, or when its use ends.
    Waits(Wait),
    /// The version will not move until the spec is changed.
    Refused(TransitionError),
}

/// The reason why a version has to wait.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Wait {
    #[error("notice until {until} at the earliest; {watched:#} of {notice:#} watched")]
    Notice { until: Timestamp, watched: SignedDuration, notice: SignedDuration },
    #[error("in use: {dependents} links, {backlog} messages wait; move the dependents to the successor")]
    InUse { dependents: u64, backlog: u64 },
    #[error("use could not be observed; it is not taken for none")]
    UseUnknown,
    #[error("quiet for {quiet:#} of {period:#}")]
    Quiet { quiet: SignedDuration, period: SignedDuration },
}

/// The reason why a version cannot reach its desired state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TransitionError {
    /// The desired state is not the next one in the order of states.
    #[error("{from:?} does not become {to:?}: the way is Draft, Active, Deprecated, Retired, one after the other and never back")]
    InvalidTransition { from: State, to: DesiredState },
    #[error("not activated: {0}")]
    Schema(String),
    #[error(
        "not activated: {supported} versions are supported already, the most are {max}; retire one, or raise lifecycle.maxSupportedVersions"
    )]
    TooMany { supported: usize, max: usize },
    /// Dependents need a version to move to.
    #[error("not deprecated: it needs a successor that is Active")]
    Successor,
    /// Dependents must learn the reason.
    #[error("not deprecated: it needs a reason")]
    Reason,
    /// Dependents need time to move.
    #[error("not deprecated: sunsetAt must be {earliest} or later, the notice being {notice:#}")]
    TooSoon { earliest: Timestamp, notice: SignedDuration },
}
