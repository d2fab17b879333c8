//! The signal that stops the controllers.

use std::time::Duration;

use tokio::sync::watch;

/// The time that reconciles in progress have to finish when the operator stops.
pub const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(15);

/// Returns when the operator stops. A dropped sender means the same.
pub async fn stopped(mut is_stopping: watch::Receiver<bool>) {
    let _ = is_stopping.wait_for(|is_stopping| *is_stopping).await;
}
