//! Reads the depths of all queues whose leader is on one node, from a node without Entente's plugin.
//!
//! Source: `/metrics/detailed` of the prometheus plugin (RabbitMQ 4.3, families `queue_coarse_metrics` and
//! `queue_consumer_count`). The metrics of a quorum queue are from the last tick of its leader
//! (`quorum_tick_interval`). A node may go on reporting metrics of a queue that it no longer leads: `queue_info` shows
//! which node is the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use reqwest::{Client, Url};

use super::http::{self, ConnectError};
use crate::admin::AdminError;
use crate::queue_metrics::{QueueMetrics, QueueName};

const PREFIX: &str = "rabbitmq_detailed_queue_";

#[derive(Debug)]
pub struct NodeMetrics {
    client: Client,
    url: Url,
}

impl NodeMetrics {
    /// Creates a client without sending a request. `url` is the address of the node's metrics, such as
    /// `https://main-broker-0.main-nodes.messaging.svc.cluster.local:15691`.
    pub fn new(url: &str, ca_pem: Option<&[u8]>, timeout: Duration) -> Result<Self, ConnectError> {
        let url = Url::parse(url).and_then(|url| url.join("/metrics/detailed")).map_err(|_| ConnectError::Uri(url.to_owned()))?;
        let client = http::client(ca_pem)?.timeout(timeout).build().map_err(ConnectError::Client)?;
        Ok(Self { client, url })
    }

    /// Returns the queues whose leader is on this node. `query` names their virtual hosts.
    pub async fn read(&self, query: &str) -> Result<BTreeMap<QueueName, QueueMetrics>, AdminError> {
        let mut url = self.url.clone();
        url.set_query(Some(query));
        url.query_pairs_mut().append_pair("family", "queue_coarse_metrics").append_pair("family", "queue_consumer_count");
        let unreachable = |error: reqwest::Error| AdminError::Unreachable(error.without_url().to_string());
        let response = self.client.get(url).send().await.map_err(unreachable)?;
        let status = response.status();
        if !status.is_success() {
            return Err(AdminError::Failed { status: status.as_u16(), reason: "no metrics".to_owned() });
        }
        Ok(led(&response.text().await.map_err(unreachable)?))
    }
}

/// Returns the queues with a depth whose leader is on the node, as the node itself reports it.
fn led(text: &str) -> BTreeMap<QueueName, QueueMetrics> {
    let mut queues: BTreeMap<QueueName, (QueueMetrics, bool, bool)> = BTreeMap::new();
    for line in text.lines() {
        let Some((metric, labels, value)) = parts(line) else { continue };
        let Some(name) = name(labels) else { continue };
        let (gauge, has_depth, leads) = queues.entry(name).or_default();
        match metric {
            "messages_ready" => {
                gauge.ready = whole(value);
                *has_depth = true;
            }
            "messages_unacked" => gauge.unacknowledged = whole(value),
            "consumers" => gauge.consumers = u32::try_from(whole(value)).unwrap_or(u32::MAX),
            // The metrics of a classic queue have no membership. Only its one node reports them.
            "info" => {
                *leads = label(labels, "membership").is_none_or(|membership| membership == "leader" || membership.is_empty());
            }
            _ => {}
        }
    }
    queues
        .into_iter()
        .filter(|(_, (_, has_depth, leads))| *has_depth && *leads)
        .map(|(name, (gauge, ..))| (name, gauge))
        .collect()
}

/// Splits a line `rabbitmq_detailed_queue_<metric>{<labels>} <value>` into its three parts.
fn parts(line: &str) -> Option<(&str, &str, &str)> {
    let (metric, rest) = line.strip_prefix(PREFIX)?.split_once('{')?;
    // A label may contain a brace, a value may not.
    let (labels, value) = rest.rsplit_once('}')?;
    Some((metric, labels, value.trim()))
}

fn name(labels: &str) -> Option<QueueName> {
    Some((label(labels, "vhost")?, label(labels, "queue")?))
}

/// Returns the value of a label, without the escapes of the exposition format.
fn label(labels: &str, searched: &str) -> Option<String> {
    let mut rest = labels;
    loop {
        let (name, tail) = rest.split_once("=\"")?;
        let mut value = String::new();
        let mut escaped = false;
        let mut end = None;
        for (at, character) in tail.char_indices() {
            match (escaped, character) {
                (false, '\\') => escaped = true,
                (false, '"') => {
                    end = Some(at);
                    break;
                }
                (true, 'n') => {
                    value.push('\n');
                    escaped = false;
                }
                (_, other) => {
                    value.push(other);
                    escaped = false;
                }
            }
        }
        if name.trim_start_matches(',') == searched {
            return Some(value);
        }
        rest = &tail[end? + 1..];
    }
}

/// Parses a value, which is written as a float. Text that is not a number, and negative numbers, count as zero.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // `as` saturates, and maps NaN to 0
fn whole(value: &str) -> u64 {
    value.parse::<f64>().unwrap_or_default() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: &str = r#"
# TYPE rabbitmq_detailed_queue_messages_ready gauge
rabbitmq_detailed_queue_messages_ready{vhost="shop",queue="work"} 310
rabbitmq_detailed_queue_messages_unacked{vhost="shop",queue="work"} 7.0
rabbitmq_detailed_queue_messages_ready{vhost="shop",queue="old"} 99
rabbitmq_detailed_queue_consumers{vhost="shop",queue="work"} 2
rabbitmq_detailed_queue_messages_ready{vhost="shop",queue="plain"} 1
rabbitmq_detailed_queue_info{vhost="shop",queue="work",queue_type="rabbit_quorum_queue",membership="leader"} 1
rabbitmq_detailed_queue_info{vhost="shop",queue="old",queue_type="rabbit_quorum_queue",membership="follower"} 1
rabbitmq_detailed_queue_info{vhost="shop",queue="plain",queue_type="rabbit_classic_queue"} 1
rabbitmq_detailed_queue_info{vhost="shop",queue="new",queue_type="rabbit_quorum_queue",membership="leader"} 1
rabbitmq_build_info{rabbitmq_version="4.3.6"} 1
"#;

    fn named(queue: &str) -> QueueName {
        ("shop".to_owned(), queue.to_owned())
    }

    #[test]
    fn the_metrics_of_the_leader_count() {
        let led = led(NODE);
        assert_eq!(
            led.get(&named("work")),
            Some(&QueueMetrics { ready: 310, unacknowledged: 7, consumers: 2, ..QueueMetrics::default() })
        );
        assert_eq!(led.get(&named("plain")), Some(&QueueMetrics { ready: 1, ..QueueMetrics::default() }));
        assert!(!led.contains_key(&named("old")), "what a follower remembers is old");
    }

    #[test]
    fn i5_a_leader_without_a_depth_yet_has_not_reported_zero() {
        assert!(!led(NODE).contains_key(&named("new")));
    }

    #[test]
    fn names_hold_anything() {
        let text = concat!(
            r#"rabbitmq_detailed_queue_messages_ready{vhost="a\"}b\\",queue="x,queue=\"y\"\n"} 3"#,
            "\n",
            r#"rabbitmq_detailed_queue_info{vhost="a\"}b\\",queue="x,queue=\"y\"\n",membership="leader"} 1"#
        );
        let name = ("a\"}b\\".to_owned(), "x,queue=\"y\"\n".to_owned());
        assert_eq!(led(text), BTreeMap::from([(name, QueueMetrics { ready: 3, ..QueueMetrics::default() })]));
    }

    #[test]
    fn nonsense_is_nothing() {
        for line in
            ["", "{", "rabbitmq_detailed_queue_info{vhost=\"a", "rabbitmq_detailed_queue_messages_ready{} 1", "\u{0}}{\"="]
        {
            assert!(led(line).is_empty(), "{line}");
        }
        assert_eq!((whole("NaN"), whole("-1"), whole("1e3"), whole("")), (0, 0, 1000, 0));
    }
}
