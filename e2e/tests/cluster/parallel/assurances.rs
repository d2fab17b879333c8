//! Assurances: measured by messages that no subscriber sees, and reported in the status.

use anyhow::{Result, ensure};
use entente_crds::{ServiceContract, Subscription};
use entente_e2e::amqp::drain;
use entente_e2e::object::{Objects, status};
use entente_e2e::test_context::with_test_context;
use entente_e2e::wait::{seconds, wait_until};
use serde_json::{Value, json};

const NAME: &str = "orders";

fn spec() -> Value {
    let message = json!({"operation": "placed", "format": "JsonSchema", "schema": "{\"type\": \"object\"}"});
    json!({
        "owner": "team orders",
        "operations": [{"name": "placed", "action": "Send"}],
        "versions": [{"name": "v1", "desiredState": "Active", "messages": [message]}],
        // The last cannot be kept by anybody.
        "assurances": {"availability": "90", "rpo": "0s", "rto": "30s", "latencyP99": "0s"},
    })
}

#[tokio::test]
async fn assurances_are_measured_by_messages_that_nobody_sees() -> Result<()> {
    with_test_context("assured", async |context| {
        let contracts = Objects::<ServiceContract>::of(&context.cluster, &context.namespace);
        contracts.create_ready(NAME, spec()).await?;
        let reference = json!({"name": NAME, "version": "v1", "operation": "placed"});
        let subscriptions = Objects::<Subscription>::of(&context.cluster, &context.namespace);
        // Without a filter it gets whatever is sent under the version.
        subscriptions.create_ready("all", json!({"contractRef": reference, "deletionPolicy": "Delete"})).await?;

        let assurances_of = |contract: &ServiceContract| status(contract)["assurances"].clone();
        let contract =
            contracts.wait_state(NAME, "is measured", seconds(20), |contract| assurances_of(contract).is_object()).await?;
        let seen = assurances_of(&contract);
        println!("{seen}");
        ensure!(seen["probes"].as_i64() >= Some(3) && seen["lost"] == 0, "{seen}");
        ensure!(seen["availability"]["target"] == "90" && seen["availability"]["met"] == true, "{seen}");
        ensure!(seen["rpo"]["met"] == true && seen["rto"]["met"] == true && seen["errorBudget"].is_string(), "{seen}");
        ensure!(seen["latencyP99"]["met"] == false && seen["latencyP99"]["observed"].is_string(), "{seen}");

        // Seen by nobody, and nobody's use.
        let version = status(&contract)["versions"][0].clone();
        ensure!(version["use"]["consumers"].as_i64().unwrap_or_default() == 0, "{version}");
        let found = drain(&context.broker, &context.namespace, &format!("subscription.{}.all", context.namespace)).await?;
        ensure!(found.is_empty(), "a subscriber got {found:?}");
        let way = format!("exchanges/{}/entente.probe", context.namespace);
        ensure!(context.broker.get(&way).await?.is_some(), "there is no {way}");

        // No longer asked for, it is no longer reported, and its way is gone.
        contracts.patch(NAME, json!({"spec": {"assurances": null}})).await?;
        contracts.wait_state(NAME, "is measured no more", seconds(10), |contract| assurances_of(contract).is_null()).await?;
        wait_until("the way of the probes is gone", seconds(10), async || Ok(context.broker.get(&way).await?.is_none()))
            .await
            .map(drop)
    })
    .await
}
