//! `make bench-look`: measures how long `kubectl entente messages` takes with 10,000 dead letters, and what it costs their Queue
//! under load. Turns with and without the command alternate.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use entente_e2e::amqp::{receive, reject, send};
use entente_e2e::quantiles::quantile;
use entente_e2e::report::Report;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_until};
use serde_json::json;
use tokio::process::Command;
use tokio::try_join;

const QUEUE: &str = "orders";
const DEAD_LETTERS: usize = 10_000;
/// Messages that are sent and received in one turn.
const MESSAGES: usize = 15_000;
const TURNS: usize = 7;

#[tokio::main]
async fn main() -> Result<()> {
    let mut report = Report::new("look");
    with_test_context("bench-look", async |context| measure(context, &mut report).await).await?;
    report.write()
}

async fn measure(context: &TestContext, report: &mut Report) -> Result<()> {
    context.create_with_dead_letters(QUEUE, json!({})).await?;
    send(&context.broker, &context.namespace, QUEUE, DEAD_LETTERS).await?;
    reject(&context.broker, &context.namespace, QUEUE, DEAD_LETTERS).await?;
    wait_until("all are dead", seconds(60), async || Ok(context.messages(QUEUE).await? == Some(0))).await?;
    let (mut ratios, mut looks) = (Vec::new(), Vec::new());
    for _ in 0..TURNS {
        let undisturbed = load(context).await?;
        let (disturbed, looked) = try_join!(load(context), look(context))?;
        println!("{undisturbed:.2?} alone, {disturbed:.2?} beside a look of {looked:.2?}");
        ratios.push(undisturbed.div_duration_f64(disturbed));
        looks.push(looked.as_secs_f64());
    }
    for (metric, mut values, bar) in [("messages_per_s_ratio", ratios, ">= 0.95"), ("seconds", looks, "<= 1")] {
        values.sort_by(f64::total_cmp);
        for (case, share) in [("lowest", 0.0), ("median", 0.5), ("highest", 1.0)] {
            report.add(case, metric, "", quantile(&values, share), bar);
        }
    }
    Ok(())
}

async fn load(context: &TestContext) -> Result<Duration> {
    let (broker, namespace, begin) = (&context.broker, &context.namespace, Instant::now());
    try_join!(Box::pin(send(broker, namespace, QUEUE, MESSAGES)), Box::pin(receive(broker, namespace, QUEUE, MESSAGES)))?;
    Ok(begin.elapsed())
}

/// Returns the time of the whole command, with its way to the broker.
async fn look(context: &TestContext) -> Result<Duration> {
    tokio::time::sleep(Duration::from_millis(500)).await;
    let (plugin, begin) = (std::env::current_exe()?.with_file_name("kubectl-entente"), Instant::now());
    let output = Command::new(plugin).args(["messages", QUEUE, "--dead", "-n", &context.namespace]).output().await?;
    ensure!(String::from_utf8_lossy(&output.stdout).matches("rejected in").count() == 100, "{output:?}");
    Ok(begin.elapsed())
}
