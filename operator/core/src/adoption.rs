//! Adopts virtual hosts and users that an earlier Broker object left on the volumes of a Broker.
//!
//! Tags at the broker name the owner by the uid of its Broker object. The data outlives that object: a Broker is
//! deleted and applied again, restored from a backup, or created again over its volumes. Where Entente runs the
//! nodes, everything with the tag of a Broker is on the volumes of this Broker, and so belongs to this Broker. An
//! external RabbitMQ may serve several Brokers, so there a person must hand objects over.

use crate::client::users::{ObservedUser, ObservedUsers, UserAction};
use crate::orphans::TaggedVirtualHost;
use crate::topology::model::VirtualHost;
use crate::topology::user_names::owner_of;
use crate::topology::virtual_host::{MANAGED_TAG, OWNER_TAG, owner_tag, virtual_host};

/// Returns the virtual hosts to adopt, with their new tags. The new tags no longer say when a virtual host became an
/// orphan, so its retention starts again.
pub fn virtual_hosts(hosts: &[TaggedVirtualHost], broker_uid: &str) -> Vec<VirtualHost> {
    let owner = owner_tag(broker_uid);
    let has_other_owner = |host: &&TaggedVirtualHost| {
        host.tags.contains(MANAGED_TAG) && !host.tags.contains(&owner) && host.tags.iter().any(|tag| tag.starts_with(OWNER_TAG))
    };
    hosts.iter().filter(has_other_owner).map(|host| virtual_host(&host.name, broker_uid)).collect()
}

/// Returns the changes that adopt the users of Clients. The users keep their passwords and permissions.
pub fn users(observed: &ObservedUsers, broker_uid: &str) -> Vec<UserAction> {
    let owner = owner_tag(broker_uid);
    let adopt = |(name, user): (&String, &ObservedUser)| {
        let ObservedUser { tags, password_hash, .. } = user;
        let has_other_owner =
            owner_of(name).is_some() && !tags.contains(&owner) && tags.iter().any(|tag| tag.starts_with(OWNER_TAG));
        let with_new_owner = |tag: &String| if tag.starts_with(OWNER_TAG) { owner.clone() } else { tag.clone() };
        has_other_owner.then(|| UserAction::Put {
            user: name.clone(),
            password_hash: password_hash.clone(),
            tags: tags.iter().map(with_new_owner).collect(),
        })
    };
    observed.users.iter().filter_map(adopt).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::client::password_hash::PasswordHash;
    use crate::orphans::orphan_tag;

    #[test]
    fn i2_only_what_has_a_brokers_tag_is_adopted() {
        let listed = |name: &str, tags: &[&str]| TaggedVirtualHost {
            name: name.into(),
            tags: tags.iter().map(|tag| (*tag).to_owned()).collect(),
        };
        let marked = orphan_tag(jiff::Timestamp::UNIX_EPOCH);
        let hosts = [
            listed("/", &[]),
            listed("theirs", &["production"]),
            listed("ours", &["entente", "entente-broker-new"]),
            listed("shop", &["entente", "entente-broker-old"]),
            listed("gone", &["entente", "entente-broker-old", &marked]),
        ];
        let adopted = virtual_hosts(&hosts, "new");
        assert_eq!(adopted, [virtual_host("shop", "new"), virtual_host("gone", "new")]);
    }

    #[test]
    fn i8_a_user_keeps_its_password_and_what_else_it_is() {
        let user = |tags: &[&str]| ObservedUser {
            tags: tags.iter().map(|tag| (*tag).to_owned()).collect(),
            password_hash: PasswordHash::new("hash".into()),
            permissions: BTreeMap::new(),
            topic_permissions: BTreeMap::new(),
        };
        let mut observed = ObservedUsers::default();
        for (name, tags) in [
            ("admin", &["administrator"][..]),
            ("shop.web.1", &["entente-broker-old", "monitoring"]),
            ("shop.web.2", &["entente-broker-new"]),
            ("somebody", &["entente-broker-old"]),
        ] {
            observed.users.insert(name.to_owned(), user(tags));
        }
        let changes = users(&observed, "new");
        let tags = ["entente-broker-new".to_owned(), "monitoring".to_owned()].into();
        assert_eq!(
            changes,
            [UserAction::Put { user: "shop.web.1".into(), password_hash: PasswordHash::new("hash".into()), tags }]
        );
        for change in &changes {
            observed.apply(change);
        }
        assert!(users(&observed, "new").is_empty());
    }
}
