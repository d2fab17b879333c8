//! Finds the Clients that use a changed object.

use entente_core::subscription::validate::is_for_topic;
use entente_crds::client::{Access, ObjectRef as Reference};
use entente_crds::{Client, Queue, Subscription, Topic};
use kube::ResourceExt;
use kube::runtime::reflector::{ObjectRef, Store};

pub fn uses_queue(client: &Client, queue: &ObjectRef<Queue>) -> bool {
    let refers = |reference: &Reference| refers_to(client, reference, queue.namespace.as_ref(), &queue.name);
    client.spec.access.iter().any(|access| access.queue_ref.as_ref().is_some_and(refers))
}

/// Returns whether a Client uses a Topic, or a Subscription to the Topic. Both depend on the Topic's grants.
pub fn uses_topic(client: &Client, topic: &ObjectRef<Topic>, subscriptions: &Store<Subscription>) -> bool {
    let refers = |reference: &Reference| refers_to(client, reference, topic.namespace.as_ref(), &topic.name);
    let is_subscription_to_topic = |name: &str| {
        let subscription = subscriptions.get(&ObjectRef::new(name).within(&client.namespace().unwrap_or_default()));
        let namespace = topic.namespace.as_deref().unwrap_or_default();
        subscription.is_some_and(|subscription| is_for_topic(&subscription, namespace, &topic.name))
    };
    client.spec.access.iter().any(|Access { topic_ref, subscription_ref, .. }| {
        topic_ref.as_ref().is_some_and(refers)
            || subscription_ref.as_ref().is_some_and(|reference| is_subscription_to_topic(&reference.name))
    })
}

pub fn uses_subscription(client: &Client, subscription: &ObjectRef<Subscription>) -> bool {
    let mut references = client.spec.access.iter().filter_map(|access| access.subscription_ref.as_ref());
    client.namespace() == subscription.namespace && references.any(|reference| reference.name == subscription.name)
}

fn refers_to(client: &Client, reference: &Reference, namespace: Option<&String>, name: &str) -> bool {
    reference.name == name && reference.namespace.as_ref().or(client.metadata.namespace.as_ref()) == namespace
}

#[cfg(test)]
mod tests {
    use kube::runtime::reflector;
    use kube::runtime::watcher::Event;
    use serde_json::json;

    use super::*;

    #[test]
    fn clients_that_use_an_object_are_found() {
        let mut client = Client::new(
            "web",
            serde_json::from_value(json!({"access": [
                {"name": "a", "queueRef": {"name": "q"}, "verbs": ["Send"]},
                {"name": "b", "topicRef": {"name": "t", "namespace": "other"}, "verbs": ["Send"]},
                {"name": "c", "subscriptionRef": {"name": "s"}, "verbs": ["Receive"]},
            ]}))
            .unwrap(),
        );
        client.metadata.namespace = Some("shop".into());
        let mut subscription =
            Subscription::new("s", serde_json::from_value(json!({"topicRef": {"name": "u", "namespace": "other"}})).unwrap());
        subscription.metadata.namespace = Some("shop".into());
        let (subscriptions, mut writer) = reflector::store();
        writer.apply_watcher_event(&Event::Apply(subscription));
        for (kind, namespace, name, expected) in [
            ("Queue", "shop", "q", true),
            ("Queue", "other", "q", false),
            ("Topic", "other", "t", true),
            ("Topic", "shop", "t", false),
            ("Subscription", "shop", "s", true),
            ("Subscription", "other", "s", false),
            ("Topic", "shop", "q", false),
            // The Topic of a Subscription that the Client uses.
            ("Topic", "other", "u", true),
            ("Topic", "shop", "u", false),
        ] {
            let uses = match kind {
                "Queue" => uses_queue(&client, &ObjectRef::new(name).within(namespace)),
                "Topic" => uses_topic(&client, &ObjectRef::new(name).within(namespace), &subscriptions),
                _ => uses_subscription(&client, &ObjectRef::new(name).within(namespace)),
            };
            assert_eq!(uses, expected, "{kind} {namespace}/{name}");
        }
    }
}
