//! Secret of a Client: what a workload needs to connect, and the record of the password rotation.
//!
//! The Secret follows servicebinding.io (`type`, `provider`, and its well-known entries).

use super::status::conflict;
use crate::resource::Outcome;
use entente_crds::condition::reasons;
use std::collections::BTreeMap;

use entente_crds::meta::{
    CLIENT_LABEL, CREDENTIALS_ANNOTATION, MANAGER, PREVIOUS_USER_ANNOTATION, ROTATE_ANNOTATION, ROTATED_AT_ANNOTATION,
};
use jiff::Timestamp;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use sha2::{Digest, Sha256};

use super::connection_keys::{Endpoint, PASSWORD, TYPE, USERNAME, connection_keys};
use super::password_hash::Password;
use crate::subset::short_hex;
use crate::topology::user_names::serial_of;

/// Record of the last password rotation, which the Secret contains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub username: String,
    /// Serial of the user.
    pub serial: u64,
    pub password: Password,
    /// Time at which the password was created; `None` if the Secret has no valid time.
    pub rotated_at: Option<Timestamp>,
    /// Request that caused the rotation.
    pub request: Option<String>,
    /// Previous user.
    pub previous: Option<String>,
}

/// Client that owns a Secret.
#[derive(Clone, Copy, Debug)]
pub struct Owner<'a> {
    pub namespace: &'a str,
    pub name: &'a str,
    /// UID, which proves the ownership.
    pub uid: &'a str,
}

/// Returns whether this Client owns a Secret (invariant I2).
pub fn is_owned(metadata: &ObjectMeta, owner: Owner<'_>) -> bool {
    metadata.owner_references.iter().flatten().any(|reference| reference.uid == owner.uid && reference.kind == "Client")
}

/// Reads the record from the Client's Secret. Returns `None` if somebody changed the credentials by hand: they are then not
/// reliable.
pub fn record(secret: &Secret, owner: Owner<'_>) -> Option<Record> {
    let text = |key: &str| {
        let ByteString(bytes) = secret.data.as_ref()?.get(key)?;
        String::from_utf8(bytes.clone()).ok().filter(|text| !text.is_empty())
    };
    let annotation = |key: &str| secret.metadata.annotations.as_ref()?.get(key).cloned();
    let (username, password) = (text(USERNAME)?, Password::new(text(PASSWORD)?));
    let serial = serial_of(owner.namespace, owner.name, &username)?;
    if annotation(CREDENTIALS_ANNOTATION)? != digest(&username, &password) {
        return None;
    }
    Some(Record {
        serial,
        rotated_at: annotation(ROTATED_AT_ANNOTATION).and_then(|text| text.parse().ok()),
        request: annotation(ROTATE_ANNOTATION),
        previous: annotation(PREVIOUS_USER_ANNOTATION),
        username,
        password,
    })
}

/// Returns a digest of the credentials. The password has more than 230 bits, so the digest reveals nothing about the
/// password.
fn digest(username: &str, password: &Password) -> String {
    let mut hash = Sha256::new();
    hash.update(b"entente client credentials\0");
    hash.update(username.as_bytes());
    hash.update([0]);
    hash.update(password.reveal().as_bytes());
    short_hex(&hash.finalize())
}

/// Returns the complete Secret.
pub fn secret(
    owner: Owner<'_>,
    name: &str,
    record: &Record,
    endpoint: &Endpoint,
    virtual_host: &str,
    addresses: &BTreeMap<String, String>,
) -> Secret {
    let Record { username, serial: _, password, rotated_at, request, previous } = record;
    let mut data = connection_keys(record, endpoint, virtual_host);
    data.extend(addresses.iter().map(|(key, address)| (key.clone(), address.clone().into_bytes())));
    let mut annotations = BTreeMap::from([(CREDENTIALS_ANNOTATION.to_owned(), digest(username, password))]);
    annotations.extend(rotated_at.map(|at| (ROTATED_AT_ANNOTATION.to_owned(), at.to_string())));
    annotations.extend(request.iter().map(|text| (ROTATE_ANNOTATION.to_owned(), text.clone())));
    annotations.extend(previous.iter().map(|user| (PREVIOUS_USER_ANNOTATION.to_owned(), user.clone())));
    let labels = [("app.kubernetes.io/managed-by", MANAGER), (CLIENT_LABEL, owner.name)];
    Secret {
        metadata: ObjectMeta {
            name: Some(name.to_owned()),
            namespace: Some(owner.namespace.to_owned()),
            labels: Some(labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into()),
            annotations: Some(annotations),
            owner_references: Some(vec![OwnerReference {
                api_version: "entente.dev/v1alpha1".to_owned(),
                kind: "Client".to_owned(),
                name: owner.name.to_owned(),
                uid: owner.uid.to_owned(),
                controller: Some(true),
                block_owner_deletion: None,
            }]),
            ..ObjectMeta::default()
        },
        type_: Some(format!("servicebinding.io/{TYPE}")),
        data: Some(data.into_iter().map(|(key, value)| (key, ByteString(value))).collect()),
        ..Secret::default()
    }
}

/// Returns whether a stored Secret has all desired contents, and nothing else in the fields that Entente manages.
pub fn is_as_desired(stored: &Secret, desired: &Secret) -> bool {
    let managed_annotations = [CREDENTIALS_ANNOTATION, ROTATED_AT_ANNOTATION, ROTATE_ANNOTATION, PREVIOUS_USER_ANNOTATION];
    let annotation = |secret: &Secret, key: &str| secret.metadata.annotations.as_ref().and_then(|all| all.get(key).cloned());
    let labels = desired.metadata.labels.iter().flatten();
    stored.data == desired.data
        && managed_annotations.iter().all(|key| annotation(stored, key) == annotation(desired, key))
        && labels.into_iter().all(|(key, value)| stored.metadata.labels.as_ref().is_some_and(|all| all.get(key) == Some(value)))
}

/// Returns the outcome for a Secret that has the desired name and another owner.
pub fn foreign_secret(secret: &str) -> Outcome {
    conflict(format!(
        "the Secret {secret} exists and is not this Client's; it is left alone. Delete or rename it, or set spec.secretName"
    ))
}

/// What a team binds in its namespace so that Clients get their Secrets there.
#[derive(Clone, Debug)]
pub struct OptIn {
    pub cluster_role: String,
    /// The operator's ServiceAccount, as `namespace:name`.
    pub service_account: String,
}

/// Returns the outcome if the operator may not read or write Secrets in the Client's namespace.
pub fn forbidden_secret(namespace: &str, opt_in: &OptIn) -> Outcome {
    let OptIn { cluster_role, service_account } = opt_in;
    let message = format!(
        "the operator may not read or write Secrets in {namespace}; an admin of the namespace allows it with: \
         kubectl -n {namespace} create rolebinding entente-clients --clusterrole={cluster_role} --serviceaccount={service_account}"
    );
    Outcome::NotReady { reason: reasons::FORBIDDEN, message }
}

#[cfg(test)]
#[path = "secret_tests.rs"]
mod tests;
