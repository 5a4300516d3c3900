//! Limits the time and memory that partially received requests may use. The received part of a message occupies memory until the
//! rest arrives. No other limit covers this, because the deadline and the in-flight limits apply only once a message is complete.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use http_body_util::{BodyExt as _, Full};
use tokio::time::{Sleep, sleep};
use tonic::Status;

use super::status;

/// The time allowed for a request to arrive, and for each further chunk of a large request.
const TIMEOUT: Duration = Duration::from_secs(10);
const PROGRESS_BYTES: usize = 16 << 10;

/// Maximum bytes of incomplete requests on a connection.
const MAX_INCOMPLETE_BYTES: usize = 64 << 20;

type Error = Box<dyn std::error::Error + Send + Sync>;

/// The bytes before a gRPC message: the compression flag, and the length.
const PREFIX: usize = 5;

/// The assumed compression ratio of a message.
const COMPRESSION: usize = 4;

/// Receives the message of a unary call into memory, and returns its approximate uncompressed size. Stops early if the message
/// announces more than `max_bytes`, which the service then rejects.
///
/// # Errors
/// Those of the body, or `OUT_OF_RANGE` like tonic if it has too many bytes.
pub(super) async fn receive(body: &mut tonic::body::Body, max_bytes: usize) -> Result<usize, Status> {
    let mut message = Bytes::new();
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame?.into_data() else { break };
        message = if message.is_empty() {
            data
        } else {
            // From the third frame on, the buffer is reused.
            let mut joined = bytes::BytesMut::from(message);
            joined.extend_from_slice(&data);
            joined.freeze()
        };
        if let Some([_, length @ ..]) = message.first_chunk::<PREFIX>()
            && u32::from_be_bytes(*length) as usize > max_bytes
        {
            break;
        }
        if message.len().saturating_sub(PREFIX) > max_bytes {
            return Err(Status::out_of_range(""));
        }
    }
    let size = message.len() * if message.first() == Some(&1) { COMPRESSION } else { 1 };
    *body = tonic::body::Body::new(Full::new(message));
    Ok(size)
}

/// The body of a unary call.
pub(super) struct RequestBody<B> {
    body: B,
    /// Bytes received, and bytes received when the timer was last set.
    bytes: usize,
    bytes_then: usize,
    /// Bytes of all incomplete requests on the connection.
    incomplete_bytes: Arc<AtomicUsize>,
    /// The timer, started only when a poll finds no data, because most requests arrive together with their headers.
    late: Option<Pin<Box<Sleep>>>,
}

impl<B> RequestBody<B> {
    /// Wraps a request body. `incomplete_bytes` is the connection's counter of bytes in incomplete requests.
    pub fn new(body: B, incomplete_bytes: Arc<AtomicUsize>) -> Self {
        Self { body, bytes: 0, bytes_then: 0, incomplete_bytes, late: None }
    }
}

impl<B> Body for RequestBody<B>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Into<Error>,
{
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) else {
            let late = self.late.get_or_insert_with(|| Box::pin(sleep(TIMEOUT)));
            return late.as_mut().poll(context).map(|()| Some(Err(status::deadline_exceeded().into())));
        };
        if let Some(Ok(frame)) = &frame
            && let Some(data) = frame.data_ref()
        {
            self.bytes += data.len();
            if self.bytes - self.bytes_then >= PROGRESS_BYTES {
                (self.bytes_then, self.late) = (self.bytes, None);
            }
            if self.incomplete_bytes.fetch_add(data.len(), Ordering::Relaxed) + data.len()
                > MAX_INCOMPLETE_BYTES
            {
                return Poll::Ready(Some(Err(status::overloaded(TIMEOUT).into())));
            }
        }
        Poll::Ready(frame.map(|frame| frame.map_err(Into::into)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl<B> Drop for RequestBody<B> {
    fn drop(&mut self) {
        self.incomplete_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use tokio::time::Instant;

    use super::*;

    /// Yields this many bytes, and then either ends or stays silent.
    struct Sent(Option<usize>, bool);

    impl Body for Sent {
        type Data = Bytes;
        type Error = Error;

        fn poll_frame(
            mut self: Pin<&mut Self>,
            _: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
            match self.0.take() {
                Some(length) => Poll::Ready(Some(Ok(Frame::data(vec![0; length].into())))),
                None if self.1 => Poll::Ready(None),
                None => Poll::Pending,
            }
        }
    }

    async fn next(body: &mut RequestBody<Sent>) -> Option<Result<Frame<Bytes>, Error>> {
        poll_fn(|context| Pin::new(&mut *body).poll_frame(context)).await
    }

    #[tokio::test(start_paused = true)]
    async fn slow_request_body_times_out() {
        let incomplete_bytes = Arc::new(AtomicUsize::new(0));
        let mut whole = RequestBody::new(Sent(Some(7), true), incomplete_bytes.clone());
        assert!(next(&mut whole).await.unwrap().is_ok() && next(&mut whole).await.is_none());
        drop(whole);
        let mut cut = RequestBody::new(Sent(Some(7), false), incomplete_bytes.clone());
        assert!(next(&mut cut).await.unwrap().is_ok());
        let asked = Instant::now();
        assert!(next(&mut cut).await.unwrap().is_err() && asked.elapsed() >= TIMEOUT);
        drop(cut);
        assert_eq!(incomplete_bytes.load(Ordering::Relaxed), 0);
    }

    #[tokio::test]
    async fn incomplete_requests_of_a_connection_are_bounded() {
        let incomplete_bytes = Arc::new(AtomicUsize::new(0));
        let mut halves: Vec<_> = (0..3)
            .map(|_| RequestBody::new(Sent(Some(MAX_INCOMPLETE_BYTES / 2), false), incomplete_bytes.clone()))
            .collect();
        let mut taken = 0;
        for half in &mut halves {
            taken += usize::from(next(half).await.unwrap().is_ok());
        }
        assert_eq!(taken, 2);
        drop(halves);
        assert_eq!(incomplete_bytes.load(Ordering::Relaxed), 0);
    }
}
