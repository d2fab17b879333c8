//! The observed state of one virtual host: the answer of the last read, with the own writes since.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use entente_broker::events::BrokerEvent;
use entente_core::topology::affected::{Affected, affected, update_queue_states};
use entente_core::topology::observed::{ObservedVirtualHost, QueueState};
use entente_core::topology::plan::Action;
use jiff::Timestamp;
use tokio::sync::Semaphore;

use super::declaration_limit::DeclarationLimit;
use super::own_writes::{OwnWrites, is_foreign_change, is_observed};
use super::writes::{CREATIONS_OF_VIRTUAL_HOST, WRITES_OF_VIRTUAL_HOST};

#[derive(Debug)]
pub struct VirtualHostCache {
    /// The name of the virtual host, which is the name of its namespace.
    pub name: String,
    /// Held during the creation of the virtual host and of what all its queues need.
    pub setup: tokio::sync::Mutex<()>,
    /// Held from the check of the namespace's remaining bytes until an object has taken its share of them.
    pub byte_limit: tokio::sync::Mutex<()>,
    /// Held during a read. Of two concurrent reads, the older one could finish last and bring back what is deleted.
    /// Writes from before a read began would also be applied to its answer.
    reading: tokio::sync::Mutex<()>,
    pub writes: Semaphore,
    pub(super) declarations: DeclarationLimit,
    /// Deletions of queues wait here before they wait for `writes`: otherwise each other write would wait for hundreds of them.
    pub(super) deletions: Semaphore,
    /// Limits the new objects that are set up at once.
    pub(super) creations: Semaphore,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Whether the virtual host was read.
    known: bool,
    /// Whether the operator's user has its permissions in this virtual host.
    has_own_permissions: bool,
    /// `None` if the virtual host does not exist, or was not read.
    observed: Option<ObservedVirtualHost>,
    /// The broker's digest of the queue states in `observed`; `None` once a read or a write may have changed these.
    digest: Option<u64>,
    /// Successful actions since the current read began; `None` if there is no current read.
    since_read_began: Option<Vec<Action>>,
    /// Number of the last read that began.
    begun: u64,
    /// Number of the newest read that has finished.
    finished: u64,
    own_writes: OwnWrites,
}

impl VirtualHostCache {
    /// Creates a virtual host with nothing observed yet.
    pub fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            setup: tokio::sync::Mutex::default(),
            byte_limit: tokio::sync::Mutex::default(),
            reading: tokio::sync::Mutex::default(),
            writes: Semaphore::new(WRITES_OF_VIRTUAL_HOST),
            declarations: DeclarationLimit::default(),
            deletions: Semaphore::new(WRITES_OF_VIRTUAL_HOST),
            creations: Semaphore::new(CREATIONS_OF_VIRTUAL_HOST),
            state: Mutex::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether the virtual host was read.
    pub fn is_known(&self) -> bool {
        self.state().known
    }

    /// Returns whether the operator's user is known to have its permissions in this virtual host.
    pub fn has_own_permissions(&self) -> bool {
        self.state().has_own_permissions
    }

    /// Notes that the operator's user has its permissions in this virtual host.
    pub fn record_own_permissions(&self) {
        self.state().has_own_permissions = true;
    }

    /// Calls `read` with the observed state; with `None` if the virtual host does not exist or was not read.
    pub fn inspect<T>(&self, read: impl FnOnce(Option<&ObservedVirtualHost>) -> T) -> T {
        read(self.state().observed.as_ref())
    }

    /// Returns a copy of the observed state.
    pub fn snapshot(&self) -> Option<ObservedVirtualHost> {
        self.state().observed.clone()
    }

    /// Applies a successful action to the observed state.
    pub fn record_write(&self, action: &Action) {
        let mut state = self.state();
        state.digest = None;
        if let Some(since) = &mut state.since_read_began {
            since.push(action.clone());
        }
        if state.known && matches!(action, Action::CreateVirtualHost(_)) {
            state.observed.get_or_insert_default();
        }
        if matches!(action, Action::DeleteVirtualHost) {
            state.observed = None;
        }
        if let Some(observed) = &mut state.observed {
            observed.apply(action);
        }
        if let Action::PutPolicy(policy) = action {
            state.own_writes.record(&policy.name, Instant::now());
        }
    }

    /// Applies the state of the queue members and the counts from an answer that was requested at `asked_at`. An
    /// answer that is older than the last read is ignored.
    pub fn update_queue_states(
        &self,
        queue_states: BTreeMap<String, QueueState>,
        digest: Option<u64>,
        asked_at: Timestamp,
    ) -> Affected {
        let state = &mut *self.state();
        let observed = state.observed.as_mut().filter(|observed| observed.observed_at.is_none_or(|seen_at| seen_at <= asked_at));
        let Some(observed) = observed else { return Affected::default() };
        (observed.observed_at, state.digest) = (Some(asked_at), digest);
        update_queue_states(observed, queue_states)
    }

    /// Returns the broker's digest of the observed queue states, if it is known.
    pub fn digest(&self) -> Option<u64> {
        self.state().digest
    }

    /// Returns whether an event can mean a change that is not observed yet. An event that reports an own write does
    /// not.
    pub fn is_foreign_change(&self, event: &BrokerEvent) -> bool {
        let State { observed, own_writes, .. } = &mut *self.state();
        is_foreign_change(event, observed.as_ref(), own_writes, Instant::now())
    }

    /// Returns whether the observed state still has what the event reports as deleted.
    pub fn still_observes(&self, event: &BrokerEvent) -> bool {
        self.inspect(|observed| observed.and_then(|observed| is_observed(event, observed)).unwrap_or(false))
    }

    /// Returns the number of the last read that began.
    pub fn reads_begun(&self) -> u64 {
        self.state().begun
    }

    /// Returns whether a read has finished that began after read number `begun`.
    pub fn was_read_since(&self, begun: u64) -> bool {
        self.state().finished > begun
    }

    /// Begins a read, after the current one has ended. The answer may lack writes that happen from now on.
    pub async fn begin_read(&self) -> Read<'_> {
        let guard = self.reading.lock().await;
        let mut state = self.state();
        state.since_read_began = Some(Vec::new());
        state.begun += 1;
        Read { virtual_host: self, number: state.begun, _guard: guard }
    }
}

/// A current read. Dropped without an answer, it changes nothing.
#[derive(Debug)]
pub struct Read<'a> {
    pub(super) virtual_host: &'a VirtualHostCache,
    number: u64,
    _guard: tokio::sync::MutexGuard<'a, ()>,
}

impl Read<'_> {
    /// Replaces the observed state by the answer, and returns the objects that a difference concerns.
    ///
    /// Own writes since the beginning of the read are applied to the answer. Without this, a queue that was declared
    /// during the read would look deleted.
    pub fn finish(self, answer: Option<ObservedVirtualHost>) -> Affected {
        let mut state = self.virtual_host.state();
        let mut new = answer;
        for action in state.since_read_began.iter().flatten() {
            match action {
                Action::CreateVirtualHost(_) => {
                    new.get_or_insert_default();
                }
                Action::DeleteVirtualHost => new = None,
                _ => {}
            }
            if let Some(new) = &mut new {
                new.apply(action);
            }
        }
        let nothing = ObservedVirtualHost::default();
        let old = state.observed.as_ref().unwrap_or(&nothing);
        let affected = affected(old, new.as_ref().unwrap_or(&nothing));
        state.known = true;
        state.digest = None;
        state.finished = state.finished.max(self.number);
        state.observed = new;
        affected
    }
}

impl Drop for Read<'_> {
    fn drop(&mut self) {
        self.virtual_host.state().since_read_began = None;
    }
}

#[cfg(test)]
mod tests {
    use entente_core::topology::model::{Arguments, QueueDeclaration, QueueKind};
    use entente_core::topology::owner::Owner;
    use entente_core::topology::virtual_host::virtual_host;

    use super::*;

    fn declare(name: &str) -> Action {
        let queue = QueueDeclaration { name: name.into(), kind: QueueKind::Quorum, arguments: Arguments::new() };
        Action::DeclareQueue(queue)
    }

    fn has(host: &VirtualHostCache, name: &str) -> bool {
        host.inspect(|observed| observed.is_some_and(|observed| observed.queues.contains_key(name)))
    }

    #[tokio::test]
    async fn a_write_during_a_read_is_not_forgotten() {
        let host = VirtualHostCache::new("shop");
        let read = host.begin_read().await;
        host.record_write(&Action::CreateVirtualHost(virtual_host("shop", "u")));
        host.record_write(&declare("q"));
        read.finish(None);
        assert!(has(&host, "q"));
    }

    #[tokio::test]
    async fn a_deletion_during_a_read_is_not_undone() {
        let host = VirtualHostCache::new("shop");
        let mut answer = ObservedVirtualHost::default();
        answer.apply(&declare("q"));
        let read = host.begin_read().await;
        host.record_write(&Action::DeleteQueue { name: "q".into() });
        read.finish(Some(answer));
        assert!(!has(&host, "q"));
    }

    #[tokio::test]
    async fn writes_before_a_read_do_not_hide_what_it_finds() {
        let host = VirtualHostCache::new("shop");
        host.begin_read().await.finish(Some(ObservedVirtualHost::default()));
        host.record_write(&declare("q"));
        let affected = host.begin_read().await.finish(Some(ObservedVirtualHost::default()));
        assert!(!has(&host, "q"));
        assert!(affected.structure.contains(&Owner::Queue("q".into())));
    }

    /// Otherwise the older read could finish last, and bring back what is deleted.
    #[tokio::test]
    async fn reads_do_not_overlap() {
        let host = VirtualHostCache::new("shop");
        let first = host.begin_read().await;
        let mut second = std::pin::pin!(host.begin_read());
        assert!(futures::poll!(&mut second).is_pending());
        host.record_write(&declare("q"));
        first.finish(Some(ObservedVirtualHost::default()));
        // Writes from before a read are not applied to its answer.
        second.await.finish(Some(ObservedVirtualHost::default()));
        assert!(!has(&host, "q"));
    }

    #[tokio::test]
    async fn i5_a_read_that_failed_changes_nothing() {
        let host = VirtualHostCache::new("shop");
        host.begin_read().await.finish(Some(ObservedVirtualHost::default()));
        host.record_write(&declare("q"));
        drop(host.begin_read().await);
        assert!(has(&host, "q"));
    }

    /// Otherwise the broker would leave out counts that have returned to what the digest stands for.
    #[tokio::test]
    async fn a_digest_ends_with_any_other_change_of_the_observed_state() {
        let host = VirtualHostCache::new("shop");
        host.update_queue_states(BTreeMap::new(), Some(7), Timestamp::now());
        assert_eq!(host.digest(), None, "the answer was not used");
        for is_read in [true, true, false] {
            if is_read {
                host.begin_read().await.finish(Some(ObservedVirtualHost::default()));
            } else {
                host.record_write(&Action::DeleteQueue { name: "q".into() });
            }
            assert_eq!(host.digest(), None);
            host.update_queue_states(BTreeMap::new(), Some(7), Timestamp::now());
            assert_eq!(host.digest(), Some(7));
        }
    }
}
