//! Number of nodes that may fail before a Queue stops.
//!
//! A quorum queue works while a majority of its members runs. The Broker's condition `QuorumSafe` reports the weakest of
//! all queues. This module reports the weakest of the queues that one Queue or Subscription has at the broker.

use entente_crds::condition::{reasons, types};
use entente_crds::queue::QueueStatus;
use jiff::Timestamp;

use super::partitions;
use super::validate::{DeadLetters, Settings};
use crate::conditions::{self, Status};
use crate::resource::{BrokerView, NotReady, Outcome};
use crate::topology::model::QueueKind;
use crate::topology::names::{dead_letter_queue, pod_of_node};
use crate::topology::observed::{NodeName, ObservedQueue, ObservedVirtualHost};

type NamedQueue<'a> = (&'a str, &'a ObservedQueue);

/// Returns why an object is not ready if one of its queues has lost its majority.
pub fn majority_lost(settings: &Settings, observed: &ObservedVirtualHost) -> Option<NotReady> {
    let (spare, (name, queue)) = weakest(main_queues(settings, observed))?;
    (spare < 0).then(|| NotReady {
        reason: reasons::QUORUM_LOST,
        message: format!(
            "{}. Goes on by itself then. Where their data is gone for good, entente-accept-loss on a node that has data goes on without it: see \"When the data of a majority is gone\" in docs/failures.md",
            no_majority(name, queue, spare)
        ),
    })
}

/// Sets `failuresSurvived` and the condition `QuorumSafe`. Both are removed if the members are unknown.
pub fn set_status(status: &mut QueueStatus, outcome: &Outcome, view: BrokerView<'_, Settings>, now: Timestamp) {
    if let Outcome::Unreachable { reason, message } = outcome {
        set_unknown(status, reason, message, now);
        return;
    }
    let BrokerView { settings: Some(settings), observed: Some(observed), .. } = view else { return };
    let dead = match settings.dead_letters {
        DeadLetters::Own => find(&dead_letter_queue(&settings.name), observed),
        DeadLetters::Discard | DeadLetters::Queue(_) => None,
    };
    let Some((spare, (name, queue))) = weakest(main_queues(settings, observed).into_iter().chain(dead)) else {
        status.failures_survived = None;
        conditions::remove(&mut status.conditions, types::QUORUM_SAFE);
        return;
    };
    status.failures_survived = Some(i32::try_from(spare.max(0)).unwrap_or(i32::MAX));
    let (all, missing) = (queue.members.len(), missing(queue));
    let running = all - missing.len();
    let (holds, reason, message) = match (spare, all) {
        (1.., _) => (Status::True, reasons::READY, format!("{running} of {all} members run: {spare} more may fail")),
        (0, 1) => {
            let message = format!("{name} has one member, on {}: it stops with that node", nodes(&queue.members).join(", "));
            (Status::False, reasons::SINGLE_MEMBER, message)
        }
        (0, _) => {
            let missing = if missing.is_empty() { String::new() } else { format!("; missing: {}", missing.join(", ")) };
            let message = format!("{running} of {all} members of {name} run: it would stop with the next failure{missing}");
            (Status::False, reasons::MEMBERS_MISSING, message)
        }
        _ => (Status::False, reasons::QUORUM_LOST, no_majority(name, queue, spare)),
    };
    conditions::set(&mut status.conditions, types::QUORUM_SAFE, holds, reason, message, status.observed_generation, now);
}

/// Sets the condition to `Unknown`: what was observed before the broker stopped answering proves no safety now.
fn set_unknown(status: &mut QueueStatus, reason: &'static str, message: &str, now: Timestamp) {
    status.failures_survived = None;
    if conditions::get(&status.conditions, types::QUORUM_SAFE).is_some() {
        let (generation, message) = (status.observed_generation, message.to_owned());
        conditions::set(&mut status.conditions, types::QUORUM_SAFE, Status::Unknown, reason, message, generation, now);
    }
}

/// Returns the queues that messages are sent to and received from.
fn main_queues<'a>(settings: &'a Settings, observed: &'a ObservedVirtualHost) -> Vec<NamedQueue<'a>> {
    match settings.partitions {
        Some(_) => {
            partitions::existing(&settings.name, observed).into_iter().map(|(name, queue)| (name.as_str(), queue)).collect()
        }
        None => find(&settings.name, observed).into_iter().collect(),
    }
}

fn find<'a>(name: &str, observed: &'a ObservedVirtualHost) -> Option<NamedQueue<'a>> {
    observed.queues.get_key_value(name).map(|(name, queue)| (name.as_str(), queue))
}

fn weakest<'a>(queues: impl IntoIterator<Item = NamedQueue<'a>>) -> Option<(i64, NamedQueue<'a>)> {
    let known = queues.into_iter().filter_map(|(name, queue)| Some((queue.spare_members()?, (name, queue))));
    known.min_by_key(|(spare, _)| *spare)
}

fn no_majority(name: &str, queue: &ObservedQueue, spare: i64) -> String {
    let (all, missing) = (queue.members.len(), missing(queue));
    // The messages of a stream can be read from each replica.
    let stands_still = if queue.kind == QueueKind::Stream { "accepts nothing" } else { "accepts and delivers nothing" };
    format!(
        "{} of {all} members of {name} run, which is no majority: it {stands_still} until {} of {} {} back",
        all - missing.len(),
        -spare,
        missing.join(", "),
        if spare == -1 { "is" } else { "are" }
    )
}

fn missing(queue: &ObservedQueue) -> Vec<&str> {
    nodes(queue.members.iter().filter(|member| !queue.online.contains(member)))
}

fn nodes<'a>(names: impl IntoIterator<Item = &'a NodeName>) -> Vec<&'a str> {
    names.into_iter().map(|name| pod_of_node(name)).collect()
}

#[cfg(test)]
mod tests {
    use entente_crds::{Broker, Queue};
    use serde_json::{Value, json};

    use super::*;
    use crate::resource::TopologyResource;

    const ALL: [&str; 3] = ["a", "b", "c"];

    fn queue(members: &[&str], online: &[&str]) -> ObservedQueue {
        let nodes = |names: &[&str]| names.iter().map(|name| format!("rabbit@{name}.nodes.ns.svc").into()).collect();
        ObservedQueue { members: nodes(members), online: nodes(online), ..ObservedQueue::declared(QueueKind::Quorum) }
    }

    struct Reported {
        holds: String,
        reason: String,
        message: String,
        survived: i32,
        ready: Option<NotReady>,
    }

    fn reported(spec: Value, queues: &[(&str, ObservedQueue)]) -> Option<Reported> {
        let settings = Queue::new("q", serde_json::from_value(spec).unwrap()).validate().unwrap();
        let queues = queues.iter().map(|(name, queue)| ((*name).to_owned(), queue.clone())).collect();
        let observed = ObservedVirtualHost { queues, ..ObservedVirtualHost::default() };
        let broker = Broker::new("main", serde_json::from_value(json!({})).unwrap());
        let view = BrokerView { broker: &broker, virtual_host: "shop", settings: Some(&settings), observed: Some(&observed) };
        let mut status = QueueStatus::default();
        set_status(&mut status, &Outcome::Ready, view, Timestamp::UNIX_EPOCH);
        let found = conditions::get(&status.conditions, types::QUORUM_SAFE)?;
        let (holds, reason, message) = (found.status.clone(), found.reason.clone(), found.message.clone());
        let reported =
            Reported { holds, reason, message, survived: status.failures_survived?, ready: majority_lost(&settings, &observed) };
        let unreachable = Outcome::Unreachable { reason: reasons::BROKER_UNREACHABLE, message: "no answer".into() };
        set_status(&mut status, &unreachable, view, Timestamp::UNIX_EPOCH);
        let found = conditions::get(&status.conditions, types::QUORUM_SAFE)?;
        assert_eq!(
            (found.status.as_str(), status.failures_survived),
            ("Unknown", None),
            "nobody is safe by what was seen before"
        );
        Some(reported)
    }

    fn of_one(members: &[&str], online: &[&str]) -> Reported {
        reported(json!({}), &[("q", queue(members, online))]).unwrap()
    }

    #[test]
    fn i10_the_number_of_members_that_may_fail_is_reported() {
        let whole = of_one(&ALL, &ALL);
        assert_eq!(
            (whole.holds.as_str(), whole.survived, whole.message.as_str()),
            ("True", 1, "3 of 3 members run: 1 more may fail")
        );
        let five = ["a", "b", "c", "d", "e"];
        assert_eq!((of_one(&five, &five).survived, of_one(&five, &five[1..]).survived), (2, 1));
        assert_eq!(whole.ready, None);
    }

    #[test]
    fn i10_a_bare_majority_serves_and_is_not_safe() {
        let bare = of_one(&ALL, &["a", "b"]);
        assert_eq!((bare.holds.as_str(), bare.survived, bare.reason.as_str()), ("False", 0, reasons::MEMBERS_MISSING));
        assert!(bare.message.ends_with("next failure; missing: c"), "{}", bare.message);
        assert_eq!(bare.ready, None);
        let even = of_one(&["a", "b"], &["a", "b"]);
        assert_eq!(even.message, "2 of 2 members of q run: it would stop with the next failure");
        let single = of_one(&["a"], &["a"]);
        assert_eq!((single.holds.as_str(), single.reason.as_str(), single.ready), ("False", reasons::SINGLE_MEMBER, None));
    }

    #[test]
    fn i10_less_than_a_majority_serves_nobody() {
        let lost = of_one(&ALL, &["a"]);
        assert_eq!((lost.holds.as_str(), lost.survived, lost.reason.as_str()), ("False", 0, reasons::QUORUM_LOST));
        assert!(lost.message.starts_with("1 of 3") && lost.message.ends_with("until 1 of b, c is back"), "{}", lost.message);
        let ready = lost.ready.unwrap();
        assert!(ready.reason == reasons::QUORUM_LOST && ready.message.starts_with(&lost.message), "{ready}");
        assert!(of_one(&ALL, &[]).message.ends_with("until 2 of a, b, c are back"));
        assert_eq!(of_one(&["a"], &[]).reason, reasons::QUORUM_LOST);
    }

    #[test]
    fn i10_the_weakest_partition_counts() {
        let spec = json!({"partitions": {"count": 2, "by": "k"}});
        let parts = [("part.q.0", queue(&ALL, &ALL)), ("part.q.1", queue(&ALL, &["c"]))];
        let reported = reported(spec, &parts).unwrap();
        assert!(reported.message.contains("part.q.1") && reported.ready.is_some(), "{}", reported.message);
    }

    #[test]
    fn i6_a_second_reconcile_changes_nothing() {
        for (spec, name) in [(json!({}), "q"), (json!({"partitions": {"count": 2, "by": "k"}}), "part.q.0")] {
            let mut object = Queue::new("q", serde_json::from_value(spec).unwrap());
            let settings = object.validate().unwrap();
            let broker = Broker::new("main", serde_json::from_value(json!({})).unwrap());
            let queues = [(name.to_owned(), queue(&ALL, &ALL))].into();
            let observed = ObservedVirtualHost { queues, ..ObservedVirtualHost::default() };
            let view = BrokerView { broker: &broker, virtual_host: "shop", settings: Some(&settings), observed: Some(&observed) };
            let mut reconcile = |second| {
                let status = object.next_status(&Outcome::Ready, Some(view), Timestamp::from_second(second).unwrap());
                object.status = Some(status.clone());
                status
            };
            let first = reconcile(0);
            assert!(conditions::is_true(&first.conditions, types::QUORUM_SAFE));
            assert_eq!(reconcile(60), first, "{name}");
        }
    }

    /// The queue itself works without its dead-letter queue.
    #[test]
    fn dead_letters_count_for_safety_alone() {
        let dead = || [("q", queue(&ALL, &ALL)), ("q.dead", queue(&ALL, &["c"]))];
        let own = reported(json!({}), &dead()).unwrap();
        assert_eq!((own.reason.as_str(), own.ready), (reasons::QUORUM_LOST, None));
        assert!(own.message.contains("q.dead"), "{}", own.message);
        assert_eq!(reported(json!({"deadLetter": {"discard": true}}), &dead()).unwrap().holds, "True");
    }

    #[test]
    fn i5_nothing_is_reported_of_unknown_members() {
        assert!(reported(json!({}), &[]).is_none());
        assert!(reported(json!({}), &[("q", queue(&[], &[]))]).is_none());
    }
}
