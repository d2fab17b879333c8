//! The kinds: whatever could be stored can be stored, and means the same.

use std::collections::BTreeMap;
use std::fs;

use serde_json::{Value, json};

use super::kept::{kept, sets};
use super::release::{all, read};
use super::schema::narrower;

/// What is asked for by name, or seen in `kubectl get`.
fn names(crd: &Value) -> Value {
    let Value::Object(mut names) = crd["spec"]["names"].clone() else { panic!("{crd} has no names") };
    names.insert("group".to_owned(), crd["spec"]["group"].clone());
    names.insert("scope".to_owned(), crd["spec"]["scope"].clone());
    sets(&names.into())
}

/// One version without its schema.
fn served(version: &Value) -> Value {
    let columns: Vec<Value> = version["additionalPrinterColumns"].as_array().into_iter().flatten().map(column).collect();
    json!({"served": version["served"], "storage": version["storage"], "subresources": version["subresources"], "columns": sets(&columns.into())})
}

fn column(column: &Value) -> Value {
    json!({"name": column["name"], "jsonPath": column["jsonPath"], "type": column["type"], "priority": column["priority"]})
}

#[test]
fn every_kind_accepts_what_it_accepted() {
    let today = entente_crds::all().into_iter().map(|crd| serde_json::to_value(crd).unwrap());
    let today: BTreeMap<String, Value> = today.map(|crd| (crd["metadata"]["name"].as_str().unwrap().to_owned(), crd)).collect();
    for release in all() {
        let mut breaks = Vec::new();
        for file in fs::read_dir(release.path("crds")).unwrap() {
            let old: Value = read(&file.unwrap().path());
            let name = old["metadata"]["name"].as_str().unwrap();
            let Some(new) = today.get(name) else {
                breaks.push(format!("the kind {name} is gone"));
                continue;
            };
            kept(&format!("{name}:"), &names(&old), &names(new), &mut breaks);
            let versions = |crd: &Value| {
                sets(
                    &crd["spec"]["versions"].as_array().unwrap().iter().map(|version| json!({"name": version["name"]})).collect(),
                )
            };
            kept(&format!("{name}: versions"), &versions(&old), &versions(new), &mut breaks);
            for old in old["spec"]["versions"].as_array().unwrap() {
                let Some(new) = new["spec"]["versions"].as_array().unwrap().iter().find(|new| new["name"] == old["name"]) else {
                    continue;
                };
                let path = format!("{name} {}:", old["name"].as_str().unwrap());
                kept(&path, &served(old), &served(new), &mut breaks);
                let schema = |version: &Value| version["schema"]["openAPIV3Schema"].clone();
                narrower(&path, &schema(old), &schema(new), &mut breaks);
            }
        }
        release.check_breaks(&breaks);
    }
}
