//! Reads and writes the Secrets of Clients in the API server. Secrets are read by name, and never listed, watched or cached.

use std::collections::BTreeMap;

use entente_core::client::secret::{Owner, is_as_desired, is_owned};
use entente_crds::meta::{CREDENTIALS_ANNOTATION, PREVIOUS_USER_ANNOTATION, ROTATE_ANNOTATION, ROTATED_AT_ANNOTATION};
use k8s_openapi::api::core::v1::Secret;
use kube::api::{DeleteParams, Patch, Preconditions};
use kube::{Api, ResourceExt};
use serde_json::{Map, Value, json};

use crate::controller::context::SharedContext;
use crate::k8s::client;

/// The Secret under a name that a Client uses.
pub enum Stored {
    Absent,
    /// A Secret that the Client owns.
    Own(Box<Secret>),
    /// A Secret of another owner, which is left alone (invariant I2).
    Foreign,
}

fn api(shared: &SharedContext, namespace: &str) -> Api<Secret> {
    Api::namespaced(shared.client.clone(), namespace)
}

pub async fn read(shared: &SharedContext, owner: Owner<'_>, name: &str) -> Result<Stored, kube::Error> {
    // Each concurrent request is a connection of its own, and the resyncs of many Clients come at the same moment.
    let _permit = shared.throttle.acquire(owner.namespace).await;
    let found = api(shared, owner.namespace).get_opt(name).await?;
    Ok(match found {
        None => Stored::Absent,
        Some(secret) if is_owned(&secret.metadata, owner) => Stored::Own(Box::new(secret)),
        Some(_) => Stored::Foreign,
    })
}

/// Writes the desired Secret if the stored one differs. Fails if the stored Secret was changed or replaced since it was read.
pub async fn write(shared: &SharedContext, stored: Option<&Secret>, desired: &Secret) -> Result<(), kube::Error> {
    if stored.is_some_and(|stored| is_as_desired(stored, desired)) {
        return Ok(());
    }
    let (namespace, name) = (desired.namespace().unwrap_or_default(), desired.name_any());
    let _permit = shared.throttle.acquire(&namespace).await;
    shared.count_api_write("Secret");
    let secrets = api(shared, &namespace);
    match stored {
        // A create and not an apply: an apply would adopt a Secret that somebody else creates at the same moment.
        None => {
            let params = client::post();
            secrets.create(&params, desired).await?;
        }
        Some(stored) => {
            let params = client::patch();
            secrets.patch(&name, &params, &Patch::Merge(changes(stored, desired)?)).await?;
        }
    }
    tracing::info!(kind = "Secret", namespace, name, "object written");
    Ok(())
}

/// Returns a merge patch to the desired Secret, which also removes keys that are no longer desired. The API server refuses the
/// patch if the Secret was changed or replaced since it was read.
fn changes(stored: &Secret, desired: &Secret) -> Result<Value, kube::Error> {
    let value = |secret: &Secret| serde_json::to_value(&secret.data).map_err(kube::Error::SerdeError);
    let mut data: Map<String, Value> =
        stored.data.iter().flat_map(BTreeMap::keys).map(|key| (key.clone(), Value::Null)).collect();
    if let Value::Object(desired) = value(desired)? {
        data.extend(desired);
    }
    let annotations = [CREDENTIALS_ANNOTATION, ROTATED_AT_ANNOTATION, ROTATE_ANNOTATION, PREVIOUS_USER_ANNOTATION];
    let annotation = |key: &str| desired.metadata.annotations.as_ref().and_then(|all| all.get(key).cloned());
    let annotations: Map<String, Value> =
        annotations.iter().map(|key| ((*key).to_owned(), annotation(key).map_or(Value::Null, Value::String))).collect();
    Ok(json!({
        "metadata": {
            "uid": stored.metadata.uid,
            "resourceVersion": stored.metadata.resource_version,
            "labels": desired.metadata.labels,
            "annotations": annotations,
        },
        "data": data,
    }))
}

/// Deletes a Secret that the Client owns and no longer needs.
pub async fn delete(shared: &SharedContext, stored: &Secret) -> Result<(), kube::Error> {
    let (namespace, name) = (stored.namespace().unwrap_or_default(), stored.name_any());
    let preconditions = Preconditions { uid: stored.metadata.uid.clone(), resource_version: None };
    let params = DeleteParams { preconditions: Some(preconditions), ..DeleteParams::default() };
    let _permit = shared.throttle.acquire(&namespace).await;
    shared.count_api_write("Secret");
    match api(shared, &namespace).delete(&name, &params).await {
        Err(kube::Error::Api(status)) if status.code == 404 || status.code == 409 => Ok(()),
        other => other.map(drop),
    }
}

#[cfg(test)]
mod tests {
    use entente_core::client::connection_keys::Endpoint;
    use entente_core::client::password_hash::Password;
    use entente_core::client::secret::{Record, secret};

    use super::*;

    const OWNER: Owner<'static> = Owner { namespace: "shop", name: "web", uid: "u1" };

    fn desired(previous: Option<&str>, addresses: &[&str]) -> Secret {
        let record = Record {
            username: "shop.web.1".into(),
            serial: 1,
            password: Password::new("x".into()),
            rotated_at: None,
            request: None,
            previous: previous.map(str::to_owned),
        };
        let endpoint = Endpoint { host: "h".into(), port: 5671, mqtt_port: None, tls: true, ca: None };
        let addresses = addresses.iter().map(|key| (format!("address.{key}"), "a".to_owned())).collect();
        secret(OWNER, "web-binding", &record, &endpoint, "shop", &addresses)
    }

    #[test]
    fn a_change_removes_what_is_no_longer_desired() {
        let mut stored = desired(Some("shop.web.0"), &["a", "b"]);
        stored.metadata.uid = Some("s1".into());
        stored.metadata.resource_version = Some("7".into());
        let patch = changes(&stored, &desired(None, &["a"])).unwrap();
        assert_eq!(patch["data"]["address.b"], Value::Null);
        assert!(patch["data"].as_object().unwrap().contains_key("address.b"));
        assert!(patch["data"]["address.a"].is_string());
        assert_eq!(patch["metadata"]["annotations"][PREVIOUS_USER_ANNOTATION], Value::Null);
        assert_eq!(patch["metadata"]["uid"], "s1");
        assert_eq!(patch["metadata"]["resourceVersion"], "7");
    }
}
