//! Runs a test in its own namespace on the tests' Broker, and deletes the namespace when the test ends or fails.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};
use entente_crds::Queue;
use futures::{StreamExt, TryStreamExt, stream};
use kube::Api;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use serde_json::{Value, json};

use crate::broker::BrokerAccess;
use crate::cluster::{Cluster, SYSTEM};
use crate::idle_cpu::wait_for_idle_cpu;
use crate::namespace_cleanup;
use crate::object::Objects;
use crate::queue::{is_not_ready_for, is_ready};
use crate::wait::{seconds, wait_for, wait_until};

/// Number of concurrent requests when many objects are created.
const CONCURRENT_REQUESTS: usize = 16;

/// What a test works with: the cluster, the Broker and a namespace.
pub struct TestContext {
    pub cluster: Cluster,
    /// The Broker that tests use.
    pub broker: BrokerAccess,
    /// The test's namespace. Its virtual host has the same name.
    pub namespace: String,
}

/// Runs a test in its own namespace. Fails also if the namespace cannot be deleted afterwards. Other tests may start before the
/// deletion is complete.
pub async fn with_test_context(label: &str, test: impl AsyncFnOnce(&TestContext) -> Result<()>) -> Result<()> {
    wait_for_idle_cpu().await;
    let context = TestContext::begin(label).await?;
    let begun = Instant::now();
    let outcome = test(&context).await;
    let (took, ended) = (begun.elapsed(), Instant::now());
    let end = context.end().await;
    println!("{label}: {:.1} s, and {:.1} s to clean up", took.as_secs_f64(), ended.elapsed().as_secs_f64());
    outcome.and(end)
}

impl TestContext {
    /// Creates the namespace.
    pub async fn begin(label: &str) -> Result<Self> {
        let cluster = Cluster::connect().await?;
        let broker = BrokerAccess::of(&cluster, SYSTEM, &cluster.broker)
            .await
            .with_context(|| format!("the Broker {}: make install brings main", cluster.broker))?;
        namespace_cleanup::delete_leftovers(&cluster, &broker).await?;
        let unique = SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis() % 100_000_000;
        let namespace = format!("{}{label}-{unique}", namespace_cleanup::PREFIX);
        cluster.create_namespace(&namespace).await?;
        Ok(Self { cluster, broker, namespace })
    }

    /// Deletes the namespace and its virtual host.
    pub async fn end(self) -> Result<()> {
        self.allow_deletion::<entente_crds::Subscription>().await?;
        self.allow_deletion::<entente_crds::Topic>().await?;
        for queue in self.queues().list(&ListParams::default()).await? {
            let name = queue.metadata.name.unwrap_or_default();
            // The Queue may be deleted at this very moment.
            let _ = self.patch(&name, json!({"metadata": {"annotations": null}, "spec": {"deletionPolicy": "Delete"}})).await;
        }
        let namespaces = self.cluster.namespaces();
        if namespaces.get_opt(&self.namespace).await?.is_some() {
            namespaces.delete(&self.namespace, &DeleteParams::default()).await?;
        }
        namespace_cleanup::register_deleted(&self.cluster, &self.broker, self.namespace).await
    }

    /// Waits until the namespaces of all earlier tests are deleted.
    pub async fn wait_earlier_deleted(&self) -> Result<()> {
        namespace_cleanup::wait_all_deleted(&self.cluster, &self.broker).await
    }

    /// Allows the operator to delete the remaining objects of a kind together with their messages.
    async fn allow_deletion<K: crate::object::Kind>(&self) -> Result<()> {
        let objects = Objects::<K>::of(&self.cluster, &self.namespace);
        for name in objects.names().await? {
            // The object may be deleted at this very moment.
            let _ = objects.patch(&name, json!({"metadata": {"annotations": null}, "spec": {"deletionPolicy": "Delete"}})).await;
        }
        Ok(())
    }

    /// Excludes the namespace from the admission webhooks, for tests of what the controllers themselves reject.
    pub async fn without_admission(&self) -> Result<()> {
        let label = Patch::Merge(json!({"metadata": {"labels": {"entente.dev/admission": "ignore"}}}));
        self.cluster.namespaces().patch(&self.namespace, &PatchParams::default(), &label).await?;
        // The API server learns about changed labels of a namespace by a watch.
        tokio::time::sleep(Duration::from_millis(500)).await;
        Ok(())
    }

    pub async fn wait_namespace_deleted(&self, limit: Duration) -> Result<Duration> {
        namespace_cleanup::wait_deleted(&self.cluster, &self.namespace, limit).await
    }

    pub fn queues(&self) -> Api<Queue> {
        self.cluster.queues(&self.namespace)
    }

    pub async fn create(&self, name: &str, spec: Value) -> Result<Queue> {
        Objects::of(&self.cluster, &self.namespace).create(name, spec).await
    }

    /// Creates a Queue and waits until it is Ready.
    pub async fn create_ready(&self, name: &str, spec: Value) -> Result<Queue> {
        self.create(name, spec).await?;
        self.wait_ready(name, seconds(30)).await
    }

    /// Creates a Queue and waits until it is Ready and its dead-letter queue exists. A busy operator creates the dead-letter
    /// queue later. Until then RabbitMQ keeps the dead letters, and tries again only after minutes.
    pub async fn create_with_dead_letters(&self, name: &str, spec: Value) -> Result<()> {
        self.create_ready(name, spec).await?;
        let dead = format!("{name}.dead");
        let there = async || Ok(self.broker.queue(&self.namespace, &dead).await?.is_some());
        wait_until("the dead-letter queue exists", seconds(20), there).await.map(drop)
    }

    /// Creates many Queues with the same spec, named `<prefix>0`, `<prefix>1`, …
    pub async fn create_many(&self, prefix: &str, count: usize, spec: &Value) -> Result<()> {
        stream::iter(0..count)
            .map(|number| self.create_owned(format!("{prefix}{number}"), spec.clone()))
            .buffer_unordered(CONCURRENT_REQUESTS)
            .try_for_each(|()| async { Ok(()) })
            .await
    }

    async fn create_owned(&self, name: String, spec: Value) -> Result<()> {
        self.create(&name, spec).await.map(drop)
    }

    /// Deletes all Queues of the namespace and waits until they are deleted.
    pub async fn delete_all(&self, limit: Duration) -> Result<()> {
        Objects::<Queue>::of(&self.cluster, &self.namespace).delete_all(limit).await
    }

    /// Changes a Queue by a merge patch.
    pub async fn patch(&self, name: &str, patch: Value) -> Result<Queue> {
        Ok(self.queues().patch(name, &PatchParams::default(), &Patch::Merge(patch)).await?)
    }

    /// Deletes a Queue without waiting.
    pub async fn delete(&self, name: &str) -> Result<()> {
        self.queues().delete(name, &DeleteParams::default()).await?;
        Ok(())
    }

    /// Waits until a Queue is deleted.
    pub async fn wait_deleted(&self, name: &str, limit: Duration) -> Result<Duration> {
        let queues = self.queues();
        wait_until(&format!("Queue {name} is deleted"), limit, async || Ok(queues.get_opt(name).await?.is_none())).await
    }

    pub async fn wait_ready(&self, name: &str, limit: Duration) -> Result<Queue> {
        self.wait_queue(name, "is Ready", limit, is_ready).await
    }

    /// Waits until a Queue is not Ready for this reason.
    pub async fn wait_not_ready(&self, name: &str, reason: &str) -> Result<Queue> {
        self.wait_queue(name, &format!("is not Ready: {reason}"), seconds(20), |queue| is_not_ready_for(queue, reason)).await
    }

    /// Waits until `is_expected` holds for a Queue. `what` describes the expected state in the error message.
    pub async fn wait_queue(
        &self,
        name: &str,
        what: &str,
        limit: Duration,
        is_expected: impl Fn(&Queue) -> bool,
    ) -> Result<Queue> {
        let queues = self.queues();
        let check = async || {
            let queue = queues.get(name).await?;
            anyhow::ensure!(is_expected(&queue), "its status is {}", serde_json::to_string(&queue.status)?);
            Ok(Some(queue))
        };
        Ok(wait_for(&format!("Queue {name} {what}"), limit, check).await?.0)
    }

    /// Waits until every Queue of the namespace is Ready.
    pub async fn wait_all_ready(&self, limit: Duration) -> Result<Duration> {
        let queues = self.queues();
        wait_until("every Queue is Ready", limit, async || {
            let all = queues.list(&ListParams::default()).await?;
            let waiting: Vec<_> =
                all.iter().filter(|queue| !is_ready(queue)).filter_map(|queue| queue.metadata.name.as_deref()).collect();
            if let Some(first) = waiting.first() {
                // A list request costs the API server more the longer the list is. Requests without a pause would slow down the
                // reconciles that this function waits for.
                tokio::time::sleep(Duration::from_millis(2) * u32::try_from(all.items.len())?).await;
                anyhow::bail!("{} of {} are not, such as {first}", waiting.len(), all.items.len());
            }
            Ok(true)
        })
        .await
    }

    /// Returns the number of messages in a queue, as the broker counts them now.
    pub async fn messages(&self, queue: &str) -> Result<Option<i64>> {
        self.broker.messages(&self.namespace, queue).await
    }
}
