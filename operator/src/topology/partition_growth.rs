//! Adds partitions to a Queue once all of its partitions are empty.
//!
//! Guarantees: no partition is added while a message is known to wait. So a message does not overtake earlier messages with
//! the same value of the partition key.
//!
//! Caveat: RabbitMQ cannot bind a queue on the condition that other queues are empty, and cannot hold senders back (an empty
//! queue with `max-length: 0` accepts one message). So the counts are read a second time before the binding. A message that
//! arrives between this read and the binding, or just before the read, may be overtaken.

use std::time::Duration;

use entente_core::topology::desired::Desired;
use entente_core::topology::hash_exchange::Joining;
use entente_core::topology::model::QueueKind;
use entente_core::topology::observed::ObservedVirtualHost;
use entente_core::topology::plan::Plan;
use entente_crds::Broker;

use super::fresh_counts;
use crate::rabbitmq::virtual_host::VirtualHostCache;
use crate::rabbitmq::{BrokerConnection, BrokerError};

/// The interval at which waiting partitions are checked.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// Whether partitions had to be added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Added {
    /// No partition waited to be added.
    NotNeeded,
    /// New partitions wait until the others are empty.
    Waiting,
    /// All new partitions were added.
    Done,
}

/// Adds new partitions if all partitions are empty.
pub async fn add_partitions(
    broker: &Broker,
    connection: &BrokerConnection,
    virtual_host: &VirtualHostCache,
    desired: &Desired,
) -> Result<Added, BrokerError> {
    let kinds: Vec<QueueKind> = desired.queues.iter().map(|queue| queue.kind).collect();
    add_partitions_after(connection, virtual_host, desired, fresh_counts::count_delay(broker, &kinds)).await
}

/// Does the same with a given `delay`, after which RabbitMQ has published new counts.
async fn add_partitions_after(
    connection: &BrokerConnection,
    virtual_host: &VirtualHostCache,
    desired: &Desired,
    delay: Duration,
) -> Result<Added, BrokerError> {
    if virtual_host.inspect(|observed| matches!(state(observed, desired), State::Complete)) {
        return Ok(Added::NotNeeded);
    }
    connection.refresh(virtual_host).await?;
    if !virtual_host.inspect(|observed| matches!(state(observed, desired), State::Empty(_))) {
        return Ok(Added::Waiting);
    }
    let is_partition =
        |queue: &str| desired.hash_exchanges.iter().any(|hash_exchange| hash_exchange.queues.iter().any(|name| name == queue));
    let observed = fresh_counts::read(connection, virtual_host, None, is_partition, Some(delay)).await?;
    let State::Empty(plan) = state(observed.as_ref(), desired) else { return Ok(Added::Waiting) };
    connection.execute(virtual_host, &plan).await?;
    Ok(Added::Done)
}

enum State {
    /// No partition waits to be added.
    Complete,
    /// Partitions wait, and messages are left or their number is not known.
    NotEmpty,
    /// Partitions wait, and all partitions are empty. The plan adds those that wait.
    Empty(Plan),
}

fn state(observed: Option<&ObservedVirtualHost>, desired: &Desired) -> State {
    let joining: Vec<Joining> = match observed {
        Some(observed) => desired.hash_exchanges.iter().filter_map(|hash_exchange| hash_exchange.joining(observed)).collect(),
        None => Vec::new(),
    };
    match &joining[..] {
        [] => State::Complete,
        _ if joining.iter().any(|joining| joining.remaining_messages != Some(0)) => State::NotEmpty,
        _ => State::Empty(Plan { steps: joining.into_iter().flat_map(|joining| joining.plan.steps).collect() }),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use entente_broker::admin::BrokerAdmin;
    use entente_broker_fake::FakeBroker;
    use entente_core::resource::TopologyResource;
    use entente_core::topology::diff::diff;
    use entente_core::topology::observed::Counts;
    use entente_core::topology::plan::Action;
    use entente_core::topology::virtual_host::virtual_host as desired_virtual_host;
    use entente_crds::Queue;
    use serde_json::json;

    use super::*;
    use crate::metrics::Metrics;
    use crate::rabbitmq::requeue::Requeuer;

    fn desired(count: usize) -> Desired {
        let spec = json!({"partitions": {"count": count, "by": "customer"}});
        Queue::desired(&Queue::new("q", serde_json::from_value(spec).unwrap()).validate().unwrap()).usable
    }

    async fn add(
        connection: &BrokerConnection,
        virtual_host: &VirtualHostCache,
        desired: &Desired,
    ) -> Result<Added, BrokerError> {
        add_partitions_after(connection, virtual_host, desired, Duration::from_millis(200)).await
    }

    async fn create(connection: &BrokerConnection, virtual_host: &VirtualHostCache, desired: &Desired) {
        let plan = virtual_host.inspect(|observed| diff(desired, observed.unwrap())).unwrap();
        connection.execute(virtual_host, &plan).await.unwrap();
    }

    #[tokio::test]
    async fn a_partition_joins_when_all_are_empty_and_not_before() {
        let broker = Arc::new(FakeBroker::default());
        let admin: Arc<dyn BrokerAdmin> = broker.clone();
        let connection = BrokerConnection::new("a/main".into(), "u".into(), admin, Requeuer::new().0, Metrics::default());
        let virtual_host = connection.virtual_host("shop");
        connection.ensure_read(&virtual_host).await.unwrap();
        connection.execute(&virtual_host, &Plan::of(Action::CreateVirtualHost(desired_virtual_host("shop", "u")))).await.unwrap();
        create(&connection, &virtual_host, &desired(2)).await;
        assert_eq!(add(&connection, &virtual_host, &desired(2)).await.unwrap(), Added::NotNeeded);

        let messages = |ready: i64| {
            broker.tamper("shop", |observed| {
                observed.queues.get_mut("part.q.1").unwrap().counts = Some(Counts { ready, ..Counts::default() });
            });
        };
        messages(1);
        create(&connection, &virtual_host, &desired(3)).await;
        broker.take_written();
        assert_eq!(add(&connection, &virtual_host, &desired(3)).await.unwrap(), Added::Waiting);
        assert!(broker.take_written().is_empty());

        // A message arrives between both reads.
        messages(0);
        let three = desired(3);
        let (added, ()) = tokio::join!(add(&connection, &virtual_host, &three), async {
            tokio::time::sleep(Duration::from_millis(50)).await;
            messages(1);
        });
        assert_eq!(added.unwrap(), Added::Waiting);
        assert!(broker.take_written().is_empty());

        messages(0);
        assert_eq!(add(&connection, &virtual_host, &desired(3)).await.unwrap(), Added::Done);
        assert_eq!(broker.take_written(), ["bind part.q to part.q.2 by \"1\""]);
        assert_eq!(add(&connection, &virtual_host, &desired(3)).await.unwrap(), Added::NotNeeded);

        // The broker's published counts say that the queue is empty, but a consumer holds a message that arrived since.
        create(&connection, &virtual_host, &desired(4)).await;
        broker.enable_message_counts();
        messages(0);
        connection.refresh(&virtual_host).await.unwrap();
        messages(1);
        assert_eq!(add(&connection, &virtual_host, &desired(4)).await.unwrap(), Added::Waiting);
        messages(0);
        assert_eq!(
            add_partitions_after(&connection, &virtual_host, &desired(4), Duration::from_hours(1)).await.unwrap(),
            Added::Done
        );
    }
}
