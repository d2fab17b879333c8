//! The command `purge`: deletes all messages of a queue.

use std::io::{IsTerminal, Write as _, stderr, stdin};

use anyhow::{Result, bail};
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

const HELP: &str = "\
The messages are gone for good. Messages that a consumer holds at the moment stay.

Examples:
  kubectl entente purge orders --dead
  kubectl entente purge orders --dead --yes";

#[derive(Debug, Args)]
#[command(after_help = HELP)]
pub struct Purge {
    #[command(flatten)]
    pub queue: QueueArguments,
    /// Its dead letters.
    #[arg(long)]
    pub dead: bool,
    /// Do not ask.
    #[arg(short, long)]
    pub yes: bool,
    /// The output format.
    #[arg(short, long, value_enum, default_value = "human")]
    pub output: Output,
    #[command(flatten)]
    pub access: AccessArguments,
    #[command(flatten)]
    pub cluster: ClusterArguments,
}

pub async fn purge(arguments: &Purge) -> Result<Outcome> {
    let cluster = arguments.cluster.connect().await?;
    let found = arguments.queue.find(&cluster).await?;
    let queues = found.select(arguments.dead)?;
    let names = queues.join(", ");
    let what = if arguments.dead { "dead letters" } else { "messages" };
    let author = Author::identify(&cluster, &found.reference).await?;
    let access = Access::open(&cluster, &found, &arguments.access, &[Verb::Receive]).await?;
    let purged = async {
        let port = access.look().await?;
        let look = Look::new(&access, port.address)?;
        if !arguments.yes {
            let depths = look.depths(&access.credentials, &found.virtual_host, &queues).await?;
            let ready: u64 = depths.iter().map(|(_, metrics)| metrics.ready).sum();
            let ready = if depths.len() == queues.len() { ready.to_string() } else { "An unknown number".to_owned() };
            if !confirm(&format!("Delete all {what} in {names} ({}) for good? {ready} are ready there now.", found.namespace))? {
                return Ok(None);
            }
        }
        author.record("Purge", &format!("deletes all {what} in {names}")).await?;
        let mut count = 0;
        for queue in &queues {
            count += look.purge(queue).await?;
        }
        Ok::<_, anyhow::Error>(Some(count))
    };
    let purged = purged.await;
    access.close().await;
    let (purged, outcome) = purged?.map_or((0, Outcome::No), |count| (count, Outcome::Yes));
    Ok(print(&arguments.output.choose(format!("{purged} {what} deleted"), &json!({"purged": purged})), outcome))
}

/// Asks a person, and accepts only `yes`.
fn confirm(question: &str) -> Result<bool> {
    if !stdin().is_terminal() {
        bail!("{question} Nobody can be asked; add --yes");
    }
    write!(stderr(), "{question} Type yes: ")?;
    let mut answer = String::new();
    stdin().read_line(&mut answer)?;
    Ok(answer.trim() == "yes")
}
