//! Defines the queues that receive a sample of a contract's messages. Each operation has one queue, which belongs to Entente
//! and is bound to the outlets.
//!
//! The bindings have the same arguments as those of the Subscriptions. A message that no Subscription gets is therefore not in
//! the sample either, and still counts as `released`. A message that reaches the outlets of several versions is in the sample
//! once.
//!
//! The queue is a quorum queue: a classic queue whose node is down would reject messages that other queues accept, and the
//! senders would get an error. The queue is small, drops the oldest messages and those older than a minute, has no dead-letter
//! exchange, and expires when nobody reads it.

use std::collections::BTreeSet;

use serde_json::json;

use super::VersionAndOperation;
use crate::topology::desired::{Claim, Desired, Scope};
use crate::topology::model::{Arguments, Binding, DestinationKind, QueueDeclaration, QueueKind};
use crate::topology::names::{check_queue, check_queue_prefix, contract_outlet};
use crate::topology::observed::ObservedVirtualHost;
use crate::topology::owner::{is_check_queue, parse_contract_exchange};

/// Maximum number of waiting messages: as many as are checked in a minute, at most.
const MAX_MESSAGES: u64 = 100;
/// Maximum size of all waiting messages, in bytes. A larger message is never in the sample.
const MAX_BYTES: u64 = 4 * 1024 * 1024;
/// Messages that wait longer are dropped.
const TTL_MILLIS: u64 = 60_000;
/// The queue expires after this time without a reader.
const EXPIRES_MILLIS: u64 = 600_000;
/// Maximum number of filters for the sample of one outlet. Each filter costs time for every message.
const MAX_FILTERS: usize = 16;

/// Returns the queues and bindings that are needed to check the given versions and operations. Bindings for other operations
/// are removed.
pub fn desired(contract: &str, checked: &BTreeSet<&VersionAndOperation>, observed: &ObservedVirtualHost) -> Desired {
    let operations: BTreeSet<&String> = checked.iter().map(|(_, operation)| operation).collect();
    let mut desired = unbind_all(contract, observed);
    let needed: BTreeSet<String> = operations.iter().map(|operation| check_queue(contract, operation)).collect();
    desired.claims.retain(|claim| !matches!(&claim.scope, Scope::Destination { destination } if needed.contains(destination)));
    for operation in operations {
        let name = check_queue(contract, operation);
        let versions = checked.iter().filter(|(_, other)| other == operation).map(|(version, _)| version);
        let bindings = versions.flat_map(|version| sampled(&contract_outlet(contract, version, operation), &name, observed));
        desired.claims.push(Claim { scope: Scope::Destination { destination: name.clone() }, bindings: bindings.collect() });
        desired.queues.push(QueueDeclaration { name, kind: QueueKind::Quorum, arguments: arguments() });
    }
    desired
}

/// Returns the changes that unbind all sample queues of a contract. The queues then expire.
pub fn unbind_all(contract: &str, observed: &ObservedVirtualHost) -> Desired {
    let prefix = check_queue_prefix(contract);
    let queues = observed.queues.keys().filter(|name| name.starts_with(&prefix));
    let unbound = |name: &String| Claim { scope: Scope::Destination { destination: name.clone() }, bindings: Vec::new() };
    Desired { claims: queues.map(unbound).collect(), ..Desired::default() }
}

fn arguments() -> Arguments {
    let settings = [
        ("x-expires", EXPIRES_MILLIS),
        ("x-max-length", MAX_MESSAGES),
        ("x-max-length-bytes", MAX_BYTES),
        ("x-message-ttl", TTL_MILLIS),
    ];
    let mut arguments: Arguments = settings.map(|(name, value)| (name.to_owned(), json!(value))).into();
    arguments.insert("x-overflow".to_owned(), json!("drop-head"));
    arguments
}

/// Returns bindings with the filters of the Subscriptions to an outlet, so that the queue gets the same messages.
fn sampled(outlet: &str, queue: &str, observed: &ObservedVirtualHost) -> Vec<Binding> {
    let of_others =
        |binding: &&Binding| binding.destination_kind == DestinationKind::Queue && !is_check_queue(&binding.destination);
    let filters: BTreeSet<_> = observed.bindings_from(outlet).filter(of_others).map(|binding| &binding.arguments).collect();
    // A binding without a filter matches all messages, and sorts first.
    let max = if filters.first().is_some_and(|first| first.is_empty()) { 1 } else { MAX_FILTERS };
    let bind = |arguments: &std::collections::BTreeMap<String, String>| Binding {
        arguments: arguments.clone(),
        ..Binding::new(outlet, queue, queue)
    };
    filters.into_iter().take(max).map(bind).collect()
}

/// Returns the version and operation that an exchange of a contract is for.
pub fn version_and_operation(contract: &str, exchange: &str) -> Option<VersionAndOperation> {
    let offered = parse_contract_exchange(exchange).filter(|offered| offered.contract == contract && !offered.outlet)?;
    Some((offered.version.to_owned(), offered.operation.to_owned()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::topology::diff::diff;
    use crate::topology::model::{ExchangeDeclaration, SQL_EXCHANGE};
    use crate::topology::plan::Action;

    fn key(version: &str, operation: &str) -> VersionAndOperation {
        (version.to_owned(), operation.to_owned())
    }

    fn observed(subscriptions: &[(&str, &str, &str)]) -> ObservedVirtualHost {
        let mut virtual_host = ObservedVirtualHost::default();
        for version in ["v1", "v2"] {
            for operation in ["placed", "cancel"] {
                let name = contract_outlet("orders", version, operation);
                let kind = SQL_EXCHANGE.to_owned();
                virtual_host.apply(&Action::DeclareExchange(ExchangeDeclaration { name, kind, arguments: Arguments::new() }));
            }
        }
        for (version, name, filter) in subscriptions {
            let queue = format!("subscription.billing.{name}");
            let declared = QueueDeclaration { name: queue.clone(), kind: QueueKind::Quorum, arguments: Arguments::new() };
            virtual_host.apply(&Action::DeclareQueue(declared));
            virtual_host.apply(&Action::Bind(filtered(&contract_outlet("orders", version, "placed"), &queue, filter)));
        }
        virtual_host
    }

    fn filtered(outlet: &str, queue: &str, filter: &str) -> Binding {
        let arguments = [("x-sql-filter".to_owned(), filter.to_owned())].into_iter().filter(|(_, filter)| !filter.is_empty());
        Binding { arguments: arguments.collect::<BTreeMap<_, _>>(), ..Binding::new(outlet, queue, queue) }
    }

    fn apply(virtual_host: &mut ObservedVirtualHost, keys: &[VersionAndOperation]) -> Vec<String> {
        let plan = diff(&desired("orders", &keys.iter().collect(), virtual_host), virtual_host).unwrap();
        plan.actions().for_each(|action| virtual_host.apply(action));
        plan.actions().map(ToString::to_string).collect()
    }

    #[test]
    fn a_sample_is_taken_of_what_a_subscription_gets_and_of_nothing_else() {
        let queue = "entente.check.orders.placed";
        let mut virtual_host =
            observed(&[("v1", "a", "x = 1"), ("v1", "b", "x = 1"), ("v1", "c", "x = 2"), ("v2", "d", "x = 1"), ("v2", "e", "")]);
        let v1 = key("v1", "placed");
        let words = apply(&mut virtual_host, &[v1.clone(), key("v2", "placed"), key("v1", "cancel")]);
        let bind =
            |version: &str, filter: &str| format!("bind contract.orders.{version}.placed.out to {queue} by {queue:?}{filter}");
        assert_eq!(words[..2], ["declare quorum queue entente.check.orders.cancel", &format!("declare quorum queue {queue}")]);
        let bindings: BTreeSet<&String> = words[2..].iter().collect();
        let expected = [bind("v1", " x-sql-filter=\"x = 1\""), bind("v1", " x-sql-filter=\"x = 2\""), bind("v2", "")];
        assert_eq!(bindings, expected.iter().collect());
        assert!(apply(&mut virtual_host, &[v1.clone(), key("v2", "placed"), key("v1", "cancel")]).is_empty(), "i6");
        // The Subscriptions are deleted, and messages that nobody gets are released again.
        virtual_host.bindings.retain(|binding| !binding.destination.starts_with("subscription."));
        assert_eq!(apply(&mut virtual_host, &[v1]).len(), 3);
        assert!(virtual_host.bindings.is_empty(), "{:?}", virtual_host.bindings);
    }

    #[test]
    fn a_sample_that_is_no_longer_needed_is_unbound_and_that_of_another_contract_is_not() {
        let mut virtual_host = observed(&[("v1", "a", "")]);
        apply(&mut virtual_host, &[key("v1", "placed")]);
        let other = "entente.check.orders-2.placed".to_owned();
        virtual_host.apply(&Action::DeclareQueue(QueueDeclaration {
            name: other.clone(),
            kind: QueueKind::Quorum,
            arguments: arguments(),
        }));
        virtual_host.apply(&Action::Bind(Binding::new("contract.orders-2.v1.placed.out", &other, &other)));
        let plan = diff(&unbind_all("orders", &virtual_host), &virtual_host).unwrap();
        let words: Vec<String> = plan.actions().map(ToString::to_string).collect();
        assert_eq!(words.len(), 1, "{words:?}");
        assert!(words[0].starts_with("unbind contract.orders.v1.placed.out from entente.check.orders.placed"), "{words:?}");
        plan.actions().for_each(|action| virtual_host.apply(action));
        assert!(diff(&unbind_all("orders", &virtual_host), &virtual_host).unwrap().is_empty());
    }

    #[test]
    fn many_filters_do_not_make_many_bindings() {
        let names: Vec<(String, String)> = (0..100).map(|number| (format!("s{number}"), format!("x = {number}"))).collect();
        let subscriptions: Vec<_> = names.iter().map(|(name, filter)| ("v1", name.as_str(), filter.as_str())).collect();
        let mut virtual_host = observed(&subscriptions);
        assert_eq!(apply(&mut virtual_host, &[key("v1", "placed")]).len(), 1 + MAX_FILTERS);
    }

    #[test]
    fn an_exchange_identifies_version_and_operation() {
        assert_eq!(version_and_operation("orders", "contract.orders.v1.placed"), Some(key("v1", "placed")));
        for other in ["contract.order.v1.placed", "contract.orders.v1.placed.out", "topic.orders", ""] {
            assert_eq!(version_and_operation("orders", other), None, "{other}");
        }
    }
}
