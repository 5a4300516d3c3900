//! ReadIndex on the leader: proves that this node is still the leader, and computes the *read
//! index*, which is the log position that a node must have applied before it serves a linearizable
//! read.
//!
//! In openraft, a node's *vote* is a pair: a term, and the id of the candidate that the node last
//! voted for. Votes are ordered by term and then by id, and a node's vote never decreases. A
//! candidate becomes the leader only when a quorum holds its vote. So as long as a quorum holds the
//! same vote as leader L, there is no later leader, and L has applied every acknowledged write.
//!
//! The `Confirm` RPC returns a voter's current vote. For example, in a cluster of three voters:
//!
//! - To serve a read, L calls `Confirm` on a follower. If the follower holds L's vote, the two form
//!   a quorum.
//! - To serve a read, a learner calls `Confirm` on L and on a follower, and counts the votes itself
//!   (see `quorum_read.rs`). L's response also contains the read index.
//!
//! L's applied index is not sufficient as the read index. A slow disk or a snapshot can delay L, so
//! other nodes may have applied more entries than L, and clients may already have read those
//! entries. A later read must not return older data. The read index therefore also covers every
//! commit index that L has sent to another node ([`AdvertisedCommit`]).
//!
//! A voter reads its vote from the log store, because a new vote is stored there before the
//! candidate learns of it. openraft's metrics may show the new vote only later.
//!
//! A node considers itself the leader only if three conditions hold (`LeaderClaim`):
//!
//! - The vote in the log store is for this node.
//! - openraft reports this node as the leader, which means that the node has won an election since
//!   its process started. The stored vote alone does not show this. After a restart, the vote may
//!   still be for this node, while the node's database lacks entries that the node acknowledged
//!   before the restart (openraft #1511).
//! - The node has applied an entry that it proposed since its election. All entries acknowledged by
//!   earlier leaders precede that entry.
//!
//! This is the ReadIndex protocol from section 6.4 of the Raft thesis. openraft's implementation is
//! not used, because there each confirmation has to pass through openraft's main task, both on the
//! leader and on a follower.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_defects::{self as defect, Defect};
use dancu_proto::peer::{ConfirmRequest, ConfirmResponse};
use dancu_proto::store::{LogId, Vote};
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::Instant;

use crate::context::Context;
use crate::engine::agreement::StateCheck;
use crate::peers::ROUND_TIMEOUT;
use crate::reads::Rounds;
use crate::reads::read_index::{PIPELINE_AFTER, RETRY_DELAY};

/// The highest commit index that this node, as the leader, has sent to another node. No other node
/// applies entries beyond it under this leader. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct AdvertisedCommit(Arc<AtomicU64>);

impl AdvertisedCommit {
    /// Records the commit index of a message. Must be called before the message is sent.
    pub fn record(&self, committed: Option<u64>) {
        self.0.fetch_max(committed.unwrap_or_default(), Ordering::SeqCst);
    }

    /// The read index of a leader that has applied up to `applied`.
    pub fn read_index(&self, applied: u64) -> u64 {
        if defect::has(Defect::AppliedReadIndex) {
            return applied;
        }
        applied.max(self.0.load(Ordering::SeqCst))
    }
}

/// The leader's own part of the proof: its vote and a read index that a quorum has yet to confirm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderClaim {
    term: u64,
    leader: u64,
    /// The higher of the applied index and the advertised commit index. It becomes the read index
    /// once a quorum confirms the vote.
    pub index: u64,
}

impl LeaderClaim {
    /// The id of the entry at the read index. This leader appended it, because the applied entry
    /// belongs to its leadership, and so does every later entry.
    pub fn read_id(&self) -> LogId {
        LogId { term: self.term, leader_id: self.leader, index: self.index }
    }

    /// True if a node that holds this vote confirms the leadership.
    pub fn is_confirmed_by(&self, vote: Option<&Vote>) -> bool {
        vote.is_some_and(|vote| (vote.term, vote.node_id) == (self.term, self.leader))
    }
}

/// Maximum number of requests in flight to one voter. At one request per [`PIPELINE_AFTER`], this
/// is enough for a round trip of 300 ms. Without a limit, a paused voter would resume to find
/// hundreds of canceled requests and would close the connection, which also carries heartbeats and
/// votes.
const MAX_IN_FLIGHT: usize = 32;

/// A voter's id and its response; `None` if it did not respond.
pub type Answer = (u64, Option<ConfirmResponse>);

/// Sends the `Confirm` requests of ReadIndex rounds, one per voter and round. A voter has one
/// request in flight at a time, unless its response takes longer than [`PIPELINE_AFTER`]. A slow
/// voter thus joins the current round once it has responded to an earlier one, while requests to a
/// distant voter are pipelined.
#[derive(Default)]
pub struct Confirmations {
    permits: Mutex<BTreeMap<u64, VoterPermits>>,
}

/// The permits for requests to one voter.
#[derive(Clone)]
struct VoterPermits {
    /// Held by the newest request until it ends or the next one may be pipelined.
    turn: Arc<Semaphore>,
    /// Held by each request until it ends.
    in_flight: Arc<Semaphore>,
}

impl Default for VoterPermits {
    fn default() -> Self {
        Self { turn: Arc::new(Semaphore::new(1)), in_flight: Arc::new(Semaphore::new(MAX_IN_FLIGHT)) }
    }
}

impl Confirmations {
    /// Runs a round on the leader. Returns the read index once a quorum has confirmed the vote and
    /// has the same state as this node. Returns `None` if all voters have responded, or `deadline`
    /// has passed, without such a quorum.
    pub async fn round(&self, rounds: &Rounds, deadline: Instant) -> Option<LogId> {
        let context = &rounds.context;
        if defect::trusts_lease() {
            return context.state.last_applied();
        }

        let claim = rounds.leader_claim()?;
        let me = *context.raft.node_id();
        let mut confirmed = BTreeSet::from([me]);
        let (sender, mut responses) = mpsc::unbounded_channel();
        for voter in context.voters().into_iter().filter(|voter| *voter != me) {
            self.ask(context, voter, ConfirmRequest::default(), sender.clone());
        }
        drop(sender);

        let quorum = async {
            while !context.is_majority(|voter| confirmed.contains(voter)) {
                let (voter, response) = responses.recv().await?;
                let Some(response) = response else { continue };
                if claim.is_confirmed_by(response.vote.as_ref()) && rounds.has_same_state(voter, &response) {
                    confirmed.insert(voter);
                }
            }

            // The leader's own vote may have changed meanwhile, and could be part of the quorum
            // that elects its successor.
            claim.is_confirmed_by(context.log.vote().as_ref()).then_some(claim.read_id())
        };
        tokio::time::timeout_at(deadline, quorum).await.ok().flatten()
    }

    /// Sends a round's request to one voter. Once sent, the request continues even if the round
    /// ends first.
    pub fn ask(
        &self,
        context: &Context,
        voter: u64,
        request: ConfirmRequest,
        sender: mpsc::UnboundedSender<Answer>,
    ) {
        let Some(member) = context.find_member(voter) else { return };
        let calls = context.calls.clone();
        let mut permits = self.permits.lock();
        let permits = permits.entry(voter).or_default().clone();

        tokio::spawn(async move {
            let acquire =
                async { (permits.in_flight.acquire_owned().await, permits.turn.acquire_owned().await) };
            let (_in_flight, turn) = tokio::select! {
                biased;
                acquired = acquire => acquired,
                () = sender.closed() => return,
            };

            let mut call = pin!(tokio::time::timeout(ROUND_TIMEOUT, calls.confirm(&member, request)));
            let (result, turn) = tokio::select! {
                biased;
                result = &mut call => (result, Some(turn)),
                () = tokio::time::sleep(PIPELINE_AFTER) => {
                    drop(turn);
                    (call.await, None)
                }
            };
            let response = match result {
                Ok(Ok(response)) => Some(response),
                Ok(Err(status)) => {
                    tracing::debug!(voter, code = ?status.code(), "a voter did not respond to a ReadIndex request");
                    None
                }
                Err(_) => None,
            };

            let has_failed = response.is_none();
            // The round may already have reached its quorum.
            let _ = sender.send((voter, response));
            if has_failed && turn.is_some() {
                // Rounds may keep succeeding without this voter. Holding the permit stops each of
                // them from trying to reconnect.
                tokio::time::sleep(RETRY_DELAY).await;
            }
        });
    }
}

impl Rounds {
    /// This node's own part of the proof of leadership; `None` unless it considers itself the
    /// leader.
    pub fn leader_claim(&self) -> Option<LeaderClaim> {
        let me = *self.context.raft.node_id();
        if self.context.raft.server_metrics().borrow_watched().state != ServerState::Leader {
            return None;
        }
        // A voter of release 0.6.0 or earlier treats a read index as a heartbeat, and would not
        // elect a successor.
        if self.stalls.is_yielding() {
            return None;
        }

        let applied = self.context.state.last_applied()?;
        // Read before the vote, so that the commit index of a later leadership is never paired with
        // this one.
        let index = self.advertised.read_index(applied.index);
        let vote = self.context.log.vote()?;
        let is_own = vote.node_id == me && (applied.term, applied.leader_id) == (vote.term, me);
        is_own.then_some(LeaderClaim { term: vote.term, leader: me, index })
    }

    /// True if this response or an earlier one shows that the voter has the same state as this
    /// node, and nothing can have made them diverge since.
    pub(crate) fn has_same_state(&self, voter: u64, response: &ConfirmResponse) -> bool {
        // Earlier versions do not report their state.
        let Some(mark) = &response.state else { return true };
        match self.context.agreement.compare(&self.context.raft, voter, mark) {
            StateCheck::Match | StateCheck::Unknown => {
                self.context.agreement.is_alike(voter, self.context.unproven())
            }
            StateCheck::PeerDiverged | StateCheck::Undecided => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_index_covers_the_advertised_commit() {
        let advertised = AdvertisedCommit::default();
        assert_eq!(advertised.read_index(7), 7);
        advertised.record(Some(9));
        advertised.record(Some(8));
        advertised.record(None);
        assert_eq!((advertised.read_index(7), advertised.read_index(12)), (9, 12));
    }

    #[test]
    fn leader_is_confirmed_only_by_its_own_vote() {
        let claim = LeaderClaim { term: 7, leader: 2, index: 40 };
        let vote = |term, node_id, committed| Vote { term, node_id, committed };
        assert!(claim.is_confirmed_by(Some(&vote(7, 2, true))));
        // The voter has granted its vote, but has not received the first append yet.
        assert!(claim.is_confirmed_by(Some(&vote(7, 2, false))));
        for other in [vote(7, 3, true), vote(8, 2, false), vote(8, 3, false), vote(6, 2, true)] {
            assert!(!claim.is_confirmed_by(Some(&other)));
        }
        assert!(!claim.is_confirmed_by(None));
    }
}
