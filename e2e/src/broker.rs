//! Access to a Broker as its administrator, without the operator, at the address of the Broker's Service.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use entente_amqp::tls::client_config;
use entente_amqp::{ConnectOptions, Connection, Tls};
use entente_broker::admin::BrokerAdmin;
use entente_broker::rabbitmq::{Endpoint, RabbitMq};
use entente_core::topology::observed::Counts;
use k8s_openapi::api::core::v1::Secret;
use reqwest::{Client, ClientBuilder, Method, StatusCode};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::typed_sender::{Peer, TypedSender};
use crate::wait::{seconds, wait_for};

pub struct BrokerAccess {
    /// The client that the operator uses for administration.
    pub admin: RabbitMq,
    /// User name of the administrator.
    pub username: String,
    /// Password of the administrator.
    pub password: String,
    http: Client,
    host: String,
    address: String,
    base: String,
    amqp_port: u16,
    ca: Option<Vec<u8>>,
}

/// Time limit of an HTTP request. RabbitMQ creates a virtual host on every node before it responds.
const TIME_LIMIT: Duration = Duration::from_mins(1);
/// RabbitMQ closes an idle connection after 5 s, and a request that is sent at that moment fails.
const POOL_IDLE: Duration = Duration::from_secs(2);
/// How often a PUT or POST is repeated if what it refers to is not found.
const CATCH_UP_TRIES: u32 = 20;

fn http_client(ca: Option<&[u8]>) -> Result<ClientBuilder> {
    Ok(Client::builder()
        .timeout(TIME_LIMIT)
        .pool_idle_timeout(POOL_IDLE)
        .no_proxy()
        .tls_backend_preconfigured(client_config(ca)?))
}

impl BrokerAccess {
    /// Returns access to the Broker of this name.
    pub async fn of(cluster: &Cluster, namespace: &str, name: &str) -> Result<Self> {
        let secrets = cluster.secrets(namespace);
        let admin = secrets.get(&format!("{name}-admin")).await?;
        let (username, password) = (text(&admin, "username")?, text(&admin, "password")?);
        let ca = text(&secrets.get(&format!("{name}-tls")).await?, "ca.crt")?.into_bytes();
        let service = cluster.services(namespace).get(name).await?;
        let address = service.spec.and_then(|spec| spec.cluster_ip).context("the Broker's Service has no address")?;
        let host = format!("{name}.{namespace}.svc");
        let management = SocketAddr::new(address.parse()?, 15671);
        let http = http_client(Some(&ca))?.resolve(&host, management).build()?;
        let admin = RabbitMq::new(Endpoint {
            uri: format!("https://{host}:15671"),
            username: username.clone(),
            password: password.clone(),
            ca_pem: Some(ca.clone()),
            address: Some(management),
        })?;
        let base = format!("https://{host}:15671");
        Ok(Self { admin, username, password, http, host, address, base, amqp_port: 5671, ca: Some(ca) })
    }

    /// Returns access to a RabbitMQ without TLS that Entente does not manage.
    pub fn plain(address: &str, username: &str, password: &str) -> Result<Self> {
        let base = format!("http://{address}:15672");
        let (username, password) = (username.to_owned(), password.to_owned());
        let http = http_client(None)?.build()?;
        let admin = RabbitMq::new(Endpoint {
            uri: base.clone(),
            username: username.clone(),
            password: password.clone(),
            ca_pem: None,
            address: None,
        })?;
        let address = address.to_owned();
        Ok(Self { admin, username, password, http, host: address.clone(), address, base, amqp_port: 5672, ca: None })
    }

    /// Opens an AMQP 1.0 connection to a virtual host.
    pub async fn connect(&self, virtual_host: &str) -> Result<Connection> {
        Ok(Connection::connect(&self.options(virtual_host)?).await?)
    }

    /// Returns the options for a connection to a virtual host.
    pub fn options(&self, virtual_host: &str) -> Result<ConnectOptions> {
        let mut options = ConnectOptions::new(&self.address, self.amqp_port, &self.username, &self.password);
        virtual_host.clone_into(&mut options.virtual_host);
        options.tls = self.ca.as_ref().map(|ca| Tls::from_ca_pem(ca, &self.host)).transpose()?;
        Ok(options)
    }

    /// Sends a GET request to a path below `/api/`. Returns `None` if there is no such resource.
    pub async fn get(&self, path: &str) -> Result<Option<Value>> {
        let (status, body) = self.call(Method::GET, path, None).await?;
        match status {
            StatusCode::NOT_FOUND => Ok(None),
            _ if status.is_success() => Ok(Some(serde_json::from_str(&body)?)),
            _ => bail!("GET {path}: {status} {body}"),
        }
    }

    /// Sends a PUT request to a path below `/api/`.
    pub async fn put(&self, path: &str, body: Value) -> Result<()> {
        let (status, body) = self.call(Method::PUT, path, Some(body)).await?;
        if !status.is_success() {
            bail!("PUT {path}: {status} {body}");
        }
        Ok(())
    }

    /// Sends a POST request to a path below `/api/`. Returns the response also if RabbitMQ rejects the request.
    pub async fn post(&self, path: &str, body: Value) -> Result<(StatusCode, String)> {
        self.call(Method::POST, path, Some(body)).await
    }

    /// Connects as another user, to send messages whose properties have any type.
    pub async fn typed_sender(&self, virtual_host: &str, user: (&str, &str), address: &str) -> Result<TypedSender> {
        let connect = async || {
            let peer = Peer { address: self.address.clone(), host: self.host.clone(), tls: client_config(self.ca.as_deref())? };
            TypedSender::connect(peer, virtual_host, user, address).await.map(Some)
        };
        Ok(wait_for("the node knows the user", seconds(5), connect).await?.0)
    }

    /// Deletes a resource below `/api/`. Succeeds also if there is no such resource.
    pub async fn delete(&self, path: &str) -> Result<()> {
        let (status, body) = self.call(Method::DELETE, path, None).await?;
        // A node that does not know yet that a virtual host is deleted responds with an error instead of 404.
        if !status.is_success() && status != StatusCode::NOT_FOUND && !body.contains("no_such_vhost") {
            bail!("DELETE {path}: {status} {body}");
        }
        Ok(())
    }

    /// Returns a queue as it is declared now. Leaves out the statistics: with them, the response is up to 5 s old.
    pub async fn queue(&self, virtual_host: &str, name: &str) -> Result<Option<Value>> {
        self.get(&format!("queues/{virtual_host}/{name}?disable_stats=true")).await
    }

    /// Returns the number of messages in a queue. Reads the current number, which needs Entente's plugins, and falls back to the
    /// broker's statistics.
    pub async fn messages(&self, virtual_host: &str, queue: &str) -> Result<Option<i64>> {
        let now = self.admin.read_message_counts(virtual_host, &[queue.to_owned()]).await?;
        if let Some(messages) = now.and_then(|now| now.get(queue).copied().flatten()) {
            return Ok(Some(messages));
        }
        let queues = self.admin.read_queues(virtual_host).await?;
        Ok(queues.get(queue).and_then(|queue| queue.counts).map(Counts::messages))
    }

    pub async fn queue_names(&self, virtual_host: &str) -> Result<Vec<String>> {
        let all = self.get(&format!("queues/{virtual_host}?disable_stats=true")).await?.unwrap_or(json!([]));
        let all = all.as_array().cloned().unwrap_or_default();
        let mut names: Vec<String> = all.iter().filter_map(|queue| Some(queue["name"].as_str()?.to_owned())).collect();
        names.sort();
        Ok(names)
    }

    pub async fn definitions(&self, virtual_host: &str) -> Result<Value> {
        self.get(&format!("definitions/{virtual_host}")).await?.context("there is no such virtual host")
    }

    /// Returns a setting that a queue gets from a policy.
    pub async fn policy_setting(&self, virtual_host: &str, name: &str, key: &str) -> Result<Option<Value>> {
        let queue = self.queue(virtual_host, name).await?;
        Ok(queue.and_then(|queue| queue.get("effective_policy_definition")?.get(key).cloned()))
    }

    async fn call(&self, method: Method, path: &str, body: Option<Value>) -> Result<(StatusCode, String)> {
        // Each request may reach another node, which may not know yet what the request before has created.
        for _ in 0..CATCH_UP_TRIES {
            let answer = self.call_once(method.clone(), path, body.as_ref()).await?;
            let is_unknown = answer.0 == StatusCode::NOT_FOUND || answer.1.contains("vhost_or_user_not_found");
            if !is_unknown || body.is_none() {
                return Ok(answer);
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        self.call_once(method, path, body.as_ref()).await
    }

    async fn call_once(&self, method: Method, path: &str, body: Option<&Value>) -> Result<(StatusCode, String)> {
        let url = format!("{}/api/{path}", self.base);
        let mut request = self.http.request(method, url).basic_auth(&self.username, Some(&self.password));
        if let Some(body) = body {
            request = request.json(body);
        }
        let answer = request.send().await?;
        Ok((answer.status(), answer.text().await?))
    }
}

fn text(secret: &Secret, key: &str) -> Result<String> {
    let data = secret.data.as_ref().and_then(|data| data.get(key)).with_context(|| format!("the Secret has no {key}"))?;
    Ok(String::from_utf8(data.0.clone())?)
}
