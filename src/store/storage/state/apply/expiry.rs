//! Deletes the rows of the policy table that have ended: guess budgets, officers' daily counts, consents, the members of
//! rosters, and change requests.
//!
//! The leader searches for such rows outside the log, and proposes their keys. The command checks each row again, because it may have
//! changed meanwhile.
//!
//! A withdrawn consent stays until after its original end. Otherwise a repeated grant, or the restore of an earlier state, could put
//! it back into force.

use bytes::Bytes;
use dancu_domain::command::Rosters;
use dancu_domain::feed::roster::Slot;
use dancu_domain::policy::{PolicyKey, budget};
use dancu_proto::registry::ConsentRecord;
use dancu_proto::store::policy_row::Row as Kind;
use dancu_proto::store::{DeletedConsentsRow, ExpireRows, PolicyRow};
use rocksdb::ReadOptions;

use super::rosters;
use crate::storage::error::StorageError;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::handle::StateStore;
use crate::storage::state::tables::{
    CONSENTS, DELETED_CONSENTS_KEY, Row, Table, policy_key, split_guesses_key, split_roster_key,
};

/// The number of rows that one step of a search reads.
const SEARCHED_AT_ONCE: usize = 4096;

/// The number of keys in one command.
const DELETED_AT_ONCE: usize = 256;

fn ended_at_ms(consent: &ConsentRecord) -> u64 {
    consent.until_ms.max(consent.withdrawn_at_ms)
}

fn is_due(key: &[u8], row: &Kind, now_ms: u64, closed_before_ms: u64) -> bool {
    match row {
        // The row for everyone holds the lifted periods.
        Kind::Guesses(row) => {
            split_guesses_key(key).is_some_and(|(_, uid)| uid != budget::EVERYONE)
                && budget::until_ms(row) <= now_ms
        }
        Kind::OfficerReads(row) => row.until_ms <= now_ms,
        Kind::Consent(consent) => key.starts_with(CONSENTS) && ended_at_ms(consent) < closed_before_ms,
        Kind::RosterMember(member) => {
            let kept_until_ms = member.subscription.as_ref().map_or(0, |it| it.kept_until_ms);
            member.until_ms.max(kept_until_ms) < closed_before_ms
        }
        Kind::ChangeRequest(row) => {
            row.request.as_ref().is_some_and(|request| (1..closed_before_ms).contains(&request.closed_at_ms))
        }
        _ => false,
    }
}

/// Deletes the rows that are due, with those that refer to them. Returns their number.
pub(crate) fn delete(tables: &mut Tables<'_>, asked: &ExpireRows, now_ms: u64) -> Result<u32, StorageError> {
    let mut count = 0;
    for key in &asked.keys {
        let row = tables.row::<PolicyRow>(key)?.and_then(|row| row.row);
        let Some(row) = row.filter(|row| is_due(key, row, now_ms, asked.closed_before_ms.min(now_ms))) else {
            continue;
        };
        match row {
            Kind::Consent(consent) => {
                note_deletion(tables, ended_at_ms(&consent))?;
                let by_person = PolicyKey::ConsentOf(consent.person_uid, consent.consent_id);
                tables.rows.delete(Table::Policy, &policy_key(&by_person));
            }
            Kind::ChangeRequest(row) => {
                let id = row.request.unwrap_or_default().id;
                for queue in row.queues {
                    tables
                        .rows
                        .delete(Table::Policy, &policy_key(&PolicyKey::Queued { queue, id: id.clone() }));
                }
            }
            Kind::RosterMember(member) => {
                note_deletion(tables, member.until_ms)?;
                let mut rows = Rosters::new(&*tables, now_ms);
                if let Some((name, Slot::Member(number))) = split_roster_key(key) {
                    rows.replace(name, number, None)?;
                }
                let effects = rows.into_effects();
                rosters::write(tables, effects);
            }
            _ => {}
        }
        tables.rows.delete(Table::Policy, key);
        count += 1;
    }
    Ok(count)
}

/// A feed whose cursor is older than a deleted end must start over.
fn note_deletion(tables: &mut Tables<'_>, ended_at_ms: u64) -> Result<(), StorageError> {
    let before: DeletedConsentsRow = tables.row(DELETED_CONSENTS_KEY)?.unwrap_or_default();
    tables
        .rows
        .put(DELETED_CONSENTS_KEY, &DeletedConsentsRow { ended_at_ms: ended_at_ms.max(before.ended_at_ms) });
    Ok(())
}

impl StateStore {
    /// Searches a few rows from the key `from` on. Returns the command that deletes those that are due, and the key at which the
    /// search continues. Blocks.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn due_rows(
        &self,
        from: &[u8],
        now_ms: u64,
        closed_before_ms: u64,
    ) -> Result<(ExpireRows, Option<Vec<u8>>), StorageError> {
        let (generation, mut options) = (self.live().generation, ReadOptions::default());
        options.fill_cache(false);
        let mut due = ExpireRows { keys: Vec::new(), closed_before_ms };
        for (number, row) in generation.rows_from(Table::Policy, from, options).enumerate() {
            let (key, value) = row?;
            if number == SEARCHED_AT_ONCE || due.keys.len() == DELETED_AT_ONCE {
                return Ok((due, Some(key.into())));
            }
            if PolicyRow::from_value(&value)?
                .row
                .is_some_and(|row| is_due(&key, &row, now_ms, closed_before_ms))
            {
                due.keys.push(Bytes::copy_from_slice(&key));
            }
        }
        Ok((due, None))
    }
}
