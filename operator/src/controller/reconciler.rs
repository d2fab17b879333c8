//! The reconcile loop that the controllers of all kinds share: watches the objects of one kind and reconciles them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use entente_core::resource::StatusResource;
use futures::future::ready;
use futures::stream::{once, pending};
use futures::{Stream, StreamExt};
use kube::Resource;
use kube::runtime::Controller;
use kube::runtime::controller::{Action, Config};
use kube::runtime::reflector::{ObjectRef, Store};

use crate::controller::context::SharedContext;
use crate::controller::missed_finalizer::clean_up_after_missed_finalizers;
use crate::k8s::throttle::KeyedLimit;
use crate::k8s::watch::Watched;
use crate::metrics::{KindLabel, ReconcileLabels};

/// The wait after a write conflict. Short, as mostly another writer was just faster.
const CONFLICT_RETRY: Duration = Duration::from_millis(250);
/// Limit of concurrent reconciles of one kind in one namespace. Each holds copies of its object and of what it desires. Deletions
/// wait for seconds and share reads of their virtual host, so that a much lower limit would slow them down.
const AT_ONCE_IN_NAMESPACE: usize = 256;

/// An error after which the reconcile is repeated.
pub trait Retryable: std::error::Error + Send + Sync + 'static {
    /// Returns the answer of the API server, if this is the cause.
    fn api_error(&self) -> Option<&kube::Error>;

    /// Returns whether the object was changed since it was read.
    fn is_conflict(&self) -> bool {
        has_code(self.api_error(), 409)
    }

    /// Returns whether the object does not exist any more.
    fn is_not_found(&self) -> bool {
        has_code(self.api_error(), 404)
    }
}

fn has_code(error: Option<&kube::Error>, code: u16) -> bool {
    matches!(error, Some(kube::Error::Api(status)) if status.code == code)
}

/// Reconciles the objects of one kind.
pub trait Reconciler: Send + Sync + 'static {
    type Object: StatusResource;
    type Error: Retryable;

    fn shared(&self) -> &SharedContext;

    fn reconcile(&self, object: &Self::Object) -> impl Future<Output = Result<Action, Self::Error>> + Send;

    /// Reconciles an object that is being deleted.
    fn delete(&self, object: &Self::Object) -> impl Future<Output = Result<Action, Self::Error>> + Send;
}

/// Runs the controller of one kind until `shutdown` ends. Reconciles that are in progress then are finished.
///
/// `requeue` names objects that a change elsewhere affects. `requeue_all` reports changes that may affect every object,
/// such as those of a Broker.
pub async fn run<R: Reconciler>(
    reconciler: Arc<R>,
    watched: Watched<R::Object>,
    requeue: impl Stream<Item = ObjectRef<R::Object>> + Send + 'static,
    requeue_all: impl Stream<Item = ()> + Send + 'static,
    shutdown: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let objects = watched.objects.clone();
    tokio::spawn(clean_up_after_missed_finalizers(Arc::clone(&reconciler), objects.clone(), watched.deletions()));
    // The limit is for each namespace. With kube's limit for all, the thousand objects of one namespace would delay the single
    // object of another namespace (invariant I7).
    let limit = KeyedLimit::default();
    Controller::for_stream(pending(), objects.clone())
        .with_config(Config::default().concurrency(0))
        .reconcile_on(watched.updates())
        .reconcile_on(requeue)
        .reconcile_all_on(once(ready(())).chain(requeue_all))
        .graceful_shutdown_on(shutdown)
        .run(|object, reconciler| limited_reconcile(object, objects.clone(), limit.clone(), reconciler), retry, reconciler)
        .for_each(|result| async move {
            // Also reports objects that were deleted before their reconcile began, which is no problem.
            if let Err(error) = result {
                tracing::debug!(%error, kind = R::Object::KIND, "a reconcile did not succeed");
            }
        })
        .await;
}

/// Waits for the object's turn, and reconciles the object as it is by then.
async fn limited_reconcile<R: Reconciler>(
    object: Arc<R::Object>,
    objects: Store<R::Object>,
    limit: KeyedLimit<AT_ONCE_IN_NAMESPACE>,
    reconciler: Arc<R>,
) -> Result<Action, R::Error> {
    let _permit = limit.acquire(object.meta().namespace.as_deref().unwrap_or_default()).await;
    let Some(latest) = objects.get(&ObjectRef::from_obj(object.as_ref())) else { return Ok(Action::await_change()) };
    Box::pin(measured_reconcile(latest, reconciler)).await
}

#[tracing::instrument(name = "reconcile", skip_all, fields(kind = R::Object::KIND, namespace = object.meta().namespace, name = object.meta().name))]
async fn measured_reconcile<R: Reconciler>(object: Arc<R::Object>, reconciler: Arc<R>) -> Result<Action, R::Error> {
    let begin = Instant::now();
    let result = Box::pin(reconciler.reconcile(&object)).await;
    let (metrics, kind) = (&reconciler.shared().metrics, R::Object::KIND);
    metrics.reconcile_seconds.get_or_create(&KindLabel { kind }).observe(begin.elapsed().as_secs_f64());
    let outcome = if result.is_ok() { "ok" } else { "error" };
    metrics.reconciles.get_or_create(&ReconcileLabels { kind, outcome }).inc();
    result
}

fn retry<R: Reconciler>(_: Arc<R::Object>, error: &R::Error, _: Arc<R>) -> Action {
    if !error.is_conflict() {
        tracing::warn!(%error, "a reconcile failed and will be repeated");
    }
    Action::requeue(if error.is_conflict() { CONFLICT_RETRY } else { 8 * CONFLICT_RETRY })
}
