//! Opens the Raft log. Recovers RocksDB's content and checks it against the durability watermark (`raft.mark`), a separate file
//! that records what this node has acknowledged.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use dancu_defects::{self as defect, Defect};
use dancu_proto::store::{LogId, Vote};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::io_thread::IoThread;
use super::mark::{Mark, Promise};
use super::table::{self, Recovered, Table};
use super::wal::{self, TornBatch};
use super::write_queue::WriteQueue;
use super::{Inner, LogObserver, LogOptions, LogStore, Shared};
use crate::storage::data_dir::has_identity;
use crate::storage::error::StorageError;
use crate::storage::files::fsync_dir;
use crate::storage::sealing::Keyring;
use crate::testing::failpoint::{Failpoint, reached};

impl LogStore {
    /// Opens the log in the data directory `data`, or creates it if the directory is new. Blocks while RocksDB replays and syncs
    /// its write-ahead log.
    ///
    /// # Errors
    /// `BehindMark` if the log has less than this node has acknowledged; `Corrupt`, `Format`, `Locked`, `Full`, `Io` and
    /// `Rocks` as documented there.
    pub fn open(
        data: &Path,
        options: &LogOptions,
        observer: Arc<dyn LogObserver>,
    ) -> Result<Self, StorageError> {
        let found_mark = Mark::open(data)?;
        let (table, torn) = open_table(data, &options.keyring, Table::open)?;
        // RocksDB syncs its own directory, but not the parent directory.
        fsync_dir(data)?;
        let mut recovered = table.recover()?;
        reached(Failpoint::LogOpened);
        let mut mark = match found_mark {
            Some(mark) => mark,
            None => new_mark(data, &recovered)?,
        };
        check_watermark(data, &table, &recovered, &mark.promise())?;
        // The watermark has the newest vote; the database may get it later.
        let newest = recovered.vote.into_iter().chain(mark.promise().vote);
        recovered.vote = newest.max_by_key(|vote| (vote.term, vote.node_id, vote.committed));
        mark.raise(Promise { writes: recovered.writes, vote: recovered.vote, last: recovered.last })?;
        // Data written by a killed process may not be on disk yet, and this process will serve it.
        mark.sync()?;
        if let Some(TornBatch { file, offset, bytes }) = torn {
            tracing::warn!(
                file = %file.display(),
                offset,
                bytes,
                "the last write to the log was interrupted, by a power cut or a kill, and is removed. Nothing is lost: \
                 this node acknowledges a write only once it is whole on disk"
            );
        }

        let (sender, durable) = watch::channel(None);
        let queue = Mutex::new(WriteQueue::new(&recovered, options, sender));
        let shared = Arc::new(Shared::new(queue, table, durable));
        let io_thread = IoThread::new(Arc::clone(&shared), options.clone(), observer, mark, &recovered);
        let thread = start(io_thread).map_err(StorageError::io("start the I/O thread of", data))?;
        let (thread, unscanned) = (Mutex::new(thread), Mutex::new(Some(recovered.first)));
        let inner = Inner { shared, options: options.clone(), thread, unscanned };
        Ok(Self { inner: Arc::new(inner) })
    }
}

/// Opens the database after removing a torn last batch. RocksDB must not read that batch, because it may refuse the log or loop
/// forever. The caller holds the data directory's lock, so no other process writes to the log.
pub(super) fn open_table(
    data: &Path,
    keyring: &Arc<Keyring>,
    open: fn(&Path, Arc<Keyring>) -> Result<Table, StorageError>,
) -> Result<(Table, Option<TornBatch>), StorageError> {
    let torn = match defect::has(Defect::IgnoredChecksum) {
        true => None,
        false => wal::torn_batch(&data.join(table::FOLDER), keyring.files())?,
    };
    if let Some(torn) = &torn {
        torn.cut()?;
    }
    Ok((open(data, keyring.clone())?, torn))
}

/// Starts the I/O thread. In a simulation, starts a task instead, so that it runs on simulated time.
fn start(io_thread: IoThread) -> io::Result<Option<JoinHandle<()>>> {
    if dancu_runtime::hooks::is_simulated() {
        tokio::spawn(io_thread.run_simulated());
        return Ok(None);
    }
    thread::Builder::new().name("dancu-log".to_owned()).spawn(move || io_thread.run()).map(Some)
}

/// Creates the watermark of a new directory. Fails if the directory has data, because its watermark must then have been lost.
fn new_mark(data: &Path, recovered: &Recovered) -> Result<Mark, StorageError> {
    if has_identity(data) || recovered.vote.is_some() || recovered.last.is_some() {
        return Err(StorageError::corrupt(
            format!("the log in {}", data.display()),
            "its durability watermark raft.mark is missing",
        ));
    }
    Mark::create(data)
}

/// Fails if the log is behind the watermark.
fn check_watermark(
    data: &Path,
    table: &Table,
    recovered: &Recovered,
    promise: &Promise,
) -> Result<(), StorageError> {
    let holds_last = match promise.last {
        Some(last) if recovered.purged.is_none_or(|purged| purged.index < last.index) => {
            table.id_at(last.index)? == Some(last)
        }
        _ => true,
    };
    if (recovered.writes >= promise.writes && holds_last) || defect::has(Defect::IgnoredChecksum) {
        return Ok(());
    }
    Err(StorageError::BehindMark {
        path: data.to_owned(),
        recovered: describe(recovered.writes, recovered.vote, recovered.last),
        mark: describe(promise.writes, promise.vote, promise.last),
    })
}

fn describe(writes: u64, vote: Option<Vote>, last: Option<LogId>) -> String {
    let last = last.map_or("no entry".to_owned(), |id| format!("entry {} of term {}", id.index, id.term));
    let vote = vote.map_or("no vote".to_owned(), |vote| format!("a vote in term {}", vote.term));
    format!("{last}, {vote}, {writes} writes")
}
