//! One watch for each kind, with the person's own rights.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use entente_crds::{Broker, Client as BrokerClient, Queue, ServiceContract, Subscription, Topic};
use futures::StreamExt;
use kube::api::{Api, ApiResource, DynamicObject, ListParams};
use kube::runtime::watcher::{self, Event};
use kube::runtime::{WatchStreamExt, watcher as watch};
use kube::{Client, Error, ResourceExt};
use serde_json::value::to_raw_value;
use tokio::sync::watch::{Receiver, Sender};
use tokio::time::{sleep, timeout};

use super::fields::shown;
use super::objects::{Key, KindState, Objects, Reading};
use crate::cluster::{Cluster, is_forbidden};

/// How often the API server is asked whether it answers. A connection that broke silently would look like one on which nothing happens.
const ASK_EVERY: Duration = Duration::from_secs(10);
/// How long its answer may take.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// Starts to read every kind: in one namespace, or in all.
pub fn start(cluster: &Cluster, namespace: Option<&str>, objects: &Arc<Objects>) {
    let kinds: [(&'static str, ApiResource); 6] = [
        ("Broker", ApiResource::erase::<Broker>(&())),
        ("Client", ApiResource::erase::<BrokerClient>(&())),
        ("Queue", ApiResource::erase::<Queue>(&())),
        ("ServiceContract", ApiResource::erase::<ServiceContract>(&())),
        ("Subscription", ApiResource::erase::<Subscription>(&())),
        ("Topic", ApiResource::erase::<Topic>(&())),
    ];
    let reconnected = Sender::new(());
    for (kind, resource) in kinds {
        let reader = Reader {
            client: cluster.client.clone(),
            kind,
            resource,
            objects: Arc::clone(objects),
            reconnected: reconnected.subscribe(),
        };
        let (namespace, default) = (namespace.map(str::to_owned), cluster.namespace.clone());
        tokio::spawn(async move {
            let namespace = match namespace {
                Some(namespace) => Some(namespace),
                None => reader.may_not_list_all().await.then_some(default),
            };
            reader.read(namespace).await;
        });
    }
    tokio::spawn(ask_forever(cluster.client.clone(), Arc::clone(objects), reconnected));
}

/// Reads the objects of one kind.
struct Reader {
    client: Client,
    kind: &'static str,
    resource: ApiResource,
    objects: Arc<Objects>,
    /// Records that the API server answers again.
    reconnected: Receiver<()>,
}

impl Reader {
    async fn may_not_list_all(&self) -> bool {
        let all: Api<DynamicObject> = Api::all_with(self.client.clone(), &self.resource);
        all.list_metadata(&ListParams::default().limit(1)).await.is_err_and(|error| is_forbidden(&error))
    }

    /// Lists and watches for ever. After an error it waits and starts again.
    async fn read(mut self, namespace: Option<String>) {
        let api: Api<DynamicObject> = match &namespace {
            Some(namespace) => Api::namespaced_with(self.client.clone(), namespace, &self.resource),
            None => Api::all_with(self.client.clone(), &self.resource),
        };
        let (objects, kind) = (Arc::clone(&self.objects), self.kind);
        let set_state = |state, message| objects.set_kind(kind, KindState { state, namespace: namespace.clone(), message });
        set_state(Reading::Begun, None);
        let start = || watch(api.clone(), watcher::Config::default()).default_backoff().boxed();
        let mut events = start();
        let mut listed = BTreeSet::new();
        loop {
            let event = tokio::select! {
                event = events.next() => event,
                // A watch whose connection broke silently would go on for minutes, and hear nothing.
                Ok(()) = self.reconnected.changed() => {
                    events = start();
                    continue;
                }
            };
            let Some(event) = event else { return };
            match event {
                Ok(Event::Init) => listed.clear(),
                Ok(Event::InitApply(object)) => {
                    listed.insert(self.set(object));
                }
                Ok(Event::InitDone) => {
                    self.objects.keep_only(self.kind, &listed);
                    listed.clear();
                    set_state(Reading::Current, None);
                }
                Ok(Event::Apply(object)) => drop(self.set(object)),
                Ok(Event::Delete(object)) => self.objects.remove(&self.key(&object)),
                Err(error) => {
                    if let Some(message) = refusal(self.kind, &self.resource.plural, namespace.as_deref(), &error) {
                        set_state(Reading::Refused, Some(message));
                    }
                }
            }
        }
    }

    fn key(&self, object: &DynamicObject) -> Key {
        format!("{}/{}/{}", self.kind, object.namespace().unwrap_or_default(), object.name_any())
    }

    fn set(&self, object: DynamicObject) -> Key {
        let key = self.key(&object);
        // An object that came as JSON can be written as JSON.
        if let Ok(json) = serde_json::to_value(object).and_then(|object| to_raw_value(&shown(self.kind, &object))) {
            self.objects.set(&key, json);
        }
        key
    }
}

/// Returns why a kind cannot be read, and what to do. Other errors pass by themselves.
fn refusal(kind: &str, plural: &str, namespace: Option<&str>, error: &watcher::Error) -> Option<String> {
    let (watcher::Error::InitialListFailed(Error::Api(status)) | watcher::Error::WatchStartFailed(Error::Api(status))) = error
    else {
        return None;
    };
    let place = namespace.map_or_else(|| "all namespaces".to_owned(), |namespace| format!("the namespace {namespace}"));
    match status.code {
        403 => Some(format!(
            "You may not list and watch {plural}.entente.dev in {place}. Ask for the right, or choose a namespace with -n."
        )),
        404 => Some(format!("The cluster does not know the kind {kind}. Is Entente installed?")),
        _ => None,
    }
}

async fn ask_forever(client: Client, objects: Arc<Objects>, reconnected: Sender<()>) {
    let mut answered = true;
    loop {
        let error = match timeout(ANSWER_WITHIN, client.apiserver_version()).await {
            Ok(Err(Error::Api(status))) if status.code == 401 => Some(
                "The API server does not accept your credentials any more. Log in again, then start this command again."
                    .to_owned(),
            ),
            Ok(Ok(_) | Err(Error::Api(_))) => None,
            Ok(Err(error)) => Some(format!("The API server does not answer: {error}")),
            Err(_) => Some("The API server does not answer.".to_owned()),
        };
        if error.is_none() && !answered {
            reconnected.send_replace(());
        }
        answered = error.is_none();
        objects.set_connection_error(error);
        sleep(ASK_EVERY).await;
    }
}
