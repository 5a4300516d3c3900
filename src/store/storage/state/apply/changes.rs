//! Log entries that carry row changes: the leader computes the rows, and every node writes them unchanged.
//!
//! Rows are valid only for the data from which the leader computed them. To identify that data, each node keeps a *chain hash*:
//! a running hash over every entry that the node has applied and every row that those entries wrote.
//!
//! 1. The leader evaluates commands against its database as of some entry N. It proposes an entry with the resulting rows and
//!    counters (such as the revision), and sets the entry's field `decided_on` to the chain hash after N.
//! 2. Every node that applies the entry compares `decided_on` with its own chain hash. If they are equal, the node writes the
//!    rows. Otherwise the entry has no effect.
//!
//! An entry therefore takes effect only on exactly the data from which it was computed, and the outcome is the same on every
//! node. The check does not depend on the order in which openraft appends entries. It also covers the cases in which a
//! membership change follows N, openraft refuses to append the leader's previous entry, or the entry comes from a former leader.
//! The leader learns whether its entry took effect. If the entry had no effect, the leader evaluates the commands again.
//!
//! When a record changes, its old version moves to the `history` table. The entry does not contain that old version, because
//! every node already has it as the person's current row and can copy it. The entry carries only the old version's checksum (see
//! the `replaced` module).
//!
//! If the leader computed wrong rows, they would spread to all nodes. Some entries therefore also include the commands from which
//! their rows were computed (an [`Account`]). Nodes that run the same build as the leader evaluate those commands against their
//! own database, and compare the result with the leader's rows.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::LazyLock;

use dancu_domain::policy::PolicyKey;
use dancu_proto::store::row_change::Change;
use dancu_proto::store::{Account, Changes, LogId, PersonRow, PolicyRow, RowChange};

use super::commands::{Commands, undecodable};
use super::entry_builder::{DecidedBy, EntryBuilder};
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::Generation;
use crate::storage::state::database::prepared::{PreparedEntry, Record};
use crate::storage::state::database::rows::Rows;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::handle::StateStore;
use crate::storage::state::tables::position::Position;
use crate::storage::state::tables::{Table, decode_in_memory, id_key, policy_key};

/// Builds the entry that turns the state at `before` into the decided state at `after`.
pub(crate) fn encode(
    before: &Position,
    after: &Position,
    rows: &Arc<Rows>,
    earliest_expiry_ms: u64,
    account: Option<Account>,
) -> Changes {
    Changes {
        decided_on: before.chain_hash.to_vec().into(),
        counters: Some(after.to_counters()),
        rows: rows.to_changes(),
        earliest_expiry_ms,
        account,
        replaced: Vec::new(),
    }
}

impl StateStore {
    /// Builds an entry that writes these rows of the policy table on top of the current state. Only for a state outside a
    /// cluster: in a cluster, every entry results from commands.
    pub fn put_policy_rows(&self, rows: impl IntoIterator<Item = (PolicyKey, PolicyRow)>) -> Changes {
        let (position, earliest_expiry) = self.position_to_decide_on();
        let mut all = Rows::default();
        for (key, row) in rows {
            all.put(&policy_key(&key), &row);
        }
        encode(&position, &position, &all.into(), earliest_expiry, None)
    }

    /// Like [`StateStore::put_policy_rows`], for current records by uid. It creates no versions, so the records must keep their
    /// revisions and everything that is indexed.
    pub(crate) fn overwrite_records(&self, rows: &BTreeMap<u64, PersonRow>) -> Changes {
        let (position, earliest_expiry) = self.position_to_decide_on();
        let mut all = Rows::default();
        rows.iter().for_each(|(uid, row)| all.put(&id_key(*uid), row));
        encode(&position, &position, &all.into(), earliest_expiry, None)
    }
}

impl EntryBuilder<'_> {
    /// Writes the rows of an entry. Returns false and changes nothing if the entry was decided on a different state.
    pub fn write(&mut self, id: LogId, entry: &PreparedEntry) -> Result<bool, StorageError> {
        let changes = &entry.changes;
        if changes.decided_on != self.position.chain_hash[..] {
            return Ok(false);
        }
        let Some(records) = entry.records(&self.tables)? else {
            tracing::error!(
                entry = id.index,
                "a log entry replaces a record that differs here, and has no effect"
            );
            self.differs = true;
            return Ok(false);
        };
        let counters = changes.counters.as_ref().ok_or_else(|| invalid_entry(id, "it has no counters"))?;
        if let Err(why) = self.position.set_counters(counters) {
            // Either the leader's counters are wrong or this node's are. A fault of the leader must not stop the other nodes.
            tracing::error!(
                entry = id.index,
                "a log entry contradicts this node's state and has no effect: {why}"
            );
            self.differs = true;
            return Ok(false);
        }
        let mut replaced = changes.replaced.iter().map(|listed| listed.uid).zip(records).peekable();
        for row in &changes.rows {
            // The list is in the order of the rows.
            self.write_row(id, row, |uid| {
                replaced.next_if(|(listed, _)| *listed == uid).map(|it| it.1.clone())
            })?;
        }
        self.earliest_expiry = changes.earliest_expiry_ms;
        Ok(true)
    }

    /// `listed` returns a person's current record if the entry lists it.
    fn write_row(
        &mut self,
        id: LogId,
        row: &RowChange,
        listed: impl FnOnce(u64) -> Option<Record>,
    ) -> Result<(), StorageError> {
        let unknown = || invalid_entry(id, "it writes to a table unknown to this version");
        let table = Table::ALL.into_iter().find(|table| *table as u32 == row.table).ok_or_else(unknown)?;
        match &row.change {
            Some(Change::Value(value)) => {
                if table == Table::Policy
                    && let Some(policy) = decode_in_memory(&row.key, value)?
                {
                    self.mirror_policy(&policy);
                }
                self.tables.rows.copy(table, &row.key, Some(value));
            }
            Some(Change::Current(_)) => {
                let short = || invalid_entry(id, "it has no person for the row in the history");
                let uid = row.key.first_chunk().map(|uid| u64::from_be_bytes(*uid)).ok_or_else(short)?;
                match listed(uid).map_or_else(|| self.tables.record(uid), |record| Ok(Some(record)))? {
                    Some(record) => self.tables.rows.copy(table, &row.key, Some(&record)),
                    // Either only the leader has this record, or this node has lost it.
                    None => self.differs = true,
                }
            }
            None => {
                self.compacted += u32::from(table == Table::History);
                self.tables.rows.copy(table, &row.key, None);
            }
        }
        Ok(())
    }
}

/// The error for an entry that no leader of any release would create, which means that this node's log is corrupt.
fn invalid_entry(id: LogId, why: &str) -> StorageError {
    StorageError::corrupt(format!("log entry {}", id.index), why)
}

/// A digest of every file that can affect the result of a write: code, protocols, messages and data tables. Builds with the same
/// digest must decide identically, so a node reports a different result only if its digest is the same as the leader's.
pub(crate) static RULES_DIGEST: LazyLock<String> = LazyLock::new(|| {
    let crates = [
        dancu_catalog::SOURCE_DIGEST,
        dancu_domain::SOURCE_DIGEST,
        dancu_messages::SOURCE_DIGEST,
        dancu_proto::SOURCE_DIGEST,
        dancu_sha256::SOURCE_DIGEST,
        env!("SOURCE_DIGEST"),
    ];
    dancu_sha256::hex(&dancu_sha256::Sha256::digest(crates.concat())[..8])
});

/// The entry's [`Account`], if it has one and this build has the same rules, so that this node can decide the entry again.
pub(crate) fn checkable_account(changes: &Changes) -> Option<&Account> {
    changes.account.as_ref().filter(|account| account.rules_digest == *RULES_DIGEST)
}

/// Decides an entry again on the state at `before`, and returns the position that this node's own decision leads to.
pub(crate) fn decide_again(
    generation: &Generation,
    before: &Position,
    earliest_expiry: u64,
    id: LogId,
    account: &Account,
) -> Result<Position, StorageError> {
    let commands = Commands::decode(account.batch.clone()).map_err(|error| undecodable(id, &error))?;
    let mut builder = EntryBuilder::new(Tables::new(generation), before.clone(), earliest_expiry);
    builder.begin(id);
    builder.position.raise_level(commands.batch.level, &commands.batch.raised_by);
    builder.batch(id, &commands, usize::MAX, DecidedBy::Leader)?;
    builder.end(id);
    Ok(builder.position)
}
