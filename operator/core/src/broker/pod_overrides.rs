//! Applies `spec.pods` to the pod template of the nodes.

use entente_crds::broker::Pods;
use k8s_openapi::DeepMerge;
use k8s_openapi::api::core::v1::{Affinity, LocalObjectReference, PodAntiAffinity, PodTemplateSpec};

use super::metadata;

pub fn apply(template: &mut PodTemplateSpec, pods: &Pods) {
    let Pods { labels, annotations, security_context, affinity, service_account_name, image_pull_secrets } = pods;
    metadata::add(template.metadata.get_or_insert_default(), labels, annotations);
    let spec = template.spec.get_or_insert_default();
    spec.security_context.merge_from(security_context.clone());
    spec.service_account_name.clone_from(service_account_name);
    if let Some(affinity) = affinity {
        add_affinity(spec.affinity.get_or_insert_default(), affinity.clone());
    }
    if !image_pull_secrets.is_empty() {
        let secrets = image_pull_secrets.iter().map(|secret| LocalObjectReference { name: secret.name.clone() });
        spec.image_pull_secrets = Some(secrets.collect());
    }
}

/// Adds the declared terms. The term that keeps the nodes apart stays.
fn add_affinity(own: &mut Affinity, declared: Affinity) {
    let Affinity { node_affinity, pod_affinity, pod_anti_affinity } = declared;
    own.node_affinity = node_affinity;
    own.pod_affinity = pod_affinity;
    let PodAntiAffinity {
        preferred_during_scheduling_ignored_during_execution: preferred,
        required_during_scheduling_ignored_during_execution: required,
    } = pod_anti_affinity.unwrap_or_default();
    let own = own.pod_anti_affinity.get_or_insert_default();
    append(&mut own.preferred_during_scheduling_ignored_during_execution, preferred);
    append(&mut own.required_during_scheduling_ignored_during_execution, required);
}

fn append<T>(own: &mut Option<Vec<T>>, declared: Option<Vec<T>>) {
    for term in declared.into_iter().flatten() {
        own.get_or_insert_default().push(term);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::broker::testing::{broker, inputs};
    use crate::broker::{names, pod};

    fn template(pods: Value) -> Value {
        let main = broker("main", "messaging", |spec| spec.pods = serde_json::from_value(pods).unwrap());
        serde_json::to_value(pod::template(&main, names::identity(&main).unwrap(), &inputs())).unwrap()
    }

    #[test]
    fn empty_additions_restart_no_node() {
        assert_eq!(template(json!({"labels": {}, "securityContext": {}, "affinity": {}})), template(Value::Null));
    }

    #[test]
    fn what_is_declared_is_added_and_the_rest_stays() {
        const PREFERRED: &str = "preferredDuringSchedulingIgnoredDuringExecution";
        let term = json!({"weight": 1, "podAffinityTerm": {"topologyKey": "rack"}});
        let pod = template(json!({
            "labels": {"team": "platform"},
            "annotations": {"sidecar.istio.io/inject": "false"},
            "securityContext": {"runAsUser": 4711},
            "affinity": {"podAntiAffinity": {PREFERRED: [term]}},
            "serviceAccountName": "rabbit",
            "imagePullSecrets": [{"name": "mine"}],
        }));
        let mut expected = template(Value::Null);
        expected["metadata"]["labels"]["team"] = json!("platform");
        expected["metadata"]["annotations"]["sidecar.istio.io/inject"] = json!("false");
        expected["spec"]["securityContext"]["runAsUser"] = json!(4711);
        expected["spec"]["affinity"]["podAntiAffinity"][PREFERRED].as_array_mut().unwrap().push(term);
        expected["spec"]["serviceAccountName"] = json!("rabbit");
        expected["spec"]["imagePullSecrets"] = json!([{"name": "mine"}]);
        assert_eq!(pod, expected);
    }
}
