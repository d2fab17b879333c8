//! Decisions about one Subscription. The rules for its queue are those for every queue, see [`crate::queue`].

pub mod desired;
pub mod replay;
pub mod replay_cutover;
pub mod start_position;
pub mod status;
pub mod validate;

use entente_crds::Subscription;
use entente_crds::condition::reasons;
use entente_crds::queue::{DeletionPolicy, LocalRef};
use entente_crds::subscription::SubscriptionStatus;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::queue;
use crate::resource::{BrokerView, Decision, NotReady, Outcome, Stages, StatusResource, TopologyResource};
use crate::topology::names::subscription_queue;
use crate::topology::observed::ObservedVirtualHost;
use crate::topology::plan::Plan;

/// Returns the name of a Subscription's queue.
pub fn queue_of(subscription: &Subscription) -> String {
    let text = |text: &Option<String>| text.clone().unwrap_or_default();
    subscription_queue(&text(&subscription.metadata.namespace), &text(&subscription.metadata.name))
}

impl StatusResource for Subscription {
    type Status = SubscriptionStatus;
    const KIND: &'static str = "Subscription";

    fn last_status(&self) -> Option<&SubscriptionStatus> {
        self.status.as_ref()
    }

    fn set_last_status(&mut self, status: Option<SubscriptionStatus>) {
        self.status = status;
    }

    fn conditions(status: &SubscriptionStatus) -> &[Condition] {
        &status.conditions
    }
}

impl TopologyResource for Subscription {
    type Settings = validate::Settings;

    fn validate(&self) -> Result<validate::Settings, NotReady> {
        validate::validate(self)
    }

    fn desired(settings: &validate::Settings) -> Stages {
        desired::desired(settings)
    }

    fn blocked(settings: &validate::Settings, observed: &ObservedVirtualHost) -> Option<NotReady> {
        let topic_missing = (!observed.exchanges.contains_key(&settings.exchange)).then(|| NotReady {
            reason: reasons::TOPIC_NOT_READY,
            message: format!("{} is not in the broker yet; this goes on by itself once it is", settings.exchange),
        });
        topic_missing.or_else(|| queue::quorum_status::majority_lost(&settings.queue, observed))
    }

    fn deletion(&self, observed: &ObservedVirtualHost) -> Decision {
        let queue = queue_of(self);
        let replay_leftovers = replay::leftovers(&queue, observed);
        match queue::deletion::decide(&queue, self.spec.deletion_policy, observed) {
            // The objects of a replay are deleted before the queue that they feed.
            Decision::Delete { plan, only_if_empty } => {
                let steps = replay_leftovers.steps.into_iter().chain(plan.steps).collect();
                Decision::Delete { plan: Plan { steps }, only_if_empty }
            }
            Decision::Release if !self.is_retained() && !replay_leftovers.is_empty() => {
                Decision::Delete { plan: replay_leftovers, only_if_empty: false }
            }
            other => other,
        }
    }

    fn queue_name(&self) -> String {
        queue_of(self)
    }

    fn queue_refs_mut(&mut self) -> Vec<&mut LocalRef> {
        self.spec.dead_letter.iter_mut().filter_map(|dead_letter| dead_letter.queue_ref.as_mut()).collect()
    }

    fn is_retained(&self) -> bool {
        self.spec.deletion_policy == DeletionPolicy::Retain
    }

    fn next_status(
        &self,
        outcome: &Outcome,
        view: Option<BrokerView<'_, validate::Settings>>,
        now: Timestamp,
    ) -> SubscriptionStatus {
        status::status(self, outcome, view, now)
    }

    fn broker_of(status: &SubscriptionStatus) -> Option<&str> {
        status.broker.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::topology::diff::diff;

    #[test]
    fn objects_of_a_replay_are_deleted_with_the_subscription() {
        let spec = json!({"topicRef": {"name": "orders"}, "from": "Earliest", "deletionPolicy": "Delete"});
        let mut subscription = Subscription::new("mail", serde_json::from_value(spec).unwrap());
        subscription.metadata.namespace = Some("shop".into());
        let settings = subscription.validate().unwrap();
        let mut observed = ObservedVirtualHost::default();
        for desired in [&replay::replay_queue(&settings).usable, &replay::cutover_objects(&settings, 3)] {
            diff(desired, &observed.clone()).unwrap().actions().for_each(|action| observed.apply(action));
        }
        let Decision::Delete { plan, .. } = subscription.deletion(&observed) else { panic!("nothing to delete") };
        plan.actions().for_each(|action| observed.apply(action));
        assert_eq!(observed, ObservedVirtualHost::default());
        assert_eq!(subscription.deletion(&observed), Decision::Release);
    }
}
