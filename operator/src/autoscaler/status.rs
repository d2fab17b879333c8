//! Publishes the autoscaler's decisions: status, Events and metrics.
//!
//! The autoscaler decides twice a second. A decision is published when the replicas change, when a new reason holds them
//! back, or when the next process would miss what the autoscaler has learned.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use entente_core::autoscaler::{Decision, HeldBack, State};
use entente_core::conditions::whole_second;
use entente_crds::scaling::{LastDecision, ScalingStatus};
use entente_crds::{Queue, Subscription};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt;
use kube::api::{Api, ApiResource, DynamicObject, Patch};
use kube::runtime::events::{Event, EventType};
use serde_json::{Value, json};

use super::scale_target::ScaleError;
use super::scaled_object::{Scaled, ScaledObject};
use crate::controller::context::SharedContext;
use crate::controller::status::AUTOSCALER_FIELD;
use crate::k8s::client;
use crate::metrics::ScalingLabel as ScaledLabel;

/// Reason in the status for a target that is not scaled because its Broker is external.
const EXTERNAL_BROKER: &str = "ExternalBroker";
/// The shortest time between two writes of the status that do not change replicas.
const MIN_INTERVAL: Duration = Duration::from_secs(10);

/// Publishes the decisions for one object.
pub struct Reporter {
    shared: Arc<SharedContext>,
    last_status: Option<ScalingStatus>,
    saved: State,
    written_at: Option<Instant>,
}

impl Reporter {
    /// `status` is the current status of the object. `saved` is the state in that status.
    pub fn new(shared: Arc<SharedContext>, last_status: Option<ScalingStatus>, saved: State) -> Self {
        Self { shared, last_status, saved, written_at: None }
    }

    /// Publishes that a new number of replicas was written to the target.
    pub fn scaled(&mut self, object: &ScaledObject, decision: &Decision) {
        let up = decision.desired > decision.inputs.spec_replicas;
        let (reason, direction) = if up { ("ScaledUp", "up") } else { ("ScaledDown", "down") };
        tracing::info!(
            namespace = object.namespace,
            kind = object.kind,
            name = object.name,
            target = object.target_text(),
            decision = decision.sentence,
            "scaled"
        );
        self.shared.metrics.scalings.get_or_create(&ScaledLabel { direction }).inc();
        self.event(object, EventType::Normal, reason, &decision.sentence);
        self.written_at = None;
    }

    /// Publishes a decision, if it differs enough from the last status.
    pub async fn decision(&mut self, object: &ScaledObject, decision: &Decision, state: &State) {
        let status = status(object, decision, state);
        let changed = self.last_status.as_ref().is_none_or(|last| last.differs(&status)) || state.worth_saving(&self.saved);
        let replicas_changed = self.last_status.as_ref().is_none_or(|last| last.desired_replicas != status.desired_replicas);
        if !(replicas_changed || changed && self.may_write()) {
            return;
        }
        let warning = decision.held_back.filter(|reason| reason.is_warning());
        let last_reason = self.last_status.as_ref().and_then(|last| last.last_decision.held_back.clone());
        if let Some(reason) = warning
            && last_reason.as_deref() != Some(reason.as_str())
        {
            self.event(object, EventType::Warning, reason.as_str(), &decision.sentence);
        }
        if self.write(object, status).await {
            self.saved = state.clone();
        }
    }

    /// Publishes that the target cannot be read or written.
    pub async fn failure(&mut self, object: &ScaledObject, error: &ScaleError) {
        let reason = match error {
            ScaleError::Missing(_) => "TargetNotFound",
            ScaleError::NoScale(_) | ScaleError::NoSelector(_) => "TargetNotScalable",
            ScaleError::Forbidden(_) => "Forbidden",
            ScaleError::Conflict(_) | ScaleError::Api(..) => "TargetUnreachable",
        };
        self.warn(object, reason, error.to_string()).await;
    }

    /// Publishes that an older object scales the target. `owner` is that object, as `kind/name`.
    pub async fn conflict(&mut self, object: &ScaledObject, owner: &str) {
        let message = format!("{owner} of this namespace scales {} already; give this one another target", object.target_text());
        self.warn(object, HeldBack::ConflictingScaler.as_str(), message).await;
    }

    /// Publishes that the Broker is external, so the depths of its queues are not read.
    pub async fn external(&mut self, object: &ScaledObject) {
        let message = format!(
            "{} is not scaled: its Broker is an external one, and depths are read from nodes that Entente runs; remove spec.scaling, and \
             scale it by KEDA's own scaler for RabbitMQ",
            object.target_text()
        );
        self.warn(object, EXTERNAL_BROKER, message).await;
    }

    async fn warn(&mut self, object: &ScaledObject, reason: &str, message: String) {
        let last_status = self.last_status.as_ref();
        if last_status.is_some_and(|last| last.last_decision.message == message) || !self.may_write() {
            return;
        }
        self.event(object, EventType::Warning, reason, &message);
        let last = last_status.map(|last| last.last_decision.clone());
        let status = ScalingStatus {
            target: object.target_text(),
            desired_replicas: last_status.map_or(0, |last| last.desired_replicas),
            schedule: last_status.and_then(|last| last.schedule.clone()),
            last_decision: LastDecision {
                at: now(),
                objective: None,
                held_back: Some(reason.to_owned()),
                ready: last.as_ref().map_or(0, |last| last.ready),
                unacknowledged: last.as_ref().map_or(0, |last| last.unacknowledged),
                ready_replicas: last.as_ref().map_or(0, |last| last.ready_replicas),
                arrival_rate: last.map_or_else(|| rate(0.0), |last| last.arrival_rate),
                service_rate: None,
                message,
            },
            memory: last_status.and_then(|last| last.memory.clone()),
        };
        self.write(object, status).await;
    }

    fn may_write(&self) -> bool {
        self.written_at.is_none_or(|at| at.elapsed() >= MIN_INTERVAL)
    }

    async fn write(&mut self, object: &ScaledObject, status: ScalingStatus) -> bool {
        self.written_at = Some(Instant::now());
        let patch = json!({"metadata": {"uid": object.uid}, "status": {AUTOSCALER_FIELD: merge_patch(&status)}});
        let _pass = self.shared.throttle.acquire(&object.namespace).await;
        let written = patch_status(&self.shared, object.kind, &object.namespace, &object.name, patch).await;
        if written {
            self.last_status = Some(status);
        }
        written
    }

    fn event(&self, object: &ScaledObject, type_: EventType, reason: &str, note: &str) {
        let event = Event {
            type_,
            reason: reason.to_owned(),
            note: Some(note.chars().take(250).collect()),
            action: "Scale".to_owned(),
            secondary: None,
        };
        // The texts of all decisions differ, and only the last Event matters.
        let (recorder, reference) = (self.shared.recorders.of(Some(&object.uid), reason, ""), object.reference.clone());
        tokio::spawn(async move {
            if let Err(error) = recorder.publish(&event, &reference).await {
                tracing::debug!(%error, "cannot publish an Event");
            }
        });
    }
}

/// Returns the status as a merge patch, with null for each absent field. Without null, the field would keep its value
/// from the previous decision.
fn merge_patch(status: &ScalingStatus) -> Value {
    let mut patch = json!(status);
    if let Some(fields) = patch.as_object_mut() {
        fields.entry("schedule").or_insert(Value::Null);
    }
    if let Some(decision) = patch["lastDecision"].as_object_mut() {
        for field in ["objective", "heldBack", "serviceRate"] {
            decision.entry(field).or_insert(Value::Null);
        }
    }
    patch
}

/// Removes the autoscaler's part of the status from an object without `spec.scaling`.
pub fn clear<K: Scaled>(shared: &Arc<SharedContext>, object: &K, scaled_uids: &BTreeSet<&str>) {
    let uid = object.meta().uid.as_deref().unwrap_or_default();
    if object.scaling().is_some() || object.scaling_status().is_none() || scaled_uids.contains(uid) {
        return;
    }
    let patch = json!({"metadata": {"uid": uid}, "status": {AUTOSCALER_FIELD: null}});
    let (shared, namespace, name) = (Arc::clone(shared), object.namespace().unwrap_or_default(), object.name_any());
    tokio::spawn(async move { patch_status(&shared, K::KIND, &namespace, &name, patch).await });
}

async fn patch_status(shared: &SharedContext, kind: &'static str, namespace: &str, name: &str, patch: Value) -> bool {
    let resource = match kind {
        "Queue" => ApiResource::erase::<Queue>(&()),
        _ => ApiResource::erase::<Subscription>(&()),
    };
    let api: Api<DynamicObject> = Api::namespaced_with(shared.client.clone(), namespace, &resource);
    shared.metrics.api_writes.get_or_create(&crate::metrics::KindLabel { kind }).inc();
    match api.patch_status(name, &client::patch(), &Patch::Merge(patch)).await {
        Ok(_) => true,
        Err(error) => {
            tracing::debug!(%error, kind, namespace, name, "cannot write the autoscaler's status");
            false
        }
    }
}

fn status(object: &ScaledObject, decision: &Decision, state: &State) -> ScalingStatus {
    let Decision { desired, requested: _, schedule, objective, held_back, inputs, sentence } = decision;
    ScalingStatus {
        target: object.target_text(),
        desired_replicas: i32::try_from(*desired).unwrap_or(i32::MAX),
        schedule: schedule.clone(),
        last_decision: LastDecision {
            at: now(),
            objective: objective.map(|objective| objective.as_str().to_owned()),
            held_back: held_back.map(|reason| reason.as_str().to_owned()),
            ready: i64::try_from(inputs.ready).unwrap_or(i64::MAX),
            unacknowledged: i64::try_from(inputs.unacknowledged).unwrap_or(i64::MAX),
            ready_replicas: i32::try_from(inputs.ready_replicas).unwrap_or(i32::MAX),
            arrival_rate: rate(inputs.arrival_rate),
            service_rate: inputs.service_rate.map(rate),
            message: sentence.clone(),
        },
        memory: Some(state.encode()),
    }
}

/// Formats a rate as text: floats in the API do not survive every client.
fn rate(per_second: f64) -> String {
    format!("{per_second:.2}")
}

fn now() -> Time {
    Time(whole_second(Timestamp::now()))
}

/// Compares two statuses by the fields that people act on. Changed counts alone are not worth a write.
trait Changed {
    fn differs(&self, other: &Self) -> bool;
}

impl Changed for ScalingStatus {
    fn differs(&self, other: &Self) -> bool {
        // Most reasons change with each tick. Reasons that need a warning stay until somebody fixes the cause.
        let warning = |status: &Self| {
            let reason = status.last_decision.held_back.as_deref();
            HeldBack::ALL.into_iter().find(|known| reason == Some(known.as_str()) && known.is_warning())
        };
        // Any other reason comes from a failure, and the failure is over.
        let failed = |status: &Self| {
            let reason = status.last_decision.held_back.as_deref();
            reason.is_some_and(|reason| HeldBack::ALL.iter().all(|known| known.as_str() != reason))
        };
        self.target != other.target
            || self.desired_replicas != other.desired_replicas
            || self.schedule != other.schedule
            || warning(self) != warning(other)
            || failed(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status_with(held_back: Option<&str>, desired: i32) -> ScalingStatus {
        ScalingStatus {
            target: "Deployment/worker".to_owned(),
            desired_replicas: desired,
            schedule: None,
            last_decision: LastDecision {
                at: Time(Timestamp::UNIX_EPOCH),
                objective: None,
                held_back: held_back.map(str::to_owned),
                ready: 0,
                unacknowledged: 0,
                ready_replicas: 0,
                arrival_rate: rate(0.0),
                service_rate: None,
                message: String::new(),
            },
            memory: None,
        }
    }

    #[test]
    fn i10_a_reason_that_no_longer_applies_is_removed() {
        assert_eq!(merge_patch(&status_with(None, 2))["lastDecision"]["heldBack"], Value::Null);
        assert!(merge_patch(&status_with(None, 2))["lastDecision"].as_object().unwrap().contains_key("heldBack"));
        assert_eq!(merge_patch(&status_with(Some("Stale"), 2))["lastDecision"]["heldBack"], "Stale");
    }

    #[test]
    fn i6_short_lived_reasons_are_no_change() {
        for (before, after) in [(None, Some("DeadBand")), (Some("DownWindow"), None), (Some("NotIdle"), Some("DownWindow"))] {
            assert!(!status_with(before, 2).differs(&status_with(after, 2)), "{before:?} {after:?}");
        }
    }

    #[test]
    fn a_schedule_that_starts_or_ends_is_a_change_and_is_removed() {
        let scheduled = ScalingStatus { schedule: Some("office".to_owned()), ..status_with(None, 2) };
        assert!(status_with(None, 2).differs(&scheduled) && scheduled.differs(&status_with(None, 2)));
        assert_eq!(merge_patch(&scheduled)["schedule"], "office");
        assert!(merge_patch(&status_with(None, 2)).as_object().unwrap().get("schedule").is_some_and(Value::is_null));
    }

    #[test]
    fn replicas_and_warnings_are_changes() {
        assert!(status_with(None, 2).differs(&status_with(None, 3)));
        assert!(status_with(None, 2).differs(&status_with(Some("Stale"), 2)));
        assert!(status_with(Some("CapacityLimited"), 2).differs(&status_with(None, 2)));
        assert!(status_with(Some("TargetNotFound"), 2).differs(&status_with(None, 2)));
    }
}
