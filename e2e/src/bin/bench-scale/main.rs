//! `make bench-scale`: measures many namespaces, and many Queues in one namespace.

mod cpu_quota;
mod idle_and_restart;
mod many_namespaces;
mod many_queues;
mod overload;
mod rate;

use anyhow::Result;
use clap::{Parser, ValueEnum};
use entente_e2e::report::Report;

/// What many namespaces and many Queues cost, beside what the broker alone needs for the same.
///
/// Needs the chart installed on an otherwise idle cluster. Everything that is made is removed afterwards.
#[derive(Parser)]
struct Options {
    /// What is measured, separated by commas; all of it by default. Figures of other cases stay in the file as they are.
    #[arg(long, env = "CASES", value_delimiter = ',')]
    cases: Vec<Case>,
    /// Namespaces, each with two Queues and a Client.
    #[arg(long, env = "NAMESPACES", default_value_t = 1_000)]
    namespaces: usize,
    /// Queues in one namespace, which share a queue for dead letters.
    #[arg(long, env = "QUEUES", default_value_t = 10_000)]
    queues: usize,
}

#[derive(Clone, Copy, ValueEnum)]
enum Case {
    /// Many namespaces.
    Namespaces,
    /// Many Queues in one.
    Queues,
    /// Five minutes in which the broker gets a tenth of the processors, beside a tenth of the namespaces.
    Overload,
}

#[tokio::main]
async fn main() -> Result<()> {
    let Options { cases, namespaces, queues } = Options::parse();
    let mut report = Report::new("scale");
    let mut outcome = Ok(());
    for case in if cases.is_empty() { Case::value_variants() } else { &cases } {
        outcome = match case {
            Case::Namespaces => many_namespaces::measure(namespaces, &mut report).await,
            Case::Queues => many_queues::measure(queues, &mut report).await,
            Case::Overload => overload::measure(namespaces.div_ceil(10), &mut report).await,
        };
        if outcome.is_err() {
            break;
        }
    }
    if !cases.is_empty() {
        report.keep_other_cases();
    }
    // The measurements before an error are reported too.
    report.write()?;
    outcome
}
