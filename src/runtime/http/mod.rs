//! A node's HTTP listener, which serves metrics, health checks and status to operators and their tools.
//!
//! | path | response |
//! |---|---|
//! | /metrics | all metrics, in the OpenMetrics text format |
//! | /healthz | the liveness probe: 200, or 503 with the reason if the node needs a restart |
//! | /readyz | 200 if the node can serve linearizable reads, or 503 with the reason |
//! | /readyz/stale | like /readyz, but for bounded-staleness reads (`BOUNDED_STALE`), which a partitioned node still serves |
//! | /readyz/writes | like /readyz, but for writes |
//! | /status | the node's status, as JSON |
//! | /.well-known/jwks.json | the public keys that verify the cluster's signed receipts, as a JSON Web Key Set |
//! | / | a list of these paths |
//!
//! A brief leader election does not make a node unready (see `raft::readiness`).
//!
//! Handlers write no log messages, so a health check cannot hang when the logging output is blocked. A health check must not
//! conceal blocked logging either. (etcd issue 22214 describes both mistakes.) Handlers take no lock that client requests use,
//! and no response contains personal data.
//!
//! Deliberately absent: TLS, and operations that change the node.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use futures::future::BoxFuture;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::metrics::{self, Metrics};
use crate::tls::SiteTls;

const INDEX: &str = "\
dancu node

/metrics  metrics, OpenMetrics text
/healthz  200, or 503 with the reason: the node should be restarted
/readyz   200, or 503 with the reason: linearizable calls
/readyz/stale  200, or 503 with the reason: BOUNDED_STALE reads
/readyz/writes  200, or 503 with the reason: writes
/status   the node's status, JSON
/.well-known/jwks.json  the public keys of all receipts of the cluster
";

/// The source of a node's HTTP responses, implemented by the node. All methods except `receipt_keys` return from memory
/// without waiting.
pub trait StatusSource: Send + Sync + 'static {
    /// Whether the node serves linearizable calls.
    ///
    /// # Errors
    /// The reason, in one line, without personal data.
    fn ready(&self) -> Result<(), String>;

    /// Whether the node serves BOUNDED_STALE reads.
    ///
    /// # Errors
    /// As [`StatusSource::ready`].
    fn serves_stale(&self) -> Result<(), String>;

    /// Whether writes sent to it can succeed.
    ///
    /// # Errors
    /// As [`StatusSource::ready`].
    fn serves_writes(&self) -> Result<(), String> {
        self.ready()
    }

    /// Whether it can continue without a restart.
    ///
    /// # Errors
    /// As [`StatusSource::ready`].
    fn alive(&self) -> Result<(), String> {
        Ok(())
    }

    /// The node's status, as shown by `dancu cluster status --json`.
    fn status_json(&self) -> serde_json::Value;

    /// The public keys for receipts, as stored on this node's disk.
    fn receipt_keys(&self) -> BoxFuture<'_, Result<serde_json::Value, String>>;
}

#[derive(Clone)]
struct Shared {
    source: Arc<dyn StatusSource>,
    metrics: Arc<Metrics>,
}

/// Maximum number of connections; further ones are closed. Clients of this listener must not use up the file
/// descriptors that the databases need.
const CONNECTIONS: usize = 128;

/// The idle timeout and the maximum lifetime of a connection. Clients can reconnect.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_LIFETIME: Duration = Duration::from_secs(60);

/// The limits of a website, whose many users upload files over slow links.
const SITE_CONNECTIONS: usize = 4096;
const SITE_LIFETIME: Duration = Duration::from_mins(30);

/// How long the listener pauses after a failed accept.
const ACCEPT_BACKOFF: Duration = Duration::from_secs(1);

/// Serves until `shutdown` completes and the responses in progress have been sent.
pub async fn serve(
    listener: TcpListener,
    source: Arc<dyn StatusSource>,
    metrics: Arc<Metrics>,
    shutdown: impl Future<Output = ()> + Send + 'static,
) {
    let routes = Router::new()
        .route("/", get(|| async { INDEX }))
        .route("/metrics", get(metrics_text))
        .route("/healthz", get(health))
        .route("/readyz", get(|State(shared): State<Shared>| async move { probe(shared.source.ready()) }))
        .route(
            "/readyz/stale",
            get(|State(shared): State<Shared>| async move { probe(shared.source.serves_stale()) }),
        )
        .route(
            "/readyz/writes",
            get(|State(shared): State<Shared>| async move { probe(shared.source.serves_writes()) }),
        )
        .route("/status", get(status))
        .route("/.well-known/jwks.json", get(receipt_keys))
        .with_state(Shared { source, metrics });
    serve_routes(listener, routes, shutdown).await;
}

/// Serves arbitrary routes without TLS, limiting the number and lifetime of connections. Returns after `shutdown` completes and
/// the responses in progress have been sent.
pub async fn serve_routes(
    listener: TcpListener,
    routes: Router,
    shutdown: impl Future<Output = ()> + Send + 'static,
) {
    serve_boxed(listener, None, routes, Box::pin(shutdown)).await;
}

/// Like [`serve_routes`], for a website with TLS.
#[doc(hidden)]
pub async fn serve_site(
    listener: TcpListener,
    tls: Arc<SiteTls>,
    routes: Router,
    shutdown: impl Future<Output = ()> + Send + 'static,
) {
    serve_boxed(listener, Some(tls), routes, Box::pin(shutdown)).await;
}

/// A future is compiled in the crate that polls it. Without the box, each caller would get its own copy of the HTTP server.
#[inline(never)]
fn serve_boxed(
    listener: TcpListener,
    tls: Option<Arc<SiteTls>>,
    routes: Router,
    shutdown: BoxFuture<'static, ()>,
) -> BoxFuture<'static, ()> {
    Box::pin(accept(listener, tls, routes, shutdown))
}

async fn accept(
    listener: TcpListener,
    tls: Option<Arc<SiteTls>>,
    routes: Router,
    mut shutdown: BoxFuture<'static, ()>,
) {
    let connections = if tls.is_some() { SITE_CONNECTIONS } else { CONNECTIONS };
    let (room, stopping) = (Arc::new(Semaphore::new(connections)), CancellationToken::new());
    let mut open = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            biased;
            () = &mut shutdown => break,
            accepted = listener.accept() => accepted,
        };
        while open.try_join_next().is_some() {}
        match (accepted, room.clone().try_acquire_owned()) {
            (Ok((stream, _)), Ok(place)) => {
                let (tls, routes, stopping) = (tls.clone(), routes.clone(), stopping.clone());
                open.spawn(async move {
                    match tls {
                        None => answer(stream, routes, stopping, MAX_LIFETIME).await,
                        Some(tls) => {
                            if let Ok(stream) = tls.accept(stream).await {
                                answer(stream, routes, stopping, SITE_LIFETIME).await;
                            }
                        }
                    }
                    drop(place);
                });
            }
            (Ok(_), Err(_)) => {}
            (Err(_), _) => tokio::time::sleep(ACCEPT_BACKOFF).await,
        }
    }
    drop(listener);
    stopping.cancel();
    while open.join_next().await.is_some() {}
}

/// Serves the requests of one connection.
async fn answer(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    routes: Router,
    stopping: CancellationToken,
    lifetime: Duration,
) {
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIMEOUT)
        .serve_connection(TokioIo::new(stream), TowerToHyperService::new(routes));
    let mut connection = pin!(connection);
    let whole = async {
        tokio::select! {
            ended = connection.as_mut() => drop(ended),
            () = stopping.cancelled() => {
                connection.as_mut().graceful_shutdown();
                drop(connection.await);
            }
        }
    };
    // Errors at the end of a connection only matter to the client.
    drop(timeout(lifetime, whole).await);
}

async fn metrics_text(State(shared): State<Shared>) -> impl IntoResponse {
    shared.metrics.ready.set(u64::from(shared.source.ready().is_ok()));
    ([(CONTENT_TYPE, metrics::CONTENT_TYPE)], shared.metrics.encode())
}

async fn health(State(shared): State<Shared>) -> (StatusCode, String) {
    match shared.source.alive() {
        Ok(()) => (StatusCode::OK, "ok\n".to_owned()),
        failed => probe(failed),
    }
}

fn probe(ready: Result<(), String>) -> (StatusCode, String) {
    match ready {
        Ok(()) => (StatusCode::OK, "ready\n".to_string()),
        Err(reason) => (StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n")),
    }
}

async fn status(State(shared): State<Shared>) -> Json<serde_json::Value> {
    Json(shared.source.status_json())
}

async fn receipt_keys(State(shared): State<Shared>) -> Result<Response, (StatusCode, String)> {
    let keys = shared.source.receipt_keys().await;
    let unknown = |reason| (StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n"));
    Ok(([(CONTENT_TYPE, "application/jwk-set+json")], keys.map_err(unknown)?.to_string()).into_response())
}

#[cfg(test)]
mod tests;
