//! The command `retry-now`: delivers messages now that wait for their retry.

use anyhow::Result;
use clap::Args;
use entente_crds::grant::Verb;
use serde_json::json;

use crate::Outcome;
use crate::access::{Access, AccessArguments};
use crate::audit_event::Author;
use crate::cluster::ClusterArguments;
use crate::messages::look::Look;
use crate::output::print;
use crate::output_format::Output;
use crate::queue_name::QueueArguments;
use crate::text::counted;

const HELP: &str = "\
After a consumer failed to process a message, the queue delivers it again after the delay in spec.retryDelay. This command ends that delay.

Examples:
  kubectl entente retry-now orders
  kubectl entente retry-now subscription/invoices";

#[derive(Debug, Args)]
#[command(after_help = HELP)]
pub struct RetryNow {
    #[command(flatten)]
    pub queue: QueueArguments,
    /// The output format.
    #[arg(short, long, value_enum, default_value = "human")]
    pub output: Output,
    #[command(flatten)]
    pub access: AccessArguments,
    #[command(flatten)]
    pub cluster: ClusterArguments,
}

pub async fn retry_now(arguments: &RetryNow) -> Result<Outcome> {
    let cluster = arguments.cluster.connect().await?;
    let found = arguments.queue.find(&cluster).await?;
    let queues = found.select(false)?;
    let author = Author::identify(&cluster, &found.reference).await?;
    let access = Access::open(&cluster, &found, &arguments.access, &[Verb::Receive]).await?;
    let retried = async {
        author.record("RetryNow", "delivers the messages now that wait for their retry").await?;
        let port = access.look().await?;
        let look = Look::new(&access, port.address)?;
        let mut count = 0;
        for queue in &queues {
            count += look.retry(queue).await?;
        }
        Ok::<_, anyhow::Error>(count)
    };
    let retried = retried.await;
    access.close().await;
    let retried = retried?;
    Ok(print(
        &arguments
            .output
            .choose(format!("{} delivered now", counted(retried, "message is", "messages are")), &json!({"retried": retried})),
        Outcome::Yes,
    ))
}
