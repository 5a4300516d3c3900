//! The Raft log's *durability watermark*: the file `raft.mark`, which records what this node has acknowledged. It is stored
//! outside the log's RocksDB database, so that it can reveal a loss of data in that database.
//!
//! RocksDB cannot distinguish a log that has lost its tail from one that was always short. If RocksDB's write-ahead log is
//! deleted or truncated, the database opens without an error. Acknowledged entries may then be missing, or the stored *vote*
//! (the term and the candidate that this node last voted for) may be out of date. A node that continues with such a log can undo
//! committed writes.
//!
//! After each fsync of the log, the node therefore writes three values to the watermark: the vote, the id of the last synced
//! entry and RocksDB's sequence number. The node refuses to open a log that is behind the watermark.
//!
//! The file has two slots, which are written alternately (see [`storage::mark`](crate::storage::mark)). Each slot is one
//! 512-byte disk sector. It holds a write counter and the three values, encoded with bincode, padded with zeros and checksummed.
//!
//! After an append, the watermark is written but not synced. The write costs microseconds, whereas a second fsync would halve the
//! throughput. The watermark is synced when the vote changes, when a truncation lowers the watermark, and at a clean shutdown. A
//! vote may be durable in this file before the database receives it.
//!
//! If the process crashes but the machine keeps running, the page cache preserves the latest watermark, so every loss is
//! detected. After a power failure, the watermark may be as old as the kernel's last write-back (some tens of seconds). A loss
//! of newer entries then goes undetected, but a lost vote is always detected.
//!
//! There are no false alarms, because the watermark is never ahead of an intact log. It is raised only after the entries are
//! synced. Before entries are deleted, it is lowered in both slots and synced.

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
