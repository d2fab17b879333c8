//! External Brokers: RabbitMQ clusters that Entente does not run. Validates their spec, and determines what a missing
//! plugin or a failed probe prevents.

mod endpoint;
pub mod status;

use entente_crds::broker::{BrokerSpec, Channels, Disruption, External, Monitoring, Placement, Storage, Tls};
use entente_crds::condition::{reasons, types};
use entente_crds::{Broker, broker};

use super::observed::ObservedNode;
use crate::conditions;
use crate::resource::NotReady;
use crate::topology::desired::Desired;
use crate::topology::model::SQL_EXCHANGE;
use crate::topology::owner::is_topic_exchange;
pub use endpoint::{Endpoint, Target, may_connect};

/// Plugin with the exchange type that filters messages.
pub const FILTER_PLUGIN: &str = "rabbitmq_sql_exchange";
/// Tag that the operator's user needs to create virtual hosts, and users for Clients.
pub const ADMINISTRATOR: &str = "administrator";
/// Oldest RabbitMQ version with the features that Queues need.
pub const OLDEST: (u32, u32) = (4, 3);

/// The answers of an external RabbitMQ about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedRabbitMq {
    pub version: String,
    /// Exchange types of the node that answers. A node reports them right after its start, and its plugins only
    /// seconds later.
    pub exchange_types: Vec<String>,
    /// The nodes, each with its enabled plugins. The plugins are `None` if the node has not reported them.
    pub nodes: Vec<(ObservedNode, Option<Vec<String>>)>,
    /// Tags of the operator's user.
    pub tags: Vec<String>,
}

impl ObservedRabbitMq {
    /// Returns the running nodes without the filter plugin. The list is empty if every running node can filter.
    /// Returns `None` while this is unknown.
    pub fn without_filters(&self) -> Option<Vec<&str>> {
        if self.exchange_types.iter().any(|known| known == SQL_EXCHANGE) {
            return self.without(FILTER_PLUGIN);
        }
        Some(self.without(FILTER_PLUGIN).filter(|lacking| !lacking.is_empty()).unwrap_or_else(|| vec!["the node that answers"]))
    }

    /// Returns the running nodes without a plugin. A node that is down reports nothing about its plugins, so it does
    /// not count. Returns `None` if a running node has not reported its plugins: unknown is not the same as none
    /// (invariant I5).
    fn without(&self, plugin: &str) -> Option<Vec<&str>> {
        let mut lacking = Vec::new();
        for (node, plugins) in self.nodes.iter().filter(|(node, _)| node.running) {
            if !plugins.as_ref()?.iter().any(|known| known == plugin) {
                lacking.push(node.name.as_str());
            }
        }
        Some(lacking)
    }

    /// Returns whether the version is too old. Returns false if the version cannot be parsed.
    fn is_too_old(&self) -> bool {
        let mut numbers = self.version.split('.').map(str::parse::<u32>);
        matches!((numbers.next(), numbers.next()), (Some(Ok(major)), Some(Ok(minor))) if (major, minor) < OLDEST)
    }
}

/// The reason why a probe of an external RabbitMQ failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProbeError {
    /// The Secret is missing or incomplete.
    Secret(String),
    /// RabbitMQ does not accept the credentials, or the user may not read the HTTP API.
    Credentials,
    /// The server at this address is not the HTTP API of a RabbitMQ. The status repeats nothing of its response: the
    /// Broker's owner chooses the address, and must not be able to read through the status what only the operator can
    /// reach.
    NotRabbitMq,
    /// The server does not answer. The text comes from the operator, not from the server.
    NoAnswer(String),
}

/// Returns the problems in the spec of an external Broker. Refuses settings for nodes, because refusing them is
/// better than ignoring them.
pub fn problems(spec: &BrokerSpec) -> Vec<String> {
    let BrokerSpec {
        replicas,
        image,
        version: _,
        storage,
        resources,
        tls,
        channels,
        default: _,
        allowed_namespaces: _,
        placement,
        pods,
        service,
        external_access,
        feature_flags,
        disruption,
        limits: _,
        orphan_retention: _,
        external,
        quorum_tick_interval,
        monitoring,
        additional_config,
    } = spec;
    let Some(external) = external else { return Vec::new() };
    let mut problems = Vec::new();
    if let Err(problem) = Target::of(external) {
        problems.push(problem);
    }
    let External { uri: _, secret_ref, amqp_uri: _ } = external;
    if secret_ref.name.is_empty() {
        problems.push("external.secretRef names no Secret".to_owned());
    }
    let of_nodes = [
        // The API server fills in the default.
        ("replicas", *replicas != 3),
        ("image", image.is_some()),
        ("storage", *storage != Storage::default()),
        ("resources", resources.is_some()),
        ("tls", *tls != Tls::default()),
        ("channels", *channels != Channels::default()),
        ("placement", *placement != Placement::default()),
        ("pods", pods.is_some()),
        ("service", service.is_some()),
        ("externalAccess", external_access.is_some()),
        ("featureFlags", feature_flags.is_some()),
        ("disruption", *disruption != Disruption::default()),
        ("quorumTickInterval", quorum_tick_interval.is_some()),
        ("monitoring", *monitoring != Monitoring::default()),
        ("additionalConfig", additional_config.is_some()),
    ];
    let set: Vec<&str> = of_nodes.into_iter().filter(|(_, set)| *set).map(|(name, _)| name).collect();
    if !set.is_empty() {
        problems.push(format!(
            "{} say how nodes are run, and with external no node is Entente's; leave them out, and set up the RabbitMQ itself",
            set.join(", ")
        ));
    }
    problems
}

/// Returns why no object of an external Broker can be served now. Returns `None` for Brokers that Entente runs.
///
/// Until a probe has shown that the server is a RabbitMQ that accepts the operator's credentials, only the probe
/// sends requests to that server.
pub fn why_unusable(broker: &Broker) -> Option<NotReady> {
    const BARRIERS: [&str; 5] = [
        reasons::INVALID,
        reasons::CREDENTIALS_REFUSED,
        reasons::FORBIDDEN,
        reasons::NOT_RABBITMQ,
        super::status::VERSION_MISMATCH,
    ];
    broker.spec.external.as_ref()?;
    let status = broker.status.as_ref();
    let current = status.is_some_and(|status| status.observed_generation == broker.metadata.generation);
    let ready = status.and_then(|status| conditions::get(&status.conditions, types::READY));
    let message = match ready {
        Some(ready) if current && BARRIERS.contains(&ready.reason.as_str()) => {
            format!("the Broker cannot be used: {}", ready.message)
        }
        Some(_) if current => return None,
        _ => "the Broker was not seen yet; this goes on by itself once it was".to_owned(),
    };
    Some(NotReady { reason: reasons::BROKER_NOT_READY, message })
}

/// Returns why an object that needs the filtering exchange type cannot be served.
///
/// Without this check, the operator would repeat the request to the broker, and each time get an error in RabbitMQ's
/// words.
pub fn without_filters(broker: &Broker, what: &str, otherwise: &str) -> Option<NotReady> {
    let status = broker.status.as_ref()?;
    let supported = conditions::get(&status.conditions, types::FILTERS_SUPPORTED)?;
    (supported.status == conditions::Status::False.as_str()).then(|| NotReady {
        reason: reasons::FILTERS_NOT_SUPPORTED,
        message: format!(
            "{what} needs the plugin {FILTER_PLUGIN}, which the RabbitMQ of this Broker does not have: install and enable it on every node there, use a Broker that Entente runs{otherwise}"
        ),
    })
}

/// Returns [`without_filters`] if the desired broker objects of an object of this kind need filters.
pub fn lacks_filters(broker: &Broker, desired: &Desired, kind: &str) -> Option<NotReady> {
    let declares = desired.exchanges.iter().any(|exchange| exchange.kind == SQL_EXCHANGE);
    let is_bound = || desired.claims.iter().flat_map(|claim| &claim.bindings).any(|binding| is_topic_exchange(&binding.source));
    let otherwise = if kind == "Queue" { ", or remove spec.taps" } else { "" };
    (declares || is_bound()).then(|| without_filters(broker, &format!("this {kind}"), otherwise)).flatten()
}

/// Returns the name of the Secret with the credentials.
pub fn secret(external: &broker::External) -> &str {
    &external.secret_ref.name
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
