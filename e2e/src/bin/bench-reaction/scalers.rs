//! The autoscalers that are compared. KEDA is the real one that `e2e/keda/with-keda.sh` runs.

use anyhow::{Context, Result};
use clap::ValueEnum;
use entente_e2e::audit;
use entente_e2e::cluster::SYSTEM;
use entente_e2e::scaled_consumers::{Consumers, WORK};
use entente_e2e::test_context::TestContext;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, PostParams};
use serde_json::{Value, json};

pub const MESSAGES_PER_REPLICA: usize = 5;
const MAX_REPLICAS: i32 = 2;

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Scaler {
    Entente,
    /// KEDA's own scaler for RabbitMQ, which asks the queue each second.
    KedaPolling,
    /// KEDA with Entente's external scaler.
    KedaPushed,
}

impl Scaler {
    /// Returns the beginning of the name of its cases.
    pub fn prefix(self) -> &'static str {
        match self {
            Self::Entente => "",
            Self::KedaPolling => "keda tuned ",
            Self::KedaPushed => "keda pushed ",
        }
    }

    /// Returns the user that writes `/scale`. KEDA leaves everything above one replica to the HPA.
    pub fn user(self, from: i32) -> String {
        match (self, from) {
            (Self::Entente, _) => audit::operator_user(),
            (_, 0) => "system:serviceaccount:keda:keda".to_owned(),
            _ => "system:serviceaccount:kube-system:horizontal-pod-autoscaler".to_owned(),
        }
    }

    /// Creates consumers that this autoscaler brings back to `from` replicas as soon as it can.
    pub async fn begin<'a>(self, context: &'a TestContext, from: i32, delay: &str) -> Result<Consumers<'a>> {
        if self == Self::Entente {
            let scaling = json!({"minReplicas": from, "maxReplicas": MAX_REPLICAS, "messagesPerReplica": MESSAGES_PER_REPLICA,
                "idleAfter": "0s", "behavior": {"scaleDownWindow": "0s", "scaleDownPercentPerMinute": 100}});
            return Consumers::begin(context, scaling, delay, u32::try_from(from)?).await;
        }
        let consumers = Consumers::begin(context, Value::Null, delay, u32::try_from(from)?).await?;
        let trigger = if self == Self::KedaPolling { polling_trigger(context).await? } else { pushed_trigger() };
        let spec = json!({"scaleTargetRef": {"name": WORK}, "pollingInterval": 1, "cooldownPeriod": 1,
            "minReplicaCount": from, "maxReplicaCount": MAX_REPLICAS, "triggers": [trigger],
            "advanced": {"horizontalPodAutoscalerConfig": {"behavior": {"scaleDown": {"stabilizationWindowSeconds": 0}}}}});
        create(context, "ScaledObject", spec).await?;
        Ok(consumers)
    }
}

async fn polling_trigger(context: &TestContext) -> Result<Value> {
    let tls = serde_json::from_value(json!({"metadata": {"name": "keda"}, "stringData": {"tls": "enable"}}))?;
    context.cluster.secrets(&context.namespace).create(&PostParams::default(), &tls).await?;
    let keys = [("host", "worker-binding", "amqp-uri"), ("ca", "worker-binding", "ca.crt"), ("tls", "keda", "tls")];
    let keys = keys.map(|(parameter, secret, key)| json!({"parameter": parameter, "name": secret, "key": key}));
    create(context, "TriggerAuthentication", json!({"secretTargetRef": keys})).await?;
    Ok(json!({"type": "rabbitmq", "authenticationRef": {"name": WORK},
        "metadata": {"protocol": "amqp", "queueName": WORK, "mode": "QueueLength", "value": MESSAGES_PER_REPLICA.to_string()}}))
}

fn pushed_trigger() -> Value {
    json!({"type": "external-push", "authenticationRef": {"name": "entente", "kind": "ClusterTriggerAuthentication"},
        "metadata": {"scalerAddress": format!("entente-operator-keda.{SYSTEM}.svc:9443"), "name": WORK,
            "messagesPerReplica": MESSAGES_PER_REPLICA.to_string()}})
}

async fn create(context: &TestContext, kind: &str, spec: Value) -> Result<()> {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("keda.sh", "v1alpha1", kind));
    let api: Api<DynamicObject> = Api::namespaced_with(context.cluster.client.clone(), &context.namespace, &resource);
    let object = DynamicObject::new(WORK, &resource).data(json!({"spec": spec}));
    api.create(&PostParams::default(), &object).await.context("does KEDA run? make bench-reaction starts it").map(drop)
}
