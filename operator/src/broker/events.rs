//! Publishes the Events of a Broker: one for each change that its users should notice.

use entente_core::broker::serving::Change;
use entente_core::broker::transition::Transition;
use entente_crds::Broker;
use entente_crds::broker::Failover;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::Resource;
use kube::runtime::events::{Event, EventType, Recorder};

use super::context::BrokerContext;

/// Characters of an Event's note. The API server rejects longer notes.
const NOTE_LIMIT: usize = 1000;

/// Publishes the changes of a status. An Event that cannot be published is logged, and does not fail the reconcile.
pub async fn publish(ctx: &BrokerContext, broker: &Broker, transitions: Vec<Transition>) {
    publish_to(&ctx.recorder, broker, transitions).await;
}

/// Publishes that a node was removed from the client Service, or added again. `planned`: it was removed for planned work.
pub async fn publish_serving(recorder: &Recorder, broker: &Broker, change: &Change, planned: bool) {
    let Change { pod, serve } = change;
    let (reason, note) = match (serve, planned) {
        (true, _) => ("NodeInService", format!("{pod} answers again; new connections may go to it")),
        (false, true) => ("NodeOutOfService", format!("{pod} is restarted or removed; new connections go to the other nodes")),
        (false, false) => ("NodeOutOfService", format!("{pod} does not answer; new connections go to the other nodes")),
    };
    let transition = Transition { warning: !serve && !planned, pod: Some(pod.clone()), reason: reason.to_owned(), note };
    publish_to(recorder, broker, vec![transition]).await;
}

/// Publishes that a node was lost, and how long it took until the other nodes led all queues.
pub async fn publish_failover(recorder: &Recorder, broker: &Broker, failover: &Failover) {
    let Failover { node, at: _, recovered_millis } = failover;
    let note = format!("{node} was lost; every queue had a leader {recovered_millis} ms after its last answer");
    let transition = Transition { warning: true, pod: Some(node.clone()), reason: "FailedOver".to_owned(), note };
    publish_to(recorder, broker, vec![transition]).await;
}

async fn publish_to(recorder: &Recorder, broker: &Broker, transitions: Vec<Transition>) {
    for Transition { warning, pod, reason, note } in transitions {
        let event = Event {
            type_: if warning { EventType::Warning } else { EventType::Normal },
            reason,
            note: Some(note.chars().take(NOTE_LIMIT).collect()),
            action: "Reconcile".to_owned(),
            // Kubernetes counts Events of one reason as one, unless they name different secondary objects.
            secondary: pod.map(|name| ObjectReference {
                api_version: Some("v1".to_owned()),
                kind: Some("Pod".to_owned()),
                namespace: broker.metadata.namespace.clone(),
                name: Some(name),
                ..ObjectReference::default()
            }),
        };
        if let Err(error) = recorder.publish(&event, &broker.object_ref(&())).await {
            tracing::warn!(%error, reason = event.reason, "cannot publish an Event");
        }
    }
}
