//! `(desired, observed) → actions` for the broker users of one Client.
//!
//! RabbitMQ checks a permission when a link attaches, or at the first message to an address, and caches the answer for the
//! whole session. So a revoked right remains in use until the connections are closed. The operator closes them after it has
//! set the permission. A tag ([`CLOSING`]) records that the connections must still be closed, in case the operator is
//! interrupted before.

use std::collections::{BTreeMap, BTreeSet};

use super::password_hash::PasswordHash;
use super::permissions::Rights;
use super::users::{ObservedUser, ObservedUsers, UserAction};

/// Tag of a user whose connections must still be closed. The tag grants no rights.
pub const CLOSING: &str = "entente-closing";

/// Desired users of a Client.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Desired {
    /// Tag that proves the ownership of the users.
    pub owner_tag: String,
    /// Users that can log in.
    pub active_users: Vec<ActiveUser>,
    /// Virtual host in which the users have rights.
    pub virtual_host: String,
    /// Rights in the virtual host. A user without rights cannot even connect.
    pub rights: Rights,
    /// Users of the Client that must be deleted.
    pub surplus: Vec<String>,
}

/// User that can log in.
#[derive(Clone, Debug, PartialEq)]
pub struct ActiveUser {
    pub user: String,
    /// Hash of the password. `None` if unknown: the password then stays unchanged.
    pub password_hash: Option<PasswordHash>,
}

/// User that has a desired name and another owner.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the broker has a user {user} that is not of this Broker (it lacks the tag {tag}); it is left alone. Delete it there, or create a Client of another name"
)]
pub struct ForeignUser {
    pub user: String,
    /// Missing tag, which would prove the ownership.
    pub tag: String,
}

/// Returns the actions that lead from the observed to the desired state, in order.
pub fn diff(desired: &Desired, observed: &ObservedUsers) -> Result<Vec<UserAction>, ForeignUser> {
    let mut actions = Vec::new();
    for alive in &desired.active_users {
        match observed.users.get(&alive.user) {
            Some(existing) if !existing.tags.contains(&desired.owner_tag) => {
                return Err(ForeignUser { user: alive.user.clone(), tag: desired.owner_tag.clone() });
            }
            existing => diff_user(desired, alive, existing, &mut actions),
        }
    }
    for user in &desired.surplus {
        // A surplus user may have been deleted already, or may have another owner (invariant I2).
        if observed.users.get(user).is_some_and(|existing| existing.tags.contains(&desired.owner_tag)) {
            actions.push(UserAction::Delete { user: user.clone() });
            actions.push(UserAction::CloseConnections { user: user.clone() });
        }
    }
    Ok(actions)
}

fn diff_user(desired: &Desired, alive: &ActiveUser, existing: Option<&ObservedUser>, actions: &mut Vec<UserAction>) {
    let Some(password_hash) = alive.password_hash.clone().or_else(|| existing.map(|existing| existing.password_hash.clone()))
    else {
        // The user was deleted by hand, and its password is unknown. So the user cannot be restored. The Secret names a
        // newer user.
        return;
    };
    let user = &alive.user;
    let put = |tags: &[&str]| UserAction::Put {
        user: user.clone(),
        password_hash: password_hash.clone(),
        tags: tags.iter().map(|tag| (*tag).to_owned()).collect(),
    };
    let owner_tag = desired.owner_tag.as_str();
    let permission_changes = permission_changes(desired, user, existing);
    let must_close_connections = existing.is_some_and(|existing| existing.tags.contains(CLOSING) || !covers(desired, existing));
    let is_marked = existing.is_some_and(|existing| existing.tags.contains(CLOSING));
    let has_settings = |existing: &ObservedUser, tags: &[&str]| {
        existing.password_hash == password_hash
            && existing.tags == tags.iter().map(|tag| (*tag).to_owned()).collect::<BTreeSet<_>>()
    };
    if must_close_connections {
        if !(is_marked && existing.is_some_and(|existing| has_settings(existing, &[owner_tag, CLOSING]))) {
            actions.push(put(&[owner_tag, CLOSING]));
        }
        actions.extend(permission_changes);
        actions.push(UserAction::CloseConnections { user: user.clone() });
        actions.push(put(&[owner_tag]));
        return;
    }
    if !existing.is_some_and(|existing| has_settings(existing, &[owner_tag])) {
        actions.push(put(&[owner_tag]));
    }
    actions.extend(permission_changes);
}

/// Returns whether the desired rights include everything that a user may do now.
fn covers(desired: &Desired, existing: &ObservedUser) -> bool {
    existing.permissions.iter().all(|(host, permission)| {
        *host == desired.virtual_host
            && !desired.rights.is_empty()
            && desired.rights.include(permission, existing.topic_permissions.get(host))
    })
}

/// Returns the changes of permissions. RabbitMQ allows all topics to a user without a permission for topics. So this permission
/// is set before the user may use MQTT, and removed afterwards.
fn permission_changes(desired: &Desired, user: &str, existing: Option<&ObservedUser>) -> Vec<UserAction> {
    let topics = (!desired.rights.topics.is_empty()).then(|| desired.rights.topics.permission());
    let existing_topics = |host: &str| existing.and_then(|existing| existing.topic_permissions.get(host));
    let set_topics = topics.clone().filter(|topics| existing_topics(&desired.virtual_host) != Some(topics)).map(|permission| {
        UserAction::SetTopicPermission { user: user.to_owned(), virtual_host: desired.virtual_host.clone(), permission }
    });
    let surplus_topics = existing
        .into_iter()
        .flat_map(|existing| existing.topic_permissions.keys())
        .filter(|host| topics.is_none() || **host != desired.virtual_host)
        .map(|host| UserAction::ClearTopicPermission { user: user.to_owned(), virtual_host: host.clone() });
    set_topics.into_iter().chain(name_permission_changes(desired, user, existing)).chain(surplus_topics).collect()
}

fn name_permission_changes(desired: &Desired, user: &str, existing: Option<&ObservedUser>) -> Vec<UserAction> {
    let desired_permission = (!desired.rights.is_empty()).then(|| desired.rights.permission());
    let mut changes = Vec::new();
    let existing_permission = |host: &str| existing.and_then(|existing| existing.permissions.get(host));
    if let Some(permission) = desired_permission
        .clone()
        .filter(|desired_permission| existing_permission(&desired.virtual_host) != Some(desired_permission))
    {
        let virtual_host = desired.virtual_host.clone();
        changes.push(UserAction::SetPermission { user: user.to_owned(), virtual_host, permission });
    }
    let existing_hosts = existing.into_iter().flat_map(|existing| existing.permissions.keys());
    changes.extend(
        existing_hosts
            .filter(|host| desired_permission.is_none() || **host != desired.virtual_host)
            .map(|host| UserAction::ClearPermission { user: user.to_owned(), virtual_host: host.clone() }),
    );
    changes
}

/// Returns the actions that revoke rights that are no longer granted, and change nothing else. This is for a Client that is
/// paused or whose spec is invalid: a mistake in its spec must not preserve a right that another namespace has revoked
/// (invariant I3).
///
/// `users` are the names of this Client's users. `allowed` has the declared and granted rights by virtual host.
pub fn revoke(
    owner_tag: &str,
    users: &[String],
    allowed: &BTreeMap<String, Rights>,
    observed: &ObservedUsers,
) -> Vec<UserAction> {
    let nothing = Rights::default();
    let mut actions = Vec::new();
    for user in users {
        let Some(existing) = observed.users.get(user).filter(|existing| existing.tags.contains(owner_tag)) else { continue };
        let mut changes = Vec::new();
        for (host, permission) in &existing.permissions {
            let rights = allowed.get(host).unwrap_or(&nothing);
            let topics = existing.topic_permissions.get(host);
            if !rights.is_empty() && rights.include(permission, topics) {
                continue;
            }
            let (user, virtual_host, left) = (user.clone(), host.clone(), rights.common_with(permission, topics));
            if !left.topics.is_empty() {
                let permission = left.topics.permission();
                let (user, virtual_host) = (user.clone(), virtual_host.clone());
                changes.push(UserAction::SetTopicPermission { user, virtual_host, permission });
            }
            changes.push(if left.is_empty() {
                UserAction::ClearPermission { user, virtual_host }
            } else {
                UserAction::SetPermission { user, virtual_host, permission: left.permission() }
            });
        }
        let is_marked = existing.tags.contains(CLOSING);
        if changes.is_empty() && !is_marked {
            continue;
        }
        let put = |tags: &[&str]| UserAction::Put {
            user: user.clone(),
            password_hash: existing.password_hash.clone(),
            tags: tags.iter().map(|tag| (*tag).to_owned()).collect(),
        };
        if !is_marked {
            actions.push(put(&[owner_tag, CLOSING]));
        }
        actions.extend(changes);
        actions.push(UserAction::CloseConnections { user: user.clone() });
        actions.push(put(&[owner_tag]));
    }
    actions
}

#[cfg(test)]
mod tests {
    use super::super::mqtt_topics::{TopicRights, expression};
    use super::super::password_hash::Password;
    use super::super::users::Permission;
    use super::*;

    const TAG: &str = "entente-broker-u";

    fn hash(password: &str) -> PasswordHash {
        PasswordHash::of("shop.web.1", &Password::new(password.into()))
    }

    fn rights(write: &[&str], read: &[&str]) -> Rights {
        let set = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        Rights { write: set(write), read: set(read), ..Rights::default() }
    }

    fn desired(rights: Rights) -> Desired {
        Desired {
            owner_tag: TAG.into(),
            active_users: vec![ActiveUser { user: "shop.web.1".into(), password_hash: Some(hash("a")) }],
            virtual_host: "shop".into(),
            rights,
            surplus: Vec::new(),
        }
    }

    fn made(desired: &Desired) -> ObservedUsers {
        let mut observed = ObservedUsers::default();
        diff(desired, &observed.clone()).unwrap().iter().for_each(|action| observed.apply(action));
        observed
    }

    fn words(desired: &Desired, observed: &ObservedUsers) -> Vec<String> {
        let actions = diff(desired, observed).unwrap();
        let mut after = observed.clone();
        for action in &actions {
            after.apply(action);
        }
        assert_eq!(diff(desired, &after), Ok(Vec::new()), "what was done leaves nothing to do");
        // The next attempt leads to the same result if the operator is interrupted after any action.
        for cut in 0..actions.len() {
            let mut partly = observed.clone();
            actions[..cut].iter().for_each(|action| partly.apply(action));
            let rest = diff(desired, &partly).unwrap();
            for action in &rest {
                partly.apply(action);
            }
            assert_eq!(partly, after, "cut off after {cut}");
            let closes =
                |actions: &[UserAction]| actions.iter().any(|action| matches!(action, UserAction::CloseConnections { .. }));
            let deleted = actions[..cut].iter().any(|action| matches!(action, UserAction::Delete { .. }));
            // The broker itself closes the connections of a deleted user.
            assert!(
                !closes(&actions) || closes(&actions[..cut]) || closes(&rest) || deleted,
                "connections stay open if cut off after {cut}"
            );
        }
        actions.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_new_user_has_its_password_before_its_rights() {
        let target = desired(rights(&["t"], &["q"]));
        assert_eq!(
            words(&target, &ObservedUsers::default()),
            ["put user shop.web.1 [entente-broker-u]", r"permit shop.web.1 in shop: configure ^$, write ^(t)\z, read ^(q)\z"]
        );
    }

    #[test]
    fn i6_what_is_as_desired_is_left_alone() {
        for target in [desired(rights(&["t"], &["q"])), desired(Rights::default())] {
            assert_eq!(diff(&target, &made(&target)), Ok(Vec::new()));
        }
    }

    #[test]
    fn more_rights_close_nothing() {
        let observed = made(&desired(rights(&["t"], &[])));
        assert_eq!(words(&desired(rights(&["t", "u"], &["q"])), &observed).len(), 1);
    }

    #[test]
    fn fewer_rights_close_the_connections() {
        let observed = made(&desired(rights(&["t"], &["q"])));
        assert_eq!(
            words(&desired(rights(&["t"], &[])), &observed),
            [
                "put user shop.web.1 [entente-broker-u,entente-closing]",
                r"permit shop.web.1 in shop: configure ^$, write ^(t)\z, read ^$",
                "close connections of shop.web.1",
                "put user shop.web.1 [entente-broker-u]"
            ]
        );
        let none = words(&desired(Rights::default()), &observed);
        assert_eq!(none[1], "permit shop.web.1 nothing in shop");
        assert!(none.contains(&"close connections of shop.web.1".to_owned()));
    }

    #[test]
    fn rights_that_somebody_added_are_taken_away_with_the_connections() {
        let target = desired(rights(&["t"], &["q"]));
        let all = Permission { configure: ".*".into(), write: ".*".into(), read: ".*".into() };
        for host in ["shop", "/", "other"] {
            let mut observed = made(&target);
            observed.users.get_mut("shop.web.1").unwrap().permissions.insert(host.into(), all.clone());
            assert!(words(&target, &observed).contains(&"close connections of shop.web.1".to_owned()), "{host}");
        }
    }

    #[test]
    fn topics_are_limited_before_mqtt_is_allowed_and_until_it_no_longer_is() {
        let topics = |pattern: &str| {
            let expressions = BTreeSet::from([expression(pattern).unwrap()]);
            let topics = TopicRights { publish: expressions.clone(), subscribe: expressions };
            desired(Rights { topics, ..rights(&["t"], &[]) })
        };
        let target = topics("a/+");
        assert_eq!(
            words(&target, &ObservedUsers::default())[1..],
            [
                r"permit shop.web.1 topics in shop: publish ^(a\.[^.#]*)\z, subscribe ^(a\.[^.#]*)\z",
                r"permit shop.web.1 in shop: configure ^$, write ^(amq\.topic|t)\z, read ^(amq\.topic)\z"
            ]
        );
        let observed = made(&target);
        assert_eq!(diff(&target, &observed), Ok(Vec::new()));
        let revoked = words(&desired(rights(&["t"], &[])), &observed);
        assert_eq!(revoked[1], r"permit shop.web.1 in shop: configure ^$, write ^(t)\z, read ^$");
        assert_eq!(revoked[2..4], ["limit no topics of shop.web.1 in shop", "close connections of shop.web.1"]);
        // Other topics, and topics that somebody no longer limits.
        assert!(words(&topics("b"), &observed).contains(&"close connections of shop.web.1".to_owned()));
        let mut unlimited = observed.clone();
        unlimited.users.get_mut("shop.web.1").unwrap().topic_permissions.clear();
        assert!(words(&target, &unlimited).contains(&"close connections of shop.web.1".to_owned()));
        // A Client that is paused loses what its spec does not name any more, and keeps the limits.
        let allowed = BTreeMap::from([("shop".to_owned(), topics("a/+").rights)]);
        let users = ["shop.web.1".to_owned()];
        assert!(revoke(TAG, &users, &allowed, &observed).is_empty());
        let limited = revoke(TAG, &users, &allowed, &unlimited);
        assert!(limited[1].to_string().starts_with("permit shop.web.1 topics in shop: publish ^(a"), "{limited:?}");
    }

    #[test]
    fn another_virtual_host_is_a_move() {
        let observed = made(&desired(rights(&["t"], &[])));
        let target = Desired { virtual_host: "other".into(), ..desired(rights(&["t"], &[])) };
        let done = words(&target, &observed);
        assert!(done.contains(&"permit shop.web.1 nothing in shop".to_owned()));
        assert!(done.iter().any(|word| word.starts_with("permit shop.web.1 in other")));
    }

    #[test]
    fn changed_passwords_and_tags_are_fixed() {
        let target = desired(rights(&["t"], &[]));
        let mut observed = made(&target);
        observed.users.get_mut("shop.web.1").unwrap().password_hash = hash("b");
        assert_eq!(words(&target, &observed), ["put user shop.web.1 [entente-broker-u]"]);
        let mut observed = made(&target);
        observed.users.get_mut("shop.web.1").unwrap().tags.insert("administrator".into());
        assert_eq!(words(&target, &observed), ["put user shop.web.1 [entente-broker-u]"]);
    }

    #[test]
    fn i2_a_user_without_the_owner_tag_is_not_touched() {
        let mut target = desired(rights(&["t"], &[]));
        let mut observed = made(&target);
        observed.users.get_mut("shop.web.1").unwrap().tags = BTreeSet::from(["entente-broker-other".into()]);
        assert!(diff(&target, &observed).is_err());
        target.active_users.clear();
        target.surplus.push("shop.web.1".into());
        assert_eq!(diff(&target, &observed), Ok(Vec::new()));
    }

    #[test]
    fn the_previous_user_has_the_same_rights_and_keeps_its_password() {
        let mut target = desired(rights(&["t"], &[]));
        let observed = made(&target);
        target.active_users[0].password_hash = None;
        target.active_users.push(ActiveUser { user: "shop.web.2".into(), password_hash: Some(hash("b")) });
        target.rights = rights(&["u"], &[]);
        let done = words(&target, &observed);
        assert!(done.iter().any(|word| word.starts_with(r"permit shop.web.1 in shop: configure ^$, write ^(u)")));
        // A user that was deleted by hand cannot be restored.
        target.active_users[0].user = "shop.web.0".into();
        assert!(words(&target, &observed).iter().all(|word| !word.contains("shop.web.0")));
    }

    #[test]
    fn what_is_surplus_goes_with_its_connections() {
        let mut target = desired(rights(&["t"], &[]));
        let observed = made(&target);
        target.active_users.clear();
        target.surplus.push("shop.web.1".into());
        assert_eq!(words(&target, &observed), ["delete user shop.web.1", "close connections of shop.web.1"]);
    }

    #[test]
    fn i3_what_is_paused_or_invalid_loses_what_is_taken_back_and_gains_nothing() {
        let observed = made(&desired(rights(&["t", "u"], &["q"])));
        let users = ["shop.web.1".to_owned(), "shop.web.2".to_owned()];
        let shrunk = |allowed: &[(&str, Rights)], observed: &ObservedUsers| {
            let allowed = allowed.iter().map(|(host, rights)| ((*host).to_owned(), rights.clone())).collect();
            let actions = revoke(TAG, &users, &allowed, observed);
            let mut after = observed.clone();
            for action in &actions {
                after.apply(action);
            }
            assert!(revoke(TAG, &users, &allowed, &after).is_empty());
            actions.iter().map(ToString::to_string).collect::<Vec<_>>()
        };
        assert!(shrunk(&[("shop", rights(&["t", "u", "v"], &["q", "r"]))], &observed).is_empty());
        assert_eq!(
            shrunk(&[("shop", rights(&["t", "v"], &[]))], &observed),
            [
                "put user shop.web.1 [entente-broker-u,entente-closing]",
                r"permit shop.web.1 in shop: configure ^$, write ^(t)\z, read ^$",
                "close connections of shop.web.1",
                "put user shop.web.1 [entente-broker-u]"
            ]
        );
        assert_eq!(shrunk(&[("other", rights(&["t", "u"], &["q"]))], &observed)[1], "permit shop.web.1 nothing in shop");
        // An interrupted revocation is completed, and a user of another owner is not touched (invariant I2).
        let mut cut = observed.clone();
        cut.users.get_mut("shop.web.1").unwrap().tags.insert(CLOSING.into());
        assert_eq!(shrunk(&[("shop", rights(&["t", "u"], &["q"]))], &cut).len(), 2);
        cut.users.get_mut("shop.web.1").unwrap().tags.clear();
        assert!(shrunk(&[], &cut).is_empty());
    }
}
