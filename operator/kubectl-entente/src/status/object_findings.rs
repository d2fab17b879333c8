//! Decides what in an object's status needs attention.

use entente_core::conditions::{get, is_true};
use entente_crds::condition::{reasons, types};
use entente_crds::queue::Backlog;
use entente_crds::scaling::LastDecision;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::Serialize;

use crate::remedies;
use crate::text::counted;

/// The number of messages from which the alert `EntenteBacklogGrows` can come.
const LARGE_BACKLOG: i64 = 1_000;

/// How bad a finding is. The worst comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Level {
    /// Does not work.
    Broken,
    /// Works, and would not survive the next failure.
    AtRisk,
    /// Works, but somebody should look.
    Attention,
    /// Passes by itself.
    Working,
}

/// Something that is not as it should be.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    pub level: Level,
    pub kind: &'static str,
    pub namespace: String,
    pub name: String,
    /// The reason of a condition, or another word of the same form.
    pub reason: String,
    pub message: String,
    /// What to do, where the message does not say it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
    /// The number of messages, if the finding is about messages. Findings with more come first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub messages: Option<i64>,
}

/// The part of any object that findings are about.
#[derive(Debug, Clone)]
pub struct ObservedObject {
    pub kind: &'static str,
    pub namespace: String,
    pub name: String,
    pub generation: Option<i64>,
    pub observed_generation: Option<i64>,
    pub conditions: Vec<Condition>,
    pub backlog: Option<Backlog>,
    /// Whether `spec.scaling` starts consumers when messages arrive.
    pub is_scaled: bool,
    /// What the autoscaler decided last.
    pub decision: Option<LastDecision>,
    /// The Broker that serves the object, as `namespace/name`.
    pub broker: Option<String>,
}

impl ObservedObject {
    /// Returns the findings about this object, none if all is well.
    pub fn findings(&self) -> Vec<Finding> {
        let mut findings: Vec<Finding> = Vec::new();
        for condition in &self.conditions {
            let Some(level) = level(condition) else { continue };
            // Several conditions of a broken object often have the same cause.
            if findings.iter().any(|known| known.message == condition.message) {
                continue;
            }
            findings.push(Finding {
                remedy: remedies::remedy(&condition.reason)
                    .map(|remedy| remedy.replace("broker=NAME", &format!("broker={}", self.name))),
                since: Some(condition.last_transition_time.0),
                ..self.finding(level, &condition.reason, condition.message.clone())
            });
        }
        if !is_paused(&self.conditions) && self.generation > self.observed_generation {
            let message = "the operator has not processed the latest change";
            findings.push(self.finding(Level::Working, "NotProcessed", message.to_owned()));
        }
        findings.extend(self.backlog.iter().flat_map(|backlog| self.backlog_findings(backlog)));
        findings.extend(self.scaling_finding());
        findings
    }

    /// Returns why consumers are not started, if a person has to do something about it.
    fn scaling_finding(&self) -> Option<Finding> {
        let decision = self.decision.as_ref()?;
        let reason = decision.held_back.as_deref()?;
        let messages = self.backlog.as_ref().map(|backlog| backlog.ready).filter(|ready| *ready > 0);
        let level = match reason {
            "TargetNotFound" | "TargetNotScalable" | "Forbidden" | "ExternalBroker" => Level::Broken,
            "Paused" | "ConflictingScaler" | "CapacityLimited" | "DownstreamSaturated" if messages.is_some() => Level::Attention,
            "Maximum" if messages > Some(LARGE_BACKLOG) => Level::Attention,
            _ => return None,
        };
        let remedy = remedies::scaling_remedy(reason).map(str::to_owned);
        Some(Finding { remedy, messages, since: Some(decision.at.0), ..self.finding(level, reason, decision.message.clone()) })
    }

    fn backlog_findings(&self, backlog: &Backlog) -> Vec<Finding> {
        let Self { kind, namespace, name, .. } = self;
        let mut findings = Vec::new();
        if backlog.dead_lettered > 0 {
            let prefix = if *kind == "Subscription" { "subscription/" } else { "" };
            findings.push(Finding {
                remedy: Some(format!("kubectl entente messages {prefix}{name} --dead -n {namespace}")),
                messages: Some(backlog.dead_lettered),
                ..self.finding(Level::Attention, "DeadLetters", format!("{} dead letters", backlog.dead_lettered))
            });
        }
        if backlog.ready > 0 && backlog.consumers == 0 && !self.is_scaled {
            findings.push(Finding {
                remedy: Some("start a consumer, or see whether it can connect".to_owned()),
                messages: Some(backlog.ready),
                ..self.finding(
                    Level::Attention,
                    "NoConsumer",
                    format!("{}, and nobody receives", counted(backlog.ready, "message waits", "messages wait")),
                )
            });
        }
        findings
    }

    fn finding(&self, level: Level, reason: &str, message: String) -> Finding {
        Finding {
            level,
            kind: self.kind,
            namespace: self.namespace.clone(),
            name: self.name.clone(),
            reason: reason.to_owned(),
            message,
            remedy: None,
            since: None,
            messages: None,
        }
    }
}

fn is_paused(conditions: &[Condition]) -> bool {
    get(conditions, types::RECONCILING).is_some() && !is_true(conditions, types::RECONCILING)
}

/// Returns how bad a condition is, or `None` if it is as it should be.
fn level(condition: &Condition) -> Option<Level> {
    const PASSING: [&str; 9] = [
        reasons::PROGRESSING,
        reasons::STARTING,
        reasons::REPLAYING,
        reasons::DELETING,
        reasons::RESTARTING,
        reasons::SWITCHING_OVER,
        reasons::BALANCING,
        reasons::REMOVING,
        reasons::TOPIC_NOT_READY,
    ];
    let reason = condition.reason.as_str();
    let is_true = condition.status == "True";
    let unless_passing = |level| if PASSING.contains(&reason) { Level::Working } else { level };
    match condition.type_.as_str() {
        // These are `True` when something is to be said.
        "Overloaded" | "CertificateExpiring" => is_true.then_some(Level::AtRisk),
        types::ACCESS_REFUSED => is_true.then_some(Level::Broken),
        types::PLANNED_WORK => is_true.then(|| unless_passing(Level::Attention)),
        types::CONTRACT_DEPRECATED => is_true.then_some(Level::Attention),
        types::CONTRACT_BROWNOUT => Some(Level::Attention),
        // A permanent property of some external Brokers.
        types::EVENTS_HEARD => None,
        _ if is_true => None,
        types::READY => Some(unless_passing(Level::Broken)),
        // Chosen by whoever declared one replica.
        types::QUORUM_SAFE if reason == reasons::SINGLE_MEMBER || reason == "SingleNode" => None,
        types::QUORUM_SAFE | types::CLUSTER_FORMED => Some(unless_passing(Level::AtRisk)),
        types::LEADERS_BALANCED => Some(Level::Working),
        _ => Some(unless_passing(Level::Attention)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn observed(conditions: &[(&str, &str, &str)]) -> ObservedObject {
        let condition = |(type_, status, reason): &(&str, &str, &str)| {
            serde_json::from_value(json!({
                "type": type_, "status": status, "reason": reason, "message": format!("{type_} is {status}"),
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            }))
            .unwrap()
        };
        ObservedObject {
            kind: "Queue",
            namespace: "shop".into(),
            name: "orders".into(),
            generation: Some(2),
            observed_generation: Some(2),
            conditions: conditions.iter().map(condition).collect(),
            backlog: None,
            is_scaled: false,
            decision: None,
            broker: None,
        }
    }

    fn backlog(ready: i64, dead_lettered: i64, consumers: i64) -> Option<Backlog> {
        serde_json::from_value(json!({
            "ready": ready, "unacknowledged": 0, "deadLettered": dead_lettered, "consumers": consumers,
            "observedAt": "2026-01-01T00:00:00Z",
        }))
        .unwrap()
    }

    fn levels(object: &ObservedObject) -> Vec<(Level, String)> {
        object.findings().into_iter().map(|finding| (finding.level, finding.reason)).collect()
    }

    #[test]
    fn i10_conditions_that_warn_by_being_true_are_shown() {
        let object = observed(&[("AccessRefused", "True", "NotDeclared"), ("CertificateExpiring", "True", "Soon")]);
        assert_eq!(levels(&object), [(Level::Broken, "NotDeclared".to_owned()), (Level::AtRisk, "Soon".to_owned())]);
    }

    #[test]
    fn i10_consumers_that_will_not_start_are_shown() {
        let findings = |reason: &str, ready| {
            let decision = json!({"at": "2026-01-01T00:00:00Z", "heldBack": reason, "ready": 0, "unacknowledged": 0,
                "readyReplicas": 0, "arrivalRate": "0", "message": "why"});
            let decision = serde_json::from_value(decision).unwrap();
            ObservedObject { is_scaled: true, decision, backlog: backlog(ready, 0, 0), ..observed(&[]) }.findings()
        };
        assert_eq!(findings("TargetNotFound", 0)[0].level, Level::Broken);
        assert_eq!(findings("Paused", 9)[0].remedy.as_deref(), Some("Scale the workload to any other number."));
        assert!(findings("Paused", 0).is_empty() && findings("DownWindow", 9).is_empty());
    }

    #[test]
    fn a_healthy_object_has_no_findings() {
        let object =
            observed(&[("Ready", "True", "Ready"), ("QuorumSafe", "True", "Ready"), ("DeadLetterReady", "True", "Ready")]);
        assert_eq!(object.findings(), []);
        // One copy was chosen.
        assert_eq!(observed(&[("QuorumSafe", "False", "SingleMember")]).findings(), []);
    }

    #[test]
    fn conditions_have_levels() {
        for (condition, expected) in [
            (("Ready", "False", "QuorumLost"), Level::Broken),
            (("Ready", "Unknown", "BrokerUnreachable"), Level::Broken),
            (("Ready", "False", "Progressing"), Level::Working),
            (("QuorumSafe", "False", "MembersMissing"), Level::AtRisk),
            (("Overloaded", "True", "SlowAnswers"), Level::AtRisk),
            (("TapsReady", "False", "TapQueueMissing"), Level::Attention),
            (("Reconciling", "False", "Paused"), Level::Attention),
            (("PlannedWork", "True", "Waiting"), Level::Attention),
            (("PlannedWork", "True", "Restarting"), Level::Working),
            (("ContractDeprecated", "True", "VersionDeprecated"), Level::Attention),
        ] {
            assert_eq!(levels(&observed(&[condition])), [(expected, condition.2.to_owned())], "{condition:?}");
        }
    }

    #[test]
    fn a_cause_is_named_once() {
        let mut object = observed(&[("Ready", "False", "QuorumLost"), ("QuorumSafe", "False", "QuorumLost")]);
        let message = object.conditions[0].message.clone();
        object.conditions[1].message = message;
        assert_eq!(levels(&object), [(Level::Broken, "QuorumLost".to_owned())]);
    }

    #[test]
    fn messages_need_attention_if_they_are_dead_or_nobody_receives() {
        let with = |backlog| ObservedObject { backlog, ..observed(&[]) };
        assert_eq!(levels(&with(backlog(5, 0, 1))), []);
        assert_eq!(levels(&with(backlog(5, 7, 0))).len(), 2);
        assert_eq!(levels(&ObservedObject { is_scaled: true, ..with(backlog(5, 0, 0)) }), []);
        let dead = with(backlog(0, 10_000, 1)).findings().remove(0);
        assert_eq!(dead.messages, Some(10_000));
        assert_eq!(dead.remedy.unwrap(), "kubectl entente messages orders --dead -n shop");
    }

    #[test]
    fn a_change_that_nobody_processed_is_reported_unless_the_object_is_paused() {
        let changed = |conditions| ObservedObject { observed_generation: Some(1), ..observed(conditions) };
        assert_eq!(levels(&changed(&[])), [(Level::Working, "NotProcessed".to_owned())]);
        assert_eq!(levels(&changed(&[("Reconciling", "False", "Paused")])), [(Level::Attention, "Paused".to_owned())]);
    }
}
