//! Rules for the spec of a Topic.

use entente_crds::Topic;
use entente_crds::topic::{Retention, TopicSpec, Unrouted};
use entente_crds::units::{ByteSize, DurationText, TextError};

use crate::resource::{NotReady, check_topology_name, error_if_any};
use crate::taps::{self, Tap};

/// Valid spec, with texts parsed into numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    pub name: String,
    pub taps: Vec<Tap>,
    /// Treatment of messages that match no Subscription.
    pub unrouted: Unrouted,
    /// Limits of the retained messages, if any are retained.
    pub retained: Option<RetentionLimits>,
}

/// Limits of the retained messages. At least one is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionLimits {
    /// In seconds, which is the unit of a stream's maximum age. Rounded up, so that no message is deleted too early.
    pub max_age: Option<u64>,
    pub max_bytes: Option<u64>,
}

/// Smallest useful limit: a stream deletes whole segments, and smaller segments are of no use.
const LEAST_BYTES: u64 = 1 << 20;

/// Checks a Topic. Reports all problems at once.
pub fn validate(topic: &Topic) -> Result<Settings, NotReady> {
    let name = topic.metadata.name.clone().unwrap_or_default();
    // The pattern names every field, so that a new field cannot be forgotten.
    let TopicSpec {
        broker_ref: _, // resolved elsewhere
        taps,
        unrouted,
        retention,
        grants: _,          // they concern Subscriptions and Clients
        deletion_policy: _, // it concerns the deletion
    } = &topic.spec;
    let mut problems = Vec::new();
    check_topology_name("Topic", &name, &mut problems);
    let taps = taps::validate(taps, None, &mut problems);
    let retained = retention.as_ref().map(|retention| retained(retention, &mut problems));
    if retained.is_some() && *unrouted != Unrouted::Release {
        problems.push("unrouted: with retention every message is kept, so that none is unrouted; leave unrouted out".to_owned());
    }
    error_if_any(&problems)?;
    Ok(Settings { name, taps, unrouted: *unrouted, retained })
}

fn retained(retention: &Retention, problems: &mut Vec<String>) -> RetentionLimits {
    let Retention { max_age, max_bytes } = retention;
    if max_age.is_none() && max_bytes.is_none() {
        problems.push("retention: name a bound: maxAge, maxBytes or both".to_owned());
    }
    let mut read = |field: &str, value: Option<Result<u64, TextError>>, minimum: u64, minimum_text: &str| match value? {
        Ok(value) if value < minimum => {
            problems.push(format!("retention.{field}: at least {minimum_text}"));
            None
        }
        Ok(value) => Some(value),
        Err(error) => {
            problems.push(format!("retention.{field}: {error}"));
            None
        }
    };
    let max_age = read("maxAge", max_age.as_ref().map(DurationText::as_millis), 1_000, "1s");
    let max_bytes = read("maxBytes", max_bytes.as_ref().map(ByteSize::as_bytes), LEAST_BYTES, "1Mi");
    RetentionLimits { max_age: max_age.map(|millis| millis.div_ceil(1_000)), max_bytes }
}

#[cfg(test)]
mod tests {
    use entente_crds::condition::reasons;
    use serde_json::{Value, json};

    use super::*;

    fn checked(spec: Value) -> Result<Settings, NotReady> {
        validate(&Topic::new("t", serde_json::from_value(spec).unwrap()))
    }

    #[test]
    fn limits_of_retention_are_numbers_and_rounded_up() {
        let settings = checked(json!({"retention": {"maxAge": "1500ms", "maxBytes": "10Mi"}})).unwrap();
        assert_eq!(settings.retained, Some(RetentionLimits { max_age: Some(2), max_bytes: Some(10 << 20) }));
        assert_eq!(checked(json!({})).unwrap().retained, None);
    }

    #[test]
    fn each_rule_refuses_and_says_why() {
        for (spec, word) in [
            (json!({"retention": {}}), "name a bound"),
            (json!({"retention": {"maxAge": "999ms"}}), "retention.maxAge: at least 1s"),
            (json!({"retention": {"maxAge": "soon"}}), "retention.maxAge"),
            (json!({"retention": {"maxBytes": "1Ki"}}), "retention.maxBytes: at least 1Mi"),
            (json!({"retention": {"maxAge": "1h"}, "unrouted": "Discard"}), "none is unrouted"),
            (json!({"retention": {"maxAge": "1h"}, "unrouted": "DeadLetter"}), "none is unrouted"),
        ] {
            let error = checked(spec.clone()).unwrap_err();
            assert_eq!(error.reason, reasons::INVALID, "{spec}");
            assert!(error.message.contains(word), "{spec}: {error}");
        }
    }
}
