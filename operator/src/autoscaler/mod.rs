//! Scales consumers on the depth of their queue and its trend. This module does the I/O around `entente_core::autoscaler`.
//!
//! ```text
//! depths             one reader for each Broker: reads the depths of all scaled queues twice a second, from each node
//! scaled_object      an object with `spec.scaling`: its queues, its settings and its target
//! scaler             one for each scaled object: depth + target → step → `/scale`, status, Event
//! scale_target       reads and writes `/scale` of any kind, in the object's own namespace (invariant I3)
//! conflicting_hpa    finds a HorizontalPodAutoscaler with the same target
//! depths_on_demand   depths for other callers, such as the KEDA server
//! pod_deletion_cost  marks the pods to delete first when replicas are lowered, in the namespaces where this is allowed
//! status             publishes decisions: status, Events and metrics
//! ```
//!
//! No task waits for another one. If a broker does not answer, its depths are marked as unread, and the scalers lower nothing
//! (invariant I5). A slow API server delays only the scaler that called it (invariant I7).

mod conflicting_hpa;
mod depths;
mod depths_on_demand;
mod pod_deletion_cost;
mod scale_target;
mod scaled_object;
mod scaler;
mod status;

use std::collections::{BTreeSet, HashMap};
use std::iter::from_fn;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use entente_crds::{Queue, Subscription};
use futures::{FutureExt, Stream, StreamExt};
use kube::runtime::reflector::Store;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

use conflicting_hpa::HpaTargetsByNamespace;
use depths::{DepthReaders, Depths};
use pod_deletion_cost::PodDeletionCost;
use scaled_object::{ConfigCache, ScaledObject};
use scaler::Scaler;

pub use depths_on_demand::DepthsOnDemand;
pub use pod_deletion_cost::AnnotatedNamespaces;
pub use scaled_object::Location;

use crate::controller::context::SharedContext;

/// Shortest time between two reads of all objects with `spec.scaling`. A new or changed object takes effect after at most this time.
const SYNC_INTERVAL: Duration = Duration::from_millis(500);
/// Time between two reads while no object changes. They start scalers again that have ended, and repeat failed writes.
const RESYNC_INTERVAL: Duration = Duration::from_secs(10);

/// Runs a scaler for each object with `spec.scaling`.
pub struct Autoscaler {
    pub shared: Arc<SharedContext>,
    pub queues: Store<Queue>,
    pub subscriptions: Store<Subscription>,
    /// DNS domain of the Kubernetes cluster.
    pub cluster_domain: String,
    /// Namespaces in which the operator may annotate pods.
    pub annotated_namespaces: AnnotatedNamespaces,
    /// Depths that other callers request.
    pub depths_on_demand: Arc<DepthsOnDemand>,
}

struct RunningScaler {
    object: watch::Sender<Arc<ScaledObject>>,
    /// Dropping the set aborts the task.
    task: JoinSet<()>,
}

impl Autoscaler {
    /// Runs until the future is dropped. `changes` reports each change of a Queue, Subscription or Broker.
    pub async fn run(self, changes: impl Stream<Item = ()>) {
        let mut changes = pin!(changes);
        let (mut virtual_hosts, mut resync_at) = (BTreeSet::new(), Instant::now());
        let mut readers = DepthReaders::new(Arc::clone(&self.shared), self.cluster_domain.clone());
        let mut scalers: HashMap<String, RunningScaler> = HashMap::new();
        let (mut configs, mut hpa_targets) = (ConfigCache::default(), HpaTargetsByNamespace::default());
        let mut ticks = interval(SYNC_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            let has_changed = from_fn(|| changes.next().now_or_never().flatten()).count() > 0;
            let objects = (has_changed || Instant::now() >= resync_at).then(|| self.scaled_objects(&mut configs));
            if let Some(objects) = &objects {
                resync_at = Instant::now() + RESYNC_INTERVAL;
                let uids: BTreeSet<&str> = objects.iter().map(|object| object.uid.as_str()).collect();
                self.clear_statuses(&uids);
                configs.retain(&uids);
                scalers.retain(|uid, _| uids.contains(uid.as_str()));
                hpa_targets.forget_unused();
                virtual_hosts = objects.iter().map(|object| (object.broker_uid.clone(), object.virtual_host.clone())).collect();
            }
            readers.set_virtual_hosts(virtual_hosts.iter().cloned().chain(self.depths_on_demand.requested()));
            self.depths_on_demand.update(&readers);
            for object in objects.iter().flatten() {
                self.run_scaler(object, &readers, &mut scalers, &mut hpa_targets);
            }
        }
    }

    /// Returns all objects to scale now. If several objects have the same target, the oldest one scales the target. The others
    /// report the conflict in their status.
    fn scaled_objects(&self, configs: &mut ConfigCache) -> Vec<Arc<ScaledObject>> {
        let mut all: Vec<ScaledObject> = Vec::new();
        all.extend(self.queues.state().iter().filter_map(|queue| ScaledObject::of(queue.as_ref(), &self.shared, configs)));
        let subscriptions = self.subscriptions.state();
        all.extend(subscriptions.iter().filter_map(|object| ScaledObject::of(object.as_ref(), &self.shared, configs)));
        scaled_object::mark_conflicts(all).into_iter().map(Arc::new).collect()
    }

    /// Starts the scaler of an object, or passes the changed object to the running one.
    fn run_scaler(
        &self,
        object: &Arc<ScaledObject>,
        readers: &DepthReaders,
        scalers: &mut HashMap<String, RunningScaler>,
        hpa_targets: &mut HpaTargetsByNamespace,
    ) {
        let Some(depths) = readers.depths(&object.broker_uid) else { return };
        if let Some(running) = scalers.get_mut(&object.uid)
            && running.task.try_join_next().is_none()
            && running.object.borrow().broker_uid == object.broker_uid
        {
            running.object.send_if_modified(|current| {
                let changed = current.as_ref() != object.as_ref();
                *current = Arc::clone(object);
                changed
            });
            return;
        }
        let (sender, receiver) = watch::channel(Arc::clone(object));
        let deletion_cost = PodDeletionCost::new(Arc::clone(&self.shared), self.annotated_namespaces.covers(&object.namespace));
        let scaler = Scaler::new(Arc::clone(&self.shared), receiver, depths, deletion_cost, hpa_targets.of(&object.namespace));
        scalers.insert(object.uid.clone(), RunningScaler { object: sender, task: JoinSet::from_iter([scaler.run()]) });
    }

    /// Removes the autoscaler's status from objects that no longer have `spec.scaling`.
    fn clear_statuses(&self, scaled_uids: &BTreeSet<&str>) {
        for queue in self.queues.state() {
            status::clear(&self.shared, queue.as_ref(), scaled_uids);
        }
        for subscription in self.subscriptions.state() {
            status::clear(&self.shared, subscription.as_ref(), scaled_uids);
        }
    }
}

/// Receives the latest depths of a Broker.
type DepthsReceiver = watch::Receiver<Arc<Depths>>;
