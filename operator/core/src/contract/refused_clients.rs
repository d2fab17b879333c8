//! Counts the attempts to use deprecated or retired versions that the broker refused, and names the Clients.

use std::collections::{BTreeMap, BTreeSet};

use entente_crds::service_contract::{RefusedUser, VersionRefused, VersionState, VersionStatus};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::conditions::whole_second;
use crate::topology::owner::parse_contract_exchange;
use crate::topology::user_names::owner_of;

/// Maximum number of users in the status of a version, so that the status does not grow without limit.
const MAX_NAMED: usize = 16;
/// Interval after which another Event is published for a Client that keeps trying.
const REPEAT_EVENT_AFTER: SignedDuration = SignedDuration::from_hours(1);
/// Maximum length of a user name in bytes. Any administrator of the broker may have created the user.
const MAX_NAME_BYTES: usize = 255;

/// One or more refused attempts of one user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusedAttempt {
    pub user: String,
    /// The object that the user was refused access to.
    pub target: RefusedTarget,
    pub count: u64,
    /// The time at which Entente read of the attempts.
    pub at: Timestamp,
}

/// An object that the broker refused access to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RefusedTarget {
    /// The user tried to send to an exchange.
    Exchange(String),
    /// The user tried to receive from a queue.
    Queue(String),
    /// The user tried to connect, and has no permissions at all in the virtual host.
    VirtualHost,
}

/// The dependents of a contract, and the versions that they refer to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Dependents {
    /// The version for each queue of a Subscription.
    pub queues: BTreeMap<String, String>,
    /// The versions for each Client, by `<namespace>/<name>`.
    pub clients: BTreeMap<String, BTreeSet<String>>,
}

/// An Event to publish: a Client was refused a version for the first time, or keeps trying.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusalEvent {
    pub version: String,
    pub client: String,
    /// The number of attempts so far.
    pub count: i64,
}

/// Returns the versions of a contract that a refused attempt was for.
///
/// An attempt to connect does not show which version the Client wanted. It counts for each version that the Client refers to.
pub fn versions(contract: &str, refusal: &RefusedAttempt, dependents: &Dependents) -> BTreeSet<String> {
    match &refusal.target {
        RefusedTarget::Exchange(name) => {
            let offered = parse_contract_exchange(name).filter(|offered| offered.contract == contract);
            offered.map(|offered| offered.version.to_owned()).into_iter().collect()
        }
        RefusedTarget::Queue(name) => dependents.queues.get(name).cloned().into_iter().collect(),
        RefusedTarget::VirtualHost => dependents.clients.get(&display_name(&refusal.user)).cloned().unwrap_or_default(),
    }
}

/// Returns the `<namespace>/<name>` of the Client that a user belongs to, or the name of any other user.
fn display_name(user: &str) -> String {
    match owner_of(user) {
        Some((namespace, client, _)) => format!("{namespace}/{client}"),
        None => user.chars().take(MAX_NAME_BYTES / 4).collect(),
    }
}

/// Adds refused attempts to the status of deprecated, sunset and retired versions, and returns the Events to publish. For other
/// versions, missing permissions are of no interest to the owner.
pub fn record_attempts(
    contract: &str,
    versions_status: &mut [VersionStatus],
    refusals: &[RefusedAttempt],
    dependents: &Dependents,
) -> Vec<RefusalEvent> {
    let mut events = Vec::new();
    let mut in_order: Vec<&RefusedAttempt> = refusals.iter().collect();
    in_order.sort_by_key(|refusal| refusal.at);
    for refusal in in_order {
        let of = versions(contract, refusal, dependents);
        for status in versions_status.iter_mut().filter(|status| of.contains(&status.name)) {
            if matches!(status.state, VersionState::Draft | VersionState::Active) {
                continue;
            }
            events.extend(add(status, refusal));
        }
    }
    events
}

fn add(status: &mut VersionStatus, refusal: &RefusedAttempt) -> Option<RefusalEvent> {
    let at = whole_second(refusal.at);
    let count = i64::try_from(refusal.count).unwrap_or(i64::MAX);
    let client = display_name(&refusal.user);
    let refused =
        status.refused.get_or_insert_with(|| VersionRefused { count: 0, since: Time(at), last_at: Time(at), by: Vec::new() });
    refused.count = refused.count.saturating_add(count);
    refused.last_at = Time(at);
    let last = refused.by.iter().position(|user| user.client == client).map(|place| refused.by.remove(place));
    let is_due = last.as_ref().is_none_or(|last| at.duration_since(last.last_at.0) >= REPEAT_EVENT_AFTER);
    let count = last.map_or(0, |last| last.count).saturating_add(count);
    refused.by.insert(0, RefusedUser { client: client.clone(), count, last_at: Time(at) });
    refused.by.truncate(MAX_NAMED);
    is_due.then(|| RefusalEvent { version: status.name.clone(), client, count })
}

#[cfg(test)]
mod tests {
    use super::super::lifecycle::{Record, State};
    use super::*;
    use crate::contract::convert;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn status(version: &str, state: State) -> VersionStatus {
        convert::recorded(version, &Record { state, ..Record::draft(at(0)) }, None)
    }

    fn refusal(user: &str, what: RefusedTarget, count: u64, second: i64) -> RefusedAttempt {
        RefusedAttempt { user: user.into(), target: what, count, at: at(second) }
    }

    fn exchange(name: &str) -> RefusedTarget {
        RefusedTarget::Exchange(name.into())
    }

    fn dependents() -> Dependents {
        Dependents {
            queues: [("subscription.billing.mail".to_owned(), "v1".to_owned())].into(),
            clients: [("billing/web".to_owned(), BTreeSet::from(["v1".to_owned(), "v2".to_owned()]))].into(),
        }
    }

    #[test]
    fn what_was_refused_identifies_the_versions() {
        for (user, what, expected) in [
            ("billing.web.1", exchange("contract.orders.v1.placed"), vec!["v1"]),
            ("billing.web.1", exchange("contract.orders.v2.placed.out"), vec!["v2"]),
            ("billing.web.1", exchange("contract.other.v1.placed"), vec![]),
            ("billing.web.1", exchange("topic.orders"), vec![]),
            ("billing.web.1", exchange("contract.orders"), vec![]),
            ("billing.web.1", RefusedTarget::Queue("subscription.billing.mail".into()), vec!["v1"]),
            ("billing.web.1", RefusedTarget::Queue("subscription.billing.other".into()), vec![]),
            ("billing.web.7", RefusedTarget::VirtualHost, vec!["v1", "v2"]),
            ("billing.other.1", RefusedTarget::VirtualHost, vec![]),
            ("guest", RefusedTarget::VirtualHost, vec![]),
        ] {
            let found = versions("orders", &refusal(user, what.clone(), 1, 0), &dependents());
            assert_eq!(found.into_iter().collect::<Vec<_>>(), expected, "{user} {what:?}");
        }
    }

    #[test]
    fn only_versions_that_end_count() {
        for (state, counts) in [
            (State::Draft, false),
            (State::Active, false),
            (State::Deprecated, true),
            (State::Sunset, true),
            (State::Retired, true),
        ] {
            let mut versions_status = [status("v1", state)];
            let tried = [refusal("billing.web.1", exchange("contract.orders.v1.placed"), 3, 5)];
            let events = record_attempts("orders", &mut versions_status, &tried, &Dependents::default());
            assert_eq!(versions_status[0].refused.as_ref().map(|refused| refused.count), counts.then_some(3), "{state:?}");
            assert_eq!(events.len(), usize::from(counts));
        }
    }

    /// A Client gets a new user with each new password.
    #[test]
    fn a_client_is_counted_under_one_name() {
        let mut versions_status = [status("v1", State::Retired)];
        let tried = |user: &str, second| [refusal(user, exchange("contract.orders.v1.placed"), 2, second)];
        let first = record_attempts("orders", &mut versions_status, &tried("billing.web.1", 5), &Dependents::default());
        assert_eq!(first, [RefusalEvent { version: "v1".into(), client: "billing/web".into(), count: 2 }]);
        assert_eq!(record_attempts("orders", &mut versions_status, &tried("billing.web.2", 9), &Dependents::default()), []);
        let refused = versions_status[0].refused.clone().unwrap();
        let by = RefusedUser { client: "billing/web".into(), count: 4, last_at: Time(at(9)) };
        assert_eq!(refused, VersionRefused { count: 4, since: Time(at(5)), last_at: Time(at(9)), by: vec![by] });
        let later = record_attempts("orders", &mut versions_status, &tried("billing.web.2", 9 + 3_600), &Dependents::default());
        assert_eq!(later, [RefusalEvent { version: "v1".into(), client: "billing/web".into(), count: 6 }]);
    }

    #[test]
    fn those_that_tried_last_are_named_and_all_are_counted() {
        let mut versions_status = [status("v1", State::Retired)];
        let tried: Vec<RefusedAttempt> =
            (0..20).rev().map(|n| refusal(&format!("ns.c{n}.1"), exchange("contract.orders.v1.placed"), 1, n)).collect();
        record_attempts("orders", &mut versions_status, &tried, &Dependents::default());
        let refused = versions_status[0].refused.clone().unwrap();
        assert_eq!((refused.count, refused.by.len()), (20, MAX_NAMED));
        assert_eq!((refused.since.0, refused.last_at.0), (at(0), at(19)));
        assert_eq!((refused.by[0].client.as_str(), refused.by[MAX_NAMED - 1].client.as_str()), ("ns/c19", "ns/c4"));
    }
}
