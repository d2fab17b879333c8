use super::super::password_hash::Password;
use super::*;

/// CA that openssl made, and its form for Java.
const CA: &str = include_str!("testdata/ca.crt");
const TRUST_STORE: &[u8] = include_bytes!("testdata/ca.p12");

fn record() -> Record {
    Record {
        username: "shop.web.3".into(),
        serial: 3,
        password: Password::new("sesame".into()),
        rotated_at: None,
        request: None,
        previous: None,
    }
}

fn endpoint() -> Endpoint {
    Endpoint { host: "main.messaging.svc".into(), port: 5671, mqtt_port: None, tls: true, ca: Some(CA.into()) }
}

fn texts(endpoint: &Endpoint) -> BTreeMap<String, String> {
    let keys = connection_keys(&record(), endpoint, "shop").into_iter().filter(|(key, _)| key != "ca.p12");
    keys.map(|(key, value)| (key, String::from_utf8(value).unwrap())).collect()
}

#[test]
fn each_family_of_clients_has_its_form() {
    let mut keys = texts(&endpoint());
    let spring = keys.remove("spring.properties").unwrap();
    let expected = [
        ("amqp-uri", "amqps://shop.web.3:sesame@main.messaging.svc:5671/shop"),
        ("ca.crt", CA),
        ("ca.password", "changeit"),
        ("host", "main.messaging.svc"),
        ("hostname", "vhost:shop"),
        (
            "jms-uri",
            "amqps://main.messaging.svc:5671?amqp.vhost=vhost:shop&amqp.idleTimeout=2000&jms.username=shop.web.3&jms.password=sesame&jms.requestTimeout=10000&jms.sendTimeout=10000&jms.queuePrefix=/queues/&jms.topicPrefix=/exchanges/",
        ),
        ("password", "sesame"),
        ("port", "5671"),
        ("provider", "entente"),
        ("type", "amqp10"),
        ("uri", "amqps://shop.web.3:sesame@main.messaging.svc:5671/?hostname=vhost:shop"),
        ("username", "shop.web.3"),
        ("virtual-host", "shop"),
    ];
    assert_eq!(keys, expected.map(|(key, value)| (key.to_owned(), value.to_owned())).into());
    let (settings, certificate) = spring.split_once("truststore.certificate=").unwrap();
    assert_eq!(
        settings,
        "spring.rabbitmq.host=main.messaging.svc\nspring.rabbitmq.port=5671\nspring.rabbitmq.username=shop.web.3\nspring.rabbitmq.password=sesame\nspring.rabbitmq.virtual-host=shop\nspring.rabbitmq.ssl.enabled=true\nspring.rabbitmq.ssl.bundle=entente\nspring.ssl.bundle.pem.entente."
    );
    assert_eq!(certificate.replace("\\n", "\n"), CA);
    assert_eq!(certificate.lines().count(), 1);
}

#[test]
fn a_broker_that_speaks_mqtt_has_keys_for_it() {
    let keys = texts(&Endpoint { mqtt_port: Some(8883), ..endpoint() });
    assert_eq!(keys["mqtt-uri"], "mqtts://shop%3Ashop.web.3:sesame@main.messaging.svc:8883");
    assert_eq!((keys["mqtt-username"].as_str(), keys["mqtt-port"].as_str()), ("shop:shop.web.3", "8883"));
}

#[test]
fn without_tls_there_is_nothing_to_trust() {
    let keys = texts(&Endpoint { port: 5672, mqtt_port: Some(1883), tls: false, ca: None, ..endpoint() });
    for (key, start) in [("uri", "amqp://"), ("amqp-uri", "amqp://"), ("jms-uri", "amqp://"), ("mqtt-uri", "mqtt://")] {
        assert!(keys[key].starts_with(start), "{key}");
    }
    assert!(keys.keys().all(|key| !key.starts_with("ca.")));
    assert!(keys["spring.properties"].ends_with("ssl.enabled=false\n"));
}

#[test]
fn an_ipv6_address_has_brackets_in_urls_alone() {
    let keys = texts(&Endpoint { host: "2001:db8::1".into(), ..endpoint() });
    assert_eq!(keys["host"], "2001:db8::1");
    for key in ["uri", "amqp-uri", "jms-uri"] {
        assert!(keys[key].contains("[2001:db8::1]:5671"), "{key}");
    }
}

#[test]
fn a_ca_that_is_no_certificate_has_no_trust_store() {
    let keys = texts(&Endpoint { ca: Some("PEM".into()), ..endpoint() });
    assert_eq!(keys["ca.crt"], "PEM");
    assert!(!keys.contains_key("ca.password") && !keys["spring.properties"].contains("bundle"));
}

/// `keytool -list -storepass changeit -keystore ca.p12` lists this file as a trusted certificate with Java 17 and 25.
#[test]
fn i6_the_same_ca_always_makes_the_same_trust_store() {
    assert_eq!(connection_keys(&record(), &endpoint(), "shop")["ca.p12"], TRUST_STORE);
}
