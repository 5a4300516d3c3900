//! Reads the rosters of feeds (see `domain::feed::roster`), and adds the consents that predate them.
//!
//! For those consents, the leader proposes `index_consents` until a row of the `meta` table says that the index is complete. A registry
//! whose first consent is granted at cluster version 6 is complete from the start.

use dancu_domain::command::{Effect, Rosters};
use dancu_domain::feed::roster::{self, Slot};
use dancu_domain::level::VERSION_6;
use dancu_domain::policy::keys::ConsentKey;
use dancu_proto::store::{ConsentIndexRow, PolicyRow};
use dancu_runtime::reads;
use rocksdb::ReadOptions;

use super::staged::Tables;
use super::tables::{CONSENT_INDEX_KEY, CONSENTS, Table, decode_as, policy_key, split_roster_key};
use super::view::StateView;
use crate::storage::error::StorageError;

/// The consents that one log entry adds.
const STEP: usize = 256;

/// Writes the rows that [`Rosters`] has collected.
pub(super) fn write(tables: &mut Tables<'_>, effects: Vec<Effect>) {
    for effect in effects {
        match effect {
            Effect::PutPolicy { key, row: PolicyRow { row: None } } => {
                tables.rows.delete(Table::Policy, &policy_key(&key));
            }
            Effect::PutPolicy { key, row } => tables.rows.put(&policy_key(&key), &row),
            _ => {}
        }
    }
}

/// Adds up to `limit` further consents to the rosters. Returns true if all are there.
pub(super) fn index_consents(
    tables: &mut Tables<'_>,
    now_ms: u64,
    limit: Option<usize>,
) -> Result<bool, StorageError> {
    let progress: ConsentIndexRow = tables.row(CONSENT_INDEX_KEY)?.unwrap_or_default();
    if progress.complete {
        return Ok(true);
    }
    let (from, limit) = (CONSENTS.max(&progress.next_key), limit.unwrap_or(STEP));
    let mut rows = reads::waiting(|| {
        let stored = tables.generation.rows_from(Table::Policy, from, up_to_end_of(CONSENTS));
        tables.scan(Table::Policy, (CONSENTS, from), stored).take(limit + 1).collect::<Result<Vec<_>, _>>()
    })?;
    let next = if rows.len() > limit { rows.pop() } else { None };
    let mut rosters = Rosters::new(&*tables, now_ms);
    for (_, value) in rows {
        rosters.add_consent(&decode_as::<ConsentKey>(&value)?)?;
    }
    let effects = rosters.into_effects();
    write(tables, effects);
    let complete = next.is_none();
    let next_key = next.map(|(key, _)| key.into()).unwrap_or_default();
    tables.rows.put(CONSENT_INDEX_KEY, &ConsentIndexRow { next_key, complete });
    Ok(complete)
}

/// Keeps an iterator from walking over the deleted rows after a prefix.
fn up_to_end_of(prefix: &[u8]) -> ReadOptions {
    let mut options = ReadOptions::default();
    options.set_iterate_range(rocksdb::PrefixRange(prefix));
    options
}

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
}
