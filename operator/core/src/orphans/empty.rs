//! Finds orphans that can be deleted early, because nothing in them could be missed.

use crate::client::users::{ObservedUser, ObservedUsers};
use crate::topology::default_policies::{dotted_dead_letter_policy, shared_policies};
use crate::topology::observed::{ObservedQueue, ObservedVirtualHost};
use crate::topology::owner::Owner;
use crate::topology::reserved_names::is_derived;
use crate::topology::virtual_host::DEAD_LETTER_EXCHANGE;

/// Prefix of the queues and exchanges that Entente creates for itself.
const OWN_PREFIX: &str = "entente.";
/// RabbitMQ's tag for administrators.
const ADMINISTRATOR: &str = "administrator";

/// Returns whether an orphan is vacant: it holds no messages, nothing in it was created by others, and no user except
/// administrators has permissions for it. `observed` must have fresh counts.
pub fn is_vacant(name: &str, observed: &ObservedVirtualHost, users: &ObservedUsers) -> bool {
    let ObservedVirtualHost { tags: _, queues, exchanges, policies, bindings: _, limits: _, observed_at: _ } = observed;
    let is_managed = |queue: &str, state: &ObservedQueue| {
        // A Queue may have any name. The arguments that RabbitMQ has fixed for the queue distinguish it from a queue
        // that another owner declared.
        let has_dead_letter_exchange =
            state.arguments.get("x-dead-letter-exchange").is_some_and(|exchange| exchange == DEAD_LETTER_EXCHANGE);
        has_dead_letter_exchange || queue.starts_with(OWN_PREFIX) || (is_derived(queue) && Owner::of_queue(queue).is_some())
    };
    let shared = [&shared_policies()[..], &[dotted_dead_letter_policy()]].concat();
    let is_shared = |policy: &str| shared.iter().any(|shared| shared.name == policy);
    let is_used = |user: &ObservedUser| user.permissions.contains_key(name) && !user.tags.contains(ADMINISTRATOR);
    queues.iter().all(|(queue, state)| is_managed(queue, state) && state.counts.is_some_and(|counts| counts.messages() == 0))
        && exchanges.keys().all(|exchange| exchange.starts_with(OWN_PREFIX) || Owner::of_exchange(exchange).is_some())
        && policies.keys().all(|policy| is_shared(policy) || Owner::of_policy(policy).is_some())
        && !users.users.values().any(is_used)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;
    use crate::client::password_hash::{Password, PasswordHash};
    use crate::client::users::Permission;
    use crate::resource::TopologyResource;
    use crate::topology::diff::diff;
    use crate::topology::model::{Arguments, ExchangeDeclaration, Policy, QueueDeclaration, QueueKind};
    use crate::topology::observed::Counts;
    use crate::topology::plan::Action;
    use crate::topology::virtual_host;
    use crate::topology::virtual_host::virtual_host;

    #[test]
    fn i1_only_what_nobody_can_miss_is_vacant() {
        let mut observed = ObservedVirtualHost::default();
        virtual_host::diff(&virtual_host("shop", "u"), &[], None).unwrap().actions().for_each(|action| observed.apply(action));
        for spec in [json!({}), json!({"type": "Classic", "maxLength": 5}), json!({"partitions": {"count": 2, "by": "customer"}})]
        {
            let queue = entente_crds::Queue::new(&format!("q{}", observed.queues.len()), serde_json::from_value(spec).unwrap());
            let stages = entente_crds::Queue::desired(&queue.validate().unwrap());
            for stage in [&stages.usable, &stages.complete] {
                diff(stage, &observed.clone()).unwrap().actions().for_each(|action| observed.apply(action));
            }
        }
        observed.queues.values_mut().for_each(|queue| queue.counts = Some(Counts::default()));
        let user = |tag: &str| {
            let all = || ".*".to_owned();
            let may = Permission { configure: all(), write: all(), read: all() };
            let password_hash = PasswordHash::of("u", &Password::new("x".into()));
            let observed = ObservedUser {
                tags: [tag.to_owned()].into(),
                password_hash,
                permissions: BTreeMap::from([("shop".into(), may)]),
                topic_permissions: BTreeMap::new(),
            };
            ObservedUsers { users: BTreeMap::from([("u".to_owned(), observed)]), ..ObservedUsers::default() }
        };
        let operator = user("administrator");
        assert!(is_vacant("shop", &observed, &operator), "{observed:?}");
        assert!(!is_vacant("shop", &observed, &user("")), "somebody may send there");
        let changes: [fn(&mut ObservedVirtualHost); 5] = [
            |observed| observed.queues.get_mut("q0.dead").unwrap().counts = Some(Counts { delayed: 1, ..Counts::default() }),
            |observed| observed.queues.get_mut("q0").unwrap().counts = None,
            |observed| {
                observed.apply(&Action::DeclareQueue(QueueDeclaration {
                    name: "theirs".into(),
                    kind: QueueKind::Quorum,
                    arguments: Arguments::new(),
                }));
                observed.queues.get_mut("theirs").unwrap().counts = Some(Counts::default());
            },
            |observed| {
                let theirs = ExchangeDeclaration { name: "theirs".into(), kind: "fanout".into(), arguments: Arguments::new() };
                observed.apply(&Action::DeclareExchange(theirs));
            },
            |observed| {
                let theirs = Policy { name: "theirs".into(), ..shared_policies()[0].clone() };
                observed.apply(&Action::PutPolicy(theirs));
            },
        ];
        for change in changes {
            let mut other = observed.clone();
            change(&mut other);
            assert!(!is_vacant("shop", &other, &operator), "{other:?}");
        }
    }
}
