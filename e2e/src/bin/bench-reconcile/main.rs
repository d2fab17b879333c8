//! `make bench-reconcile`: measures how fast Queues become Ready, and what the operator writes after a restart.

mod admission;
mod broker_alone;
mod burst;
mod one_queue;
mod restart;
mod subscriptions;

use anyhow::Result;
use clap::{Parser, ValueEnum};
use entente_e2e::operator;
use entente_e2e::report::Report;
use entente_e2e::test_context::{TestContext, with_test_context};

/// How fast Queues are Ready, and what a restart of the operator writes.
///
/// Needs the chart installed on an otherwise idle cluster. Everything that is made is removed afterwards.
#[derive(Parser)]
struct Options {
    /// What is measured, separated by commas; all of it by default. Figures of other cases stay in the file as they are.
    #[arg(long, env = "CASES", value_delimiter = ',')]
    cases: Vec<Case>,
    /// Queues that are made one after another, and contracts that are judged.
    #[arg(long, env = "ENTENTE_BENCH_TRIES", default_value_t = 200)]
    tries: usize,
    /// Queues that are made at once.
    #[arg(long, env = "ENTENTE_BENCH_BURST", default_value_t = 300)]
    burst: usize,
    /// Queues that are there when the operator starts again.
    #[arg(long, env = "ENTENTE_BENCH_QUEUES", default_value_t = 1000)]
    queues: usize,
}

#[derive(Clone, Copy, ValueEnum)]
enum Case {
    /// A Queue, from apply to Ready, in turns with the broker's own time for a queue.
    #[value(alias = "alone")]
    One,
    /// Many Queues at once.
    Burst,
    /// Subscriptions with settings of their own, as many as --queues.
    Subscriptions,
    /// What an operator writes that finds everything as it should be.
    Restart,
    /// What a large contract waits for the webhook.
    Admission,
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = Options::parse();
    let mut report = Report::new("reconcile");
    let outcome = measure(&options, &mut report).await;
    if !options.cases.is_empty() {
        report.keep_other_cases();
    }
    // The measurements before an error are reported too.
    report.write()?;
    outcome
}

async fn measure(options: &Options, report: &mut Report) -> Result<()> {
    let Options { cases, tries, burst, queues } = options;
    let (tries, burst, queues) = (*tries, *burst, *queues);
    let chosen = if cases.is_empty() { Case::value_variants() } else { cases };
    for case in chosen {
        match case {
            Case::One => {
                broker_alone::with_baseline("bench-one", async |context, alone| {
                    operator::wait_leader(&context.cluster).await?;
                    one_queue::measure(context, alone, tries, report).await
                })
                .await?;
            }
            Case::Burst => {
                broker_alone::with_baseline("bench-burst", async |context, alone| {
                    burst::measure(context, alone, burst, report).await
                })
                .await?;
            }
            Case::Subscriptions => {
                with_test_context("bench-subscriptions", async |context| subscriptions::measure(context, queues, report).await)
                    .await?;
            }
            Case::Restart => {
                with_test_context("bench-restart", async |context: &TestContext| restart::measure(context, queues, report).await)
                    .await?;
            }
            Case::Admission => {
                with_test_context("bench-admission", async |context: &TestContext| {
                    admission::measure(context, tries, report).await
                })
                .await?;
            }
        }
    }
    Ok(())
}
