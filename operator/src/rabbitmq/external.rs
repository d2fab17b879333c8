//! External brokers, which Entente does not run: address and credentials, and the state of the broker.
//!
//! Security: whoever may write the Broker chooses the address and the Secret. Therefore:
//! - The Secret must be in the namespace of the Broker, and must not be made by Entente.
//! - The address must not lead to the operator's own machine (see [`Target`] and
//!   [`RabbitMq::external`](entente_broker::rabbitmq::RabbitMq::external)).
//! - Until the server there has answered as a RabbitMQ does, no part of an answer gets into a status.

use entente_broker::admin::{AdminError, BrokerAdmin};
use entente_broker::rabbitmq::Endpoint;
use entente_core::broker::external::{ObservedRabbitMq, ProbeError, Target};
use entente_core::broker::names;
use entente_core::broker::observed::ObservedNode;
use entente_crds::Broker;
use entente_crds::broker::External;
use futures::try_join;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client, ResourceExt};

use super::access::{Access, NoConnection};
use super::connection::BrokerError;
use super::pool::ConnectionPool;

/// Reads the Secret of an external Broker and returns its address and credentials.
pub async fn access(client: &Client, broker: &Broker, declared: &External) -> Result<Access, NoConnection> {
    let name = &declared.secret_ref.name;
    let secrets: Api<Secret> = Api::namespaced(client.clone(), &broker.namespace().unwrap_or_default());
    let secret =
        secrets.get_opt(name).await.map_err(NoConnection::Api)?.ok_or_else(|| NoConnection::NoCredentials(name.clone()))?;
    from_secret(&secret, declared).map_err(|problem| NoConnection::BadCredentials(name.clone(), problem))
}

fn from_secret(secret: &Secret, declared: &External) -> Result<Access, String> {
    let Target { management, amqp } = Target::of(declared)?;
    // The Secrets of Brokers and Clients are in the same namespace. Without this check, whoever may write a Broker
    // could have their credentials sent to any address.
    let is_of_entente =
        |owner: &k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference| owner.api_version.starts_with("entente.dev/");
    if secret.owner_references().iter().any(is_of_entente) {
        return Err("it was made by Entente for something else; make one of your own".to_owned());
    }
    let data = secret.data.as_ref();
    let text = |key: &str| {
        let value = data.and_then(|data| data.get(key)).and_then(|value| String::from_utf8(value.0.clone()).ok());
        value.map(|text| text.trim_end_matches(['\r', '\n']).to_owned()).filter(|text| !text.is_empty())
    };
    let required = |key: &str| text(key).ok_or_else(|| format!("{key} is missing, empty or not text"));
    let ca = text(names::CA_CERTIFICATE_KEY);
    if management.tls && ca.is_none() {
        return Err(format!("{} is missing: external.uri is https, and no CA is trusted by default", names::CA_CERTIFICATE_KEY));
    }
    let endpoint = Endpoint {
        uri: declared.uri.trim_end_matches('/').to_owned(),
        username: required(names::USERNAME_KEY)?,
        password: required(names::PASSWORD_KEY)?,
        ca_pem: ca.map(String::into_bytes),
        address: None,
    };
    Ok(Access { endpoint, host: amqp.host, amqp_port: amqp.port, amqp_tls: amqp.tls, external: true })
}

/// Asks an external broker for its version, nodes and permissions, with the current data of the Secret.
pub async fn probe(connections: &ConnectionPool, broker: &Broker) -> Result<ObservedRabbitMq, ProbeError> {
    let secret = broker.spec.external.as_ref().map(|external| external.secret_ref.name.clone()).unwrap_or_default();
    let no_connection = |error: NoConnection| match error {
        NoConnection::NoCredentials(name) => ProbeError::Secret(format!("the Secret {name} does not exist")),
        NoConnection::BadCredentials(name, problem) => ProbeError::Secret(format!("the Secret {name} cannot be used: {problem}")),
        NoConnection::Api(error) => ProbeError::NoAnswer(format!("the Secret {secret} cannot be read: {error}")),
    };
    connections.renew(broker).await.map_err(no_connection)?;
    let connection = connections.get(broker).await.map_err(no_connection)?;
    // The overview comes first: every RabbitMQ returns it, so it shows whether the server is a RabbitMQ.
    let overview = connection.read(BrokerAdmin::overview).await.map_err(|error| problem_of(&error))?;
    let (nodes, tags) = try_join!(connection.read(BrokerAdmin::nodes), connection.read(BrokerAdmin::own_tags))
        .map_err(|error| problem_of(&error))?;
    let nodes = nodes
        .into_iter()
        .map(|entente_broker::admin::Node { name, running, alarms, plugins, .. }| {
            (ObservedNode { name, running, alarms }, plugins)
        })
        .collect();
    Ok(ObservedRabbitMq { version: overview.version, exchange_types: overview.exchange_types, nodes, tags })
}

fn problem_of(error: &BrokerError) -> ProbeError {
    match error {
        BrokerError::Admin(AdminError::Unauthorized) => ProbeError::Credentials,
        BrokerError::Admin(AdminError::NotFound(_) | AdminError::Refused { .. } | AdminError::InvalidAnswer(_)) => {
            ProbeError::NotRabbitMq
        }
        BrokerError::Admin(AdminError::Failed { status, .. }) => {
            ProbeError::NoAnswer(format!("its answer has the status {status}"))
        }
        BrokerError::Admin(error @ (AdminError::Unreachable(_) | AdminError::TimedOut(_))) => {
            ProbeError::NoAnswer(error.to_string())
        }
        // No call was made this time.
        BrokerError::CircuitOpen | BrokerError::NotOwned(_) => ProbeError::NoAnswer(String::new()),
    }
}

#[cfg(test)]
mod tests {
    use entente_crds::queue::LocalRef;
    use serde_json::json;

    use super::*;

    fn declared(uri: &str) -> External {
        External { uri: uri.into(), secret_ref: LocalRef { name: "s".into() }, amqp_uri: None }
    }

    fn secret(data: &[(&str, &str)]) -> Secret {
        let strings: serde_json::Map<String, serde_json::Value> = data
            .iter()
            .map(|(key, value)| ((*key).to_owned(), json!(k8s_openapi::ByteString(value.as_bytes().to_vec()))))
            .collect();
        serde_json::from_value(json!({"metadata": {"name": "s"}, "data": strings})).unwrap()
    }

    #[test]
    fn a_secret_has_all_that_is_needed_or_says_what_is_missing() {
        let plain = declared("http://rabbit.example:15672");
        let access = from_secret(&secret(&[("username", "u"), ("password", "p\n")]), &plain).unwrap();
        assert_eq!((access.endpoint.username.as_str(), access.endpoint.password.as_str()), ("u", "p"));
        assert_eq!((access.host.as_str(), access.amqp_port, access.amqp_tls), ("rabbit.example", 5672, false));
        assert!(from_secret(&secret(&[("username", "u")]), &plain).unwrap_err().contains("password"));
        let secure = declared("https://rabbit.example:15671");
        let credentials = [("username", "u"), ("password", "p")];
        assert!(from_secret(&secret(&credentials), &secure).unwrap_err().contains("ca.crt"));
        assert!(from_secret(&secret(&[&credentials[..], &[("ca.crt", "PEM")]].concat()), &secure).unwrap().amqp_tls);
    }

    /// I8: the operator sends credentials that it has made itself to no address that a user has chosen.
    #[test]
    fn i8_a_secret_made_by_entente_is_not_sent_elsewhere() {
        let mut owned = secret(&[("username", "u"), ("password", "p")]);
        owned.metadata.owner_references = Some(vec![
            serde_json::from_value(json!({"apiVersion": "entente.dev/v1alpha1", "kind": "Broker", "name": "main", "uid": "x"}))
                .unwrap(),
        ]);
        assert!(from_secret(&owned, &declared("http://rabbit.example")).unwrap_err().contains("made by Entente"));
    }

    #[test]
    fn nothing_of_an_answer_is_repeated_before_it_is_known_to_be_a_rabbitmq() {
        for error in [
            AdminError::Refused { status: 400, reason: "sesame".into() },
            AdminError::Failed { status: 500, reason: "sesame".into() },
            AdminError::InvalidAnswer("sesame".into()),
            AdminError::NotFound("sesame".into()),
        ] {
            assert!(!format!("{:?}", problem_of(&BrokerError::Admin(error.clone()))).contains("sesame"), "{error}");
        }
    }
}
