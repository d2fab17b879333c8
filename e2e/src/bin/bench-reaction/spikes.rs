//! Measures the time from the sending of the message that crosses the threshold to the write of `/scale`, in turns with KEDA.
//!
//! The end is the time in the audit log at which the API server received the write. Both times are by the clock of the same
//! machine.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use entente_amqp::{Outgoing, address};
use entente_e2e::audit;
use entente_e2e::quantiles::quantiles;
use entente_e2e::random::{SeededRandom, seed};
use entente_e2e::report::Report;
use entente_e2e::scaled_consumers::{Consumers, WORK};
use entente_e2e::test_context::TestContext;
use entente_e2e::wait::{seconds, wait_for, wait_until};
use jiff::Timestamp;
use kube::api::ListParams;

use crate::scalers::{MESSAGES_PER_REPLICA, Scaler};

/// So many spikes of one autoscaler may fail before the benchmark gives up.
const MAX_FAILED: u32 = 3;

/// The times of one autoscaler.
#[derive(Default)]
struct Times {
    scaled: Vec<Duration>,
    /// Until the first message was processed; only from zero replicas.
    processed: Vec<Duration>,
    failed: u32,
}

/// Sends spikes to the queue of each autoscaler while it has `from` replicas.
pub async fn measure(case: &str, from: i32, spikes: usize, scalers: &[Scaler], report: &mut Report) -> Result<()> {
    // The HPA asks KEDA every 15 s, whoever answers KEDA.
    let scalers = scalers.iter().copied().filter(|scaler| from == 0 || *scaler != Scaler::KedaPushed);
    let mut lanes = Vec::new();
    for (number, scaler) in scalers.enumerate() {
        lanes.push((scaler, TestContext::begin(&format!("reaction-{number}")).await?, Times::default()));
    }
    let outcome = in_turns(&mut lanes, from, spikes).await;
    let keda = lanes.iter().find(|(scaler, ..)| *scaler == Scaler::KedaPolling).and_then(|(.., times)| millis(&times.scaled));
    for (scaler, context, times) in lanes {
        report_times(report, &format!("{}{case}", scaler.prefix()), &times, keda.filter(|_| scaler != Scaler::KedaPolling));
        context.end().await?;
    }
    outcome
}

async fn in_turns(lanes: &mut [(Scaler, TestContext, Times)], from: i32, spikes: usize) -> Result<()> {
    let mut random = SeededRandom::of(seed()?);
    let mut running = Vec::new();
    for (scaler, context, times) in lanes {
        // From one replica, the backlog must outlast the interval of the HPA.
        running.push((*scaler, &*context, scaler.begin(context, from, if from == 0 { "20ms" } else { "1s" }).await?, times));
    }
    // The autoscalers connect and read their queues.
    tokio::time::sleep(seconds(10)).await;
    for number in 0..spikes {
        for (scaler, context, consumers, times) in &mut running {
            // The HPA takes half a minute for a spike, so it gets one in five.
            if from > 0 && *scaler != Scaler::Entente && number % 5 != 0 {
                continue;
            }
            // The pause is random, so that the spikes come at any phase of periodic work.
            let pause = Duration::from_millis(random.below(1_000));
            match spike(context, consumers, &scaler.user(from), from, pause).await {
                Ok((took, processed)) => {
                    println!("{}from {from}, {}/{spikes}: {took:?}", scaler.prefix(), number + 1);
                    times.scaled.push(took);
                    times.processed.extend(processed);
                }
                Err(error) => {
                    times.failed += 1;
                    println!("{}from {from}: {error:#}", scaler.prefix());
                    ensure!(times.failed <= MAX_FAILED, "{} spikes failed", times.failed);
                }
            }
        }
    }
    Ok(())
}

/// Returns the time until `/scale` is written, and from zero replicas the time until the message is processed.
async fn spike(
    context: &TestContext,
    consumers: &Consumers<'_>,
    user: &str,
    from: i32,
    pause: Duration,
) -> Result<(Duration, Option<Duration>)> {
    consumers.wait_replicas("the replicas of rest", seconds(60), |replicas| replicas == from).await?;
    consumers.wait_ready(from).await?;
    // A pod that is being deleted could still take the message. Beside many queues, RabbitMQ's statistics of consumers are too old to tell.
    let (pods, expected) = (context.cluster.pods(&context.namespace), usize::try_from(from)?);
    wait_until("the other consumers have left", seconds(60), async || {
        Ok(pods.list(&ListParams::default()).await?.items.len() == expected)
    })
    .await?;
    let connection = context.broker.connect(&context.namespace).await?;
    let mut sender = connection.sender(&address::queue(WORK)).await?;
    tokio::time::sleep(pause).await;
    let (mark, sent, begin) = (audit::mark()?, Timestamp::now(), Instant::now());
    for number in 0..if from == 0 { 1 } else { 6 * MESSAGES_PER_REPLICA } {
        sender.send(Outgoing::new(number.to_string(), "spike")).await?.accepted()?;
    }
    let object = format!("{}/{WORK}", context.namespace);
    let written = async || audit::first_write_since(mark, user, "deployments/scale", &object);
    let (written, _) = wait_for("the write of /scale", seconds(30), written).await?;
    if from > 0 {
        context.broker.delete(&format!("queues/{}/{WORK}/contents", context.namespace)).await?;
    }
    wait_until("all is processed", seconds(60), async || Ok(context.messages(WORK).await? == Some(0))).await?;
    let processed = (from == 0).then(|| begin.elapsed());
    connection.close().await?;
    Ok((Duration::try_from(written.duration_since(sent))?, processed))
}

/// Returns p50, p95 and the maximum.
fn millis(times: &[Duration]) -> Option<[f64; 3]> {
    quantiles(times, [0.5, 0.95, 1.0]).map(|all| all.map(|time| time.as_secs_f64() * 1_000.0))
}

fn report_times(report: &mut Report, case: &str, times: &Times, keda: Option<[f64; 3]>) {
    for (prefix, times) in [("", &times.scaled), ("processed_", &times.processed)] {
        for (name, value) in ["p50", "p95", "max"].into_iter().zip(millis(times).into_iter().flatten()) {
            report.add(case, &format!("{prefix}{name}_ms"), "ms", value, "");
        }
    }
    if let Some((own, keda)) = millis(&times.scaled).zip(keda) {
        report.add(case, "p50_ratio_to_keda", "", own[0] / keda[0], "<= 0.33");
        report.add(case, "p95_ratio_to_keda", "", own[1] / keda[1], "<= 0.33");
    }
    report.add(case, "failed", "", f64::from(times.failed), "0");
}
