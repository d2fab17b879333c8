//! Creates objects of every Entente kind, changes them and waits for their status.

use std::time::Duration;

use anyhow::{Context, Result};
use k8s_openapi::NamespaceResourceScope;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams, PostParams};
use kube::{Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::wait::{seconds, wait_for, wait_until};

/// A namespaced kind of Entente's API.
pub trait Kind:
    Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + std::fmt::Debug + Serialize + DeserializeOwned + Send + Sync
{
}

impl<K> Kind for K where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + std::fmt::Debug
        + Serialize
        + DeserializeOwned
        + Send
        + Sync
{
}

/// The objects of one kind in one namespace.
#[derive(Clone)]
pub struct Objects<K: Kind> {
    pub api: Api<K>,
    broker_ref: Option<Value>,
}

/// Returns one condition of an object. Reads the object's JSON, which has the same shape for every kind.
pub fn condition<K: Kind>(object: &K, type_: &str) -> Option<Value> {
    let value = serde_json::to_value(object).ok()?;
    value["status"]["conditions"].as_array()?.iter().find(|condition| condition["type"] == type_).cloned()
}

/// Returns the status of an object as JSON, or null if the object has no status.
pub fn status<K: Kind>(object: &K) -> Value {
    serde_json::to_value(object).map(|value| value["status"].clone()).unwrap_or_default()
}

fn is_current<K: Kind>(object: &K) -> bool {
    status(object)["observedGeneration"].as_i64() == object.meta().generation
}

/// Returns whether an object is Ready in its current generation.
pub fn is_ready<K: Kind>(object: &K) -> bool {
    is_current(object) && condition(object, "Ready").is_some_and(|ready| ready["status"] == "True")
}

impl<K: Kind> Objects<K> {
    pub fn of(cluster: &Cluster, namespace: &str) -> Self {
        Self { api: Api::namespaced(cluster.client.clone(), namespace), broker_ref: cluster.broker_ref(&K::kind(&())) }
    }

    /// Creates an object. Uses the Broker that tests use, unless the spec names another.
    pub async fn create(&self, name: &str, mut spec: Value) -> Result<K> {
        if let (Some(reference), true) = (&self.broker_ref, spec["brokerRef"].is_null()) {
            spec["brokerRef"] = reference.clone();
        }
        let object = json!({"apiVersion": K::api_version(&()), "kind": K::kind(&()), "metadata": {"name": name}, "spec": spec});
        let object: K = serde_json::from_value(object).context("the spec of the test itself is wrong")?;
        Ok(self.api.create(&PostParams::default(), &object).await?)
    }

    /// Creates an object and waits until it is Ready.
    pub async fn create_ready(&self, name: &str, spec: Value) -> Result<K> {
        self.create(name, spec).await?;
        self.wait_ready(name, seconds(30)).await
    }

    /// Changes an object by a merge patch.
    pub async fn patch(&self, name: &str, patch: Value) -> Result<K> {
        Ok(self.api.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await?)
    }

    /// Waits until an object is Ready.
    pub async fn wait_ready(&self, name: &str, limit: Duration) -> Result<K> {
        self.wait_state(name, "is Ready", limit, is_ready).await
    }

    /// Waits until an object is not Ready for this reason. Returns the condition's message.
    pub async fn wait_not_ready(&self, name: &str, reason: &str) -> Result<String> {
        let is_expected = |object: &K| {
            let ready = condition(object, "Ready").unwrap_or_default();
            is_current(object) && ready["status"] == "False" && ready["reason"] == reason
        };
        let object = self.wait_state(name, &format!("is not Ready: {reason}"), seconds(20), is_expected).await?;
        Ok(condition(&object, "Ready").unwrap_or_default()["message"].as_str().unwrap_or_default().to_owned())
    }

    /// Waits until `is_expected` holds for an object. `what` describes the expected state in the error message.
    pub async fn wait_state(&self, name: &str, what: &str, limit: Duration, is_expected: impl Fn(&K) -> bool) -> Result<K> {
        let check = async || {
            let object = self.api.get(name).await?;
            anyhow::ensure!(is_expected(&object), "its status is {}", status(&object));
            Ok(Some(object))
        };
        Ok(wait_for(&format!("{} {name} {what}", K::kind(&())), limit, check).await?.0)
    }

    /// Deletes an object without waiting.
    pub async fn delete(&self, name: &str) -> Result<()> {
        self.api.delete(name, &DeleteParams::default()).await?;
        Ok(())
    }

    /// Deletes all objects and waits until they are deleted.
    pub async fn delete_all(&self, limit: Duration) -> Result<()> {
        let kind = K::kind(&());
        // The API server ends a request after a minute, which is too short for a thousand.
        wait_until(&format!("the deletion of all {kind}s is accepted"), limit, async || {
            self.api.delete_collection(&DeleteParams::default(), &ListParams::default()).await?;
            Ok(true)
        })
        .await?;
        wait_until(&format!("all {kind}s are deleted"), limit, async || {
            Ok(self.api.list(&ListParams::default().limit(1)).await?.items.is_empty())
        })
        .await
        .map(drop)
    }

    /// Waits until an object is deleted.
    pub async fn wait_deleted(&self, name: &str, limit: Duration) -> Result<Duration> {
        wait_until(&format!("{} {name} is deleted", K::kind(&())), limit, async || Ok(self.api.get_opt(name).await?.is_none()))
            .await
    }

    pub async fn names(&self) -> Result<Vec<String>> {
        Ok(self.api.list(&ListParams::default()).await?.iter().map(ResourceExt::name_any).collect())
    }
}
