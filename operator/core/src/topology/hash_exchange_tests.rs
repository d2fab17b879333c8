use proptest::prelude::*;

use super::super::model::{QueueDeclaration, QueueKind};
use super::*;
use crate::topology::desired::Desired;
use crate::topology::diff::diff;

fn hash_exchange(count: usize, at_once: bool) -> HashExchange {
    let queues = (0..count).map(|number| format!("part.q.{number}")).collect();
    HashExchange { exchange: "part.q".into(), property: "customer".into(), queues, grow_at_once: at_once }
}

fn desired(hash_exchange: &HashExchange) -> Desired {
    let queue = |name: &String| QueueDeclaration { name: name.clone(), kind: QueueKind::Quorum, arguments: Arguments::new() };
    Desired {
        exchanges: vec![hash_exchange.declaration()],
        queues: hash_exchange.queues.iter().map(queue).collect(),
        hash_exchanges: vec![hash_exchange.clone()],
        ..Desired::default()
    }
}

fn apply(plan: &Plan, observed: &mut ObservedVirtualHost) {
    plan.actions().for_each(|action| observed.apply(action));
    for queue in observed.queues.values_mut() {
        queue.counts.get_or_insert_default();
    }
}

fn made(count: usize) -> ObservedVirtualHost {
    let mut observed = ObservedVirtualHost::default();
    apply(&diff(&desired(&hash_exchange(count, false)), &observed.clone()).unwrap(), &mut observed);
    observed
}

fn fill(queue: &str, counts: Option<Counts>, observed: &mut ObservedVirtualHost) {
    observed.queues.get_mut(queue).unwrap().counts = counts;
}

fn bound(observed: &ObservedVirtualHost) -> usize {
    observed.bindings_from("part.q").count()
}

#[test]
fn the_exchange_hashes_by_the_property() {
    let ExchangeDeclaration { name, kind, arguments } = hash_exchange(2, false).declaration();
    assert_eq!(
        (name.as_str(), kind.as_str(), arguments["hash-header"].as_str()),
        ("part.q", "x-consistent-hash", Some("customer"))
    );
}

#[test]
fn a_new_hash_exchange_is_bound_in_order_and_with_equal_weight() {
    let plan = diff(&desired(&hash_exchange(3, false)), &ObservedVirtualHost::default()).unwrap();
    let words: Vec<Vec<String>> = plan.steps.iter().skip(1).map(|step| step.iter().map(ToString::to_string).collect()).collect();
    assert_eq!(
        words,
        [["bind part.q to part.q.0 by \"1\""], ["bind part.q to part.q.1 by \"1\""], ["bind part.q to part.q.2 by \"1\""],]
    );
    assert_eq!(hash_exchange(3, false).joining(&made(3)), None);
}

#[test]
fn a_further_queue_is_made_at_once_and_joins_when_all_are_empty() {
    let mut observed = made(2);
    let grown = hash_exchange(4, false);
    fill("part.q.1", Some(Counts { ready: 3, unacknowledged: 1, consumers: 1, ..Counts::default() }), &mut observed);
    apply(&diff(&desired(&grown), &observed.clone()).unwrap(), &mut observed);
    assert_eq!((observed.queues.len(), bound(&observed)), (4, 2));
    let Joining { joined, queues, remaining_messages: left, plan } = grown.joining(&observed).unwrap();
    assert_eq!((joined, queues, left), (2, 2, Some(4)));
    assert_eq!(plan.steps.len(), 2, "one after another");
    apply(&plan, &mut observed);
    assert_eq!(bound(&observed), 4);
    assert_eq!(grown.joining(&observed), None);
}

#[test]
fn i5_a_count_that_is_not_known_is_not_zero() {
    let mut observed = made(2);
    assert_eq!(hash_exchange(3, false).joining(&observed).unwrap().remaining_messages, None, "the third is not there yet");
    apply(&diff(&desired(&hash_exchange(3, false)), &observed.clone()).unwrap(), &mut observed);
    assert_eq!(hash_exchange(3, false).joining(&observed).unwrap().remaining_messages, Some(0));
    fill("part.q.0", None, &mut observed);
    assert_eq!(hash_exchange(3, false).joining(&observed).unwrap().remaining_messages, None);
}

#[test]
fn at_once_waits_for_nothing() {
    let mut observed = made(2);
    fill("part.q.0", Some(Counts { ready: 3, ..Counts::default() }), &mut observed);
    assert_eq!(hash_exchange(3, true).joining(&observed), None);
    apply(&diff(&desired(&hash_exchange(3, true)), &observed.clone()).unwrap(), &mut observed);
    assert_eq!(bound(&observed), 3);
}

#[test]
fn i1_a_hash_exchange_without_bindings_is_bound_whatever_waits() {
    let mut observed = made(3);
    fill("part.q.0", Some(Counts { ready: 3, ..Counts::default() }), &mut observed);
    observed.apply(&Action::DeleteExchange { name: "part.q".into() });
    let plan = diff(&desired(&hash_exchange(3, false)), &observed).unwrap();
    apply(&plan, &mut observed);
    assert_eq!(bound(&observed), 3);
}

#[test]
fn other_bindings_of_the_hash_exchange_are_removed() {
    let mut observed = made(2);
    for stray in [
        Binding::new("part.q", "part.q.0", "7"),
        Binding::new("part.q", "elsewhere", "1"),
        Binding::to_exchange("part.q", "amq.fanout", "1"),
    ] {
        observed.apply(&Action::Bind(stray));
    }
    apply(&diff(&desired(&hash_exchange(2, false)), &observed.clone()).unwrap(), &mut observed);
    // RabbitMQ forgot the queue that had two bindings.
    assert_eq!(bound(&observed), 1);
    apply(&hash_exchange(2, false).joining(&observed).unwrap().plan, &mut observed);
    assert_eq!(observed, made(2));
}

proptest! {
    /// I6: after any growth, drift and emptiness, the result is the declared hash exchange, and then nothing is left to do.
    #[test]
    fn i6_a_hash_exchange_settles(first in 2usize..6, more in 0usize..4, lost in 0usize..8, messages in 0i64..2) {
        let mut observed = made(first);
        observed.apply(&Action::DeleteQueue { name: format!("part.q.{lost}") });
        if observed.queues.contains_key("part.q.0") {
            fill("part.q.0", Some(Counts { ready: messages, ..Counts::default() }), &mut observed);
        }
        let grown = hash_exchange(first + more, false);
        apply(&diff(&desired(&grown), &observed.clone()).unwrap(), &mut observed);
        prop_assert!(diff(&desired(&grown), &observed).unwrap().is_empty());
        if let Some(joining) = grown.joining(&observed) {
            prop_assert_eq!(joining.joined + joining.queues, first + more);
            if joining.remaining_messages == Some(0) {
                apply(&joining.plan, &mut observed);
            } else {
                prop_assert_eq!(joining.remaining_messages, Some(messages));
                return Ok(());
            }
        }
        prop_assert!(diff(&desired(&grown), &observed).unwrap().is_empty() && grown.joining(&observed).is_none());
        prop_assert_eq!(bound(&observed), first + more);
    }
}
