//! The screen of `status`, narrow enough for a phone.

use std::fmt::Write as _;

use jiff::Timestamp;

use super::object_findings::{Finding, Level};
use super::operator::OperatorState;
use super::{BrokerView, Overview};
use crate::output::without_control_characters;
use crate::text::{age, count};

/// Maximum number of groups of findings that are shown.
const MAX_GROUPS: usize = 12;
/// Maximum number of objects that a group names.
const MAX_NAMES: usize = 3;

/// Returns the screen as text. `with_namespaces` adds the namespace to each name.
pub fn render(title: &str, overview: &Overview, with_namespaces: bool) -> String {
    let now = Timestamp::now();
    let Overview { operator, brokers, findings, fine, unreadable } = overview;
    let mut text = format!("{title}\n");
    // Writing to a String does not fail.
    match operator {
        OperatorState::Running { leader } => {
            let _ = writeln!(text, "  operator  runs ({leader})");
        }
        OperatorState::Down { since, why } => {
            let since = since.map(|since| format!(" for {}", age(since, now))).unwrap_or_default();
            let _ = writeln!(text, "  operator  DOWN{since}: {why}");
            let _ = writeln!(text, "            Messages flow all the same. What is below may be from before.");
        }
        OperatorState::NotVisible { why } => {
            let _ = writeln!(text, "  operator  not known: {why}");
        }
    }
    for BrokerView { namespace, name, version, ready_nodes, unreadable, findings: _ } in brokers {
        let version = version.as_ref().map(|version| format!(" RabbitMQ {version}")).unwrap_or_default();
        let nodes = ready_nodes.as_ref().map(|nodes| format!(", {nodes} nodes")).unwrap_or_default();
        let facts =
            [format!("{namespace}/{name}{version}{nodes}")].into_iter().chain(unreadable.iter().cloned()).collect::<Vec<_>>();
        let _ = writeln!(text, "  broker    {}", facts.join("; "));
    }
    for why in unreadable {
        let _ = writeln!(text, "  not read  {why}");
    }
    let groups = group(findings);
    for (title, group) in groups.iter().take(MAX_GROUPS) {
        let _ = write_group(&mut text, title, group, with_namespaces, now);
    }
    if groups.len() > MAX_GROUPS {
        let _ = writeln!(text, "\n{} more causes: see them all with -o json", groups.len() - MAX_GROUPS);
    }
    let fine: Vec<String> = fine.iter().map(|(kind, number)| format!("{} {kind}{}", count(*number), plural(*number))).collect();
    if !fine.is_empty() {
        let _ = write!(text, "\nfine: {}", fine.join(", "));
    } else if findings.is_empty() && unreadable.is_empty() && !matches!(operator, OperatorState::Down { .. }) {
        text.push_str("\nnothing needs attention");
    }
    without_control_characters(text.trim_end())
}

/// Joins findings with the same cause. One lost Broker concerns all its objects.
fn group(findings: &[Finding]) -> Vec<(&'static str, Vec<&Finding>)> {
    let mut groups: Vec<(&'static str, Vec<&Finding>)> = Vec::new();
    for finding in findings {
        // The message of an outage is the same for all kinds.
        let same = |known: &&Finding| {
            (known.level, &known.reason) == (finding.level, &finding.reason)
                && (known.kind == finding.kind || known.message == finding.message)
        };
        match groups.iter_mut().find(|(_, group)| group.first().is_some_and(same)) {
            Some((_, group)) => group.push(finding),
            None => groups.push((title(finding.level), vec![finding])),
        }
    }
    groups
}

fn title(level: Level) -> &'static str {
    match level {
        Level::Broken => "BROKEN",
        Level::AtRisk => "AT RISK",
        Level::Attention => "LOOK AT",
        Level::Working => "in progress",
    }
}

fn write_group(text: &mut String, title: &str, group: &[&Finding], with_namespaces: bool, now: Timestamp) -> std::fmt::Result {
    let Some(first) = group.first() else { return Ok(()) };
    let is_one_kind = group.iter().all(|finding| finding.kind == first.kind);
    let name = |finding: &&Finding| {
        let Finding { kind, namespace, name, messages, .. } = finding;
        let name = if with_namespaces { format!("{namespace}/{name}") } else { name.clone() };
        let name = if is_one_kind { name } else { format!("{kind} {name}") };
        match messages {
            Some(messages) if group.len() > 1 => format!("{name} ({})", count(usize::try_from(*messages).unwrap_or(0))),
            _ => name,
        }
    };
    let mut names = group.iter().take(MAX_NAMES).map(name).collect::<Vec<_>>().join(", ");
    if group.len() > MAX_NAMES {
        let _ = write!(names, " and {} more", count(group.len() - MAX_NAMES));
    }
    if is_one_kind {
        names = format!("{}{} {names}", first.kind, plural(group.len()));
    }
    let since = first.since.map(|since| format!(", for {}", age(since, now))).unwrap_or_default();
    writeln!(text, "\n{title}  {names}: {}{since}", first.reason)?;
    writeln!(text, "  {}", first.message)?;
    if let Some(remedy) = &first.remedy {
        writeln!(text, "  -> {remedy}")?;
    }
    Ok(())
}

fn plural(number: usize) -> &'static str {
    if number == 1 { "" } else { "s" }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn finding(name: &str, level: Level, reason: &str, messages: Option<i64>) -> Finding {
        Finding {
            level,
            kind: "Queue",
            namespace: "shop".into(),
            name: name.into(),
            reason: reason.into(),
            message: format!("about {name}"),
            remedy: Some("do this".into()),
            since: None,
            messages,
        }
    }

    fn screen(findings: Vec<Finding>) -> String {
        let operator = OperatorState::Running { leader: "pod-1".into() };
        let fine = BTreeMap::from([("Queue", 1200), ("Topic", 1)]);
        render("namespace shop", &Overview { operator, brokers: Vec::new(), findings, fine, unreadable: Vec::new() }, false)
    }

    #[test]
    fn thousands_of_objects_with_one_cause_are_one_group() {
        let text =
            screen((0..2000).map(|number| finding(&format!("q{number}"), Level::Broken, "BrokerUnreachable", None)).collect());
        assert!(text.contains("BROKEN  Queues q0, q1, q2 and 1,997 more: BrokerUnreachable\n  about q0\n  -> do this"), "{text}");
        assert!(text.ends_with("fine: 1,200 Queues, 1 Topic"), "{text}");
    }

    #[test]
    fn an_outage_is_one_group_whatever_it_concerns() {
        let of_kind = |kind, name: &str| Finding {
            kind,
            message: "no answer".into(),
            ..finding(name, Level::Broken, "BrokerUnreachable", None)
        };
        let text = screen(vec![of_kind("Queue", "a"), of_kind("Topic", "b")]);
        assert!(text.contains("BROKEN  Queue a, Topic b: BrokerUnreachable"), "{text}");
    }

    #[test]
    fn counts_stand_beside_names() {
        let dead = |name, messages| finding(name, Level::Attention, "DeadLetters", Some(messages));
        let text = screen(vec![dead("a", 10_000), dead("b", 2)]);
        assert!(text.contains("LOOK AT  Queues a (10,000), b (2): DeadLetters"), "{text}");
    }

    #[test]
    fn control_characters_do_not_reach_the_terminal() {
        let text = screen(vec![finding("a\u{1b}[2J", Level::Broken, "X", None)]);
        assert!(!text.contains('\u{1b}'));
    }
}
