//! Decides which nodes the client Service includes.
//!
//! Prevents this failure: Kubernetes keeps a node whose machine is down in its Services for 40 s, and a stopped
//! process for as long as its readiness probe needs. Until then, every connection to that node fails or hangs.
//!
//! The client Service selects pods by a label. The operator sets this label to `false` on a pod whose node does not
//! answer. The pod template sets the label to `true`, and Kubernetes still applies its own readiness. So without an
//! operator, nodes enter and leave the Service as in any other Service (invariant I9).
//!
//! The operator removes a node only while a majority of the nodes answers. Without a majority, the operator itself
//! may be the one that is cut off.

use std::collections::BTreeMap;
use std::time::Duration;

use entente_crds::BrokerStatus;
use entente_crds::broker::{WorkKind, WorkStep};
use entente_crds::meta::SERVING_LABEL;
use k8s_openapi::api::core::v1::Pod;

/// Time without an answer after which a node is removed from the Service. A busy node answers within milliseconds,
/// and a node that pauses for garbage collection within tenths of a second.
pub const MIN_SILENCE: Duration = Duration::from_millis(700);
/// Time without an answer after which even an overloaded node is removed. The other nodes give it up about then.
const MAX_SILENCE: Duration = Duration::from_secs(15);
/// The time limit of a slow node is this factor times its slowest recent answer. A node that lacks processor time answers
/// most probes quickly, and then none for seconds.
const SLOWNESS_FACTOR: u32 = 20;
/// Most that one answer adds to a node's slowest recent answer. A single pause does not make a slow node.
const SLOWNESS_STEP: Duration = Duration::from_millis(200);
/// Time without an answer after which a node does not count for the majority.
const MAJORITY_SILENCE: Duration = Duration::from_millis(500);
/// Shortest and longest timeout of a probe. In between, the timeout is `TIMEOUT_FACTOR` times the node's recent
/// response time. A probe that gives up before a busy node answers, and then starts again, never receives an answer.
pub const PROBE_TIMEOUT: std::ops::RangeInclusive<Duration> = Duration::from_millis(300)..=Duration::from_secs(3);
const TIMEOUT_FACTOR: u32 = 5;
/// Number of consecutive refused connections after which a node is removed from the Service. No process listens then,
/// so waiting is useless. The number is more than one, because a listener restarts when its certificate changes.
const REFUSALS: u32 = 2;
/// Number of consecutive answers after which a node is added to the Service again.
const ANSWERS: u32 = 2;

/// Returns the label by which the client Service selects pods.
pub fn label(serving: bool) -> BTreeMap<String, String> {
    BTreeMap::from([(SERVING_LABEL.to_owned(), serving.to_string())])
}

/// Returns whether the client Service selects a pod by its label.
pub fn is_labelled(pod: &Pod) -> bool {
    pod.metadata.labels.as_ref().and_then(|labels| labels.get(SERVING_LABEL)).is_some_and(|value| value == "true")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeResult {
    /// The node answered, with any response.
    Answered,
    /// The node's host answered that no process listens on the port.
    Refused,
    NoAnswer,
}

/// A summary of the probes of a node so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProbeHistory {
    answers: u32,
    refusals: u32,
    /// Time since the last answer, or since the first probe.
    silent_for: Duration,
    /// Longest recent duration of a probe, answered or not. Halves within five quicker ones.
    response_time: Duration,
    /// Longest recent time for an answer. Halves within 90 quicker ones, which take 18 s.
    slowest_answer: Duration,
}

impl ProbeHistory {
    /// Adds the result of a probe that took this long.
    #[must_use]
    pub fn with_result(self, beat: ProbeResult, took: Duration) -> Self {
        // An old maximum loses its weight with each probe.
        let response_time = took.max(self.response_time * 7 / 8);
        match beat {
            ProbeResult::Answered => {
                let answers = self.answers.saturating_add(1);
                let slowest_answer = took.clamp(self.slowest_answer * 127 / 128, self.slowest_answer + SLOWNESS_STEP);
                Self { answers, refusals: 0, silent_for: Duration::ZERO, response_time, slowest_answer }
            }
            ProbeResult::Refused => Self { answers: 0, refusals: self.refusals.saturating_add(1), response_time, ..self },
            ProbeResult::NoAnswer => Self { answers: 0, refusals: 0, response_time, ..self },
        }
    }

    /// Returns the summary at a time that is `silent_for` after the last answer, whether or not a probe is running.
    #[must_use]
    pub fn without_answer_for(self, silent_for: Duration) -> Self {
        Self { answers: if silent_for < MAJORITY_SILENCE { self.answers } else { 0 }, silent_for, ..self }
    }

    /// Returns the summary of a node that has not served since `earlier`. The answer that ends an outage comes late, and must not
    /// delay the removal in the next outage.
    #[must_use]
    pub fn out_of_service_since(self, earlier: Self) -> Self {
        Self { slowest_answer: self.slowest_answer.min(earlier.slowest_answer), ..self }
    }

    /// Returns the longest recent duration of a probe.
    fn slowness(&self) -> Duration {
        self.response_time.max(self.slowest_answer)
    }

    /// Returns the timeout of the next probe.
    pub fn timeout(&self) -> Duration {
        (self.slowness() * TIMEOUT_FACTOR).clamp(*PROBE_TIMEOUT.start(), *PROBE_TIMEOUT.end())
    }

    /// Returns whether the node counts as down. `limit` is the allowed time without an answer.
    fn is_down_after(&self, limit: Duration) -> bool {
        self.answers == 0 && (self.refusals >= REFUSALS || self.silent_for >= limit)
    }

    /// Returns whether the node may be added to the Service.
    pub fn may_serve(&self) -> bool {
        self.answers >= ANSWERS
    }
}

/// The pod of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Node<'a> {
    pub pod: &'a str,
    /// Whether Kubernetes reports the pod as ready. A pod that is not ready is in no Service.
    pub ready: bool,
    /// Whether the client Service selects the pod by its label.
    pub labelled: bool,
    /// Whether the status of its Broker says that the nodes answer slowly.
    pub answers_slowly: bool,
    pub probe_history: ProbeHistory,
}

/// A change of a pod's label.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub pod: String,
    /// Whether the client Service is to select the pod.
    pub serve: bool,
}

/// Returns the node that planned work removes from the client Service, according to the status.
pub fn leaving_node(status: &BrokerStatus) -> Option<&str> {
    let work = status.work.as_ref()?;
    // A node that is being removed from the cluster does not come back into the Service.
    let leaves = work.kind == WorkKind::Removal || (work.kind == WorkKind::Restart && work.step <= WorkStep::ClosingConnections);
    work.node.as_deref().filter(|_| leaves)
}

/// Returns whether a majority of the nodes answers. Without a majority, the operator itself may be cut off.
pub fn majority_answers(declared: i32, nodes: &[Node<'_>]) -> bool {
    let answering = nodes.iter().filter(|node| node.probe_history.answers > 0).count();
    let size = usize::try_from(declared).unwrap_or(0).max(nodes.len());
    size > 1 && answering > size / 2
}

/// Returns the time without an answer after which a node counts as down. It is longer if this node was slow lately, or all
/// the others were.
fn silence_limit(node: &Node<'_>, nodes: &[Node<'_>]) -> Duration {
    if node.answers_slowly {
        return MAX_SILENCE;
    }
    let answering = nodes.iter().map(|node| node.probe_history).filter(|history| history.answers > 0);
    let quickest = answering.map(|history| history.slowness()).min().unwrap_or_default();
    (node.probe_history.slowest_answer.max(quickest) * SLOWNESS_FACTOR).clamp(MIN_SILENCE, MAX_SILENCE)
}

/// Returns whether a node counts as down, by how quickly it and the other nodes have answered lately.
pub fn is_down(node: &Node<'_>, nodes: &[Node<'_>]) -> bool {
    node.probe_history.is_down_after(silence_limit(node, nodes))
}

/// Returns the labels to change. `declared` is the declared number of nodes, which may be smaller than the existing
/// number. `leaving` is the node that is about to be restarted or removed.
pub fn changes(declared: i32, nodes: &[Node<'_>], leaving: Option<&str>) -> Vec<Change> {
    let may_remove = majority_answers(declared, nodes);
    let change = |node: &Node<'_>| {
        let serve = match node.labelled {
            true if may_remove && node.ready && (is_down(node, nodes) || leaving == Some(node.pod)) => false,
            false if node.probe_history.may_serve() && leaving != Some(node.pod) => true,
            _ => return None,
        };
        Some(Change { pod: node.pod.to_owned(), serve })
    };
    nodes.iter().filter_map(change).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUICK: Duration = Duration::from_millis(5);
    const WELL: ProbeHistory =
        ProbeHistory { answers: 9, refusals: 0, silent_for: Duration::ZERO, response_time: QUICK, slowest_answer: QUICK };

    fn unanswered(millis: u64) -> ProbeHistory {
        WELL.without_answer_for(Duration::from_millis(millis))
    }

    fn node(pod: &str, labelled: bool, pulse: ProbeHistory) -> Node<'_> {
        Node { pod, ready: true, labelled, answers_slowly: false, probe_history: pulse }
    }

    fn changed_labels(nodes: &[Node<'_>]) -> Vec<(String, bool)> {
        changes(3, nodes, None).into_iter().map(|change| (change.pod, change.serve)).collect()
    }

    #[test]
    fn a_node_without_an_answer_is_removed_in_time_and_not_before() {
        let with = |pulse| changed_labels(&[node("a", true, WELL), node("b", true, pulse), node("c", true, WELL)]);
        assert!(with(unanswered(699)).is_empty());
        assert_eq!(with(unanswered(700)), [("b".to_owned(), false)]);
    }

    #[test]
    fn refused_connections_count_at_once_and_one_alone_does_not() {
        let once = WELL.with_result(ProbeResult::Refused, QUICK);
        let twice = once.with_result(ProbeResult::Refused, QUICK);
        let with = |pulse| changed_labels(&[node("a", true, WELL), node("b", true, pulse), node("c", true, WELL)]);
        assert!(with(once).is_empty());
        assert_eq!(with(twice), [("b".to_owned(), false)]);
        assert!(with(once.with_result(ProbeResult::Answered, QUICK).with_result(ProbeResult::Refused, QUICK)).is_empty());
    }

    #[test]
    fn it_comes_back_after_two_answers() {
        let once = unanswered(5_000).with_result(ProbeResult::Answered, QUICK);
        let with = |pulse| changed_labels(&[node("a", true, WELL), node("b", false, pulse), node("c", true, WELL)]);
        assert!(with(once).is_empty());
        assert_eq!(with(once.with_result(ProbeResult::Answered, Duration::ZERO)), [("b".to_owned(), true)]);
    }

    /// Seen: with a tenth of the processor time, healthy nodes left the Service by turns.
    #[test]
    fn where_all_are_slow_the_time_limit_is_longer() {
        let took = |millis| WELL.with_result(ProbeResult::Answered, Duration::from_millis(millis));
        let with = |others: ProbeHistory, millis| {
            changed_labels(&[node("a", true, others), node("b", true, unanswered(millis)), node("c", true, others)])
        };
        assert!(with(took(400), 7_999).is_empty());
        assert_eq!(with(took(400), 8_000).len(), 1);
        let mut again = took(400);
        for _ in 0..320 {
            again = again.with_result(ProbeResult::Answered, QUICK);
        }
        assert_eq!(with(again, 700).len(), 1, "a minute later it is forgotten");
        let late = took(400).without_answer_for(Duration::from_millis(500));
        assert!(with(late, 9_000).is_empty(), "no majority is prompt");
    }

    /// Seen: under overload the nodes were slow by turns, and answered within milliseconds in between.
    #[test]
    fn a_node_that_was_slow_seconds_ago_has_more_time() {
        let slow = (0..2).fold(WELL, |history, _| history.with_result(ProbeResult::Answered, Duration::from_millis(300)));
        let lately = (0..25).fold(slow, |history, _| history.with_result(ProbeResult::Answered, QUICK));
        let with = |pulse| changed_labels(&[node("a", true, WELL), node("b", true, pulse), node("c", true, WELL)]);
        assert!(with(lately.without_answer_for(Duration::from_secs(4))).is_empty());
        assert_eq!(with(lately.without_answer_for(Duration::from_secs(5))).len(), 1);
        let beside = [node("a", true, lately), node("b", true, unanswered(700)), node("c", true, WELL)];
        assert_eq!(changed_labels(&beside).len(), 1, "one slow node does not excuse another");
    }

    #[test]
    fn a_single_pause_delays_the_removal_by_a_few_seconds_at_most() {
        let paused = WELL.with_result(ProbeResult::Answered, Duration::from_secs(3));
        let silent = paused.without_answer_for(Duration::from_millis(4_100));
        assert_eq!(changed_labels(&[node("a", true, WELL), node("b", true, silent), node("c", true, WELL)]).len(), 1);
    }

    /// Seen: a node that was frozen for the second time stayed in the Service for 11 s.
    #[test]
    fn the_answer_that_ends_an_outage_gives_no_more_time() {
        let lost = unanswered(700);
        let back = lost.with_result(ProbeResult::Answered, Duration::from_millis(560)).out_of_service_since(lost);
        let again = back.with_result(ProbeResult::Answered, QUICK).without_answer_for(MIN_SILENCE);
        assert_eq!(changed_labels(&[node("a", true, WELL), node("b", true, again), node("c", true, WELL)]).len(), 1);
    }

    #[test]
    fn probes_without_an_answer_give_no_more_time() {
        let silent = WELL.with_result(ProbeResult::NoAnswer, Duration::from_millis(300)).without_answer_for(MIN_SILENCE);
        assert_eq!(changed_labels(&[node("a", true, WELL), node("b", true, silent), node("c", true, WELL)]).len(), 1);
    }

    #[test]
    fn an_overloaded_node_leaves_only_if_it_has_ended_or_the_others_give_it_up() {
        let with = |pulse| {
            changed_labels(&[
                node("a", true, WELL),
                Node { answers_slowly: true, ..node("b", true, pulse) },
                node("c", true, WELL),
            ])
        };
        assert!(with(unanswered(14_999)).is_empty());
        assert_eq!(with(unanswered(15_000)).len(), 1);
        assert_eq!(with(WELL.with_result(ProbeResult::Refused, QUICK).with_result(ProbeResult::Refused, QUICK)).len(), 1);
    }

    #[test]
    fn a_slow_node_gets_a_longer_timeout() {
        assert_eq!(WELL.timeout(), Duration::from_millis(300));
        let late = WELL.with_result(ProbeResult::NoAnswer, Duration::from_millis(300));
        assert_eq!(late.timeout(), Duration::from_millis(1_500));
        assert_eq!(late.with_result(ProbeResult::NoAnswer, Duration::from_millis(1_500)).timeout(), Duration::from_secs(3));
    }

    #[test]
    fn without_a_majority_no_node_is_removed() {
        let lost = unanswered(9_000);
        assert!(changed_labels(&[node("a", true, WELL), node("b", true, lost), node("c", true, lost)]).is_empty());
        assert!(changed_labels(&[node("a", true, lost), node("b", true, lost), node("c", true, lost)]).is_empty());
        // A missing pod counts as a node that does not answer.
        assert!(changed_labels(&[node("a", true, WELL), node("b", true, lost)]).is_empty());
        assert_eq!(
            changed_labels(&[node("a", false, WELL), node("b", true, lost)]),
            [("a".to_owned(), true)],
            "taking in always may"
        );
    }

    #[test]
    fn a_node_that_is_about_to_restart_is_removed_and_stays_out() {
        let with = |labelled| changes(3, &[node("a", true, WELL), node("b", labelled, WELL), node("c", true, WELL)], Some("b"));
        assert_eq!(with(true), [Change { pod: "b".into(), serve: false }]);
        assert!(with(false).is_empty());
        let lost = unanswered(9_000);
        assert!(changes(3, &[node("a", true, lost), node("b", true, WELL), node("c", true, lost)], Some("b")).is_empty());
        let status = |kind, step| {
            let work = serde_json::json!({"kind": kind, "node": "b", "step": step, "since": "2026-01-01T00:00:00Z"});
            serde_json::from_value::<BrokerStatus>(serde_json::json!({"work": work})).unwrap()
        };
        assert_eq!(leaving_node(&status("Restart", "ClosingConnections")), Some("b"));
        assert_eq!(leaving_node(&status("Restart", "Rejoining")), None);
        assert_eq!(leaving_node(&status("Switchover", "MovingLeaders")), None, "its clients stay where they are");
    }

    #[test]
    fn a_single_node_stays() {
        assert!(changes(1, &[node("a", true, unanswered(9_000))], None).is_empty());
    }

    #[test]
    fn a_pod_that_is_not_ready_needs_no_write() {
        let mut lost = node("b", true, unanswered(9_000));
        lost.ready = false;
        assert!(changed_labels(&[node("a", true, WELL), lost, node("c", true, WELL)]).is_empty());
    }

    #[test]
    fn a_node_without_a_probe_yet_is_left_alone() {
        assert!(
            changed_labels(&[node("a", true, WELL), node("b", true, ProbeHistory::default()), node("c", true, WELL)]).is_empty()
        );
        assert!(
            changed_labels(&[node("a", true, WELL), node("b", false, ProbeHistory::default()), node("c", true, WELL)]).is_empty()
        );
    }

    #[test]
    fn i6_nothing_changes_while_all_answer() {
        assert!(changed_labels(&[node("a", true, WELL), node("b", true, WELL), node("c", true, WELL)]).is_empty());
    }
}
