//! Limits concurrent requests to the API server, fairly among namespaces.
//!
//! The API server would answer a thousand concurrent requests no sooner, and the renewal of the leader's lease would wait behind them (seen: with
//! 1,000 Queues created at once, the leader lost its lease because of its own writes).

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Maximum number of concurrent requests of all namespaces.
const MAX_TOTAL: usize = 24;
/// Maximum number of concurrent requests of one namespace. A request of another namespace waits for no more than these (invariant I7).
const MAX_PER_NAMESPACE: usize = 8;

/// The limits. Clones share them.
#[derive(Clone, Debug)]
pub struct Throttle {
    total: Arc<Semaphore>,
    namespaces: KeyedLimit<MAX_PER_NAMESPACE>,
}

/// Permits `MOST` things at a time for each key, such as a namespace. Clones share the permits.
#[derive(Clone, Debug, Default)]
pub struct KeyedLimit<const MOST: usize>(Arc<Mutex<HashMap<String, Arc<Semaphore>>>>);

impl<const MOST: usize> KeyedLimit<MOST> {
    /// Waits for a permit. A semaphore is never closed; if it were, work without a permit would still be right.
    pub async fn acquire(&self, key: &str) -> Option<OwnedSemaphorePermit> {
        let semaphore = {
            let mut semaphores = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            // Removes unused semaphores. They are created again when needed.
            semaphores.retain(|name, semaphore| Arc::strong_count(semaphore) > 1 || name == key);
            Arc::clone(semaphores.entry(key.to_owned()).or_insert_with(|| Arc::new(Semaphore::new(MOST))))
        };
        semaphore.acquire_owned().await.ok()
    }
}

/// Permission for one request. Dropping it permits the next request.
#[derive(Debug)]
pub struct WritePermit {
    _namespace: Option<OwnedSemaphorePermit>,
    _total: Option<OwnedSemaphorePermit>,
}

impl Default for Throttle {
    fn default() -> Self {
        Self { total: Arc::new(Semaphore::new(MAX_TOTAL)), namespaces: KeyedLimit::default() }
    }
}

impl Throttle {
    /// Waits until a request of this namespace may begin.
    pub async fn acquire(&self, namespace: &str) -> WritePermit {
        let of_namespace = self.namespaces.acquire(namespace).await;
        let of_total = Arc::clone(&self.total).acquire_owned().await.ok();
        WritePermit { _namespace: of_namespace, _total: of_total }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn i7_a_namespace_at_its_limit_does_not_delay_another() {
        let throttle = Throttle::default();
        let mut permits = Vec::new();
        for _ in 0..MAX_PER_NAMESPACE {
            permits.push(throttle.acquire("crowd").await);
        }
        assert!(throttle.acquire("crowd").now_or_never().is_none());
        assert!(throttle.acquire("other").now_or_never().is_some());
        permits.pop();
        assert!(throttle.acquire("crowd").now_or_never().is_some());
    }

    #[tokio::test]
    async fn all_namespaces_together_are_limited() {
        let throttle = Throttle::default();
        let mut permits = Vec::new();
        for number in 0..MAX_TOTAL {
            permits.push(throttle.acquire(&format!("n{number}")).await);
        }
        assert!(throttle.acquire("one more").now_or_never().is_none());
        drop(permits);
        assert!(throttle.acquire("one more").now_or_never().is_some());
        assert_eq!(throttle.namespaces.0.lock().unwrap().len(), 1, "unused semaphores are not removed");
    }
}
