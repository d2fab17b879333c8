//! The queue that a command is about: the argument, and what the object's status says of the queue.

use anyhow::{Context, Result, bail};
use clap::Args;
use entente_amqp::address;
use entente_core::resource::TopologyResource;
use entente_core::topology::names::{exchange_address, front_exchange};
use entente_crds::{Queue, Subscription, Topic};
use k8s_openapi::api::core::v1::ObjectReference;
use kube::{Api, Resource};

use crate::cluster::Cluster;

/// Names a queue.
#[derive(Debug, Clone, Args)]
pub struct QueueArguments {
    /// A Queue, or `subscription/NAME`.
    #[arg(required_unless_present = "topic")]
    pub queue: Option<String>,
    /// A Topic, whose unrouted messages are meant.
    #[arg(long, conflicts_with = "queue")]
    pub topic: Option<String>,
    /// The messages of the Topic that no Subscription received. This is the default with --topic.
    #[arg(long, requires = "topic")]
    pub unrouted: bool,
}

/// The kinds of objects that have queues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Queue,
    Subscription,
    Topic,
}

/// Queues of the broker, and the object that they belong to.
#[derive(Debug, Clone)]
pub struct FoundQueue {
    pub kind: Kind,
    pub namespace: String,
    pub name: String,
    /// The Broker as `namespace/name`.
    pub broker: (String, String),
    pub virtual_host: String,
    /// Names of the broker's queues; a Queue with partitions has several.
    pub queues: Vec<String>,
    /// Name of the dead-letter queue, if the object has its own.
    pub dead_letter_queue: Option<String>,
    /// The address to send to.
    pub send_address: Option<String>,
    /// The address that tenants send to, if it is another one.
    pub tenant_address: Option<String>,
    pub reference: ObjectReference,
}

/// The part of a status that names queues.
struct Status {
    broker: Option<String>,
    virtual_host: Option<String>,
    addresses: Vec<String>,
    dead_letter_address: Option<String>,
    send_address: Option<String>,
}

impl QueueArguments {
    /// Reads the object that the arguments name.
    pub async fn find(&self, cluster: &Cluster) -> Result<FoundQueue> {
        let (kind, name) = self.parse()?;
        let (client, namespace) = (cluster.client.clone(), cluster.namespace.as_str());
        match kind {
            Kind::Queue => FoundQueue::of_queue(&get(&Api::namespaced(client, namespace), "Queue", name).await?),
            Kind::Subscription => {
                FoundQueue::of_subscription(&get(&Api::namespaced(client, namespace), "Subscription", name).await?)
            }
            Kind::Topic => {
                let topic = get::<Topic>(&Api::namespaced(client, namespace), "Topic", name).await?;
                let status = topic.status.clone().unwrap_or_default();
                let status = Status {
                    broker: status.broker,
                    virtual_host: status.virtual_host,
                    send_address: status.address,
                    addresses: status.dead_letter_address.into_iter().collect(),
                    dead_letter_address: None,
                };
                found(kind, status, topic.object_ref(&()))
            }
        }
    }

    /// Returns the kind and the name of the object.
    fn parse(&self) -> Result<(Kind, &str)> {
        if let Some(topic) = &self.topic {
            return Ok((Kind::Topic, topic));
        }
        let argument = self.queue.as_deref().unwrap_or_default();
        Ok(match argument.split_once('/') {
            None => (Kind::Queue, argument),
            Some(("queue" | "queues", name)) => (Kind::Queue, name),
            Some(("subscription" | "subscriptions", name)) => (Kind::Subscription, name),
            Some((kind, _)) => bail!("{kind} has no messages; name a Queue, or subscription/NAME, or --topic NAME"),
        })
    }
}

impl FoundQueue {
    pub fn of_queue(queue: &Queue) -> Result<Self> {
        let status = queue.status.clone().unwrap_or_default();
        let parts = status.partitions.into_iter().map(|part| part.address);
        let status = Status {
            broker: status.broker,
            virtual_host: status.virtual_host,
            send_address: status.send_address.or_else(|| status.address.clone()),
            addresses: status.address.into_iter().chain(parts).collect(),
            dead_letter_address: status.dead_letter_address,
        };
        let tenant_address = Some(exchange_address(&front_exchange(&queue.queue_name())));
        Ok(Self { tenant_address, ..found(Kind::Queue, status, queue.object_ref(&()))? })
    }

    pub fn of_subscription(subscription: &Subscription) -> Result<Self> {
        let status = subscription.status.clone().unwrap_or_default();
        let status = Status {
            broker: status.broker,
            virtual_host: status.virtual_host,
            send_address: status.address.clone(),
            addresses: status.address.into_iter().collect(),
            dead_letter_address: status.dead_letter_address,
        };
        found(Kind::Subscription, status, subscription.object_ref(&()))
    }

    /// Returns the names of the queues, or that of the dead-letter queue.
    pub fn select(&self, dead: bool) -> Result<Vec<String>> {
        if dead {
            return Ok(vec![self.dead_letters()?.to_owned()]);
        }
        if self.queues.is_empty() {
            bail!("the Topic {} keeps no unrouted messages; it would with spec.unrouted: DeadLetter", self.name);
        }
        Ok(self.queues.clone())
    }

    /// Returns the address to send to. Others than administrators may send through the exchange of a Queue alone, which also copies
    /// messages to its taps.
    pub fn address_to_send(&self, as_administrator: bool) -> Result<String> {
        let address = self.tenant_address.as_ref().filter(|_| !as_administrator).or(self.send_address.as_ref());
        address.cloned().with_context(|| format!("nobody can send to {} yet", self.name))
    }

    /// Returns the name of the dead-letter queue, or what to do if there is none.
    pub fn dead_letters(&self) -> Result<&str> {
        self.dead_letter_queue.as_deref().with_context(|| {
            format!("{} has no dead-letter queue of its own; see spec.deadLetter: its dead letters go to another Queue, or are discarded", self.name)
        })
    }
}

async fn get<K>(objects: &Api<K>, kind: &str, name: &str) -> Result<K>
where
    K: Clone + std::fmt::Debug + serde::de::DeserializeOwned,
{
    match objects.get_opt(name).await {
        Ok(Some(object)) => Ok(object),
        Ok(None) => bail!("there is no {kind} {name} in this namespace; choose another with -n"),
        Err(error) => Err(error).with_context(|| format!("the {kind} {name} cannot be read")),
    }
}

fn found(kind: Kind, status: Status, reference: ObjectReference) -> Result<FoundQueue> {
    let (namespace, name) = (reference.namespace.clone().unwrap_or_default(), reference.name.clone().unwrap_or_default());
    let Status { broker, virtual_host, addresses, dead_letter_address, send_address } = status;
    let queues: Vec<String> = addresses.iter().filter_map(|address| address::queue_name(address)).collect();
    let broker = broker.as_deref().and_then(|broker| broker.split_once('/'));
    let (Some((broker_namespace, broker)), Some(virtual_host)) = (broker, virtual_host) else {
        bail!("{name} is not in the broker yet; kubectl entente status -n {namespace} says why");
    };
    Ok(FoundQueue {
        kind,
        namespace,
        name,
        broker: (broker_namespace.to_owned(), broker.to_owned()),
        virtual_host,
        queues,
        dead_letter_queue: dead_letter_address.as_deref().and_then(address::queue_name),
        send_address,
        tenant_address: None,
        reference,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(queue: &str) -> Result<(Kind, String)> {
        let arguments = QueueArguments { queue: Some(queue.to_owned()), topic: None, unrouted: false };
        arguments.parse().map(|(kind, name)| (kind, name.to_owned()))
    }

    #[test]
    fn tenants_send_to_a_queue_by_its_name_at_the_broker() {
        let queue = serde_json::json!({"apiVersion": "entente.dev/v1alpha1", "kind": "Queue",
            "metadata": {"name": "mail", "namespace": "shop"}, "spec": {"queueName": "email_queue"},
            "status": {"broker": "m/main", "virtualHost": "shop", "address": "/queues/email_queue"}});
        let found = FoundQueue::of_queue(&serde_json::from_value(queue).unwrap()).unwrap();
        assert_eq!(found.address_to_send(false).unwrap(), "/exchanges/queue.email_queue");
        assert_eq!(found.address_to_send(true).unwrap(), "/queues/email_queue");
    }

    #[test]
    fn a_queue_is_named_as_in_kubectl() {
        assert_eq!(parse("orders").unwrap(), (Kind::Queue, "orders".to_owned()));
        assert_eq!(parse("subscription/invoices").unwrap(), (Kind::Subscription, "invoices".to_owned()));
        assert!(parse("client/web").unwrap_err().to_string().contains("--topic"));
    }
}
