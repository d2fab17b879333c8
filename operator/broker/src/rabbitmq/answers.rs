//! Answers of the HTTP API with the fields that Entente uses. A missing field means "unknown".

use std::collections::BTreeMap;

use entente_core::orphans::TaggedVirtualHost;
use entente_core::topology::model::{
    Arguments, Binding as BindingModel, DestinationKind, ExchangeDeclaration, Policy as PolicyModel, QueueKind,
};
use entente_core::topology::observed::{Counts, NodeName, ObservedQueue, QueueState, is_predeclared};
use entente_core::topology::observed_arguments::ObservedArguments;
use serde::Deserialize;
use serde_json::Value;

use crate::admin::Node as NodeModel;

#[derive(Debug, Deserialize)]
pub struct Overview {
    pub rabbitmq_version: String,
    pub cluster_name: String,
    #[serde(default)]
    pub exchange_types: Vec<ExchangeType>,
}

#[derive(Debug, Deserialize)]
pub struct ExchangeType {
    pub name: String,
}

#[derive(Debug, Deserialize)]
pub struct Node {
    name: String,
    running: bool,
    // These alarms are missing if the broker collects no statistics.
    mem_alarm: Option<bool>,
    disk_free_alarm: Option<bool>,
    mem_used: Option<serde_json::Value>,
    /// A number, or a word where the node watches no limit.
    mem_limit: Option<serde_json::Value>,
    enabled_plugins: Option<Vec<String>>,
}

impl Node {
    /// Returns whether the node runs and its answer does not have the alarms.
    pub fn lacks_alarms(&self) -> bool {
        self.running && self.mem_alarm.is_none()
    }

    /// Returns the node with its alarms. `alarms` are those of all nodes, from the health check, if the nodes' answers
    /// lack them.
    pub fn with_alarms(self, alarms: &Alarms) -> NodeModel {
        let Self { name, running, mem_alarm, disk_free_alarm, mem_used, mem_limit, enabled_plugins } = self;
        let memory_percent =
            mem_used.zip(mem_limit).and_then(|(used, limit)| used.as_u64()?.saturating_mul(100).checked_div(limit.as_u64()?));
        let own = [(mem_alarm, "memory"), (disk_free_alarm, "disk")].into_iter().filter(|(on, _)| *on == Some(true));
        let asked =
            alarms.alarms.iter().filter(|alarm| alarm.node == name).map(|alarm| alarm.resource.trim_end_matches(" space"));
        let alarms = own.map(|(_, resource)| resource).chain(asked).map(str::to_owned).collect();
        NodeModel { name, running, alarms, memory_percent, plugins: enabled_plugins }
    }
}

/// Answer of the health check for alarms.
#[derive(Debug, Default, Deserialize)]
pub struct Alarms {
    #[serde(default)]
    alarms: Vec<Alarm>,
}

#[derive(Debug, Deserialize)]
struct Alarm {
    node: String,
    resource: String,
}

#[derive(Debug, Deserialize)]
pub struct VirtualHost {
    #[serde(default)]
    pub tags: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub struct ListedVirtualHost {
    name: String,
    #[serde(default)]
    tags: Vec<String>,
}

impl From<ListedVirtualHost> for TaggedVirtualHost {
    fn from(host: ListedVirtualHost) -> Self {
        let ListedVirtualHost { name, tags } = host;
        Self { name, tags: tags.into_iter().collect() }
    }
}

#[derive(Debug, Deserialize)]
pub struct Queue {
    name: String,
    #[serde(rename = "type")]
    kind: String,
    durable: bool,
    #[serde(default)]
    arguments: ObservedArguments,
    leader: Option<String>,
    node: Option<String>,
    // Missing for a queue that is not replicated.
    members: Option<Vec<String>>,
    online: Option<Vec<String>>,
    state: Option<String>,
}

#[derive(Debug, Deserialize)]
pub struct Totals {
    name: String,
    /// Messages in all states.
    messages: Option<i64>,
    messages_ready: Option<i64>,
    messages_unacknowledged: Option<i64>,
}

/// Statistics of a queue, which the broker collects periodically, unless this is switched off.
#[derive(Debug, Deserialize)]
pub struct Statistics {
    name: String,
    consumers: Option<i64>,
    messages: Option<i64>,
}

/// Known counts by queue.
#[derive(Debug, Default)]
pub struct QueueCounts(BTreeMap<String, Counts>);

impl QueueCounts {
    /// Combines both lists. A queue without statistics yet has no counts, which does not mean zero.
    pub fn new(totals: Vec<Totals>, statistics: Vec<Statistics>) -> Self {
        let statistics: BTreeMap<String, Statistics> = statistics.into_iter().map(|queue| (queue.name.clone(), queue)).collect();
        let counts = |totals: Totals| {
            let Statistics { name: _, consumers, messages } = statistics.get(&totals.name)?;
            let consumers = (*consumers)?;
            let counts = match (totals.messages, totals.messages_ready, totals.messages_unacknowledged) {
                (Some(messages), Some(ready), Some(unacknowledged)) => {
                    let delayed = messages.saturating_sub(ready).saturating_sub(unacknowledged).max(0);
                    Counts { ready, unacknowledged, delayed, consumers }
                }
                // The totals have no counts for streams. In a stream, every message is ready.
                _ => Counts { ready: (*messages)?, consumers, ..Counts::default() },
            };
            Some((totals.name, counts))
        };
        Self(totals.into_iter().filter_map(counts).collect())
    }
}

impl Queue {
    /// Returns the observed queue; `None` for a queue of unknown type. Plugins have types of their own, such as that
    /// for MQTT clients without a session. Entente's queues never have these types.
    pub fn observed(self, counts: &QueueCounts) -> Option<(String, ObservedQueue)> {
        let Self { name, kind, durable, arguments, leader, node, members, online, state } = self;
        let kind = match kind.as_str() {
            "quorum" => QueueKind::Quorum,
            "classic" => QueueKind::Classic,
            "stream" => QueueKind::Stream,
            _ => return None,
        };
        let counts = counts.0.get(&name).copied();
        let leader = leader.or(node).filter(|name| !name.is_empty());
        // The only member of a queue without replication is on its leader's node. If one of the two lists is missing
        // for a replicated queue, both count as unknown.
        let (members, online) = match (kind, members.zip(online)) {
            (QueueKind::Quorum, known) => known.unwrap_or_default(),
            (_, Some((members, online))) if !members.is_empty() => (members, online),
            _ => {
                let only: Vec<String> = leader.iter().cloned().collect();
                let online = if state.as_deref() == Some("down") { Vec::new() } else { only.clone() };
                (only, online)
            }
        };
        let mut observed = ObservedQueue { arguments, durable, members: sorted(members), ..ObservedQueue::declared(kind) };
        observed.update_state(QueueState { leader: leader.map(Into::into), members: None, online: Some(sorted(online)), counts });
        Some((name, observed))
    }
}

/// Sorts names of nodes. The broker returns members in any order; sorted, an unchanged set leaves the status
/// unchanged.
pub fn sorted(names: impl IntoIterator<Item: Into<NodeName>>) -> Vec<NodeName> {
    let mut names: Vec<NodeName> = names.into_iter().map(Into::into).collect();
    names.sort();
    names
}

#[derive(Debug, Deserialize)]
pub struct Exchange {
    name: String,
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    arguments: Arguments,
}

impl Exchange {
    /// Returns the exchange; `None` for the predeclared ones, which every virtual host has.
    pub fn observed(self) -> Option<(String, ExchangeDeclaration)> {
        let Self { name, kind, arguments } = self;
        (!is_predeclared(&name)).then(|| (name.clone(), ExchangeDeclaration { name, kind, arguments }))
    }
}

#[derive(Debug, Deserialize)]
pub struct Policy {
    name: String,
    pattern: String,
    #[serde(rename = "apply-to")]
    apply_to: String,
    priority: i64,
    definition: Arguments,
}

impl From<Policy> for (String, PolicyModel) {
    fn from(policy: Policy) -> Self {
        let Policy { name, pattern, apply_to, priority, definition } = policy;
        (name.clone(), PolicyModel { name, pattern, apply_to, priority, definition })
    }
}

#[derive(Debug, Deserialize)]
pub struct Binding {
    source: String,
    destination: String,
    destination_type: String,
    routing_key: String,
    #[serde(default)]
    arguments: Arguments,
    #[serde(default)]
    properties_key: String,
}

impl Binding {
    /// Returns the binding; `None` for bindings of the default exchange, which every queue has, and for destinations
    /// that are neither queue nor exchange.
    pub fn observed(self) -> Option<BindingModel> {
        let Self { source, destination, destination_type, routing_key, arguments, properties_key: _ } = self;
        let destination_kind = match destination_type.as_str() {
            "queue" => DestinationKind::Queue,
            "exchange" => DestinationKind::Exchange,
            _ => return None,
        };
        let text = |(name, value): (String, Value)| match value {
            Value::String(text) => (name, text),
            other => (name, other.to_string()),
        };
        let arguments = arguments.into_iter().map(text).collect();
        (!source.is_empty()).then_some(BindingModel { source, destination, destination_kind, routing_key, arguments })
    }

    /// Returns the binding with its key in the HTTP API.
    pub fn with_key(self) -> Option<(BindingModel, String)> {
        let key = self.properties_key.clone();
        Some((self.observed()?, key))
    }
}

#[derive(Debug, Deserialize)]
pub struct Limits {
    #[serde(default, deserialize_with = "numbers")]
    pub value: BTreeMap<String, i64>,
}

/// RabbitMQ returns an empty list instead of an empty map.
fn numbers<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, i64>, D::Error> {
    let value = Value::deserialize(deserializer)?;
    let map = value.as_object().cloned().unwrap_or_default();
    Ok(map.into_iter().filter_map(|(name, value)| Some((name, value.as_i64()?))).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the observed queue if `value` is its entry in all three lists.
    fn queue(value: Value) -> Option<(String, ObservedQueue)> {
        let counts = QueueCounts::new(vec![read(value.clone())], vec![read(value.clone())]);
        read::<Queue>(value).observed(&counts)
    }

    fn read<T: serde::de::DeserializeOwned>(value: Value) -> T {
        serde_json::from_value(value).unwrap()
    }

    #[test]
    fn i5_counters_that_are_absent_are_unknown() {
        let (_, observed) = queue(json!({"name": "q", "type": "quorum", "durable": true})).unwrap();
        assert_eq!(observed.counts, None);
        let partly = json!({"name": "q", "type": "quorum", "durable": true, "messages": 5, "messages_ready": 0,
            "messages_unacknowledged": 3});
        assert_eq!(queue(partly.clone()).unwrap().1.counts, None, "consumers are unknown too");
        let mut whole = partly;
        whole["consumers"] = json!(1);
        let (_, observed) = queue(whole).unwrap();
        let counts = observed.counts.unwrap();
        assert_eq!((counts.messages(), counts.delayed), (5, 2), "two wait for their retry");
    }

    /// The list with totals lacks queues whose leader is on a node that is down.
    #[test]
    fn i5_a_queue_that_is_in_one_list_alone_is_there() {
        let quorum =
            json!({"name": "q", "type": "quorum", "durable": true, "leader": "a", "members": ["a", "b"], "online": ["b"]});
        let (_, observed) = read::<Queue>(quorum).observed(&QueueCounts::default()).unwrap();
        assert_eq!((observed.counts, observed.spare_members()), (None, Some(-1)));
        let classic =
            |state| read::<Queue>(json!({"name": "q", "type": "classic", "durable": true, "node": "a", "state": state}));
        let spare = |state| classic(state).observed(&QueueCounts::default()).unwrap().1.spare_members();
        assert_eq!((spare("running"), spare("down")), (Some(0), Some(-1)));
    }

    #[test]
    fn the_type_is_not_among_the_arguments() {
        let (name, observed) = queue(json!({
            "name": "q", "type": "quorum", "durable": true, "leader": "b", "members": ["c", "b"], "online": ["c", "b"],
            "arguments": {"x-queue-type": "quorum", "x-single-active-consumer": true},
        }))
        .unwrap();
        assert_eq!(name, "q");
        assert_eq!(observed.arguments.to_map().keys().collect::<Vec<_>>(), ["x-single-active-consumer"]);
        assert_eq!(observed.members, ["b".into(), "c".into()]);
        assert!(queue(json!({"name": "mqtt", "type": "rabbit_mqtt_qos0_queue", "durable": false})).is_none());
    }

    /// Answer of RabbitMQ 4.3 with two of three nodes down and five messages in the queue.
    #[test]
    fn i5_without_a_majority_none_leads_and_nothing_is_counted() {
        let answer = |online: Value| {
            let mut answer = json!({
                "name": "q", "type": "quorum", "durable": true, "leader": "a", "node": "a", "members": ["b", "a", "c"],
                "messages": 0, "messages_ready": 0, "messages_unacknowledged": 0, "consumers": 0,
            });
            answer["online"] = online;
            queue(answer).unwrap().1
        };
        let lost = answer(json!(["a"]));
        assert_eq!((lost.spare_members(), lost.leader, lost.counts), (Some(-1), None, None));
        let bare = answer(json!(["a", "b"]));
        assert_eq!((bare.spare_members(), bare.leader.as_deref()), (Some(0), Some("a")));
        assert!(bare.counts.is_some());
        let unknown = answer(Value::Null);
        assert_eq!(
            (unknown.spare_members(), unknown.members.len()),
            (None, 0),
            "that nobody answered for the members is no loss of them"
        );
    }

    /// Answer of RabbitMQ 4.3 with `management_agent.disable_metrics_collector` and a full disk.
    #[test]
    fn alarms_are_known_without_statistics() {
        let bare: Node = read(json!({"name": "a", "running": true, "type": "disc", "being_drained": false}));
        assert!(bare.lacks_alarms());
        let failed = json!({"status": "failed", "reason": "There are alarms in effect in the cluster",
            "alarms": [{"node": "a", "resource": "disk space"}, {"node": "b", "resource": "memory"}]});
        assert_eq!(bare.with_alarms(&read(failed)).alarms, ["disk"]);
        let whole: Node = read(json!({"name": "a", "running": true, "mem_alarm": true, "disk_free_alarm": false}));
        assert!(!whole.lacks_alarms());
        assert_eq!(whole.with_alarms(&read(json!({"status": "ok"}))).alarms, ["memory"]);
    }

    #[test]
    fn null_stands_for_nothing() {
        let (_, observed) =
            queue(json!({"name": "q", "type": "classic", "durable": true, "node": "a", "members": null, "online": null}))
                .unwrap();
        assert_eq!((observed.members, observed.online), (vec!["a".into()], vec!["a".into()]));
    }

    #[test]
    fn what_every_virtual_host_has_is_left_out() {
        let binding = |source: &str, kind: &str| {
            serde_json::from_value::<Binding>(
                json!({"source": source, "destination": "q", "destination_type": kind, "routing_key": "k"}),
            )
            .unwrap()
            .observed()
        };
        assert_eq!(binding("", "queue"), None);
        assert_eq!(binding("x", "novelty"), None);
        assert_eq!(binding("x", "exchange"), Some(BindingModel::to_exchange("x", "q", "k")));
        assert_eq!(binding("x", "queue"), Some(BindingModel::new("x", "q", "k")));
        let filtered = json!({"source": "x", "destination": "q", "destination_type": "queue", "routing_key": "k",
            "arguments": {"x-sql-filter": "a = 1", "n": 5}, "properties_key": "k~hash"});
        let (filtered, key) = serde_json::from_value::<Binding>(filtered).unwrap().with_key().unwrap();
        assert_eq!((filtered.arguments["x-sql-filter"].as_str(), filtered.arguments["n"].as_str()), ("a = 1", "5"));
        assert_eq!(key, "k~hash");
        let exchange =
            |name: &str| serde_json::from_value::<Exchange>(json!({"name": name, "type": "direct"})).unwrap().observed();
        assert_eq!(exchange(""), None);
        assert_eq!(exchange("amq.topic"), None);
        assert!(exchange("entente.dead-letters").is_some());
    }

    #[test]
    fn limits_may_be_an_empty_list() {
        let limits = |value| serde_json::from_value::<Limits>(json!({"vhost": "v", "value": value})).unwrap().value;
        assert!(limits(json!([])).is_empty());
        assert_eq!(limits(json!({"max-queues": 5}))["max-queues"], 5);
    }
}
