//! What manifests of that day stand for at the broker: the same objects, or an upgrade would make others beside those that are there, with the
//! messages in the old ones.
//!
//! A folder has the manifests, and what the released version made of them on a real broker (`broker.json`), said of them (`status.json`), and wrote
//! for workloads (`secrets.json`).

use std::collections::BTreeSet;

use entente_core::client::validate::validate;
use entente_core::resource::{BrokerView, Outcome, TopologyResource};
use entente_core::subscription::validate::topic_namespace;
use entente_core::topology::observed::ObservedVirtualHost;
use entente_crds::{Client, Queue, ServiceContract, Subscription, Topic};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use serde_json::Value;

use super::clients::clients_go_on;
use super::definitions::{frozen, made};
use super::kept::kept;
use super::release::{Release, all, read};
use super::world::{World, main_broker, manifests, of_kind};

/// Adds what differs between the broker of that day and what today's version makes.
fn hosts_are_the_same(world: &World, broker: &Value, breaks: &mut Vec<String>) {
    let known = broker["vhosts"].as_array().unwrap().iter().map(|host| host["name"].as_str().unwrap());
    let nothing = ObservedVirtualHost::default();
    for host in known.chain(world.hosts.keys().map(String::as_str)).collect::<BTreeSet<_>>() {
        let (old, new) = (frozen(broker, host), made(world.hosts.get(host).unwrap_or(&nothing)));
        kept(&format!("virtual host {host}:"), &old, &new, breaks);
        // What is new changes what becomes of messages, as much as what is gone.
        let further = new.as_object().unwrap().keys().filter(|name| old.get(*name).is_none());
        breaks.extend(further.map(|name| format!("virtual host {host}: {name} is new")));
    }
}

/// Addresses, as users read them in a status.
fn computed_status<O: TopologyResource>(object: &O, host: &str, world: &World) -> Value {
    let main = main_broker();
    let settings = object.validate().unwrap();
    let place = BrokerView { broker: &main, virtual_host: host, settings: Some(&settings), observed: world.hosts.get(host) };
    let mut fresh = object.clone();
    fresh.set_last_status(None);
    serde_json::to_value(fresh.next_status(&Outcome::Ready, Some(place), Timestamp::UNIX_EPOCH)).unwrap()
}

fn status_is_the_same(world: &World, status: &Value, breaks: &mut Vec<String>) {
    let mut check_object = |kind: &str, namespace: Option<String>, name: String, new: &Value| {
        let is_it = |known: &&Value| {
            known["kind"] == kind && known["namespace"].as_str() == namespace.as_deref() && known["name"] == name.as_str()
        };
        let old = &status.as_array().unwrap().iter().find(is_it).unwrap()["status"];
        for field in ["broker", "virtualHost", "address", "sendAddress", "deadLetterAddress"] {
            if let Some(old) = old.get(field) {
                kept(&format!("{kind} {name}: status.{field}"), old, &new[field], breaks);
            }
        }
    };
    for queue in &world.queues {
        check_object("Queue", queue.namespace(), queue.name_any(), &computed_status(queue, &queue.namespace().unwrap(), world));
    }
    for topic in &world.topics {
        check_object("Topic", topic.namespace(), topic.name_any(), &computed_status(topic, &topic.namespace().unwrap(), world));
    }
    for subscription in &world.subscriptions {
        let new = computed_status(subscription, &topic_namespace(subscription), world);
        check_object("Subscription", subscription.namespace(), subscription.name_any(), &new);
    }
}

fn check_folder(release: &Release, folder: &str) {
    let file = |name: &str| -> Value { read(&release.path(folder).join(name)) };
    let (broker, status) = (file("broker.json"), file("status.json"));
    let mut world = World::read(&release.path(folder), &status);
    world.make();
    let mut breaks = Vec::new();
    hosts_are_the_same(&world, &broker, &mut breaks);
    clients_go_on(&world, &broker, &file("secrets.json"), &mut breaks);
    status_is_the_same(&world, &status, &mut breaks);
    release.check_breaks(&breaks);
}

#[test]
fn objects_of_every_kind_are_the_same_at_the_broker() {
    for release in all() {
        check_folder(&release, "objects");
    }
}

#[test]
fn the_examples_of_that_day_are_the_same_at_the_broker() {
    for release in all() {
        check_folder(&release, "examples");
    }
}

/// Those too that were applied in later steps.
#[test]
fn every_example_of_that_day_is_valid() {
    fn check<O: TopologyResource>(objects: &[Value], breaks: &mut Vec<String>) {
        let refused =
            |object: O| object.validate().err().map(|refusal| format!("{} {} is refused: {refusal}", O::KIND, object.name_any()));
        breaks.extend(of_kind::<O>(objects, O::KIND).into_iter().filter_map(refused));
    }
    for release in all() {
        let (objects, mut breaks) = (manifests(&release.path("examples")), Vec::new());
        assert!(objects.len() > 10, "{} examples", objects.len());
        check::<Queue>(&objects, &mut breaks);
        check::<Topic>(&objects, &mut breaks);
        check::<ServiceContract>(&objects, &mut breaks);
        check::<Subscription>(&objects, &mut breaks);
        let clients = of_kind::<Client>(&objects, "Client");
        breaks.extend(
            clients
                .iter()
                .filter_map(|client| Some(format!("Client {} is refused: {}", client.name_any(), validate(client).err()?))),
        );
        release.check_breaks(&breaks);
    }
}
