//! Declares queues at the broker without an operator: the baseline that the operator is measured against, in turns.

use std::time::{Duration, Instant};

use anyhow::Result;
use entente_broker::admin::BrokerAdmin;
use entente_core::topology::model::{Arguments, QueueDeclaration, QueueKind};
use entente_core::topology::plan::Action;
use entente_core::topology::virtual_host::virtual_host;
use entente_e2e::test_context::{TestContext, with_test_context};
use futures::{StreamExt, stream};

/// Number of concurrent declarations. The operator has the same limit for one Broker.
const CONCURRENT_REQUESTS: usize = 8;

/// Runs a measurement with a namespace for the operator, and a second virtual host that the operator does not watch.
pub async fn with_baseline(label: &str, measure: impl AsyncFnOnce(&TestContext, &TestContext) -> Result<()>) -> Result<()> {
    with_test_context("bench-alone", async |alone| {
        alone.broker.admin.execute(&alone.namespace, &Action::CreateVirtualHost(virtual_host(&alone.namespace, "bench"))).await?;
        with_test_context(label, async |context| measure(context, alone).await).await
    })
    .await
}

/// Declares quorum queues in the virtual host of the context, and deletes them again. Returns the time that the declarations
/// took, or `None` if one was refused.
pub async fn declare(context: &TestContext, turn: usize, count: usize) -> Option<Duration> {
    let refused = async |action: fn(String) -> Action| {
        let execute =
            async |number| context.broker.admin.execute(&context.namespace, &action(format!("bare-{turn}-{number}"))).await;
        let answers: Vec<_> = stream::iter(0..count).map(execute).buffer_unordered(CONCURRENT_REQUESTS).collect().await;
        answers.into_iter().find_map(Result::err).inspect(|error| println!("refused: {error}")).is_some()
    };
    let begin = Instant::now();
    let declaration =
        |name| Action::DeclareQueue(QueueDeclaration { name, kind: QueueKind::Quorum, arguments: Arguments::new() });
    let took = (!refused(declaration).await).then(|| begin.elapsed());
    refused(|name| Action::DeleteQueue { name }).await;
    took
}
