//! API types of `entente.dev/v1alpha1`.
//!
//! The types here are the whole contract with users: fields, defaults, bounds,
//! CEL rules, printer columns. `crdgen` turns them into `crds/yaml/*.yaml`, which
//! are committed and checked for drift. Nothing here does I/O.

#![warn(missing_docs)]

pub mod broker;
pub mod client;
pub mod condition;
pub mod grant;
pub mod meta;
pub mod queue;
pub mod scaling;
pub mod service_contract;
pub mod subscription;
pub mod topic;
pub mod units;

pub use broker::{Broker, BrokerSpec, BrokerStatus};
pub use client::{Client, ClientSpec, ClientStatus};
pub use queue::{Queue, QueueSpec, QueueStatus};
pub use service_contract::{ServiceContract, ServiceContractSpec, ServiceContractStatus};
pub use subscription::{Subscription, SubscriptionSpec, SubscriptionStatus};
pub use topic::{Topic, TopicSpec, TopicStatus};

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{CustomResourceDefinition, JSON};
use kube::CustomResourceExt;
use serde_json::json;

/// Every CustomResourceDefinition that is served, in the order of their kinds' names.
pub fn all() -> Vec<CustomResourceDefinition> {
    let all = [Broker::crd(), Client::crd(), Queue::crd(), ServiceContract::crd(), Subscription::crd(), Topic::crd()];
    all.into_iter().map(unseen_at_first).collect()
}

/// Gives a new object a status that says that nobody has seen it yet. Without one, Helm, Flux and others that wait for objects take it for ready.
fn unseen_at_first(mut crd: CustomResourceDefinition) -> CustomResourceDefinition {
    for version in &mut crd.spec.versions {
        let schema = version.schema.as_mut().and_then(|schema| schema.open_api_v3_schema.as_mut());
        let status = schema.and_then(|schema| schema.properties.as_mut()?.get_mut("status"));
        if let Some(status) = status {
            status.default = Some(JSON(json!({"observedGeneration": -1})));
        }
    }
    crd
}
