//! The gRPC server for KEDA, with its limits on requests.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use axum::http::{Request, Response as HttpResponse};
use entente_core::autoscaler::Reading;
use entente_core::autoscaler::keda::{METRIC, Trigger, depth, is_active};
use futures::stream::{BoxStream, unfold};
use kube::Client;
use prost::Message;
use tokio::sync::watch;
use tokio::time::Instant;
use tonic::body::Body;
use tonic::server::Grpc;
use tonic::transport::Server;
use tonic::transport::server::Connected;
use tonic::{Code, Response, Status};
use tonic_prost::ProstCodec;
use tower::service_fn;

use super::certificate;
use super::depth_source::{DepthSource, NoDepth};
use super::protocol::{
    GET_METRIC_SPEC, GET_METRICS, GetMetricSpecResponse, GetMetricsRequest, GetMetricsResponse, IS_ACTIVE, IsActiveResponse,
    MetricSpec, MetricValue, STREAM_IS_ACTIVE, ScaledObjectRef,
};
use crate::controller::shutdown::stopped;
use crate::metrics::{KedaCallLabels, Metrics};
use crate::server::admission::ServiceNames;
use crate::server::tls::{Connection, ServingCertificate, TlsListener};

/// The largest request in bytes. A request contains the metadata of one trigger.
const MAX_REQUEST_BYTES: usize = 64 * 1024;
/// The highest number of concurrent requests on a connection. KEDA keeps one connection, with a stream for each
/// `external-push` trigger.
const MAX_STREAMS: u32 = 4096;
/// Time between two keepalive pings. They detect a dead connection: the stream of a quiet queue may carry no message for
/// days.
const KEEPALIVE_INTERVAL: Duration = Duration::from_mins(1);
/// Time limit of waiting for an unknown depth. The first request for a queue starts its reads, so the depth is known
/// after one or two reads.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
/// Longest time between two checks of a stream. Each read of the depths causes a check too.
const STREAM_INTERVAL: Duration = Duration::from_millis(250);
/// Time after which a stream reports again that there are messages. KEDA may have failed to act on the first report.
const REPEAT_INTERVAL: Duration = Duration::from_secs(30);
/// Time until the next attempt to listen on the address.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Serves for as long as the future is polled. If the operator cannot listen on the address, logs a warning and tries
/// again. This is no reason to stop the operator.
pub async fn serve(listen: SocketAddr, names: ServiceNames, client: Client, scaler: ExternalScaler) {
    let serving_certificate = ServingCertificate::default();
    let certificate_updates = certificate::keep(client, names, serving_certificate.clone());
    let listening = async {
        loop {
            let ended = match TlsListener::bind(listen, serving_certificate.clone(), b"h2", "ENTENTE_KEDA_LISTEN").await {
                Ok(listener) => answer(listener, scaler.clone()).await,
                Err(error) => Err(error),
            };
            let error = ended.err().map(|error| format!("{error:#}"));
            tracing::warn!(error, "cannot answer KEDA; trying again");
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    };
    tokio::join!(certificate_updates, listening);
}

async fn answer(listener: TlsListener, scaler: ExternalScaler) -> anyhow::Result<()> {
    let incoming = unfold(listener, async |mut listener| {
        let (connection, _) = axum::serve::Listener::accept(&mut listener).await;
        Some((Ok::<Connection, io::Error>(connection), listener))
    });
    let service = service_fn(move |request| {
        let scaler = scaler.clone();
        async move { Ok::<_, std::convert::Infallible>(scaler.route(request).await) }
    });
    let server = Server::builder().max_concurrent_streams(MAX_STREAMS).http2_keepalive_interval(Some(KEEPALIVE_INTERVAL));
    server.serve_with_incoming(service, incoming).await.context("the gRPC server ended")
}

impl Connected for Connection {
    type ConnectInfo = ();

    fn connect_info(&self) {}
}

/// Answers KEDA's requests.
#[derive(Clone)]
pub struct ExternalScaler {
    pub depths: Arc<dyn DepthSource>,
    pub metrics: Metrics,
    /// Becomes true when the operator stops.
    pub halted: watch::Receiver<bool>,
}

impl ExternalScaler {
    async fn route(self, request: Request<Body>) -> HttpResponse<Body> {
        match request.uri().path() {
            IS_ACTIVE => unary(request, async |object: ScaledObjectRef| self.is_active(&object).await).await,
            GET_METRIC_SPEC => unary(request, async |object: ScaledObjectRef| self.metric_spec(&object)).await,
            GET_METRICS => unary(request, async |request: GetMetricsRequest| self.metrics(request).await).await,
            STREAM_IS_ACTIVE => {
                let service = service_fn(move |request: tonic::Request<ScaledObjectRef>| {
                    let opened = self.clone().stream(&request.into_inner());
                    async move { opened.map(Response::new) }
                });
                grpc::<IsActiveResponse, ScaledObjectRef>().server_streaming(service, request).await
            }
            _ => Status::unimplemented("KEDA's external scaler is served here, and nothing else").into_http(),
        }
    }

    async fn is_active(&self, object: &ScaledObjectRef) -> Result<IsActiveResponse, Status> {
        let answer = match trigger(object) {
            Ok(trigger) => self.read(&trigger, is_active).await.map(|result| IsActiveResponse { result }),
            Err(status) => Err(status),
        };
        self.count("IsActive", answer)
    }

    /// Returns the metric and its target value. Reads no depth: KEDA cannot create the HPA without this answer.
    fn metric_spec(&self, object: &ScaledObjectRef) -> Result<GetMetricSpecResponse, Status> {
        let answer = trigger(object).map(|trigger| {
            let (target_size, target_size_float) = (trigger.messages_per_replica.into(), trigger.messages_per_replica.into());
            GetMetricSpecResponse {
                metric_specs: vec![MetricSpec { metric_name: METRIC.to_owned(), target_size, target_size_float }],
            }
        });
        self.count("GetMetricSpec", answer)
    }

    async fn metrics(&self, request: GetMetricsRequest) -> Result<GetMetricsResponse, Status> {
        // There is only one metric. The answer repeats the requested name.
        let GetMetricsRequest { scaled_object_ref, metric_name } = request;
        let answer = match trigger(&scaled_object_ref.unwrap_or_default()) {
            Ok(trigger) => self.read(&trigger, depth).await.map(|(metric_value, metric_value_float)| GetMetricsResponse {
                metric_values: vec![MetricValue { metric_name, metric_value, metric_value_float }],
            }),
            Err(status) => Err(status),
        };
        self.count("GetMetrics", answer)
    }

    /// Streams whether there are messages: first as soon as this is known, and then each change. Sends nothing while the
    /// depth is unknown.
    ///
    /// The stream ends without an error when the operator stops. KEDA then connects to the next leader after two seconds.
    /// After an error, KEDA may wait for up to a minute.
    fn stream(self, object: &ScaledObjectRef) -> Result<BoxStream<'static, Result<IsActiveResponse, Status>>, Status> {
        let trigger = self.count("StreamIsActive", trigger(object))?;
        let begin = Some((self, trigger, None));
        Ok(Box::pin(unfold(begin, async |state| {
            let (scaler, trigger, last) = state?;
            loop {
                match scaler.depths.read(&trigger, Duration::ZERO).await {
                    Ok(reading) => {
                        if let Some(result) = is_active(&reading).filter(|result| must_report(last, *result)) {
                            let last_result = Some((result, Instant::now()));
                            return Some((Ok(IsActiveResponse { result }), Some((scaler, trigger, last_result))));
                        }
                    }
                    // The object may still be created. KEDA's other requests return this error.
                    Err(NoDepth::Unknown) => {}
                    Err(error) => return Some((Err(to_status(error)), None)),
                }
                tokio::select! {
                    () = stopped(scaler.halted.clone()) => return None,
                    () = scaler.depths.changed(&trigger) => {}
                    () = tokio::time::sleep(STREAM_INTERVAL) => {}
                }
            }
        })))
    }

    async fn read<T>(&self, trigger: &Trigger, value: impl Fn(&Reading) -> Option<T>) -> Result<T, Status> {
        let reading = self.depths.read(trigger, READ_TIMEOUT).await.map_err(to_status)?;
        value(&reading)
            .ok_or_else(|| Status::unavailable("the broker, or a part of it, was not seen; replicas should stay as they are"))
    }

    fn count<T>(&self, call: &'static str, answer: Result<T, Status>) -> Result<T, Status> {
        let outcome = match answer.as_ref().err().map(Status::code) {
            None => "answered",
            Some(Code::Unavailable) => "not seen",
            Some(_) => "refused",
        };
        self.metrics.keda_calls.get_or_create(&KedaCallLabels { call, outcome }).inc();
        answer
    }
}

fn must_report(last: Option<(bool, Instant)>, result: bool) -> bool {
    last.is_none_or(|(last_result, at)| last_result != result || (result && at.elapsed() >= REPEAT_INTERVAL))
}

fn trigger(object: &ScaledObjectRef) -> Result<Trigger, Status> {
    let ScaledObjectRef { name: _, namespace, scaler_metadata } = object;
    Trigger::parse(namespace, scaler_metadata).map_err(Status::invalid_argument)
}

fn to_status(error: NoDepth) -> Status {
    match error {
        NoDepth::Unknown => Status::not_found(error.to_string()),
        NoDepth::External => Status::failed_precondition(error.to_string()),
    }
}

fn grpc<A: Message + Default + Send + 'static, Q: Message + Default + Send + 'static>() -> Grpc<ProstCodec<A, Q>> {
    Grpc::new(ProstCodec::default()).max_decoding_message_size(MAX_REQUEST_BYTES)
}

async fn unary<Q, A, F>(request: Request<Body>, handle: impl Fn(Q) -> F) -> HttpResponse<Body>
where
    Q: Message + Default + Send + Sync + 'static,
    A: Message + Default + Send + Sync + 'static,
    F: Future<Output = Result<A, Status>>,
{
    let service = service_fn(|request: tonic::Request<Q>| {
        let answer = handle(request.into_inner());
        async move { answer.await.map(Response::new) }
    });
    grpc::<A, Q>().unary(service, request).await
}

#[cfg(test)]
#[path = "server_tests.rs"]
mod tests;
