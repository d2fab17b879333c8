//! Measures many Subscriptions that each need a policy of their own, beside bare requests for the same objects.

use anyhow::Result;
use entente_core::topology::plan::Action;
use entente_crds::condition::types;
use entente_crds::{Subscription, Topic};
use entente_e2e::all_true::wait_all_true;
use entente_e2e::bare_requests::{self, Planner, Request};
use entente_e2e::object::Objects;
use entente_e2e::report::Report;
use entente_e2e::test_context::TestContext;
use futures::{StreamExt, TryStreamExt, stream};
use jiff::Timestamp;
use serde_json::{Value, json};

const CONCURRENT_REQUESTS: usize = 16;

fn spec(number: usize) -> Value {
    json!({"topicRef": {"name": "orders"}, "maxLength": 1_000 + number, "deadLetter": {"discard": true}, "deletionPolicy": "Delete"})
}

pub async fn measure(context: &TestContext, count: usize, report: &mut Report) -> Result<()> {
    let case = format!("create {count} subscriptions");
    let bare = baseline(context, count).await?;
    report.add(&case, "bare_seconds", "s", bare, "");
    Objects::<Topic>::of(&context.cluster, &context.namespace).create_ready("orders", json!({})).await?;
    let (subscriptions, begin) = (Objects::<Subscription>::of(&context.cluster, &context.namespace), Timestamp::now());
    let create = async |number| subscriptions.create(&format!("s{number}"), spec(number)).await.map(drop);
    stream::iter(0..count).map(Ok).try_for_each_concurrent(CONCURRENT_REQUESTS, create).await?;
    let took = wait_all_true::<Subscription>(&context.cluster, &context.namespace, types::READY).await?.duration_since(begin);
    report.add(&case, "seconds", "s", took.as_secs_f64(), "");
    report.add(&case, "objects_per_s_ratio", "", bare / took.as_secs_f64(), ">= 0.8");
    Ok(())
}

/// Returns the seconds that the broker alone takes. All are created, since each policy takes longer than the one before.
async fn baseline(context: &TestContext, count: usize) -> Result<f64> {
    let virtual_host = format!("{}-bare", context.namespace);
    let (mut planner, mut first) = Planner::new(&virtual_host)?;
    first.extend(planner.object::<Topic>("orders", &json!({}))?);
    bare_requests::send(&context.broker, &[first]).await?;
    let lists: Vec<_> =
        (0..count).map(|number| planner.object::<Subscription>(&format!("s{number}"), &spec(number))).collect::<Result<_>>()?;
    let took = bare_requests::send(&context.broker, &lists).await?;
    let single = |action| vec![Request::Topology(virtual_host.clone(), action)];
    let queues = context.broker.queue_names(&virtual_host).await?;
    let deletions: Vec<_> = queues.into_iter().map(|name| single(Action::DeleteQueue { name })).collect();
    bare_requests::send(&context.broker, &deletions).await?;
    bare_requests::send(&context.broker, &[single(Action::DeleteVirtualHost)]).await?;
    Ok(took.as_secs_f64())
}
