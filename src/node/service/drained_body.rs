//! Reads and discards the rest of an HTTP/2 request that is rejected before it has fully arrived.
//!
//! Dropping the body would reset the stream while its frames are still on the way. h2 remembers only 50 reset streams, counts a
//! frame for any other as the client's error, and closes the connection after `max_local_error_reset_streams` of them, however
//! long that takes. A node that sheds load would then fail the calls that it has admitted, too.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use tokio::runtime::Handle;

/// How long the rest of a request is awaited before its stream is reset. Until then it counts against the connection's streams.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A body that is read to its end when it is dropped. The response does not wait for that.
pub(super) struct DrainedBody(Option<Incoming>);

impl DrainedBody {
    pub fn new(body: Incoming) -> Self {
        Self(Some(body))
    }
}

impl Body for DrainedBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        self.0.as_mut().map_or(Poll::Ready(None), |body| Pin::new(body).poll_frame(context))
    }

    fn is_end_stream(&self) -> bool {
        self.0.as_ref().is_none_or(Incoming::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.0.as_ref().map_or_else(|| SizeHint::with_exact(0), Incoming::size_hint)
    }
}

impl Drop for DrainedBody {
    fn drop(&mut self) {
        let Some(mut body) = self.0.take_if(|body| !body.is_end_stream()) else { return };
        // Most requests have already arrived, and need no task.
        if discard(&mut body).now_or_never().is_none()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(async move { tokio::time::timeout(TIMEOUT, discard(&mut body)).await });
        }
    }
}

async fn discard(body: &mut Incoming) {
    while let Some(Ok(_)) = body.frame().await {}
}
