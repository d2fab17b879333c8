//! Builds the `ConfigMap` with RabbitMQ's configuration and the number of nodes.

use std::collections::BTreeMap;

use entente_crds::Broker;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::json;

use super::names::{self, Identity};
use super::{Inputs, listeners, metadata, rabbitmq_conf};
use crate::subset;

pub fn build(broker: &Broker, identity: Identity<'_>, inputs: &Inputs<'_>) -> ConfigMap {
    let data = BTreeMap::from([
        (names::CONFIG_KEY.to_owned(), rabbitmq_conf::text(broker, identity, inputs)),
        (names::ADVANCED_CONFIG_KEY.to_owned(), rabbitmq_conf::advanced(broker)),
        (names::PLUGINS_KEY.to_owned(), listeners::enabled_plugins(broker.spec.channels)),
        (names::REPLICAS_KEY.to_owned(), inputs.size.to_string()),
    ]);
    ConfigMap { metadata: metadata::owned(identity, names::config_map(identity.name)), data: Some(data), ..ConfigMap::default() }
}

/// Returns a hash of the settings that running nodes cannot apply without a restart.
///
/// The hash leaves out the number of nodes, because a node reads it only at its start, and adding nodes must not
/// restart the others. It leaves out the certificates, because RabbitMQ reads their files again for new connections.
pub fn restart_hash(broker: &Broker, identity: Identity<'_>, inputs: &Inputs<'_>) -> String {
    subset::digest(&json!([
        rabbitmq_conf::text(broker, identity, inputs),
        rabbitmq_conf::advanced(broker),
        listeners::enabled_plugins(broker.spec.channels)
    ]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::testing::{broker, inputs};
    use entente_crds::BrokerSpec;
    use entente_crds::units::DurationText;

    fn hash(change: impl FnOnce(&mut BrokerSpec)) -> String {
        let main = broker("main", "messaging", change);
        restart_hash(&main, names::identity(&main).unwrap(), &inputs())
    }

    #[test]
    fn adding_nodes_restarts_no_node() {
        assert_eq!(hash(|_| {}), hash(|spec| spec.replicas = 5));
        let main = broker("main", "messaging", |spec| spec.replicas = 5);
        let map = build(&main, names::identity(&main).unwrap(), &Inputs { size: 5, ..inputs() });
        assert_eq!(map.data.unwrap()[names::REPLICAS_KEY], "5");
    }

    /// A new version of the operator that writes another configuration restarts every Broker. So a change of these
    /// defaults must be on purpose.
    #[test]
    fn the_defaults_are_unchanged() {
        let main = broker("main", "messaging", |_| {});
        assert_eq!(
            rabbitmq_conf::advanced(&main),
            "[{kernel, [{net_ticktime, 15}]},\n {rabbit, [{quorum_tick_interval, 1000}]}].\n"
        );
    }

    #[test]
    fn a_declared_tick_wins() {
        let main = broker("main", "messaging", |spec| spec.quorum_tick_interval = Some(DurationText("1s".into())));
        assert!(rabbitmq_conf::advanced(&main).ends_with("1000}]},\n {rabbitmq_entente_nodes, [{adaptive_ticks, false}]}].\n"));
    }

    #[test]
    fn another_configuration_restarts() {
        assert_ne!(hash(|_| {}), hash(|spec| spec.channels.mqtt = true));
        assert_ne!(hash(|_| {}), hash(|spec| spec.quorum_tick_interval = Some(DurationText("5s".into()))));
        assert_ne!(hash(|_| {}), hash(|spec| spec.additional_config = Some("heartbeat = 10".into())));
    }
}
