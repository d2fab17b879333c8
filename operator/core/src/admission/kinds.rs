//! Applies the validation rules of each kind, selected by the resource name in the admission request.

use entente_crds::condition::reasons;
use entente_crds::queue::QueueType;
use entente_crds::{Broker, Client, Queue, Subscription, Topic};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::admission_result::AdmissionResult;
use crate::{broker, client, queue, subscription, topic};

/// Returns the resources that [`validate_object`] can validate.
pub fn plurals() -> [&'static str; 5] {
    ["brokers", "clients", "queues", "subscriptions", "topics"]
}

/// Validates an object by itself, by the same rules as its controller. Accepts an unknown resource, and an object
/// that this version cannot parse. The API server has already checked the object against the installed schema, which
/// may be newer.
pub fn validate_object(resource: &str, object: &Value) -> AdmissionResult {
    match resource {
        "queues" => validated(object, |queue: &Queue| {
            let mut result = result_of(queue::validate::validate(queue).map_err(|error| (error.reason, error.message)));
            if queue.spec.type_ == QueueType::Classic && queue.spec.consumer_timeout.is_some() {
                result.warn("consumerTimeout has no effect: RabbitMQ 4.3 does not apply it to queues of type Classic");
            }
            result
        }),
        "topics" => validated(object, |topic: &Topic| {
            result_of(topic::validate::validate(topic).map_err(|error| (error.reason, error.message)))
        }),
        "subscriptions" => validated(object, |subscription: &Subscription| {
            result_of(subscription::validate::validate(subscription).map_err(|error| (error.reason, error.message)))
        }),
        "clients" => validated(object, |client: &Client| {
            result_of(client::validate::validate(client).map_err(|error| (reasons::INVALID, error.to_string())))
        }),
        "brokers" => validated(object, |broker: &Broker| {
            result_of(broker::validate::validate(broker).map_err(|error| (error.reason, error.message)))
        }),
        _ => AdmissionResult::default(),
    }
}

fn validated<K: DeserializeOwned>(object: &Value, rules: impl FnOnce(&K) -> AdmissionResult) -> AdmissionResult {
    K::deserialize(object).map_or_else(|_| AdmissionResult::default(), |object| rules(&object))
}

fn result_of<T>(validated: Result<T, (&'static str, String)>) -> AdmissionResult {
    let mut result = AdmissionResult::default();
    match validated {
        Ok(_) => {}
        Err((reasons::NOT_SUPPORTED, message)) => result.warn(message),
        Err((_, message)) => result.refuse(message),
    }
    result
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn object(kind: &str, name: &str, spec: &Value) -> Value {
        json!({"apiVersion": "entente.dev/v1alpha1", "kind": kind, "metadata": {"name": name, "namespace": "shop"}, "spec": spec})
    }

    fn message(resource: &str, kind: &str, spec: &Value) -> String {
        validate_object(resource, &object(kind, "it", spec)).message().unwrap_or_default()
    }

    #[test]
    fn a_wrong_filter_is_shown_with_a_caret_and_a_hint() {
        let spec = json!({"topicRef": {"name": "orders"}, "filter": {"sql": "country = 'NL' AND\namount => 100"}});
        let message = message("subscriptions", "Subscription", &spec);
        let lines: Vec<&str> = message.lines().collect();
        assert!(lines[0].starts_with("filter.sql: line 2, column "), "{message}");
        assert_eq!(lines[1], "  amount => 100");
        assert_eq!(lines[2].trim_start(), "^");
        assert!(lines[3].starts_with("hint: "), "{message}");
    }

    #[test]
    fn a_setting_that_the_broker_leaves_out_is_admitted_with_a_warning() {
        let warnings = |spec: Value| validate_object("queues", &object("Queue", "q", &spec)).warnings().to_vec();
        assert!(warnings(json!({"type": "Classic", "consumerTimeout": "1h"}))[0].starts_with("consumerTimeout has no effect"));
        assert!(warnings(json!({"consumerTimeout": "1h"})).is_empty());
    }

    #[test]
    fn every_kind_is_checked_by_its_controllers_rules() {
        for (resource, kind, spec, word) in [
            ("queues", "Queue", json!({"messageTTL": "soon"}), "messageTTL"),
            (
                "queues",
                "Queue",
                json!({"scaling": {"targetRef": {"name": "w"}, "maxAge": "1m",
                    "schedules": [{"name": "a", "cron": "0 8 * * *", "timeZone": "Mars/Base", "duration": "1h", "minReplicas": 2}]}}),
                "timeZone \"Mars/Base\" is not known",
            ),
            ("topics", "Topic", json!({"taps": [{"name": "a", "queueRef": {"name": "q"}, "filter": "a ="}]}), "filter"),
            ("clients", "Client", json!({"rotation": {"every": "30s", "overlap": "1s"}}), "at least 1m"),
            ("brokers", "Broker", json!({"replicas": 2}), "1, 3 or 5"),
        ] {
            let message = message(resource, kind, &spec);
            assert!(message.contains(word), "{resource}: {message}");
        }
        for resource in plurals() {
            let spec = if resource == "subscriptions" { json!({"topicRef": {"name": "t"}}) } else { json!({}) };
            assert_eq!(validate_object(resource, &object("Any", "it", &spec)), AdmissionResult::default(), "{resource}");
        }
    }

    /// Another version of the operator may serve the field, and a release that is rolled back must still be able to
    /// apply its objects.
    #[test]
    fn what_is_not_served_yet_is_a_warning() {
        let result = result_of::<()>(Err((reasons::NOT_SUPPORTED, "a field is not served yet".to_owned())));
        assert!(result.is_admitted());
        assert!(result.warnings()[0].contains("not served"), "{result:?}");
    }

    #[test]
    fn what_is_not_known_passes() {
        assert_eq!(validate_object("pods", &json!({})), AdmissionResult::default());
        assert_eq!(validate_object("queues", &json!({"spec": 5})), AdmissionResult::default());
        assert_eq!(validate_object("queues", &Value::Null), AdmissionResult::default());
    }
}
