//! Retries of a call: decides which failures are retried, where, and when.

use std::future::Future;
use std::time::Duration;

use dancu_proto::registry::ErrorReason;
use rand::RngExt;
use tokio::time::Instant;
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status};

use super::endpoints::Target;
use super::obstacle::{Obstacle, Obstacles, cause};
use super::{Client, ClientError};

/// The upper limit of the first pause. It is doubled after each round over all endpoints.
const FIRST_PAUSE: Duration = Duration::from_millis(25);
/// The upper limit of all pauses.
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// A shorter attempt is not worthwhile, because it would probably end with an unknown outcome.
const SHORTEST_ATTEMPT: Duration = Duration::from_millis(20);

/// The effect of repeating a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A read: no effect.
    Read,
    /// A write with a request id: it returns the first answer again.
    Write,
    /// A read of a node's whole state: each attempt is expensive, so it gets the whole deadline.
    LongRead,
    /// A change of the cluster, which might happen twice. It is repeated only if it certainly was not sent.
    Once,
}

/// The failure of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    /// It never reached a node, or a node refused it before doing anything.
    NotDone,
    /// The answer was lost, or the node did not know the outcome.
    Lost,
    /// The error is final: another attempt would return the same.
    Final,
}

impl Failure {
    /// Classifies the status of an attempt at a call of this kind.
    pub fn of(kind: Kind, status: &Status, error: &ClientError) -> Self {
        match error.reason() {
            ErrorReason::Overloaded => return Self::NotDone,
            // A node that is behind may not know yet that the recovery was confirmed.
            ErrorReason::RecoveryUnconfirmed | ErrorReason::OtherCluster => return Self::NotDone,
            // For an operator's call, a node reports this before it acts. But it may have forwarded a write before it
            // stopped.
            ErrorReason::NotReady if kind == Kind::Once => return Self::NotDone,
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

/// Counts the attempts of a call, and determines the pauses.
#[derive(Debug)]
pub(super) struct Attempts {
    kind: Kind,
    begun: Instant,
    allowed: Duration,
    count: u32,
    asked: Vec<String>,
    obstacles: Obstacles,
    maybe_done: bool,
}

impl Attempts {
    /// A call with this time limit.
    pub fn new(kind: Kind, allowed: Duration) -> Self {
        Self {
            kind,
            begun: Instant::now(),
            allowed,
            count: 0,
            asked: Vec::new(),
            obstacles: Obstacles::default(),
            maybe_done: false,
        }
    }

    /// The time left until the deadline.
    pub fn remaining(&self) -> Duration {
        self.allowed.saturating_sub(self.begun.elapsed())
    }

    /// Takes time out of the account.
    pub fn excuse(&mut self, spent: Duration) {
        self.begun += spent;
    }

    /// Records a failed attempt, moves on to the next endpoint, and returns the pause before the next attempt.
    ///
    /// # Errors
    /// The error of the call, if another attempt would not help or there is no time for it.
    fn next(
        &mut self,
        client: &Client,
        target: &Target,
        failure: Failure,
        (error, obstacle): (ClientError, Option<Obstacle>),
    ) -> Result<Duration, ClientError> {
        if failure == Failure::Final {
            return Err(self.refused(error));
        }
        if !failure.may_retry(self.kind) {
            return Err(error.once());
        }
        self.count += 1;
        self.maybe_done |= failure == Failure::Lost;
        if !self.asked.contains(&target.address) {
            self.asked.push(target.address.clone());
        }
        self.obstacles.note(&target.address, obstacle);
        let endpoints = &client.endpoints;
        endpoints.leave(target, error.reason() != ErrorReason::Unspecified);
        let unknown = self.maybe_done && matches!(self.kind, Kind::Write | Kind::Once);
        if self.obstacles.are_final(endpoints.len(), self.begun.elapsed(), endpoints.was_reached()) {
            return Err(ClientError::unreachable(self.obstacles.told(), unknown));
        }
        let pause = self.pause(endpoints.len(), &error);
        if pause + SHORTEST_ATTEMPT < self.remaining() {
            return Ok(pause);
        }
        Err(error.exhausted(&self.asked, self.allowed, unknown))
    }

    /// There is no pause before an endpoint that was not tried in this round, unless an overloaded server requests one:
    /// that request is meant for the whole cluster.
    fn pause(&self, endpoints: usize, error: &ClientError) -> Duration {
        let round = u32::try_from(endpoints).unwrap_or(u32::MAX);
        let asked_to_wait = error.retry_after().unwrap_or_default();
        if !self.count.is_multiple_of(round) {
            let overloaded = error.reason() == ErrorReason::Overloaded;
            return if overloaded { asked_to_wait } else { Duration::ZERO };
        }
        let doublings = (self.count / round - 1).min(10);
        let longest = FIRST_PAUSE.saturating_mul(1 << doublings).min(LONGEST_PAUSE);
        longest.mul_f64(jitter()).max(asked_to_wait)
    }

    /// The error of a rejected call. The quota is checked before the request id, so an earlier attempt may have been
    /// applied.
    fn refused(&self, error: ClientError) -> ClientError {
        let is_open = self.kind == Kind::Write && self.maybe_done && error.reason() == ErrorReason::Quota;
        if is_open { error.in_doubt() } else { error }
    }
}

/// A random factor, so that clients that failed together do not retry together.
#[expect(clippy::disallowed_methods, reason = "only the pause between two attempts depends on it")]
fn jitter() -> f64 {
    rand::rng().random_range(0.5..1.0)
}

impl Client {
    /// Executes a call: attempts with the same request until an answer, a final error or the deadline. Each endpoint has a
    /// connection for every certificate, of which `channel` chooses one.
    pub(super) async fn call<Req, Res, Sent>(
        &self,
        channel: impl Fn(&Target) -> &Channel,
        kind: Kind,
        request: Req,
        send: impl Fn(Channel, Request<Req>) -> Sent,
    ) -> Result<Res, ClientError>
    where
        Req: Clone,
        Sent: Future<Output = Result<Response<Res>, Status>>,
    {
        let mut attempts = Attempts::new(kind, self.options.deadline);
        loop {
            let target = self.endpoints.choose(kind);
            let timeout = self.attempt_timeout(kind, &attempts);
            let mut attempt = Request::new(request.clone());
            attempt.set_timeout(timeout);
            self.cluster.name(attempt.metadata_mut());
            let status = match tokio::time::timeout(timeout, send(channel(&target).clone(), attempt)).await {
                Ok(Ok(response)) => {
                    self.endpoints.reached();
                    self.learn(kind, response.metadata());
                    return Ok(response.into_inner());
                }
                Ok(Err(status)) if cause::<tonic::TimeoutExpired>(&status).is_none() => status,
                Ok(Err(_)) | Err(_) => hung(&target, timeout),
            };
            tokio::time::sleep(self.after(&mut attempts, &target, &status).await?).await;
        }
    }

    /// Notes what an answer says of the cluster.
    pub(super) fn learn(&self, kind: Kind, answer: &MetadataMap) {
        self.cluster.learn(answer);
        if kind == Kind::Write {
            self.endpoints.learn_leader(answer);
        }
    }

    /// The pause after an attempt that failed with `status`, before the next one at the next endpoint.
    ///
    /// # Errors
    /// The error of the call, if there is no next attempt.
    pub(super) async fn after(
        &self,
        attempts: &mut Attempts,
        target: &Target,
        status: &Status,
    ) -> Result<Duration, ClientError> {
        let obstacle = self.obstacle(target, status).await;
        let error = ClientError::answered(status);
        let failure = match &obstacle {
            Some(_) => Failure::NotDone,
            None => Failure::of(attempts.kind, status, &error),
        };
        attempts.next(self, target, failure, (error, obstacle))
    }

    fn attempt_timeout(&self, kind: Kind, attempts: &Attempts) -> Duration {
        match kind {
            Kind::Once | Kind::LongRead => attempts.remaining(),
            Kind::Read | Kind::Write => attempts.remaining().min(self.options.attempt_timeout),
        }
    }
}

/// The status for a node that did not answer.
pub(super) fn hung(target: &Target, waited: Duration) -> Status {
    let waited = waited.as_millis();
    Status::deadline_exceeded(format!("{} did not answer within {waited} ms", target.address))
}
