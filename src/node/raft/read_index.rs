//! The question to the leader for a read index that it has already confirmed with a majority, and the time limits of all rounds in
//! which reads are confirmed.
//!
//! The question takes two round trips from a province, and always works while there is a leader, who may run an earlier version or
//! know newer members.

use std::time::Duration;

use dancu_proto::peer::ReadIndexRequest;
use dancu_proto::store::{LogId, Vote};
use futures::FutureExt;
use openraft::raft::AppendEntriesRequest;
use tokio::time::timeout;

use crate::raft::context::Context;
use crate::raft::{convert, leader};

/// Time limit for an attempt of a round.
pub(super) const ATTEMPT: Duration = Duration::from_secs(1);

/// A request unanswered for this long has a long round trip: the next one is sent without waiting for it.
pub(super) const LONG: Duration = Duration::from_millis(10);

/// Pause after a failed attempt, unless there is a new leader sooner.
pub(super) const PAUSE: Duration = Duration::from_millis(50);

impl Context {
    /// The chain hashes of this node, which are sent with each request. If the receiver has not applied that far yet, it
    /// compares them the next time.
    pub(super) fn hashes(&self) -> ReadIndexRequest {
        let (point, state) = (self.state.latest_hash_point(), self.agreement.mark());
        let newest = state.clone().unwrap_or_default();
        ReadIndexRequest {
            hash_index: point.map_or(0, |(index, _)| index),
            chain_hash: point.map(|(_, hash)| hash.chain.to_vec().into()).unwrap_or_default(),
            vote: None,
            applied_index: newest.applied.map_or(0, |id| id.index),
            applied_hash: newest.chain_hash,
            state,
        }
    }

    /// Returns the index that local state must have applied, if the leader answers in time.
    pub(super) async fn ask_leader(&self, leader: u64) -> Option<u64> {
        let member = leader::member(&self.raft, leader)?;
        let request = ReadIndexRequest { vote: self.log.vote(), ..self.hashes() };
        match timeout(ATTEMPT, self.calls.read_index(&member, request)).await {
            Ok(Ok(response)) if response.diverged => {
                self.leave_diverged();
                None
            }
            Ok(Ok(response)) => {
                if let Some(mark) = &response.state {
                    self.agreement.compare(&self.raft, leader, mark);
                }
                if let Some(committed) = response.committed {
                    self.learn(&committed);
                }
                Some(response.index)
            }
            Ok(Err(status)) => {
                tracing::debug!(leader, code = ?status.code(), "the leader did not confirm a read index");
                None
            }
            Err(_) => None,
        }
    }

    /// Takes this node out of service, because its state is wrong.
    pub(super) fn leave_diverged(&self) {
        self.fault.declare(
            "its state differs from the leader's, so its answers cannot be trusted. Nothing on the other \
             nodes is affected. Remove this node from the cluster, empty its folder and add it again.",
        );
    }

    /// Passes a commit index to Raft as a heartbeat would, because the leader may delay its own message until there are entries
    /// to send (`peer::commit_piggyback`). The entry's id names the leader that proposed it. If this node follows another one,
    /// it must first hear from that leader.
    pub(super) fn learn(&self, committed: &LogId) {
        if self.applied() >= Some(committed.index) {
            return;
        }
        self.heard.note(committed.index);
        let vote = Vote { term: committed.term, node_id: committed.leader_id, committed: true };
        if vote.node_id == *self.raft.node_id() || self.log.vote() != Some(vote) {
            return;
        }
        let heartbeat = AppendEntriesRequest {
            vote: convert::raft_vote(&vote),
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: Some(convert::raft_log_id(committed)),
        };
        // The response, which arrives when all appended entries are on disk, is not needed. If Raft's queue is full, the
        // leader's next request has the same index.
        let _asked = self.raft.append_entries(heartbeat).now_or_never();
    }
}
