//! Proof that this node is the leader, on which every read index rests.
//!
//! ```text
//! L reads itself  --- Confirm ---> F: "my vote is v"                 L and F of three voters: confirmed
//! P reads         --- Confirm ---> L: "my vote is v, and my read index i"
//!                 --- Confirm ---> F: "my vote is v"                 the same; P counts the votes (quorum_read)
//! ```
//!
//! A vote never decreases, and no node leads without the votes of a majority. So while a majority has L's vote, there is no
//! later leader, and L has applied every acknowledged write. Other nodes may have applied more entries, because L's disk or a
//! snapshot can delay it, and clients may have read them. So the read index also covers every commit index that L has sent to
//! another node ([`AdvertisedCommit`]); otherwise a later read elsewhere could return older state. Votes come from the log
//! store, which has a new vote before the candidate is notified; openraft's own report of it may come later. Three conditions
//! must hold together (`Standing`):
//!
//! - openraft reports this node as the leader, so it was elected since it started. After a restart the vote on disk may be its
//!   own although its state lacks entries that it acknowledged before (openraft #1511).
//! - The vote in the log store is its own.
//! - It has applied an entry of this very leadership. All entries acknowledged by earlier leaders come before it.
//!
//! This is ReadIndex of the Raft thesis (6.4). openraft's implementation is not used, because each of its rounds passes through
//! the core tasks of the leader and a follower.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_proto::peer::{ConfirmRequest, ConfirmResponse};
use dancu_proto::store::{LogId, Vote};
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::Instant;

use super::agreement::Verdict;
use super::context::Context;
use super::leader;
use super::read_index::{ATTEMPT, LONG, PAUSE};
use crate::testing::defect::{self, Defect};

/// The highest commit position that this node has sent to another one as the leader. No other node applies more than that under
/// this leader. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct AdvertisedCommit(Arc<AtomicU64>);

impl AdvertisedCommit {
    /// Notes the commit index in a message before it is sent.
    pub fn note(&self, committed: Option<u64>) {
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

/// The leader's own part of the proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standing {
    term: u64,
    leader: u64,
    /// The higher of its applied and its advertised commit index: the read index, once a majority confirms the vote.
    pub index: u64,
}

impl Standing {
    /// The entry at the read index. It belongs to this leadership: any advertised entry after the applied one follows an entry
    /// of it.
    pub fn read_id(&self) -> LogId {
        LogId { term: self.term, leader_id: self.leader, index: self.index }
    }

    /// True when a node with this vote confirms it.
    pub fn is_confirmed_by(&self, vote: Option<&Vote>) -> bool {
        vote.is_some_and(|vote| (vote.term, vote.node_id) == (self.term, self.leader))
    }
}

/// Maximum number of unanswered requests to a voter: with one per [`LONG`], enough for a round trip of 300 ms. A paused voter would
/// find hundreds of cancelled ones, and end the connection, which also carries heartbeats and votes.
const OPEN: usize = 32;

/// A voter, and its answer; `None` when it did not answer.
pub type Answer = (u64, Option<ConfirmResponse>);

/// Requests to the voters, one per round. Each voter has one request at a time, unless its response takes longer than [`LONG`].
/// A slow voter joins the current round once it has answered an earlier one; a distant voter gets further requests without
/// having answered.
#[derive(Default)]
pub struct Confirmations {
    turns: Mutex<BTreeMap<u64, Turns>>,
}

/// The permits for requests to one voter.
#[derive(Clone)]
struct Turns {
    next: Arc<Semaphore>,
    open: Arc<Semaphore>,
}

impl Default for Turns {
    fn default() -> Self {
        Self { next: Arc::new(Semaphore::new(1)), open: Arc::new(Semaphore::new(OPEN)) }
    }
}

impl Confirmations {
    /// Runs a round of a leader: returns the read index once a majority has confirmed it and has this node's state; `None` when all have
    /// answered or `until` has passed without a majority.
    pub async fn round(&self, context: &Context, until: Instant) -> Option<u64> {
        if defect::trusts_lease() {
            return context.state.last_applied().map(|id| id.index);
        }
        let standing = context.standing()?;
        let me = *context.raft.node_id();
        let mut confirmed = BTreeSet::from([me]);
        let (answer, mut answers) = mpsc::unbounded_channel();
        for voter in leader::voters(&context.raft).into_iter().filter(|voter| *voter != me) {
            self.ask(context, voter, ConfirmRequest::default(), answer.clone());
        }
        drop(answer);
        let all = async {
            while !leader::is_majority(&context.raft, |voter| confirmed.contains(voter)) {
                let (voter, answer) = answers.recv().await?;
                let Some(answer) = answer else { continue };
                if standing.is_confirmed_by(answer.vote.as_ref()) && context.has_same_state(voter, &answer) {
                    confirmed.insert(voter);
                }
            }
            // The leader's own vote may have changed meanwhile: it could be a part of the majority that elects its successor.
            standing.is_confirmed_by(context.log.vote().as_ref()).then_some(standing.index)
        };
        tokio::time::timeout_at(until, all).await.ok().flatten()
    }

    /// Asks a voter for a round. The request continues even if the round ends first.
    pub fn ask(
        &self,
        context: &Context,
        voter: u64,
        request: ConfirmRequest,
        answer: mpsc::UnboundedSender<Answer>,
    ) {
        let Some(member) = leader::member(&context.raft, voter) else { return };
        let calls = context.calls.clone();
        let mut turns = self.turns.lock();
        let turns = turns.entry(voter).or_default().clone();
        tokio::spawn(async move {
            let turn = async { (turns.open.acquire_owned().await, turns.next.acquire_owned().await) };
            let (_open, turn) = tokio::select! {
                biased;
                turn = turn => turn,
                () = answer.closed() => return,
            };
            let mut asking = pin!(tokio::time::timeout(ATTEMPT, calls.confirm(&member, request)));
            let (asked, turn) = tokio::select! {
                biased;
                asked = &mut asking => (asked, Some(turn)),
                () = tokio::time::sleep(LONG) => {
                    drop(turn);
                    (asking.await, None)
                }
            };
            let answered = match asked {
                Ok(Ok(answered)) => Some(answered),
                Ok(Err(status)) => {
                    tracing::debug!(voter, code = ?status.code(), "a voter did not answer for a read");
                    None
                }
                Err(_) => None,
            };
            let has_failed = answered.is_none();
            // The round may already have its majority.
            let _ = answer.send((voter, answered));
            if has_failed && turn.is_some() {
                // Rounds may succeed without this voter, one after the other. None of them connects to it before this pause.
                tokio::time::sleep(PAUSE).await;
            }
        });
    }
}

impl Context {
    /// This node's part of the proof that it leads, if it considers itself the leader.
    pub fn standing(&self) -> Option<Standing> {
        let me = *self.raft.node_id();
        if self.raft.server_metrics().borrow_watched().state != ServerState::Leader {
            return None;
        }
        // A read index acts as a heartbeat at the voter that learns it, and would delay the election.
        if self.stalls.is_yielding() {
            return None;
        }
        let applied = self.state.last_applied()?;
        let vote = self.log.vote()?;
        let own = vote.node_id == me && (applied.term, applied.leader_id) == (vote.term, me);
        let index = self.advertised.read_index(applied.index);
        own.then_some(Standing { term: vote.term, leader: me, index })
    }

    /// True if a voter has this node's state, by its answer or by an earlier one, and nothing since then may have parted them.
    pub(super) fn has_same_state(&self, voter: u64, answer: &ConfirmResponse) -> bool {
        // An earlier version does not say.
        let Some(mark) = &answer.state else { return true };
        match self.agreement.compare(&self.raft, voter, mark) {
            Verdict::Alike | Verdict::Unknown => self.agreement.is_alike(voter, self.unproven()),
            Verdict::TheOther | Verdict::Open => false,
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
        advertised.note(Some(9));
        advertised.note(Some(8));
        advertised.note(None);
        assert_eq!((advertised.read_index(7), advertised.read_index(12)), (9, 12));
    }

    #[test]
    fn leader_is_confirmed_only_by_its_own_vote() {
        let standing = Standing { term: 7, leader: 2, index: 40 };
        let vote = |term, node_id, committed| Vote { term, node_id, committed };
        assert!(standing.is_confirmed_by(Some(&vote(7, 2, true))));
        // Its vote is granted, but the first append has not arrived yet.
        assert!(standing.is_confirmed_by(Some(&vote(7, 2, false))));
        for other in [vote(7, 3, true), vote(8, 2, false), vote(8, 3, false), vote(6, 2, true)] {
            assert!(!standing.is_confirmed_by(Some(&other)));
        }
        assert!(!standing.is_confirmed_by(None));
    }
}
