//! The metadata of every object of a Broker: labels and the owner reference.

use std::collections::BTreeMap;

use entente_crds::Broker;
use entente_crds::meta::{BROKER_LABEL, MANAGER};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta, OwnerReference};
use kube::Resource;

use super::names::Identity;

/// Value of `app.kubernetes.io/name`.
pub const APPLICATION: &str = "entente-broker";
/// Label with the application that an object is part of.
pub const NAME_LABEL: &str = "app.kubernetes.io/name";
/// Label with the tool that manages an object.
pub const MANAGED_BY_LABEL: &str = "app.kubernetes.io/managed-by";

/// Returns the metadata of an object that belongs to a Broker and is deleted with the Broker.
pub fn owned(broker: Identity<'_>, name: String) -> ObjectMeta {
    ObjectMeta {
        name: Some(name),
        namespace: Some(broker.namespace.to_owned()),
        labels: Some(labels(broker.name)),
        owner_references: Some(vec![owner(broker)]),
        ..ObjectMeta::default()
    }
}

/// Adds labels and annotations of the user. Entente's own keep their values.
pub fn add(metadata: &mut ObjectMeta, labels: &BTreeMap<String, String>, annotations: &BTreeMap<String, String>) {
    for (own, declared) in [(&mut metadata.labels, labels), (&mut metadata.annotations, annotations)] {
        for (key, value) in declared {
            own.get_or_insert_default().entry(key.clone()).or_insert_with(|| value.clone());
        }
    }
}

/// Returns whether Entente sets a label or annotation itself.
pub fn is_reserved(key: &str) -> bool {
    key.starts_with("entente.dev/") || labels("").contains_key(key)
}

/// Returns the owner reference that names the Broker as the controller.
pub fn owner(broker: Identity<'_>) -> OwnerReference {
    OwnerReference {
        api_version: Broker::api_version(&()).into_owned(),
        kind: Broker::kind(&()).into_owned(),
        name: broker.name.to_owned(),
        uid: broker.uid.to_owned(),
        controller: Some(true),
        block_owner_deletion: Some(true),
    }
}

/// Returns the labels of every object of a Broker.
pub fn labels(broker: &str) -> BTreeMap<String, String> {
    let mut labels = selector(broker);
    labels.insert("app.kubernetes.io/instance".to_owned(), broker.to_owned());
    labels.insert(MANAGED_BY_LABEL.to_owned(), MANAGER.to_owned());
    labels
}

/// Returns the labels that select the pods of a Broker. They are few, because the selector of a `StatefulSet` cannot
/// be changed later.
pub fn selector(broker: &str) -> BTreeMap<String, String> {
    BTreeMap::from([(NAME_LABEL.to_owned(), APPLICATION.to_owned()), (BROKER_LABEL.to_owned(), broker.to_owned())])
}

/// Returns [`selector`] as a `LabelSelector`.
pub fn label_selector(broker: &str) -> LabelSelector {
    LabelSelector { match_labels: Some(selector(broker)), match_expressions: None }
}

/// Returns [`selector`] as text for a list request.
pub fn selector_text(broker: &str) -> String {
    let pairs: Vec<String> = selector(broker).into_iter().map(|(key, value)| format!("{key}={value}")).collect();
    pairs.join(",")
}

/// Returns whether an object belongs to this Broker. Compares the uid, because a new Broker can have the name of a
/// deleted one (invariant I2).
pub fn is_owned(metadata: &ObjectMeta, broker: Identity<'_>) -> bool {
    metadata.owner_references.iter().flatten().any(|reference| reference.uid == broker.uid && reference.controller == Some(true))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAIN: Identity<'static> = Identity { name: "main", namespace: "messaging", uid: "1" };

    #[test]
    fn ownership_is_by_uid() {
        let metadata = owned(MAIN, "main-broker".into());
        assert!(is_owned(&metadata, MAIN));
        assert!(!is_owned(&metadata, Identity { uid: "2", ..MAIN }), "a Broker that was deleted and made again");
        assert!(!is_owned(&ObjectMeta::default(), MAIN));
    }

    #[test]
    fn an_owner_that_is_not_the_controller_does_not_own() {
        let mut metadata = owned(MAIN, "main-broker".into());
        for reference in metadata.owner_references.iter_mut().flatten() {
            reference.controller = None;
        }
        assert!(!is_owned(&metadata, MAIN));
    }

    #[test]
    fn pods_are_selected_by_labels_they_have() {
        let all = labels("main");
        assert!(selector("main").iter().all(|(key, value)| all.get(key) == Some(value)));
        assert_eq!(selector_text("main"), "app.kubernetes.io/name=entente-broker,entente.dev/broker=main");
    }
}
