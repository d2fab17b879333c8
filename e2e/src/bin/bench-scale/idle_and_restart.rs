//! Measures operator and broker while nothing changes, and the cost of an operator restart.

use std::time::{Duration, Instant};

use anyhow::Result;
use entente_e2e::broker::BrokerAccess;
use entente_e2e::cluster::{Cluster, SYSTEM};
use entente_e2e::report::Report;
use entente_e2e::usage::Usage;
use entente_e2e::wait::{seconds, wait_until};
use entente_e2e::{operator, operator_writes};
use futures::FutureExt;
use kube::api::{Patch, PatchParams};
use serde_json::json;

/// Time for which each state is measured.
const MEASURED: Duration = Duration::from_mins(1);
const TIME_LIMIT: Duration = Duration::from_mins(10);
const RECONCILES: &str = "entente_reconciles_total";

async fn broker_cores(cluster: &Cluster) -> Result<f64> {
    let pods = cluster.broker_pods().await?;
    let before = Usage::of(&pods, "beam.smp")?;
    tokio::time::sleep(MEASURED).await;
    Ok(Usage::of(&pods, "beam.smp")?.cpu_seconds_since(before) / MEASURED.as_secs_f64())
}

async fn scale_operator(cluster: &Cluster, replicas: i32) -> Result<()> {
    let patch = Patch::Merge(json!({"spec": {"replicas": replicas}}));
    cluster.deployments().patch(operator::OPERATOR, &PatchParams::default(), &patch).await?;
    if replicas == 0 { operator::wait_deleted(cluster).await } else { operator::wait_rolled_out(cluster).await }
}

/// Reports processor time and memory of operator and broker. Returns the cores that the broker takes.
pub async fn measure_usage(cluster: &Cluster, case: &str, time: Duration, report: &mut Report) -> Result<f64> {
    let leader = [cluster.pods(SYSTEM).get(&operator::wait_leader(cluster).await?).await?];
    let nodes = cluster.broker_pods().await?;
    let read = || anyhow::Ok((Usage::of(&leader, "entente-operator")?, Usage::of(&nodes, "beam.smp")?));
    let before = read()?;
    tokio::time::sleep(time).await;
    let (operator, broker) = read()?;
    let broker_cores = broker.cpu_seconds_since(before.1) / time.as_secs_f64();
    report.add(case, "operator_millicores", "", operator.cpu_seconds_since(before.0) / time.as_secs_f64() * 1_000.0, "<= 20");
    report.add(case, "operator_rss_mib", "MiB", operator.resident_mib, "<= 80");
    report.add(case, "operator_peak_mib", "MiB", operator.peak_mib, "");
    report.add(case, "broker_cores", "", broker_cores, "");
    report.add(case, "broker_rss_mib", "MiB", broker.resident_mib, "");
    Ok(broker_cores)
}

/// Measures how soon a queue is back that was deleted at the broker.
pub async fn measure_repair(
    broker: &BrokerAccess,
    virtual_host: &str,
    queue: &str,
    case: &str,
    report: &mut Report,
) -> Result<()> {
    broker.delete(&format!("queues/{virtual_host}/{queue}")).await?;
    let path = format!("queues/{virtual_host}/{queue}?disable_stats=true");
    let took = wait_until("the queue is back", TIME_LIMIT, async || Ok(broker.get(&path).await?.is_some())).await?;
    report.add(case, "repair_seconds", "s", took.as_secs_f64(), "<= 2");
    Ok(())
}

/// Measures operator and broker while nothing changes, and then the broker without an operator.
pub async fn measure_idle(cluster: &Cluster, case: &str, report: &mut Report) -> Result<()> {
    // The first resync after a change reads everything.
    tokio::try_join!(operator_writes::wait_until_none(TIME_LIMIT), tokio::time::sleep(MEASURED).map(Ok))?;
    let case = format!("{case} at rest");
    let with = measure_usage(cluster, &case, MEASURED, report).await?;
    let replicas = cluster.deployments().get(operator::OPERATOR).await?.spec.and_then(|spec| spec.replicas).unwrap_or(1);
    scale_operator(cluster, 0).await?;
    let without = broker_cores(cluster).await;
    // The operator is restored even if the measurement failed.
    scale_operator(cluster, replicas).await?;
    report.add(&case, "broker_cores_ratio", "", with / without?, "<= 1.05");
    Ok(())
}

/// Returns the number of reconciles by the leader's metrics.
async fn reconciles(cluster: &Cluster) -> Result<f64> {
    let text = operator::metrics_of_the_leader(cluster).await?;
    let count = |line: &str| line.rsplit_once(' ')?.1.parse::<f64>().ok();
    Ok(text.lines().filter(|line| line.starts_with(RECONCILES)).filter_map(count).sum())
}

/// Restarts the operator while nothing changes. Measures the time until all objects were reconciled, and what the operator
/// writes.
pub async fn restart(cluster: &Cluster, case: &str, objects: usize, report: &mut Report) -> Result<()> {
    operator_writes::wait_until_none(TIME_LIMIT).await?;
    let case = format!("{case} restart");
    let mark = operator_writes::mark(cluster).await?;
    operator::kill_leader(cluster).await?;
    operator::wait_leader(cluster).await?;
    let begin = Instant::now();
    #[allow(clippy::cast_precision_loss)]
    let all = async || {
        // With the metrics of each object, an answer has megabytes.
        tokio::time::sleep(seconds(1)).await;
        Ok(reconciles(cluster).await? >= objects as f64)
    };
    wait_until("every object was reconciled", TIME_LIMIT, all).await?;
    report.add(&case, "seconds", "s", begin.elapsed().as_secs_f64(), "<= 10");
    measure_usage(cluster, &case, seconds(20), report).await?;
    operator_writes::report_since(cluster, mark, &case, report).await
}
