//! `kubectl entente` for people on call: what they see of messages, what they send back, and who may do that.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Output, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use entente_amqp::address;
use entente_broker::admin::BrokerAdmin;
use entente_crds::Client;
use entente_e2e::amqp::drain;
use entente_e2e::cluster::SYSTEM;
use entente_e2e::object::Objects;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_until};
use k8s_openapi::api::core::v1::{Secret, ServiceAccount};
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::Api;
use kube::api::{ListParams, PostParams};
use serde_json::{Value, json};
use tokio::process::Command;

use super::redrive::{die_by_rejection, ids, take};

/// An administrator of the cluster, or a service account of the test's namespace.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Person {
    Administrator,
    Tenant,
}

/// Prepares the plugin for the test's namespace. It is killed when it is dropped.
fn command(context: &TestContext, person: Person, arguments: &[&str]) -> Result<Command> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_plugin"));
    command.args(arguments).args(["--namespace", &context.namespace]).env("KUBECONFIG", kubeconfig(context, person)?);
    command.kill_on_drop(true).stdin(Stdio::null());
    Ok(command)
}

async fn run(context: &TestContext, person: Person, arguments: &[&str]) -> Result<Output> {
    Ok(tokio::time::timeout(seconds(180), command(context, person, arguments)?.output()).await??)
}

/// Runs the plugin, which must succeed, and returns its JSON.
async fn json_output(context: &TestContext, person: Person, arguments: &[&str]) -> Result<Value> {
    Ok(serde_json::from_str(&output(context, person, &[arguments, &["-o", "json"]].concat()).await?)?)
}

/// Runs the plugin, which must succeed, and returns its output.
async fn output(context: &TestContext, person: Person, arguments: &[&str]) -> Result<String> {
    let Output { status, stdout, stderr } = run(context, person, arguments).await?;
    ensure!(status.success(), "{arguments:?}: {status}: {}", String::from_utf8_lossy(&stderr));
    Ok(String::from_utf8(stdout)?)
}

/// Returns a kubeconfig file. That of a tenant has the administrator's credentials, and acts as the service account.
fn kubeconfig(context: &TestContext, person: Person) -> Result<PathBuf> {
    let administrator =
        std::env::var_os("KUBECONFIG").map_or_else(|| "/var/lib/entente-e2e/admin.kubeconfig".into(), PathBuf::from);
    if person == Person::Administrator {
        return Ok(administrator);
    }
    let mut kubeconfig: Value = serde_yaml::from_str(&std::fs::read_to_string(administrator)?)?;
    kubeconfig["users"][0]["user"]["as"] = json!(format!("system:serviceaccount:{}:on-call", context.namespace));
    let file = std::env::temp_dir().join(format!("{}.kubeconfig", context.namespace));
    std::fs::write(&file, serde_yaml::to_string(&kubeconfig)?)?;
    Ok(file)
}

/// Creates a service account that has the built-in role `edit` in the namespace, and nothing elsewhere.
async fn create_tenant(context: &TestContext) -> Result<()> {
    let (client, namespace) = (&context.cluster.client, context.namespace.as_str());
    let account: ServiceAccount = serde_json::from_value(json!({"metadata": {"name": "on-call"}}))?;
    Api::namespaced(client.clone(), namespace).create(&PostParams::default(), &account).await?;
    let binding: RoleBinding = serde_json::from_value(json!({
        "metadata": {"name": "on-call"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "edit"},
        "subjects": [{"kind": "ServiceAccount", "name": "on-call", "namespace": namespace}],
    }))?;
    Api::namespaced(client.clone(), namespace).create(&PostParams::default(), &binding).await?;
    Ok(())
}

async fn events(context: &TestContext, reason: &str) -> Result<Vec<String>> {
    let events = context.cluster.events(&context.namespace).list(&ListParams::default()).await?;
    Ok(events
        .items
        .into_iter()
        .filter(|event| event.reason.as_deref() == Some(reason))
        .filter_map(|event| event.message)
        .collect())
}

#[tokio::test]
async fn dead_letters_are_seen_as_they_are_and_sent_back() -> Result<()> {
    with_test_context("on-call", async |context| {
        let administrator = Person::Administrator;
        context.create_with_dead_letters("orders", json!({})).await?;
        die_by_rejection(context, "orders", 300).await?;

        let begin = Instant::now();
        let text = output(context, administrator, &["messages", "orders", "--dead", "-o", "json"]).await?;
        println!("on-call: the first 100 of 300 dead letters took {:?}", begin.elapsed());
        let list: Value = serde_json::from_str(&text)?;
        let messages = list["messages"].as_array().context("no messages")?;
        let numbers: Vec<usize> = messages.iter().filter_map(|message| message["id"].as_str()?.parse().ok()).collect();
        ensure!(numbers == (0..100).collect::<Vec<usize>>(), "{numbers:?}");
        ensure!(messages.iter().all(|message| message["deaths"][0]["reason"] == "rejected"), "{}", messages[0]);
        ensure!(messages[7]["body"] == "body 7" && messages[7]["applicationProperties"]["amount"] == 7, "{}", messages[7]);

        let few = ["messages", "orders", "--dead", "--filter", "amount >= 250 AND country = 'NL'", "-o", "json"];
        let list: Value = serde_json::from_str(&output(context, administrator, &few).await?)?;
        ensure!(list["messages"].as_array().is_some_and(|messages| messages.len() == 25), "{list}");
        let nothing = run(context, administrator, &["messages", "orders"]).await?;
        ensure!(nothing.status.code() == Some(1), "an empty queue has messages");

        wait_until("status names the dead letters and what to do", seconds(60), async || {
            let shown = String::from_utf8(run(context, administrator, &["status"]).await?.stdout)?;
            ensure!(shown.contains("300 dead letters") && shown.contains("messages orders --dead"), "{shown}");
            Ok(true)
        })
        .await?;

        output(context, administrator, &["redrive", "orders", "--limit", "10"]).await?;
        let printed = output(context, administrator, &["redrive", "orders"]).await?;
        ensure!(printed.starts_with("290 messages sent, 0 stay"), "{printed}");
        let received = take(context, "orders").await?;
        ensure!(ids(&received) == (0..300).collect::<Vec<_>>(), "{:?}", ids(&received));
        ensure!(
            events(context, "Redrive").await?.iter().any(|event| event.contains("sent 290 dead letters")),
            "nobody knows who did it"
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn i1_ten_thousand_dead_letters_survive_looks_and_two_killed_commands() -> Result<()> {
    const DEAD: usize = 10_000;
    with_test_context("on-call-kill", async |context| {
        let administrator = Person::Administrator;
        context.create_with_dead_letters("orders", json!({})).await?;
        die_by_rejection(context, "orders", DEAD).await?;
        let look = async || json_output(context, administrator, &["messages", "orders", "--dead"]).await;
        ensure!(look().await? == look().await?, "looking has changed the order or a delivery count");

        let mut reported = 0;
        for sent in [1_000, 3_000] {
            let mut redrive =
                command(context, administrator, &["redrive", "orders", "--rate", "500"])?.stderr(Stdio::piped()).spawn()?;
            wait_until("a part is sent", seconds(120), async || Ok(context.messages("orders").await? >= Some(sent))).await?;
            redrive.start_kill()?;
            let notes = String::from_utf8(redrive.wait_with_output().await?.stderr)?;
            reported +=
                notes.lines().filter_map(|line| line.strip_prefix("up to ")?.split(' ').next()?.parse::<u64>().ok()).sum::<u64>();
            wait_until("the broker has noticed the kill", seconds(90), async || {
                let queues = context.broker.admin.read_queues(&context.namespace).await?;
                Ok(queues.get("orders.dead").and_then(|queue| queue.counts).is_some_and(|counts| counts.unacknowledged == 0))
            })
            .await?;
        }
        let summary = json_output(context, administrator, &["redrive", "orders"]).await?;
        reported += summary["duplicatesAtMost"].as_u64().context("no number of duplicates")?;
        let received = drain(&context.broker, &context.namespace, "orders").await?;
        let distinct = received.iter().collect::<BTreeSet<_>>().len();
        let duplicates = u64::try_from(received.len() - distinct)?;
        println!("on-call: {distinct} of {DEAD} came back, {duplicates} twice; the commands reported up to {reported}");
        ensure!(distinct == DEAD && duplicates <= reported, "{summary}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_message_is_sent_watched_retried_and_purged() -> Result<()> {
    with_test_context("on-call-one", async |context| {
        let administrator = Person::Administrator;
        let plugin = async |arguments: &[&str]| json_output(context, administrator, arguments).await;
        context.create_with_dead_letters("orders", json!({"retryDelay": "1h"})).await?;
        let sent = plugin(&["send", "orders", "--body", "hello", "--property", "amount=3"]).await?;
        wait_until("top shows the message with its age", seconds(60), async || {
            let top = plugin(&["top", "--interval", "1"]).await?;
            ensure!(
                top[0]["ready"] == 1 && top[0]["oldestSeconds"].as_i64() > Some(0) && top[0]["settledPerSecond"] == 0.0,
                "{top}"
            );
            Ok(true)
        })
        .await?;

        let connection = context.broker.connect(&context.namespace).await?;
        let mut receiver = connection.receiver(&address::queue("orders"), 1).await?;
        let delivery = receiver.recv_timeout(seconds(30)).await?;
        ensure!(delivery.message_id().as_deref() == sent["id"].as_str(), "{sent}");
        receiver.modify(&delivery, true, false).await?;
        receiver.close().await?;
        connection.close().await?;
        wait_until("the delay is ended", seconds(30), async || Ok(plugin(&["retry-now", "orders"]).await?["retried"] == 1))
            .await?;

        let unasked = run(context, administrator, &["purge", "orders"]).await?;
        ensure!(String::from_utf8_lossy(&unasked.stderr).contains("add --yes"), "{unasked:?}");
        ensure!(plugin(&["purge", "orders", "--yes"]).await?["purged"] == 1);
        for reason in ["MessageSent", "RetryNow", "Purge"] {
            ensure!(!events(context, reason).await?.is_empty(), "there is no Event {reason}");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_plan_names_the_changes_and_makes_none() -> Result<()> {
    with_test_context("on-call-plan", async |context| {
        context.create_with_dead_letters("orders", json!({})).await?;
        let file = std::env::temp_dir().join(format!("{}.yaml", context.namespace));
        std::fs::write(&file, "{apiVersion: entente.dev/v1alpha1, kind: Queue, metadata: {name: orders}, spec: {maxLength: 7}}")?;
        let planned = run(context, Person::Administrator, &["plan", "-f", &file.to_string_lossy()]).await?;
        std::fs::remove_file(file)?;
        ensure!(String::from_utf8_lossy(&planned.stdout).contains("policy entente.queue.orders"), "{planned:?}");
        ensure!(planned.status.code() == Some(1) && context.queues().get("orders").await?.spec.max_length.is_none());
        Ok(())
    })
    .await
}

/// I3: with the built-in role `edit` in the own namespace, and no right in any other.
#[tokio::test]
async fn i3_a_tenant_sees_own_messages_and_no_others() -> Result<()> {
    with_test_context("on-call-tenant", async |context| {
        let tenant = Person::Tenant;
        create_tenant(context).await?;
        context.create_with_dead_letters("orders", json!({})).await?;
        context.create_with_dead_letters("salaries", json!({})).await?;
        die_by_rejection(context, "orders", 20).await?;
        let nobody = run(context, tenant, &["messages", "orders", "--dead"]).await?;
        ensure!(String::from_utf8_lossy(&nobody.stderr).contains("no Client of this namespace may Receive"), "{nobody:?}");

        let access = json!([{"name": "orders", "queueRef": {"name": "orders"}, "verbs": ["Send", "Receive"]}]);
        let clients = Objects::<Client>::of(&context.cluster, &context.namespace);
        clients.create_ready("worker", json!({"access": access})).await?;
        let begin = Instant::now();
        let text = output(context, tenant, &["messages", "orders", "--dead", "-o", "json"]).await?;
        println!("on-call: a tenant's first look took {:?}", begin.elapsed());
        let list: Value = serde_json::from_str(&text)?;
        ensure!(list["messages"].as_array().is_some_and(|messages| messages.len() == 20), "{list}");
        // The command would choose no such Client, and the broker refuses it anyhow.
        let other = run(context, tenant, &["messages", "salaries", "--as-client", "worker"]).await?;
        ensure!(String::from_utf8_lossy(&other.stderr).contains("may not receive from this queue"), "{other:?}");

        let top = json_output(context, tenant, &["top", "--interval", "1"]).await?;
        ensure!(top[0]["name"] == "orders" && top[0]["deadLetters"] == 20 && top[0]["oldestSeconds"] == 0, "{top}");
        ensure!(top[1]["name"] == "salaries" && top[1]["oldestSeconds"].is_null(), "{top}");

        let printed = output(context, tenant, &["redrive", "orders"]).await?;
        ensure!(printed.starts_with("20 messages sent, 0 stay"), "{printed}");
        ensure!(take(context, "orders").await?.len() == 20);
        let done = events(context, "Redrive").await?;
        ensure!(done.iter().any(|event| event.contains(":on-call sent 20")), "{done:?}");
        wait_until("nothing is left of the relay", seconds(20), async || {
            let pods = context.cluster.pods(&context.namespace).list(&ListParams::default()).await?;
            Ok(pods.items.is_empty())
        })
        .await?;
        Ok(())
    })
    .await
}

/// I8: each value of each Secret that the report could have come across.
#[tokio::test]
async fn i8_a_report_has_no_credential() -> Result<()> {
    with_test_context("on-call-report", async |context| {
        context.create_ready("orders", json!({})).await?;
        let access = json!([{"name": "orders", "queueRef": {"name": "orders"}, "verbs": ["Receive"]}]);
        Objects::<Client>::of(&context.cluster, &context.namespace).create_ready("worker", json!({"access": access})).await?;
        let report = output(context, Person::Administrator, &["report", "--file", "-"]).await?;
        for expected in ["orders", "main-broker-0", "entente-operator", "logs:"] {
            ensure!(report.contains(expected), "there is no {expected} in the report");
        }
        let mut checked = 0;
        for namespace in [SYSTEM, &context.namespace] {
            let secrets: Api<Secret> = context.cluster.secrets(namespace);
            for secret in secrets.list(&ListParams::default()).await?.items {
                for (key, value) in secret.data.unwrap_or_default().into_iter().filter(|(key, _)| is_credential(key)) {
                    let value = String::from_utf8_lossy(&value.0).trim().to_owned();
                    // The lines of a private key, each for itself.
                    for part in value.lines().filter(|line| line.len() >= 16 && !line.starts_with("-----")) {
                        ensure!(!report.contains(part), "the report has {key} of the Secret {:?}", secret.metadata.name);
                        checked += 1;
                    }
                }
            }
        }
        ensure!(checked > 20, "only {checked} credentials were looked for");
        Ok(())
    })
    .await
}

/// Returns whether a key of a Secret holds something that nobody else may know. Others, such as the host, are in the report.
fn is_credential(key: &str) -> bool {
    ["password", "cookie", "tls.key", "ca.key", "uri", "admin.conf", "definitions.json"].iter().any(|secret| key.contains(secret))
}

#[tokio::test]
async fn i10_status_shows_a_broker_that_serves_nothing() -> Result<()> {
    with_test_context("on-call-broker", async |context| {
        let output = Command::new(env!("CARGO_BIN_EXE_plugin"))
            .args(["status", "--namespace", SYSTEM])
            .env("KUBECONFIG", kubeconfig(context, Person::Administrator)?)
            .output()
            .await?;
        ensure!(String::from_utf8_lossy(&output.stdout).contains(&format!("broker    {SYSTEM}/main")), "{output:?}");
        Ok(())
    })
    .await
}
