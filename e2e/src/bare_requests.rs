//! Creates what the operator would create at the broker, with eight connections and without an operator: a baseline on any machine.

use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use entente_broker::admin::{AdminError, BrokerAdmin};
use entente_broker::users::UserAdmin;
use entente_core::client::users::UserAction;
use entente_core::resource::TopologyResource;
use entente_core::topology::desired::Desired;
use entente_core::topology::diff::diff;
use entente_core::topology::observed::ObservedVirtualHost;
use entente_core::topology::plan::{Action, Plan};
use entente_core::topology::virtual_host;
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};

use crate::broker::BrokerAccess;

/// Number of connections, and so of concurrent requests.
const CONNECTIONS: usize = 8;
/// Pauses in milliseconds before a refused request is repeated. An overloaded broker needs the long ones.
const PAUSES: [u64; 5] = [100, 300, 1_000, 3_000, 10_000];

pub enum Request {
    /// An action in the virtual host of this name.
    Topology(String, Action),
    User(UserAction),
}

/// Plans the requests for one virtual host, object by object, with the operator's own code.
pub struct Planner {
    name: String,
    observed: ObservedVirtualHost,
}

impl Planner {
    /// Returns a planner, and the requests that create its virtual host.
    pub fn new(name: &str) -> Result<(Self, Vec<Request>)> {
        let mut planner = Self { name: name.to_owned(), observed: ObservedVirtualHost::default() };
        let requests = planner.apply(&virtual_host::diff(&virtual_host::virtual_host(name, "bench"), &[], None)?);
        Ok((planner, requests))
    }

    /// Returns the requests for one more Queue, Topic or Subscription.
    pub fn object<K: TopologyResource>(&mut self, name: &str, spec: &Value) -> Result<Vec<Request>> {
        let object: K = serde_json::from_value(json!({"metadata": {"name": name, "namespace": self.name}, "spec": spec}))?;
        let stages = K::desired(&object.validate().map_err(|refusal| anyhow!(refusal.message))?);
        let mut requests = self.desired(&stages.usable)?;
        requests.extend(self.desired(&stages.complete)?);
        Ok(requests)
    }

    pub fn desired(&mut self, desired: &Desired) -> Result<Vec<Request>> {
        Ok(self.apply(&diff(desired, &self.observed)?))
    }

    fn apply(&mut self, plan: &Plan) -> Vec<Request> {
        plan.actions().for_each(|action| self.observed.apply(action));
        plan.actions().map(|action| Request::Topology(self.name.clone(), action.clone())).collect()
    }
}

/// Sends the requests of each list in their order, and several lists at once. Returns the time that all took.
pub async fn send(broker: &BrokerAccess, lists: &[Vec<Request>]) -> Result<Duration> {
    let begin = Instant::now();
    let send_list =
        async |list: &Vec<Request>| stream::iter(list).map(Ok).try_for_each(|request| send_one(broker, request)).await;
    stream::iter(lists).map(Ok).try_for_each_concurrent(CONNECTIONS, send_list).await?;
    Ok(begin.elapsed())
}

async fn send_one(broker: &BrokerAccess, request: &Request) -> Result<(), AdminError> {
    let attempt = async || match request {
        Request::Topology(virtual_host, action) => broker.admin.execute(virtual_host, action).await,
        Request::User(action) => broker.admin.execute_user(action).await,
    };
    for pause in PAUSES {
        let Err(error) = attempt().await else { return Ok(()) };
        println!("a request is repeated: {error}");
        // RabbitMQ gives no permissions in a virtual host whose creation has timed out.
        if let (AdminError::Unauthorized, Request::Topology(virtual_host, _)) = (error, request) {
            broker.admin.ensure_own_permissions(virtual_host).await?;
        }
        tokio::time::sleep(Duration::from_millis(pause)).await;
    }
    attempt().await
}
