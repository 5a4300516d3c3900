//! Reads the register books: see `domain::book`.

use dancu_domain::book::{BookIndexKey, Index};
use dancu_domain::command;
use dancu_proto::registry::CivilAct;
use dancu_proto::store::BookProgressRow;
use rocksdb::ReadOptions;

use super::view::StateView;
use crate::storage::error::StorageError;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::tables::{BOOK_PROGRESS_KEY, OFFICE_ENTRIES, Table, decode_as, policy_key};

impl StateView {
    /// The first `limit` rows of an index after a position, each with its own position. Entries that are newer than this view are
    /// left out.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn acts(
        &self,
        index: Index<'_>,
        after: &str,
        limit: usize,
    ) -> Result<Vec<(String, CivilAct)>, StorageError> {
        let (prefix, from) = (policy_key(&index.key("")), policy_key(&index.key(&format!("{after}\0"))));
        let (mut options, mut acts) = (ReadOptions::default(), Vec::new());
        options.set_iterate_range(rocksdb::PrefixRange(prefix.as_slice()));
        for row in self.generation.rows_from(Table::Policy, &from, options) {
            let (key, value) = row?;
            if acts.len() == limit {
                break;
            }
            let act = decode_as::<BookIndexKey>(&value)?;
            if act.revision <= self.revision() {
                acts.push((String::from_utf8_lossy(&key[prefix.len()..]).into_owned(), act));
            }
        }
        Ok(acts)
    }

    /// The current content of the entry to which a row of an index leads.
    #[doc(hidden)]
    pub fn book_entry(&self, row: &CivilAct) -> Result<CivilAct, StorageError> {
        Ok(command::book_entry(&Tables::new(&self.generation), row)?.act.unwrap_or_default())
    }

    /// Whether the content of every entry is stored.
    #[doc(hidden)]
    pub fn has_complete_books(&self) -> Result<bool, StorageError> {
        let is_empty = self.generation.rows_with(Table::Policy, OFFICE_ENTRIES).next().transpose()?.is_none();
        Ok(is_empty
            || self.generation.row::<BookProgressRow>(BOOK_PROGRESS_KEY)?.is_some_and(|row| row.complete))
    }
}
