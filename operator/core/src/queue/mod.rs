//! Decisions about one Queue: the rules for its spec, its objects at the broker, its deletion and its status.

pub mod deletion;
pub mod desired;
pub mod name_claims;
pub mod partitions;
mod partitions_status;
mod policy;
pub mod quorum_status;
pub mod status;
pub mod validate;

use entente_crds::Queue;
use entente_crds::queue::{DeletionPolicy, LocalRef, QueueStatus};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::resource::{BrokerView, Decision, NotReady, Outcome, Stages, StatusResource, TopologyResource};
use crate::topology::names::{exact_pattern, partitions_pattern};
use crate::topology::observed::ObservedVirtualHost;
use crate::topology::reserved_names::why_refused;

impl StatusResource for Queue {
    type Status = QueueStatus;
    const KIND: &'static str = "Queue";

    fn last_status(&self) -> Option<&QueueStatus> {
        self.status.as_ref()
    }

    fn set_last_status(&mut self, status: Option<QueueStatus>) {
        self.status = status;
    }

    fn conditions(status: &QueueStatus) -> &[Condition] {
        &status.conditions
    }
}

impl TopologyResource for Queue {
    type Settings = validate::Settings;

    fn validate(&self) -> Result<validate::Settings, NotReady> {
        validate::validate(self)
    }

    fn desired(settings: &validate::Settings) -> Stages {
        let mut stages = desired::desired(settings);
        stages.usable.stranded_queues = partitions::stranded(settings);
        stages
    }

    fn blocked(settings: &validate::Settings, observed: &ObservedVirtualHost) -> Option<NotReady> {
        quorum_status::majority_lost(settings, observed)
    }

    fn deletion(&self, observed: &ObservedVirtualHost) -> Decision {
        deletion::decide(&self.queue_name(), self.spec.deletion_policy, observed)
    }

    /// Returns the name at the broker. A chosen name that is refused is never used.
    fn queue_name(&self) -> String {
        let chosen = self.spec.queue_name.as_ref().filter(|name| why_refused(name).is_none());
        chosen.or(self.metadata.name.as_ref()).cloned().unwrap_or_default()
    }

    fn queue_refs_mut(&mut self) -> Vec<&mut LocalRef> {
        let dead_letter = self.spec.dead_letter.iter_mut().filter_map(|dead_letter| dead_letter.queue_ref.as_mut());
        dead_letter.chain(self.spec.taps.iter_mut().map(|tap| &mut tap.queue_ref)).collect()
    }

    fn closing_pattern(&self) -> String {
        let name = self.queue_name();
        if self.spec.partitions.is_some() { partitions_pattern(&name) } else { exact_pattern(&name) }
    }

    fn is_retained(&self) -> bool {
        self.spec.deletion_policy == DeletionPolicy::Retain
    }

    fn next_status(&self, outcome: &Outcome, view: Option<BrokerView<'_, validate::Settings>>, now: Timestamp) -> QueueStatus {
        status::status(self, outcome, view, now)
    }

    fn broker_of(status: &QueueStatus) -> Option<&str> {
        status.broker.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::resource::deletion;
    use crate::topology::default_policies::dotted_dead_letter_policy;
    use crate::topology::diff::diff;
    use crate::topology::owner::Owner;

    #[test]
    fn everything_at_the_broker_has_the_chosen_name_and_is_deleted_with_the_queue() {
        let tap = json!({"name": "audit", "queueRef": {"name": "audit"}});
        for partitions in [None, Some(json!({"count": 2, "by": "customer"}))] {
            let spec = json!({"queueName": "billing:invoices.v2/eu", "maxLength": 5, "taps": [tap], "partitions": partitions, "deletionPolicy": "Delete"});
            let queue = Queue::new("invoices", serde_json::from_value(spec).unwrap());
            let Stages { usable, complete } = Queue::desired(&queue.validate().unwrap());
            let mut observed = ObservedVirtualHost::default();
            for stage in [usable, complete] {
                diff(&stage, &observed.clone()).unwrap().actions().for_each(|action| observed.apply(action));
            }
            // It belongs to the virtual host, like the other shared policies.
            observed.policies.remove(&dotted_dead_letter_policy().name).unwrap();
            let owner = Some(Owner::Queue("billing:invoices.v2/eu".into()));
            assert!(observed.queues.keys().all(|name| Owner::of_queue(name) == owner), "{observed:?}");
            assert!(observed.exchanges.keys().all(|name| Owner::of_exchange(name) == owner), "{observed:?}");
            assert!(observed.policies.keys().all(|name| Owner::of_policy(name) == owner), "{observed:?}");
            let Decision::Delete { plan, .. } = deletion(&queue, &observed) else { panic!("nothing to delete") };
            plan.actions().for_each(|action| observed.apply(action));
            assert_eq!(observed, ObservedVirtualHost::default());
        }
    }

    /// Admission may have been off: the name must not lead to broker objects of others.
    #[test]
    fn a_refused_name_is_never_used() {
        for name in ["topic.t.dead", "subscription.n.s", "entente.dead-letters"] {
            let queue = Queue::new("q", serde_json::from_value(json!({"queueName": name})).unwrap());
            assert!(queue.validate().unwrap_err().message.contains("keeps for itself"), "{name}");
            assert_eq!(queue.queue_name(), "q");
        }
    }
}
