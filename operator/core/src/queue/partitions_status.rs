//! Status of a Queue with partitions.

use entente_crds::condition::{reasons, types};
use entente_crds::queue::{Part, QueueStatus};
use jiff::Timestamp;

use super::partitions;
use super::status::{clear_location, dead_letter_condition, set_counts, taps_condition};
use super::validate::{Partitioning, Settings};
use crate::conditions::{self, Status};
use crate::resource::BrokerView;
use crate::topology::hash_exchange::{HashExchange, Joining};
use crate::topology::names::{dead_letter_queue, exchange_address, front_exchange, queue_address};
use crate::topology::observed::{ObservedQueue, ObservedVirtualHost};

/// Returns the message of the `Ready` condition of a usable Queue (invariant I10).
pub(super) fn ready_message(view: Option<BrokerView<'_, Settings>>) -> &'static str {
    let joining = |view: BrokerView<'_, Settings>| joining(view.settings?, view.observed?);
    match view.and_then(joining) {
        None => "the queue is as declared",
        Some(_) => "the queue can be used; PartitionsReady says what its further parts wait for",
    }
}

/// Returns the partitions that wait and get no messages yet.
fn joining(settings: &Settings, observed: &ObservedVirtualHost) -> Option<Joining> {
    partitions::hash_exchange_of(&settings.name, settings.partitions.as_ref()?).joining(observed)
}

/// Sets the addresses, states and counts of the partitions. The broker has no queue of the Queue's own name.
pub(super) fn set_partitions(
    status: &mut QueueStatus,
    settings: &Settings,
    partitions: &Partitioning,
    observed: &ObservedVirtualHost,
    now: Timestamp,
) {
    let name = &settings.name;
    let (dead, hash_exchange) = (dead_letter_queue(name), partitions::hash_exchange_of(name, partitions));
    let last_backlog = status.backlog.take();
    clear_location(status);
    let existing = partitions::existing(name, observed);
    status.partitions =
        existing.iter().map(|(name, queue)| partition_status(name, queue, hash_exchange.is_bound(name, observed))).collect();
    status.send_address = observed.exchanges.contains_key(&front_exchange(name)).then(|| exchange_address(&front_exchange(name)));
    status.dead_letter_address = observed.queues.contains_key(&dead).then(|| queue_address(&dead));
    partitions_condition(status, &hash_exchange, observed, now);
    dead_letter_condition(status, settings, observed, now);
    taps_condition(status, settings, observed, now);
    if existing.is_empty() {
        return;
    }
    status.backlog = last_backlog;
    let counts = existing.iter().map(|(_, queue)| queue.counts);
    // If the counts of one partition are unknown, so is their sum.
    let sum = counts.reduce(|sum, counts| sum.zip(counts).map(|(sum, counts)| sum.plus(counts))).flatten();
    if let Some(sum) = sum {
        set_counts(status, &dead, sum, observed, now);
    }
}

fn partition_status(name: &str, queue: &ObservedQueue, joined: bool) -> Part {
    Part {
        address: queue_address(name),
        joined,
        leader: queue.leader.as_deref().map(str::to_owned),
        ready: queue.counts.map(|counts| counts.ready),
        unacknowledged: queue.counts.map(|counts| counts.unacknowledged),
        delayed: queue.counts.map(|counts| counts.delayed),
        consumers: queue.counts.map(|counts| counts.consumers),
    }
}

fn partitions_condition(status: &mut QueueStatus, hash_exchange: &HashExchange, observed: &ObservedVirtualHost, now: Timestamp) {
    let (count, joined_count) =
        (hash_exchange.queues.len(), hash_exchange.queues.iter().filter(|queue| hash_exchange.is_bound(queue, observed)).count());
    let (holds, reason, message) = match hash_exchange.joining(observed) {
        None if joined_count == count => (Status::True, reasons::READY, format!("messages go to {count} parts")),
        None => (
            Status::False,
            reasons::PROGRESSING,
            format!("messages go to {joined_count} of {count} parts; this goes on by itself"),
        ),
        Some(Joining { joined, queues, remaining_messages: left, .. }) => {
            let left = match left {
                None => "it is not known yet how many messages are left".to_owned(),
                Some(0) => "none is left, and they join next".to_owned(),
                Some(left) => format!("{left} messages are left"),
            };
            (
                Status::False,
                reasons::PARTS_NOT_EMPTY,
                format!(
                    "messages go to {joined} of {count} parts; {queues} join once all parts are empty, so that order is kept: {left}. Let them be consumed while nobody sends, or set spec.partitions.grow to AtOnce (values that move are then out of order for a while)"
                ),
            )
        }
    };
    let generation = status.observed_generation;
    conditions::set(&mut status.conditions, types::PARTITIONS_READY, holds, reason, message, generation, now);
}

#[cfg(test)]
mod tests {
    use entente_crds::{Broker, Queue};
    use serde_json::json;

    use super::*;
    use crate::resource::{Outcome, TopologyResource};
    use crate::topology::diff::diff;
    use crate::topology::observed::Counts;
    use crate::topology::plan::Action;

    struct World {
        queue: Queue,
        observed: ObservedVirtualHost,
    }

    impl World {
        fn new(count: usize) -> Self {
            let mut world = Self {
                queue: Queue::new("q", serde_json::from_value(json!({})).unwrap()),
                observed: ObservedVirtualHost::default(),
            };
            world.declare(count);
            world
        }

        fn declare(&mut self, count: usize) {
            self.queue.spec = serde_json::from_value(json!({"partitions": {"count": count, "by": "k"}})).unwrap();
            let stages = Queue::desired(&self.queue.validate().unwrap());
            for stage in [stages.usable, stages.complete] {
                diff(&stage, &self.observed.clone()).unwrap().actions().for_each(|action| self.observed.apply(action));
            }
        }

        fn counts(&mut self, queue: &str, ready: i64) {
            let counts = Counts { ready, unacknowledged: 1, consumers: 2, ..Counts::default() };
            self.observed.queues.get_mut(queue).unwrap().counts = Some(counts);
        }

        fn reconcile(&mut self) -> QueueStatus {
            let broker = Broker::new("main", serde_json::from_value(json!({})).unwrap());
            let settings = self.queue.validate().unwrap();
            let view =
                BrokerView { broker: &broker, virtual_host: "shop", settings: Some(&settings), observed: Some(&self.observed) };
            let status = self.queue.next_status(&Outcome::Ready, Some(view), Timestamp::from_second(1_800_000_000).unwrap());
            self.queue.status = Some(status.clone());
            status
        }
    }

    fn condition(status: &QueueStatus, type_: &str) -> (String, String, String) {
        let condition = conditions::get(&status.conditions, type_).unwrap();
        (condition.status.clone(), condition.reason.clone(), condition.message.clone())
    }

    #[test]
    fn clients_send_to_one_exchange_and_receive_from_each_partition() {
        let status = World::new(3).reconcile();
        assert_eq!((status.address, status.send_address.as_deref()), (None, Some("/exchanges/queue.q")));
        let parts: Vec<(&str, bool)> = status.partitions.iter().map(|part| (part.address.as_str(), part.joined)).collect();
        assert_eq!(parts, [("/queues/part.q.0", true), ("/queues/part.q.1", true), ("/queues/part.q.2", true)]);
        assert_eq!(status.dead_letter_address.as_deref(), Some("/queues/q.dead"));
        assert_eq!(status.partitions[0].ready, None, "counts that nobody reported are not zero");
    }

    #[test]
    fn counts_are_those_of_all_partitions() {
        let mut world = World::new(2);
        world.counts("q.dead", 6);
        world.counts("part.q.0", 3);
        assert_eq!(world.reconcile().backlog, None, "one of them is not known");
        world.counts("part.q.1", 4);
        let backlog = world.reconcile().backlog.unwrap();
        assert_eq!((backlog.ready, backlog.unacknowledged, backlog.consumers, backlog.dead_lettered), (7, 2, 4, 7));
        // I5: counts that are no longer known keep their last observed values.
        world.observed.queues.get_mut("part.q.1").unwrap().counts = None;
        assert_eq!(world.reconcile().backlog, Some(backlog));
    }

    #[test]
    fn i10_partitions_that_wait_are_reported_with_the_reason() {
        let mut world = World::new(2);
        assert_eq!(
            condition(&world.reconcile(), types::PARTITIONS_READY),
            ("True".into(), "Ready".into(), "messages go to 2 parts".into())
        );
        world.declare(4);
        for part in ["part.q.0", "part.q.1", "part.q.2", "part.q.3"] {
            world.counts(part, 3);
        }
        let status = world.reconcile();
        let (holds, reason, message) = condition(&status, types::PARTITIONS_READY);
        assert_eq!((holds.as_str(), reason.as_str()), ("False", reasons::PARTS_NOT_EMPTY));
        assert!(message.contains("2 of 4 parts") && message.contains("16 messages are left"), "{message}");
        let (ready, _, message) = condition(&status, types::READY);
        assert!(ready == "True" && message.contains("PartitionsReady"), "{message}");
        assert_eq!(status.partitions.iter().filter(|part| part.joined).count(), 2);
    }

    #[test]
    fn i6_a_second_reconcile_changes_nothing() {
        let mut world = World::new(3);
        for queue in ["q.dead", "part.q.0", "part.q.1", "part.q.2"] {
            world.counts(queue, 1);
        }
        let first = world.reconcile();
        assert_eq!(world.reconcile(), first);
    }

    #[test]
    fn deleted_objects_have_no_address() {
        let mut world = World::new(2);
        world.reconcile();
        for number in 0..2 {
            world.observed.apply(&Action::DeleteQueue { name: format!("part.q.{number}") });
        }
        world.observed.apply(&Action::DeleteExchange { name: "queue.q".into() });
        let status = world.reconcile();
        assert_eq!((status.send_address.clone(), status.partitions.len(), status.backlog.clone()), (None, 0, None));
        assert_eq!(condition(&status, types::PARTITIONS_READY).1, reasons::PROGRESSING);
    }
}
