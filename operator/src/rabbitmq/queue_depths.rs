//! Reads depth and traffic of a Broker's queues from all its nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use entente_broker::queue_metrics::{QueueMetrics, QueueName};
use entente_broker::rabbitmq::{Endpoint, NodeDepths};
use entente_core::broker::names;
use entente_crds::Broker;
use futures::future::join_all;
use kube::ResourceExt;

use super::pool::ConnectionPool;

/// Time limit for the answer of a node.
const TIMEOUT: Duration = Duration::from_millis(1_500);

/// A client for each node of one Broker.
#[derive(Default)]
pub struct DepthClients {
    /// The HTTP API and the URL of the metrics that each client was made for.
    addresses: Vec<(Endpoint, String)>,
    nodes: Vec<NodeDepths>,
}

impl DepthClients {
    /// Creates the clients anew when the number of nodes, the TLS mode, the CA or the password has changed.
    pub async fn update(&mut self, connections: &ConnectionPool, broker: &Broker, cluster_domain: &str) {
        let uid = broker.uid().unwrap_or_default();
        let Some(access) = connections.access_to(&uid).await.filter(|access| !access.external) else { return };
        // Clients trust the next CA too. While the CA is replaced, some nodes show a certificate of each.
        let ca_pem = connections.endpoint(&uid).await.and_then(|endpoint| endpoint.ca).map(String::into_bytes);
        let addresses_of = |ordinal| {
            let uri = names::node_management_url(broker, ordinal, cluster_domain);
            let management = Endpoint { uri, ca_pem: ca_pem.clone(), ..access.endpoint.clone() };
            (management, names::node_prometheus_url(broker, ordinal, cluster_domain))
        };
        let addresses: Vec<_> = (0..broker.spec.replicas).map(addresses_of).collect();
        if addresses == self.addresses {
            return;
        }
        let nodes = addresses.iter().map(|(management, metrics)| NodeDepths::new(management.clone(), metrics, TIMEOUT));
        self.nodes = nodes.collect::<Result<_, _>>().unwrap_or_else(|error| {
            tracing::warn!(%error, broker = broker.name_any(), "cannot create the clients that read the depths of queues");
            Vec::new()
        });
        self.addresses = addresses;
    }

    /// Returns the queues of these virtual hosts, or `None` if no node has answered.
    pub async fn read(&self, virtual_hosts: &BTreeSet<String>) -> Option<BTreeMap<QueueName, QueueMetrics>> {
        join_all(self.nodes.iter().map(|node| node.read(virtual_hosts))).await.into_iter().flatten().reduce(merge)
    }
}

/// Adds the answer of another node. For a moment, two nodes may both report as the leader of a queue. The higher depth wins, so
/// that a wrong depth lowers nothing. The traffic is unknown then, as each node counts from its own start.
fn merge(
    mut all: BTreeMap<QueueName, QueueMetrics>,
    of_node: BTreeMap<QueueName, QueueMetrics>,
) -> BTreeMap<QueueName, QueueMetrics> {
    for (name, metrics) in of_node {
        let higher = |known: QueueMetrics| std::cmp::max_by_key(known, metrics, |one| (one.ready, one.unacknowledged));
        all.entry(name).and_modify(|known| *known = QueueMetrics { traffic: None, ..higher(*known) }).or_insert(metrics);
    }
    all
}

#[cfg(test)]
mod tests {
    use entente_broker::queue_metrics::Traffic;

    use super::*;

    #[test]
    fn i5_of_two_leaders_the_higher_depth_counts_and_no_traffic() {
        let answer =
            |ready, traffic| BTreeMap::from([(QueueName::default(), QueueMetrics { ready, traffic, ..QueueMetrics::default() })]);
        let counted = Some(Traffic::default());
        assert_eq!(merge(answer(7, counted), answer(0, counted)), answer(7, None));
        assert_eq!(merge(BTreeMap::new(), answer(7, counted)), answer(7, counted));
    }
}
