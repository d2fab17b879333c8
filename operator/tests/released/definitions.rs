//! A broker's virtual hosts and users in forms that can be compared: as today's version would make them, and as they were frozen, which is in the
//! form of RabbitMQ's definitions.

use entente_core::client::password_hash::PasswordHash;
use entente_core::client::users::{ObservedUser, ObservedUsers, Permission};
use entente_core::topology::model::{DestinationKind, Policy};
use entente_core::topology::observed::ObservedVirtualHost;
use serde_json::{Map, Value, json};

fn binding(source: &str, to: &str, destination: &str, key: &str, arguments: &Value) -> (String, Value) {
    (format!("binding {source} to {to} {destination} by {key:?} {arguments}"), json!({}))
}

/// A virtual host as today's version makes it.
pub fn made(seen: &ObservedVirtualHost) -> Value {
    let queues = seen.queues.iter().map(|(name, queue)| {
        (format!("queue {name}"), json!({"type": queue.kind.as_str(), "arguments": queue.arguments.to_map()}))
    });
    let exchanges = seen
        .exchanges
        .iter()
        .map(|(name, exchange)| (format!("exchange {name}"), json!({"type": exchange.kind, "arguments": exchange.arguments})));
    let policies = seen.policies.iter().map(|(name, policy)| {
        let Policy { name: _, pattern, apply_to, priority, definition } = policy;
        (
            format!("policy {name}"),
            json!({"pattern": pattern, "apply-to": apply_to, "priority": priority, "definition": definition}),
        )
    });
    let bindings = seen.bindings.iter().map(|bound| {
        let to = if bound.destination_kind == DestinationKind::Queue { "queue" } else { "exchange" };
        binding(&bound.source, to, &bound.destination, &bound.routing_key, &json!(bound.arguments))
    });
    let tags = seen.tags.iter().map(|tag| (format!("tag {tag}"), json!({})));
    queues.chain(exchanges).chain(policies).chain(bindings).chain(tags).collect::<Map<_, _>>().into()
}

/// The same of one as it was frozen, in the form of RabbitMQ's definitions.
pub fn frozen(broker: &Value, host: &str) -> Value {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let all = |what: &str| {
        let all = broker[what].as_array().unwrap().iter();
        all.filter(|object| object["vhost"] == host).cloned().collect::<Vec<_>>()
    };
    let queues = all("queues").into_iter().map(|mut queue| {
        let type_ = queue["arguments"].as_object_mut().unwrap().remove("x-queue-type").unwrap_or_else(|| queue["type"].clone());
        (format!("queue {}", text(&queue["name"])), json!({"type": type_, "arguments": queue["arguments"]}))
    });
    let exchanges = all("exchanges").into_iter().map(|exchange| {
        (format!("exchange {}", text(&exchange["name"])), json!({"type": exchange["type"], "arguments": exchange["arguments"]}))
    });
    let policies = all("policies").into_iter().map(|policy| {
        let fields = ["pattern", "apply-to", "priority", "definition"].map(|field| (field.to_owned(), policy[field].clone()));
        (format!("policy {}", text(&policy["name"])), fields.into_iter().collect::<Map<_, _>>().into())
    });
    let bindings = all("bindings").into_iter().map(|bound| {
        let words = ["source", "destination_type", "destination", "routing_key"].map(|field| text(&bound[field]));
        binding(&words[0], &words[1], &words[2], &words[3], &bound["arguments"])
    });
    let known = broker["vhosts"].as_array().unwrap().iter().filter(|known| known["name"] == host);
    let tags = known.flat_map(|known| known["metadata"]["tags"].as_array().unwrap());
    let tags = tags.map(|tag| (format!("tag {}", text(tag)), json!({})));
    queues.chain(exchanges).chain(policies).chain(bindings).chain(tags).collect::<Map<_, _>>().into()
}

/// Users of the broker as it was frozen.
pub fn users(broker: &Value) -> ObservedUsers {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let users = broker["users"].as_array().unwrap().iter().map(|user| {
        let permissions =
            broker["permissions"].as_array().unwrap().iter().filter(|permission| permission["user"] == user["name"]);
        let permissions = permissions.map(|permission| {
            let [configure, write, read] = ["configure", "write", "read"].map(|right| text(&permission[right]));
            (text(&permission["vhost"]), Permission { configure, write, read })
        });
        let observed = ObservedUser {
            tags: user["tags"].as_array().unwrap().iter().map(text).collect(),
            password_hash: PasswordHash::new(text(&user["password_hash"])),
            permissions: permissions.collect(),
            topic_permissions: std::collections::BTreeMap::new(),
        };
        (text(&user["name"]), observed)
    });
    ObservedUsers { users: users.collect(), ..ObservedUsers::default() }
}
