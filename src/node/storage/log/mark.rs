//! The Raft log's *durability watermark*: the file `raft.mark`, which records what this node has acknowledged. It is stored
//! outside the log's RocksDB database, so that it can reveal a loss of data in that database.
//!
//! RocksDB cannot distinguish a log that has lost its tail from one that was always short. If its write-ahead log is deleted or
//! truncated, it opens without an error, although acknowledged entries are missing or the vote is stale. A node that votes or
//! acknowledges in that state can undo committed writes. So after each fsync of the log, the watermark records the vote, the last
//! synced entry and RocksDB's sequence number, and the node refuses to open a log that is behind the watermark.
//!
//! The file has two slots, which are written alternately (see [`storage::mark`](crate::storage::mark)). Each slot is one 512-byte
//! disk sector. It holds a write counter and the three values above, encoded with bincode, padded with zeros and checksummed.
//!
//! After an append, the watermark is written but not synced. The write costs microseconds, whereas a second fsync would halve the
//! throughput. The watermark is synced when the vote changes, when a truncation lowers the watermark, and at a clean shutdown. A
//! vote may be durable in this file before the database receives it.
//!
//! If only the process ends, even by a crash, the page cache preserves the watermark, which then detects every loss. After a
//! power failure, the watermark may be as old as the kernel's last write-back (some tens of seconds). It then covers only the
//! entries up to that time, but its vote is always exact. There are no false alarms: the watermark is written after the entries
//! that it covers, and it is lowered durably, in both slots, before entries are deleted.

use dancu_proto::store::{LogId, Vote};
use serde::{Deserialize, Serialize};

use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::mark::{self, Promised};

/// The open watermark file.
pub(super) type Mark = mark::Mark<Promise>;

/// The minimum that the log must contain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::storage) struct Promise {
    /// RocksDB's sequence number after the last synced batch.
    pub(in crate::storage) writes: u64,
    pub(in crate::storage) vote: Option<Vote>,
    /// The last synced entry.
    pub(in crate::storage) last: Option<LogId>,
}

/// The content of a slot. Numbers only, because protobuf messages cannot be encoded as bincode.
#[derive(Serialize, Deserialize)]
struct Slot {
    number: u64,
    writes: u64,
    vote: Option<(u64, u64, bool)>,
    last: Option<(u64, u64, u64)>,
}

impl Promised for Promise {
    const FILE: &str = "raft.mark";
    const SLOT_LEN: usize = 512;

    fn slot(&self, number: u64) -> Result<Vec<u8>, StorageError> {
        let content = Slot {
            number,
            writes: self.writes,
            vote: self.vote.map(|vote| (vote.term, vote.node_id, vote.committed)),
            last: self.last.map(|id| (id.term, id.leader_id, id.index)),
        };
        let mut bytes = codec::pack(Self::FILE, &content)?;
        bytes.resize(Self::SLOT_LEN - codec::SEAL_LEN, 0);
        Ok(codec::seal(&bytes))
    }

    fn parse(what: &str, sealed: &[u8]) -> Result<(u64, Self), StorageError> {
        let slot: Slot = codec::unpack(what, codec::unseal(what, sealed)?)?;
        let promise = Self {
            writes: slot.writes,
            vote: slot.vote.map(|(term, node_id, committed)| Vote { term, node_id, committed }),
            last: slot.last.map(|(term, leader_id, index)| LogId { term, leader_id, index }),
        };
        Ok((slot.number, promise))
    }
}
