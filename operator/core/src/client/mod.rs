//! Decisions about one Client: its rights at the broker, its user and password, its Secret and its status.

use entente_crds::Client;
use entente_crds::client::ClientStatus;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::resource::StatusResource;

pub mod access;
pub mod brownout;
pub mod connection_keys;
pub mod diff;
pub mod mqtt_access;
pub mod mqtt_topics;
pub mod password_hash;
pub mod permissions;
pub mod refusals;
pub mod rotation;
pub mod secret;
pub mod status;
mod trust_store;
pub mod users;
pub mod validate;

impl StatusResource for Client {
    type Status = ClientStatus;
    const KIND: &'static str = "Client";

    fn last_status(&self) -> Option<&ClientStatus> {
        self.status.as_ref()
    }

    fn set_last_status(&mut self, status: Option<ClientStatus>) {
        self.status = status;
    }

    fn conditions(status: &ClientStatus) -> &[Condition] {
        &status.conditions
    }
}
