//! What becomes of messages when a Queue is deleted.

use anyhow::{Result, ensure};
use entente_amqp::address;
use entente_e2e::amqp::{receive, send};
use entente_e2e::test_context::with_test_context;
use entente_e2e::wait::{seconds, wait_until};
use kube::api::ListParams;
use serde_json::json;

#[tokio::test]
async fn i1_delete_if_empty_waits_and_says_how_many() -> Result<()> {
    with_test_context("if-empty", async |context| {
        context.create_ready("orders", json!({})).await?;
        send(&context.broker, &context.namespace, "orders", 3).await?;
        context.delete("orders").await?;
        let queue = context.wait_not_ready("orders", "NotEmpty").await?;
        let message = entente_e2e::queue::condition(&queue, "Ready").map(|seen| seen.message.clone()).unwrap_or_default();
        ensure!(message.contains('3'), "the condition does not say how many: {message}");
        let events = context.cluster.events(&context.namespace);
        wait_until("an Event says how many", seconds(10), async || {
            let all = events.list(&ListParams::default()).await?;
            Ok(all.iter().any(|event| {
                event.reason.as_deref() == Some("NotEmpty") && event.message.as_deref().unwrap_or_default().contains('3')
            }))
        })
        .await?;

        // Not even a second look changes that.
        tokio::time::sleep(seconds(6)).await;
        ensure!(context.messages("orders").await? == Some(3), "messages are missing");
        let ids = receive(&context.broker, &context.namespace, "orders", 3).await?;
        ensure!(ids.len() == 3);
        let took = context.wait_deleted("orders", seconds(30)).await?;
        println!("gone {took:?} after it was emptied");
        for name in ["orders", "orders.dead"] {
            ensure!(context.broker.queue(&context.namespace, name).await?.is_none(), "{name} is left over");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn i1_delete_if_empty_waits_for_dead_letters_too() -> Result<()> {
    with_test_context("if-dead", async |context| {
        context.create_ready("orders", json!({"messageTTL": "1s"})).await?;
        send(&context.broker, &context.namespace, "orders", 2).await?;
        wait_until("both are dead letters", seconds(20), async || Ok(context.messages("orders.dead").await? == Some(2))).await?;
        context.delete("orders").await?;
        context.wait_not_ready("orders", "NotEmpty").await?;
        receive(&context.broker, &context.namespace, "orders.dead", 2).await?;
        context.wait_deleted("orders", seconds(30)).await?;
        Ok(())
    })
    .await
}

/// They are neither ready nor with a consumer, and in the queue all the same.
#[tokio::test]
async fn i1_delete_if_empty_waits_for_messages_that_are_to_be_retried() -> Result<()> {
    with_test_context("if-retried", async |context| {
        context.create_ready("orders", json!({"retryDelay": "10m"})).await?;
        send(&context.broker, &context.namespace, "orders", 3).await?;
        let connection = context.broker.connect(&context.namespace).await?;
        let mut receiver = connection.receiver(&address::queue("orders"), 3).await?;
        for _ in 0..3 {
            let delivery = receiver.recv_timeout(seconds(10)).await?;
            receiver.modify(&delivery, true, false).await?;
        }
        receiver.close().await?;
        connection.close().await?;
        context.delete("orders").await?;
        context.wait_not_ready("orders", "NotEmpty").await?;
        // Not even a second look changes that.
        tokio::time::sleep(seconds(6)).await;
        ensure!(context.messages("orders").await? == Some(3), "messages are missing");
        Ok(())
    })
    .await
}

/// The broker's own counts are from before the message came.
#[tokio::test]
async fn i1_a_message_that_a_consumer_has_just_taken_holds_its_queue() -> Result<()> {
    with_test_context("if-taken", async |context| {
        context.create_ready("orders", json!({})).await?;
        let connection = context.broker.connect(&context.namespace).await?;
        let mut receiver = connection.receiver(&address::queue("orders"), 1).await?;
        send(&context.broker, &context.namespace, "orders", 1).await?;
        let delivery = receiver.recv_timeout(seconds(10)).await?;
        context.delete("orders").await?;
        context.wait_not_ready("orders", "NotEmpty").await?;
        receiver.accept(&delivery).await?;
        context.wait_deleted("orders", seconds(20)).await?;
        connection.close().await?;
        Ok(())
    })
    .await
}

/// They came after the broker's last counts of the queue that is no longer wanted.
#[tokio::test]
async fn i1_fresh_dead_letters_stay_when_the_next_ones_go_elsewhere() -> Result<()> {
    with_test_context("dead-moved", async |context| {
        context.create_with_dead_letters("orders", json!({})).await?;
        send(&context.broker, &context.namespace, "orders", 3).await?;
        let connection = context.broker.connect(&context.namespace).await?;
        let mut receiver = connection.receiver(&address::queue("orders"), 3).await?;
        for _ in 0..3 {
            let delivery = receiver.recv_timeout(seconds(10)).await?;
            receiver.reject(&delivery, "a test").await?;
        }
        let dead = json!({"vhost": context.namespace, "queues": ["orders.dead"]});
        wait_until("all are dead letters", seconds(10), async || {
            let (_, answer) = context.broker.post("entente/messages", dead.clone()).await?;
            Ok(answer == r#"{"messages":{"orders.dead":3}}"#)
        })
        .await?;
        context.patch("orders", json!({"spec": {"deadLetter": {"discard": true}}})).await?;
        tokio::time::sleep(seconds(8)).await;
        ensure!(context.messages("orders.dead").await? == Some(3), "dead letters are missing");
        receive(&context.broker, &context.namespace, "orders.dead", 3).await?;
        connection.close().await?;
        Ok(())
    })
    .await
}

/// Whatever its kind, and whatever can be asked of it: nothing can be fetched from one with a single active consumer, and RabbitMQ's totals
/// leave streams out.
#[tokio::test]
async fn an_empty_queue_of_each_kind_goes_by_itself() -> Result<()> {
    with_test_context("empty-kinds", async |context| {
        let kinds = [
            ("classic", json!({"type": "Classic"})),
            ("parted", json!({"partitions": {"count": 3, "by": "k"}})),
            ("retried", json!({"retryDelay": "10m"})),
            ("single", json!({"singleActiveConsumer": true})),
            ("stream", json!({"type": "Stream"})),
        ];
        for (name, spec) in &kinds {
            context.create_ready(name, spec.clone()).await?;
        }
        for (name, _) in &kinds {
            context.delete(name).await?;
        }
        for (name, _) in &kinds {
            let took = context.wait_deleted(name, seconds(30)).await?;
            println!("{name}: gone in {took:?}");
        }
        ensure!(context.broker.queue_names(&context.namespace).await?.is_empty());
        Ok(())
    })
    .await
}

/// A stream's messages are never consumed: only its owner can say that nobody needs them.
#[tokio::test]
async fn i1_a_stream_with_messages_stays() -> Result<()> {
    with_test_context("full-stream", async |context| {
        context.create_ready("orders", json!({"type": "Stream"})).await?;
        send(&context.broker, &context.namespace, "orders", 2).await?;
        context.delete("orders").await?;
        context.wait_not_ready("orders", "NotEmpty").await?;
        context.patch("orders", json!({"spec": {"deletionPolicy": "Delete"}})).await?;
        context.wait_deleted("orders", seconds(20)).await?;
        Ok(())
    })
    .await
}

#[tokio::test]
async fn an_empty_queue_goes_by_itself() -> Result<()> {
    with_test_context("empty", async |context| {
        context.create_ready("orders", json!({"maxLength": 5})).await?;
        context.delete("orders").await?;
        let took = context.wait_deleted("orders", seconds(10)).await?;
        println!("gone in {took:?}");
        let names = context.broker.queue_names(&context.namespace).await?;
        ensure!(names.is_empty(), "left over: {names:?}");
        let policy = context.broker.get(&format!("policies/{}/entente.queue.orders", context.namespace)).await?;
        ensure!(policy.is_none(), "its policy is left over");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn delete_takes_the_messages_with_it() -> Result<()> {
    with_test_context("delete", async |context| {
        context.create_ready("orders", json!({"deletionPolicy": "Delete"})).await?;
        send(&context.broker, &context.namespace, "orders", 3).await?;
        context.delete("orders").await?;
        context.wait_deleted("orders", seconds(10)).await?;
        ensure!(context.broker.queue_names(&context.namespace).await?.is_empty());
        Ok(())
    })
    .await
}

#[tokio::test]
async fn i1_retain_leaves_the_messages_to_a_queue_of_the_same_name() -> Result<()> {
    with_test_context("retain", async |context| {
        context.create_ready("orders", json!({"deletionPolicy": "Retain"})).await?;
        send(&context.broker, &context.namespace, "orders", 3).await?;
        context.delete("orders").await?;
        context.wait_deleted("orders", seconds(10)).await?;
        tokio::time::sleep(seconds(3)).await;
        // The counters may lag; three they can only be if none was lost.
        wait_until("the messages are still there", seconds(10), async || Ok(context.messages("orders").await? == Some(3)))
            .await?;
        context.create_ready("orders", json!({})).await?;
        receive(&context.broker, &context.namespace, "orders", 3).await?;
        Ok(())
    })
    .await
}

/// The API server removes an object that is deleted just as its finalizer is added, finalizer or not.
#[tokio::test]
async fn i9_queues_deleted_as_they_are_made_leave_nothing() -> Result<()> {
    with_test_context("hasty", async |context| {
        // Its virtual host is there, so that the others are made at once.
        context.create_ready("kept", json!({"deletionPolicy": "Delete"})).await?;
        for number in 0..100_u64 {
            let name = format!("q{number}");
            context.create(&name, json!({"deletionPolicy": "Delete"})).await?;
            // The race is won by deletions after 0 to 9 ms.
            tokio::time::sleep(std::time::Duration::from_millis(number % 10)).await;
            context.delete(&name).await?;
        }
        let queues = context.queues();
        wait_until("the Queues are gone", seconds(60), async || Ok(queues.list(&ListParams::default()).await?.items.len() == 1))
            .await?;
        wait_until("nothing of them is left in the broker", seconds(30), async || {
            let mut names = context.broker.queue_names(&context.namespace).await?;
            names.retain(|name| !name.starts_with("kept"));
            ensure!(names.is_empty(), "left over: {names:?}");
            Ok(true)
        })
        .await?;
        Ok(())
    })
    .await
}
