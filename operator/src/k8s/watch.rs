//! Watches each kind of objects once, for all that read the objects or react to their changes.

use std::collections::HashMap;
use std::fmt::Debug;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};

use entente_core::broker::external::why_unusable;
use entente_core::conditions::{get, is_true};
use entente_core::resource::StatusResource;
use entente_crds::condition::types;
use entente_crds::{Broker, ServiceContract, Topic};
use futures::channel::mpsc::{UnboundedSender, unbounded};
use futures::future::ready;
use futures::{Stream, StreamExt};
use k8s_openapi::api::core::v1::Namespace;
use kube::runtime::WatchStreamExt;
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{self, ObjectRef, Store};
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Api, Client, Resource};
use serde::de::DeserializeOwned;

use super::client;

/// The largest number of changes that [`Watched::any_change`] combines.
const COMBINED_CHANGES: usize = 1_000;

/// What happened to an object.
#[derive(Clone, Debug)]
enum ObjectEvent<K: Resource<DynamicType = ()>> {
    /// Something changed on which other objects depend. Also reports an object that was deleted while the watch was interrupted.
    Changed(ObjectRef<K>),
    /// Something else changed, such as a condition.
    Updated(ObjectRef<K>),
    /// The object was deleted. Contains its last state.
    Deleted(Arc<K>),
}

/// All objects of a kind, and their changes. Clones share the watch.
///
/// kube's shared streams cannot be used instead: they report no deletions.
#[derive(Clone)]
pub struct Watched<K: Resource<DynamicType = ()> + Clone + 'static> {
    pub objects: Store<K>,
    /// Returns a text of all fields on which other objects depend.
    fingerprint: fn(&K) -> String,
    subscribers: Arc<Mutex<Vec<UnboundedSender<ObjectEvent<K>>>>>,
}

impl<K> Watched<K>
where
    K: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
{
    pub fn start(client: &Client, fingerprint: fn(&K) -> String) -> Self {
        let events = watcher(Api::<K>::all(client.clone()), watcher::Config::default());
        let (watched, writer) = Self::new(fingerprint);
        tokio::spawn(watched.clone().follow(events.default_backoff().modify(client::drop_unused_metadata), writer));
        watched
    }

    fn new(fingerprint: fn(&K) -> String) -> (Self, Writer<K>) {
        let (objects, writer) = reflector::store();
        (Self { objects, fingerprint, subscribers: Arc::default() }, writer)
    }

    /// Returns the objects that are created or changed in any way from now on, for their controller.
    pub fn updates(&self) -> impl Stream<Item = ObjectRef<K>> + Send + 'static {
        self.events(|event| match event {
            ObjectEvent::Changed(object) | ObjectEvent::Updated(object) => Some(object),
            ObjectEvent::Deleted(_) => None,
        })
    }

    /// Returns the last state of the objects that are deleted from now on.
    pub fn deletions(&self) -> impl Stream<Item = Arc<K>> + Send + 'static {
        self.events(|event| match event {
            ObjectEvent::Deleted(object) => Some(object),
            ObjectEvent::Changed(_) | ObjectEvent::Updated(_) => None,
        })
    }

    /// Returns the objects that are deleted or change from now on, if other objects may depend on the change.
    pub fn changes(&self) -> impl Stream<Item = ObjectRef<K>> + Send + 'static {
        self.events(|event| match event {
            ObjectEvent::Changed(object) => Some(object),
            ObjectEvent::Deleted(object) => Some(ObjectRef::from_obj(object.as_ref())),
            ObjectEvent::Updated(_) => None,
        })
    }

    /// Returns [`changes`](Self::changes) that may concern every object. Changes that were not yet received are combined.
    pub fn any_change(&self) -> impl Stream<Item = ()> + Send + 'static {
        self.changes().ready_chunks(COMBINED_CHANGES).map(drop)
    }

    /// Reports each object that is created, deleted or changed in any way from now on.
    pub fn any_event(&self) -> impl Stream<Item = ()> + Send + 'static {
        self.events(|_| Some(()))
    }

    fn events<T: Send + 'static>(&self, select: fn(ObjectEvent<K>) -> Option<T>) -> impl Stream<Item = T> + Send + 'static {
        let (sender, receiver) = unbounded();
        self.subscribers.lock().unwrap_or_else(PoisonError::into_inner).push(sender);
        receiver.filter_map(move |event| ready(select(event)))
    }

    /// Stores the objects and notifies the subscribers, in this order.
    async fn follow(self, events: impl Stream<Item = Result<Event<K>, watcher::Error>>, mut writer: Writer<K>) {
        let mut events = pin!(events);
        while let Some(event) = events.next().await {
            match event {
                Ok(event) => self.apply(&event, &mut writer),
                Err(error) => tracing::warn!(%error, kind = %K::kind(&()), "a watch was interrupted; it is restarted"),
            }
        }
    }

    fn apply(&self, event: &Event<K>, writer: &mut Writer<K>) {
        match event {
            Event::Apply(object) => {
                let before = self.objects.get(&ObjectRef::from_obj(object));
                writer.apply_watcher_event(event);
                self.publish(&self.compare(before.as_deref(), object));
            }
            Event::Delete(object) => {
                writer.apply_watcher_event(event);
                self.publish(&ObjectEvent::Deleted(Arc::new(object.clone())));
            }
            Event::Init | Event::InitApply(_) => writer.apply_watcher_event(event),
            // A watch that was interrupted may have missed any change: compares everything.
            Event::InitDone => {
                let before = self.objects.state().into_iter();
                let mut before: HashMap<_, _> = before.map(|object| (ObjectRef::from_obj(object.as_ref()), object)).collect();
                writer.apply_watcher_event(event);
                for object in self.objects.state() {
                    let last = before.remove(&ObjectRef::from_obj(object.as_ref()));
                    self.publish(&self.compare(last.as_deref(), &object));
                }
                for deleted in before.into_keys() {
                    self.publish(&ObjectEvent::Changed(deleted));
                }
            }
        }
    }

    fn compare(&self, before: Option<&K>, now: &K) -> ObjectEvent<K> {
        let object = ObjectRef::from_obj(now);
        if before.map(self.fingerprint) == Some((self.fingerprint)(now)) {
            ObjectEvent::Updated(object)
        } else {
            ObjectEvent::Changed(object)
        }
    }

    fn publish(&self, event: &ObjectEvent<K>) {
        let mut subscribers = self.subscribers.lock().unwrap_or_else(PoisonError::into_inner);
        subscribers.retain(|subscriber| subscriber.unbounded_send(event.clone()).is_ok());
    }
}

/// Returns what other objects depend on if this is the spec alone.
pub fn spec_fingerprint<K: Resource>(object: &K) -> String {
    format!("{:?} {:?}", object.meta().uid, object.meta().generation)
}

/// Returns what Clients depend on in a Queue or Subscription: the spec, and whether it is ready. They can use it only once its
/// queue exists.
pub fn queue_fingerprint<K: StatusResource>(object: &K) -> String {
    let ready = object.last_status().and_then(|status| get(K::conditions(status), types::READY)).map(|ready| &ready.status);
    format!("{} {ready:?}", spec_fingerprint(object))
}

/// Returns what other objects depend on in a Broker: the spec, whether it is ready and supports filters, what prevents its use, and whether it
/// is being deleted.
pub fn broker_fingerprint(broker: &Broker) -> String {
    let ready = broker.status.as_ref().is_some_and(|status| is_true(&status.conditions, types::READY));
    let filters = broker.status.as_ref().and_then(|status| get(&status.conditions, types::FILTERS_SUPPORTED));
    let filters = filters.map(|condition| &condition.status);
    // Also depends on `observedGeneration`: an external Broker is not used until a change of its spec was observed.
    let barrier = why_unusable(broker);
    let Broker { metadata, .. } = broker;
    format!("{:?} {:?} {ready} {filters:?} {barrier:?} {:?}", metadata.uid, metadata.generation, metadata.deletion_timestamp)
}

/// Returns what other objects depend on in a namespace: the labels, and whether it is being deleted.
pub fn namespace_fingerprint(namespace: &Namespace) -> String {
    format!("{:?} {:?}", namespace.metadata.labels, namespace.metadata.deletion_timestamp)
}

/// Returns what other objects depend on in a contract: the spec, the Broker, the states and brownouts of its versions, and whether it is being
/// deleted.
pub fn contract_fingerprint(contract: &ServiceContract) -> String {
    let meta = &contract.metadata;
    let status = contract.status.as_ref();
    let versions = status.iter().flat_map(|status| &status.versions);
    let versions: Vec<_> =
        versions.map(|version| (&version.name, version.state, &version.sunset_at, &version.brownouts)).collect();
    let broker = status.and_then(|status| status.broker.as_ref());
    format!("{:?} {:?} {broker:?} {versions:?} {:?}", meta.uid, meta.generation, meta.deletion_timestamp)
}

/// Returns what Subscriptions depend on in a Topic: the spec, the Broker, the address, and whether it is being deleted.
pub fn topic_fingerprint(topic: &Topic) -> String {
    let location = topic.status.as_ref().map(|status| (&status.broker, &status.address));
    format!("{:?} {:?} {location:?} {:?}", topic.metadata.uid, topic.metadata.generation, topic.metadata.deletion_timestamp)
}

#[cfg(test)]
mod tests {
    use entente_crds::Queue;
    use entente_crds::queue::QueueSpec;
    use futures::FutureExt;
    use serde_json::json;

    use super::*;

    fn queue(generation: i64) -> Queue {
        let mut queue = Queue::new("q", QueueSpec::default());
        (queue.metadata.namespace, queue.metadata.generation) = (Some("shop".into()), Some(generation));
        queue
    }

    #[test]
    fn i5_objects_are_ready_only_when_all_were_listed() {
        let (queues, mut writer) = Watched::new(spec_fingerprint::<Queue>);
        queues.apply(&Event::Init, &mut writer);
        queues.apply(&Event::InitApply(queue(1)), &mut writer);
        assert!(queues.objects.wait_until_ready().now_or_never().is_none());
        queues.apply(&Event::InitDone, &mut writer);
        assert!(queues.objects.wait_until_ready().now_or_never().is_some());
        assert_eq!(queues.objects.state().len(), 1);
    }

    #[tokio::test]
    async fn a_change_of_the_status_alone_is_not_reported() {
        let (queues, mut writer) = Watched::new(spec_fingerprint::<Queue>);
        let (changes, updates, deletions) = (queues.changes(), queues.updates(), queues.deletions());
        for event in [
            Event::Apply(queue(1)),
            Event::Apply(queue(1)),
            Event::Apply(queue(2)),
            // After an interruption: first nothing has changed, then the Queue is deleted.
            Event::Init,
            Event::InitApply(queue(2)),
            Event::InitDone,
            Event::Init,
            Event::InitDone,
            Event::Apply(queue(3)),
            Event::Delete(queue(3)),
        ] {
            queues.apply(&event, &mut writer);
        }
        drop(queues);
        assert_eq!((changes.count().await, updates.count().await, deletions.count().await), (5, 6, 1));
    }

    /// A Queue that waits for the Broker is reconciled again, even if only `observedGeneration` has changed.
    #[test]
    fn a_new_observed_generation_of_an_external_broker_is_a_change() {
        let broker = |observed_generation: i64| -> Broker {
            serde_json::from_value(json!({
                "apiVersion": "entente.dev/v1alpha1", "kind": "Broker",
                "metadata": {"name": "b", "namespace": "n", "uid": "u", "generation": 2},
                "spec": {"external": {"uri": "https://rabbit.example:15671", "secretRef": {"name": "s"}}},
                "status": {"observedGeneration": observed_generation, "conditions": [
                    {"type": "Ready", "status": "True", "reason": "Ready", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}]},
            }))
            .unwrap()
        };
        assert_ne!(broker_fingerprint(&broker(1)), broker_fingerprint(&broker(2)));
        assert_eq!(broker_fingerprint(&broker(2)), broker_fingerprint(&broker(2)));
    }

    #[test]
    fn clients_hear_of_a_queue_that_becomes_ready() {
        let fingerprint = |status: &str, message: &str| {
            let ready = serde_json::json!({"type": "Ready", "status": status, "reason": "R", "message": message, "lastTransitionTime": "2026-01-01T00:00:00Z"});
            let queue = serde_json::json!({"metadata": {}, "spec": {}, "status": {"conditions": [ready]}});
            queue_fingerprint::<Queue>(&serde_json::from_value(queue).unwrap())
        };
        assert_ne!(fingerprint("False", "a"), fingerprint("True", "a"));
        assert_eq!(fingerprint("True", "a"), fingerprint("True", "b"));
    }
}
