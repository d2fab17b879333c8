//! The command `top`: depth, rates, age and replicas of the queues of a namespace, live.

mod brokers;
mod rows;
mod table;

use std::io::{IsTerminal, stdout};
use std::time::Duration;

use anyhow::Result;
use clap::Args;

use brokers::Brokers;

use crate::Outcome;
use crate::access::AccessArguments;
use crate::cluster::{Cluster, ClusterArguments};
use crate::output::{print, print_note, without_control_characters};
use crate::output_format::Output;

/// Moves the cursor to the top, and clears the screen.
const CLEAR: &str = "\x1b[H\x1b[2J";

const HELP: &str = "\
In a terminal the table is renewed until Ctrl-C. Rates and ages come from the broker, for queues whose messages you may read. The
other queues show the numbers of their status.

Examples:
  kubectl entente top -n shop
  kubectl entente top -n shop --interval 10 -o json";

#[derive(Debug, Args)]
#[command(after_help = HELP)]
pub struct Top {
    /// Seconds between two reads. Rates are averages over this time.
    #[arg(long, value_name = "SECONDS", default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub interval: u64,
    /// Print one table and end. This is the default without a terminal, and for JSON.
    #[arg(long)]
    pub once: bool,
    /// The most rows of the table. The fullest queues come first.
    #[arg(long, default_value_t = 20)]
    pub limit: usize,
    /// The output format.
    #[arg(short, long, value_enum, default_value = "human")]
    pub output: Output,
    #[command(flatten)]
    pub access: AccessArguments,
    #[command(flatten)]
    pub cluster: ClusterArguments,
}

pub async fn top(arguments: &Top) -> Result<Outcome> {
    let cluster = arguments.cluster.connect().await?;
    let mut brokers = Brokers::new(&cluster, &arguments.access).await;
    let outcome = tokio::select! {
        outcome = show(&cluster, &mut brokers, arguments) => outcome,
        _ = tokio::signal::ctrl_c() => Ok(Outcome::Yes),
    };
    brokers.close().await;
    outcome
}

async fn show(cluster: &Cluster, brokers: &mut Brokers<'_>, arguments: &Top) -> Result<Outcome> {
    let is_live = !arguments.once && arguments.output == Output::Human && stdout().is_terminal();
    let mut before = None;
    loop {
        let objects = rows::list(cluster).await?;
        let queues: Vec<_> = objects.iter().filter_map(|object| object.queue.as_ref()).collect();
        let (reading, problems) = brokers.read(&queues).await;
        if is_live || before.is_some() {
            let rows = rows::measure(&objects, before.as_ref(), &reading);
            let text = match arguments.output {
                Output::Json => serde_json::to_string_pretty(&rows)?,
                Output::Human => without_control_characters(&table::render(&cluster.namespace, &rows, arguments.limit)),
            };
            let outcome = print(&if is_live { format!("{CLEAR}{text}") } else { text }, Outcome::Yes);
            for problem in &problems {
                print_note(problem);
            }
            if !is_live {
                return Ok(outcome);
            }
        }
        before = Some(reading);
        tokio::time::sleep(Duration::from_secs(arguments.interval)).await;
    }
}
