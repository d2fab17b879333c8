//! The command `status`: a namespace or a Broker on one screen, worst first.

mod arguments;
mod broker;
pub mod object_findings;
mod operator;
mod read_objects;
mod screen;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use serde::Serialize;

pub use arguments::Status;
use broker::BrokerView;
use object_findings::{Finding, Level, ObservedObject};
use operator::OperatorState;
use read_objects::{Objects, Scope};

use crate::Outcome;
use crate::output::print;
use crate::output_format::Output;

/// Everything that the screen shows.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Overview {
    operator: OperatorState,
    brokers: Vec<BrokerView>,
    /// What needs attention, worst first.
    findings: Vec<Finding>,
    /// The number of objects without a finding, by kind.
    fine: BTreeMap<&'static str, usize>,
    /// What could not be read, with the reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unreadable: Vec<String>,
}

pub async fn status(arguments: &Status) -> Result<Outcome> {
    let cluster = arguments.cluster.connect().await?;
    let client = &cluster.client;
    let operator = operator::read(client, &arguments.operator_namespace).await?;
    let (title, overview) = if let Some(name) = &arguments.broker {
        let broker = broker::find(client, &cluster.namespace, name).await?;
        let view = broker::view(client, &broker).await;
        (format!("Broker {name}"), overview(operator, vec![view], Objects::default()))
    } else {
        let scope = if arguments.all_namespaces { Scope::All } else { Scope::Namespace(&cluster.namespace) };
        let found = read_objects::read(client, scope).await;
        let in_scope = read_objects::broker_names(client, scope).await;
        let serving = found.objects.iter().filter_map(|object| object.broker.as_ref());
        let names: BTreeSet<&str> = serving.chain(&in_scope).map(String::as_str).collect();
        let brokers = broker::serving(client, names).await;
        let title =
            if arguments.all_namespaces { "all namespaces".to_owned() } else { format!("namespace {}", cluster.namespace) };
        (title, overview(operator, brokers, found))
    };
    let title = cluster.context.iter().fold(title, |title, context| format!("{title} ({context})"));
    let needs_attention = overview.findings.iter().any(|finding| finding.level < Level::Working)
        || matches!(overview.operator, OperatorState::Down { .. });
    let text = match arguments.output {
        Output::Human => screen::render(&title, &overview, arguments.all_namespaces),
        Output::Json => serde_json::to_string_pretty(&overview)?,
    };
    Ok(print(&text, if needs_attention { Outcome::No } else { Outcome::Yes }))
}

fn overview(operator: OperatorState, mut brokers: Vec<BrokerView>, found: Objects) -> Overview {
    let mut findings: Vec<Finding> = brokers.iter_mut().flat_map(|broker| std::mem::take(&mut broker.findings)).collect();
    let mut fine = BTreeMap::new();
    for object in &found.objects {
        let about_object = ObservedObject::findings(object);
        if about_object.is_empty() {
            *fine.entry(object.kind).or_default() += 1;
        }
        findings.extend(about_object);
    }
    findings.sort_by_key(|finding| (finding.level, Reverse(finding.messages), finding.kind != "Broker", finding.since));
    Overview { operator, brokers, findings, fine, unreadable: found.unreadable }
}
