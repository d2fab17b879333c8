//! `make deletions`: deletes Queues while clients use them, and checks what the clients observed.

use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;
use clap::Parser;
use entente_e2e::deletions::campaign::{Campaign, run};
use entente_e2e::test_context::with_test_context;

/// Declares Queues, deletes them under DeleteIfEmpty and declares them again, while clients send, accept, reject and give back,
/// and the operator is killed now and then.
///
/// Needs the test cluster with the chart installed (make cluster-up images install). It fails if a message that the broker had taken goes
/// with its queue, or a Queue does not go.
#[derive(Parser)]
struct Options {
    /// How many deletions.
    #[arg(long, env = "DELETIONS", default_value_t = 2_000)]
    deletions: u64,
    /// How many Queues at once.
    #[arg(long, env = "QUEUES", default_value_t = 16)]
    queues: u32,
    /// Repeats the choices of a run.
    #[arg(long, env = "SEED")]
    seed: Option<u64>,
    /// Where histories go.
    #[arg(long, default_value = "target/deletions")]
    directory: PathBuf,
}

#[tokio::main]
async fn main() -> Result<()> {
    let Options { deletions, queues, seed, directory } = Options::parse();
    let now = SystemTime::now().duration_since(UNIX_EPOCH)?;
    let seed = seed.unwrap_or(u64::from(now.subsec_nanos()));
    println!("SEED={seed} DELETIONS={deletions} QUEUES={queues}");
    let directory = directory.join(format!("{}-{seed}", now.as_secs()));
    let campaign = Campaign { deletions, queues, kill_within: 60, seed, directory };
    with_test_context("deletions", async |context| {
        let totals = run(context, &campaign).await?;
        println!("{}", totals.summary());
        totals.ensure_no_loss()
    })
    .await
}
