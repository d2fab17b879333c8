//! Objects of a virtual host, as declared to RabbitMQ.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Arguments and policy definitions: name to JSON value.
pub type Arguments = BTreeMap<String, Value>;

/// Entente's exchange type, whose bindings carry filters. The plugin for it is part of the broker's image.
pub const SQL_EXCHANGE: &str = "x-sql";

/// Type of a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum QueueKind {
    /// Replicated by Raft.
    Quorum,
    /// On one node.
    Classic,
    /// A replicated log.
    Stream,
}

impl QueueKind {
    /// Returns RabbitMQ's name of the type.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Quorum => "quorum",
            Self::Classic => "classic",
            Self::Stream => "stream",
        }
    }
}

/// Queue to declare. RabbitMQ fixes all these attributes for the life of the queue.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QueueDeclaration {
    pub name: String,
    pub kind: QueueKind,
    /// Arguments without `x-queue-type`.
    pub arguments: Arguments,
}

/// Exchange to declare.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExchangeDeclaration {
    pub name: String,
    /// Type, such as `direct`.
    pub kind: String,
    pub arguments: Arguments,
}

/// Policy: the settings of queues that can change without a new declaration.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Policy {
    pub name: String,
    /// Regular expression over queue names.
    pub pattern: String,
    /// Kinds of objects it applies to, such as `quorum_queues`.
    pub apply_to: String,
    /// Priority. Only the matching policy with the highest priority applies; RabbitMQ does not merge policies.
    pub priority: i64,
    pub definition: Arguments,
}

/// Kind of a binding's destination.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DestinationKind {
    #[default]
    Queue,
    Exchange,
}

/// Binding of an exchange to a queue, or to another exchange. Look-ups rely on the order: by source, then by routing key.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Binding {
    pub source: String,
    pub routing_key: String,
    /// Name of the queue or exchange.
    pub destination: String,
    /// Whether the destination is a queue or an exchange: both can have the same name.
    pub destination_kind: DestinationKind,
    /// Arguments: the filters of Entente's exchange type. Entente sets only strings. An argument of another type, set by
    /// another owner, is kept as JSON text.
    pub arguments: BTreeMap<String, String>,
}

impl Binding {
    /// Creates a binding to a queue, without arguments.
    pub fn new(source: &str, destination: &str, routing_key: &str) -> Self {
        Self {
            source: source.to_owned(),
            destination: destination.to_owned(),
            destination_kind: DestinationKind::Queue,
            routing_key: routing_key.to_owned(),
            arguments: BTreeMap::new(),
        }
    }

    /// Creates a binding to an exchange, without arguments.
    pub fn to_exchange(source: &str, destination: &str, routing_key: &str) -> Self {
        Self { destination_kind: DestinationKind::Exchange, ..Self::new(source, destination, routing_key) }
    }

    /// Returns whether the binding's destination is this queue.
    pub fn leads_to_queue(&self, queue: &str) -> bool {
        self.destination_kind == DestinationKind::Queue && self.destination == queue
    }
}

/// Virtual host to create. `tags` proves the ownership.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VirtualHost {
    /// Name, which is that of the Kubernetes namespace.
    pub name: String,
    pub description: String,
    /// Tags. One of them names the owner.
    pub tags: Vec<String>,
}
