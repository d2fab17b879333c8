//! The reconcile loop that the controllers of all kinds share: watches the objects of one kind and reconciles them.

use std::panic::resume_unwind;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use entente_core::conditions;
use entente_core::resource::StatusResource;
use entente_crds::condition::types;
use futures::stream::{self, select};
use futures::{Stream, StreamExt};
use kube::Resource;
use kube::runtime::reflector::ObjectRef;
use tokio::task::{JoinError, JoinSet};
use tokio::time::Instant;

use super::action::Action;
use super::context::SharedContext;
use super::missed_finalizer::clean_up_after_missed_finalizers;
use super::work_queue::{Key, WorkQueue};
use crate::k8s::watch::Watched;
use crate::metrics::{KindLabel, ReconcileLabels};
use crate::timer::sleep_until_due;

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
    requeue: impl Stream<Item = ObjectRef<R::Object>>,
    requeue_all: impl Stream<Item = ()>,
    shutdown: impl Future<Output = ()>,
) {
    let objects = &watched.objects;
    tokio::spawn(clean_up_after_missed_finalizers(Arc::clone(&reconciler), objects.clone(), watched.deletions()));
    let all = stream::iter([()]).chain(requeue_all).flat_map(|()| stream::iter(objects.state()));
    let all = all.map(|object| ObjectRef::from_obj(object.as_ref()));
    let mut changed = pin!(select(select(watched.updates(), requeue), all));
    let mut shutdown = pin!(shutdown);
    let find = |key: &Key| objects.get(&ObjectRef::new(&key.name).within(&key.namespace));
    let is_urgent = |key: &Key| find(key).is_some_and(|object| is_awaited(object.as_ref()));
    let (mut queue, mut in_progress) = (WorkQueue::new(AT_ONCE_IN_NAMESPACE, is_urgent), JoinSet::new());
    loop {
        while let Some(key) = queue.take(Instant::now()) {
            match find(&key) {
                Some(object) => {
                    let reconciler = Arc::clone(&reconciler);
                    in_progress.spawn(async move { (key, measured_reconcile(object, reconciler).await) });
                }
                None => queue.finish(&key, None),
            }
        }
        tokio::select! {
            () = &mut shutdown => break,
            Some(ObjectRef { namespace, name, .. }) = changed.next() => {
                queue.add(Key { namespace: namespace.unwrap_or_default().into(), name: name.into() });
            }
            Some(ended) = in_progress.join_next() => {
                let Some((key, action)) = unless_cancelled(ended) else { break };
                queue.finish(&key, action.requeue_after.and_then(|after| Instant::now().checked_add(after)));
            }
            () = sleep_until_due(queue.next_due()) => {}
        }
    }
    while let Some(ended) = in_progress.join_next().await {
        unless_cancelled(ended);
    }
}

/// Returns whether somebody may wait for an object: it is being deleted, or is not yet Ready as it is declared now.
fn is_awaited<K: StatusResource>(object: &K) -> bool {
    let ready = object.last_status().and_then(|status| conditions::get(K::conditions(status), types::READY));
    let is_ready = ready.is_some_and(|ready| ready.status == "True" && ready.observed_generation == object.meta().generation);
    !is_ready || object.meta().deletion_timestamp.is_some()
}

/// Returns the result of a task; `None` if the runtime shuts down. A panic ends the controller, and so the operator.
fn unless_cancelled<T>(ended: Result<T, JoinError>) -> Option<T> {
    match ended.map_err(JoinError::try_into_panic) {
        Ok(result) => Some(result),
        Err(Ok(panic)) => resume_unwind(panic),
        Err(Err(_)) => None,
    }
}

#[tracing::instrument(name = "reconcile", skip_all, fields(kind = R::Object::KIND, namespace = object.meta().namespace, name = object.meta().name))]
async fn measured_reconcile<R: Reconciler>(object: Arc<R::Object>, reconciler: Arc<R>) -> Action {
    let begin = Instant::now();
    let result = Box::pin(reconciler.reconcile(&object)).await;
    let (metrics, kind) = (&reconciler.shared().metrics, R::Object::KIND);
    metrics.reconcile_seconds.get_or_create(&KindLabel { kind }).observe(begin.elapsed().as_secs_f64());
    let outcome = if result.is_ok() { "ok" } else { "error" };
    metrics.reconciles.get_or_create(&ReconcileLabels { kind, outcome }).inc();
    result.unwrap_or_else(|error| retry(&error))
}

fn retry(error: &impl Retryable) -> Action {
    if error.is_conflict() {
        tracing::debug!(%error, "the object was changed during its reconcile, which will be repeated");
        return Action::requeue(CONFLICT_RETRY);
    }
    tracing::warn!(%error, "a reconcile failed and will be repeated");
    Action::requeue(8 * CONFLICT_RETRY)
}
