//! Raft's safety properties (Ongaro 2014, figure 3.2), checked on every entry that any node appends or applies. The entries form a
//! tree, in which each log is a path from the root. Nothing is forgotten, so a snapshot or a wiped disk cannot erase evidence.
//!
//! - **Log matching.** Entries with the same id have the same content and the same predecessor.
//! - **State machine safety.** All entries that are applied, or reported as committed, lie on one path.
//! - **Leader completeness.** A new leader's log contains that path.
//!
//! openraft orders leaders by term and node id, so one term may have several successive leaders. Leader completeness holds between
//! them too, and takes the place of election safety.

use std::collections::BTreeMap;

use dancu_proto::store::LogId;
use dancu_store::storage::log::LogEntry;

/// A term and its leader's id.
pub type Leadership = (u64, u64);

pub fn leadership(id: &LogId) -> Leadership {
    (id.term, id.leader_id)
}

/// The entries that one leader created.
struct Branch {
    /// The end of its log when it was elected.
    base: Option<LogId>,
    entries: BTreeMap<u64, LogEntry>,
}

#[derive(Default)]
pub struct Entries {
    branches: BTreeMap<Leadership, Branch>,
    /// The last entry that is known to be committed.
    committed: Option<LogId>,
}

impl Entries {
    pub fn append(&mut self, prev: Option<LogId>, entry: &LogEntry) -> Result<(), String> {
        let id = entry.id;
        // A leader that was replaced before its first entry may lack what its successor has committed.
        let is_new_leader = self.branches.last_key_value().is_none_or(|(last, _)| *last < leadership(&id));
        if is_new_leader && self.committed.is_some_and(|committed| !self.leads_to(&committed, prev)) {
            return Err(format!(
                "leader completeness: {id:?} follows {prev:?}, without {:?}",
                self.committed
            ));
        }
        let branch =
            self.branches.entry(leadership(&id)).or_insert(Branch { base: prev, entries: BTreeMap::new() });
        let expected =
            branch.entries.range(..id.index).next_back().map(|(_, entry)| entry.id).or(branch.base);
        if prev != expected
            || branch.entries.entry(id.index).or_insert_with(|| entry.clone()).bytes != entry.bytes
        {
            return Err(format!(
                "log matching: {id:?} after {prev:?} differs from its first copy, after {expected:?}"
            ));
        }
        Ok(())
    }

    pub fn commit(&mut self, id: LogId) -> Result<(), String> {
        if self.committed.is_none_or(|committed| self.leads_to(&committed, Some(id))) {
            self.committed = Some(id);
        } else if !self.leads_to(&id, self.committed) {
            return Err(format!(
                "state machine safety: both {id:?} and {:?} count as committed",
                self.committed
            ));
        }
        Ok(())
    }

    /// Whether an entry was in a leader's log while it led. `None` if that leader has not appended its first entry yet.
    pub fn is_in_log_of(&self, leader: Leadership, id: &LogId) -> Option<bool> {
        let last = self.branches.get(&leader)?.entries.values().next_back()?;
        Some(self.leads_to(id, Some(last.id)))
    }

    /// Whether an entry can never be committed.
    pub fn is_discarded(&self, id: &LogId) -> bool {
        self.committed.is_some_and(|committed| {
            !self.leads_to(id, Some(committed)) && !self.leads_to(&committed, Some(*id))
        })
    }

    /// Whether a log that ends at `end` contains `id`.
    pub fn leads_to(&self, id: &LogId, end: Option<LogId>) -> bool {
        let mut ends = std::iter::successors(end, |end| self.branches.get(&leadership(end))?.base);
        let exists = self.branches.get(&leadership(id)).is_some_and(|it| it.entries.contains_key(&id.index));
        exists && ends.any(|end| leadership(&end) == leadership(id) && id.index <= end.index)
    }

    /// The number of elected leaders. The first entry has the term 0, and no leader.
    pub fn leaders(&self) -> usize {
        self.branches.range((1, 0)..).count()
    }
}

#[test]
fn violations_are_found_in_figure_8() {
    let id = |term, index| LogId { term, leader_id: 1, index };
    let entry = |id, content: &'static str| LogEntry { id, bytes: content.into() };
    let mut tree = Entries::default();
    for (prev, id) in
        [(None, id(1, 0)), (Some(id(1, 0)), id(1, 1)), (Some(id(1, 0)), id(2, 1)), (Some(id(1, 1)), id(3, 2))]
    {
        tree.append(prev, &entry(id, "a")).unwrap();
    }
    assert_eq!(
        [id(1, 0), id(1, 1), id(2, 2)].map(|id| tree.is_in_log_of((2, 1), &id)),
        [true, false, false].map(Some)
    );
    tree.commit(id(3, 2)).unwrap();
    tree.commit(id(1, 1)).unwrap();
    assert!(tree.commit(id(2, 1)).unwrap_err().starts_with("state machine safety"));
    assert!(
        tree.append(Some(id(2, 1)), &entry(id(4, 2), "a")).unwrap_err().starts_with("leader completeness")
    );
    assert!(tree.append(Some(id(2, 1)), &entry(id(3, 2), "a")).unwrap_err().starts_with("log matching"));
    assert!(tree.append(Some(id(1, 1)), &entry(id(3, 2), "b")).unwrap_err().starts_with("log matching"));
}
