//! Broker objects for a valid Queue.

use entente_crds::queue::QueueType;
use serde_json::json;

use super::validate::{DeadLetters, Partitioning, Settings};
use super::{partitions, policy};
use crate::resource::Stages;
use crate::taps;
use crate::topology::default_policies::{
    OWN_POLICY_PRIORITY, default_classic_settings, default_settings, dotted_dead_letter_policy, is_covered,
};
use crate::topology::desired::{Claim, Desired};
use crate::topology::model::{Arguments, ExchangeDeclaration, Policy, QueueDeclaration, QueueKind, SQL_EXCHANGE};
use crate::topology::names::{
    closing_policy, dead_letter_queue, exact_pattern, front_exchange, partitions_pattern, queue_policy,
};
use crate::topology::virtual_host::DEAD_LETTER_EXCHANGE;

/// Returns the desired broker objects for these settings.
///
/// With `at-least-once` dead lettering the broker keeps a dead letter until a destination accepts it. So the queue may be
/// used before its dead-letter queue exists: a queue is `Ready` after one declaration, not two, and a burst of new Queues
/// is usable in half the time. With at-most-once dead lettering, the dead-letter queue belongs to the first stage.
pub fn desired(settings: &Settings) -> Stages {
    let name = &settings.name;
    let definition = policy::definition(settings);
    let shared = match settings.type_ {
        QueueType::Quorum => default_settings(),
        QueueType::Classic => default_classic_settings(),
        QueueType::Stream => Arguments::new(),
    };
    let at_least_once = definition.get("dead-letter-strategy") == Some(&json!("at-least-once"));
    let (queues, pattern) = match &settings.partitions {
        None => (vec![name.clone()], exact_pattern(name)),
        Some(Partitioning { count, .. }) => (partitions::names(name, *count), partitions_pattern(name)),
    };
    let declaration = |name| QueueDeclaration { name, kind: kind(settings.type_), arguments: arguments(settings) };
    // An abandoned deletion may have left the closing policy.
    let no_policies = vec![closing_policy(name)];
    let mut usable =
        Desired { queues: queues.into_iter().map(declaration).collect(), absent_policies: no_policies, ..Desired::default() };
    if !is_covered(name) {
        usable.policies.push(dotted_dead_letter_policy());
    }
    if definition == shared && (is_covered(name) || definition.is_empty()) {
        usable.absent_policies.push(queue_policy(name));
    } else {
        usable.policies.push(Policy {
            name: queue_policy(name),
            pattern,
            apply_to: apply_to(settings.type_).to_owned(),
            priority: OWN_POLICY_PRIORITY,
            definition,
        });
    }
    add_front_exchange(settings, &mut usable);
    let dead = dead_letters(settings);
    // With a TTL, dead letters may appear immediately. RabbitMQ retries a dead letter that had no destination only after
    // ten seconds.
    if at_least_once && settings.message_ttl.is_none() {
        return Stages { usable, complete: dead };
    }
    let Desired { queues, claims, surplus_queues, .. } = dead;
    usable.queues.splice(0..0, queues);
    usable.claims.extend(claims);
    usable.surplus_queues = surplus_queues;
    Stages { usable, complete: Desired::default() }
}

/// Adds the exchange in front of a queue with taps or partitions. The exchange copies each message to the queue and to the
/// matching taps. The exchange stays when the taps are removed, because somebody may still send to it.
fn add_front_exchange(settings: &Settings, usable: &mut Desired) {
    let source = front_exchange(&settings.name);
    if !settings.taps.is_empty() || settings.partitions.is_some() {
        let arguments = Arguments::new();
        usable.exchanges.push(ExchangeDeclaration { name: source.clone(), kind: SQL_EXCHANGE.to_owned(), arguments });
        match &settings.partitions {
            None => usable.claims.push(Claim::route(&source, &settings.name, Some(&settings.name))),
            Some(partitions) => partitions::add_hash_exchange(&settings.name, partitions, usable),
        }
    }
    usable.claims.push(taps::claim(&source, &settings.taps));
}

fn kind(type_: QueueType) -> QueueKind {
    match type_ {
        QueueType::Quorum => QueueKind::Quorum,
        QueueType::Classic => QueueKind::Classic,
        QueueType::Stream => QueueKind::Stream,
    }
}

fn apply_to(type_: QueueType) -> &'static str {
    match type_ {
        QueueType::Quorum => "quorum_queues",
        QueueType::Classic => "classic_queues",
        QueueType::Stream => "streams",
    }
}

/// Returns the queue arguments, which the broker fixes for the life of the queue.
///
/// The dead-letter exchange is fixed too. A binding decides where it leads, and a binding can change.
fn arguments(settings: &Settings) -> Arguments {
    let mut arguments = Arguments::new();
    if settings.type_ == QueueType::Stream {
        return arguments;
    }
    arguments.insert("x-dead-letter-exchange".into(), json!(DEAD_LETTER_EXCHANGE));
    arguments.insert("x-dead-letter-routing-key".into(), json!(settings.name));
    if settings.single_active_consumer {
        arguments.insert("x-single-active-consumer".into(), json!(true));
    }
    if let Some(priorities) = settings.priorities {
        arguments.insert("x-max-priority".into(), json!(priorities));
    }
    arguments
}

fn dead_letters(settings: &Settings) -> Desired {
    let own_queue = dead_letter_queue(&settings.name);
    let route = |destination: Option<&str>| Claim::route(DEAD_LETTER_EXCHANGE, &settings.name, destination);
    match &settings.dead_letters {
        DeadLetters::Own => Desired {
            // The dead-letter queue is a quorum queue, so a dead letter is as safe as the original message.
            queues: vec![QueueDeclaration { name: own_queue.clone(), kind: QueueKind::Quorum, arguments: Arguments::new() }],
            claims: vec![route(Some(&own_queue))],
            ..Desired::default()
        },
        DeadLetters::Queue(name) => {
            Desired { claims: vec![route(Some(name))], surplus_queues: vec![own_queue], ..Desired::default() }
        }
        DeadLetters::Discard => Desired { claims: vec![route(None)], surplus_queues: vec![own_queue], ..Desired::default() },
    }
}

#[cfg(test)]
mod tests {
    use entente_crds::Queue;
    use serde_json::{Value, json};

    use super::super::validate::validate;
    use super::*;
    use crate::topology::stream_segments::SEGMENT_SIZE_SETTING;

    fn stages(spec: Value) -> Stages {
        desired(&validate(&Queue::new("q", serde_json::from_value(spec).unwrap())).unwrap())
    }

    fn policy(spec: Value) -> Arguments {
        stages(spec).usable.policies.remove(0).definition
    }

    #[test]
    fn i1_a_name_with_a_dot_keeps_its_dead_letters_like_any_other() {
        for spec in
            [json!({}), json!({"queueName": "email_queue"}), json!({"queueName": "Orders.New"}), json!({"queueName": "a.b.c"})]
        {
            let Stages { usable, complete } = stages(spec);
            let policies = [&crate::topology::default_policies::shared_policies()[..], &usable.policies].concat();
            let applied = |queue: &QueueDeclaration| {
                let matches = |policy: &&Policy| {
                    policy.apply_to == "quorum_queues" && regex::Regex::new(&policy.pattern).unwrap().is_match(&queue.name)
                };
                policies.iter().filter(matches).max_by_key(|policy| policy.priority).expect(&queue.name).definition.clone()
            };
            assert_eq!(applied(&usable.queues[0]), default_settings());
            assert_eq!(applied(&complete.queues[0])["delivery-limit"], -1);
        }
    }

    #[test]
    fn the_smallest_queue_needs_no_policy_of_its_own() {
        let Stages { usable, complete } = stages(json!({}));
        assert_eq!(usable.policies, []);
        assert_eq!(usable.absent_policies, ["entente.closed.q", "entente.queue.q"]);
        assert_eq!(usable.queues.len(), 1);
        assert_eq!(complete.queues[0].name, "q.dead");
        assert_eq!(complete.claims, [Claim::route("entente.dead-letters", "q", Some("q.dead"))]);
    }

    #[test]
    fn defaults_written_out_need_no_policy_either() {
        assert_eq!(stages(json!({"overflow": "RejectPublish", "deliveryLimit": 20})).usable.policies, []);
        assert_eq!(stages(json!({"type": "Classic"})).usable.policies, []);
        assert_eq!(stages(json!({"type": "Stream"})).usable.policies, []);
    }

    #[test]
    fn each_setting_that_can_change_is_in_the_policy() {
        for (spec, key, value) in [
            (json!({"messageTTL": "2s"}), "message-ttl", json!(2_000)),
            (json!({"maxLength": 9}), "max-length", json!(9)),
            (json!({"maxBytes": "1Ki"}), "max-length-bytes", json!(1_024)),
            (json!({"overflow": "DropHead"}), "overflow", json!("drop-head")),
            (json!({"deliveryLimit": -1}), "delivery-limit", json!(-1)),
            (json!({"retryDelay": "3s"}), "delayed-retry-min", json!(3_000)),
            (json!({"consumerTimeout": "1m"}), "consumer-timeout", json!(60_000)),
            (json!({"type": "Stream", "messageTTL": "1500ms"}), "max-age", json!("2s")),
            (json!({"type": "Stream", "maxBytes": "8Mi"}), SEGMENT_SIZE_SETTING, json!(1 << 20)),
        ] {
            assert_eq!(policy(spec.clone()).get(key), Some(&value), "{spec}");
        }
    }

    #[test]
    fn what_is_fixed_is_an_argument() {
        let arguments = |spec| stages(spec).usable.queues.pop().unwrap().arguments;
        assert_eq!(arguments(json!({"singleActiveConsumer": true}))["x-single-active-consumer"], json!(true));
        assert_eq!(arguments(json!({"type": "Classic", "priorities": 5}))["x-max-priority"], json!(5));
        assert!(arguments(json!({"type": "Stream"})).is_empty());
    }

    #[test]
    fn i1_dead_letters_have_a_destination_before_use_where_the_broker_would_drop_them() {
        for spec in [json!({"overflow": "DropHead"}), json!({"type": "Classic"}), json!({"messageTTL": "1s"})] {
            let Stages { usable, complete } = stages(spec);
            assert_eq!(usable.queues[0].name, "q.dead");
            assert!(usable.claims.contains(&Claim::route("entente.dead-letters", "q", Some("q.dead"))));
            assert_eq!(complete, Desired::default());
        }
        assert_eq!(policy(json!({"overflow": "DropHead"}))["dead-letter-strategy"], json!("at-most-once"));
    }

    #[test]
    fn a_change_of_the_dead_letter_target_moves_a_binding_and_no_argument() {
        let own = stages(json!({}));
        let named = stages(json!({"deadLetter": {"queueRef": {"name": "p"}}}));
        let none = stages(json!({"deadLetter": {"discard": true}}));
        assert_eq!(own.usable.queues, named.usable.queues);
        assert_eq!(own.usable.queues, none.usable.queues);
        assert_eq!(named.complete.claims, [Claim::route("entente.dead-letters", "q", Some("p"))]);
        assert_eq!(named.complete.surplus_queues, ["q.dead"]);
        assert!(none.usable.claims.contains(&Claim::route("entente.dead-letters", "q", None)));
    }

    #[test]
    fn taps_stand_behind_an_exchange_that_stays() {
        let tapped = stages(json!({"taps": [{"name": "audit", "queueRef": {"name": "a"}, "filter": "x = 1"}]})).usable;
        assert_eq!(tapped.exchanges[0].name, "queue.q");
        let bindings: Vec<String> =
            tapped.claims.iter().flat_map(|claim| &claim.bindings).map(|to| to.destination.clone()).collect();
        assert_eq!(bindings, ["q", "a"]);
        let plain = stages(json!({})).usable;
        assert!(plain.exchanges.is_empty() && plain.surplus_exchanges.is_empty());
        assert!(plain.claims[0].bindings.is_empty(), "no tap is left");
    }
}
