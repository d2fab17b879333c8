//! The Entente operator: everything that reads or writes Kubernetes objects and brokers.
//!
//! `entente_core` makes the decisions and has no I/O. This crate reads the current state, passes it to `entente_core`, and
//! writes the result.
//!
//! | Module | Content |
//! | --- | --- |
//! | [`run`] | Runs one replica: waits for leadership, leads, stops |
//! | [`leader`] | Leader election |
//! | [`manager`] | Starts the controllers of the leading replica |
//! | [`settings`] | The command line and the environment |
//! | [`controller`] | The parts that all controllers share: context, reconcile loop, status, finalizer, Events |
//! | [`broker`] | The controller of Brokers: StatefulSets, Services, certificates, maintenance |
//! | [`topology`] | The pipeline of Queues, Topics, Subscriptions and ServiceContracts: creates their broker objects |
//! | [`contract`] | The controller of ServiceContracts: versions, deprecation, probes |
//! | [`client`] | The controller of Clients: users, permissions, Secrets |
//! | [`orphans`] | The controller of the virtual hosts of deleted namespaces |
//! | [`autoscaler`] | Scales consumers with the depth of their queue |
//! | [`rabbitmq`] | Connections to brokers, and the state that was last observed there |
//! | [`k8s`] | Access to the Kubernetes API: client, watches, limited writes, installation of the CRDs |
//! | [`server`] | The servers: health and metrics, documents, the admission webhook, the external scaler for KEDA |
//! | [`relay`] | Relays connections to a Broker, for `kubectl entente` in other namespaces |
//! | [`foreground`] | Holds background work back while users wait |
//! | [`certificates`], [`random_password`] | Certificates and passwords for Secrets |
//! | [`metrics`], [`resource_metrics`], [`traffic_metrics`], [`telemetry`] | Prometheus metrics; logs and traces |

pub mod autoscaler;
pub mod broker;
pub mod certificates;
pub mod client;
pub mod contract;
pub mod controller;
pub mod foreground;
pub mod k8s;
pub mod leader;
pub mod manager;
pub mod metrics;
pub mod orphans;
pub mod rabbitmq;
pub mod random_password;
pub mod relay;
pub mod resource_metrics;
pub mod run;
pub mod server;
pub mod settings;
pub mod telemetry;
mod timer;
pub mod topology;
pub mod traffic_metrics;
