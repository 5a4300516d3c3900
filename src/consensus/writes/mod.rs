//! The write path, from any node to the leader's log.
//!
//! | file | contents |
//! |---|---|
//! | this file | the handle, which forwards a write to the leader and retries it |
//! | `proposer` | the leader's write queue, and computing the changes that each write makes |
//! | `bulk` | making imports, streams and background tasks yield to interactive calls |
//! | `time` | advancing the log's time for a historical read |
//! | `version` | raising the cluster version |

pub mod bulk;
pub mod proposer;
mod time;
pub mod version;

use std::sync::Arc;
use std::time::Duration;

use dancu_messages::Message;
use dancu_proto::cluster::Member;
use dancu_proto::error::reject;
use dancu_proto::registry::ErrorReason;
use dancu_proto::store::{Command, Reply, reply};
use dancu_runtime::trace::{self, Stage};
use tokio::time::Instant;

use self::bulk::credit::Credit;
use self::proposer::{Proposer, Submission};
use self::version::ClusterVersion;
use crate::context::Context;
use crate::engine::leader;
use crate::error::{Error, ProposeError, not_applied, timeout_error};
use crate::health::stall::Stalls;
use crate::peers::forward::Class;
use crate::reads::Reader;

/// Delay before a write is retried. A new leader ends the delay early.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The retry delay that an overloaded node returns.
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// The handle for writing.
pub struct Writer {
    pub(crate) context: Arc<Context>,
    pub(crate) stalls: Stalls,
    pub(crate) reader: Reader,
    /// The write queue, used while this node is the leader.
    pub(crate) proposer: Proposer,
    pub(crate) version: Arc<ClusterVersion>,
    /// How much bulk work may be in flight.
    pub credit: Credit,
    /// Held while a no-op entry advances the log's time.
    pub(crate) advancing_time: tokio::sync::Mutex<()>,
}

impl Writer {
    /// Proposes a command on this node. Leader only.
    pub async fn propose(&self, command: Command, deadline: Instant) -> Result<Reply, ProposeError> {
        self.propose_encoded(command.into(), deadline).await
    }

    /// Like [`Writer::propose`], for a command that is already encoded.
    pub async fn propose_encoded(
        &self,
        mut command: Submission,
        deadline: Instant,
    ) -> Result<Reply, ProposeError> {
        if let Some(what) = self.context.fault.what() {
            return Err(ProposeError::Stopped(what));
        }
        if let Some(why) = self.context.unresolved_divergence() {
            return Err(ProposeError::InDoubt(why));
        }

        if dancu_domain::level::is_read_only(self.context.state.level())
            && !command.command().writes().is_empty()
            && let Some(blocked) = Box::pin(self.version.raise_for_write(deadline)).await?
        {
            return Ok(blocked);
        }

        self.proposer.submit_encoded(command, deadline).await
    }

    /// Submits a command to the leader, which may be this node, and returns the state machine's
    /// reply.
    ///
    /// Retries with the same request id until `deadline`. An attempt with an unknown outcome may
    /// have been applied; the request table then returns its reply to the next attempt.
    ///
    /// # Errors
    /// - [`Error::NoQuorum`] if the deadline passes, or at once if this node has long been cut off;
    ///   the message says whether the write may still take effect.
    /// - [`Error::ClusterState`] while the cluster has a node of an earlier version that does not
    ///   support such a write.
    pub async fn write(&self, command: Command, deadline: Instant) -> Result<Reply, Error> {
        self.submit(&mut command.into(), deadline).await
    }

    /// Like [`Writer::write`], for a caller that still needs the command afterwards.
    pub async fn submit(&self, command: &mut Submission, deadline: Instant) -> Result<Reply, Error> {
        self.reader.reaches_a_leader()?;
        self.version.check_allows(command.command(), deadline).await?;

        let mut unknown = None;
        let mut divergence = None;
        loop {
            if let Err(fault) = self.context.in_service().and_then(|()| self.stalls.check_responsive()) {
                return Err(if unknown.is_some() { timeout_error(unknown) } else { fault });
            }

            match self.attempt(command, deadline).await {
                Ok(reply) => return Ok(reply),
                Err(ProposeError::Overloaded) if unknown.is_none() && command.may_shed => {
                    return Err(Error::Overloaded { retry_after: RETRY_AFTER });
                }
                // Only final if no earlier attempt has an unknown outcome, because a former leader
                // may have appended the command.
                Err(ProposeError::TooNew) if unknown.is_none() => return Err(too_new()),
                Err(ProposeError::Stopped(why)) if unknown.is_none() => return Err(Error::NotReady(why)),
                Err(ProposeError::Denied(why)) if unknown.is_none() => return Ok(denied(why)),
                Err(ProposeError::Stopped(_) | ProposeError::Denied(_)) => {
                    return Err(timeout_error(unknown));
                }
                Err(ProposeError::Unknown(why)) => unknown = Some(why),
                // A quorum may resolve the divergence soon.
                Err(ProposeError::InDoubt(why)) => divergence = Some(why),
                Err(ProposeError::NotLeader(_) | ProposeError::Overloaded | ProposeError::TooNew) => {}
            }

            // A write that has been sent keeps its deadline, because giving up would leave its
            // outcome unknown.
            let is_cut_off = unknown.is_none() && self.reader.reaches_a_leader().is_err();
            if is_cut_off || Instant::now() + RETRY_DELAY >= deadline {
                return Err(match (unknown, divergence) {
                    (None, Some(why)) => not_applied(&why),
                    (unknown, divergence) => timeout_error(divergence.or(unknown)),
                });
            }

            let _stage = trace::enter(Stage::LeaderWait);
            self.context.leader_changed(RETRY_DELAY).await;
        }
    }

    /// Forwards a command to the leader. A leader of release 0.3.0 rejects the sender as an unknown
    /// field. It keeps no audit records of writes, so it gets the command again without the sender.
    async fn forward(
        &self,
        leader: &Member,
        command: &mut Submission,
        deadline: Instant,
    ) -> Result<Reply, ProposeError> {
        let time_left = || deadline.saturating_duration_since(Instant::now());
        let class = if command.credit.is_some() { Class::Bulk } else { Class::Interactive };
        match self.context.calls.forward_encoded(leader, class, command.encoded().clone(), time_left()).await
        {
            Err(ProposeError::TooNew) if command.command().sender.is_some() => {
                let without_sender = Command { sender: None, ..command.command().clone() };
                self.context.calls.forward(leader, &without_sender, time_left()).await
            }
            result => result,
        }
    }

    async fn attempt(&self, command: &mut Submission, deadline: Instant) -> Result<Reply, ProposeError> {
        let Some(id) = self.context.leader() else { return Err(ProposeError::NotLeader(None)) };

        let proposal = async {
            if id == self.context.identity.node_id {
                return self.propose_encoded(command.for_attempt(), deadline).await;
            }

            let member = self.context.find_member(id).ok_or(ProposeError::NotLeader(None))?;
            self.context.metrics.forwards_total.inc();
            let _stage = trace::enter(Stage::Forwarding);
            // The call's own timeout fires slightly after `deadline`, too late to tell the client
            // what it means for the write.
            let forwarded = self.forward(&member, command, deadline);
            let timed_out = || ProposeError::Unknown("the leader did not respond in time".to_owned());
            tokio::time::timeout_at(deadline, forwarded).await.unwrap_or_else(|_| Err(timed_out()))
        };

        // A deposed leader may never respond, so give up and retry with its successor.
        tokio::select! {
            biased;
            result = proposal => result,
            () = leader::lost(&self.context.raft, id) => Err(ProposeError::Unknown("the leader changed".to_owned())),
        }
    }
}

/// The reply to a command that this node may not forward. Like the one for an exhausted share, it
/// becomes a referral.
fn denied(why: String) -> Reply {
    let rejection = reject(ErrorReason::NotReady, "", Message::verbatim(why));
    Reply { reply: Some(reply::Reply::Rejected(rejection)), revision: 0 }
}

fn too_new() -> Error {
    Error::ClusterState(
        "the leader runs an earlier version, which does not support all of this write. Nothing was changed. Upgrade that node, or move \
         the leader with `dancu cluster transfer`"
            .to_owned(),
    )
}
