//! The results of a campaign: a table for people, JSON for programs, and numbers that can be added up over runs.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::check::Counts;
use crate::quantiles::quantiles;

/// Goal for the unavailability that clients observe when a leader's node is killed.
const BAR: &str = "<= 2000";

/// The results of one or more runs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Measurements {
    /// The runs, with what is needed to repeat them.
    pub runs: Vec<Run>,
    /// Results by nemesis and workload, such as `kill quorum`.
    pub cases: BTreeMap<String, Case>,
}

/// The settings that repeat a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Run {
    pub nemesis: String,
    pub seed: u64,
    pub rounds: u64,
    /// Number of reconnections of all clients.
    pub reconnections: u64,
}

/// The results of one nemesis with one workload. Times are in microseconds.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Case {
    /// Whether the workload must not lose acknowledged messages.
    pub safe: bool,
    /// Number of failures.
    pub rounds: u64,
    pub counts: Counts,
    /// Longest time without an accepted message: one value for each producer and each failure of a node that led one of the
    /// workload's queues.
    pub send_gaps: Vec<u64>,
    /// Longest time without a received message: one value for each queue and each such failure.
    pub receive_gaps: Vec<u64>,
    /// Time from the failure until every queue had all of its replicas: one value for each such failure.
    pub restored: Vec<u64>,
}

impl Measurements {
    /// Reads the file of a run.
    pub fn read(path: &Path) -> Result<Self> {
        let text = fs::read_to_string(path).with_context(|| path.display().to_string())?;
        serde_json::from_str(&text).with_context(|| path.display().to_string())
    }

    /// Adds the results of other runs.
    pub fn add(&mut self, other: Self) {
        let Self { runs, cases } = other;
        self.runs.extend(runs);
        for (name, case) in cases {
            self.cases.entry(name).or_default().add(case);
        }
    }

    /// Returns a table for people. Gaps are p50/p95/p99/max in milliseconds.
    pub fn table(&self) -> String {
        let mut text = format!(
            "{:<34} {:>6} {:>8} {:>5} {:>7} {:>8} {:>7} {:>9} {:>9} {:>23} {:>23} {:>21}\n",
            "case",
            "rounds",
            "acked",
            "lost",
            "phantom",
            "dup. %",
            "reord.",
            "unknown",
            "recovered",
            "send gap, ms",
            "receive gap, ms",
            "all copies back, s"
        );
        for (name, case) in &self.cases {
            let Counts { acked, lost, phantom, reordered, unknown, recovered, .. } = case.counts;
            let send = format_quantiles(&case.send_gaps, 1_000);
            let receive = format_quantiles(&case.receive_gaps, 1_000);
            let restored = format_quantiles(&case.restored, 1_000_000);
            // Writing to a String cannot fail.
            let _ = writeln!(
                text,
                "{name:<34} {:>6} {acked:>8} {lost:>5} {phantom:>7} {:>8.3} {reordered:>7} {unknown:>9} {recovered:>9} {send:>23} {receive:>23} {restored:>21}",
                case.rounds,
                case.duplicated_share() * 100.0,
            );
        }
        text
    }

    /// Returns JSON for programs, in the format of all benchmarks.
    pub fn json(&self) -> Value {
        let mut all = Vec::new();
        for (name, case) in &self.cases {
            for (metric, unit, value, bar) in case.metrics(name) {
                let value = (value * 100_000.0).round() / 100_000.0;
                all.push(json!({"case": name, "metric": metric, "unit": unit, "value": value, "bar": bar}));
            }
        }
        Value::Array(all)
    }

    /// Returns a description of every violated guarantee.
    pub fn violations(&self) -> Vec<String> {
        let mut broken = Vec::new();
        for (name, case) in &self.cases {
            let Counts { lost, phantom, corrupt, early, .. } = case.counts;
            if case.safe && lost > 0 {
                broken.push(format!("{name}: {lost} acknowledged messages are lost"));
            }
            if !case.safe && lost == 0 && case.rounds > 0 {
                broken.push(format!("{name}: nothing is lost, although it must be: does the checker see?"));
            }
            if phantom > 0 || corrupt > 0 {
                broken.push(format!("{name}: {phantom} phantom messages, {corrupt} corrupt"));
            }
            if early > 0 {
                broken.push(format!("{name}: {early} messages came too early"));
            }
        }
        broken
    }
}

impl Case {
    /// Adds the results of other runs with the same nemesis and workload.
    pub fn add(&mut self, other: Self) {
        let Self { safe, rounds, counts, send_gaps, receive_gaps, restored } = other;
        self.safe = safe;
        self.rounds += rounds;
        self.counts.add(&counts);
        self.send_gaps.extend(send_gaps);
        self.receive_gaps.extend(receive_gaps);
        self.restored.extend(restored);
    }

    #[allow(clippy::cast_precision_loss)]
    fn duplicated_share(&self) -> f64 {
        if self.counts.received == 0 { 0.0 } else { self.counts.duplicated as f64 / self.counts.received as f64 }
    }

    #[allow(clippy::cast_precision_loss)]
    fn metrics(&self, name: &str) -> Vec<(&'static str, &'static str, f64, &'static str)> {
        let count = |number: u64| number as f64;
        let gap = if name.starts_with("kill ") && self.safe { BAR } else { "" };
        let Counts { acked, unknown, lost, phantom, corrupt, most_deliveries, reordered, reappeared, recovered, early, .. } =
            self.counts;
        let mut metrics = vec![
            ("rounds", "", count(self.rounds), ""),
            ("acked", "", count(acked), ""),
            ("acked_lost", "", count(lost), if self.safe { "0" } else { "> 0" }),
            ("phantom", "", count(phantom), "0"),
            ("corrupt", "", count(corrupt), "0"),
            ("early", "", count(early), "0"),
            ("duplicated_share", "", self.duplicated_share(), ""),
            ("most_deliveries", "", count(most_deliveries), ""),
            ("reordered", "", count(reordered), ""),
            ("reappeared", "", count(reappeared), ""),
            ("unknown", "", count(unknown), ""),
            ("recovered", "", count(recovered), ""),
        ];
        let times: [(&[u64], [&'static str; 4], &'static str); 3] = [
            (&self.send_gaps, ["send_gap_p50_ms", "send_gap_p95_ms", "send_gap_p99_ms", "send_gap_max_ms"], gap),
            (&self.receive_gaps, ["receive_gap_p50_ms", "receive_gap_p95_ms", "receive_gap_p99_ms", "receive_gap_max_ms"], gap),
            (
                &self.restored,
                [
                    "redundancy_restored_p50_ms",
                    "redundancy_restored_p95_ms",
                    "redundancy_restored_p99_ms",
                    "redundancy_restored_max_ms",
                ],
                "",
            ),
        ];
        // Without a failure that affected the workload there are no values. Zeros would hide that.
        for (times, names, bar) in times {
            for (metric, time) in names.into_iter().zip(quantiles(times, SHARES).into_iter().flatten()) {
                let bar = if metric.ends_with("p99_ms") { bar } else { "" };
                metrics.push((metric, "ms", time as f64 / 1_000.0, bar));
            }
        }
        metrics
    }
}

const SHARES: [f64; 4] = [0.5, 0.95, 0.99, 1.0];

#[allow(clippy::cast_precision_loss)]
fn format_quantiles(times: &[u64], unit: u64) -> String {
    let decimals = usize::from(unit >= 1_000_000);
    let text = quantiles(times, SHARES)
        .map(|quantiles| quantiles.map(|time| format!("{:.decimals$}", time as f64 / unit as f64)).join("/"));
    text.unwrap_or_else(|| "-".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measurements(safe: bool, lost: u64) -> Measurements {
        let counts = Counts { acked: 100, received: 50, duplicated: 1, lost, ..Counts::default() };
        let case = Case {
            safe,
            rounds: 2,
            counts,
            send_gaps: vec![30_000, 10_000],
            receive_gaps: Vec::new(),
            restored: vec![6_000_000],
        };
        Measurements { runs: Vec::new(), cases: BTreeMap::from([("kill quorum".to_owned(), case)]) }
    }

    fn value(json: &Value, metric: &str) -> Option<(f64, String)> {
        let found = json.as_array()?.iter().find(|entry| entry["metric"] == metric)?;
        Some((found["value"].as_f64()?, found["bar"].as_str()?.to_owned()))
    }

    #[test]
    fn runs_add_up() {
        let mut both = measurements(true, 0);
        both.add(measurements(true, 1));
        let json = both.json();
        assert_eq!(value(&json, "rounds"), Some((4.0, String::new())));
        assert_eq!(value(&json, "acked_lost"), Some((1.0, "0".to_owned())));
        assert_eq!(value(&json, "duplicated_share"), Some((0.02, String::new())));
        assert_eq!(value(&json, "send_gap_p99_ms"), Some((30.0, BAR.to_owned())));
        assert_eq!(value(&json, "send_gap_p50_ms"), Some((10.0, String::new())));
        assert_eq!(value(&json, "redundancy_restored_p99_ms"), Some((6_000.0, String::new())));
        assert_eq!(value(&json, "receive_gap_p99_ms"), None, "what was not measured is not zero");
        assert!(both.table().contains("10/30/30/30"), "{}", both.table());
    }

    #[test]
    fn loss_is_reported_and_so_is_a_checker_that_finds_none() {
        assert!(measurements(true, 0).violations().is_empty());
        assert_eq!(measurements(true, 3).violations(), ["kill quorum: 3 acknowledged messages are lost"]);
        assert!(measurements(false, 3).violations().is_empty());
        assert_eq!(measurements(false, 0).violations().len(), 1);
        let mut hasty = measurements(true, 0);
        for case in hasty.cases.values_mut() {
            case.counts.early = 2;
        }
        assert_eq!(hasty.violations(), ["kill quorum: 2 messages came too early"]);
    }
}
