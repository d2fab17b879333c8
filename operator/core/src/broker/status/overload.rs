//! The condition that says that the nodes lack processor time, or will soon lack memory.

use std::time::Duration;

use entente_crds::BrokerStatus;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::broker::observed::ObservedCluster;
use crate::conditions::{self, Status};

/// Condition: whether the nodes need more resources. Set only while they do.
pub const OVERLOADED: &str = "Overloaded";
/// Reason of [`OVERLOADED`]: the nodes answer slowly.
pub const SLOW_ANSWERS: &str = "SlowAnswers";
/// Reason of [`OVERLOADED`]: a node is close to its memory alarm.
pub const MEMORY_LOW: &str = "MemoryLow";

/// Response times of a simple request at which the condition begins and ends. Normally a response takes milliseconds.
const SLOW: Duration = Duration::from_millis(1_500);
const QUICK: Duration = Duration::from_millis(500);
/// Memory in use at which the condition begins and ends, in percent of the amount that raises the alarm.
const FULL: u64 = 80;
const ROOMY: u64 = 70;

fn has_reason(all: &[Condition], reason: &str) -> bool {
    conditions::get(all, OVERLOADED).is_some_and(|condition| condition.reason == reason)
}

/// Returns whether the status of a Broker says that its nodes answer slowly.
pub fn answers_slowly(status: &BrokerStatus) -> bool {
    has_reason(&status.conditions, SLOW_ANSWERS)
}

pub(super) fn write(all: &mut Vec<Condition>, cluster: &ObservedCluster, generation: Option<i64>, now: Timestamp) {
    // A declaration also waits for a node that is down.
    let declares_slowly = cluster.declares_slowly && cluster.nodes.iter().all(|node| node.running);
    let was_slow = has_reason(all, SLOW_ANSWERS);
    let is_slow = declares_slowly || cluster.response_time >= SLOW || (was_slow && cluster.response_time > QUICK);
    let was_full = has_reason(all, MEMORY_LOW);
    let is_full = cluster.memory_percent.map_or(was_full, |percent| percent >= FULL || (was_full && percent > ROOMY));
    let (reason, message) = if is_slow {
        (
            SLOW_ANSWERS,
            "the nodes take seconds for simple requests: give them more processor time (spec.resources), or slow down who sends most",
        )
    } else if is_full {
        (
            MEMORY_LOW,
            "a node has used up most of the memory at which publishers are blocked: raise spec.resources.limits.memory before more queues or messages come",
        )
    } else {
        return conditions::remove(all, OVERLOADED);
    };
    conditions::set(all, OVERLOADED, Status::True, reason, message, generation, now);
}
