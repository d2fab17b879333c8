//! Builds the Kubernetes objects of a Broker: `(Broker, Inputs) → Kubernetes objects`.
//!
//! Each kind of object has its own file. [`status`] does the reverse: `observation → status`. No function here reads
//! existing objects. [`Inputs`] contains what must be kept from them.

pub mod additional_config;
pub mod certificate_hosts;
pub mod config_map;
pub mod disruption_budget;
pub mod external;
pub mod failover;
pub mod feature_flags;
pub mod listeners;
pub mod maintenance;
pub mod metadata;
pub mod names;
pub mod network_policy;
pub mod observed;
pub mod pod;
pub mod pod_creation;
mod pod_overrides;
pub mod rabbitmq_conf;
pub mod resources;
pub mod secrets;
pub mod services;
pub mod serving;
pub mod stateful_set;
pub mod status;
pub mod transition;
pub mod validate;
pub mod volumes;

#[cfg(test)]
mod testing;

/// The inputs for a Broker's objects, in addition to the Broker itself.
#[derive(Clone, Copy, Debug)]
pub struct Inputs<'a> {
    /// Number of nodes that the `StatefulSet` should have now, see [`stateful_set::size`].
    pub size: i32,
    /// Image for Brokers that do not name one.
    pub image: &'a str,
    /// Secrets in the operator's namespace with which images are pulled.
    pub image_pull_secrets: &'a [String],
    /// Whether the cluster gives each pod its user and groups, as OpenShift does.
    pub assigned_user_ids: bool,
    pub cluster_domain: &'a str,
    /// Namespace of the operator, which must be able to reach the HTTP API.
    pub operator_namespace: &'a str,
    /// Uid of the admin Secret that the nodes must have read. Another uid restarts the nodes one by one.
    pub credentials: Option<&'a str>,
    /// Volume size in the existing `StatefulSet`. Kubernetes does not allow a change of this size.
    pub live_storage: Option<&'a str>,
    /// The last requested restart in the existing `StatefulSet`. So removing the annotation from the Broker restarts
    /// no node.
    pub live_restart: Option<&'a str>,
}
