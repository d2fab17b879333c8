//! What a deleted namespace leaves in the broker: kept, reported, and taken up again.

use anyhow::{Result, ensure};
use entente_core::topology::user_names::user_name;
use entente_core::topology::virtual_host::owner_tag;
use entente_crds::Broker;
use entente_e2e::amqp::{drain, send};
use entente_e2e::cluster::SYSTEM;
use entente_e2e::object::{Objects, status};
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_until};
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{DeleteParams, PostParams};
use serde_json::{Value, json};

pub async fn orphan(context: &TestContext) -> Result<Option<Value>> {
    let broker = Objects::<Broker>::of(&context.cluster, SYSTEM).api.get(&context.cluster.broker).await?;
    let orphans = status(&broker)["orphans"].as_array().cloned().unwrap_or_default();
    Ok(orphans.into_iter().find(|orphan| orphan["virtualHost"] == context.namespace))
}

pub async fn delete_namespace(context: &TestContext) -> Result<()> {
    context.cluster.namespaces().delete(&context.namespace, &DeleteParams::default()).await?;
    let took = context.wait_namespace_deleted(seconds(60)).await?;
    println!("the namespace was gone in {took:?}");
    Ok(())
}

/// I1, I4: a namespace goes at once, and its messages stay.
#[tokio::test]
async fn i1_a_namespace_that_comes_back_has_its_messages() -> Result<()> {
    with_test_context("orphan", async |context| {
        context.create_ready("orders", json!({})).await?;
        send(&context.broker, &context.namespace, "orders", 3).await?;
        delete_namespace(context).await?;
        wait_until("the Broker tells of the orphan", seconds(30), async || {
            let reported = orphan(context).await?.unwrap_or_default();
            ensure!(reported["queues"] == 2 && reported["messages"] == 3, "{reported}");
            Ok(true)
        })
        .await?;

        let object: Namespace = serde_json::from_value(json!({"metadata": {"name": context.namespace}}))?;
        context.cluster.namespaces().create(&PostParams::default(), &object).await?;
        context.create_ready("orders", json!({})).await?;
        wait_until("it is no orphan any more", seconds(30), async || Ok(orphan(context).await?.is_none())).await?;
        let got = drain(&context.broker, &context.namespace, "orders").await?;
        ensure!(got == ["orders-0", "orders-1", "orders-2"], "{got:?}");
        Ok(())
    })
    .await
}

/// A Client lets its namespace go even if the broker does not answer. The user that is made here is what it leaves then.
#[tokio::test]
async fn a_user_that_a_deleted_namespace_has_left_is_deleted() -> Result<()> {
    with_test_context("left-user", async |context| {
        context.create_ready("orders", json!({})).await?;
        let broker = Objects::<Broker>::of(&context.cluster, SYSTEM).api.get(&context.cluster.broker).await?;
        let user = format!("users/{}", user_name(&context.namespace, "web", 1));
        let tags = [owner_tag(&broker.metadata.uid.unwrap_or_default())];
        context.broker.put(&user, json!({"password": "left", "tags": tags})).await?;
        delete_namespace(context).await?;
        wait_until("the user is deleted", seconds(150), async || Ok(context.broker.get(&user).await?.is_none())).await.map(drop)
    })
    .await
}
