//! `make bench-topic`: measures sending to a Topic with 1, 10, 100 and 1,000 Subscriptions.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Parser;
use entente_amqp::{Connection, Outgoing, Sender, address};
use entente_crds::{Queue, Subscription, Topic};
use entente_e2e::object::{Objects, is_ready};
use entente_e2e::quantiles::quantile;
use entente_e2e::report::Report;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_until};
use futures::{StreamExt, TryStreamExt, stream};
use kube::api::ListParams;
use serde_json::json;

const SIZES: [usize; 4] = [1, 10, 100, 1_000];
/// Number of messages that are sent one at a time.
const SENT_ONE_BY_ONE: usize = 100;
/// Number of unsettled messages when throughput is measured, and the number of all messages.
const WINDOW: usize = 200;
const PIPELINED: usize = 2_000;
/// Number of turns with the baseline.
const TURNS: usize = 3;
/// Number of Subscriptions that are created concurrently.
const CONCURRENT_REQUESTS: usize = 16;

/// What a Topic costs its senders, with 1, 10, 100 and 1,000 Subscriptions.
///
/// Needs the chart installed on an otherwise idle cluster. Each Subscription has a filter of its own, and each message matches one of them, so that
/// what grows is the number of filters that are tried and not the number of copies. Latency is from before a send until the broker has
/// accepted the message, one at a time; throughput is of 200 messages on their way at once; arrival is from before a send until a
/// consumer of the Subscription that matches has the message. The baseline, in turns, is a fanout exchange with one queue. Everything that is made is removed afterwards.
#[derive(Parser)]
struct Options {}

#[tokio::main]
async fn main() -> Result<()> {
    let Options {} = Options::parse();
    let mut report = Report::new("topic");
    let outcome = with_test_context("topic", async |context| {
        let topics: Objects<Topic> = Objects::of(&context.cluster, &context.namespace);
        topics.create_ready("orders", json!({"unrouted": "Discard"})).await?;
        // All Subscriptions share one dead-letter queue. Each Subscription is then only one queue at the broker, without settings
        // of its own.
        Objects::<Queue>::of(&context.cluster, &context.namespace)
            .create_ready("undeliverable", json!({"deletionPolicy": "Delete"}))
            .await?;
        let bound = format!("bindings/{}/e/amq.fanout/q/undeliverable", context.namespace);
        let (status, text) = context.broker.post(&bound, json!({})).await?;
        ensure!(status.is_success(), "the baseline cannot be bound: {text}");
        let mut made = 0;
        for size in SIZES {
            subscribe(context, made, size, &mut report).await?;
            made = size;
            measure(context, size, &mut report).await?;
        }
        unsubscribe(context).await
    })
    .await;
    // The measurements before an error are reported too.
    report.write()?;
    outcome
}

fn subscriptions(context: &TestContext) -> Objects<Subscription> {
    Objects::of(&context.cluster, &context.namespace)
}

async fn subscribe(context: &TestContext, from: usize, to: usize, report: &mut Report) -> Result<()> {
    let objects = &subscriptions(context);
    let begun = Instant::now();
    let make = |number: usize| async move {
        let filter = json!({"sql": format!("shard = {number} AND kind IN ('new', 'changed')")});
        let spec = json!({"topicRef": {"name": "orders"}, "filter": filter, "deadLetter": {"queueRef": {"name": "undeliverable"}}, "deletionPolicy": "Delete"});
        objects.create(&format!("s{number}"), spec).await.map(drop)
    };
    stream::iter(from..to).map(make).buffer_unordered(CONCURRENT_REQUESTS).try_for_each(|()| async { Ok(()) }).await?;
    wait_until("all Subscriptions are Ready", seconds(600), async || {
        pause_for_list(to).await;
        let all = objects.api.list(&ListParams::default()).await?;
        Ok(all.items.len() == to && all.iter().all(is_ready))
    })
    .await?;
    let took = begun.elapsed();
    report.add(&format!("{to} subscriptions"), "made_per_s", "1/s", ratio(to - from, took), "");
    Ok(())
}

async fn measure(context: &TestContext, size: usize, report: &mut Report) -> Result<()> {
    let case = format!("{size} subscriptions");
    let connection = context.broker.connect(&context.namespace).await?;
    let mut topic = connection.sender(&address::exchange("topic.orders", "")).await?;
    let mut fanout = connection.sender(&address::exchange("amq.fanout", "")).await?;
    let mut turns = Vec::new();
    for _ in 0..TURNS {
        turns.push((send(&mut topic, size).await?, send(&mut fanout, size).await?));
    }
    for (place, (metric, unit)) in [("accepted_p50", "ms"), ("accepted_p99", "ms"), ("throughput", "1/s")].into_iter().enumerate()
    {
        let (mut values, mut ratios): (Vec<f64>, Vec<f64>) =
            turns.iter().map(|(own, bare)| (own[place], own[place] / bare[place])).unzip();
        values.sort_by(f64::total_cmp);
        ratios.sort_by(f64::total_cmp);
        report.add(&case, metric, unit, quantile(&values, 0.5), "");
        for (name, share) in [("ratio", 0.5), ("lowest_ratio", 0.0), ("highest_ratio", 1.0)] {
            report.add(&case, &format!("{metric}_{name}"), "", quantile(&ratios, share), "");
        }
    }
    topic.close().await?;
    fanout.close().await?;
    arrival(context, &connection, size, &case, report).await?;
    connection.close().await?;
    Ok(())
}

/// Returns the milliseconds until a single message is accepted (p50, p99), and the messages per second with many in flight.
async fn send(sender: &mut Sender, size: usize) -> Result<[f64; 3]> {
    let mut took = Vec::with_capacity(SENT_ONE_BY_ONE);
    for number in 0..SENT_ONE_BY_ONE {
        let begun = Instant::now();
        sender.send(message(number, size)).await?.accepted()?;
        took.push(begun.elapsed());
    }
    took.sort();

    let begun = Instant::now();
    for chunk in 0..PIPELINED / WINDOW {
        let mut pending = Vec::with_capacity(WINDOW);
        for number in 0..WINDOW {
            pending.push(sender.post(message(chunk * WINDOW + number, size)).await?);
        }
        for outcome in pending {
            outcome.outcome().await?.accepted()?;
        }
    }
    Ok([millis(quantile(&took, 0.5)), millis(quantile(&took, 0.99)), ratio(PIPELINED, begun.elapsed())])
}

/// Measures the time until the consumer of the last Subscription has the message.
async fn arrival(context: &TestContext, connection: &Connection, size: usize, case: &str, report: &mut Report) -> Result<()> {
    let queue = format!("subscription.{}.s{}", context.namespace, size - 1);
    let mut receiver = connection.receiver(&address::queue(&queue), 200).await?;
    while let Ok(delivery) = receiver.recv_timeout(seconds(2)).await {
        receiver.accept(&delivery).await?;
    }
    let mut sender = connection.sender(&address::exchange("topic.orders", "")).await?;
    let mut took = Vec::with_capacity(SENT_ONE_BY_ONE);
    for _ in 0..SENT_ONE_BY_ONE {
        let begun = Instant::now();
        let pending = sender.post(message(size - 1, size)).await?;
        let delivery = receiver.recv_timeout(seconds(10)).await.context("no copy came")?;
        took.push(begun.elapsed());
        receiver.accept(&delivery).await?;
        pending.outcome().await?.accepted()?;
    }
    took.sort();
    report.add(case, "arrival_p50", "ms", millis(quantile(&took, 0.5)), "");
    report.add(case, "arrival_p99", "ms", millis(quantile(&took, 0.99)), "");
    receiver.close().await?;
    sender.close().await?;
    Ok(())
}

/// Deletes the Subscriptions before the namespace. The deletion of this many takes longer than the time limit for a namespace.
async fn unsubscribe(context: &TestContext) -> Result<()> {
    let begun = Instant::now();
    subscriptions(context).delete_all(seconds(600)).await?;
    println!("all deleted after {:.0} s", begun.elapsed().as_secs_f64());
    let left = context.broker.queue_names(&context.namespace).await?;
    ensure!(left.iter().all(|name| !name.starts_with("subscription.")), "queues are left: {left:?}");
    Ok(())
}

/// Pauses between two list requests. Without the pause, the requests for a thousand objects would distort the measurement.
async fn pause_for_list(objects: usize) {
    tokio::time::sleep(Duration::from_millis(u64::try_from(objects).unwrap_or_default())).await;
}

fn message(number: usize, size: usize) -> Outgoing {
    let shard = i64::try_from(number % size).unwrap_or_default();
    Outgoing::new(format!("m{number}"), "{}").property("shard", shard).property("kind", "new")
}

fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1_000.0
}

#[allow(clippy::cast_precision_loss)]
fn ratio(count: usize, duration: Duration) -> f64 {
    count as f64 / duration.as_secs_f64()
}
