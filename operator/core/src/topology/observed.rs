//! State of one virtual host, as read from the broker.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;

use super::model::{Binding, DestinationKind, ExchangeDeclaration, Policy, QueueKind};
use super::observed_arguments::ObservedArguments;
use super::plan::Action;

/// RabbitMQ's name of a node. Shared, since each of thousands of queues names its nodes seven times.
pub type NodeName = Arc<str>;

/// Queue as the broker reports it.
#[derive(Clone, Debug, PartialEq)]
pub struct ObservedQueue {
    pub kind: QueueKind,
    pub arguments: ObservedArguments,
    /// Whether the queue survives a restart of the broker.
    pub durable: bool,
    /// Node of the leader; `None` if the broker did not report it.
    pub leader: Option<NodeName>,
    /// Nodes that hold a replica of the queue. Empty if unknown.
    pub members: Vec<NodeName>,
    /// Members that are running.
    pub online: Vec<NodeName>,
    /// Counts; `None` if the broker did not report them. An unknown count is never stored as zero (invariant I5).
    pub counts: Option<Counts>,
}

impl ObservedQueue {
    /// Returns the state of a queue that was just declared: nothing but the declaration is known.
    pub fn declared(kind: QueueKind) -> Self {
        let (members, online) = (Vec::new(), Vec::new());
        Self { kind, arguments: ObservedArguments::default(), durable: true, leader: None, members, online, counts: None }
    }

    /// Returns how many more members may fail: the running members beyond a majority. A negative number says how many
    /// members are missing for a majority; the queue then accepts and delivers nothing. Returns `None` if the members are
    /// unknown. A queue of type `Classic` has one member.
    pub fn spare_members(&self) -> Option<i64> {
        let count = |number: usize| i64::try_from(number).unwrap_or(i64::MAX);
        let running_members = || self.members.iter().filter(|member| self.online.contains(member)).count();
        (!self.members.is_empty()).then(|| count(running_members()) - count(self.members.len() / 2 + 1))
    }

    /// Updates the leader, the running members and the counts.
    pub fn update_state(&mut self, QueueState { leader, members, online, counts }: QueueState) {
        // Members of a new queue that are still starting must not be reported as lost.
        if let Some(members) = members.filter(|members| online.as_ref() == Some(members)) {
            self.members = members;
        }
        if let Some(online) = online {
            self.online = online;
        }
        (self.leader, self.counts) = (leader, counts);
        // Without a majority the queue has no leader. RabbitMQ then names the previous leader or the node that answers the
        // request, and reports the counts that this node happens to have. These counts can be wrong, so they are dropped
        // (invariant I5).
        if self.spare_members().is_some_and(|spare| spare < 0) {
            (self.leader, self.counts) = (None, None);
        }
    }
}

/// State of a queue that changes without any declaration: its members and counts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QueueState {
    /// Node of the leader.
    pub leader: Option<NodeName>,
    /// All members; `None` if the answer does not have them.
    pub members: Option<Vec<NodeName>>,
    /// Members that are running; `None` if some node has not reported.
    pub online: Option<Vec<NodeName>>,
    pub counts: Option<Counts>,
}

/// Message and consumer counts of a queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Messages ready for delivery.
    pub ready: i64,
    /// Messages that were delivered and are not settled yet.
    pub unacknowledged: i64,
    /// Messages that are neither ready nor unacknowledged: they wait for their retry, or until a dead-letter target accepts
    /// them.
    pub delayed: i64,
    pub consumers: i64,
}

impl Counts {
    /// Returns the number of messages in the queue, whatever their state. Every decision about an empty queue uses this
    /// sum.
    pub fn messages(self) -> i64 {
        self.ready.saturating_add(self.unacknowledged).saturating_add(self.delayed)
    }

    /// Returns the sum of the counts of two queues.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        let Self { ready, unacknowledged, delayed, consumers } = other;
        Self {
            ready: self.ready.saturating_add(ready),
            unacknowledged: self.unacknowledged.saturating_add(unacknowledged),
            delayed: self.delayed.saturating_add(delayed),
            consumers: self.consumers.saturating_add(consumers),
        }
    }
}

/// Returns whether every virtual host has this exchange. Observations omit such exchanges.
pub fn is_predeclared(exchange: &str) -> bool {
    exchange.is_empty() || exchange.starts_with("amq.")
}

/// Virtual host as the broker reports it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedVirtualHost {
    /// Tags, which prove the ownership.
    pub tags: BTreeSet<String>,
    pub queues: BTreeMap<String, ObservedQueue>,
    /// Exchanges by name, without the predeclared ones.
    pub exchanges: BTreeMap<String, ExchangeDeclaration>,
    pub policies: BTreeMap<String, Policy>,
    /// Bindings, without those of the default exchange.
    pub bindings: BTreeSet<Binding>,
    /// Limits by name, such as `max-queues`.
    pub limits: BTreeMap<String, i64>,
    /// Time at which reading began.
    pub observed_at: Option<Timestamp>,
}

impl ObservedVirtualHost {
    /// Returns the bindings from one exchange. Bindings are sorted by their exchange, so this reads no others.
    pub fn bindings_from<'a>(&'a self, exchange: &'a str) -> impl Iterator<Item = &'a Binding> {
        self.bindings.range(Binding::new(exchange, "", "")..).take_while(move |binding| binding.source == exchange)
    }

    /// Returns the bindings from one exchange with one routing key, and reads no others.
    pub fn bindings_by_key<'a>(&'a self, exchange: &'a str, routing_key: &'a str) -> impl Iterator<Item = &'a Binding> {
        let from_first = self.bindings.range(Binding::new(exchange, "", routing_key)..);
        from_first.take_while(move |binding| binding.source == exchange && binding.routing_key == routing_key)
    }

    pub fn has_exchange(&self, name: &str) -> bool {
        is_predeclared(name) || self.exchanges.contains_key(name)
    }

    /// Removes the bindings whose source or destination does not exist.
    ///
    /// Exchanges, queues and bindings are read one after another, and the answering node receives each change separately.
    /// So a deleted exchange may still seem to have bindings; the operator would declare the exchange again and bind
    /// nothing to it. Too few bindings do no harm: to add an existing binding changes nothing.
    #[must_use]
    pub fn without_dangling_bindings(mut self) -> Self {
        let mut bindings = std::mem::take(&mut self.bindings);
        bindings.retain(|binding| {
            let leads = match binding.destination_kind {
                DestinationKind::Queue => self.queues.contains_key(&binding.destination),
                DestinationKind::Exchange => self.has_exchange(&binding.destination),
            };
            leads && self.has_exchange(&binding.source)
        });
        Self { bindings, ..self }
    }

    /// Applies an action that succeeded, so that decisions before the next read take it into account.
    ///
    /// The broker's state remains authoritative: the next read replaces all of this.
    pub fn apply(&mut self, action: &Action) {
        match action {
            Action::CreateVirtualHost(virtual_host) => self.tags = virtual_host.tags.iter().cloned().collect(),
            Action::DeleteVirtualHost => *self = Self::default(),
            Action::SetLimit { name, value } => match value {
                Some(value) => {
                    self.limits.insert(name.clone(), *value);
                }
                None => {
                    self.limits.remove(name);
                }
            },
            Action::PutPolicy(policy) => {
                self.policies.insert(policy.name.clone(), policy.clone());
            }
            Action::DeletePolicy { name } => {
                self.policies.remove(name);
            }
            Action::DeclareExchange(exchange) => {
                self.exchanges.insert(exchange.name.clone(), exchange.clone());
            }
            Action::DeleteExchange { name } => {
                self.exchanges.remove(name);
                self.bindings.retain(|binding| {
                    let leads_to_it = binding.destination_kind == DestinationKind::Exchange && binding.destination == *name;
                    binding.source != *name && !leads_to_it
                });
            }
            Action::DeclareQueue(queue) => {
                // A read during the declaration may have found members that were still starting.
                if self.queues.get(&queue.name).is_some_and(|found| found.online.len() < found.members.len()) {
                    self.queues.remove(&queue.name);
                }
                self.queues.entry(queue.name.clone()).or_insert_with(|| ObservedQueue {
                    arguments: queue.arguments.clone().into(),
                    ..ObservedQueue::declared(queue.kind)
                });
            }
            Action::DeleteQueue { name } => {
                self.queues.remove(name);
                self.bindings.retain(|binding| !binding.leads_to_queue(name));
            }
            Action::Bind(binding) => {
                self.bindings.insert(binding.clone());
            }
            Action::Unbind(binding) => {
                self.bindings.remove(binding);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::model::{Arguments, QueueDeclaration};
    use super::*;

    /// State that is read while somebody deletes an exchange.
    #[test]
    fn a_binding_without_source_or_destination_is_ignored() {
        let mut observed = ObservedVirtualHost::default();
        let exchange = ExchangeDeclaration { name: "front".into(), kind: "x-sql".into(), arguments: Arguments::new() };
        observed.apply(&Action::DeclareExchange(exchange));
        let queue = QueueDeclaration { name: "q".into(), kind: QueueKind::Quorum, arguments: Arguments::new() };
        observed.apply(&Action::DeclareQueue(queue));
        let whole = [Binding::new("front", "q", ""), Binding::new("amq.topic", "q", "")];
        let onward = Binding { destination_kind: DestinationKind::Exchange, ..Binding::new("front", "gone", "") };
        let loose = [Binding::new("gone", "q", ""), Binding::new("front", "gone", ""), onward];
        observed.bindings.extend(whole.iter().chain(&loose).cloned());
        assert_eq!(observed.without_dangling_bindings().bindings, whole.into());
    }

    #[test]
    fn members_that_are_still_starting_are_not_lost() {
        let nodes = |count: usize| ["a", "b", "c"].into_iter().take(count).map(NodeName::from).collect::<Vec<_>>();
        let starting = ObservedQueue { members: nodes(3), online: nodes(1), ..ObservedQueue::declared(QueueKind::Quorum) };
        let mut observed = ObservedVirtualHost { queues: [("q".into(), starting)].into(), ..ObservedVirtualHost::default() };
        let declaration =
            crate::topology::model::QueueDeclaration { name: "q".into(), kind: QueueKind::Quorum, arguments: Arguments::new() };
        observed.apply(&Action::DeclareQueue(declaration));
        let queue = observed.queues.get_mut("q").unwrap();
        for (running, spare) in [(1, None), (3, Some(1)), (1, Some(-1))] {
            queue.update_state(QueueState { members: Some(nodes(3)), online: Some(nodes(running)), ..QueueState::default() });
            assert_eq!(queue.spare_members(), spare);
        }
    }

    #[test]
    fn bindings_are_found_by_their_routing_key() {
        let all = [("d", "a", "k"), ("e", "z", "j"), ("e", "a", "k"), ("e", "z", "k"), ("e", "b", "kk"), ("f", "a", "k")];
        let bindings = all.map(|(source, destination, key)| Binding::new(source, destination, key));
        let observed = ObservedVirtualHost { bindings: bindings.clone().into(), ..ObservedVirtualHost::default() };
        assert!(observed.bindings_by_key("e", "k").eq(&bindings[2..4]));
    }
}
