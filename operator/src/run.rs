//! Runs one replica of the operator: waits for leadership, leads, stops.

use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;

use anyhow::Context;
use axum::Router;
use futures::future::BoxFuture;
use kube::Client;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::controller::shutdown::SHUTDOWN_TIMEOUT;
use crate::k8s::client;
use crate::leader::Elector;
use crate::manager;
use crate::metrics::Metrics;
use crate::server::http::Readiness;
use crate::server::{admission, documents, http};
use crate::settings::RunSettings;

/// How a run ended.
#[derive(Debug)]
pub enum End {
    /// The process received a signal to stop.
    Stopped,
    /// This replica lost the leadership, for this reason. All work must end at once, as another replica may lead already.
    LeadershipLost(String),
}

/// Runs until the process receives a signal to stop, or this replica loses the leadership.
///
/// The future is boxed, so that its code is compiled only once, with this crate, and not again with the program that awaits it.
pub fn run(settings: RunSettings) -> BoxFuture<'static, anyhow::Result<End>> {
    Box::pin(run_replica(settings))
}

async fn run_replica(settings: RunSettings) -> anyhow::Result<End> {
    let metrics = Metrics::default();
    let readiness = Readiness::default();
    let client = client::connect().await?;
    // The webhook has its own connection to the API server, so that its answers do not wait behind requests of the controllers.
    let mut server = tokio::spawn(serve(settings.clone(), client::connect().await?, metrics.clone(), readiness.clone()));
    let mut stop_signal = pin!(stop_signal()?);
    // The elector has its own connection, too, so that renewals of the Lease do not wait behind other requests.
    let mut elector = Elector::new(client::connect().await?, &settings.namespace, &settings.pod_name);
    tracing::info!(replica = settings.pod_name, "waiting for leadership");
    let since = tokio::select! {
        since = elector.acquire(|reachable| readiness.set(reachable)) => since,
        () = &mut stop_signal => return Ok(End::Stopped),
        result = &mut server => { result.context("the HTTP server crashed")??; anyhow::bail!("the HTTP server ended") }
    };
    lead(&settings, client, &metrics, &mut elector, since, stop_signal, server).await
}

/// Serves what every replica serves, whether it leads or not: health, metrics, documents and the admission webhook.
async fn serve(settings: RunSettings, client: Client, metrics: Metrics, readiness: Readiness) -> anyhow::Result<()> {
    let documents = if settings.documents { documents::routes(Arc::new(client.clone())) } else { Router::new() };
    let http = http::serve(settings.listen, metrics.clone(), readiness, documents);
    let Some(listen) = settings.admission_listen else { return http.await };
    let admission = admission::serve(listen, settings.admission_names(), client, metrics);
    tokio::try_join!(http, admission).map(drop)
}

/// Runs the controllers and renews the Lease. `since` is when this replica began to lead.
async fn lead(
    settings: &RunSettings,
    client: Client,
    metrics: &Metrics,
    elector: &mut Elector,
    since: Instant,
    stop_signal: impl Future<Output = ()>,
    server: tokio::task::JoinHandle<anyhow::Result<()>>,
) -> anyhow::Result<End> {
    tracing::info!("leading");
    metrics.leader.set(1);
    let (stop, is_stopping) = watch::channel(false);
    let mut controllers = tokio::spawn(manager::run(settings.clone(), client, metrics.clone(), is_stopping));
    tokio::select! {
        lost = elector.renew_until_lost(since) => Ok(End::LeadershipLost(lost.to_string())),
        () = stop_signal => {
            tracing::info!("stopping");
            let _ = stop.send(true);
            // The Lease is renewed until the last reconciles are finished, and released only then.
            let finish = async { tokio::time::timeout(SHUTDOWN_TIMEOUT, &mut controllers).await.is_ok() };
            tokio::select! {
                is_finished = finish => if !is_finished { tracing::warn!("reconciles in progress were aborted") },
                lost = elector.renew_until_lost(Instant::now()) => {
                    tracing::warn!(%lost, "lost the leadership; reconciles in progress were aborted");
                    return Ok(End::Stopped);
                }
            }
            controllers.abort();
            metrics.leader.set(0);
            elector.release().await;
            Ok(End::Stopped)
        }
        result = &mut controllers => { result.context("a controller crashed")??; anyhow::bail!("the controllers ended") }
        result = server => { result.context("the HTTP server crashed")??; anyhow::bail!("the HTTP server ended") }
    }
}

/// Returns a future that ends when the process receives SIGTERM or SIGINT.
fn stop_signal() -> anyhow::Result<impl Future<Output = ()>> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    Ok(async move {
        tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} }
    })
}
