//! Nothing changes, so nothing is written (invariant I6) and little is read, however many namespaces there are (I7). Counted by
//! the receivers: audit log and the broker's access log. It is one test, since it mostly waits.

use std::time::Duration;

use anyhow::{Result, ensure};
use entente_crds::Broker;
use entente_e2e::cluster::SYSTEM;
use entente_e2e::object::{Objects, status};
use entente_e2e::tenants::Tenants;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_until};
use entente_e2e::{access_log, audit, operator};
use serde_json::json;

const QUEUES: usize = 200;
const NAMESPACES: usize = 50;
/// How long requests to the broker are counted.
const COUNTED: Duration = Duration::from_secs(30);
/// The operator looks at metrics, nodes, users and virtual hosts: some thirty times a minute in all.
const REQUESTS: usize = 40;

/// Longer than a resync (60 s), in which everything is looked at once more. `make test-release` rests for three of them.
fn rest() -> Duration {
    seconds(std::env::var("ENTENTE_E2E_REST").ok().and_then(|text| text.parse().ok()).unwrap_or(75))
}

/// Waits until the Broker's status speaks of the namespaces that there are, and of this one as it is: it is reported within a minute.
async fn uses_are_reported(context: &TestContext) -> Result<()> {
    let brokers: Objects<Broker> = Objects::of(&context.cluster, SYSTEM);
    wait_until("the Broker says what namespaces take", seconds(100), async || {
        // Those for dead letters come a moment after their Queues are Ready.
        let queues = context.broker.queue_names(&context.namespace).await?.len();
        let usages = status(&brokers.api.get("main").await?)["namespaces"].clone();
        let usages = usages.as_array().cloned().unwrap_or_default();
        let mut all_there = true;
        for one in &usages {
            let name = one["name"].as_str().unwrap_or_default();
            all_there &= context.broker.get(&format!("vhosts/{name}")).await?.is_some();
        }
        let ours = |one: &serde_json::Value| one["name"] == context.namespace.as_str() && one["queues"] == queues;
        Ok(queues == 2 * QUEUES && all_there && usages.iter().any(ours))
    })
    .await
    .map(drop)
}

/// Waits until nobody has written for a while: the last statistics are in.
async fn settle(context: &TestContext) -> Result<()> {
    wait_until("writes cease", seconds(90), async || {
        let (api, broker) = (audit::mark()?, access_log::mark(&context.cluster).await?);
        tokio::time::sleep(seconds(8)).await;
        let api = audit::writes_since(api, &audit::operator_user())?;
        let broker = access_log::writes_since(&context.cluster, &broker).await?;
        ensure!(api.is_empty() && broker.topology.is_empty(), "to the API server {api:?}, to the broker {broker:?}");
        Ok(true)
    })
    .await
    .map(drop)
}

async fn nothing_written(context: &TestContext, what: &str, during: impl AsyncFn() -> Result<()>) -> Result<()> {
    for left in (0..3).rev() {
        let (api, broker) = (audit::mark()?, access_log::mark(&context.cluster).await?);
        during().await?;
        let api = audit::writes_since(api, &audit::operator_user())?;
        // A node that did not answer for a moment, on a machine with other work, is a change: its pod's label says so.
        if left > 0 && api.iter().any(|write| write.resource == "pods") {
            println!("{what}: a node left the client Service meanwhile; once more");
            continue;
        }
        return check_writes(context, what, &api, &broker).await;
    }
    Ok(())
}

async fn check_writes(context: &TestContext, what: &str, api: &[audit::Write], broker: &access_log::Mark) -> Result<()> {
    let broker = access_log::writes_since(&context.cluster, broker).await?;
    let (declared, listening) = (broker.topology, broker.events_queue.len());
    println!(
        "{what}: {} writes to the API server (leases aside), {} to the broker, {listening} to listen to its events",
        api.len(),
        declared.len()
    );
    let words: Vec<String> = api.iter().take(10).map(ToString::to_string).collect();
    ensure!(
        api.is_empty() && declared.is_empty(),
        "{what}: API server {words:?}, broker {:?}",
        &declared[..declared.len().min(10)]
    );
    Ok(())
}

async fn little_is_read(context: &TestContext) -> Result<()> {
    let mark = access_log::mark(&context.cluster).await?;
    tokio::time::sleep(COUNTED).await;
    let asked = access_log::requests_since(&context.cluster, &mark).await?;
    println!("{} requests within {COUNTED:?}", asked.len());
    ensure!(asked.len() <= REQUESTS, "{} requests: {:?}", asked.len(), access_log::tally(&asked));
    Ok(())
}

async fn rest_and_restart(context: &TestContext, tenants: &Tenants) -> Result<()> {
    // These come first: a status of the Broker that counts all Queues below is final for these, too.
    tenants.create(0..NAMESPACES).await?;
    tenants.wait_complete().await?;
    context.create_many("q", QUEUES / 2, &json!({"deletionPolicy": "Delete"})).await?;
    context.create_many("p", QUEUES / 2, &json!({"deletionPolicy": "Delete", "maxLength": 100})).await?;
    println!("{QUEUES} Queues Ready in {:?}", context.wait_all_ready(seconds(120)).await?);
    uses_are_reported(context).await?;
    settle(context).await?;
    nothing_written(context, &format!("at rest for {:?}", rest()), async || {
        tokio::time::sleep(rest().saturating_sub(COUNTED)).await;
        little_is_read(context).await
    })
    .await?;
    nothing_written(context, "restart", async || {
        operator::restart(&context.cluster).await?;
        tokio::time::sleep(seconds(20)).await;
        Ok(())
    })
    .await
}

#[tokio::test]
async fn i6_i7_fifty_namespaces_at_rest_cause_few_reads_and_no_write_and_leave_nothing() -> Result<()> {
    with_test_context("rest", async |context| {
        context.wait_earlier_deleted().await?;
        let tenants = Tenants::begin().await?;
        let outcome = rest_and_restart(context, &tenants).await;
        println!("the namespaces were gone after {:?}", tenants.remove(0..NAMESPACES).await?);
        // An empty virtual host is deleted after a minute.
        tokio::try_join!(tenants.wait_virtual_hosts_left(0), context.delete_all(seconds(120)))?;
        outcome
    })
    .await
}
