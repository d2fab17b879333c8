//! How often the observer reads message counts, users and refusals from a broker.

use std::time::Duration;

/// Time between two reads of the counts of messages and consumers. The broker's own counts are no fresher.
pub const COUNTS_EVERY: Duration = Duration::from_secs(5);
/// Time between two reads of the counts while objects wait for the operator.
pub const COUNTS_EVERY_WHILE_BUSY: Duration = Duration::from_secs(20);
/// Limits periodic reads to one twentieth of the time, however much there is to read.
pub const SHARE: u32 = 20;
/// Limit of objects that are requeued at one read because only their counts changed: a status is no live feed.
pub const REQUEUED_AT_ONCE: usize = 100;
/// How long changes of users are gathered before a read: the creation of one Client causes several.
pub const GATHER_USERS: Duration = Duration::from_millis(300);
/// Longest pause after a read of the users. A permission that was granted behind Entente's back lasts no longer,
/// however slow the broker is.
pub const LONGEST_USERS_REST: Duration = Duration::from_secs(15);
/// How soon after refused access its `ServiceContract` is requeued, and how long after that the next time. Without this limit,
/// a client that retries would have statuses written over and over.
pub const COUNT_REFUSALS_AFTER: Duration = Duration::from_secs(1);
pub const COUNT_REFUSALS_EVERY: Duration = Duration::from_secs(30);
