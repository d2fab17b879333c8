//! Reads many virtual hosts with one request, from the plugin `rabbitmq_entente_nodes` of the broker image.

use std::collections::BTreeMap;

use entente_core::orphans::TaggedVirtualHost;
use entente_core::topology::model::QueueKind;
use entente_core::topology::observed::{Counts, NodeName, ObservedQueue, ObservedVirtualHost, QueueState};
use entente_core::topology::observed_arguments::ObservedArguments;
use jiff::Timestamp;
use serde::{Deserialize, Deserializer};
use serde_json::json;

use super::answers::{self, sorted};
use super::http::Http;
use super::nodes::{if_served, plugin_path};
use crate::admin::{AdminError, Changes, Digests, QueueStates};

#[derive(Deserialize)]
struct Hosts {
    #[serde(deserialize_with = "shared_names")]
    nodes: Vec<NodeName>,
    virtual_hosts: Vec<Host>,
}

#[derive(Deserialize)]
struct Host {
    name: String,
    tags: Vec<String>,
    limits: BTreeMap<String, i64>,
    queues: Vec<Queue>,
    exchanges: Vec<answers::Exchange>,
    policies: Vec<answers::Policy>,
    bindings: Vec<answers::Binding>,
}

#[derive(Deserialize)]
struct Queue {
    name: String,
    #[serde(rename = "type")]
    kind: Kind,
    durable: bool,
    arguments: ObservedArguments,
    members: Vec<NodeIndex>,
    state: State,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Quorum,
    Classic,
    Stream,
}

#[derive(Deserialize)]
struct Queues {
    #[serde(deserialize_with = "shared_names")]
    nodes: Vec<NodeName>,
    queues: BTreeMap<String, BTreeMap<String, State>>,
}

#[derive(Deserialize)]
struct Changed {
    #[serde(deserialize_with = "shared_names")]
    nodes: Vec<NodeName>,
    revision: Option<u64>,
    digests: Digests,
    /// Members and state of each queue, by virtual host and name.
    queues: BTreeMap<String, BTreeMap<String, (Vec<NodeIndex>, State)>>,
}

/// Index of a node in the list of nodes; `None` if the node is not listed.
type NodeIndex = Option<usize>;

/// Leader, running members, and the counts: ready, delivered, all messages, consumers.
#[derive(Deserialize)]
struct State(NodeIndex, Option<Vec<NodeIndex>>, Option<i64>, Option<i64>, Option<i64>, Option<i64>);

fn shared_names<'de, D: Deserializer<'de>>(names: D) -> Result<Vec<NodeName>, D::Error> {
    Ok(Vec::<String>::deserialize(names)?.into_iter().map(Into::into).collect())
}

fn names_of(nodes: &[NodeName], indexes: Vec<NodeIndex>) -> Vec<NodeName> {
    sorted(indexes.into_iter().filter_map(|index| nodes.get(index?).cloned()))
}

impl State {
    fn queue_state(self, nodes: &[NodeName]) -> QueueState {
        let Self(leader, online, ready, unacknowledged, messages, consumers) = self;
        let counts = (|| {
            let (ready, unacknowledged) = (ready?, unacknowledged?);
            let delayed = messages?.saturating_sub(ready).saturating_sub(unacknowledged).max(0);
            Some(Counts { ready, unacknowledged, delayed, consumers: consumers? })
        })();
        let leader = leader.and_then(|index| nodes.get(index).cloned());
        QueueState { leader, members: None, online: online.map(|online| names_of(nodes, online)), counts }
    }
}

impl Queue {
    fn observed(self, nodes: &[NodeName]) -> (String, ObservedQueue) {
        let Self { name, kind, durable, arguments, members, state } = self;
        let kind = match kind {
            Kind::Quorum => QueueKind::Quorum,
            Kind::Classic => QueueKind::Classic,
            Kind::Stream => QueueKind::Stream,
        };
        let state = state.queue_state(nodes);
        // Without the running members, the members count as unknown too.
        let members = if state.online.is_some() { names_of(nodes, members) } else { Vec::new() };
        let mut observed = ObservedQueue { arguments, durable, members, ..ObservedQueue::declared(kind) };
        observed.update_state(state);
        (name, observed)
    }
}

impl Host {
    fn observed(self, nodes: &[NodeName], seen_at: Timestamp) -> (String, ObservedVirtualHost) {
        let Self { name, tags, limits, queues, exchanges, policies, bindings } = self;
        let observed = ObservedVirtualHost {
            tags: tags.into_iter().collect(),
            queues: queues.into_iter().map(|queue| queue.observed(nodes)).collect(),
            exchanges: exchanges.into_iter().filter_map(answers::Exchange::observed).collect(),
            policies: policies.into_iter().map(Into::into).collect(),
            bindings: bindings.into_iter().filter_map(answers::Binding::observed).collect(),
            limits,
            observed_at: Some(seen_at),
        };
        (name, observed.without_dangling_bindings())
    }
}

#[derive(Deserialize)]
struct All {
    virtual_hosts: Vec<answers::ListedVirtualHost>,
}

/// Returns all virtual hosts with their tags; `None` without the plugin. RabbitMQ's own list includes the statistics
/// of each virtual host. It takes longer than all other requests to a broker at rest.
pub async fn list(http: &Http) -> Result<Option<Vec<TaggedVirtualHost>>, AdminError> {
    let answer = if_served(http.get::<All>(&plugin_path("virtual-hosts")?).await)?;
    Ok(answer.map(|All { virtual_hosts }| virtual_hosts.into_iter().map(Into::into).collect()))
}

/// Returns the observed state of these virtual hosts; `None` without the plugin.
pub async fn read(http: &Http, names: &[String]) -> Result<Option<BTreeMap<String, ObservedVirtualHost>>, AdminError> {
    let seen_at = Timestamp::now();
    let answer = if_served(http.post_for::<Hosts>(&plugin_path("virtual-hosts")?, &json!({"names": names})).await)?;
    Ok(answer
        .map(|Hosts { nodes, virtual_hosts }| virtual_hosts.into_iter().map(|host| host.observed(&nodes, seen_at)).collect()))
}

/// Returns the state of the queue members and the counts of all queues; `None` without the plugin.
pub async fn queue_states(http: &Http) -> Result<Option<QueueStates>, AdminError> {
    let Some(Queues { nodes, queues }) = if_served(http.get::<Queues>(&plugin_path("queues")?).await)? else { return Ok(None) };
    let of = |queues: BTreeMap<String, State>| {
        queues.into_iter().map(|(name, state)| (name, state.queue_state(&nodes))).collect::<BTreeMap<_, _>>()
    };
    Ok(Some(queues.into_iter().map(|(host, queues)| (host, of(queues))).collect()))
}

/// Returns the queues of those virtual hosts whose digest is another one by now; `None` without the plugin.
pub async fn changes(http: &Http, known: &Digests) -> Result<Option<Changes>, AdminError> {
    let answer = if_served(http.post_for(&plugin_path("changes")?, &json!({"digests": known})).await)?;
    let Some(Changed { nodes, revision, digests, queues }) = answer else {
        // An older image reports all queues.
        return Ok(queue_states(http).await?.map(|queues| Changes { queues, ..Changes::default() }));
    };
    let state_of = |(name, (members, state)): (String, (_, State))| {
        (name, QueueState { members: Some(names_of(&nodes, members)), ..state.queue_state(&nodes) })
    };
    let queues = queues.into_iter().map(|(host, queues)| (host, queues.into_iter().map(state_of).collect())).collect();
    Ok(Some(Changes { revision, queues, digests }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer() -> Hosts {
        serde_json::from_value(json!({
            "nodes": ["a", "b", "c"],
            "virtual_hosts": [{
                "name": "shop", "tags": ["entente"], "limits": {"max-queues": 5},
                "queues": [
                    {"name": "q", "type": "quorum", "durable": true, "arguments": {"x-queue-type": "quorum", "x-single-active-consumer": true},
                     "members": [2, 0, 1], "state": [1, [2, 0, 1], 3, 1, 6, 2]},
                    {"name": "new", "type": "quorum", "durable": true, "arguments": {}, "members": [0, 1, 2],
                     "state": [0, [0, 1, 2], null, null, null, null]},
                    {"name": "lost", "type": "quorum", "durable": true, "arguments": {}, "members": [0, 1, 2],
                     "state": [0, [0], 0, 0, 0, 0]},
                    {"name": "unheard", "type": "quorum", "durable": true, "arguments": {}, "members": [0, 1, 2],
                     "state": [0, null, 0, 0, 0, 0]},
                    {"name": "old", "type": "classic", "durable": false, "arguments": {}, "members": [2], "state": [2, [2], 1, 0, 1, 0]}],
                "exchanges": [{"name": "topic.t", "type": "x-sql", "arguments": {}}],
                "policies": [{"name": "p", "pattern": ".*", "apply-to": "queues", "priority": 1, "definition": {"max-length": 5}}],
                "bindings": [{"source": "topic.t", "destination": "q", "destination_type": "queue", "routing_key": "k", "arguments": {}},
                             {"source": "gone", "destination": "q", "destination_type": "queue", "routing_key": "k", "arguments": {}}]}],
        }))
        .unwrap()
    }

    #[test]
    fn i5_what_is_not_reported_is_unknown() {
        let Hosts { nodes, mut virtual_hosts } = answer();
        let (name, observed) = virtual_hosts.remove(0).observed(&nodes, Timestamp::UNIX_EPOCH);
        assert_eq!((name.as_str(), observed.limits["max-queues"], observed.bindings.len()), ("shop", 5, 1));
        let queue = &observed.queues["q"];
        assert_eq!(queue.arguments.to_map().keys().collect::<Vec<_>>(), ["x-single-active-consumer"]);
        assert_eq!((queue.leader.as_deref(), queue.spare_members()), (Some("b"), Some(1)));
        assert_eq!(queue.counts, Some(Counts { ready: 3, unacknowledged: 1, delayed: 2, consumers: 2 }));
        assert_eq!((observed.queues["new"].counts, observed.queues["new"].spare_members()), (None, Some(1)));
        let lost = &observed.queues["lost"];
        assert_eq!(
            (lost.leader.as_deref(), lost.counts, lost.spare_members()),
            (None, None, Some(-1)),
            "none leads without a majority"
        );
        assert_eq!(observed.queues["unheard"].spare_members(), None);
        let old = &observed.queues["old"];
        assert_eq!((old.kind, old.durable, old.spare_members()), (QueueKind::Classic, false, Some(0)));
    }

    #[test]
    fn queue_states_are_as_reported() {
        let answer = json!({"nodes": ["a", "b"], "queues": {"shop": {"q": [1, [1, 0], 0, 0, 0, 0]}}});
        let Queues { nodes, mut queues } = serde_json::from_value(answer).unwrap();
        let state = queues.remove("shop").unwrap().remove("q").unwrap().queue_state(&nodes);
        let online = Some(vec!["a".into(), "b".into()]);
        assert_eq!(state, QueueState { leader: Some("b".into()), members: None, online, counts: Some(Counts::default()) });
    }
}
