//! Enables the feature flags of a new RabbitMQ release when they are due, see [`entente_core::broker::feature_flags`].

use entente_broker::nodes::NodeAdmin;
use entente_core::broker::feature_flags::{FEATURE_FLAGS_ENABLED, State, Wait, settled_since, wait};
use entente_core::broker::transition::Transition;

use super::context::Scope;
use super::events;
use super::observe::ObservedNodes;

/// Takes the last step of an upgrade if it is due, and returns what is still to come.
pub async fn reconcile(scope: Scope<'_>, nodes: &ObservedNodes<'_>) -> State {
    let Scope { ctx, broker, identity, last_status, now } = scope;
    let Some(since) = settled_since(&nodes.observed_pods, nodes.size) else { return State::NothingPending };
    if ctx.remember(identity.uid, |memory| memory.feature_flags_complete == Some(since)) {
        return State::NothingPending;
    }
    // Until the StatefulSet controller has seen a new template, no pod counts as outdated. That template may be the way back.
    let is_observed = nodes.set.status.as_ref().and_then(|status| status.observed_generation) == nodes.set.metadata.generation;
    if !is_observed || !matches!(nodes.probed, Some(Ok(_))) {
        return State::Unknown;
    }
    let Ok(connection) = ctx.probe.connection(broker).await else { return State::Unknown };
    let Ok(flags) = connection.read(NodeAdmin::disabled_feature_flags).await else { return State::Unknown };
    if flags.is_empty() {
        ctx.remember(identity.uid, |memory| memory.feature_flags_complete = Some(since));
        return State::NothingPending;
    }
    if let Some(why) = wait(broker.spec.feature_flags.unwrap_or_default(), since, &last_status.conditions, now) {
        return State::Pending { flags, why };
    }
    if let Err(error) = connection.maintain(NodeAdmin::enable_feature_flags).await {
        return State::Pending { flags, why: Wait::Failed(error.to_string()) };
    }
    let note = format!("enabled RabbitMQ's feature flags {}", flags.join(", "));
    events::publish(ctx, broker, vec![Transition { warning: false, pod: None, reason: FEATURE_FLAGS_ENABLED.into(), note }])
        .await;
    State::NothingPending
}
