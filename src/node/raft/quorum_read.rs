//! Reads of a node that does not lead: it asks all voters at once, and needs no leader.
//!
//! ```text
//! province --+--> leader   its vote, the end of its log, and its read index     by votes: a majority has the leader's vote
//!            +--> voter    its vote, the end of its log                         by logs:  the logs of a majority end at or
//!            +--> voter    its vote, the end of its log                                   before the last entry applied here
//! ```
//!
//! Each of the two proofs is sufficient, and the first complete one ends the round. Both hold for every entry that was committed
//! before the round began: every acknowledged write, and everything that a client may have read at any node. They rest on Raft:
//!
//! - **Votes**: the vote of a node never decreases, and a leader needs the votes of a majority.
//! - **Entries**: a committed entry is in the logs of a majority, by the newest membership in the log of the leader that
//!   committed it, and remains in these logs. All logs with that entry have the same entries before it.
//! - **Memberships**: one is proposed only when the one before it is committed, and their majorities share a node.
//!
//! # By votes
//!
//! The leader L, with the vote v, has named its read index and the membership m.
//!
//! 1. A majority of m had the vote v after the round began, hence v or a lower one when it began. Suppose that a later leader had
//!    been elected by then. L has committed an entry of its own, so the log of the first later leader was a part of L's log. The
//!    newest membership there was m, its neighbour, or an earlier one. m and its neighbours share a node with the majority that
//!    answered, which cannot have voted for a later leader. After an earlier one another had been committed, by a majority whose
//!    nodes vote for no log without it.
//! 2. m must therefore be the membership of L. This node may know another one, whose majority proves nothing. Then L itself
//!    counts the votes ([`Context::ask_leader`]).
//! 3. So all entries in question were committed by L or by earlier leaders, and its read index covers them, including those that
//!    other nodes have already applied (`leadership`).
//!
//! # By logs
//!
//! This node has applied the entries up to a, and m is the membership as of a. Suppose that an entry w after a was committed
//! before the round began. The leader that committed w had all entries up to a, hence m.
//!
//! 1. If m or the membership after it was the newest in that leader's log, w was in the log of a voter among those that answered.
//!    So this log ended after a.
//! 2. If it was a later one, then the membership after m was committed before, so it was in the log of a voter among those that
//!    answered. It comes after a, because m is the newest one up to a. So this log ended after a, too.
//! 3. A cluster that continues an ended one has a membership that the former voters did not agree on. So a node counts only
//!    memberships that come after the end of the former cluster.
//!
//! Hence there is no such w, and the local state may be read. Whether entries after a are committed is unknown without a leader,
//! because the former one may still answer reads without them. If a majority has such entries, the round waits for the next
//! leader.
//!
//! `model` checks both proofs in random histories, and each step has a seeded defect. That a follower can count the votes itself
//! is proposed in tikv/raft-rs #427; reads without a leader are due to Charapko et al., Linearizable Quorum Reads in Paxos
//! (HotStorage 2019).

#[cfg(test)]
mod model;

use std::collections::BTreeMap;
use std::pin::pin;

use dancu_proto::peer::{ConfirmRequest, ConfirmResponse};
use dancu_proto::store::{Lineage, LogId, StoredMembership};
use openraft::async_runtime::watch::WatchReceiver;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::context::Context;
use super::leader;
use super::leadership::Confirmations;
use super::read_index::{ATTEMPT, LONG};
use super::types::Raft;
use crate::storage::log::LogStore;
use crate::testing::defect::{self, Defect};

/// Index of the last entry in this node's log, whether or not it is on disk or committed.
///
/// While a snapshot replaces a log, the log lacks entries that the snapshot has. Raft's own position covers them.
pub fn log_end(raft: &Raft, log: &LogStore) -> Option<u64> {
    let end = log.last().map(|id| id.index);
    end.max(raft.data_metrics().borrow_watched().last_log.as_ref().map(|id| id.index))
}

/// The voters' answers in a round, by node id.
#[derive(Default)]
struct Answers(BTreeMap<u64, Answer>);

struct Answer {
    response: ConfirmResponse,
    /// True once the voter is known to have the state of this node. Only then it counts: a node whose state is wrong must not answer
    /// reads before any other node could compare it.
    is_alike: bool,
}

impl Answers {
    /// True if the answers with this property are from a majority of the voters, in both configurations during a change.
    fn are_majority(&self, of: &StoredMembership, has: impl Fn(&ConfirmResponse) -> bool) -> bool {
        let sets = of.membership.as_ref().map_or(&[][..], |membership| &membership.voter_sets);
        let sets = if defect::has(Defect::OneVoterSet) { &sets[..sets.len().min(1)] } else { sets };
        let has = |id: &&u64| self.0.get(id).is_some_and(|answer| answer.is_alike && has(&answer.response));
        !sets.is_empty()
            && sets.iter().all(|set| set.node_ids.iter().filter(has).count() > set.node_ids.len() / 2)
    }

    /// The proof by votes: the leader's read index.
    fn read_index(&self, membership: &StoredMembership) -> Option<u64> {
        let is_confirmed = |leader: &ConfirmResponse, index: &LogId| {
            let has_its_vote = |answer: &ConfirmResponse| {
                let vote = answer.vote.as_ref();
                vote.is_some_and(|vote| (vote.term, vote.node_id) == (index.term, index.leader_id))
            };
            (leader.membership == membership.log_id || defect::has(Defect::FormerVoters))
                && (self.are_majority(membership, has_its_vote) || defect::has(Defect::UnconfirmedReadIndex))
        };
        let alike = self.0.values().filter(|answer| answer.is_alike).map(|answer| &answer.response);
        let mut named = alike.filter_map(|answer| Some((answer, answer.read_index.as_ref()?)));
        named.find(|(leader, index)| is_confirmed(leader, index)).map(|(_, index)| index.index)
    }

    /// The proof by logs: true if the state up to `applied` has everything that was committed.
    fn all_end_by(&self, applied: &LogId, membership: &StoredMembership, lineage: &Lineage) -> bool {
        let ends = |answer: &ConfirmResponse| {
            answer.log_end.is_some_and(|end| end <= applied.index || defect::has(Defect::IgnoredLogEnd))
        };
        let has_begun = lineage.is_passed_by(Some(*applied)) || defect::has(Defect::IgnoredLineage);
        has_begun && self.are_majority(membership, ends)
    }
}

/// True if only the leader can count the votes: it runs an earlier version, or has another membership than the known one.
fn must_count(leader: &ConfirmResponse, known: Option<LogId>) -> bool {
    leader.log_end.is_none() || (leader.read_index.is_some() && leader.membership != known)
}

impl Context {
    /// A round of a node that does not lead: returns the index that local state must have applied.
    pub(super) async fn ask_voters(&self, voters: &Confirmations, leader: Option<u64>) -> Option<u64> {
        let me = *self.raft.node_id();
        let (vote, log_end) = (self.log.vote(), log_end(&self.raft, &self.log));
        let response = ConfirmResponse { vote, log_end, ..ConfirmResponse::default() };
        let mut answers = Answers(BTreeMap::from([(me, Answer { response, is_alike: true })]));

        // If this voter and the leader are a majority, the others are asked only when the leader does not answer soon.
        let two = |voter: &u64| *voter == me || Some(*voter) == leader;
        let (first, others): (Vec<u64>, Vec<u64>) = match leader::is_majority(&self.raft, two) {
            true => leader::voters(&self.raft).into_iter().partition(two),
            false => (leader::voters(&self.raft).into_iter().collect(), Vec::new()),
        };
        let request = ConfirmRequest { read: Some(self.hashes()) };
        let (answer, mut answered) = mpsc::unbounded_channel();
        let ask = |some: Vec<u64>, answer: &mpsc::UnboundedSender<_>| {
            for voter in some.into_iter().filter(|voter| *voter != me) {
                voters.ask(self, voter, request.clone(), answer.clone());
            }
        };
        ask(first, &answer);
        let (mut others, mut applied) = (Some((others, answer)), self.state.watch());
        let mut soon = pin!(sleep(LONG));
        let proof = async {
            loop {
                let is_new = tokio::select! {
                    biased;
                    // `None` when all have answered.
                    next = answered.recv() => {
                        if let (voter, Some(answer)) = next? {
                            if answer.diverged {
                                self.leave_diverged();
                                return None;
                            }
                            let known = self.state.applied_membership().and_then(|(_, known)| known.log_id);
                            let is_alike = self.has_same_state(voter, &answer);
                            if leader == Some(voter) && is_alike && must_count(&answer, known) {
                                return self.ask_leader(voter).await;
                            }
                            answer.read_index.iter().for_each(|index| self.learn(index));
                            answers.0.insert(voter, Answer { response: answer, is_alike });
                        }
                        true
                    }
                    () = &mut soon, if others.is_some() => true,
                    changed = applied.changed() => changed.map(|()| false).ok()?,
                };
                // This node may have reached the entry of a voter's state only now.
                for (voter, answer) in answers.0.iter_mut().filter(|(_, answer)| !answer.is_alike) {
                    answer.is_alike = self.has_same_state(*voter, &answer.response);
                }
                if let Some(index) = self.proven(&answers) {
                    return Some(index);
                }
                if let Some((others, answer)) = others.take_if(|_| is_new) {
                    ask(others, &answer);
                }
            }
        };
        timeout(ATTEMPT, proof).await.ok().flatten()
    }

    fn proven(&self, answers: &Answers) -> Option<u64> {
        let (applied, membership) = self.state.applied_membership()?;
        if let Some(index) = answers.read_index(&membership) {
            self.metrics.read_rounds_by_votes_total.inc();
            return Some(index);
        }
        let is_complete = answers.all_end_by(&applied, &membership, &self.calls.me().lineage);
        is_complete.then(|| {
            self.metrics.read_rounds_by_logs_total.inc();
            applied.index
        })
    }
}
