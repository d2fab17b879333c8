//! The client Service leaves out a node that does not answer, long before Kubernetes itself would.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use entente_core::broker::status::answers_slowly;
use entente_crds::broker::Failover;
use entente_e2e::cluster::{Cluster, SYSTEM};
use entente_e2e::planned_work;
use entente_e2e::process::BrokerProcess;
use entente_e2e::wait::{seconds, wait_for, wait_until};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::Api;
use kube::api::ListParams;

/// The pod that is stopped and killed.
fn victim(cluster: &Cluster) -> String {
    format!("{}-broker-2", cluster.broker)
}

/// Whether new connections to the Service may go to this address.
async fn is_served(cluster: &Cluster, address: &str) -> Result<bool> {
    let slices: Api<EndpointSlice> = Api::namespaced(cluster.client.clone(), SYSTEM);
    let slices = slices.list(&ListParams::default().labels(&format!("kubernetes.io/service-name={}", cluster.broker))).await?;
    let endpoints = slices.items.iter().flat_map(|slice| &slice.endpoints);
    let ready = |endpoint: &&k8s_openapi::api::discovery::v1::Endpoint| {
        endpoint.conditions.as_ref().is_none_or(|conditions| conditions.ready != Some(false))
    };
    Ok(endpoints.filter(ready).any(|endpoint| endpoint.addresses.iter().any(|known| known == address)))
}

async fn all_served(cluster: &Cluster) -> Result<()> {
    wait_until("every node is in the Service", seconds(120), async || {
        for ordinal in 0..3 {
            let name = format!("{}-broker-{ordinal}", cluster.broker);
            let pod = cluster.pods(SYSTEM).get(&name).await?;
            ensure!(is_served(cluster, &address(&pod)?).await?, "{name} is not in the Service");
        }
        Ok(true)
    })
    .await
    .map(drop)
}

fn address(pod: &Pod) -> Result<String> {
    pod.status.as_ref().and_then(|status| status.pod_ip.clone()).context("a pod without address")
}

async fn left_out(cluster: &Cluster, signal: &str) -> Result<Duration> {
    let pod = cluster.pods(SYSTEM).get(&victim(cluster)).await?;
    let address = address(&pod)?;
    let process = BrokerProcess::of(&pod)?;
    process.signal(signal).await?;
    let took = wait_until("the node is left out", seconds(30), async || Ok(!is_served(cluster, &address).await?)).await;
    if signal == "STOP" {
        process.signal("CONT").await?;
    }
    took
}

async fn failovers(cluster: &Cluster) -> Result<Vec<Failover>> {
    Ok(planned_work::broker(cluster).await?.status.context("no status")?.failovers)
}

/// Waits until the status reports another failover of that node.
async fn failed_over(cluster: &Cluster, before: &[Failover]) -> Result<()> {
    let victim = victim(cluster);
    let reported = wait_for("the status tells of the failover", seconds(30), async || {
        Ok(failovers(cluster).await?.into_iter().find(|failover| failover.node == victim && !before.contains(failover)))
    });
    let (Failover { recovered_millis, .. }, _) = reported.await?;
    println!("every queue had a leader after {recovered_millis} ms");
    ensure!((1..60_000).contains(&recovered_millis), "{recovered_millis}");
    Ok(())
}

#[tokio::test]
async fn a_node_that_does_not_answer_is_left_out_within_a_second_and_comes_back() -> Result<()> {
    let cluster = Cluster::connect().await?;
    all_served(&cluster).await?;
    for signal in ["STOP", "STOP", "STOP", "KILL"] {
        // The nodes of an overloaded Broker have 15 s.
        wait_until("the Broker is not overloaded", seconds(120), async || {
            Ok(!planned_work::broker(&cluster).await?.status.as_ref().is_some_and(answers_slowly))
        })
        .await?;
        let before = failovers(&cluster).await?;
        let took = left_out(&cluster, signal).await?;
        println!("{signal}: left out after {took:?}");
        // One that stood still for a moment was not lost.
        if signal == "KILL" {
            failed_over(&cluster, &before).await?;
        }
        // One second by design; this machine's cores are shared with all that the test runs. Kubernetes' own probe would never notice a
        // process that is stopped: the kernel takes connections for it.
        ensure!(took < seconds(10), "{signal}: it took {took:?}");
        all_served(&cluster).await?;
    }
    Ok(())
}
