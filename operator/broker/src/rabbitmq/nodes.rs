//! Calls the endpoints that the plugin `rabbitmq_entente_nodes` of the broker image adds to the HTTP API: planned work
//! on nodes, and current counts of messages.

use std::collections::BTreeMap;

use async_trait::async_trait;
use entente_core::broker::maintenance::quorum_members::{Member, QueueMembers};
use entente_core::broker::maintenance::{Change, ImmovableQueues, MemberChange, Members, Move};
use serde::Deserialize;
use serde_json::{Value, json};

use super::RabbitMq;
use super::http::{Http, Path, path};
use crate::admin::{AdminError, Messages};
use crate::nodes::{NodeAdmin, Selection};

/// Status of the plugin's answer if a running node lacks the plugin.
const NOT_SERVED: u16 = 501;
/// Status of the management plugin's answer to a POST that it does not know.
const NOT_ALLOWED: u16 = 405;

/// Limit of queues in one request: each takes a fraction of a millisecond.
const COUNTED_AT_ONCE: usize = 500;

#[derive(Deserialize)]
struct Answer {
    queues: Vec<Queue>,
    connections: BTreeMap<String, u32>,
    bound: Option<BTreeMap<String, BoundAnswer>>,
}

#[derive(Deserialize)]
struct BoundAnswer {
    count: u32,
    example: String,
}

#[derive(Deserialize)]
struct Queue {
    vhost: String,
    name: String,
    leader: Option<String>,
    members: Vec<MemberAnswer>,
}

#[derive(Deserialize)]
struct MemberAnswer {
    node: String,
    runs: bool,
    votes: bool,
    written: u64,
    committed: u64,
}

impl From<Answer> for Members {
    fn from(answer: Answer) -> Self {
        let Answer { queues, connections, bound } = answer;
        let bound_of = |(node, BoundAnswer { count, example })| (node, ImmovableQueues { count, example });
        Self {
            queues: queues.into_iter().map(Into::into).collect(),
            connections,
            bound: bound.map(|all| all.into_iter().map(bound_of).collect()),
        }
    }
}

impl From<Queue> for QueueMembers {
    fn from(queue: Queue) -> Self {
        let Queue { vhost, name, leader, members } = queue;
        let member = |answer| {
            let MemberAnswer { node, runs, votes, written, committed } = answer;
            Member { node, runs, votes, written, committed }
        };
        Self { virtual_host: vhost, name, leader, members: members.into_iter().map(member).collect() }
    }
}

#[derive(Deserialize)]
struct Moved {
    failed: Vec<Failure>,
}

impl Moved {
    fn texts(self) -> Vec<String> {
        let text = |failure| {
            let Failure { vhost, queue, reason } = failure;
            format!("{vhost}/{queue}: {reason}")
        };
        self.failed.into_iter().map(text).collect()
    }
}

#[derive(Deserialize)]
struct Failure {
    vhost: String,
    queue: String,
    reason: String,
}

#[derive(Deserialize)]
struct Closed {
    closed: u32,
}

#[derive(Deserialize)]
struct FeatureFlags {
    disabled: Vec<String>,
}

#[derive(Deserialize)]
struct Counted {
    messages: Messages,
}

/// Returns how many messages are in queues now; `None` without the plugin.
pub async fn messages(http: &Http, virtual_host: &str, queues: &[String]) -> Result<Option<Messages>, AdminError> {
    let mut all = Messages::new();
    for queues in queues.chunks(COUNTED_AT_ONCE) {
        let answer = http.post_for::<Counted>(&plugin_path("messages")?, &json!({"vhost": virtual_host, "queues": queues})).await;
        let Some(Counted { messages }) = if_served(answer)? else { return Ok(None) };
        all.extend(messages);
    }
    Ok(Some(all))
}

/// Returns the answer of an endpoint of the plugin; `None` if the plugin is missing: on another RabbitMQ, or on a node
/// with an older image.
pub fn if_served<T>(answer: Result<T, AdminError>) -> Result<Option<T>, AdminError> {
    match answer {
        Err(
            AdminError::NotFound(_)
            | AdminError::Refused { status: NOT_ALLOWED, .. }
            | AdminError::Failed { status: NOT_SERVED, .. },
        ) => Ok(None),
        answer => answer.map(Some),
    }
}

pub fn plugin_path(what: &str) -> Result<Path, AdminError> {
    path(&["entente", what])
}

#[async_trait]
impl NodeAdmin for RabbitMq {
    async fn members(&self, queues: Selection) -> Result<Option<Members>, AdminError> {
        let path = match queues {
            Selection::All => plugin_path("members")?,
            Selection::Weakest => plugin_path("members")?.with_query("only=weakest"),
        };
        Ok(if_served(self.http.get::<Answer>(&path).await)?.map(Into::into))
    }

    async fn move_leaders(&self, moves: &[Move]) -> Result<Vec<String>, AdminError> {
        let moves: Vec<Value> = moves
            .iter()
            .map(|Move { virtual_host, queue, to }| json!({"vhost": virtual_host, "queue": queue, "to": to}))
            .collect();
        let answer: Moved = self.http.post_for(&plugin_path("leaders")?, &json!({"moves": moves})).await?;
        Ok(answer.texts())
    }

    async fn change_members(&self, changes: &[MemberChange]) -> Result<Vec<String>, AdminError> {
        let changes: Vec<Value> = changes
            .iter()
            .map(|MemberChange { virtual_host, queue, node, change }| {
                let change = match change {
                    Change::Add => "add",
                    Change::Remove => "remove",
                };
                json!({"vhost": virtual_host, "queue": queue, "node": node, "change": change})
            })
            .collect();
        let answer: Moved = self.http.post_for(&plugin_path("members")?, &json!({"changes": changes})).await?;
        Ok(answer.texts())
    }

    async fn remove_node(&self, node: &str) -> Result<(), AdminError> {
        let _: Value = self.http.post_for(&plugin_path("removal")?, &json!({"node": node})).await?;
        Ok(())
    }

    async fn close_connections(&self, node: &str, limit: u32) -> Result<u32, AdminError> {
        let closed: Closed = self.http.post_for(&plugin_path("connections")?, &json!({"node": node, "most": limit})).await?;
        Ok(closed.closed)
    }

    async fn disabled_feature_flags(&self) -> Result<Vec<String>, AdminError> {
        let flags = if_served(self.http.get::<FeatureFlags>(&plugin_path("feature-flags")?).await)?;
        Ok(flags.map(|flags| flags.disabled).unwrap_or_default())
    }

    async fn enable_feature_flags(&self) -> Result<(), AdminError> {
        self.http.post(&plugin_path("feature-flags")?, &json!({})).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i5_a_queue_without_leader_and_a_member_that_does_not_run_are_told_apart_from_those_that_do() {
        let answer: Answer = serde_json::from_value(json!({
            "queues": [{"vhost": "shop", "name": "q", "leader": null, "members": [
                {"node": "rabbit@a", "runs": true, "votes": true, "written": 7, "committed": 6},
                {"node": "rabbit@b", "runs": false, "votes": false, "written": 0, "committed": 0}]}],
            "connections": {"rabbit@a": 3}
        }))
        .unwrap();
        let members = Members::from(answer);
        let queue = &members.queues[0];
        assert_eq!((queue.virtual_host.as_str(), queue.name.as_str(), queue.leader.as_deref()), ("shop", "q", None));
        assert_eq!(queue.members[0], Member { node: "rabbit@a".into(), runs: true, votes: true, written: 7, committed: 6 });
        assert!(!queue.members[1].votes);
        assert_eq!(members.connections["rabbit@a"], 3);
        assert!(serde_json::from_value::<Answer>(json!({"queues": []})).is_err(), "half an answer is none");
    }
}
