//! HTTP transport: hyper handles HTTP/2 and HTTP/1.1, which it recognises by a connection's first bytes, and each call goes to
//! [`Dispatcher`]. gRPC needs HTTP/2.
//!
//! Replaces tonic's server, whose router and layers copy and box each call several times. The services themselves are generated
//! by tonic.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use dancu_runtime::cork::Corked;
use futures::{Stream, StreamExt};
use hyper::Method;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::body::Body;

use super::dispatch::{ConnectionContext, Dispatcher};
use super::request_body::RequestBody;

/// Methods with client streams.
const LASTING: [&str; 3] = ["/Import", "/VerifyStream", "/ServerReflectionInfo"];

/// Maximum number of streams on one connection.
const MAX_STREAMS: u32 = 1024;

/// Maximum size of a request's headers.
const MAX_HEADERS: u32 = 16 << 10;

/// Time for the next request on an HTTP/1.1 connection, up to the end of its headers.
const NEXT_REQUEST: Duration = Duration::from_secs(30);

/// Serves incoming connections until `stopping`, and returns after the last response.
pub(super) async fn serve<I>(
    incoming: impl Stream<Item = (I, ConnectionContext)>,
    calls: Arc<Dispatcher>,
    stopping: CancellationToken,
) where
    I: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (server, connections) = (limits(), TaskTracker::new());
    {
        // Dropped before the last responses leave, so that new connections are refused and clients go to another node.
        let mut incoming = pin!(incoming);
        while let Some(Some((io, connection))) = stopping.run_until_cancelled(incoming.next()).await {
            connections.spawn(serve_connection(
                server.clone(),
                io,
                calls.clone(),
                connection,
                stopping.clone(),
            ));
        }
    }
    connections.close();
    connections.wait().await;
}

/// Serves the calls of one connection until the client closes it. At `stopping` it sends GOAWAY and completes the calls in
/// progress.
async fn serve_connection<I>(
    server: Builder<TokioExecutor>,
    io: I,
    calls: Arc<Dispatcher>,
    connection: ConnectionContext,
    stopping: CancellationToken,
) where
    I: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    // Clients over TLS wait for the node's HTTP/2 settings, which show that their certificate was accepted (`tls/connect.rs`).
    let server = if connection.is_http_2 { server.http2_only() } else { server };
    let connection = Arc::new(connection);
    let io = Corked::behind(connection.output_commit.clone(), io);
    let answer = service_fn(move |request: hyper::Request<hyper::body::Incoming>| {
        let (calls, connection) = (calls.clone(), connection.clone());
        // Client streams have no deadline.
        let lasts = LASTING.iter().any(|method| request.uri().path().ends_with(method));
        let request = request.map(|body| {
            if lasts { Body::new(body) } else { Body::new(RequestBody::new(body, connection.begun.clone())) }
        });
        async move {
            // Clients without TLS ask this after a broken connection, and take an answer for that of a node's HTTP listener
            // (`machine::spoken_at`).
            if request.method() == Method::HEAD {
                return Err(io::Error::other("HEAD has no answer here"));
            }
            Ok(calls.answer(&connection, request).await)
        }
    });
    let mut serving = pin!(server.serve_connection(TokioIo::new(io), answer));
    let ended = tokio::select! {
        ended = serving.as_mut() => ended,
        () = stopping.cancelled() => {
            serving.as_mut().graceful_shutdown();
            serving.await
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "a connection failed");
    }
}

/// The limits of the table in [`super`].
fn limits() -> Builder<TokioExecutor> {
    let mut server = Builder::new(TokioExecutor::new());
    server
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(NEXT_REQUEST)
        // Limits what is buffered, the headers included.
        .max_buf_size(MAX_HEADERS as usize);
    server
        .http2()
        .timer(TokioTimer::new())
        // gRPC does not use it.
        .auto_date_header(false)
        .max_concurrent_streams(MAX_STREAMS)
        .max_header_list_size(MAX_HEADERS)
        .max_pending_accept_reset_streams(MAX_STREAMS as usize)
        .max_local_error_reset_streams(256)
        .keep_alive_interval(Duration::from_secs(30))
        .keep_alive_timeout(Duration::from_secs(10))
        .initial_stream_window_size(1 << 20)
        .initial_connection_window_size(4 << 20)
        .max_frame_size(64 << 10);
    server
}
