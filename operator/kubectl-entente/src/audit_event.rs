//! Leaves an Event on an object whose messages a person changes.

use anyhow::{Context, Result, bail};
use jiff::Timestamp;
use k8s_openapi::api::authentication::v1::SelfSubjectReview;
use k8s_openapi::api::core::v1::{Event, EventSource, ObjectReference};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, Time};
use kube::Api;
use kube::api::PostParams;

use crate::cluster::{Cluster, is_forbidden};

const COMPONENT: &str = "kubectl-entente";
/// Maximum length of an Event's text.
const MAX_LENGTH: usize = 1024;

/// A person who changes messages.
pub struct Author<'a> {
    cluster: &'a Cluster,
    object: ObjectReference,
    name: String,
}

impl<'a> Author<'a> {
    /// Asks the API server who the person is.
    pub async fn identify(cluster: &'a Cluster, object: &ObjectReference) -> Result<Self> {
        let reviews: Api<SelfSubjectReview> = Api::all(cluster.client.clone());
        let review = reviews.create(&PostParams::default(), &SelfSubjectReview::default()).await;
        let user = review.context("the API server does not say who you are")?.status.and_then(|status| status.user_info);
        let name = user.and_then(|user| user.username).unwrap_or_else(|| "somebody".to_owned());
        Ok(Self { cluster, object: object.clone(), name })
    }

    /// Writes an Event: `alice purged the queue`. An error means that nothing may be changed: nobody would know who did it.
    pub async fn record(&self, reason: &str, what: &str) -> Result<()> {
        let Self { cluster, object, name } = self;
        let namespace = object.namespace.clone().unwrap_or_default();
        let mut message = format!("{name} {what}");
        message.truncate(message.floor_char_boundary(MAX_LENGTH));
        let now = Some(Time(Timestamp::now()));
        let event = Event {
            metadata: ObjectMeta {
                generate_name: Some(format!("{}.", object.name.as_deref().unwrap_or_default())),
                namespace: Some(namespace.clone()),
                ..ObjectMeta::default()
            },
            involved_object: object.clone(),
            reason: Some(reason.to_owned()),
            message: Some(message),
            type_: Some("Normal".to_owned()),
            source: Some(EventSource { component: Some(COMPONENT.to_owned()), host: None }),
            first_timestamp: now.clone(),
            last_timestamp: now,
            count: Some(1),
            ..Event::default()
        };
        let events: Api<Event> = Api::namespaced(cluster.client.clone(), &namespace);
        match events.create(&PostParams::default(), &event).await {
            Ok(_) => Ok(()),
            Err(error) if is_forbidden(&error) => {
                bail!(
                    "you may not create Events in {namespace}, so nobody would know who changed the messages; the role edit allows it"
                )
            }
            Err(error) => Err(error).context("the Event that says who does this cannot be written"),
        }
    }
}
