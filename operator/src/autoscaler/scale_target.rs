//! Reads and writes the replicas of a workload.
//!
//! The operator reads and writes only `/scale`, of any kind, and only in the object's own namespace (invariant I3).

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use entente_core::autoscaler::pod_deletion_cost::{COST, Candidate};
use entente_core::autoscaler::{Target, paused_by_zero};
use entente_core::broker::observed;
use entente_crds::scaling::TargetRef;
use k8s_openapi::api::autoscaling::v1::Scale;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams};
use kube::{Client, Resource, ResourceExt, discovery};
use serde_json::json;

use super::conflicting_hpa::HpaTargets;
use crate::k8s::client;

/// Time between two reads of a target while its queue has messages or its replicas are changing.
const BUSY_READ_INTERVAL: Duration = Duration::from_secs(1);
/// Time between two reads of an idle target. Before each write, the target is read again. The time is random, since
/// a thousand reads at the same moment would open a thousand connections.
const IDLE_READ_INTERVAL: Range<Duration> = Duration::from_secs(20)..Duration::from_secs(40);
/// Time after which missing pods count as refused by a quota or by admission. Such pods are not even created.
const REFUSED_AFTER: Duration = Duration::from_secs(10);
/// Time limit of one request. The scaler lowers nothing meanwhile.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The reason why a target cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum ScaleError {
    /// The target does not exist.
    #[error("{0} does not exist in this namespace; create it, or correct scaling.targetRef")]
    Missing(String),
    /// The API server does not know the kind, or the kind has no `/scale`.
    #[error("{0} cannot be scaled: the API server knows no such kind, or it has no /scale")]
    NoScale(String),
    /// `/scale` contains no selector, so the target's pods are unknown.
    #[error("{0} has no selector in its /scale, so that its pods are not known; its CRD needs labelSelectorPath")]
    NoSelector(String),
    /// The operator has no right to scale the target.
    #[error("the operator may not scale {0}; name its group and resource in the chart's scaling.furtherTargets")]
    Forbidden(String),
    /// Another client wrote first. The next read returns the new value.
    #[error("somebody else changed {0} at the same moment")]
    Conflict(String),
    /// Any other failure.
    #[error("the API server did not answer for {0}: {1}")]
    Api(String, String),
}

/// The last read of a target.
#[derive(Clone, Debug)]
pub struct ObservedTarget {
    pub target: Target,
    /// The time of the read.
    pub at: Instant,
    /// The pods that Kubernetes deletes in the order of their deletion cost.
    pub candidates: Vec<Candidate>,
    version: Option<String>,
    idle_interval: Duration,
}

impl ObservedTarget {
    /// Returns whether the target must be read again. `is_quiet` tells whether its queue has been empty for a while.
    pub fn is_old(&self, is_quiet: bool) -> bool {
        let is_idle = is_quiet && self.target.ready_replicas == self.target.spec_replicas;
        self.at.elapsed() > if is_idle { self.idle_interval } else { BUSY_READ_INTERVAL }
    }
}

/// Reads and writes the `/scale` of one target.
pub struct ScaleTarget {
    client: Client,
    namespace: String,
    reference: TargetRef,
    resource: Option<ApiResource>,
    hpa_targets: Arc<HpaTargets>,
    /// Since when there are fewer pods than requested.
    short_since: Option<Instant>,
    /// Whether a manifest sets zero replicas, with the resource version of the target for which this was found out.
    zero: Option<(Option<String>, bool)>,
}

impl ScaleTarget {
    /// Creates a client for the target. Sends no request yet.
    pub fn new(client: Client, namespace: String, reference: TargetRef, hpa_targets: Arc<HpaTargets>) -> Self {
        Self { client, namespace, reference, resource: None, hpa_targets, short_since: None, zero: None }
    }

    /// Returns a client for another target in the same namespace.
    pub fn other(&self, reference: TargetRef) -> Self {
        Self::new(self.client.clone(), self.namespace.clone(), reference, Arc::clone(&self.hpa_targets))
    }

    fn text(&self) -> String {
        format!("{}/{}", self.reference.kind, self.reference.name)
    }

    /// Reads `/scale` and the target's pods.
    pub async fn read(&mut self) -> Result<ObservedTarget, ScaleError> {
        let scale = self.scale().await?;
        let requested = count(scale.spec.as_ref().and_then(|spec| spec.replicas));
        let status = scale.status.unwrap_or_default();
        let selector = status.selector.as_deref().filter(|selector| !selector.is_empty());
        let selector = selector.ok_or_else(|| ScaleError::NoSelector(self.text()))?;
        let pods = if requested == 0 && status.replicas == 0 { Vec::new() } else { self.pods(selector).await? };
        let other_scaler = self.hpa_targets.contain(&self.client, &self.namespace, &self.reference).await;
        let present = count(Some(status.replicas));
        let short = present < requested;
        self.short_since = if short { self.short_since.or_else(|| Some(Instant::now())) } else { None };
        let target = Target {
            spec_replicas: requested,
            ready_replicas: to_u32(pods.iter().filter(|pod| is_ready(pod)).count()),
            unschedulable: to_u32(pods.iter().filter(|pod| is_unschedulable(pod)).count()),
            quota_exceeded: self.short_since.is_some_and(|since| since.elapsed() >= REFUSED_AFTER),
            other_scaler,
            zero_is_declared: requested == 0 && self.zero_is_declared(scale.metadata.resource_version.as_ref()).await,
        };
        let candidates = pods.iter().filter_map(candidate).collect();
        Ok(ObservedTarget {
            target,
            at: Instant::now(),
            candidates,
            version: scale.metadata.resource_version,
            idle_interval: rand::random_range(IDLE_READ_INTERVAL),
        })
    }

    /// Writes the number of replicas, unless another client has written since the read.
    pub async fn write(&mut self, observed: &ObservedTarget, replicas: u32) -> Result<(), ScaleError> {
        let api = self.api().await?;
        let patch = Patch::Merge(json!({"metadata": {"resourceVersion": observed.version}, "spec": {"replicas": replicas}}));
        let params = client::patch();
        self.with_timeout(api.patch_scale(&self.reference.name, &params, &patch)).await.map(drop)
    }

    async fn scale(&mut self) -> Result<Scale, ScaleError> {
        let api = self.api().await?;
        self.with_timeout(api.get_scale(&self.reference.name)).await
    }

    async fn api(&mut self) -> Result<Api<DynamicObject>, ScaleError> {
        let resource = if let Some(resource) = &self.resource {
            resource.clone()
        } else {
            let resource = self.resolve().await?;
            self.resource.insert(resource).clone()
        };
        Ok(Api::namespaced_with(self.client.clone(), &self.namespace, &resource))
    }

    async fn resolve(&self) -> Result<ApiResource, ScaleError> {
        let TargetRef { api_version, kind, name: _ } = &self.reference;
        let (group, version) = api_version.rsplit_once('/').unwrap_or(("", api_version));
        let kind = GroupVersionKind::gvk(group, version, kind);
        // These plurals are built in, so that the most common targets need no discovery.
        let plural = match (group, kind.kind.as_str()) {
            ("apps", "Deployment") => Some("deployments"),
            ("apps", "StatefulSet") => Some("statefulsets"),
            ("apps", "ReplicaSet") => Some("replicasets"),
            _ => None,
        };
        if let Some(plural) = plural {
            return Ok(ApiResource::from_gvk_with_plural(&kind, plural));
        }
        match tokio::time::timeout(TIMEOUT, discovery::pinned_kind(&self.client, &kind)).await {
            Ok(Ok((resource, capabilities))) if capabilities.scope == discovery::Scope::Namespaced => Ok(resource),
            Ok(Err(kube::Error::Api(status))) if status.code != 404 => Err(ScaleError::Api(self.text(), status.message.clone())),
            Ok(Ok(_) | Err(kube::Error::Api(_) | kube::Error::Discovery(_))) => Err(ScaleError::NoScale(self.text())),
            Ok(Err(error)) => Err(ScaleError::Api(self.text(), error.to_string())),
            Err(_) => Err(ScaleError::Api(self.text(), "no answer".to_owned())),
        }
    }

    async fn pods(&self, selector: &str) -> Result<Vec<Pod>, ScaleError> {
        let api: Api<Pod> = Api::namespaced(self.client.clone(), &self.namespace);
        let params = ListParams::default().labels(selector);
        Ok(self.with_timeout(api.list(&params)).await?.items)
    }

    /// Returns whether a manifest sets zero replicas. Finds out by a server-side apply as a dry run, once for each
    /// resource version of the target.
    async fn zero_is_declared(&mut self, version: Option<&String>) -> bool {
        if let Some((observed, declared)) = &self.zero
            && observed.as_ref() == version
        {
            return *declared;
        }
        let Ok(api) = self.api().await else { return false };
        let name = &self.reference.name;
        let one_replica =
            json!({"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": name}, "spec": {"replicas": 1}});
        let params = PatchParams { dry_run: true, ..PatchParams::apply("entente-look") };
        let declared = match tokio::time::timeout(TIMEOUT, api.patch_scale(name, &params, &Patch::Apply(one_replica))).await {
            Ok(Err(kube::Error::Api(status))) if status.code == 409 => {
                let causes = status.details.iter().flat_map(|details| &details.causes);
                paused_by_zero::is_declared(causes.map(|cause| cause.message.as_str()))
            }
            // No manager owns the field.
            Ok(Ok(_)) => false,
            // Unknown. The zero then counts as set by a person, which leaves the target as it is.
            Ok(Err(_)) | Err(_) => return false,
        };
        self.zero = Some((version.cloned(), declared));
        declared
    }

    async fn with_timeout<T>(&self, request: impl Future<Output = kube::Result<T>>) -> Result<T, ScaleError> {
        match tokio::time::timeout(TIMEOUT, request).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(kube::Error::Api(status))) => Err(match status.code {
                404 => ScaleError::Missing(self.text()),
                403 => ScaleError::Forbidden(self.text()),
                405 => ScaleError::NoScale(self.text()),
                409 => ScaleError::Conflict(self.text()),
                _ => ScaleError::Api(self.text(), status.message.clone()),
            }),
            Ok(Err(error)) => Err(ScaleError::Api(self.text(), error.to_string())),
            Err(_) => Err(ScaleError::Api(self.text(), "no answer".to_owned())),
        }
    }
}

fn count(replicas: Option<i32>) -> u32 {
    replicas.and_then(|replicas| u32::try_from(replicas).ok()).unwrap_or_default()
}

fn to_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

fn condition<'a>(pod: &'a Pod, type_: &str) -> Option<&'a k8s_openapi::api::core::v1::PodCondition> {
    pod.status.as_ref()?.conditions.as_ref()?.iter().find(|condition| condition.type_ == type_)
}

fn is_ready(pod: &Pod) -> bool {
    pod.meta().deletion_timestamp.is_none() && observed::is_ready(pod)
}

/// Returns the pod if Kubernetes deletes it by cost. Only ReplicaSets do this, including those of Deployments. A
/// StatefulSet always deletes its last pod first.
fn candidate(pod: &Pod) -> Option<Candidate> {
    let owner = pod.owner_references().iter().find(|owner| owner.controller == Some(true))?;
    if owner.kind != "ReplicaSet" || pod.meta().deletion_timestamp.is_some() {
        return None;
    }
    let status = pod.status.as_ref();
    let many = status.and_then(|status| status.pod_ips.as_ref()).into_iter().flatten().map(|address| address.ip.as_str());
    let addresses = many.chain(status.and_then(|status| status.pod_ip.as_deref())).filter_map(|ip| ip.parse().ok()).collect();
    Some(Candidate {
        name: pod.name_any(),
        uid: pod.uid()?,
        addresses,
        is_ready: observed::is_ready(pod),
        created: pod.creation_timestamp().map(|time| time.0),
        cost: pod.annotations().get(COST).cloned(),
    })
}

fn is_unschedulable(pod: &Pod) -> bool {
    pod.meta().deletion_timestamp.is_none()
        && condition(pod, "PodScheduled")
            .is_some_and(|condition| condition.status == "False" && condition.reason.as_deref() == Some("Unschedulable"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(owner: &str) -> Pod {
        serde_json::from_value(json!({
            "metadata": {"name": "worker-1", "uid": "u", "creationTimestamp": "2026-01-01T00:00:00Z", "annotations": {COST: "5"},
                "ownerReferences": [{"apiVersion": "apps/v1", "kind": owner, "name": "worker", "uid": "o", "controller": true}]},
            "status": {"podIP": "10.0.0.1", "podIPs": [{"ip": "10.0.0.1"}, {"ip": "fd00::1"}], "conditions": [{"type": "Ready", "status": "True"}]},
        }))
        .unwrap()
    }

    #[test]
    fn only_pods_of_replica_sets_are_deleted_by_cost() {
        let found = candidate(&pod("ReplicaSet")).unwrap();
        assert!(found.is_ready && found.addresses.contains(&"fd00::1".parse().unwrap()) && found.cost.as_deref() == Some("5"));
        assert_eq!(candidate(&pod("StatefulSet")), None);
        let mut leaving = pod("ReplicaSet");
        leaving.metadata.deletion_timestamp = leaving.metadata.creation_timestamp.clone();
        assert_eq!(candidate(&leaving), None);
    }
}
