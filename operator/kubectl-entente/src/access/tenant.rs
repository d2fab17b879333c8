//! The credentials of tenants: the Secret of a Client in their own namespace.

use anyhow::{Result, bail};
use entente_crds::Client;
use entente_crds::grant::Verb;
use k8s_openapi::api::core::v1::Secret;
use kube::api::ListParams;
use kube::{Api, ResourceExt};

use super::Credentials;
use super::administrator::value;
use crate::cluster::{Cluster, is_forbidden};
use crate::queue_name::{FoundQueue, Kind};

/// Returns the credentials of a Client that may do all of this with the queue. The Broker checks this again.
pub async fn find(cluster: &Cluster, queue: &FoundQueue, named: Option<&str>, verbs: &[Verb]) -> Result<Credentials> {
    let clients: Api<Client> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
    let client = if let Some(name) = named {
        clients.get(name).await?
    } else {
        let all = clients.list(&ListParams::default()).await?;
        match all.items.into_iter().find(|client| fits(client, queue, verbs)) {
            Some(client) => client,
            None => bail!("{}", nobody(queue, verbs)),
        }
    };
    credentials(cluster, &client).await
}

/// Reads the Secret of a Client.
pub async fn credentials(cluster: &Cluster, client: &Client) -> Result<Credentials> {
    let name = client.name_any();
    let Some(binding) = client.status.as_ref().and_then(|status| status.binding.as_ref()) else {
        bail!("the Client {name} has no Secret yet; see kubectl entente status");
    };
    let secrets: Api<Secret> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
    let secret = match secrets.get(&binding.name).await {
        Ok(secret) => secret,
        Err(error) if is_forbidden(&error) => {
            bail!("you may not read the Secret {} of the Client {name}, and so not its messages", binding.name)
        }
        Err(error) => return Err(error.into()),
    };
    let text = |key| Ok::<_, anyhow::Error>(String::from_utf8(value(&secret, key)?)?);
    Ok(Credentials {
        host: text("host")?,
        amqp_port: text("port")?.parse()?,
        username: text("username")?,
        password: text("password")?,
        ca: value(&secret, "ca.crt").ok(),
    })
}

/// Returns whether a Client declares all of this on the queue.
pub fn fits(client: &Client, queue: &FoundQueue, verbs: &[Verb]) -> bool {
    let has_secret = client.status.as_ref().is_some_and(|status| status.binding.is_some());
    let may = |verb: Verb| {
        client.spec.access.iter().filter(|access| access.verbs.contains(&verb)).any(|access| match queue.kind {
            Kind::Queue => access.queue_ref.as_ref().is_some_and(|queue_ref| {
                let namespace = queue_ref.namespace.as_ref().unwrap_or(&queue.namespace);
                queue_ref.name == queue.name && *namespace == queue.namespace
            }),
            Kind::Subscription => access.subscription_ref.as_ref().is_some_and(|subscription| subscription.name == queue.name),
            Kind::Topic => access.topic_ref.as_ref().is_some_and(|topic_ref| {
                let namespace = topic_ref.namespace.as_ref().unwrap_or(&queue.namespace);
                topic_ref.name == queue.name && *namespace == queue.namespace
            }),
        })
    };
    has_secret && verbs.iter().all(|verb| may(*verb))
}

fn nobody(queue: &FoundQueue, verbs: &[Verb]) -> String {
    let FoundQueue { kind, name, .. } = queue;
    let wanted = verbs.iter().map(|verb| format!("{verb:?}")).collect::<Vec<_>>().join(" and ");
    match kind {
        Kind::Subscription if verbs.contains(&Verb::Send) => {
            "nobody but an administrator of the Broker may send to the queue of a Subscription".to_owned()
        }
        Kind::Topic if verbs.contains(&Verb::Receive) => {
            "nobody but an administrator of the Broker may read the unrouted messages of a Topic".to_owned()
        }
        _ => format!(
            "no Client of this namespace may {wanted} on the {kind:?} {name}; create one, or ask an administrator of the Broker"
        ),
    }
}
