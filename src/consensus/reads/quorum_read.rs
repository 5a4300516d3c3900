//! Linearizable reads on followers and learners. The reading node queries all voters in parallel,
//! and does not need a leader.
//!
//! Each voter returns its last log index and its *vote*, which is a pair: a term, and the id of the
//! candidate that it last voted for. Votes are ordered by term, then by id. The leader also returns
//! its *read index*, which is the entry that the reader must apply before it reads. This exchange
//! is called a ReadIndex round.
//!
//! A response counts only if the voter's database is known to match the reader's (see
//! `engine::agreement`). In a joint configuration, a quorum is a majority of each of the two sets
//! of voters. The responses can prove in two ways that a read is safe:
//!
//! - *By votes:* a quorum holds the same vote as the leader, so the leader's read index is valid.
//! - *By logs:* the log of each voter in a quorum ends at or before the last entry that the reader
//!   has applied.
//!
//! Either proof is sufficient, and the first to complete ends the round. Both ensure that the read
//! sees every entry that was committed before the round began. That includes every acknowledged
//! write and everything that a client may have read on any node. The proofs rely on these
//! properties of Raft:
//!
//! - **Votes.** A node's vote never decreases, and a leader needs the votes of a quorum.
//! - **Entries.** A committed entry is in the logs of a quorum and stays there. That quorum belongs
//!   to the membership that was newest in the leader's log when the leader committed the entry. All
//!   logs that contain the entry have the same entries before it.
//! - **Memberships.** A membership is proposed only after the previous one is committed, and the
//!   quorums of two consecutive memberships intersect.
//!
//! # By votes
//!
//! The leader L has returned its vote `v`, its read index, and the newest membership in its log,
//! `m`. A quorum of `m` has responded with the vote `v`.
//!
//! 1. No later leader existed when the round began. The responding quorum held `v` after the round
//!    began, so it held `v` or a lower vote when the round began. Suppose that later leaders had
//!    been elected by then, and call the first of them N. L returns a read index only after it has
//!    committed an entry of its own. N needed that entry to be elected, so at its election N's log
//!    was a prefix of L's log. There are two cases for the newest membership in N's log, and both
//!    are impossible:
//!    - It was `m`, or the membership directly before or after `m`. Then the quorum that elected N
//!      intersects the responding quorum. But no node of the responding quorum had voted for a
//!      leader later than L.
//!    - It was an even earlier membership. Then a newer membership, which N's log lacks, had
//!      already been committed. The nodes of the quorum that committed it would not have voted for
//!      N.
//! 2. Step 1 requires a quorum of `m`. The reader may know a different membership, whose quorum
//!    proves nothing. In that case the reader asks L to count the votes ([`Rounds::ask_leader`]).
//! 3. Every entry that was committed before the round began was therefore committed by L or by an
//!    earlier leader. L's read index covers these entries, including those that other nodes have
//!    applied before L (see `leadership.rs`).
//!
//! # By logs
//!
//! The reader has applied the entries up to index `a`, and `m` is the membership as of `a`. A
//! quorum of `m` has responded that their logs end at or before `a`. Suppose that an entry `w`
//! after `a` was nevertheless committed before the round began. The leader that committed `w` had
//! all entries up to `a` in its log, including `m`. There are two cases:
//!
//! 1. The newest membership in that leader's log was `m` or its successor. Then `w` was in the log
//!    of at least one voter that responded, so that voter's log ended after `a`.
//! 2. The newest membership was an even later one. Then the successor of `m` had been committed
//!    earlier, so it was in the log of at least one voter that responded. The successor comes after
//!    `a`, because `m` is the newest membership up to `a`. Again, that voter's log ended after `a`.
//!
//! Both cases contradict the responses, so there is no such `w`, and the reader may read its local
//! database.
//!
//! This proof has two limits:
//!
//! - A cluster created by a recovery or a restore starts with a membership that the former voters
//!   never agreed to. A node therefore uses the proof only with memberships that come after the
//!   last entry of the former cluster.
//! - If no quorum has logs that end at or before `a`, and no leader responds, the round waits for
//!   the next leader. The reader cannot tell whether the later entries are committed. It must not
//!   apply them on its own, because the former leader may still be serving reads that do not
//!   include them.
//!
//! `quorum_read/model.rs` checks both proofs against random executions of Raft. For each step of
//! the proofs, an injected bug violates that step, which shows that the tests would notice. Letting
//! a follower count the votes itself is proposed in tikv/raft-rs #427. Reads without a leader are
//! due to Charapko et al., Linearizable Quorum Reads in Paxos (HotStorage 2019).

#[cfg(test)]
mod model;

use std::collections::BTreeMap;
use std::pin::pin;

use dancu_defects::{self as defect, Defect};
use dancu_proto::peer::{ConfirmRequest, ConfirmResponse};
use dancu_proto::store::{Lineage, LogId, StoredMembership};
use openraft::async_runtime::watch::WatchReceiver;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use crate::engine::types::Raft;
use crate::peers::ROUND_TIMEOUT;
use crate::reads::Rounds;
use crate::reads::leadership::Confirmations;
use crate::reads::read_index::PIPELINE_AFTER;
use dancu_store::storage::log::LogStore;

/// Index of the last entry in this node's log, whether or not it is on disk or committed.
///
/// While a snapshot is replacing the log, the log lacks entries that the snapshot contains.
/// openraft's own last index covers them.
pub fn log_end(raft: &Raft, log: &LogStore) -> Option<u64> {
    let end = log.last().map(|id| id.index);
    end.max(raft.data_metrics().borrow_watched().last_log.as_ref().map(|id| id.index))
}

/// The voters' responses in a round, by node id.
#[derive(Default)]
struct Answers(BTreeMap<u64, Answer>);

struct Answer {
    response: ConfirmResponse,
    /// True once the voter is known to have the same state as this node. Only then does the
    /// response count, because a diverged node must not serve reads before any other node has had
    /// the chance to compare states.
    is_alike: bool,
}

impl Answers {
    /// True if the responses that satisfy `predicate` come from a majority of the voters, and in a
    /// joint configuration of each set.
    fn are_majority(&self, stored: &StoredMembership, predicate: impl Fn(&ConfirmResponse) -> bool) -> bool {
        let sets = stored.membership.as_ref().map_or(&[][..], |membership| &membership.voter_sets);
        let sets = if defect::has(Defect::OneVoterSet) { &sets[..sets.len().min(1)] } else { sets };
        let counts =
            |id: &&u64| self.0.get(id).is_some_and(|answer| answer.is_alike && predicate(&answer.response));
        !sets.is_empty()
            && sets.iter().all(|set| set.node_ids.iter().filter(counts).count() > set.node_ids.len() / 2)
    }

    /// The proof by votes: the leader's read index.
    fn read_index(&self, membership: &StoredMembership) -> Option<LogId> {
        let is_confirmed = |leader: &ConfirmResponse, index: &LogId| {
            let has_its_vote = |answer: &ConfirmResponse| {
                let vote = answer.vote.as_ref();
                vote.is_some_and(|vote| (vote.term, vote.node_id) == (index.term, index.leader_id))
            };
            (leader.membership == membership.log_id || defect::has(Defect::FormerVoters))
                && (self.are_majority(membership, has_its_vote) || defect::has(Defect::UnconfirmedReadIndex))
        };

        let counted = self.0.values().filter(|answer| answer.is_alike).map(|answer| &answer.response);
        let mut claims = counted.filter_map(|answer| Some((answer, answer.read_index.as_ref()?)));
        claims.find(|(leader, index)| is_confirmed(leader, index)).map(|(_, index)| *index)
    }

    /// The proof by logs: true if the state up to `applied` has everything that was committed.
    fn all_end_by(&self, applied: &LogId, membership: &StoredMembership, lineage: &Lineage) -> bool {
        let ends_by_applied = |answer: &ConfirmResponse| {
            answer.log_end.is_some_and(|end| end <= applied.index || defect::has(Defect::IgnoredLogEnd))
        };
        let has_begun = lineage.is_passed_by(Some(*applied)) || defect::has(Defect::IgnoredLineage);
        has_begun && self.are_majority(membership, ends_by_applied)
    }
}

/// True if only the leader can count the votes, because it runs an earlier version or its
/// membership is not the `known` one.
fn leader_must_count(leader: &ConfirmResponse, known: Option<LogId>) -> bool {
    leader.log_end.is_none() || (leader.read_index.is_some() && leader.membership != known)
}

impl Rounds {
    /// Runs a ReadIndex round on a follower or learner. Returns the entry that the local state must
    /// reach before it is read.
    pub(crate) async fn ask_voters(&self, voters: &Confirmations, leader: Option<u64>) -> Option<LogId> {
        let me = *self.context.raft.node_id();
        let vote = self.context.log.vote();
        let log_end = log_end(&self.context.raft, &self.context.log);
        let response = ConfirmResponse { vote, log_end, ..ConfirmResponse::default() };
        let mut answers = Answers(BTreeMap::from([(me, Answer { response, is_alike: true })]));

        // If this voter and the leader form a quorum, the other voters are queried only if the
        // leader does not respond quickly.
        let is_me_or_leader = |voter: &u64| *voter == me || Some(*voter) == leader;
        let (first, others): (Vec<u64>, Vec<u64>) = match self.context.is_majority(is_me_or_leader) {
            true => self.context.voters().into_iter().partition(is_me_or_leader),
            false => (self.context.voters().into_iter().collect(), Vec::new()),
        };
        let request = ConfirmRequest { read: Some(self.hashes()) };
        let (sender, mut responses) = mpsc::unbounded_channel();
        let ask = |ids: Vec<u64>, sender: &mpsc::UnboundedSender<_>| {
            for voter in ids.into_iter().filter(|voter| *voter != me) {
                voters.ask(&self.context, voter, request.clone(), sender.clone());
            }
        };
        ask(first, &sender);

        let mut others = Some((others, sender));
        let mut applied = self.context.state.watch();
        let mut hedge_timer = pin!(sleep(PIPELINE_AFTER));
        let proof = async {
            loop {
                let should_ask_others = tokio::select! {
                    biased;
                    // `None` once all voters have responded.
                    next = responses.recv() => {
                        if let (voter, Some(answer)) = next? {
                            if answer.diverged {
                                self.declare_diverged();
                                return None;
                            }
                            let known = self.context.state.applied_membership().and_then(|(_, known)| known.log_id);
                            let is_alike = self.has_same_state(voter, &answer);
                            if leader == Some(voter) && is_alike && leader_must_count(&answer, known) {
                                return self.ask_leader(voter).await;
                            }
                            answer.read_index.iter().for_each(|index| self.record_read_index(index));
                            answers.0.insert(voter, Answer { response: answer, is_alike });
                        }
                        true
                    }
                    () = &mut hedge_timer, if others.is_some() => true,
                    changed = applied.changed() => changed.map(|()| false).ok()?,
                };

                // Compare again: this node may only now have applied the entry at which a voter
                // reported its state.
                for (voter, answer) in answers.0.iter_mut().filter(|(_, answer)| !answer.is_alike) {
                    answer.is_alike = self.has_same_state(*voter, &answer.response);
                }
                if let Some(index) = self.proven_index(&answers) {
                    return Some(index);
                }

                if let Some((others, sender)) = others.take_if(|_| should_ask_others) {
                    ask(others, &sender);
                }
            }
        };
        timeout(ROUND_TIMEOUT, proof).await.ok().flatten()
    }

    /// The entry that the local state must reach, if either proof is complete.
    fn proven_index(&self, answers: &Answers) -> Option<LogId> {
        let (applied, membership) = self.context.state.applied_membership()?;
        if let Some(index) = answers.read_index(&membership) {
            self.context.metrics.read_rounds_by_votes_total.inc();
            return Some(index);
        }

        let is_complete = answers.all_end_by(&applied, &membership, &self.context.calls.me().lineage);
        is_complete.then(|| {
            self.context.metrics.read_rounds_by_logs_total.inc();
            applied
        })
    }
}
