//! The command `redrive`: sends dead letters back.

mod arguments;
mod progress;

use std::time::Duration;

use anyhow::{Context, Result, bail};
use entente_amqp::redrive::{End, Progress, Redrive as Plan, Target, redrive_until};
use entente_crds::grant::Verb;
use entente_filter::Expression;
use futures::{FutureExt, TryStreamExt};
use serde::Serialize;
use tokio::sync::watch;
use tokio::time::sleep;

pub use arguments::Redrive;
use progress::ProgressLine;

use crate::Outcome;
use crate::access::Access;
use crate::audit_event::Author;
use crate::cluster::Cluster;
use crate::messages::look::Look;
use crate::messages::view::view;
use crate::output::{print, print_note};
use crate::output_format::Output;
use crate::queue_name::{FoundQueue, QueueArguments};
use crate::text::counted;

/// Number of attempts in a row that may move nothing before the command gives up.
const MAX_ATTEMPTS: u32 = 5;
/// Messages that a killed run had in its hands are the first of the queue again. There are fewer than this.
const MAX_UNSETTLED: u32 = 1_000;

/// The result.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Summary {
    moved: u64,
    /// Dead letters that were read and stay: they do not match, or have no queue to go to.
    stay: u64,
    /// Maximum number of messages that an earlier, killed run had sent already.
    duplicates_at_most: u64,
    /// The end of the queue was reached, or the limit.
    complete: bool,
    /// The limit ended the run, so the rest of the queue was not read.
    limit_reached: bool,
}

pub async fn redrive(arguments: &Redrive) -> Result<Outcome> {
    let cluster = arguments.cluster.connect().await?;
    let found = arguments.queue.find(&cluster).await?;
    let from = found.dead_letters()?.to_owned();
    let access = Access::open(&cluster, &found, &arguments.access, &[Verb::Receive, Verb::Send]).await?;
    let result = send_back(&cluster, &access, &found, &from, arguments).await;
    access.close().await;
    let summary = result?;
    let text = match arguments.output {
        Output::Json => serde_json::to_string_pretty(&summary)?,
        Output::Human => describe(&summary, &from),
    };
    Ok(print(&text, if summary.complete { Outcome::Yes } else { Outcome::No }))
}

fn describe(summary: &Summary, from: &str) -> String {
    let Summary { moved, stay, duplicates_at_most, complete, limit_reached } = summary;
    let stay = if *complete && !limit_reached { stay.to_string() } else { "all others".to_owned() };
    let mut lines = vec![format!("{} sent, {stay} stay in {from}", counted(*moved, "message", "messages"))];
    if *duplicates_at_most > 0 {
        lines.push(format!(
            "up to {duplicates_at_most} of them were sent before by a run that was killed: receivers may get them twice, with the same message-id"
        ));
    }
    if !complete {
        lines.push("stopped before the end of the queue; run the command again to continue".to_owned());
    }
    lines.join("\n")
}

async fn send_back(cluster: &Cluster, access: &Access, found: &FoundQueue, from: &str, arguments: &Redrive) -> Result<Summary> {
    let author = Author::identify(cluster, &found.reference).await?;
    let to = target(cluster, access, found, arguments).await?;
    author.record("RedriveStarted", &format!("began to send the dead letters in {from} back")).await?;
    let mut stop = stop_signal();
    let mut summary = Summary::default();
    let mut line = ProgressLine::new(arguments.output);
    let mut attempts = 0;
    let outcome = loop {
        let unsettled = count_unsettled(access, from, arguments.filter.as_ref()).await.unwrap_or_default();
        if unsettled > 0 {
            // This run may not live to print its summary either.
            print_note(&format!(
                "up to {} may arrive twice: received by an earlier run",
                counted(unsettled, "message", "messages")
            ));
        }
        summary.duplicates_at_most += unsettled;
        let (options, _port) = access.amqp().await?;
        let plan = Plan {
            to: to.clone(),
            rate: arguments.rate,
            limit: arguments.limit.map(|limit| limit - summary.moved),
            filter: arguments.filter.clone(),
            impersonates: access.is_administrator(),
            ..Plan::new(from)
        };
        let before = summary.moved;
        let stopped = stop.wait_for(|stop| *stop).map(drop);
        let run = redrive_until(&options, &plan, stopped, |progress: &Progress| {
            line.show(before + progress.moved, progress.remaining());
        });
        match run.await {
            Ok(report) => {
                summary.moved += report.progress.moved;
                summary.stay = report.progress.remaining();
                summary.complete = matches!(report.end, End::QueueEnd | End::Limit);
                summary.limit_reached = report.end == End::Limit;
                break Ok(());
            }
            Err(failed) => {
                summary.moved += failed.progress.moved;
                attempts = if failed.progress.moved > 0 { 0 } else { attempts + 1 };
                if !failed.error.is_transient() || attempts >= MAX_ATTEMPTS {
                    break Err(anyhow::Error::new(failed.error));
                }
                print_note(&format!("{}; connecting again", failed.error));
                sleep(Duration::from_secs(1)).await;
            }
        }
    };
    line.finish();
    let moved = summary.moved;
    // The first Event says who did it. Without this one the messages are sent all the same, which the person must learn.
    if let Err(error) = author.record("Redrive", &format!("sent {moved} dead letters in {from} back")).await {
        print_note(&format!("the result is in no Event: {}", error.root_cause()));
    }
    outcome.with_context(|| {
        format!("{} sent, then it failed; no message is lost", counted(moved, "message was", "messages were"))
    })?;
    Ok(summary)
}

/// Returns where to send the messages.
async fn target(cluster: &Cluster, access: &Access, found: &FoundQueue, arguments: &Redrive) -> Result<Target> {
    let to = match &arguments.to {
        None if access.is_administrator() => return Ok(Target::Source),
        None => found.clone(),
        Some(name) => {
            let queue = QueueArguments { queue: Some(name.clone()), topic: None, unrouted: false };
            let to = queue.find(cluster).await?;
            if (&to.broker, &to.virtual_host) != (&found.broker, &found.virtual_host) {
                bail!("{name} is not on the same Broker");
            }
            to
        }
    };
    Ok(Target::Address(to.address_to_send(access.is_administrator())?))
}

/// Returns how many of the first dead letters somebody has received before and not settled. If that was a run that was killed, their
/// copies may have been sent.
async fn count_unsettled(access: &Access, from: &str, filter: Option<&Expression>) -> Result<u64> {
    let port = access.look().await?;
    let mut messages = Look::new(access, port.address)?.messages(from, MAX_UNSETTLED, 0).await?;
    let mut count = 0;
    while let Some(message) = messages.try_next().await? {
        if message.acquired == 0 {
            break;
        }
        count += u64::from(view(message, filter)?.is_some());
    }
    Ok(count)
}

/// Becomes true at the first Ctrl-C. The second one ends the process.
fn stop_signal() -> watch::Receiver<bool> {
    let (sender, receiver) = watch::channel(false);
    tokio::spawn(async move {
        if tokio::signal::ctrl_c().await.is_ok() {
            print_note("stopping; press Ctrl-C again to end at once, with up to 100 messages twice");
            let _ = sender.send(true);
        }
        if tokio::signal::ctrl_c().await.is_ok() {
            std::process::exit(130);
        }
    });
    receiver
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_does_not_make_the_queue_look_empty() {
        let summary = Summary { moved: 2, complete: true, limit_reached: true, ..Summary::default() };
        assert_eq!(describe(&summary, "orders.dead"), "2 messages sent, all others stay in orders.dead");
    }

    #[test]
    fn the_result_names_duplicates() {
        let text =
            describe(&Summary { moved: 7, stay: 2, duplicates_at_most: 3, complete: true, limit_reached: false }, "orders.dead");
        assert!(text.starts_with("7 messages sent, 2 stay in orders.dead\nup to 3 of them were sent before"), "{text}");
        let text = describe(&Summary { moved: 7, complete: false, ..Summary::default() }, "orders.dead");
        assert!(text.ends_with("run the command again to continue") && !text.contains("up to"), "{text}");
    }
}
