//! Gives the broker a tenth of the processors for five minutes, in which the number of namespaces doubles.

use std::thread::available_parallelism;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use entente_core::broker::status::answers_slowly;
use entente_core::broker::{observed, serving};
use entente_core::conditions::is_true;
use entente_crds::condition::types;
use entente_e2e::chaos::machine::processes;
use entente_e2e::cluster::Cluster;
use entente_e2e::interrupt::interrupted;
use entente_e2e::report::Report;
use entente_e2e::tenants::Tenants;
use entente_e2e::wait::{seconds, wait_until};
use entente_e2e::{audit, operator, planned_work};

use super::cpu_quota::CpuQuota;

const CASE: &str = "overload";
const SHARE: f64 = 0.1;
const DURATION: Duration = Duration::from_mins(5);

pub async fn measure(count: usize, report: &mut Report) -> Result<()> {
    let tenants = Tenants::begin().await?;
    let outcome = measure_all(&tenants, count, report).await;
    outcome.and(tenants.remove(0..2 * count).await.map(drop))
}

async fn measure_all(tenants: &Tenants, count: usize, report: &mut Report) -> Result<()> {
    let cluster = &tenants.cluster;
    tenants.create(0..count).await?;
    tenants.wait_complete().await?;
    let quotas = limit(cluster).await?;
    println!("the broker has a tenth of the processors for {DURATION:?}");
    tokio::select! {
        outcome = futures::future::try_join(tenants.create(count..2 * count), observe(cluster, report)) => outcome?,
        _ = interrupted(1) => bail!("interrupted"),
    };
    drop(quotas);
    let begin = Instant::now();
    tenants.wait_ready().await?;
    wait_until("the Broker is Ready and quick", DURATION, async || {
        let status = planned_work::broker(cluster).await?.status.unwrap_or_default();
        Ok(is_true(&status.conditions, types::READY) && !answers_slowly(&status))
    })
    .await?;
    report.add(CASE, "all_ready_seconds", "s", begin.elapsed().as_secs_f64(), "<= 60");
    Ok(())
}

async fn limit(cluster: &Cluster) -> Result<Vec<CpuQuota>> {
    let pods = cluster.broker_pods().await?;
    let cores = f64::from(u32::try_from(available_parallelism()?.get())?) * SHARE / f64::from(u32::try_from(pods.len())?);
    let mut quotas = Vec::new();
    for pod in &pods {
        for process in processes(pod.metadata.uid.as_deref().unwrap_or_default(), "beam.smp")?.into_iter().take(1) {
            quotas.push(CpuQuota::set(process, cores)?);
        }
    }
    Ok(quotas)
}

/// Looks once a second, and reports how often each thing was so.
async fn observe(cluster: &Cluster, report: &mut Report) -> Result<()> {
    let (leader, mark, begin) = (operator::wait_leader(cluster).await?, audit::mark()?, Instant::now());
    let (mut looks, mut counts) = (0.0, [0.0; 4]);
    while begin.elapsed() < DURATION {
        let status = planned_work::broker(cluster).await?.status.unwrap_or_default();
        let found = [
            cluster.broker_pods().await?.iter().all(|pod| serving::is_labelled(pod) && observed::is_ready(pod)),
            operator::leader(cluster).await?.as_ref() == Some(&leader),
            is_true(&status.conditions, types::READY),
            answers_slowly(&status),
        ];
        counts.iter_mut().zip(found).for_each(|(count, is_so)| *count += f64::from(is_so));
        looks += 1.0;
        tokio::time::sleep(seconds(1)).await;
    }
    let metrics = [("all_in_service", "100"), ("same_leader", "100"), ("broker_ready", ""), ("says_overloaded", "")];
    for ((metric, goal), count) in metrics.into_iter().zip(counts) {
        report.add(CASE, metric, "%", count / looks * 100.0, goal);
    }
    let changes = audit::writes_since(mark, &audit::operator_user())?.iter().filter(|write| write.resource == "pods").count();
    report.add(CASE, "service_changes", "", f64::from(u32::try_from(changes)?), "0");
    Ok(())
}
