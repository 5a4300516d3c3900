//! Coalesces writes to a connection, like TCP_CORK. Responses that several tasks write at about the same time go out in
//! one write.
//!
//! Each call on an HTTP/2 connection runs in its own task, and one more task writes to the connection. Every response wakes that
//! task, and Tokio runs the most recently woken task first. Without coalescing, each response would therefore be written
//! separately. Each write costs a system call, a packet and a wake-up of the receiver.
//!
//! To avoid this, writes are buffered, and before the connection's task flushes the buffer, it yields once to the other tasks
//! that are ready. Those tasks add their responses, and the connection then sends all of them in one write. There is no timer, so
//! nothing is delayed when no other task is ready.
//!
//! A [`Gate`] can hold buffered data back until another operation completes. For example, a response can wait until its audit
//! record has been synced to disk.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tonic::transport::server::Connected;

/// Maximum size of the buffer, in bytes. Further writes wait until the receiver has read some data.
const MAX_BUFFER_BYTES: usize = 64 << 10;
/// An empty buffer is shrunk to this capacity, because there may be thousands of mostly idle connections.
const IDLE_CAPACITY: usize = 16 << 10;

/// A condition for sending the buffered data of a connection.
pub trait Gate: Send + Sync {
    /// Returns a future that completes when all data written so far may be sent, or fails if the data must never be sent.
    /// Returns `None` if the data may be sent immediately.
    fn opens(&self) -> Option<Opening>;
}

/// A future that completes when a [`Gate`] opens.
pub type Opening = BoxFuture<'static, io::Result<()>>;

/// A connection that buffers writes until it is flushed.
pub struct Corked<I> {
    io: I,
    gate: Option<Arc<dyn Gate>>,
    buffer: Vec<u8>,
    /// The number of buffered bytes already sent.
    sent: usize,
    /// The number of buffered bytes that may be sent.
    free: usize,
    /// The pending gate future, and the end of the bytes that it releases. Bytes written later need another future.
    opening: Option<(Opening, usize)>,
    /// Whether the flush has yielded to other tasks since the last write.
    has_yielded: bool,
}

impl<I: AsyncWrite + Unpin> Corked<I> {
    /// Buffers writes to `io`.
    pub fn new(io: I) -> Self {
        Self { io, gate: None, buffer: Vec::new(), sent: 0, free: 0, opening: None, has_yielded: false }
    }

    /// Buffers writes to `io`, and sends them only after `gate` has opened for them.
    pub fn behind(gate: Arc<dyn Gate>, io: I) -> Self {
        Self { gate: Some(gate), ..Self::new(io) }
    }

    /// Sends the whole buffer, waiting for the gate where necessary.
    fn send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while self.sent < self.buffer.len() {
            if self.sent == self.free {
                ready!(self.pass(context))?;
            }
            match ready!(Pin::new(&mut self.io).poll_write(context, &self.buffer[self.sent..self.free]))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                sent => self.sent += sent,
            }
        }
        self.buffer.clear();
        self.buffer.shrink_to(IDLE_CAPACITY);
        (self.sent, self.free) = (0, 0);
        self.has_yielded = false;
        Poll::Ready(Ok(()))
    }

    /// Waits until more of the buffer may be sent.
    fn pass(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let begun = self.opening.take().or_else(|| Some((self.gate.as_ref()?.opens()?, self.buffer.len())));
        let Some((mut opening, end)) = begun else {
            self.free = self.buffer.len();
            return Poll::Ready(Ok(()));
        };
        let opened = opening.as_mut().poll(context);
        match &opened {
            Poll::Pending => self.opening = Some((opening, end)),
            Poll::Ready(Ok(())) => self.free = end,
            Poll::Ready(Err(_)) => {}
        }
        opened
    }
}

impl<I: AsyncRead + Unpin> AsyncRead for Corked<I> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(context, buffer)
    }
}

impl<I: AsyncWrite + Unpin> AsyncWrite for Corked<I> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.buffer.len() >= MAX_BUFFER_BYTES {
            ready!(self.send(context))?;
        }
        let taken = bytes.len().min(MAX_BUFFER_BYTES);
        self.buffer.extend_from_slice(&bytes[..taken]);
        Poll::Ready(Ok(taken))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.buffer.is_empty() && !self.has_yielded {
            self.has_yielded = true;
            // A task that wakes itself runs after all tasks that are ready.
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        ready!(self.send(context))?;
        Pin::new(&mut self.io).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.send(context))?;
        Pin::new(&mut self.io).poll_shutdown(context)
    }
}

impl<I: Connected> Connected for Corked<I> {
    type ConnectInfo = I::ConnectInfo;

    fn connect_info(&self) -> Self::ConnectInfo {
        self.io.connect_info()
    }
}

#[cfg(test)]
mod tests {
    use parking_lot::Mutex;

    use futures::poll;
    use tokio::io::AsyncWriteExt;
    use tokio::sync::oneshot;

    use super::*;

    /// Records each write, and accepts a limited number of bytes per write.
    #[derive(Default)]
    struct Wire {
        writes: Vec<Vec<u8>>,
        most: usize,
    }

    impl AsyncWrite for Wire {
        fn poll_write(
            mut self: Pin<&mut Self>,
            _context: &mut Context<'_>,
            bytes: &[u8],
        ) -> Poll<io::Result<usize>> {
            let taken = bytes.len().min(self.most);
            self.writes.push(bytes[..taken].to_vec());
            Poll::Ready(Ok(taken))
        }

        fn poll_flush(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }

        fn poll_shutdown(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }
    }

    #[tokio::test]
    async fn writes_before_the_flush_are_sent_together() {
        let mut corked = Corked::new(Wire { most: usize::MAX, ..Wire::default() });
        for round in 1..=2 {
            corked.write_all(b"one ").await.unwrap();
            assert!(poll!(Box::pin(corked.flush())).is_pending(), "others come first");
            corked.write_all(b"two").await.unwrap();
            corked.flush().await.unwrap();
            assert_eq!(corked.io.writes, vec![b"one two"; round]);
        }
    }

    #[tokio::test]
    async fn all_data_arrives_in_order_with_partial_writes() {
        let mut corked = Corked::new(Wire { most: 1000, ..Wire::default() });
        let sent: Vec<u8> = (0..3 * MAX_BUFFER_BYTES + 7).map(|n| (n % 251) as u8).collect();
        for piece in sent.chunks(777) {
            corked.write_all(piece).await.unwrap();
            assert!(corked.buffer.len() <= MAX_BUFFER_BYTES + 777, "what waits is bounded");
        }
        corked.shutdown().await.unwrap();
        assert!(corked.io.writes.concat() == sent);
        assert!(corked.buffer.capacity() <= IDLE_CAPACITY);
    }

    /// A gate that the test opens manually. Each opening releases only the data written before it was requested.
    #[derive(Default)]
    struct Turnstile(Mutex<Vec<oneshot::Sender<()>>>);

    impl Gate for Turnstile {
        fn opens(&self) -> Option<Opening> {
            let (open, opened) = oneshot::channel();
            self.0.lock().push(open);
            Some(Box::pin(async { opened.await.map_err(io::Error::other) }))
        }
    }

    #[tokio::test]
    async fn data_is_held_back_until_its_gate_opens() {
        let gate = Arc::new(Turnstile::default());
        let mut corked = Corked::behind(gate.clone(), Wire { most: 2, ..Wire::default() });
        let asked = || std::mem::take(&mut *gate.0.lock());
        corked.write_all(b"one ").await.unwrap();
        for _turn in 0..3 {
            assert!(poll!(Box::pin(corked.flush())).is_pending());
        }
        corked.write_all(b"two").await.unwrap();
        assert!(poll!(Box::pin(corked.flush())).is_pending() && corked.io.writes.is_empty());
        let [first] = asked().try_into().unwrap();
        first.send(()).unwrap();
        assert!(poll!(Box::pin(corked.flush())).is_pending());
        assert_eq!(corked.io.writes.concat(), b"one ", "the second word has a gate of its own");
        drop(asked());
        corked.flush().await.unwrap_err();
        corked.write_all(b"three").await.unwrap();
        assert!(poll!(Box::pin(corked.flush())).is_pending());
        assert_eq!(corked.io.writes.concat(), b"one ");
    }

    #[tokio::test]
    async fn write_of_zero_bytes_is_an_error() {
        let mut corked = Corked::new(Wire::default());
        corked.write_all(b"x").await.unwrap();
        assert_eq!(corked.flush().await.unwrap_err().kind(), io::ErrorKind::WriteZero);
    }
}
