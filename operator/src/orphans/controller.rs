//! Runs the reconcile of orphans: at intervals, and when namespaces or Brokers change.

use std::pin::pin;
use std::time::{Duration, Instant};

use futures::{Stream, StreamExt};
use kube::ResourceExt;

use super::context::OrphanController;
use super::reconcile::reconcile;

/// Delay after a change. The deletion of a namespace causes several changes, and its virtual host is not urgent.
const SETTLE: Duration = Duration::from_secs(2);
/// While hundreds of namespaces come and go, the delay is so many times the duration of a reconcile, up to a limit.
const SETTLE_FACTOR: u32 = 20;
const LONGEST_SETTLE: Duration = Duration::from_secs(10);
/// Delay after a failed reconcile.
const RETRY: Duration = Duration::from_secs(5);

impl OrphanController {
    /// Reconciles all Brokers again and again, until `changes` ends.
    pub async fn run(self, changes: impl Stream<Item = ()>) {
        let mut changes = pin!(changes);
        loop {
            let (begin, mut delay) = (Instant::now(), self.resync_interval);
            for broker in self.brokers.state() {
                if broker.metadata.deletion_timestamp.is_some() {
                    continue;
                }
                match reconcile(&self, &broker).await {
                    Ok(requeue_after) => delay = delay.min(requeue_after.unwrap_or(delay)),
                    Err(error) => {
                        tracing::debug!(broker = broker.name_any(), %error, "cannot reconcile the orphans of a Broker; this is tried again");
                        delay = delay.min(RETRY);
                    }
                }
            }
            let settle = (begin.elapsed() * SETTLE_FACTOR).clamp(SETTLE, LONGEST_SETTLE);
            match tokio::time::timeout(delay, changes.next()).await {
                Ok(None) => return,
                Ok(Some(())) => tokio::time::sleep(settle.min(delay.max(SETTLE))).await,
                Err(_) => {}
            }
        }
    }
}
