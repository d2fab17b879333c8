use super::*;

const OWNER: Owner<'static> = Owner { namespace: "shop", name: "web", uid: "u1" };

fn written() -> Record {
    Record {
        username: "shop.web.3".into(),
        serial: 3,
        password: Password::new("sesame".into()),
        rotated_at: Some("2026-01-02T03:04:05Z".parse().unwrap()),
        request: Some("monday".into()),
        previous: Some("shop.web.2".into()),
    }
}

fn endpoint() -> Endpoint {
    Endpoint { host: "main.messaging.svc.cluster.local".into(), port: 5671, mqtt_port: None, tls: true, ca: None }
}

fn whole() -> Secret {
    let addresses = [("address.orders", "/queues/orders"), ("address.orders.dead", "/queues/orders.dead")];
    let addresses = addresses.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
    secret(OWNER, "web-binding", &written(), &endpoint(), "shop", &addresses)
}

fn change(secret: &mut Secret, key: &str, value: &str) {
    secret.data.as_mut().unwrap().insert(key.into(), ByteString(value.into()));
}

#[test]
fn the_secret_says_how_to_connect_and_where_to_send() {
    let secret = whole();
    assert_eq!(secret.type_.as_deref(), Some("servicebinding.io/amqp10"));
    let data = secret.data.unwrap();
    assert_eq!(data["username"].0, b"shop.web.3");
    assert_eq!(data["address.orders.dead"].0, b"/queues/orders.dead");
}

#[test]
fn what_was_written_is_read() {
    assert_eq!(record(&whole(), OWNER), Some(written()));
    let bare = Record { request: None, previous: None, ..written() };
    let secret = secret(OWNER, "web-binding", &bare, &endpoint(), "shop", &BTreeMap::new());
    assert_eq!(record(&secret, OWNER), Some(bare));
}

#[test]
fn credentials_that_somebody_changed_are_not_relied_on() {
    for (key, value) in [("password", "weak"), ("username", "shop.web.2"), ("username", "guest"), ("password", "")] {
        let mut secret = whole();
        change(&mut secret, key, value);
        assert_eq!(record(&secret, OWNER), None, "{key}");
    }
    let mut unsigned = whole();
    unsigned.metadata.annotations = None;
    assert_eq!(record(&unsigned, OWNER), None);
    // Credentials of another Client are refused, even with a valid digest.
    assert_eq!(record(&whole(), Owner { name: "other", ..OWNER }), None);
}

#[test]
fn other_changes_are_detected_and_do_not_affect_the_credentials() {
    for key in ["host", "address.orders", "extra"] {
        let mut secret = whole();
        change(&mut secret, key, "x");
        assert!(!is_as_desired(&secret, &whole()), "{key}");
        assert_eq!(record(&secret, OWNER), Some(written()));
    }
    let mut secret = whole();
    secret.metadata.annotations.as_mut().unwrap().insert(ROTATED_AT_ANNOTATION.into(), "never".into());
    assert!(!is_as_desired(&secret, &whole()));
    assert_eq!(record(&secret, OWNER).unwrap().rotated_at, None);
    let mut labelled = whole();
    labelled.metadata.labels = None;
    assert!(!is_as_desired(&labelled, &whole()));
    // Additional annotations and labels belong to other owners.
    let mut secret = whole();
    secret.metadata.annotations.as_mut().unwrap().insert("other".into(), "x".into());
    secret.metadata.labels.as_mut().unwrap().insert("other".into(), "x".into());
    assert!(is_as_desired(&secret, &whole()));
}

#[test]
fn i2_ownership_is_by_uid() {
    assert!(is_owned(&whole().metadata, OWNER));
    assert!(!is_owned(&whole().metadata, Owner { uid: "u2", ..OWNER }));
    assert!(!is_owned(&ObjectMeta::default(), OWNER));
}

#[test]
fn i8_a_record_does_not_show_its_password() {
    assert!(!format!("{:?}", written()).contains("sesame"));
}
