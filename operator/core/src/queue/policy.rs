//! Turns the settings of a Queue into the keys of a RabbitMQ policy.

use entente_crds::QueueSpec;
use entente_crds::queue::{Overflow, QueueType};
use serde_json::{Value, json};

use super::validate::{DeadLetters, Settings};
use crate::topology::model::Arguments;
use crate::topology::stream_segments::{SEGMENT_SIZE_SETTING, segment_size};

/// Returns the settings that can change during the life of the queue, by a policy.
pub fn definition(settings: &Settings) -> Arguments {
    let mut definition = Arguments::new();
    let mut put = |key: &str, value: Option<Value>| {
        if let Some(value) = value {
            definition.insert(key.to_owned(), value);
        }
    };
    put("max-length-bytes", settings.max_bytes.map(Value::from));
    if settings.type_ == QueueType::Stream {
        // The unit of a stream's maximum age is one second. The TTL is rounded up, so that no message is deleted too early.
        put("max-age", settings.message_ttl.map(|millis| json!(format!("{}s", millis.div_ceil(1_000)))));
        let is_limited = settings.max_bytes.is_some() || settings.message_ttl.is_some();
        put(SEGMENT_SIZE_SETTING, is_limited.then(|| json!(segment_size(settings.max_bytes))));
        return definition;
    }
    put("message-ttl", settings.message_ttl.map(Value::from));
    put("max-length", settings.max_length.map(Value::from));
    put("consumer-timeout", settings.consumer_timeout.map(Value::from));
    let drop_head = settings.overflow == Overflow::DropHead;
    put("overflow", Some(json!(if drop_head { "drop-head" } else { "reject-publish" })));
    if settings.type_ == QueueType::Quorum {
        put("delivery-limit", Some(json!(settings.delivery_limit.unwrap_or(QueueSpec::DEFAULT_DELIVERY_LIMIT))));
        // RabbitMQ supports at-least-once only together with reject-publish.
        let supports_at_least_once = !drop_head && settings.dead_letters != DeadLetters::Discard;
        put("dead-letter-strategy", Some(json!(if supports_at_least_once { "at-least-once" } else { "at-most-once" })));
        if let Some(delay) = settings.retry_delay {
            put("delayed-retry-type", Some(json!("all")));
            put("delayed-retry-min", Some(json!(delay)));
        }
    }
    definition
}
