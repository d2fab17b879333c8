//! A broker as a released version left it: today's operator goes on with it. No queue is made anew, no message is lost, no password changes.
//!
//! `e2e/released/<version>/objects` has the manifests, and what that version made of them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use entente_amqp::Connection;
use entente_e2e::access_log;
use entente_e2e::amqp::{receive, send};
use entente_e2e::broker::BrokerAccess;
use entente_e2e::cluster::{Cluster, SYSTEM};
use entente_e2e::manifest::{Manifest, read_file};
use entente_e2e::wait::{seconds, wait_until};
use k8s_openapi::api::core::v1::{Namespace, Secret};
use kube::api::{Api, ApiResource, DeleteParams, DynamicObject, GroupVersionKind, Patch, PatchParams, PostParams};
use reqwest::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};

/// Stands for the Broker's uid in what was frozen.
const BROKER: &str = "00000000-0000-0000-0000-000000000000";
const PAUSED: &str = "entente.dev/paused";
const ADMISSION: &str = "entente.dev/admission";
/// What comes to it is dropped.
const DISCARD: &str = "entente.discard";

/// What a released version declared wrongly and today's operator puts right: the policy, its old end and its new one.
///
/// A stream goes by whole segments. One with a bound below the usual size of a segment kept more than it was allowed.
const CORRECTED: [(&str, &str, &str); 1] = [(
    "e2e-released-shop/entente.queue.stream",
    r#""max-length-bytes":104857600}"#,
    r#""max-length-bytes":104857600,"stream-max-segment-size-bytes":13107200}"#,
)];

/// One released version, and the broker that is to look as it left it.
struct Released {
    folder: PathBuf,
    cluster: Cluster,
    broker: BrokerAccess,
    uid: String,
    manifests: Vec<Manifest>,
    namespaces: Vec<String>,
}

/// Every folder of `e2e/released`.
fn releases() -> Result<Vec<PathBuf>> {
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("released");
    let mut folders = std::fs::read_dir(released)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<PathBuf>>>()?;
    folders.retain(|path| path.is_dir());
    folders.sort();
    ensure!(!folders.is_empty(), "e2e/released has no release");
    Ok(folders)
}

impl Released {
    async fn of(folder: &Path) -> Result<Self> {
        let cluster = Cluster::connect().await?;
        let broker = BrokerAccess::of(&cluster, SYSTEM, &cluster.broker).await.context("make install brings the Broker main")?;
        let uid = cluster.brokers(SYSTEM).get(&cluster.broker).await?.metadata.uid.context("the Broker has no uid")?;
        let manifests = read_file(&folder.join("objects/objects.yaml"))?;
        let namespaces = manifests.iter().filter(|manifest| manifest.kind == "Namespace").map(|manifest| manifest.name.clone());
        let namespaces = namespaces.collect();
        Ok(Self { folder: folder.to_owned(), cluster, broker, uid, manifests, namespaces })
    }

    fn file(&self, name: &str) -> Result<Value> {
        let path = self.folder.join("objects").join(name);
        let text = std::fs::read_to_string(&path).with_context(|| path.display().to_string())?;
        Ok(serde_json::from_str(&text.replace(BROKER, &self.uid))?)
    }

    /// Removes what an earlier run left, and what this one made.
    async fn clear(&self) -> Result<()> {
        let namespaces = self.cluster.namespaces();
        for name in &self.namespaces {
            if namespaces.get_opt(name).await?.is_some() {
                namespaces.delete(name, &DeleteParams::default()).await?;
            }
        }
        for name in &self.namespaces {
            let deleted = async || Ok(namespaces.get_opt(name).await?.is_none());
            wait_until(&format!("the namespace {name} is deleted"), seconds(90), deleted).await?;
            let removed = async || self.broker.delete(&format!("vhosts/{name}")).await.map(|()| true);
            wait_until(&format!("the virtual host {name} is deleted"), seconds(20), removed).await?;
        }
        Ok(())
    }

    /// Puts broker and API server into the state of that day, while the operator leaves these objects alone.
    async fn restore(&self) -> Result<()> {
        for name in &self.namespaces {
            let labels = json!({"entente.dev/e2e": "true", ADMISSION: "ignore"});
            let namespace: Namespace = serde_json::from_value(json!({"metadata": {"name": name, "labels": labels}}))?;
            self.cluster.namespaces().create(&PostParams::default(), &namespace).await?;
        }
        // The API server hears of labels by a watch.
        tokio::time::sleep(seconds(1)).await;
        let (status, answer) = self.broker.post("definitions", self.file("broker.json")?).await?;
        ensure!(status.is_success(), "the definitions are refused: {status} {answer}");
        let known = self.file("status.json")?;
        let all = objects(&self.folder.join("objects/objects.yaml"))?;
        let is_client = |object: &DynamicObject| object.types.as_ref().is_some_and(|types| types.kind == "Client");
        let (clients, others): (Vec<_>, Vec<_>) = all.into_iter().partition(is_client);
        for object in others {
            self.restore_object(object, &known).await?;
        }
        // Even a paused Client loses what it refers to and the operator has not heard of.
        tokio::time::sleep(seconds(2)).await;
        for object in clients {
            self.restore_object(object, &known).await?;
        }
        Ok(())
    }

    async fn restore_object(&self, mut object: DynamicObject, known: &Value) -> Result<()> {
        let (api, name, kind) = self.place(&object)?;
        let namespace = object.metadata.namespace.clone().unwrap_or_default();
        let is_it = |known: &&Value| known["kind"] == kind && known["namespace"] == namespace && known["name"] == name;
        let known = known.as_array().into_iter().flatten().find(is_it).with_context(|| format!("no status of {kind} {name}"))?;
        object.metadata.finalizers = serde_json::from_value(known["finalizers"].clone())?;
        object.metadata.annotations.get_or_insert_default().insert(PAUSED.to_owned(), "true".to_owned());
        let made = api.create(&PostParams::default(), &object).await.with_context(|| format!("{kind} {name}"))?;
        api.patch_status(&name, &PatchParams::default(), &Patch::Merge(json!({"status": known["status"]}))).await?;
        if kind == "Client" {
            let secret = known["status"]["binding"]["name"].as_str().context("a Client without a Secret")?;
            self.restore_secret(&namespace, &name, secret, made.metadata.uid).await?;
        }
        Ok(())
    }

    /// The API of an object, its name and its kind.
    fn place(&self, object: &DynamicObject) -> Result<(Api<DynamicObject>, String, String)> {
        let types = object.types.as_ref().context("an object without a kind")?;
        let resource = ApiResource::from_gvk(&GroupVersionKind::try_from(types)?);
        let namespace = object.metadata.namespace.as_deref().context("an object without a namespace")?;
        let api = Api::namespaced_with(self.cluster.client.clone(), namespace, &resource);
        Ok((api, object.metadata.name.clone().context("an object without a name")?, types.kind.clone()))
    }

    async fn restore_secret(&self, namespace: &str, client: &str, name: &str, uid: Option<String>) -> Result<()> {
        let all = self.file("secrets.json")?;
        let is_it = |secret: &&Value| secret["metadata"]["name"] == name && secret["metadata"]["namespace"] == namespace;
        let mut secret = all.as_array().into_iter().flatten().find(is_it).with_context(|| format!("no Secret {name}"))?.clone();
        let tls = self.cluster.secrets(SYSTEM).get(&format!("{}-tls", self.cluster.broker)).await?;
        let ca_pem = tls.data.and_then(|mut data| data.remove("ca.crt")).context("the Broker has no ca.crt")?;
        secret["stringData"]["ca.crt"] = json!(String::from_utf8(ca_pem.0)?);
        secret["metadata"]["ownerReferences"] =
            json!([{"apiVersion": "entente.dev/v1alpha1", "kind": "Client", "name": client, "uid": uid, "controller": true}]);
        let secret: Secret = serde_json::from_value(secret)?;
        self.cluster.secrets(namespace).create(&PostParams::default(), &secret).await?;
        Ok(())
    }

    /// Lets the operator go on with them, with admission on.
    async fn resume(&self) -> Result<()> {
        for name in &self.namespaces {
            let label = Patch::Merge(json!({"metadata": {"labels": {ADMISSION: null}}}));
            self.cluster.namespaces().patch(name, &PatchParams::default(), &label).await?;
        }
        for object in objects(&self.folder.join("objects/objects.yaml"))? {
            let (api, name, _) = self.place(&object)?;
            let resumed = Patch::Merge(json!({"metadata": {"annotations": {PAUSED: null}}}));
            api.patch(&name, &PatchParams::default(), &resumed).await?;
        }
        Ok(())
    }

    fn declared(&self) -> impl Iterator<Item = &Manifest> {
        self.manifests.iter().filter(|manifest| manifest.kind != "Namespace")
    }

    async fn all_ready(&self) -> Result<()> {
        let ready = async || {
            for manifest in self.declared() {
                manifest.is_ready(&self.cluster).await?;
            }
            Ok(true)
        };
        wait_until("all objects of that day are Ready", seconds(90), ready).await.map(drop)
    }

    /// What is declared in the virtual hosts: a line for each thing.
    async fn definitions(&self) -> Result<BTreeSet<String>> {
        let mut found = BTreeSet::new();
        for host in &self.namespaces {
            // A namespace whose objects are all at another's Topics has none.
            let Some(Value::Object(facts)) = self.broker.get(&format!("vhosts/{host}")).await? else { continue };
            found.insert(format!("virtual host {host}, tags {}", facts["tags"]));
            let Value::Object(parts) = self.broker.definitions(host).await? else { continue };
            for (part, all) in parts {
                found.extend(all.as_array().into_iter().flatten().map(|one| format!("{host}, {part}: {one}")));
            }
        }
        ensure!(found.len() > 50, "too little is declared: {found:?}");
        Ok(found)
    }

    /// Queues that keep what comes to them, as virtual host, name and type.
    fn queues(&self) -> Result<Vec<(String, String, String)>> {
        let all = self.file("broker.json")?["queues"].take();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let all = all.as_array().into_iter().flatten();
        let all = all.map(|queue| (text(&queue["vhost"]), text(&queue["name"]), text(&queue["arguments"]["x-queue-type"])));
        Ok(all.filter(|(_, name, _)| name != DISCARD).collect())
    }

    /// A workload that read its Secret on that day connects with what it read, and may do what it might.
    async fn workloads_go_on(&self) -> Result<()> {
        let queues = self.queues()?;
        // A Secret also had the address of a dead-letter queue where dead letters go to another one.
        let there = |address: &str| queues.iter().any(|(_, name, _)| address.strip_prefix("/queues/") == Some(name));
        for secret in self.file("secrets.json")?.as_array().into_iter().flatten() {
            let text = |key: &str| {
                secret["stringData"][key].as_str().map(str::to_owned).with_context(|| format!("the Secret has no {key}"))
            };
            let mut options = self.broker.options(&text("virtual-host")?)?;
            (options.username, options.password) = (text("username")?, text("password")?);
            let connection = Connection::connect(&options).await.with_context(|| text("username").unwrap_or_default())?;
            for (key, address) in secret["stringData"].as_object().into_iter().flatten() {
                let address = address.as_str().unwrap_or_default();
                if key.starts_with("address.") && address.starts_with("/exchanges/") {
                    connection.sender(address).await.with_context(|| format!("{key}: {address}"))?.close().await?;
                } else if key.starts_with("address.") && there(address) {
                    connection.receiver(address, 0).await.with_context(|| format!("{key}: {address}"))?.close().await?;
                }
            }
            connection.close().await?;
        }
        Ok(())
    }

    async fn goes_on(&self) -> Result<()> {
        self.restore().await?;
        let queues = self.queues()?;
        for (host, name, _) in &queues {
            send(&self.broker, host, name, 1).await.with_context(|| format!("{host}/{name}"))?;
        }
        let before: BTreeSet<_> = self.definitions().await?.iter().map(|line| corrected(line)).collect();
        let log = access_log::mark(&self.cluster).await?;
        self.resume().await?;
        self.all_ready().await?;
        // What may follow once an object is Ready.
        tokio::time::sleep(seconds(5)).await;
        let after = self.definitions().await?;
        let (gone, new): (Vec<_>, Vec<_>) = (before.difference(&after).collect(), after.difference(&before).collect());
        ensure!(gone.is_empty() && new.is_empty(), "the operator changed what was there.\ngone: {gone:#?}\nnew: {new:#?}");
        let written = access_log::writes_since(&self.cluster, &log).await?.topology;
        let is_correction =
            |line: &str| CORRECTED.iter().any(|(policy, ..)| line.contains(&format!("PUT /api/policies/{policy} ")));
        let is_ours = |line: &str| self.namespaces.iter().any(|name| line.contains(name.as_str())) && !is_correction(line);
        let ours: Vec<_> = written.iter().filter(|line| is_ours(line)).collect();
        // After an earlier run on the same cluster, the operator takes the virtual hosts for deleted until its next resync.
        ensure!(
            ours.is_empty(),
            "nothing changed, and the operator wrote to the broker (if this test ran here before, wait a minute): {ours:#?}"
        );
        self.workloads_go_on().await?;
        // Whoever applies the same files again is not refused.
        for manifest in self.declared() {
            manifest.apply(&self.cluster).await?;
        }
        self.all_ready().await?;
        for (host, name, type_) in &queues {
            if type_ == "stream" {
                // Statistics alone count what is in a stream, and come every few seconds.
                let kept = async || {
                    let seen = self.broker.get(&format!("queues/{host}/{name}")).await?.unwrap_or_default();
                    ensure!(seen["messages"] == 1, "{seen}");
                    Ok(true)
                };
                wait_until(&format!("{host}/{name} has its message"), seconds(20), kept).await?;
            } else {
                receive(&self.broker, host, name, 1).await.with_context(|| format!("{host}/{name} had one message"))?;
            }
        }
        println!("{}: {} queues, {} things declared", self.folder.display(), queues.len(), after.len());
        Ok(())
    }
}

/// A line of `definitions` as it is to be once today's operator has corrected it.
fn corrected(line: &str) -> String {
    let correction = CORRECTED.iter().find(|(policy, ..)| {
        policy.split_once('/').is_some_and(|(host, name)| {
            line.starts_with(&format!("{host}, policies: ")) && line.contains(&format!(r#""name":"{name}""#))
        })
    });
    correction.map_or_else(|| line.to_owned(), |(_, was, is)| line.replace(was, is))
}

/// The objects of a file, but for namespaces.
fn objects(file: &Path) -> Result<Vec<DynamicObject>> {
    let text = std::fs::read_to_string(file)?;
    let objects =
        serde_yaml::Deserializer::from_str(&text).map(|document| Ok(serde_json::from_value(Value::deserialize(document)?)?));
    let mut objects = objects.collect::<Result<Vec<DynamicObject>>>()?;
    objects.retain(|object| object.metadata.namespace.is_some());
    Ok(objects)
}

#[tokio::test]
async fn i1_today_goes_on_with_what_a_released_version_left() -> Result<()> {
    for folder in releases()? {
        let released = Released::of(&folder).await?;
        released.clear().await?;
        let outcome = released.goes_on().await.with_context(|| format!("{} was released otherwise", folder.display()));
        outcome.and(released.clear().await)?;
    }
    Ok(())
}

/// An operator that is not upgraded yet, or was rolled back, asks today's nodes for this.
#[tokio::test]
async fn the_nodes_answer_what_a_released_operator_asks() -> Result<()> {
    let cluster = Cluster::connect().await?;
    let broker = BrokerAccess::of(&cluster, SYSTEM, &cluster.broker).await?;
    for folder in releases()? {
        let text = std::fs::read_to_string(folder.join("node-api.txt"))?;
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let (method, path) = line.split_once(" /api/").with_context(|| format!("{line:?} is no request"))?;
            let there = match method {
                "GET" => broker.get(path).await?.is_some(),
                // Without what it needs it changes nothing, and is refused for that.
                "POST" => broker.post(path, json!({})).await?.0 == StatusCode::BAD_REQUEST,
                _ => false,
            };
            ensure!(there, "{} asks {line}, and today's nodes do not know it; keep it", folder.display());
        }
    }
    Ok(())
}
