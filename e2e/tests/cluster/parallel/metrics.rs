//! The metrics of single objects, on which the chart's alerts are based.

use anyhow::Result;
use entente_e2e::amqp::send;
use entente_e2e::operator::metrics_of_the_leader;
use entente_e2e::test_context::with_test_context;
use entente_e2e::wait::{seconds, wait_until};
use serde_json::json;

#[tokio::test]
async fn messages_without_a_consumer_are_in_the_metrics() -> Result<()> {
    with_test_context("metrics", async |context| {
        context.create_ready("waiting", json!({})).await?;
        send(&context.broker, &context.namespace, "waiting", 3).await?;
        let names = format!(r#"kind="Queue",resource_namespace="{}",name="waiting""#, context.namespace);
        for line in [
            format!(r#"entente_resource_condition{{{names},type="Ready",reason="Ready"}} 1"#),
            format!(r#"entente_queue_messages{{{names},state="ready"}} 3"#),
            format!("entente_queue_consumers{{{names}}} 0"),
            format!("entente_queue_settled_messages_total{{{names}}} 0"),
        ] {
            let there = async || Ok(metrics_of_the_leader(&context.cluster).await?.lines().any(|found| found == line));
            wait_until(&format!("the metrics have {line}"), seconds(60), there).await?;
        }
        let age = format!("entente_queue_oldest_message_age_seconds{{{names}}} ");
        wait_until("the oldest message has an age", seconds(60), async || {
            let text = metrics_of_the_leader(&context.cluster).await?;
            Ok(text
                .lines()
                .find_map(|line| line.strip_prefix(&age)?.parse::<u32>().ok())
                .is_some_and(|age| (1..300).contains(&age)))
        })
        .await?;
        Ok(())
    })
    .await
}
