//! Finds the location of an object's broker objects: the Broker and the virtual host.

use std::sync::Arc;

use entente_core::broker_selection::{Requester, Unresolved};
use entente_core::contract::reference::{Reference, check_usable};
use entente_core::grants::admits;
use entente_core::resource::{NotReady, TopologyResource};
use entente_core::subscription::status::topic_not_usable;
use entente_core::subscription::validate::topic_namespace;
use entente_core::subscription::{self, queue_of};
use entente_core::topology::desired::{Claim, Desired, Scope};
use entente_crds::condition::reasons;
use entente_crds::grant::Verb;
use entente_crds::queue::BrokerRef;
use entente_crds::{Broker, Queue, ServiceContract, Subscription, Topic};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;

use crate::controller::context::SharedContext;
use crate::controller::contract_notices;

/// The Broker and the virtual host of broker objects.
#[derive(Clone, Debug)]
pub struct Location {
    pub broker: Arc<Broker>,
    pub virtual_host: String,
}

/// A kind that the pipeline of this folder reconciles.
pub trait TopologyController: TopologyResource {
    /// Returns where the broker objects of this object must be.
    fn locate(&self, shared: &SharedContext) -> Result<Location, Unresolved>;

    /// Returns the validated settings.
    fn settings(&self, shared: &SharedContext) -> Result<Self::Settings, NotReady> {
        self.resolved(shared).validate()
    }

    /// Returns a copy whose references to Queues are replaced by the names of their queues at the broker.
    #[must_use]
    fn resolved(&self, shared: &SharedContext) -> Self {
        let mut object = self.clone();
        let namespace = self.namespace().unwrap_or_default();
        for reference in object.queue_refs_mut() {
            reference.name = shared.queue_names.name_of(&namespace, &reference.name);
        }
        object
    }

    /// Gives the object its name at the Broker. Fails if another object has the name, whose broker objects must not be touched.
    fn claim_name(&self, _shared: &SharedContext, _broker: &Broker) -> Result<(), NotReady> {
        Ok(())
    }

    /// Frees the name of an object that has nothing at the broker any more.
    fn release_name(&self, _shared: &SharedContext) {}

    /// Returns where the broker objects are when this object is deleted. Objects that it referred to may be deleted already.
    fn last_location(&self, shared: &SharedContext) -> Result<Location, Unresolved> {
        self.locate(shared)
    }

    /// Returns the settings of a Subscription. Its retained messages may have to be replayed before anything else is done.
    fn replay_settings(_settings: &Self::Settings) -> Option<&subscription::validate::Settings> {
        None
    }

    /// Returns the number of replayed messages from the status.
    fn replayed(&self) -> u64 {
        0
    }

    /// Sets the number of replayed messages in a status.
    fn set_replayed(_status: &mut Self::Status, _replayed: u64) {}

    /// Returns the reduced desired state for an object that stays, but may no longer use its location ([`Self::locate`] failed).
    fn desired_without_access(&self, _why: &Unresolved) -> Option<Desired> {
        None
    }

    /// Returns the reduced desired state for an object whose namespace is being deleted. Only for broker objects in the virtual
    /// host of another namespace, which would otherwise be affected.
    fn desired_without_namespace(&self) -> Option<Desired> {
        None
    }

    /// Adds conditions about other objects to the status.
    fn add_conditions(&self, _shared: &SharedContext, _status: &mut Self::Status, _now: Timestamp) {}
}

/// Returns the virtual host of the object's own namespace, on the Broker that the object names or on the default Broker.
fn own_location<K: TopologyResource>(
    object: &K,
    reference: Option<&BrokerRef>,
    shared: &SharedContext,
) -> Result<Location, Unresolved> {
    let virtual_host = object.namespace().unwrap_or_default();
    let broker = shared.broker(reference, status_broker(object), &virtual_host)?;
    Ok(Location { broker, virtual_host })
}

fn status_broker<K: TopologyResource>(object: &K) -> Option<&str> {
    object.last_status().and_then(K::broker_of)
}

impl TopologyController for Queue {
    fn claim_name(&self, shared: &SharedContext, broker: &Broker) -> Result<(), NotReady> {
        shared.queue_names.claim(self, broker)
    }

    fn release_name(&self, shared: &SharedContext) {
        shared.queue_names.release(self);
    }

    fn locate(&self, shared: &SharedContext) -> Result<Location, Unresolved> {
        own_location(self, self.spec.broker_ref.as_ref(), shared)
    }
}

impl TopologyController for Topic {
    fn locate(&self, shared: &SharedContext) -> Result<Location, Unresolved> {
        own_location(self, self.spec.broker_ref.as_ref(), shared)
    }
}

impl TopologyController for ServiceContract {
    fn locate(&self, shared: &SharedContext) -> Result<Location, Unresolved> {
        own_location(self, self.spec.broker_ref.as_ref(), shared)
    }
}

/// Returns the location of a Subscription to a contract version, which is the location of the contract.
fn locate_contract(subscription: &Subscription, reference: &Reference, shared: &SharedContext) -> Result<Location, Unresolved> {
    let own = subscription.namespace().unwrap_or_default();
    let contract = shared.contracts.get(&ObjectRef::new(&reference.contract).within(&reference.namespace));
    let labels = shared.labels(&own);
    let asker = Requester { namespace: &own, labels: labels.as_ref() };
    let current = subscription.status.as_ref().and_then(|status| status.contract.as_ref());
    let is_subscribed = current.is_some_and(|current| *current == reference.key());
    check_usable(reference, contract.as_deref(), asker, Verb::Receive, is_subscribed)
        .map_err(|NotReady { reason, message }| Unresolved { reason, message })?;
    let Some(contract) = contract else {
        return Err(Unresolved { reason: reasons::CONTRACT_NOT_USABLE, message: reference.key() });
    };
    contract.locate(shared)
}

impl TopologyController for Subscription {
    /// Returns the location of the Topic or contract, as bindings cannot cross virtual hosts.
    fn locate(&self, shared: &SharedContext) -> Result<Location, Unresolved> {
        let (own, namespace) = (self.namespace().unwrap_or_default(), topic_namespace(self));
        if let Some(reference) = &self.spec.contract_ref {
            return locate_contract(self, &Reference::of(reference, &own), shared);
        }
        let name = self.spec.topic_ref.as_ref().map(|topic| topic.name.as_str()).unwrap_or_default();
        let topic = shared.topics.get(&ObjectRef::new(name).within(&namespace));
        let labels = shared.labels(&own);
        let asker = Requester { namespace: &own, labels: labels.as_ref() };
        let topic = topic.filter(|topic| admits(&topic.spec.grants, &namespace, asker, Verb::Receive));
        let Some(topic) = topic else {
            return Err(topic_not_usable(&namespace, name));
        };
        topic.locate(shared)
    }

    /// Falls back to the Broker in the status, as the Topic or its grant may be deleted already.
    ///
    /// A forged status cannot reach queues of other objects: the queue's name is derived from the Subscription's namespace
    /// and name.
    fn last_location(&self, shared: &SharedContext) -> Result<Location, Unresolved> {
        self.locate(shared).or_else(|error| {
            let broker = shared.broker_of_status(status_broker(self)).ok_or(error)?;
            Ok(Location { broker, virtual_host: topic_namespace(self) })
        })
    }

    fn replay_settings(settings: &Self::Settings) -> Option<&subscription::validate::Settings> {
        Some(settings)
    }

    fn replayed(&self) -> u64 {
        let replayed = self.status.as_ref().and_then(|status| status.replayed);
        replayed.and_then(|replayed| u64::try_from(replayed).ok()).unwrap_or_default()
    }

    fn set_replayed(status: &mut Self::Status, replayed: u64) {
        status.replayed = Some(i64::try_from(replayed).unwrap_or(i64::MAX));
    }

    /// Removes the bindings, so that no further messages arrive without a grant. Messages that arrived before stay.
    fn desired_without_access(&self, why: &Unresolved) -> Option<Desired> {
        let access_lost = [reasons::TOPIC_NOT_USABLE, reasons::CONTRACT_NOT_USABLE, reasons::VERSION_RETIRED];
        access_lost.contains(&why.reason).then(|| without_bindings(self))
    }

    fn add_conditions(&self, shared: &SharedContext, status: &mut Self::Status, now: Timestamp) {
        let own = self.namespace().unwrap_or_default();
        let reference = self.spec.contract_ref.as_ref().map(|reference| (Reference::of(reference, &own), Verb::Receive));
        contract_notices::set_conditions(shared, &own, reference, &mut status.conditions, self.metadata.generation, now);
    }

    /// Removes the bindings. A queue without consumers must not continue to fill, nor block the deletion of its Topic.
    fn desired_without_namespace(&self) -> Option<Desired> {
        (topic_namespace(self) != self.namespace().unwrap_or_default()).then(|| without_bindings(self))
    }
}

fn without_bindings(subscription: &Subscription) -> Desired {
    let no_bindings = Claim { scope: Scope::Destination { destination: queue_of(subscription) }, bindings: Vec::new() };
    Desired { claims: vec![no_bindings], ..Desired::default() }
}
