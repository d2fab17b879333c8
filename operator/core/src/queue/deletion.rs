//! Deletion of a Queue: what is deleted at the broker, and when the finalizer is removed.

use entente_crds::queue::DeletionPolicy;

use super::partitions;
use crate::resource::Decision;
use crate::topology::names::{dead_letter_queue, front_exchange, hash_exchange, queue_policy};
use crate::topology::observed::{Counts, ObservedVirtualHost};
use crate::topology::plan::{Action, Plan};
use crate::topology::virtual_host::DEAD_LETTER_EXCHANGE;

/// Decides what to delete. `observed` must be fresh. `name` is the name of the queue at the broker, which need not belong
/// to a Queue.
pub fn decide(name: &str, policy: DeletionPolicy, observed: &ObservedVirtualHost) -> Decision {
    let dead = dead_letter_queue(name);
    if policy == DeletionPolicy::Retain {
        return Decision::Release;
    }
    if policy == DeletionPolicy::DeleteIfEmpty {
        let partition_messages =
            partitions::existing(name, observed).into_iter().map(|(partition, _)| message_count(partition, observed));
        let total: Option<i64> = partition_messages.chain([message_count(name, observed)]).sum();
        match (total, message_count(&dead, observed)) {
            (Some(0), Some(0)) => {}
            (Some(messages), Some(dead_lettered)) => {
                return Decision::Wait(format!(
                    "{messages} messages are in the queue and {dead_lettered} in its dead-letter queue; consume them, or set spec.deletionPolicy to Delete (they are lost) or Retain (they stay in the broker)"
                ));
            }
            _ => return Decision::Unknown,
        }
    }
    let mut plan = Plan::default();
    plan.step(delete_exchange_if_exists(&front_exchange(name), observed));
    plan.step(delete_exchange_if_exists(&hash_exchange(name), observed));
    // The queue is deleted before its dead-letter queue, so that its last dead letters still have a destination.
    let partition_deletions =
        partitions::existing(name, observed).into_iter().map(|(partition, _)| Action::DeleteQueue { name: partition.clone() });
    plan.step(delete_queue_if_exists(name, observed).into_iter().chain(partition_deletions).collect());
    plan.step(delete_queue_if_exists(&dead, observed));
    let mut rest: Vec<Action> = observed
        .bindings
        .iter()
        .filter(|binding| binding.source == DEAD_LETTER_EXCHANGE && binding.routing_key == name && binding.destination != dead)
        .map(|binding| Action::Unbind(binding.clone()))
        .collect();
    rest.extend(delete_policy_if_exists(&queue_policy(name), observed));
    plan.step(rest);
    if plan.is_empty() {
        return Decision::Release;
    }
    Decision::Delete { plan, only_if_empty: policy == DeletionPolicy::DeleteIfEmpty }
}

/// Returns the number of messages in a queue; `None` if unknown. A queue that does not exist has no messages.
pub fn message_count(queue: &str, observed: &ObservedVirtualHost) -> Option<i64> {
    match observed.queues.get(queue) {
        None => Some(0),
        Some(existing) => existing.counts.map(Counts::messages),
    }
}

/// Returns the action that deletes a queue, if the queue exists.
pub fn delete_queue_if_exists(name: &str, observed: &ObservedVirtualHost) -> Vec<Action> {
    observed.queues.contains_key(name).then(|| Action::DeleteQueue { name: name.to_owned() }).into_iter().collect()
}

/// Returns the action that deletes an exchange, if the exchange exists.
pub fn delete_exchange_if_exists(name: &str, observed: &ObservedVirtualHost) -> Vec<Action> {
    observed.exchanges.contains_key(name).then(|| Action::DeleteExchange { name: name.to_owned() }).into_iter().collect()
}

/// Returns the action that deletes a policy, if the policy exists.
pub fn delete_policy_if_exists(name: &str, observed: &ObservedVirtualHost) -> Vec<Action> {
    observed.policies.contains_key(name).then(|| Action::DeletePolicy { name: name.to_owned() }).into_iter().collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::queue::desired::desired;
    use crate::queue::validate::validate;
    use crate::resource::deletion;
    use crate::topology::diff::diff;
    use crate::topology::observed_arguments::ObservedArguments;

    fn broker(spec: serde_json::Value, counts: Option<Counts>) -> ObservedVirtualHost {
        let queue = entente_crds::Queue::new("q", serde_json::from_value(spec).unwrap());
        let stages = desired(&validate(&queue).unwrap());
        let mut observed = ObservedVirtualHost::default();
        for stage in [&stages.usable, &stages.complete] {
            for action in diff(stage, &observed.clone()).unwrap().actions() {
                observed.apply(action);
            }
        }
        observed.queues.values_mut().for_each(|queue| queue.counts = counts);
        observed
    }

    #[test]
    fn retain_touches_nothing() {
        assert_eq!(decide("q", DeletionPolicy::Retain, &broker(json!({}), None)), Decision::Release);
    }

    #[test]
    fn delete_removes_everything_that_was_created_and_nothing_else() {
        let tapped = json!({"taps": [{"name": "audit", "queueRef": {"name": "p"}}]});
        let parted = json!({"partitions": {"count": 12, "by": "k"}, "maxLength": 5});
        for spec in [json!({}), json!({"maxLength": 5}), json!({"deadLetter": {"queueRef": {"name": "p"}}}), tapped, parted] {
            let mut observed = broker(spec, None);
            let Decision::Delete { plan, .. } = decide("q", DeletionPolicy::Delete, &observed) else {
                panic!("nothing to delete")
            };
            plan.actions().for_each(|action| observed.apply(action));
            assert!(observed.queues.is_empty() && observed.policies.is_empty(), "{observed:?}");
            assert!(observed.bindings.is_empty() && observed.exchanges.is_empty(), "{observed:?}");
        }
    }

    #[test]
    fn i1_messages_keep_the_finalizer() {
        let full = Counts { ready: 2, unacknowledged: 1, consumers: 1, ..Counts::default() };
        let wait = |observed: &ObservedVirtualHost| match decide("q", DeletionPolicy::DeleteIfEmpty, observed) {
            Decision::Wait(text) => text,
            other => panic!("{other:?}"),
        };
        assert!(wait(&broker(json!({}), Some(full))).starts_with("3 messages are in the queue and 3 in its dead-letter"));
        let mut parts = broker(json!({"partitions": {"count": 3, "by": "k"}}), Some(Counts::default()));
        parts.queues.get_mut("part.q.0").unwrap().counts = Some(full);
        parts.queues.get_mut("part.q.2").unwrap().counts = Some(full);
        assert!(wait(&parts).starts_with("6 messages are in the queue and 0 in its dead-letter"));
        parts.queues.get_mut("part.q.1").unwrap().counts = None;
        assert_eq!(decide("q", DeletionPolicy::DeleteIfEmpty, &parts), Decision::Unknown);
        let mut dead_only = broker(json!({}), Some(Counts::default()));
        dead_only.queues.get_mut("q.dead").unwrap().counts = Some(full);
        assert!(wait(&dead_only).starts_with("0 messages are in the queue and 3"));
        // These messages are neither ready nor held by a consumer: they wait for their retry.
        let delayed = Counts { delayed: 3, ..Counts::default() };
        assert!(wait(&broker(json!({"retryDelay": "10m"}), Some(delayed))).starts_with("3 messages are in the queue"));
    }

    #[test]
    fn i5_an_unknown_count_is_not_zero() {
        assert_eq!(decide("q", DeletionPolicy::DeleteIfEmpty, &broker(json!({}), None)), Decision::Unknown);
    }

    #[test]
    fn i2_conflicting_objects_stay_and_keep_no_finalizer() {
        let full = Counts { ready: 2, ..Counts::default() };
        for policy in ["DeleteIfEmpty", "Delete"] {
            let spec = json!({"deletionPolicy": policy, "partitions": {"count": 3, "by": "k"}});
            let queue = |name: &str| entente_crds::Queue::new(name, serde_json::from_value(spec.clone()).unwrap());
            let mut observed = broker(spec.clone(), Some(Counts::default()));
            // Another owner's queue has the name of a partition.
            let foreign_queue = observed.queues.get_mut("part.q.1").unwrap();
            (foreign_queue.arguments, foreign_queue.counts) = (ObservedArguments::default(), Some(full));
            let Decision::Delete { plan, .. } = deletion(&queue("q"), &observed) else { panic!("nothing to delete") };
            plan.actions().for_each(|action| observed.apply(action));
            assert_eq!(observed.queues.keys().collect::<Vec<_>>(), ["part.q.1"], "{policy}");
            assert_eq!(deletion(&queue("q"), &observed), Decision::Release, "{policy}");
        }
        let spec = json!({"deletionPolicy": "DeleteIfEmpty"});
        let mut observed = broker(spec.clone(), Some(full));
        observed.queues.get_mut("q").unwrap().arguments = ObservedArguments::default();
        let queue = entente_crds::Queue::new("q", serde_json::from_value(spec).unwrap());
        assert_eq!(deletion(&queue, &observed), Decision::Release);
    }

    #[test]
    fn i4_an_object_that_never_reached_the_broker_keeps_no_finalizer() {
        for policy in [DeletionPolicy::DeleteIfEmpty, DeletionPolicy::Delete, DeletionPolicy::Retain] {
            assert_eq!(decide("q", policy, &ObservedVirtualHost::default()), Decision::Release);
        }
    }
}
