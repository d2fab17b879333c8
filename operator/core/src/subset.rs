//! Checks whether a stored object contains everything that is desired.
//!
//! The API server fills in defaults and other writers add fields, so a stored object never equals the applied one.
//! Entente compares only the desired fields, so that an unchanged object causes no write (invariant I6). This
//! comparison does not find fields that are no longer desired. The operator finds those by the [`digest`] of the
//! desired object, which it stores in an annotation.

use std::fmt::Write;

use serde_json::{Map, Value};
use sha2::{Digest, Sha256};

use crate::k8s_quantity;

/// Fields that contain quantities.
const QUANTITY_FIELDS: [&str; 3] = ["requests", "limits", "sizeLimit"];

/// Fields that identify an element in a list of objects, like the merge keys of the API. The first entry applies
/// whose first field is in every element.
const LIST_KEYS: [&[&str]; 7] = [
    &["uid"],
    &["mountPath"],
    &["containerPort", "protocol"],
    &["port", "protocol"],
    &["topologyKey", "whenUnsatisfiable"],
    &["key", "operator", "effect"],
    &["name"],
];

/// Returns the path of the first field where `live` differs from `desired`. Returns `None` if `live` contains
/// everything.
pub fn difference(desired: &Value, live: &Value) -> Option<String> {
    let mut path = Vec::new();
    compare(desired, live, false, &mut path).then(|| path.join("."))
}

/// Returns whether `live` contains everything in `desired`.
pub fn is_subset(desired: &Value, live: &Value) -> bool {
    difference(desired, live).is_none()
}

/// Returns a short hash of a value. Object fields are sorted, so equal values have equal hashes.
pub fn digest(value: &Value) -> String {
    short_hex(&Sha256::digest(value.to_string().as_bytes()))
}

/// Returns the first 16 bytes of a hash as hexadecimal text.
pub(crate) fn short_hex(hash: &[u8]) -> String {
    hash.iter().take(16).fold(String::new(), |mut text, byte| {
        // Writing to a String cannot fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

/// Returns true if the values differ. `path` then holds the path of the difference.
fn compare(desired: &Value, live: &Value, quantities: bool, path: &mut Vec<String>) -> bool {
    match (desired, live) {
        _ if is_empty(desired) && is_empty(live) => false,
        (Value::Object(desired), Value::Object(live)) => compare_maps(desired, live, quantities, path),
        (Value::Array(desired), Value::Array(live)) => compare_lists(desired, live, quantities, path),
        (Value::String(desired), Value::String(live)) if quantities => {
            desired != live
                && (k8s_quantity::nanos(desired).is_none() || k8s_quantity::nanos(desired) != k8s_quantity::nanos(live))
        }
        _ => desired != live,
    }
}

fn compare_maps(desired: &Map<String, Value>, live: &Map<String, Value>, quantities: bool, path: &mut Vec<String>) -> bool {
    for (key, desired_value) in desired {
        path.push(key.clone());
        let quantities = quantities || QUANTITY_FIELDS.contains(&key.as_str());
        if compare(desired_value, live.get(key).unwrap_or(&Value::Null), quantities, path) {
            return true;
        }
        path.pop();
    }
    false
}

fn compare_lists(desired: &[Value], live: &[Value], quantities: bool, path: &mut Vec<String>) -> bool {
    let keys = LIST_KEYS.iter().find(|keys| {
        let has_key = |element: &Value| keys.first().is_some_and(|key| element.get(key).is_some());
        !desired.is_empty() && desired.iter().chain(live).all(has_key)
    });
    let Some(keys) = keys else {
        if desired.len() != live.len() {
            return true;
        }
        for (index, (desired_value, live_value)) in desired.iter().zip(live).enumerate() {
            path.push(index.to_string());
            if compare(desired_value, live_value, quantities, path) {
                return true;
            }
            path.pop();
        }
        return false;
    };
    for desired_value in desired {
        path.push(desired_value.get(keys[0]).map(ToString::to_string).unwrap_or_default());
        // A field that is not desired, such as a defaulted protocol, does not help to identify an element.
        let same = |live_value: &&Value| {
            keys.iter().all(|key| desired_value.get(key).is_none_or(|value| live_value.get(key) == Some(value)))
        };
        // Several elements may have the same key, as terms of an affinity do.
        let depth = path.len();
        let differs = live.iter().filter(same).all(|live_value| {
            path.truncate(depth);
            compare(desired_value, live_value, quantities, path)
        });
        if differs {
            return true;
        }
        path.pop();
    }
    false
}

/// Returns whether a value is empty. The API server does not store empty values of optional fields.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(value) => !value,
        Value::Number(value) => value.as_f64() == Some(0.0),
        Value::String(value) => value.is_empty(),
        Value::Array(value) => value.is_empty(),
        Value::Object(value) => value.values().all(Value::is_null),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn what_the_api_server_adds_is_no_difference() {
        let desired = json!({"spec": {"replicas": 3, "template": {"spec": {"containers": [{
            "name": "rabbitmq", "image": "x", "ports": [{"containerPort": 5672, "name": "amqp"}],
            "resources": {"limits": {"memory": "2048Mi"}, "requests": {"cpu": "0.25"}},
            "env": [{"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
            "volumeMounts": [{"mountPath": "/tmp", "name": "tmp"}]}]}}}});
        let live = json!({"spec": {"replicas": 3, "podManagementPolicy": "Parallel", "template": {"spec": {"dnsPolicy": "ClusterFirst", "containers": [{
            "name": "rabbitmq", "image": "x", "imagePullPolicy": "IfNotPresent",
            "ports": [{"containerPort": 4369, "protocol": "TCP"}, {"containerPort": 5672, "name": "amqp", "protocol": "TCP"}],
            "resources": {"limits": {"memory": "2Gi"}, "requests": {"cpu": "250m"}},
            "env": [{"name": "POD_NAME", "valueFrom": {"fieldRef": {"apiVersion": "v1", "fieldPath": "metadata.name"}}}],
            "volumeMounts": [{"mountPath": "/x", "name": "x"}, {"mountPath": "/tmp", "name": "tmp"}]}]}}}});
        assert_eq!(difference(&desired, &live), None);
    }

    #[test]
    fn a_difference_is_named() {
        let desired = json!({"spec": {"containers": [{"name": "a", "image": "new"}]}});
        let live = json!({"spec": {"containers": [{"name": "b", "image": "old"}, {"name": "a", "image": "old"}]}});
        assert_eq!(difference(&desired, &live).as_deref(), Some("spec.containers.\"a\".image"));
        assert!(!is_subset(&json!({"a": 1}), &json!({"b": 1})));
        assert!(!is_subset(&json!({"data": {"k": "1024Mi"}}), &json!({"data": {"k": "1Gi"}})), "no quantity there");
    }

    #[test]
    fn an_element_that_is_missing_is_a_difference() {
        assert!(!is_subset(&json!([{"name": "a"}, {"name": "b"}]), &json!([{"name": "a"}])));
        assert!(!is_subset(&json!(["a", "b"]), &json!(["a"])));
        assert!(!is_subset(&json!(["a"]), &json!(["a", "b"])), "a list without keys is one value");
    }

    #[test]
    fn two_protocols_on_one_port_are_two() {
        let desired = json!([{"port": 53, "protocol": "UDP", "name": "dns"}]);
        let live = json!([{"port": 53, "protocol": "TCP", "name": "dns-tcp"}, {"port": 53, "protocol": "UDP", "name": "dns"}]);
        assert!(is_subset(&desired, &live));
    }

    #[test]
    fn empty_equals_absent() {
        assert!(is_subset(&json!({"a": {}, "b": [], "c": null, "d": "", "e": false, "f": 0}), &json!({})));
        assert!(is_subset(&json!({"emptyDir": {}}), &json!({"emptyDir": {}})));
        assert!(!is_subset(&json!({"a": false}), &json!({"a": true})));
        assert!(!is_subset(&json!({"a": []}), &json!({"a": [1]})));
    }

    #[test]
    fn digests_tell_values_apart_and_not_their_order() {
        let one: Value = serde_json::from_str(r#"{"a":1,"b":2}"#).unwrap();
        let other: Value = serde_json::from_str(r#"{"b":2,"a":1}"#).unwrap();
        assert_eq!(digest(&one), digest(&other));
        assert_ne!(digest(&one), digest(&json!({"a": 1})));
        assert_eq!(digest(&one).len(), 32);
    }

    #[test]
    fn i6_elements_with_the_same_key_are_each_found() {
        let terms = |second: &str| json!([{"topologyKey": "host", "app": "a"}, {"topologyKey": "host", "app": second}]);
        assert_eq!(difference(&terms("b"), &terms("b")), None);
        assert!(!is_subset(&terms("b"), &terms("c")));
    }
}
