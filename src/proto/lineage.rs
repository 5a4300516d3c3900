//! The clusters before this one, and which of their revisions it does not have.

use crate::store::{Fork, Lineage, LogId};

impl Lineage {
    /// True when `own`, the current cluster, continues the given cluster's register including this revision: it must have been
    /// taken over at every fork since.
    pub fn has(&self, own: &str, cluster_id: &str, revision: u64) -> bool {
        if cluster_id == own {
            return true;
        }
        let Some(since) = self.forks.iter().position(|fork| fork.cluster_id == cluster_id) else {
            return false;
        };
        self.forks[since..].iter().all(|fork| fork.revision.is_some_and(|last| revision <= last))
    }

    /// The first cluster of the lineage, which signatures name; `cluster_id` if there is no earlier one.
    pub fn origin<'a>(&'a self, cluster_id: &'a str) -> &'a str {
        self.forks.first().map_or(cluster_id, |fork| &fork.cluster_id)
    }

    /// The end of the cluster in which a revision meant a change that was lost with it; `None` for every revision that this register
    /// has or will have. A cluster that goes on begins with a higher revision than the ended one can have given out, so no number
    /// means two things.
    pub fn lost(&self, revision: u64) -> Option<&Fork> {
        let was_lost =
            |fork: &&Fork| fork.revision.is_some_and(|last| (last + 1..fork.resumed_at).contains(&revision));
        self.forks.iter().find(was_lost)
    }

    /// Whether a node that knows this entry to be committed has gone beyond the end of the last of these clusters. Uncommitted entries
    /// may still be of that one, however far they reach.
    pub fn is_passed_by(&self, committed: Option<LogId>) -> bool {
        let last = self.forks.last().and_then(|fork| fork.last);
        last.is_none_or(|last| committed.is_some_and(|id| id.index > last.index))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn committed_entry_behind_the_fork_is_of_the_new_cluster() {
        let id = |term, index| LogId { term, leader_id: 1, index };
        let fork = Fork { last: Some(id(7, 90)), ..Fork::default() };
        let lineage = Lineage { forks: vec![Fork::default(), fork] };
        assert_eq!(
            [None, Some(id(7, 90)), Some(id(8, 91))].map(|id| lineage.is_passed_by(id)),
            [false, false, true]
        );
        assert!(Lineage::default().is_passed_by(None), "a cluster that was formed anew");
    }
}
