//! Reads Entente's objects and brings them into one form.

use std::fmt::Debug;

use entente_core::resource::broker_key;
use entente_crds::{Broker, Client, Queue, ServiceContract, Subscription, Topic};
use kube::api::ListParams;
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;

use super::object_findings::ObservedObject;

/// Where to look for objects.
#[derive(Debug, Clone, Copy)]
pub enum Scope<'a> {
    Namespace(&'a str),
    All,
}

/// The objects that could be read, and the kinds that could not.
#[derive(Debug, Default)]
pub struct Objects {
    pub objects: Vec<ObservedObject>,
    /// Kinds that could not be read, each with the reason.
    pub unreadable: Vec<String>,
}

/// Reads all objects of the kinds that belong to services.
pub async fn read(client: &kube::Client, scope: Scope<'_>) -> Objects {
    let (queues, topics, subscriptions, clients, contracts) = tokio::join!(
        list::<Queue>(client, scope),
        list::<Topic>(client, scope),
        list::<Subscription>(client, scope),
        list::<Client>(client, scope),
        list::<ServiceContract>(client, scope),
    );
    let mut all = Objects::default();
    all.add("Queues", queues, |queue| {
        let status = queue.status.as_ref();
        ObservedObject {
            observed_generation: status.and_then(|status| status.observed_generation),
            conditions: status.map(|status| status.conditions.clone()).unwrap_or_default(),
            backlog: status.and_then(|status| status.backlog.clone()),
            is_scaled: queue.spec.scaling.is_some(),
            decision: status.and_then(|status| Some(status.scaling.as_ref()?.last_decision.clone())),
            broker: status.and_then(|status| status.broker.clone()),
            ..object("Queue", queue)
        }
    });
    all.add("Topics", topics, |topic| {
        let status = topic.status.as_ref();
        ObservedObject {
            observed_generation: status.and_then(|status| status.observed_generation),
            conditions: status.map(|status| status.conditions.clone()).unwrap_or_default(),
            broker: status.and_then(|status| status.broker.clone()),
            ..object("Topic", topic)
        }
    });
    all.add("Subscriptions", subscriptions, |subscription| {
        let status = subscription.status.as_ref();
        ObservedObject {
            observed_generation: status.and_then(|status| status.observed_generation),
            conditions: status.map(|status| status.conditions.clone()).unwrap_or_default(),
            backlog: status.and_then(|status| status.backlog.clone()),
            is_scaled: subscription.spec.scaling.is_some(),
            decision: status.and_then(|status| Some(status.scaling.as_ref()?.last_decision.clone())),
            broker: status.and_then(|status| status.broker.clone()),
            ..object("Subscription", subscription)
        }
    });
    all.add("Clients", clients, |client| {
        let status = client.status.as_ref();
        ObservedObject {
            observed_generation: status.and_then(|status| status.observed_generation),
            conditions: status.map(|status| status.conditions.clone()).unwrap_or_default(),
            broker: status.and_then(|status| status.broker.clone()),
            ..object("Client", client)
        }
    });
    all.add("ServiceContracts", contracts, |contract| {
        let status = contract.status.as_ref();
        ObservedObject {
            observed_generation: status.and_then(|status| status.observed_generation),
            conditions: status.map(|status| status.conditions.clone()).unwrap_or_default(),
            ..object("ServiceContract", contract)
        }
    });
    all
}

/// Returns the Brokers in the scope as `namespace/name`, whether they serve objects or not. Tenants often may not list them.
pub async fn broker_names(client: &kube::Client, scope: Scope<'_>) -> Vec<String> {
    list::<Broker>(client, scope).await.unwrap_or_default().iter().map(broker_key).collect()
}

/// Returns the form of a Broker that findings are about.
pub fn of_broker(broker: &Broker) -> ObservedObject {
    let status = broker.status.as_ref();
    ObservedObject {
        observed_generation: status.and_then(|status| status.observed_generation),
        conditions: status.map(|status| status.conditions.clone()).unwrap_or_default(),
        ..object("Broker", broker)
    }
}

impl Objects {
    fn add<K>(&mut self, kinds: &str, listed: Result<Vec<K>, String>, convert: impl Fn(&K) -> ObservedObject) {
        match listed {
            Ok(listed) => self.objects.extend(listed.iter().map(convert)),
            Err(why) => self.unreadable.push(format!("{kinds}: {why}")),
        }
    }
}

/// Returns an object without the parts that its status has.
fn object<K: Resource>(kind: &'static str, object: &K) -> ObservedObject {
    ObservedObject {
        kind,
        namespace: object.namespace().unwrap_or_default(),
        name: object.name_any(),
        generation: object.meta().generation,
        observed_generation: None,
        conditions: Vec::new(),
        backlog: None,
        is_scaled: false,
        decision: None,
        broker: None,
    }
}

async fn list<K>(client: &kube::Client, scope: Scope<'_>) -> Result<Vec<K>, String>
where
    K: Resource<DynamicType = (), Scope = k8s_openapi::NamespaceResourceScope> + Clone + DeserializeOwned + Debug,
{
    let api: Api<K> = match scope {
        Scope::Namespace(namespace) => Api::namespaced(client.clone(), namespace),
        Scope::All => Api::all(client.clone()),
    };
    match api.list(&ListParams::default()).await {
        Ok(list) => Ok(list.items),
        Err(kube::Error::Api(status)) => Err(status.message.clone()),
        Err(error) => Err(error.to_string()),
    }
}
