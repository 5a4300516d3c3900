//! Reads the rosters of feeds: see `domain::feed::roster`.

use dancu_domain::feed::roster::{self, Slot};
use dancu_domain::level::VERSION_6;
use dancu_proto::store::{ConsentIndexRow, DeletedConsentsRow};

use super::view::StateView;
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::up_to_end_of;
use crate::storage::state::tables::{
    CONSENT_INDEX_KEY, CONSENTS, DELETED_CONSENTS_KEY, Table, policy_key, split_roster_key,
};

impl StateView {
    /// Whether every consent is in its agency's roster. Once true, it stays so.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn has_consent_index(&self) -> Result<bool, StorageError> {
        let is_complete =
            || Ok(self.generation.row::<ConsentIndexRow>(CONSENT_INDEX_KEY)?.is_some_and(|it| it.complete));
        if self.level() < VERSION_6 {
            return Ok(false);
        }
        // The first consent is written together with the mark, so the mark must be read last.
        let first = self.generation.rows_from(Table::Policy, CONSENTS, up_to_end_of(CONSENTS)).next();
        if first.transpose()?.is_none() { Ok(true) } else { is_complete() }
    }

    /// The first `limit` slots of a roster from this one on, of the same kind. They are always the current ones.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn roster(&self, name: &str, from: Slot, limit: usize) -> Result<Vec<Slot>, StorageError> {
        let from = policy_key(&roster::key(name, from));
        // The prefix, the name, its terminator and the kind.
        let rows = self.generation.rows_from(Table::Policy, &from, up_to_end_of(&from[..name.len() + 3]));
        let slot = |key: &[u8]| {
            split_roster_key(key)
                .map(|(_, slot)| slot)
                .ok_or_else(|| StorageError::corrupt(Table::Policy.row(), "its key is malformed"))
        };
        rows.take(limit).map(|row| slot(&row?.0)).collect()
    }

    /// The latest time at which a deleted consent or subscription ended; 0 if none was deleted.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn deleted_consents_until_ms(&self) -> Result<u64, StorageError> {
        Ok(self.generation.row::<DeletedConsentsRow>(DELETED_CONSENTS_KEY)?.map_or(0, |row| row.ended_at_ms))
    }
}
