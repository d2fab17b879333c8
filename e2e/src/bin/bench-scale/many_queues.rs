//! Measures very many Queues in one namespace, which share a dead-letter queue.

use std::time::{Duration, Instant};

use anyhow::Result;
use entente_core::topology::plan::Action;
use entente_crds::Queue;
use entente_crds::condition::types;
use entente_e2e::all_true::wait_all_true;
use entente_e2e::bare_requests::{self, Planner, Request};
use entente_e2e::cluster::Cluster;
use entente_e2e::planned_work;
use entente_e2e::quantiles::quantile;
use entente_e2e::report::Report;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::until_ready::ReadyWatch;
use entente_e2e::wait::seconds;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::idle_and_restart::{measure_idle, measure_repair, restart};
use super::rate::report_rate;

/// Number of Queues for each baseline.
const BASELINE: u32 = 200;
/// Number of Queues that are created one after another once all others exist.
const TRIES: usize = 100;
const TIME_LIMIT: Duration = Duration::from_mins(30);
const DEAD_LETTERS: &str = "dead-ones";

fn spec() -> Value {
    json!({"deletionPolicy": "Delete", "deadLetter": {"queueRef": {"name": DEAD_LETTERS}}})
}

pub async fn measure(count: usize, report: &mut Report) -> Result<()> {
    let cluster = Cluster::connect().await?;
    let resources = json!(planned_work::broker(&cluster).await?.spec.resources);
    println!("the nodes get 6 GiB each");
    planned_work::set_resources(&cluster, json!({"requests": {"cpu": "250m", "memory": "512Mi"}, "limits": {"memory": "6Gi"}}))
        .await?;
    let outcome = with_test_context("crowd", async |crowd| {
        let outcome = with_test_context("neighbour", async |neighbour| measure_all(crowd, neighbour, count, report).await).await;
        outcome.and(crowd.delete_all(TIME_LIMIT).await)
    })
    .await;
    outcome.and(planned_work::set_resources(&cluster, resources).await)
}

async fn measure_all(crowd: &TestContext, neighbour: &TestContext, count: usize, report: &mut Report) -> Result<()> {
    let case = format!("queues {count}");
    for context in [crowd, neighbour] {
        context.create_ready(DEAD_LETTERS, json!({"deletionPolicy": "Delete"})).await?;
    }
    let empty = baseline(crowd).await?;
    let (begin, mut meanwhile) = (Timestamp::now(), Vec::new());
    let all_true = |type_| wait_all_true::<Queue>(&crowd.cluster, &crowd.namespace, type_);
    let create = async {
        crowd.create_many("q", count, &spec()).await?;
        all_true(types::READY).await
    };
    // On a thread of its own, so that the time for a long list does not count as that of a Queue.
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let runtime = tokio::runtime::Handle::current();
    let ready = tokio::task::block_in_place(|| {
        std::thread::scope(|scope| {
            scope.spawn(|| {
                runtime.block_on(async {
                    tokio::select! {
                        outcome = one_by_one(neighbour, usize::MAX, seconds(4), &mut meanwhile) => println!("the neighbour gave up: {outcome:?}"),
                        _ = stopped => {}
                    }
                });
            });
            let ready = runtime.block_on(create);
            drop(stop);
            ready
        })
    })?;
    report_times(report, &format!("{case} meanwhile"), meanwhile);
    let complete = all_true(types::DEAD_LETTER_READY).await?;
    measure_idle(&crowd.cluster, &case, report).await?;
    restart(&crowd.cluster, &case, count, report).await?;
    measure_repair(&crowd.broker, &crowd.namespace, "q0", &case, report).await?;
    let mut afterwards = Vec::new();
    one_by_one(crowd, TRIES, Duration::ZERO, &mut afterwards).await?;
    report_times(report, &format!("{case} one more"), afterwards);
    let bare = [empty, baseline(crowd).await?];
    report_rate(report, &case, count, bare, [ready, complete].map(|end| end.duration_since(begin)), ">= 0.8")
}

/// Creates Queues with a pause after each, and adds the time until each was Ready.
async fn one_by_one(context: &TestContext, count: usize, pause: Duration, times: &mut Vec<Duration>) -> Result<()> {
    let mut watch = ReadyWatch::begin(context).await?;
    for number in 0..count {
        let (name, begin) = (format!("late{number}"), Instant::now());
        context.create(&name, spec()).await?;
        times.push(watch.ready(&name, TIME_LIMIT).await?.duration_since(begin));
        tokio::time::sleep(pause).await;
    }
    Ok(())
}

fn report_times(report: &mut Report, case: &str, mut times: Vec<Duration>) {
    times.sort();
    for (metric, share, goal) in [("ready_p50_ms", 0.5, ""), ("ready_p99_ms", 0.99, "<= 500")] {
        report.add(case, metric, "ms", quantile(&times, share).as_secs_f64() * 1_000.0, goal);
    }
}

/// Returns the time that the broker alone takes for one more Queue in this virtual host.
async fn baseline(context: &TestContext) -> Result<Duration> {
    let (mut planner, _) = Planner::new(&context.namespace)?;
    planner.object::<Queue>(DEAD_LETTERS, &json!({}))?;
    let names = (0..BASELINE).map(|number| format!("bare{number}"));
    let lists: Vec<_> = names.clone().map(|name| planner.object::<Queue>(&name, &spec())).collect::<Result<_>>()?;
    let took = bare_requests::send(&context.broker, &lists).await?;
    let removal = |name| vec![Request::Topology(context.namespace.clone(), Action::DeleteQueue { name })];
    bare_requests::send(&context.broker, &names.map(removal).collect::<Vec<_>>()).await?;
    Ok(took / BASELINE)
}
