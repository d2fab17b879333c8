//! The HTTP server of the webhook, with its limits on size, memory and number of requests. The time limit of a review is in
//! [`super::time_limit`].

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use axum::http::{Request as HttpRequest, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use entente_core::admission;
use entente_core::admission_result::AdmissionResult;
use entente_core::contract::compatibility::MayContinue;
use entente_core::contract::review as contract_review;
use entente_crds::ServiceContract;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use serde::Deserialize;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::lookup::{Context, Lookup, look_up};
use super::names::ServiceNames;
use super::request::{Operation, Request, Review};
use super::time_limit::{COMPARE_TIMEOUT, RECEIVE_TIMEOUT, admit_unchecked, review_in_time};
use super::{certificate, response};
use crate::metrics::{Metrics, ReviewLabels};
use crate::server::tls::{ServingCertificate, TlsListener};

/// The largest request in bytes. The API server accepts requests of 3 MiB, and sends both the old and the new object.
const MAX_REQUEST_BYTES: usize = 8 * 1024 * 1024;
/// Total size of the requests that are processed at once, in MiB. In memory, JSON is several times as large.
const MAX_CONCURRENT_MIB: u32 = 8;
const MIB: u64 = 1024 * 1024;
/// Time between two reads of the certificate, which the leader may have renewed.
const CERTIFICATE_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Clone)]
struct AppState {
    lookup: Arc<dyn Lookup>,
    /// One permit for each MiB of requests.
    memory: Arc<Semaphore>,
    /// ServiceContracts are reviewed one at a time: their schemas need additional memory.
    contracts: Arc<Semaphore>,
    metrics: Metrics,
}

/// Serves until the process ends. Fails if the operator cannot listen on the address.
pub async fn serve(listen: SocketAddr, names: ServiceNames, client: Client, metrics: Metrics) -> anyhow::Result<()> {
    let certificate = ServingCertificate::default();
    let listener = TlsListener::bind(listen, certificate.clone(), b"http/1.1", "ENTENTE_ADMISSION_LISTEN").await?;
    tokio::spawn(load_certificate(client.clone(), names, certificate));
    axum::serve(listener, routes(Arc::new(client), metrics)).await.context("the admission server ended")
}

/// Loads the certificate from the Secret, and again after each change. The last certificate stays in use if the Secret cannot be
/// read or its certificate cannot be used.
async fn load_certificate(client: Client, names: ServiceNames, certificate: ServingCertificate) {
    let api: Api<Secret> = Api::namespaced(client, &names.namespace);
    let mut last = None;
    loop {
        let read = tokio::time::timeout(CERTIFICATE_INTERVAL, api.get_opt(&names.name)).await;
        if let Ok(Ok(Some(secret))) = read {
            let pair = certificate::serving(&secret);
            if let Some(changed) = pair.as_ref().filter(|_| pair != last) {
                match certificate.set(changed) {
                    Ok(()) => tracing::info!(name = names.name, "loaded the certificate of the admission webhook"),
                    Err(error) => tracing::warn!(name = names.name, %error, "cannot use the certificate in the Secret"),
                }
                last = pair;
            }
        }
        tokio::time::sleep(CERTIFICATE_INTERVAL).await;
    }
}

fn routes(lookup: Arc<dyn Lookup>, metrics: Metrics) -> Router {
    let memory = Arc::new(Semaphore::new(MAX_CONCURRENT_MIB as usize));
    let state = AppState { lookup, memory, contracts: Arc::new(Semaphore::new(1)), metrics };
    Router::new().route("/admit", post(admit)).with_state(state)
}

/// Answers one AdmissionReview. If the review takes too long or crashes, the object is admitted unchecked.
async fn admit(State(state): State<AppState>, request: HttpRequest<Body>) -> Response {
    let arrived = Instant::now();
    let Some(length) = length(&request) else { return StatusCode::LENGTH_REQUIRED.into_response() };
    if length > MAX_REQUEST_BYTES as u64 {
        return StatusCode::PAYLOAD_TOO_LARGE.into_response();
    }
    let mebibytes = u32::try_from(length.div_ceil(MIB)).unwrap_or(MAX_CONCURRENT_MIB).clamp(1, MAX_CONCURRENT_MIB);
    let permit = Arc::clone(&state.memory).acquire_many_owned(mebibytes);
    let Ok(Ok(memory)) = tokio::time::timeout(RECEIVE_TIMEOUT, permit).await else {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    };
    let body = axum::body::to_bytes(request.into_body(), MAX_REQUEST_BYTES);
    let Ok(Ok(body)) = tokio::time::timeout(RECEIVE_TIMEOUT, body).await else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    let parsed = tokio::task::spawn_blocking(move || (serde_json::from_slice::<Review>(&body), memory)).await;
    let Ok((Ok(Review { request }), memory)) = parsed else { return StatusCode::BAD_REQUEST.into_response() };
    let (uid, operation, resource) = (request.uid.clone(), request.operation, label(&request.resource.resource));
    let (result, outcome) = match review_in_time(arrived, review(&state, request, memory)).await {
        Some(result) if result.is_admitted() => (result, "admitted"),
        Some(result) => (result, "refused"),
        None => (admit_unchecked(), "unchecked"),
    };
    state.metrics.admissions.get_or_create(&ReviewLabels { resource, outcome }).inc();
    state.metrics.admission_seconds.observe(arrived.elapsed().as_secs_f64());
    ([(CONTENT_TYPE, "application/json")], response::review(&uid, operation, &result).to_string()).into_response()
}

fn length(request: &HttpRequest<Body>) -> Option<u64> {
    request.headers().get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

/// Returns the metric label of a resource. Labels come from a closed set.
fn label(resource: &str) -> &'static str {
    admission::plurals().into_iter().chain(["servicecontracts"]).find(|known| *known == resource).unwrap_or("other")
}

/// Looks up what the review needs, then reviews the object. Returns `None` if the review crashed.
async fn review(state: &AppState, request: Request, memory: OwnedSemaphorePermit) -> Option<AdmissionResult> {
    if request.is_settled() {
        return Some(AdmissionResult::default());
    }
    let turn = match request.resource.resource.as_str() {
        "servicecontracts" => Some(Arc::clone(&state.contracts).acquire_owned().await.ok()?),
        _ => None,
    };
    let context = look_up(state.lookup.as_ref(), &request).await;
    let deadline = Instant::now() + COMPARE_TIMEOUT;
    // The review runs outside the threads that serve requests. A review may outlive its time limit. The review keeps its permits
    // until its end, so that late reviews do not accumulate.
    let work = move || {
        let _permits = (memory, turn);
        validate(&request, context, Timestamp::now(), &|| Instant::now() < deadline)
    };
    tokio::task::spawn_blocking(work).await.ok()
}

fn validate(request: &Request, context: Context, now: Timestamp, go_on: &MayContinue<'_>) -> AdmissionResult {
    let Context { kept, is_terminating, bound } = context;
    let contract = |value| ServiceContract::deserialize(value).ok();
    match (request.resource.resource.as_str(), request.operation) {
        ("servicecontracts", Operation::Delete) => contract(&request.old_object)
            .map(|contract| contract_review::review_deletion(&contract, is_terminating))
            .unwrap_or_default(),
        ("servicecontracts", _) => {
            let old = contract(&request.old_object);
            contract(&request.object)
                .map(|new| contract_review::review(old.as_ref(), &new, &kept, now, go_on))
                .unwrap_or_default()
        }
        (_, Operation::Delete) => AdmissionResult::default(),
        (resource, _) => {
            let mut result = admission::validate_object(resource, &request.object);
            for (contract, version) in bound {
                result.add(contract_review::binding::validate(&contract, &version));
            }
            result
        }
    }
}

#[cfg(test)]
#[path = "server_tests.rs"]
mod tests;
