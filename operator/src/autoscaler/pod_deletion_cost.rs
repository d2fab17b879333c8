//! Marks the pods that hold no messages, so that Kubernetes deletes them first when replicas are lowered.
//!
//! - The operator reads the connections from the target's own pods once, and only at a scale-down that leaves at least
//!   one replica while messages are unacknowledged. The operator then annotates the pods to delete. The annotation is
//!   deleted with its pod.
//! - This is a help, not a condition. If reading and writing take longer than [`LIMIT`], or fail, Kubernetes selects the
//!   pods, and the scale-down continues.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use entente_core::autoscaler::pod_deletion_cost::{COST, Candidate, Change, LOWEST, changes};
use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, Patch};
use kube::{Client, ResourceExt};
use serde_json::json;

use super::scaled_object::ScaledObject;
use crate::controller::context::SharedContext;
use crate::k8s::client;
use crate::metrics::KindLabel;
use crate::rabbitmq::BrokerConnection;

/// The longest time that a scale-down waits for the annotations. A broker whose consumers work may be busy itself.
const LIMIT: Duration = Duration::from_secs(3);
/// Pods that are annotated at once. The throttle allows a namespace no more.
const MAX_CONCURRENT_WRITES: usize = 8;

/// The namespaces in which the operator may annotate pods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnnotatedNamespaces(BTreeSet<String>);

impl AnnotatedNamespaces {
    /// Parses the list of the command line. `*` stands for all namespaces, an empty list for none.
    pub fn parse(names: &[String]) -> Self {
        Self(names.iter().map(|name| name.trim().to_owned()).filter(|name| !name.is_empty()).collect())
    }

    /// Returns whether the operator may annotate pods in a namespace.
    pub fn covers(&self, namespace: &str) -> bool {
        self.0.contains("*") || self.0.contains(namespace)
    }
}

/// Annotates the pods to delete first.
pub struct PodDeletionCost {
    shared: Arc<SharedContext>,
    is_allowed: bool,
}

impl PodDeletionCost {
    /// `is_allowed`: whether the operator has the right to annotate pods in the namespace.
    pub fn new(shared: Arc<SharedContext>, is_allowed: bool) -> Self {
        Self { shared, is_allowed }
    }

    /// Annotates pods before a scale-down to `replicas`. A failure does not stop the scale-down.
    pub async fn prepare(&self, object: &ScaledObject, pods: &[Candidate], replicas: u32) {
        let remaining = usize::try_from(replicas).unwrap_or(usize::MAX);
        if !self.is_allowed || remaining == 0 || pods.len() <= remaining {
            return;
        }
        let Some(connection) = self.connection(object).await else { return };
        let work = async {
            let changes = desired_changes(&connection, object, pods, remaining).await?;
            let _pass = self.shared.throttle.acquire(&object.namespace).await;
            let count = u64::try_from(changes.len()).unwrap_or_default();
            self.shared.metrics.api_writes.get_or_create(&KindLabel { kind: "Pod" }).inc_by(count);
            write(&self.shared.client, &object.namespace, changes).await
        };
        let (namespace, target) = (&object.namespace, object.target_text());
        match tokio::time::timeout(LIMIT, work).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                tracing::warn!(error, namespace, target, "cannot mark the pods to delete first; Kubernetes selects them");
            }
            Err(_) => {
                tracing::warn!(namespace, target, "marking the pods to delete first took too long; Kubernetes selects them");
            }
        }
    }

    async fn connection(&self, object: &ScaledObject) -> Option<Arc<BrokerConnection>> {
        let brokers = self.shared.brokers.state();
        let broker = brokers.iter().find(|broker| broker.uid().as_deref() == Some(&object.broker_uid))?;
        // The connection exists already, except in the first seconds after the operator becomes the leader.
        tokio::time::timeout(LIMIT / 4, self.shared.connections.get(broker)).await.ok()?.ok()
    }
}

async fn desired_changes(
    connection: &BrokerConnection,
    object: &ScaledObject,
    pods: &[Candidate],
    remaining: usize,
) -> Result<Vec<Change>, String> {
    let addresses: BTreeSet<IpAddr> = pods.iter().flat_map(|pod| pod.addresses.iter().copied()).collect();
    let connected = connection.read(|admin| admin.read_connected(&object.virtual_host, &addresses)).await;
    Ok(changes(pods, &connected.map_err(|error| error.to_string())?, &object.queues, remaining))
}

/// Writes all annotations. Returns the first failure, after all writes were tried.
async fn write(client: &Client, namespace: &str, changes: Vec<Change>) -> Result<(), String> {
    let api: Api<Pod> = Api::namespaced(client.clone(), namespace);
    let written = stream::iter(changes).map(|change| annotate(api.clone(), change)).buffer_unordered(MAX_CONCURRENT_WRITES);
    let outcomes: Vec<Result<(), String>> = written.collect().await;
    outcomes.into_iter().collect()
}

/// Writes one annotation. A pod that was deleted or replaced meanwhile needs none.
async fn annotate(api: Api<Pod>, Change { pod, uid, delete_first }: Change) -> Result<(), String> {
    let patch = json!({"metadata": {"uid": uid, "annotations": {COST: delete_first.then_some(LOWEST)}}});
    match api.patch_metadata(&pod, &client::patch(), &Patch::Merge(patch)).await {
        Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(()),
        other => other.map(drop).map_err(|error| error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use entente_broker::admin::{AdminError, BrokerAdmin};
    use entente_broker_fake::FakeBroker;
    use entente_core::autoscaler::pod_deletion_cost::ClientConnection;

    use super::*;
    use crate::autoscaler::scaled_object::testing::object;
    use crate::k8s::fake_api::FakeApi;
    use crate::metrics::Metrics;
    use crate::rabbitmq::requeue::Requeuer;

    const PODS: &str = "/api/v1/namespaces/shop/pods";

    fn host(number: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, number])
    }

    fn pod(number: u8) -> Candidate {
        Candidate {
            name: format!("pod-{number}"),
            uid: format!("uid-{number}"),
            addresses: vec![host(number)],
            is_ready: true,
            created: None,
            cost: None,
        }
    }

    /// Returns two consumers of the queue `work`. The first consumer holds a message.
    fn scene() -> (FakeApi, Arc<FakeBroker>, BrokerConnection) {
        let api = FakeApi::default();
        for number in [1, 2] {
            api.put(
                &format!("{PODS}/pod-{number}"),
                json!({"metadata": {"name": format!("pod-{number}"), "uid": format!("uid-{number}")}}),
            );
        }
        let broker = Arc::new(FakeBroker::default());
        let one = |number, held| ClientConnection { host: host(number), queues: vec!["work".to_owned()], unsettled: Some(held) };
        broker.set_connected(vec![one(1, 1), one(2, 0), one(9, 5)]);
        let admin: Arc<dyn BrokerAdmin> = broker.clone();
        let connection = BrokerConnection::new("a/main".into(), "u".into(), admin, Requeuer::new().0, Metrics::default());
        (api, broker, connection)
    }

    #[tokio::test]
    async fn the_idle_pod_is_marked_and_the_other_is_left_alone() {
        let (api, _, connection) = scene();
        let changes = desired_changes(&connection, &object("work"), &[pod(1), pod(2)], 1).await.unwrap();
        write(&api.client(), "shop", changes.clone()).await.unwrap();
        assert_eq!(api.get(&format!("{PODS}/pod-2")).unwrap()["metadata"]["annotations"][COST], LOWEST);
        assert_eq!(api.take_writes(), [format!("PATCH {PODS}/pod-2")]);
    }

    #[tokio::test]
    async fn i6_an_existing_mark_is_not_written_again() {
        let (_, _, connection) = scene();
        let marked = Candidate { cost: Some(LOWEST.to_owned()), ..pod(2) };
        assert_eq!(desired_changes(&connection, &object("work"), &[pod(1), marked], 1).await, Ok(Vec::new()));
    }

    #[tokio::test]
    async fn a_pod_that_is_another_one_by_now_is_left_alone() {
        let (api, _, connection) = scene();
        api.put(&format!("{PODS}/pod-2"), json!({"metadata": {"name": "pod-2", "uid": "another"}}));
        let changes = desired_changes(&connection, &object("work"), &[pod(1), pod(2)], 1).await.unwrap();
        write(&api.client(), "shop", changes.clone()).await.unwrap();
        assert!(api.get(&format!("{PODS}/pod-2")).unwrap()["metadata"]["annotations"].is_null());
        api.remove(&format!("{PODS}/pod-2"));
        assert_eq!(write(&api.client(), "shop", changes).await, Ok(()));
    }

    #[tokio::test]
    async fn a_broker_or_an_api_server_that_refuses_is_a_failure() {
        let (api, broker, connection) = scene();
        let changes = desired_changes(&connection, &object("work"), &[pod(1), pod(2)], 1).await.unwrap();
        api.refuse("/pod-2", 403, "no");
        assert!(write(&api.client(), "shop", changes).await.unwrap_err().contains("no"));
        broker.fail_with(Some(AdminError::Unreachable("gone".into())));
        assert!(desired_changes(&connection, &object("work"), &[pod(1), pod(2)], 1).await.is_err());
    }

    #[test]
    fn pods_are_annotated_only_in_the_configured_namespaces() {
        let parse = |names: &[&str]| AnnotatedNamespaces::parse(&names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>());
        assert!(!parse(&[]).covers("shop") && !parse(&[""]).covers("shop"));
        assert!(parse(&["shop", " bar"]).covers("bar") && !parse(&["shop"]).covers("bar"));
        assert!(parse(&["*"]).covers("shop"));
    }
}
