//! Finds a HorizontalPodAutoscaler with the same target. KEDA creates one for each of its ScaledObjects.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use entente_crds::scaling::TargetRef;
use k8s_openapi::api::autoscaling::v2::{CrossVersionObjectReference, HorizontalPodAutoscaler};
use kube::Client;
use kube::api::{Api, ListParams};
use tokio::sync::Mutex;

/// Time between two reads of the HorizontalPodAutoscalers.
const READ_INTERVAL: Duration = Duration::from_secs(15);
/// Time limit of one read.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The targets of a namespace's HorizontalPodAutoscalers. All scalers of the namespace share one read in [`READ_INTERVAL`].
#[derive(Default)]
pub struct HpaTargets(Mutex<LastRead>);

#[derive(Default)]
struct LastRead {
    at: Option<Instant>,
    targets: Vec<CrossVersionObjectReference>,
}

impl HpaTargets {
    /// Returns whether a HorizontalPodAutoscaler of the namespace has this target. If the read fails, the one before counts.
    pub async fn contain(&self, client: &Client, namespace: &str, target: &TargetRef) -> bool {
        let mut last = self.0.lock().await;
        if last.at.is_none_or(|at| at.elapsed() >= READ_INTERVAL) {
            let api: Api<HorizontalPodAutoscaler> = Api::namespaced(client.clone(), namespace);
            if let Ok(Ok(hpas)) = tokio::time::timeout(TIMEOUT, api.list(&ListParams::default())).await {
                last.targets = hpas.into_iter().filter_map(|hpa| hpa.spec).map(|spec| spec.scale_target_ref).collect();
            }
            last.at = Some(Instant::now());
        }
        last.targets.iter().any(|reference| is_same(reference, target))
    }
}

/// Keeps the [`HpaTargets`] of a namespace for as long as a scaler uses them.
#[derive(Default)]
pub struct HpaTargetsByNamespace(HashMap<String, Weak<HpaTargets>>);

impl HpaTargetsByNamespace {
    pub fn of(&mut self, namespace: &str) -> Arc<HpaTargets> {
        self.0.get(namespace).and_then(Weak::upgrade).unwrap_or_else(|| {
            let targets = Arc::default();
            self.0.insert(namespace.to_owned(), Arc::downgrade(&targets));
            targets
        })
    }

    pub fn forget_unused(&mut self) {
        self.0.retain(|_, targets| targets.strong_count() > 0);
    }
}

fn is_same(reference: &CrossVersionObjectReference, target: &TargetRef) -> bool {
    reference.kind == target.kind && reference.name == target.name
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_an_hpa_with_the_same_kind_and_name_conflicts() {
        let hpa = CrossVersionObjectReference { api_version: None, kind: "Deployment".into(), name: "worker".into() };
        let target = |kind: &str, name: &str| serde_json::from_value(json!({"kind": kind, "name": name})).unwrap();
        assert!(is_same(&hpa, &target("Deployment", "worker")));
        assert!(!is_same(&hpa, &target("StatefulSet", "worker")));
        assert!(!is_same(&hpa, &target("Deployment", "other")));
    }

    #[test]
    fn scalers_of_a_namespace_share_their_reads_until_the_last_one_ends() {
        let mut all = HpaTargetsByNamespace::default();
        let shop = all.of("shop");
        assert!(Arc::ptr_eq(&shop, &all.of("shop")) && !Arc::ptr_eq(&shop, &all.of("mail")));
        all.forget_unused();
        assert_eq!(all.0.keys().collect::<Vec<_>>(), ["shop"]);
    }
}
