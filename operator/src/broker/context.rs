//! What the Broker controller holds: clients, settings, and what it remembers between reconciles.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use entente_core::broker::maintenance::Members;
use entente_core::broker::names::Identity;
use entente_crds::{Broker, BrokerStatus};
use jiff::Timestamp;
use kube::Client;
use kube::runtime::events::Recorder;

use super::served_namespaces::ServedNamespaces;
use crate::rabbitmq::probe::BrokerProbe;

/// Settings of the installation.
#[derive(Clone, Debug)]
pub struct BrokerSettings {
    /// Image of Brokers without `spec.image`.
    pub image: String,
    /// Secrets in the operator's namespace with which images are pulled.
    pub image_pull_secrets: Vec<String>,
    /// Whether the cluster gives each pod its user and groups.
    pub assigned_user_ids: bool,
    /// DNS domain of the Kubernetes cluster.
    pub cluster_domain: String,
    pub operator_namespace: String,
    pub namespaces: ServedNamespaces,
}

/// What all reconciles of Brokers share.
pub struct BrokerContext {
    pub client: Client,
    pub settings: BrokerSettings,
    /// Sends requests to the brokers' management APIs.
    pub probe: Arc<dyn BrokerProbe>,
    /// Publishes Events.
    pub recorder: Recorder,
    /// By the Broker's uid.
    memory: Mutex<HashMap<String, Memory>>,
}

/// What the operator remembers of a Broker between two reconciles. Nothing depends on it: a restart of the operator may lose it.
#[derive(Clone, Debug, Default)]
pub(super) struct Memory {
    /// Number of probes in a row without an answer.
    pub failed_probes: u32,
    /// Why an external broker did not answer the last probe that was sent.
    pub last_probe_error: Option<String>,
    /// The generation for which the status reports that this operator runs no Brokers in the namespace.
    pub not_served_generation: Option<i64>,
    /// The last read state of the queues' members, and when it was requested: the next answer is compared with it.
    pub members: Option<(Instant, Members)>,
    pub refused_growth: Option<RefusedGrowth>,
    /// Since when volumes are smaller than requested.
    pub growing_since: Option<Timestamp>,
    /// Expiry of the user's own server certificate, if the Broker has one.
    pub certificate_expiry: Option<Timestamp>,
    /// When the last node became ready, if no feature flag was off after that. Only a restart brings new flags.
    pub feature_flags_complete: Option<Timestamp>,
}

/// A refusal of the API server to grow a volume.
#[derive(Clone, Debug)]
pub(super) struct RefusedGrowth {
    /// The Broker's generation at that time.
    pub generation: Option<i64>,
    pub at: Timestamp,
    /// The reason, for the status.
    pub message: String,
}

impl BrokerContext {
    pub fn new(client: Client, settings: BrokerSettings, probe: Arc<dyn BrokerProbe>, recorder: Recorder) -> Self {
        Self { client, settings, probe, recorder, memory: Mutex::default() }
    }

    /// Reads and changes what is remembered of a Broker.
    pub(super) fn remember<T>(&self, uid: &str, change: impl FnOnce(&mut Memory) -> T) -> T {
        let mut memory = self.memory.lock().unwrap_or_else(PoisonError::into_inner);
        change(memory.entry(uid.to_owned()).or_default())
    }

    pub(super) fn forget(&self, uid: &str) {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner).remove(uid);
    }
}

/// What every step of one reconcile needs.
#[derive(Clone, Copy)]
pub struct Scope<'a> {
    pub ctx: &'a BrokerContext,
    pub broker: &'a Broker,
    pub identity: Identity<'a>,
    /// The status before this reconcile.
    pub last_status: &'a BrokerStatus,
    /// When this reconcile began.
    pub now: Timestamp,
}
