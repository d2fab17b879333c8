//! Measures the cost of many scaled Queues: CPU time and memory of the leading operator pod and of the broker's nodes, and how
//! regularly the scaler runs. They sleep in turns with the baseline: the same Queues without `spec.scaling`. Then spikes are
//! measured beside them, and last ten of them receive one message a second each.
//!
//! The Queues are quorum queues that share a dead-letter queue. Each has its own Deployment. Only the ten Deployments get replicas.

use std::time::Duration;

use anyhow::{Result, ensure};
use entente_amqp::{Outgoing, address};
use entente_crds::Client;
use entente_e2e::cluster::SYSTEM;
use entente_e2e::histogram::Histogram;
use entente_e2e::object::{Objects, status};
use entente_e2e::quantiles::quantile;
use entente_e2e::report::Report;
use entente_e2e::scaled_consumers::consumers;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::usage::Usage;
use entente_e2e::wait::{seconds, wait_until};
use entente_e2e::{audit, operator, operator_writes};
use futures::{StreamExt, TryStreamExt, stream};
use k8s_openapi::api::apps::v1::{Deployment, ReplicaSet};
use kube::Api;
use kube::api::{DeleteParams, ListParams, PostParams};
use serde_json::{Value, json};

use crate::scalers::Scaler;

/// Seconds for which each case is measured.
const MEASURED_SECONDS: u64 = 60;
/// The broker's time at rest differs from minute to minute by more than scaling adds.
const TURNS: usize = 3;
/// Number of Queues that receive messages in the second case.
const BUSY: usize = 10;
/// Number of concurrent requests when objects are created.
const CONCURRENT_REQUESTS: usize = 16;
/// Time limit for creating and deleting this many objects on a slow machine.
const TIME_LIMIT: Duration = Duration::from_mins(10);

const DEAD_LETTERS: &str = "dead-ones";
const TICKS: &str = "entente_autoscaler_tick_seconds";
const AGES: &str = "entente_autoscaler_sample_age_seconds";

pub async fn measure(count: usize, spikes: usize, scalers: &[Scaler], report: &mut Report) -> Result<()> {
    with_test_context("thousand", async |context: &TestContext| {
        let outcome = measure_all(context, count, spikes, scalers, report).await;
        let removed = remove(context).await;
        outcome.and(removed)
    })
    .await
}

async fn measure_all(context: &TestContext, count: usize, spikes: usize, scalers: &[Scaler], report: &mut Report) -> Result<()> {
    make(context, count).await?;
    measure_rest(context, count, report).await?;
    if spikes > 0 {
        crate::spikes::measure(&format!("from zero beside {count}"), 0, spikes, scalers, report).await?;
    }
    let busy = count.min(BUSY);
    measure_case(context, &format!("{count} with a trickle"), report, async || send_every_second(context, busy).await).await?;
    let scaled_up = deployments(context).list(&ListParams::default()).await?;
    let scaled_up =
        scaled_up.iter().filter(|deployment| deployment.spec.as_ref().and_then(|spec| spec.replicas) == Some(1)).count();
    ensure!(scaled_up == busy, "{scaled_up} of {busy} Deployments that got messages have a replica, and no other may have one");
    Ok(())
}

/// Leaves the Queues scaled.
async fn measure_rest(context: &TestContext, count: usize, report: &mut Report) -> Result<()> {
    let rest = async || {
        tokio::time::sleep(seconds(MEASURED_SECONDS)).await;
        Ok(())
    };
    let mut more = Vec::new();
    for turn in 1..=TURNS {
        set_scaling(context, count, false).await?;
        let unscaled = measure_case(context, &format!("{count}, turn {turn}, unscaled at rest"), report, rest).await?;
        set_scaling(context, count, true).await?;
        more.push(measure_case(context, &format!("{count}, turn {turn}, at rest"), report, rest).await? - unscaled);
    }
    more.sort_by(f64::total_cmp);
    for (metric, share, goal) in [("broker_cpu_percent_more", 0.5, "<= 5"), ("lowest", 0.0, ""), ("highest", 1.0, "")] {
        report.add(&format!("{count} at rest"), metric, "%", quantile(&more, share), goal);
    }
    Ok(())
}

fn name(number: usize) -> String {
    format!("q{number}")
}

fn deployments(context: &TestContext) -> Api<Deployment> {
    Api::namespaced(context.cluster.client.clone(), &context.namespace)
}

async fn make(context: &TestContext, count: usize) -> Result<()> {
    operator::wait_leader(&context.cluster).await?;
    context.create_ready(DEAD_LETTERS, json!({"deletionPolicy": "Delete"})).await?;
    context
        .create_many("q", count, &json!({"deadLetter": {"queueRef": {"name": DEAD_LETTERS}}, "deletionPolicy": "Delete"}))
        .await?;
    println!("{count} Queues Ready in {:?} after the last was made", context.wait_all_ready(TIME_LIMIT).await?);
    let access: Vec<Value> = (0..count.min(BUSY))
        .map(|number| json!({"name": name(number), "queueRef": {"name": name(number)}, "verbs": ["Receive"]}))
        .collect();
    let clients = Objects::<Client>::of(&context.cluster, &context.namespace);
    clients.create_ready("worker", json!({"access": access})).await?;
    let create = async |number| {
        let deployment: Deployment = serde_json::from_value(consumers(&name(number), "10ms", 0))?;
        deployments(context).create(&PostParams::default(), &deployment).await?;
        Ok(())
    };
    stream::iter(0..count).map(Ok).try_for_each_concurrent(CONCURRENT_REQUESTS, create).await
}

async fn set_scaling(context: &TestContext, count: usize, is_scaled: bool) -> Result<()> {
    let patch = async |number| {
        let scaling = is_scaled.then(|| json!({"targetRef": {"name": name(number)}, "maxReplicas": 1, "messagesPerReplica": 10}));
        context.patch(&name(number), json!({"spec": {"scaling": scaling}})).await.map(drop)
    };
    stream::iter(0..count).map(Ok).try_for_each_concurrent(CONCURRENT_REQUESTS, patch).await?;
    // Kubernetes' own controllers also have work for a while.
    wait_until_idle(context).await
}

/// Waits until every scaled Queue has a scaling status and the operator writes nothing any more.
async fn wait_until_idle(context: &TestContext) -> Result<()> {
    wait_until("every Queue has a scaling status, and every Deployment is observed", TIME_LIMIT, async || {
        tokio::time::sleep(seconds(2)).await;
        let queues = context.queues().list(&ListParams::default()).await?;
        let without_scaling =
            queues.iter().filter(|queue| queue.spec.scaling.is_some() && status(*queue)["scaling"].is_null()).count();
        let all = deployments(context).list(&ListParams::default()).await?;
        let unobserved = all
            .iter()
            .filter(|deployment| deployment.status.as_ref().is_none_or(|status| status.observed_generation.is_none()))
            .count();
        ensure!(
            without_scaling == 0 && unobserved == 0,
            "{without_scaling} Queues and {unobserved} Deployments are not there yet"
        );
        Ok(true)
    })
    .await?;
    operator_writes::wait_until_none(TIME_LIMIT).await
}

/// Values that are read before and after a measurement.
struct Reading {
    operator: Usage,
    broker: Usage,
    ticks: Histogram,
    ages: Histogram,
}

impl Reading {
    async fn now(context: &TestContext, leader: &str) -> Result<Self> {
        let pods = context.cluster.pods(SYSTEM);
        let text = operator::metrics_of_the_leader(&context.cluster).await?;
        Ok(Self {
            operator: Usage::of(&[pods.get(leader).await?], "entente-operator")?,
            broker: Usage::of(&context.cluster.broker_pods().await?, "beam.smp")?,
            ticks: Histogram::read(&text, TICKS),
            ages: Histogram::read(&text, AGES),
        })
    }
}

/// Returns the CPU time of the broker's nodes, in percent of one core.
async fn measure_case(
    context: &TestContext,
    case: &str,
    report: &mut Report,
    during: impl AsyncFn() -> Result<()>,
) -> Result<f64> {
    let leader = operator::wait_leader(&context.cluster).await?;
    let (before, mark) = (Reading::now(context, &leader).await?, audit::mark()?);
    let begin = std::time::Instant::now();
    during().await?;
    let (after, took) = (Reading::now(context, &leader).await?, begin.elapsed().as_secs_f64());
    let writes = audit::writes_since(mark, &audit::operator_user())?.len();
    ensure!(operator::leader(&context.cluster).await?.as_ref() == Some(&leader), "another replica leads by now");
    let (ticks, ages) = (after.ticks.since(&before.ticks), after.ages.since(&before.ages));
    let broker_percent = after.broker.cpu_seconds_since(before.broker) / took * 100.0;
    let millis = |histogram: &Histogram, share: f64| {
        let bound = histogram.at_most(share).unwrap_or_default() * 1_000.0;
        // JSON has no infinity, so one minute stands for every longer time.
        bound.min(60_000.0)
    };
    report.add(
        case,
        "operator_cpu_percent",
        "%",
        after.operator.cpu_seconds_since(before.operator) / took * 100.0,
        "of one processor",
    );
    report.add(case, "operator_rss_mib", "MiB", after.operator.resident_mib, "");
    report.add(case, "broker_cpu_percent", "%", broker_percent, "of one processor, all nodes");
    report.add(case, "broker_rss_mib", "MiB", after.broker.resident_mib, "all nodes");
    for (name, histogram, bar) in
        [("tick", &ticks, "at most; 500 between two looks, 3,000 while all sleep"), ("sample_age", &ages, "at most")]
    {
        for (quantile, share) in [("p50", 0.5), ("p99", 0.99), ("max", 1.0)] {
            report.add(case, &format!("{name}_{quantile}_ms"), "ms", millis(histogram, share), bar);
        }
    }
    #[allow(clippy::cast_precision_loss)]
    {
        report.add(case, "ticks_per_s", "1/s", ticks.count() as f64 / took, "");
        report.add(case, "api_writes", "", writes as f64, if case.ends_with("rest") { "0" } else { "" });
    }
    Ok(broker_percent)
}

/// Sends one message a second to each of the first `busy` Queues. Their consumers are scaled up from zero.
async fn send_every_second(context: &TestContext, busy: usize) -> Result<()> {
    let connection = context.broker.connect(&context.namespace).await?;
    let mut senders = Vec::with_capacity(busy);
    for number in 0..busy {
        senders.push(connection.sender(&address::queue(&name(number))).await?);
    }
    let mut clock = tokio::time::interval(seconds(1));
    for second in 0..MEASURED_SECONDS {
        clock.tick().await;
        for sender in &mut senders {
            sender.send(Outgoing::new(format!("m{second}"), format!("message {second}"))).await?.accepted()?;
        }
    }
    connection.close().await?;
    Ok(())
}

async fn remove(context: &TestContext) -> Result<()> {
    deployments(context).delete_collection(&DeleteParams::background(), &ListParams::default()).await?;
    context.delete_all(TIME_LIMIT).await?;
    let sets: Api<ReplicaSet> = Api::namespaced(context.cluster.client.clone(), &context.namespace);
    wait_until("all Deployments are deleted", TIME_LIMIT, async || {
        tokio::time::sleep(seconds(1)).await;
        let left = deployments(context).list(&ListParams::default()).await?.items.len()
            + sets.list(&ListParams::default()).await?.items.len();
        ensure!(left == 0, "{left} Deployments and ReplicaSets are left");
        Ok(true)
    })
    .await
    .map(drop)
}
