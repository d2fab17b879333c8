//! What the controller of Clients holds.

use std::collections::HashMap;
use std::ops::Deref;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use entente_core::broker_selection::Unresolved;
use entente_core::client::secret::OptIn;
use entente_crds::{Broker, Client, Queue, Subscription};
use kube::ResourceExt;
use kube::runtime::reflector::Store;

use super::delete;
use super::reconcile::{Error, reconcile};
use crate::controller::action::Action;
use crate::controller::context::SharedContext;
use crate::controller::reconciler::Reconciler;
use crate::controller::status::LastStatuses;

pub struct ClientContext {
    pub shared: Arc<SharedContext>,
    pub last_statuses: LastStatuses<Client>,
    pub queues: Store<Queue>,
    pub subscriptions: Store<Subscription>,
    /// The longest time between two reconciles of a Client, and between two reads of a broker's users.
    pub resync: Duration,
    pub password_times: PasswordTimes,
    pub opt_in: OptIn,
}

impl Reconciler for ClientContext {
    type Object = Client;
    type Error = Error;

    fn shared(&self) -> &SharedContext {
        &self.shared
    }

    async fn reconcile(&self, client: &Client) -> Result<Action, Error> {
        reconcile(client, self).await
    }

    async fn delete(&self, client: &Client) -> Result<Action, Error> {
        delete::reconcile(client, self).await
    }
}

impl Deref for ClientContext {
    type Target = SharedContext;

    fn deref(&self) -> &SharedContext {
        &self.shared
    }
}

impl ClientContext {
    /// Returns the Broker that serves a Client.
    pub fn broker(&self, client: &Client) -> Result<Arc<Broker>, Unresolved> {
        let current = client.status.as_ref().and_then(|status| status.broker.as_deref());
        self.shared.broker(client.spec.broker_ref.as_ref(), current, &client.namespace().unwrap_or_default())
    }

    /// Returns the Broker that the status names, whether that Broker still serves the Client or not.
    ///
    /// Somebody else may have written the status. Such a status gives access to no other Client's users, as the names of users
    /// are made of the namespace and name of their Client.
    pub fn last_broker(&self, client: &Client) -> Option<Arc<Broker>> {
        self.broker_of_status(client.status.as_ref().and_then(|status| status.broker.as_deref()))
    }
}

/// The user that this process last wrote to each Client's Secret, and when, by the UID of the Client. The clock does not jump.
#[derive(Debug, Default)]
pub struct PasswordTimes(Mutex<HashMap<String, (String, Instant)>>);

impl PasswordTimes {
    /// Records that the Secret with a new user was written.
    pub fn record(&self, uid: &str, user: &str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(uid.to_owned(), (user.to_owned(), Instant::now()));
    }

    /// Returns for how long the Secret has named this user, if this process wrote the user there.
    pub fn age(&self, uid: &str, user: &str) -> Option<Duration> {
        let written = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        written.get(uid).filter(|(written, _)| written == user).map(|(_, at)| at.elapsed())
    }

    /// Forgets a deleted Client.
    pub fn forget(&self, uid: &str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(uid);
    }
}
