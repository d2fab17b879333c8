//! `make bench-reaction`: measures how soon consumers are scaled, and the cost of many scaled Queues.

mod many_queues;
mod scalers;
mod spikes;

use anyhow::Result;
use clap::{Parser, ValueEnum};
use entente_e2e::report::Report;

use scalers::Scaler;

/// How soon consumers are scaled, and what it takes to watch many queues.
///
/// Needs the chart installed on an otherwise idle cluster. Everything that is made is removed afterwards.
#[derive(Parser)]
struct Options {
    /// What is measured, separated by commas. Figures of other cases stay in the file as they are.
    #[arg(long, env = "CASES", value_delimiter = ',', default_value = "spikes")]
    cases: Vec<Case>,
    /// Spikes from zero, and a quarter as many from one.
    #[arg(long, env = "ENTENTE_BENCH_SPIKES", default_value_t = 100)]
    spikes: usize,
    /// Queues that are watched.
    #[arg(long, env = "QUEUES", default_value_t = 1000)]
    queues: usize,
    /// Autoscalers that take turns, separated by commas.
    #[arg(long, env = "SCALERS", value_delimiter = ',', default_value = "entente,keda-polling,keda-pushed")]
    scalers: Vec<Scaler>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Case {
    /// From the message that crosses the threshold to the patch of /scale.
    Spikes,
    /// What a thousand scaled queues cost.
    Thousand,
}

#[tokio::main]
async fn main() -> Result<()> {
    let Options { cases, spikes, queues, scalers } = Options::parse();
    let mut report = Report::new("reaction");
    let mut outcome = Ok(());
    for case in cases {
        outcome = match case {
            Case::Spikes => {
                let from_zero = spikes::measure("from zero", 0, spikes, &scalers, &mut report).await;
                from_zero.and(spikes::measure("from one", 1, spikes.div_ceil(4), &scalers, &mut report).await)
            }
            Case::Thousand => many_queues::measure(queues, spikes, &scalers, &mut report).await,
        };
        if outcome.is_err() {
            break;
        }
    }
    // The measurements before an error are reported too.
    report.keep_other_cases();
    report.write()?;
    outcome
}
