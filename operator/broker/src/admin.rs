//! The calls that Entente makes to a broker's administration.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

use async_trait::async_trait;
use entente_core::autoscaler::pod_deletion_cost::ClientConnection;
use entente_core::contract::usage::Sender;
use entente_core::orphans::TaggedVirtualHost;
use entente_core::topology::observed::{ObservedQueue, ObservedVirtualHost, QueueState};
use entente_core::topology::plan::Action;

use crate::nodes::NodeAdmin;
use crate::users::UserAdmin;

/// Administration of one broker. Every call has a time limit, whatever the broker does.
///
/// [`crate::rabbitmq::RabbitMq`] implements this trait for RabbitMQ.
#[async_trait]
pub trait BrokerAdmin: UserAdmin + NodeAdmin + Send + Sync + fmt::Debug {
    async fn overview(&self) -> Result<Overview, AdminError>;

    async fn nodes(&self) -> Result<Vec<Node>, AdminError>;

    /// Returns the tags of the operator's user.
    async fn own_tags(&self) -> Result<Vec<String>, AdminError>;

    /// Gives the operator's user all permissions in a virtual host that Entente owns, unless the user has them. The
    /// user that creates a virtual host gets them from RabbitMQ; a user that replaces the first one does not.
    async fn ensure_own_permissions(&self, virtual_host: &str) -> Result<(), AdminError>;

    /// Returns all virtual hosts with their tags.
    async fn virtual_hosts(&self) -> Result<Vec<TaggedVirtualHost>, AdminError>;

    /// Returns the observed state of these virtual hosts. A virtual host that is missing in the answer does not exist.
    async fn read_virtual_hosts(&self, names: &[String]) -> Result<BTreeMap<String, ObservedVirtualHost>, AdminError>;

    /// Returns the state of the queue members and the counts of all queues of the broker, with one request; `None`
    /// without Entente's plugin.
    async fn read_queue_states(&self) -> Result<Option<QueueStates>, AdminError>;

    /// Returns the same for these virtual hosts, but may leave out those that still have the given digest.
    async fn read_changes(&self, known: &Digests) -> Result<Option<Changes>, AdminError>;

    /// Returns the queues of one virtual host, with their counts.
    async fn read_queues(&self, virtual_host: &str) -> Result<BTreeMap<String, ObservedQueue>, AdminError>;

    /// Returns whether a message is ready in a queue now. This asks the queue itself and not its statistics, which lag
    /// behind. The message stays in the queue. Without the queue the answer is `false`.
    async fn has_ready_message(&self, virtual_host: &str, queue: &str) -> Result<bool, AdminError>;

    /// Returns how many messages are in each queue now, in any state; `None` for a queue whose count the broker cannot
    /// find out. Without Entente's plugin, the whole answer is `None`.
    async fn read_message_counts(&self, virtual_host: &str, queues: &[String]) -> Result<Option<Messages>, AdminError>;

    /// Returns the users that may be sending in a virtual host. This takes one request for each connection there, so
    /// callers should need it.
    async fn read_senders(&self, virtual_host: &str) -> Result<Vec<Sender>, AdminError>;

    /// Returns the connections from these hosts to a virtual host, with their consumers and unsettled messages. This
    /// takes one request, and one more for each connection.
    async fn read_connected(&self, virtual_host: &str, hosts: &BTreeSet<IpAddr>) -> Result<Vec<ClientConnection>, AdminError>;

    /// Executes one action. Idempotent: creating what exists and deleting what does not exist succeed.
    async fn execute(&self, virtual_host: &str, action: &Action) -> Result<(), AdminError>;

    /// Declares a queue that receives the broker's events with these routing keys. The broker deletes the queue after
    /// `idle` without a consumer.
    async fn open_event_queue(&self, queue: &str, routing_keys: &[&str], idle: Duration) -> Result<(), AdminError>;
}

/// State of the queue members and counts, by virtual host and queue.
pub type QueueStates = BTreeMap<String, BTreeMap<String, QueueState>>;

/// A hash of the state of all queues, by virtual host. `None` equals no other digest.
pub type Digests = BTreeMap<String, Option<u64>>;

/// What has changed at a broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// Changes whenever a queue, exchange, binding, policy, user or permission does. `None` unless all nodes report the same.
    pub revision: Option<u64>,
    pub queues: QueueStates,
    /// The digests of `queues`.
    pub digests: Digests,
}

/// Number of messages by queue; `None` where the broker cannot find it out.
pub type Messages = BTreeMap<String, Option<i64>>;

/// Version, name and exchange types of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overview {
    pub version: String,
    pub cluster_name: String,
    /// Exchange types of the node that answers.
    pub exchange_types: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// Erlang node name, such as `rabbit@main-broker-0.main-nodes.messaging.svc.cluster.local`.
    pub name: String,
    pub running: bool,
    /// Alarms that stop publishers: `memory`, `disk`.
    pub alarms: Vec<String>,
    /// Memory in use, in percent of the amount at which the alarm begins; `None` if the node does not report it.
    pub memory_percent: Option<u64>,
    /// Enabled plugins; `None` while the node does not report them, as in the seconds after its start.
    pub plugins: Option<Vec<String>>,
}

/// Why a call to the administration failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    /// There is no connection, or the connection ended before the answer.
    #[error("the broker cannot be reached: {0}")]
    Unreachable(String),
    /// The broker did not answer in time.
    #[error("the broker did not answer within {} s", .0.as_secs())]
    TimedOut(Duration),
    /// The broker does not accept the credentials.
    #[error("the broker does not accept the credentials of the Secret")]
    Unauthorized,
    /// The object of the call, or one that it needs, does not exist.
    #[error("not found in the broker: {0}")]
    NotFound(String),
    /// The broker has understood the request and refused it.
    #[error("the broker refused ({status}): {reason}")]
    Refused {
        status: u16,
        /// The broker's own text.
        reason: String,
    },
    /// The broker has failed, or cannot decide now (no quorum, starting, stopping).
    #[error("the broker failed ({status}): {reason}")]
    Failed {
        status: u16,
        /// The broker's own text.
        reason: String,
    },
    /// The answer does not have the documented form.
    #[error("the broker's answer is not understood: {0}")]
    InvalidAnswer(String),
}

impl AdminError {
    /// Returns whether the broker as a whole is down. Other errors concern only this one call.
    pub fn is_outage(&self) -> bool {
        match self {
            Self::Unreachable(_) | Self::TimedOut(_) => true,
            Self::Failed { status, .. } => *status == 503,
            Self::Unauthorized | Self::NotFound(_) | Self::Refused { .. } | Self::InvalidAnswer(_) => false,
        }
    }
}
