//! Administration of a broker over RabbitMQ's HTTP API (management plugin, RabbitMQ 4.3).
//!
//! Source: the API reference that the plugin serves at `/api/index.html`, and observed answers of 4.3.

mod actions;
mod answers;
mod consumers;
mod dns_guard;
mod http;
mod node_metrics;
mod node_probe;
mod nodes;
mod queue_depths;
mod senders;
mod timeouts;
mod users;
mod virtual_hosts;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use async_trait::async_trait;
use entente_core::autoscaler::pod_deletion_cost::ClientConnection;
use entente_core::contract::usage::Sender;
use entente_core::orphans::TaggedVirtualHost;
use entente_core::topology::observed::{ObservedQueue, ObservedVirtualHost};
use entente_core::topology::plan::Action;
use futures::stream::{self, StreamExt, TryStreamExt};
use futures::try_join;
use jiff::Timestamp;
use serde_json::json;

use crate::admin::{AdminError, BrokerAdmin, Changes, Digests, Messages, Node, Overview, QueueStates};
pub use http::{ConnectError, Endpoint};
use http::{Http, path};
pub use node_probe::NodeProbe;
pub use queue_depths::NodeDepths;

/// Virtual host and exchange where RabbitMQ publishes its own events.
const EVENT_VIRTUAL_HOST: &str = "/";
const EVENT_EXCHANGE: &str = "amq.rabbitmq.event";

/// Limit of concurrent reads of virtual hosts, where each needs several requests.
const READS_AT_ONCE: usize = 4;

#[derive(Debug)]
pub struct RabbitMq {
    http: Http,
}

impl RabbitMq {
    /// Creates a client without sending a request. Fails if the URI or a certificate cannot be parsed.
    pub fn new(endpoint: Endpoint) -> Result<Self, ConnectError> {
        Ok(Self { http: Http::new(endpoint, false)? })
    }

    /// Creates a client for an address that a user has chosen. The client never connects to the operator's own
    /// machine.
    pub fn external(endpoint: Endpoint) -> Result<Self, ConnectError> {
        Ok(Self { http: Http::new(endpoint, true)? })
    }

    /// Reads a virtual host from RabbitMQ's own endpoints, without Entente's plugin.
    async fn read_virtual_host(&self, name: &str) -> Result<Option<ObservedVirtualHost>, AdminError> {
        let seen_at = Timestamp::now();
        let host: answers::VirtualHost = match self.http.get(&path(&["vhosts", name])?).await {
            Ok(host) => host,
            Err(AdminError::NotFound(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let (exchanges, policies, bindings, limits) =
            (path(&["exchanges", name])?, path(&["policies", name])?, path(&["bindings", name])?, path(&["vhost-limits", name])?);
        let (queues, exchanges, policies, bindings, limits): (
            _,
            Vec<answers::Exchange>,
            Vec<answers::Policy>,
            Vec<answers::Binding>,
            Vec<answers::Limits>,
        ) = try_join!(
            self.read_queues(name),
            self.http.get(&exchanges),
            self.http.get(&policies),
            self.http.get(&bindings),
            self.http.get(&limits),
        )?;
        let observed = ObservedVirtualHost {
            tags: host.tags.into_iter().collect(),
            queues,
            exchanges: exchanges.into_iter().filter_map(answers::Exchange::observed).collect(),
            policies: policies.into_iter().map(Into::into).collect(),
            bindings: bindings.into_iter().filter_map(answers::Binding::observed).collect(),
            limits: limits.into_iter().flat_map(|limits| limits.value).collect(),
            observed_at: Some(seen_at),
        };
        Ok(Some(observed.without_dangling_bindings()))
    }
}

#[async_trait]
impl BrokerAdmin for RabbitMq {
    async fn overview(&self) -> Result<Overview, AdminError> {
        // With statistics the request costs more, the more virtual hosts there are: 0.7 s of processor time with 500.
        let answer: answers::Overview = self.http.get(&path(&["overview"])?.with_query("disable_stats=true")).await?;
        let answers::Overview { rabbitmq_version: version, cluster_name, exchange_types } = answer;
        let exchange_types = exchange_types.into_iter().map(|type_| type_.name).collect();
        Ok(Overview { version, cluster_name, exchange_types })
    }

    async fn nodes(&self) -> Result<Vec<Node>, AdminError> {
        let answer: Vec<answers::Node> = self.http.get(&path(&["nodes"])?).await?;
        let alarms = if answer.iter().any(answers::Node::lacks_alarms) {
            self.http.get_health(&path(&["health", "checks", "alarms"])?).await?
        } else {
            answers::Alarms::default()
        };
        Ok(answer.into_iter().map(|node| node.with_alarms(&alarms)).collect())
    }

    async fn own_tags(&self) -> Result<Vec<String>, AdminError> {
        self.read_own_tags().await
    }

    async fn ensure_own_permissions(&self, virtual_host: &str) -> Result<(), AdminError> {
        self.ensure_permissions(virtual_host).await
    }

    async fn virtual_hosts(&self) -> Result<Vec<TaggedVirtualHost>, AdminError> {
        if let Some(listed) = virtual_hosts::list(&self.http).await? {
            return Ok(listed);
        }
        let answer: Vec<answers::ListedVirtualHost> = self.http.get(&path(&["vhosts"])?.with_query("columns=name,tags")).await?;
        Ok(answer.into_iter().map(Into::into).collect())
    }

    async fn read_virtual_hosts(&self, names: &[String]) -> Result<BTreeMap<String, ObservedVirtualHost>, AdminError> {
        if let Some(observed) = virtual_hosts::read(&self.http, names).await? {
            return Ok(observed);
        }
        let read = |name: &String| {
            let name = name.clone();
            async move { Ok::<_, AdminError>((name.clone(), self.read_virtual_host(&name).await?)) }
        };
        let observed: Vec<_> = stream::iter(names).map(read).buffer_unordered(READS_AT_ONCE).try_collect().await?;
        Ok(observed.into_iter().filter_map(|(name, host)| Some((name, host?))).collect())
    }

    async fn read_queue_states(&self) -> Result<Option<QueueStates>, AdminError> {
        virtual_hosts::queue_states(&self.http).await
    }

    async fn read_changes(&self, known: &Digests) -> Result<Option<Changes>, AdminError> {
        virtual_hosts::changes(&self.http, known).await
    }

    async fn read_queues(&self, virtual_host: &str) -> Result<BTreeMap<String, ObservedQueue>, AdminError> {
        // The list without statistics shows which queues exist. Neither of the other two lists can do this:
        // - The list with totals lacks queues whose leader is on a node that is down. These would be taken for
        //   deleted.
        // - The list with statistics, the only one with consumers, comes from a cache. It lacks queues that were
        //   declared a moment ago.
        let list = |query| path(&["queues", virtual_host]).map(|path| path.with_query(query));
        let structure = list("disable_stats=true")?;
        let totals =
            list("disable_stats=true&enable_queue_totals=true&columns=name,messages,messages_ready,messages_unacknowledged")?;
        let statistics = list("columns=name,consumers,messages")?;
        let (queues, totals, statistics): (Vec<answers::Queue>, Vec<answers::Totals>, Vec<answers::Statistics>) =
            try_join!(self.http.get(&structure), self.http.get(&totals), self.http.get(&statistics))?;
        let counts = answers::QueueCounts::new(totals, statistics);
        Ok(queues.into_iter().filter_map(|queue| queue.observed(&counts)).collect())
    }

    async fn has_ready_message(&self, virtual_host: &str, queue: &str) -> Result<bool, AdminError> {
        let path = path(&["queues", virtual_host, queue, "get"])?;
        let body = json!({"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto", "truncate": 0});
        let messages: Result<Vec<serde_json::Value>, _> = self.http.post_for(&path, &body).await;
        match messages {
            Ok(messages) => Ok(!messages.is_empty()),
            Err(AdminError::NotFound(_)) => Ok(false),
            // This endpoint refuses queues with a single active consumer. Their statistics have to do.
            Err(AdminError::Refused { reason, .. }) if reason.contains("RESOURCE_LOCKED") => Ok(false),
            Err(error) => Err(error),
        }
    }

    async fn read_message_counts(&self, virtual_host: &str, queues: &[String]) -> Result<Option<Messages>, AdminError> {
        nodes::messages(&self.http, virtual_host, queues).await
    }

    async fn read_senders(&self, virtual_host: &str) -> Result<Vec<Sender>, AdminError> {
        senders::read(&self.http, virtual_host).await
    }

    async fn read_connected(&self, virtual_host: &str, hosts: &BTreeSet<IpAddr>) -> Result<Vec<ClientConnection>, AdminError> {
        consumers::read(&self.http, virtual_host, hosts).await
    }

    async fn execute(&self, virtual_host: &str, action: &Action) -> Result<(), AdminError> {
        actions::execute(&self.http, virtual_host, action).await
    }

    async fn open_event_queue(&self, queue: &str, routing_keys: &[&str], idle: Duration) -> Result<(), AdminError> {
        let idle = u32::try_from(idle.as_millis()).unwrap_or(u32::MAX);
        let body = json!({"durable": true, "arguments": {
            "x-queue-type": "classic", "x-expires": idle, "x-max-length": 10_000, "x-overflow": "drop-head",
        }});
        let queue_path = path(&["queues", EVENT_VIRTUAL_HOST, queue])?;
        // The list of bindings does not show whether the queue exists: it has a default binding even for a missing
        // queue.
        match self.http.get::<serde::de::IgnoredAny>(&queue_path).await {
            Ok(_) => {}
            Err(AdminError::NotFound(_)) => self.http.put(&queue_path, &body).await?,
            Err(error) => return Err(error),
        }
        let bindings: Vec<answers::Binding> = self.http.get(&path(&["queues", EVENT_VIRTUAL_HOST, queue, "bindings"])?).await?;
        let bound: Vec<String> =
            bindings.into_iter().filter_map(answers::Binding::observed).map(|binding| binding.routing_key).collect();
        // After a restart, the operator finds the queue as it was and writes nothing (invariant I6).
        for key in routing_keys.iter().filter(|key| !bound.iter().any(|bound_key| bound_key == *key)) {
            let path = path(&["bindings", EVENT_VIRTUAL_HOST, "e", EVENT_EXCHANGE, "q", queue])?;
            self.http.post(&path, &json!({"routing_key": key})).await?;
        }
        Ok(())
    }
}
