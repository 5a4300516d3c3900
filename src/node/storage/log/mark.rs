//! The high-water mark `raft.mark`: what this node has acknowledged, stored outside the database that it protects.
//!
//! RocksDB cannot distinguish a log truncated by damage from one that was always short. With a deleted or truncated write-ahead
//! log it opens without an error, although acknowledged entries are missing or the vote is old. A node that votes or
//! acknowledges from that state can undo committed writes. So after each fsync of the log, the mark records the vote, the last
//! synced entry and RocksDB's sequence number, and a log with less than that is refused.
//!
//! A slot (see [`storage::mark`](crate::storage::mark)) is one disk sector of 512 bytes: `seal(bincode{number, writes, vote, last} +
//! zeros)`. After an append the mark is written but not synced. That costs microseconds, while another fsync would halve the
//! throughput. It is synced when the vote changes, before the log is truncated or purged, and on a clean stop. The vote is
//! stored here first; the database may get it later.
//!
//! It detects every loss after a restart of the process, however the process ended, because the page cache keeps the mark.
//! After a power cut the mark may be as old as the last write-back, some tens of seconds, and covers only entries up to then;
//! the vote is always exact. It never reports an intact log as damaged: the mark is written after the entries that it covers,
//! and lowered durably, in both slots, before entries are deleted.

use dancu_proto::store::{LogId, Vote};
use serde::{Deserialize, Serialize};

use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::mark::{self, Promised};

/// The open file.
pub(super) type Mark = mark::Mark<Promise>;

/// The content that the log must have.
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
