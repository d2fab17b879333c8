//! Waits for work that may not be due at all.

use tokio::time::{Instant, sleep_until};

/// Waits until `due`, or for ever if nothing is due.
pub async fn sleep_until_due(due: Option<Instant>) {
    match due {
        Some(due) => sleep_until(due).await,
        None => std::future::pending().await,
    }
}
