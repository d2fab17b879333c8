//! Publishes Events.
//!
//! For some minutes, kube merges Events of the same object and reason into one Event with a count, and keeps the first text.
//! If two Clients were refused something, the second would never be named. So each text has its own recorder, and only
//! repeated texts are merged.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use entente_core::conditions;
use entente_core::resource::StatusResource;
use entente_crds::condition::types;
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::{Client, Resource};

use super::context::SharedContext;

/// The maximum number of Events that are published at once.
pub const EVENTS_AT_ONCE: usize = 2;
/// The longest time that an Event is held back by foreground work.
const LONGEST_WAIT: Duration = Duration::from_secs(10);
/// The maximum number of bytes that the API server accepts for an Event's note.
const LONGEST_NOTE: usize = 1_024;
/// The time after its last use for which a recorder is kept, to merge repeated texts. kube merges Events for the same time.
const RECORDER_LIFETIME: Duration = Duration::from_mins(6);
/// The maximum number of recorders that are kept, with some kilobytes each. Repetitions of further texts are not merged.
const MOST_RECORDERS: usize = 500;
/// The interval at which expired recorders are dropped.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(10);

/// Event recorders by object, reason and text. Clones share the recorders.
#[derive(Clone)]
pub struct EventRecorders {
    client: Client,
    reporter: Reporter,
    cache: Arc<Mutex<Cache>>,
}

struct Cache {
    /// Recorders with the time of their last use.
    recorders: HashMap<(String, String, String), (Instant, Recorder)>,
    last_cleanup: Instant,
}

impl EventRecorders {
    pub fn new(client: Client, reporter: Reporter) -> Self {
        let cache = Cache { recorders: HashMap::new(), last_cleanup: Instant::now() };
        Self { client, reporter, cache: Arc::new(Mutex::new(cache)) }
    }

    /// Returns the recorder for a text about an object.
    pub fn of(&self, uid: Option<&str>, reason: &str, note: &str) -> Recorder {
        let now = Instant::now();
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        if now.duration_since(cache.last_cleanup) >= CLEANUP_INTERVAL {
            cache.last_cleanup = now;
            cache.recorders.retain(|_, (last_used, _)| now.duration_since(*last_used) < RECORDER_LIFETIME);
        }
        let key = (uid.unwrap_or_default().to_owned(), reason.to_owned(), note.to_owned());
        let new = || (now, Recorder::new(self.client.clone(), self.reporter.clone()));
        if cache.recorders.len() >= MOST_RECORDERS && !cache.recorders.contains_key(&key) {
            return new().1;
        }
        let (last_used, recorder) = cache.recorders.entry(key).or_insert_with(new);
        *last_used = now;
        recorder.clone()
    }
}

/// Publishes an Event in the background. A failure is only logged.
pub fn publish<K>(shared: &SharedContext, object: &K, type_: EventType, reason: &str, note: &str)
where
    K: Resource<DynamicType = ()>,
{
    // The API server refuses new objects in a namespace that is being deleted.
    if object.meta().namespace.as_deref().is_some_and(|namespace| shared.is_terminating(namespace)) {
        return;
    }
    let event = Event {
        type_,
        reason: reason.to_owned(),
        note: Some(note[..note.floor_char_boundary(LONGEST_NOTE)].to_owned()),
        action: "Reconcile".to_owned(),
        secondary: None,
    };
    let recorder = shared.recorders.of(object.meta().uid.as_deref(), reason, note);
    let reference = object.object_ref(&());
    let (foreground, slots) = (shared.foreground.clone(), Arc::clone(&shared.event_slots));
    shared.count_api_write("Event");
    let begin = Instant::now();
    tokio::spawn(async move {
        // The semaphore is never closed. If it were, publishing without a limit would still be correct.
        let _slot = slots.acquire().await.ok();
        foreground.wait_until_idle(LONGEST_WAIT.saturating_sub(begin.elapsed())).await;
        // On the heap: thousands of Events may wait for a slot, and need no memory for their request yet.
        if let Err(error) = Box::pin(recorder.publish(&event, &reference)).await {
            tracing::debug!(%error, "an Event could not be published");
        }
    });
}

/// Publishes an Event if `Ready` changed its reason.
pub(super) fn publish_ready<K: StatusResource>(shared: &SharedContext, object: &K, status: &K::Status) {
    let Some(ready) = conditions::get(K::conditions(status), types::READY) else { return };
    let before = object.last_status().and_then(|status| conditions::get(K::conditions(status), types::READY));
    if before.is_some_and(|before| before.reason == ready.reason) {
        return;
    }
    let type_ = if ready.status == "True" { EventType::Normal } else { EventType::Warning };
    publish(shared, object, type_, &ready.reason, &ready.message);
}

/// Publishes an Event for each new state of a contract version that the object depends on, and for each brownout.
pub(super) fn publish_contract_notices<K: StatusResource>(shared: &SharedContext, object: &K, status: &K::Status) {
    for type_ in [types::CONTRACT_DEPRECATED, types::CONTRACT_BROWNOUT] {
        let Some(now) = conditions::get(K::conditions(status), type_) else { continue };
        let before = object.last_status().and_then(|status| conditions::get(K::conditions(status), type_));
        if before.is_none_or(|before| before.message != now.message) {
            publish(shared, object, EventType::Warning, &now.reason, &now.message);
        }
    }
}
