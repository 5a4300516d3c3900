//! The state machine on disk: the log's result as tables.
//!
//! ```text
//! state/CURRENT          -> g000002                       the live generation, changed by one rename
//! state/g000002/            RocksDB
//!
//!   table            key                                value
//!   person           uid                                the record's current version
//!   history          uid, revision descending           its earlier versions
//!   superseded       revision, uid                      the time at which that version replaced an earlier one
//!   alias            'p' personal id                    its holder, and the holders before merges
//!                    'c' CMND number, uid               a present or former holder
//!                    'd' credential, uid                the same
//!                    'h' residence file, uid            the same
//!                    'n' name, birth date, uid          the same
//!   request          agency, request id                 the first reply
//!   request_expiry   time, agency, request id           -
//!   node             node id                            its name at assignment
//!   meta             "applied", "membership"            the position in the log, and the counters
//!
//! snapshots/<id>/           the newest complete snapshot: a checkpoint of RocksDB and MANIFEST.dancu
//! incoming/<id>/            a snapshot being received from another node
//! ```
//!
//! # Writing
//! The leader decides commands (`decider`): `domain` determines the effects of each, and the resulting rows, replies and
//! counters form the next log entry. `apply` takes entries in order, and writes the rows together with the chain hash and the
//! position of the last entry in ONE write batch (`changes`, `rows`). So the tables always have the state after some entry, and
//! its position. Logs of earlier versions contain commands, which each node decides when it applies them (`decide`).
//!
//! # Why there is no write-ahead log
//! The Raft log already serves that purpose. The tables are in memory until RocksDB flushes all of them together
//! (`atomic_flush`). After a crash they have the state after some earlier entry, and replaying the log from there gives the
//! same state again, byte for byte. Two rules in the raft folder make this safe:
//!
//! - An entry is applied only once it is durable in this node's log, so the state is never ahead of the log.
//! - The log is purged only up to a durable snapshot. A snapshot starts with a flush, so the tables on disk are never behind
//!   the newest one. If they are (the folder was emptied), the snapshot is installed when the store opens.
//!
//! # Reading
//! Every version of a record is kept until compaction, so a view is simply a revision (`view`). It is owned and needs no locks,
//! and reads of the present and of the past work in the same way (`instant` finds the revision at a time). The changes since a
//! revision are also read from the tables (`feed`). A key resolves to the person who had it at the view (`resolve`): a
//! cancelled number to the same person, and a key of a merged record to the survivor.
//!
//! Recently read records and personal ids are cached (`row_cache`). A filter in memory has the agencies that used up their
//! allowance of wrong claims about a person (`guess_filter`).
//!
//! # Compaction
//! Versions superseded before an instant are deleted by log entries (`compact`), a few at a time and in the order in which they
//! were superseded, so the versions to delete depend only on the log. The first remaining revision is part of the state's
//! position. Reads as of that revision or later are unaffected; earlier ones are refused.
//!
//! # Generations
//! A snapshot from the leader replaces everything at once (`install`). It becomes a new RocksDB database next to the live one,
//! made of hard links, and a single rename makes it live. Readers of the old database can finish, and its folder is deleted
//! with the last of them. A crash at any point leaves either the old or the new one; the next start deletes unfinished files.
//!
//! # A state without a log
//! `load` makes the first state of a cluster from files, in the same tables.
//!
//! # Faults
//! Any error of `apply` or `install` is permanent: the store accepts no more entries, and the node stops. A failed background
//! flush or compaction is reported by the next `apply`.
//!
//! Deliberately absent: a snapshot in memory; locks held while reading; compaction of personal ids and of numbers handed on by
//! merges, which must resolve to their person forever.

mod apply;
mod chain;
mod changes;
mod commands;
mod compact;
mod decide;
mod decider;
mod digest;
mod falsify;
mod feed;
mod find;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod generation;
mod guess_filter;
mod install;
mod instant;
pub mod load;
mod open;
mod options;
mod position;
mod projection;
mod receive;
mod replaced;
mod requests;
mod resolve;
mod reuse;
mod row_cache;
mod rows;
mod snapshot;
mod tables;
#[cfg(test)]
pub(super) mod tests;
mod view;
mod withdrawn;
mod write;

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use dancu_domain::command::{Counters, View};
use dancu_proto::registry::Checkpoint;
use dancu_proto::store::{Applied, LogId, NodeRow, ReceiptKeysRow, StoredMembership};
use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;

use self::chain::ChainPoints;
use self::generation::Generation;
use self::position::Position;
use self::tables::{RECEIPT_KEYS, Row, Table};
use self::view::Tables;
use crate::storage::error::StorageError;

pub use self::apply::Outcome;
pub use self::chain::StateHash;
pub use self::commands::Commands;
pub use self::decider::{Decided, Decider, Making, Readiness};
pub use self::digest::Digest;
pub use self::falsify::{Wrong, falsify};
pub use self::feed::{ChangeScan, ScanLimit};
pub use self::find::NameCursor;
pub use self::generation::look;
pub use self::options::{StateObserver, StateOptions};
pub use self::position::FirstRevision;
pub use self::receive::{Incoming, ReceiveError};
pub use self::replaced::replaced_by;
pub use self::resolve::Resolved;
pub use self::snapshot::{Frozen, Snapshot};
pub use self::view::{AsOf, AsOfError, ReadError, StateView};

/// The observable position of the state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AppliedMark {
    /// Index of the last entry applied.
    pub index: Option<u64>,
    /// The registry's revision.
    pub revision: u64,
    /// The time of the last batch. Entries applied later have no earlier time.
    pub time_ms: u64,
    /// The last entry after which this state may have parted from that of the other nodes: the first one since the start or a snapshot,
    /// or one that contradicted it or had no effect. Such a state may lack writes until it has been compared after that entry.
    pub unproven: Option<u64>,
}

/// The state machine on disk. Cheap to clone; RocksDB is flushed and closed with the last clone and view.
#[derive(Clone)]
pub struct StateStore(Arc<Inner>);

struct Inner {
    folder: PathBuf,
    options: StateOptions,
    rocks: rocksdb::Options,
    observer: Arc<dyn StateObserver>,
    live: RwLock<Live>,
    writer: Mutex<Writer>,
    mark: watch::Sender<AppliedMark>,
    points: Mutex<ChainPoints>,
    newest: Mutex<Option<Snapshot>>,
    /// Number of the last transfer started; locked during a write of a transfer.
    incoming_turn: Mutex<u64>,
}

/// The live generation and its position, always replaced together.
#[derive(Clone)]
struct Live {
    generation: Arc<Generation>,
    position: Arc<Position>,
}

/// State needed only for changes.
#[derive(Default)]
struct Writer {
    /// See `requests`.
    earliest_expiry: u64,
    /// The failure that ended all changes.
    failed: Option<String>,
}

impl Writer {
    /// Returns an error if the state may no longer be changed.
    fn check(&self) -> Result<(), StorageError> {
        match &self.failed {
            None => Ok(()),
            Some(reason) => Err(StorageError::stopped(reason)),
        }
    }

    /// Passes on the result of a change. After a failure no more changes are possible.
    fn note<T>(&mut self, outcome: Result<T, StorageError>) -> Result<T, StorageError> {
        if let Err(error) = &outcome {
            self.failed = Some(error.to_string());
        }
        outcome
    }
}

impl StateStore {
    /// The last entry applied, the last membership and the counters.
    pub fn applied(&self) -> Applied {
        self.live().position.to_applied()
    }

    /// The last entry applied.
    pub fn last_applied(&self) -> Option<LogId> {
        self.live().position.log_id
    }

    /// The last entry applied, and the membership as of that entry.
    pub fn applied_membership(&self) -> Option<(LogId, Arc<StoredMembership>)> {
        let position = self.live().position;
        position.log_id.zip(position.membership.clone())
    }

    /// The level of the cluster.
    pub fn level(&self) -> u32 {
        self.live().position.counters.level
    }

    /// Follows the position of the state.
    pub fn watch(&self) -> watch::Receiver<AppliedMark> {
        self.0.mark.subscribe()
    }

    /// The last applied entry, and a time before which no request row expires.
    fn position_to_decide_on(&self) -> (Position, u64) {
        // Locked, so that both belong to the same state.
        let writer = self.0.writer.lock();
        (self.live().position.as_ref().clone(), writer.earliest_expiry)
    }

    /// A consistent view of the present state.
    pub fn view(&self) -> StateView {
        let live = self.live();
        StateView::new(live.generation, &live.position)
    }

    /// The row of an assigned node id.
    ///
    /// # Errors
    /// Disk failures.
    pub fn node(&self, id: u64) -> Result<Option<NodeRow>, StorageError> {
        Tables::new(&self.live().generation).node(id)
    }

    /// The last checkpoint of a node's audit log.
    ///
    /// # Errors
    /// Disk failures.
    pub fn audit_checkpoint(&self, node_id: u64) -> Result<Option<Checkpoint>, StorageError> {
        Ok(Tables::new(&self.live().generation).audit_log(node_id)?.and_then(|row| row.checkpoint))
    }

    /// The receipt keys of all nodes, past and present, ordered by node id.
    ///
    /// # Errors
    /// Disk failures.
    pub fn receipt_keys(&self) -> Result<Vec<(u64, ReceiptKeysRow)>, StorageError> {
        let live = self.live();
        let rows = live.generation.rows_with(Table::Meta, RECEIPT_KEYS).map(|row| {
            let (key, value) = row?;
            let id = tables::id_of(Table::Meta, &key[RECEIPT_KEYS.len()..])?;
            Ok((id, ReceiptKeysRow::from_value(&value)?))
        });
        rows.collect()
    }

    /// The id of the node with this name that is not retired.
    ///
    /// # Errors
    /// Disk failures.
    pub fn live_node_named(&self, name: &str) -> Result<Option<u64>, StorageError> {
        Tables::new(&self.live().generation).live_node_named(name)
    }

    /// The hash after the entry at `index`, if it was applied recently and since this store was opened. Hashes at multiples of 64
    /// are kept longest.
    pub fn hash_at(&self, index: u64) -> Option<StateHash> {
        self.0.points.lock().at(index)
    }

    /// The last entry applied, and the hash after it.
    pub fn applied_state(&self) -> Option<(LogId, StateHash)> {
        let position = self.live().position;
        position.log_id.map(|id| (id, position.hash()))
    }

    /// The newest hash at a multiple of 64 available from [`StateStore::hash_at`].
    pub fn latest_hash_point(&self) -> Option<(u64, StateHash)> {
        self.0.points.lock().latest()
    }

    /// Flushes the data in memory to disk, concurrently with `apply`. A snapshot made next delays `apply` only for the data
    /// added since.
    ///
    /// # Errors
    /// Disk failures.
    pub fn flush(&self) -> Result<(), StorageError> {
        self.live().generation.flush()
    }

    /// The newest complete snapshot.
    pub fn snapshot(&self) -> Option<Snapshot> {
        self.0.newest.lock().clone()
    }

    fn live(&self) -> Live {
        self.0.live.read().clone()
    }

    /// Publishes a new position or generation for later reads. `unproven` is as in [`AppliedMark`], if it is new.
    fn go_live(&self, live: Live, points: Vec<(u64, StateHash)>, unproven: Option<u64>) {
        let position = live.position.clone();
        *self.0.live.write() = live;
        {
            let mut kept = self.0.points.lock();
            for (index, hash) in points {
                kept.push(index, hash);
            }
            // These two hashes are known for a state that was opened or installed.
            let compared = position.point.map(|(index, chain)| (index, StateHash { chain, counters: 0 }));
            let newest = position.index().map(|index| (index, position.hash()));
            for (index, hash) in compared.into_iter().chain(newest) {
                kept.push(index, hash);
            }
        }
        let Counters { revision, time_ms, .. } = position.counters;
        self.0.mark.send_modify(|mark| {
            let unproven = unproven.or(mark.unproven);
            *mark = AppliedMark { index: position.index(), revision, time_ms, unproven };
        });
    }

    /// Makes a snapshot the newest one, unless there is a newer one. The files of the older one are deleted with its last
    /// handle.
    fn publish(&self, snapshot: &Snapshot) {
        let mut newest = self.0.newest.lock();
        let old = match &*newest {
            Some(old) if old.folder() == snapshot.folder() || old.index() > snapshot.index() => return,
            _ => newest.replace(snapshot.clone()),
        };
        snapshot.keep(true);
        drop(newest);
        if let Some(old) = old {
            old.keep(false);
        }
    }

    fn state_folder(&self) -> PathBuf {
        self.0.folder.join("state")
    }

    fn snapshots_folder(&self) -> PathBuf {
        self.0.folder.join("snapshots")
    }

    fn incoming_folder(&self) -> PathBuf {
        self.0.folder.join("incoming")
    }
}

/// How a write behaves while RocksDB accepts none, because its memory is full and the disk has not caught up.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Patience {
    Waits,
    GivesUp,
}

impl fmt::Debug for StateStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StateStore").field("index", &self.live().position.index()).finish_non_exhaustive()
    }
}
