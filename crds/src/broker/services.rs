//! `Broker.spec.service` and `Broker.spec.externalAccess`.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Additions to a Service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct ServiceMetadata {
    /// Further labels. Those that Entente sets are refused.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// Further annotations, such as those for a load balancer or for external-dns. Those of `entente.dev` are refused.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
}

/// The Service for clients outside the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ExternalAccess {
    /// The type of the Service.
    #[serde(default, rename = "type")]
    pub type_: ServiceType,
    /// Its labels and annotations.
    #[serde(flatten)]
    pub metadata: ServiceMetadata,
    /// Which implementation provides the load balancer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 317))]
    pub load_balancer_class: Option<String>,
    /// The networks that the load balancer admits, such as `192.0.2.0/24`. Without it: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 49)))]
    pub load_balancer_source_ranges: Vec<String>,
    /// With `Local` the broker sees the addresses of clients.
    #[serde(default)]
    pub external_traffic_policy: TrafficPolicy,
}

/// How a Service is reached from outside.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ServiceType {
    /// By a load balancer.
    #[default]
    LoadBalancer,
    /// By a port of every machine.
    NodePort,
}

/// Where a machine sends a connection from outside.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum TrafficPolicy {
    /// To any node.
    #[default]
    Cluster,
    /// To a node on this machine.
    Local,
}
