//! Broker objects that a Kubernetes object needs, and the bindings that it owns.

use super::hash_exchange::HashExchange;
use super::model::{Binding, ExchangeDeclaration, Policy, QueueDeclaration};
use super::observed::ObservedVirtualHost;

/// Broker objects that one Kubernetes object needs in its virtual host.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Desired {
    pub exchanges: Vec<ExchangeDeclaration>,
    /// Queues, in the order in which messages for users list them.
    pub queues: Vec<QueueDeclaration>,
    /// Policies that must exist.
    pub policies: Vec<Policy>,
    /// Entente's policies that must not exist.
    pub absent_policies: Vec<String>,
    /// Sets of bindings that this object owns.
    pub claims: Vec<Claim>,
    /// Consistent-hash exchanges with their queues. The object owns their bindings too.
    pub hash_exchanges: Vec<HashExchange>,
    /// Queues whose existence is a conflict: their messages would be stranded. They are not deleted.
    pub stranded_queues: Vec<String>,
    /// Queues of this object that are no longer needed. They are deleted only when empty.
    pub surplus_queues: Vec<String>,
    /// Exchanges of this object that are no longer needed.
    pub surplus_exchanges: Vec<String>,
}

/// Set of bindings that one object owns. The broker must have exactly the listed bindings in that scope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    pub scope: Scope,
    /// Bindings of the scope that must exist. All others are removed.
    pub bindings: Vec<Binding>,
}

/// Selects the bindings that have one owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Bindings from this exchange with this routing key.
    RoutingKey { source: String, routing_key: String },
    /// Bindings from this exchange whose routing key has this prefix.
    RoutingKeyPrefix { source: String, prefix: String },
    /// Bindings to this queue, from any exchange.
    Destination { destination: String },
}

impl Scope {
    /// Returns the observed bindings of this scope.
    pub(super) fn of<'a>(&'a self, observed: &'a ObservedVirtualHost) -> Vec<&'a Binding> {
        match self {
            Self::RoutingKey { source, routing_key } => observed.bindings_by_key(source, routing_key).collect(),
            Self::RoutingKeyPrefix { source, prefix } => {
                observed.bindings_from(source).filter(|existing| existing.routing_key.starts_with(prefix)).collect()
            }
            Self::Destination { destination } => {
                observed.bindings.iter().filter(|existing| existing.leads_to_queue(destination)).collect()
            }
        }
    }
}

impl Claim {
    /// Returns the claim that an exchange routes this routing key to one queue, or (`None`) to no queue.
    pub fn route(source: &str, routing_key: &str, destination: Option<&str>) -> Self {
        Self {
            scope: Scope::RoutingKey { source: source.to_owned(), routing_key: routing_key.to_owned() },
            bindings: destination.map(|destination| Binding::new(source, destination, routing_key)).into_iter().collect(),
        }
    }
}
