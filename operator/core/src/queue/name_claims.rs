//! Which Queue of a namespace has which name at the broker.
//!
//! `spec.queueName` lets two Queues ask for one name. The first one that gets it keeps it. The same name on two Brokers is no
//! conflict: so a service can move to another Broker and keep the name.

use std::collections::HashMap;

use entente_crds::Queue;
use entente_crds::condition::reasons;
use entente_crds::meta::FINALIZER;
use jiff::Timestamp;

use crate::resource::{NotReady, TopologyResource};

/// The Queues that have their names, by namespace and name at the broker. A look-up costs the same, however many Queues there
/// are.
#[derive(Clone, Debug, Default)]
pub struct NameClaims(HashMap<(String, String), Vec<Claim>>);

#[derive(Clone, Debug)]
struct Claim {
    /// Name of the Queue in Kubernetes.
    queue: String,
    /// Broker where the Queue has the name, as `namespace/name`.
    broker: String,
}

fn key(queue: &Queue) -> (String, String) {
    (queue.metadata.namespace.clone().unwrap_or_default(), queue.queue_name())
}

impl NameClaims {
    /// Gives a Queue its name on a Broker. Fails if another Queue has the name. `asks_for_it` returns whether the Queue of a
    /// given name exists and asks for the same name at the broker: the claim of a deleted Queue does not count.
    pub fn claim(&mut self, queue: &Queue, broker: &str, asks_for_it: impl Fn(&str) -> bool) -> Result<(), NotReady> {
        let object = queue.metadata.name.as_deref().unwrap_or_default();
        let (namespace, name) = key(queue);
        let claims = self.0.entry((namespace.clone(), name.clone())).or_insert_with(|| Vec::with_capacity(1));
        claims.retain(|claim| claim.queue != object && asks_for_it(&claim.queue));
        if let Some(Claim { queue: other, .. }) = claims.iter().find(|claim| claim.broker == broker) {
            return Err(NotReady {
                reason: reasons::CONFLICT,
                message: format!(
                    "the Queue {namespace}/{other} has the name {name:?} at the broker; nothing was changed there. Delete one of the two Queues, or create {object} with another name"
                ),
            });
        }
        claims.push(Claim { queue: object.to_owned(), broker: broker.to_owned() });
        Ok(())
    }

    /// Frees the name of a Queue that has nothing at the broker any more.
    pub fn release(&mut self, queue: &Queue) {
        let key = key(queue);
        let Some(claims) = self.0.get_mut(&key) else { return };
        claims.retain(|claim| Some(&claim.queue) != queue.metadata.name.as_ref());
        if claims.is_empty() {
            self.0.remove(&key);
        }
    }

    /// Returns the queue that a reference to a Queue leads to, given the name that this Queue has or would have. If another Queue
    /// holds that name, the reference leads to no queue: the other one's consumers must not get the messages.
    pub fn resolve(&self, namespace: &str, queue: &str, name: String) -> String {
        let holders: Vec<&str> = self.holders(namespace, &name).collect();
        if holders.is_empty() || holders.contains(&queue) { name } else { format!("entente.missing.{queue}") }
    }

    /// Returns the Queues that have this name at a broker.
    pub fn holders(&self, namespace: &str, name: &str) -> impl Iterator<Item = &str> {
        let claims = self.0.get(&(namespace.to_owned(), name.to_owned()));
        claims.into_iter().flatten().map(|claim| claim.queue.as_str())
    }
}

/// Returns the order in which Queues get their names when the operator starts. Only a Queue that has had its name has the
/// finalizer, so it comes first, and then the oldest.
pub fn seniority(queue: &Queue) -> (bool, Option<Timestamp>, Option<String>) {
    let has_finalizer = queue.metadata.finalizers.iter().flatten().any(|finalizer| finalizer == FINALIZER);
    (!has_finalizer, queue.metadata.creation_timestamp.as_ref().map(|time| time.0), queue.metadata.name.clone())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    const BROKER: &str = "m/main";

    fn queue(object: &str, name: Option<&str>) -> Queue {
        let mut queue = Queue::new(object, serde_json::from_value(json!({"queueName": name})).unwrap());
        queue.metadata.namespace = Some("shop".into());
        queue
    }

    #[test]
    fn a_reference_never_leads_to_the_queue_of_another_object() {
        let mut claims = NameClaims::default();
        let holder = Queue::new("holder", serde_json::from_value(serde_json::json!({"queueName": "audit"})).unwrap());
        assert_eq!(claims.resolve("", "audit", "audit".into()), "audit");
        claims.claim(&holder, "m/main", |_| true).unwrap();
        assert_eq!(claims.resolve("", "holder", "audit".into()), "audit");
        assert_eq!(claims.resolve("", "audit", "audit".into()), "entente.missing.audit");
    }

    #[test]
    fn the_first_queue_keeps_the_name_until_it_is_deleted() {
        let (plain, chosen) = (queue("orders", None), queue("new", Some("orders")));
        let mut claims = NameClaims::default();
        claims.claim(&chosen, BROKER, |_| true).unwrap();
        let conflict = claims.claim(&plain, BROKER, |_| true).unwrap_err();
        assert!(conflict.reason == "Conflict" && conflict.message.contains("the Queue shop/new has"), "{}", conflict.message);
        claims.claim(&chosen, BROKER, |_| true).unwrap();
        assert_eq!(claims.holders("shop", "orders").collect::<Vec<_>>(), ["new"]);
        claims.claim(&plain, "m/other", |_| true).unwrap();
        claims.release(&chosen);
        claims.claim(&plain, BROKER, |_| true).unwrap();
        claims.claim(&chosen, BROKER, |queue| queue != "orders").unwrap();
        claims.release(&chosen);
        assert!(claims.0.is_empty());
    }

    #[test]
    fn who_has_had_a_name_is_first_and_then_the_oldest() {
        let of = |object: &str, second: i64, finalizers: &[&str]| {
            let mut queue = queue(object, Some("orders"));
            queue.metadata.creation_timestamp = Timestamp::from_second(second).ok().map(Time);
            queue.metadata.finalizers = Some(finalizers.iter().map(|name| (*name).to_owned()).collect());
            queue
        };
        let mut queues = [of("young", 3, &["other"]), of("old", 1, &[]), of("holder", 2, &[FINALIZER])];
        queues.sort_by_cached_key(seniority);
        assert_eq!(queues.map(|queue| queue.metadata.name.unwrap()), ["holder", "old", "young"]);
    }

    proptest! {
        /// I3: whatever Queues come, go and ask for their names in whatever order, no two have one name on one Broker.
        #[test]
        fn i3_no_two_queues_have_one_name(
            steps in prop::collection::vec(("[abc]", prop::option::of("[abc]"), any::<bool>(), 0..4_u8, "[xy]"), 1..40),
        ) {
            let mut claims = NameClaims::default();
            let mut objects: HashMap<String, Queue> = HashMap::new();
            let mut held: HashMap<(String, String), String> = HashMap::new();
            for (object, name, is_noticed, step, broker) in steps {
                if step == 0 {
                    let deleted = objects.remove(&object);
                    held.retain(|_, holder| *holder != object);
                    // A deletion can be missed.
                    deleted.iter().filter(|_| is_noticed).for_each(|deleted| claims.release(deleted));
                    continue;
                }
                let queue = objects.entry(object.clone()).or_insert_with(|| queue(&object, name.as_deref())).clone();
                let key = (queue.queue_name(), broker);
                let asks_for_it = |other: &str| objects.get(other).is_some_and(|other| other.queue_name() == key.0);
                let result = claims.claim(&queue, &key.1, asks_for_it);
                // A Queue has one Broker at a time.
                held.retain(|_, holder| *holder != object);
                if result.is_ok() {
                    prop_assert_eq!(held.insert(key, object), None);
                }
            }
        }
    }
}
