//! Stores the content of the entries that cluster version 6 added to the register books (see `domain::book`), before history compaction
//! can delete the versions from which it is computed.
//!
//! The leader proposes `complete_books` until a row of the `meta` table says that all entries are done.

use dancu_domain::book::BookIndexKey;
use dancu_domain::command::complete_entry;
use dancu_proto::store::BookProgressRow;
use dancu_runtime::reads;

use super::rosters;
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::up_to_end_of;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::tables::{BOOK_PROGRESS_KEY, OFFICE_ENTRIES, Table, decode_as};

/// The entries that one log entry completes. Each takes a few reads, for which other writes wait.
const STEP: usize = 64;

/// Completes the next entries. Returns true if all are done.
pub(crate) fn complete(tables: &mut Tables<'_>) -> Result<bool, StorageError> {
    let progress: BookProgressRow = tables.row(BOOK_PROGRESS_KEY)?.unwrap_or_default();
    if progress.complete {
        return Ok(true);
    }

    let from = OFFICE_ENTRIES.max(&progress.next_key);
    let mut rows = reads::waiting(|| {
        let stored = tables.generation.rows_from(Table::Policy, from, up_to_end_of(OFFICE_ENTRIES));
        tables
            .scan(Table::Policy, (OFFICE_ENTRIES, from), stored)
            .take(STEP + 1)
            .collect::<Result<Vec<_>, _>>()
    })?;
    let next = if rows.len() > STEP { rows.pop() } else { None };

    for (key, value) in rows {
        let position = String::from_utf8_lossy(key.rsplit(|byte| *byte == 0).next().unwrap_or_default());
        let effects = complete_entry(&*tables, &position, &decode_as::<BookIndexKey>(&value)?)?;
        rosters::write(tables, effects);
    }

    let complete = next.is_none();
    let next_key = next.map(|(key, _)| key.into()).unwrap_or_default();
    tables.rows.put(BOOK_PROGRESS_KEY, &BookProgressRow { next_key, complete });
    Ok(complete)
}
