//! Two checks that guard against lost log entries: the leader's log must be consistent with the
//! entries that this node has applied, and this node must not stand for election while it lacks a
//! committed entry.
//!
//! Raft needs neither check as long as every voter keeps what it has acknowledged. But suppose that
//! a voter's disk is rolled back to an old copy while every node with later entries is down. Nobody
//! notices the loss, and a node that lacks committed entries may become the leader. Without the
//! checks, openraft would then overwrite entries that this node has applied, or skip the leader's
//! entries at those indexes. The nodes' databases would diverge permanently without any error.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_proto::store::{Lineage, LogId, Vote};
use dancu_store::storage::log::LogStore;
use dancu_store::storage::state::StateStore;
use openraft::raft::AppendEntriesRequest;

use crate::engine::convert;
use crate::engine::types::TypeConfig;
use crate::fault::Fault;

/// The fault that is declared when the applied entries contradict the leader's log.
pub(crate) const CONTRADICTED: &str = "the leader's log contradicts what this node has applied: their histories differ. This node may have \
    acknowledged writes that the others lost, so keep a copy of its data directory. Then remove this node from the cluster, \
    run `dancu audit salvage`, empty its data directory and add it again.";

/// True if the entry `stated` in a leader's log proves that this log does not contain `applied`.
/// Terms never decrease along a log, and neither do leader ids within a term (openraft allows
/// several successive leaders in one term).
pub fn contradicts(applied: &LogId, stated: &LogId) -> bool {
    let leadership = |id: &LogId| (id.term, id.leader_id);
    let ours = leadership(applied);
    let theirs = leadership(stated);
    match stated.index.cmp(&applied.index) {
        std::cmp::Ordering::Less => theirs > ours,
        std::cmp::Ordering::Equal => theirs != ours,
        std::cmp::Ordering::Greater => theirs < ours,
    }
}

/// What this node has committed and applied, and what it has heard of. Cheap to clone.
#[derive(Clone)]
pub struct History {
    pub node_id: u64,
    pub log: LogStore,
    pub state: StateStore,
    pub fault: Fault,
    pub lineage: Arc<Lineage>,
    /// The highest commit index received from leaders.
    pub received_commit: Arc<AtomicU64>,
}

impl History {
    /// Records the commit index of a leader.
    pub fn record_commit(&self, committed: u64) {
        self.received_commit.fetch_max(committed, Ordering::Relaxed);
    }

    /// True if the applied entries are consistent with an entry that is known to be committed.
    /// Otherwise this node stops serving.
    pub(crate) fn agrees_with_committed(&self, committed: &LogId) -> bool {
        let contradicted = self.state.last_applied().filter(|applied| contradicts(applied, committed));
        contradicted.inspect(|applied| self.declare_contradiction(applied, committed)).is_none()
    }

    fn declare_contradiction(&self, ours: &LogId, stated: &LogId) {
        tracing::error!(?ours, ?stated, "two different entries are both reported as committed");
        self.fault.declare(CONTRADICTED);
    }

    /// True if this node's committed log extends beyond the end of the previous cluster, or if
    /// there was no previous cluster. Until then the node knows only the old membership and must
    /// not stand for election, because nodes that joined with their old data could form a quorum
    /// among themselves.
    pub fn has_begun(&self) -> bool {
        let lineage = &self.lineage;
        // Most clusters have no predecessor and need no lookup. Entries that arrived in a snapshot
        // count as purged, and were committed.
        lineage.forks.is_empty()
            || lineage.is_passed_by(self.log.committed())
            || lineage.is_passed_by(self.log.purged())
    }

    /// False if this node is known to lack a committed entry. It must then not stand for election,
    /// because as the leader it would overwrite that entry.
    pub fn may_lead(&self) -> bool {
        let last = self.log.last().map_or(0, |id| id.index);
        self.has_begun() && last >= self.received_commit.load(Ordering::Relaxed)
    }

    /// True if these entries of a leader's log are consistent with those committed here. Otherwise
    /// this node stops serving.
    pub fn agrees_with(&self, vote: &Vote, stated: impl IntoIterator<Item = LogId>) -> bool {
        // openraft compares no entry up to the committed one, which may not be applied yet.
        let committed = [self.state.last_applied(), self.log.committed()];
        let conflict = |id| Some((committed.iter().flatten().find(|ours| contradicts(ours, &id))?, id));
        let Some((ours, conflicting)) = stated.into_iter().find_map(conflict) else { return true };

        // The vote is read after our own entry, so a leader with this vote or an earlier one
        // committed that entry. A deposed leader may have entries that were never committed, which
        // is harmless because Raft rejects its vote.
        let our_vote = self.log.vote().map(|vote| (vote.term, vote.node_id));
        if our_vote > Some((vote.term, vote.node_id)) {
            return true;
        }

        self.declare_contradiction(ours, &conflicting);
        false
    }

    /// Runs [`Self::agrees_with`] on an append request, and records the leader's commit index.
    pub fn accepts(&self, request: &AppendEntriesRequest<TypeConfig>) -> bool {
        if let Some(committed) = &request.leader_commit {
            self.record_commit(committed.index);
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
        for consistent in [id(4, 2, 44), id(4, 2, 43), id(3, 9, 43), id(4, 2, 45), id(4, 3, 45), id(5, 1, 45)]
        {
            assert!(!contradicts(&applied, &consistent), "{consistent:?}");
        }
        // A leader whose log ended at 27, and the entries that it appended.
        for other in [id(5, 1, 28), id(5, 1, 44), id(4, 3, 43), id(3, 1, 44), id(3, 1, 45), id(4, 1, 45)] {
            assert!(contradicts(&applied, &other), "{other:?}");
        }
    }

    proptest! {
        #![proptest_config(dancu_testkit::seeds::random_cases())]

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
