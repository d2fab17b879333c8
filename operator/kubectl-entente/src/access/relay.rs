//! A pod in the person's own namespace that relays connections to the Broker.
//!
//! The pod knows no credentials and reads nothing: connections are encrypted between this machine and the Broker. It listens on its
//! own loopback address, so that only a forwarded port reaches it. It ends by itself when it has no connections.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use entente_core::broker::names::ports;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::api::{DeleteParams, ListParams, PostParams};
use kube::{Api, ResourceExt};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::administrator::is_ready;
use super::{AccessArguments, Credentials};
use crate::cluster::Cluster;

/// Time within which the pod must run.
const START_TIMEOUT: Duration = Duration::from_mins(1);
/// Time after the pod is ready in which it may not relay yet: no probe reaches its loopback address, and the cluster's network may
/// let a new pod through a moment later.
const START_GRACE: Duration = Duration::from_secs(10);
/// Time after which the pod is removed, even if connections are open.
const LIFETIME_SECONDS: u32 = 12 * 3600;
/// The `ConfigMap` in the operator's namespace that names the operator's image. Everybody may read it.
const IMAGE_CONFIG_MAP: &str = "entente-operator-relay";

/// The Job of a running relay.
pub struct Relay {
    jobs: Api<Job>,
    job: String,
    pub pod: String,
    /// Until then, a connection without an answer is worth another try.
    pub starting_until: Instant,
}

impl Relay {
    /// Starts a relay to a Broker, and waits until it runs.
    pub async fn start(cluster: &Cluster, credentials: &Credentials, arguments: &AccessArguments) -> Result<Self> {
        let image = match &arguments.relay_image {
            Some(image) => image.clone(),
            None => operator_image(cluster, &arguments.operator_namespace).await?,
        };
        let jobs: Api<Job> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
        let job = jobs.create(&PostParams::default(), &job(&image, credentials)?).await;
        let job = job.context("the pod that relays to the Broker cannot be created")?.name_any();
        let pods: Api<Pod> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
        match wait_until_ready(&pods, &job).await {
            Ok(pod) => Ok(Self { jobs, job, pod, starting_until: Instant::now() + START_GRACE }),
            Err(error) => {
                Self { jobs, job, pod: String::new(), starting_until: Instant::now() }.stop().await;
                Err(error)
            }
        }
    }

    /// Removes the pod. If this fails, the pod ends by itself.
    pub async fn stop(self) {
        let _ = self.jobs.delete(&self.job, &DeleteParams::background()).await;
    }
}

async fn operator_image(cluster: &Cluster, namespace: &str) -> Result<String> {
    let config_maps: Api<ConfigMap> = Api::namespaced(cluster.client.clone(), namespace);
    let config_map = config_maps.get(IMAGE_CONFIG_MAP).await;
    let image = config_map.ok().and_then(|config_map| config_map.data?.remove("image"));
    image.with_context(|| {
        format!("the image of the relay is not in the ConfigMap {namespace}/{IMAGE_CONFIG_MAP}; name the operator's image with --relay-image")
    })
}

fn job(image: &str, credentials: &Credentials) -> Result<Job> {
    let (amqp, look) = (credentials.amqp_port.to_string(), ports::LOOK.to_string());
    let command = ["entente-operator", "relay", "--host", &credentials.host, "--port", &amqp, "--port", &look];
    let container = json!({
        "name": "relay",
        "image": image,
        "imagePullPolicy": "IfNotPresent",
        "command": command,
        "resources": {"requests": {"cpu": "10m", "memory": "16Mi"}, "limits": {"memory": "64Mi"}},
        "securityContext": {"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]}},
    });
    let pod = json!({
        "restartPolicy": "Never",
        "automountServiceAccountToken": false,
        "enableServiceLinks": false,
        "terminationGracePeriodSeconds": 0,
        "securityContext": {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}},
        "containers": [container],
    });
    let labels = json!({"app.kubernetes.io/name": "entente-relay", "app.kubernetes.io/managed-by": "kubectl-entente"});
    let job = json!({
        "metadata": {"generateName": "entente-relay-", "labels": labels},
        "spec": {
            "backoffLimit": 0,
            "activeDeadlineSeconds": LIFETIME_SECONDS,
            "ttlSecondsAfterFinished": 30,
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    });
    Ok(serde_json::from_value(job)?)
}

async fn wait_until_ready(pods: &Api<Pod>, job: &str) -> Result<String> {
    let deadline = Instant::now() + START_TIMEOUT;
    let selector = ListParams::default().labels(&format!("batch.kubernetes.io/job-name={job}"));
    loop {
        let found = pods.list(&selector).await?.items;
        if let Some(pod) = found.iter().find(|pod| is_ready(pod)) {
            return Ok(pod.name_any());
        }
        let cause = found.first().and_then(waiting_cause);
        if let Some(cause) = cause.as_ref().filter(|cause| cause.contains("Image")) {
            bail!("the pod that relays to the Broker does not start: {cause}; name another image with --relay-image");
        }
        if Instant::now() > deadline {
            let cause = cause.unwrap_or_else(|| "see kubectl get events".to_owned());
            bail!("the pod that relays to the Broker did not start within {} s: {cause}", START_TIMEOUT.as_secs());
        }
        sleep(Duration::from_millis(100)).await;
    }
}

fn waiting_cause(pod: &Pod) -> Option<String> {
    let container = pod.status.as_ref()?.container_statuses.as_ref()?.first()?;
    let waiting = container.state.as_ref()?.waiting.as_ref()?;
    let (reason, message) = (waiting.reason.as_deref()?, waiting.message.as_deref().unwrap_or_default());
    Some(format!("{reason} {message}").trim_end().to_owned())
}
