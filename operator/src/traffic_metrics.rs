//! Reads the traffic and the oldest message of each Queue and Subscription for the metrics.
//!
//! Both change with every message, so they are in no status.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use entente_broker::queue_metrics::QueueMetrics;
use entente_crds::{Queue, Subscription};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::Store;

use crate::autoscaler::Location;
use crate::controller::context::SharedContext;
use crate::rabbitmq::queue_depths::DepthClients;

/// Time between two reads: half of the usual time between two scrapes.
const INTERVAL: Duration = Duration::from_secs(15);

/// Runs until the future is dropped.
pub async fn run(shared: Arc<SharedContext>, queues: Store<Queue>, subscriptions: Store<Subscription>, cluster_domain: String) {
    let mut clients: HashMap<String, DepthClients> = HashMap::new();
    loop {
        tokio::time::sleep(INTERVAL).await;
        let mut objects: Vec<(String, Location)> = Vec::new();
        objects.extend(queues.state().iter().filter_map(|object| object.uid().zip(Location::of(object.as_ref(), &shared))));
        objects
            .extend(subscriptions.state().iter().filter_map(|object| object.uid().zip(Location::of(object.as_ref(), &shared))));
        let mut known_clients = std::mem::take(&mut clients);
        let mut readings = Vec::new();
        for broker in shared.brokers.state() {
            let broker_uid = broker.uid().unwrap_or_default();
            let served: Vec<_> = objects.iter().filter(|(_, location)| location.broker_uid == broker_uid).collect();
            if served.is_empty() {
                continue;
            }
            let mut nodes = known_clients.remove(&broker_uid).unwrap_or_default();
            nodes.update(&shared.connections, &broker, &cluster_domain).await;
            let virtual_hosts = served.iter().map(|(_, location)| location.virtual_host.clone()).collect();
            let read = nodes.read(&virtual_hosts).await.unwrap_or_default();
            for (uid, Location { virtual_host, queues, .. }) in served {
                let partitions = queues.iter().map(|queue| read.get(&(virtual_host.clone(), queue.clone())).copied());
                readings.push((uid.clone(), QueueMetrics::sum(partitions)));
            }
            clients.insert(broker_uid, nodes);
        }
        shared.metrics.resources.record_traffic(readings, Timestamp::now());
    }
}
