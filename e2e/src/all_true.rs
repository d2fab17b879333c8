//! Waits for a condition of thousands of objects, without taking the processors from those who work on them.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use jiff::Timestamp;
use kube::api::ListParams;
use kube::{Api, ResourceExt};

use crate::cluster::Cluster;
use crate::object::{Kind, Objects, condition};
use crate::wait::seconds;

const TIME_LIMIT: Duration = Duration::from_mins(30);
const PROGRESS_EVERY: Duration = Duration::from_secs(30);
/// Conditions have whole seconds, and are so much too early on average.
const ROUNDING: Duration = Duration::from_millis(500);

/// Waits until a condition is true in each object of the namespaces with this prefix. Returns when it became true in the last one.
pub async fn wait_all_true<K: Kind>(cluster: &Cluster, prefix: &str, type_: &str) -> Result<Timestamp> {
    let true_since = |object: &K| -> Option<Timestamp> {
        condition(object, type_).filter(|found| found["status"] == "True")?["lastTransitionTime"].as_str()?.parse().ok()
    };
    let (begin, mut printed, mut last) = (Instant::now(), Instant::now(), Timestamp::UNIX_EPOCH);
    loop {
        let mut all = Api::<K>::all(cluster.client.clone()).list(&ListParams::default()).await?.items;
        all.retain(|object| object.namespace().is_some_and(|namespace| namespace.starts_with(prefix)));
        last = all.iter().filter_map(true_since).fold(last, Timestamp::max);
        all.retain(|object| true_since(object).is_none());
        if all.is_empty() {
            return Ok(last + ROUNDING);
        }
        // A list takes seconds of processor time. So the next one follows only when a sample of the rest has the condition.
        for object in all.iter().step_by(all.len().div_ceil(200)) {
            let api = Objects::<K>::of(cluster, &object.namespace().unwrap_or_default()).api;
            while true_since(&api.get(&object.name_any()).await?).is_none() {
                let waiting = format!("{type_} of {} {}s, such as {}", all.len(), K::kind(&()), object.name_any());
                ensure!(begin.elapsed() < TIME_LIMIT, "not true after {TIME_LIMIT:?}: {waiting}");
                if printed.elapsed() >= PROGRESS_EVERY {
                    println!("{:.0?}: waiting for {waiting}", begin.elapsed());
                    printed = Instant::now();
                }
                tokio::time::sleep(seconds(1)).await;
            }
        }
    }
}
