//! Requests planned work on the tests' Broker by annotations and by its spec, as a user does, and waits until the work is done.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};
use entente_crds::Broker;
use entente_crds::broker::{Switchover, SwitchoverOutcome};
use entente_crds::condition::types;
use entente_crds::meta::{RESTART_ANNOTATION, SWITCHOVER_ANNOTATION};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::cluster::{Cluster, SYSTEM};
use crate::wait::{seconds, wait_for, wait_until};

/// Time limit of planned work. A restart of three nodes takes one or two minutes.
const TIME_LIMIT: Duration = Duration::from_mins(5);

/// Returns a text that was never used before.
fn unique_text() -> Result<String> {
    Ok(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis().to_string())
}

async fn annotate(cluster: &Cluster, key: &str, value: &str) -> Result<()> {
    let patch = Patch::Merge(json!({"metadata": {"annotations": {key: value}}}));
    cluster.brokers(SYSTEM).patch(&cluster.broker, &PatchParams::default(), &patch).await?;
    Ok(())
}

/// Returns the Broker that tests use.
pub async fn broker(cluster: &Cluster) -> Result<Broker> {
    Ok(cluster.brokers(SYSTEM).get(&cluster.broker).await?)
}

/// Requests a rolling restart. Returns the annotation's value.
pub async fn request_restart(cluster: &Cluster) -> Result<String> {
    let asked = unique_text()?;
    annotate(cluster, RESTART_ANNOTATION, &asked).await?;
    Ok(asked)
}

/// Returns the value of the restart annotation by pod.
async fn restarts(cluster: &Cluster) -> Result<BTreeMap<String, String>> {
    let pods = cluster.broker_pods().await?;
    let restart = |pod: k8s_openapi::api::core::v1::Pod| {
        let annotations = pod.metadata.annotations.unwrap_or_default();
        Some((pod.metadata.name?, annotations.get(RESTART_ANNOTATION).cloned().unwrap_or_default()))
    };
    Ok(pods.into_iter().filter_map(restart).collect())
}

/// Waits until every node was restarted by this request, and no planned work is left.
pub async fn wait_restarted(cluster: &Cluster, asked: &str) -> Result<Duration> {
    wait_until("every node is restarted", TIME_LIMIT, async || {
        let restarts = restarts(cluster).await?;
        let left: Vec<&String> = restarts.iter().filter(|(_, made_with)| *made_with != asked).map(|(pod, _)| pod).collect();
        ensure!(restarts.len() == 3 && left.is_empty(), "{left:?} are left of {}", restarts.len());
        let status = broker(cluster).await?.status.context("no status")?;
        ensure!(status.work.is_none() && status.ready_nodes.as_deref() == Some("3/3"), "{:?}", status.work);
        Ok(true)
    })
    .await
}

/// Waits until no planned work is in progress. After a failure the operator rebalances the leaders, which would disturb a
/// measurement.
pub async fn wait_idle(cluster: &Cluster) -> Result<Duration> {
    wait_until("leaders are spread", TIME_LIMIT, async || {
        let status = broker(cluster).await?.status.context("no status")?;
        let unbalanced = |condition: &Condition| condition.type_ == types::LEADERS_BALANCED && condition.status == "False";
        Ok(status.work.is_none() && !status.conditions.iter().any(unbalanced))
    })
    .await
}

/// Sets the Broker's image, or removes the setting, and waits until `is_right` holds for the image of every node.
pub async fn run_image(cluster: &Cluster, image: Option<&str>, is_right: impl Fn(&str) -> bool) -> Result<()> {
    let patch = Patch::Merge(json!({"spec": {"image": image}}));
    let generation = cluster.brokers(SYSTEM).patch(&cluster.broker, &PatchParams::default(), &patch).await?.metadata.generation;
    wait_until("every node runs the image", TIME_LIMIT, async || {
        let status = broker(cluster).await?.status.context("no status")?;
        let pods = cluster.broker_pods().await?;
        let containers = pods.into_iter().filter_map(|pod| pod.spec).flat_map(|spec| spec.containers);
        let images: Vec<String> = containers.filter_map(|container| container.image).collect();
        let planned = status.conditions.iter().any(|condition| condition.type_ == types::PLANNED_WORK);
        let done = images.iter().all(|image| is_right(image)) && status.observed_generation == generation && !planned;
        ensure!(done && status.work.is_none(), "{images:?}, {:?}", status.work);
        Ok(status.ready_nodes.as_deref() == Some("3/3"))
    })
    .await
    .map(drop)
}

/// Sets `spec.resources` of the Broker, or removes them with `null`, and waits until the nodes have them.
pub async fn set_resources(cluster: &Cluster, resources: serde_json::Value) -> Result<()> {
    let before = broker(cluster).await?.metadata.generation;
    let patch = Patch::Merge(json!({"spec": {"resources": resources}}));
    if cluster.brokers(SYSTEM).patch(&cluster.broker, &PatchParams::default(), &patch).await?.metadata.generation != before {
        wait_restarted(cluster, &request_restart(cluster).await?).await?;
    }
    wait_idle(cluster).await.map(drop)
}

/// Sets the desired number of the Broker's nodes.
pub async fn resize(cluster: &Cluster, replicas: i32) -> Result<()> {
    let patch = Patch::Merge(json!({"spec": {"replicas": replicas}}));
    cluster.brokers(SYSTEM).patch(&cluster.broker, &PatchParams::default(), &patch).await?;
    Ok(())
}

/// Waits until the Broker has this number of nodes, surplus pods and cluster members are removed, and leaders are balanced.
pub async fn wait_resized(cluster: &Cluster, replicas: i32) -> Result<Duration> {
    let expected = usize::try_from(replicas)?;
    let changed = wait_until(&format!("the Broker has {replicas} nodes"), TIME_LIMIT, async || {
        let status = broker(cluster).await?.status.context("no status")?;
        let pods = cluster.broker_pods().await?.len();
        let complete = status.ready_nodes.as_deref() == Some(&format!("{replicas}/{replicas}")) && status.nodes.len() == expected;
        ensure!(complete && pods == expected, "{:?}, {pods} pods, {:?}", status.ready_nodes, status.work);
        Ok(true)
    })
    .await?;
    Ok(changed + wait_idle(cluster).await?)
}

/// Requests a switchover away from a node. Returns the annotation's value.
pub async fn request_switchover(cluster: &Cluster, pod: &str) -> Result<String> {
    let asked = format!("{pod} {}", unique_text()?);
    annotate(cluster, SWITCHOVER_ANNOTATION, &asked).await?;
    Ok(asked)
}

/// Waits until a switchover has ended, successfully or not.
pub async fn wait_switchover_ended(cluster: &Cluster, asked: &str) -> Result<(Switchover, Duration)> {
    wait_for("the switchover has ended", seconds(60), async || {
        let status = broker(cluster).await?.status.context("no status")?;
        Ok(status.switchover.filter(|switchover| switchover.asked == asked))
    })
    .await
}

/// Waits until a switchover has ended. Fails if it was not successful.
pub async fn wait_switched_over(cluster: &Cluster, asked: &str) -> Result<Duration> {
    let (Switchover { outcome, message, .. }, took) = wait_switchover_ended(cluster, asked).await?;
    match outcome {
        SwitchoverOutcome::Done => Ok(took),
        SwitchoverOutcome::Incomplete | SwitchoverOutcome::Refused => bail!("{outcome:?}: {message}"),
    }
}
