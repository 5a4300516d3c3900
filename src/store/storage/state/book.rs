//! Reads the register books: see `domain::book`.

use dancu_domain::book::Index;
use dancu_proto::registry::CivilAct;
use dancu_proto::store::{PolicyRow, policy_row};
use rocksdb::ReadOptions;

use super::tables::{Row, Table, policy_key};
use super::view::StateView;
use crate::storage::error::StorageError;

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
            match PolicyRow::from_value(&value)?.row {
                _ if acts.len() == limit => break,
                Some(policy_row::Row::Act(act)) if act.revision > self.revision() => {}
                Some(policy_row::Row::Act(act)) => {
                    acts.push((String::from_utf8_lossy(&key[prefix.len()..]).into_owned(), act));
                }
                _ => {
                    return Err(StorageError::corrupt(
                        Table::Policy.row(),
                        "it is not an entry of a register book",
                    ));
                }
            }
        }
        Ok(acts)
    }
}
