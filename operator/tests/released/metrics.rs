//! The operator's metrics: names, types and labels, by which people ask and alert.

use std::collections::{BTreeMap, BTreeSet};

use entente_operator::metrics::{
    AssuranceLabels, BrokerRequestLabels, CheckLabels, EndingVersion, KedaCallLabels, KindLabel, Metrics, ProbeOutcome,
    ReconcileLabels, ReviewLabels, ScalingLabel,
};
use regex::Regex;
use serde_json::{Value, json};

use super::kept::{kept, sets};
use super::release::{all, repository};

/// The exposition with a member of each family: one without is not exposed.
fn text() -> String {
    let metrics = Metrics::default();
    let (kind, outcome) = ("Queue", "ok");
    let of = || ("shop".to_owned(), "orders".to_owned(), "v1".to_owned());
    metrics.reconciles.get_or_create(&ReconcileLabels { kind, outcome }).inc();
    metrics.reconcile_seconds.get_or_create(&KindLabel { kind }).observe(0.1);
    metrics.api_writes.get_or_create(&KindLabel { kind }).inc();
    metrics.broker_calls.get_or_create(&BrokerRequestLabels { kind, outcome }).inc();
    metrics.scalings.get_or_create(&ScalingLabel { direction: "up" }).inc();
    metrics.keda_calls.get_or_create(&KedaCallLabels { call: "IsActive", outcome }).inc();
    metrics.admissions.get_or_create(&ReviewLabels { resource: "queues", outcome }).inc();
    metrics.probes.get_or_create(&ProbeOutcome { outcome }).inc();
    let (namespace, contract, version) = of();
    let ending = EndingVersion { namespace, contract, version };
    metrics.days_to_sunset.get_or_create(&ending).set(1.0);
    metrics.brownouts.get_or_create(&ending).set(0);
    metrics.refused.get_or_create(&ending).set(0);
    let (namespace, contract, version) = of();
    metrics.checked.get_or_create(&CheckLabels { namespace, contract, version, outcome }).inc();
    let (namespace, contract, _) = of();
    metrics.assured.get_or_create(&AssuranceLabels { namespace, contract, assurance: "rto" }).set(1);
    metrics.text()
}

/// Each sample's name with its type and labels.
pub fn today() -> Value {
    let text = text();
    let known: BTreeMap<&str, &str> = text.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' ')).collect();
    let sources = std::fs::read_to_string(repository("operator/src/metrics.rs")).unwrap();
    assert_eq!(
        known.len(),
        sources.matches("registry.register(").count(),
        "a family is missing in text(): give it a member there"
    );
    let (sample, label) = (Regex::new(r"^(entente_\w+)(?:\{(.*)\})? ").unwrap(), Regex::new(r#"(\w+)=""#).unwrap());
    let mut found: BTreeMap<String, (String, BTreeSet<String>)> = BTreeMap::new();
    for line in text.lines() {
        let Some(parts) = sample.captures(line) else { continue };
        let (metric, type_) =
            known.iter().filter(|(family, _)| parts[1].starts_with(**family)).max_by_key(|(family, _)| family.len()).unwrap();
        assert!(parts[1].len() - metric.len() <= "_bucket".len(), "{line}");
        let labels = parts.get(2).map_or("", |labels| labels.as_str());
        let entry = found.entry(parts[1].to_owned()).or_insert_with(|| ((*type_).to_owned(), BTreeSet::new()));
        entry.1.extend(label.captures_iter(labels).map(|label| label[1].to_owned()));
    }
    let entries = found.into_iter().map(|(name, (type_, labels))| (name, json!({"type": type_, "labels": labels})));
    entries.collect::<serde_json::Map<_, _>>().into()
}

#[test]
fn every_metric_is_exposed() {
    let today = today();
    for release in all() {
        let mut breaks = Vec::new();
        kept("metric:", &sets(&release.read("metrics.yaml")), &sets(&today), &mut breaks);
        release.check_breaks(&breaks);
    }
}
