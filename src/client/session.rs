//! Pipelined requests on a bidirectional stream. If the stream breaks, the requests in flight are resent to another node.
//!
//! The session numbers its requests, and the responses arrive in the same order. Sending blocks while the maximum number of
//! requests (the *window*) is in flight.
//!
//! Suppose that requests 1 to 5 have been sent, and responses 1 and 2 have arrived. Then the connection breaks, or the node
//! reports that it cannot serve the next request. The session opens a new stream at the next endpoint, and resends requests 3 to
//! 5 with the same numbers.
//!
//! Imports and verification streams both use [`Session`]; a [`SessionSpec`] holds what differs between them.

use std::collections::VecDeque;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Response, Status, Streaming};

use super::endpoints::Target;
use super::retry::{Attempts, Kind, timed_out};
use super::{Client, ClientError};

/// A call that opens a stream.
pub(super) type Opening<Answer> = BoxFuture<'static, Result<Response<Streaming<Answer>>, Status>>;

/// The parameters that distinguish one kind of session from another.
#[derive(Debug)]
pub(super) struct SessionSpec<Request, Answer> {
    /// The retry semantics of a request.
    pub kind: Kind,
    /// What error messages call the session and a single request.
    pub names: (&'static str, &'static str),
    /// Maximum number of requests in flight.
    pub window: usize,
    /// How long to wait for a response before the next endpoint is tried.
    pub response_timeout: Duration,
    /// Whether time spent waiting for a response on a live connection counts toward the client's deadline.
    pub wait_counts_toward_deadline: bool,
    /// Opens the stream at a node.
    pub open: fn(&Client, Channel, tonic::Request<ReceiverStream<Request>>) -> Opening<Answer>,
    /// Returns the number of the request that a response belongs to.
    pub number: fn(&Answer) -> u64,
    /// Returns the error in a response, if the request should be retried at another node.
    pub failure: fn(&Answer) -> Option<Status>,
}

/// Pipelined requests, numbered from 1. Dropping the session stops it after the requests already sent.
#[derive(Debug)]
pub struct Session<Request, Answer> {
    pub(super) client: Client,
    spec: SessionSpec<Request, Answer>,
    sent: u64,
    in_flight: VecDeque<Request>,
    stream: Option<Stream<Request, Answer>>,
}

/// The session's current stream to one node.
#[derive(Debug)]
struct Stream<Request, Answer> {
    target: Target,
    sender: mpsc::Sender<Request>,
    answers: Streaming<Answer>,
}

impl<Request: Clone, Answer> Session<Request, Answer> {
    /// Creates a session. The stream is opened when the first response is awaited.
    pub(super) fn new(client: &Client, spec: SessionSpec<Request, Answer>) -> Self {
        Self { client: client.clone(), spec, sent: 0, in_flight: VecDeque::new(), stream: None }
    }

    /// The number of the next request.
    pub(super) fn next_number(&self) -> u64 {
        self.sent + 1
    }

    /// Sends a request under the next number. If the window is full, waits for responses and returns them.
    pub(super) async fn push(&mut self, request: Request) -> Result<Vec<Answer>, ClientError> {
        self.sent += 1;
        self.in_flight.push_back(request.clone());
        if let Some(stream) = &self.stream {
            // The channel has capacity for the whole window, so this fails only if the stream broke. Waiting for the response
            // detects that and resends the request.
            let _ = stream.sender.try_send(request);
        }
        let mut answers = Vec::new();
        while self.in_flight.len() > self.spec.window.max(1) {
            answers.extend(self.answer().await?);
        }
        Ok(answers)
    }

    /// Waits for the response to the oldest request in flight. Returns `None` if no request is in flight.
    ///
    /// # Errors
    /// When the server refused the request or the stream as a whole, or no endpoint responded within the client's
    /// deadline.
    pub async fn answer(&mut self) -> Result<Option<Answer>, ClientError> {
        if self.in_flight.is_empty() {
            return Ok(None);
        }
        let mut attempts = Attempts::new(self.spec.kind, self.client.options.deadline);
        loop {
            let target = match &self.stream {
                Some(stream) => stream.target.clone(),
                None => attempts.target(&self.client),
            };
            let status = match self.attempt(&target, &mut attempts).await {
                Ok(answer) => {
                    self.client.endpoints.mark_reached();
                    self.in_flight.pop_front();
                    return Ok(Some(answer));
                }
                Err(status) => status,
            };
            self.stream = None;
            let client = self.client.clone();
            tokio::time::sleep(client.retry_delay(&mut attempts, &target, &status).await?).await;
        }
    }

    /// Waits for all outstanding responses, and ends the session.
    ///
    /// # Errors
    /// As [`Session::answer`].
    pub async fn finish(mut self) -> Result<Vec<Answer>, ClientError> {
        let mut answers = Vec::new();
        while let Some(answer) = self.answer().await? {
            answers.push(answer);
        }
        Ok(answers)
    }

    /// Waits for one response on the stream, opening it first if necessary.
    async fn attempt(&mut self, target: &Target, attempts: &mut Attempts) -> Result<Answer, Status> {
        let due = self.next_number() - self.in_flight.len() as u64;
        let (session, request) = self.spec.names;
        let limit = attempts.remaining().min(self.client.options.attempt_timeout);
        if self.stream.is_none() {
            let opened = timeout(limit, self.open(target)).await;
            self.stream = Some(opened.map_err(|_| timed_out(target, limit))??);
        }
        let stream = self.stream.as_mut().expect("it was opened above");
        let (response_timeout, begun) = (self.spec.response_timeout, Instant::now());
        let limit = if self.spec.wait_counts_toward_deadline {
            attempts.remaining().min(response_timeout)
        } else {
            response_timeout
        };
        let answer = timeout(limit, stream.answers.message()).await;
        if !self.spec.wait_counts_toward_deadline {
            attempts.extend_deadline(begun.elapsed());
        }
        match answer {
            Ok(Ok(Some(answer))) if (self.spec.number)(&answer) == due => {
                (self.spec.failure)(&answer).map_or(Ok(answer), Err)
            }
            Ok(Ok(Some(_))) => {
                Err(Status::internal(format!("the node responded to a different {request} than expected")))
            }
            Ok(Ok(None)) => Err(Status::unavailable(format!("the node ended the {session} early"))),
            Ok(Err(status)) => Err(status),
            Err(_) => Err(timed_out(target, limit)),
        }
    }

    /// Opens a stream and resends every request in flight on it.
    async fn open(&self, target: &Target) -> Result<Stream<Request, Answer>, Status> {
        let capacity = self.in_flight.len().max(self.spec.window) + 1;
        let (sender, requests) = mpsc::channel(capacity);
        for request in &self.in_flight {
            let _ = sender.try_send(request.clone());
        }
        let mut requests = tonic::Request::new(ReceiverStream::new(requests));
        self.client.add_headers(requests.metadata_mut());
        let answers = (self.spec.open)(&self.client, target.channel.clone(), requests).await?;
        self.client.learn(self.spec.kind, answers.metadata());
        Ok(Stream { target: target.clone(), sender, answers: answers.into_inner() })
    }
}
