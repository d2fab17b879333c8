//! Writes the orphans of a Broker, and what its namespaces use, to the Broker's status.

use std::collections::BTreeMap;

use entente_broker::admin::QueueStates;
use entente_core::conditions::whole_second;
use entente_core::orphans::{TaggedVirtualHost, shorten_namespaces, shorten_orphans};
use entente_core::quota::{Used, used};
use entente_core::topology::observed::Counts;
use entente_core::topology::virtual_host::owner_tag;
use entente_crds::Broker;
use entente_crds::broker::{NamespaceUse, Orphan};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::api::{Api, Patch};
use kube::{Client, ResourceExt};
use serde_json::json;

use crate::k8s::client;
use crate::rabbitmq::BrokerConnection;

/// Writes the status if it changed.
pub async fn write(
    client: &Client,
    broker: &Broker,
    mut orphans: Vec<Orphan>,
    namespaces: Vec<NamespaceUse>,
) -> anyhow::Result<()> {
    let count = shorten_orphans(&mut orphans);
    let last = broker.status.as_ref().map(|status| (&status.orphans, status.orphan_count, &status.namespaces));
    if last.map_or(orphans.is_empty() && namespaces.is_empty(), |last| last == (&orphans, count, &namespaces)) {
        return Ok(());
    }
    let api: Api<Broker> = Api::namespaced(client.clone(), &broker.namespace().unwrap_or_default());
    let status = json!({"orphans": orphans, "orphanCount": count, "namespaces": namespaces});
    let patch = json!({"metadata": {"uid": broker.uid()}, "status": status});
    api.patch_status(&broker.name_any(), &client::patch(), &Patch::Merge(patch)).await?;
    Ok(())
}

/// Returns what each namespace uses. For a virtual host that this process has not read yet, the last status is returned: an unread virtual host
/// is not an empty one (invariant I5).
pub fn namespace_uses(connection: &BrokerConnection, broker: &Broker, virtual_hosts: &[TaggedVirtualHost]) -> Vec<NamespaceUse> {
    let last = broker.status.iter().flat_map(|status| &status.namespaces);
    let last: BTreeMap<&str, &NamespaceUse> = last.map(|last| (last.name.as_str(), last)).collect();
    let owner = owner_tag(&connection.uid);
    let observed: BTreeMap<String, Used> = connection
        .virtual_hosts()
        .iter()
        .filter_map(|host| Some((host.name.clone(), host.inspect(|observed| observed.map(used))?)))
        .collect();
    let number = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
    let mut all: Vec<NamespaceUse> = virtual_hosts
        .iter()
        .filter(|host| host.tags.contains(&owner))
        .filter_map(|TaggedVirtualHost { name, tags: _ }| match observed.get(name) {
            Some(Used { queues, bytes, without_limit: unbounded }) => Some(NamespaceUse {
                name: name.clone(),
                queues: number(*queues),
                bytes: number(*bytes),
                unbounded_queues: number(*unbounded),
            }),
            None => last.get(name.as_str()).map(|last| (*last).clone()),
        })
        .collect();
    shorten_namespaces(&mut all);
    all
}

/// Returns the status of an orphan, with its message counts. They are read here, since nothing else reads an orphan any more.
pub async fn orphan(
    connection: &BrokerConnection,
    broker: &Broker,
    name: &str,
    since: Timestamp,
    counts: Option<&QueueStates>,
) -> anyhow::Result<Orphan> {
    // No object uses this virtual host: the observer does not have to read it again and again.
    connection.forget_virtual_host(name);
    let counts: Vec<Option<Counts>> = match counts {
        Some(all) => all.get(name).into_iter().flatten().map(|(_, queue)| queue.counts).collect(),
        None => connection.read(|admin| admin.read_queues(name)).await?.values().map(|queue| queue.counts).collect(),
    };
    let last = broker.status.iter().flat_map(|status| &status.orphans).find(|orphan| orphan.virtual_host == name);
    let counted: Vec<i64> = counts.iter().flatten().copied().map(Counts::messages).collect();
    let uncounted = counts.len() - counted.len();
    // Unknown if the broker reported counts of none of the queues.
    let messages = (counts.is_empty() || !counted.is_empty()).then(|| counted.iter().sum());
    Ok(Orphan {
        virtual_host: name.to_owned(),
        queues: i64::try_from(counts.len())?,
        // An unknown count is not zero (invariant I5): the last known count stays.
        messages: Option::or(messages, last.and_then(|orphan| orphan.messages)),
        uncounted: (uncounted > 0).then(|| i64::try_from(uncounted)).transpose()?,
        since: Time(whole_second(since)),
    })
}
