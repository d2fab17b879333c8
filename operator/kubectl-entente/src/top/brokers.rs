//! Asks the Brokers of a namespace for depth and traffic, with the credentials that the person may read.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use anyhow::{Context, Result};
use entente_broker::queue_metrics::{QueueMetrics, QueueName};
use entente_crds::Client;
use entente_crds::grant::Verb;
use jiff::Timestamp;
use kube::api::ListParams;
use kube::{Api, ResourceExt};

use crate::access::{Access, AccessArguments, Credentials, tenant};
use crate::cluster::Cluster;
use crate::messages::look::Look;
use crate::queue_name::FoundQueue;

/// Namespace and name of a Broker.
type BrokerName = (String, String);

/// What the Brokers answered at one moment.
pub struct Reading {
    pub at: Timestamp,
    pub queues: BTreeMap<BrokerName, BTreeMap<QueueName, QueueMetrics>>,
}

impl Reading {
    /// Returns the sum over some of an object's queues, or `None` if one of them was not read.
    pub fn of(&self, found: &FoundQueue, names: &[String]) -> Option<QueueMetrics> {
        let queues = self.queues.get(&found.broker)?;
        QueueMetrics::sum(names.iter().map(|name| queues.get(&(found.virtual_host.clone(), name.clone())).copied()))
    }
}

pub struct Brokers<'a> {
    cluster: &'a Cluster,
    arguments: &'a AccessArguments,
    /// The Clients of the namespace whose Secrets the person may read.
    clients: Vec<(Client, Credentials)>,
    /// The way to each Broker, or why there is none. A relay that does not start is not tried again.
    ways: BTreeMap<BrokerName, Result<Access, String>>,
}

impl<'a> Brokers<'a> {
    pub async fn new(cluster: &'a Cluster, arguments: &'a AccessArguments) -> Self {
        // Whoever needs a Client and may not read it is told so when the way is opened.
        let listed = Api::<Client>::namespaced(cluster.client.clone(), &cluster.namespace).list(&ListParams::default()).await;
        let is_chosen = |client: &Client| arguments.as_client.as_ref().is_none_or(|name| *name == client.name_any());
        let mut clients = Vec::new();
        for client in listed.into_iter().flatten().filter(is_chosen) {
            if let Ok(credentials) = tenant::credentials(cluster, &client).await {
                clients.push((client, credentials));
            }
        }
        Self { cluster, arguments, clients, ways: BTreeMap::new() }
    }

    /// Returns what could be read, and why the rest could not.
    pub async fn read(&mut self, queues: &[&FoundQueue]) -> (Reading, Vec<String>) {
        let mut by_broker: BTreeMap<&BrokerName, Vec<&FoundQueue>> = BTreeMap::new();
        for queue in queues {
            by_broker.entry(&queue.broker).or_default().push(queue);
        }
        let (mut read, mut problems) = (BTreeMap::new(), Vec::new());
        for (broker, queues) in by_broker {
            match self.read_broker(broker, &queues).await {
                Ok(queues) => drop(read.insert(broker.clone(), queues)),
                Err(error) => problems.push(format!("no rates and ages from the Broker {}: {error:#}", broker.1)),
            }
        }
        (Reading { at: Timestamp::now(), queues: read }, problems)
    }

    async fn read_broker(&mut self, broker: &BrokerName, queues: &[&FoundQueue]) -> Result<BTreeMap<QueueName, QueueMetrics>> {
        let receiver = |queue: &FoundQueue| {
            self.clients.iter().find(|(client, _)| tenant::fits(client, queue, &[Verb::Receive])).map(|(_, user)| user)
        };
        let way = match self.ways.entry(broker.clone()) {
            Entry::Occupied(way) => way.into_mut(),
            Entry::Vacant(way) => {
                let queue = queues.iter().max_by_key(|queue| receiver(queue).is_some()).context("it has no queue")?;
                let opened = Access::open(self.cluster, queue, self.arguments, &[Verb::Receive]).await;
                way.insert(opened.map_err(|error| format!("{error:#}")))
            }
        };
        let access = way.as_ref().map_err(|why| anyhow::anyhow!("{why}"))?;
        // One request for each user and virtual host.
        let mut requests = BTreeMap::new();
        for queue in queues {
            let Some(user) = access.is_administrator().then_some(&access.credentials).or_else(|| receiver(queue)) else {
                continue;
            };
            let (_, names) = requests.entry((&user.username, &queue.virtual_host)).or_insert((user, Vec::new()));
            names.extend(queue.queues.iter().chain(&queue.dead_letter_queue).cloned());
        }
        let port = access.look().await?;
        let look = Look::new(access, port.address)?;
        let mut read = BTreeMap::new();
        for ((_, virtual_host), (user, names)) in requests {
            read.extend(look.depths(user, virtual_host, &names).await?);
        }
        Ok(read)
    }

    /// Removes the pods that relay.
    pub async fn close(self) {
        for access in self.ways.into_values().flatten() {
            access.close().await;
        }
    }
}
