//! Refused access of Clients' users, until the status of the Client has it.
//!
//! Versions of contracts are left out: the contract counts them, and its Clients have conditions for them.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use entente_broker::events::BrokerEvent;
use entente_core::client::refusals::{KEPT, LIMIT, Present, RefusedAccess};
use entente_core::topology::owner::Owner;
use entente_core::topology::user_names::owner_of;
use jiff::Timestamp;

/// Last time of a refusal, and whether an Event has reported it.
#[derive(Clone, Copy, Debug)]
struct Seen {
    at: Timestamp,
    published: bool,
}

/// Refusals by the namespace and name of their Client.
type Refusals = BTreeMap<(String, String), BTreeMap<RefusedAccess, Seen>>;

#[derive(Debug, Default)]
pub struct AccessRefusals(Mutex<Refusals>);

impl AccessRefusals {
    fn lock(&self) -> MutexGuard<'_, Refusals> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records an event. Returns namespace and name of the Client if its status lacks the refusal.
    pub fn record(&self, event: &BrokerEvent, now: Timestamp) -> Option<(String, String)> {
        let (namespace, client, _) = owner_of(event.details.get("user")?)?;
        let (client, refused) = ((namespace.to_owned(), client.to_owned()), refused_access(event)?);
        let mut clients = self.lock();
        let is_recent = |seen: &Seen| now.duration_since(seen.at) < KEPT;
        if let Some(seen) =
            clients.get_mut(&client).and_then(|refusals| refusals.get_mut(&refused)).filter(|seen| is_recent(seen))
        {
            seen.at = now;
            return None;
        }
        clients.retain(|_, refusals| {
            refusals.retain(|_, seen| is_recent(seen));
            !refusals.is_empty()
        });
        let refusals = clients.entry(client.clone()).or_default();
        if refusals.len() >= LIMIT {
            return None;
        }
        refusals.insert(refused, Seen { at: now, published: false });
        Some(client)
    }

    /// Returns the refusals of a Client, and forgets those that the Client may do by now.
    pub fn of_client(&self, namespace: &str, client: &str, present: Present<'_>) -> Vec<(RefusedAccess, Timestamp)> {
        let mut clients = self.lock();
        let Some(refusals) = clients.get_mut(&(namespace.to_owned(), client.to_owned())) else { return Vec::new() };
        refusals.retain(|refused, _| !refused.is_granted(present));
        refusals.iter().map(|(refused, seen)| (refused.clone(), seen.at)).collect()
    }

    /// Takes the refusals of a Client that an Event still has to report.
    pub fn take_unpublished(&self, namespace: &str, client: &str) -> Vec<RefusedAccess> {
        let mut clients = self.lock();
        let Some(refusals) = clients.get_mut(&(namespace.to_owned(), client.to_owned())) else { return Vec::new() };
        let unpublished = refusals.iter_mut().filter(|(_, seen)| !seen.published);
        unpublished
            .map(|(refused, seen)| {
                seen.published = true;
                refused.clone()
            })
            .collect()
    }
}

fn refused_access(event: &BrokerEvent) -> Option<RefusedAccess> {
    let detail = |key: &str| event.details.get(key).cloned();
    let (name, kind) = (event.name.clone()?, detail("kind")?);
    if kind == "exchange" && matches!(Owner::of_exchange(&name), Some(Owner::Contract(_))) {
        return None;
    }
    Some(RefusedAccess { virtual_host: event.virtual_host.clone()?, kind, name, permission: detail("permission")? })
}

#[cfg(test)]
mod tests {
    use entente_core::client::permissions::Rights;

    use super::*;

    fn event(user: &str, kind: &str, permission: &str, name: &str) -> BrokerEvent {
        crate::rabbitmq::contract_refusals::tests::event(user, kind, permission, name, "1")
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn a_service_that_tries_in_a_loop_causes_one_reconcile_and_one_event_an_hour() {
        let refusals = AccessRefusals::default();
        let sent = event("billing.web.3", "exchange", "write", "topic.orders");
        let client = Some(("billing".to_owned(), "web".to_owned()));
        assert_eq!(refusals.record(&sent, at(0)), client);
        assert_eq!(refusals.record(&sent, at(3_000)), None);
        assert!(refusals.take_unpublished("billing", "mail").is_empty());
        assert_eq!(refusals.take_unpublished("billing", "web")[0].name, "topic.orders");
        assert!(refusals.take_unpublished("billing", "web").is_empty());
        let nothing = Rights::default();
        let present = Present { virtual_host: "shop", rights: &nothing };
        assert_eq!(refusals.of_client("billing", "web", present)[0].1, at(3_000));
        assert_eq!(refusals.record(&sent, at(6_599)), None);
        assert_eq!(refusals.record(&sent, at(6_599 + 3_600)), client);
    }

    #[test]
    fn access_that_was_granted_and_revoked_is_reported_again() {
        let refusals = AccessRefusals::default();
        let sent = event("shop.web.1", "exchange", "write", "queue.orders");
        assert!(refusals.record(&sent, at(0)).is_some());
        let granted = Rights { write: ["queue.orders".to_owned()].into(), ..Rights::default() };
        assert!(refusals.of_client("shop", "web", Present { virtual_host: "shop", rights: &granted }).is_empty());
        assert!(refusals.record(&sent, at(1)).is_some());
    }

    #[test]
    fn others_users_and_versions_of_contracts_are_left_out() {
        let refusals = AccessRefusals::default();
        let mut cut = event("a.b.1", "queue", "read", "q");
        cut.details.remove("kind");
        let guest = event("guest", "queue", "read", "q");
        for left_out in [guest, event("a.b.1", "exchange", "write", "contract.orders.v1.placed"), cut] {
            assert_eq!(refusals.record(&left_out, at(0)), None, "{left_out:?}");
        }
    }

    #[test]
    fn a_flood_of_names_is_limited_for_each_client() {
        let refusals = AccessRefusals::default();
        for number in 0..100 {
            refusals.record(&event("a.b.1", "queue", "configure", &number.to_string()), at(0));
        }
        assert_eq!(refusals.take_unpublished("a", "b").len(), LIMIT);
        assert!(refusals.record(&event("a.c.1", "queue", "read", "q"), at(0)).is_some());
    }
}
