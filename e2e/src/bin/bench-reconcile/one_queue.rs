//! Measures one quorum Queue on an idle cluster, from just before its creation to the watch event that shows it Ready.

use std::time::{Duration, Instant};

use anyhow::Result;
use entente_e2e::quantiles::quantile;
use entente_e2e::report::Report;
use entente_e2e::test_context::TestContext;
use entente_e2e::wait::seconds;
use serde_json::json;

use crate::broker_alone;
use entente_e2e::until_ready::ReadyWatch;

pub async fn measure(context: &TestContext, alone: &TestContext, tries: usize, report: &mut Report) -> Result<()> {
    // The first Queue also creates the virtual host.
    context.create_ready("first", json!({})).await?;
    let (mut took, mut bare) = (Vec::new(), Vec::new());
    let mut watch = ReadyWatch::begin(context).await?;
    for number in 0..tries {
        let name = format!("q{number}");
        let begin = Instant::now();
        context.create(&name, json!({"deletionPolicy": "Delete"})).await?;
        took.push(watch.ready(&name, seconds(30)).await?.duration_since(begin));
        context.delete(&name).await?;
        context.wait_deleted(&name, seconds(30)).await?;
        // Waits until the operator has created the dead-letter queue and read the statistics.
        tokio::time::sleep(Duration::from_millis(150)).await;
        bare.extend(broker_alone::declare(alone, number, 1).await);
        tokio::time::sleep(Duration::from_millis(150)).await;
    }
    took.sort();
    bare.sort();
    for (name, share, bar) in [("p50", 0.5, "<= 1.5"), ("p99", 0.99, "<= 2"), ("max", 1.0, "")] {
        let [ready, declared] = [&took, &bare].map(|times| quantile(times, share).as_secs_f64() * 1_000.0);
        report.add("broker alone", &format!("declare_{name}_ms"), "ms", declared, "");
        report.add("one queue", &format!("ready_{name}_ms"), "ms", ready, "");
        report.add("one queue", &format!("ready_{name}_ratio"), "", ready / declared, bar);
    }
    report.add("broker alone", "refused", "", f64::from(u32::try_from(tries - bare.len())?), "");
    Ok(())
}
