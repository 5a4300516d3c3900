//! The Raft state machine on disk: the tables that result from applying the log.
//!
//! ```text
//! path               content
//! state/CURRENT      the name of the live database, such as g000002; changed by one rename
//! state/g000002/     a RocksDB database with the tables below
//! snapshots/<id>/    the newest complete snapshot: a RocksDB checkpoint and the list of its files, MANIFEST.dancu
//! incoming/<id>/     a snapshot being received from another node
//! ```
//!
//! A *uid* is the internal id of a person's record. The `alias` table maps five kinds of lookup keys to uids, and each kind has
//! its own prefix byte.
//!
//! ```text
//! table            key                                     value
//! person           uid                                     the record's current version
//! history          uid, revision (descending)              an earlier version of the record
//! superseded       revision, uid                           the time at which this revision replaced a version of the record
//! alias            'p', personal id                        the uid that has this id, and those that had it before merges
//! alias            'c', old ID card (CMND) number, uid     whether the person still has the number
//! alias            'd', document type and number, uid      whether the person still has the document
//! alias            'h', household file number, uid         whether the person is still in the household
//! alias            'n', name, birth date, uid              whether the person still has the name and birth date
//! request          agency, request id                      the reply to a write, which is returned again for a retry
//! request_expiry   expiry time, agency, request id         empty; the keys order the stored replies by expiry time
//! node             node id                                 the node's name when the id was assigned
//! policy           see `tables::policy_key`                agencies, policies, consents, guess budgets, feeds and so on
//! meta             "applied"                               the last applied entry, and counters such as the revision
//! meta             "membership"                            the last applied membership
//! ```
//!
//! # Writing
//! The leader evaluates commands and replicates the resulting row changes (see the `decider` module). The `domain` crate
//! computes the effects of each command, and the resulting rows, replies and counters form the next log entry. In logs of
//! earlier releases, entries contain commands instead of rows, and each node evaluates those commands when it applies them (see
//! `decide`).
//!
//! Each node keeps a *chain hash*, by which nodes detect divergence. It is a running hash over every applied entry and every row
//! that those entries wrote. The `apply` module takes entries in order. It writes their rows, the chain hash and the log
//! position of the last entry in a single write batch (see `changes` and `rows`). The tables therefore always hold the result of
//! applying the log up to some entry, together with the position of that entry.
//!
//! # Why there is no write-ahead log
//! The Raft log already serves that purpose. Writes stay in memory until RocksDB flushes all tables together (`atomic_flush`).
//! After a crash, the tables are as they were after some earlier entry. Replaying the log from there reproduces the lost rows,
//! byte for byte. Two rules in the `raft` module make this safe:
//!
//! - An entry is applied only once it is durable in this node's log, so the tables are never ahead of the log.
//! - The log is purged only up to a durable snapshot. Taking a snapshot starts with a flush, so the tables on disk are normally
//!   not behind the newest snapshot. They can be behind if someone has emptied `state/`, and then the node installs the snapshot
//!   at startup.
//!
//! # Reading
//! Every version of a record is kept until history compaction deletes it, so a consistent view is simply a revision number (see
//! `view`). A view needs no locks, and reads of the present and of the past work in the same way. The `instant` module finds the
//! revision at a point in time, and `feed` reads the changes since a revision from the tables. `rosters` lists the members of feeds.
//!
//! A lookup key resolves to the person who had it at the view's revision (see `resolve`). A canceled number still resolves to
//! its former holder. If a record was merged into another, its keys resolve to the surviving record.
//!
//! Most verifications read no table (see `projection`). Any other lookup by personal id reads one block from the disk: the ids
//! are in memory, and so is the index of the `person` table (see `options`). No read waits for the disk on a thread that serves
//! calls or Raft (`dancu_runtime::reads`), and batches, decisions and applied entries have many reads in flight (see `prefetch`).
//!
//! Recently read records and personal ids are cached (see `row_cache`). An agency may make only a limited number of failed
//! verification attempts about one person (its *guess budget*), and an in-memory filter tracks the exhausted budgets (see
//! `guess_filter`).
//!
//! # Communes
//! `residents` is the index that lists the people of a commune, and `change_requests` reads the requests and their queues.
//!
//! # History compaction
//! Special log entries delete the versions that were superseded before a cutoff time (see `compact`). Each entry deletes a few
//! versions, in the order in which they were superseded, so the result depends only on the log. The `meta` table stores the
//! earliest revision whose history is complete. Reads as of that revision or later are unaffected, and reads as of an earlier
//! revision are rejected.
//!
//! Other entries delete the segments of the audit trail (see `audit_catalog`), and guess budgets, consents, subscriptions and change
//! requests (see `expiry`).
//!
//! # Generations
//! A snapshot from the leader replaces all tables at once (`install`). The snapshot becomes a new *generation*: a RocksDB
//! database next to the live one, built from hard links. A single rename makes it live. Readers of the old database can finish,
//! and its directory is deleted when the last of them is done. A crash at any point leaves either the old or the new generation,
//! and the next start deletes unfinished files.
//!
//! # Encryption
//! With a master key, the files of every generation, snapshot and transfer are encrypted below RocksDB, after compression. The
//! keys of those files never leave the node: a snapshot is sent as plaintext, and its manifest has the sizes and checksums of the
//! plaintext. The `rewrite` module brings older files under the active key, and `unseal` decrypts the values that earlier
//! releases encrypted one by one.
//!
//! # Bulk loading
//! The `load` module builds a new cluster's initial database from input files. It fills the same tables, but bypasses the log.
//!
//! # Failures
//! Any error in `apply` or `install` is permanent: the store accepts no more entries, and the node stops. If a flush or a RocksDB
//! compaction fails in the background, the next call of `apply` reports the failure.
//!
//! # Deliberately absent
//! - An in-memory snapshot.
//! - Locks that are held while reading.
//! - Compaction of the `alias` rows for personal ids, and for numbers that a merge moved to another record. These keys must
//!   resolve to their person forever.

mod apply;
mod audit_catalog;
mod book;
mod chain;
mod change_requests;
mod changes;
mod commands;
mod compact;
mod decide;
mod decider;
mod digest;
mod expiry;
mod falsify;
mod feed;
mod find;
pub mod fuzz;
mod generation;
mod guess_filter;
mod install;
mod instant;
pub mod load;
mod memory;
mod open;
mod options;
mod outgoing;
mod outlook;
mod partial;
mod position;
mod prefetch;
mod prepared;
mod projection;
mod receive;
mod replaced;
mod requests;
mod residents;
mod resolve;
mod reuse;
mod rewrite;
mod rosters;
mod row_cache;
mod rows;
mod snapshot;
mod staged;
mod tables;
#[cfg(test)]
pub(crate) mod tests;
mod unseal;
mod view;
mod warm_up;
mod withdrawn;
mod write;
mod writes;

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use dancu_domain::command::{Counters, View};
use dancu_encryption::Files;
use dancu_proto::registry::Checkpoint;
use dancu_proto::store::{Applied, LogId, NodeRow, ReceiptKeysRow, StoredMembership};
use dancu_runtime::reads;
use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;

use self::chain::ChainPoints;
use self::generation::Generation;
use self::outgoing::Outgoing;
use self::position::Position;
use self::staged::Tables;
use self::tables::{RECEIPT_KEYS, Row, Table};
use self::warm_up::WarmUp;
use crate::storage::error::StorageError;

pub use self::apply::Outcome;
pub use self::chain::StateHash;
pub use self::commands::{Commands, op_sha256};
pub use self::decider::{Decided, Decider, Making, Readiness};
pub use self::digest::Digest;
pub use self::falsify::{Wrong, falsify};
pub use self::feed::{ChangeScan, ScanLimit};
pub use self::find::{NameCursor, PlaceFilter};
pub use self::generation::{look, look_with};
#[doc(hidden)]
pub use self::memory::Memory;
pub use self::options::{StateObserver, StateOptions};
#[doc(hidden)]
pub use self::outgoing::Delivery;
#[doc(hidden)]
pub use self::outlook::Outlook;
pub use self::position::FirstRevision;
pub use self::prefetch::counting_reads;
pub use self::receive::{Incoming, ReceiveError};
#[expect(deprecated, reason = "a released path")]
pub use self::replaced::replaced_by;
pub use self::resolve::Resolved;
pub use self::snapshot::{Frozen, Snapshot};
pub use self::view::{AsOf, AsOfError, ReadError, StateView};
pub use self::writes::WriteRecords;

/// The observable position of the state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AppliedMark {
    /// Index of the last entry applied.
    pub index: Option<u64>,
    /// The registry's revision.
    pub revision: u64,
    /// The time of the last batch. Entries applied later have no earlier time.
    pub time_ms: u64,
    /// The last entry at which this state may have diverged from the other nodes: the position at startup or after installing a
    /// snapshot, or an entry that contradicted the state or had no effect. The state may lack writes until it has been compared
    /// with other nodes after that entry.
    pub unproven: Option<u64>,
}

/// The state machine on disk. Cheap to clone. RocksDB is flushed and closed when the last clone and the last view are dropped.
#[derive(Clone)]
pub struct StateStore(Arc<Inner>);

struct Inner {
    folder: PathBuf,
    options: StateOptions,
    rocks: options::Rocks,
    observer: Arc<dyn StateObserver>,
    /// Prepares the live generation for fast lookups.
    warm_up: Mutex<Option<WarmUp>>,
    live: RwLock<Live>,
    writer: Mutex<Writer>,
    mark: watch::Sender<AppliedMark>,
    points: Mutex<ChainPoints>,
    newest: Mutex<Option<Snapshot>>,
    outgoing: Outgoing,
    /// The number of the most recently started snapshot transfer. A transfer holds this lock while it writes.
    incoming_turn: Mutex<u64>,
}

/// The live generation and its position, always replaced together.
#[derive(Clone)]
struct Live {
    generation: Arc<Generation>,
    position: Arc<Position>,
}

/// State that only writers need.
#[derive(Default)]
struct Writer {
    /// The time before which no request row expires. See `requests`.
    earliest_expiry: u64,
    /// The failure after which the store accepts no more changes.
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

    /// Returns `outcome` unchanged. If it is an error, records it, so that all further changes fail.
    fn record_failure<T>(&mut self, outcome: Result<T, StorageError>) -> Result<T, StorageError> {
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

    /// The cluster version.
    pub fn level(&self) -> u32 {
        self.live().position.counters.level
    }

    /// Watches the position of the state.
    pub fn watch(&self) -> watch::Receiver<AppliedMark> {
        self.0.mark.subscribe()
    }

    /// The current position, and a time before which no request row expires.
    fn position_to_decide_on(&self) -> (Position, u64) {
        // Hold the writer lock, so that both values belong to the same state.
        let writer = self.0.writer.lock();
        (self.live().position.as_ref().clone(), writer.earliest_expiry)
    }

    /// A consistent view of the current state.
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
        reads::cache_first(|| {
            let rows = live.generation.rows_with(Table::Meta, RECEIPT_KEYS).map(|row| {
                let (key, value) = row?;
                let id = tables::id_of(Table::Meta, &key[RECEIPT_KEYS.len()..])?;
                Ok((id, ReceiptKeysRow::from_value(&value)?))
            });
            rows.collect()
        })
    }

    /// The id of the node with this name that is not retired.
    ///
    /// # Errors
    /// Disk failures.
    pub fn live_node_named(&self, name: &str) -> Result<Option<u64>, StorageError> {
        reads::cache_first(|| Tables::new(&self.live().generation).live_node_named(name))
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

    /// Flushes the memtables to disk, concurrently with `apply`. A snapshot taken right afterwards then blocks `apply` only while
    /// it flushes the data added since.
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

    /// Reads and writes this node's files with its data keys.
    pub fn files(&self) -> &Files {
        self.0.options.keyring.files()
    }

    fn live(&self) -> Live {
        self.0.live.read().clone()
    }

    /// Publishes a new position or generation to later reads. `unproven` is a new value for the field of [`AppliedMark`], if any.
    fn go_live(&self, live: Live, points: Vec<(u64, StateHash)>, unproven: Option<u64>) {
        {
            let mut warm_up = self.0.warm_up.lock();
            if warm_up.as_ref().is_none_or(|warm_up| warm_up.generation != live.generation.number()) {
                *warm_up = Some(WarmUp::start(&live.generation, self.0.options.max_open_files));
            }
        }
        let position = live.position.clone();
        {
            // Locked first, so that a reader that sees the new position also finds the hashes before it.
            let mut kept = self.0.points.lock();
            *self.0.live.write() = live;
            for (index, hash) in points {
                kept.push(index, hash);
            }
            // The position itself provides two more hashes, which are all that is known after opening or installing a state.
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

    /// Makes a snapshot the newest one, unless there is a newer one. The files of the replaced snapshot are deleted when its last
    /// handle is dropped.
    fn publish_snapshot(&self, snapshot: &Snapshot) {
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

/// What a write does during a RocksDB write stall, when the memtables are full and the disk has not caught up.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OnStall {
    Wait,
    GiveUp,
}

impl fmt::Debug for StateStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StateStore").field("index", &self.live().position.index()).finish_non_exhaustive()
    }
}
