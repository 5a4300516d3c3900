//! Independent calls over one bidirectional stream, with automatic batching.
//!
//! Each call has a sequence number, and is answered as soon as it is done, in any order. A message in either direction carries
//! whatever has accumulated since the previous one. There is no timer: a single call leaves at once, and under load the cost of a
//! message is shared by many calls.

use std::collections::BTreeMap;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures::stream::{BoxStream, FuturesUnordered};
use futures::{Stream, StreamExt};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio_util::task::AbortOnDropHandle;
use tonic::Status;

/// A request that would make a message larger than this goes into the next one. Every node accepts twice as much.
const MESSAGE_BYTES: usize = 32 << 10;

/// What a request weighs in addition to its bytes: in a message, its framing; on the server, its future.
const FRAMING_BYTES: usize = 64;
const FUTURE_BYTES: usize = 2 << 10;

/// Why a call got no response.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Broken {
    pub status: Status,
    /// False if the status is the response to opening the stream.
    pub was_open: bool,
}

/// The calling side of a stream. It is useless once it [is broken](Self::broken), and closes the stream when it is dropped.
pub struct Multiplexer<Q, A> {
    calls: Arc<Mutex<Calls<Q, A>>>,
    _receiving: AbortOnDropHandle<()>,
}

struct Calls<Q, A> {
    /// The calls whose callers are waiting, by sequence number.
    waiting: BTreeMap<u64, Waiting<Q, A>>,
    last: u64,
    last_sent: u64,
    sender: Option<Waker>,
    broken: Option<Broken>,
}

struct Waiting<Q, A> {
    /// The request and its size, until it is sent.
    request: Option<(Q, usize)>,
    reply: oneshot::Sender<A>,
}

impl<Q, A> Calls<Q, A> {
    fn end(&mut self, broken: Broken) {
        self.broken = Some(broken);
        self.waiting.clear();
        self.sender.take().into_iter().for_each(Waker::wake);
    }
}

/// The messages to send: requests with their sequence numbers.
pub struct Outgoing<Q, A>(Arc<Mutex<Calls<Q, A>>>);

impl<Q, A> Stream for Outgoing<Q, A> {
    type Item = Vec<(u64, Q)>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let Calls { waiting, last_sent, sender, broken, .. } = &mut *self.0.lock();
        let (mut message, mut bytes) = (Vec::new(), 0);
        for (sequence, call) in waiting.range_mut(*last_sent + 1..) {
            let fits = |(_, size): &mut (Q, usize)| message.is_empty() || bytes + *size <= MESSAGE_BYTES;
            let Some((request, size)) = call.request.take_if(fits) else { break };
            (*last_sent, bytes) = (*sequence, bytes + size + FRAMING_BYTES);
            message.push((*sequence, request));
        }
        if message.is_empty() && broken.is_none() {
            *sender = Some(context.waker().clone());
            return Poll::Pending;
        }
        Poll::Ready(broken.is_none().then_some(message))
    }
}

/// Forgets a call whose caller has left, so that it takes no memory and is not sent.
struct Leave<'a, Q, A>(&'a Mutex<Calls<Q, A>>, Option<u64>);

impl<Q, A> Drop for Leave<'_, Q, A> {
    fn drop(&mut self) {
        if let Some(sequence) = self.1 {
            self.0.lock().waiting.remove(&sequence);
        }
    }
}

impl<Q: Send + 'static, A: Send + 'static> Multiplexer<Q, A> {
    /// Opens a stream in the background. `start` makes the call, and returns the responses with their sequence numbers.
    pub fn open<F, S>(start: impl FnOnce(Outgoing<Q, A>) -> F) -> Self
    where
        F: Future<Output = Result<S, Status>> + Send + 'static,
        S: Stream<Item = Result<Vec<(u64, A)>, Status>> + Send,
    {
        let calls = Calls { waiting: BTreeMap::new(), last: 0, last_sent: 0, sender: None, broken: None };
        let calls = Arc::new(Mutex::new(calls));
        let (opening, shared) = (start(Outgoing(calls.clone())), calls.clone());
        let receiving = tokio::spawn(async move {
            let broken = match opening.await {
                Ok(responses) => Broken { status: receive(responses, &shared).await, was_open: true },
                Err(status) => Broken { status, was_open: false },
            };
            shared.lock().end(broken);
        });
        Self { calls, _receiving: AbortOnDropHandle::new(receiving) }
    }

    /// Why the stream has ended, if it has.
    pub fn broken(&self) -> Option<Broken> {
        self.calls.lock().broken.clone()
    }

    /// Sends a request of this encoded size, and waits for its response. The caller applies the timeout.
    ///
    /// # Errors
    /// If the stream ends first. The server may have received the request.
    pub async fn call(&self, request: Q, bytes: usize) -> Result<A, Broken> {
        let (reply, response) = oneshot::channel();
        let (mut leave, sender) = {
            let mut calls = self.calls.lock();
            if let Some(broken) = &calls.broken {
                return Err(broken.clone());
            }
            calls.last += 1;
            let sequence = calls.last;
            calls.waiting.insert(sequence, Waiting { request: Some((request, bytes)), reply });
            (Leave(&self.calls, Some(sequence)), calls.sender.take())
        };
        sender.into_iter().for_each(Waker::wake);
        let response = response.await;
        leave.1 = None;
        response.map_err(|_| self.broken().unwrap_or_else(closed))
    }
}

impl<Q, A> Drop for Multiplexer<Q, A> {
    fn drop(&mut self) {
        self.calls.lock().end(closed());
    }
}

fn closed() -> Broken {
    Broken { status: Status::unavailable("the stream was closed"), was_open: true }
}

/// Hands the responses to their callers, and returns the status with which the stream ends.
async fn receive<Q, A>(
    responses: impl Stream<Item = Result<Vec<(u64, A)>, Status>>,
    calls: &Mutex<Calls<Q, A>>,
) -> Status {
    let mut responses = pin!(responses);
    loop {
        let message = match responses.next().await {
            Some(Ok(message)) => message,
            Some(Err(status)) => return status,
            None => return closed().status,
        };
        let mut calls = calls.lock();
        for (sequence, response) in message {
            // The caller may have left.
            calls.waiting.remove(&sequence).map(|call| call.reply.send(response));
        }
    }
}

/// Serves a stream in a new task, and returns its responses. `start` returns the encoded size of a request and the future that
/// answers it.
///
/// No message is read while the unanswered requests weigh `window_bytes`, so flow control slows down a caller that sends too fast or
/// does not read. If `requests` fails, the earlier requests are still answered before the error ends the stream. If the responses are
/// dropped, all requests are canceled.
pub fn serve<Q: Send, A: Send + 'static, F: Future<Output = A> + Send>(
    requests: impl Stream<Item = Result<Vec<Q>, Status>> + Send + 'static,
    window_bytes: usize,
    start: impl Fn(Q) -> (usize, F) + Send + 'static,
) -> BoxStream<'static, Result<Vec<A>, Status>> {
    let (responses, mut ready) = mpsc::channel(1);
    let serving = AbortOnDropHandle::new(tokio::spawn(async move {
        let (mut requests, mut running) = (pin!(requests), FuturesUnordered::new());
        let (mut done, mut done_weight, mut weight) = (Vec::new(), 0, 0);
        let mut end: Option<Result<(), Status>> = None;
        loop {
            tokio::select! {
                biased;
                Some((its_weight, response)) = running.next() => {
                    done_weight += its_weight;
                    done.push(response);
                }
                Ok(room) = responses.reserve(), if !done.is_empty() => {
                    weight -= std::mem::take(&mut done_weight);
                    room.send(Ok(std::mem::take(&mut done)));
                }
                message = requests.next(), if end.is_none() && weight < window_bytes => match message {
                    Some(Ok(message)) => for (bytes, answering) in message.into_iter().map(&start) {
                        weight += bytes + FUTURE_BYTES;
                        running.push(futures::future::join(std::future::ready(bytes + FUTURE_BYTES), answering));
                    },
                    Some(Err(status)) => end = Some(Err(status)),
                    None => end = Some(Ok(())),
                },
                else => break,
            }
        }
        if let Some(Err(status)) = end {
            // The caller may have left.
            drop(responses.send(Err(status)).await);
        }
    }));
    futures::stream::poll_fn(move |context| {
        let _canceled_with_this_stream = &serving;
        ready.poll_recv(context)
    })
    .boxed()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use futures::FutureExt;
    use futures::future::join_all;
    use tokio::time::{sleep, timeout};

    use super::*;

    type Seen = Arc<Mutex<Vec<Vec<u64>>>>;

    /// A server that takes as many milliseconds as a request says, and responds with that number. A message with 0 breaks the stream.
    fn echo() -> (Multiplexer<u64, u64>, Seen) {
        let seen = Seen::default();
        let messages = seen.clone();
        let check = move |message: Vec<(u64, u64)>| {
            messages.lock().push(message.iter().map(|(_, request)| *request).collect());
            if message.iter().any(|(_, request)| *request == 0) {
                Err(Status::aborted("zero"))
            } else {
                Ok(message)
            }
        };
        let answer = |(sequence, ms)| (1, sleep(Duration::from_millis(ms)).map(move |()| (sequence, ms)));
        (Multiplexer::open(|outgoing| async move { Ok(serve(outgoing.map(check), 1 << 20, answer)) }), seen)
    }

    #[tokio::test(start_paused = true)]
    async fn concurrent_calls_share_messages_and_do_not_wait_for_each_other() {
        let (stream, seen) = echo();
        let begun = tokio::time::Instant::now();
        let call = async |(ms, bytes)| (stream.call(ms, bytes).await.unwrap(), begun.elapsed().as_millis());
        let calls = [(30, 1), (10, 1), (20, 2 * MESSAGE_BYTES), (5, 1)];
        assert_eq!(join_all(calls.map(call)).await, [(30, 30), (10, 10), (20, 20), (5, 5)]);
        assert_eq!(*seen.lock(), [vec![30, 10], vec![20], vec![5]]);
    }

    #[tokio::test(start_paused = true)]
    async fn abandoned_calls_are_forgotten() {
        let (stream, seen) = echo();
        assert!(stream.call(7, 1).now_or_never().is_none());
        timeout(Duration::from_millis(1), stream.call(8, 1)).await.unwrap_err();
        assert!(stream.calls.lock().waiting.is_empty());
        assert_eq!(stream.call(9, 1).await.unwrap(), 9);
        assert_eq!(*seen.lock(), [[8], [9]]);
    }

    #[tokio::test(start_paused = true)]
    async fn earlier_requests_are_answered_before_an_error_ends_the_stream() {
        let (stream, _) = echo();
        let results = join_all([50, 0, 1].map(|ms| stream.call(ms, MESSAGE_BYTES))).await;
        let results: Vec<_> =
            results.into_iter().map(|it| it.map_err(|it| it.status.message().to_owned())).collect();
        assert_eq!(results, [Ok(50), Err("zero".to_owned()), Err("zero".to_owned())]);
        assert!(stream.call(1, 1).await.unwrap_err().was_open);
    }

    #[tokio::test(start_paused = true)]
    async fn server_stops_reading_from_a_caller_that_does_not_read_but_finishes_its_requests() {
        let (started, finished) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
        let counters = (started.clone(), finished.clone());
        let answer = move |()| {
            counters.0.fetch_add(1, Ordering::Relaxed);
            let finished = counters.1.clone();
            (0, sleep(Duration::from_millis(1)).map(move |()| finished.fetch_add(1, Ordering::Relaxed)))
        };
        let mut responses = serve(futures::stream::repeat(Ok(vec![()])), 10 * FUTURE_BYTES, answer);
        sleep(Duration::from_secs(1)).await;
        let count = started.load(Ordering::Relaxed);
        assert!((10..=20).contains(&count) && finished.load(Ordering::Relaxed) == count, "{count}");
        responses.next().await.unwrap().unwrap();
        sleep(Duration::from_secs(1)).await;
        assert!(started.load(Ordering::Relaxed) > count);
    }
}
