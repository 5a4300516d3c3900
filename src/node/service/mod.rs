//! The server for agencies and operators: gRPC, and the same methods by JSON over HTTP. A request passes these steps:
//!
//! ```text
//! connections          a bounded number; each client must read its answers    connections.rs
//! handshake            mutual TLS identifies the caller                       dancu_runtime::tls
//! HTTP limits          streams, header size, message size, keepalive           transport.rs
//! Connect              a request without gRPC becomes a gRPC request           connect/
//! dispatch             span with a correlation id, metrics, size errors        dispatch.rs
//! authorization        agencies and operators have different methods          caller.rs
//! admission            excess load is refused instead of queued               call.rs, lag.rs
//! deadline             the caller's, bounded; the answer leaves before it      deadline.rs
//! validation           domain::validate: errors before any effect             endpoints/, a file or folder for each
//! raft::Node           writes go to the leader; reads wait until allowed      write.rs, lookup.rs
//! storage, domain      rows of one consistent view; verdicts                   read.rs, endpoints/verification/
//! response             with ResponseMeta, or a status with its reason          meta.rs, status.rs
//! audit                a read is recorded durably before its answer leaves     lookup.rs
//! ```
//!
//! Rules for every method:
//!
//! * **Errors are specific.** Each status carries `google.rpc.ErrorInfo` with a reason of the domain "dancu"; status.rs lists
//!   the exceptions, which come from gRPC itself. A mismatch is a verdict and never an error.
//! * **Responses arrive within the caller's deadline**, errors included. The server uses a slightly earlier deadline, so that
//!   the caller gets the cause, such as "no majority", instead of its own timeout.
//! * **Overload is refused before queues grow.** Requests over the limit get RESOURCE_EXHAUSTED and a time to retry
//!   (`RetryInfo`). Operators' calls and health checks are exempt, because they matter most during overload.
//! * **A disconnected client causes no harm.** A write already sent to the leader completes; the request table keeps its reply
//!   for a retry.
//! * **Personal data leaves only in answers.** Spans, metrics and statuses hold ids of requests and agencies and names of
//!   fields and methods, never their values.
//!
//! | limit of the transport | value | why |
//! |---|---|---|
//! | largest request | `limits.max_message_bytes`, and a maximum number of parts | memory of one request: `proto::parts` |
//! | connections | `limits.max_connections` | descriptors and memory; excess connections are closed at once |
//! | handshakes | 1,024 in progress; a new one replaces the oldest | silent connections must not block others |
//! | requests of one agency | `limits.max_requests_of_an_agency` | no agency can use up the node |
//! | unread answers | `limits.max_unread_ms` | they occupy memory: the connection is closed |
//! | streams on one connection | 1,024, and 256 of requests | one client cannot take all of `limits.max_requests_in_flight` |
//! | incomplete requests | 10 s, and 64 MiB on one connection | the parts received occupy memory |
//! | header list | 16 KiB | headers are read before anything is checked |
//! | pending reset streams | 1,024 | rapid-reset floods; equal to the stream limit, so that many cancellations at once do not close the connection |
//! | keepalive | 30 s, answered within 10 s | half-open connections are closed |
//! | next request over HTTP/1.1 | 30 s | slow and idle connections are closed; there are no pings |
//! | connection age | none | clients stay with one node; a rolling restart moves them |

mod access_record;
mod agency_limits;
mod budget;
mod call;
mod caller;
mod connect;
mod connections;
mod deadline;
mod dispatch;
pub(crate) mod endpoints;
mod lag;
mod lineage;
mod lookup;
mod meta;
mod output_commit;
mod read;
mod refusal;
mod request_body;
mod status;
#[cfg(test)]
mod tests;
mod transport;
mod uncounted;
mod write;
mod write_audit;

use std::future::Future;
use std::io;
use std::num::NonZero;
use std::sync::{Arc, OnceLock};
use std::thread::available_parallelism;
use std::time::Duration;

use agency_limits::AgencyLimits;
use caller::{Caller, RequiredRole};
use dancu_proto::LEADER_ADDRESS;
use dancu_runtime::config::LimitsConfig;
use dancu_runtime::load_shed::QueueDelay;
use dancu_runtime::machine::Connection;
use dancu_runtime::metrics::Metrics;
use dancu_runtime::tls::{Circle, Shown, Tls};
use dispatch::ConnectionContext;
use futures::future::BoxFuture;
use futures::{Stream, StreamExt};
use hyper::HeaderMap;
use hyper::header::HeaderValue;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::transport::server::{Connected as _, TcpIncoming};

use crate::raft::Node;
use crate::receipt::KeySet;

/// Time for open connections to end after shutdown begins.
const DRAIN: Duration = Duration::from_secs(5);

/// State shared by all methods.
pub(crate) struct Shared {
    node: Arc<Node>,
    /// The id of the cluster, once there is one.
    cluster: OnceLock<HeaderValue>,
    limits: LimitsConfig,
    metrics: Arc<Metrics>,
    /// One permit per request in flight.
    gate: Arc<Semaphore>,
    /// Limits of requests in flight per agency.
    agency_limits: AgencyLimits,
    /// The part of the agencies' call quotas that this node has reserved.
    quotas: budget::Quotas,
    /// Wrong claims not yet counted by the cluster.
    uncounted: Arc<uncounted::Uncounted>,
    /// Scheduling delay of requests.
    lag: lag::Lag,
    /// The counts of people and events, and their results.
    counting: Arc<endpoints::statistics::Counting>,
    /// One permit per running batch of lookups, and the rate at which batches finish.
    batches: Arc<Semaphore>,
    batch_delay: Arc<QueueDelay>,
    /// One permit per import chunk in progress.
    imports: Arc<Semaphore>,
    /// The streams that follow change feeds at this node, their limit per agency, and the pace of the reads for them, one at a time.
    followers: endpoints::feed::Followers,
    feed_streams: AgencyLimits,
    feed_turns: endpoints::feed::Turns,
    /// Set when the server shuts down: imports end, health turns bad.
    stopping: CancellationToken,
}

/// The server did not start because the API descriptors built into this program are damaged.
#[derive(Debug, thiserror::Error)]
#[error("the API's descriptors cannot be served: {0}. The build of this program is faulty; build it again")]
pub struct ServeError(#[from] tonic_reflection::server::Error);

/// Serves clients on a bound `listener`, without TLS if `tls` is absent, until `shutdown` completes. It then stops listening,
/// gives running requests at most 5 s to finish, and returns. Call it before [`Node::shutdown`], so that running requests can
/// still be answered.
///
/// # Errors
/// [`ServeError`], before the first connection.
pub async fn serve(
    node: Arc<Node>,
    listener: TcpListener,
    tls: Option<Arc<Tls>>,
    limits: &LimitsConfig,
    metrics: Arc<Metrics>,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> Result<(), ServeError> {
    let incoming =
        TcpIncoming::from(listener).with_nodelay(Some(true)).with_keepalive(Some(Duration::from_secs(60)));
    serve_on(node, incoming, tls, limits, metrics, shutdown).await
}

/// As [`serve`], for the connections of `incoming`.
pub(crate) async fn serve_on<I: Connection>(
    node: Arc<Node>,
    incoming: impl Stream<Item = io::Result<I>> + Send + 'static,
    tls: Option<Arc<Tls>>,
    limits: &LimitsConfig,
    metrics: Arc<Metrics>,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> Result<(), ServeError> {
    let stopping = CancellationToken::new();
    let shared = Shared::new(node, limits, metrics, &stopping);
    // Cancelled on every way out of this function, so that its tasks end too.
    let _stop = stopping.clone().drop_guard();
    let calls = Arc::new(endpoints::all(&shared)?);
    let incoming = connections::Connections::new(limits, &shared.metrics).of(incoming);
    let mut server: BoxFuture<'_, ()> = match tls {
        Some(tls) => {
            shared.node.serves_clients_with(&tls);
            tls.watch(Circle::Clients, shared.metrics.clone(), stopping.clone());
            let refused = write_audit::handshakes(&shared);
            let secured = tls.accept(Circle::Clients, incoming.map(Ok), shared.metrics.clone(), refused);
            let known = secured.filter_map(async |accepted: io::Result<_>| {
                let io = accepted.ok()?;
                let Shown { holder, connection: unread } = io.connect_info();
                let context = ConnectionContext::new(Caller::Known(holder), unread);
                let context = ConnectionContext { is_http_2: io.is_http_2(), ..context };
                Some((io, context))
            });
            Box::pin(transport::serve(known, calls, stopping.clone()))
        }
        None => {
            let unknown = incoming.map(|io| {
                let unread = io.connect_info();
                (io, ConnectionContext::new(Caller::Unknown, unread))
            });
            Box::pin(transport::serve(unknown, calls, stopping.clone()))
        }
    };
    tokio::select! {
        biased;
        () = &mut server => return Ok(()),
        () = shutdown => stopping.cancel(),
    }
    if timeout(DRAIN, server).await.is_err() {
        tracing::info!("some client connections did not close within {} s: aborting them", DRAIN.as_secs());
    }
    Ok(())
}

impl Shared {
    fn new(
        node: Arc<Node>,
        limits: &LimitsConfig,
        metrics: Arc<Metrics>,
        stopping: &CancellationToken,
    ) -> Arc<Self> {
        let lag = lag::Lag::watch(stopping.clone());
        Arc::new(Self {
            node,
            cluster: OnceLock::new(),
            limits: limits.clone(),
            metrics: metrics.clone(),
            gate: Arc::new(Semaphore::new(limits.max_requests_in_flight)),
            agency_limits: AgencyLimits::new(limits.max_requests_of_an_agency),
            quotas: budget::Quotas::default(),
            uncounted: Arc::default(),
            counting: endpoints::statistics::Counting::new(stopping.clone(), metrics),
            lag,
            // One per processor: more threads would take processor time from the tasks that read requests, whose delay would then
            // go unnoticed.
            batches: Arc::new(Semaphore::new(available_parallelism().map_or(1, NonZero::get))),
            batch_delay: QueueDelay::new(call::FEW),
            imports: Arc::new(Semaphore::new(endpoints::registry::CHUNKS)),
            followers: endpoints::feed::Followers::default(),
            feed_streams: AgencyLimits::new(endpoints::feed::STREAMS),
            feed_turns: endpoints::feed::Turns::default(),
            stopping: stopping.clone(),
        })
    }
}

impl dispatch::Gatekeeper for Shared {
    fn check_capacity(&self, method: &str, caller: &Caller) -> Result<(), Status> {
        self.check_load(method, caller)
    }

    fn serves(&self, role: RequiredRole, headers: &HeaderMap) -> Result<(), Status> {
        self.check_lineage(role, headers)
    }

    fn sign(&self, role: Option<RequiredRole>, response: &mut HeaderMap) {
        self.name_cluster(response);
        if matches!(role, Some(RequiredRole::Writers | RequiredRole::Administrators))
            && let Ok(replica) = self.node.replica()
            && let Some(leader) = replica.other_leader()
            && let Ok(address) = HeaderValue::from_str(&leader.client_address)
        {
            response.insert(LEADER_ADDRESS, address);
        }
    }

    fn receipt_keys(&self) -> BoxFuture<'_, Result<KeySet, Status>> {
        Box::pin(async { Ok(self.node.receipt_keys().await?) })
    }

    fn refused(&self, method: &'static str, connection: &ConnectionContext, why: &Status) {
        self.record_refusal(method, connection, why);
    }
}
