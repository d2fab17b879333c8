//! Real consumers, scaled on the depth of a real queue.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use entente_broker::admin::BrokerAdmin;
use entente_e2e::amqp;
use entente_e2e::cluster::Cluster;
use entente_e2e::object::status;
use entente_e2e::scaled_consumers::{Consumers, WORK};
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_for, wait_until};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use k8s_openapi::api::autoscaling::v2::HorizontalPodAutoscaler;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt};
use serde_json::{Value, json};

#[tokio::test]
async fn from_zero_on_the_first_message_and_back() -> Result<()> {
    with_test_context("scale", async |context| {
        let scaling = json!({"minReplicas": 0, "maxReplicas": 4, "messagesPerReplica": 10, "idleAfter": "3s"});
        let consumers = Consumers::begin(context, scaling, "100ms", 0).await?;
        consumers.send(1).await?;
        let took = consumers.wait_replicas("a consumer for the first message", seconds(15), |replicas| replicas == 1).await?;
        println!("0 to 1 after {took:?}");
        consumers.wait_ready(1).await?;
        consumers.send(100).await?;
        let took = consumers.wait_replicas("4 consumers for 100 messages", seconds(15), |replicas| replicas == 4).await?;
        println!("1 to 4 after {took:?}: {}", consumers.scaling_status().await?);
        let empty = async || {
            let queue = consumers.queues.api.get(WORK).await?;
            let backlog = status(&queue)["backlog"].clone();
            ensure!(backlog["ready"] == 0 && backlog["unacknowledged"] == 0, "{backlog}");
            Ok(true)
        };
        wait_until("every message is consumed", seconds(60), empty).await?;
        let took = consumers.wait_replicas("nobody while nothing waits", seconds(60), |replicas| replicas == 0).await?;
        println!("back to 0 after {took:?}: {}", consumers.scaling_status().await?);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_rate_of_a_replica_is_measured_over_amqp_1_0() -> Result<()> {
    with_test_context("scale-rate", async |context| {
        // Without a rate, replicas would be doubled after five minutes at the earliest.
        let consumers =
            Consumers::begin(context, json!({"minReplicas": 1, "maxReplicas": 3, "maxAge": "10m"}), "500ms", 1).await?;
        consumers.wait_ready(1).await?;
        consumers.send(3_000).await?;
        consumers.wait_replicas("more consumers for 25 minutes of work", seconds(90), |replicas| replicas == 3).await?;
        let measured = async || Ok(consumers.scaling_status().await?["lastDecision"]["serviceRate"].as_str().map(str::to_owned));
        let rate: f64 = wait_for("the status has the rate", seconds(30), measured).await?.0.parse()?;
        println!("a consumer that takes 500 ms was measured at {rate}/s");
        ensure!((0.1..=4.0).contains(&rate), "{rate}/s");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn another_autoscaler_and_a_zero_by_hand_are_left_alone() -> Result<()> {
    with_test_context("hands-off", async |context| {
        let scaling = json!({"minReplicas": 0, "maxReplicas": 3, "messagesPerReplica": 5});
        let consumers = Consumers::begin(context, scaling, "20s", 1).await?;
        let hpas: Api<HorizontalPodAutoscaler> = Api::namespaced(context.cluster.client.clone(), &context.namespace);
        let hpa: HorizontalPodAutoscaler = serde_json::from_value(json!({
            "metadata": {"name": "other"},
            "spec": {"minReplicas": 1, "maxReplicas": 2,
                "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": WORK},
                "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 90}}}]}
        }))?;
        hpas.create(&PostParams::default(), &hpa).await?;
        println!("{}", consumers.wait_held_back("ConflictingScaler").await?);
        consumers.send(60).await?;
        tokio::time::sleep(seconds(5)).await;
        ensure!(consumers.replicas().await? == 1, "scaled although another autoscaler acts");
        hpas.delete("other", &DeleteParams::default()).await?;
        consumers.wait_replicas("it goes on when the other is gone", seconds(60), |replicas| replicas == 3).await?;

        consumers.set_replicas(0).await?;
        println!("{}", consumers.wait_held_back("Paused").await?);
        ensure!(consumers.replicas().await? == 0, "scaled although zero was set by hand");
        consumers.set_replicas(1).await?;
        consumers.wait_replicas("it goes on from any other number", seconds(30), |replicas| replicas == 3).await?;
        consumers.apply_replicas(0).await?;
        consumers.wait_replicas("a zero that a manifest brings is no pause", seconds(30), |replicas| replicas == 3).await?;
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_target_that_is_not_there_is_reported_and_found_later() -> Result<()> {
    with_test_context("target", async |context| {
        let scaling = json!({"minReplicas": 1, "maxReplicas": 3, "messagesPerReplica": 5});
        let consumers = Consumers::begin(context, scaling, "1s", 0).await?;
        consumers.wait_replicas("the minimum", seconds(20), |replicas| replicas == 1).await?;
        let job = json!({"spec": {"scaling": {"targetRef": {"apiVersion": "batch/v1", "kind": "Job", "name": WORK}}}});
        let refused = consumers.queues.patch(WORK, job).await.err().context("a Job was admitted")?.to_string();
        ensure!(refused.contains("name a Deployment"), "{refused}");
        let patch = |name: &str| json!({"spec": {"scaling": {"targetRef": {"name": name}}}});
        consumers.queues.patch(WORK, patch("nobody")).await?;
        // The status may still say that the first target was missing: the Queue is older than its Deployment.
        let named = async || Ok(consumers.scaling_status().await?["target"] == "Deployment/nobody");
        wait_until("the new target is reported", seconds(30), named).await?;
        let reported = consumers.wait_held_back("TargetNotFound").await?;
        ensure!(
            reported["lastDecision"]["message"].as_str().is_some_and(|text| text.contains("Deployment/nobody")),
            "{reported}"
        );
        consumers.queues.patch(WORK, patch(WORK)).await?;
        let back = async || Ok(consumers.scaling_status().await?["target"] == format!("Deployment/{WORK}"));
        wait_until("the target is found", seconds(30), back).await?;
        consumers.queues.patch(WORK, json!({"spec": {"scaling": null}})).await?;
        let gone = async || Ok(consumers.scaling_status().await?.is_null());
        wait_until("without spec.scaling nothing is told of it", seconds(20), gone).await?;
        amqp::send(&context.broker, &context.namespace, WORK, 30).await?;
        tokio::time::sleep(seconds(4)).await;
        ensure!(consumers.replicas().await? == 1, "scaled although nobody asks for it");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_schedule_raises_the_fewest_while_it_is_on() -> Result<()> {
    with_test_context("schedule", async |context| {
        let far = (Timestamp::now().to_zoned(TimeZone::UTC).hour() + 12) % 24;
        let now = json!({"name": "now", "cron": "* * * * *", "timeZone": "Europe/Berlin", "duration": "1h", "minReplicas": 2});
        let later = json!({"name": "later", "cron": format!("30 {far} * * *"), "duration": "1h", "minReplicas": 4});
        let scaling = json!({"minReplicas": 0, "maxReplicas": 4, "messagesPerReplica": 10, "idleAfter": "0s",
            "behavior": {"scaleDownWindow": "0s", "scaleDownPercentPerMinute": 100}, "schedules": [now, later]});
        let consumers = Consumers::begin(context, scaling, "100ms", 0).await?;
        let took = consumers.wait_replicas("as many as the schedule asks for", seconds(15), |replicas| replicas == 2).await?;
        println!("0 to 2 after {took:?}");
        let has_schedule = async || {
            let reported = consumers.scaling_status().await?;
            ensure!(reported["schedule"] == "now" && reported["lastDecision"]["objective"] == "Schedule", "{reported}");
            Ok(true)
        };
        wait_until("the schedule is told", seconds(15), has_schedule).await?;
        // The queue is idle all the time, and the other schedule is half a day away.
        tokio::time::sleep(seconds(3)).await;
        ensure!(consumers.replicas().await? == 2, "{}", consumers.scaling_status().await?);
        consumers.queues.patch(WORK, json!({"spec": {"scaling": {"schedules": null}}})).await?;
        let took = consumers.wait_replicas("nobody without it", seconds(15), |replicas| replicas == 0).await?;
        println!("2 to 0 after {took:?}: {}", consumers.scaling_status().await?);
        let gone = async || {
            let reported = consumers.scaling_status().await?;
            ensure!(reported["desiredReplicas"] == 0 && reported.get("schedule").is_none(), "{reported}");
            Ok(true)
        };
        wait_until("no schedule is told any more", seconds(15), gone).await?;

        let wrong = json!([{"name": "mars", "cron": "0 25 * * *", "timeZone": "Mars/Base", "duration": "1h", "minReplicas": 2}]);
        let patch = json!({"spec": {"scaling": {"schedules": wrong}}});
        let dry = PatchParams { dry_run: true, ..PatchParams::default() };
        wait_until("the webhook refuses it", seconds(20), async || {
            let error =
                consumers.queues.api.patch(WORK, &dry, &Patch::Merge(&patch)).await.err().context("admitted")?.to_string();
            ensure!(error.contains("\"25\" is no hour") && error.contains("Mars/Base"), "{error}");
            Ok(true)
        })
        .await?;
        context.without_admission().await?;
        consumers.queues.patch(WORK, patch).await?;
        let error = consumers.queues.wait_not_ready(WORK, "Invalid").await?;
        ensure!(error.contains("\"25\" is no hour") && error.contains("Mars/Base"), "{error}");
        Ok(())
    })
    .await
}

/// Messages that a pod holds, by the broker's word.
async fn held(context: &TestContext, pod: &Pod) -> Result<Option<u64>> {
    let ip = pod.status.as_ref().and_then(|status| status.pod_ip.as_deref()).context("no address yet")?;
    let hosts = BTreeSet::from([ip.parse::<IpAddr>()?]);
    let connected = context.broker.admin.read_connected(&context.namespace, &hosts).await?;
    Ok(connected.first().and_then(|one| one.unsettled))
}

/// The younger one works, which Kubernetes by itself would let go first.
#[tokio::test]
async fn who_holds_a_message_stays_when_replicas_are_lowered() -> Result<()> {
    with_test_context("busy", async |context| {
        let scaling = json!({"minReplicas": 1, "maxReplicas": 2, "messagesPerReplica": 100,
            "behavior": {"scaleDownWindow": "0s", "scaleDownPercentPerMinute": 100}});
        let consumers = Consumers::begin(context, scaling, "16s", 1).await?;
        let fewest =
            async |number: i32| consumers.queues.patch(WORK, json!({"spec": {"scaling": {"minReplicas": number}}})).await;
        let receives = async |index: usize, count: Option<u64>, limit: Duration| {
            wait_until(&format!("consumer {index} holds {count:?}"), limit, async || {
                let pods = consumers.pods().await?;
                let pod = pods.get(index).context("there is no such pod yet")?;
                Ok(held(context, pod).await? == count)
            })
            .await
        };
        receives(0, Some(0), seconds(30)).await?;
        consumers.send(1).await?;
        receives(0, Some(1), seconds(5)).await?;
        // The second comes while the first works, gets the next message, and still works when the first is done. Where it was slow to come,
        // the first gets that one, too, and the second the one after it.
        // The scale-down has to happen in the time by which the second began later.
        let later = tokio::time::Instant::now() + seconds(10);
        fewest(2).await?;
        receives(1, Some(0), seconds(30)).await?;
        tokio::time::sleep_until(later).await;
        for last in [false, true] {
            consumers.send(1).await?;
            match receives(1, Some(1), seconds(4)).await {
                Ok(_) => break,
                Err(error) if last => return Err(error),
                Err(_) => {}
            }
        }
        receives(0, Some(0), seconds(15)).await?;
        let pods = consumers.pods().await?;
        ensure!(held(context, &pods[1]).await? == Some(1), "the test was too slow: the second is done, too");
        fewest(1).await?;
        let took = consumers.wait_replicas("one replica", seconds(5), |replicas| replicas == 1).await?;
        let left = async || {
            let left: Vec<String> = consumers.pods().await?.iter().map(ResourceExt::name_any).collect();
            ensure!(left.len() == 1, "{left:?}");
            Ok(Some(left))
        };
        let left = wait_for("one pod", seconds(10), left).await?.0;
        ensure!(left == [pods[1].name_any()], "the one that worked went, {took:?} after the minimum was lowered");
        refused_to_the_operator(context, &left[0]).await
    })
    .await
}

/// The right to annotate pods is the right to patch them; a policy leaves the annotation and nothing else of it.
async fn refused_to_the_operator(context: &TestContext, pod: &str) -> Result<()> {
    let pods: Api<Pod> = Api::namespaced(Cluster::connect_as_operator().await?, &context.namespace);
    let patch = async |patch: Value| pods.patch(pod, &PatchParams::default(), &Patch::Merge(patch)).await;
    for refused in [
        json!({"spec": {"activeDeadlineSeconds": 5}}),
        json!({"metadata": {"labels": {"a": "b"}}}),
        json!({"metadata": {"annotations": {"a": "b"}}}),
        json!({"metadata": {"finalizers": ["entente.dev/test"]}}),
    ] {
        let error = patch(refused.clone()).await.err().with_context(|| format!("{refused} was allowed"))?.to_string();
        ensure!(error.contains("the operator changes") || error.contains("the operator does not"), "{error}");
    }
    patch(json!({"metadata": {"annotations": {"controller.kubernetes.io/pod-deletion-cost": "1"}}})).await?;
    Ok(())
}
