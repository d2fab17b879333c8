//! Writes to a broker: plans for virtual hosts, and actions on users.

use std::time::{Duration, Instant};

use entente_broker::admin::AdminError;
use entente_broker::users::UserAdmin;
use entente_core::client::users::{ObservedUser, UserAction};
use entente_core::topology::affected::affected_by_plan;
use entente_core::topology::model::VirtualHost;
use entente_core::topology::plan::{Action, Plan};
use entente_core::topology::virtual_host::diff;
use futures::future::join_all;
use tokio::sync::SemaphorePermit;

use super::connection::{BrokerConnection, BrokerError};
use super::virtual_host::VirtualHostCache;

/// Limit of concurrent writes to one Broker. More are not faster: all wait for the same Raft log.
pub const WRITES_OF_BROKER: usize = 10;
/// Limit of concurrent writes for one namespace. The limit is lower than that of the whole Broker: a namespace with
/// thousands of objects leaves room for the others (invariant I7).
pub const WRITES_OF_VIRTUAL_HOST: usize = 8;
/// Limits of new objects that are set up at once: enough to keep the writes busy. Without them, a thousand namespaces would all
/// take their first step before any takes its second, and a repair or a revocation would wait behind thousands of writes.
pub const CREATIONS_OF_BROKER: usize = 48;
pub const CREATIONS_OF_VIRTUAL_HOST: usize = 24;
/// The time in which a change normally reaches the other nodes.
const REPLICATION: Duration = Duration::from_millis(100);
/// RabbitMQ's tag for users that may send messages with the user-id of other users.
const IMPERSONATOR: &str = "impersonator";

impl BrokerConnection {
    /// Waits until a new object may be set up. Its turn ends when the permits are dropped.
    pub async fn begin_creation<'a>(&'a self, virtual_host: &'a VirtualHostCache) -> [Option<SemaphorePermit<'a>>; 2] {
        [virtual_host.creations.acquire().await.ok(), self.creations.acquire().await.ok()]
    }

    /// Creates the virtual host and what all queues in it need, as far as anything of this is missing.
    pub async fn ensure_virtual_host(
        &self,
        virtual_host: &VirtualHostCache,
        desired: &VirtualHost,
        limits: &[(&'static str, Option<i64>)],
    ) -> Result<(), BrokerError> {
        let missing = || virtual_host.inspect(|observed| diff(desired, limits, observed));
        let may_write = || !self.external || virtual_host.has_own_permissions();
        if missing()?.is_empty() && may_write() {
            return Ok(());
        }
        let _one_at_a_time = virtual_host.setup.lock().await;
        let plan = missing()?;
        // Permissions need an existing virtual host. The user that creates a virtual host has all permissions there.
        if !may_write() && virtual_host.inspect(|observed| observed.is_some()) {
            self.read(|admin| admin.ensure_own_permissions(&virtual_host.name)).await?;
            virtual_host.record_own_permissions();
        }
        self.execute(virtual_host, &plan).await
    }

    /// Executes a plan step by step, and stops after a step with a failed action. Each successful action is recorded in the
    /// observation.
    pub async fn execute(&self, virtual_host: &VirtualHostCache, plan: &Plan) -> Result<(), BrokerError> {
        let touched =
            virtual_host.inspect(|observed| observed.map(|observed| affected_by_plan(plan, observed))).unwrap_or_default();
        let result = self.execute_steps(virtual_host, plan).await;
        // Also after a failure: part of the plan may be done.
        for owner in &touched {
            self.requeuer.requeue(&virtual_host.name, owner);
        }
        result
    }

    async fn execute_steps(&self, virtual_host: &VirtualHostCache, plan: &Plan) -> Result<(), BrokerError> {
        for step in &plan.steps {
            let results = join_all(step.iter().map(|action| self.write(virtual_host, action))).await;
            results.into_iter().collect::<Result<(), BrokerError>>()?;
        }
        Ok(())
    }

    async fn write(&self, virtual_host: &VirtualHostCache, action: &Action) -> Result<(), BrokerError> {
        let declaration = if matches!(action, Action::DeclareQueue(_)) { virtual_host.declarations.begin().await } else { None };
        let _deletion =
            if matches!(action, Action::DeleteQueue { .. }) { virtual_host.deletions.acquire().await.ok() } else { None };
        // No semaphore is ever closed. If one were, writing without a limit would still be right.
        let _permit_of_virtual_host = virtual_host.writes.acquire().await.ok();
        let _permit_of_broker = self.writes.acquire().await.ok();
        let begin = Instant::now();
        let mut result = self.call("write", |admin| admin.execute(&virtual_host.name, action)).await;
        if let Some(declaration) = declaration {
            declaration.end(begin.elapsed());
            self.slow_declarations.record(begin, Instant::now());
        }
        if matches!(result, Err(BrokerError::Admin(AdminError::Unauthorized))) {
            // RabbitMQ gives the same answer to a user without permissions in this one virtual host. Either the creation of the
            // virtual host was interrupted, or the permissions were taken away.
            self.read(|admin| admin.ensure_own_permissions(&virtual_host.name)).await?;
            result = self.call("write", |admin| admin.execute(&virtual_host.name, action)).await;
        } else if matches!((&result, action), (Err(BrokerError::Admin(AdminError::NotFound(_))), Action::Bind(_))) {
            // The node that answered may not know yet of an end that was just declared at another node.
            tokio::time::sleep(REPLICATION).await;
            result = self.call("write", |admin| admin.execute(&virtual_host.name, action)).await;
        }
        result?;
        virtual_host.record_write(action);
        tracing::debug!(broker = self.key, virtual_host = virtual_host.name, %action, "done");
        Ok(())
    }

    /// Executes an action on users, within the Broker's limit of concurrent writes.
    pub(super) async fn write_user(&self, action: &UserAction) -> Result<(), BrokerError> {
        let _permit_of_broker = self.writes.acquire().await.ok();
        self.call("write", |admin| admin.execute_user(action)).await
    }

    /// Lets a user send messages with the user-id of other users. This holds for connections that the user opens from now on.
    pub async fn allow_impersonation(&self, user: &str) -> Result<(), BrokerError> {
        let observed = self.read(UserAdmin::read_users).await?;
        let Some(ObservedUser { tags, password_hash, .. }) = observed.users.get(user) else { return Ok(()) };
        if tags.contains(IMPERSONATOR) {
            return Ok(());
        }
        let tags = tags.iter().cloned().chain([IMPERSONATOR.to_owned()]).collect();
        self.write_user(&UserAction::Put { user: user.to_owned(), password_hash: password_hash.clone(), tags }).await
    }
}

#[cfg(test)]
mod tests {
    use entente_core::client::password_hash::PasswordHash;
    use entente_core::topology::model::{Arguments, Binding, QueueDeclaration, QueueKind};
    use entente_core::topology::virtual_host::virtual_host;
    use futures::stream::FuturesUnordered;
    use futures::{FutureExt, StreamExt};

    use super::*;
    use crate::rabbitmq::connection::tests::connection;

    #[tokio::test]
    async fn a_thousand_callers_cause_one_read_and_one_virtual_host() {
        let (broker, connection) = connection();
        let host = connection.virtual_host("shop");
        let desired = virtual_host("shop", "u");
        let ask = async || {
            connection.ensure_read(&host).await.unwrap();
            connection.ensure_virtual_host(&host, &desired, &[]).await.unwrap();
        };
        join_all((0..1_000).map(|_| ask())).await;
        let written = broker.take_written();
        assert_eq!(written.iter().filter(|action| action.starts_with("create virtual host")).count(), 1);
        assert_eq!(broker.calls(), 1 + written.len());
    }

    #[tokio::test]
    async fn i6_a_user_with_the_impersonator_tag_is_not_written_again() {
        let (broker, connection) = connection();
        broker.tamper_users(|observed| {
            let user = ObservedUser {
                tags: ["administrator".to_owned()].into(),
                password_hash: PasswordHash::new("h".to_owned()),
                permissions: std::collections::BTreeMap::new(),
                topic_permissions: std::collections::BTreeMap::new(),
            };
            observed.users.insert("admin".to_owned(), user);
        });
        for _ in 0..2 {
            connection.allow_impersonation("admin").await.unwrap();
        }
        assert_eq!(broker.take_written().len(), 1);
        let observed = connection.read(UserAdmin::read_users).await.unwrap();
        let user = &observed.users["admin"];
        assert!(user.tags.contains("administrator") && user.tags.contains("impersonator"));
        assert_eq!(user.password_hash, PasswordHash::new("h".to_owned()));
    }

    #[tokio::test]
    async fn rights_that_are_missing_in_one_virtual_host_are_given_again() {
        let (broker, connection) = connection();
        let host = connection.virtual_host("shop");
        let desired = virtual_host("shop", "u");
        connection.ensure_read(&host).await.unwrap();
        connection.ensure_virtual_host(&host, &desired, &[]).await.unwrap();
        broker.revoke_permissions("shop");
        let queue = QueueDeclaration { name: "q".into(), kind: QueueKind::Quorum, arguments: Arguments::new() };
        connection.execute(&host, &Plan::of(Action::DeclareQueue(queue))).await.unwrap();
        assert!(host.inspect(|observed| observed.unwrap().queues.contains_key("q")));
        broker.fail_with(Some(AdminError::Unauthorized));
        let refused = connection.execute(&host, &Plan::of(Action::DeleteQueue { name: "q".into() })).await;
        assert!(matches!(refused, Err(BrokerError::Admin(AdminError::Unauthorized))), "a wrong password stays one");
    }

    #[tokio::test]
    async fn i2_a_foreign_virtual_host_is_left_alone() {
        let (broker, connection) = connection();
        broker.tamper("shop", |host| {
            host.tags.insert("somebody".into());
        });
        let host = connection.virtual_host("shop");
        connection.ensure_read(&host).await.unwrap();
        let refused = connection.ensure_virtual_host(&host, &virtual_host("shop", "u"), &[]).await;
        assert!(matches!(refused, Err(BrokerError::NotOwned(_))));
        assert!(broker.take_written().is_empty());
    }

    #[tokio::test]
    async fn i7_new_objects_take_turns_and_delay_neither_a_neighbour_nor_a_repair() {
        let (_, connection) = connection();
        let hosts = ["crowd", "neighbour", "late"].map(|name| connection.virtual_host(name));
        let fill =
            |place: usize| std::iter::from_fn(|| connection.begin_creation(&hosts[place]).now_or_never()).collect::<Vec<_>>();
        let turns = [0, 1, 2].map(fill);
        assert_eq!(
            turns.each_ref().map(Vec::len),
            [CREATIONS_OF_VIRTUAL_HOST, CREATIONS_OF_BROKER - CREATIONS_OF_VIRTUAL_HOST, 0]
        );
        connection.ensure_virtual_host(&hosts[0], &virtual_host("crowd", "u"), &[]).await.unwrap();
    }

    /// Seen: while Queues of a namespace were deleted, its new Clients waited a minute for each write.
    #[tokio::test]
    async fn a_write_does_not_wait_for_all_deletions_in_its_virtual_host() {
        let (broker, connection) = connection();
        let host = connection.virtual_host("shop");
        connection.ensure_read(&host).await.unwrap();
        connection.ensure_virtual_host(&host, &virtual_host("shop", "u"), &[]).await.unwrap();
        broker.take_written();
        let queue = QueueDeclaration { name: "new".into(), kind: QueueKind::Quorum, arguments: Arguments::new() };
        let deletions = (0..100).map(|number| Action::DeleteQueue { name: format!("old{number}") });
        let actions: Vec<_> = deletions.chain([Action::DeclareQueue(queue)]).collect();
        let busy = host.writes.acquire_many(WRITES_OF_VIRTUAL_HOST.try_into().unwrap()).await.unwrap();
        let mut writes: FuturesUnordered<_> = actions.iter().map(|action| connection.write(&host, action)).collect();
        assert!(tokio::task::unconstrained(writes.next()).now_or_never().is_none());
        drop(busy);
        writes.count().await;
        let place = broker.take_written().iter().position(|written| written.contains("new")).unwrap();
        assert!(place <= 2 * WRITES_OF_VIRTUAL_HOST, "{place}");
    }

    #[tokio::test]
    async fn a_binding_whose_end_a_node_does_not_know_is_tried_once_more() {
        let (broker, connection) = connection();
        broker.fail_with(Some(AdminError::NotFound("q".into())));
        let bind = Plan::of(Action::Bind(Binding::new("e", "q", "")));
        assert!(connection.execute(&connection.virtual_host("shop"), &bind).await.is_err());
        assert_eq!(broker.calls(), 2);
    }
}
