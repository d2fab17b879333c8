//! The calls that Entente makes to a broker for planned work on its nodes.

use async_trait::async_trait;
use entente_core::broker::maintenance::{MemberChange, Members, Move};

use crate::admin::AdminError;

/// Planned work on the nodes of one broker. Every call has a time limit.
#[async_trait]
pub trait NodeAdmin: Send + Sync {
    /// Returns the state of the members of all quorum queues; `None` if a node cannot report it, because its image is
    /// too old.
    async fn members(&self, queues: Selection) -> Result<Option<Members>, AdminError>;

    /// Moves leaders of queues. Returns the moves that failed, with the reasons, as text for people.
    async fn move_leaders(&self, moves: &[Move]) -> Result<Vec<String>, AdminError>;

    /// Adds and removes members of queues. Returns the changes that failed, with the reasons, as text for people.
    async fn change_members(&self, changes: &[MemberChange]) -> Result<Vec<String>, AdminError>;

    /// Removes a node from the cluster. This takes some seconds, and the caller repeats it until the cluster no longer
    /// lists the node. The broker refuses it while the node has a member of any queue.
    async fn remove_node(&self, node: &str) -> Result<(), AdminError>;

    /// Closes up to `limit` client connections of a node. Returns how many were closed.
    async fn close_connections(&self, node: &str, limit: u32) -> Result<u32, AdminError>;

    /// Returns the stable feature flags that are off; none if the image is too old to report them.
    async fn disabled_feature_flags(&self) -> Result<Vec<String>, AdminError>;

    /// Enables all stable feature flags. The broker refuses it unless all members run the same release.
    async fn enable_feature_flags(&self) -> Result<(), AdminError>;
}

/// The queues whose members are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Selection {
    All,
    /// At least the queue that survives the fewest failures. Such an answer is no basis for planned work.
    Weakest,
}
