//! Prevents a learner's false responses from reaching Raft.
//!
//! openraft trusts every response. It adopts a higher vote, and assumes that an acknowledged entry
//! exists and is never lost. A learner's response therefore counts only if it acknowledges exactly
//! what was sent, or reports a conflict after everything that the learner has acknowledged. Any
//! other response is treated as lost. A leader that really has been deposed learns that from the
//! voters.

use dancu_defects::{self as defect, Defect};
use dancu_proto::cluster::{Member, NodeRole};
use openraft::errors::{RPCError, Unreachable};
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult};

use super::Replication;
use crate::engine::convert;
use crate::engine::leader;
use crate::engine::types::{LogId, TypeConfig, Vote};

/// The entries of an append request.
#[derive(Clone, Copy)]
pub struct Sent {
    vote: Vote,
    prev: Option<LogId>,
    last: Option<LogId>,
    /// False for a heartbeat, which follows an entry that the node has acknowledged.
    may_conflict: bool,
}

impl Sent {
    pub fn entries(request: &AppendEntriesRequest<TypeConfig>) -> Self {
        let last = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
        Self { vote: request.vote, prev: request.prev_log_id, last, may_conflict: true }
    }

    pub fn heartbeat(request: &AppendEntriesRequest<TypeConfig>) -> Self {
        Self { may_conflict: false, ..Self::entries(request) }
    }
}

/// Checks the responses of one node to one leader.
#[derive(Clone, Copy)]
pub struct ResponseCheck {
    target: u64,
    is_provincial: bool,
}

impl ResponseCheck {
    pub fn new(target: u64, node: &Member) -> Self {
        Self { target, is_provincial: node.role() == NodeRole::Provincial }
    }

    /// Checks the response to an append request. `sent` is `None` if no request awaits one.
    pub fn append(
        &self,
        replication: &Replication,
        sent: Option<Sent>,
        response: &AppendResult<TypeConfig>,
    ) -> Result<(), RPCError<TypeConfig>> {
        match (sent, response) {
            (Some(sent), Ok(last)) if *last == sent.last => Ok(()),
            (
                Some(Sent { vote, prev, may_conflict: true, .. }),
                Err(AppendError::Conflict { log_id, .. }),
            ) if prev == Some(*log_id) && Some(log_id.index) > self.acknowledged(replication, &vote) => {
                Ok(())
            }
            _ => self.require_voter(replication),
        }
    }

    /// The last index that the node has acknowledged to this leader, on any connection.
    pub fn acknowledged(&self, replication: &Replication, vote: &Vote) -> Option<u64> {
        let remembered = replication.incarnations.remembered(self.target);
        remembered.acknowledged.filter(|_| remembered.vote == Some(convert::vote(vote))).map(|id| id.index)
    }

    /// Fails unless the node's responses are trusted like a voter's.
    pub fn require_voter(&self, replication: &Replication) -> Result<(), RPCError<TypeConfig>> {
        let applied =
            replication.state.applied().membership.and_then(|stored| stored.membership).unwrap_or_default();
        let voters = leader::voters_of(&applied);
        let is_promoted = replication.calls.promotions.contains(self.target);
        // Until the first entry is applied, all members are voters.
        let is_voter =
            !self.is_provincial && (voters.is_empty() || voters.contains(&self.target) || is_promoted);

        if is_voter || defect::has(Defect::BelievedLearner) {
            return Ok(());
        }
        Err(RPCError::Unreachable(Unreachable::from_string(
            "ignored a learner's response that contradicts this leader",
        )))
    }
}
