//! A broker in memory, for unit tests of code that uses a broker.

mod nodes;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use entente_broker::admin::{AdminError, BrokerAdmin, Changes, Digests, Messages, Node, Overview, QueueStates};
use entente_broker::users::UserAdmin;
use entente_core::autoscaler::pod_deletion_cost::ClientConnection;
use entente_core::client::users::{ObservedUsers, UserAction};
use entente_core::contract::usage::Sender;
use entente_core::orphans::TaggedVirtualHost;
use entente_core::topology::observed::{Counts, ObservedQueue, ObservedVirtualHost, QueueState};
use entente_core::topology::plan::Action;

pub use nodes::FakeCluster;

/// Keeps the state that is written to it, and refuses what RabbitMQ refuses.
#[derive(Debug, Default)]
pub struct FakeBroker {
    state: Mutex<State>,
    cluster: Mutex<FakeCluster>,
}

#[derive(Debug, Default)]
struct State {
    hosts: BTreeMap<String, ObservedVirtualHost>,
    users: ObservedUsers,
    senders: BTreeMap<String, Vec<Sender>>,
    connected: Vec<ClientConnection>,
    failure: Option<AdminError>,
    calls: usize,
    written: Vec<String>,
    counts: bool,
    without_permissions: BTreeSet<String>,
}

impl FakeBroker {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn called(&self) -> Result<MutexGuard<'_, State>, AdminError> {
        let mut state = self.state();
        state.calls += 1;
        state.failure.clone().map_or(Ok(state), Err)
    }

    /// Makes every call fail with this error from now on, or none with `None`.
    pub fn fail_with(&self, failure: Option<AdminError>) {
        self.state().failure = failure;
    }

    /// Returns the number of calls, including failed ones.
    pub fn calls(&self) -> usize {
        self.state().calls
    }

    /// Takes the actions that were executed since the last call.
    pub fn take_written(&self) -> Vec<String> {
        std::mem::take(&mut self.state().written)
    }

    /// Changes a virtual host as another client of the broker would.
    pub fn tamper(&self, name: &str, change: impl FnOnce(&mut ObservedVirtualHost)) {
        change(self.state().hosts.entry(name.to_owned()).or_default());
    }

    pub fn set_senders(&self, virtual_host: &str, senders: Vec<Sender>) {
        self.state().senders.insert(virtual_host.to_owned(), senders);
    }

    /// Sets the connections with their consumers.
    pub fn set_connected(&self, connected: Vec<ClientConnection>) {
        self.state().connected = connected;
    }

    /// Makes the broker report current counts of messages, as Entente's plugin does.
    pub fn enable_message_counts(&self) {
        self.state().counts = true;
    }

    /// Takes the permissions in a virtual host away from the operator's user.
    pub fn revoke_permissions(&self, virtual_host: &str) {
        self.state().without_permissions.insert(virtual_host.to_owned());
    }

    /// Changes users as another client of the broker would.
    pub fn tamper_users(&self, change: impl FnOnce(&mut ObservedUsers)) {
        change(&mut self.state().users);
    }
}

#[async_trait]
impl BrokerAdmin for FakeBroker {
    async fn overview(&self) -> Result<Overview, AdminError> {
        drop(self.called()?);
        Ok(Overview { version: "4.3.6".into(), cluster_name: "fake".into(), exchange_types: Vec::new() })
    }

    async fn nodes(&self) -> Result<Vec<Node>, AdminError> {
        drop(self.called()?);
        Ok(vec![Node {
            name: "rabbit@fake".into(),
            running: true,
            alarms: Vec::new(),
            memory_percent: None,
            plugins: Some(Vec::new()),
        }])
    }

    async fn own_tags(&self) -> Result<Vec<String>, AdminError> {
        drop(self.called()?);
        Ok(vec!["administrator".to_owned()])
    }

    async fn ensure_own_permissions(&self, virtual_host: &str) -> Result<(), AdminError> {
        self.called()?.without_permissions.remove(virtual_host);
        Ok(())
    }

    async fn virtual_hosts(&self) -> Result<Vec<TaggedVirtualHost>, AdminError> {
        let listed =
            |(name, host): (&String, &ObservedVirtualHost)| TaggedVirtualHost { name: name.clone(), tags: host.tags.clone() };
        Ok(self.called()?.hosts.iter().map(listed).collect())
    }

    async fn read_virtual_hosts(&self, names: &[String]) -> Result<BTreeMap<String, ObservedVirtualHost>, AdminError> {
        let state = self.called()?;
        Ok(names.iter().filter_map(|name| Some((name.clone(), state.hosts.get(name)?.clone()))).collect())
    }

    async fn read_queue_states(&self) -> Result<Option<QueueStates>, AdminError> {
        let state = self.called()?;
        let of = |queue: &ObservedQueue| QueueState {
            leader: queue.leader.clone(),
            members: None,
            online: Some(queue.online.clone()),
            counts: queue.counts,
        };
        let of_host = |host: &ObservedVirtualHost| host.queues.iter().map(|(name, queue)| (name.clone(), of(queue))).collect();
        Ok(state.counts.then(|| state.hosts.iter().map(|(name, host)| (name.clone(), of_host(host))).collect()))
    }

    async fn read_changes(&self, _: &Digests) -> Result<Option<Changes>, AdminError> {
        Ok(self.read_queue_states().await?.map(|queues| Changes { queues, ..Changes::default() }))
    }

    async fn read_queues(&self, virtual_host: &str) -> Result<BTreeMap<String, ObservedQueue>, AdminError> {
        let state = self.called()?;
        state.hosts.get(virtual_host).map(|host| host.queues.clone()).ok_or_else(|| AdminError::NotFound(virtual_host.to_owned()))
    }

    async fn has_ready_message(&self, virtual_host: &str, queue: &str) -> Result<bool, AdminError> {
        let state = self.called()?;
        let queue = state.hosts.get(virtual_host).and_then(|host| host.queues.get(queue));
        Ok(queue.and_then(|queue| queue.counts).is_some_and(|counts| counts.ready > 0))
    }

    async fn read_message_counts(&self, virtual_host: &str, queues: &[String]) -> Result<Option<Messages>, AdminError> {
        let state = self.called()?;
        let host = state.hosts.get(virtual_host);
        let messages = |name: &String| match host.and_then(|host| host.queues.get(name)) {
            Some(queue) => queue.counts.map(Counts::messages),
            None => Some(0),
        };
        Ok(state.counts.then(|| queues.iter().map(|name| (name.clone(), messages(name))).collect()))
    }

    async fn read_senders(&self, virtual_host: &str) -> Result<Vec<Sender>, AdminError> {
        Ok(self.called()?.senders.get(virtual_host).cloned().unwrap_or_default())
    }

    async fn read_connected(&self, _: &str, hosts: &BTreeSet<IpAddr>) -> Result<Vec<ClientConnection>, AdminError> {
        Ok(self.called()?.connected.iter().filter(|connected| hosts.contains(&connected.host)).cloned().collect())
    }

    async fn execute(&self, virtual_host: &str, action: &Action) -> Result<(), AdminError> {
        let mut state = self.called()?;
        if state.without_permissions.contains(virtual_host) {
            return Err(AdminError::Unauthorized);
        }
        state.written.push(action.to_string());
        if let Action::CreateVirtualHost(host) = action {
            state.hosts.entry(host.name.clone()).or_default().apply(action);
            return Ok(());
        }
        let host = state.hosts.get_mut(virtual_host).ok_or_else(|| AdminError::NotFound(virtual_host.to_owned()))?;
        host.apply(action);
        if let Action::DeclareQueue(queue) = action
            && let Some(observed) = host.queues.get_mut(&queue.name)
        {
            observed.counts.get_or_insert(Counts::default());
        }
        Ok(())
    }

    async fn open_event_queue(&self, _: &str, _: &[&str], _: Duration) -> Result<(), AdminError> {
        self.called().map(drop)
    }
}

#[async_trait]
impl UserAdmin for FakeBroker {
    async fn read_users(&self) -> Result<ObservedUsers, AdminError> {
        Ok(self.called()?.users.clone())
    }

    async fn read_client_features(&self) -> Result<BTreeSet<String>, AdminError> {
        self.called().map(|_| BTreeSet::new())
    }

    async fn execute_user(&self, action: &UserAction) -> Result<(), AdminError> {
        let mut state = self.called()?;
        state.written.push(action.to_string());
        if let UserAction::SetPermission { user, virtual_host, .. } = action
            && !(state.users.users.contains_key(user) && state.hosts.contains_key(virtual_host))
        {
            return Err(AdminError::Refused { status: 400, reason: "vhost_or_user_not_found".to_owned() });
        }
        state.users.apply(action);
        Ok(())
    }
}
