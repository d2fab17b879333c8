//! Depths for callers other than scalers. Queues are read as long as a caller requests their depth.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use entente_core::autoscaler::Reading;
use tokio::time::sleep;

use super::DepthsReceiver;
use super::depths::{BrokerVirtualHost, DepthReaders};
use super::scaled_object::Location;

/// Time without a request after which a virtual host is no longer read. KEDA requests a depth each 30 s by default.
const FORGET_AFTER: Duration = Duration::from_mins(10);
/// Time between two checks while a caller waits for a depth.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The requested virtual hosts, and the depths of all Brokers that are read.
#[derive(Default)]
pub struct DepthsOnDemand(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    requests: HashMap<BrokerVirtualHost, Instant>,
    depths: HashMap<String, DepthsReceiver>,
}

impl DepthsOnDemand {
    /// Returns the depth at a location. Waits up to `timeout` for an unknown depth.
    pub async fn read(&self, location: &Location, timeout: Duration) -> Reading {
        let begin = Instant::now();
        loop {
            let reading = self.read_current(location);
            let known = matches!(&reading, Reading::Observed(counts) if !counts.is_lower_bound);
            if known || begin.elapsed() >= timeout {
                return reading;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits for the next read of a location's Broker. Waits for ever if nobody reads that Broker.
    pub async fn next_read(&self, location: &Location) {
        let receiver = self.lock().depths.get(&location.broker_uid).cloned();
        if let Some(mut receiver) = receiver {
            receiver.mark_unchanged();
            if receiver.changed().await.is_ok() {
                return;
            }
        }
        std::future::pending::<()>().await;
    }

    fn read_current(&self, location: &Location) -> Reading {
        let Location { broker_uid, virtual_host, queues, external: _ } = location;
        let mut inner = self.lock();
        inner.requests.insert((broker_uid.clone(), virtual_host.clone()), Instant::now());
        inner.depths.get(broker_uid).map_or(Reading::Failed, |receiver| receiver.borrow().reading(virtual_host, queues))
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the virtual hosts with a recent request.
    pub(super) fn requested(&self) -> BTreeSet<BrokerVirtualHost> {
        let mut inner = self.lock();
        inner.requests.retain(|_, at| at.elapsed() < FORGET_AFTER);
        inner.requests.keys().cloned().collect()
    }

    /// Replaces the depths by those of the current readers.
    pub(super) fn update(&self, readers: &DepthReaders) {
        self.lock().depths = readers.all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use entente_core::autoscaler::QueueCounts;
    use tokio::sync::watch;

    use super::*;
    use crate::autoscaler::depths::Depths;

    fn location() -> Location {
        Location { broker_uid: "b".into(), virtual_host: "shop".into(), queues: vec!["q".into()], external: false }
    }

    #[tokio::test]
    async fn i5_an_unread_depth_is_requested_and_is_not_zero() {
        let on_demand = DepthsOnDemand::default();
        assert!(on_demand.requested().is_empty());
        assert_eq!(on_demand.read(&location(), Duration::ZERO).await, Reading::Failed);
        assert_eq!(on_demand.requested(), BTreeSet::from([("b".to_owned(), "shop".to_owned())]));
    }

    #[tokio::test]
    async fn a_depth_within_the_timeout_is_waited_for() {
        let on_demand = DepthsOnDemand::default();
        let (sender, receiver) = watch::channel(Arc::new(Depths::of(None, &[])));
        on_demand.lock().depths.insert("b".to_owned(), receiver);
        assert_eq!(on_demand.read(&location(), Duration::ZERO).await, Reading::Failed);
        let later = async {
            sleep(Duration::from_millis(150)).await;
            sender.send(Arc::new(Depths::of(Some(Instant::now()), &[("q", 3)]))).unwrap();
        };
        let location = location();
        let (reading, ()) = tokio::join!(on_demand.read(&location, Duration::from_secs(5)), later);
        assert_eq!(reading, Reading::Observed(QueueCounts { ready: 3, ..QueueCounts::default() }));
    }
}
