//! Measures many quorum Queues that are created together, from the first creation to the watch event that shows the last of them
//! Ready.

use std::time::{Duration, Instant};

use anyhow::Result;
use entente_e2e::quantiles::quantile;
use entente_e2e::test_context::TestContext;
use entente_e2e::wait::seconds;
use futures::try_join;
use serde_json::json;

use crate::broker_alone;
use entente_e2e::report::Report;
use entente_e2e::until_ready::ReadyWatch;

const TURNS: usize = 3;

pub async fn measure(context: &TestContext, alone: &TestContext, count: usize, report: &mut Report) -> Result<()> {
    let mut turns = Vec::new();
    for turn in 0..TURNS {
        let Some(bare) = broker_alone::declare(alone, turn, count).await else { continue };
        let took = create(context, count).await?;
        turns.push((bare.div_duration_f64(took), f64::from(u32::try_from(count)?) / took.as_secs_f64()));
    }
    turns.sort_by(|one, two| one.0.total_cmp(&two.0));
    let (case, (ratio, rate)) = (format!("create {count} quorum"), quantile(&turns, 0.5));
    report.add(&case, "objects_per_s", "1/s", rate, "");
    report.add(&case, "objects_per_s_ratio", "", ratio, ">= 0.8");
    report.add(&case, "lowest_ratio", "", quantile(&turns, 0.0).0, "");
    report.add(&case, "highest_ratio", "", quantile(&turns, 1.0).0, "");
    report.add(&case, "refused_turns", "", f64::from(u32::try_from(TURNS - turns.len())?), "");
    Ok(())
}

async fn create(context: &TestContext, count: usize) -> Result<Duration> {
    context.create_ready("first", json!({})).await?;
    let mut watch = ReadyWatch::begin(context).await?;
    let begin = Instant::now();
    let spec = json!({"deletionPolicy": "Delete"});
    let last = async {
        let mut last = begin;
        for number in 0..count {
            last = last.max(watch.ready(&format!("q{number}"), seconds(120)).await?);
        }
        Ok(last)
    };
    let ((), last) = try_join!(context.create_many("q", count, &spec), last)?;
    context.delete_all(seconds(300)).await?;
    Ok(last.duration_since(begin))
}
