//! KEDA's questions, by a gRPC client of others that reads the protocol's own file, through the Service.

use anyhow::{Context, Result, ensure};
use entente_e2e::amqp;
use entente_e2e::client_programs::{Binding, Clients, Program};
use entente_e2e::cluster::SYSTEM;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_for, wait_until};
use serde_json::{Value, json};

const SERVICE: &str = "entente-operator-keda";
const INVALID_ARGUMENT: i64 = 3;
const NOT_FOUND: i64 = 5;
const UNAVAILABLE: i64 = 14;

/// What KEDA has to know: whom to trust, and where to ask.
async fn binding(context: &TestContext) -> Result<Binding> {
    let secret = context.cluster.secrets(SYSTEM).get(SERVICE).await?;
    let ca_pem = secret.data.as_ref().and_then(|data| data.get("ca.crt")).context("the Secret has no ca.crt")?;
    let host = format!("{SERVICE}.{SYSTEM}.svc");
    let service = context.cluster.services(SYSTEM).get(SERVICE).await?;
    let address = service.spec.and_then(|spec| spec.cluster_ip).context("the Service has no address")?;
    Binding::of([("ca.crt", ca_pem.0.as_slice()), ("host", host.as_bytes())], address)
}

#[tokio::test]
async fn keda_is_sent_the_depth_and_woken_by_the_first_message() -> Result<()> {
    let programs = Clients::installed().await?;
    with_test_context("keda", async |context| {
        context.create_ready("orders", json!({"deletionPolicy": "Delete"})).await?;
        let binding = binding(context).await?;
        let metadata = |name: &str| json!({"kind": "Queue", "name": name, "messagesPerReplica": "20"}).to_string();
        let ask = async |call: &str, namespace: &str, metadata: &str| -> Result<Value> {
            programs.run(Program::Keda, &binding, &[call, namespace, metadata], None).await
        };
        let begin = std::time::Instant::now();
        let spec = ask("GetMetricSpec", &context.namespace, &metadata("orders")).await?;
        println!("keda: the leader was found after {:?}", begin.elapsed());
        ensure!(spec["metricSpecs"] == json!([{"metricName": "messages", "targetSize": 20, "targetSizeFloat": 20}]), "{spec}");
        // Until a node has answered for the queue, the answer is UNAVAILABLE, and KEDA asks again.
        let answered = async || {
            let answer = ask("IsActive", &context.namespace, &metadata("orders")).await?;
            ensure!(answer["code"] != UNAVAILABLE, "{answer}");
            Ok(Some(answer))
        };
        let (idle, _) = wait_for("the queue was read", seconds(30), answered).await?;
        ensure!(idle["result"] == false, "{idle}");

        // Two answers: nothing waits, and then, without being asked again, something does.
        let known = metadata("orders");
        let arguments = ["StreamIsActive", context.namespace.as_str(), known.as_str(), "2"];
        let answers = programs.run::<Value>(Program::Keda, &binding, &arguments, None);
        let sent = async {
            // How long the client takes to find the leader is chance: sent too early, the first answer would be the last.
            wait_until("the first answer came", seconds(25), async || Ok(binding.field("answered").is_ok())).await?;
            amqp::send(&context.broker, &context.namespace, "orders", 30).await
        };
        let (answers, sent) = tokio::join!(answers, sent);
        sent?;
        let answers = answers?;
        ensure!(answers == json!([{"result": false}, {"result": true}]), "{answers}");
        let depth = async || {
            let depth = ask("GetMetrics", &context.namespace, &metadata("orders")).await?;
            ensure!(
                depth["metricValues"][0]["metricValue"] == 30 && depth["metricValues"][0]["metricValueFloat"] == 30,
                "{depth}"
            );
            Ok(true)
        };
        wait_until("the depth is told", seconds(10), depth).await?;

        // I3: a trigger of another namespace reaches nothing of this one.
        let elsewhere = json!({"namespace": context.namespace, "name": "orders", "messagesPerReplica": "20"}).to_string();
        let refused = ask("GetMetrics", "default", &elsewhere).await?;
        ensure!(refused["code"] == INVALID_ARGUMENT, "{refused}");
        let refused = ask("GetMetrics", "default", &metadata("orders")).await?;
        ensure!(refused["code"] == NOT_FOUND, "{refused}");
        Ok(())
    })
    .await
}
