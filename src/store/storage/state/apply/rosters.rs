//! Adds consents to the rosters of feeds (see `domain::feed::roster`) if they predate the rosters.
//!
//! For those consents, the leader proposes `index_consents` until a row of the `meta` table says that the index is complete. A registry
//! whose first consent is granted at cluster version 6 is complete from the start.

use dancu_domain::command::{Effect, Rosters};
use dancu_domain::policy::keys::ConsentKey;
use dancu_proto::store::{ConsentIndexRow, PolicyRow};
use dancu_runtime::reads;

use crate::storage::error::StorageError;
use crate::storage::state::database::generation::up_to_end_of;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::tables::{CONSENT_INDEX_KEY, CONSENTS, Table, decode_as, policy_key};

/// The consents that one log entry adds.
const STEP: usize = 256;

/// Writes the rows of the policy table among these effects.
pub(crate) fn write(tables: &mut Tables<'_>, effects: Vec<Effect>) {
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
pub(crate) fn index_consents(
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
