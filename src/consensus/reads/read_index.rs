//! The `ReadIndex` RPC. Before a linearizable read, a follower or learner asks the leader for the
//! *read index*, which is the log entry that it must apply first. The leader confirms its
//! leadership with a quorum before it responds. This file also defines the timeouts for all ways of
//! obtaining a read index.
//!
//! The call takes two round trips: from the caller to the leader, and from the leader to the other
//! voters. A node therefore normally queries the voters directly (`quorum_read.rs`), and uses this
//! call only as a fallback. The call works whenever there is a leader, even if the leader runs an
//! earlier release or has a newer membership.

use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_proto::peer::ReadIndexRequest;
use dancu_proto::store::{LogId, Vote};
use futures::FutureExt;
use openraft::raft::AppendEntriesRequest;
use tokio::time::timeout;

use crate::engine::convert;
use crate::peers::ROUND_TIMEOUT;
use crate::reads::Rounds;

/// If a request has had no response for this long, the round trip is considered long, and the next
/// request is pipelined.
pub(crate) const PIPELINE_AFTER: Duration = Duration::from_millis(10);

/// Delay before a failed round is retried. A new leader ends the delay early.
pub(crate) const RETRY_DELAY: Duration = Duration::from_millis(50);

impl Rounds {
    /// The hashes of this node's state, which are sent with each request. If the receiver has not
    /// applied that far yet, it compares them the next time.
    pub(crate) fn hashes(&self) -> ReadIndexRequest {
        let point = self.context.state.latest_hash_point();
        let state = self.context.agreement.mark();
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

    /// Requests a read index from the leader; `None` if the leader does not return one in time.
    pub(crate) async fn ask_leader(&self, leader: u64) -> Option<LogId> {
        let member = self.context.find_member(leader)?;
        let request = ReadIndexRequest { vote: self.context.log.vote(), ..self.hashes() };

        match timeout(ROUND_TIMEOUT, self.context.calls.read_index(&member, request)).await {
            Ok(Ok(response)) if response.diverged => {
                self.declare_diverged();
                None
            }
            Ok(Ok(response)) => {
                if let Some(mark) = &response.state {
                    self.context.agreement.compare(&self.context.raft, leader, mark);
                }
                response.committed.inspect(|committed| self.record_read_index(committed))
            }
            Ok(Err(status)) => {
                tracing::debug!(leader, code = ?status.code(), "the leader did not confirm a read index");
                None
            }
            Err(_) => None,
        }
    }

    /// Makes this node stop serving because its state has diverged.
    pub(crate) fn declare_diverged(&self) {
        self.context.fault.declare(
            "its state differs from the leader's, so its responses cannot be trusted. Nothing on the other nodes is affected. \
             Remove this node from the cluster, run `dancu audit salvage`, empty its data directory and add it again.",
        );
    }

    /// Records that a leader has reported an entry as committed. Raft learns of it only from that
    /// leader's own requests, which the leader sends without delay for a waiting read
    /// (`replication::commit_piggyback`).
    pub(crate) fn record_read_index(&self, committed: &LogId) {
        self.context.history.record_commit(committed.index);
        if defect::has(Defect::SyntheticHeartbeat) && self.context.applied() < Some(committed.index) {
            self.inject_heartbeat(committed);
        }
    }

    /// The injected bug [`Defect::SyntheticHeartbeat`]. The heartbeat renews the leader's lease at
    /// this node, which then keeps a leader in office that can no longer call anyone.
    fn inject_heartbeat(&self, committed: &LogId) {
        let vote = Vote { term: committed.term, node_id: committed.leader_id, committed: true };
        if vote.node_id == *self.context.raft.node_id() || self.context.log.vote() != Some(vote) {
            return;
        }

        let heartbeat = AppendEntriesRequest {
            vote: convert::raft_vote(&vote),
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: Some(convert::raft_log_id(committed)),
        };
        let _response = self.context.raft.append_entries(heartbeat).now_or_never();
    }
}
