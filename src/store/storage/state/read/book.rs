//! Reads the register books: see `domain::book`.

use dancu_domain::book::{EntryKey, Index};
use dancu_proto::registry::CivilAct;
use rocksdb::ReadOptions;

use super::view::StateView;
use crate::storage::error::StorageError;
use crate::storage::state::tables::{Table, decode_as, policy_key};

impl StateView {
    /// The first `limit` entries of an index after a position, each with its own position. Entries that are newer than this view are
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
            let act = decode_as::<EntryKey>(&value)?;
            if act.revision <= self.revision() {
                acts.push((String::from_utf8_lossy(&key[prefix.len()..]).into_owned(), act));
            }
        }
        Ok(acts)
    }
}
