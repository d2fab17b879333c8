//! The command `send`: sends one message.

use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::Args;
use entente_amqp::{Connection, Outgoing, SimpleValue};
use entente_crds::grant::Verb;
use serde_json::json;

use crate::Outcome;
use crate::access::{Access, AccessArguments};
use crate::audit_event::Author;
use crate::cluster::ClusterArguments;
use crate::files::read_bytes;
use crate::output::print;
use crate::output_format::Output;
use crate::queue_name::QueueArguments;

/// Maximum size of a body: RabbitMQ refuses larger messages.
const MAX_BODY: usize = 16 << 20;

const HELP: &str = "\
Examples:
  kubectl entente send orders --body '{\"id\": 1}' --property country=NL
  kubectl entente send --topic prices --subject price.changed --file price.json";

#[derive(Debug, Args)]
#[command(after_help = HELP)]
pub struct Send {
    #[command(flatten)]
    pub queue: QueueArguments,
    /// The body.
    #[arg(long, value_name = "TEXT", conflicts_with = "file", required_unless_present = "file")]
    pub body: Option<String>,
    /// A file with the body; `-` reads it from the standard input.
    #[arg(long)]
    pub file: Option<PathBuf>,
    /// The subject.
    #[arg(long)]
    pub subject: Option<String>,
    /// An application property. Whole numbers, true and false are sent as such, other values as text. Can be repeated.
    #[arg(long = "property", value_name = "NAME=VALUE", value_parser = parse_property)]
    pub properties: Vec<(String, SimpleValue)>,
    /// The output format.
    #[arg(short, long, value_enum, default_value = "human")]
    pub output: Output,
    #[command(flatten)]
    pub access: AccessArguments,
    #[command(flatten)]
    pub cluster: ClusterArguments,
}

pub async fn send(arguments: &Send) -> Result<Outcome> {
    let body = match (&arguments.body, &arguments.file) {
        (Some(body), _) => body.clone().into_bytes(),
        (None, Some(file)) => read_bytes(file, MAX_BODY).map_err(anyhow::Error::msg)?,
        (None, None) => bail!("give --body or --file"),
    };
    let cluster = arguments.cluster.connect().await?;
    let found = arguments.queue.find(&cluster).await?;
    let author = Author::identify(&cluster, &found.reference).await?;
    let access = Access::open(&cluster, &found, &arguments.access, &[Verb::Send]).await?;
    let id = format!("kubectl-{:016x}", rand::random::<u64>());
    let sent = async {
        let address = found.address_to_send(access.is_administrator())?;
        author.record("MessageSent", &format!("sends the message {id}")).await?;
        let (options, _port) = access.amqp().await?;
        let connection = Connection::connect(&options).await?;
        let mut message = Outgoing::new(&id, body);
        message.subject.clone_from(&arguments.subject);
        message.properties.clone_from(&arguments.properties);
        let mut sender = connection.sender(&address).await?;
        sender.send(message).await?.accepted()?;
        // The broker has the message. An error from here on would only make somebody send it again.
        let _ = sender.close().await;
        let _ = connection.close().await;
        Ok::<_, anyhow::Error>(())
    };
    let sent = sent.await;
    access.close().await;
    sent?;
    Ok(print(&arguments.output.choose(format!("{id} was accepted by the broker"), &json!({"id": id})), Outcome::Yes))
}

fn parse_property(text: &str) -> Result<(String, SimpleValue), String> {
    let Some((name, value)) = text.split_once('=').filter(|(name, _)| !name.is_empty()) else {
        return Err("write NAME=VALUE".to_owned());
    };
    let value = match (value.parse::<i64>(), value.parse::<bool>()) {
        (Ok(number), _) => SimpleValue::Long(number),
        (_, Ok(flag)) => SimpleValue::Bool(flag),
        _ => SimpleValue::String(value.to_owned()),
    };
    Ok((name.to_owned(), value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn properties_have_types() {
        assert_eq!(parse_property("n=5").unwrap(), ("n".to_owned(), SimpleValue::Long(5)));
        assert_eq!(parse_property("n=true").unwrap().1, SimpleValue::Bool(true));
        assert_eq!(parse_property("n=a=b").unwrap().1, SimpleValue::String("a=b".to_owned()));
        assert!(parse_property("=5").is_err() && parse_property("n").is_err());
    }
}
