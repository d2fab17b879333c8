//! Reads the access logs of RabbitMQ's HTTP API from all nodes.
//!
//! `e2e/values.yaml` switches these logs on by `management.http_log_dir`.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use tokio::process::Command;

use crate::cluster::{Cluster, SYSTEM};

/// Number of lines in each node's log.
#[derive(Clone, Debug)]
pub struct Mark(Vec<(String, usize)>);

/// Returns the current number of lines. Fails if the broker writes no access log, because zero writes would then prove nothing.
pub async fn mark(cluster: &Cluster) -> Result<Mark> {
    let nodes = read(cluster).await?;
    ensure!(
        nodes.iter().any(|(_, lines)| !lines.is_empty()),
        "the broker writes no access log; install the chart with e2e/values.yaml (make install)"
    );
    Ok(Mark(nodes.into_iter().map(|(node, lines)| (node, lines.len())).collect()))
}

/// Requests that may change something: all but GET and HEAD requests and queries that are sent by POST.
#[derive(Debug, Default)]
pub struct Writes {
    /// Requests that may change the topology.
    pub topology: Vec<String>,
    /// Requests for the temporary queue with which a leader receives the broker's events, in the virtual host `/`. The queue is
    /// called `entente.events`, or `entente.events.` with a suffix after a failure. A leader creates it if the previous leader
    /// left no queue of that name.
    pub events_queue: Vec<String>,
}

pub async fn writes_since(cluster: &Cluster, mark: &Mark) -> Result<Writes> {
    let mut found = Writes::default();
    for line in since(cluster, mark).await?.into_iter().filter(|line| is_write(line)) {
        if is_for_events_queue(&line) { &mut found.events_queue } else { &mut found.topology }.push(line);
    }
    Ok(found)
}

/// Returns all requests since `mark`, without health checks and reads of depths: each node gets both at a fixed pace.
pub async fn requests_since(cluster: &Cluster, mark: &Mark) -> Result<Vec<String>> {
    Ok(since(cluster, mark)
        .await?
        .into_iter()
        .filter(|line| !is_health_check(line) && !request(line).starts_with("GET /api/entente/depths"))
        .collect())
}

/// Counts equal requests.
pub fn tally(lines: &[String]) -> BTreeMap<&str, usize> {
    let mut found = BTreeMap::new();
    for line in lines {
        *found.entry(request(line)).or_default() += 1;
    }
    found
}

/// Returns all log lines since `mark`.
async fn since(cluster: &Cluster, mark: &Mark) -> Result<Vec<String>> {
    let mut found = Vec::new();
    for (node, lines) in read(cluster).await? {
        let before = mark.0.iter().find(|(name, _)| *name == node).map_or(0, |(_, count)| *count);
        ensure!(lines.len() >= before, "{node} was restarted meanwhile, and its access log begins anew");
        found.extend(lines.into_iter().skip(before));
    }
    Ok(found)
}

async fn read(cluster: &Cluster) -> Result<Vec<(String, Vec<String>)>> {
    let pods = cluster.broker_pods().await?;
    let mut nodes = Vec::new();
    for pod in pods {
        let name = pod.metadata.name.unwrap_or_default();
        // RabbitMQ writes one file an hour. The names sort by time.
        let arguments = ["-n", SYSTEM, "exec", &name, "--", "sh", "-c", "cat /tmp/http/* 2>/dev/null || true"];
        let output = Command::new("kubectl").args(arguments).output().await.context("kubectl: . /var/lib/entente-e2e/env")?;
        ensure!(output.status.success(), "the access log of {name}: {}", String::from_utf8_lossy(&output.stderr));
        let text = String::from_utf8_lossy(&output.stdout);
        nodes.push((name, text.lines().map(ToOwned::to_owned).collect()));
    }
    Ok(nodes)
}

/// Returns whether a request is for the events queue. Such queues are only in the virtual host `/`, so a tenant's queue of the
/// same name does not match.
fn is_for_events_queue(line: &str) -> bool {
    let path = line.split('"').nth(1).and_then(|request| request.split(' ').nth(1)).unwrap_or_default();
    let queue =
        ["/api/queues/%2F/", "/api/bindings/%2F/e/amq.rabbitmq.event/q/"].iter().find_map(|prefix| path.strip_prefix(prefix));
    queue.is_some_and(|queue| queue == "entente.events" || queue.starts_with("entente.events."))
}

/// Queries that change nothing. They are POST requests because their parameters are in the body.
const QUERIES: [&str; 3] = ["POST /api/entente/changes ", "POST /api/entente/virtual-hosts ", "POST /api/entente/messages "];

fn is_write(line: &str) -> bool {
    let request = request(line);
    !request.starts_with("GET ") && !is_health_check(line) && !QUERIES.iter().any(|query| request.starts_with(query))
}

/// Returns whether a request is a health check. The operator sends several of them per second to each node, independent of the
/// number of objects.
fn is_health_check(line: &str) -> bool {
    request(line).starts_with("HEAD ")
}

fn request(line: &str) -> &str {
    line.split('"').nth(1).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_for_the_events_queue_are_recognised() {
        let line =
            |path: &str| format!("198.18.0.7 - entente [25/Nov/2026:09:00:00 +0000] \"PUT {path} HTTP/1.1\" 201 0 \"\" \"\"");
        assert!(is_for_events_queue(&line("/api/queues/%2F/entente.events.entente-operator-a.1")));
        assert!(is_for_events_queue(&line("/api/queues/%2F/entente.events")));
        assert!(is_for_events_queue(&line("/api/bindings/%2F/e/amq.rabbitmq.event/q/entente.events")));
        assert!(!is_for_events_queue(&line("/api/queues/%2F/entente.eventsother")));
        assert!(
            !is_for_events_queue(&line("/api/queues/shop/entente.events.a"))
                && !is_for_events_queue(&line("/api/queues/%2F/orders"))
        );
    }

    #[test]
    fn reading_is_no_write() {
        let line = |method: &str| {
            format!("198.18.0.7 - entente [25/Nov/2026:09:00:00 +0000] \"{method} /api/queues/a/q HTTP/1.1\" 201 0 \"\" \"\"")
        };
        assert!(!is_write(&line("GET")) && !is_write(&line("HEAD")));
        assert!(is_write(&line("PUT")) && is_write(&line("DELETE")) && is_write(&line("POST")));
        let check = |what: &str| is_write(&format!("a - b [c] \"POST /api/entente/{what} HTTP/1.1\" 200 1 \"\" \"\""));
        assert!(!check("virtual-hosts") && !check("messages") && check("leaders"));
        assert!(is_write("unreadable"), "what is not understood must not pass for nothing");
    }
}
