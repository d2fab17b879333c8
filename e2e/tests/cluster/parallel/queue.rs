//! A Queue from its declaration to its messages.

use anyhow::{Result, ensure};
use entente_e2e::amqp::{receive, send};
use entente_e2e::queue::condition;
use entente_e2e::test_context::with_test_context;
use entente_e2e::wait::{seconds, wait_until};
use serde_json::json;

#[tokio::test]
async fn a_queue_end_to_end() -> Result<()> {
    with_test_context("queue", async |context| {
        let queue = context.create_ready("orders", json!({})).await?;
        let status = queue.status.unwrap_or_default();
        ensure!(status.virtual_host.as_ref() == Some(&context.namespace), "{status:?}");
        ensure!(status.address.as_deref() == Some("/queues/orders"), "{status:?}");
        ensure!(status.broker.as_deref() == Some("entente-system/main"), "{status:?}");

        wait_until("the broker has it and its dead-letter queue, three copies each", seconds(20), async || {
            for name in ["orders", "orders.dead"] {
                let seen = context.broker.queue(&context.namespace, name).await?.unwrap_or_default();
                ensure!(seen["type"] == "quorum" && seen["durable"] == true, "{seen}");
                ensure!(seen["members"].as_array().map(Vec::len) == Some(3), "members of {name}: {}", seen["members"]);
            }
            Ok(true)
        })
        .await?;
        context
            .wait_queue("orders", "tells its leader, members and dead-letter address", seconds(20), |queue| {
                let status = queue.status.clone().unwrap_or_default();
                let complete = status.members.len() == 3 && status.online.len() == 3;
                complete && status.leader.is_some() && status.dead_letter_address.as_deref() == Some("/queues/orders.dead")
            })
            .await?;

        send(&context.broker, &context.namespace, "orders", 50).await?;
        context
            .wait_queue("orders", "tells a backlog of 50", seconds(30), |queue| {
                queue.status.as_ref().and_then(|status| status.backlog.as_ref()).is_some_and(|backlog| backlog.ready == 50)
            })
            .await?;
        let ids = receive(&context.broker, &context.namespace, "orders", 50).await?;
        let expected: Vec<String> = (0..50).map(|number| format!("orders-{number}")).collect();
        ensure!(ids == expected, "messages came in another order or number: {ids:?}");
        context
            .wait_queue("orders", "tells that it is empty", seconds(30), |queue| {
                let backlog = queue.status.as_ref().and_then(|status| status.backlog.as_ref());
                backlog.is_some_and(|backlog| backlog.ready == 0 && backlog.unacknowledged == 0)
            })
            .await?;
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_mutable_field_reaches_the_broker() -> Result<()> {
    with_test_context("mutable", async |context| {
        context.create_ready("orders", json!({})).await?;
        for (field, value, key, expected) in [
            ("maxLength", json!(7), "max-length", json!(7)),
            ("maxLength", json!(9), "max-length", json!(9)),
            ("messageTTL", json!("90s"), "message-ttl", json!(90_000)),
            ("deliveryLimit", json!(3), "delivery-limit", json!(3)),
            ("overflow", json!("DropHead"), "overflow", json!("drop-head")),
        ] {
            context.patch("orders", json!({"spec": {field: value}})).await?;
            let took = wait_until(&format!("{key} is {expected}"), seconds(10), async || {
                let seen = context.broker.policy_setting(&context.namespace, "orders", key).await?;
                ensure!(seen.as_ref() == Some(&expected), "it is {seen:?}");
                Ok(true)
            })
            .await?;
            println!("{field} reached the broker in {took:?}");
            context.wait_ready("orders", seconds(10)).await?;
        }
        // Removing a field brings its default back.
        context.patch("orders", json!({"spec": {"maxLength": null}})).await?;
        wait_until("max-length is gone", seconds(10), async || {
            Ok(context.broker.policy_setting(&context.namespace, "orders", "max-length").await?.is_none())
        })
        .await?;
        Ok(())
    })
    .await
}

#[tokio::test]
async fn an_immutable_field_is_refused_and_the_way_round_is_reported() -> Result<()> {
    with_test_context("immutable", async |context| {
        context.create_ready("orders", json!({})).await?;
        for change in [json!({"type": "Classic"}), json!({"singleActiveConsumer": true}), json!({"brokerRef": {"name": "other"}})]
        {
            match context.patch("orders", json!({"spec": change})).await {
                Ok(_) => anyhow::bail!("{change} was accepted"),
                Err(error) => {
                    let words = error.to_string();
                    ensure!(
                        words.contains("cannot be changed") && words.contains("create a Queue of another name"),
                        "{change}: {words}"
                    );
                }
            }
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_paused_queue_is_left_alone_until_it_is_resumed() -> Result<()> {
    with_test_context("paused", async |context| {
        context.create_ready("orders", json!({"maxLength": 5})).await?;
        context.patch("orders", json!({"metadata": {"annotations": {"entente.dev/paused": "true"}}})).await?;
        context
            .wait_queue("orders", "says that it is paused", seconds(10), |queue| {
                condition(queue, "Reconciling").is_some_and(|seen| seen.status == "False" && seen.reason == "Paused")
            })
            .await?;
        context.patch("orders", json!({"spec": {"maxLength": 6}})).await?;
        context.broker.delete(&format!("queues/{}/orders.dead", context.namespace)).await?;
        tokio::time::sleep(seconds(4)).await;
        let seen = context.broker.policy_setting(&context.namespace, "orders", "max-length").await?;
        ensure!(seen == Some(json!(5)), "a paused Queue was changed: max-length is {seen:?}");
        ensure!(context.broker.queue(&context.namespace, "orders.dead").await?.is_none(), "a paused Queue was repaired");

        context.patch("orders", json!({"metadata": {"annotations": {"entente.dev/paused": null}}})).await?;
        context.wait_ready("orders", seconds(10)).await?;
        wait_until("what waited is done", seconds(10), async || {
            let length = context.broker.policy_setting(&context.namespace, "orders", "max-length").await?;
            Ok(length == Some(json!(6)) && context.broker.queue(&context.namespace, "orders.dead").await?.is_some())
        })
        .await?;
        Ok(())
    })
    .await
}
