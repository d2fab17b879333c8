//! Finds the objects that the entries of a Client's `spec.access` refer to.

use std::sync::Arc;

use entente_core::client::access::{Found, Unusable};
use entente_core::client::validate::{Entry, Target};
use entente_core::contract::reference::Reference;
use entente_core::resource::{NotReady, StatusResource};
use entente_core::subscription::validate::topic_namespace;
use entente_crds::grant::Verb;
use entente_crds::subscription::ContractRef;
use entente_crds::{Broker, Client, Queue, ServiceContract, Subscription, Topic};
use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;

use super::context::ClientContext;
use crate::controller::context::SharedContext;
use crate::topology::TopologyController;

/// The object that an entry refers to.
pub enum Referenced {
    /// No object has that name.
    Nothing,
    Queue(Arc<Queue>),
    Topic(Arc<Topic>),
    /// A Subscription to a Topic, and the Topic if it exists.
    Subscription(Arc<Subscription>, Option<Arc<Topic>>),
    /// A Subscription to a version of a contract, and the contract if it exists.
    Subscribed(Arc<Subscription>, Option<Arc<ServiceContract>>),
    /// A contract, and whether the Client may already send under the version.
    Contract(Arc<ServiceContract>, bool),
}

impl Referenced {
    /// Borrows the object, in the form that `entente_core` decides on.
    pub fn found(&self) -> Found<'_> {
        match self {
            Self::Nothing => Found::Nothing,
            Self::Queue(queue) => Found::Queue(queue),
            Self::Topic(topic) => Found::Topic(topic),
            Self::Subscription(subscription, topic) => Found::Subscription(subscription, topic.as_deref()),
            Self::Subscribed(subscription, contract) => Found::Subscribed(subscription, contract.as_deref()),
            Self::Contract(contract, held) => Found::Contract(contract, *held),
        }
    }

    /// Returns whether the object is a Queue or Subscription of this namespace that has no status yet. Whether an object of
    /// another namespace exists must not show (invariant I3).
    pub fn is_new_in(&self, namespace: &str) -> bool {
        match self {
            Self::Queue(queue) => queue.metadata.namespace.as_deref() == Some(namespace) && !queue.has_conditions(),
            Self::Subscription(subscription, _) | Self::Subscribed(subscription, _) => !subscription.has_conditions(),
            Self::Nothing | Self::Topic(_) | Self::Contract(..) => false,
        }
    }

    /// Returns whether the object is on this Broker.
    pub fn is_on(&self, broker: &Broker, shared: &SharedContext) -> bool {
        let location = match self {
            Self::Nothing | Self::Subscription(_, None) | Self::Subscribed(_, None) => return false,
            Self::Queue(queue) => queue.locate(shared),
            Self::Topic(topic) | Self::Subscription(_, Some(topic)) => topic.locate(shared),
            Self::Contract(contract, _) | Self::Subscribed(_, Some(contract)) => contract.locate(shared),
        };
        location.is_ok_and(|location| location.broker.uid() == broker.uid())
    }

    /// Makes sure that a Queue has its name at the Broker. Otherwise the Client would get the queue of another Queue.
    pub fn ensure_queue_name(&self, broker: &Broker, shared: &SharedContext) -> Result<(), Unusable> {
        let Self::Queue(queue) = self else { return Ok(()) };
        shared.queue_names.claim(queue, broker).map_err(|NotReady { reason, message }| Unusable { reason, message })
    }
}

impl ClientContext {
    /// Returns the object that an entry of a Client refers to.
    pub fn resolve(&self, client: &Client, entry: &Entry) -> Referenced {
        let own = &client.namespace().unwrap_or_default();
        match &entry.target {
            Target::Queue { namespace, name } => {
                self.queues.get(&ObjectRef::new(name).within(namespace)).map_or(Referenced::Nothing, Referenced::Queue)
            }
            Target::Topic { namespace, name } => {
                self.topics.get(&ObjectRef::new(name).within(namespace)).map_or(Referenced::Nothing, Referenced::Topic)
            }
            Target::Subscription { name } => {
                let subscription = self.subscriptions.get(&ObjectRef::new(name).within(own));
                subscription.map_or(Referenced::Nothing, |subscription| self.resolve_subscription(subscription))
            }
            Target::Contract(reference) => {
                let held = client.status.as_ref().is_some_and(|status| status.contracts.contains(&reference.key()));
                let contract = self.shared.contracts.get(&ObjectRef::new(&reference.contract).within(&reference.namespace));
                contract.map_or(Referenced::Nothing, |contract| Referenced::Contract(contract, held))
            }
        }
    }

    /// Adds the Topic or contract that a Subscription is to.
    fn resolve_subscription(&self, subscription: Arc<Subscription>) -> Referenced {
        let namespace = topic_namespace(&subscription);
        if let Some(reference) = &subscription.spec.contract_ref {
            let contract = self.shared.contracts.get(&ObjectRef::new(&reference.name).within(&namespace));
            return Referenced::Subscribed(subscription, contract);
        }
        let name = subscription.spec.topic_ref.as_ref().map(|topic| topic.name.as_str()).unwrap_or_default();
        let topic = self.topics.get(&ObjectRef::new(name).within(&namespace));
        Referenced::Subscription(subscription, topic)
    }

    /// Returns the contract versions that a Client depends on, and whether it sends or receives under each.
    pub fn contracts_of(&self, client: &Client) -> Vec<(Reference, Verb)> {
        let own = client.namespace().unwrap_or_default();
        let version = |reference: &ContractRef| Reference::of(reference, &own);
        let used = client.spec.access.iter().filter_map(|access| {
            if let Some(reference) = &access.contract_ref {
                return Some((version(reference), Verb::Send));
            }
            let name = &access.subscription_ref.as_ref()?.name;
            let subscription = self.subscriptions.get(&ObjectRef::new(name).within(&own))?;
            subscription.spec.contract_ref.as_ref().map(|reference| (version(reference), Verb::Receive))
        });
        used.collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn queue(namespace: &str, status: &Value) -> Referenced {
        let queue = json!({"metadata": {"name": "q", "namespace": namespace}, "spec": {}, "status": status});
        Referenced::Queue(Arc::new(serde_json::from_value(queue).unwrap()))
    }

    #[test]
    fn i3_only_an_own_queue_without_a_status_is_waited_for() {
        let not_ready = json!({"conditions": [
            {"type": "Ready", "status": "False", "reason": "Invalid", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"},
        ]});
        assert!(queue("shop", &json!({})).is_new_in("shop"));
        assert!(!queue("shop", &not_ready).is_new_in("shop"));
        assert!(!queue("other", &json!({})).is_new_in("shop"));
    }
}
