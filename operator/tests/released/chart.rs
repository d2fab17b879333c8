//! The chart's values: what could be set can be set, and what is not set is as before. That it also renders is checked by the chart's own tests.

use serde_json::{Value, json};

use super::kept::kept;
use super::release::{all, read, repository};
use super::schema::narrower;

/// Values in which an object without fields is one value: the default of a map that people fill.
fn defaults(values: &Value) -> Value {
    match values {
        Value::Object(fields) if fields.is_empty() => json!("{}"),
        Value::Object(fields) => fields.iter().map(|(name, value)| (name.clone(), defaults(value))).collect(),
        other => other.clone(),
    }
}

#[test]
fn every_value_is_accepted_and_has_its_default() {
    for release in all() {
        let mut breaks = Vec::new();
        let today = |file: &str| read(&repository("charts/entente").join(file));
        kept("values.yaml:", &defaults(&release.read("chart/values.yaml")), &defaults(&today("values.yaml")), &mut breaks);
        narrower("values.schema.json:", &release.read("chart/values.schema.json"), &today("values.schema.json"), &mut breaks);
        release.check_breaks(&breaks);
    }
}
