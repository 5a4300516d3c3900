//! Adapts [`LogStore`] to openraft's log storage traits.

use std::io;
use std::ops::{Bound, RangeBounds};

use bytes::Bytes;
use openraft::OptionalSend;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use prost::Message;

use crate::engine::convert;
use crate::engine::history::{CONTRADICTED, contradicts};
#[cfg(debug_assertions)]
use crate::engine::hooks;
use crate::engine::types::{Entry, LogId, TypeConfig, Vote};
use dancu_store::storage::log::{LogEntry, LogStore};

/// Maximum size of a replication request in bytes. openraft has no such limit, and a heartbeat must
/// not be queued behind more data than this. A request always carries at least one entry, however
/// large.
const MAX_REPLICATED_BYTES: usize = 1 << 20;

/// The log store as openraft sees it.
#[derive(Clone)]
pub struct LogStorage {
    log: LogStore,
}

impl LogStorage {
    /// Wraps the store.
    pub fn new(log: LogStore) -> Self {
        Self { log }
    }

    fn read(&self, from: u64, to: u64, max_bytes: usize) -> io::Result<Vec<Entry>> {
        let entries = self.log.read(from, to, max_bytes)?;
        entries.into_iter().map(|entry| Ok(convert::decode_entry(entry.bytes)?)).collect()
    }

    /// The half-open range of indexes in this log that `range` covers.
    fn bounds(&self, range: &impl RangeBounds<u64>) -> (u64, u64) {
        let from = match range.start_bound() {
            Bound::Included(index) => *index,
            Bound::Excluded(index) => index + 1,
            Bound::Unbounded => 0,
        };
        let next = self.log.last().map_or(0, |last| last.index + 1);
        let to = match range.end_bound() {
            Bound::Included(index) => index.saturating_add(1),
            Bound::Excluded(index) => *index,
            Bound::Unbounded => next,
        };

        let first = self.log.purged().map_or(0, |purged| purged.index + 1);
        (from.max(first), to.min(next))
    }
}

impl RaftLogReader<TypeConfig> for LogStorage {
    async fn try_get_log_entries<RB>(&mut self, range: RB) -> Result<Vec<Entry>, io::Error>
    where
        RB: RangeBounds<u64> + Clone + std::fmt::Debug + OptionalSend,
    {
        let (from, to) = self.bounds(&range);
        self.read(from, to, usize::MAX)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry>, io::Error> {
        #[cfg(debug_assertions)]
        let end = end.min(start.saturating_add(hooks::batch_limit() as u64));
        self.read(start, end, MAX_REPLICATED_BYTES)
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.log.vote().as_ref().map(convert::raft_vote))
    }
}

impl RaftLogStorage<TypeConfig> for LogStorage {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let purged = self.log.purged().as_ref().map(convert::raft_log_id);
        let last = self.log.last().as_ref().map(convert::raft_log_id);
        Ok(LogState { last_purged_log_id: purged, last_log_id: last.max(purged) })
    }

    async fn get_log_reader(&mut self) -> Self::LogReader {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        let (tx, rx) = tokio::sync::oneshot::channel();
        // The receiver is awaited right here, so it still exists.
        self.log.save_vote(convert::vote(vote), Box::new(move |result| drop(tx.send(result))));
        rx.await.map_err(|_| io::Error::other("the log's I/O thread has ended"))?
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        let committed = committed.as_ref().map(convert::log_id);
        let last = self.log.last();

        // openraft calls this before it applies. It then reads the entries by index, and does not
        // notice if they are missing or belong to another leader.
        if let Some(id) = committed
            && last.is_none_or(|last| last.index < id.index || contradicts(&id, &last))
        {
            tracing::error!(committed = ?id, ?last, "the log does not contain an entry that is about to be applied");
            return Err(io::Error::other(CONTRADICTED));
        }

        self.log.save_committed(committed);
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        Ok(self.log.committed().as_ref().map(convert::raft_log_id))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let encoded = entries.into_iter().map(|entry| LogEntry {
            id: convert::log_id(&entry.log_id),
            bytes: Bytes::from(convert::entry(&entry).encode_to_vec()),
        });
        let encoded: Vec<_> = encoded.collect();

        #[cfg(debug_assertions)]
        hooks::appended(self.log.last(), &encoded);
        self.log.append(encoded, Box::new(move |result| callback.io_completed(result)));
        Ok(())
    }

    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> Result<(), io::Error> {
        #[cfg(debug_assertions)]
        hooks::record(|| hooks::Event::Truncated);
        self.log.truncate_after(last_log_id.as_ref().map(convert::log_id));
        Ok(())
    }

    async fn purge(&mut self, log_id: LogId) -> Result<(), io::Error> {
        self.log.purge(convert::log_id(&log_id));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use dancu_proto::store::entry::Payload;
    use dancu_proto::store::{self, Blank};

    use super::*;
    use dancu_store::storage::log::LogOptions;

    #[tokio::test]
    async fn entry_that_the_log_lacks_is_not_committed() {
        let dir = tempfile::tempdir().unwrap();
        let log = LogStore::open(dir.path(), &LogOptions::default(), Arc::new(())).unwrap();
        let id = |term, index| store::LogId { term, leader_id: 1, index };
        let entry = |id| {
            let entry = store::Entry { log_id: Some(id), payload: Some(Payload::Blank(Blank {})) };
            LogEntry { id, bytes: entry.encode_to_vec().into() }
        };
        log.append([id(1, 0), id(2, 1), id(2, 2)].map(entry).into(), Box::new(|result| result.unwrap()));

        let mut storage = LogStorage::new(log.clone());
        storage.save_committed(Some(convert::raft_log_id(&id(1, 0)))).await.unwrap();
        for missing in [id(1, 4), id(2, 3), id(1, 2), id(3, 1)] {
            storage.save_committed(Some(convert::raft_log_id(&missing))).await.unwrap_err();
        }
        assert_eq!(log.committed(), Some(id(1, 0)));
    }
}
