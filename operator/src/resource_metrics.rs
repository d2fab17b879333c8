//! Metrics of single objects: their conditions, and the messages and consumers of Queues and Subscriptions.
//!
//! The values are read from the status of the objects at each scrape; the traffic is recorded as it is read. Only the leader has them.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::fmt::{self, Debug};
use std::sync::{Arc, Mutex, PoisonError};

use entente_broker::queue_metrics::{QueueMetrics, Traffic};
use entente_core::conditions::is_true;
use entente_crds::condition::types;
use entente_crds::queue::Backlog;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::runtime::reflector::{Lookup, Store};
use kube::{Resource, ResourceExt};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;

/// Maximum number of objects of one kind that have metrics. Those that need attention come first.
const MAX_OBJECTS: usize = 1_000;

/// The part of an object's status that metrics show.
#[derive(Clone, Copy, Debug, Default)]
pub struct StatusView<'a> {
    pub conditions: &'a [Condition],
    pub backlog: Option<&'a Backlog>,
    /// The replicas that the autoscaler wants.
    pub replicas: Option<i32>,
}

impl StatusView<'_> {
    /// Returns a higher value for an object that needs attention more: one that is not ready, then one with more messages.
    fn urgency(&self) -> (bool, i64) {
        let messages = |backlog: &Backlog| backlog.ready.saturating_add(backlog.delayed).saturating_add(backlog.dead_lettered);
        (!is_true(self.conditions, types::READY), self.backlog.map_or(0, messages))
    }
}

struct ObservedObject {
    kind: &'static str,
    uid: String,
    namespace: String,
    name: String,
    /// Type and reason of each condition, and whether the condition is `True`.
    conditions: Vec<(String, String, bool)>,
    backlog: Option<Backlog>,
    replicas: Option<i32>,
}

/// The traffic of one object.
#[derive(Clone, Copy, Default)]
struct ObservedTraffic {
    /// The broker's counts at the last read that had them. They begin at zero with each new leader of a queue.
    last: Option<Traffic>,
    /// The sum of all increases.
    total: Traffic,
    age: Option<i64>,
}

impl ObservedObject {
    /// Returns the labels that name the object, and more. A label `namespace` would collide with that of the scraped pod.
    fn labels<'a>(&'a self, more: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
        let names = [("kind", self.kind), ("resource_namespace", &self.namespace), ("name", &self.name)];
        names.into_iter().chain(more.iter().copied()).collect()
    }
}

struct ObservedKind {
    kind: &'static str,
    /// The number of all objects, with those that have no metrics of their own.
    count: usize,
    objects: Vec<ObservedObject>,
}

type Source = Box<dyn Fn() -> ObservedKind + Send + Sync>;

/// Exports the state of the objects in the stores that were added.
#[derive(Clone, Default)]
pub struct ResourceMetrics {
    sources: Arc<Mutex<Vec<Source>>>,
    /// By the UID of the object.
    traffic: Arc<Mutex<HashMap<String, ObservedTraffic>>>,
}

impl Debug for ResourceMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ResourceMetrics").finish_non_exhaustive()
    }
}

impl ResourceMetrics {
    /// Exports the objects of a store from now on.
    pub fn add<K>(&self, kind: &'static str, store: Store<K>, view: fn(&K) -> StatusView<'_>)
    where
        K: Resource<DynamicType = ()> + Lookup<DynamicType = ()> + Clone + Send + Sync + 'static,
    {
        let source = move || {
            let mut objects = store.state();
            let count = objects.len();
            if count > MAX_OBJECTS {
                objects.sort_by_cached_key(|object| Reverse(view(object).urgency()));
                objects.truncate(MAX_OBJECTS);
            }
            ObservedKind { kind, count, objects: objects.iter().map(|object| observe(kind, &**object, view(object))).collect() }
        };
        self.sources.lock().unwrap_or_else(PoisonError::into_inner).push(Box::new(source));
    }

    /// Records what was read of each object, by its UID, and forgets all other objects.
    pub fn record_traffic(&self, readings: Vec<(String, Option<QueueMetrics>)>, now: Timestamp) {
        let mut traffic = self.traffic.lock().unwrap_or_else(PoisonError::into_inner);
        let before = std::mem::take(&mut *traffic);
        for (uid, metrics) in readings {
            let ObservedTraffic { last, total, age: _ } = before.get(&uid).copied().unwrap_or_default();
            let counted = metrics.and_then(|metrics| metrics.traffic);
            let increase = counted.and_then(|counted| counted.since(last.unwrap_or_default())).unwrap_or_default();
            let age = metrics.and_then(|metrics| metrics.age(now));
            traffic.insert(uid, ObservedTraffic { last: counted.or(last), total: total.plus(increase), age });
        }
    }
}

fn observe<K: Resource<DynamicType = ()>>(kind: &'static str, object: &K, status: StatusView<'_>) -> ObservedObject {
    let condition = |condition: &Condition| (condition.type_.clone(), condition.reason.clone(), condition.status == "True");
    ObservedObject {
        kind,
        uid: ResourceExt::uid(object).unwrap_or_default(),
        namespace: ResourceExt::namespace(object).unwrap_or_default(),
        name: object.name_any(),
        conditions: status.conditions.iter().map(condition).collect(),
        backlog: status.backlog.cloned(),
        replicas: status.replicas,
    }
}

impl Collector for ResourceMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
        let kinds: Vec<ObservedKind> =
            self.sources.lock().unwrap_or_else(PoisonError::into_inner).iter().map(|source| source()).collect();
        if kinds.is_empty() {
            return Ok(());
        }
        let objects = || kinds.iter().flat_map(|kind| &kind.objects);
        let counts = kinds.iter().map(|kind| (vec![("kind", kind.kind)], i64::try_from(kind.count).unwrap_or(i64::MAX)));
        encode_gauge(&mut encoder, "resources", "Objects by kind", counts)?;
        let conditions = objects().flat_map(|object| {
            object
                .conditions
                .iter()
                .map(|(type_, reason, is_true)| (object.labels(&[("type", type_), ("reason", reason)]), i64::from(*is_true)))
        });
        encode_gauge(&mut encoder, "resource_condition", "1 if the condition is True, else 0", conditions)?;
        let backlogs = || objects().filter_map(|object| Some((object, object.backlog.as_ref()?)));
        let messages = backlogs().flat_map(|(object, backlog)| {
            let Backlog { ready, unacknowledged, delayed, dead_lettered, consumers: _, observed_at: _ } = backlog;
            let states = [("ready", ready), ("unacknowledged", unacknowledged), ("delayed", delayed), ("dead", dead_lettered)];
            states.map(|(state, count)| (object.labels(&[("state", state)]), *count))
        });
        encode_gauge(&mut encoder, "queue_messages", "Messages of a Queue or Subscription by state", messages)?;
        let consumers = backlogs().map(|(object, backlog)| (object.labels(&[]), backlog.consumers));
        encode_gauge(&mut encoder, "queue_consumers", "Consumers of a Queue or Subscription", consumers)?;
        let replicas = objects().filter_map(|object| Some((object.labels(&[]), i64::from(object.replicas?))));
        encode_gauge(&mut encoder, "queue_desired_replicas", "Replicas that the autoscaler wants", replicas)?;
        let traffic = self.traffic.lock().unwrap_or_else(PoisonError::into_inner);
        let read = || objects().filter_map(|object| Some((object.labels(&[]), *traffic.get(&object.uid)?)));
        let ages = read().filter_map(|(labels, traffic)| Some((labels, traffic.age?)));
        encode_gauge(&mut encoder, "queue_oldest_message_age_seconds", "Age of the oldest ready message", ages)?;
        let counted = || read().filter(|(_, traffic)| traffic.last.is_some());
        let arrived = counted().map(|(labels, traffic)| (labels, traffic.total.arrived));
        encode_counter(&mut encoder, "queue_arrived_messages", "Messages that arrived", arrived)?;
        let settled = counted().map(|(labels, traffic)| (labels, traffic.total.settled));
        encode_counter(&mut encoder, "queue_settled_messages", "Messages that consumers settled", settled)
    }
}

fn encode_counter<'a>(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    series: impl Iterator<Item = (Vec<(&'a str, &'a str)>, u64)>,
) -> fmt::Result {
    let mut metric = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for (labels, value) in series {
        metric.encode_family(&labels)?.encode_counter::<NoLabelSet, _, u64>(&value, None)?;
    }
    Ok(())
}

fn encode_gauge<'a>(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    series: impl Iterator<Item = (Vec<(&'a str, &'a str)>, i64)>,
) -> fmt::Result {
    let mut metric = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (labels, value) in series {
        metric.encode_family(&labels)?.encode_gauge(&value)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use entente_crds::Queue;
    use kube::runtime::{reflector, watcher};
    use serde_json::json;

    use super::*;
    use crate::metrics::Metrics;

    fn queue(name: &str, ready: &str, messages: i64) -> Queue {
        let (reason, at) = (if ready == "True" { "Ready" } else { "QuorumLost" }, "2026-01-01T00:00:00Z");
        let condition = json!({"type": "Ready", "status": ready, "reason": reason, "message": "", "lastTransitionTime": at});
        let backlog =
            json!({"ready": messages, "unacknowledged": 0, "delayed": 0, "deadLettered": 2, "consumers": 1, "observedAt": at});
        let queue = json!({
            "apiVersion": "entente.dev/v1alpha1", "kind": "Queue", "metadata": {"name": name, "namespace": "shop"},
            "spec": {}, "status": {"conditions": [condition], "backlog": backlog},
        });
        serde_json::from_value(queue).unwrap()
    }

    impl ResourceMetrics {
        fn add_queues(&self, queues: Vec<Queue>) {
            let (store, mut writer) = reflector::store();
            writer.apply_watcher_event(&watcher::Event::Init);
            for queue in queues {
                writer.apply_watcher_event(&watcher::Event::InitApply(queue));
            }
            writer.apply_watcher_event(&watcher::Event::InitDone);
            self.add("Queue", store, |queue: &Queue| {
                let status = queue.status.as_ref();
                StatusView {
                    conditions: status.map_or(&[], |status| &status.conditions),
                    backlog: status.and_then(|status| status.backlog.as_ref()),
                    replicas: Some(2),
                }
            });
        }

        /// Adds a Queue that has each metric.
        pub fn add_one_queue(&self) {
            self.add_queues(vec![queue("orders", "True", 0)]);
            self.record_arrived(Some(0));
        }

        fn record_arrived(&self, arrived: Option<u64>) {
            let metrics = |arrived| QueueMetrics { traffic: Some(Traffic { arrived, settled: 0 }), ..QueueMetrics::default() };
            self.record_traffic(vec![(String::new(), arrived.map(metrics))], Timestamp::UNIX_EPOCH);
        }
    }

    fn exported(queues: Vec<Queue>) -> String {
        let metrics = Metrics::default();
        assert!(!metrics.text().contains("entente_resource"), "only the leader has them");
        metrics.resources.add_queues(queues);
        metrics.text()
    }

    #[test]
    fn an_object_has_its_conditions_and_messages() {
        let text = exported(vec![queue("orders", "False", 7)]);
        let orders = r#"kind="Queue",resource_namespace="shop",name="orders""#;
        for line in [
            r#"entente_resources{kind="Queue"} 1"#.to_owned(),
            format!(r#"entente_resource_condition{{{orders},type="Ready",reason="QuorumLost"}} 0"#),
            format!(r#"entente_queue_messages{{{orders},state="ready"}} 7"#),
            format!(r#"entente_queue_messages{{{orders},state="dead"}} 2"#),
            format!("entente_queue_consumers{{{orders}}} 1"),
        ] {
            assert!(text.lines().any(|there| there == line), "{line} is not in\n{text}");
        }
    }

    #[test]
    fn traffic_only_grows_across_failed_reads_and_new_leaders() {
        let metrics = Metrics::default();
        metrics.resources.add_one_queue();
        for arrived in [Some(10), None, Some(12), Some(1), Some(4)] {
            metrics.resources.record_arrived(arrived);
        }
        let line = r#"entente_queue_arrived_messages_total{kind="Queue",resource_namespace="shop",name="orders"} 15"#;
        assert!(metrics.text().lines().any(|there| there == line), "{}", metrics.text());
    }

    #[test]
    fn metrics_are_limited_to_the_objects_that_need_attention_most() {
        let mut queues: Vec<Queue> = (0..MAX_OBJECTS + 5).map(|index| queue(&format!("idle-{index}"), "True", 0)).collect();
        queues.push(queue("broken", "False", 0));
        queues.push(queue("busy", "True", 100));
        let text = exported(queues);
        assert_eq!(text.matches("entente_resource_condition{").count(), MAX_OBJECTS);
        assert!(text.contains(&format!(r#"entente_resources{{kind="Queue"}} {}"#, MAX_OBJECTS + 7)), "all are counted");
        assert!(text.contains(r#"name="broken""#) && text.contains(r#"name="busy""#));
    }
}
