//! Creates and rotates the password of a Client, in the Secret and at the broker.
//!
//! The Secret is the record of the password. A user exists at the broker before the Secret names the user, and is deleted only
//! after the Secret names another.

use std::time::Duration;

use entente_core::client::access::Summary;
use entente_core::client::diff::ActiveUser;
use entente_core::client::password_hash::{Password, PasswordHash};
use entente_core::client::rotation::{RotationInput, Step, ValidUsers, decide, request};
use entente_core::client::secret::{Record, forbidden_secret, foreign_secret, record, secret};
use entente_core::resource::Outcome;
use entente_core::topology::user_names::serial_of;
use entente_crds::Client;
use entente_crds::condition::reasons;
use entente_crds::meta::ROTATE_ANNOTATION;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;

use super::reconcile::{Error, Reconciliation, WAIT};
use super::report::Stop;
use super::secrets::{self, Stored};
use crate::random_password::random_password;

/// Requeue after this time where another owner has a Secret of that name. Mostly the owner is a Client that was just deleted, and
/// the Secret is deleted soon.
const FOREIGN_SECRET: Duration = Duration::from_secs(10);
/// Requeue after this time where the Secret cannot be read. Nothing announces the RoleBinding that allows it.
const FORBIDDEN_SECRET: Duration = Duration::from_secs(10);

/// The Secrets that a Client has before they are written.
pub struct StoredSecrets {
    /// The Secret under the name that the spec gives.
    current: Option<Secret>,
    /// The Secret under the name that the spec gave before. This Secret is the record until the new one is written.
    former: Option<Secret>,
}

impl Reconciliation<'_> {
    /// Reads the Secrets of the Client.
    pub async fn read_secrets(&self, client: &Client, summary: &Summary) -> Result<StoredSecrets, Stop> {
        let name = &self.settings.secret;
        let current = match secrets::read(self.ctx, self.owner, name).await {
            Ok(Stored::Own(secret)) => Some(*secret),
            Ok(Stored::Absent) => None,
            Ok(Stored::Foreign) => {
                return Err(self.stop_without_secret(client, summary, foreign_secret(name), FOREIGN_SECRET).await);
            }
            Err(error) => {
                return Err(self.stop_without_secret(client, summary, self.unreadable(&error), FORBIDDEN_SECRET).await);
            }
        };
        let former = if current.is_none() { self.read_former_secret(client).await? } else { None };
        Ok(StoredSecrets { current, former })
    }

    async fn read_former_secret(&self, client: &Client) -> Result<Option<Secret>, Error> {
        let binding = client.status.as_ref().and_then(|status| status.binding.as_ref());
        let Some(former) = binding.map(|binding| &binding.name).filter(|name| **name != self.settings.secret) else {
            return Ok(None);
        };
        match secrets::read(self.ctx, self.owner, former).await? {
            Stored::Own(secret) => Ok(Some(*secret)),
            Stored::Absent | Stored::Foreign => Ok(None),
        }
    }

    /// Ends the reconcile, as the Secret cannot be written. No password changes, but permissions that were taken back are
    /// revoked.
    async fn stop_without_secret(&self, client: &Client, summary: &Summary, outcome: Outcome, requeue_after: Duration) -> Stop {
        match self.ensure_users(client, &self.present_users(summary)).await {
            Ok(()) => self.report(outcome, requeue_after),
            Err(stop) => stop,
        }
    }

    /// Creates a user with a new password if one is due, and writes the Secret. Returns what the Secret says.
    pub async fn ensure_credentials(
        &self,
        client: &Client,
        summary: &Summary,
        stored: &StoredSecrets,
    ) -> Result<(Record, ValidUsers), Stop> {
        let last = stored.current.as_ref().or(stored.former.as_ref()).and_then(|secret| record(secret, self.owner));
        match self.decide(client, last.as_ref()) {
            Step::Begin { username, previous } => {
                let record = self.create_user(client, summary, last.as_ref(), username, previous).await?;
                self.write_secret(summary, stored, &record).await?;
                self.ctx.password_times.record(self.owner.uid, &record.username);
                self.delete_former_secret(stored).await?;
                let Step::Keep(kept) = self.decide(client, Some(&record)) else { return Err(Stop::Requeue(WAIT)) };
                Ok((record, kept))
            }
            Step::Keep(kept) => {
                let Some(last) = last else { return Err(Stop::Requeue(WAIT)) };
                let record = Record { rotated_at: Some(kept.rotated_at), ..last };
                // The users come first, so that the Secret names only users that exist.
                self.ensure_users(client, &self.desired_users(summary, &record, &kept)).await?;
                self.write_secret(summary, stored, &record).await?;
                self.delete_former_secret(stored).await?;
                Ok((record, kept))
            }
        }
    }

    /// Decides whether a new password is due.
    fn decide(&self, client: &Client, record: Option<&Record>) -> Step {
        let serials = self.own_serials();
        decide(&RotationInput {
            namespace: self.owner.namespace,
            client: self.owner.name,
            record,
            last_user: client.status.as_ref().and_then(|status| status.username.as_deref()),
            serials: &serials,
            request: client.annotations().get(ROTATE_ANNOTATION).map(String::as_str),
            every: self.settings.every,
            overlap: self.settings.overlap,
            secret_age: record.and_then(|record| self.ctx.password_times.age(self.owner.uid, &record.username)),
            now: Timestamp::now(),
        })
    }

    /// Creates a user with all permissions of the Client. No workload knows the user before the Secret names it.
    async fn create_user(
        &self,
        client: &Client,
        summary: &Summary,
        last: Option<&Record>,
        username: String,
        previous: Option<String>,
    ) -> Result<Record, Stop> {
        let password = Password::new(random_password()?);
        let hash = PasswordHash::of(&username, &password);
        let mut desired = self.no_users(summary);
        desired.active_users.push(ActiveUser { user: username.clone(), password_hash: Some(hash) });
        // The users of before stay until the Secret names the new one.
        desired.active_users.extend(last.map(|Record { username, password, .. }| ActiveUser {
            user: username.clone(),
            password_hash: Some(PasswordHash::of(username, password)),
        }));
        if let Some(previous) = previous.clone().filter(|user| desired.active_users.iter().all(|alive| alive.user != *user)) {
            desired.active_users.push(ActiveUser { user: previous, password_hash: None });
        }
        self.ensure_users(client, &desired).await?;
        let serial = serial_of(self.owner.namespace, self.owner.name, &username).unwrap_or_default();
        let request = request(client.annotations().get(ROTATE_ANNOTATION).map(String::as_str));
        Ok(Record { username, serial, password, rotated_at: Some(Timestamp::now()), request, previous })
    }

    async fn write_secret(&self, summary: &Summary, stored: &StoredSecrets, record: &Record) -> Result<(), Stop> {
        let (name, virtual_host) = (&self.settings.secret, &self.virtual_host.name);
        let desired = secret(self.owner, name, record, self.endpoint, virtual_host, &summary.addresses);
        match secrets::write(self.ctx, stored.current.as_ref(), &desired).await {
            Err(error) if is_forbidden(&error) => Err(self.report(self.unreadable(&error), FORBIDDEN_SECRET)),
            result => Ok(result?),
        }
    }

    async fn delete_former_secret(&self, stored: &StoredSecrets) -> Result<(), Error> {
        if let Some(former) = &stored.former {
            secrets::delete(self.ctx, former).await?;
        }
        Ok(())
    }

    fn unreadable(&self, error: &kube::Error) -> Outcome {
        if is_forbidden(error) {
            return forbidden_secret(self.owner.namespace, &self.ctx.opt_in);
        }
        let message = format!("the Secret {} cannot be read: {error}", self.settings.secret);
        Outcome::Unreachable { reason: reasons::FORBIDDEN, message }
    }
}

fn is_forbidden(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == 403)
}
