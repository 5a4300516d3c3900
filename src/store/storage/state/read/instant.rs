//! Finds the registry's revision at a point in time, which is the last revision written at or before that time.
//!
//! Timestamps never decrease from one revision to the next, so a binary search works. There is no table of revisions, but each
//! revision has a row in one of two tables:
//!
//! - A revision that changed an existing record has a row in the `superseded` table, which is ordered by revision.
//! - A revision that added a person has a row in the `person` table. That table is ordered by uid (the record's internal id),
//!   and uids are assigned in revision order. The oldest version of the person's record gives the revision and its time.
//!
//! History compaction deletes old record versions and their rows in `superseded`. After that, a person's oldest remaining
//! version may not be the version that added the person. This does not mislead the search: such a version is never newer than
//! the earliest revision that can still be read. The search therefore stays correct for all times that can still be read.

use dancu_proto::store::{PersonRow, SupersededRow};
use rocksdb::ReadOptions;

use super::view::StateView;
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::{Generation, RawRow};
use crate::storage::state::tables::{
    Row, Table, history_key, id_key, id_of, split_superseded_key, version_of,
};

/// A revision and the time at which it was written, as found in a table row.
pub(crate) struct RevisionRow {
    /// The number by which the table is ordered: a revision or a uid.
    pub number: u64,
    pub revision: u64,
    pub at_ms: u64,
}

impl StateView {
    /// True if compaction has not deleted the predecessor of any version that was written at this revision. A record's oldest
    /// version is then the one that created it. Call this after reading the versions, because compaction may run meanwhile.
    pub fn keeps_versions_before(&self, revision: u64) -> bool {
        revision > self.generation.first().revision
    }
}

impl Generation {
    /// The last revision written at or before `instant_ms`; 0 if there is none. An entry with a later timestamp must already have
    /// been applied. The result is wrong for a time before the first available revision.
    pub fn revision_at(&self, instant_ms: u64) -> Result<u64, StorageError> {
        if let Some(cached) = self.instants.get(&instant_ms) {
            return Ok(cached);
        }
        let by_then = |row: &RevisionRow| row.at_ms <= instant_ms;
        let revision_of = |row: Option<RevisionRow>| row.map_or(0, |row| row.revision);
        let (changed, next_change) =
            search(self.end(Table::Superseded)?, by_then, |from| self.change_from(from))?;
        let changed = revision_of(changed).max(self.first().revision);
        let found = if revision_of(next_change) == changed + 1 {
            changed
        } else {
            // Revisions in between only added people.
            let (added, _) = search(self.end(Table::Person)?, by_then, |from| self.person_from(from))?;
            revision_of(added).max(changed)
        };
        self.instants.insert(instant_ms, found);
        Ok(found)
    }

    /// For a table whose keys begin with a number: the number in its last key, plus one.
    pub(crate) fn end(&self, table: Table) -> Result<u64, StorageError> {
        let last = self.rows_back_from(table, &[0xff; 17], ReadOptions::default()).next().transpose()?;
        let number = last.as_ref().and_then(|(key, _)| key.first_chunk());
        Ok(number.map_or(0, |number| u64::from_be_bytes(*number).saturating_add(1)))
    }

    /// The first revision at or after `revision` that changed an existing record.
    fn change_from(&self, revision: u64) -> Result<Option<RevisionRow>, StorageError> {
        let mut rows = self.rows_from(Table::Superseded, &revision.to_be_bytes(), ReadOptions::default());
        let Some((key, value)) = rows.next().transpose()? else { return Ok(None) };
        let (revision, _) = split_superseded_key(&key)?;
        let at_ms = SupersededRow::from_value(&value)?.superseded_at_ms;
        Ok(Some(RevisionRow { number: revision, revision, at_ms }))
    }

    /// The first person from a uid on, with the oldest available version.
    pub(crate) fn person_from(&self, uid: u64) -> Result<Option<RevisionRow>, StorageError> {
        let mut rows = self.rows_from(Table::Person, &id_key(uid), ReadOptions::default());
        let Some((key, value)) = rows.next().transpose()? else { return Ok(None) };
        let number = id_of(Table::Person, &key)?;
        // Read the history after the current version, so that a version replaced in between is found there.
        let oldest = self.oldest_version(number).transpose()?.map(|(_, value)| value).unwrap_or(value);
        let oldest = PersonRow::from_value(&oldest)?;
        Ok(Some(RevisionRow { number, revision: version_of(&oldest)?.1, at_ms: oldest.written_at_ms }))
    }

    fn oldest_version(&self, uid: u64) -> Option<RawRow> {
        let mut options = ReadOptions::default();
        options.set_iterate_range(rocksdb::PrefixRange(id_key(uid)));
        self.rows_back_from(Table::History, &history_key(uid, 0), options).next()
    }
}

/// Binary search over the rows numbered below `end`. `early` must be true for a prefix of the rows. Returns the last row of that
/// prefix and the row after it. `from(n)` returns the first row numbered `n` or higher.
pub(crate) fn search(
    mut end: u64,
    early: impl Fn(&RevisionRow) -> bool,
    from: impl Fn(u64) -> Result<Option<RevisionRow>, StorageError>,
) -> Result<(Option<RevisionRow>, Option<RevisionRow>), StorageError> {
    let (mut begin, mut last, mut next) = (0, None, None);
    while begin < end {
        let middle = begin + (end - begin) / 2;
        match from(middle)? {
            Some(row) if early(&row) => {
                begin = row.number.saturating_add(1);
                last = Some(row);
            }
            later => {
                next = later;
                end = middle;
            }
        }
    }
    Ok((last, next))
}
