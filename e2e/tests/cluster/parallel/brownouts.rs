//! Brown-outs: a deprecated version is closed for a short while, as it was announced, and nothing is lost by it.

use anyhow::{Context, Result, ensure};
use entente_amqp::{Outgoing, address};
use entente_crds::{Client, ServiceContract, Subscription};
use entente_e2e::amqp::{drain, send_to};
use entente_e2e::object::{Objects, condition, is_ready, status};
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_until};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::client;

const NAME: &str = "orders";
/// Looks, writes and the way to the broker, on a machine that does other things as well.
const LATE: SignedDuration = SignedDuration::from_secs(5);

fn contracts(context: &TestContext) -> Objects<ServiceContract> {
    Objects::of(&context.cluster, &context.namespace)
}

fn version(name: &str, state: &str) -> Value {
    let message = json!({"operation": "placed", "format": "JsonSchema", "schema": "{\"type\": \"object\"}"});
    json!({"name": name, "desiredState": state, "messages": [message]})
}

fn spec() -> Value {
    json!({
        "owner": "team orders",
        "lifecycle": {
            "minimumDeprecationNotice": "20s",
            "quietPeriod": "2s",
            "brownouts": [{"beforeSunset": "12s", "lasts": "8s", "announcedBefore": "3s"}],
        },
        "operations": [{"name": "placed", "action": "Send"}],
        "versions": [version("v1", "Active"), version("v2", "Active")],
    })
}

fn reference(version: &str) -> Value {
    json!({"name": NAME, "version": version, "operation": "placed"})
}

fn to(version: &str) -> String {
    address::exchange(&format!("contract.{NAME}.{version}.placed"), "")
}

/// The brown-out of v1, once it is in this state.
async fn brownout(context: &TestContext, state: &str) -> Result<(Timestamp, Timestamp)> {
    let found = |contract: &ServiceContract| {
        let reported = status(contract);
        let v1 = reported["versions"].as_array()?.iter().find(|version| version["name"] == "v1")?.clone();
        let known = v1["brownouts"].as_array()?.first()?.clone();
        (known["state"] == state).then_some(known)
    };
    let what = format!("has a brown-out that is {state}");
    let contract = contracts(context).wait_state(NAME, &what, seconds(20), |contract| found(contract).is_some()).await?;
    let known = found(&contract).context("it has none")?;
    let date = |field: &str| -> Result<Timestamp> { Ok(known[field].as_str().context("no date")?.parse()?) };
    Ok((date("startsAt")?, date("endsAt")?))
}

/// Checks what an object reports: status and reason of its condition.
fn condition_is(condition: Option<Value>, status: &str, reason: &str, word: &str) -> bool {
    let found = condition.unwrap_or_default();
    let message = found["message"].as_str().unwrap_or_default();
    found["status"] == status && found["reason"] == reason && message.contains(word) && message.contains("to v2")
}

#[tokio::test]
async fn a_brownout_is_announced_held_and_lifted_in_time() -> Result<()> {
    with_test_context("brownout", async |context| {
        contracts(context).create_ready(NAME, spec()).await?;
        let subscriptions = Objects::<Subscription>::of(&context.cluster, &context.namespace);
        let clients = Objects::<Client>::of(&context.cluster, &context.namespace);
        let queue = format!("subscription.{}.mail", context.namespace);
        subscriptions.create_ready("mail", json!({"contractRef": reference("v1"), "deletionPolicy": "Delete"})).await?;
        let access = json!([
            {"name": "old", "contractRef": reference("v1"), "verbs": ["Send"]},
            {"name": "new", "contractRef": reference("v2"), "verbs": ["Send"]},
            {"name": "mail", "subscriptionRef": {"name": "mail"}, "verbs": ["Receive"]},
        ]);
        client::create(context, "shop", json!({"access": access})).await?;
        client::is_ready(context, "shop").await?;
        let binding = client::binding(context, "shop").await?;
        let connection = binding.connect().await?;
        client::send(&connection, &to("v1"), "m1").await?;

        // Announced with the deprecation, on the objects of those who depend on it.
        let mut v1 = version("v1", "Deprecated");
        let sunset = Timestamp::now().saturating_add(SignedDuration::from_secs(20))?;
        for (field, value) in [("successor", "v2"), ("reason", "v2 has amounts"), ("sunsetAt", format!("{sunset:.0}").as_str())] {
            v1[field] = json!(value);
        }
        contracts(context).patch(NAME, json!({"spec": {"versions": [v1, version("v2", "Active")]}})).await?;
        let (starts, ends) = brownout(context, "Announced").await?;
        ensure!(ends.duration_since(starts) == SignedDuration::from_secs(8), "from {starts} to {ends}");
        let word = format!("from {starts} to {ends}");
        let announced = |found: Option<Value>| condition_is(found, "False", "BrownoutAnnounced", &word);
        subscriptions
            .wait_state("mail", "is told", seconds(5), |object| announced(condition(object, "ContractBrownout")))
            .await?;
        clients.wait_state("shop", "is told", seconds(5), |object| announced(condition(object, "ContractBrownout"))).await?;
        client::send(&connection, &to("v1"), "m2").await?;
        ensure!(Timestamp::now() < starts, "this machine is too slow for the dates of the test");

        // On: as at retirement, for those who use the version, and for them alone.
        brownout(context, "Underway").await?;
        ensure!(Timestamp::now() >= starts, "it began before {starts}");
        let message = clients.wait_not_ready("shop", "VersionBrownout").await?;
        ensure!(message.contains(&format!("closed until {ends}")), "{message}");
        tokio::time::timeout(seconds(3), connection.ended()).await.context("the connection is still open")?;
        client::must_be_refused(&binding, "send under v1", async |it| client::send(it, &to("v1"), "x").await).await?;
        client::must_be_refused(&binding, "receive", async |it| it.receiver(&address::queue(&queue), 1).await.map(drop)).await?;
        client::send(&binding.connect().await?, &to("v2"), "m3").await?;
        let on = |object: &Subscription| {
            is_ready(object) && condition_is(condition(object, "ContractBrownout"), "True", "VersionBrownout", "is closed until")
        };
        subscriptions.wait_state("mail", "is told that it is on", seconds(3), on).await?;
        ensure!(Timestamp::now() < ends, "this machine is too slow for the dates of the test");

        // Lifted in time, and nothing is lost of what was accepted meanwhile.
        let ready = clients.wait_ready("shop", seconds(15)).await?;
        let late = Timestamp::now().duration_since(ends);
        ensure!(!late.is_negative() && late <= LATE, "lifted {late:#} after {ends}");
        ensure!(condition(&ready, "ContractDeprecated").is_some(), "it is not told of the deprecation any more");
        let sends = async || Ok(client::send(&binding.connect().await?, &to("v1"), "m4").await.is_ok());
        wait_until("v1 is open again", seconds(3), sends).await?;
        brownout(context, "Over").await?;
        let found = drain(&context.broker, &context.namespace, &queue).await?;
        ensure!(found == ["m1", "m2", "m3", "m4"], "{found:?}");
        let is_cleared = |object: &Subscription| condition(object, "ContractBrownout").is_none();
        subscriptions.wait_state("mail", "is told no more", seconds(5), is_cleared).await?;

        // Who was closed out for a while has not lost its place: a version in Sunset takes in nobody else.
        let over = |contract: &ServiceContract| status(contract)["versions"][0]["state"] == "Sunset";
        contracts(context).wait_state(NAME, "v1 is in Sunset", seconds(10), over).await?;
        clients.wait_ready("shop", seconds(5)).await?;
        client::send(&binding.connect().await?, &to("v1"), "m5").await?;
        let outcome = send_to(&context.broker, &context.namespace, &to("v2"), vec![Outgoing::new("m6", "{}")]).await?;
        ensure!(outcome.iter().all(entente_amqp::Outcome::is_accepted), "{outcome:?}");
        Ok(())
    })
    .await
}
