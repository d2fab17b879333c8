//! Comparison of declared queues and exchanges with existing ones of the same name.

use std::collections::BTreeSet;

use super::desired::Desired;
use super::model::{Arguments, ExchangeDeclaration, QueueDeclaration};
use super::observed::{ObservedQueue, ObservedVirtualHost};

/// Queue or exchange that exists with other fixed attributes than the declared ones.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[error(
    "the {what} {name} exists in the broker with other fixed settings ({differences}); delete it there, or choose another name"
)]
pub struct Conflict {
    /// `queue` or `exchange`.
    pub what: &'static str,
    pub name: String,
    /// What differs: `key: declared X, found Y`.
    pub differences: String,
}

/// Names of queues and exchanges that have another owner, see [`foreign`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Foreign {
    pub queues: BTreeSet<String>,
    pub exchanges: BTreeSet<String>,
}

impl Foreign {
    pub fn is_empty(&self) -> bool {
        let Self { queues, exchanges } = self;
        queues.is_empty() && exchanges.is_empty()
    }

    /// Returns a copy of the observed state without these queues and exchanges.
    pub fn removed_from(&self, observed: &ObservedVirtualHost) -> ObservedVirtualHost {
        let mut rest = observed.clone();
        rest.queues.retain(|name, _| !self.queues.contains(name));
        rest.exchanges.retain(|name, _| !self.exchanges.contains(name));
        rest
    }
}

/// Returns the queues and exchanges that have a declared name but other fixed attributes. They have another owner and must
/// never be changed or deleted (invariant I2).
pub fn find_foreign(desired: &[&Desired], observed: &ObservedVirtualHost) -> Foreign {
    let is_unlike_exchange = |declared: &&ExchangeDeclaration| {
        observed.exchanges.get(&declared.name).is_some_and(|existing| check_exchange(declared, existing).is_err())
    };
    let is_unlike_queue = |declared: &&QueueDeclaration| {
        observed.queues.get(&declared.name).is_some_and(|existing| check_queue(declared, existing).is_err())
    };
    Foreign {
        queues: desired
            .iter()
            .flat_map(|desired| &desired.queues)
            .filter(is_unlike_queue)
            .map(|declared| declared.name.clone())
            .collect(),
        exchanges: desired
            .iter()
            .flat_map(|desired| &desired.exchanges)
            .filter(is_unlike_exchange)
            .map(|declared| declared.name.clone())
            .collect(),
    }
}

pub(super) fn check_exchange(declared: &ExchangeDeclaration, existing: &ExchangeDeclaration) -> Result<(), Conflict> {
    let mut differences = Vec::new();
    if declared.kind != existing.kind {
        differences.push(format!("type: declared {}, found {}", declared.kind, existing.kind));
    }
    compare_arguments(&declared.arguments, &existing.arguments, &mut differences);
    conflict_if_different("exchange", &declared.name, &differences)
}

/// Checks that an existing queue has the declared attributes: only such a queue may be adopted (invariant I2).
pub(super) fn check_queue(declared: &QueueDeclaration, existing: &ObservedQueue) -> Result<(), Conflict> {
    let mut differences = Vec::new();
    if declared.kind != existing.kind {
        differences.push(format!("type: declared {}, found {}", declared.kind.as_str(), existing.kind.as_str()));
    }
    if !existing.durable {
        differences.push("durable: declared true, found false".to_owned());
    }
    compare_arguments(&declared.arguments, &existing.arguments.to_map(), &mut differences);
    conflict_if_different("queue", &declared.name, &differences)
}

fn compare_arguments(declared: &Arguments, existing: &Arguments, differences: &mut Vec<String>) {
    for key in declared.keys().chain(existing.keys().filter(|key| !declared.contains_key(*key))) {
        let (declared_value, existing_value) = (declared.get(key), existing.get(key));
        if declared_value != existing_value {
            let text = |value: Option<&serde_json::Value>| value.map_or_else(|| "nothing".to_owned(), ToString::to_string);
            differences.push(format!("{key}: declared {}, found {}", text(declared_value), text(existing_value)));
        }
    }
}

fn conflict_if_different(what: &'static str, name: &str, differences: &[String]) -> Result<(), Conflict> {
    if differences.is_empty() {
        return Ok(());
    }
    Err(Conflict { what, name: name.to_owned(), differences: differences.join("; ") })
}
