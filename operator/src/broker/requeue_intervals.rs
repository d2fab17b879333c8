//! When a Broker is reconciled again.

use std::time::Duration;

/// Requeue delay of a Broker that is about to become ready, or that did not answer.
pub const SOON: Duration = Duration::from_secs(1);
/// Requeue delay of a Broker that is ready, or that a person has to fix.
pub const LATER: Duration = Duration::from_secs(15);
