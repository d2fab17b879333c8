//! Explores every order in which the removal of nodes, crashes of the operator, one failure of a node and a change of
//! the declared number can occur.
//!
//! As in `model_tests`, the tested code is the real decision function. The model has some nodes, one queue with
//! members on up to three of them, and a smaller declared number of nodes, which may be raised again at any moment.

use std::collections::{BTreeMap, HashSet};

use entente_crds::broker::{Work, WorkKind, WorkStep};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::quorum_members::{Change, Member, Members, QueueMembers};
use super::{Action, BrokerAnswer, Decision, MembersAnswer, QueueStates, View, next, state_explorer};
use crate::broker::observed::{ObservedCluster, ObservedNode, ObservedPod};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Life {
    Ready,
    /// The operator stopped RabbitMQ. The pod exists.
    Stopped,
    Starting,
    /// The pod does not exist.
    Gone,
}

/// The state of a queue member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum MemberState {
    /// The member has all entries.
    Whole,
    /// The member has a vote and lacks entries, because its node was down.
    Behind,
    /// The member is new and has no vote.
    New,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Node {
    life: Life,
    /// Whether the cluster knows the node.
    known: bool,
    /// The node's member of the queue, if there is one.
    member: Option<MemberState>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Status {
    work: Option<(WorkKind, Option<String>, WorkStep)>,
    balance_due: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Act {
    Nothing,
    Lead(usize),
    Change(usize, bool),
    Remove(usize),
    Resize(usize),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct World {
    nodes: Vec<Node>,
    leader: Option<usize>,
    size: usize,
    declared: usize,
    status: Status,
    has_asked: bool,
    pending: Option<(Act, bool, Status)>,
    failures_left: u8,
    changes_of_mind_left: u8,
}

type Machine = fn(&View<'_>, Timestamp) -> Decision;

fn begin(size: usize, declared: usize, members: &[usize]) -> World {
    let node =
        |number: usize| Node { life: Life::Ready, known: true, member: members.contains(&number).then_some(MemberState::Whole) };
    World {
        nodes: (0..size).map(node).collect(),
        leader: members.last().copied(),
        size,
        declared,
        status: Status { work: None, balance_due: false },
        has_asked: false,
        pending: None,
        failures_left: 1,
        changes_of_mind_left: 1,
    }
}

/// Returns the state of a member after its node has stopped.
fn lags(member: MemberState) -> MemberState {
    if member == MemberState::New { MemberState::New } else { MemberState::Behind }
}

fn pod(node: usize) -> String {
    format!("main-broker-{node}")
}

fn name(node: usize) -> String {
    format!("rabbit@{}", pod(node))
}

fn number(name: &str) -> usize {
    name.rsplit('-').next().unwrap().parse().unwrap()
}

impl World {
    fn members(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.nodes.len()).filter(|node| self.nodes[*node].member.is_some())
    }

    /// Returns the number of running members with all entries.
    fn whole(&self) -> usize {
        self.members().filter(|node| self.is_whole(*node)).count()
    }

    fn is_whole(&self, node: usize) -> bool {
        self.nodes[node].life == Life::Ready && self.nodes[node].member == Some(MemberState::Whole)
    }

    fn elect(&mut self) {
        if self.leader.is_none_or(|leader| self.nodes[leader].life != Life::Ready || self.nodes[leader].member.is_none()) {
            let voters = || self.members().filter(|node| self.nodes[*node].member != Some(MemberState::New));
            let up = || voters().filter(|node| self.nodes[*node].life == Life::Ready);
            let majority = up().count() > voters().count() / 2;
            // If all voters run, one of them has all entries.
            let any = up().next().filter(|_| up().count() == voters().count());
            let next = up().find(|node| majority && self.is_whole(*node)).or(any);
            self.leader = next;
            if let Some(leader) = next {
                self.nodes[leader].member = Some(MemberState::Whole);
            }
        }
    }

    fn reconcile(&self, machine: Machine, late: bool) -> World {
        let since = Timestamp::from_second(1_000).unwrap();
        let now = Timestamp::from_second(if late { 5_000 } else { 1_000 }).unwrap();
        let observed_pod = |number: usize| ObservedPod {
            name: pod(number),
            ready: self.nodes[number].life == Life::Ready,
            ready_changed_at: Some(now),
            terminating: false,
            outdated: false,
            serving: false,
            not_running_reason: None,
        };
        let pods: Vec<ObservedPod> =
            (0..self.size).filter(|node| self.nodes[*node].life != Life::Gone).map(observed_pod).collect();
        let runs = |number: usize| self.nodes[number].life == Life::Ready;
        let observed_node = |number: usize| ObservedNode { name: name(number), running: runs(number), alarms: vec![] };
        let known = (0..self.nodes.len()).filter(|node| self.nodes[*node].known);
        let observed = ObservedCluster {
            nodes: known.map(observed_node).collect(),
            version: "4.3.6".into(),
            memory_percent: None,
            response_time: std::time::Duration::ZERO,
            declares_slowly: false,
        };
        let member = |number: usize| Member {
            node: name(number),
            runs: runs(number),
            votes: self.is_whole(number),
            written: u64::from(self.nodes[number].member == Some(MemberState::Whole)),
            committed: u64::from(self.leader == Some(number)),
        };
        let queue = QueueMembers {
            virtual_host: "shop".into(),
            name: "q".into(),
            leader: self.leader.map(name),
            members: self.members().map(member).collect(),
        };
        let members = Members { queues: vec![queue], bound: Some(BTreeMap::new()), ..Members::default() };
        let queue_states = QueueStates::new(&members, &members);
        let members_answer = if self.has_asked { MembersAnswer::Known(&queue_states) } else { MembersAnswer::Unknown };
        let work = self.status.work.clone().map(|(kind, node, step)| Work { kind, node, step, since: Time(since) });
        let view = View {
            declared: i32::try_from(self.declared).unwrap(),
            size: i32::try_from(self.size).unwrap(),
            pods: &pods,
            broker_answer: if observed.nodes.iter().any(|node| node.running) {
                BrokerAnswer::Answered { cluster: &observed, members: members_answer }
            } else {
                BrokerAnswer::Missed
            },
            work: work.as_ref(),
            requested_switchover: None,
            last_switchover: None,
            balance_due: self.status.balance_due,
            may_restart: true,
        };
        let decision = machine(&view, now);
        let act = match decision.action {
            None => Act::Nothing,
            Some(Action::Move(moves)) => moves.first().map_or(Act::Nothing, |step| Act::Lead(number(&step.to))),
            Some(Action::Change(changes)) => {
                changes.first().map_or(Act::Nothing, |change| Act::Change(number(&change.node), change.change == Change::Add))
            }
            Some(Action::Remove(node)) => Act::Remove(number(&node)),
            Some(Action::Resize(size)) => Act::Resize(usize::try_from(size).unwrap()),
            Some(other @ (Action::Evict(_) | Action::Close { .. })) => panic!("{other:?} of {self:?}"),
        };
        let status = Status {
            work: decision.work.map(|work| (work.kind, work.node, work.step)),
            balance_due: decision.balanced.map_or(self.status.balance_due, |balanced| !balanced),
        };
        World { pending: Some((act, false, status)), has_asked: true, ..self.clone() }
    }

    /// The operator executes its decision. Returns an error for a step that breaks a rule.
    fn act(&self, act: &Act, status: &Status) -> Result<World, String> {
        let mut after = World { pending: Some((Act::Nothing, true, status.clone())), ..self.clone() };
        match *act {
            Act::Lead(to) if self.is_whole(to) => after.leader = Some(to),
            Act::Change(node, true) => {
                // RabbitMQ needs a majority and the new member's node to add a member.
                if self.leader.is_some() && self.nodes[node].life == Life::Ready && self.nodes[node].member.is_none() {
                    after.nodes[node].member = Some(MemberState::New);
                }
            }
            Act::Change(node, false) => {
                if self.leader.is_some() && self.nodes[node].member.is_some() {
                    after.nodes[node].member = None;
                    if self.leader == Some(node) {
                        after.leader = None;
                    }
                    after.elect();
                }
            }
            Act::Remove(node) => {
                // The broker never removes a node with a member.
                if self.nodes[node].member.is_some() {
                    return Err(format!("{node} is removed with its member: {self:?}"));
                }
                if self.nodes[node].life == Life::Ready {
                    after.nodes[node].life = Life::Stopped;
                } else {
                    after.nodes[node].known = false;
                }
            }
            // The write contains the resource version that the operator has read.
            Act::Resize(size) if size + 1 == self.size && self.declared < self.size => {
                if self.nodes[size].known && self.failures_left == 1 {
                    return Err(format!("{size} goes, and the cluster knows it: {self:?}"));
                }
                after.size = size;
            }
            Act::Nothing | Act::Lead(_) | Act::Resize(_) => {}
        }
        Ok(after)
    }

    /// Returns whether the operator is about to execute its decision. A node takes longer to start than that.
    fn is_acting(&self) -> bool {
        self.pending.as_ref().is_some_and(|(act, acted, _)| *act != Act::Nothing && !acted)
    }

    /// Returns the states that may follow without any fault, by steps of the nodes and Kubernetes.
    fn goes_on(&self) -> Vec<World> {
        let mut worlds = Vec::new();
        for number in 0..self.nodes.len() {
            let node = self.nodes[number];
            let mut change = |node: Node| {
                let mut world = self.clone();
                world.nodes[number] = node;
                world.elect();
                worlds.push(world);
            };
            match node.life {
                Life::Gone if number < self.size => change(Node { life: Life::Starting, ..node }),
                Life::Ready | Life::Stopped | Life::Starting if number >= self.size => {
                    change(Node { life: Life::Gone, member: node.member.map(lags), ..node });
                }
                Life::Starting if !self.is_acting() => change(Node { life: Life::Ready, known: true, ..node }),
                Life::Ready if node.member.is_some_and(|member| member != MemberState::Whole) && self.leader.is_some() => {
                    change(Node { member: Some(MemberState::Whole), ..node });
                }
                _ => {}
            }
        }
        if self.size < self.declared {
            worlds.push(World { size: self.declared, ..self.clone() });
        }
        worlds
    }

    /// Returns the state after a stopped node has started again by itself. The node comes back as the member that it
    /// is, or as a new one. A node whose pod is being deleted does not come back.
    fn comes_back(&self) -> Option<World> {
        let mut world = Some(self.clone()).filter(|world| !world.is_acting())?;
        let size = world.size;
        let node = world.nodes.iter_mut().take(size).find(|node| node.life == Life::Stopped)?;
        *node = Node { life: Life::Ready, known: true, ..*node };
        Some(world)
    }

    /// Returns the state after RabbitMQ has added a member to a queue with fewer than three. RabbitMQ chooses any
    /// node, because it does not know the declared number.
    fn grows(&self) -> Option<World> {
        let mut world =
            Some(self.clone()).filter(|world| !world.is_acting() && world.leader.is_some() && world.members().count() < 3)?;
        let free = |node: &&mut Node| node.life == Life::Ready && node.known && node.member.is_none();
        world.nodes.iter_mut().find(free)?.member = Some(MemberState::New);
        Some(world)
    }

    fn successors(&self, machine: Machine) -> Result<Vec<World>, String> {
        let mut worlds = self.goes_on();
        worlds.extend(self.comes_back());
        worlds.extend(self.grows());
        match &self.pending {
            None => {
                worlds.push(self.reconcile(machine, false));
                worlds.push(self.reconcile(machine, true));
            }
            Some((act, false, status)) => worlds.push(self.act(act, status)?),
            Some((_, true, status)) => worlds.push(World { status: status.clone(), pending: None, ..self.clone() }),
        }
        worlds.push(World { pending: None, has_asked: false, ..self.clone() });
        for number in (0..self.nodes.len()).filter(|_| self.failures_left > 0) {
            if matches!(self.nodes[number].life, Life::Ready | Life::Stopped) {
                let mut world = World { failures_left: 0, ..self.clone() };
                let node = self.nodes[number];
                world.nodes[number] = Node { life: Life::Starting, member: node.member.map(lags), ..node };
                world.elect();
                worlds.push(world);
            }
        }
        if self.changes_of_mind_left > 0 {
            worlds.push(World { declared: self.nodes.len(), changes_of_mind_left: 0, ..self.clone() });
        }
        Ok(worlds)
    }

    fn check(&self, min_members: usize) -> Result<(), String> {
        if self.nodes.iter().filter(|node| node.life == Life::Stopped && node.known).count() > 1 {
            return Err(format!("two nodes are stopped by our hand: {self:?}"));
        }
        if self.failures_left == 0 {
            return Ok(());
        }
        if self.whole() < min_members {
            return Err(format!("only {} members are in sync, and nothing has failed: {self:?}", self.whole()));
        }
        if self.leader.is_none() {
            return Err(format!("nobody leads, and nothing has failed: {self:?}"));
        }
        let known = || self.nodes.iter().filter(|node| node.known);
        // The metadata store needs a majority too: a node that stays stopped must be forgotten while a majority still
        // runs.
        if known().filter(|node| node.life != Life::Gone && node.life != Life::Starting).count() <= known().count() / 2 {
            return Err(format!("no majority of nodes, and nothing has failed: {self:?}"));
        }
        Ok(())
    }

    fn is_finished(&self) -> bool {
        let (stay, go) = self.nodes.split_at(self.declared);
        self.size == self.declared
            && self.status == Status { work: None, balance_due: false }
            && stay.iter().all(|node| {
                node.life == Life::Ready && node.known && node.member.is_none_or(|member| member == MemberState::Whole)
            })
            && go.iter().all(|node| node.life == Life::Gone && !node.known && node.member.is_none())
            && self.members().count() >= self.declared.min(3)
    }

    fn finishes(&self, machine: Machine) -> bool {
        let mut world = self.clone();
        for round in 0..600 {
            if world.is_finished() {
                return true;
            }
            // Both take longer than everything that the operator waits for here.
            match round % 120 {
                59 => world = world.comes_back().unwrap_or(world),
                119 => world = world.grows().unwrap_or(world),
                _ => {}
            }
            if let Some(after) = world.goes_on().into_iter().next() {
                world = after;
                if round % 4 != 0 {
                    continue;
                }
            }
            world = match world.pending.clone() {
                None => world.reconcile(machine, false),
                Some((act, false, status)) => world.act(&act, &status).unwrap(),
                Some((_, true, status)) => World { status, pending: None, ..world },
            };
        }
        false
    }
}

fn explore(machine: Machine, from: World) -> Result<HashSet<World>, String> {
    let min_members = from.declared.min(3);
    state_explorer::explore(from, |world| {
        world.check(min_members)?;
        world.successors(machine)
    })
}

fn every_order(from: World) {
    let declared = from.declared;
    let worlds = explore(next, from).unwrap();
    println!("{} worlds", worlds.len());
    assert!(
        worlds.iter().any(|world| world.is_finished() && world.declared == declared),
        "of {} worlds none is finished",
        worlds.len()
    );
    assert!(worlds.iter().any(|world| world.is_finished() && world.failures_left == 0));
    let stuck: Vec<&World> = worlds.iter().filter(|world| !world.finishes(next)).take(2).collect();
    assert!(stuck.is_empty(), "{stuck:#?}");
}

#[test]
fn i1_from_five_nodes_to_three_no_queue_has_fewer_members_in_sync_whatever_fails_when() {
    every_order(begin(5, 3, &[0, 3, 4]));
}

#[test]
fn i1_from_three_nodes_to_one_neither_queue_nor_metadata_lose_their_majority() {
    every_order(begin(3, 1, &[0, 1, 2]));
}

#[test]
fn i1_the_model_sees_removals_that_are_wrong() {
    /// Stops the last node before its member has moved.
    fn hasty(view: &View<'_>, now: Timestamp) -> Decision {
        let mut decision = next(view, now);
        if let Some(Action::Change(changes)) = &decision.action {
            decision.action = changes.first().map(|_| Action::Remove(name(4)));
        }
        decision
    }
    /// Deletes the pod before the cluster has forgotten the node.
    fn early(view: &View<'_>, now: Timestamp) -> Decision {
        let mut decision = next(view, now);
        if let Some(Action::Remove(_)) = &decision.action {
            decision.action = Some(Action::Resize(view.size - 1));
        }
        decision
    }
    let fault = explore(hasty, begin(5, 3, &[0, 3, 4])).unwrap_err();
    assert!(fault.contains("removed with its member"), "{fault}");
    let fault = explore(early, begin(3, 1, &[0, 1, 2])).unwrap_err();
    assert!(fault.contains("the cluster knows it"), "{fault}");
}
