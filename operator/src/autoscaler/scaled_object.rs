//! Objects with `spec.scaling`: Queues and Subscriptions.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use entente_core::autoscaler::{Caps, Config, Reading};
use entente_core::resource::{StatusResource, TopologyResource, is_paused};
use entente_core::subscription::queue_of;
use entente_core::topology::names::partition_queue;
use entente_crds::queue::Partitions;
use entente_crds::scaling::{Scaling, ScalingStatus, TargetRef};
use entente_crds::{Queue, Subscription, SubscriptionSpec};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::ResourceExt;

use super::depths::Depths;
use crate::controller::context::SharedContext;

pub trait Scaled: StatusResource {
    fn scaling(&self) -> Option<&Scaling>;
    /// Returns the autoscaler's part of the status.
    fn scaling_status(&self) -> Option<&ScalingStatus>;
    /// Returns the limits on the number of consumers that can work.
    fn caps(&self) -> Caps;
    /// Returns the names of the object's queues at the broker.
    fn queues(&self) -> Vec<String>;
    /// Returns the Broker and the virtual host of the object's queues. The Broker is the one in the status.
    fn location(&self) -> Option<(&str, &str)>;
}

impl Scaled for Queue {
    fn scaling(&self) -> Option<&Scaling> {
        self.spec.scaling.as_deref()
    }

    fn scaling_status(&self) -> Option<&ScalingStatus> {
        self.status.as_ref()?.scaling.as_deref()
    }

    fn caps(&self) -> Caps {
        let partitions = self.spec.partitions.as_ref().and_then(|partitions| u32::try_from(partitions.count).ok());
        Caps { single_active_consumer: self.spec.single_active_consumer, partitions }
    }

    fn queues(&self) -> Vec<String> {
        let name = self.queue_name();
        match &self.spec.partitions {
            None => vec![name],
            Some(Partitions { count, .. }) => {
                (0..usize::try_from(*count).unwrap_or_default()).map(|number| partition_queue(&name, number)).collect()
            }
        }
    }

    fn location(&self) -> Option<(&str, &str)> {
        let status = self.status.as_ref()?;
        // The virtual host is the namespace. It does not come from the status, which others may write (invariant I3).
        Some((status.broker.as_deref()?, self.metadata.namespace.as_deref()?))
    }
}

impl Scaled for Subscription {
    fn scaling(&self) -> Option<&Scaling> {
        self.spec.scaling.as_deref()
    }

    fn scaling_status(&self) -> Option<&ScalingStatus> {
        self.status.as_ref()?.scaling.as_deref()
    }

    fn caps(&self) -> Caps {
        Caps { single_active_consumer: self.spec.single_active_consumer, partitions: None }
    }

    fn queues(&self) -> Vec<String> {
        vec![queue_of(self)]
    }

    fn location(&self) -> Option<(&str, &str)> {
        let SubscriptionSpec { topic_ref, contract_ref, .. } = &self.spec;
        let topic = topic_ref.as_ref().and_then(|topic| topic.namespace.as_deref());
        let contract = contract_ref.as_ref().and_then(|contract| contract.namespace.as_deref());
        let virtual_host = topic.or(contract).or(self.metadata.namespace.as_deref())?;
        Some((self.status.as_ref()?.broker.as_deref()?, virtual_host))
    }
}

/// The Broker, the virtual host and the names of an object's queues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Location {
    pub broker_uid: String,
    pub virtual_host: String,
    pub queues: Vec<String>,
    /// Whether the Broker is external. The depths of its queues are not read.
    pub external: bool,
}

impl Location {
    /// Returns `None` if no Broker serves the object yet.
    pub fn of<K: Scaled>(object: &K, shared: &SharedContext) -> Option<Self> {
        let (broker, virtual_host) = object.location()?;
        let broker = shared.broker_of_status(Some(broker))?;
        Some(Self {
            broker_uid: broker.uid()?,
            virtual_host: virtual_host.to_owned(),
            queues: object.queues(),
            external: broker.spec.external.is_some(),
        })
    }
}

/// An object to scale, with everything that its scaler needs.
#[derive(Clone, Debug, PartialEq)]
pub struct ScaledObject {
    pub uid: String,
    /// `Queue` or `Subscription`.
    pub kind: &'static str,
    /// The namespace of the object and of its target.
    pub namespace: String,
    pub name: String,
    pub created: Option<Timestamp>,
    /// The object that Events refer to.
    pub reference: ObjectReference,
    pub broker_uid: String,
    /// Whether the Broker is external. The depths of its queues are not read.
    pub external: bool,
    pub virtual_host: String,
    /// The names of the object's queues at the broker.
    pub queues: Vec<String>,
    pub config: Config,
    pub target: TargetRef,
    /// An older object with the same target, as `kind/name`.
    pub conflict: Option<String>,
    /// The status when this process first read the object. Later statuses come from this process itself.
    pub last_status: LastStatus,
}

/// A status that is ignored in comparisons: a new status is no change of the object, since the status follows from the
/// object.
#[derive(Clone, Debug)]
pub struct LastStatus(pub Option<ScalingStatus>);

impl PartialEq for LastStatus {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

/// Checked settings by UID and generation. All objects are read twice a second, and parsing schedules with their time
/// zones is slow.
#[derive(Default)]
pub struct ConfigCache(HashMap<String, (i64, Config)>);

impl ConfigCache {
    fn of<K: Scaled>(&mut self, object: &K) -> Option<Config> {
        let (uid, generation) = (object.meta().uid.as_deref()?, object.meta().generation.unwrap_or_default());
        if let Some((cached, config)) = self.0.get(uid)
            && *cached == generation
        {
            return Some(config.clone());
        }
        let config = Config::new(object.scaling()?, object.caps(), &mut Vec::new())?;
        self.0.insert(uid.to_owned(), (generation, config.clone()));
        Some(config)
    }

    /// Drops the settings of all other objects.
    pub fn retain(&mut self, uids: &BTreeSet<&str>) {
        self.0.retain(|uid, _| uids.contains(uid.as_str()));
    }
}

impl ScaledObject {
    /// Returns `None` for an object that must not be scaled: without `spec.scaling`, paused, being deleted, without a
    /// Broker, or with invalid settings. The object's own status reports invalid settings.
    pub fn of<K: Scaled>(object: &K, shared: &SharedContext, configs: &mut ConfigCache) -> Option<Self> {
        let scaling = object.scaling()?;
        if object.meta().deletion_timestamp.is_some() || is_paused(object) {
            return None;
        }
        let config = configs.of(object)?;
        let Location { broker_uid, virtual_host, queues, external } = Location::of(object, shared)?;
        Some(Self {
            uid: object.uid()?,
            kind: K::KIND,
            namespace: object.namespace()?,
            name: object.name_any(),
            created: object.meta().creation_timestamp.as_ref().map(|time| time.0),
            reference: object.object_ref(&()),
            broker_uid,
            external,
            virtual_host,
            queues,
            config,
            target: scaling.target_ref.clone(),
            conflict: None,
            last_status: LastStatus(object.scaling_status().cloned()),
        })
    }

    /// Returns what the depths say of the object's queues, as far as its settings use it.
    pub fn reading(&self, depths: &Depths) -> Reading {
        self.config.relevant(depths.reading(&self.virtual_host, &self.queues))
    }

    /// Returns the target as `kind/name`, for people.
    pub fn target_text(&self) -> String {
        format!("{}/{}", self.target.kind, self.target.name)
    }
}

/// Marks conflicts: if several objects have the same target, all but the oldest get the name of the oldest.
pub fn mark_conflicts(mut objects: Vec<ScaledObject>) -> Vec<ScaledObject> {
    objects.sort_by(|a, b| (a.created, &a.uid).cmp(&(b.created, &b.uid)));
    let mut owners: BTreeMap<(String, String, String, String), String> = BTreeMap::new();
    for object in &mut objects {
        let TargetRef { api_version, kind, name } = object.target.clone();
        // Different API versions of a group name the same object.
        let group = api_version.rsplit_once('/').map_or(String::new(), |(group, _)| group.to_owned());
        let own_name = format!("{}/{}", object.kind, object.name);
        let owner = owners.entry((object.namespace.clone(), group, kind, name)).or_insert_with(|| own_name.clone());
        object.conflict = (*owner != own_name).then(|| owner.clone());
    }
    objects
}

#[cfg(test)]
pub(super) mod testing {
    use serde_json::json;

    use super::*;

    /// Returns a Queue of the namespace `shop` with this target.
    pub fn of(name: &str, second: i64, target: &serde_json::Value) -> ScaledObject {
        let scaling: Scaling = serde_json::from_value(json!({"targetRef": target, "messagesPerReplica": 5})).unwrap();
        ScaledObject {
            uid: name.to_owned(),
            kind: "Queue",
            namespace: "shop".to_owned(),
            name: name.to_owned(),
            created: Timestamp::from_second(second).ok(),
            reference: ObjectReference::default(),
            broker_uid: "b".to_owned(),
            external: false,
            virtual_host: "shop".to_owned(),
            queues: vec![name.to_owned()],
            config: Config::new(&scaling, Caps::default(), &mut Vec::new()).unwrap(),
            target: scaling.target_ref,
            conflict: None,
            last_status: LastStatus(None),
        }
    }

    /// Returns a Queue that scales a Deployment.
    pub fn object(name: &str) -> ScaledObject {
        of(name, 1, &json!({"name": "worker"}))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::testing::of;
    use super::*;

    #[test]
    fn settings_are_checked_again_when_the_generation_changes() {
        let queue = |generation: i64, most: i32| -> Queue {
            serde_json::from_value(json!({"apiVersion": "entente.dev/v1alpha1", "kind": "Queue",
                "metadata": {"name": "q", "uid": "u", "generation": generation},
                "spec": {"scaling": {"targetRef": {"name": "worker"}, "maxAge": "30s", "maxReplicas": most}}}))
            .unwrap()
        };
        let mut configs = ConfigCache::default();
        assert_eq!(configs.of(&queue(1, 5)).unwrap().max, 5);
        assert_eq!(configs.of(&queue(1, 6)).unwrap().max, 5, "the spec of a generation does not change");
        assert_eq!(configs.of(&queue(2, 6)).unwrap().max, 6);
        assert_eq!(configs.of(&queue(3, 0)), None);
        configs.retain(&BTreeSet::from(["other"]));
        assert!(configs.0.is_empty());
    }

    #[test]
    fn the_oldest_of_several_acts_on_a_target() {
        let objects = mark_conflicts(vec![
            of("late", 9, &json!({"name": "worker"})),
            of("early", 1, &json!({"name": "worker"})),
            of("other", 9, &json!({"name": "another"})),
            of("kind", 9, &json!({"name": "worker", "kind": "StatefulSet"})),
        ]);
        let conflicts: Vec<_> = objects.iter().map(|object| (object.name.as_str(), object.conflict.as_deref())).collect();
        assert_eq!(conflicts, [("early", None), ("kind", None), ("late", Some("Queue/early")), ("other", None)]);
    }
}
