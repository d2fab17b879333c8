//! Sends and receives messages over AMQP 1.0.

use std::time::Duration;

use anyhow::{Context, Result};
use entente_amqp::{Outcome, Outgoing, address};

use crate::broker::BrokerAccess;

/// Sends this many messages, and returns when the broker has accepted each of them.
pub async fn send(broker: &BrokerAccess, virtual_host: &str, queue: &str, count: usize) -> Result<()> {
    let connection = broker.connect(virtual_host).await?;
    let mut sender = connection.sender(&address::queue(queue)).await?;
    let mut pending = Vec::with_capacity(count);
    for number in 0..count {
        pending.push(sender.post(Outgoing::new(format!("{queue}-{number}"), format!("message {number}"))).await?);
    }
    for (number, outcome) in pending.into_iter().enumerate() {
        outcome.outcome().await?.accepted().with_context(|| format!("message {number} to {queue}"))?;
    }
    connection.close().await?;
    Ok(())
}

/// Receives and accepts this many messages. Returns their ids.
pub async fn receive(broker: &BrokerAccess, virtual_host: &str, queue: &str, count: usize) -> Result<Vec<String>> {
    let connection = broker.connect(virtual_host).await?;
    let credit = u32::try_from(count)?.clamp(1, 500);
    let mut receiver = connection.receiver(&address::queue(queue), credit).await?;
    let mut ids = Vec::with_capacity(count);
    while ids.len() < count {
        let delivery = receiver
            .recv_timeout(Duration::from_secs(10))
            .await
            .with_context(|| format!("{} of {count} messages came from {queue}", ids.len()))?;
        receiver.accept(&delivery).await?;
        ids.push(delivery.message_id().unwrap_or_default());
    }
    // The link is closed before the connection, so that the broker still receives the last settlements.
    receiver.close().await?;
    connection.close().await?;
    Ok(ids)
}

/// Receives and rejects this many messages.
pub async fn reject(broker: &BrokerAccess, virtual_host: &str, queue: &str, count: usize) -> Result<()> {
    let connection = broker.connect(virtual_host).await?;
    let mut receiver = connection.receiver(&address::queue(queue), 200).await?;
    for _ in 0..count {
        let delivery = receiver.recv_timeout(Duration::from_secs(30)).await?;
        receiver.reject(&delivery, "a test").await?;
    }
    receiver.close().await?;
    Ok(connection.close().await?)
}

/// Sends these messages to an address. Returns their outcomes.
pub async fn send_to(broker: &BrokerAccess, virtual_host: &str, address: &str, messages: Vec<Outgoing>) -> Result<Vec<Outcome>> {
    let connection = broker.connect(virtual_host).await?;
    let mut sender = connection.sender(address).await?;
    let mut outcomes = Vec::with_capacity(messages.len());
    for message in messages {
        outcomes.push(sender.send(message).await?);
    }
    connection.close().await?;
    Ok(outcomes)
}

/// Time without a message after which a queue counts as empty, if the broker's count is zero too.
const EMPTY_AFTER: Duration = Duration::from_millis(700);
/// Number of such pauses in a row after which a queue counts as empty, whatever the broker's count is.
const MAX_PAUSES: u32 = 15;

/// Receives and accepts all messages of a queue. Returns their ids in order.
pub async fn drain(broker: &BrokerAccess, virtual_host: &str, queue: &str) -> Result<Vec<String>> {
    let connection = broker.connect(virtual_host).await?;
    let mut receiver = connection.receiver(&address::queue(queue), 200).await?;
    let mut ids = Vec::new();
    let mut pauses = 0;
    while pauses < MAX_PAUSES {
        if let Ok(delivery) = receiver.recv_timeout(EMPTY_AFTER).await {
            receiver.accept(&delivery).await?;
            ids.push(delivery.message_id().unwrap_or_default());
            pauses = 0;
            continue;
        }
        // A busy broker may deliver nothing for a while although the queue has messages.
        if broker.messages(virtual_host, queue).await.ok().flatten().is_none_or(|messages| messages == 0) {
            break;
        }
        pauses += 1;
    }
    receiver.close().await?;
    connection.close().await?;
    Ok(ids)
}
