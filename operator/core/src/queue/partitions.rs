//! Queue with partitions: several queues at the broker. All messages with the same value of one property go to the same
//! queue.
//!
//! ```text
//! queue.<q> ──► part.<q> ──► part.<q>.0
//!     │                 └──► part.<q>.1 …
//!     └──► taps
//! ```
//!
//! Clients send to the exchange `queue.<q>`, as for every Queue with taps. One binding leads from there to the exchange
//! that hashes, which gives every message to exactly one partition. RabbitMQ treats a message without the property, or with
//! a value that cannot be hashed, as a message without a value. All such messages go to one partition, like those of any
//! other value. So every message has a destination.

use entente_crds::queue::Grow;

use super::validate::{MAX_PARTITIONS, Partitioning, Settings};
use crate::topology::desired::{Claim, Desired, Scope};
use crate::topology::hash_exchange::HashExchange;
use crate::topology::model::Binding;
use crate::topology::names::{front_exchange, hash_exchange, partition_prefix, partition_queue};
use crate::topology::observed::{ObservedQueue, ObservedVirtualHost};
use crate::topology::owner::partition_number;

/// Returns the names of the partitions' queues.
pub fn names(queue: &str, count: usize) -> Vec<String> {
    (0..count.min(MAX_PARTITIONS)).map(|number| partition_queue(queue, number)).collect()
}

/// Returns the exchange that hashes, with the queues it distributes messages to.
pub fn hash_exchange_of(queue: &str, partitions: &Partitioning) -> HashExchange {
    let Partitioning { count, by, grow } = partitions;
    HashExchange {
        exchange: hash_exchange(queue),
        property: by.clone(),
        queues: names(queue, *count),
        grow_at_once: *grow == Grow::AtOnce,
    }
}

/// Adds the exchange that hashes, and the binding to it from the exchange that Clients send to.
pub fn add_hash_exchange(queue: &str, partitions: &Partitioning, usable: &mut Desired) {
    let (source, hash_exchange) = (front_exchange(queue), hash_exchange_of(queue, partitions));
    usable.exchanges.push(hash_exchange.declaration());
    usable.claims.push(Claim {
        scope: Scope::RoutingKey { source: source.clone(), routing_key: queue.to_owned() },
        bindings: vec![Binding::to_exchange(&source, &hash_exchange.exchange, queue)],
    });
    usable.hash_exchanges.push(hash_exchange);
}

/// Returns the queues that another value of `spec.partitions` created, and whose messages would be stranded with this one.
///
/// The API server rejects such a change. But a Queue can be created anew while the broker still has the queues of an
/// earlier Queue.
pub fn stranded(settings: &Settings) -> Vec<String> {
    let Settings { name, partitions, .. } = settings;
    match partitions {
        // Partitions are created in order, so the first one exists if any does.
        None => vec![partition_queue(name, 0)],
        Some(Partitioning { count, .. }) => {
            (*count..MAX_PARTITIONS).map(|number| partition_queue(name, number)).chain(std::iter::once(name.clone())).collect()
        }
    }
}

/// Returns the existing partitions in the order of their numbers.
pub fn existing<'a>(queue: &'a str, observed: &'a ObservedVirtualHost) -> Vec<(&'a String, &'a ObservedQueue)> {
    let prefix = partition_prefix(queue);
    let with_prefix = observed.queues.range(prefix.clone()..).take_while(|(name, _)| name.starts_with(&prefix));
    let mut partitions: Vec<_> =
        with_prefix.filter_map(|(name, state)| Some((partition_number(queue, name)?, name, state))).collect();
    partitions.sort_by_key(|(number, ..)| *number);
    partitions.into_iter().map(|(_, name, state)| (name, state)).collect()
}

#[cfg(test)]
mod tests {
    use entente_crds::Queue;
    use serde_json::{Value, json};

    use super::*;
    use crate::resource::{Stages, TopologyResource};
    use crate::topology::diff::diff;

    fn stages(spec: Value) -> Stages {
        Queue::desired(&Queue::new("q", serde_json::from_value(spec).unwrap()).validate().unwrap())
    }

    fn made(spec: Value) -> ObservedVirtualHost {
        let mut observed = ObservedVirtualHost::default();
        let Stages { usable, complete } = stages(spec);
        for stage in [usable, complete] {
            diff(&stage, &observed.clone()).unwrap().actions().for_each(|action| observed.apply(action));
        }
        observed
    }

    fn bindings(observed: &ObservedVirtualHost) -> Vec<(&str, &str)> {
        observed.bindings.iter().map(|binding| (binding.source.as_str(), binding.destination.as_str())).collect()
    }

    #[test]
    fn each_partition_has_the_settings_of_a_queue() {
        let spec = json!({"partitions": {"count": 2, "by": "customer"}, "singleActiveConsumer": true, "maxLength": 7});
        let observed = made(spec);
        assert_eq!(observed.queues.keys().collect::<Vec<_>>(), ["part.q.0", "part.q.1", "q.dead"]);
        for (name, queue) in super::existing("q", &observed) {
            assert_eq!(queue.arguments.to_map()["x-single-active-consumer"], json!(true), "{name}");
            assert_eq!(queue.arguments.to_map()["x-dead-letter-routing-key"], json!("q"), "{name}");
        }
        let policy = &observed.policies["entente.queue.q"];
        assert_eq!((policy.pattern.as_str(), policy.definition["max-length"].clone()), ("^part\\.q\\.[0-9]+$", json!(7)));
        assert_eq!(bindings(&observed), [("part.q", "part.q.0"), ("part.q", "part.q.1"), ("queue.q", "part.q"),]);
    }

    #[test]
    fn partitions_with_default_settings_share_the_policy() {
        let Stages { usable, .. } = stages(json!({"partitions": {"count": 2, "by": "k"}}));
        assert!(usable.policies.is_empty());
    }

    #[test]
    fn partitions_are_bound_before_messages_can_reach_them() {
        let tapped = json!({"partitions": {"count": 2, "by": "k"}, "taps": [{"name": "a", "queueRef": {"name": "audit"}}]});
        let plan = diff(&stages(tapped).usable, &ObservedVirtualHost::default()).unwrap();
        let at = |word: &str| plan.actions().position(|action| action.to_string().starts_with(word)).unwrap();
        assert!(at("bind part.q to part.q.1") < at("bind queue.q to part.q by"));
    }

    #[test]
    fn taps_are_bound_beside_the_partitions() {
        let spec = json!({"partitions": {"count": 2, "by": "k"}, "taps": [{"name": "a", "queueRef": {"name": "audit"}}]});
        let Stages { usable, .. } = stages(spec);
        let destinations: Vec<&str> =
            usable.claims.iter().flat_map(|claim| &claim.bindings).map(|binding| binding.destination.as_str()).collect();
        assert_eq!(destinations, ["part.q", "audit"]);
    }

    #[test]
    fn i1_fewer_partitions_than_exist_are_a_conflict_and_change_nothing() {
        let three = made(json!({"partitions": {"count": 3, "by": "k"}}));
        let two = stages(json!({"partitions": {"count": 2, "by": "k"}})).usable;
        assert_eq!(diff(&two, &three).unwrap_err().name, "part.q.2");
        let plain = stages(json!({})).usable;
        assert_eq!(diff(&plain, &three).unwrap_err().name, "part.q.0");
        assert_eq!(diff(&two, &made(json!({}))).unwrap_err().name, "q");
    }

    #[test]
    fn i2_another_property_is_a_conflict() {
        let observed = made(json!({"partitions": {"count": 2, "by": "k"}}));
        let conflict = diff(&stages(json!({"partitions": {"count": 2, "by": "other"}})).usable, &observed).unwrap_err();
        assert_eq!((conflict.what, conflict.name.as_str()), ("exchange", "part.q"));
    }

    #[test]
    fn partitions_are_read_in_the_order_of_their_numbers() {
        let mut observed = made(json!({"partitions": {"count": 12, "by": "k"}}));
        observed.queues.insert("part.q.x".into(), observed.queues["part.q.1"].clone());
        observed.queues.insert("part.qq.1".into(), observed.queues["part.q.1"].clone());
        let names: Vec<&String> = super::existing("q", &observed).into_iter().map(|(name, _)| name).collect();
        assert_eq!(names, super::names("q", 12).iter().collect::<Vec<_>>());
    }
}
