//! Writes the Kubernetes objects of a Broker, only if they differ, and only if the Broker owns them.

use std::fmt::Debug;

use entente_core::broker::metadata;
use entente_core::broker::names::Identity;
use entente_core::subset;
use entente_crds::meta::MANAGER;
use k8s_openapi::NamespaceResourceScope;
use kube::api::{Api, DeleteParams, Patch, PatchParams, Preconditions};
use kube::{Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::client;

/// Annotation with the digest of the object that was applied last. [`subset`] does not notice what is *no longer* desired, such as a removed
/// port; the digest does.
pub const APPLIED_ANNOTATION: &str = "entente.dev/applied";

/// The result of an apply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Applied {
    Unchanged,
    Created,
    /// Holds the path of the first field that differed.
    Changed(String),
}

/// Why an object was not written.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    /// An object of that name exists, and another owner has it (invariant I2).
    #[error(
        "the {kind} {namespace}/{name} exists and is not this Broker's; remove or rename it, or create a Broker of another name"
    )]
    NotOwned { kind: String, namespace: String, name: String },
    /// The API server rejected a request, or did not answer.
    #[error("the {kind} {name} cannot be {verb}: {source}")]
    Api {
        kind: String,
        name: String,
        /// What the request should have done with the object, such as `created`.
        verb: &'static str,
        source: Box<kube::Error>,
    },
    #[error("the {kind} cannot be serialised: {source}")]
    Serialise { kind: String, source: serde_json::Error },
}

/// A kind of object that a Broker can own.
pub trait OwnedObject:
    Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned + Serialize
{
}

impl<K> OwnedObject for K where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned + Serialize
{
}

/// Reads an object of a Broker. Returns `None` if there is none, and an error if the Broker does not own it.
pub async fn read_owned<K: OwnedObject>(client: &Client, owner: Identity<'_>, name: &str) -> Result<Option<K>, ApplyError> {
    let api: Api<K> = Api::namespaced(client.clone(), owner.namespace);
    let live = api.get_opt(name).await.map_err(|source| api_error::<K>(name, "read", source))?;
    match live {
        Some(live) if !metadata::is_owned(live.meta(), owner) => Err(not_owned::<K>(owner, name)),
        live => Ok(live),
    }
}

/// Brings an object to the desired state, and returns it as stored.
pub async fn apply<K: OwnedObject>(client: &Client, owner: Identity<'_>, desired: &K) -> Result<(Applied, K), ApplyError> {
    let name = desired.name_any();
    let without_digest = serialise(desired)?;
    let mut with_digest = without_digest.clone();
    add_digest(&mut with_digest);
    let live = read_owned::<K>(client, owner, &name).await?;
    let done = match &live {
        None => Applied::Created,
        // An object that is being deleted is created again after the deletion.
        Some(live) if live.meta().deletion_timestamp.is_some() => return Ok((Applied::Unchanged, live.clone())),
        Some(live) => {
            let stored = serialise(live)?;
            // Without the digest first: it differs whenever another field does, and its path would tell a reader of the log nothing.
            match subset::difference(&without_digest, &stored).or_else(|| subset::difference(&with_digest, &stored)) {
                None => return Ok((Applied::Unchanged, live.clone())),
                Some(path) => Applied::Changed(path),
            }
        }
    };
    if let Some(uid) = live.as_ref().and_then(ResourceExt::uid) {
        // With the uid, the API server rejects the write if another object has taken the name since it was read.
        with_digest["metadata"]["uid"] = Value::String(uid);
    }
    let api: Api<K> = Api::namespaced(client.clone(), owner.namespace);
    let params = PatchParams::apply(MANAGER).force();
    let stored = api
        .patch(&name, &params, &Patch::Apply(&with_digest))
        .await
        .map_err(|source| api_error::<K>(&name, "applied", source))?;
    log::<K>(owner, &name, &done);
    Ok((done, stored))
}

/// Creates an object that must not exist yet. Secrets need this: an apply would overwrite an object that another client creates at the same
/// moment.
pub async fn create<K: OwnedObject>(client: &Client, owner: Identity<'_>, desired: &K) -> Result<K, ApplyError> {
    let name = desired.name_any();
    let api: Api<K> = Api::namespaced(client.clone(), owner.namespace);
    let params = client::post();
    let stored = api.create(&params, desired).await.map_err(|source| api_error::<K>(&name, "created", source))?;
    log::<K>(owner, &name, &Applied::Created);
    Ok(stored)
}

/// Deletes an object that a Broker no longer needs. An object of another owner is left alone (invariant I2).
pub async fn delete_owned<K: OwnedObject>(client: &Client, owner: Identity<'_>, name: &str) -> Result<(), ApplyError> {
    let uid = match read_owned::<K>(client, owner, name).await {
        Ok(Some(live)) if live.meta().deletion_timestamp.is_none() => live.uid(),
        Ok(_) | Err(ApplyError::NotOwned { .. }) => return Ok(()),
        Err(error) => return Err(error),
    };
    let api: Api<K> = Api::namespaced(client.clone(), owner.namespace);
    let params = DeleteParams::default().preconditions(Preconditions { uid, resource_version: None });
    api.delete(name, &params).await.map_err(|source| api_error::<K>(name, "deleted", source))?;
    tracing::info!(kind = %K::kind(&()), namespace = owner.namespace, name, broker = owner.name, "object deleted");
    Ok(())
}

fn log<K: OwnedObject>(owner: Identity<'_>, name: &str, done: &Applied) {
    let (namespace, broker) = (owner.namespace, owner.name);
    // `done` contains the path of a field, never its value: this logs Secrets too (invariant I8).
    tracing::info!(kind = %K::kind(&()), namespace, name, broker, ?done, "object written");
}

fn serialise<K: OwnedObject>(object: &K) -> Result<Value, ApplyError> {
    serde_json::to_value(object).map_err(|source| ApplyError::Serialise { kind: K::kind(&()).into_owned(), source })
}

/// Adds the digest of the object as an annotation.
fn add_digest(object: &mut Value) {
    let digest = subset::digest(object);
    let metadata = &mut object["metadata"];
    if !metadata["annotations"].is_object() {
        metadata["annotations"] = Value::Object(serde_json::Map::new());
    }
    metadata["annotations"][APPLIED_ANNOTATION] = Value::String(digest);
}

fn api_error<K: OwnedObject>(name: &str, verb: &'static str, source: kube::Error) -> ApplyError {
    ApplyError::Api { kind: K::kind(&()).into_owned(), name: name.to_owned(), verb, source: Box::new(source) }
}

fn not_owned<K: OwnedObject>(owner: Identity<'_>, name: &str) -> ApplyError {
    ApplyError::NotOwned { kind: K::kind(&()).into_owned(), namespace: owner.namespace.to_owned(), name: name.to_owned() }
}

#[cfg(test)]
#[path = "apply_tests.rs"]
mod tests;
