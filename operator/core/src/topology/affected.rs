//! Finds the Kubernetes objects that a change in their virtual host affects.

use std::collections::{BTreeMap, BTreeSet};

use super::default_policies::shared_policies;
use super::model::{Binding, DestinationKind};
use super::observed::{ObservedQueue, ObservedVirtualHost, QueueState};
use super::owner::Owner;
use super::plan::{Action, Plan};
use super::virtual_host::{DEAD_LETTER_EXCHANGE, DISCARD};

/// Kubernetes objects whose broker objects differ between two observations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Affected {
    /// Whether something that all objects depend on has changed: each object must be reconciled.
    pub everything: bool,
    /// Objects whose broker objects were created, deleted or changed.
    pub structure: BTreeSet<Owner>,
    /// Objects of which only message or consumer counts changed.
    pub counts: BTreeSet<Owner>,
}

/// Compares two observations. Ignores broker objects that belong to no object of Entente.
pub fn affected(old: &ObservedVirtualHost, new: &ObservedVirtualHost) -> Affected {
    let mut affected = Affected {
        everything: old.tags != new.tags
            || old.limits != new.limits
            || [DEAD_LETTER_EXCHANGE, DISCARD].iter().any(|name| old.exchanges.get(*name) != new.exchanges.get(*name))
            || old.queues.contains_key(DISCARD) != new.queues.contains_key(DISCARD)
            || shared_policies().iter().any(|policy| old.policies.get(&policy.name) != new.policies.get(&policy.name)),
        ..Affected::default()
    };
    for name in keys(&old.queues, &new.queues) {
        match (old.queues.get(name), new.queues.get(name)) {
            (Some(before), Some(after)) if is_alike(before, after) => {
                if before.counts != after.counts {
                    affected.counts.extend(Owner::of_queue(name));
                }
            }
            _ => affected.structure.extend(Owner::of_queue(name)),
        }
    }
    for name in keys(&old.exchanges, &new.exchanges) {
        if old.exchanges.get(name) != new.exchanges.get(name) {
            affected.structure.extend(Owner::of_exchange(name));
        }
    }
    for name in keys(&old.policies, &new.policies) {
        if old.policies.get(name) != new.policies.get(name) {
            affected.structure.extend(Owner::of_policy(name));
        }
    }
    for binding in old.bindings.symmetric_difference(&new.bindings) {
        let Binding { source, routing_key, destination: _, destination_kind: _, arguments: _ } = binding;
        let owners = [Owner::of_exchange(source), owner_of_destination(binding)];
        // A dead letter has the name of its original queue as routing key.
        let dead_letter_source = (source == DEAD_LETTER_EXCHANGE).then(|| Owner::of_queue(routing_key)).flatten();
        affected.structure.extend(owners.into_iter().flatten().chain(dead_letter_source));
    }
    affected
}

/// Returns the objects at the other end of the bindings that a plan adds or removes. Their status reports these bindings.
pub fn affected_by_plan(plan: &Plan, before: &ObservedVirtualHost) -> BTreeSet<Owner> {
    let mut touched = BTreeSet::new();
    for action in plan.actions() {
        match action {
            Action::Bind(binding) | Action::Unbind(binding) => touched.extend(Owner::of_exchange(&binding.source)),
            Action::DeleteQueue { name } => {
                let bound = before.bindings.iter().filter(|binding| binding.leads_to_queue(name));
                touched.extend(bound.filter_map(|binding| Owner::of_exchange(&binding.source)));
            }
            Action::DeleteExchange { name } => {
                touched.extend(before.bindings_from(name).filter_map(owner_of_destination));
            }
            Action::DeclareExchange(_) => touched.extend(unbound(before)),
            _ => {}
        }
    }
    touched
}

/// Returns the Subscriptions whose queue has no binding: they may wait for the exchange that was just declared. When
/// somebody deletes a Topic's exchange, its bindings are deleted too. A Subscription that is reconciled before the Topic
/// has no exchange to bind to.
fn unbound(observed: &ObservedVirtualHost) -> impl Iterator<Item = Owner> {
    let bound: BTreeSet<&str> = observed.bindings.iter().map(|binding| binding.destination.as_str()).collect();
    let unbound = observed.queues.keys().filter(move |name| !bound.contains(name.as_str()));
    unbound.filter_map(|name| Owner::of_queue(name)).filter(|owner| matches!(owner, Owner::Subscription { .. }))
}

/// Returns the owner of a binding's destination.
fn owner_of_destination(Binding { destination, destination_kind, .. }: &Binding) -> Option<Owner> {
    match destination_kind {
        DestinationKind::Queue => Owner::of_queue(destination),
        DestinationKind::Exchange => Owner::of_exchange(destination),
    }
}

/// Returns the part of a virtual host that concerns one object: its own broker objects, those that all objects depend on,
/// and the destinations of its bindings. With thousands of queues, a copy of the whole virtual host would cost more than
/// the work on the copy.
pub fn restricted_to(observed: &ObservedVirtualHost, owner: &Owner) -> ObservedVirtualHost {
    let is_owned = |found: Option<Owner>| found.as_ref() == Some(owner);
    let is_relevant = |found: Option<Owner>| found.is_none_or(|found| found == *owner);
    let concerns_owner = |binding: &&Binding| {
        let routes_its_dead_letters = binding.source == DEAD_LETTER_EXCHANGE && is_owned(Owner::of_queue(&binding.routing_key));
        routes_its_dead_letters || is_owned(Owner::of_exchange(&binding.source)) || is_owned(owner_of_destination(binding))
    };
    let bindings: BTreeSet<Binding> = observed.bindings.iter().filter(concerns_owner).cloned().collect();
    let destinations: BTreeSet<&str> = bindings.iter().map(|binding| binding.destination.as_str()).collect();
    let ObservedVirtualHost { tags, queues, exchanges, policies, bindings: _, limits, observed_at: seen_at } = observed;
    ObservedVirtualHost {
        tags: tags.clone(),
        queues: filtered(queues, |name| destinations.contains(name) || is_relevant(Owner::of_queue(name))),
        exchanges: filtered(exchanges, |name| destinations.contains(name) || is_relevant(Owner::of_exchange(name))),
        policies: filtered(policies, |name| is_relevant(Owner::of_policy(name))),
        bindings: bindings.clone(),
        limits: limits.clone(),
        observed_at: *seen_at,
    }
}

fn filtered<V: Clone>(all: &BTreeMap<String, V>, is_included: impl Fn(&str) -> bool) -> BTreeMap<String, V> {
    all.iter().filter(|(name, _)| is_included(name)).map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// Returns every object that has a queue or exchange in the virtual host.
pub fn owners_in(observed: &ObservedVirtualHost) -> BTreeSet<Owner> {
    let queues = observed.queues.keys().filter_map(|name| Owner::of_queue(name));
    queues.chain(observed.exchanges.keys().filter_map(|name| Owner::of_exchange(name))).collect()
}

fn keys<'a, V>(old: &'a BTreeMap<String, V>, new: &'a BTreeMap<String, V>) -> impl Iterator<Item = &'a String> {
    old.keys().chain(new.keys().filter(|key| !old.contains_key(*key)))
}

/// Returns whether at most the counts differ.
fn is_alike(before: &ObservedQueue, after: &ObservedQueue) -> bool {
    let ObservedQueue { kind, arguments, durable, leader, members, online, counts: _ } = before;
    (kind, arguments, durable, leader, members, online)
        == (&after.kind, &after.arguments, &after.durable, &after.leader, &after.members, &after.online)
}

/// Updates the state of the queue members and the counts. Skips queues that the observation lacks: they are newer than the
/// observation, or deleted. The next full read of the virtual host shows which.
pub fn update_queue_states(observed: &mut ObservedVirtualHost, standings: BTreeMap<String, QueueState>) -> Affected {
    let mut affected = Affected::default();
    for (name, standing) in standings {
        let Some(queue) = observed.queues.get_mut(&name) else { continue };
        let before = queue.clone();
        queue.update_state(standing);
        if !is_alike(&before, queue) {
            affected.structure.extend(Owner::of_queue(&name));
        } else if before.counts != queue.counts {
            affected.counts.extend(Owner::of_queue(&name));
        }
    }
    affected
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::resource::TopologyResource;
    use crate::topology::diff::diff;
    use crate::topology::model::{Arguments, ExchangeDeclaration, QueueDeclaration, QueueKind};
    use crate::topology::observed::Counts;
    use crate::topology::virtual_host;
    use crate::topology::virtual_host::virtual_host;

    fn q() -> Owner {
        Owner::Queue("q".into())
    }

    fn complete() -> ObservedVirtualHost {
        let mut observed = ObservedVirtualHost::default();
        let foundation = virtual_host::diff(&virtual_host("shop", "u"), &[], None).unwrap();
        foundation.actions().for_each(|action| observed.apply(action));
        let queue = entente_crds::Queue::new("q", serde_json::from_value(json!({"maxLength": 5})).unwrap());
        let stages = entente_crds::Queue::desired(&queue.validate().unwrap());
        for stage in [&stages.usable, &stages.complete] {
            diff(stage, &observed.clone()).unwrap().actions().for_each(|action| observed.apply(action));
        }
        observed
    }

    #[test]
    fn no_change_affects_no_object() {
        assert_eq!(affected(&complete(), &complete()), Affected::default());
    }

    #[test]
    fn each_broker_object_of_a_queue_leads_to_the_queue() {
        let changes: [fn(&mut ObservedVirtualHost); 5] = [
            |observed| drop(observed.queues.remove("q")),
            |observed| drop(observed.queues.remove("q.dead")),
            |observed| drop(observed.policies.remove("entente.queue.q")),
            |observed| observed.bindings.clear(),
            |observed| observed.queues.get_mut("q").unwrap().leader = Some("elsewhere".into()),
        ];
        for change in changes {
            let mut after = complete();
            change(&mut after);
            for (old, new) in [(&complete(), &after), (&after, &complete())] {
                let found = affected(old, new);
                assert!(!found.everything && found.structure.contains(&q()), "{found:?}");
            }
        }
    }

    #[test]
    fn the_view_around_an_object_has_all_that_its_deletion_needs() {
        let mut all = complete();
        let other = entente_crds::Queue::new("p", serde_json::from_value(json!({"maxLength": 5})).unwrap());
        let stages = entente_crds::Queue::desired(&other.validate().unwrap());
        for stage in [&stages.usable, &stages.complete] {
            diff(stage, &all.clone()).unwrap().actions().for_each(|action| all.apply(action));
        }
        assert_eq!(restricted_to(&all, &q()), ObservedVirtualHost { observed_at: all.observed_at, ..complete() });
        all.bindings.insert(Binding::new("queue.q", "p", "tap"));
        let observed = restricted_to(&all, &q());
        assert!(observed.queues.contains_key("p") && !observed.queues.contains_key("p.dead"), "{observed:?}");
    }

    /// Seen: the Subscription was reconciled first, found no exchange to bind to, and was requeued 5 s later.
    #[test]
    fn an_exchange_that_is_declared_again_affects_subscriptions_without_binding() {
        let mut before = ObservedVirtualHost::default();
        for name in ["subscription.n.lost", "subscription.n.bound", "q"] {
            let queue = QueueDeclaration { name: name.into(), kind: QueueKind::Quorum, arguments: Arguments::new() };
            before.apply(&Action::DeclareQueue(queue));
        }
        before.bindings.insert(Binding::new("topic.u", "subscription.n.bound", ""));
        let exchange = ExchangeDeclaration { name: "topic.t".into(), kind: "x-sql".into(), arguments: Arguments::new() };
        let lost = Owner::Subscription { namespace: "n".into(), name: "lost".into() };
        assert_eq!(affected_by_plan(&Plan::of(Action::DeclareExchange(exchange)), &before), BTreeSet::from([lost]));
    }

    #[test]
    fn a_subscription_that_comes_or_goes_concerns_its_topic_and_the_other_way_round() {
        let topic = BTreeSet::from([Owner::Topic("t".into())]);
        let subscription = Owner::Subscription { namespace: "n".into(), name: "s".into() };
        let binding = Binding::new("topic.t", "subscription.n.s", "");
        let mut before = ObservedVirtualHost::default();
        before.bindings.insert(binding.clone());
        let touched_by = |action: Action| affected_by_plan(&Plan::of(action), &before);
        assert_eq!(touched_by(Action::Bind(binding)), topic);
        assert_eq!(touched_by(Action::DeleteQueue { name: "subscription.n.s".into() }), topic);
        assert_eq!(touched_by(Action::DeleteExchange { name: "topic.t".into() }), BTreeSet::from([subscription]));
    }

    #[test]
    fn what_all_objects_depend_on_affects_all() {
        let changes: [fn(&mut ObservedVirtualHost); 4] = [
            |observed| observed.exchanges.clear(),
            |observed| drop(observed.policies.remove("entente.default")),
            |observed| observed.tags.clear(),
            |observed| {
                observed.limits.insert("max-queues".into(), 1);
            },
        ];
        for change in changes {
            let mut after = complete();
            change(&mut after);
            assert!(affected(&complete(), &after).everything);
        }
    }

    #[test]
    fn the_state_of_queue_members_is_updated_without_a_full_read() {
        let mut observed = complete();
        let nodes = |names: &[&str]| names.iter().map(|name| (*name).into()).collect::<Vec<_>>();
        observed.queues.get_mut("q").unwrap().members = nodes(&["a", "b", "c"]);
        let counts = Some(Counts { ready: 1, ..Counts::default() });
        let mut update = |online: &[&str], leader: &str| {
            let standing = QueueState { leader: Some(leader.into()), members: None, online: Some(nodes(online)), counts };
            let found = update_queue_states(
                &mut observed,
                BTreeMap::from([("q".to_owned(), standing.clone()), ("unknown".to_owned(), standing)]),
            );
            (found, observed.queues["q"].clone())
        };
        let (found, queue) = update(&["a", "b", "c"], "a");
        assert_eq!((found.structure, queue.counts), (BTreeSet::from([q()]), counts));
        assert_eq!(update(&["a", "b", "c"], "a").0, Affected::default(), "nothing is new");
        let (found, queue) = update(&["a"], "a");
        assert_eq!((found.structure, queue.counts, queue.leader), (BTreeSet::from([q()]), None, None), "no majority (I5)");
    }

    #[test]
    fn a_change_of_counts_alone_is_distinguished() {
        let mut after = complete();
        after.queues.get_mut("q.dead").unwrap().counts = Some(Counts { ready: 1, ..Counts::default() });
        let found = affected(&complete(), &after);
        assert_eq!(found.counts, BTreeSet::from([q()]));
        assert!(found.structure.is_empty());
    }
}
