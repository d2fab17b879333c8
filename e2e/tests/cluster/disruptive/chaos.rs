//! A few rounds of `make chaos`, with what it must find and what it must not.

use std::future::pending;
use std::time::Duration;

use anyhow::{Result, ensure};
use entente_e2e::chaos::campaign::{self, Campaign, Outcome};
use entente_e2e::chaos::heal::heal;
use entente_e2e::chaos::measurements::Measurements;
use entente_e2e::chaos::nemesis::Nemesis;
use entente_e2e::chaos::plan::Workload;
use entente_e2e::random::seed;
use entente_e2e::test_context::with_test_context;

async fn strike(nemesis: Nemesis, workloads: &[Workload], rounds: u32) -> Result<Measurements> {
    let seed = seed()?;
    let mut measurements = Measurements::default();
    with_test_context("chaos", async |context| {
        context.wait_earlier_deleted().await?;
        let campaign = Campaign {
            nemesis: nemesis.into(),
            workloads: workloads.to_vec(),
            rounds,
            seed,
            limit: Duration::from_secs(100),
            directory: std::env::temp_dir().join(format!("entente-chaos-{}", context.namespace)),
        };
        let outcome = campaign::run(context, &campaign, pending()).await;
        let healed = heal(&context.cluster).await;
        let Outcome { measurements: found, ended } = outcome?;
        measurements = found;
        ended?;
        std::fs::remove_dir_all(&campaign.directory)?;
        healed
    })
    .await?;
    println!("{}", measurements.table());
    Ok(measurements)
}

#[tokio::test]
async fn i1_nothing_acknowledged_is_lost_when_the_leader_is_killed() -> Result<()> {
    let measurements = strike(Nemesis::Kill, &[Workload::Quorum, Workload::Topic], 4).await?;
    ensure!(measurements.violations().is_empty(), "{:?}", measurements.violations());
    for (name, case) in &measurements.cases {
        ensure!(
            case.rounds > 0 && case.counts.acked > 100,
            "{name}: only {} acknowledged in {} rounds",
            case.counts.acked,
            case.rounds
        );
        ensure!(!case.send_gaps.is_empty(), "{name}: no leader was killed");
    }
    Ok(())
}

/// Planned work is no failure: leaders are handed over, and clients stay where they are.
#[tokio::test]
async fn i1_a_switchover_loses_nothing_and_is_hardly_felt() -> Result<()> {
    let measurements = strike(Nemesis::Switchover, &[Workload::Quorum], 3).await?;
    ensure!(measurements.violations().is_empty(), "{:?}", measurements.violations());
    for (name, case) in &measurements.cases {
        ensure!(case.counts.acked > 100 && !case.send_gaps.is_empty(), "{name}: nothing was seen");
        // Half a second by design; this machine's cores are shared with all that the test runs.
        let longest = case.send_gaps.iter().max().copied().unwrap_or_default();
        ensure!(longest < 3_000_000, "{name}: a gap of {longest} µs");
    }
    Ok(())
}

/// What proves nothing by itself: that the checker finds no loss. Here it must find some, on the same parts.
#[tokio::test]
async fn i1_loss_is_seen_where_messages_are_not_kept() -> Result<()> {
    let measurements = strike(Nemesis::Kill, &[Workload::Classic], 1).await?;
    ensure!(measurements.cases.values().all(|case| case.counts.lost > 0), "no loss is seen");
    Ok(())
}
