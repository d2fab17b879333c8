//! Creates, updates and deletes the users of a Client at the broker.

use std::collections::BTreeSet;

use entente_broker::admin::AdminError;
use entente_core::client::access::Summary;
use entente_core::client::diff::{ActiveUser, Desired, ForeignUser, diff};
use entente_core::client::password_hash::PasswordHash;
use entente_core::client::rotation::ValidUsers;
use entente_core::client::secret::Record;
use entente_core::client::status::conflict;
use entente_core::client::users::UserAction;
use entente_core::topology::user_names::{serial_of, user_name, user_name_prefix};
use entente_core::topology::virtual_host::owner_tag;
use entente_crds::Client;

use super::reconcile::Reconciliation;
use super::report::Stop;
use crate::rabbitmq::BrokerError;

impl Reconciliation<'_> {
    /// Brings the users at the broker to the desired state.
    pub async fn ensure_users(&self, client: &Client, desired: &Desired) -> Result<(), Stop> {
        let actions: Result<Vec<UserAction>, ForeignUser> = self.connection.users.inspect(|observed| diff(desired, observed));
        let actions = actions.map_err(|foreign| self.report(conflict(foreign.to_string()), self.ctx.resync))?;
        let result = self.connection.execute_user_actions(&actions).await;
        if matches!(&result, Err(BrokerError::Admin(AdminError::Refused { .. } | AdminError::NotFound(_)))) {
            // Something at the broker changed since the last read. The next reconcile decides on this new read.
            let _ = self.connection.refresh_users().await;
        }
        self.check(client, result).await
    }

    /// Returns a desired state with the users that the Secret names: the current user, and the previous user during its overlap.
    /// Other users of the Client stay as they are.
    pub fn desired_users(&self, summary: &Summary, record: &Record, kept: &ValidUsers) -> Desired {
        let mut desired = self.no_users(summary);
        let hash = PasswordHash::of(&record.username, &record.password);
        desired.active_users.push(ActiveUser { user: record.username.clone(), password_hash: Some(hash) });
        desired.active_users.extend(kept.previous.iter().map(|(user, _)| ActiveUser { user: user.clone(), password_hash: None }));
        desired
    }

    /// Returns a desired state with the users that the Secret names, and without any other user of the Client.
    pub fn desired_users_only(&self, summary: &Summary, record: &Record, kept: &ValidUsers) -> Desired {
        let mut desired = self.desired_users(summary, record, kept);
        let users = self.own_users();
        desired.surplus = users.filter(|user| desired.active_users.iter().all(|alive| alive.user != *user)).collect();
        desired
    }

    /// Returns a desired state with the users that the Client has now, and their present passwords.
    pub fn present_users(&self, summary: &Summary) -> Desired {
        let mut desired = self.no_users(summary);
        let tag = &desired.owner_tag;
        let is_owned = |user: &String| {
            self.connection.users.inspect(|observed| observed.users.get(user).is_some_and(|user| user.tags.contains(tag)))
        };
        desired.active_users = self.own_users().filter(is_owned).map(|user| ActiveUser { user, password_hash: None }).collect();
        desired
    }

    /// Returns a desired state with the permissions for the users of the Client, to which users are added.
    pub fn no_users(&self, summary: &Summary) -> Desired {
        Desired {
            owner_tag: owner_tag(&self.connection.uid),
            active_users: Vec::new(),
            virtual_host: self.virtual_host.name.clone(),
            rights: summary.rights.clone(),
            surplus: Vec::new(),
        }
    }

    /// Returns the serials of the users whose names are made of the Client's namespace and name. Who owns each user is decided by
    /// its tag, in [`diff`].
    pub fn own_serials(&self) -> BTreeSet<u64> {
        let (namespace, name) = (self.owner.namespace, self.owner.name);
        let serial = |user: &String| serial_of(namespace, name, user);
        let prefix = user_name_prefix(namespace, name);
        self.connection.users.inspect(|observed| {
            let from_first = observed.users.range(prefix.clone()..).map(|(user, _)| user);
            from_first.take_while(|user| user.starts_with(&prefix)).filter_map(serial).collect()
        })
    }

    fn own_users(&self) -> impl Iterator<Item = String> {
        self.own_serials().into_iter().map(|serial| user_name(self.owner.namespace, self.owner.name, serial))
    }
}
