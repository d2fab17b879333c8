//! What many namespaces cost follows what changes in them, and not how many there are.

use anyhow::{Result, bail, ensure};
use entente_e2e::cluster::Cluster;
use entente_e2e::tenants::Tenants;
use entente_e2e::wait::seconds;
use entente_e2e::{access_log, operator};

const NAMESPACES: usize = 50;
/// How long requests are counted.
const REST: u64 = 30;
/// How often it is counted anew while something of earlier tests is removed.
const LEAVING: usize = 10;
/// The operator looks at metrics, nodes, users and virtual hosts: some thirty times a minute in all.
const REQUESTS: usize = 40;

#[tokio::test]
async fn i7_at_rest_fifty_namespaces_are_asked_for_at_once_and_empty_ones_leave_nothing() -> Result<()> {
    let tenants = Tenants::begin().await?;
    operator::wait_leader(&tenants.cluster).await?;
    let outcome = async {
        tenants.create(0..NAMESPACES).await?;
        tenants.wait_complete().await?;
        // The last events of the broker come a moment later.
        tokio::time::sleep(seconds(10)).await;
        let asked = at_rest(&tenants.cluster).await?;
        println!("{} requests within {REST} s", asked.len());
        ensure!(asked.len() <= REQUESTS, "{} requests: {:?}", asked.len(), access_log::tally(&asked));
        Ok(())
    }
    .await;
    println!("the namespaces were gone after {:?}", tenants.remove(0..NAMESPACES).await?);
    tenants.wait_virtual_hosts_left(0).await?;
    outcome
}

/// What is asked while nothing happens. Tests before this one have left virtual hosts, each of which goes in its own time: then it is not yet at rest.
async fn at_rest(cluster: &Cluster) -> Result<Vec<String>> {
    for _ in 0..LEAVING {
        let mark = access_log::mark(cluster).await?;
        tokio::time::sleep(seconds(REST)).await;
        let asked = access_log::requests_since(cluster, &mark).await?;
        if !asked.iter().any(|line| line.contains("\"DELETE /api/vhosts/")) {
            return Ok(asked);
        }
        println!("something was still being removed: {:?}", access_log::tally(&asked));
    }
    bail!("virtual hosts are being removed without an end")
}
