//! The command `plan`: shows what an apply would change at the broker.
//!
//! The operator's own code computes the changes, from the declared object and from what the broker has now.

use std::fmt::{Debug, Write as _};
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use clap::Args;
use entente_core::broker_selection::{Requester, resolve};
use entente_core::resource::{Stages, TopologyResource};
use entente_core::subscription::validate::topic_namespace;
use entente_core::topology::diff::diff;
use entente_core::topology::observed::ObservedVirtualHost;
use entente_crds::queue::BrokerRef;
use entente_crds::{Broker, Queue, Subscription, Topic};
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{ListParams, PostParams};
use kube::{Api, ResourceExt};
use serde::Deserialize as _;
use serde::Serialize;
use serde_json::Value;

use crate::Outcome;
use crate::access::Access;
use crate::cluster::{Cluster, ClusterArguments};
use crate::files::read_text;
use crate::output::{print, without_control_characters};
use crate::output_format::Output;

/// Maximum size of the file.
const MAX_BYTES: usize = 8 << 20;

const HELP: &str = "\
Shows the changes of Queues, Topics and Subscriptions to Topics. Nothing is written: the API server checks the objects in a dry run. The
command reads what the broker has, so it is for administrators of the Broker.

Exit codes:
  0  nothing would change at the broker
  1  something would change, or an object is invalid
  2  the command failed

Examples:
  kubectl entente plan -f queues.yaml -n shop
  helm template shop ./shop | kubectl entente plan -f - -n shop";

#[derive(Debug, Args)]
#[command(after_help = HELP)]
pub struct Plan {
    /// A file with objects, as YAML or JSON; `-` reads the standard input.
    #[arg(short, long)]
    pub file: PathBuf,
    /// The output format.
    #[arg(short, long, value_enum, default_value = "human")]
    pub output: Output,
    #[command(flatten)]
    pub cluster: ClusterArguments,
}

/// What would happen to one object.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Planned {
    kind: String,
    namespace: String,
    name: String,
    /// Changes at the broker, in their order.
    changes: Vec<String>,
    /// Why the object would not be served.
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
}

pub async fn plan(arguments: &Plan) -> Result<Outcome> {
    let objects = objects(&read_text(&arguments.file, MAX_BYTES).map_err(anyhow::Error::msg)?)?;
    let cluster = arguments.cluster.connect().await?;
    let mut all = Vec::new();
    let declared = objects.iter().filter(|object| object["kind"] == "Queue");
    let declared: Vec<Queue> = declared.filter_map(|object| Queue::deserialize(object).ok()).collect();
    for object in objects {
        let kind = object["kind"].as_str().unwrap_or_default().to_owned();
        let is_ours = object["apiVersion"].as_str().is_some_and(|version| version.starts_with("entente.dev/"));
        all.extend(match kind.as_str() {
            _ if !is_ours => None,
            "Queue" => Some(of_object::<Queue>(&cluster, object, &declared).await?),
            "Topic" => Some(of_object::<Topic>(&cluster, object, &declared).await?),
            "Subscription" => Some(of_object::<Subscription>(&cluster, object, &declared).await?),
            _ => None,
        });
    }
    if all.is_empty() {
        bail!("there is no Queue, Topic or Subscription in {}", arguments.file.display());
    }
    let is_unchanged = all.iter().all(|planned| planned.changes.is_empty() && planned.problem.is_none());
    let text = match arguments.output {
        Output::Json => serde_json::to_string_pretty(&all)?,
        Output::Human => render(&all),
    };
    Ok(print(&text, if is_unchanged { Outcome::Yes } else { Outcome::No }))
}

/// Returns the objects of a file with several documents, and those in lists.
fn objects(text: &str) -> Result<Vec<Value>> {
    let mut objects = Vec::new();
    for document in serde_yaml::Deserializer::from_str(text) {
        match Value::deserialize(document).context("the file is no valid YAML")? {
            Value::Object(mut object) if object.get("items").is_some_and(Value::is_array) => {
                objects
                    .extend(object.remove("items").into_iter().flat_map(|items| items.as_array().cloned().unwrap_or_default()));
            }
            object @ Value::Object(_) => objects.push(object),
            _ => {}
        }
    }
    Ok(objects)
}

/// The kinds that can be planned: those whose Broker and virtual host are known without the operator.
trait Plannable: TopologyResource {
    /// Returns the virtual host.
    fn virtual_host(&self) -> Result<String>;
    /// Returns the reference to a Broker, and the current one.
    async fn broker(&self, cluster: &Cluster) -> Result<(Option<BrokerRef>, Option<String>)>;
}

impl Plannable for Queue {
    fn virtual_host(&self) -> Result<String> {
        self.namespace().context("an object without a namespace")
    }

    async fn broker(&self, _cluster: &Cluster) -> Result<(Option<BrokerRef>, Option<String>)> {
        Ok((self.spec.broker_ref.clone(), self.status.as_ref().and_then(|status| status.broker.clone())))
    }
}

impl Plannable for Topic {
    fn virtual_host(&self) -> Result<String> {
        self.namespace().context("an object without a namespace")
    }

    async fn broker(&self, _cluster: &Cluster) -> Result<(Option<BrokerRef>, Option<String>)> {
        Ok((self.spec.broker_ref.clone(), self.status.as_ref().and_then(|status| status.broker.clone())))
    }
}

impl Plannable for Subscription {
    fn virtual_host(&self) -> Result<String> {
        if self.spec.topic_ref.is_none() {
            bail!("the Subscription {} is to a ServiceContract, which this command does not plan", self.name_any());
        }
        Ok(topic_namespace(self))
    }

    async fn broker(&self, cluster: &Cluster) -> Result<(Option<BrokerRef>, Option<String>)> {
        let name = self.spec.topic_ref.as_ref().map(|topic| topic.name.clone()).unwrap_or_default();
        let topics: Api<Topic> = Api::namespaced(cluster.client.clone(), &self.virtual_host()?);
        let topic = topics.get_opt(&name).await?.with_context(|| format!("there is no Topic {name} yet: apply it first"))?;
        topic.broker(cluster).await
    }
}

/// `declared` are the Queues of the same file.
async fn of_object<K>(cluster: &Cluster, object: Value, declared: &[Queue]) -> Result<Planned>
where
    K: Plannable + Debug,
{
    let mut object: K = serde_json::from_value(object).with_context(|| format!("this is no {}", K::KIND))?;
    let name = object.name_any();
    let namespace = object.namespace().unwrap_or_else(|| cluster.namespace.clone());
    let planned = |changes, problem| Planned {
        kind: K::KIND.to_owned(),
        namespace: namespace.clone(),
        name: name.clone(),
        changes,
        problem,
    };
    object.meta_mut().namespace = Some(namespace.clone());
    let mut object = match dry_run(&Api::namespaced(cluster.client.clone(), &namespace), object).await {
        Ok(object) => object,
        Err(kube::Error::Api(status)) => return Ok(planned(Vec::new(), Some(status.message.clone()))),
        Err(error) => return Err(error.into()),
    };
    for reference in object.queue_refs_mut() {
        reference.name = name_at_broker(cluster, declared, &namespace, &reference.name).await?;
    }
    let settings = match object.validate() {
        Ok(settings) => settings,
        Err(problem) => return Ok(planned(Vec::new(), Some(problem.to_string()))),
    };
    let observed = observe(cluster, &object).await?;
    let Stages { usable, complete } = K::desired(&settings);
    let mut changes = Vec::new();
    for stage in [usable, complete] {
        match diff(&stage, &observed) {
            Ok(plan) => changes.extend(plan.steps.iter().flatten().map(ToString::to_string)),
            Err(conflict) => return Ok(planned(changes, Some(conflict.to_string()))),
        }
    }
    let mut known = std::collections::HashSet::new();
    changes.retain(|change| known.insert(change.clone()));
    Ok(planned(changes, None))
}

/// Returns the name that a Queue has at the broker, or would have.
async fn name_at_broker(cluster: &Cluster, declared: &[Queue], namespace: &str, name: &str) -> Result<String> {
    let is_it =
        |queue: &&Queue| queue.name_any() == name && queue.metadata.namespace.as_ref().unwrap_or(&cluster.namespace) == namespace;
    let stored = Api::<Queue>::namespaced(cluster.client.clone(), namespace).get_opt(name).await?;
    Ok(stored.as_ref().or_else(|| declared.iter().find(is_it)).map_or_else(|| name.to_owned(), Queue::queue_name))
}

/// Returns the object as the API server would store it.
async fn dry_run<K: TopologyResource>(objects: &Api<K>, mut object: K) -> Result<K, kube::Error> {
    let parameters = PostParams { dry_run: true, field_manager: None };
    let Some(stored) = objects.get_opt(&object.name_any()).await? else {
        object.meta_mut().resource_version = None;
        return objects.create(&parameters, &object).await;
    };
    object.set_last_status(stored.last_status().cloned());
    object.meta_mut().resource_version = stored.resource_version();
    object.meta_mut().uid = stored.uid();
    object.meta_mut().finalizers.clone_from(&stored.meta().finalizers);
    objects.replace(&object.name_any(), &parameters, &object).await
}

/// Reads what the broker has in the virtual host of an object.
async fn observe<K: Plannable>(cluster: &Cluster, object: &K) -> Result<ObservedVirtualHost> {
    let (reference, current) = object.broker(cluster).await?;
    let namespace = object.namespace().unwrap_or_default();
    let brokers = Api::<Broker>::all(cluster.client.clone()).list(&ListParams::default()).await;
    let brokers: Vec<Arc<Broker>> = brokers.context("the Brokers cannot be read")?.items.into_iter().map(Arc::new).collect();
    let own = Api::<Namespace>::all(cluster.client.clone()).get_opt(&namespace).await?;
    let labels = own.and_then(|namespace| namespace.metadata.labels);
    let requester = Requester { namespace: &namespace, labels: labels.as_ref() };
    let broker = resolve(reference.as_ref(), current.as_deref(), requester, &brokers)?;
    let virtual_host = object.virtual_host()?;
    let key = (broker.namespace().unwrap_or_default(), broker.name_any());
    let access = Access::administrator(cluster, &key, &virtual_host).await?;
    let (rabbitmq, _port) = access.management().await?;
    let mut observed =
        entente_broker::admin::BrokerAdmin::read_virtual_hosts(&rabbitmq, std::slice::from_ref(&virtual_host)).await?;
    Ok(observed.remove(&virtual_host).unwrap_or_default())
}

fn render(all: &[Planned]) -> String {
    let mut text = String::new();
    for Planned { kind, namespace, name, changes, problem } in all {
        // Writing to a String does not fail.
        let _ = writeln!(text, "{kind} {namespace}/{name}");
        for change in changes {
            let _ = writeln!(text, "  {change}");
        }
        if let Some(problem) = problem {
            let _ = writeln!(text, "  PROBLEM: {problem}");
        } else if changes.is_empty() {
            text.push_str("  nothing changes at the broker\n");
        }
    }
    without_control_characters(text.trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_can_have_documents_and_lists() {
        let text = "kind: Queue\n---\n# nothing\n---\nkind: List\nitems:\n- kind: Topic\n- kind: Subscription\n";
        let kinds: Vec<_> = objects(text).unwrap().iter().map(|object| object["kind"].as_str().unwrap().to_owned()).collect();
        assert_eq!(kinds, ["Queue", "Topic", "Subscription"]);
        assert!(objects("a: [").is_err());
    }
}
