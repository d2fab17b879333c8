//! Names that a Queue cannot choose by `spec.queueName`, because Entente or RabbitMQ makes them for something else.

use super::names::DEAD_LETTER_SUFFIX;

/// Longest name that a Queue can choose. RabbitMQ takes 255 bytes, and Entente makes longer names of it.
pub const MAX_LENGTH: usize = 200;

/// Name that no Queue or Topic may have: `queue.dead` would be both the exchange of a Queue `dead` and the dead-letter
/// queue of a Queue `queue`.
pub const RESERVED: &str = "dead";

/// Prefixes of derived names. Each has a dot, so no name of a Kubernetes object begins with one.
const PREFIXES: [&str; 7] = ["amq.", "contract.", "entente.", "part.", "queue.", "subscription.", "topic."];
/// Prefix of the queues of MQTT clients. A Queue without `spec.queueName` may have such a name.
const MQTT_PREFIX: &str = "mqtt-";
/// Prefix of the routing keys of taps. They share an exchange with the key that is the queue's name.
const TAP_PREFIX: &str = "tap.";

/// Returns whether a queue of this name cannot be the one that a Queue asks for, but at most a derived one.
pub fn is_derived(name: &str) -> bool {
    PREFIXES.iter().any(|prefix| name.starts_with(prefix)) || name.ends_with(DEAD_LETTER_SUFFIX)
}

/// Returns why a Queue cannot choose a name, or `None` if it can.
pub fn why_refused(name: &str) -> Option<String> {
    let is_end = |character: char| character.is_ascii_alphanumeric() || character == '_';
    let is_allowed = |character: char| is_end(character) || " -.:,/@".contains(character);
    if name.len() > MAX_LENGTH {
        return Some(format!("queueName has {} bytes, and at most {MAX_LENGTH} are possible", name.len()));
    }
    if !(name.starts_with(is_end) && name.ends_with(is_end) && name.chars().all(is_allowed)) {
        return Some(format!(
            "queueName {name:?} is not possible: use letters, digits, spaces and _ - . : , / @, and begin and end with a letter, a digit or _"
        ));
    }
    if name == RESERVED || name.starts_with(MQTT_PREFIX) || name.starts_with(TAP_PREFIX) || is_derived(name) {
        return Some(format!(
            "queueName {name:?} is a name that Entente or RabbitMQ keeps for itself: dead, *.dead, amq.*, contract.*, entente.*, mqtt-*, part.*, queue.*, subscription.*, tap.* and topic.*; choose another one"
        ));
    }
    None
}

/// Returns whether a name ends like that of a partition. A Queue with partitions cannot have such a name: its exchange
/// `part.q.1` would be called like the partition 1 of the Queue `q`.
pub fn ends_like_partition(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, end)| !end.is_empty() && end.bytes().all(|byte| byte.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_existing_services_are_possible() {
        for name in [
            "email_queue",
            "Orders.New",
            "billing:invoices",
            "celery",
            "celery@worker1",
            "tasks/high",
            "Shop.Events.OrderPlaced, Shop.Events_mail",
            "topic",
            "a.dead.b",
            "Topic.x",
            "_",
            &"a".repeat(MAX_LENGTH),
        ] {
            assert_eq!(why_refused(name), None, "{name}");
        }
    }

    #[test]
    fn what_is_refused_is_reported() {
        let kept = ["dead", "orders.dead", "topic.t.x", "subscription.n.s", "part.q.0", "contract.a", "queue.q", "entente.x"];
        for name in kept.into_iter().chain(["amq.gen-1", "mqtt-subscription-a", "topic.t.dead", "tap.audit"]) {
            assert!(why_refused(name).is_some_and(|why| why.contains("keeps for itself")), "{name}");
        }
        for name in ["", " a", "a ", ".", "..", "-a", "a\n", "a%2Fb", "a*", "a#b", "a\"b", "straße", "a\0", "$q", "a+b"] {
            assert!(why_refused(name).is_some_and(|why| why.contains("letters, digits")), "{name:?}");
        }
        assert!(why_refused(&"a".repeat(MAX_LENGTH + 1)).unwrap().contains("at most 200"));
    }
}
