//! [`StateStore`], the handle through which everything else reaches the state, and what it owns: the live generation, the lock of
//! the writer, and the snapshots on disk. Later directories add their methods to it.

pub(super) mod outgoing;
pub(super) mod snapshot;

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

use self::outgoing::Outgoing;
use self::snapshot::Snapshot;
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::Generation;
use crate::storage::state::database::options;
use crate::storage::state::database::options::{StateObserver, StateOptions};
use crate::storage::state::database::staged::Tables;
use crate::storage::state::database::warm_up::WarmUp;
use crate::storage::state::read::view::StateView;
use crate::storage::state::tables;
use crate::storage::state::tables::chain::{ChainPoints, StateHash};
use crate::storage::state::tables::position::Position;
use crate::storage::state::tables::{RECEIPT_KEYS, Row, Table};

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
pub struct StateStore(pub(in crate::storage::state) Arc<Inner>);

pub(crate) struct Inner {
    pub folder: PathBuf,
    pub options: StateOptions,
    pub rocks: options::Rocks,
    pub observer: Arc<dyn StateObserver>,
    /// Prepares the live generation for fast lookups.
    pub warm_up: Mutex<Option<WarmUp>>,
    pub live: RwLock<Live>,
    pub writer: Mutex<Writer>,
    pub mark: watch::Sender<AppliedMark>,
    pub points: Mutex<ChainPoints>,
    pub newest: Mutex<Option<Snapshot>>,
    pub outgoing: Outgoing,
    /// The number of the most recently started snapshot transfer. A transfer holds this lock while it writes.
    pub incoming_turn: Mutex<u64>,
}

/// The live generation and its position, always replaced together.
#[derive(Clone)]
pub(crate) struct Live {
    pub generation: Arc<Generation>,
    pub position: Arc<Position>,
}

/// State that only writers need.
#[derive(Default)]
pub(crate) struct Writer {
    /// The time before which no request row expires. See `requests`.
    pub earliest_expiry: u64,
    /// The failure after which the store accepts no more changes.
    pub failed: Option<String>,
}

impl Writer {
    /// Returns an error if the state may no longer be changed.
    pub(crate) fn check(&self) -> Result<(), StorageError> {
        match &self.failed {
            None => Ok(()),
            Some(reason) => Err(StorageError::stopped(reason)),
        }
    }

    /// Returns `outcome` unchanged. If it is an error, records it, so that all further changes fail.
    pub(crate) fn record_failure<T>(&mut self, outcome: Result<T, StorageError>) -> Result<T, StorageError> {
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
    pub(crate) fn position_to_decide_on(&self) -> (Position, u64) {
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

    /// Rechecks the next `records` records, and starts over after the last one. Returns false if the projection differs from one of
    /// them. It is then disabled until the state is opened again or replaced. Blocks.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn recheck_projection(&self, records: usize) -> Result<bool, StorageError> {
        self.live().generation.recheck_projection(records, || self.0.writer.lock())
    }

    /// The newest complete snapshot.
    pub fn snapshot(&self) -> Option<Snapshot> {
        self.0.newest.lock().clone()
    }

    /// Reads and writes this node's files with its data keys.
    pub fn files(&self) -> &Files {
        self.0.options.keyring.files()
    }

    pub(in crate::storage::state) fn live(&self) -> Live {
        self.0.live.read().clone()
    }

    /// Publishes a new position or generation to later reads. `unproven` is a new value for the field of [`AppliedMark`], if any.
    pub(crate) fn go_live(&self, live: Live, points: Vec<(u64, StateHash)>, unproven: Option<u64>) {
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
    pub(crate) fn publish_snapshot(&self, snapshot: &Snapshot) {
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

    pub(crate) fn state_folder(&self) -> PathBuf {
        self.0.folder.join("state")
    }

    pub(crate) fn snapshots_folder(&self) -> PathBuf {
        self.0.folder.join("snapshots")
    }

    pub(crate) fn incoming_folder(&self) -> PathBuf {
        self.0.folder.join("incoming")
    }
}

impl fmt::Debug for StateStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StateStore").field("index", &self.live().position.index()).finish_non_exhaustive()
    }
}
