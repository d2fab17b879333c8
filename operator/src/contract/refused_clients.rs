//! Counts the Clients that the broker refused a version of a contract, for the status.

use std::collections::BTreeSet;

use entente_core::contract::reference::Reference;
use entente_core::contract::refused_clients;
use entente_core::contract::refused_clients::{Dependents, RefusalEvent, RefusedAttempt};
use entente_core::topology::names::subscription_queue;
use entente_crds::service_contract::VersionStatus;
use entente_crds::{Client, ServiceContract, Subscription};
use kube::ResourceExt;
use kube::runtime::reflector::{ObjectRef, Store};

use super::ContractContext;

/// Adds the refusals since the last reconcile to the status of the versions.
///
/// Returns the refusals to publish as Events, and the refusals that were counted. If the status cannot be written, the counted
/// ones must be [`put_back`].
pub fn count(
    contract: &ServiceContract,
    ctx: &ContractContext,
    versions: &mut [VersionStatus],
) -> (Vec<RefusalEvent>, Vec<RefusedAttempt>) {
    let refusals = ctx.topology.connections.contract_refusals.take(contract);
    if refusals.is_empty() {
        return (Vec::new(), refusals);
    }
    let dependents = dependents(contract, &ctx.clients, &ctx.subscriptions);
    (refused_clients::record_attempts(&contract.name_any(), versions, &refusals, &dependents), refusals)
}

/// Puts back refusals that were counted but not stored.
pub fn put_back(contract: &ServiceContract, ctx: &ContractContext, counted: &[RefusedAttempt]) {
    for refusal in counted {
        ctx.topology.connections.contract_refusals.add(contract, refusal);
    }
}

/// Returns the versions of a contract that Clients and the queues of Subscriptions use.
fn dependents(contract: &ServiceContract, clients: &Store<Client>, subscriptions: &Store<Subscription>) -> Dependents {
    let (namespace, name) = (contract.namespace().unwrap_or_default(), contract.name_any());
    let version_of = |subscription: &Subscription| {
        let own = subscription.namespace().unwrap_or_default();
        let reference = Reference::of(subscription.spec.contract_ref.as_ref()?, &own);
        reference.refers_to(&namespace, &name).then_some(reference.version)
    };
    let mut dependents = Dependents::default();
    for subscription in subscriptions.state() {
        if let Some(version) = version_of(&subscription) {
            let queue = subscription_queue(&subscription.namespace().unwrap_or_default(), &subscription.name_any());
            dependents.queues.insert(queue, version);
        }
    }
    for client in clients.state() {
        let own = client.namespace().unwrap_or_default();
        let references = client.spec.access.iter().filter_map(|access| access.contract_ref.as_ref());
        let sent =
            references.map(|reference| Reference::of(reference, &own)).filter(|reference| reference.refers_to(&namespace, &name));
        let received = client.spec.access.iter().filter_map(|access| {
            let subscription = ObjectRef::new(&access.subscription_ref.as_ref()?.name).within(&own);
            version_of(subscriptions.get(&subscription)?.as_ref())
        });
        let versions: BTreeSet<String> = sent.map(|reference| reference.version).chain(received).collect();
        if !versions.is_empty() {
            dependents.clients.insert(format!("{own}/{}", client.name_any()), versions);
        }
    }
    dependents
}

#[cfg(test)]
mod tests {
    use kube::runtime::reflector;
    use kube::runtime::watcher::Event;
    use serde_json::{Value, json};

    use super::*;

    fn store<K>(objects: Vec<K>) -> Store<K>
    where
        K: kube::Resource<DynamicType = ()> + Clone + 'static,
    {
        let (reader, mut writer) = reflector::store();
        for object in objects {
            writer.apply_watcher_event(&Event::Apply(object));
        }
        reader
    }

    fn client(name: &str, access: &Value) -> Client {
        let mut client = Client::new(name, serde_json::from_value(json!({"access": access})).unwrap());
        client.metadata.namespace = Some("billing".into());
        client
    }

    #[test]
    fn dependents_are_found_by_the_versions_that_they_refer_to() {
        let mut contract: ServiceContract = serde_json::from_value(json!({
            "apiVersion": "entente.dev/v1alpha1", "kind": "ServiceContract", "metadata": {"name": "orders", "namespace": "shop"},
            "spec": {"owner": "o", "operations": [], "versions": []},
        }))
        .unwrap();
        let reference = |version: &str| json!({"name": "orders", "namespace": "shop", "version": version, "operation": "placed"});
        let mut mail = Subscription::new("mail", serde_json::from_value(json!({"contractRef": reference("v1")})).unwrap());
        mail.metadata.namespace = Some("billing".into());
        let clients = store(vec![
            client("web", &json!([{"name": "a", "contractRef": reference("v2"), "verbs": ["Send"]}])),
            client("mailer", &json!([{"name": "a", "subscriptionRef": {"name": "mail"}, "verbs": ["Receive"]}])),
            client("other", &json!([{"name": "a", "queueRef": {"name": "q"}, "verbs": ["Send"]}])),
        ]);
        let subscriptions = store(vec![mail]);
        let versions = |version: &str| BTreeSet::from([version.to_owned()]);
        let expected = Dependents {
            queues: [("subscription.billing.mail".to_owned(), "v1".to_owned())].into(),
            clients: [("billing/web".to_owned(), versions("v2")), ("billing/mailer".to_owned(), versions("v1"))].into(),
        };
        assert_eq!(dependents(&contract, &clients, &subscriptions), expected);
        contract.metadata.namespace = Some("elsewhere".into());
        assert_eq!(dependents(&contract, &clients, &subscriptions), Dependents::default());
    }
}
