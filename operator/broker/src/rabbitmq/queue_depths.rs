//! Reads the depths of all queues whose leader is on one node, with one request.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use reqwest::Url;

use super::http::{ConnectError, Endpoint, Http};
use super::node_metrics::NodeMetrics;
use super::nodes::plugin_path;
use crate::admin::AdminError;
use crate::queue_metrics::{DepthRow, QueueMetrics, QueueName};

/// Limit of virtual hosts in a request. With more, all virtual hosts are read: the server might refuse a longer URL.
const VIRTUAL_HOSTS: usize = 50;

#[derive(Debug)]
pub struct NodeDepths {
    plugin: Http,
    metrics: NodeMetrics,
    timeout: Duration,
}

impl NodeDepths {
    /// Creates a client without sending a request. Both addresses are those of one node.
    pub fn new(management: Endpoint, metrics_url: &str, timeout: Duration) -> Result<Self, ConnectError> {
        let metrics = NodeMetrics::new(metrics_url, management.ca_pem.as_deref(), timeout)?;
        Ok(Self { plugin: Http::new(management, false)?, metrics, timeout })
    }

    /// Returns the queues of these virtual hosts whose leader is on this node.
    pub async fn read(&self, virtual_hosts: &BTreeSet<String>) -> Result<BTreeMap<QueueName, QueueMetrics>, AdminError> {
        let query = query(virtual_hosts).unwrap_or_default();
        let path = plugin_path("depths")?.with_query(&query);
        match tokio::time::timeout(self.timeout, self.plugin.get::<Vec<DepthRow>>(&path)).await {
            Ok(Ok(rows)) => Ok(rows.into_iter().map(DepthRow::into_entry).collect()),
            Err(_) => Err(AdminError::TimedOut(self.timeout)),
            Ok(Err(error @ AdminError::Unreachable(_))) => Err(error),
            // The node has an older image, or the operator's password is being changed.
            Ok(Err(_)) => self.metrics.read(&query).await,
        }
    }
}

/// Returns `None` if all virtual hosts are to be read.
fn query(virtual_hosts: &BTreeSet<String>) -> Option<String> {
    if virtual_hosts.len() > VIRTUAL_HOSTS {
        return None;
    }
    let url = Url::parse_with_params("http://localhost/", virtual_hosts.iter().map(|name| ("vhost", name))).ok()?;
    url.query().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_text_and_too_many_are_all() {
        assert_eq!(query(&["a&b".to_owned(), "shop".to_owned()].into()).unwrap(), "vhost=a%26b&vhost=shop");
        assert_eq!(query(&(0..=VIRTUAL_HOSTS).map(|number| number.to_string()).collect()), None);
    }
}
