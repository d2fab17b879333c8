//! The Kubernetes objects of a Broker and its status.

use entente_core::conditions;
use entente_crds::condition::types;
use entente_crds::meta::PAUSED_ANNOTATION;
use serde_json::json;

use super::world::{BROKER, CORE, SET, World};
use crate::broker::outcome::Outcome;
use crate::broker::reconcile::reconcile;
use crate::broker::requeue_intervals::{LATER, SOON};
use crate::broker::{BrokerSettings, ServedNamespaces};

#[tokio::test]
async fn a_new_broker_gets_all_its_objects_and_is_starting() {
    let world = World::new(&json!({}));
    assert_eq!(world.reconcile().await, Outcome { requeue_after: Some(SOON) });
    for path in [
        "secrets/main-admin",
        "secrets/main-cookie",
        "secrets/main-ca",
        "secrets/main-tls",
        "configmaps/main-config",
        "services/main",
        "services/main-nodes",
    ] {
        assert!(world.api.get(&format!("{CORE}/{path}")).is_some(), "{path}");
    }
    assert!(world.api.get(SET).is_some());
    assert_eq!((world.ready().0.as_str(), world.ready().1.as_str()), ("False", "Starting"));
}

#[tokio::test]
async fn i6_a_formed_broker_is_only_read() {
    let world = World::formed(&json!({})).await;
    for _ in 0..3 {
        assert_eq!(world.reconcile().await, Outcome { requeue_after: Some(LATER) });
    }
    assert_eq!(world.api.take_writes(), Vec::<String>::new());
}

#[tokio::test]
async fn i6_a_new_operator_finds_nothing_to_do() {
    let world = World::formed(&json!({})).await;
    let ctx = world.another_operator();
    reconcile(&world.broker(), &ctx).await.unwrap();
    assert_eq!(world.api.take_writes(), Vec::<String>::new());
}

#[tokio::test]
async fn i2_a_stateful_set_in_the_way_is_a_conflict() {
    let world = World::new(&json!({}));
    world.api.put(SET, json!({"metadata": {"name": "main-broker"}, "spec": {"selector": {}, "template": {}}}));
    world.reconcile().await;
    assert_eq!(world.ready().1, "Conflict");
    assert!(!world.api.take_writes().iter().any(|write| write.contains("statefulsets")));
}

#[tokio::test]
async fn another_namespace_is_not_served() {
    let world = World::new(&json!({}));
    let settings = BrokerSettings { namespaces: ServedNamespaces::parse(["other"], "x"), ..world.ctx.settings.clone() };
    let ctx = world.another_installation(settings);
    assert_eq!(reconcile(&world.broker(), &ctx).await.unwrap(), Outcome { requeue_after: None });
    let (_, reason, message) = world.ready();
    assert_eq!(reason, "Forbidden");
    assert!(message.contains("other") && message.contains("messaging"), "{message}");
    assert!(world.api.get(SET).is_none());
    // Another installation runs Brokers there: its status is not overwritten.
    world.reconcile().await;
    assert_eq!(world.ready().1, "Starting");
    world.api.take_writes();
    reconcile(&world.broker(), &ctx).await.unwrap();
    assert!(world.api.take_writes().is_empty());
}

#[tokio::test]
async fn missing_permissions_are_reported() {
    let world = World::new(&json!({}));
    world.api.refuse("/secrets", 403, "secrets is forbidden: User \"x\" cannot create");
    assert_eq!(world.reconcile().await, Outcome { requeue_after: Some(LATER) });
    let (_, reason, message) = world.ready();
    assert_eq!(reason, "Forbidden");
    assert!(message.contains("main-admin") && message.contains("cannot create"), "{message}");
    world.api.allow("/secrets");
    world.reconcile().await;
    assert_eq!(world.ready().1, "Starting");
}

#[tokio::test]
async fn an_invalid_change_is_reported_and_the_nodes_stay() {
    let world = World::formed(&json!({"replicas": 3})).await;
    let set = world.api.get(SET).unwrap();
    world.declare(&json!({"replicas": 3, "storage": {"size": "1Gi"}}), 2);
    world.reconcile().await;
    let (status, reason, message) = world.ready();
    assert_eq!((status.as_str(), reason.as_str()), ("False", "Invalid"));
    assert!(message.contains("can only grow"), "{message}");
    assert_eq!(world.api.get(SET).unwrap(), set);
    let status = world.broker().status.unwrap();
    assert_eq!(status.observed_generation, Some(2));
    assert!(conditions::is_true(&status.conditions, types::CLUSTER_FORMED));
}

#[tokio::test]
async fn of_a_paused_broker_only_the_status_is_written() {
    let world = World::formed(&json!({})).await;
    world.api.change(BROKER, |broker| broker["metadata"]["annotations"] = json!({PAUSED_ANNOTATION: "true"}));
    world.api.remove(&format!("{CORE}/services/main"));
    assert_eq!(world.reconcile().await, Outcome { requeue_after: None });
    assert_eq!(world.api.take_writes(), [format!("PATCH {BROKER}/status")]);
    world.reconcile().await;
    assert_eq!(world.api.take_writes(), Vec::<String>::new());
    world.api.change(BROKER, |broker| broker["metadata"]["annotations"] = json!({}));
    world.reconcile().await;
    assert!(world.api.get(&format!("{CORE}/services/main")).is_some());
    let status = world.broker().status.unwrap();
    assert!(conditions::get(&status.conditions, types::RECONCILING).is_none());
}

#[tokio::test]
async fn i4_a_deleted_broker_is_left_to_the_garbage_collector() {
    let world = World::formed(&json!({})).await;
    world.api.change(BROKER, |broker| broker["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z"));
    world.api.remove(&format!("{CORE}/services/main"));
    assert_eq!(world.reconcile().await, Outcome { requeue_after: None });
    assert_eq!(world.api.take_writes(), Vec::<String>::new());
}

#[tokio::test]
async fn i5_a_missed_answer_changes_nothing_at_first() {
    let world = World::formed(&json!({})).await;
    world.rabbitmq.cluster().answer = Err("connection refused".into());
    for _ in 0..2 {
        assert_eq!(world.reconcile().await, Outcome { requeue_after: Some(SOON) });
        assert_eq!(world.api.take_writes(), Vec::<String>::new());
    }
    world.reconcile().await;
    assert_eq!((world.ready().0.as_str(), world.ready().1.as_str()), ("Unknown", "BrokerUnreachable"));
    world.answer([true; 3]);
    world.reconcile().await;
    assert_eq!(world.ready().0, "True");
}

#[tokio::test]
async fn the_loss_of_a_node_is_published_once() {
    let world = World::formed(&json!({})).await;
    world.answer([true, true, false]);
    world.reconcile().await;
    let events = |writes: Vec<String>| writes.iter().filter(|write| write.contains("events")).count();
    assert_eq!(events(world.api.take_writes()), 2, "NodeLost and NodesMissing");
    assert_eq!(world.ready().1, "NodesMissing");
    world.reconcile().await;
    assert_eq!(events(world.api.take_writes()), 0);
}

#[tokio::test]
async fn i6_clients_from_outside_get_a_service_without_the_http_api() {
    let spec = json!({"externalAccess": {"annotations": {"a": "b"}}, "tls": {"additionalNames": ["MQ.example", "192.0.2.7"]}});
    let world = World::formed(&spec).await;
    let service = world.api.get(&format!("{CORE}/services/main-external")).unwrap();
    assert_eq!((&service["spec"]["type"], &service["metadata"]["annotations"]["a"]), (&json!("LoadBalancer"), &json!("b")));
    assert_eq!(service["spec"]["ports"], json!([{"name": "amqps", "port": 5671, "protocol": "TCP", "targetPort": 5671}]));
    world.reconcile().await;
    assert_eq!(world.api.take_writes(), Vec::<String>::new());
}

#[tokio::test]
async fn i2_a_service_that_the_user_made_for_clients_from_outside_stays() {
    let world = World::formed(&json!({})).await;
    world
        .api
        .put(&format!("{CORE}/services/main-external"), json!({"metadata": {"name": "main-external", "namespace": "messaging"}}));
    world.reconcile().await;
    assert_eq!((world.ready().0.as_str(), world.api.take_writes()), ("True", Vec::new()));
}
