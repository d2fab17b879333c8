//! Reads the depths of a Broker's queues from the nodes that lead the queues.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use entente_broker::queue_metrics::{QueueMetrics, QueueName};
use entente_core::autoscaler::{QueueCounts, Reading};
use entente_crds::Broker;
use kube::ResourceExt;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::DepthsReceiver;
use crate::controller::context::SharedContext;
use crate::rabbitmq::queue_depths::DepthClients;

/// Time between two reads. The broker itself announces the first message in a queue without consumers.
const INTERVAL: Duration = Duration::from_millis(500);
/// With thousands of queues, a read takes long. Pauses between the reads limit them to one fifth of the time.
const READ_TIME_DIVISOR: u32 = 5;
/// While all queues sleep, reads only find what the broker failed to announce. So they get a smaller share of the time, down to one
/// in [`LONGEST_INTERVAL_ASLEEP`].
const READ_TIME_DIVISOR_ASLEEP: u32 = 100;
const LONGEST_INTERVAL_ASLEEP: Duration = Duration::from_secs(2);
/// Age at which depths are too old to decide on.
pub const MAX_AGE: Duration = Duration::from_secs(5);

/// The UID of a Broker, and one of its virtual hosts.
pub type BrokerVirtualHost = (String, String);

/// The depths of all queues of a Broker, from one read.
#[derive(Debug)]
pub struct Depths {
    /// The start of the read. `None` if no node has answered.
    pub read_at: Option<Instant>,
    gauges: BTreeMap<QueueName, QueueMetrics>,
}

impl Depths {
    /// Returns whether nothing changed since the read before, and the broker would announce the first message of every queue.
    fn is_asleep(&self, before: &Self) -> bool {
        let is_announced = |gauge: &QueueMetrics| gauge.consumers == 0 && gauge.traffic.is_some();
        self.read_at.is_some() && self.gauges.values().all(is_announced) && self.gauges == before.gauges
    }

    /// Returns the sum over several queues. A queue with partitions consists of several queues at the broker.
    pub fn reading(&self, virtual_host: &str, queues: &[String]) -> Reading {
        match self.read_at {
            None => return Reading::Failed,
            Some(at) if at.elapsed() > MAX_AGE => return Reading::Stale,
            Some(_) => {}
        }
        let gauges = queues.iter().map(|queue| self.gauges.get(&(virtual_host.to_owned(), queue.clone())));
        let (mut sum, mut missing) = (None, 0);
        for gauge in gauges {
            match gauge {
                None => missing += 1,
                Some(gauge) => {
                    let counts = queue_counts(*gauge);
                    sum = Some(match sum {
                        None => counts,
                        Some(sum) => QueueCounts::merge(sum, counts),
                    });
                }
            }
        }
        match sum {
            // The node with the queue's leader did not answer, or the queue has no leader at present.
            None => Reading::Failed,
            Some(sum) => Reading::Observed(QueueCounts { is_lower_bound: missing > 0, ..sum }),
        }
    }
}

fn queue_counts(gauge: QueueMetrics) -> QueueCounts {
    let QueueMetrics { ready, unacknowledged, consumers, traffic, oldest: _ } = gauge;
    let (published_total, acknowledged_total) = traffic.map(|traffic| (traffic.arrived, traffic.settled)).unzip();
    QueueCounts { ready, unacknowledged, consumers, published_total, acknowledged_total, ..QueueCounts::default() }
}

/// Reads the depths of several Brokers, with one task for each Broker.
pub struct DepthReaders {
    shared: Arc<SharedContext>,
    cluster_domain: String,
    by_uid: HashMap<String, Reader>,
}

struct Reader {
    virtual_hosts: watch::Sender<BTreeSet<String>>,
    depths: DepthsReceiver,
    /// Dropping the set aborts the task.
    task: JoinSet<()>,
}

impl DepthReaders {
    pub fn new(shared: Arc<SharedContext>, cluster_domain: String) -> Self {
        Self { shared, cluster_domain, by_uid: HashMap::new() }
    }

    /// Sets the virtual hosts to read. Starts and stops the tasks accordingly.
    pub fn set_virtual_hosts(&mut self, requested: impl IntoIterator<Item = BrokerVirtualHost>) {
        let mut desired: HashMap<String, BTreeSet<String>> = HashMap::new();
        for (uid, virtual_host) in requested {
            desired.entry(uid).or_default().insert(virtual_host);
        }
        self.by_uid.retain(|uid, reader| desired.contains_key(uid) && reader.task.try_join_next().is_none());
        for (uid, virtual_hosts) in desired {
            if let Some(reader) = self.by_uid.get(&uid) {
                reader.virtual_hosts.send_if_modified(|current| {
                    let changed = *current != virtual_hosts;
                    *current = virtual_hosts;
                    changed
                });
                continue;
            }
            let Some(broker) = self.shared.brokers.state().into_iter().find(|broker| broker.uid().as_ref() == Some(&uid)) else {
                continue;
            };
            let unread = Depths { read_at: None, gauges: BTreeMap::new() };
            let (sender, depths) = watch::channel(Arc::new(unread));
            let (virtual_hosts, desired_hosts) = watch::channel(virtual_hosts);
            let shared = Arc::clone(&self.shared);
            let task = JoinSet::from_iter([read_depths(shared, self.cluster_domain.clone(), broker, desired_hosts, sender)]);
            self.by_uid.insert(uid, Reader { virtual_hosts, depths, task });
        }
    }

    /// Returns the depths of all Brokers, by UID.
    pub fn all(&self) -> HashMap<String, DepthsReceiver> {
        self.by_uid.iter().map(|(uid, reader)| (uid.clone(), reader.depths.clone())).collect()
    }

    pub fn depths(&self, uid: &str) -> Option<DepthsReceiver> {
        self.by_uid.get(uid).map(|reader| reader.depths.clone())
    }
}

/// Reads the depths of a Broker until the receivers are dropped. Reads the nodes of the Broker's current spec.
async fn read_depths(
    shared: Arc<SharedContext>,
    cluster_domain: String,
    broker: Arc<Broker>,
    virtual_hosts: watch::Receiver<BTreeSet<String>>,
    sender: watch::Sender<Arc<Depths>>,
) {
    let uid = broker.uid().unwrap_or_default();
    let mut clients = DepthClients::default();
    loop {
        let begin = Instant::now();
        let mut is_asleep = false;
        let declared = shared.brokers.get(&kube::runtime::reflector::ObjectRef::from_obj(broker.as_ref()));
        if let Some(declared) = declared.filter(|declared| declared.uid().as_ref() == Some(&uid)) {
            clients.update(&shared.connections, &declared, &cluster_domain).await;
            let virtual_hosts = virtual_hosts.borrow().clone();
            let gauges = clients.read(&virtual_hosts).await;
            let depths = Depths { read_at: gauges.is_some().then_some(begin), gauges: gauges.unwrap_or_default() };
            is_asleep = depths.is_asleep(&sender.borrow());
            if sender.send(Arc::new(depths)).is_err() {
                return;
            }
        }
        let took = begin.elapsed();
        tokio::select! {
            () = sleep(pause(took, is_asleep)) => {}
            // Even then, reads take at most half of the time, however many queues get their first message.
            () = first_message(&shared, &broker) => sleep((2 * took).saturating_sub(begin.elapsed())).await,
        }
    }
}

/// Returns the pause after a read that took so long.
fn pause(took: Duration, is_asleep: bool) -> Duration {
    let interval = if is_asleep { (took * READ_TIME_DIVISOR_ASLEEP).clamp(INTERVAL, LONGEST_INTERVAL_ASLEEP) } else { INTERVAL };
    interval.max(took * READ_TIME_DIVISOR).saturating_sub(took)
}

/// Waits until a queue of this Broker without consumers gets its first message.
async fn first_message(shared: &SharedContext, broker: &Broker) {
    match shared.connections.get(broker).await {
        Ok(connection) => connection.first_message.notified().await,
        Err(_) => std::future::pending().await,
    }
}

#[cfg(test)]
impl Depths {
    /// Returns depths in the virtual host `shop`, by queue and ready messages.
    pub fn of(read_at: Option<Instant>, gauges: &[(&str, u64)]) -> Self {
        let name = |queue: &str| ("shop".to_owned(), queue.to_owned());
        let gauges = gauges
            .iter()
            .map(|(queue, ready)| (name(queue), QueueMetrics { ready: *ready, ..QueueMetrics::default() }))
            .collect();
        Self { read_at, gauges }
    }
}

#[cfg(test)]
mod tests {
    use entente_broker::queue_metrics::Traffic;

    use super::*;

    fn depths(at: Option<Instant>, gauges: &[(&str, u64)]) -> Depths {
        Depths::of(at, gauges)
    }

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn i5_an_unread_depth_is_not_zero() {
        let now = Some(Instant::now());
        assert_eq!(depths(None, &[("q", 1)]).reading("shop", &names(&["q"])), Reading::Failed);
        assert_eq!(depths(now, &[]).reading("shop", &names(&["q"])), Reading::Failed);
        let old = Instant::now().checked_sub(MAX_AGE * 2);
        assert_eq!(depths(old, &[("q", 1)]).reading("shop", &names(&["q"])), Reading::Stale);
    }

    #[test]
    fn partitions_are_added_and_a_missing_one_makes_a_lower_bound() {
        let depths = depths(Some(Instant::now()), &[("a", 2), ("b", 3)]);
        let read = |queues: &[&str]| match depths.reading("shop", &names(queues)) {
            Reading::Observed(counts) => (counts.ready, counts.is_lower_bound),
            other => panic!("{other:?}"),
        };
        assert_eq!(read(&["a", "b"]), (5, false));
        assert_eq!(read(&["a", "b", "c"]), (5, true));
    }

    #[test]
    fn many_sleeping_queues_are_read_less_often() {
        let pause = |took, is_asleep| pause(Duration::from_millis(took), is_asleep).as_millis();
        assert_eq!([pause(2, false), pause(30, false), pause(200, false)], [498, 470, 800]);
        assert_eq!([pause(2, true), pause(30, true), pause(600, true)], [498, 1_970, 2_400]);
    }

    #[test]
    fn a_queue_whose_first_message_is_not_announced_keeps_the_reads_frequent() {
        let of = |gauge| Depths { read_at: Some(Instant::now()), gauges: [(QueueName::default(), gauge)].into() };
        let quorum = QueueMetrics { traffic: Some(Traffic::default()), ..QueueMetrics::default() };
        assert!(of(quorum).is_asleep(&of(quorum)));
        assert!(!of(QueueMetrics { ready: 1, ..quorum }).is_asleep(&of(quorum)));
        for gauge in [QueueMetrics { consumers: 1, ..quorum }, QueueMetrics { traffic: None, ..quorum }] {
            assert!(!of(gauge).is_asleep(&of(gauge)));
        }
    }
}
