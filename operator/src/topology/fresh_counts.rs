//! Reads message counts that are newer than the request.
//!
//! RabbitMQ's own counts are as old as a queue's last tick. Where the broker has Entente's plugin, the plugin asks the queues
//! themselves. Elsewhere the operator waits for the next tick.

use std::time::Duration;

use entente_core::broker::rabbitmq_conf;
use entente_core::topology::affected::restricted_to;
use entente_core::topology::model::QueueKind;
use entente_core::topology::observed::{Counts, ObservedVirtualHost};
use entente_core::topology::owner::Owner;
use entente_crds::Broker;

use crate::rabbitmq::virtual_host::VirtualHostCache;
use crate::rabbitmq::{BrokerConnection, BrokerError};

/// The interval at which RabbitMQ publishes the counts of a quorum queue, if not configured otherwise.
const DEFAULT_QUORUM_TICK: Duration = Duration::from_secs(5);
/// The interval at which RabbitMQ collects the counts of other queues.
const STATISTICS_INTERVAL: Duration = Duration::from_secs(5);
/// The additional delay of a broker under load.
const LOAD_DELAY: Duration = Duration::from_secs(2);

/// Returns how long to wait until RabbitMQ has published counts that are newer than now, for queues of these kinds.
pub fn count_delay(broker: &Broker, kinds: &[QueueKind]) -> Duration {
    let tick = if broker.spec.external.is_some() {
        DEFAULT_QUORUM_TICK
    } else {
        Duration::from_millis(rabbitmq_conf::tick_millis(broker))
    };
    let has_other_kinds = kinds.iter().any(|kind| *kind != QueueKind::Quorum);
    LOAD_DELAY + if has_other_kinds { tick.max(STATISTICS_INTERVAL) } else { tick }
}

/// Reads a virtual host again, with the present message counts of the queues that `is_counted` selects. Returns `None` if
/// the virtual host does not exist.
///
/// With an `owner`, the answer has only the owner's broker objects and those that they depend on or lead to. Without
/// Entente's plugin the call takes as long as `delay`. If there is no `delay` either, the counts are those that the broker
/// published last.
pub async fn read(
    connection: &BrokerConnection,
    virtual_host: &VirtualHostCache,
    owner: Option<&Owner>,
    is_counted: impl Fn(&str) -> bool,
    delay: Option<Duration>,
) -> Result<Option<ObservedVirtualHost>, BrokerError> {
    let snapshot = || match owner {
        Some(owner) => virtual_host.inspect(|observed| observed.map(|observed| restricted_to(observed, owner))),
        None => virtual_host.snapshot(),
    };
    connection.refresh(virtual_host).await?;
    let Some(mut observed) = snapshot() else { return Ok(None) };
    let queues: Vec<String> = observed.queues.keys().filter(|name| is_counted(name)).cloned().collect();
    if queues.is_empty() {
        return Ok(Some(observed));
    }
    if let Some(counts) = connection.read(|admin| admin.read_message_counts(&virtual_host.name, &queues)).await? {
        for name in &queues {
            if let Some(queue) = observed.queues.get_mut(name) {
                // Callers need only the sum of ready and unacknowledged messages.
                queue.counts =
                    counts.get(name).copied().flatten().map(|messages| Counts { ready: messages, ..Counts::default() });
            }
        }
        return Ok(Some(observed));
    }
    let Some(delay) = delay else { return Ok(Some(observed)) };
    tokio::time::sleep(delay).await;
    connection.refresh(virtual_host).await?;
    let Some(mut observed) = snapshot() else { return Ok(None) };
    for name in queues {
        // This asks the queue itself for ready messages. Messages that a consumer holds are only in the published counts.
        if connection.read(|admin| admin.has_ready_message(&virtual_host.name, &name)).await?
            && let Some(queue) = observed.queues.get_mut(&name)
        {
            queue.counts = Some(Counts { ready: 1, ..Counts::default() });
        }
    }
    Ok(Some(observed))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn counts_are_as_old_as_the_last_tick_of_the_broker() {
        let delay = |spec: serde_json::Value, kind| {
            count_delay(&Broker::new("main", serde_json::from_value(spec).unwrap()), &[kind]).as_secs()
        };
        assert_eq!(delay(json!({}), QueueKind::Quorum), 3);
        assert_eq!(delay(json!({"quorumTickInterval": "1m"}), QueueKind::Quorum), 62);
        assert_eq!(delay(json!({}), QueueKind::Classic), 7);
        let external = json!({"external": {"uri": "http://b:15672", "secretRef": {"name": "s"}}});
        assert_eq!(delay(external, QueueKind::Quorum), 7);
    }
}
