//! Exchange that distributes messages to queues by a hash of one message property.
//!
//! RabbitMQ numbers the queues of such an exchange in the order in which they are bound. The number for a property value
//! depends on how many queues there are. So a queue that joins takes over some values of all other queues. The same queues,
//! bound in the same order, get the same numbers. That is why they are bound one after another.
//!
//! Limit: a queue that is deleted at the broker renumbers the queues after it.

use std::collections::BTreeSet;

use super::model::{Arguments, Binding, ExchangeDeclaration};
use super::observed::{Counts, ObservedVirtualHost};
use super::plan::{Action, Plan};

const HASH_EXCHANGE: &str = "x-consistent-hash";
/// Argument of the exchange that names the header, or application property, to hash by.
const HASH_HEADER: &str = "hash-header";
/// Routing key of the bindings. RabbitMQ reads it as the weight of the queue; all queues have the same.
const WEIGHT: &str = "1";

/// Consistent-hash exchange and the queues it distributes messages to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HashExchange {
    /// Name of the exchange. All bindings from it are claimed.
    pub exchange: String,
    /// Name of the property whose value is hashed.
    pub property: String,
    /// Queues, in the order in which they are bound.
    pub queues: Vec<String>,
    /// Whether an additional queue is bound immediately, and not only once all queues are empty.
    pub grow_at_once: bool,
}

/// Queues of a hash exchange that wait to be bound and get no messages yet.
#[derive(Clone, Debug, PartialEq)]
pub struct Joining {
    /// Number of queues that are bound.
    pub joined: usize,
    /// Number of queues that wait.
    pub queues: usize,
    /// Number of messages that must be consumed first; `None` if unknown.
    pub remaining_messages: Option<i64>,
    /// Plan that binds the waiting queues.
    pub plan: Plan,
}

impl HashExchange {
    /// Returns the declaration of the exchange.
    pub fn declaration(&self) -> ExchangeDeclaration {
        let arguments = Arguments::from([(HASH_HEADER.to_owned(), self.property.clone().into())]);
        ExchangeDeclaration { name: self.exchange.clone(), kind: HASH_EXCHANGE.to_owned(), arguments }
    }

    fn binding(&self, queue: &str) -> Binding {
        Binding::new(&self.exchange, queue, WEIGHT)
    }

    /// Returns whether a queue is bound and gets messages.
    pub fn is_bound(&self, queue: &str, observed: &ObservedVirtualHost) -> bool {
        observed.bindings.contains(&self.binding(queue))
    }

    fn missing(&self, observed: &ObservedVirtualHost) -> Vec<Binding> {
        let bindings = self.queues.iter().map(|queue| self.binding(queue));
        bindings.filter(|binding| !observed.bindings.contains(binding)).collect()
    }

    /// Returns whether missing queues must wait before they are bound. While no queue is bound, none waits: no value can
    /// move to another queue, and messages would have no destination.
    fn has_to_wait(&self, observed: &ObservedVirtualHost) -> bool {
        !self.grow_at_once && self.queues.iter().any(|queue| self.is_bound(queue, observed))
    }

    /// Returns the plan that binds the queues that need not wait, one in each step.
    pub fn plan_bindings(&self, observed: &ObservedVirtualHost) -> Plan {
        if self.has_to_wait(observed) { Plan::default() } else { in_order(self.missing(observed)) }
    }

    /// Returns the actions that remove all bindings that do not belong to the hash exchange: they would take messages away from its
    /// queues.
    ///
    /// A second binding of a queue makes RabbitMQ forget both bindings, although it still lists the first one. So both are
    /// removed, and the queue is bound again.
    pub fn unbind_actions(&self, observed: &ObservedVirtualHost) -> Vec<Action> {
        let desired: BTreeSet<Binding> = self.queues.iter().map(|queue| self.binding(queue)).collect();
        let surplus: BTreeSet<&Binding> =
            observed.bindings_from(&self.exchange).filter(|existing| !desired.contains(existing)).collect();
        let forgotten_by_broker = desired.iter().filter(|binding| {
            observed.bindings.contains(binding) && surplus.iter().any(|existing| existing.leads_to_queue(&binding.destination))
        });
        surplus.iter().copied().chain(forgotten_by_broker).cloned().map(Action::Unbind).collect()
    }

    /// Returns the queues that wait until all queues are empty, or `None` if no queue waits.
    pub fn joining(&self, observed: &ObservedVirtualHost) -> Option<Joining> {
        let missing = self.missing(observed);
        if missing.is_empty() || !self.has_to_wait(observed) {
            return None;
        }
        let left = self.queues.iter().map(|queue| messages(queue, observed)).sum();
        let queues = missing.len();
        Some(Joining { joined: self.queues.len() - queues, queues, remaining_messages: left, plan: in_order(missing) })
    }
}

/// Returns the number of messages in a queue. `None` (unknown) also for a queue that does not exist yet: it is about to be
/// created (invariant I5).
fn messages(queue: &str, observed: &ObservedVirtualHost) -> Option<i64> {
    observed.queues.get(queue)?.counts.map(Counts::messages)
}

fn in_order(bindings: Vec<Binding>) -> Plan {
    Plan { steps: bindings.into_iter().map(|binding| vec![Action::Bind(binding)]).collect() }
}

#[cfg(test)]
#[path = "hash_exchange_tests.rs"]
mod tests;
