//! Starts the controllers of the leading replica, and connects them with the changes that they react to.

use std::collections::HashSet;
use std::pin::pin;
use std::sync::Arc;

use anyhow::Context as _;
use entente_core::queue::name_claims::seniority;
use entente_core::resource::StatusResource;
use entente_core::subscription::validate::{is_for_contract, is_for_topic};
use entente_crds::meta::MANAGER;
use entente_crds::{Broker, Client as BrokerClient, Queue, ServiceContract, Subscription, Topic};
use futures::stream::select;
use futures::{Stream, StreamExt};
use k8s_openapi::api::core::v1::Namespace;
use kube::runtime::events::{Recorder, Reporter};
use kube::runtime::reflector::ObjectRef;
use kube::{Client, ResourceExt};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;

use crate::autoscaler::{AnnotatedNamespaces, Autoscaler, DepthsOnDemand};
use crate::broker::node_health::NodeHealth;
use crate::broker::{self, BrokerContext, BrokerSettings, ServedNamespaces};
use crate::client::dependents::{uses_queue, uses_subscription, uses_topic};
use crate::client::{self, ClientContext};
use crate::contract::ContractContext;
use crate::contract::dependents::depends_on_contract;
use crate::controller::context::SharedContext;
use crate::controller::events::{self, EventRecorders};
use crate::controller::reconciler::{self, Reconciler};
use crate::controller::shutdown::stopped;
use crate::controller::status::LastStatuses;
use crate::controller::triggers::{affected_by, in_namespaces};
use crate::foreground::Foreground;
use crate::k8s::throttle::Throttle;
use crate::k8s::watch::{
    Watched, broker_fingerprint, contract_fingerprint, namespace_fingerprint, queue_fingerprint, spec_fingerprint,
    topic_fingerprint,
};
use crate::metrics::Metrics;
use crate::orphans::OrphanController;
use crate::rabbitmq::ConnectionPool;
use crate::rabbitmq::pool::{KubernetesObjects, ObserverSettings};
use crate::rabbitmq::probe::ConnectionProbe;
use crate::rabbitmq::queue_names::QueueNames;
use crate::rabbitmq::replay::Replays;
use crate::rabbitmq::requeue::RequeueStreams;
use crate::resource_metrics::StatusView;
use crate::server::admission::CertificateIssuer;
use crate::server::{admission, keda};
use crate::settings::RunSettings;
use crate::topology::{Context, TopologyController};
use crate::traffic_metrics;

/// Runs the controllers until the operator stops. Reconciles that are in progress then are finished.
pub async fn run(
    settings: RunSettings,
    client: Client,
    metrics: Metrics,
    is_stopping: watch::Receiver<bool>,
) -> anyhow::Result<()> {
    let foreground = Foreground::default();
    let watches = Watches::start(&client).await?;
    let queue_names = QueueNames::new(watches.queues.objects.clone());
    let objects = KubernetesObjects { queue_names: queue_names.clone(), contracts: watches.contracts.objects.clone() };
    let (connections, requeued) = connection_pool(&settings, &client, &foreground, &metrics, objects);
    let shared = Arc::new(SharedContext {
        recorders: EventRecorders::new(client.clone(), reporter(&settings)),
        client,
        brokers: watches.brokers.objects.clone(),
        namespaces: watches.namespaces.objects.clone(),
        topics: watches.topics.objects.clone(),
        contracts: watches.contracts.objects.clone(),
        connections,
        queue_names,
        event_slots: Arc::new(Semaphore::new(events::EVENTS_AT_ONCE)),
        throttle: Throttle::default(),
        foreground,
        metrics,
        replays: Replays::default(),
    });
    claim_queue_names(&shared, watches.queues.objects.state());
    let mut manager = Manager { settings, shared, watches, is_stopping, controllers: JoinSet::new() };
    manager.start_broker_controller();
    manager.start_certificate_renewal();
    manager.start_orphan_controller();
    if manager.settings.object_metrics {
        manager.export_metrics_of_objects();
    }
    manager.start_autoscaler();
    manager.start_controller_of_each_kind(requeued);
    manager.wait_until_stopped().await
}

fn connection_pool(
    settings: &RunSettings,
    client: &Client,
    foreground: &Foreground,
    metrics: &Metrics,
    objects: KubernetesObjects,
) -> (Arc<ConnectionPool>, RequeueStreams) {
    ConnectionPool::new(
        client.clone(),
        settings.cluster_domain.clone(),
        settings.pod_name.clone(),
        ObserverSettings { resync: settings.resync, events: settings.broker_events },
        foreground.clone(),
        metrics.clone(),
        objects,
    )
}

/// Gives the Queues their names at their Brokers, before any reconcile: a Queue that has had its name must not lose it.
fn claim_queue_names(shared: &SharedContext, mut queues: Vec<Arc<Queue>>) {
    queues.sort_by_cached_key(|queue| seniority(queue));
    for queue in queues {
        if let Ok(location) = queue.locate(shared) {
            // The reconcile of a Queue without its name reports the conflict.
            let _ = queue.claim_name(shared, &location.broker);
        }
    }
}

fn reporter(settings: &RunSettings) -> Reporter {
    Reporter { controller: MANAGER.to_owned(), instance: Some(settings.pod_name.clone()) }
}

/// The watch of each kind.
#[derive(Clone)]
struct Watches {
    brokers: Watched<Broker>,
    namespaces: Watched<Namespace>,
    queues: Watched<Queue>,
    topics: Watched<Topic>,
    subscriptions: Watched<Subscription>,
    clients: Watched<BrokerClient>,
    contracts: Watched<ServiceContract>,
}

impl Watches {
    /// Starts the watches, and waits until all objects are listed. A controller that starts earlier would take objects that are
    /// not listed yet for deleted, and for example revoke the permissions of Clients (invariant I5).
    async fn start(client: &Client) -> anyhow::Result<Self> {
        let watches = Self {
            brokers: Watched::start(client, broker_fingerprint),
            namespaces: Watched::start(client, namespace_fingerprint),
            queues: Watched::start(client, queue_fingerprint),
            topics: Watched::start(client, topic_fingerprint),
            subscriptions: Watched::start(client, queue_fingerprint),
            clients: Watched::start(client, spec_fingerprint),
            contracts: Watched::start(client, contract_fingerprint),
        };
        watches.brokers.objects.wait_until_ready().await.context("Brokers cannot be watched")?;
        watches.namespaces.objects.wait_until_ready().await.context("namespaces cannot be watched")?;
        watches.queues.objects.wait_until_ready().await.context("Queues cannot be watched")?;
        watches.topics.objects.wait_until_ready().await.context("Topics cannot be watched")?;
        watches.subscriptions.objects.wait_until_ready().await.context("Subscriptions cannot be watched")?;
        watches.clients.objects.wait_until_ready().await.context("Clients cannot be watched")?;
        watches.contracts.objects.wait_until_ready().await.context("ServiceContracts cannot be watched")?;
        Ok(watches)
    }

    /// Returns the Subscriptions to each Topic and each ServiceContract that changes.
    fn affected_subscriptions(&self) -> impl Stream<Item = ObjectRef<Subscription>> + Send + 'static {
        let subscriptions = &self.subscriptions.objects;
        let of_topics = affected_by(self.topics.changes(), subscriptions.clone(), |subscription, topic| {
            is_for_topic(subscription, topic.namespace.as_deref().unwrap_or_default(), &topic.name)
        });
        let of_contracts = affected_by(self.contracts.changes(), subscriptions.clone(), |subscription, contract| {
            is_for_contract(subscription, contract.namespace.as_deref().unwrap_or_default(), &contract.name)
        });
        select(of_topics, of_contracts)
    }

    /// Returns the Clients that use a Queue, Topic, Subscription or ServiceContract that changes. A revoked grant must end the use
    /// at once, and not at the next resync.
    fn affected_clients(&self) -> impl Stream<Item = ObjectRef<BrokerClient>> + Send + 'static {
        let (clients, subscriptions) = (&self.clients.objects, &self.subscriptions.objects);
        let of_queues = affected_by(self.queues.changes(), clients.clone(), uses_queue);
        let of_subscriptions = affected_by(self.subscriptions.changes(), clients.clone(), uses_subscription);
        let of_topics = affected_by(self.topics.changes(), clients.clone(), {
            let subscriptions = subscriptions.clone();
            move |client, topic| uses_topic(client, topic, &subscriptions)
        });
        let of_contracts = affected_by(self.contracts.changes(), clients.clone(), {
            let subscriptions = subscriptions.clone();
            move |client, contract| depends_on_contract(client, contract, &subscriptions)
        });
        select(select(of_queues, of_subscriptions), select(of_topics, of_contracts))
    }
}

/// Starts the controllers and holds what they all need.
struct Manager {
    settings: RunSettings,
    shared: Arc<SharedContext>,
    watches: Watches,
    is_stopping: watch::Receiver<bool>,
    controllers: JoinSet<()>,
}

impl Manager {
    /// Starts the Broker controller, the health checks of the broker nodes, and the removal of connections to deleted Brokers.
    fn start_broker_controller(&mut self) {
        let (shared, settings) = (&self.shared, &self.settings);
        let recorder = Recorder::new(shared.client.clone(), reporter(settings));
        let namespaces = ServedNamespaces::parse(settings.broker_namespaces.iter().map(String::as_str), &settings.namespace);
        let node_health = NodeHealth {
            client: shared.client.clone(),
            brokers: shared.brokers.clone(),
            connections: Arc::clone(&shared.connections),
            namespaces: namespaces.clone(),
            cluster_domain: settings.cluster_domain.clone(),
            recorder: recorder.clone(),
        };
        let broker_settings = BrokerSettings {
            image: settings.broker_image.clone(),
            image_pull_secrets: settings.image_pull_secrets.clone(),
            assigned_user_ids: settings.assigned_user_ids,
            cluster_domain: settings.cluster_domain.clone(),
            operator_namespace: settings.namespace.clone(),
            namespaces,
        };
        let probe = Arc::new(ConnectionProbe::new(Arc::clone(&shared.connections)));
        let context = Arc::new(BrokerContext::new(shared.client.clone(), broker_settings, probe, recorder));
        tokio::spawn(node_health.run());
        self.controllers.spawn(broker::run(context, self.watches.brokers.clone(), stopped(self.is_stopping.clone())));
        tokio::spawn(drop_connections_to_deleted_brokers(self.watches.brokers.clone(), Arc::clone(&shared.connections)));
    }

    /// Starts the renewal of the webhook's certificate, if the operator issues this certificate itself.
    fn start_certificate_renewal(&self) {
        let settings = &self.settings;
        if settings.admission_listen.is_some() && settings.admission_certificates == CertificateIssuer::SelfIssued {
            tokio::spawn(admission::ca_bundle::keep_up_to_date(self.shared.client.clone(), settings.admission_names()));
        }
    }

    /// Starts the controller of the virtual hosts that deleted namespaces have left.
    fn start_orphan_controller(&self) {
        let controller = OrphanController {
            client: self.shared.client.clone(),
            brokers: self.shared.brokers.clone(),
            connections: Arc::clone(&self.shared.connections),
            resync_interval: self.settings.resync,
        };
        tokio::spawn(controller.run(select(self.watches.brokers.any_change(), self.watches.namespaces.any_change())));
    }

    /// Adds the objects of every kind to the metrics.
    fn export_metrics_of_objects(&self) {
        fn conditions<K: StatusResource>(object: &K) -> StatusView<'_> {
            StatusView { conditions: object.last_status().map_or(&[], K::conditions), ..StatusView::default() }
        }
        let (metrics, watches) = (&self.shared.metrics.resources, &self.watches);
        metrics.add("Broker", watches.brokers.objects.clone(), |broker| StatusView {
            conditions: broker.status.as_ref().map_or(&[], |status| &status.conditions),
            ..StatusView::default()
        });
        metrics.add(Queue::KIND, watches.queues.objects.clone(), |queue| StatusView {
            backlog: queue.status.as_ref().and_then(|status| status.backlog.as_ref()),
            replicas: queue.status.as_ref().and_then(|status| Some(status.scaling.as_ref()?.desired_replicas)),
            ..conditions(queue)
        });
        metrics.add(Subscription::KIND, watches.subscriptions.objects.clone(), |subscription| StatusView {
            backlog: subscription.status.as_ref().and_then(|status| status.backlog.as_ref()),
            replicas: subscription.status.as_ref().and_then(|status| Some(status.scaling.as_ref()?.desired_replicas)),
            ..conditions(subscription)
        });
        metrics.add(Topic::KIND, watches.topics.objects.clone(), conditions);
        metrics.add(BrokerClient::KIND, watches.clients.objects.clone(), conditions);
        metrics.add(ServiceContract::KIND, watches.contracts.objects.clone(), conditions);
        let (queues, subscriptions) = (watches.queues.objects.clone(), watches.subscriptions.objects.clone());
        tokio::spawn(traffic_metrics::run(Arc::clone(&self.shared), queues, subscriptions, self.settings.cluster_domain.clone()));
    }

    /// Starts the autoscaler, and the external scaler for KEDA, which reads the same queue depths.
    fn start_autoscaler(&self) {
        let depths_on_demand = Arc::new(DepthsOnDemand::default());
        let autoscaler = Autoscaler {
            shared: Arc::clone(&self.shared),
            queues: self.watches.queues.objects.clone(),
            subscriptions: self.watches.subscriptions.objects.clone(),
            cluster_domain: self.settings.cluster_domain.clone(),
            annotated_namespaces: AnnotatedNamespaces::parse(&self.settings.pod_deletion_cost_namespaces),
            depths_on_demand: Arc::clone(&depths_on_demand),
        };
        let Watches { queues, subscriptions, brokers, .. } = &self.watches;
        tokio::spawn(autoscaler.run(select(select(queues.any_event(), subscriptions.any_event()), brokers.any_event())));
        if let Some(listen) = self.settings.keda_listen {
            let depth_reader = keda::DepthReader {
                shared: Arc::clone(&self.shared),
                queues: self.watches.queues.objects.clone(),
                subscriptions: self.watches.subscriptions.objects.clone(),
                depths_on_demand,
            };
            let scaler = keda::ExternalScaler {
                depths: Arc::new(depth_reader),
                metrics: self.shared.metrics.clone(),
                halted: self.is_stopping.clone(),
            };
            tokio::spawn(keda::serve(listen, self.settings.keda_names(), self.shared.client.clone(), scaler));
        }
    }

    /// Starts one controller for each kind that has objects at a broker. `requeued` names objects that a change at their broker
    /// affects.
    fn start_controller_of_each_kind(&mut self, requeued: RequeueStreams) {
        let RequeueStreams { queues, topics, subscriptions, contracts, clients } = requeued;
        let watches = self.watches.clone();
        let subscriptions = select(subscriptions, watches.affected_subscriptions());
        let clients = select(clients, watches.affected_clients());
        self.start(Context::new(Arc::clone(&self.shared)), watches.queues, queues);
        self.start(self.contract_context(), watches.contracts, contracts);
        self.start(self.client_context(), watches.clients, clients);
        self.start(Context::new(Arc::clone(&self.shared)), watches.topics, topics);
        self.start(Context::new(Arc::clone(&self.shared)), watches.subscriptions, subscriptions);
    }

    fn contract_context(&self) -> Arc<ContractContext> {
        let (clients, subscriptions) = (self.watches.clients.objects.clone(), self.watches.subscriptions.objects.clone());
        let context = ContractContext::new(Arc::clone(&self.shared), clients, subscriptions, self.settings.resync);
        Arc::new(context.with_probes(self.settings.probes).with_message_checks(self.settings.checks))
    }

    fn client_context(&self) -> Arc<ClientContext> {
        Arc::new(ClientContext {
            opt_in: self.settings.opt_in(),
            shared: Arc::clone(&self.shared),
            last_statuses: LastStatuses::default(),
            queues: self.watches.queues.objects.clone(),
            subscriptions: self.watches.subscriptions.objects.clone(),
            resync: self.settings.resync,
            password_times: client::context::PasswordTimes::default(),
        })
    }

    /// Starts the controller of one kind. `affected` names objects to reconcile after a change elsewhere.
    fn start<R: Reconciler>(
        &mut self,
        reconciler: Arc<R>,
        watched: Watched<R::Object>,
        affected: impl Stream<Item = ObjectRef<R::Object>> + Send + 'static,
    ) {
        let requeue = select(affected, in_namespaces(self.watches.namespaces.changes(), watched.objects.clone()));
        // A changed Broker may affect every object.
        let (requeue_all, shutdown) = (self.watches.brokers.any_change(), stopped(self.is_stopping.clone()));
        self.controllers.spawn(reconciler::run(reconciler, watched, requeue, requeue_all, shutdown));
    }

    /// Waits until all controllers have stopped. Fails if a controller ends although the operator does not stop.
    async fn wait_until_stopped(mut self) -> anyhow::Result<()> {
        while let Some(result) = self.controllers.join_next().await {
            result?;
            anyhow::ensure!(*self.is_stopping.borrow(), "a controller ended");
        }
        Ok(())
    }
}

async fn drop_connections_to_deleted_brokers(brokers: Watched<Broker>, connections: Arc<ConnectionPool>) {
    let mut broker_changes = pin!(brokers.any_change());
    while broker_changes.next().await.is_some() {
        let uids: HashSet<String> = brokers.objects.state().iter().filter_map(|broker| broker.uid()).collect();
        connections.retain(&uids).await;
    }
}
