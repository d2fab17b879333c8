//! Reconciles a Client.

use std::sync::Arc;
use std::time::Duration;

use entente_core::broker::external::why_unusable;
use entente_core::broker::listeners::mqtt_port;
use entente_core::broker_selection::{Requester, Unresolved};
use entente_core::client::access::{
    Found, Granted, Summary, Unusable, front_exchanges, grant, lacks_filters_to_send, summarize, virtual_host_of_client,
};
use entente_core::client::brownout;
use entente_core::client::connection_keys::Endpoint;
use entente_core::client::mqtt_access::add_topics;
use entente_core::client::refusals::Present;
use entente_core::client::rotation::ValidUsers;
use entente_core::client::secret::{Owner, Record};
use entente_core::client::status::{Facts, conflict, outcome};
use entente_core::client::validate::{Entry, Settings, validate};
use entente_core::resource::{NotReady, Outcome, StatusResource, is_paused};
use entente_core::topology::conflict::Conflict;
use entente_core::topology::diff::diff;
use entente_core::topology::observed::ObservedVirtualHost;
use entente_core::topology::virtual_host::{limits, virtual_host};
use entente_crds::{Broker, Client};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::events::EventType;

use super::context::ClientContext;
use super::delete;
use super::delete::delete_users;
use super::references::Referenced;
use super::report::{Stop, write_status};
use crate::controller::action::Action;
use crate::controller::missed_finalizer::clean_up;
use crate::controller::reconciler::Retryable;
use crate::controller::{events, finalizer};
use crate::k8s::client;
use crate::rabbitmq::BrokerConnection;
use crate::rabbitmq::virtual_host::VirtualHostCache;
use crate::topology::locate::Location;
use crate::topology::reconcile::{no_connection_outcome, unreachable_outcome};
use crate::topology::requeue_intervals::OUTAGE_REQUEUE;

/// Requeue after this time where something outside the operator must happen first.
pub const WAIT: Duration = Duration::from_secs(2);
/// Objects that are applied together arrive in any order. For this time a new Client may refer to objects that are missing.
const APPLIED_TOGETHER: Duration = Duration::from_secs(2);
/// The shortest time until a requeue at a fixed time, such as the end of a brownout.
const SHORTEST_WAIT: Duration = Duration::from_millis(50);

/// Why a reconcile failed. The reconcile is repeated.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("a request to the API server failed: {0}")]
    Api(#[from] kube::Error),
    #[error(transparent)]
    NoRandomness(#[from] crate::random_password::NoRandomness),
}

impl Retryable for Error {
    fn api_error(&self) -> Option<&kube::Error> {
        match self {
            Self::Api(error) => Some(error),
            Self::NoRandomness(_) => None,
        }
    }
}

pub async fn reconcile(client: &Client, ctx: &ClientContext) -> Result<Action, Error> {
    let client = ctx.last_statuses.with_last_status(client);
    if client.metadata.deletion_timestamp.is_some() {
        return Box::pin(delete::reconcile(&client, ctx)).await;
    }
    match reconcile_existing(&client, ctx).await {
        Ok(action) => Ok(action),
        Err(stop) => stop.finish(ctx, &client).await,
    }
}

/// The access of one entry of `spec.access`, or why the entry cannot be used.
type Access<'a> = (&'a Entry, Result<Granted, Unusable>);

/// Finds out what the Client may use, reads the broker, and only then writes.
async fn reconcile_existing(client: &Client, ctx: &ClientContext) -> Result<Action, Stop> {
    check_is_active(ctx, client)?;
    let settings = validate(client).map_err(Stop::invalid)?;
    let broker = select_broker(ctx, client).await?;
    let referenced = resolve_entries(ctx, client, &settings)?;
    let found: Vec<Found<'_>> = referenced.iter().map(Referenced::found).collect();
    let location = Location { broker, virtual_host: virtual_host_of_client(&settings, &found).map_err(Stop::invalid)? };
    let access = grant_entries(ctx, &settings, &referenced, &location.broker);
    check_broker(&location, &access)?;
    let connection = connect(ctx, &location).await?;
    // Without an endpoint the connection was dropped a moment ago. The next reconcile connects again.
    let endpoint = ctx.connections.endpoint(&connection.uid).await.ok_or(Stop::Requeue(WAIT))?;
    let endpoint = Endpoint { mqtt_port: mqtt_port(&location.broker), ..endpoint };
    let reconciliation = Reconciliation {
        ctx,
        settings: &settings,
        owner: Owner { namespace: &settings.namespace, name: &settings.name, uid: &client.uid().unwrap_or_default() },
        location: &location,
        connection: &connection,
        virtual_host: &connection.virtual_host(&location.virtual_host),
        endpoint: &endpoint,
    };
    reconciliation.publish_access_refusals(client);
    reconciliation.check_reachable()?;
    reconciliation.read_broker(client).await?;
    if !finalizer::is_set(client) {
        let _turn = connection.begin_creation(reconciliation.virtual_host).await;
        let client = Box::pin(add_finalizer(ctx, client)).await?;
        // Decides again: the turn may have taken minutes, in which Queues have come and grants have ended.
        return Box::pin(reconcile_existing(&client, ctx)).await;
    }
    if !client.has_conditions() && referenced.iter().any(|referenced| referenced.is_new_in(&settings.namespace)) {
        // The first status of that object requeues the Client. A warning about its missing queue would be outdated in a moment.
        return Err(Stop::Requeue(ctx.resync));
    }
    Ok(reconciliation.write(client, &access).await?)
}

fn check_is_active(ctx: &ClientContext, client: &Client) -> Result<(), Stop> {
    if is_paused(client) {
        return Err(Stop::Revoke(Outcome::Paused));
    }
    if ctx.is_terminating(&client.namespace().unwrap_or_default()) {
        // The Secret may be deleted before the Client, and a new Secret would be refused. The Client is deleted within moments.
        return Err(Stop::Requeue(WAIT));
    }
    Ok(())
}

/// Returns the Broker that serves the Client. Without one, the users at the last Broker are deleted.
async fn select_broker(ctx: &ClientContext, client: &Client) -> Result<Arc<Broker>, Stop> {
    let Unresolved { reason, message } = match ctx.broker(client) {
        Ok(broker) => return Ok(broker),
        Err(unresolved) => unresolved,
    };
    if finalizer::is_set(client)
        && let Some(last) = ctx.last_broker(client)
        && let Err(error) = delete_users(&ctx.connections, client, &last).await
    {
        tracing::warn!(%error, "a Client still has users at a Broker that no longer admits it; deleting them is retried");
        return Err(Stop::Requeue(OUTAGE_REQUEUE));
    }
    Err(Stop::Report { outcome: Outcome::NotReady { reason, message }, location: None, requeue_after: ctx.resync })
}

/// Returns the object that each entry refers to. Waits for missing objects while the Client is new.
fn resolve_entries(ctx: &ClientContext, client: &Client, settings: &Settings) -> Result<Vec<Referenced>, Stop> {
    let referenced: Vec<Referenced> = settings.entries.iter().map(|entry| ctx.resolve(client, entry)).collect();
    let is_new = !client.has_conditions() && client::age(client).is_some_and(|age| age < APPLIED_TOGETHER);
    if is_new && referenced.iter().any(|referenced| matches!(referenced, Referenced::Nothing)) {
        return Err(Stop::Requeue(APPLIED_TOGETHER));
    }
    Ok(referenced)
}

/// Decides for each entry whether the owner of the object grants the access, and whether a brownout suspends the access.
fn grant_entries<'a>(ctx: &ClientContext, settings: &'a Settings, referenced: &[Referenced], broker: &Broker) -> Vec<Access<'a>> {
    let labels = ctx.labels(&settings.namespace);
    let asker = Requester { namespace: &settings.namespace, labels: labels.as_ref() };
    let now = Timestamp::now();
    let access = settings.entries.iter().zip(referenced).map(|(entry, referenced)| {
        let granted = grant(entry, referenced.found(), referenced.is_on(broker, ctx), asker);
        let granted = granted.and_then(|granted| referenced.ensure_queue_name(broker, ctx).map(|()| granted));
        (entry, granted.map(|granted| brownout::suspend(granted, entry, referenced.found(), &settings.namespace, now)))
    });
    access.collect()
}

/// Checks that the Broker can serve the Client, as far as the Broker's status says.
fn check_broker(location: &Location, access: &[Access<'_>]) -> Result<(), Stop> {
    // Granted permissions stay: a node that lacks a plugin for a moment must not close connections.
    let mut granted = access.iter().filter_map(|(_, result)| result.as_ref().ok());
    if let Some(reason) = granted.find_map(|granted| lacks_filters_to_send(&location.broker, granted)) {
        return Err(Stop::invalid(reason));
    }
    if let Some(NotReady { reason, message }) = why_unusable(&location.broker) {
        let outcome = Outcome::NotReady { reason, message };
        return Err(Stop::Report { outcome, location: Some(location.clone()), requeue_after: OUTAGE_REQUEUE });
    }
    Ok(())
}

async fn connect(ctx: &ClientContext, location: &Location) -> Result<Arc<BrokerConnection>, Stop> {
    ctx.connections.get(&location.broker).await.map_err(|error| Stop::Report {
        outcome: no_connection_outcome(&location.broker, &error),
        location: Some(location.clone()),
        requeue_after: OUTAGE_REQUEUE,
    })
}

/// Adds the finalizer before the first write to the broker, and not earlier: a Client without users must not delay its deletion.
async fn add_finalizer(ctx: &ClientContext, client: &Client) -> Result<Client, Stop> {
    let updated = finalizer::add(ctx, client).await.map_err(Error::from)?;
    // An admission webhook may have removed it.
    if finalizer::is_set(&updated) { Ok(Client { status: client.status.clone(), ..updated }) } else { Err(Stop::Requeue(WAIT)) }
}

/// A reconcile that has a connection to the broker.
pub struct Reconciliation<'a> {
    pub ctx: &'a ClientContext,
    pub settings: &'a Settings,
    pub owner: Owner<'a>,
    pub location: &'a Location,
    pub connection: &'a BrokerConnection,
    pub virtual_host: &'a VirtualHostCache,
    /// Where workloads connect.
    pub endpoint: &'a Endpoint,
}

impl Reconciliation<'_> {
    fn publish_access_refusals(&self, client: &Client) {
        let Owner { namespace, name, uid: _ } = self.owner;
        for refused in self.connection.access_refusals.take_unpublished(namespace, name) {
            let note = format!("the broker refused {}", refused.describe(namespace, &self.virtual_host.name));
            events::publish(self.ctx, client, EventType::Warning, "AccessRefused", &note);
        }
    }

    fn check_reachable(&self) -> Result<(), Stop> {
        if !self.connection.is_unreachable() {
            return Ok(());
        }
        Err(self.report(unreachable_outcome(), OUTAGE_REQUEUE))
    }

    /// Reads the virtual host and the users, unless what was read before is still good enough.
    async fn read_broker(&self, client: &Client) -> Result<(), Stop> {
        self.check(client, self.connection.ensure_read(self.virtual_host).await).await?;
        self.check(client, self.connection.ensure_users_read(self.ctx.resync).await).await
    }

    /// Writes to the broker, and deletes what was written if the Client was deleted meanwhile.
    async fn write(&self, client: &Client, access: &[Access<'_>]) -> Result<Action, Error> {
        // On the heap: thousands of reconciles may wait for one read of the broker, and need no memory for the writes yet.
        let result = match Box::pin(self.ensure_access(client, access)).await {
            Ok(action) => Ok(action),
            Err(stop) => stop.finish(self.ctx, client).await,
        };
        if result.as_ref().is_err_and(Error::is_not_found) {
            // A deletion that ran before the users were created did not find them.
            Box::pin(clean_up(self.ctx, client)).await;
        }
        result
    }

    /// Gives the Client its users, its Secret and its status.
    async fn ensure_access(&self, client: &Client, access: &[Access<'_>]) -> Result<Action, Stop> {
        self.ensure_virtual_host(client, access).await?;
        let mut summary = self.virtual_host.inspect(|observed| summarize(access, observed));
        self.add_topics(&mut summary).await;
        let stored = self.read_secrets(client, &summary).await?;
        let (record, kept) = self.ensure_credentials(client, &summary, &stored).await?;
        self.ensure_users(client, &self.desired_users_only(&summary, &record, &kept)).await?;
        self.ensure_front_exchanges(client, &summary).await?;
        self.report_access(client, &summary, &record, &kept).await?;
        Ok(Action::requeue(self.requeue_after(&summary, &kept)))
    }

    /// Adds the MQTT topics to what the Client may use.
    async fn add_topics(&self, summary: &mut Summary) {
        let topics = &self.settings.topics;
        let features = if topics.subscribe.is_empty() { None } else { self.connection.client_features().await };
        add_topics(summary, topics, &self.location.broker, features.as_ref());
    }

    /// Creates the virtual host if the Client can use anything there, or if the virtual host is that of the Client's namespace.
    async fn ensure_virtual_host(&self, client: &Client, access: &[Access<'_>]) -> Result<(), Stop> {
        if access.iter().all(|(_, result)| result.is_err()) && self.virtual_host.name != self.owner.namespace {
            return Ok(());
        }
        let desired = virtual_host(&self.virtual_host.name, &self.connection.uid);
        let limits = limits(&self.location.broker.spec.limits);
        let result = self.connection.ensure_virtual_host(self.virtual_host, &desired, &limits).await;
        self.check(client, result).await
    }

    /// Creates the exchanges in front of the queues that the Client sends to.
    async fn ensure_front_exchanges(&self, client: &Client, summary: &Summary) -> Result<(), Stop> {
        let nothing = ObservedVirtualHost::default();
        let plan = self.virtual_host.inspect(|observed| diff(&front_exchanges(&summary.fronts), observed.unwrap_or(&nothing)));
        let plan = plan.map_err(|found: Conflict| self.report(conflict(found.to_string()), self.ctx.resync))?;
        let result = self.connection.execute(self.virtual_host, &plan).await;
        self.check(client, result).await
    }

    async fn report_access(&self, client: &Client, summary: &Summary, record: &Record, kept: &ValidUsers) -> Result<(), Error> {
        let Location { broker, virtual_host } = self.location;
        let binding = Some((self.settings.secret.as_str(), record, kept));
        let present = Present { virtual_host, rights: &summary.rights };
        let refusals = self.connection.access_refusals.of_client(self.owner.namespace, self.owner.name, present);
        let refusals = Some((refusals.as_slice(), &summary.rights));
        let facts = Facts { broker, virtual_host, binding, contracts: Some(&summary.contracts), refusals };
        // A status may have been written since this reconcile began.
        let client = self.ctx.last_statuses.with_last_status(client);
        write_status(self.ctx, &client, &outcome(summary), Some(&facts)).await
    }

    /// Returns when the Client must be reconciled again: at the next change of its password, at the end of the next brownout, or
    /// soon if something is missing at the broker. The end of a brownout does not depend on a status that says so.
    fn requeue_after(&self, summary: &Summary, kept: &ValidUsers) -> Duration {
        let longest = if summary.missing.is_empty() { self.ctx.resync } else { WAIT };
        let next = [kept.requeue_at, summary.rights_return_at].into_iter().flatten().min();
        let until = next.map(|at| Duration::try_from(at.duration_since(Timestamp::now())).unwrap_or_default());
        until.map_or(longest, |until| longest.min(until.max(SHORTEST_WAIT)))
    }
}
