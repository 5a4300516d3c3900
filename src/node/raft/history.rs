//! Checks that a leader's log agrees with the entries applied here, and that this node may stand for election.
//!
//! Raft itself guarantees both as long as every voter keeps what it acknowledged. A voter may have lost entries, if its disk
//! was restored from an old copy while every node with later entries was down. Then a leader may lack committed entries, and
//! openraft would replace entries that were applied here, or skip the missing ones. The nodes' states would differ permanently,
//! without an error.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_proto::cluster::Member;
use dancu_proto::store::{LogId, Vote};
use openraft::raft::AppendEntriesRequest;

use super::context::Parts;
use super::replica::Replica;
use super::types::TypeConfig;
use super::{convert, leader};

/// The reason for leaving service when the applied entries contradict the leader's log.
const CONTRADICTED: &str = "the leader's log contradicts what this node has applied: their histories differ. This \
    node may have acknowledged writes that the others lost, so keep a copy of its data folder. Then remove this node from the \
    cluster, empty its folder and add it again.";

/// True if an entry of a leader's log proves that the same log does not have `applied`. Terms never decrease along a log, nor
/// do the ids of leaders within a term: openraft allows several leaders in a term, one after the other.
pub(super) fn contradicts(applied: &LogId, stated: &LogId) -> bool {
    let leadership = |id: &LogId| (id.term, id.leader_id);
    let (ours, theirs) = (leadership(applied), leadership(stated));
    match stated.index.cmp(&applied.index) {
        std::cmp::Ordering::Less => theirs > ours,
        std::cmp::Ordering::Equal => theirs != ours,
        std::cmp::Ordering::Greater => theirs < ours,
    }
}

/// The highest commit index received from leaders. Cheap to clone.
#[derive(Clone, Default)]
pub struct HeardCommit(Arc<AtomicU64>);

impl HeardCommit {
    /// Notes the commit index of a leader.
    pub fn note(&self, committed: u64) {
        self.0.fetch_max(committed, Ordering::Relaxed);
    }
}

impl Parts {
    /// True if this node's log continues beyond the end of the previous cluster. Until then it only knows that cluster's
    /// members, and must not stand for election: nodes that joined with their data could form a majority among themselves.
    pub fn has_begun(&self) -> bool {
        let lineage = &self.calls.me().lineage;
        // Most clusters have no predecessor, so nothing is looked up. Entries that came with a snapshot are purged, and were
        // committed.
        lineage.forks.is_empty()
            || lineage.is_passed_by(self.log.committed())
            || lineage.is_passed_by(self.log.purged())
    }

    /// True if this node may stand for election. Waits until the other voters have been asked about its past. A node that lacks
    /// a committed entry must not stand, because as the leader it would replace that entry. Nor does one with a stalled disk.
    pub async fn may_stand(&self) -> bool {
        self.acquaintances.compared().await;
        let last = self.log.last().map_or(0, |id| id.index);
        self.has_begun() && last >= self.heard.0.load(Ordering::Relaxed) && self.stalls.refusal().is_none()
    }
}

impl Replica {
    /// The other members, as far as known: see [`Parts::has_begun`].
    pub fn known_members(&self) -> Vec<Member> {
        if !self.has_begun() {
            return Vec::new();
        }
        leader::members(&self.raft).into_iter().map(|(member, _)| member).collect()
    }

    /// One of the other members.
    pub fn known_member(&self, id: u64) -> Option<Member> {
        leader::member(&self.raft, id).filter(|_| self.has_begun())
    }

    /// True if entries of a leader's log agree with the applied ones. Otherwise this node leaves service.
    pub fn agrees_with(&self, vote: &Vote, stated: impl IntoIterator<Item = LogId>) -> bool {
        let Some(applied) = self.state.last_applied() else { return true };
        let Some(odd) = stated.into_iter().find(|id| contradicts(&applied, id)) else { return true };
        // Read after the applied entry, which a leader with that vote or an earlier one has committed. A former leader may have
        // entries that were never committed; its vote is refused.
        let held = self.log.vote().map(|held| (held.term, held.node_id));
        if held > Some((vote.term, vote.node_id)) {
            return true;
        }
        tracing::error!(?applied, leader = vote.node_id, stated = ?odd, "two different entries are both reported as committed");
        self.fault.declare(CONTRADICTED);
        false
    }

    /// The same for an append request. Also notes the leader's commit index.
    pub fn accepts(&self, request: &AppendEntriesRequest<TypeConfig>) -> bool {
        if let Some(committed) = &request.leader_commit {
            self.heard.note(committed.index);
        }
        let entries = request.entries.iter().map(|entry| &entry.log_id);
        let stated = entries.chain(&request.prev_log_id).chain(&request.leader_commit);
        self.agrees_with(&convert::vote(&request.vote), stated.map(convert::log_id))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn id(term: u64, leader_id: u64, index: u64) -> LogId {
        LogId { term, leader_id, index }
    }

    #[test]
    fn entry_of_another_log_contradicts() {
        let applied = id(4, 2, 44);
        for alike in [id(4, 2, 44), id(4, 2, 43), id(3, 9, 43), id(4, 2, 45), id(4, 3, 45), id(5, 1, 45)] {
            assert!(!contradicts(&applied, &alike), "{alike:?}");
        }
        // A leader whose log ended at 27, and the entries that it appended.
        for other in [id(5, 1, 28), id(5, 1, 44), id(4, 3, 43), id(3, 1, 44), id(3, 1, 45), id(4, 1, 45)] {
            assert!(contradicts(&applied, &other), "{other:?}");
        }
    }

    proptest! {
        /// No two entries of one log contradict each other.
        #[test]
        fn entries_of_one_log_agree(steps in proptest::collection::vec((0u64..3, 0u64..4), 2..40)) {
            let mut log = vec![id(0, 0, 0)];
            for (terms, leader_id) in steps {
                let last = log[log.len() - 1];
                let leader_id = if terms == 0 { last.leader_id.max(leader_id) } else { leader_id };
                log.push(id(last.term + terms, leader_id, last.index + 1));
            }
            for (one, other) in log.iter().flat_map(|one| log.iter().map(move |other| (one, other))) {
                prop_assert!(!contradicts(one, other));
            }
        }
    }
}
