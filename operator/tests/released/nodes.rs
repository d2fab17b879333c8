//! What a Broker is made of in Kubernetes: names, ports and keys that clients know, and what nobody can change in a StatefulSet that is there.

use entente_core::broker::names::{Identity, identity};
use entente_core::broker::secrets::KeyPair;
use entente_core::broker::{Inputs, secrets, services, stateful_set};
use entente_crds::Broker;
use serde_json::{Value, json};

use super::kept::{kept, sets};
use super::release::all;

fn broker() -> Broker {
    let metadata = json!({"name": "main", "namespace": "entente-system", "uid": "u"});
    serde_json::from_value(json!({"apiVersion": "entente.dev/v1alpha1", "kind": "Broker", "metadata": metadata, "spec": {}}))
        .unwrap()
}

fn today(broker: &Broker, identity: Identity<'_>) -> Vec<Value> {
    let inputs = Inputs {
        size: 3,
        image: "image",
        image_pull_secrets: &[],
        assigned_user_ids: false,
        cluster_domain: "cluster.local",
        operator_namespace: "entente-system",
        credentials: None,
        live_storage: None,
        live_restart: None,
    };
    let pair = KeyPair { certificate: "c".to_owned(), private_key: "k".to_owned() };
    let set = serde_json::to_value(stateful_set::build(broker, identity, &inputs)).unwrap();
    let mut made = vec![stateful(&set)];
    for service in [services::client(broker, identity), services::headless(broker, identity)] {
        let service = serde_json::to_value(service).unwrap();
        let ports: Vec<Value> =
            items(&service["spec"]["ports"]).map(|port| json!({"name": port["name"], "port": port["port"]})).collect();
        made.push(json!({"kind": "Service", "name": service["metadata"]["name"], "ports": ports}));
    }
    for secret in [
        secrets::admin(identity, "p"),
        secrets::cookie(identity, "c"),
        secrets::ca_secret(identity, &pair),
        secrets::server_certificate(identity, &pair, "a"),
    ] {
        let keys: Vec<&String> = secret.data.iter().flatten().map(|(key, _)| key).collect();
        made.push(json!({"kind": "Secret", "name": secret.metadata.name, "keys": keys}));
    }
    made
}

fn stateful(set: &Value) -> Value {
    let spec = &set["spec"];
    let claims = items(&spec["volumeClaimTemplates"]).map(|claim| {
        let metadata = &claim["metadata"];
        json!({"name": metadata["name"], "labels": metadata["labels"], "accessModes": claim["spec"]["accessModes"]})
    });
    json!({
        "kind": "StatefulSet",
        "name": set["metadata"]["name"],
        "selector": spec["selector"]["matchLabels"],
        "serviceName": spec["serviceName"],
        "podManagementPolicy": spec["podManagementPolicy"],
        "volumeClaims": claims.collect::<Vec<_>>(),
    })
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[test]
fn a_broker_keeps_its_names_and_volumes() {
    let broker = broker();
    let today = today(&broker, identity(&broker).unwrap());
    for release in all() {
        let mut breaks = Vec::new();
        for old in items(&release.read("nodes.json")) {
            let path = format!("{} {}:", old["kind"].as_str().unwrap(), old["name"].as_str().unwrap());
            match today.iter().find(|new| new["kind"] == old["kind"] && new["name"] == old["name"]) {
                // Kubernetes refuses an update of what is fixed in a StatefulSet, be it gone or new.
                Some(new) if old["kind"] == "StatefulSet" => {
                    breaks.extend((old != new).then(|| format!("{path} is {new}, and was {old}")));
                }
                Some(new) => kept(&path, &sets(old), &sets(new), &mut breaks),
                None => breaks.push(format!("{path} is gone")),
            }
        }
        release.check_breaks(&breaks);
    }
}
