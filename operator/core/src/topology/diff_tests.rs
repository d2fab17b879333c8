use std::collections::BTreeMap;

use proptest::prelude::*;
use serde_json::json;

use super::super::model::{Arguments, ExchangeDeclaration, Policy, QueueDeclaration, QueueKind};
use super::super::observed::Counts;
use super::*;
use crate::topology::desired::Scope;

fn queue(name: &str) -> QueueDeclaration {
    QueueDeclaration { name: name.into(), kind: QueueKind::Quorum, arguments: Arguments::new() }
}

fn policy(name: &str, limit: i64) -> Policy {
    Policy {
        name: name.into(),
        pattern: format!("^{name}$"),
        apply_to: "quorum_queues".into(),
        priority: 10,
        definition: BTreeMap::from([("max-length".to_owned(), json!(limit))]),
    }
}

fn exchange(name: &str) -> ExchangeDeclaration {
    ExchangeDeclaration { name: name.into(), kind: "x-sql".into(), arguments: Arguments::new() }
}

fn filtered(source: &str, destination: &str, key: &str, filter: &str) -> Binding {
    let arguments = BTreeMap::from([("x-sql-filter".to_owned(), filter.to_owned())]);
    Binding { arguments, ..Binding::new(source, destination, key) }
}

fn after(plan: &Plan, observed: &ObservedVirtualHost) -> ObservedVirtualHost {
    let mut after = observed.clone();
    plan.actions().for_each(|action| after.apply(action));
    after
}

#[test]
fn policies_come_before_queues_and_queues_before_bindings() {
    let desired = Desired {
        queues: vec![queue("q"), queue("q.dead")],
        policies: vec![policy("q", 5)],
        claims: vec![Claim::route("amq.x", "q", Some("q.dead"))],
        ..Desired::default()
    };
    let words: Vec<Vec<String>> = diff(&desired, &ObservedVirtualHost::default())
        .unwrap()
        .steps
        .iter()
        .map(|step| step.iter().map(ToString::to_string).collect())
        .collect();
    assert_eq!(
        words,
        [
            vec!["set policy q"],
            vec!["declare quorum queue q", "declare quorum queue q.dead"],
            vec!["bind amq.x to q.dead by \"q\""],
        ]
    );
}

#[test]
fn i1_dead_letters_have_their_whole_way_before_the_queue_that_they_leave() {
    let desired = Desired {
        queues: vec![queue("q.dead"), queue("q")],
        exchanges: vec![exchange("t")],
        claims: vec![Claim::route(DEAD_LETTER_EXCHANGE, "q", Some("q.dead")), Claim::route("t", "q", Some("q"))],
        ..Desired::default()
    };
    let mut observed = ObservedVirtualHost::default();
    observed.apply(&Action::DeclareExchange(exchange(DEAD_LETTER_EXCHANGE)));
    let plan = diff(&desired, &observed).unwrap();
    let words: Vec<Vec<String>> = plan.steps.iter().map(|step| step.iter().map(ToString::to_string).collect()).collect();
    assert_eq!(
        words,
        [
            vec!["declare quorum queue q.dead"],
            vec!["bind entente.dead-letters to q.dead by \"q\""],
            vec!["declare exchange t", "declare quorum queue q"],
            vec!["bind t to q by \"q\""],
        ]
    );
}

#[test]
fn a_route_that_moves_is_bound_anew_before_it_is_unbound() {
    let old = Binding::new("amq.x", "a", "q");
    let mut observed = ObservedVirtualHost { bindings: [old].into(), ..ObservedVirtualHost::default() };
    observed.apply(&Action::DeclareQueue(queue("b")));
    let route =
        |destination: Option<&str>| Desired { claims: vec![Claim::route("amq.x", "q", destination)], ..Desired::default() };
    let plan = diff(&route(Some("b")), &observed).unwrap();
    assert!(matches!(plan.steps[0][..], [Action::Bind(_)]));
    assert!(matches!(plan.steps[1][..], [Action::Unbind(_)]));
    assert!(matches!(diff(&route(None), &observed).unwrap().steps[0][..], [Action::Unbind(_)]));
}

#[test]
fn a_route_to_a_queue_that_is_not_there_waits_and_keeps_the_old_one() {
    let old = Binding::new("amq.x", "a", "q");
    let observed = ObservedVirtualHost { bindings: [old].into(), ..ObservedVirtualHost::default() };
    let desired = Desired { claims: vec![Claim::route("amq.x", "q", Some("later"))], ..Desired::default() };
    assert!(diff(&desired, &observed).unwrap().is_empty());
}

#[test]
fn i1_a_filter_that_changes_is_bound_anew_before_the_old_one_goes() {
    let mut observed = ObservedVirtualHost::default();
    observed.apply(&Action::DeclareQueue(queue("s")));
    observed.apply(&Action::DeclareExchange(exchange("t")));
    observed.apply(&Action::Bind(filtered("t", "s", "s", "a = 1")));
    let claim = Claim { scope: Scope::Destination { destination: "s".into() }, bindings: vec![filtered("t", "s", "s", "a = 2")] };
    let plan = diff(&Desired { claims: vec![claim], ..Desired::default() }, &observed).unwrap();
    let words: Vec<String> = plan.actions().map(ToString::to_string).collect();
    assert_eq!(words, ["bind t to s by \"s\" x-sql-filter=\"a = 2\"", "unbind t from s by \"s\" x-sql-filter=\"a = 1\""]);
    assert_eq!(plan.steps.len(), 2);
}

/// Without the redirection, a tap or a dead-letter target with partitions would wait for a queue that never appears.
#[test]
fn a_route_to_a_queue_with_partitions_leads_to_its_parts() {
    let mut observed = ObservedVirtualHost::default();
    observed.apply(&Action::DeclareExchange(exchange("part.p")));
    let desired = Desired { claims: vec![Claim::route("amq.x", "q", Some("p"))], ..Desired::default() };
    assert!(waiting_bindings(&desired, &observed).is_empty());
    let plan = diff(&desired, &observed).unwrap();
    assert_eq!(plan, Plan::of(Action::Bind(Binding::to_exchange("amq.x", "part.p", "q"))));
    assert!(diff(&desired, &after(&plan, &observed)).unwrap().is_empty());
}

#[test]
fn a_binding_from_an_exchange_that_is_not_there_waits() {
    let claim = Claim { scope: Scope::Destination { destination: "s".into() }, bindings: vec![filtered("t", "s", "s", "a = 1")] };
    let desired = Desired { queues: vec![queue("s")], claims: vec![claim], ..Desired::default() };
    let mut observed = ObservedVirtualHost::default();
    assert_eq!(waiting_bindings(&desired, &observed).len(), 1);
    assert_eq!(diff(&desired, &observed).unwrap().actions().count(), 1, "the queue alone");
    observed.apply(&Action::DeclareExchange(exchange("t")));
    assert!(waiting_bindings(&desired, &observed).is_empty());
}

#[test]
fn i2_an_exchange_of_another_type_is_a_conflict() {
    let mut observed = ObservedVirtualHost::default();
    observed.apply(&Action::DeclareExchange(ExchangeDeclaration { kind: "fanout".into(), ..exchange("t") }));
    let conflict = diff(&Desired { exchanges: vec![exchange("t")], ..Desired::default() }, &observed).unwrap_err();
    assert_eq!(conflict.differences, "type: declared x-sql, found fanout");
}

#[test]
fn i2_a_queue_with_other_arguments_is_a_conflict_that_names_them() {
    let mut declared = queue("q");
    declared.arguments.insert("x-single-active-consumer".into(), json!(true));
    let mut observed = ObservedVirtualHost::default();
    observed.apply(&Action::DeclareQueue(queue("q")));
    let conflict = diff(&Desired { queues: vec![declared], ..Desired::default() }, &observed).unwrap_err();
    assert_eq!(conflict.differences, "x-single-active-consumer: declared true, found nothing");
}

#[test]
fn i5_a_surplus_queue_goes_only_when_it_is_known_to_be_empty() {
    let desired = Desired { surplus_queues: vec!["q.dead".into()], ..Desired::default() };
    for (counts, goes) in [
        (None, false),
        (Some(Counts { ready: 1, ..Counts::default() }), false),
        (Some(Counts { unacknowledged: 1, ..Counts::default() }), false),
        (Some(Counts { delayed: 1, ..Counts::default() }), false),
        (Some(Counts::default()), true),
    ] {
        let mut observed = ObservedVirtualHost::default();
        observed.apply(&Action::DeclareQueue(queue("q.dead")));
        observed.queues.get_mut("q.dead").unwrap().counts = counts;
        assert_eq!(!diff(&desired, &observed).unwrap().is_empty(), goes, "{counts:?}");
    }
}

fn any_desired() -> impl Strategy<Value = Desired> {
    let names = prop::collection::btree_set("[a-d]", 0..4);
    (
        names,
        prop::collection::btree_map("[a-d]", 1..3i64, 0..4),
        prop::collection::btree_set("[a-d]", 0..4),
        prop::option::of("[a-d]"),
        prop::collection::btree_set("[w-z]", 0..3),
        prop::collection::vec(("[w-z]", "[a-d]", "[f-h]"), 0..4),
    )
        .prop_map(|(queues, policies, absent, destination, exchanges, filters)| Desired {
            exchanges: exchanges.iter().map(|name| exchange(name)).collect(),
            queues: queues.iter().map(|name| queue(name)).collect(),
            absent_policies: absent.into_iter().filter(|name| !policies.contains_key(name)).collect(),
            policies: policies.iter().map(|(name, limit)| policy(name, *limit)).collect(),
            claims: std::iter::once(Claim::route("amq.x", "k", destination.as_deref()))
                .chain([Claim {
                    scope: Scope::RoutingKeyPrefix { source: "w".into(), prefix: "tap.".into() },
                    bindings: filters.iter().map(|(_, to, filter)| filtered("w", to, &format!("tap.{to}"), filter)).collect(),
                }])
                .collect(),
            hash_exchanges: Vec::new(),
            stranded_queues: Vec::new(),
            surplus_queues: Vec::new(),
            surplus_exchanges: Vec::new(),
        })
}

proptest! {
    /// I6: after a plan has run, nothing is left to do. Any earlier state leads to the same result.
    #[test]
    fn i6_a_plan_that_ran_leaves_nothing_to_do(before in any_desired(), desired in any_desired()) {
        let empty = ObservedVirtualHost::default();
        let start = after(&diff(&before, &empty).unwrap(), &empty);
        let end = after(&diff(&desired, &start).unwrap(), &start);
        prop_assert!(diff(&desired, &end).unwrap().is_empty());
    }

    /// The next plan completes a plan that was interrupted after any action (the operator was killed).
    #[test]
    fn a_plan_cut_off_anywhere_is_finished_by_the_next(desired in any_desired(), cut in 0usize..12) {
        let empty = ObservedVirtualHost::default();
        let mut half = empty.clone();
        diff(&desired, &empty).unwrap().actions().take(cut).for_each(|action| half.apply(action));
        let end = after(&diff(&desired, &half).unwrap(), &half);
        prop_assert!(diff(&desired, &end).unwrap().is_empty());
    }
}
