//! The nodes of the broker in memory, and planned work on them.

use std::sync::{MutexGuard, PoisonError};

use async_trait::async_trait;
use entente_broker::admin::AdminError;
use entente_broker::nodes::{NodeAdmin, Selection};
use entente_core::broker::maintenance::quorum_members::Member;
use entente_core::broker::maintenance::{Change, MemberChange, Members, Move};
use entente_core::broker::observed::ObservedCluster;

use crate::FakeBroker;

#[derive(Debug)]
pub struct FakeCluster {
    /// The answer to the next probe.
    pub answer: Result<ObservedCluster, String>,
    pub members: Option<Members>,
    /// The steps of planned work that were requested.
    pub done: Vec<&'static str>,
}

impl Default for FakeCluster {
    fn default() -> Self {
        Self { answer: Err("nothing there".into()), members: None, done: Vec::new() }
    }
}

impl FakeBroker {
    pub fn cluster(&self) -> MutexGuard<'_, FakeCluster> {
        self.cluster.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn step(&self, name: &'static str) -> MutexGuard<'_, FakeCluster> {
        let mut cluster = self.cluster();
        cluster.done.push(name);
        cluster
    }
}

#[async_trait]
impl NodeAdmin for FakeBroker {
    async fn members(&self, _: Selection) -> Result<Option<Members>, AdminError> {
        Ok(self.cluster().members.clone())
    }

    async fn move_leaders(&self, moves: &[Move]) -> Result<Vec<String>, AdminError> {
        for queue in self.step("moved").members.iter_mut().flat_map(|members| &mut members.queues) {
            if let Some(step) = moves.iter().find(|step| step.queue == queue.name) {
                queue.leader = Some(step.to.clone());
            }
        }
        Ok(Vec::new())
    }

    async fn change_members(&self, changes: &[MemberChange]) -> Result<Vec<String>, AdminError> {
        for queue in self.step("members").members.iter_mut().flat_map(|members| &mut members.queues) {
            for MemberChange { node, change, .. } in changes {
                match change {
                    Change::Remove => queue.members.retain(|member| member.node != *node),
                    Change::Add => {
                        queue.members.push(Member { node: node.clone(), runs: true, votes: true, written: 1, committed: 1 });
                    }
                }
            }
        }
        Ok(Vec::new())
    }

    /// The first call stops the node, the second removes it from the cluster.
    async fn remove_node(&self, node: &str) -> Result<(), AdminError> {
        let mut cluster = self.step("removed");
        let answer = cluster.answer.as_mut().map_err(|why| AdminError::Unreachable(why.clone()))?;
        answer.nodes.retain(|member| member.running || member.name != node);
        answer.nodes.iter_mut().filter(|member| member.name == node).for_each(|member| member.running = false);
        Ok(())
    }

    async fn close_connections(&self, node: &str, _: u32) -> Result<u32, AdminError> {
        Ok(self.step("closed").members.as_mut().and_then(|members| members.connections.remove(node)).unwrap_or_default())
    }

    async fn disabled_feature_flags(&self) -> Result<Vec<String>, AdminError> {
        Ok(Vec::new())
    }

    async fn enable_feature_flags(&self) -> Result<(), AdminError> {
        Ok(())
    }
}
