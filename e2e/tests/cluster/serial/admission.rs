//! Nothing depends on the admission webhook.

use std::time::Instant;

use anyhow::{Result, ensure};
use entente_crds::Subscription;
use entente_e2e::chaos::without_operator;
use entente_e2e::object::Objects;
use entente_e2e::test_context::with_test_context;
use entente_e2e::wait::{seconds, wait_until};
use serde_json::json;

use crate::parallel::admission::webhook_answers;

/// I9: what nobody answers for is admitted, and reported by its status when somebody is back.
#[tokio::test]
async fn i9_without_an_operator_nothing_is_held_up() -> Result<()> {
    with_test_context("unserved-hook", async |context| {
        webhook_answers(context).await?;
        without_operator::during(&context.cluster, async || {
            let subscriptions = Objects::<Subscription>::of(&context.cluster, &context.namespace);
            // The API server may still have a connection to one that has ended.
            let wrong = || json!({"topicRef": {"name": "orders"}, "filter": {"sql": "a =="}});
            wait_until("nobody judges", seconds(30), async || Ok(subscriptions.create("mail", wrong()).await.is_ok())).await?;
            let begin = Instant::now();
            subscriptions.patch("mail", json!({"spec": {"filter": {"sql": "b =="}}})).await?;
            subscriptions.create("gone", json!({"topicRef": {"name": "orders"}, "filter": {"sql": "a =="}})).await?;
            subscriptions.delete("gone").await?;
            subscriptions.wait_deleted("gone", seconds(5)).await?;
            println!("a creation, a change and a deletion without an operator: {:?}", begin.elapsed());
            Ok(())
        })
        .await?;
        let message = Objects::<Subscription>::of(&context.cluster, &context.namespace).wait_not_ready("mail", "Invalid").await?;
        ensure!(message.contains("filter.sql") && message.contains('^'), "{message}");
        Ok(())
    })
    .await
}
