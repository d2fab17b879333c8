//! Writes the status of an object if the status changed.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use entente_core::resource::StatusResource;
use kube::ResourceExt;
use kube::api::Patch;
use serde_json::{Value, json};

use super::context::SharedContext;
use super::events::{publish_contract_notices, publish_ready};
use crate::k8s::client;

/// The field of a status that only the autoscaler writes.
pub const AUTOSCALER_FIELD: &str = "scaling";
/// The field of a contract's status that only [`write_if_unchanged`] writes.
const CONTRACT_FIELD: &str = "versions";

/// The statuses that were written last, by UID.
///
/// A reconcile may start from an object that the watch has not updated yet. A decision on its old status would write the same
/// status again, with another time.
#[derive(Debug)]
pub struct LastStatuses<K: StatusResource>(Mutex<HashMap<String, LastStatus<K>>>);

#[derive(Clone, Debug)]
struct LastStatus<K: StatusResource> {
    /// The resource version of the object that the status was computed from.
    computed_from: String,
    /// Boxed, since the map keeps its size after a burst.
    status: Box<K::Status>,
}

impl<K: StatusResource> Default for LastStatuses<K> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: StatusResource> LastStatuses<K> {
    /// Returns the object with its newest status.
    pub fn with_last_status(&self, object: &K) -> K {
        let mut object = object.clone();
        let mut statuses = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let (Some(uid), Some(version)) = (object.uid(), object.resource_version())
            && let Some(last) = statuses.get(&uid)
        {
            if last.computed_from == version {
                object.set_last_status(Some(K::Status::clone(&last.status)));
            } else if is_later(&version, &last.computed_from) {
                // The watch has brought the status. With thousands of objects, a second copy of each status would take most
                // of the memory.
                statuses.remove(&uid);
            }
        }
        object
    }

    fn record(&self, object: &K, status: &K::Status) {
        if let (Some(uid), Some(computed_from)) = (object.uid(), object.resource_version()) {
            let last = LastStatus { computed_from, status: Box::new(status.clone()) };
            self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(uid, last);
        }
    }

    pub fn forget(&self, object: &K) {
        if let Some(uid) = object.uid() {
            self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(&uid);
        }
    }
}

/// Compares two resource versions of one object, which are growing numbers. Where they are not numbers, neither is later.
fn is_later(version: &str, than: &str) -> bool {
    let number = |version: &str| version.parse::<u64>().ok();
    number(version).zip(number(than)).is_some_and(|(version, than)| version > than)
}

/// Writes the status if it changed, and publishes an Event if `Ready` changed its reason.
pub async fn write<K: StatusResource>(
    shared: &SharedContext,
    last: &LastStatuses<K>,
    object: &K,
    status: K::Status,
) -> Result<(), kube::Error> {
    patch(shared, last, object, status, None).await
}

/// Writes the status like [`write`], but only if the object was not changed since it was read. For a status that builds on
/// the previous status.
pub async fn write_if_unchanged<K: StatusResource>(
    shared: &SharedContext,
    last: &LastStatuses<K>,
    object: &K,
    status: K::Status,
) -> Result<(), kube::Error> {
    patch(shared, last, object, status, object.resource_version()).await
}

async fn patch<K: StatusResource>(
    shared: &SharedContext,
    last: &LastStatuses<K>,
    object: &K,
    status: K::Status,
    version: Option<String>,
) -> Result<(), kube::Error> {
    if object.last_status() == Some(&status) {
        return Ok(());
    }
    let before = serde_json::to_value(object.last_status().cloned().unwrap_or_default()).map_err(kube::Error::SerdeError)?;
    let mut after = serde_json::to_value(&status).map_err(kube::Error::SerdeError)?;
    // A merge patch removes a field only if the field is null in the patch.
    if let (Some(before), Some(after)) = (before.as_object(), after.as_object_mut()) {
        for key in before.keys() {
            after.entry(key.clone()).or_insert(Value::Null);
        }
        // The autoscaler may have written a newer value.
        after.remove(AUTOSCALER_FIELD);
        if version.is_none() && before.get(CONTRACT_FIELD) == after.get(CONTRACT_FIELD) {
            after.remove(CONTRACT_FIELD);
        }
    }
    // Sends the UID, so that a new object of this name does not get the status of the deleted object.
    let mut metadata = json!({"uid": object.uid()});
    if let Some(version) = version {
        metadata["resourceVersion"] = json!(version);
    }
    let patch = Patch::Merge(json!({"metadata": metadata, "status": after}));
    {
        let _permit = shared.throttle.acquire(&object.namespace().unwrap_or_default()).await;
        shared.count_api_write(K::KIND);
        shared.api(object).patch_status(&object.name_any(), &client::patch(), &patch).await?;
    }
    last.record(object, &status);
    publish_ready(shared, object, &status);
    publish_contract_notices(shared, object, &status);
    Ok(())
}

#[cfg(test)]
mod tests {
    use entente_crds::Queue;
    use entente_crds::queue::{QueueSpec, QueueStatus};

    use super::*;

    /// Without this, a reconcile that starts before the watch has brought a write would repeat the write with another time.
    #[test]
    fn i6_a_status_is_known_until_the_watch_brings_it() {
        let last = LastStatuses::<Queue>::default();
        let at = |version: &str| {
            let mut queue = Queue::new("q", QueueSpec::default());
            (queue.metadata.uid, queue.metadata.resource_version) = (Some("u".into()), Some(version.into()));
            queue
        };
        let status = QueueStatus { observed_generation: Some(1), ..QueueStatus::default() };
        last.record(&at("10"), &status);
        for (version, known) in [("9", false), ("10", true), ("11", false), ("10", false)] {
            assert_eq!(last.with_last_status(&at(version)).status.is_some(), known, "{version}");
        }
    }
}
