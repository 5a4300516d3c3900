//! The retry loop: decides which failures are retried, at which endpoint, and after what backoff.

use std::future::Future;
use std::time::Duration;

use dancu_messages::api;
use dancu_proto::registry::ErrorReason;
use rand::RngExt;
use tokio::time::Instant;
use tonic::metadata::MetadataMap;
use tonic::{Code, Request, Response, Status};

use super::connect_failure::{ConnectFailure, ConnectFailures, cause};
use super::endpoints::Target;
use super::error::local_status;
use super::{Client, ClientError};

/// Upper bound of the first backoff. It doubles after each pass over all endpoints.
const INITIAL_BACKOFF: Duration = Duration::from_millis(25);
/// Upper bound of any backoff.
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// A shorter attempt is not worthwhile, because it would probably end with an unknown outcome.
const MIN_ATTEMPT_TIME: Duration = Duration::from_millis(20);

/// The kind of a call, which determines whether it is safe to retry and how long an attempt may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A read, which has no effect.
    Read,
    /// A read that its caller can do without, so it does not wait for a node to start.
    Probe,
    /// A write with a request id. A retry returns the first response again.
    Write,
    /// A search, whose duration is unknown. Each attempt gets more time than all earlier ones together.
    Search,
    /// A read of a node's whole state. An attempt is expensive, so it gets the whole deadline.
    LongRead,
    /// A cluster change that is not idempotent. It is retried only if it certainly was not carried out.
    Once,
}

/// How an attempt failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    /// The request never reached a node, or a node refused it before doing anything.
    NotDone,
    /// The response was lost, or the node did not know the outcome.
    Lost,
    /// Another attempt would return the same error.
    Final,
}

impl Failure {
    /// Classifies the status of an attempt at a call of this kind.
    pub fn of(kind: Kind, status: &Status, error: &ClientError) -> Self {
        match error.reason() {
            ErrorReason::Overloaded => return Self::NotDone,
            // A lagging node may not know yet that the recovery was confirmed.
            ErrorReason::RecoveryUnconfirmed | ErrorReason::OtherCluster => return Self::NotDone,
            // For an operator's call, a node returns this error before it acts. A write, however, may have been forwarded before
            // the node stopped.
            ErrorReason::NotReady if kind == Kind::Once || error.referral().is_some() => {
                return Self::NotDone;
            }
            ErrorReason::Unspecified => {}
            ErrorReason::NoQuorum
            | ErrorReason::StalenessExceeded
            | ErrorReason::NotReady
            | ErrorReason::Deadline
            | ErrorReason::AuditUnavailable
            | ErrorReason::NodeFault => return Self::Lost,
            _ => return Self::Final,
        }
        if never_connected(status) {
            return Self::NotDone;
        }
        match status.code() {
            Code::ResourceExhausted => Self::NotDone,
            Code::Unavailable
            | Code::Cancelled
            | Code::DeadlineExceeded
            | Code::Aborted
            | Code::Internal
            | Code::Unknown => Self::Lost,
            _ => Self::Final,
        }
    }

    /// Whether a call of this kind is retried.
    pub fn may_retry(self, kind: Kind) -> bool {
        match self {
            Self::NotDone => true,
            Self::Lost => kind != Kind::Once,
            Self::Final => false,
        }
    }
}

/// True if the connection was refused or never opened, so that nothing was sent.
fn never_connected(status: &Status) -> bool {
    cause::<tonic::ConnectError>(status).is_some()
}

/// The retry state of one call: counts the attempts and computes the backoff.
#[derive(Debug)]
pub(super) struct Attempts {
    kind: Kind,
    begun: Instant,
    allowed: Duration,
    count: u32,
    tried: Vec<String>,
    connect_failures: ConnectFailures,
    maybe_done: bool,
    /// The central nodes to try next; `None` until a node refers the call to them.
    referred: Option<std::vec::IntoIter<Target>>,
}

impl Attempts {
    /// Starts a call that may take `allowed` in total.
    pub fn new(kind: Kind, allowed: Duration) -> Self {
        Self {
            kind,
            begun: Instant::now(),
            allowed,
            count: 0,
            tried: Vec::new(),
            connect_failures: ConnectFailures::default(),
            maybe_done: false,
            referred: None,
        }
    }

    /// Picks the node for the next attempt.
    pub fn target(&mut self, client: &Client) -> Target {
        self.referred.as_mut().and_then(Iterator::next).unwrap_or_else(|| client.endpoints.choose(self.kind))
    }

    /// The time left until the deadline.
    pub fn remaining(&self) -> Duration {
        self.allowed.saturating_sub(self.begun.elapsed())
    }

    /// Extends the deadline, so that `spent` does not count against it.
    pub fn extend_deadline(&mut self, spent: Duration) {
        self.begun += spent;
    }

    /// Records a failed attempt, fails over to the next endpoint, and returns the backoff before the next attempt.
    ///
    /// # Errors
    /// The error of the call, if another attempt would not help or there is no time for it.
    fn next(
        &mut self,
        client: &Client,
        target: &Target,
        failure: Failure,
        (error, obstacle): (ClientError, Option<ConnectFailure>),
    ) -> Result<Duration, ClientError> {
        if failure == Failure::Final {
            return Err(self.rejected(error));
        }
        if !failure.may_retry(self.kind) {
            return Err(error.not_retryable());
        }
        self.maybe_done |= failure == Failure::Lost;
        if !self.tried.contains(&target.address) {
            self.tried.push(target.address.clone());
        }
        let endpoints = &client.endpoints;
        let unknown = self.maybe_done && matches!(self.kind, Kind::Write | Kind::Once);
        // A first referral is no failure of the endpoint. A second one is, because no central node has served the call.
        let referred = error.referral().filter(|_| target.is_endpoint()).map(|to| endpoints.referred(to));
        if referred.is_some_and(|to| self.referred.replace(to.into_iter()).is_none()) || !target.is_endpoint()
        {
            let pause = error.retry_after().filter(|_| error.reason() == ErrorReason::Overloaded);
            return self.within_deadline(pause.unwrap_or_default(), error, unknown);
        }
        self.count += 1;
        self.connect_failures.record(&target.address, obstacle);
        endpoints.fail_over(target, error.reason() != ErrorReason::Unspecified);
        let waited = if self.kind == Kind::Probe { Duration::MAX } else { self.begun.elapsed() };
        if self.connect_failures.should_give_up(endpoints.len(), waited, endpoints.was_reached()) {
            return Err(ClientError::unreachable(self.connect_failures.message(), unknown));
        }
        self.within_deadline(self.pause(endpoints.len(), &error), error, unknown)
    }

    fn within_deadline(
        &self,
        pause: Duration,
        error: ClientError,
        unknown: bool,
    ) -> Result<Duration, ClientError> {
        if pause + MIN_ATTEMPT_TIME < self.remaining() {
            return Ok(pause);
        }
        Err(error.exhausted(&self.tried, self.allowed, unknown))
    }

    /// There is no backoff before an endpoint that has not been tried in this pass, unless an overloaded server asks for one:
    /// that request applies to the whole cluster.
    fn pause(&self, endpoints: usize, error: &ClientError) -> Duration {
        let round = u32::try_from(endpoints).unwrap_or(u32::MAX);
        let asked_to_wait = error.retry_after().unwrap_or_default();
        if !self.count.is_multiple_of(round) {
            let overloaded = error.reason() == ErrorReason::Overloaded;
            return if overloaded { asked_to_wait } else { Duration::ZERO };
        }
        let doublings = (self.count / round - 1).min(10);
        let longest = INITIAL_BACKOFF.saturating_mul(1 << doublings).min(MAX_BACKOFF);
        longest.mul_f64(jitter()).max(asked_to_wait)
    }

    /// The error of a rejected call. A node checks the quota before it looks up the request id, and a node of an earlier release
    /// may not know the method. After these errors, an earlier attempt may still have been applied.
    fn rejected(&self, error: ClientError) -> ClientError {
        let is_unchecked = error.reason() == ErrorReason::Quota || error.code() == Code::Unimplemented;
        let is_open = self.kind == Kind::Write && self.maybe_done && is_unchecked;
        if is_open { error.after_unknown_attempt() } else { error }
    }
}

/// A random factor, so that clients that failed together do not retry together.
#[expect(clippy::disallowed_methods, reason = "only the pause between two attempts depends on it")]
fn jitter() -> f64 {
    rand::rng().random_range(0.5..1.0)
}

impl Client {
    /// Executes a call: sends the same request until it gets a response or a final error, or the deadline passes. Each endpoint
    /// has one channel per certificate, and a write stream; `channel` selects which one to use.
    pub(super) async fn call<Via: Clone, Req, Res, Sent>(
        &self,
        channel: impl Fn(&Target) -> &Via,
        kind: Kind,
        request: Req,
        send: impl Fn(Via, Request<Req>) -> Sent,
    ) -> Result<Res, ClientError>
    where
        Req: Clone,
        Sent: Future<Output = Result<Response<Res>, Status>>,
    {
        let mut attempts = Attempts::new(kind, self.options.deadline);
        loop {
            let target = attempts.target(self);
            let timeout = self.attempt_timeout(kind, &attempts);
            let mut attempt = Request::new(request.clone());
            attempt.set_timeout(timeout);
            self.add_headers(attempt.metadata_mut());
            let status = match tokio::time::timeout(timeout, send(channel(&target).clone(), attempt)).await {
                Ok(Ok(response)) => {
                    self.endpoints.mark_reached();
                    self.learn(kind, response.metadata());
                    return Ok(response.into_inner());
                }
                Ok(Err(status)) if cause::<tonic::TimeoutExpired>(&status).is_none() => status,
                Ok(Err(_)) | Err(_) => timed_out(&target, timeout),
            };
            tokio::time::sleep(self.retry_delay(&mut attempts, &target, &status).await?).await;
        }
    }

    /// Records the cluster id from a response and, for a write, the leader's address.
    pub(super) fn learn(&self, kind: Kind, answer: &MetadataMap) {
        self.cluster.learn(answer);
        if kind == Kind::Write {
            self.endpoints.learn_leader(answer);
        }
    }

    /// Handles an attempt that failed with `status`, and returns the backoff before the next endpoint is tried.
    ///
    /// # Errors
    /// The error of the call, if there is no next attempt.
    pub(super) async fn retry_delay(
        &self,
        attempts: &mut Attempts,
        target: &Target,
        status: &Status,
    ) -> Result<Duration, ClientError> {
        let obstacle = self.obstacle(target, status).await;
        let error = ClientError::from_status(status);
        let failure = match &obstacle {
            Some(_) => Failure::NotDone,
            None => Failure::of(attempts.kind, status, &error),
        };
        attempts.next(self, target, failure, (error, obstacle))
    }

    fn attempt_timeout(&self, kind: Kind, attempts: &Attempts) -> Duration {
        match kind {
            Kind::Once | Kind::LongRead => attempts.remaining(),
            Kind::Search => {
                let elapsed = self.options.deadline.saturating_sub(attempts.remaining());
                attempts.remaining().min(self.options.attempt_timeout.saturating_add(elapsed))
            }
            Kind::Read | Kind::Probe | Kind::Write => attempts.remaining().min(self.options.attempt_timeout),
        }
    }
}

/// The status for an attempt that timed out.
pub(super) fn timed_out(target: &Target, waited: Duration) -> Status {
    let message = api::ClientAttemptTimedOut { address: &target.address, waited_ms: waited.as_millis() };
    local_status(Code::DeadlineExceeded, ErrorReason::Unspecified, &message.into())
}
