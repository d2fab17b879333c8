//! `ServiceContract`s: versions by real messages, what may be changed, and the end of a version.

use anyhow::{Context, Result, ensure};
use entente_amqp::{Outcome, Outgoing, address};
use entente_crds::{Client, ServiceContract, Subscription};
use entente_e2e::amqp::{drain, send_to};
use entente_e2e::object::{Objects, condition, is_ready, status};
use entente_e2e::operator::metrics_of_the_leader;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_until};
use jiff::{SignedDuration, Timestamp};
use kube::api::{ListParams, Patch, PatchParams};
use serde_json::{Value, json};

use super::client;

pub const NAME: &str = "orders";

pub fn contracts(context: &TestContext) -> Objects<ServiceContract> {
    Objects::of(&context.cluster, &context.namespace)
}

fn subscriptions(context: &TestContext) -> Objects<Subscription> {
    Objects::of(&context.cluster, &context.namespace)
}

fn clients(context: &TestContext) -> Objects<Client> {
    Objects::of(&context.cluster, &context.namespace)
}

fn version(name: &str, state: &str, properties: &Value) -> Value {
    let schema = json!({"type": "object", "properties": properties, "required": ["id"]});
    let message = json!({"operation": "placed", "format": "JsonSchema", "schema": schema.to_string()});
    json!({"name": name, "desiredState": state, "messages": [message]})
}

pub fn spec(versions: &Value) -> Value {
    json!({
        "owner": "team orders",
        "lifecycle": {"minimumDeprecationNotice": "3s", "quietPeriod": "2s"},
        "operations": [{"name": "placed", "action": "Send"}],
        "versions": versions,
    })
}

pub fn two_versions() -> Value {
    json!([
        version("v1", "Active", &json!({"id": {"type": "string"}})),
        version("v2", "Active", &json!({"id": {"type": "string"}, "amount": {"type": "integer"}})),
    ])
}

fn to(version: &str) -> String {
    address::exchange(&format!("contract.{NAME}.{version}.placed"), "")
}

fn reference(version: &str) -> Value {
    json!({"name": NAME, "version": version, "operation": "placed"})
}

fn queue_of(context: &TestContext, name: &str) -> String {
    format!("subscription.{}.{name}", context.namespace)
}

pub async fn subscribe(context: &TestContext, name: &str, version: &str) -> Result<()> {
    let spec = json!({"contractRef": reference(version), "deletionPolicy": "Delete"});
    subscriptions(context).create_ready(name, spec).await.map(drop)
}

/// One version changed, the others as they are: lists are replaced whole by a merge patch.
pub async fn change(context: &TestContext, name: &str, change: &Value) -> Result<()> {
    let contract = contracts(context).api.get(NAME).await?;
    let mut versions = serde_json::to_value(&contract.spec.versions)?;
    let all = versions.as_array_mut().context("no versions")?;
    let version = all.iter_mut().find(|version| version["name"] == name).context("no such version")?;
    for (field, value) in change.as_object().context("no change")? {
        version[field] = value.clone();
    }
    contracts(context).patch(NAME, json!({"spec": {"versions": versions}})).await.map(drop)
}

pub fn deprecated(after: SignedDuration) -> Value {
    let at = Timestamp::now().saturating_add(after).unwrap_or(Timestamp::MAX);
    json!({"desiredState": "Deprecated", "successor": "v2", "reason": "v2 has amounts", "sunsetAt": format!("{at:.0}")})
}

/// The API server refuses a change, and says why.
async fn is_refused(context: &TestContext, name: &str, wanted: &Value, word: &str) -> Result<()> {
    let Err(error) = change(context, name, wanted).await else { anyhow::bail!("{wanted} was taken") };
    ensure!(format!("{error:#}").contains(word), "{wanted} was refused by other words: {error:#}");
    Ok(())
}

pub fn of_version<'a>(reported: &'a Value, name: &str) -> &'a Value {
    reported["versions"].as_array().and_then(|all| all.iter().find(|version| version["name"] == name)).unwrap_or(&Value::Null)
}

pub async fn version_is(context: &TestContext, name: &str, what: &str, is: impl Fn(&Value) -> bool) -> Result<()> {
    let is_reached = |contract: &ServiceContract| is(of_version(&status(contract), name));
    contracts(context).wait_state(NAME, &format!("{name} {what}"), seconds(25), is_reached).await.map(drop)
}

pub async fn sends(context: &TestContext, version: &str, name: &str) -> Result<()> {
    let outcomes = send_to(&context.broker, &context.namespace, &to(version), vec![Outgoing::new(name.to_owned(), "{}")]).await?;
    ensure!(outcomes == [Outcome::Accepted], "{version}: {outcomes:?}");
    Ok(())
}

pub async fn got(context: &TestContext, subscription: &str, expected: &[&str]) -> Result<()> {
    let found = drain(&context.broker, &context.namespace, &queue_of(context, subscription)).await?;
    ensure!(found == expected, "{subscription} got {found:?}, not {expected:?}");
    Ok(())
}

#[tokio::test]
async fn a_new_version_feeds_the_subscribers_of_the_old_one() -> Result<()> {
    with_test_context("contract", async |context| {
        contracts(context).create_ready(NAME, spec(&two_versions())).await?;
        subscribe(context, "old", "v1").await?;
        subscribe(context, "new", "v2").await?;
        sends(context, "v1", "m1").await?;
        sends(context, "v2", "m2").await?;
        got(context, "old", &["m1", "m2"]).await?;
        got(context, "new", &["m2"]).await?;

        // One that cannot be read by the old ones' readers is not offered, and disturbs nobody.
        let mut three = two_versions();
        let incompatible = version("v3", "Active", &json!({"id": {"type": "integer"}}));
        three.as_array_mut().context("no list")?.push(incompatible);
        let Err(error) = contracts(context).patch(NAME, json!({"spec": {"versions": three}})).await else {
            anyhow::bail!("what v1's readers cannot read was taken");
        };
        let error = format!("{error:#}");
        ensure!(error.contains("v3 is not compatible with v1") && error.contains("/properties/id"), "{error}");
        sends(context, "v2", "m3").await?;
        got(context, "old", &["m3"]).await?;

        // What somebody takes away behind our back comes again.
        context.broker.delete(&format!("exchanges/{}/contract.{NAME}.v1.placed.out", context.namespace)).await?;
        let comes = async || {
            sends(context, "v2", "m4").await?;
            Ok(drain(&context.broker, &context.namespace, &queue_of(context, "old")).await? == ["m4"])
        };
        wait_until("v1's subscriber is fed again", seconds(20), comes).await.map(drop)
    })
    .await
}

/// What was stored while no webhook validated must not be stuck: its messages are fixed, but it was never offered and can be taken back.
#[tokio::test]
async fn without_admission_the_status_reports_a_break_and_it_can_be_fixed() -> Result<()> {
    with_test_context("contract-unseen", async |context| {
        let label = Patch::Merge(json!({"metadata": {"labels": {"entente.dev/admission": "ignore"}}}));
        context.cluster.namespaces().patch(&context.namespace, &PatchParams::default(), &label).await?;
        contracts(context).create_ready(NAME, spec(&two_versions())).await?;
        let with_v3 = |properties: Value| -> Result<Value> {
            let mut three = two_versions();
            three.as_array_mut().context("no list")?.push(version("v3", "Active", &properties));
            Ok(json!({"spec": {"versions": three}}))
        };
        let broken = with_v3(json!({"id": {"type": "integer"}}))?;
        // The API server may ask the webhook for a moment longer.
        let stored = async || Ok(contracts(context).patch(NAME, broken.clone()).await.is_ok());
        wait_until("it is stored", seconds(20), stored).await?;
        version_is(context, "v3", "is refused", |version| {
            let words = version["message"].as_str().unwrap_or_default();
            version["state"] == "Draft" && words.contains("v3 is not compatible with v1") && words.contains("fix: ")
        })
        .await?;
        contracts(context).wait_not_ready(NAME, "VersionRefused").await?;
        is_refused(context, "v3", &json!({"messages": version("v3", "Active", &json!({}))["messages"]}), "fixed once").await?;
        contracts(context).patch(NAME, json!({"spec": {"versions": two_versions()}})).await?;
        contracts(context).patch(NAME, with_v3(json!({"id": {"type": "string"}, "weight": {"type": "integer"}}))?).await?;
        version_is(context, "v3", "is offered", |version| version["state"] == "Active").await?;
        // What is offered stays.
        let Err(error) = contracts(context).patch(NAME, json!({"spec": {"versions": two_versions()}})).await else {
            anyhow::bail!("an offered version was removed");
        };
        ensure!(format!("{error:#}").contains("deprecate it first"), "{error:#}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_version_ends_with_notice_and_not_while_it_is_used() -> Result<()> {
    with_test_context("sunset", async |context| {
        contracts(context).create_ready(NAME, spec(&two_versions())).await?;
        subscribe(context, "mail", "v1").await?;
        let access = json!({"name": "orders", "contractRef": reference("v1"), "verbs": ["Send"]});
        client::create(context, "shop", json!({"access": [access]})).await?;
        client::is_ready(context, "shop").await?;
        let connection = client::binding(context, "shop").await?.connect().await?;
        let mut sender = connection.sender(&to("v1")).await?;
        sender.send(Outgoing::new("m1", "{}")).await?.accepted()?;

        for (wanted, word) in [
            (json!({"desiredState": "Draft"}), "never back"),
            (json!({"desiredState": "Retired"}), "one after the other"),
            (json!({"desiredState": "Deprecated"}), "needs a successor"),
            (json!({"messages": version("v1", "Active", &json!({}))["messages"]}), "fixed once"),
        ] {
            is_refused(context, "v1", &wanted, word).await?;
        }
        change(context, "v1", &deprecated(SignedDuration::from_secs(6))).await?;
        let at = Timestamp::now();
        let word =
            |found: Option<Value>| found.map(|found| format!("{} {}", found["reason"], found["message"])).unwrap_or_default();
        let has_notice =
            |text: String| ["VersionDeprecated", "v2 has amounts", "to v2", "team orders"].iter().all(|part| text.contains(part));
        let is_notified = |object: &Subscription| has_notice(word(condition(object, "ContractDeprecated")));
        subscriptions(context).wait_state("mail", "is told", seconds(10), is_notified).await?;
        let is_notified = |object: &Client| has_notice(word(condition(object, "ContractDeprecated")));
        clients(context).wait_state("shop", "is told", seconds(10), is_notified).await?;
        is_refused(context, "v1", &deprecated(SignedDuration::from_secs(-60)), "never moves earlier").await?;

        version_is(context, "v1", "is in Sunset", |version| version["state"] == "Sunset").await?;
        ensure!(Timestamp::now().duration_since(at) >= SignedDuration::from_secs(3), "the notice was shortened");
        let late = json!({"contractRef": reference("v1"), "deletionPolicy": "Delete"});
        let Err(error) = subscriptions(context).create("late", late).await else { anyhow::bail!("v1 takes in one more") };
        ensure!(format!("{error:#}").contains("takes no new bindings"), "{error:#}");
        sender.send(Outgoing::new("m2", "{}")).await?.accepted()?;
        got(context, "mail", &["m1", "m2"]).await?;
        is_refused(context, "v1", &json!({"desiredState": "Retired"}), "retirable").await?;

        // The subscriber moves, without loss; who sends still holds the version.
        subscriptions(context).patch("mail", json!({"spec": {"contractRef": {"version": "v2"}}})).await?;
        let moved = |object: &Subscription| is_ready(object) && condition(object, "ContractDeprecated").is_none();
        subscriptions(context).wait_state("mail", "is no longer told", seconds(10), moved).await?;
        version_is(context, "v1", "is used by who sends", |version| {
            version["use"]["producers"] == 1 && version["use"]["subscriptions"] == 0 && version["retirable"] != true
        })
        .await?;
        connection.close().await?;
        version_is(context, "v1", "may be retired", |version| version["retirable"] == true).await?;
        change(context, "v1", &json!({"desiredState": "Retired"})).await?;
        version_is(context, "v1", "is retired", |version| version["state"] == "Retired").await?;
        clients(context)
            .wait_state("shop", "may no longer send", seconds(10), |client| {
                condition(client, "Ready").is_some_and(|ready| ready["reason"] == "VersionRetired")
            })
            .await?;
        let closed =
            async || Ok(send_to(&context.broker, &context.namespace, &to("v1"), vec![Outgoing::new("m3", "{}")]).await.is_err());
        wait_until("v1 is closed", seconds(10), closed).await?;

        // The contract itself does not go while somebody depends on it, unless that is meant; and then not before they are gone.
        version_is(context, "v2", "is used", |version| version["use"]["subscriptions"] == 1).await?;
        let Err(error) = contracts(context).delete(NAME).await else { anyhow::bail!("it went while it was in use") };
        ensure!(format!("{error:#}").contains("1 durable subscription"), "{error:#}");
        let meant = json!({"metadata": {"annotations": {"entente.dev/delete-in-use": "orders is no more"}}});
        contracts(context).patch(NAME, meant).await?;
        contracts(context).delete(NAME).await?;
        let waits = |contract: &ServiceContract| word(condition(contract, "Ready")).contains("v2 is used by 1 Subscriptions");
        contracts(context).wait_state(NAME, "waits", seconds(10), waits).await?;
        sends(context, "v2", "m4").await?;
        subscriptions(context).delete("mail").await?;
        contracts(context).wait_deleted(NAME, seconds(15)).await.map(drop)
    })
    .await
}

/// Who tries to use v1 after its end is named in its status: who may do something else, and who may not even connect any more.
async fn refused_are_counted(context: &TestContext, moved: &client::Binding, stays: &client::Binding) -> Result<()> {
    for name in ["stays", "moved"] {
        clients(context).wait_not_ready(name, "VersionRetired").await?;
    }
    client::must_be_refused(moved, "send under v1", async |it| client::send(it, &to("v1"), "x").await).await?;
    client::send(&moved.connect().await?, &to("v2"), "m2").await?;
    ensure!(stays.connect().await.is_err(), "a Client that may do nothing connects");
    let client = |name: &str| format!("{}/{name}", context.namespace);
    let counted = |version: &Value| {
        let by = version["refused"]["by"].as_array().cloned().unwrap_or_default();
        ["stays", "moved"]
            .iter()
            .all(|name| by.iter().any(|user| user["client"] == client(name) && user["count"].as_i64() > Some(0)))
    };
    version_is(context, "v1", "tells who was refused", counted).await?;
    let contract = contracts(context).api.get(NAME).await?;
    let reported = status(&contract);
    println!("refused: {}", of_version(&reported, "v1")["refused"]);
    ensure!(of_version(&reported, "v2")["refused"].is_null(), "nobody was refused v2: {reported}");
    let text = |name: &str| format!("{} was refused v1, which is Retired", client(name));
    let has_events = async || {
        let events = context.cluster.events(&context.namespace).list(&ListParams::default()).await?;
        let notes: Vec<String> = events.into_iter().filter_map(|event| event.message).collect();
        Ok(["stays", "moved"].iter().all(|name| notes.iter().any(|note| note.starts_with(&text(name)))))
    };
    // Events wait while the operator is busy.
    wait_until("Events name them", seconds(60), has_events).await.map(drop)
}

/// Somebody who never moves does not hold a version for ever; and he has had his notice.
#[tokio::test]
async fn a_version_in_use_is_retired_with_a_reason_after_its_notice() -> Result<()> {
    with_test_context("abandoned", async |context| {
        contracts(context).create_ready(NAME, spec(&two_versions())).await?;
        subscribe(context, "mail", "v1").await?;
        subscribe(context, "other", "v2").await?;
        let access = |name: &str, version: &str| json!({"name": name, "contractRef": reference(version), "verbs": ["Send"]});
        client::create(context, "stays", json!({"access": [access("old", "v1")]})).await?;
        client::create(context, "moved", json!({"access": [access("old", "v1"), access("new", "v2")]})).await?;
        client::is_ready(context, "stays").await?;
        client::is_ready(context, "moved").await?;
        let (stays, moved) = (client::binding(context, "stays").await?, client::binding(context, "moved").await?);
        let mut ended = deprecated(SignedDuration::from_secs(5));
        ended["retireInUse"] = json!("nobody answers for mail any more");
        change(context, "v1", &ended).await?;
        is_refused(context, "v1", &json!({"desiredState": "Retired"}), "retirable").await?;
        version_is(context, "v1", "is in Sunset", |version| version["state"] == "Sunset").await?;
        sends(context, "v1", "m1").await?;
        change(context, "v1", &json!({"desiredState": "Retired"})).await?;
        let is_cut_off =
            |object: &Subscription| condition(object, "Ready").is_some_and(|ready| ready["reason"] == "VersionRetired");
        subscriptions(context).wait_state("mail", "is cut off", seconds(10), is_cut_off).await?;
        got(context, "mail", &["m1"]).await?;
        refused_are_counted(context, &moved, &stays).await?;
        let reason = |text: &str| text.contains("to Retired, whoever uses it: nobody answers for mail");
        // Events wait while there is other work.
        let has_event = async || {
            let events = context.cluster.events(&context.namespace).list(&ListParams::default()).await?;
            Ok(events.iter().any(|event| event.message.as_deref().is_some_and(reason)))
        };
        wait_until("an Event has the reason", seconds(20), has_event).await.map(drop)
    })
    .await
}

#[tokio::test]
async fn a_deleted_contract_waits_for_its_senders_and_leaves_no_metric() -> Result<()> {
    with_test_context("contract-deleted", async |context| {
        contracts(context).create_ready(NAME, spec(&two_versions())).await?;
        let access = json!({"name": "orders", "contractRef": reference("v2"), "verbs": ["Send"]});
        clients(context).create_ready("shop", json!({"access": [access]})).await?;
        change(context, "v1", &deprecated(SignedDuration::from_hours(1))).await?;
        let metric = format!("entente_contract_days_to_sunset{{namespace=\"{}\"", context.namespace);
        let has_metric = async || Ok(metrics_of_the_leader(&context.cluster).await?.contains(&metric));
        wait_until("the end of v1 is in the metrics", seconds(30), has_metric).await?;
        contracts(context).patch(NAME, json!({"metadata": {"annotations": {"entente.dev/delete-in-use": "a test"}}})).await?;
        contracts(context).delete(NAME).await?;
        let waits = |contract: &ServiceContract| condition(contract, "Ready").is_some_and(|ready| ready["reason"] == "InUse");
        contracts(context).wait_state(NAME, "waits for the Client", seconds(30), waits).await?;
        clients(context).delete("shop").await?;
        contracts(context).wait_deleted(NAME, seconds(60)).await?;
        wait_until("no alert can name the contract", seconds(30), async || Ok(!has_metric().await?)).await.map(drop)
    })
    .await
}
