//! The way from this machine to a Broker, with credentials that the person may read.
//!
//! An administrator forwards a port to a node of the Broker, and uses the Broker's own user. Everybody else uses the Secret of a
//! Client in their own namespace, through a pod there that relays to the Broker. Nobody needs a permission in another namespace.

mod administrator;
mod port_forward;
mod relay;
pub mod tenant;

use anyhow::{Context, Result, bail};
use clap::Args;
use entente_amqp::{ConnectOptions, Tls};
use entente_broker::rabbitmq::{Endpoint, RabbitMq};
use entente_core::broker::names::ports;
use entente_crds::grant::Verb;
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::queue_name::FoundQueue;
use port_forward::PortForward;
use relay::Relay;

/// Options that choose the way to a Broker.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Way to the broker")]
pub struct AccessArguments {
    /// Use the Secret of this Client. By default that of the Broker, if you may read it, else of any Client that fits.
    #[arg(long, value_name = "CLIENT")]
    pub as_client: Option<String>,
    /// The image of the pod that relays to the Broker, instead of the operator's.
    #[arg(long, value_name = "IMAGE", env = "ENTENTE_RELAY_IMAGE")]
    pub relay_image: Option<String>,
    /// The namespace of the operator.
    #[arg(long, value_name = "NAMESPACE", default_value = "entente-system", env = "ENTENTE_OPERATOR_NAMESPACE")]
    pub operator_namespace: String,
}

/// Credentials of a user of the Broker, and how to reach it.
pub struct Credentials {
    /// The name in the Broker's certificate.
    pub host: String,
    /// The port for AMQP, at the pod that connections are forwarded to.
    pub amqp_port: u16,
    pub username: String,
    pub password: String,
    /// The CA in PEM. Without it, the Broker has no TLS.
    pub ca: Option<Vec<u8>>,
}

/// An open way to a Broker.
pub struct Access {
    pub credentials: Credentials,
    pub virtual_host: String,
    pods: Api<Pod>,
    pod: String,
    relay: Option<Relay>,
}

impl Access {
    /// Opens the way to the Broker of a queue, for a user that may do all of this with the queue.
    pub async fn open(cluster: &Cluster, queue: &FoundQueue, arguments: &AccessArguments, verbs: &[Verb]) -> Result<Self> {
        let virtual_host = queue.virtual_host.clone();
        if arguments.as_client.is_none()
            && let Some((credentials, pods, pod)) = administrator::find(cluster, &queue.broker).await?
        {
            return Ok(Self { credentials, virtual_host, pods, pod, relay: None });
        }
        let credentials = tenant::find(cluster, queue, arguments.as_client.as_deref(), verbs).await?;
        let relay = Relay::start(cluster, &credentials, arguments).await?;
        let pods = Api::namespaced(cluster.client.clone(), &cluster.namespace);
        Ok(Self { credentials, virtual_host, pods, pod: relay.pod.clone(), relay: Some(relay) })
    }

    /// Returns whether the user may do everything at the Broker.
    pub fn is_administrator(&self) -> bool {
        self.relay.is_none()
    }

    /// Opens the way to a Broker for an administrator.
    pub async fn administrator(cluster: &Cluster, broker: &(String, String), virtual_host: &str) -> Result<Self> {
        let found = administrator::find(cluster, broker).await?;
        let (credentials, pods, pod) = found.with_context(|| {
            format!("you are no administrator of the Broker {}: you may not read its Secret or forward ports", broker.1)
        })?;
        Ok(Self { credentials, virtual_host: virtual_host.to_owned(), pods, pod, relay: None })
    }

    /// Returns a client of the HTTP API, and the port that must stay open for it.
    pub async fn management(&self) -> Result<(RabbitMq, PortForward)> {
        let Credentials { host, amqp_port: _, username, password, ca } = &self.credentials;
        let (scheme, port) = if ca.is_some() { ("https", ports::MANAGEMENT_TLS) } else { ("http", ports::MANAGEMENT) };
        let port = self.forward(u16::try_from(port).context("invalid port")?).await?;
        let endpoint = Endpoint {
            uri: format!("{scheme}://{host}:{}", port.address.port()),
            username: username.clone(),
            password: password.clone(),
            ca_pem: ca.clone(),
            address: Some(port.address),
        };
        Ok((RabbitMq::new(endpoint)?, port))
    }

    /// Returns the options of AMQP connections, and the port that must stay open for them.
    pub async fn amqp(&self) -> Result<(ConnectOptions, PortForward)> {
        let Credentials { host, amqp_port, username, password, ca } = &self.credentials;
        let port = self.forward(*amqp_port).await?;
        let options = ConnectOptions {
            tls: ca.as_ref().map(|ca| Tls::from_ca_pem(ca, host)).transpose()?,
            virtual_host: self.virtual_host.clone(),
            ..ConnectOptions::new(port.address.ip().to_string(), port.address.port(), username, password)
        };
        Ok((options, port))
    }

    /// Opens the port on which the Broker lets people look into queues.
    pub async fn look(&self) -> Result<PortForward> {
        self.forward(u16::try_from(ports::LOOK).context("invalid port")?).await
    }

    async fn forward(&self, port: u16) -> Result<PortForward> {
        let retry_until = self.relay.as_ref().map_or_else(Instant::now, |relay| relay.starting_until);
        PortForward::open(self.pods.clone(), &self.pod, port, retry_until).await
    }

    /// Removes what was created for this way.
    pub async fn close(self) {
        if let Some(relay) = self.relay {
            relay.stop().await;
        }
    }
}

/// Splits an address such as `amqps://main.entente-system.svc:5671` into host and port.
fn host_and_port(uri: &str) -> Result<(String, u16)> {
    let rest = uri.split_once("://").map_or(uri, |(_, rest)| rest);
    match rest.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?))) {
        Some((host, port)) => Ok((host.to_owned(), port)),
        None => bail!("{uri:?} is no address of a Broker"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_has_host_and_port() {
        assert_eq!(host_and_port("amqps://main.m.svc:5671").unwrap(), ("main.m.svc".to_owned(), 5671));
        assert!(host_and_port("main").is_err());
    }
}
