//! Moves dead letters back to the queues from which they came.
//!
//! A run receives each dead letter unsettled and sends a copy. The run accepts the dead letter only after the broker has
//! accepted the copy, so no message is lost, even if the run is killed. Messages in flight at that time are both in the target
//! and in the dead-letter queue, and the next run sends them again. Both copies have the same message-id, so receivers can
//! recognise duplicates. Delivery is at least once, not exactly once.
//!
//! Some messages stay in the dead-letter queue: those that do not match the filter, that cannot be decoded, or whose original
//! queue is unknown. A run holds these messages unsettled until its end and then releases them in order. If the run released
//! them earlier, the broker would deliver them again and again. Until then, other consumers of the dead-letter queue do not
//! receive these messages. A broker with a limit on how long a message may stay unsettled (`consumerTimeout`) takes them back.
//!
//! Messages can be dead-lettered again as fast as a run sends them. The run still ends, because each copy has an annotation with
//! the id of its run, and a run does not send the same message twice. Without a `limit`, a run does not end while new dead
//! letters keep arriving.
//!
//! A copy has the same values of the same types as the original, but fe2o3-amqp may encode them differently. There are three
//! exceptions:
//! - A message without a body gets the body null.
//! - An array in the message annotations becomes a binary (see the module `nesting`).
//! - A message that fe2o3-amqp cannot decode is not copied, but stays.
//!
//! ```no_run
//! use entente_amqp::ConnectOptions;
//! use entente_amqp::redrive::{Failed, Redrive, redrive};
//!
//! # async fn example() -> Result<(), Failed> {
//! let options = ConnectOptions::new("localhost", 5672, "guest", "guest");
//! let plan = Redrive { limit: Some(1000), ..Redrive::new("orders.dead") };
//! let report = redrive(&options, &plan, |progress| println!("{progress}")).await?;
//! println!("{report}");
//! # Ok(())
//! # }
//! ```

mod limits;
mod rate_limit;
mod report;
mod run;

use std::time::Duration;

use entente_filter::Expression;

pub use report::{End, Failed, Progress, Report};
pub use run::{redrive, redrive_until};

/// The target of a redrive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// The queue where each message was dead-lettered, according to the broker's message annotation. Without the annotation,
    /// messages in `<queue>.dead` go to `<queue>`.
    ///
    /// Messages are sent directly to the queue, not through an exchange: the taps of the queue received their copies the first
    /// time.
    Source,
    /// One address for all messages (see [`address`](crate::address)).
    Address(String),
}

/// The plan of a run: which messages to move, where to, and within which limits.
#[derive(Debug, Clone)]
pub struct Redrive {
    /// Name of the dead-letter queue.
    pub from: String,
    /// The target of the messages.
    pub to: Target,
    /// Maximum number of messages per second.
    pub rate: Option<f64>,
    /// Maximum number of messages to move.
    pub limit: Option<u64>,
    /// Moves only messages for which this filter is true.
    pub filter: Option<Expression>,
    /// Whether the user may send messages with the user-id of another user (RabbitMQ's tag `impersonator`). If not, such messages
    /// stay: the broker would refuse them and end the session.
    pub impersonates: bool,
    /// The run ends when no message has arrived for this long.
    pub idle: Duration,
    /// Maximum number of messages that stay. The run ends when that number is reached.
    pub max_held: u32,
}

impl Redrive {
    /// Creates a plan that moves all messages of the queue `from` to [`Target::Source`], without a rate limit.
    pub fn new(from: impl Into<String>) -> Self {
        Self {
            from: from.into(),
            to: Target::Source,
            rate: None,
            limit: None,
            filter: None,
            impersonates: false,
            idle: limits::DEFAULT_IDLE,
            max_held: limits::DEFAULT_MAX_HELD,
        }
    }
}
