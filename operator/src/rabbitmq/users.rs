//! The observed users of a Broker: the answer of the last read, with the own writes since. One read serves all
//! Clients.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use entente_broker::users::UserAdmin;
use entente_core::client::diff::{Desired, diff};
use entente_core::client::users::{ObservedUsers, UserAction};
use entente_core::topology::user_names::owner_of;
use entente_core::topology::virtual_host::owner_tag;

use super::connection::{BrokerConnection, BrokerError};

/// Wait before connections are closed. A permission that was set at one node reaches the others a moment later. A
/// client that connects in that moment gets the old permission, and its session keeps it.
const SETTLE: Duration = Duration::from_millis(300);

#[derive(Debug, Default)]
pub struct UserCache {
    /// Held during a read.
    reading: tokio::sync::Mutex<()>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    observed: Option<(ObservedUsers, Instant)>,
    /// Successful actions since the current read began.
    since_read_began: Vec<UserAction>,
    /// When the last successful read began.
    asked_at: Option<Instant>,
    /// Number of current reads.
    reads: usize,
}

/// A current read. Dropped without an answer, it changes nothing.
struct Read<'a>(&'a UserCache);

impl UserCache {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether the users were ever read.
    pub fn were_read(&self) -> bool {
        self.state().observed.is_some()
    }

    /// Notes that a read would find the same users now.
    pub fn confirm(&self) {
        if let Some((_, at)) = &mut self.state().observed {
            *at = Instant::now();
        }
    }

    fn age(&self) -> Option<Duration> {
        self.state().observed.as_ref().map(|(_, at)| at.elapsed())
    }

    /// Calls `read` with the observed users; with no users if they were not read.
    pub fn inspect<T>(&self, read: impl FnOnce(&ObservedUsers) -> T) -> T {
        match &self.state().observed {
            Some((observed, _)) => read(observed),
            None => read(&ObservedUsers::default()),
        }
    }

    fn record_write(&self, action: &UserAction) {
        let mut state = self.state();
        if state.reads > 0 {
            state.since_read_began.push(action.clone());
        }
        if let Some((observed, _)) = &mut state.observed {
            observed.apply(action);
        }
    }

    fn begin_read(&self) -> Read<'_> {
        self.state().reads += 1;
        Read(self)
    }
}

impl Read<'_> {
    /// Replaces the observed users by the answer, and applies the own writes that the answer may lack. Returns the
    /// users that differ; none at the first read, since no decision was based on an earlier one.
    fn finish(self, mut new: ObservedUsers) -> BTreeSet<String> {
        let mut state = self.0.state();
        state.since_read_began.iter().for_each(|action| new.apply(action));
        let differ = |old: &ObservedUsers| {
            let names = old.users.keys().chain(new.users.keys());
            names.filter(|name| old.users.get(*name) != new.users.get(*name)).cloned().collect()
        };
        let changed = state.observed.as_ref().map(|(old, _)| differ(old)).unwrap_or_default();
        state.observed = Some((new, Instant::now()));
        changed
    }
}

impl Drop for Read<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state();
        state.reads = state.reads.saturating_sub(1);
        if state.reads == 0 {
            state.since_read_began.clear();
        }
    }
}

impl BrokerConnection {
    /// Reads the users unless the last read is at most `age` old. Concurrent callers share one read.
    pub async fn ensure_users_read(&self, age: Duration) -> Result<(), BrokerError> {
        let fresh = || self.users.age().is_some_and(|last| last <= age);
        if fresh() {
            return Ok(());
        }
        let _one_at_a_time = self.users.reading.lock().await;
        if fresh() {
            return Ok(());
        }
        self.read_users_now().await
    }

    /// Reads the users now. Callers that arrive during a read share the next read, which begins after they have asked.
    pub async fn refresh_users(&self) -> Result<(), BrokerError> {
        let asked_at = Instant::now();
        let _one_at_a_time = self.users.reading.lock().await;
        if self.users.state().asked_at.is_some_and(|last| last > asked_at) {
            return Ok(());
        }
        self.read_users_now().await
    }

    /// Reads the users, and requeues the Clients whose users have changed. This happens at every read: the next one
    /// finds no difference any more.
    async fn read_users_now(&self) -> Result<(), BrokerError> {
        self.adopt().await?;
        let (read, asked_at) = (self.users.begin_read(), Instant::now());
        let answer = self.read(UserAdmin::read_users).await?;
        self.requeue_owners(&read.finish(answer));
        self.users.state().asked_at = Some(asked_at);
        Ok(())
    }

    /// Requeues every Client that has a user.
    pub fn requeue_clients(&self) {
        self.requeue_owners(&self.users.inspect(|observed| observed.users.keys().cloned().collect()));
    }

    fn requeue_owners(&self, users: &BTreeSet<String>) {
        let owners: BTreeSet<_> = users.iter().filter_map(|user| owner_of(user)).map(|(owner, name, _)| (owner, name)).collect();
        for (namespace, name) in owners {
            self.requeuer.requeue_client(namespace, name);
        }
    }

    /// Deletes users and closes their connections. Users of another owner are left alone (invariant I2).
    pub async fn delete_own_users(&self, users: Vec<String>) -> Result<(), BrokerError> {
        let desired = Desired { owner_tag: owner_tag(&self.uid), surplus: users, ..Desired::default() };
        // Without desired users there is no conflict.
        let actions = self.users.inspect(|observed| diff(&desired, observed)).unwrap_or_default();
        self.execute_user_actions(&actions).await
    }

    /// Executes actions one after another, and stops at the first failure. Each successful action is recorded in the
    /// observed users.
    pub async fn execute_user_actions(&self, actions: &[UserAction]) -> Result<(), BrokerError> {
        for action in actions {
            if matches!(action, UserAction::CloseConnections { .. }) {
                tokio::time::sleep(SETTLE).await;
            }
            self.write_user(action).await?;
            self.users.record_write(action);
            tracing::info!(broker = self.key, %action, "done");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use entente_core::client::password_hash::{Password, PasswordHash};
    use futures::future::join_all;
    use kube::runtime::reflector::ObjectRef;

    use super::*;
    use crate::rabbitmq::connection::tests::{connection, connection_with_requeues};

    const MINUTE: Duration = Duration::from_mins(1);

    fn put(user: &str) -> UserAction {
        let password_hash = PasswordHash::of(user, &Password::new("x".into()));
        UserAction::Put { user: user.into(), password_hash, tags: BTreeSet::new() }
    }

    fn has(connection: &BrokerConnection, user: &str) -> bool {
        connection.users.inspect(|observed| observed.users.contains_key(user))
    }

    #[tokio::test]
    async fn a_thousand_clients_cause_one_read() {
        let (broker, connection) = connection();
        join_all((0..1_000).map(|_| connection.ensure_users_read(MINUTE))).await.into_iter().collect::<Result<(), _>>().unwrap();
        assert_eq!(broker.calls(), 1);
        connection.ensure_users_read(Duration::ZERO).await.unwrap();
        assert_eq!(broker.calls(), 2, "users that are too old are read again");
    }

    #[tokio::test]
    async fn own_writes_are_observed_and_requeue_nothing() {
        let (_, connection, mut requeued) = connection_with_requeues();
        connection.ensure_users_read(MINUTE).await.unwrap();
        connection.execute_user_actions(&[put("shop.web.1")]).await.unwrap();
        assert!(has(&connection, "shop.web.1"));
        connection.refresh_users().await.unwrap();
        assert!(requeued.clients.try_recv().is_err());
    }

    #[tokio::test]
    async fn a_foreign_change_requeues_the_client() {
        let (broker, connection, mut requeued) = connection_with_requeues();
        connection.execute_user_actions(&[put("shop.web.1"), put("shop.web.2"), put("guest")]).await.unwrap();
        connection.ensure_users_read(MINUTE).await.unwrap();
        broker.tamper_users(|observed| drop(observed.users.remove("shop.web.2")));
        broker.tamper_users(|observed| drop(observed.users.remove("guest")));
        assert!(requeued.clients.try_recv().is_err(), "the first read requeues no Client");
        // Any read requeues the Client, not only that of the observer: here the read for another Client's deletion.
        connection.ensure_users_read(Duration::ZERO).await.unwrap();
        assert_eq!(requeued.clients.try_recv().unwrap(), ObjectRef::new("web").within("shop"));
        assert!(requeued.clients.try_recv().is_err());
        assert!(!has(&connection, "shop.web.2"));
    }

    #[tokio::test]
    async fn a_write_during_a_read_is_not_forgotten() {
        let (_, connection) = connection();
        let read = connection.users.begin_read();
        connection.execute_user_actions(&[put("shop.web.1")]).await.unwrap();
        read.finish(ObservedUsers::default());
        assert!(has(&connection, "shop.web.1"));
        connection.users.begin_read().finish(ObservedUsers::default());
        assert!(!has(&connection, "shop.web.1"), "the next answer counts");
    }

    #[tokio::test]
    async fn i5_a_read_that_failed_changes_nothing() {
        let (broker, connection) = connection();
        connection.execute_user_actions(&[put("shop.web.1")]).await.unwrap();
        connection.ensure_users_read(MINUTE).await.unwrap();
        broker.fail_with(Some(entente_broker::admin::AdminError::Refused { status: 400, reason: "no".into() }));
        assert!(connection.refresh_users().await.is_err());
        assert!(has(&connection, "shop.web.1"));
    }

    /// Seen: each of 500 deleted Clients read all 1,000 users, one after another, until most had run out of time.
    #[tokio::test]
    async fn refreshes_of_the_users_are_shared_and_still_begin_after_they_were_asked_for() {
        let (broker, connection) = crate::rabbitmq::connection::tests::connection();
        let in_progress = connection.users.reading.lock().await;
        let mut reads = std::pin::pin!(join_all((0..25).map(|_| connection.refresh_users())));
        assert!(futures::poll!(&mut reads).is_pending());
        drop(in_progress);
        assert!(reads.await.iter().all(Result::is_ok));
        assert_eq!(broker.calls(), 1);
        connection.refresh_users().await.unwrap();
        assert_eq!(broker.calls(), 2, "what was read before is not fresh");
    }
}
