//! Entries of changes: the leader decides the rows, and every node writes them unchanged.
//!
//! ```text
//! leader      commands, decided on the state after entry N  ->  rows, counters, decided_on = chain hash after N
//! every node  does decided_on equal the chain hash here?   yes: writes the rows    no: the entry has no effect, on any node
//! ```
//!
//! The chain hash covers every applied entry and every row that it wrote. So an entry takes effect only on exactly the state on
//! which it was decided. That holds even if a membership entry came in between, if openraft refused the previous entry, or if
//! the entry comes from a former leader. It does not depend on the order in which openraft appends entries. The leader learns
//! whether its entry took effect, and decides the commands again if not.
//!
//! The entry does not contain the version that a changed record replaces. Every node already has it as the person's present
//! row, and copies that row to the history. The entry has only its checksum (`replaced`).
//!
//! A wrong decision would affect all nodes. So some entries have an [`Account`]: the commands from which they were decided.
//! Nodes of the same build decide these again on their own state and compare the results.

use bytes::Bytes;
use dancu_domain::command::Overlay;
use dancu_domain::policy::PolicyKey;
use dancu_proto::store::row_change::Change;
use dancu_proto::store::{Account, Changes, LogId, PolicyRow, RowChange};

use super::StateStore;
use super::commands::{Commands, undecodable};
use super::decide::EntryBuilder;
use super::generation::Generation;
use super::position::Position;
use super::replaced;
use super::requests::Requests;
use super::rows::Rows;
use super::tables::{KEPT_POLICIES, Row, Table, id_key, policy_key};
use super::view::Tables;
use crate::storage::error::StorageError;

/// The entry that turns the state at `before` into the decided state at `after`.
pub(super) fn encode(
    before: &Position,
    after: &Position,
    rows: Rows,
    earliest_expiry_ms: u64,
    account: Option<Account>,
) -> Changes {
    Changes {
        decided_on: before.chain_hash.to_vec().into(),
        counters: Some(after.to_counters()),
        rows: rows.into_changes(),
        earliest_expiry_ms,
        account,
        replaced: Vec::new(),
    }
}

impl StateStore {
    /// The entry that writes these rows of the policy table on the present state. Only for a state outside a cluster: a leader's entries
    /// follow from commands.
    pub fn put_policy_rows(&self, rows: impl IntoIterator<Item = (PolicyKey, PolicyRow)>) -> Changes {
        let (position, earliest_expiry) = self.position_to_decide_on();
        let mut all = Rows::default();
        for (key, row) in rows {
            all.put(&policy_key(&key), &row);
        }
        encode(&position, &position, all, earliest_expiry, None)
    }
}

impl EntryBuilder<'_, '_> {
    /// Writes the rows of an entry. Returns false without changes when it was decided on another state.
    pub fn write(&mut self, id: LogId, changes: &Changes) -> Result<bool, StorageError> {
        if changes.decided_on != self.position.chain_hash[..] {
            return Ok(false);
        }
        if !self.has_replaced(changes)? {
            tracing::error!(
                entry = id.index,
                "a log entry replaces a record that differs here, and has no effect"
            );
            self.differs = true;
            return Ok(false);
        }
        let counters = changes.counters.as_ref().ok_or_else(|| contradictory(id, "it has no counters"))?;
        if let Err(why) = self.position.take(counters) {
            // The leader's counters are wrong, or this node's. If the leader's are, no other node may stop because of it.
            tracing::error!(
                entry = id.index,
                "a log entry contradicts this node's state and has no effect: {why}"
            );
            self.differs = true;
            return Ok(false);
        }
        for row in &changes.rows {
            self.write_row(id, row)?;
        }
        self.requests.go_on_from(changes.earliest_expiry_ms);
        Ok(true)
    }

    /// True if this state has the records that the entry replaces: see [`replaced`].
    fn has_replaced(&self, changes: &Changes) -> Result<bool, StorageError> {
        for record in &changes.replaced {
            let here = match self.written.get(&record.uid) {
                Some(value) => Some(crc32fast::hash(value)),
                None => replaced::checksum(self.generation, record.uid)?,
            };
            if here != Some(record.crc32) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn write_row(&mut self, id: LogId, row: &RowChange) -> Result<(), StorageError> {
        let unknown = || contradictory(id, "it writes to a table unknown to this version");
        let table = Table::ALL.into_iter().find(|table| *table as u32 == row.table).ok_or_else(unknown)?;
        match &row.change {
            Some(Change::Value(value)) => {
                self.note(table, &row.key, value)?;
                self.rows.put_value(table, &row.key, value);
            }
            Some(Change::Current(_)) => {
                let short = || contradictory(id, "it has no person for the row in the history");
                let uid = row.key.first_chunk().map(|uid| u64::from_be_bytes(*uid)).ok_or_else(short)?;
                if let Some(value) = self.written.get(&uid) {
                    self.rows.put_value(table, &row.key, value);
                } else if let Some(value) = self.generation.value(Table::Person, &id_key(uid))? {
                    self.rows.put_value(table, &row.key, &value);
                } else {
                    // A record that only the leader has, or that this node lost.
                    self.differs = true;
                }
            }
            None => {
                self.compacted += u32::from(table == Table::History);
                self.rows.delete(table, &row.key);
            }
        }
        Ok(())
    }

    /// Updates the data in memory that mirrors the tables.
    fn note(&mut self, table: Table, key: &[u8], value: &Bytes) -> Result<(), StorageError> {
        match table {
            Table::Person => {
                if let Some(uid) = key.first_chunk() {
                    self.written.insert(u64::from_be_bytes(*uid), value.clone());
                }
            }
            Table::Policy if KEPT_POLICIES.iter().any(|kept| key.starts_with(kept)) => {
                let policies = self.position.policies.with(&PolicyRow::from_value(value)?);
                self.position.policies = policies.into();
            }
            _ => {}
        }
        Ok(())
    }
}

/// No leader of any version makes such an entry, so this node's log is damaged.
fn contradictory(id: LogId, why: &str) -> StorageError {
    StorageError::corrupt(format!("log entry {}", id.index), why)
}

/// A digest of the source code of the rules, made by `build.rs`. Builds with different digests may decide differently.
pub(super) const RULES_DIGEST: &str = env!("DANCU_RULES_DIGEST");

/// The account of an entry, if this node can decide it again.
pub(super) fn can_check(changes: &Changes) -> Option<&Account> {
    changes.account.as_ref().filter(|account| account.rules_digest == RULES_DIGEST)
}

/// Decides an entry again on the state at `before`, and returns the resulting state by this node's own decision.
pub(super) fn decide_again(
    generation: &Generation,
    before: &Position,
    earliest_expiry: u64,
    id: LogId,
    account: &Account,
) -> Result<Position, StorageError> {
    let commands = Commands::decode(account.batch.clone()).map_err(|error| undecodable(id, &error))?;
    let tables = Tables::with_policies(generation, &before.policies);
    let requests = Requests::new(generation, Vec::new(), earliest_expiry);
    let mut builder = EntryBuilder::new(generation, Overlay::new(&tables), requests, before.clone());
    builder.begin(id);
    builder.position.rise(commands.batch.level, &commands.batch.raised_by);
    builder.batch(id, &commands, usize::MAX)?;
    builder.end(id);
    Ok(builder.position)
}
