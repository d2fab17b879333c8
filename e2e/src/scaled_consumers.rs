//! A Queue with autoscaling, and the Deployment of real consumers that the operator scales.

use std::time::Duration;

use anyhow::{Context, Result};
use entente_crds::{Client, Queue};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use kube::api::{ListParams, Patch, PatchParams, PostParams};
use serde_json::{Value, json};

use crate::object::{Objects, status};
use crate::test_context::TestContext;
use crate::wait::{seconds, wait_for};

/// Name of the Queue and of the Deployment.
pub const WORK: &str = "work";

/// The consumers of one test.
pub struct Consumers<'a> {
    context: &'a TestContext,
    pub deployments: Api<Deployment>,
    pub queues: Objects<Queue>,
}

impl<'a> Consumers<'a> {
    /// Creates Queue, Client and Deployment, and waits until the Queue is Ready. Each consumer takes `delay` for a message.
    /// With a `scaling` of null, the operator scales nothing.
    pub async fn begin(context: &'a TestContext, scaling: Value, delay: &str, replicas: u32) -> Result<Self> {
        let mut scaling = scaling;
        if !scaling.is_null() {
            scaling["targetRef"] = json!({"name": WORK});
        }
        let queues = Objects::<Queue>::of(&context.cluster, &context.namespace);
        queues.create_ready(WORK, json!({"deletionPolicy": "Delete", "scaling": scaling})).await?;
        let clients = Objects::<Client>::of(&context.cluster, &context.namespace);
        let access = json!([{"name": WORK, "queueRef": {"name": WORK}, "verbs": ["Receive"]}]);
        clients.create_ready("worker", json!({"access": access})).await?;
        let deployments: Api<Deployment> = Api::namespaced(context.cluster.client.clone(), &context.namespace);
        let deployment: Deployment = serde_json::from_value(consumers(WORK, delay, replicas))?;
        deployments.create(&PostParams::default(), &deployment).await?;
        Ok(Self { context, deployments, queues })
    }

    /// Sends messages, and returns when the broker has accepted each of them.
    pub async fn send(&self, count: usize) -> Result<()> {
        crate::amqp::send(&self.context.broker, &self.context.namespace, WORK, count).await
    }

    /// Returns the desired replicas of the Deployment.
    pub async fn replicas(&self) -> Result<i32> {
        self.deployments.get(WORK).await?.spec.and_then(|spec| spec.replicas).context("no number of replicas")
    }

    /// Returns the ready replicas of the Deployment.
    pub async fn ready(&self) -> Result<i32> {
        Ok(self.deployments.get(WORK).await?.status.and_then(|status| status.ready_replicas).unwrap_or_default())
    }

    /// Waits until `is_expected` holds for the desired replicas of the Deployment.
    pub async fn wait_replicas(&self, what: &str, limit: Duration, is_expected: impl Fn(i32) -> bool) -> Result<Duration> {
        let check = async || {
            let replicas = self.replicas().await?;
            anyhow::ensure!(is_expected(replicas), "{replicas} replicas; {}", self.scaling_status().await?);
            Ok(Some(()))
        };
        Ok(wait_for(what, limit, check).await?.1)
    }

    /// Waits until at least `count` replicas are ready.
    pub async fn wait_ready(&self, count: i32) -> Result<Duration> {
        let check = async || {
            let ready = self.ready().await?;
            anyhow::ensure!(ready >= count, "{ready} are ready");
            Ok(Some(()))
        };
        Ok(wait_for(&format!("{count} consumers are ready"), seconds(90), check).await?.1)
    }

    /// Returns the consumers' pods that are not being deleted, the oldest first.
    pub async fn pods(&self) -> Result<Vec<Pod>> {
        let pods = self.context.cluster.pods(&self.context.namespace);
        let mut all = pods.list(&ListParams::default().labels("app.kubernetes.io/name=worker")).await?.items;
        all.retain(|pod| pod.metadata.deletion_timestamp.is_none());
        all.sort_by_key(|pod| (pod.metadata.creation_timestamp.clone(), pod.metadata.name.clone()));
        Ok(all)
    }

    /// Sets the desired replicas by hand.
    pub async fn set_replicas(&self, replicas: i32) -> Result<()> {
        let patch = Patch::Merge(json!({"spec": {"replicas": replicas}}));
        self.deployments.patch(WORK, &PatchParams::default(), &patch).await?;
        Ok(())
    }

    /// Applies a manifest that sets the desired replicas, as a GitOps tool does.
    pub async fn apply_replicas(&self, replicas: i32) -> Result<()> {
        let manifest = json!({"apiVersion": "apps/v1", "kind": "Deployment", "spec": {"replicas": replicas}});
        self.deployments.patch(WORK, &PatchParams::apply("gitops").force(), &Patch::Apply(manifest)).await?;
        Ok(())
    }

    /// Returns the scaling part of the Queue's status.
    pub async fn scaling_status(&self) -> Result<Value> {
        let mut scaling = status(&self.queues.api.get(WORK).await?)["scaling"].clone();
        // The scaler's memory is long and only meant for the operator.
        if let Some(scaling) = scaling.as_object_mut() {
            scaling.remove("memory");
        }
        Ok(scaling)
    }

    /// Waits until the last scaling decision in the Queue's status is held back for this reason.
    pub async fn wait_held_back(&self, reason: &str) -> Result<Value> {
        let check = async || {
            let scaling = self.scaling_status().await?;
            anyhow::ensure!(scaling["lastDecision"]["heldBack"] == reason, "{scaling}");
            Ok(Some(scaling))
        };
        Ok(wait_for(&format!("held back by {reason}"), seconds(60), check).await?.0)
    }
}

/// Returns a Deployment of consumers for the Queue of the same name. They use the entry of that name of the Client `worker`. Each
/// consumer takes `delay` for a message.
pub fn consumers(name: &str, delay: &str, replicas: u32) -> Value {
    let labels = json!({"app.kubernetes.io/name": "worker", "entente.dev/e2e-queue": name});
    let container = json!({
        "name": "worker",
        "image": "localhost/entente-apps:dev",
        "imagePullPolicy": "IfNotPresent",
        // A consumer takes one message at a time, so that consumers that start later find messages.
        "command": ["entente-apps", "consume", "--binding", "/bindings/broker", "--entry", name, "--delay", delay, "--credit", "1"],
        "volumeMounts": [{"name": "broker", "mountPath": "/bindings/broker", "readOnly": true}],
        "resources": {"requests": {"cpu": "1m", "memory": "8Mi"}, "limits": {"memory": "64Mi"}}
    });
    json!({
        "metadata": {"name": name},
        "spec": {
            "replicas": replicas,
            // The Deployment keeps one ReplicaSet, and no history.
            "revisionHistoryLimit": 0,
            "selector": {"matchLabels": labels},
            "template": {
                "metadata": {"labels": labels},
                "spec": {
                    "automountServiceAccountToken": false,
                    "terminationGracePeriodSeconds": 2,
                    "containers": [container],
                    "volumes": [{"name": "broker", "secret": {"secretName": "worker-binding"}}]
                }
            }
        }
    })
}
