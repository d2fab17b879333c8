//! Reads messages from the port on which the broker lets people look into queues.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use entente_amqp::tls::client_config;
use entente_broker::queue_metrics::{DepthRow, QueueMetrics, QueueName};
use futures::StreamExt;
use futures::stream::BoxStream;
use reqwest::{Client, Method, RequestBuilder, Response, Url};
use serde::Deserialize;

use crate::access::{Access, Credentials};

/// Maximum number of messages that the broker lists at once.
pub const MAX_MESSAGES: u32 = 10_000;
/// Maximum length of a line: a message of 1 MiB in Base64, and what is said of it.
const MAX_LINE: usize = 4 << 20;
/// So many names fit into the megabyte that the broker reads.
const QUEUES_AT_ONCE: usize = 2_000;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Time within which the next part of an answer must arrive.
const READ_TIMEOUT: Duration = Duration::from_secs(15);

/// A message as the broker's plugin sends it.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Looked {
    /// The position in the queue's log: unique, and the same at each look.
    pub index: u64,
    /// When the broker received the message, in milliseconds since 1970.
    pub received: Option<i64>,
    /// How often a receiver got the message and did not settle it.
    pub acquired: u64,
    /// When the message is delivered again, if it waits for a retry.
    pub due: Option<i64>,
    /// Why and where the message was dead-lettered, the latest time first.
    pub deaths: Vec<Death>,
    /// The size of the whole message in bytes.
    pub size: usize,
    /// The message in AMQP's encoding, in Base64. Its body may be cut.
    pub message: String,
}

/// The times that a message was dead-lettered from one queue for one reason.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, serde::Serialize)]
pub struct Death {
    pub queue: String,
    pub reason: String,
    pub count: u64,
    /// In milliseconds since 1970.
    pub first: i64,
    pub last: i64,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Line {
    Message(Box<Looked>),
    End { end: bool },
}

#[derive(Deserialize)]
struct ErrorBody {
    error: String,
}

/// A client of the port.
pub struct Look<'a> {
    access: &'a Access,
    client: Client,
    base: Url,
}

impl<'a> Look<'a> {
    /// Creates a client that connects to the forwarded port.
    pub fn new(access: &'a Access, port: SocketAddr) -> Result<Self> {
        let credentials = &access.credentials;
        let scheme = if credentials.ca.is_some() { "https" } else { "http" };
        let base = Url::parse(&format!("{scheme}://{}:{}/queues/", credentials.host, port.port()))?;
        let client = Client::builder()
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .tls_backend_preconfigured(client_config(credentials.ca.as_deref())?)
            .connect_timeout(CONNECT_TIMEOUT)
            .read_timeout(READ_TIMEOUT)
            // The certificate names the Broker, and the connection goes through the forwarded port.
            .resolve(&credentials.host, port)
            .build()?;
        Ok(Self { access, client, base })
    }

    /// Streams the first messages of a queue in the order of their delivery, then those that wait for a retry. Bodies are cut after
    /// `bytes`.
    pub async fn messages(&self, queue: &str, most: u32, bytes: u32) -> Result<BoxStream<'static, Result<Looked>>> {
        let mut url = self.url(queue, "messages")?;
        url.query_pairs_mut().append_pair("most", &most.to_string()).append_pair("bytes", &bytes.to_string());
        Ok(lines(self.send(Method::GET, url).await?).boxed())
    }

    /// Deletes all messages of a queue. Returns their number.
    pub async fn purge(&self, queue: &str) -> Result<u64> {
        #[derive(Deserialize)]
        struct Purged {
            purged: u64,
        }
        let answer = self.send(Method::DELETE, self.url(queue, "messages")?).await?.bytes().await?;
        Ok(serde_json::from_slice::<Purged>(&answer)?.purged)
    }

    /// Has messages that wait for their retry delivered now. Returns their number.
    pub async fn retry(&self, queue: &str) -> Result<u64> {
        #[derive(Deserialize)]
        struct Retried {
            retried: u64,
        }
        let answer = self.send(Method::POST, self.url(queue, "retry")?).await?.bytes().await?;
        Ok(serde_json::from_slice::<Retried>(&answer)?.retried)
    }

    /// Returns depth and traffic of those of the queues that this user may receive from.
    pub async fn depths(
        &self,
        user: &Credentials,
        virtual_host: &str,
        queues: &[String],
    ) -> Result<Vec<(QueueName, QueueMetrics)>> {
        let mut all = Vec::new();
        for queues in queues.chunks(QUEUES_AT_ONCE) {
            let request = self.client.post(self.url_of(&[virtual_host])?).json(queues);
            let rows: Vec<DepthRow> = serde_json::from_slice(&Self::send_as(user, request).await?.bytes().await?)?;
            all.extend(rows.into_iter().map(DepthRow::into_entry));
        }
        Ok(all)
    }

    fn url(&self, queue: &str, what: &str) -> Result<Url> {
        self.url_of(&[&self.access.virtual_host, queue, what])
    }

    fn url_of(&self, segments: &[&str]) -> Result<Url> {
        let mut url = self.base.clone();
        url.path_segments_mut().ok().context("invalid address")?.pop_if_empty().extend(segments);
        Ok(url)
    }

    async fn send(&self, method: Method, url: Url) -> Result<Response> {
        Self::send_as(&self.access.credentials, self.client.request(method, url)).await
    }

    async fn send_as(user: &Credentials, request: RequestBuilder) -> Result<Response> {
        let request = request.basic_auth(&user.username, Some(&user.password));
        let response = request.send().await.context(
            "the broker does not answer on the port for looking into queues; its image may be older than this program",
        )?;
        if response.status().is_success() {
            return Ok(response);
        }
        let status = response.status();
        match serde_json::from_slice::<ErrorBody>(&response.bytes().await?) {
            Ok(refusal) => bail!("the broker refuses: {}", refusal.error),
            Err(_) => bail!("the broker answers with status {status}"),
        }
    }
}

/// Splits an answer into messages. An answer without its last line is an error: a node may have stopped meanwhile.
fn lines(response: Response) -> impl futures::Stream<Item = Result<Looked>> {
    let state = (response, Vec::new(), false);
    futures::stream::try_unfold(state, |(mut response, mut buffer, _)| async move {
        loop {
            if let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = buffer.drain(..=end).collect();
                return match serde_json::from_slice(&line).context("the broker's answer cannot be read")? {
                    Line::Message(message) => Ok(Some((*message, (response, buffer, false)))),
                    Line::End { end } if end => Ok(None),
                    Line::End { .. } => bail!("the broker's answer cannot be read"),
                };
            }
            if buffer.len() > MAX_LINE {
                bail!("the broker's answer is too long");
            }
            match response.chunk().await.context("the broker stopped answering")? {
                Some(chunk) => buffer.extend_from_slice(&chunk),
                None => bail!("the broker's answer ended early; try again"),
            }
        }
    })
}
