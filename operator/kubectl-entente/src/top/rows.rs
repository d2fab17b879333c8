//! Combines the status of Queues and Subscriptions with what their Brokers answer.

use std::cmp::Reverse;

use anyhow::{Context, Result};
use entente_crds::queue::Backlog;
use entente_crds::scaling::ScalingStatus;
use entente_crds::{Queue, Subscription};
use kube::api::ListParams;
use kube::{Api, ResourceExt};
use serde::Serialize;

use super::brokers::Reading;
use crate::cluster::Cluster;
use crate::queue_name::FoundQueue;

/// One Queue or Subscription. `None` is unknown, never zero.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    /// The name as the other commands take it.
    pub name: String,
    pub ready: Option<u64>,
    pub unacknowledged: Option<u64>,
    pub delayed: Option<u64>,
    pub dead_letters: Option<u64>,
    pub arrived_per_second: Option<f64>,
    pub settled_per_second: Option<f64>,
    pub oldest_seconds: Option<i64>,
    pub consumers: Option<u64>,
    pub desired_replicas: Option<i32>,
}

/// An object as its status shows it.
pub struct Listed {
    row: Row,
    /// `None` if the object is not in a broker yet.
    pub queue: Option<FoundQueue>,
}

pub async fn list(cluster: &Cluster) -> Result<Vec<Listed>> {
    let queues = Api::<Queue>::namespaced(cluster.client.clone(), &cluster.namespace);
    let subscriptions = Api::<Subscription>::namespaced(cluster.client.clone(), &cluster.namespace);
    let all = ListParams::default();
    let (queues, subscriptions) =
        tokio::try_join!(queues.list(&all), subscriptions.list(&all)).context("Queues and Subscriptions cannot be listed")?;
    Ok(queues.iter().map(of_queue).chain(subscriptions.iter().map(of_subscription)).collect())
}

fn of_queue(queue: &Queue) -> Listed {
    let status = queue.status.as_ref().map(|status| (status.backlog.as_ref(), status.scaling.as_deref()));
    Listed { row: row(queue.name_any(), status.unwrap_or_default()), queue: FoundQueue::of_queue(queue).ok() }
}

fn of_subscription(subscription: &Subscription) -> Listed {
    let status = subscription.status.as_ref().map(|status| (status.backlog.as_ref(), status.scaling.as_deref()));
    let name = format!("subscription/{}", subscription.name_any());
    Listed { row: row(name, status.unwrap_or_default()), queue: FoundQueue::of_subscription(subscription).ok() }
}

fn row(name: String, (backlog, scaling): (Option<&Backlog>, Option<&ScalingStatus>)) -> Row {
    let count = |field: fn(&Backlog) -> i64| u64::try_from(field(backlog?)).ok();
    Row {
        name,
        ready: count(|backlog| backlog.ready),
        unacknowledged: count(|backlog| backlog.unacknowledged),
        delayed: count(|backlog| backlog.delayed),
        dead_letters: count(|backlog| backlog.dead_lettered),
        consumers: count(|backlog| backlog.consumers),
        desired_replicas: scaling.map(|scaling| scaling.desired_replicas),
        ..Row::default()
    }
}

/// Returns the rows, the fullest first, and of equally full ones the busiest.
pub fn measure(objects: &[Listed], before: Option<&Reading>, now: &Reading) -> Vec<Row> {
    let mut rows: Vec<Row> =
        objects.iter().map(|object| live(object, before, now).unwrap_or_else(|| object.row.clone())).collect();
    rows.sort_by(|one, two| two.arrived_per_second.unwrap_or_default().total_cmp(&one.arrived_per_second.unwrap_or_default()));
    rows.sort_by_key(|row| {
        Reverse([row.ready, row.delayed, row.dead_letters].into_iter().flatten().fold(0, u64::saturating_add))
    });
    rows
}

fn live(object: &Listed, before: Option<&Reading>, now: &Reading) -> Option<Row> {
    let found = object.queue.as_ref()?;
    let metrics = now.of(found, &found.queues)?;
    let rates = before.and_then(|before| {
        let traffic = metrics.traffic?.since(before.of(found, &found.queues)?.traffic?)?;
        let seconds = Some(now.at.duration_since(before.at).as_secs_f64()).filter(|seconds| *seconds > 0.0)?;
        let rate = |count| Some(f64::from(u32::try_from(count).ok()?) / seconds);
        rate(traffic.arrived).zip(rate(traffic.settled))
    });
    let (arrived_per_second, settled_per_second) = rates.unzip();
    let dead = now.of(found, found.dead_letter_queue.as_slice());
    Some(Row {
        ready: Some(metrics.ready),
        unacknowledged: Some(metrics.unacknowledged),
        dead_letters: dead.map(|dead| dead.ready.saturating_add(dead.unacknowledged)).or(object.row.dead_letters),
        arrived_per_second,
        settled_per_second,
        oldest_seconds: metrics.age(now.at),
        consumers: Some(metrics.consumers.into()),
        ..object.row.clone()
    })
}

#[cfg(test)]
mod tests {
    use entente_broker::queue_metrics::DepthRow;
    use jiff::Timestamp;
    use serde_json::{from_value, json};

    use super::*;

    fn queue(name: &str) -> Listed {
        let backlog =
            json!({"ready": 3, "unacknowledged": 0, "consumers": 0, "deadLettered": 0, "observedAt": "2026-01-01T00:00:00Z"});
        let status = json!({"broker": "m/main", "virtualHost": "shop", "address": format!("/queues/{name}"), "backlog": backlog});
        let queue = json!({"apiVersion": "entente.dev/v1alpha1", "kind": "Queue", "metadata": {"name": name}, "spec": {}, "status": status});
        of_queue(&from_value(queue).unwrap())
    }

    fn reading(second: i64, arrived: u64) -> Reading {
        let row: DepthRow = from_value(json!(["shop", "orders", 50, 1, 2, arrived, arrived / 2, 1_000])).unwrap();
        Reading {
            at: Timestamp::from_second(second).unwrap(),
            queues: [(("m".into(), "main".into()), [row.into_entry()].into())].into(),
        }
    }

    #[test]
    fn the_broker_gives_rates_and_the_status_stands_in_for_it() {
        let rows = measure(&[queue("private"), queue("orders")], Some(&reading(10, 100)), &reading(12, 140));
        let shown: Vec<_> =
            rows.iter().map(|row| (row.ready, row.arrived_per_second, row.settled_per_second, row.oldest_seconds)).collect();
        assert_eq!(shown, [(Some(50), Some(20.0), Some(10.0), Some(11)), (Some(3), None, None, None)]);
    }

    #[test]
    fn i5_a_new_leader_is_no_rate() {
        assert_eq!(measure(&[queue("orders")], Some(&reading(10, 100)), &reading(12, 4))[0].arrived_per_second, None);
    }
}
