//! How the nodes of a Broker are placed and set.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use entente_e2e::chaos::machine;
use entente_e2e::cluster::Cluster;
use entente_e2e::wait::{seconds, wait_until};
use k8s_openapi::api::core::v1::{Node, Pod};
use kube::api::ListParams;
use kube::{Api, ResourceExt};

/// A zone that burns down takes one node of three.
#[tokio::test]
async fn each_node_is_in_a_zone_of_its_own() -> Result<()> {
    let cluster = Cluster::connect().await?;
    let machines: Api<Node> = Api::all(cluster.client.clone());
    let zone = |machine: &Node| machine.labels().get("topology.kubernetes.io/zone").cloned();
    let all: BTreeMap<_, _> =
        machines.list(&ListParams::default()).await?.iter().map(|one| (one.name_any(), zone(one))).collect();
    let zones: BTreeSet<_> = all.values().flatten().collect();
    ensure!(zones.len() >= 3, "the cluster has too few zones to tell: {all:?}");
    let nodes = cluster.broker_pods().await?;
    let of = |pod: &Pod| pod.spec.as_ref()?.node_name.as_ref().and_then(|machine| all.get(machine)).cloned().flatten();
    let taken: BTreeSet<_> = nodes.iter().filter_map(of).collect();
    ensure!(nodes.len() == 3 && taken.len() == 3, "{taken:?} of {all:?}");
    Ok(())
}

/// Nodes lose it as soon as they call one that has another: the first of a rolling restart would have what the last one had.
#[tokio::test]
async fn every_node_gives_a_silent_one_up_after_15_seconds() -> Result<()> {
    let cluster = Cluster::connect().await?;
    for pod in cluster.broker_pods().await? {
        let name = pod.name_any();
        wait_until(&format!("{name} has the configured net_ticktime"), seconds(10), async || {
            let tick_time = machine::evaluate(&name, "net_kernel:get_net_ticktime().").await?;
            ensure!(tick_time.trim() == "15", "{tick_time}");
            Ok(true)
        })
        .await?;
    }
    Ok(())
}
