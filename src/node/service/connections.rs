//! Limits the number of client connections, and closes connections whose client does not read its responses.
//!
//! An unread response occupies memory. With HTTP/2, the transport polls a response for its next chunk only when the client's
//! flow control window for that stream has space. This module tracks how long each response has been waiting to be polled. If a
//! response waits longer than `limits.max_unread_ms`, the module closes the connection. It must close the whole connection,
//! because the transport cannot abort a response while it is not polling that response. Other calls on the connection fail with
//! UNAVAILABLE, and the client library retries them.
//!
//! HTTP/1.1 has only TCP flow control, so a blocked socket write is also treated as an unread response.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use dancu_runtime::config::LimitsConfig;
use dancu_runtime::machine::Connection;
use dancu_runtime::metrics::Metrics;
use futures::{Stream, StreamExt};
use http_body::{Frame, SizeHint};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Interval, MissedTickBehavior, interval, sleep};
use tonic::Status;
use tonic::body::Body;
use tonic::transport::server::Connected;

/// The number of age buckets for waiting responses. A response that is still waiting after this many periods has waited for
/// `limits.max_unread_ms`, and at most 25% longer.
const PERIODS: usize = 5;

/// The pause after a failed accept.
const ACCEPT_BACKOFF: Duration = Duration::from_secs(1);

/// Enforces the limit on open connections.
pub(super) struct Connections {
    permits: Arc<Semaphore>,
    max_unread: Duration,
    metrics: Arc<Metrics>,
}

impl Connections {
    pub fn new(limits: &LimitsConfig, metrics: &Arc<Metrics>) -> Self {
        Self {
            permits: Arc::new(Semaphore::new(limits.max_connections)),
            max_unread: Duration::from_millis(limits.max_unread_ms),
            metrics: metrics.clone(),
        }
    }

    /// Accepts connections. After a failed accept, usually because the process is out of file descriptors, it pauses while the
    /// client's connection stays in the listen backlog.
    pub fn of<I: Connection>(
        self,
        incoming: impl Stream<Item = io::Result<I>> + Send,
    ) -> impl Stream<Item = Client<I>> + Send {
        incoming.filter_map(move |accepted| {
            let admitted = accepted.map(|io| self.admit(io));
            async move {
                match admitted {
                    Ok(client) => client,
                    // The client disconnected before the accept.
                    Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => None,
                    Err(error) => {
                        tracing::warn!(%error, "a connection could not be accepted: retrying");
                        sleep(ACCEPT_BACKOFF).await;
                        None
                    }
                }
            }
        })
    }

    /// Admits a connection, or returns `None` at the limit. An excess connection is closed immediately, so that the client tries
    /// another node instead of waiting.
    fn admit<I: Connection>(&self, io: I) -> Option<Client<I>> {
        let Ok(permit) = self.permits.clone().try_acquire_owned() else {
            self.metrics.connections_refused_total.inc();
            return None;
        };
        self.metrics.connections.inc();
        let mut check = interval(self.max_unread / (PERIODS as u32 - 1));
        check.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Some(Client {
            io,
            unread: Arc::default(),
            blocked: None,
            max_unread: self.max_unread,
            check,
            metrics: self.metrics.clone(),
            _permit: permit,
        })
    }
}

/// A client's connection.
pub(super) struct Client<I> {
    io: I,
    unread: Arc<UnreadResponses>,
    /// The period in which the socket stopped accepting writes, if it is blocked.
    blocked: Option<usize>,
    max_unread: Duration,
    check: Interval,
    metrics: Arc<Metrics>,
    _permit: OwnedSemaphorePermit,
}

impl<I> Client<I> {
    /// Fails when the client has left a response unread for too long.
    fn check_unread_timeout(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        while self.check.poll_tick(context).is_ready() {
            if !self.unread.next_period() {
                self.metrics.unread_total.inc();
                tracing::info!(
                    "closed the connection of a client that left a response unread for {:?}",
                    self.max_unread
                );
                return Err(io::Error::new(
                    io::ErrorKind::TimedOut,
                    "the client does not read its responses",
                ));
            }
        }
        Ok(())
    }

    /// Counts a blocked socket write as an unread response.
    fn written(
        &mut self,
        context: &mut Context<'_>,
        written: Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        if written.is_pending() {
            self.blocked.get_or_insert_with(|| self.unread.begin());
            // Check here too, because HTTP/1.1 may not poll for reads while a write is blocked.
            self.check_unread_timeout(context)?;
        } else if let Some(place) = self.blocked.take() {
            self.unread.end(place);
        }
        written
    }
}

impl<I> Drop for Client<I> {
    fn drop(&mut self) {
        self.metrics.connections.dec();
    }
}

impl<I: Connection> Connected for Client<I> {
    type ConnectInfo = Arc<UnreadResponses>;

    fn connect_info(&self) -> Arc<UnreadResponses> {
        self.unread.clone()
    }
}

impl<I: AsyncRead + Unpin> AsyncRead for Client<I> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // The transport always polls for the client's next bytes, so this check runs even when none arrive.
        self.check_unread_timeout(context)?;
        Pin::new(&mut self.io).poll_read(context, buffer)
    }
}

impl<I: AsyncWrite + Unpin> AsyncWrite for Client<I> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.io).poll_write(context, bytes);
        self.written(context, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.io).poll_write_vectored(context, bytes);
        self.written(context, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(context)
    }
}

/// Counts the responses of one connection that are waiting for the transport, by the period in which they began to wait.
#[derive(Debug, Default)]
pub(super) struct UnreadResponses {
    /// The number of the current period.
    period: AtomicUsize,
    /// A ring of counters, one per period. The next period reuses the oldest counter.
    waiting: [AtomicUsize; PERIODS],
}

impl UnreadResponses {
    /// Counts a response that begins to wait, and returns the index of its counter.
    fn begin(&self) -> usize {
        let place = self.period.load(Ordering::Relaxed) % PERIODS;
        self.waiting[place].fetch_add(1, Ordering::Relaxed);
        place
    }

    fn end(&self, place: usize) {
        self.waiting[place].fetch_sub(1, Ordering::Relaxed);
    }

    /// Starts the next period. Returns false if a response has waited for the maximum number of periods.
    fn next_period(&self) -> bool {
        let next = self.period.load(Ordering::Relaxed) + 1;
        let none_is_left = self.waiting[next % PERIODS].load(Ordering::Relaxed) == 0;
        self.period.store(next, Ordering::Relaxed);
        none_is_left
    }
}

/// The maximum size of a chunk. The transport takes a whole chunk as soon as the client's window has space for its first byte,
/// so a large chunk would stop being counted as waiting while most of it is still unread.
const MAX_CHUNK_BYTES: usize = 16 << 10;

/// A response body that tracks how long it waits for the transport.
pub(super) struct TrackedBody {
    body: Body,
    unread: Arc<UnreadResponses>,
    /// The period in which the body began to wait, if it is waiting.
    waits: Option<usize>,
    /// The remainder of a frame that exceeded the chunk size.
    rest: Option<Bytes>,
}

impl TrackedBody {
    /// Wraps a body, which counts as waiting from now on.
    pub fn new(body: Body, unread: Arc<UnreadResponses>) -> Self {
        let waits = Some(unread.begin());
        Self { body, unread, waits, rest: None }
    }

    fn taken(&mut self) {
        if let Some(place) = self.waits.take() {
            self.unread.end(place);
        }
    }
}

impl http_body::Body for TrackedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        // The transport is polling again, so the previous chunk has been sent.
        self.taken();
        let mut polled = match self.rest.take() {
            Some(rest) => Poll::Ready(Some(Ok(Frame::data(rest)))),
            None => Pin::new(&mut self.body).poll_frame(context),
        };
        if let Poll::Ready(Some(frame)) = &mut polled {
            self.waits = Some(self.unread.begin());
            if let Ok(frame) = frame
                && let Some(data) = frame.data_mut()
                && data.len() > MAX_CHUNK_BYTES
            {
                self.rest = Some(data.split_off(MAX_CHUNK_BYTES));
            }
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_none() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::default()
    }
}

impl Drop for TrackedBody {
    fn drop(&mut self) {
        self.taken();
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::stream;
    use tokio::io::AsyncWriteExt;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn client_that_accepts_no_bytes_is_disconnected() {
        let limits = LimitsConfig { max_unread_ms: 1_000, ..LimitsConfig::default() };
        let metrics = Arc::new(Metrics::new());
        let (client, server) = tokio::io::duplex(64);
        let connections = Connections::new(&limits, &metrics);
        let mut accepted = pin!(connections.of(stream::iter([Ok(server)])));
        let mut connection = accepted.next().await.unwrap();
        let refused = connection.write_all(&[0; 65]).await.unwrap_err();
        assert_eq!((refused.kind(), metrics.unread_total.get()), (io::ErrorKind::TimedOut, 1));
        drop(client);
    }
}
