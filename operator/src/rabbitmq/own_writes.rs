//! Tells events of foreign changes from events that only report Entente's own writes.
//!
//! Without this, the declaration of a thousand Queues would cause read after read of their virtual host.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use entente_broker::events::BrokerEvent;
use entente_core::topology::observed::ObservedVirtualHost;

/// How long after a write its event can arrive. A later event belongs to a foreign write.
const EVENT_DELAY: Duration = Duration::from_secs(5);

/// Policies that Entente has set and whose events have not arrived yet.
///
/// The event of a policy does not contain the policy, so it cannot be compared. But each write causes one event: of
/// two events after one own write, one reports a foreign write.
#[derive(Debug, Default)]
pub struct OwnWrites(HashMap<String, Vec<Instant>>);

impl OwnWrites {
    /// Records that Entente has set a policy.
    pub fn record(&mut self, policy: &str, now: Instant) {
        self.expire(now);
        self.0.entry(policy.to_owned()).or_default().push(now);
    }

    /// Returns whether an event of this policy reports an own write. Each write is used up by one event.
    fn take(&mut self, policy: &str, now: Instant) -> bool {
        self.expire(now);
        self.0.get_mut(policy).is_some_and(|writes| writes.pop().is_some())
    }

    /// Drops writes whose event can no longer arrive. This happens at each write too: where events are switched off,
    /// no event ever does it.
    fn expire(&mut self, now: Instant) {
        self.0.retain(|_, writes| {
            writes.retain(|at| now.duration_since(*at) < EVENT_DELAY);
            !writes.is_empty()
        });
    }
}

/// Returns whether an event can mean that the virtual host differs from the observed state.
pub fn is_foreign_change(
    event: &BrokerEvent,
    observed: Option<&ObservedVirtualHost>,
    own_writes: &mut OwnWrites,
    now: Instant,
) -> bool {
    let (Some(observed), Some(name)) = (observed, event.name.as_deref()) else { return true };
    match event.kind.as_str() {
        "policy.set" => !own_writes.take(name, now),
        // Own deletions are removed from the observed state before their events arrive.
        _ => is_observed(event, observed).unwrap_or(true),
    }
}

/// Returns whether the observed state still has what the event reports as deleted; `None` for an event of another
/// kind.
///
/// Right after a read, `Some(true)` means that the answer came from a node which does not have the deletion yet. In a
/// loaded cluster this may take a while.
pub fn is_observed(event: &BrokerEvent, observed: &ObservedVirtualHost) -> Option<bool> {
    let name = event.name.as_deref()?;
    let detail = |key: &str| event.details.get(key).cloned().unwrap_or_default();
    Some(match event.kind.as_str() {
        "queue.deleted" => observed.queues.contains_key(name),
        "policy.cleared" => observed.policies.contains_key(name),
        "exchange.deleted" => observed.exchanges.contains_key(name),
        // The arguments in the event cannot be compared. A binding with the same ends and routing key counts as the
        // deleted one.
        "binding.deleted" => {
            let (source, key) = (detail("source-name"), detail("routing-key"));
            observed.bindings_by_key(&source, &key).any(|binding| binding.destination == name)
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use entente_core::topology::model::{Arguments, Binding, Policy, QueueDeclaration, QueueKind};
    use entente_core::topology::plan::Action;

    use super::*;

    fn event(kind: &str, name: &str, details: &[(&str, &str)]) -> BrokerEvent {
        let details = details.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let (kind, name) = (kind.to_owned(), Some(name.to_owned()));
        BrokerEvent { kind, virtual_host: Some("shop".to_owned()), name, at: None, details }
    }

    fn observed() -> ObservedVirtualHost {
        let binding = Binding::new("x", "q", "k");
        let policy = Policy {
            name: "p".into(),
            pattern: "q".into(),
            apply_to: "queues".into(),
            priority: 0,
            definition: Arguments::new(),
        };
        let queue = QueueDeclaration { name: "q".into(), kind: QueueKind::Quorum, arguments: Arguments::new() };
        let mut observed = ObservedVirtualHost::default();
        for action in [Action::DeclareQueue(queue), Action::Bind(binding), Action::PutPolicy(policy)] {
            observed.apply(&action);
        }
        observed
    }

    #[test]
    fn a_deletion_is_a_change_only_if_the_object_was_observed() {
        let is_foreign =
            |event: &BrokerEvent| is_foreign_change(event, Some(&observed()), &mut OwnWrites::default(), Instant::now());
        for (kind, there, not_there) in [("queue.deleted", "q", "r"), ("policy.cleared", "p", "r")] {
            assert!(is_foreign(&event(kind, there, &[])), "{kind}");
            assert!(!is_foreign(&event(kind, not_there, &[])), "{kind}");
        }
        assert!(is_foreign(&event("binding.deleted", "q", &[("source-name", "x"), ("routing-key", "k")])));
        assert!(!is_foreign(&event("binding.deleted", "q", &[("source-name", "x"), ("routing-key", "other")])));
        assert!(is_foreign(&event("vhost.limits.set", "shop", &[])));
    }

    #[test]
    fn of_two_writes_of_a_policy_one_is_foreign() {
        let (mut own_writes, now) = (OwnWrites::default(), Instant::now());
        own_writes.record("p", now);
        assert!(!is_foreign_change(&event("policy.set", "p", &[]), Some(&observed()), &mut own_writes, now));
        assert!(is_foreign_change(&event("policy.set", "p", &[]), Some(&observed()), &mut own_writes, now));
    }

    #[test]
    fn an_event_that_never_came_hides_no_later_one() {
        let (mut own_writes, now) = (OwnWrites::default(), Instant::now());
        own_writes.record("p", now);
        assert!(is_foreign_change(&event("policy.set", "p", &[]), Some(&observed()), &mut own_writes, now + EVENT_DELAY));
    }

    #[test]
    fn without_events_own_writes_do_not_pile_up() {
        let (mut own_writes, now) = (OwnWrites::default(), Instant::now());
        own_writes.record("p", now);
        own_writes.record("q", now + EVENT_DELAY);
        assert_eq!(own_writes.0.keys().collect::<Vec<_>>(), ["q"]);
    }

    #[test]
    fn i5_where_nothing_was_observed_every_event_is_a_change() {
        assert!(is_foreign_change(&event("queue.deleted", "r", &[]), None, &mut OwnWrites::default(), Instant::now()));
    }
}
