//! Leader completeness: a new leader has every entry that was applied anywhere before (Ongaro 2014, figure 3.2).
//!
//! Standard Raft allows only one leader per term (election safety). openraft instead orders leaders by term and node id, so one
//! term may have several successive leaders, each elected by a quorum. Leader completeness is therefore also checked between
//! consecutive leaders of the same term. This takes the place of a check for election safety.

use std::collections::BTreeSet;

use dancu_proto::store::LogId;

use super::Observed;

#[derive(Default)]
pub struct LeaderCompleteness {
    /// The newest entry that was applied on any node.
    newest: Option<LogId>,
    /// All leaders so far: term and id.
    leaders: BTreeSet<(u64, u64)>,
}

impl LeaderCompleteness {
    pub fn check(&mut self, seen: &[Observed<'_>]) -> Result<(), String> {
        for leader in seen.iter().filter(|one| one.leads) {
            let later = self.leaders.last().is_none_or(|last| *last < (leader.term, leader.node_id));
            // A leader that was replaced before it was observed may lack entries that its successor had applied.
            if !self.leaders.insert((leader.term, leader.node_id)) || !later {
                continue;
            }
            if leader.last.map(|id| id.index) < self.newest.map(|id| id.index) {
                return Err(format!(
                    "complete: {} leads in term {} with a log up to {:?}; {:?} was applied before",
                    leader.name, leader.term, leader.last, self.newest
                ));
            }
        }
        let newest = seen.iter().filter_map(|one| one.applied).max_by_key(|id| id.index);
        if newest.map(|id| id.index) > self.newest.map(|id| id.index) {
            self.newest = newest;
        }
        Ok(())
    }

    pub fn leaders(&self) -> usize {
        self.leaders.len()
    }
}
