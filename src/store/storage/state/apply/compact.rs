//! History compaction: permanently deletes record versions that were superseded long ago.
//!
//! The `history` table holds the earlier versions of each record. The `superseded` table has a row for each time that a version
//! was replaced. The key of that row is the revision of the newer version and the record's uid (internal id), and the value is
//! the time of the change.
//!
//! The leader proposes a command with a cutoff time and the maximum number of versions to delete. Compaction reads `superseded`
//! in order, and deletes each row together with the version that was replaced. It stops at the cutoff time or at the maximum,
//! and does not read the remaining versions. Which versions are deleted depends only on the command and the tables.
//!
//! The revision in the last deleted row becomes the *first revision*: the earliest revision whose history is still complete.
//! Reads as of that revision or a later one are unaffected.
//!
//! For example, a record was written at revision 4 and changed at revisions 9 and 15. If the cutoff lies between the two changes,
//! compaction deletes the version written at revision 4, and reads as of revision 9 or later still work.
//!
//! Compaction also cleans up the `alias` table, which maps lookup keys (numbers, households and names) to records. When a record
//! loses a lookup key, for example through a change of name, the alias row stays for reads as of earlier revisions. The row
//! stores the latest revision at which the record lost the key. Compaction deletes the row together with the last version that
//! had the key. There is one exception: when two records are merged and the key moves to the surviving record, the old alias row
//! is marked `handed_on` and is never deleted.
//!
//! A read as of a revision before the first revision must fail, because versions may be missing. See `Generation::begin_at`.

use dancu_domain::command::aliases_of;
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, CompactHistory, HolderRow, PersonRow, SupersededRow};
use rocksdb::ReadOptions;

use super::commands::Commands;
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::{Generation, RawRow};
use crate::storage::state::database::rows::Rows;
use crate::storage::state::handle::StateStore;
use crate::storage::state::tables::position::FirstRevision;
use crate::storage::state::tables::{Row, Table, holder_key, record, split_superseded_key};

/// The compaction that a batch requests, if any. It must be the batch's only command.
pub(crate) fn requested(batch: &Commands) -> Option<&CompactHistory> {
    match &batch.commands[..] {
        [Command { op: Some(Op::CompactHistory(compact)), .. }] => Some(compact),
        _ => None,
    }
}

/// Deletes versions and advances `first`. Reads only the tables, so `rows` must not contain a pending change to a record. Returns
/// the number of deleted versions.
pub(crate) fn compact(
    generation: &Generation,
    rows: &mut Rows,
    first: &mut FirstRevision,
    request: &CompactHistory,
) -> Result<u32, StorageError> {
    let mut deleted = 0;
    for row in superseded(generation, *first) {
        let (key, value) = row?;
        let at_ms = SupersededRow::from_value(&value)?.superseded_at_ms;
        if at_ms >= request.superseded_before_ms || deleted == request.max_versions {
            break;
        }
        let (revision, uid) = split_superseded_key(&key)?;
        remove_version(generation, rows, uid, revision)?;
        rows.delete(Table::Superseded, &key);
        *first = FirstRevision { revision, at_ms };
        deleted += 1;
    }
    Ok(deleted)
}

/// Iterates over the superseded table, starting at the first available revision. Earlier rows are deleted, and skipping over
/// their tombstones would be slow.
fn superseded(generation: &Generation, first: FirstRevision) -> impl Iterator<Item = RawRow> {
    generation.rows_from(Table::Superseded, &first.revision.to_be_bytes(), ReadOptions::default())
}

/// Deletes the version of a person that was superseded at `revision`, and the aliases that only it had.
fn remove_version(
    generation: &Generation,
    rows: &mut Rows,
    uid: u64,
    revision: u64,
) -> Result<(), StorageError> {
    let missing = || StorageError::corrupt(Table::History.row(), "it is missing");
    let (key, value) = generation.versions(uid, revision.saturating_sub(1)).next().ok_or_else(missing)??;
    rows.delete(Table::History, &key);
    for alias in aliases_of(record(&PersonRow::from_value(&value)?)?) {
        let key = holder_key(&alias, uid);
        let holder: Option<HolderRow> = generation.row(&key)?;
        if holder.is_some_and(|holder| holder.removed_revision == revision && !holder.handed_on) {
            rows.delete(Table::Alias, &key);
        }
    }
    Ok(())
}

impl StateStore {
    /// True if the history has a version that was superseded before `instant_ms`, in milliseconds since 1970-01-01T00:00:00Z.
    ///
    /// # Errors
    /// Disk failures.
    pub fn has_superseded_before(&self, instant_ms: u64) -> Result<bool, StorageError> {
        let generation = self.live().generation;
        let Some(row) = superseded(&generation, generation.first()).next() else { return Ok(false) };
        Ok(SupersededRow::from_value(&row?.1)?.superseded_at_ms < instant_ms)
    }
}
