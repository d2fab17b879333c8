//! Workloads that connected go on: their user, what it may do, and the Secret that tells them.

use entente_core::broker::names::{amqp_port, client_host};
use entente_core::client::connection_keys::Endpoint;
use entente_core::client::diff::{ActiveUser, Desired, diff};
use entente_core::client::password_hash::PasswordHash;
use entente_core::client::secret::{Owner, record, secret};
use entente_core::client::validate::validate;
use entente_core::topology::virtual_host::owner_tag;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use serde_json::{Map, Value, json};

use super::definitions::users;
use super::kept::kept;
use super::world::{BROKER, World, main_broker, same};

fn stored(frozen: &Value) -> Secret {
    let mut secret: Secret = serde_json::from_value(frozen.clone()).unwrap();
    let texts = secret.string_data.take().unwrap_or_default();
    secret.data = Some(texts.into_iter().map(|(key, text)| (key, ByteString(text.into_bytes()))).collect());
    secret
}

fn texts(secret: &Secret) -> Value {
    let data = secret.data.iter().flatten();
    data.map(|(key, value)| (key.clone(), json!(String::from_utf8_lossy(&value.0)))).collect::<Map<_, _>>().into()
}

/// Adds what would make workloads connect anew, or not at all: Secrets that are no longer taken for our own, keys that are gone, other rights.
pub fn clients_go_on(world: &World, broker: &Value, secrets: &Value, breaks: &mut Vec<String>) {
    let users = users(broker);
    let main = main_broker();
    for client in &world.clients {
        let (namespace, name) = (client.namespace().unwrap(), client.name_any());
        let path = format!("Client {namespace}/{name}:");
        let owner = Owner { namespace: &namespace, name: &name, uid: "" };
        let wanted = validate(client).unwrap().secret;
        let known = secrets.as_array().unwrap().iter().map(stored);
        let Some(old) = known.into_iter().find(|secret| same(secret, &namespace, &wanted)) else {
            breaks.push(format!("{path} its Secret is called {wanted} now"));
            continue;
        };
        let Some(record) = record(&old, owner) else {
            breaks.push(format!("{path} its Secret is not taken for one that Entente wrote, and gets a new password"));
            continue;
        };
        let identity = world.identity(client);
        let endpoint = Endpoint {
            host: client_host(&main, "cluster.local"),
            port: u16::try_from(amqp_port(&main)).unwrap(),
            mqtt_port: None,
            tls: true,
            ca: texts(&old)["ca.crt"].as_str().map(str::to_owned),
        };
        let new = secret(owner, &wanted, &record, &endpoint, &identity.host, &identity.addresses);
        kept(&format!("{path} key of its Secret:"), &texts(&old), &texts(&new), breaks);
        kept(&format!("{path} label of its Secret:"), &json!(old.metadata.labels), &json!(new.metadata.labels), breaks);
        kept(&format!("{path} Secret's type"), &json!(old.type_), &json!(new.type_), breaks);
        let password_hash = Some(PasswordHash::of(&record.username, &record.password));
        let desired = Desired {
            owner_tag: owner_tag(BROKER),
            active_users: vec![ActiveUser { user: record.username.clone(), password_hash }],
            virtual_host: identity.host,
            rights: identity.rights,
            surplus: Vec::new(),
        };
        match diff(&desired, &users) {
            Err(foreign) => breaks.push(format!("{path} {foreign}")),
            Ok(actions) => breaks.extend(actions.iter().map(|action| format!("{path} its user is changed: {action}"))),
        }
    }
}
