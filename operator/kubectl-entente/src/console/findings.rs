//! What needs attention in an object, evaluated as `kubectl entente status` does.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::status::object_findings::ObservedObject;

/// Returns the findings about an object, the worst first.
pub fn findings(kind: &'static str, object: &Value) -> Value {
    let text = |path: &str| object.pointer(path).and_then(Value::as_str).unwrap_or_default().to_owned();
    let observed = ObservedObject {
        kind,
        namespace: text("/metadata/namespace"),
        name: text("/metadata/name"),
        generation: read(object, "/metadata/generation"),
        observed_generation: read(object, "/status/observedGeneration"),
        conditions: read(object, "/status/conditions").unwrap_or_default(),
        backlog: read(object, "/status/backlog"),
        is_scaled: object.pointer("/spec/scaling").is_some(),
        decision: read(object, "/status/scaling/lastDecision"),
        broker: read(object, "/status/broker"),
    };
    let mut findings = observed.findings();
    findings.sort_by_key(|finding| finding.level);
    findings
        .into_iter()
        .map(|finding| json!({"level": finding.level, "message": finding.message, "remedy": finding.remedy}))
        .collect()
}

/// Returns a field, or `None` if it is absent or of a form that this version does not know.
fn read<T: DeserializeOwned>(object: &Value, path: &str) -> Option<T> {
    T::deserialize(object.pointer(path)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_comes_first_with_what_to_do() {
        let condition = |type_: &str, status: &str, reason: &str, message: &str| json!({"type": type_, "status": status, "reason": reason, "message": message, "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let queue = json!({
            "metadata": {"name": "orders", "namespace": "shop", "generation": 1},
            "spec": {},
            "status": {
                "observedGeneration": 1,
                "conditions": [condition("TapsReady", "False", "TapQueueMissing", "no tap"), condition("Ready", "False", "QuorumLost", "stands still")],
                "backlog": {"ready": 0, "unacknowledged": 0, "deadLettered": 7, "consumers": 1, "observedAt": "2026-01-01T00:00:00Z"},
            },
        });
        let findings = findings("Queue", &queue);
        let levels: Vec<&Value> = findings.as_array().unwrap().iter().map(|finding| &finding["level"]).collect();
        assert_eq!(levels, ["broken", "attention", "attention"]);
        assert_eq!(findings[2]["remedy"], "kubectl entente messages orders --dead -n shop");
    }
}
