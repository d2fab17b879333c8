//! Decides the next step of planned work.

use crate::topology::names::pod_of_node;
use entente_crds::broker::{Switchover, SwitchoverOutcome, Work, WorkKind, WorkStep};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::member_placement::MEMBERS;
use super::node_removal::CHANGES;
use super::quorum_members::{MemberChange, Move, QueueStates, WeakestQueue};
use crate::broker::names;
use crate::broker::observed::{ObservedCluster, ObservedPod};
use crate::conditions::whole_second;

/// Seconds that the client Service has to stop selecting a node. The label normally changes in a fraction of a
/// second; a longer wait means that the task that sets the label is down.
pub(super) const LEAVING_LIMIT: i64 = 3;
/// Seconds for moving leaders. The node transfers the remaining leaders when it stops.
pub(super) const MOVING_LIMIT: i64 = 30;
/// Seconds for closing connections.
pub(super) const CLOSING_LIMIT: i64 = 10;
/// Seconds for spreading leaders evenly. An uneven spread is slower, but safe.
const BALANCING_LIMIT: i64 = 120;
/// Seconds after which a pod that is not ready counts as one that will never be ready. A node needs 5 to 20 s to
/// start.
const STUCK: i64 = 120;
/// Seconds for which every pod must have been ready if only Kubernetes can be asked. A queue member may need that
/// long to catch up.
const SETTLED: i64 = 60;
/// Seconds for spreading members evenly. Each move copies the content of a queue, and is not urgent.
const SPREADING_LIMIT: i64 = 1_800;
/// Number of leaders that are moved at a time.
pub(super) const MOVES: usize = 100;
/// Number of leaders that are moved at a time if the move is not urgent.
const BALANCING_MOVES: usize = 10;

/// The broker's answer about its nodes.
#[derive(Clone, Copy, Debug)]
pub enum BrokerAnswer<'a> {
    Answered {
        cluster: &'a ObservedCluster,
        members: MembersAnswer<'a>,
    },
    /// The broker missed an answer, or cannot be asked yet.
    Missed,
    /// The broker has missed several consecutive answers.
    Unreachable,
}

/// The broker's answer about the members of its queues.
#[derive(Clone, Copy, Debug)]
pub enum MembersAnswer<'a> {
    /// The state of the members.
    Known(&'a QueueStates),
    /// The broker has answered only once, or has not answered. The state needs two answers.
    Unknown,
    /// The broker's image is too old to report members.
    NotSupported,
}

/// The observations for the decision.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    /// Declared number of nodes.
    pub declared: i32,
    /// Number of nodes that should exist now. This is more than declared until surplus nodes have been removed.
    pub size: i32,
    /// The existing pods, sorted by name.
    pub pods: &'a [ObservedPod],
    pub broker_answer: BrokerAnswer<'a>,
    /// `status.work`.
    pub work: Option<&'a Work>,
    /// Value of the annotation that requests a switchover.
    pub requested_switchover: Option<&'a str>,
    /// `status.switchover`.
    pub last_switchover: Option<&'a Switchover>,
    /// Whether the leaders must be spread evenly.
    pub balance_due: bool,
    /// Whether a healthy node may be restarted at all.
    pub may_restart: bool,
}

impl View<'_> {
    /// Returns whether there is nothing to do, whatever the state of the queues' members is.
    pub fn has_no_work(&self) -> bool {
        let BrokerAnswer::Answered { cluster, .. } = self.broker_answer else { return false };
        let is_declared = |count: usize| i32::try_from(count) == Ok(self.declared);
        let is_answered = |asked: &str| self.last_switchover.is_some_and(|last| last.asked == asked);
        self.work.is_none()
            && !self.balance_due
            && self.requested_switchover.is_none_or(is_answered)
            && self.size == self.declared
            && is_declared(self.pods.len())
            && is_declared(cluster.nodes.len())
            && self.pods.iter().all(|pod| !pod.outdated)
    }
}

/// What the operator does now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Evict a pod. The disruption budget may refuse the eviction.
    Evict(String),
    /// Move leaders of queues.
    Move(Vec<Move>),
    /// Close client connections of a pod's node.
    Close {
        pod: String,
        /// Maximum number of connections to close.
        most: u32,
    },
    /// Add and remove members of queues.
    Change(Vec<MemberChange>),
    /// Set the number of replicas of the `StatefulSet`, one fewer than it has.
    Resize(i32),
    /// Stop RabbitMQ on a node and let the cluster forget that node. Holds RabbitMQ's name of the node. The operator
    /// repeats this until the cluster has forgotten the node.
    Remove(String),
}

/// The next step.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Decision {
    /// `status.work`.
    pub work: Option<Work>,
    /// What the operator does now.
    pub action: Option<Action>,
    /// What the operator does or waits for, as text for the user. `None` if there is no work.
    pub message: Option<String>,
    /// Whether the leaders are spread evenly, if that has changed.
    pub balanced: Option<bool>,
    /// `status.switchover`.
    pub switchover: Option<Switchover>,
    /// The queue that survives the fewest failures, if the broker reported it. No decision depends on it.
    pub weakest: Option<WeakestQueue>,
}

pub(super) const ASKING: &str = "the broker is asked for its queues' members";
const SPREADING: &str = "members of queues are spread over all nodes";

/// Decides the next step.
pub fn next(view: &View<'_>, now: Timestamp) -> Decision {
    let planner = Planner { view, now };
    let answered = view.last_switchover.filter(|answered| Some(answered.asked.as_str()) == view.requested_switchover);
    let unanswered = view.requested_switchover.filter(|_| answered.is_none());
    let mut decision = planner
        .maintain()
        .or_else(|| unanswered.map(|asked| planner.switchover(asked)))
        .or_else(|| planner.balance())
        .unwrap_or_default();
    decision.switchover = decision.switchover.or_else(|| answered.cloned());
    decision.message = decision.message.or_else(|| planner.why_surplus_node_stays());
    let reports_members = |members| matches!(members, MembersAnswer::Known(_) | MembersAnswer::Unknown);
    let can_balance =
        view.size > 1 && matches!(view.broker_answer, BrokerAnswer::Answered { members, .. } if reports_members(members));
    let stops_nodes = decision.work.as_ref().is_some_and(|work| matches!(work.kind, WorkKind::Restart | WorkKind::Removal));
    if can_balance && (stops_nodes || view.pods.iter().any(|pod| !pod.ready)) {
        decision.balanced = Some(false);
    }
    decision
}

pub(super) struct Planner<'a> {
    pub(super) view: &'a View<'a>,
    pub(super) now: Timestamp,
}

impl Planner<'_> {
    /// Decides about work that takes nodes down. A restart in progress is finished first. A node that is to be
    /// removed is not restarted.
    fn maintain(&self) -> Option<Decision> {
        let restarts = self.view.work.is_some_and(|work| work.kind == WorkKind::Restart);
        if restarts || self.view.pods.iter().any(|pod| pod.outdated && self.will_never_run(pod)) {
            return self.restart().or_else(|| self.removal());
        }
        self.removal().or_else(|| self.restart())
    }

    fn restart(&self) -> Option<Decision> {
        let current = self.view.work.filter(|work| work.kind == WorkKind::Restart);
        if !self.view.pods.iter().any(|pod| pod.outdated) {
            // The last restarted node may still be rejoining, and then the restart is not over.
            let why = self.stop_blocker(None).filter(|_| current.is_some())?;
            return Some(self.wait_for_rejoin(current, &why));
        }
        let waiting = || self.view.pods.iter().filter(|pod| pod.outdated && !pod.terminating);
        // A pod that will never run is replaced whatever the state of the others: the eviction costs nothing, and may
        // solve the problem.
        if let Some(stuck) = waiting().find(|pod| self.will_never_run(pod)) {
            return Some(self.evict(stuck, current));
        }
        let healthy = || waiting().filter(|pod| pod.ready);
        let begun = current.and_then(|work| healthy().find(|pod| work.node.as_ref() == Some(&pod.name)));
        // The pod with the highest ordinal is restarted first: when a cluster forms, the other nodes look for the
        // first node.
        let Some(candidate) = begun.or_else(|| healthy().max_by(|a, b| a.name.cmp(&b.name))) else {
            let why = self.stop_blocker(None).unwrap_or_else(|| "the pods are being replaced".to_owned());
            return Some(self.wait_for_rejoin(current, &why));
        };
        if !self.view.may_restart {
            let message = "a change waits: spec.disruption.maxUnavailable is 0, so no node may be restarted";
            return Some(Decision { message: Some(message.to_owned()), ..Decision::default() });
        }
        let Some(why) = self.stop_blocker(Some(&candidate.name)) else { return Some(self.prepare_restart(candidate, current)) };
        let own = current.filter(|work| work.node.as_ref() == Some(&candidate.name));
        match own {
            // The node serves clients again while another node is absent. If members are only behind for a moment,
            // the work continues.
            Some(_) if !self.absent(None).is_empty() => {
                Some(Decision { message: Some(format!("{}; {why}", self.progress())), ..Decision::default() })
            }
            Some(work) => Some(Decision {
                work: Some(work.clone()),
                message: Some(format!("{}; {why}", self.progress())),
                ..Decision::default()
            }),
            None => Some(self.wait_for_rejoin(current, &why)),
        }
    }

    /// Waits until the last restarted node has rejoined. Before the first restart, waits until the problem `why` is
    /// over.
    fn wait_for_rejoin(&self, current: Option<&Work>, why: &str) -> Decision {
        let work = current.and_then(|work| {
            let node = work.node.as_deref()?;
            let pod = self.view.pods.iter().find(|pod| pod.name == node);
            let stopping = pod.is_none_or(|pod| pod.terminating || pod.outdated);
            Some(self.step(
                current,
                WorkKind::Restart,
                Some(node),
                if stopping { WorkStep::Restarting } else { WorkStep::Rejoining },
            ))
        });
        Decision { work, message: Some(format!("{}; {why}", self.progress())), ..Decision::default() }
    }

    /// Prepares the restart of a node: everything before the eviction of its pod.
    fn prepare_restart(&self, pod: &ObservedPod, current: Option<&Work>) -> Decision {
        let name = &pod.name;
        let (Some(queue_states), true) = (self.queue_states(), self.view.size > 1) else { return self.evict(pod, current) };
        let own = current.filter(|work| work.node.as_ref() == Some(name) && work.step <= WorkStep::ClosingConnections);
        let mut work = own.cloned().unwrap_or_else(|| self.step(None, WorkKind::Restart, Some(name), WorkStep::LeavingService));
        let doing = |work: Work, action| Decision {
            work: Some(work),
            action,
            message: Some(format!("{}; {name} is taken out", self.progress())),
            ..Decision::default()
        };
        if work.step == WorkStep::LeavingService {
            if pod.serving && self.elapsed(&work) < LEAVING_LIMIT {
                return doing(work, None);
            }
            work = self.step(Some(&work), WorkKind::Restart, Some(name), WorkStep::MovingLeaders);
        }
        if work.step == WorkStep::MovingLeaders {
            if queue_states.leads(name) > 0 && self.elapsed(&work) < MOVING_LIMIT {
                return doing(work, Some(Action::Move(queue_states.move_leaders_off(name, MOVES))));
            }
            work = self.step(Some(&work), WorkKind::Restart, Some(name), WorkStep::ClosingConnections);
        }
        let left = queue_states.connections(name);
        if left > 0 && self.elapsed(&work) < CLOSING_LIMIT {
            return doing(work, Some(close_connections(name, left)));
        }
        self.evict(pod, Some(&work))
    }

    fn evict(&self, pod: &ObservedPod, current: Option<&Work>) -> Decision {
        Decision {
            work: Some(self.step(current, WorkKind::Restart, Some(&pod.name), WorkStep::Restarting)),
            action: Some(Action::Evict(pod.name.clone())),
            message: Some(format!("{}; {} restarts", self.progress(), pod.name)),
            ..Decision::default()
        }
    }

    fn switchover(&self, asked: &str) -> Decision {
        let ended = |outcome, message: String| Decision {
            switchover: Some(Switchover { asked: asked.to_owned(), outcome, message, at: Time(whole_second(self.now)) }),
            ..Decision::default()
        };
        let node = asked.split_whitespace().next().unwrap_or_default();
        if self.view.size == 1 {
            return ended(SwitchoverOutcome::Refused, "a single node has no other that could lead".to_owned());
        }
        if !self.view.pods.iter().any(|pod| pod.name == node) {
            let existing: Vec<&str> = self.view.pods.iter().map(|pod| pod.name.as_str()).collect();
            let message = format!("there is no node {node:?}; there are {}", existing.join(", "));
            return ended(SwitchoverOutcome::Refused, message);
        }
        let work = self.step(self.view.work, WorkKind::Switchover, Some(node), WorkStep::MovingLeaders);
        let message = |text: String| Some(format!("switchover: {text}"));
        let Some(queue_states) = self.queue_states() else {
            if matches!(self.view.broker_answer, BrokerAnswer::Answered { members: MembersAnswer::NotSupported, .. }) {
                return ended(SwitchoverOutcome::Refused, "the broker's image is too old to move leaders".to_owned());
            }
            let message = message(ASKING.to_owned());
            return Decision { work: Some(work), message, ..Decision::default() };
        };
        let left = queue_states.leads(node);
        if left == 0 {
            return ended(SwitchoverOutcome::Done, format!("{node} leads no queue"));
        }
        if self.elapsed(&work) >= MOVING_LIMIT {
            let example = queue_states.led_by(node).unwrap_or_default();
            let message = format!("{node} still leads {left} queues, such as {example}: no other member is in sync");
            return ended(SwitchoverOutcome::Incomplete, message);
        }
        let action = Some(Action::Move(queue_states.move_leaders_off(node, MOVES)));
        Decision { work: Some(work), action, message: message(format!("leaders of {node} are moved")), ..Decision::default() }
    }

    fn balance(&self) -> Option<Decision> {
        if !self.view.balance_due {
            return None;
        }
        if self.view.size == 1 {
            return Some(Decision { balanced: Some(true), ..Decision::default() });
        }
        let current = self.view.work.filter(|work| work.kind == WorkKind::Balance && work.step == WorkStep::MovingMembers);
        if let Some(why) = self.stop_blocker(None) {
            // A new member has to catch up. The spread of leaders waits for nothing else.
            let work = current.filter(|work| self.absent(None).is_empty() && self.elapsed(work) < SPREADING_LIMIT)?;
            return Some(Decision {
                work: Some(work.clone()),
                message: Some(format!("{SPREADING}; {why}")),
                ..Decision::default()
            });
        }
        // As long as new nodes have no members, no queue can have its leader there.
        let members = usize::try_from(self.view.size).unwrap_or(0).min(MEMBERS);
        let queue_states = self.queue_states().filter(|queue_states| !queue_states.has_queue_with_fewer_members_than(members))?;
        let work = self.step(current, WorkKind::Balance, None, WorkStep::MovingMembers);
        let changes = queue_states.spread_members(&self.running(self.view.declared), CHANGES);
        if !changes.is_empty() && self.elapsed(&work) < SPREADING_LIMIT {
            let message = Some(SPREADING.to_owned());
            return Some(Decision { work: Some(work), action: Some(Action::Change(changes)), message, ..Decision::default() });
        }
        let work = self.step(self.view.work, WorkKind::Balance, None, WorkStep::Balancing);
        let moves = queue_states.spread_leaders(BALANCING_MOVES);
        if moves.is_empty() || self.elapsed(&work) >= BALANCING_LIMIT {
            return Some(Decision { balanced: Some(true), ..Decision::default() });
        }
        let message = Some("leaders are spread over all nodes".to_owned());
        Some(Decision { work: Some(work), action: Some(Action::Move(moves)), message, ..Decision::default() })
    }

    /// Returns why no node may be taken down. With a pod, returns why the node of that pod may not.
    fn stop_blocker(&self, pod: Option<&str>) -> Option<String> {
        let absent = self.absent(None);
        if !absent.is_empty() {
            return Some(format!("waiting for {}", absent.join(", ")));
        }
        let ask = || Some(ASKING.to_owned());
        match self.view.broker_answer {
            // A single node has no other node to transfer leaders to or to wait for.
            _ if self.view.size == 1 => None,
            BrokerAnswer::Answered { members: MembersAnswer::Known(queue_states), .. } => queue_states.stop_blocker(pod),
            BrokerAnswer::Answered { members: MembersAnswer::Unknown, .. } | BrokerAnswer::Missed => ask(),
            BrokerAnswer::Answered { members: MembersAnswer::NotSupported, .. } => None,
            // The broker may reject the operator's credentials. Only a restart can change that.
            BrokerAnswer::Unreachable => {
                let settled = self.view.pods.iter().all(|pod| self.seconds_in_state(pod) >= SETTLED);
                (!settled).then(|| format!("the broker does not answer; waiting until all pods are ready for {SETTLED} s"))
            }
        }
    }

    /// Returns the pods that are missing, not ready, or not running members according to the broker. Ignores the pod
    /// `except`.
    pub(super) fn absent(&self, except: Option<&str>) -> Vec<String> {
        let is_member = |pod: &ObservedPod| match self.view.broker_answer {
            BrokerAnswer::Answered { cluster: seen, .. } => {
                seen.nodes.iter().any(|node| node.running && pod_of_node(&node.name) == pod.name)
            }
            BrokerAnswer::Missed | BrokerAnswer::Unreachable => true,
        };
        let counted = || self.view.pods.iter().filter(|pod| Some(pod.name.as_str()) != except);
        let absent_pods = counted().filter(|pod| pod.terminating || !pod.ready || !is_member(pod));
        let mut absent: Vec<String> = absent_pods.map(|pod| pod.name.clone()).collect();
        let existing = i32::try_from(counted().count()).unwrap_or(i32::MAX);
        // The ignored pod is either one of the expected pods, or already a surplus one.
        let is_of_these = except.is_some_and(|pod| names::ordinal(pod).is_some_and(|ordinal| ordinal < self.view.size));
        let expected = self.view.size - i32::from(is_of_these);
        if existing < expected {
            absent.push(format!("{} pods that are not there yet", expected - existing));
        }
        absent
    }

    /// Returns RabbitMQ's names of the running members among the first `first` nodes.
    pub(super) fn running(&self, first: i32) -> Vec<&str> {
        let BrokerAnswer::Answered { cluster: seen, .. } = self.view.broker_answer else { return Vec::new() };
        let is_first = |name: &str| names::ordinal(pod_of_node(name)).is_some_and(|ordinal| ordinal < first);
        seen.nodes.iter().filter(|node| node.running && is_first(&node.name)).map(|node| node.name.as_str()).collect()
    }

    pub(super) fn queue_states(&self) -> Option<&QueueStates> {
        match self.view.broker_answer {
            BrokerAnswer::Answered { members: MembersAnswer::Known(queue_states), .. } => Some(queue_states),
            BrokerAnswer::Answered { .. } | BrokerAnswer::Missed | BrokerAnswer::Unreachable => None,
        }
    }

    /// Returns whether a pod will never run as it is.
    fn will_never_run(&self, pod: &ObservedPod) -> bool {
        !pod.ready && !pod.terminating && (pod.not_running_reason.is_some() || self.seconds_in_state(pod) >= STUCK)
    }

    fn seconds_in_state(&self, pod: &ObservedPod) -> i64 {
        pod.ready_changed_at.map_or(0, |since| self.now.as_second() - since.as_second())
    }

    pub(super) fn elapsed(&self, work: &Work) -> i64 {
        self.now.as_second() - work.since.0.as_second()
    }

    /// Returns the work with this step. A step that is already in progress keeps its start time.
    pub(super) fn step(&self, current: Option<&Work>, kind: WorkKind, node: Option<&str>, step: WorkStep) -> Work {
        let same = current.filter(|work| work.kind == kind && work.node.as_deref() == node && work.step == step);
        same.cloned().unwrap_or_else(|| Work {
            kind,
            node: node.map(ToOwned::to_owned),
            step,
            since: Time(whole_second(self.now)),
        })
    }

    fn progress(&self) -> String {
        let done = self.view.pods.iter().filter(|pod| !pod.outdated && pod.ready).count();
        format!("restarting nodes one by one to take up a change: {done} of {} done", self.view.size)
    }
}

/// Returns the action that closes some of a node's connections. The connections are closed in batches, each smaller
/// than the one before: if all clients reconnected at once, they would overload the other nodes.
pub(super) fn close_connections(pod: &str, connections: u32) -> Action {
    Action::Close { pod: pod.to_owned(), most: (connections / 8).max(5) }
}

#[cfg(test)]
#[path = "next_step_tests.rs"]
mod tests;
