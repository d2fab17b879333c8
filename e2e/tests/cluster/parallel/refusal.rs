//! What the operator does not do, and how it says so.

use anyhow::{Result, ensure};
use entente_crds::Broker;
use entente_e2e::amqp::send;
use entente_e2e::queue::condition;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_until};
use kube::api::{ListParams, PostParams};
use serde_json::json;

async fn message(context: &TestContext, name: &str, reason: &str) -> Result<String> {
    let queue = context.wait_not_ready(name, reason).await?;
    Ok(condition(&queue, "Ready").map(|seen| seen.message.clone()).unwrap_or_default())
}

#[tokio::test]
async fn i2_a_queue_of_that_name_with_other_arguments_is_left_alone() -> Result<()> {
    with_test_context("conflict", async |context| {
        context.create_ready("other", json!({})).await?;
        let path = format!("queues/{}/taken", context.namespace);
        context
            .broker
            .put(&path, json!({"durable": true, "arguments": {"x-queue-type": "classic", "x-max-priority": 3}}))
            .await?;
        send(&context.broker, &context.namespace, "taken", 2).await?;
        context.create("taken", json!({})).await?;
        let words = message(context, "taken", "Conflict").await?;
        println!("{words}");
        let seen = context.broker.queue(&context.namespace, "taken").await?.unwrap_or_default();
        ensure!(seen["type"] == "classic" && seen["arguments"]["x-max-priority"] == 3, "it was touched: {seen}");
        wait_until("its messages are there", seconds(10), async || Ok(context.messages("taken").await? == Some(2))).await?;
        // The way out that the reason's description names.
        context.broker.delete(&path).await?;
        context.wait_ready("taken", seconds(20)).await?;
        Ok(())
    })
    .await
}

#[tokio::test]
async fn i2_a_virtual_host_of_others_is_left_alone() -> Result<()> {
    with_test_context("foreign", async |context| {
        let host = &context.namespace;
        context.broker.put(&format!("vhosts/{host}"), json!({"description": "somebody's", "tags": ["theirs"]})).await?;
        let body = json!({"durable": true, "arguments": {"x-queue-type": "quorum"}});
        context.broker.put(&format!("queues/{host}/orders"), body).await?;
        let body = json!({"pattern": ".*", "apply-to": "all", "priority": 1, "definition": {"max-length": 11}});
        context.broker.put(&format!("policies/{host}/theirs"), body).await?;
        let before = (
            context.broker.definitions(host).await?,
            context.broker.get(&format!("vhosts/{host}")).await?.unwrap_or_default()["tags"].clone(),
        );

        context.create("orders", json!({"maxLength": 5, "deletionPolicy": "Delete"})).await?;
        let words = message(context, "orders", "Conflict").await?;
        println!("{words}");
        context.delete("orders").await?;
        context.wait_deleted("orders", seconds(20)).await?;
        tokio::time::sleep(seconds(3)).await;
        let after = (
            context.broker.definitions(host).await?,
            context.broker.get(&format!("vhosts/{host}")).await?.unwrap_or_default()["tags"].clone(),
        );
        ensure!(before == after, "it was changed: before {before:?}, after {after:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn i3_absent_and_forbidden_brokers_are_reported_alike() -> Result<()> {
    with_test_context("unusable", async |context| {
        // It need not run: what counts is that it exists and admits its own namespace alone.
        let shut = Broker::new("shut", serde_json::from_value(json!({}))?);
        let apart = TestContext::begin("shut").await?;
        let outcome = async {
            context.cluster.brokers(&apart.namespace).create(&PostParams::default(), &shut).await?;
            context.create("forbidden", json!({"brokerRef": {"name": "shut", "namespace": apart.namespace}})).await?;
            context.create("absent", json!({"brokerRef": {"name": "none", "namespace": apart.namespace}})).await?;
            let forbidden = message(context, "forbidden", "BrokerNotUsable").await?;
            let absent = message(context, "absent", "BrokerNotUsable").await?;
            ensure!(forbidden.replace("shut", "none") == absent.replace("shut", "none"), "they differ: {forbidden} / {absent}");
            for name in ["forbidden", "absent"] {
                context.delete(name).await?;
                context.wait_deleted(name, seconds(10)).await?;
            }
            Ok(())
        }
        .await;
        let brokers = context.cluster.brokers(&apart.namespace);
        brokers.delete_collection(&kube::api::DeleteParams::default(), &ListParams::default()).await?;
        apart.end().await?;
        outcome
    })
    .await
}
