//! MQTT 5 by a client of others, on a Broker that has it on: how a virtual host is chosen, and the topics of a Client.

use anyhow::{Context, Result, ensure};
use entente_amqp::{Outcome, Outgoing, address};
use entente_core::client::diff::CLOSING;
use entente_crds::{Broker, Client, Queue};
use entente_e2e::amqp::{drain, send_to};
use entente_e2e::broker::BrokerAccess;
use entente_e2e::client_programs::{Binding, Clients, Program};
use entente_e2e::cluster::{Cluster, SYSTEM};
use entente_e2e::object::{Objects, status};
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_until};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::Api;
use kube::api::DeleteParams;
use serde_json::{Value, json};

#[tokio::test]
async fn mqtt_5_meets_amqp_in_a_virtual_host() -> Result<()> {
    let programs = Clients::installed().await?;
    let cluster = Cluster::connect().await?;
    with_test_context("mqtt", async |context| {
        let brokers: Objects<Broker> = Objects::of(&cluster, SYSTEM);
        let admitted =
            json!({"from": "Selector", "selector": {"matchLabels": {"kubernetes.io/metadata.name": context.namespace}}});
        let spec = json!({"replicas": 1, "storage": {"size": "1Gi"}, "channels": {"mqtt": true}, "allowedNamespaces": admitted});
        // Of its own name each time: what was known of another one must not matter.
        brokers.create(&context.namespace, spec).await?;
        if let Err(error) = brokers.wait_ready(&context.namespace, seconds(120)).await {
            remove(&cluster, &context.namespace).await?;
            return Err(error);
        }
        let broker = BrokerAccess::of(&cluster, SYSTEM, &context.namespace).await?;
        let service = cluster.services(SYSTEM).get(&context.namespace).await?;
        let address = service.spec.and_then(|spec| spec.cluster_ip).context("the Broker's Service has no address")?;
        let outcome = Box::pin(meet(context, &programs, &broker, &address)).await;
        remove(&cluster, &context.namespace).await?;
        outcome
    })
    .await
}

/// Removes the Broker and its volume.
async fn remove(cluster: &Cluster, broker: &str) -> Result<()> {
    let brokers: Objects<Broker> = Objects::of(cluster, SYSTEM);
    if brokers.api.get_opt(broker).await?.is_some() {
        brokers.delete(broker).await?;
        brokers.wait_deleted(broker, seconds(60)).await?;
    }
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(cluster.client.clone(), SYSTEM);
    let claim = format!("data-{broker}-broker-0");
    if claims.get_opt(&claim).await?.is_some() {
        claims.delete(&claim, &DeleteParams::default()).await?;
    }
    Ok(())
}

async fn meet(context: &TestContext, programs: &Clients, broker: &BrokerAccess, address_of_broker: &str) -> Result<()> {
    let host = &context.namespace;
    let queues: Objects<Queue> = Objects::of(&context.cluster, host);
    let reference = json!({"name": host, "namespace": SYSTEM});
    queues.create_ready("readings", json!({"brokerRef": reference})).await?;

    // A Client's user comes in, to the virtual host before its name, and may do nothing there over MQTT.
    let clients: Objects<Client> = Objects::of(&context.cluster, host);
    let access = json!([{"name": "readings", "queueRef": {"name": "readings"}, "verbs": ["Send", "Receive"]}]);
    let client = clients.create_ready("meter", json!({"brokerRef": reference, "access": access})).await?;
    let secret = status(&client)["binding"]["name"].as_str().context("no Secret is named")?.to_owned();
    let secret = context.cluster.secrets(host).get(&secret).await?;
    let binding = Binding::mount(&secret, address_of_broker.to_owned())?;
    let reading = |number: i64| json!([{"payload": format!("{number}"), "qos": 1, "properties": {"userProperties": {"unit": "kWh"}, "contentType": "text/plain"}}]);
    // RabbitMQ says no to a subscription, and ends the connection of who publishes.
    for (arguments, input, answer) in [
        (["publish", "meters/1"].as_slice(), Some(reading(0)), "closed the connection"),
        (&["subscribe", "s", "meters/#"], None, "Not authorized"),
    ] {
        let refused: Result<Value> = programs.run(Program::Mqtt, &binding, arguments, input.as_ref()).await;
        let error = format!("{:#}", refused.err().with_context(|| format!("{arguments:?} was allowed"))?);
        ensure!(error.contains(answer), "{arguments:?}: {error}");
    }

    // One that declares topics.
    let topics = json!({"publish": ["meters/+"], "subscribe": ["meters/#"]});
    let client = clients.create_ready("display", json!({"brokerRef": reference, "mqtt": topics})).await?;
    let secret = status(&client)["binding"]["name"].as_str().context("no Secret is named")?.to_owned();
    let device = Binding::mount(&context.cluster.secrets(host).get(&secret).await?, address_of_broker.to_owned())?;
    let (user, password) = (device.field("username")?, device.field("password")?);
    ensure!(device.field("mqtt-username")? == format!("{host}:{user}") && device.field("mqtt-port")? == "8883");
    ensure!(device.field("mqtt-uri")?.starts_with(&format!("mqtts://{host}%3A{user}:{password}@")));
    for (arguments, input, answer) in [
        (["publish", "meters/7/state"].as_slice(), Some(reading(0)), "closed the connection"),
        (&["subscribe", "s", "#"], None, "Not authorized"),
        (&["subscribe", "s", "+/7"], None, "Not authorized"),
    ] {
        let refused: Result<Value> = programs.run(Program::Mqtt, &device, arguments, input.as_ref()).await;
        let error = format!("{:#}", refused.err().with_context(|| format!("{arguments:?} was allowed"))?);
        ensure!(error.contains(answer), "{arguments:?}: {error}");
    }
    // Without a permission for topics RabbitMQ allows all of them.
    let permission = format!("topic-permissions/{host}/{user}");
    let limits = broker.get(&permission).await?;
    broker.delete(&permission).await?;
    wait_until("the limits are back", seconds(10), async || Ok(broker.get(&permission).await? == limits)).await?;
    // The operator then closes the user's connections, which may have used the gap.
    let is_marked = async || {
        anyhow::Ok(broker.get(&format!("users/{user}")).await?.context("no user")?["tags"].to_string().contains(CLOSING))
    };
    wait_until("the connections are closed", seconds(30), async || Ok(!is_marked().await?)).await?;

    // From MQTT to MQTT, and to a Queue that is bound to MQTT's exchange.
    let key = json!({"routing_key": "meters.#"});
    let (bound, why) = broker.post(&format!("bindings/{host}/e/amq.topic/q/readings"), key).await?;
    ensure!(bound.is_success(), "{why}");
    let granted: Vec<u8> = programs.run(Program::Mqtt, &device, &["subscribe", "display", "meters/+"], None).await?;
    ensure!(granted == [1], "{granted:?}");
    let codes: Vec<u8> = programs.run(Program::Mqtt, &device, &["publish", "meters/7"], Some(&reading(42))).await?;
    ensure!(codes == [0], "{codes:?}");
    let connection = broker.connect(host).await?;
    let mut receiver = connection.receiver(&address::queue("readings"), 1).await?;
    let delivery = receiver.recv_timeout(seconds(10)).await?;
    receiver.accept(&delivery).await?;
    let body = delivery.content.as_ref().map_err(|error| anyhow::anyhow!("{error:?}"))?;
    let shown = format!("{body:?}");
    ensure!(shown.contains("kWh") && shown.contains("text/plain"), "{shown}");
    receiver.close().await?;
    connection.close().await?;

    // And from AMQP 1.0 to MQTT. The session waited for both without a connection.
    let message = Outgoing::new("m1".to_owned(), "43".to_owned()).property("unit", "kWh");
    let outcomes = send_to(broker, host, &address::exchange("amq.topic", "meters.8"), vec![message]).await?;
    ensure!(outcomes == [Outcome::Accepted], "{outcomes:?}");
    let got: Vec<Value> = programs.run(Program::Mqtt, &device, &["receive", "display", "2"], None).await?;
    let seen = |index: usize| (&got[index]["topic"], &got[index]["payload"], &got[index]["properties"]["userProperties"]["unit"]);
    ensure!(seen(0) == (&json!("meters/7"), &json!("42"), &json!("kWh")), "{got:?}");
    ensure!(seen(1) == (&json!("meters/8"), &json!("43"), &json!("kWh")), "{got:?}");
    ensure!(drain(broker, host, "readings").await? == ["m1"], "what came over AMQP goes to the Queue too");

    // The virtual host is the part before the colon: without the right to it there is no connection.
    let (name, ca) = (device.field("host")?, device.field("ca.crt")?);
    let files = [
        ("host", name.as_str()),
        ("virtual-host", "/"),
        ("username", user.as_str()),
        ("password", password.as_str()),
        ("ca.crt", ca.as_str()),
    ];
    let elsewhere = Binding::of(files.into_iter().map(|(key, value)| (key, value.as_bytes())), address_of_broker.to_owned())?;
    let answer: Result<Value> = programs.run(Program::Mqtt, &elsewhere, &["publish", "meters/7"], Some(&reading(1))).await;
    let error = format!("{:#}", answer.err().context("another virtual host was let in")?);
    ensure!(error.to_lowercase().contains("not authorized") || error.contains("135"), "{error}");

    queues.patch("readings", json!({"spec": {"deletionPolicy": "Delete"}})).await?;
    queues.delete("readings").await?;
    queues.wait_deleted("readings", seconds(30)).await?;
    for client in ["meter", "display"] {
        clients.delete(client).await?;
        clients.wait_deleted(client, seconds(30)).await?;
    }
    Ok(())
}
