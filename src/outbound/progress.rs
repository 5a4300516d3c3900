//! Tells a slow request from a stalled one.
//!
//! reqwest's own timeouts run while the body is being sent, so they would end a large upload on a slow link.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use tokio::sync::watch;
use tokio::time::timeout;

/// The connection takes a body in pieces of this size, as fast as the link carries them away.
pub const PIECE_BYTES: usize = 64 << 10;

/// The progress of one request. Clones share it.
#[derive(Clone)]
pub struct Progress(watch::Sender<()>);

impl Progress {
    pub fn new() -> Self {
        Self(watch::Sender::new(()))
    }

    pub fn advance(&self) {
        self.0.send_replace(());
    }

    /// Wraps a body so that sending each piece counts as progress.
    pub fn upload(&self, body: Bytes) -> Upload {
        Upload { unsent: body, progress: self.clone() }
    }

    /// Completes when the request has advanced after this call, and then has not for `idle`.
    pub fn stalled(&self, idle: Duration) -> impl Future<Output = ()> {
        let mut advances = self.0.subscribe();
        async move {
            let mut is_advancing = advances.changed().await.is_ok();
            while is_advancing {
                is_advancing = matches!(timeout(idle, advances.changed()).await, Ok(Ok(())));
            }
        }
    }
}

/// A request body that reports its progress.
pub struct Upload {
    unsent: Bytes,
    progress: Progress,
}

impl Body for Upload {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        if self.unsent.is_empty() {
            return Poll::Ready(None);
        }

        self.progress.advance();
        let size = self.unsent.len().min(PIECE_BYTES);
        Poll::Ready(Some(Ok(Frame::data(self.unsent.split_to(size)))))
    }

    fn is_end_stream(&self) -> bool {
        self.unsent.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.unsent.len() as u64)
    }
}
