//! Status of a Subscription: the status of its queue, and the contract version it is bound to.

use crate::broker_selection::Unresolved;
use entente_crds::Subscription;
use entente_crds::condition::reasons;
use entente_crds::queue::QueueStatus;
use entente_crds::subscription::SubscriptionStatus;
use jiff::Timestamp;

use super::queue_of;
use super::validate::Settings;
use crate::contract::reference::Reference;
use crate::queue::quorum_status;
use crate::queue::status::set_location;
use crate::resource::{BrokerView, Outcome, set_outcome};

/// Returns the new status. An unchanged status equals the old one, so that nothing is written (invariant I6).
pub fn status(
    subscription: &Subscription,
    outcome: &Outcome,
    view: Option<BrokerView<'_, Settings>>,
    now: Timestamp,
) -> SubscriptionStatus {
    let last = subscription.status.clone().unwrap_or_default();
    let (replayed, bound_version) = (last.replayed, bound_version(subscription, outcome, &last, view));
    let mut status = queue_status(last);
    let generation = subscription.metadata.generation;
    if set_outcome(&mut status.conditions, outcome, "the subscription is as declared", generation, now) {
        status.observed_generation = generation;
        if let Some(BrokerView { broker, virtual_host, settings, observed }) = view {
            let view = BrokerView { broker, virtual_host, settings: settings.map(|settings| &settings.queue), observed };
            set_location(&mut status, &queue_of(subscription), view, now);
            quorum_status::set_status(&mut status, outcome, view, now);
        }
    }
    SubscriptionStatus { contract: bound_version, replayed, ..subscription_status(status) }
}

/// Returns the contract version that the Subscription's queue is bound to.
///
/// A version in Sunset accepts only Subscriptions that are bound already. So the version in the last status is kept while a
/// broker object is missing. It is forgotten once the contract no longer admits the Subscription.
fn bound_version(
    subscription: &Subscription,
    outcome: &Outcome,
    last: &SubscriptionStatus,
    view: Option<BrokerView<'_, Settings>>,
) -> Option<String> {
    let reference = subscription.spec.contract_ref.as_ref()?;
    if let Outcome::NotReady { reason: reasons::CONTRACT_NOT_USABLE | reasons::VERSION_RETIRED, .. } = outcome {
        return None;
    }
    let Some(BrokerView { settings: Some(settings), observed: Some(observed), .. }) = view else { return last.contract.clone() };
    let queue = queue_of(subscription);
    let is_bound = observed.bindings_from(&settings.exchange).any(|binding| binding.leads_to_queue(&queue));
    let key = || Reference::of(reference, subscription.metadata.namespace.as_deref().unwrap_or_default()).key();
    if is_bound { Some(key()) } else { last.contract.clone() }
}

fn queue_status(status: SubscriptionStatus) -> QueueStatus {
    let SubscriptionStatus {
        observed_generation,
        conditions,
        broker,
        virtual_host,
        contract: _, // belongs to the Subscription, not to its queue
        address,
        dead_letter_address,
        leader,
        members,
        online,
        failures_survived,
        backlog,
        scaling,
        // This field exists only for Subscriptions.
        replayed: _,
    } = status;
    QueueStatus {
        observed_generation,
        conditions,
        broker,
        virtual_host,
        address,
        send_address: None,
        dead_letter_address,
        leader,
        members,
        online,
        failures_survived,
        partitions: Vec::new(),
        backlog,
        scaling,
    }
}

fn subscription_status(status: QueueStatus) -> SubscriptionStatus {
    let QueueStatus {
        observed_generation,
        conditions,
        broker,
        virtual_host,
        address,
        // Clients send to the Topic.
        send_address: _,
        dead_letter_address,
        leader,
        members,
        online,
        failures_survived,
        partitions: _,
        backlog,
        scaling,
    } = status;
    SubscriptionStatus {
        observed_generation,
        conditions,
        broker,
        virtual_host,
        contract: None,
        address,
        dead_letter_address,
        leader,
        members,
        online,
        failures_survived,
        backlog,
        scaling,
        replayed: None,
    }
}

/// Returns why the Topic cannot be used: it does not exist, or it does not admit the Subscription's namespace. The answer
/// is the same in both cases (invariant I3).
pub fn topic_not_usable(namespace: &str, name: &str) -> Unresolved {
    Unresolved {
        reason: reasons::TOPIC_NOT_USABLE,
        message: format!(
            "the Topic {namespace}/{name} does not exist or does not grant Receive to this namespace; check topicRef, create the Topic, or ask its owner to add a grant to its spec.grants"
        ),
    }
}

#[cfg(test)]
mod tests {
    use entente_crds::Broker;
    use serde_json::json;

    use super::super::validate::validate;
    use super::*;
    use crate::topology::model::Binding;
    use crate::topology::observed::ObservedVirtualHost;

    #[test]
    fn the_bound_version_is_remembered_until_the_contract_refuses_it() {
        let spec = json!({"contractRef": {"name": "orders", "version": "v1", "operation": "placed"}});
        let mut subscription = Subscription::new("mail", serde_json::from_value(spec).unwrap());
        subscription.metadata.namespace = Some("shop".into());
        let settings = validate(&subscription).unwrap();
        let broker = Broker::new("main", serde_json::from_value(json!({})).unwrap());
        let mut reconcile = |outcome: &Outcome, observed: Option<&ObservedVirtualHost>| {
            let view = observed.map(|observed| BrokerView {
                broker: &broker,
                virtual_host: "shop",
                settings: Some(&settings),
                observed: Some(observed),
            });
            subscription.status = Some(status(&subscription, outcome, view, Timestamp::UNIX_EPOCH));
            subscription.status.clone().unwrap().contract
        };
        let (nothing, mut observed) = (ObservedVirtualHost::default(), ObservedVirtualHost::default());
        observed.bindings.insert(Binding::new("contract.orders.v1.placed.out", "subscription.shop.mail", ""));
        let refused = |reason| Outcome::NotReady { reason, message: String::new() };
        let bound = Some("shop/orders/v1/placed".to_owned());
        assert_eq!(reconcile(&Outcome::Ready, Some(&nothing)), None);
        assert_eq!(reconcile(&Outcome::Ready, Some(&observed)), bound);
        assert_eq!(
            reconcile(&refused(reasons::TOPIC_NOT_READY), Some(&nothing)),
            bound,
            "somebody deleted the binding at the broker"
        );
        assert_eq!(reconcile(&refused(reasons::VERSION_NOT_OFFERED), None), bound);
        assert_eq!(reconcile(&refused(reasons::CONTRACT_NOT_USABLE), None), None);
    }
}
