//! Decides how many replicas the consumers of a queue need. The decision is a pure function of the observed state.
//!
//! ```text
//! Config::new(&Scaling, Caps) → Config            once for each version of the spec
//! step(&Config, State, &Sample, now) → (State, Decision)   each tick, about once a second
//! ```
//!
//! # How a controller uses this module
//!
//! 1. Call `State::resume(text)` with the text from the object's status, or with `None`. A text that cannot be parsed
//!    counts as `None`. A resumed state never lowers replicas before a whole down window has passed again.
//! 2. On each tick, take a [`Sample`] of the queue and the target. Then call [`step`] with the wall clock.
//! 3. Write the result of [`Decision::write`] to `/scale`, if there is one.
//! 4. Keep the text of [`State::encode`] in the status. Writing the text on each tick would be one write a second.
//!    [`State::worth_saving`] returns whether the state differs enough from the saved one.
//!
//! # Rules
//!
//! - A failed read, or a stale one, never lowers replicas. If a node did not answer, the depth is a lower bound: a lower
//!   bound can raise replicas and never lowers them.
//! - Replicas are never lowered below the number that may hold unacknowledged messages. A lowered maximum is the only
//!   exception.
//! - Replicas never become zero while a message is ready or unacknowledged.
//! - The wall clock may jump. A jump back, or a jump ahead by more than a minute, counts as no time at all. Only
//!   schedules follow the wall clock itself. Replicas that a schedule no longer needs are lowered like all others.
//! - Numbers may be anything. NaN, negative and huge numbers are ignored or clamped.
//!
//! `docs/autoscaling.md` explains the formulas. Durations are milliseconds, rates are messages per second.

mod arrival_rate;
mod config;
mod cron;
mod decision;
mod downstream;
pub mod keda;
mod limits;
mod message_age;
mod number;
mod objectives;
pub mod paused_by_zero;
pub mod pod_deletion_cost;
mod sample;
mod schedule;
mod service_rate;
mod start_time;
mod state;
mod step;
mod window;

pub use config::{Cap, Caps, Config};
pub use decision::{Decision, HeldBack, Inputs, Objective};
pub use sample::{QueueCounts, Reading, Sample, Target};
pub use schedule::Schedule;
pub use state::State;
pub use step::step;

#[cfg(test)]
mod properties_tests;
#[cfg(test)]
mod step_tests;
#[cfg(test)]
mod testing;
