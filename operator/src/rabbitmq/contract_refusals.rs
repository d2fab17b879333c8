//! Refused access to versions of contracts, as the broker's events report it, until the `ServiceContract`s have
//! counted it.
//!
//! Refusals that are not counted yet are lost when the process ends, and those that the broker has not published yet
//! when its node goes down. The count is an estimate for the owner of a version, not a log of every attempt.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use entente_broker::events::BrokerEvent;
use entente_core::contract::refused_clients::{RefusedAttempt, RefusedTarget};
use entente_core::topology::owner::Owner;
use entente_crds::ServiceContract;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::Store;

/// Limit of refusals that are kept for one contract. Beyond the limit, only those that are kept already are still
/// counted.
const LIMIT: usize = 1_000;

/// Count and last time, by user and refused object.
type Refusals = BTreeMap<(String, RefusedTarget), (u64, Timestamp)>;

/// The refusals that each contract still has to count, by the contract's UID.
#[derive(Debug)]
pub struct ContractRefusals {
    contracts: Store<ServiceContract>,
    uncounted: Mutex<BTreeMap<String, Refusals>>,
}

impl ContractRefusals {
    pub fn new(contracts: Store<ServiceContract>) -> Self {
        Self { contracts, uncounted: Mutex::default() }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Refusals>> {
        self.uncounted.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records an event for each contract that the event may concern. Returns whether one of them has to count it.
    ///
    /// One refusal may concern several contracts: a Client that may no longer connect may use versions of more than one.
    pub fn record(&self, event: &BrokerEvent, now: Timestamp) -> bool {
        let Some((namespace, attempt)) = read(event, now) else { return false };
        let contracts = self.contracts.state();
        let concerned = contracts.iter().filter(|contract| {
            contract.namespace().as_ref() == Some(&namespace)
                && contract.metadata.deletion_timestamp.is_none()
                && may_concern(&attempt.target, &contract.name_any())
        });
        let mut is_counted = false;
        for contract in concerned {
            is_counted |= self.add(contract, &attempt);
        }
        is_counted
    }

    /// Adds a refusal to those that a contract still has to count. Returns false if there are too many.
    pub fn add(&self, contract: &ServiceContract, attempt: &RefusedAttempt) -> bool {
        let RefusedAttempt { user, target, count, at } = attempt;
        let mut uncounted = self.lock();
        let refusals = uncounted.entry(contract.uid().unwrap_or_default()).or_default();
        let key = (user.clone(), target.clone());
        if refusals.len() >= LIMIT && !refusals.contains_key(&key) {
            return false;
        }
        let (counted, last_at) = refusals.entry(key).or_insert((0, *at));
        (*counted, *last_at) = (counted.saturating_add(*count), (*at).max(*last_at));
        true
    }

    /// Returns namespace and name of the contracts that have refusals to count.
    pub fn contracts(&self) -> Vec<(String, String)> {
        let uncounted = self.lock();
        let contracts = self.contracts.state();
        let waiting = contracts.iter().filter(|contract| contract.uid().is_some_and(|uid| uncounted.contains_key(&uid)));
        waiting.map(|contract| (contract.namespace().unwrap_or_default(), contract.name_any())).collect()
    }

    /// Takes the refusals that a contract has to count.
    pub fn take(&self, contract: &ServiceContract) -> Vec<RefusedAttempt> {
        let refusals = self.lock().remove(&contract.uid().unwrap_or_default()).unwrap_or_default();
        refusals.into_iter().map(|((user, target), (count, at))| RefusedAttempt { user, target, count, at }).collect()
    }
}

/// Returns whether a refusal in the contract's virtual host may be about one of its versions.
fn may_concern(target: &RefusedTarget, contract: &str) -> bool {
    match target {
        RefusedTarget::Exchange(name) => Owner::of_exchange(name) == Some(Owner::Contract(contract.to_owned())),
        RefusedTarget::Queue(_) | RefusedTarget::VirtualHost => true,
    }
}

/// Returns the virtual host of an event, and what was refused; `None` if the event cannot concern a contract.
fn read(event: &BrokerEvent, at: Timestamp) -> Option<(String, RefusedAttempt)> {
    let detail = |key: &str| event.details.get(key).map(String::as_str);
    let name = event.name.clone()?;
    let target = match (detail("kind")?, detail("permission")?) {
        ("exchange", "write") if matches!(Owner::of_exchange(&name), Some(Owner::Contract(_))) => RefusedTarget::Exchange(name),
        ("queue", "read") if matches!(Owner::of_queue(&name), Some(Owner::Subscription { .. })) => RefusedTarget::Queue(name),
        ("vhost", _) => RefusedTarget::VirtualHost,
        _ => return None,
    };
    let (user, count) = (detail("user")?.to_owned(), detail("count")?.parse().ok()?);
    Some((event.virtual_host.clone()?, RefusedAttempt { user, target, count, at }))
}

#[cfg(test)]
pub(super) mod tests {
    use kube::runtime::reflector;
    use kube::runtime::watcher::Event;
    use serde_json::json;

    use super::*;

    /// Returns an event of the form that the broker publishes.
    pub fn event(user: &str, kind: &str, permission: &str, name: &str, count: &str) -> BrokerEvent {
        let details = [("user", user), ("kind", kind), ("permission", permission), ("count", count)];
        BrokerEvent {
            kind: entente_broker::events::ACCESS_REFUSED.into(),
            virtual_host: Some("shop".into()),
            name: Some(name.into()),
            at: None,
            details: details.map(|(key, value)| (key.to_owned(), value.to_owned())).into(),
        }
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    /// Returns a contract by namespace and name.
    fn contract(namespace: &str, name: &str) -> ServiceContract {
        serde_json::from_value(json!({
            "apiVersion": "entente.dev/v1alpha1", "kind": "ServiceContract",
            "metadata": {"name": name, "namespace": namespace, "uid": format!("{namespace}/{name}")},
            "spec": {"owner": "o", "operations": [], "versions": []},
        }))
        .unwrap()
    }

    fn refusals(contracts: &[ServiceContract]) -> ContractRefusals {
        let (reader, mut writer) = reflector::store();
        for contract in contracts {
            writer.apply_watcher_event(&Event::Apply(contract.clone()));
        }
        ContractRefusals::new(reader)
    }

    #[test]
    fn what_can_be_of_a_contract_is_kept_and_the_rest_is_not() {
        let orders = contract("shop", "orders");
        for (kind, permission, name, kept) in [
            ("exchange", "write", "contract.orders.v1.placed", true),
            ("exchange", "write", "contract.others.v1.placed", false),
            ("exchange", "configure", "contract.orders.v1.placed", false),
            ("exchange", "write", "topic.orders", false),
            ("queue", "read", "subscription.billing.mail", true),
            ("queue", "read", "work", false),
            ("vhost", "connect", "shop", true),
            ("topic", "write", "x", false),
        ] {
            let refusals = refusals(std::slice::from_ref(&orders));
            assert_eq!(refusals.record(&event("a.b.1", kind, permission, name, "1"), at(1)), kept, "{kind} {name}");
            assert_eq!(refusals.take(&orders).len(), usize::from(kept));
        }
    }

    #[test]
    fn each_contract_counts_a_refusal_once() {
        let [orders, stock, elsewhere] = [contract("shop", "orders"), contract("shop", "stock"), contract("other", "orders")];
        let refusals = refusals(&[orders.clone(), stock.clone(), elsewhere.clone()]);
        for (count, second) in [("2", 5), ("3", 9)] {
            assert!(refusals.record(&event("a.b.1", "vhost", "connect", "shop", count), at(second)));
        }
        assert_eq!(refusals.contracts().len(), 2);
        let expected = RefusedAttempt { user: "a.b.1".into(), target: RefusedTarget::VirtualHost, count: 5, at: at(9) };
        assert_eq!(refusals.take(&orders), std::slice::from_ref(&expected));
        assert_eq!(refusals.contracts(), [("shop".to_owned(), "stock".to_owned())]);
        assert_eq!(refusals.take(&stock), std::slice::from_ref(&expected));
        assert!(refusals.contracts().is_empty() && refusals.take(&orders).is_empty() && refusals.take(&elsewhere).is_empty());
        // The status could not be written.
        refusals.add(&orders, &expected);
        assert_eq!(refusals.take(&orders), [expected]);
    }

    #[test]
    fn a_flood_of_names_is_limited_and_an_event_without_a_number_is_none() {
        let orders = contract("shop", "orders");
        let refusals = refusals(std::slice::from_ref(&orders));
        for user in 0..2 * LIMIT {
            refusals.record(&event(&user.to_string(), "vhost", "connect", "shop", "1"), at(1));
        }
        assert!(refusals.record(&event("7", "vhost", "connect", "shop", "1"), at(1)));
        assert_eq!(refusals.take(&orders).len(), LIMIT);
        assert!(!refusals.record(&event("a.b.1", "vhost", "connect", "shop", "many"), at(1)));
    }
}
