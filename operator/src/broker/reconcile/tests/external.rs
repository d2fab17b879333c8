//! External Brokers: a RabbitMQ that Entente does not run.

use entente_crds::condition::reasons;
use serde_json::json;

use super::world::{BROKER, World};
use crate::broker::outcome::Outcome;
use crate::broker::requeue_intervals::{LATER, SOON};

#[tokio::test]
async fn of_an_external_broker_nothing_is_made() {
    let world = World::new(&json!({"external": {"uri": "https://rabbit.example:15671", "secretRef": {"name": "s"}}}));
    world.reconcile().await;
    assert_eq!(world.ready().1, reasons::BROKER_UNREACHABLE);
    world.answer([true; 3]);
    assert_eq!(world.reconcile().await, Outcome { requeue_after: Some(LATER) });
    assert_eq!(world.ready().0, "True", "{:?}", world.ready());
    let written = world.api.take_writes();
    let is_status_or_event = |write: &String| *write == format!("PATCH {BROKER}/status") || write.ends_with("/events");
    assert!(written.iter().all(is_status_or_event), "{written:?}");
    // I6
    world.reconcile().await;
    assert!(world.api.take_writes().is_empty());
    // One missed answer changes nothing, several in a row do. While the circuit breaker is open, the reason stays.
    let fail_probes = |why: &str| world.rabbitmq.cluster().answer = Err(why.to_owned());
    fail_probes("refused");
    assert_eq!(world.reconcile().await, Outcome { requeue_after: Some(SOON) });
    assert_eq!(world.ready().0, "True");
    fail_probes("");
    world.reconcile().await;
    world.reconcile().await;
    assert!(world.ready().2.contains("(refused)"), "{:?}", world.ready());
    world.api.take_writes();
    world.reconcile().await;
    assert!(world.api.take_writes().is_empty());
}

#[tokio::test]
async fn an_external_broker_with_settings_of_nodes_is_refused() {
    let world =
        World::new(&json!({"replicas": 1, "external": {"uri": "https://rabbit.example:15671", "secretRef": {"name": "s"}}}));
    assert_eq!(world.reconcile().await, Outcome { requeue_after: None });
    let (_, reason, message) = world.ready();
    assert!(reason == reasons::INVALID && message.contains("replicas"), "{message}");
}
