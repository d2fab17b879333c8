//! Many namespaces, each with two Queues and a Client, like preview environments or the teams of a large company.

use std::collections::HashSet;
use std::ops::Range;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use entente_crds::condition::types;
use entente_crds::{Client, Queue};
use futures::{StreamExt, TryStreamExt, stream};
use jiff::Timestamp;
use kube::api::{DeleteParams, ListParams};
use serde_json::{Value, json};

use crate::all_true::wait_all_true;
use crate::broker::BrokerAccess;
use crate::cluster::{Cluster, SYSTEM};
use crate::namespace_cleanup::PREFIX;
use crate::object::Objects;
use crate::wait::{seconds, wait_until};

/// Number of concurrent requests when objects are created or deleted.
const CONCURRENT_REQUESTS: usize = 16;
const TIME_LIMIT: Duration = Duration::from_mins(30);

/// Returns the names and specs of the Queues in each namespace.
pub fn queues() -> Vec<(String, Value)> {
    ["orders", "mails"].map(|name| (name.to_owned(), json!({}))).into()
}

/// The namespaces of one run. Each has a number.
pub struct Tenants {
    pub cluster: Cluster,
    /// The Broker that all namespaces use.
    pub broker: BrokerAccess,
    /// Prefix of the namespaces' names.
    pub label: String,
}

impl Tenants {
    /// Connects. Creates no namespace yet.
    pub async fn begin() -> Result<Self> {
        let cluster = Cluster::connect().await?;
        let broker = BrokerAccess::of(&cluster, SYSTEM, &cluster.broker).await?;
        let unique = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() % 1_000_000;
        Ok(Self { cluster, broker, label: format!("{PREFIX}many-{unique}") })
    }

    fn name(&self, number: usize) -> String {
        format!("{}-{number}", self.label)
    }

    /// Creates namespaces with their objects.
    pub async fn create(&self, numbers: Range<usize>) -> Result<()> {
        stream::iter(numbers).map(Ok).try_for_each_concurrent(CONCURRENT_REQUESTS, |number| self.make(number)).await
    }

    /// Waits until all objects are Ready. Returns when the last one became so.
    pub async fn wait_ready(&self) -> Result<Timestamp> {
        let queues = wait_all_true::<Queue>(&self.cluster, &self.label, types::READY).await?;
        Ok(queues.max(wait_all_true::<Client>(&self.cluster, &self.label, types::READY).await?))
    }

    /// Waits until all objects are Ready and the dead-letter queues exist. Returns since when this is so.
    pub async fn wait_complete(&self) -> Result<Timestamp> {
        let dead_letters = wait_all_true::<Queue>(&self.cluster, &self.label, types::DEAD_LETTER_READY).await?;
        Ok(dead_letters.max(self.wait_ready().await?))
    }

    /// Waits until the broker has at most `most` of the namespaces' virtual hosts.
    pub async fn wait_virtual_hosts_left(&self, most: usize) -> Result<()> {
        wait_until("the virtual hosts of deleted namespaces are deleted", TIME_LIMIT, async || {
            let hosts = self.broker.get("entente/virtual-hosts").await?.unwrap_or_default();
            let left = hosts["virtual_hosts"].as_array().into_iter().flatten().filter_map(|host| host["name"].as_str());
            let left = left.filter(|name| name.starts_with(&self.label)).count();
            tokio::time::sleep(seconds(2)).await;
            ensure!(left <= most, "{left} virtual hosts are left");
            Ok(true)
        })
        .await
        .map(drop)
    }

    async fn make(&self, number: usize) -> Result<()> {
        let name = self.name(number);
        self.cluster.create_namespace(&name).await?;
        for (queue, spec) in queues() {
            Objects::<Queue>::of(&self.cluster, &name).create(&queue, spec).await?;
        }
        let access = json!([{"name": "orders", "queueRef": {"name": "orders"}, "verbs": ["Send", "Receive"]}]);
        Objects::<Client>::of(&self.cluster, &name).create("web", json!({"access": access})).await?;
        Ok(())
    }

    /// Deletes namespaces concurrently, and waits until they are deleted.
    pub async fn remove(&self, numbers: Range<usize>) -> Result<Duration> {
        let (begin, namespaces) = (Instant::now(), self.cluster.namespaces());
        let deletion = DeleteParams::default();
        stream::iter(numbers.clone())
            .map(async |number| match namespaces.delete(&self.name(number), &deletion).await {
                Ok(_) => Ok(()),
                Err(kube::Error::Api(status)) if status.code == 404 || status.code == 409 => Ok(()),
                Err(error) => Err(error),
            })
            .buffer_unordered(CONCURRENT_REQUESTS)
            .try_for_each(|()| async { Ok(()) })
            .await?;
        let names: HashSet<String> = numbers.map(|number| self.name(number)).collect();
        wait_until("the namespaces are deleted", TIME_LIMIT, async || {
            let left = namespaces.list_metadata(&ListParams::default()).await?;
            let left = left.iter().filter(|one| one.metadata.name.as_ref().is_some_and(|name| names.contains(name))).count();
            tokio::time::sleep(seconds(1)).await;
            ensure!(left == 0, "{left} are left");
            Ok(true)
        })
        .await?;
        Ok(begin.elapsed())
    }
}
