//! Broker users with their permissions, and the actions that change them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use jiff::Timestamp;

use super::password_hash::PasswordHash;

/// Permission of a user in one virtual host: a regular expression over names for each right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Permission {
    /// Names of queues and exchanges that the user may declare and delete.
    pub configure: String,
    /// Names that the user may write to.
    pub write: String,
    /// Names that the user may read from.
    pub read: String,
}

/// Permission of a user for the topics of MQTT in one virtual host: a regular expression over routing keys for each right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicPermission {
    /// Topics that the user may publish to.
    pub write: String,
    /// Topics that the user may subscribe to.
    pub read: String,
}

/// User as the broker reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedUser {
    /// Tags, which prove the ownership and grant rights at the management API.
    pub tags: BTreeSet<String>,
    pub password_hash: PasswordHash,
    /// Permissions by virtual host. Without a permission the user cannot connect to the virtual host.
    pub permissions: BTreeMap<String, Permission>,
    /// Permissions for MQTT topics by virtual host. Without one, RabbitMQ allows all topics to whoever may use MQTT's exchange.
    pub topic_permissions: BTreeMap<String, TopicPermission>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedUsers {
    pub users: BTreeMap<String, ObservedUser>,
    /// Time at which reading began.
    pub observed_at: Option<Timestamp>,
}

/// Change of a user. Every action is idempotent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UserAction {
    /// Creates a user, or replaces the user's password and tags. Permissions stay.
    Put {
        user: String,
        password_hash: PasswordHash,
        /// Complete set of tags.
        tags: BTreeSet<String>,
    },
    /// Deletes a user with all permissions.
    Delete { user: String },
    /// Sets the permission of a user in a virtual host.
    SetPermission { user: String, virtual_host: String, permission: Permission },
    /// Removes the permission of a user in a virtual host. The user cannot even connect to it any more.
    ClearPermission { user: String, virtual_host: String },
    /// Sets the permission of a user for the MQTT topics in a virtual host.
    SetTopicPermission { user: String, virtual_host: String, permission: TopicPermission },
    /// Removes the permissions of a user for topics in a virtual host. RabbitMQ then limits no topics.
    ClearTopicPermission { user: String, virtual_host: String },
    /// Closes all connections of a user, whether the user still exists or not.
    CloseConnections { user: String },
}

impl fmt::Display for UserAction {
    /// Omits passwords and their hashes (invariant I8).
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Put { user, tags, .. } => write!(f, "put user {user} [{}]", tags.iter().cloned().collect::<Vec<_>>().join(",")),
            Self::Delete { user } => write!(f, "delete user {user}"),
            Self::SetPermission { user, virtual_host, permission: Permission { configure, write, read } } => {
                write!(f, "permit {user} in {virtual_host}: configure {configure}, write {write}, read {read}")
            }
            Self::ClearPermission { user, virtual_host } => write!(f, "permit {user} nothing in {virtual_host}"),
            Self::SetTopicPermission { user, virtual_host, permission: TopicPermission { write, read } } => {
                write!(f, "permit {user} topics in {virtual_host}: publish {write}, subscribe {read}")
            }
            Self::ClearTopicPermission { user, virtual_host } => write!(f, "limit no topics of {user} in {virtual_host}"),
            Self::CloseConnections { user } => write!(f, "close connections of {user}"),
        }
    }
}

impl ObservedUsers {
    /// Applies an action that succeeded. The broker's state remains authoritative: the next read replaces all of this.
    pub fn apply(&mut self, action: &UserAction) {
        match action {
            UserAction::Put { user, password_hash, tags } => {
                let (permissions, topic_permissions) = self
                    .users
                    .remove(user)
                    .map(|existing| (existing.permissions, existing.topic_permissions))
                    .unwrap_or_default();
                let (tags, password_hash) = (tags.clone(), password_hash.clone());
                self.users.insert(user.clone(), ObservedUser { tags, password_hash, permissions, topic_permissions });
            }
            UserAction::Delete { user } => drop(self.users.remove(user)),
            UserAction::SetPermission { user, virtual_host, permission } => {
                if let Some(existing) = self.users.get_mut(user) {
                    existing.permissions.insert(virtual_host.clone(), permission.clone());
                }
            }
            UserAction::ClearPermission { user, virtual_host } => {
                if let Some(existing) = self.users.get_mut(user) {
                    existing.permissions.remove(virtual_host);
                }
            }
            UserAction::SetTopicPermission { user, virtual_host, permission } => {
                if let Some(existing) = self.users.get_mut(user) {
                    existing.topic_permissions.insert(virtual_host.clone(), permission.clone());
                }
            }
            UserAction::ClearTopicPermission { user, virtual_host } => {
                if let Some(existing) = self.users.get_mut(user) {
                    existing.topic_permissions.remove(virtual_host);
                }
            }
            UserAction::CloseConnections { .. } => {}
        }
    }
}
