//! The limits of a redrive.

use std::time::Duration;

/// Maximum number of copies in flight. After a run was killed, so many messages can exist twice.
pub const MAX_IN_FLIGHT: u32 = 100;
/// Default of the time without a message after which a run ends. Usually longer than a quorum queue takes to elect another leader.
pub const DEFAULT_IDLE: Duration = Duration::from_secs(3);
/// Default of the maximum number of messages that stay.
pub const DEFAULT_MAX_HELD: u32 = 10_000;
