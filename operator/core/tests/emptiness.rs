//! Checks which queues count as empty, for every kind of queue, state of a message, and decision. `--nocapture` prints the
//! table.

// A panic fails the test, as intended.
#![allow(clippy::unwrap_used, clippy::panic)]

use entente_core::resource::{Decision, TopologyResource, deletion};
use entente_core::subscription::queue_of;
use entente_core::topology::desired::Desired;
use entente_core::topology::diff::diff;
use entente_core::topology::names::{dead_letter_queue, partition_queue, unrouted_queue};
use entente_core::topology::observed::{Counts, ObservedVirtualHost};
use entente_core::topology::plan::Action;
use entente_crds::{Queue, Subscription, Topic};
use serde_json::{Value, json};

const EMPTY: &str = "empty";
const UNREADABLE: &str = "unreadable";

/// Returns the possible states of a single message, with the counts that the broker reports.
fn states() -> [(&'static str, Option<Counts>); 6] {
    let none = Counts::default();
    [
        ("ready", Some(Counts { ready: 1, ..none })),
        ("held by a consumer", Some(Counts { unacknowledged: 1, consumers: 1, ..none })),
        ("waits for its retry", Some(Counts { delayed: 1, ..none })),
        ("waits for a dead-letter target", Some(Counts { delayed: 1, consumers: 1, ..none })),
        (EMPTY, Some(none)),
        (UNREADABLE, None),
    ]
}

/// Kind of queue, with the changes that are tested on it.
struct Row<O> {
    name: &'static str,
    /// Object that the queue belongs to.
    object: O,
    /// Queue that has the message.
    queue: String,
    /// The object with other dead-letter settings, and whether the queue is surplus then.
    redirected: Option<(O, bool)>,
    /// The object with more partitions.
    grown: Option<O>,
}

fn desired<O: TopologyResource>(object: &O) -> [Desired; 2] {
    let stages = O::desired(&object.validate().unwrap());
    [stages.usable, stages.complete]
}

fn made<O: TopologyResource>(object: &O) -> ObservedVirtualHost {
    let mut observed = ObservedVirtualHost::default();
    for stage in desired(object) {
        diff(&stage, &observed.clone()).unwrap().actions().for_each(|action| observed.apply(action));
    }
    observed.queues.values_mut().for_each(|queue| queue.counts = Some(Counts::default()));
    observed
}

/// Returns whether a change of the object deletes the queue.
fn deletes_queue(changed: &impl TopologyResource, queue: &str, observed: &ObservedVirtualHost) -> bool {
    let deletes = |action: &Action| matches!(action, Action::DeleteQueue { name } if name == queue);
    desired(changed).iter().any(|stage| diff(stage, observed).unwrap().actions().any(deletes))
}

/// Returns whether new partitions get messages.
fn grows(grown: &impl TopologyResource, observed: &ObservedVirtualHost) -> bool {
    let ([usable, _], mut observed) = (desired(grown), observed.clone());
    diff(&usable, &observed.clone()).unwrap().actions().for_each(|action| observed.apply(action));
    // The next counts include the partitions that were just created.
    let new =
        |name: &String| usable.queues.iter().any(|queue| queue.name == *name) && name.as_str() > partition_queue("q", 1).as_str();
    observed.queues.iter_mut().filter(|(name, _)| new(name)).for_each(|(_, queue)| queue.counts = Some(Counts::default()));
    usable
        .hash_exchanges
        .iter()
        .filter_map(|hash_exchange| hash_exchange.joining(&observed))
        .all(|joining| joining.remaining_messages == Some(0))
}

fn check<O: TopologyResource>(row: &Row<O>) {
    for (state, counts) in states() {
        let mut observed = made(&row.object);
        observed.queues.get_mut(&row.queue).unwrap().counts = counts;
        let deleted = match deletion(&row.object, &observed) {
            Decision::Delete { only_if_empty: true, .. } => "deleted",
            Decision::Wait(_) => "stays",
            Decision::Unknown => "not known: stays",
            other => panic!("{}, {state}: {other:?}", row.name),
        };
        assert_eq!(
            deleted,
            match state {
                EMPTY => "deleted",
                UNREADABLE => "not known: stays",
                _ => "stays",
            },
            "{}, {state}: deletion",
            row.name
        );
        let redirected = row.redirected.as_ref().map(|(changed, is_surplus)| {
            let is_deleted = deletes_queue(changed, &row.queue, &observed);
            assert_eq!(is_deleted, *is_surplus && state == EMPTY, "{}, {state}: other dead letters", row.name);
            if is_deleted { "deleted" } else { "stays" }
        });
        let grown = row.grown.as_ref().map(|grown| {
            let joins = grows(grown, &observed);
            assert_eq!(joins, state == EMPTY, "{}, {state}: growth", row.name);
            if joins { "grows" } else { "waits" }
        });
        let (redirected, grown) = (redirected.unwrap_or("-"), grown.unwrap_or("-"));
        println!("{:<28} {state:<32} {deleted:<18} {redirected:<12} {grown}", row.name);
    }
}

fn queue(spec: Value) -> Queue {
    Queue::new("q", serde_json::from_value(spec).unwrap())
}

/// Returns a Queue whose message is in the queue itself. No change of the dead-letter settings may delete this queue.
fn queue_row(name: &'static str, spec: &Value) -> Row<Queue> {
    let mut changed = spec.clone();
    changed["deadLetter"] = json!({"discard": true});
    Row { name, object: queue(spec.clone()), queue: "q".into(), redirected: Some((queue(changed), false)), grown: None }
}

#[test]
fn i1_i5_whatever_holds_a_message_stays_and_what_is_empty_goes() {
    println!("{:<28} {:<32} {:<18} {:<12} growth", "queue of", "its message", "deletion", "dead letters");
    check(&queue_row("Queue", &json!({})));
    check(&queue_row("Queue, retry delay", &json!({"retryDelay": "10m"})));
    check(&queue_row("Queue, single active", &json!({"singleActiveConsumer": true})));
    check(&queue_row("Queue, Classic", &json!({"type": "Classic"})));
    check(&Row { redirected: None, ..queue_row("Queue, Stream", &json!({"type": "Stream"})) });
    let parts = |count: usize| queue(json!({"partitions": {"count": count, "by": "customer"}}));
    check(&Row {
        name: "Queue, partitions",
        object: parts(2),
        queue: partition_queue("q", 1),
        redirected: None,
        grown: Some(parts(4)),
    });
    check(&Row {
        name: "dead letters of a Queue",
        queue: dead_letter_queue("q"),
        redirected: Some((queue(json!({"deadLetter": {"discard": true}})), true)),
        ..queue_row("", &json!({}))
    });

    let subscription = |spec: Value| {
        let mut subscription = Subscription::new("mail", serde_json::from_value(spec).unwrap());
        subscription.metadata.namespace = Some("shop".into());
        subscription
    };
    let (plain, changed) = (
        subscription(json!({"topicRef": {"name": "orders"}})),
        subscription(json!({"topicRef": {"name": "orders"}, "deadLetter": {"discard": true}})),
    );
    let own = queue_of(&plain);
    check(&Row { name: "Subscription", queue: own, object: plain, redirected: Some((changed, false)), grown: None });

    let topic = |unrouted: &str| Topic::new("t", serde_json::from_value(json!({"unrouted": unrouted})).unwrap());
    check(&Row {
        name: "unrouted messages",
        object: topic("DeadLetter"),
        queue: unrouted_queue("t"),
        redirected: Some((topic("Release"), true)),
        grown: None,
    });
}
