//! The objects as the page gets them, and what changed since a moment.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::Serialize;
use serde_json::value::RawValue;
use tokio::sync::watch;

/// Deletions that are remembered. A page that missed more is sent everything.
const DELETIONS: usize = 10_000;

/// Names an object, as `kind/namespace/name`.
pub type Key = String;

/// Whether the objects of a kind can be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KindState {
    pub state: Reading,
    /// The only namespace that is read. Without it all are.
    pub namespace: Option<String>,
    /// Why they cannot be read.
    pub message: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Reading {
    /// Not all have been read yet.
    Begun,
    /// All have been read, and changes are heard.
    Current,
    /// The API server refuses them.
    Refused,
}

/// Whether the API server answers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Connection {
    pub context: Option<String>,
    /// Why the API server does not answer. Absent while it does.
    pub error: Option<String>,
}

/// All objects, for any number of readers.
pub struct Objects {
    state: Mutex<State>,
    version: watch::Sender<u64>,
}

#[derive(Default)]
struct State {
    /// Counts every change.
    version: u64,
    objects: BTreeMap<Key, (u64, Box<RawValue>)>,
    deleted: VecDeque<(u64, Key)>,
    /// The newest deletion that is not remembered any more.
    forgotten: u64,
    kinds: BTreeMap<&'static str, KindState>,
    connection: Connection,
}

/// What changed since a moment.
#[derive(Serialize)]
struct Changes<'a> {
    /// Whether these are all objects: whatever else the page has is to be removed.
    all: bool,
    connection: &'a Connection,
    kinds: &'a BTreeMap<&'static str, KindState>,
    objects: Vec<&'a RawValue>,
    deleted: Vec<&'a Key>,
}

impl Objects {
    pub fn new(context: Option<String>) -> Self {
        let state = State { connection: Connection { context, error: None }, ..State::default() };
        Self { state: Mutex::new(state), version: watch::Sender::new(0) }
    }

    /// Returns a receiver that is notified of every change.
    pub fn subscribe(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    /// Sets an object. Does nothing if the page would show the same.
    pub fn set(&self, key: &str, json: Box<RawValue>) {
        self.change(|state| {
            if state.objects.get(key).is_some_and(|(_, before)| before.get() == json.get()) {
                return false;
            }
            state.objects.insert(key.to_owned(), (state.version + 1, json));
            true
        });
    }

    pub fn remove(&self, key: &str) {
        self.change(|state| state.remove(key));
    }

    /// Removes the objects of a kind that are not in a complete list.
    pub fn keep_only(&self, kind: &str, listed: &BTreeSet<Key>) {
        self.change(|state| {
            let prefix = format!("{kind}/");
            let surplus: Vec<Key> =
                state.objects.keys().filter(|key| key.starts_with(&prefix) && !listed.contains(*key)).cloned().collect();
            for key in &surplus {
                state.remove(key);
            }
            !surplus.is_empty()
        });
    }

    pub fn set_kind(&self, kind: &'static str, new: KindState) {
        self.change(|state| state.kinds.insert(kind, new.clone()) != Some(new));
    }

    pub fn set_connection_error(&self, error: Option<String>) {
        self.change(|state| {
            let changed = state.connection.error != error;
            state.connection.error = error;
            changed
        });
    }

    /// Returns the present version, and what changed since an earlier one as JSON. Without an earlier one that is everything.
    pub fn changes_since(&self, seen: Option<u64>) -> (u64, serde_json::Result<String>) {
        let state = self.state();
        let seen = seen.filter(|seen| (state.forgotten..=state.version).contains(seen));
        let after = seen.unwrap_or(0);
        let changes = Changes {
            all: seen.is_none(),
            connection: &state.connection,
            kinds: &state.kinds,
            objects: state.objects.values().filter(|(version, _)| *version > after).map(|(_, json)| &**json).collect(),
            deleted: match seen {
                Some(seen) => state.deleted.iter().filter(|(version, _)| *version > seen).map(|(_, key)| key).collect(),
                None => Vec::new(),
            },
        };
        (state.version, serde_json::to_string(&changes))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notifies readers if something changed.
    fn change(&self, change: impl FnOnce(&mut State) -> bool) {
        let mut state = self.state();
        if change(&mut state) {
            state.version += 1;
            self.version.send_replace(state.version);
        }
    }
}

impl State {
    fn remove(&mut self, key: &str) -> bool {
        if self.objects.remove(key).is_none() {
            return false;
        }
        self.deleted.push_back((self.version + 1, key.to_owned()));
        if self.deleted.len() > DELETIONS
            && let Some((version, _)) = self.deleted.pop_front()
        {
            self.forgotten = version;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn raw(value: &Value) -> Box<RawValue> {
        serde_json::value::to_raw_value(value).unwrap()
    }

    fn since(objects: &Objects, seen: Option<u64>) -> (u64, Value) {
        let (version, changes) = objects.changes_since(seen);
        (version, serde_json::from_str(&changes.unwrap()).unwrap())
    }

    #[test]
    fn only_what_changed_is_sent_again() {
        let objects = Objects::new(None);
        objects.set("Queue/shop/a", raw(&json!("a")));
        objects.set("Queue/shop/b", raw(&json!("b")));
        let (first, all) = since(&objects, None);
        assert_eq!((&all["all"], &all["objects"], &all["deleted"]), (&json!(true), &json!(["a", "b"]), &json!([])));

        objects.set("Queue/shop/a", raw(&json!("a")));
        assert_eq!(since(&objects, Some(first)).0, first, "the same again is no change");

        objects.set("Queue/shop/b", raw(&json!("B")));
        objects.remove("Queue/shop/a");
        let (_, changes) = since(&objects, Some(first));
        assert_eq!(
            (&changes["all"], &changes["objects"], &changes["deleted"]),
            (&json!(false), &json!(["B"]), &json!(["Queue/shop/a"]))
        );
    }

    #[test]
    fn a_complete_list_removes_what_it_lacks_of_its_kind_alone() {
        let objects = Objects::new(None);
        for key in ["Queue/shop/a", "Queue/shop/b", "Topic/shop/a"] {
            objects.set(key, raw(&json!(key)));
        }
        objects.keep_only("Queue", &BTreeSet::from(["Queue/shop/b".to_owned()]));
        assert_eq!(since(&objects, None).1["objects"], json!(["Queue/shop/b", "Topic/shop/a"]));
    }

    #[test]
    fn a_page_that_missed_too_many_deletions_gets_everything() {
        let objects = Objects::new(None);
        for number in 0..=DELETIONS {
            let key = format!("Queue/shop/{number}");
            objects.set(&key, raw(&json!(number)));
            objects.remove(&key);
        }
        assert_eq!(since(&objects, Some(1)).1["all"], json!(true));
        let (version, _) = since(&objects, None);
        assert_eq!(since(&objects, Some(version)).1["all"], json!(false));
        assert_eq!(since(&objects, Some(version + 1)).1["all"], json!(true), "a version of another process");
    }
}
