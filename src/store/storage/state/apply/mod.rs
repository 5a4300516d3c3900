//! Applies log entries to the state machine's database. Only one batch of entries is applied at a time, and the changes of each
//! entry are written atomically.

pub(super) mod audit_catalog;
mod books;
pub(super) mod changes;
pub(super) mod commands;
pub(super) mod compact;
pub(super) mod decider;
pub(super) mod entries;
pub(super) mod entry_builder;
pub(super) mod expiry;
pub(super) mod prefetch;
pub(super) mod replaced;
pub(super) mod replies;
pub(super) mod residents;
pub(super) mod rosters;
pub(super) mod write_log;

use std::time::Instant;

use dancu_domain::command::Counters;
use dancu_proto::store::Entry;
use dancu_runtime::reads;

use self::entries::{Outcome, PreparedWrite};
use crate::storage::data_dir;
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::OnStall;
use crate::storage::state::handle::{Live, StateStore, Writer};
use crate::testing::failpoint::{Failpoint, reached};

impl StateStore {
    /// Applies entries that follow the last applied one, and returns the outcome of each. After an error, only a prefix of them
    /// may have been applied. On return, new views see the result, which is durable because the log is. Blocks, and concurrent
    /// calls run one after the other.
    ///
    /// # Errors
    /// `Corrupt` for an entry that is undecodable or does not follow the last one, and disk failures. Any error is permanent:
    /// later calls fail with `Stopped`.
    pub fn apply(&self, entries: &[Entry]) -> Result<Vec<Outcome>, StorageError> {
        let outcomes = self.apply_as(&mut self.0.writer.lock(), entries, OnStall::Wait)?;
        outcomes.ok_or_else(|| StorageError::stopped("a write that may wait was not done"))
    }

    /// Like [`StateStore::apply`], but for a thread that must not block. Returns `None` without applying anything if it would
    /// have to wait for the disk or for another writer.
    ///
    /// # Errors
    /// As [`StateStore::apply`].
    pub fn apply_at_once(&self, entries: &[Entry]) -> Result<Option<Vec<Outcome>>, StorageError> {
        match self.0.writer.try_lock() {
            Some(mut writer) => self.apply_as(&mut writer, entries, OnStall::GiveUp),
            None => Ok(None),
        }
    }

    /// The revision and the time that an entry would lead to. Changes nothing.
    ///
    /// # Errors
    /// As [`StateStore::apply`], but the store stays usable.
    pub fn preview(&self, entry: &Entry) -> Result<(u64, u64), StorageError> {
        let writer = self.0.writer.lock();
        writer.check()?;
        let Live { generation, position } = self.live();
        let entries = std::slice::from_ref(entry);
        let prepared = entries::apply(&generation, &position, writer.earliest_expiry, entries)?;
        let Counters { revision, time_ms, .. } = prepared.position.counters;
        Ok((revision, time_ms))
    }

    fn apply_as(
        &self,
        writer: &mut Writer,
        entries: &[Entry],
        mut on_stall: OnStall,
    ) -> Result<Option<Vec<Outcome>>, StorageError> {
        let started = Instant::now();
        writer.check()?;
        let mut outcomes = Vec::with_capacity(entries.len());
        while outcomes.len() < entries.len() {
            let applied =
                self.apply_to(self.live(), writer.earliest_expiry, &entries[outcomes.len()..], on_stall);
            let Some((applied, earliest_expiry)) = writer.record_failure(applied)? else { return Ok(None) };
            writer.earliest_expiry = earliest_expiry;
            outcomes.extend(applied);
            // An operation that has begun must be completed.
            on_stall = OnStall::Wait;
        }
        if !entries.is_empty() {
            self.0.observer.applied(entries.len(), started.elapsed());
        }
        Ok(Some(outcomes))
    }

    /// Returns the outcomes and the time before which no request row expires.
    fn apply_to(
        &self,
        live: Live,
        earliest_expiry: u64,
        entries: &[Entry],
        on_stall: OnStall,
    ) -> Result<Option<(Vec<Outcome>, u64)>, StorageError> {
        let prepare = || entries::apply(&live.generation, &live.position, earliest_expiry, entries);
        let prepared = if on_stall == OnStall::GiveUp {
            reads::cached(prepare)
        } else {
            Some(reads::cache_first(prepare))
        };
        let Some(prepared) = prepared else { return Ok(None) };
        let PreparedWrite {
            written,
            position,
            outcomes,
            points,
            earliest_expiry,
            compacted,
            differs,
            unproven,
        } = prepared?;
        live.generation.begin_at(position.first);
        reached(Failpoint::ApplyDecided);
        if position.counters.level > live.position.counters.level {
            // Raising the directory's format syncs a file, which a thread that must not block cannot do.
            if matches!(on_stall, OnStall::GiveUp) {
                return Ok(None);
            }
            data_dir::reach_level(&self.0.folder, position.counters.level)?;
        }
        if !live.generation.write(written, on_stall)? {
            return Ok(None);
        }
        reached(Failpoint::ApplyWritten);
        live.generation.prepared.release(&entries[..outcomes.len()]);
        if compacted > 0 {
            self.0.observer.compacted(compacted);
        }
        if let Some(id) = differs {
            self.0.observer.decided_otherwise(id.index);
        }
        self.go_live(Live { position: position.into(), ..live }, points, unproven);
        Ok(Some((outcomes, earliest_expiry)))
    }
}
