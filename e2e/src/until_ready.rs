//! Measures when Queues become Ready, with one watch.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use crate::queue::is_ready;
use crate::test_context::TestContext;
use anyhow::{Context, Result, bail};
use entente_crds::Queue;
use futures::{StreamExt, TryStreamExt, stream::BoxStream};
use kube::Api;
use kube::api::{ListParams, WatchEvent, WatchParams};

/// A watch of the Queues in a namespace. There is no cache, so no delay between the API server's event and the measurement.
pub struct ReadyWatch {
    queues: Api<Queue>,
    version: String,
    events: BoxStream<'static, kube::Result<WatchEvent<Queue>>>,
    ready_since: HashMap<String, Instant>,
}

impl ReadyWatch {
    /// Starts the watch.
    pub async fn begin(context: &TestContext) -> Result<Self> {
        let queues = context.queues();
        let version =
            queues.list(&ListParams::default().limit(1)).await?.metadata.resource_version.context("the list has no version")?;
        let events = queues.watch(&WatchParams::default(), &version).await?.boxed();
        Ok(Self { queues, version, events, ready_since: HashMap::new() })
    }

    /// Returns when the watch first showed this Queue Ready.
    pub async fn ready(&mut self, name: &str, limit: Duration) -> Result<Instant> {
        let end = tokio::time::Instant::now() + limit;
        loop {
            if let Some(at) = self.ready_since.get(name) {
                return Ok(*at);
            }
            let next = tokio::time::timeout_at(end, self.events.try_next()).await;
            match next.with_context(|| format!("Queue {name} is not Ready after {limit:?}"))?? {
                Some(WatchEvent::Added(queue) | WatchEvent::Modified(queue)) => {
                    let at = Instant::now();
                    self.version = queue.metadata.resource_version.clone().unwrap_or_default();
                    if is_ready(&queue) {
                        self.ready_since.entry(queue.metadata.name.unwrap_or_default()).or_insert(at);
                    }
                }
                Some(WatchEvent::Error(error)) => bail!("the watch failed: {error:?}"),
                Some(WatchEvent::Deleted(_) | WatchEvent::Bookmark(_)) => {}
                // The API server may end a watch at any time. The next watch continues at the last version.
                None => self.events = self.queues.watch(&WatchParams::default(), &self.version).await?.boxed(),
            }
        }
    }
}
