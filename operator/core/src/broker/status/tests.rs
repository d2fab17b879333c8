use std::time::Duration;

use super::*;
use crate::broker::maintenance::WeakestQueue;
use crate::broker::observed::ObservedNode;
use crate::broker::testing::broker;
use crate::broker::transition::Transition;
use crate::broker::volumes::GROWTH_REFUSED;
use entente_crds::BrokerSpec;
use entente_crds::broker::{Orphan, Tls, TlsMode};
use entente_crds::condition::reasons;
use entente_crds::queue::LocalRef;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

fn pods(ready: &[bool]) -> Vec<ObservedPod> {
    let pod = |(ordinal, ready): (usize, &bool)| ObservedPod {
        name: format!("main-broker-{ordinal}"),
        ready: *ready,
        ready_changed_at: None,
        terminating: false,
        outdated: false,
        serving: true,
        not_running_reason: None,
    };
    ready.iter().enumerate().map(pod).collect()
}

fn observed(running: &[bool]) -> ObservedCluster {
    let node = |(ordinal, running): (usize, &bool)| ObservedNode {
        name: format!("rabbit@main-broker-{ordinal}.main-nodes.messaging.svc.cluster.local"),
        running: *running,
        alarms: Vec::new(),
    };
    ObservedCluster {
        nodes: running.iter().enumerate().map(node).collect(),
        version: "4.3.6".into(),
        memory_percent: None,
        response_time: std::time::Duration::ZERO,
        declares_slowly: false,
    }
}

fn view<'a>(pods: &'a [ObservedPod], answer: Answer<'a>) -> Observations<'a> {
    const IDLE: &Decision =
        &Decision { work: None, action: None, message: None, balanced: None, switchover: None, weakest: None };
    const NOTHING: &Missing = &Missing { pods: BTreeMap::new(), storage: None, nodes: None };
    Observations {
        size: 3,
        pods,
        answer,
        why_not_ready: None,
        work: IDLE,
        feature_flags: &crate::broker::feature_flags::State::NothingPending,
        missing: NOTHING,
        certificate_expiry: None,
        cluster_domain: "cluster.local",
    }
}

fn spec(change: impl FnOnce(&mut BrokerSpec)) -> Broker {
    broker("main", "messaging", change)
}

fn condition_of<'a>(status: &'a BrokerStatus, type_: &str) -> (&'a str, &'a str) {
    let condition = conditions::get(&status.conditions, type_).unwrap();
    (&condition.status, &condition.reason)
}

fn formed() -> BrokerStatus {
    next(&BrokerStatus::default(), &spec(|_| {}), &view(&pods(&[true; 3]), Answer::Answered(&observed(&[true; 3]))), at(10))
}

#[test]
fn nothing_there_yet_is_starting() {
    let status = next(&BrokerStatus::default(), &spec(|_| {}), &view(&[], Answer::NotAsked), at(1));
    assert_eq!(condition_of(&status, "Ready"), ("False", "Starting"));
    assert_eq!(condition_of(&status, "ClusterFormed"), ("False", "Starting"));
    assert_eq!(condition_of(&status, "QuorumSafe"), ("False", "Starting"));
    assert_eq!((status.ready_nodes.as_deref(), status.failures_survived), (Some("0/3"), Some(0)));
    assert_eq!(status.observed_generation, Some(1));
    assert_eq!(status.observed_at, None, "the broker said nothing");
    assert!(transitions(&BrokerStatus::default(), &status).is_empty());
}

#[test]
fn all_nodes_make_it_ready() {
    let status = formed();
    for type_ in ["Ready", "ClusterFormed", "QuorumSafe"] {
        assert_eq!(condition_of(&status, type_), ("True", "Ready"), "{type_}");
    }
    assert_eq!((status.ready_nodes.as_deref(), status.failures_survived), (Some("3/3"), Some(1)));
    assert_eq!(status.version.as_deref(), Some("4.3.6"));
    assert_eq!(status.observed_at, Some(Time(at(10))));
    let events = transitions(&BrokerStatus::default(), &status);
    assert_eq!(events.iter().map(|event| event.reason.as_str()).collect::<Vec<_>>(), ["Ready"]);
}

#[test]
fn a_partly_formed_cluster_is_not_ready_although_a_majority_runs() {
    let pods = pods(&[true, true, false]);
    let observed = observed(&[true, true]);
    let status = next(&BrokerStatus::default(), &spec(|_| {}), &view(&pods, Answer::Answered(&observed)), at(1));
    assert_eq!(condition_of(&status, "Ready"), ("False", "Starting"));
    assert_eq!(condition_of(&status, "QuorumSafe"), ("False", "Starting"));
}

#[test]
fn a_second_reconcile_writes_nothing() {
    let before = formed();
    let after = next(&before, &spec(|_| {}), &view(&pods(&[true; 3]), Answer::Answered(&observed(&[true; 3]))), at(99));
    assert_eq!(patch(&before, &after), None);
    assert!(transitions(&before, &after).is_empty());
}

#[test]
fn the_loss_and_the_return_of_a_node_cause_events() {
    let before = formed();
    let lost = next(
        &before,
        &spec(|_| {}),
        &view(&pods(&[true, false, true]), Answer::Answered(&observed(&[true, false, true]))),
        at(20),
    );
    assert_eq!(condition_of(&lost, "Ready"), ("False", "NodesMissing"));
    assert_eq!(condition_of(&lost, "ClusterFormed"), ("False", "NodesMissing"));
    assert_eq!(condition_of(&lost, "QuorumSafe"), ("False", "NodesMissing"));
    assert_eq!((lost.ready_nodes.as_deref(), lost.failures_survived), (Some("2/3"), Some(0)));
    let message = &conditions::get(&lost.conditions, "Ready").unwrap().message;
    assert!(message.contains("main-broker-1") && message.contains("queues go on"), "{message}");
    let reasons = |events: Vec<Transition>| events.into_iter().map(|event| event.reason).collect::<Vec<_>>();
    assert_eq!(reasons(transitions(&before, &lost)), ["NodeLost", "NodesMissing"]);
    let back = next(&lost, &spec(|_| {}), &view(&pods(&[true; 3]), Answer::Answered(&observed(&[true; 3]))), at(30));
    assert_eq!(reasons(transitions(&lost, &back)), ["NodeRunning", "Ready"]);
    assert_eq!(conditions::get(&back.conditions, "Ready").unwrap().last_transition_time.0, at(30));
}

#[test]
fn a_node_that_planned_work_stops_is_no_warning() {
    let before = formed();
    let after_loss =
        |ready: [bool; 3]| next(&before, &spec(|_| {}), &view(&pods(&ready), Answer::Answered(&observed(&ready))), at(20));
    let work = |kind: &str, node: &str| {
        serde_json::from_value(
            serde_json::json!({"kind": kind, "step": "Restarting", "node": node, "since": "2026-01-01T00:00:00Z"}),
        )
        .unwrap()
    };
    for (ready, kind, warnings) in [
        ([true, false, true], "Restart", [false, false]),
        ([true, false, true], "Removal", [false, false]),
        ([true, false, true], "Switchover", [true, true]),
        ([true, true, false], "Restart", [true, true]),
    ] {
        let lost = BrokerStatus { work: Some(work(kind, "main-broker-1")), ..after_loss(ready) };
        let events = transitions(&before, &lost);
        let of_nodes = events.iter().filter(|event| ["NodeLost", "NodesMissing"].contains(&event.reason.as_str()));
        let found: Vec<bool> = of_nodes.map(|event| event.warning).collect();
        assert_eq!(found, warnings, "{kind} {ready:?}");
    }
}

#[test]
fn five_nodes_survive_two() {
    let five = spec(|spec| spec.replicas = 5);
    for (running, spare) in [(5, 2), (4, 1), (3, 0), (2, 0)] {
        let mut ready = vec![true; running];
        ready.resize(5, false);
        let (pods, observed) = (pods(&ready), observed(&ready));
        let status = next(&formed(), &five, &Observations { size: 5, ..view(&pods, Answer::Answered(&observed)) }, at(20));
        assert_eq!(status.failures_survived, Some(spare), "{running}");
        assert_eq!(condition_of(&status, "QuorumSafe").0, if spare > 0 { "True" } else { "False" });
    }
}

#[test]
fn i10_surplus_nodes_count_until_they_are_removed() {
    let all = [true; 5];
    let (pods, observed) = (pods(&all), observed(&all));
    let status = next(&formed(), &spec(|_| {}), &Observations { size: 5, ..view(&pods, Answer::Answered(&observed)) }, at(20));
    assert_eq!((status.ready_nodes.as_deref(), status.failures_survived), (Some("5/5"), Some(2)));
    let mut three = spec(|_| {});
    three.status = Some(status);
    assert!(serves(&three));
    for node in three.status.iter_mut().flat_map(|status| &mut status.nodes).take(3) {
        node.running = false;
    }
    assert!(!serves(&three), "two of five are no majority");
}

#[test]
fn a_single_node_is_ready_and_never_safe() {
    let single = spec(|spec| spec.replicas = 1);
    let (pods, observed) = (pods(&[true]), observed(&[true]));
    let status =
        next(&BrokerStatus::default(), &single, &Observations { size: 1, ..view(&pods, Answer::Answered(&observed)) }, at(1));
    assert_eq!(condition_of(&status, "Ready"), ("True", "Ready"));
    assert_eq!(condition_of(&status, "QuorumSafe"), ("False", "SingleNode"));
}

#[test]
fn one_missed_answer_changes_nothing_and_three_do() {
    let before = formed();
    let no_answer = |times| Answer::NoAnswer { error: "timed out", times };
    let pods = pods(&[true; 3]);
    assert_eq!(patch(&before, &next(&before, &spec(|_| {}), &view(&pods, no_answer(1)), at(20))), None);
    let after = next(&before, &spec(|_| {}), &view(&pods, no_answer(3)), at(20));
    assert_eq!(condition_of(&after, "Ready"), ("Unknown", "BrokerUnreachable"));
    assert_eq!(after.ready_nodes.as_deref(), Some("3/3"), "a failed read is not zero (I5)");
    assert_eq!(after.observed_at, before.observed_at);
}

#[test]
fn pods_that_are_down_need_no_answer() {
    let before = formed();
    let no_answer = Answer::NoAnswer { error: "timed out", times: 1 };
    let after = next(&before, &spec(|_| {}), &view(&pods(&[true, false, false]), no_answer), at(20));
    assert_eq!(condition_of(&after, "Ready"), ("False", "NodesMissing"));
    assert_eq!(after.ready_nodes.as_deref(), Some("1/3"));
    let message = &conditions::get(&after.conditions, "Ready").unwrap().message;
    assert!(message.contains("stand still until 2 nodes run"), "{message}");
}

#[test]
fn the_reason_why_a_pod_does_not_run_is_in_the_message() {
    let mut pods = pods(&[false; 3]);
    for pod in &mut pods[..2] {
        pod.not_running_reason = Some("the image x cannot be pulled".into());
    }
    let status = next(&BrokerStatus::default(), &spec(|_| {}), &view(&pods, Answer::NotAsked), at(1));
    let message = &conditions::get(&status.conditions, "Ready").unwrap().message;
    assert!(message.contains("missing: main-broker-0, main-broker-1 (the image x cannot be pulled), main-broker-2"), "{message}");
}

#[test]
fn a_pod_that_is_not_there_has_its_reason() {
    let pods = pods(&[true; 2]);
    let why = "not created: exceeded quota".to_owned();
    let refused = [("main-broker-2".into(), why.clone()), ("main-broker-0".into(), why)].into();
    let missing = Missing { pods: refused, ..Missing::default() };
    let observed = observed(&[true; 2]);
    let status = next(
        &BrokerStatus::default(),
        &spec(|_| {}),
        &Observations { missing: &missing, ..view(&pods, Answer::Answered(&observed)) },
        at(1),
    );
    let message = &conditions::get(&status.conditions, "Ready").unwrap().message;
    assert!(message.contains("missing: main-broker-2 (not created: exceeded quota)"), "{message}");
}

#[test]
fn one_node_on_the_volumes_of_three_shows_what_to_declare() {
    let single = spec(|spec| spec.replicas = 1);
    let missing = Missing { nodes: Some(3), ..Missing::default() };
    let observed = Observations { size: 1, missing: &missing, ..view(&[], Answer::NotAsked) };
    let status = next(&BrokerStatus::default(), &single, &observed, at(1));
    let message = &conditions::get(&status.conditions, "Ready").unwrap().message;
    assert!(message.contains("hold a cluster of 3 nodes") && message.ends_with("set replicas to 3"), "{message}");
}

#[test]
fn a_refused_spec_is_in_ready_and_running_nodes_stay_in_the_status() {
    let refusal = NotReady { reason: reasons::CONFLICT, message: "a Secret is in the way".into() };
    let (pods, observed) = (pods(&[true; 3]), observed(&[true; 3]));
    let refused = Observations { why_not_ready: Some(&refusal), ..view(&pods, Answer::Answered(&observed)) };
    let status = next(&formed(), &spec(|_| {}), &refused, at(20));
    assert_eq!(condition_of(&status, "Ready"), ("False", "Conflict"));
    assert_eq!(condition_of(&status, "ClusterFormed"), ("True", "Ready"));
    let nothing = Observations { why_not_ready: Some(&refusal), ..view(&[], Answer::NotAsked) };
    let status = next(&BrokerStatus::default(), &spec(|_| {}), &nothing, at(1));
    assert_eq!(condition_of(&status, "ClusterFormed"), ("False", "Conflict"));
    assert_eq!(status.endpoints, None);
    let healed = next(&status, &spec(|_| {}), &view(&[], Answer::NotAsked), at(2));
    assert_eq!(condition_of(&healed, "Ready"), ("False", "Starting"), "it never ran");
    assert!(transitions(&BrokerStatus::default(), &status)[0].warning);
}

#[test]
fn another_version_is_not_ready() {
    let (pods, observed) = (pods(&[true; 3]), observed(&[true; 3]));
    let with = |version: &str| {
        let broker = spec(|spec| spec.version = Some(version.into()));
        let status = next(&BrokerStatus::default(), &broker, &view(&pods, Answer::Answered(&observed)), at(1));
        condition_of(&status, "Ready").1.to_owned()
    };
    for version in ["4", "4.3", "4.3.6"] {
        assert_eq!(with(version), "Ready", "{version}");
    }
    for version in ["3", "4.30", "4.2", "4.3.60"] {
        assert_eq!(with(version), "VersionMismatch", "{version}");
    }
}

#[test]
fn an_alarm_is_not_ready() {
    let mut observed = observed(&[true; 3]);
    observed.nodes[1].alarms = vec!["disk".into()];
    let status = next(&formed(), &spec(|_| {}), &view(&pods(&[true; 3]), Answer::Answered(&observed)), at(20));
    assert_eq!(condition_of(&status, "Ready"), ("False", "ResourceAlarm"));
    assert_eq!(status.nodes[1].alarms, ["disk"]);
}

#[test]
fn volumes_that_do_not_grow_set_a_condition() {
    let (pods, observed) = (pods(&[true; 3]), observed(&[true; 3]));
    let storage = NotGrown { reason: GROWTH_REFUSED, message: "the class does not expand".into() };
    let missing = Missing { storage: Some(storage), ..Missing::default() };
    let refused = Observations { missing: &missing, ..view(&pods, Answer::Answered(&observed)) };
    let status = next(&formed(), &spec(|_| {}), &refused, at(20));
    assert_eq!(condition_of(&status, "VolumesGrown"), ("False", "GrowthRefused"));
    assert_eq!(condition_of(&status, "Ready"), ("True", "Ready"));
    let healed = next(&status, &spec(|_| {}), &view(&pods, Answer::Answered(&observed)), at(30));
    assert!(conditions::get(&healed.conditions, "VolumesGrown").is_none());
}

#[test]
fn a_restart_in_progress_is_in_ready() {
    let (pods, observed) = (pods(&[true; 3]), observed(&[true; 3]));
    let work = Decision { message: Some("1 of 3 done".into()), ..Decision::default() };
    let status =
        next(&formed(), &spec(|_| {}), &Observations { work: &work, ..view(&pods, Answer::Answered(&observed)) }, at(20));
    assert!(conditions::get(&status.conditions, "Ready").unwrap().message.contains("1 of 3 done"));
}

#[test]
fn a_pause_keeps_the_last_observed_state() {
    let before = formed();
    let after = paused(&before, &spec(|_| {}), at(20));
    assert_eq!(condition_of(&after, "Reconciling"), ("False", "Paused"));
    assert_eq!(condition_of(&after, "Ready"), ("True", "Ready"));
    let on = next(&after, &spec(|_| {}), &view(&pods(&[true; 3]), Answer::Answered(&observed(&[true; 3]))), at(30));
    assert!(conditions::get(&on.conditions, "Reconciling").is_none());
}

#[test]
fn the_patch_leaves_the_fields_of_others_alone() {
    let mut before = formed();
    before.orphans.push(Orphan {
        virtual_host: "gone".into(),
        queues: 1,
        messages: Some(2),
        uncounted: None,
        since: Time(at(1)),
    });
    let mut after = next(
        &before,
        &spec(|_| {}),
        &view(&pods(&[true, true, false]), Answer::Answered(&observed(&[true, true, false]))),
        at(20),
    );
    after.orphans.clear();
    let patch = patch(&before, &after).unwrap();
    assert!(patch["status"].get("orphans").is_none() && patch["status"].get("nodes").is_some(), "{patch}");
}

#[test]
fn a_majority_serves() {
    let mut main = spec(|_| {});
    assert!(!serves(&main));
    main.status = Some(formed());
    assert!(serves(&main));
    for node in &mut main.status.as_mut().unwrap().nodes[..2] {
        node.running = false;
    }
    assert!(!serves(&main));
}

#[test]
fn i10_a_broker_is_as_safe_as_its_weakest_queue() {
    let (pods, observed) = (pods(&[true; 3]), observed(&[true; 3]));
    let with = |weakest| {
        let work = Decision { weakest, ..Decision::default() };
        let status =
            next(&formed(), &spec(|_| {}), &Observations { work: &work, ..view(&pods, Answer::Answered(&observed)) }, at(20));
        let safe = condition_of(&status, types::QUORUM_SAFE);
        (safe.0.to_owned(), safe.1.to_owned(), status.failures_survived)
    };
    let safe = ("True".to_owned(), "Ready".to_owned(), Some(1));
    assert_eq!(with(None), safe);
    assert_eq!(with(Some(WeakestQueue { spare: 1, queue: "shop/q".into() })), safe);
    let weak = ("False".to_owned(), "MembersMissing".to_owned(), Some(0));
    assert_eq!(with(Some(WeakestQueue { spare: 0, queue: "shop/q".into() })), weak);
}

#[test]
fn slow_answers_set_a_condition_until_they_are_quick_again() {
    let answer = |before: &BrokerStatus, millis| {
        let observed = ObservedCluster { response_time: Duration::from_millis(millis), ..observed(&[true; 3]) };
        next(before, &spec(|_| {}), &view(&pods(&[true; 3]), Answer::Answered(&observed)), at(20))
    };
    let (before, slow) = (formed(), answer(&formed(), 1_500));
    assert_eq!((condition_of(&slow, OVERLOADED), condition_of(&slow, "Ready").0), (("True", SLOW_ANSWERS), "True"));
    assert_eq!(transitions(&before, &slow).len(), 1);
    let between = answer(&slow, 900);
    assert_eq!(condition_of(&between, OVERLOADED).0, "True");
    assert!(conditions::get(&answer(&between, 500).conditions, OVERLOADED).is_none());
    assert!(conditions::get(&answer(&before, 900).conditions, OVERLOADED).is_none());
}

/// Seen: with a tenth of the processors the probe was quick most of the time, while hundreds of Queues waited.
#[test]
fn slow_declarations_count_as_overload_while_all_nodes_run() {
    let is_overloaded = |running: [bool; 3]| {
        let observed = ObservedCluster { declares_slowly: true, ..observed(&running) };
        answers_slowly(&next(&formed(), &spec(|_| {}), &view(&pods(&running), Answer::Answered(&observed)), at(20)))
    };
    assert!(is_overloaded([true; 3]) && !is_overloaded([true, true, false]));
}

#[test]
fn a_users_certificate_that_expires_soon_sets_a_condition() {
    const DAY: i64 = 86_400;
    let own = spec(|spec| {
        spec.tls = Tls { mode: TlsMode::Secret, secret_ref: Some(LocalRef { name: "mine".into() }), ..Tls::default() }
    });
    let (pods, observed) = (pods(&[true; 3]), observed(&[true; 3]));
    let after = |before: &BrokerStatus, expiry| {
        let view = Observations { certificate_expiry: Some(at(expiry)), ..view(&pods, Answer::Answered(&observed)) };
        next(before, &own, &view, at(20))
    };
    assert!(conditions::get(&after(&formed(), 20 * DAY).conditions, CERTIFICATE_EXPIRING).is_none());
    let soon = after(&formed(), 13 * DAY);
    assert_eq!(condition_of(&soon, CERTIFICATE_EXPIRING), ("True", "ExpiresSoon"));
    let message = &conditions::get(&soon.conditions, CERTIFICATE_EXPIRING).unwrap().message;
    assert!(message.contains("the Secret mine expires at 1970-01-14"), "{message}");
    let expired = after(&soon, 20);
    assert_eq!(condition_of(&expired, CERTIFICATE_EXPIRING), ("True", "Expired"));
    assert_eq!(
        (transitions(&formed(), &soon).len(), transitions(&soon, &soon).len(), transitions(&soon, &expired).len()),
        (1, 0, 1)
    );
    assert!(conditions::get(&after(&expired, 90 * DAY).conditions, CERTIFICATE_EXPIRING).is_none(), "renewed");
}

#[test]
fn low_memory_is_reported_before_the_alarm_and_until_there_is_room_again() {
    let mut status = formed();
    for (memory_percent, is_low) in
        [(Some(79), false), (Some(80), true), (None, true), (Some(71), true), (Some(70), false), (None, false)]
    {
        let observed = ObservedCluster { memory_percent, ..observed(&[true; 3]) };
        status = next(&status, &spec(|_| {}), &view(&pods(&[true; 3]), Answer::Answered(&observed)), at(20));
        let reason = conditions::get(&status.conditions, OVERLOADED).map(|condition| condition.reason.as_str());
        assert_eq!((reason, condition_of(&status, "Ready").0), (is_low.then_some(MEMORY_LOW), "True"), "{memory_percent:?}");
    }
}
