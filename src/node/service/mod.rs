//! The API server for agencies (the organizations that use the registry) and operators. It serves gRPC, and the same methods as
//! JSON over HTTP.
//!
//! A request passes through these steps:
//!
//! 1. The connection is accepted if the number of connections is below the limit (`connections.rs`).
//! 2. Mutual TLS authenticates the caller (`dancu_runtime::tls`).
//! 3. The HTTP server enforces the transport limits that are listed below (`transport.rs`).
//! 4. A request in the Connect protocol, such as JSON over HTTP, is translated into a gRPC request (`connect/`).
//! 5. The call gets a tracing span with a correlation id, and is counted in the metrics (`dispatch.rs`).
//! 6. The caller's role must allow the method. Agencies and operators may call different methods (`caller.rs`).
//! 7. Admission control rejects excess load before the message is decoded (`admission.rs`).
//! 8. The server caps the caller's timeout and subtracts a margin to get the deadline (`deadline.rs`).
//! 9. The method (in `endpoints/`) uses `domain::validate` to reject bad input before it can have any effect.
//! 10. A write goes to the Raft leader (`write.rs`). A read waits until the node's own copy of the registry is recent enough
//!     (`lookup.rs`).
//! 11. A read gets its rows from one consistent view (`read.rs`). A verification also compares them with the caller's claims.
//! 12. The response is built: either a message with a `ResponseMeta` (`meta.rs`), or an error status (`status.rs`).
//! 13. The audit record of a read is made durable before the response is sent (`lookup.rs`).
//!
//! These rules apply to every method:
//!
//! * **Errors are specific.** Each error status carries a `google.rpc.ErrorInfo` with a reason code and the error domain
//!   "dancu". `status.rs` lists the exceptions, which come from gRPC itself. A claim that does not match the record is a normal
//!   result, never an error.
//! * **Responses arrive within the caller's deadline**, including errors. The server uses a slightly earlier deadline, so
//!   that the caller receives the cause, such as a lost quorum, instead of timing out itself.
//! * **Load is shed before queues grow.** Excess requests get RESOURCE_EXHAUSTED and a retry delay (`RetryInfo`).
//!   Operators' calls and health checks are exempt, because they matter most during overload.
//! * **A client can disconnect safely.** A write that was already sent to the leader completes. The cluster stores the reply
//!   under the request id, and returns it if the client retries.
//! * **Personal data appears only in responses.** Spans, metrics and statuses contain request ids, agency ids, and the names of
//!   fields and methods, but never field values.
//!
//! | transport limit | value | reason |
//! |---|---|---|
//! | request size | `limits.max_message_bytes`, and a limit on nested messages (`proto::parts`) | bounds a request's memory |
//! | connections | `limits.max_connections`; excess connections are closed immediately | bounds file descriptors and memory |
//! | TLS handshakes | 1,024 in progress; a new handshake evicts the oldest | silent connections must not block others |
//! | requests per agency | `limits.max_requests_of_an_agency` | one agency must not exhaust the node |
//! | unread responses | the connection is closed after `limits.max_unread_ms` | unread responses occupy memory |
//! | streams per connection | 1,024; at most 256 may be streaming calls | no client can use up `limits.max_requests_in_flight` |
//! | partially received requests | each 16 KiB must arrive within 10 s; at most 64 MiB per connection | they occupy memory |
//! | header list | 16 KiB | headers are read before any check runs |
//! | pending reset streams | 1,024 | stops HTTP/2 rapid-reset attacks, but lets a client cancel all of its streams at once |
//! | streams reset for protocol errors | 256 in the life of a connection | each queues a frame, also for a client that never reads |
//! | keepalive | a ping every 30 s, answered within 10 s | closes half-open connections |
//! | wait for the next HTTP/1.1 request | 30 s | closes slow and idle connections, since HTTP/1.1 has no pings |
//! | connection age | unlimited | clients stay with one node until it restarts |

mod access_record;
mod admission;
mod agency_limits;
mod budget;
mod call;
mod caller;
mod connect;
mod connections;
mod deadline;
mod dispatch;
mod drained_body;
pub(crate) mod endpoints;
mod gateway;
mod guesses;
mod lineage;
mod lookup;
mod meta;
mod officer;
mod output_commit;
mod read;
mod referral;
mod refusal;
mod request_body;
mod sign_in;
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
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::thread::available_parallelism;
use std::time::Duration;

use agency_limits::AgencyLimits;
use caller::Caller;
use dancu_methods::{Method, Role};
use dancu_proto::LEADER_ADDRESS;
use dancu_runtime::config::LimitsConfig;
use dancu_runtime::machine::Connection;
use dancu_runtime::metrics::Metrics;
use dancu_runtime::tls::{Shown, Tls, TrustDomain};
use dispatch::ConnectionContext;
use futures::future::{BoxFuture, FutureExt as _};
use futures::{Stream, StreamExt};
use hyper::HeaderMap;
use hyper::header::HeaderValue;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::transport::server::{Connected as _, TcpIncoming};

use crate::raft::Node;
use dancu_store::receipt::KeySet;

/// During a shutdown, how long connections may stay open once no request is in flight.
const DRAIN: Duration = Duration::from_secs(5);
/// The interval between checks for such requests.
const DRAIN_POLL: Duration = Duration::from_millis(100);

/// State shared by all methods.
pub(crate) struct Shared {
    node: Arc<Node>,
    /// The id of the cluster, once there is one.
    cluster: OnceLock<HeaderValue>,
    limits: LimitsConfig,
    metrics: Arc<Metrics>,
    admission: admission::Admission,
    /// Whether the last linearizable read waited long for the voters, as it does at a distance.
    is_barrier_slow: AtomicBool,
    /// The part of the agencies' call quotas that this node has reserved.
    quotas: budget::Quotas,
    used_shares: referral::UsedShares,
    /// Failed verification attempts that the cluster has not counted yet.
    uncounted: Arc<uncounted::Uncounted>,
    guesses: guesses::Queues,
    /// Runs the counts for statistics and caches their results.
    counting: Arc<endpoints::statistics::Counting>,
    /// One permit per running batch of lookups.
    batches: Arc<Semaphore>,
    /// Change feed state: the streams open at this node, the per-agency limit on streams, and the scheduling of their reads.
    followers: endpoints::feed::Followers,
    feed_streams: AgencyLimits,
    feed_turns: endpoints::feed::Turns,
    /// Canceled when the server shuts down, which ends imports and makes health checks report NOT_SERVING.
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
    serve_boxed(node, listener, tls, limits, metrics, Box::pin(shutdown)).await
}

/// A future is compiled in the crate that polls it. The box keeps the HTTP server in this crate, which is optimized for speed.
#[inline(never)]
fn serve_boxed<'a>(
    node: Arc<Node>,
    listener: TcpListener,
    tls: Option<Arc<Tls>>,
    limits: &'a LimitsConfig,
    metrics: Arc<Metrics>,
    shutdown: BoxFuture<'static, ()>,
) -> BoxFuture<'a, Result<(), ServeError>> {
    let incoming =
        TcpIncoming::from(listener).with_nodelay(Some(true)).with_keepalive(Some(Duration::from_secs(60)));
    Box::pin(serve_on(node, incoming, tls, limits, metrics, shutdown))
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
    // Cancels the token however this function returns, so that the tasks it spawned end too.
    let _stop = stopping.clone().drop_guard();
    let calls = Arc::new(endpoints::all(&shared)?);
    let incoming = connections::Connections::new(limits, &shared.metrics).of(incoming);
    let mut server: BoxFuture<'_, ()> = match tls {
        Some(tls) => {
            shared.node.serves_clients_with(&tls);
            tls.watch(TrustDomain::Clients, shared.metrics.clone(), stopping.clone());
            let refused = write_audit::handshakes(&shared);
            let secured = tls.accept(TrustDomain::Clients, incoming.map(Ok), shared.metrics.clone(), refused);
            let known = secured.filter_map(async |accepted: io::Result<_>| {
                let io = accepted.ok()?;
                let Shown { holder, connection: unread } = io.connect_info();
                let context = ConnectionContext::new(Caller::Known(holder), unread);
                let context = ConnectionContext {
                    is_http_2: io.is_http_2(),
                    certificate: io.serial_number(),
                    invalidation: Some(io.invalidation()),
                    ..context
                };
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
    let idle = async {
        while shared.admission.is_serving() {
            sleep(DRAIN_POLL).await;
        }
    };
    let longest = Duration::from_millis(limits.max_deadline_ms);
    tokio::select! {
        () = server => {}
        () = timeout(longest, idle).then(|_| sleep(DRAIN)) => {
            tracing::info!("some client connections did not close within {} s: aborting them", DRAIN.as_secs());
        }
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
        Arc::new(Self {
            node,
            cluster: OnceLock::new(),
            limits: limits.clone(),
            metrics: metrics.clone(),
            admission: admission::Admission::new(limits, metrics.clone()),
            is_barrier_slow: AtomicBool::new(false),
            quotas: budget::Quotas::default(),
            used_shares: referral::UsedShares::default(),
            uncounted: Arc::default(),
            guesses: guesses::Queues::default(),
            counting: endpoints::statistics::Counting::new(stopping.clone(), metrics),
            // One per CPU. More threads would take CPU time from the tasks that read requests, and the delay of those requests
            // would go unnoticed.
            batches: Arc::new(Semaphore::new(available_parallelism().map_or(1, NonZero::get))),
            followers: endpoints::feed::Followers::default(),
            feed_streams: AgencyLimits::new(endpoints::feed::STREAMS),
            feed_turns: endpoints::feed::Turns::default(),
            stopping: stopping.clone(),
        })
    }
}

impl dispatch::Gatekeeper for Shared {
    fn admission(&self) -> Option<&admission::Admission> {
        Some(&self.admission)
    }

    fn sign_in(&self, connection: &ConnectionContext, token: &str) -> Result<Arc<ConnectionContext>, Status> {
        sign_in::verified(&*self.node.policies()?, connection, token)
    }

    fn check_gateway(&self, connection: &ConnectionContext) -> Result<(), Status> {
        gateway::check(&self.node, connection)
    }

    fn serves(&self, role: Role, headers: &HeaderMap) -> Result<(), Status> {
        self.check_lineage(role, headers)
    }

    fn add_response_headers(&self, role: Option<Role>, response: &mut HeaderMap) {
        self.add_cluster_id_header(response);
        if matches!(role, Some(Role::Writer | Role::Administrator))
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

    fn refused(&self, method: Method, connection: &ConnectionContext, why: &Status) {
        self.record_refusal(method, connection, why);
    }
}
