//! Depth and traffic of a queue, as its leader reports them.

use jiff::Timestamp;
use serde::Deserialize;

/// Virtual host and name of a queue.
pub type QueueName = (String, String);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueMetrics {
    /// Messages ready for delivery.
    pub ready: u64,
    /// Messages delivered and not yet settled.
    pub unacknowledged: u64,
    pub consumers: u32,
    /// The traffic since the node leads the queue. Only Entente's plugin counts it, and only for quorum queues.
    pub traffic: Option<Traffic>,
    /// When the broker received the oldest ready message, if that is known.
    pub oldest: Option<Timestamp>,
}

/// Messages that arrived in a queue, and that consumers settled. A message that a consumer gives back counts as both again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    pub arrived: u64,
    pub settled: u64,
}

impl Traffic {
    /// Returns the traffic since an earlier read, or `None` if a new leader has begun to count from zero.
    pub fn since(self, earlier: Self) -> Option<Self> {
        Some(Self { arrived: self.arrived.checked_sub(earlier.arrived)?, settled: self.settled.checked_sub(earlier.settled)? })
    }

    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self { arrived: self.arrived.saturating_add(other.arrived), settled: self.settled.saturating_add(other.settled) }
    }
}

impl QueueMetrics {
    /// Returns the sum over the partitions of a Queue, or `None` if one of them is unknown.
    pub fn sum(partitions: impl IntoIterator<Item = Option<Self>>) -> Option<Self> {
        partitions.into_iter().reduce(|sum, next| Some(sum?.plus(next?)))?
    }

    fn plus(self, other: Self) -> Self {
        Self {
            ready: self.ready.saturating_add(other.ready),
            unacknowledged: self.unacknowledged.saturating_add(other.unacknowledged),
            consumers: self.consumers.saturating_add(other.consumers),
            traffic: self.traffic.zip(other.traffic).map(|(one, two)| one.plus(two)),
            oldest: self.oldest.into_iter().chain(other.oldest).min(),
        }
    }

    /// Returns for how many seconds the oldest ready message has waited: 0 without one, `None` if that is unknown.
    pub fn age(&self, now: Timestamp) -> Option<i64> {
        if self.ready == 0 { Some(0) } else { self.oldest.map(|oldest| now.duration_since(oldest).as_secs().max(0)) }
    }
}

/// A queue as Entente's plugin sends it; see `rabbit_entente_depths.erl`.
#[derive(Debug, Deserialize)]
pub struct DepthRow(String, String, u64, u64, u32, Option<u64>, Option<u64>, Option<i64>);

impl DepthRow {
    pub fn into_entry(self) -> (QueueName, QueueMetrics) {
        let Self(virtual_host, name, ready, unacknowledged, consumers, arrived, settled, oldest) = self;
        let traffic = arrived.zip(settled).map(|(arrived, settled)| Traffic { arrived, settled });
        let oldest = oldest.and_then(|millis| Timestamp::from_millisecond(millis).ok());
        ((virtual_host, name), QueueMetrics { ready, unacknowledged, consumers, traffic, oldest })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn metrics(row: &str) -> QueueMetrics {
        serde_json::from_str::<DepthRow>(row).unwrap().into_entry().1
    }

    #[test]
    fn partitions_are_added_and_the_oldest_message_counts() {
        let rows = [r#"["v","a",1,2,1,9,6,7000]"#, r#"["v","b",4,0,1,5,1,2000]"#, r#"["v","c",0,0,1,0,0,null]"#];
        let sum = QueueMetrics::sum(rows.map(metrics).map(Some)).unwrap();
        assert_eq!((sum.ready, sum.unacknowledged, sum.traffic), (5, 2, Some(Traffic { arrived: 14, settled: 7 })));
        assert_eq!(sum.age(Timestamp::from_second(10).unwrap()), Some(8));
    }

    #[test]
    fn i5_what_is_not_counted_is_not_zero() {
        let classic = metrics(r#"["v","a",3,0,0,null,null,null]"#);
        assert_eq!((classic.traffic, classic.age(Timestamp::MAX)), (None, None));
        assert_eq!(QueueMetrics::sum([Some(classic), None]), None);
        assert_eq!(Traffic { arrived: 2, settled: 1 }.since(Traffic { arrived: 90, settled: 0 }), None);
    }
}
