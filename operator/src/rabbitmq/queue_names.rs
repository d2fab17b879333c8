//! The names of all Queues at their brokers, for all controllers.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use entente_core::queue::name_claims::NameClaims;
use entente_core::resource::{NotReady, TopologyResource, broker_key};
use entente_crds::{Broker, Queue};
use kube::ResourceExt;
use kube::runtime::reflector::{ObjectRef, Store, store};

/// Clones share the names.
#[derive(Clone, Debug)]
pub struct QueueNames {
    queues: Store<Queue>,
    claims: Arc<Mutex<NameClaims>>,
}

impl Default for QueueNames {
    /// Returns names without any Queue.
    fn default() -> Self {
        Self::new(store().0)
    }
}

impl QueueNames {
    pub fn new(queues: Store<Queue>) -> Self {
        Self { queues, claims: Arc::default() }
    }

    fn claims(&self) -> MutexGuard<'_, NameClaims> {
        self.claims.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the name at the broker of a Queue. One that does not exist yet would have its own name there.
    pub fn name_of(&self, namespace: &str, queue: &str) -> String {
        let found = self.queues.get(&ObjectRef::new(queue).within(namespace));
        self.claims().resolve(namespace, queue, found.map_or_else(|| queue.to_owned(), |queue| queue.queue_name()))
    }

    /// Returns the Queues that have this name at a broker. Without any, the Queue of the same name may be about to get it.
    pub fn holders(&self, namespace: &str, name: &str) -> Vec<String> {
        let holders: Vec<String> = self.claims().holders(namespace, name).map(str::to_owned).collect();
        if holders.is_empty() { vec![name.to_owned()] } else { holders }
    }

    /// Gives a Queue its name at a Broker. Fails if another Queue has the name.
    pub fn claim(&self, queue: &Queue, broker: &Broker) -> Result<(), NotReady> {
        let (namespace, name) = (queue.namespace().unwrap_or_default(), queue.queue_name());
        let asks_for_it = |other: &str| {
            let other = self.queues.get(&ObjectRef::new(other).within(&namespace));
            other.is_some_and(|other| other.queue_name() == name)
        };
        self.claims().claim(queue, &broker_key(broker), asks_for_it)
    }

    /// Frees the name of a Queue that has nothing at the broker any more.
    pub fn release(&self, queue: &Queue) {
        self.claims().release(queue);
    }
}
