//! Decides which objects are reconciled when.
//!
//! kube's `Controller` has one limit for all namespaces. Without that limit it polls every reconcile in progress at each step,
//! so that its time grows with the square of the objects.

use std::collections::hash_map::Entry;
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::iter::from_fn;
use std::sync::Arc;

use tokio::time::Instant;

/// The namespace and the name of an object. Clones share them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key {
    pub namespace: Arc<str>,
    pub name: Arc<str>,
}

#[derive(Clone, Copy, Debug)]
enum State {
    Delayed(Instant),
    /// Its namespace is at the limit.
    Waiting {
        is_urgent: bool,
    },
    Admitted,
    Running {
        is_added_again: bool,
    },
}

#[derive(Debug, Default)]
struct Namespace {
    /// Number of objects that are being reconciled, or may begin.
    admitted: usize,
    urgent: VecDeque<Key>,
    /// Also holds objects that have become urgent since. They are skipped.
    others: VecDeque<Key>,
}

/// Holds each object at most once, and never hands out an object while its reconcile is in progress.
///
/// The limit is for each namespace: the thousand objects of one namespace do not delay the single object of another one
/// (invariant I7). Within a namespace, urgent objects come first.
pub struct WorkQueue<F> {
    limit: usize,
    is_urgent: F,
    states: HashMap<Key, State>,
    delayed: BTreeSet<(Instant, Key)>,
    namespaces: HashMap<Arc<str>, Namespace>,
    admitted: VecDeque<Key>,
}

impl<F: Fn(&Key) -> bool> WorkQueue<F> {
    /// Creates a queue that hands out at most `limit` objects of a namespace at a time.
    pub fn new(limit: usize, is_urgent: F) -> Self {
        Self {
            limit,
            is_urgent,
            states: HashMap::new(),
            delayed: BTreeSet::new(),
            namespaces: HashMap::new(),
            admitted: VecDeque::new(),
        }
    }

    /// Queues an object. A reconcile in progress may have read the object before its change, so another one follows.
    pub fn add(&mut self, key: Key) {
        match self.states.get_mut(&key) {
            Some(State::Waiting { is_urgent: false }) if (self.is_urgent)(&key) => self.enqueue(key),
            Some(State::Waiting { .. } | State::Admitted) => {}
            Some(State::Running { is_added_again }) => *is_added_again = true,
            Some(State::Delayed(until)) => {
                self.delayed.remove(&(*until, key.clone()));
                self.enqueue(key);
            }
            None => self.enqueue(key),
        }
    }

    /// Returns the next object to reconcile. The caller must [`finish`](Self::finish) it.
    pub fn take(&mut self, now: Instant) -> Option<Key> {
        while self.next_due().is_some_and(|due| due <= now)
            && let Some((_, key)) = self.delayed.pop_first()
        {
            self.enqueue(key);
        }
        let key = self.admitted.pop_front()?;
        self.states.insert(key.clone(), State::Running { is_added_again: false });
        Some(key)
    }

    /// Ends the reconcile of an object. Without `requeue_at` the queue forgets the object.
    pub fn finish(&mut self, key: &Key, requeue_at: Option<Instant>) {
        if let Entry::Occupied(mut namespace) = self.namespaces.entry(Arc::clone(&key.namespace)) {
            let Namespace { urgent, others, .. } = namespace.get_mut();
            let is_waiting = |key: &Key| matches!(self.states.get(key), Some(State::Waiting { .. }));
            match from_fn(|| urgent.pop_front().or_else(|| others.pop_front())).find(is_waiting) {
                Some(next) => {
                    self.states.insert(next.clone(), State::Admitted);
                    self.admitted.push_back(next);
                }
                None if namespace.get().admitted > 1 => namespace.get_mut().admitted -= 1,
                None => drop(namespace.remove()),
            }
        }
        match (self.states.remove(key), requeue_at) {
            (Some(State::Running { is_added_again: true }), _) => self.enqueue(key.clone()),
            (_, Some(until)) => {
                self.states.insert(key.clone(), State::Delayed(until));
                self.delayed.insert((until, key.clone()));
            }
            (_, None) => {}
        }
    }

    /// Returns when the next delay ends.
    pub fn next_due(&self) -> Option<Instant> {
        self.delayed.first().map(|(until, _)| *until)
    }

    fn enqueue(&mut self, key: Key) {
        let namespace = self.namespaces.entry(Arc::clone(&key.namespace)).or_default();
        let (state, line) = if namespace.admitted < self.limit {
            namespace.admitted += 1;
            (State::Admitted, &mut self.admitted)
        } else {
            let is_urgent = (self.is_urgent)(&key);
            (State::Waiting { is_urgent }, if is_urgent { &mut namespace.urgent } else { &mut namespace.others })
        };
        line.push_back(key.clone());
        self.states.insert(key, state);
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::time::Duration;

    use super::*;

    const MINUTE: Duration = Duration::from_mins(1);

    fn key(namespace: &str, name: &str) -> Key {
        Key { namespace: namespace.into(), name: name.into() }
    }

    fn take_all(queue: &mut WorkQueue<impl Fn(&Key) -> bool>, now: Instant) -> Vec<String> {
        from_fn(|| queue.take(now)).map(|key| key.name.to_string()).collect()
    }

    #[test]
    fn i7_a_full_namespace_waits_in_order_and_delays_no_other() {
        let (mut queue, now) = (WorkQueue::new(2, |_| false), Instant::now());
        for name in ["a", "b", "d", "c", "d"] {
            queue.add(key("crowd", name));
        }
        queue.add(key("neighbour", "n"));
        assert_eq!(take_all(&mut queue, now), ["a", "b", "n"]);
        for (finished, next) in [("b", vec!["d"]), ("a", vec!["c"]), ("d", vec![])] {
            queue.finish(&key("crowd", finished), None);
            assert_eq!(take_all(&mut queue, now), next);
        }
    }

    /// Seen: six Queues whose declaration had timed out waited eight minutes for the bindings of 10,000 others.
    #[test]
    fn urgent_objects_overtake_and_each_is_reconciled_once() {
        let is_edited = Cell::new(false);
        let mut queue = WorkQueue::new(1, |key| &*key.name == "new" || (&*key.name == "edited" && is_edited.get()));
        for name in ["a", "b", "edited", "c", "new"] {
            queue.add(key("crowd", name));
        }
        is_edited.set(true);
        queue.add(key("crowd", "edited"));
        let mut order = Vec::new();
        while let Some(key) = queue.take(Instant::now()) {
            queue.finish(&key, None);
            order.push(key.name.to_string());
        }
        assert_eq!(order, ["a", "new", "edited", "b", "c"]);
        assert!(queue.states.is_empty() && queue.namespaces.is_empty());
    }

    #[test]
    fn changes_during_a_reconcile_cause_one_more_after_it() {
        let (mut queue, now, orders) = (WorkQueue::new(8, |_| false), Instant::now(), key("shop", "orders"));
        queue.add(orders.clone());
        assert_eq!(take_all(&mut queue, now), ["orders"]);
        queue.add(orders.clone());
        queue.add(orders.clone());
        assert_eq!(queue.take(now), None);
        queue.finish(&orders, Some(now + MINUTE));
        assert_eq!((take_all(&mut queue, now), queue.next_due()), (vec!["orders".to_owned()], None));
    }

    #[test]
    fn a_delay_ends_at_its_time_or_with_a_change() {
        let (mut queue, now, orders) = (WorkQueue::new(8, |_| false), Instant::now(), key("shop", "orders"));
        queue.add(orders.clone());
        queue.take(now);
        queue.finish(&orders, Some(now + MINUTE));
        assert_eq!((queue.take(now), queue.next_due()), (None, Some(now + MINUTE)));
        assert_eq!(take_all(&mut queue, now + MINUTE), ["orders"]);
        queue.finish(&orders, Some(now + 2 * MINUTE));
        queue.add(orders);
        assert_eq!(take_all(&mut queue, now + MINUTE), ["orders"]);
        assert_eq!(queue.take(now + 2 * MINUTE), None);
    }

    #[test]
    fn objects_that_come_and_go_leave_nothing() {
        let (mut queue, now) = (WorkQueue::new(3, |_| false), Instant::now());
        (0..100).for_each(|number| queue.add(key(&format!("n{}", number % 7), &number.to_string())));
        let mut finished = 0;
        while let Some(key) = queue.take(now) {
            queue.finish(&key, None);
            finished += 1;
        }
        assert_eq!((finished, queue.states.len(), queue.namespaces.len()), (100, 0, 0));
    }
}
