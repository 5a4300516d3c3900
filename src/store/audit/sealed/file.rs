//! The file of a sealed segment.
//!
//! ```text
//! file     [block]..[footer][length of the footer, u32 BE]
//! block    [format u8][CRC-32][store.AuditBlock, compressed with DEFLATE]
//! footer   [format u8][CRC-32][store.SealedAuditFooter]
//! ```
//!
//! The footer has the offsets of the blocks, so reading one record takes one block. Each block starts with the Merkle frontier before
//! it, from which its records give every hash that a proof needs. The file therefore stores no tree.

use std::io::Read;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

use bytes::Bytes;
use dancu_encryption::File;
use dancu_proto::registry::Checkpoint;
use dancu_proto::store::{AuditBlock, SealedAuditFooter};
use flate2::read::DeflateDecoder;
use prost::Message;
use rustix::fs::{Advice, fadvise};

use crate::audit::log::frame;
use crate::audit::merkle::{self, Frontier, Hash};
use crate::storage::codec;
use crate::storage::error::StorageError;

/// A block ends once its records have this many bytes. Larger blocks compress hardly better.
pub(super) const BLOCK_BYTES: usize = 64 << 10;

/// No block and no footer is larger, compressed or not.
const MAX_PART_BYTES: u64 = 2 * frame::MAX as u64;

/// The decoded content of a block.
pub(in crate::audit) struct Block {
    /// The frontier before the first record.
    pub before: Frontier,
    pub records: Vec<Bytes>,
    pub checkpoints: Vec<Checkpoint>,
}

impl Block {
    /// The records with their positions.
    pub fn numbered(&self) -> impl Iterator<Item = (u64, &Bytes)> {
        (self.before.size()..).zip(&self.records)
    }

    /// The frontier of the first `size` records of the log, which must end within the block or at its edge.
    pub fn frontier(&self, size: u64) -> Frontier {
        let mut tree = self.before.clone();
        for (_, record) in self.numbered().take_while(|(position, _)| *position < size) {
            tree.push(merkle::leaf(record), |_| ());
        }
        tree
    }

    /// The hash of the subtree of a level whose last leaf is the record at the position `last`.
    pub fn subtree(&self, level: u32, last: u64) -> Option<Hash> {
        let (_, record) = self.numbered().find(|(position, _)| *position == last)?;
        let mut completed = Vec::new();
        self.frontier(last).push(merkle::leaf(record), |hash| completed.push(*hash));
        completed.get(level as usize).copied()
    }
}

/// An open segment.
pub(super) struct Sealed {
    file: File,
    what: String,
    first: u64,
    footer: SealedAuditFooter,
}

impl Sealed {
    /// Reads the footer, which must describe these records.
    pub fn open(file: File, path: &Path, records: &Range<u64>) -> Result<Self, StorageError> {
        let length = file.len().map_err(StorageError::io("look at", path))?;
        let (what, footer) = (path.display().to_string(), SealedAuditFooter::default());
        let mut sealed = Self { file, what, first: records.start, footer };
        let end = length.checked_sub(4).ok_or_else(|| sealed.corrupt("it is truncated"))?;
        let footer_bytes = sealed.read(end, 4)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
        let start = end.checked_sub(footer_bytes).ok_or_else(|| sealed.corrupt("it is truncated"))?;
        let footer: SealedAuditFooter =
            codec::unseal_message(&sealed.what, &sealed.read(start, footer_bytes)?)?;
        let sum = |numbers: &[u32]| numbers.iter().copied().map(u64::from).sum::<u64>();
        if footer.entry.as_ref().is_none_or(|entry| (entry.first..entry.end) != *records)
            || (sum(&footer.counts), sum(&footer.lengths)) != (records.end - records.start, start)
            || footer.counts.len() != footer.lengths.len()
        {
            return Err(sealed.corrupt("its footer belongs to another file"));
        }
        sealed.footer = footer;
        Ok(sealed)
    }

    fn corrupt(&self, detail: &str) -> StorageError {
        StorageError::corrupt(&self.what, detail)
    }

    fn read(&self, offset: u64, length: u64) -> Result<Vec<u8>, StorageError> {
        if length > MAX_PART_BYTES {
            return Err(self.corrupt("a length is invalid"));
        }
        let mut bytes = vec![0; length as usize];
        self.file
            .read_exact_at(&mut bytes, offset)
            .map_err(StorageError::io("read", Path::new(&self.what)))?;
        Ok(bytes)
    }

    /// The positions and the bytes of each block.
    fn blocks(&self) -> impl Iterator<Item = (Range<u64>, Range<u64>)> {
        let sizes = self.footer.counts.iter().zip(&self.footer.lengths);
        sizes.scan((self.first, 0), |(position, offset), (count, length)| {
            let block = (*position..*position + u64::from(*count), *offset..*offset + u64::from(*length));
            (*position, *offset) = (block.0.end, block.1.end);
            Some(block)
        })
    }

    /// Reads the block that has a position.
    pub fn block(&self, position: u64) -> Result<Block, StorageError> {
        let found = self.blocks().find(|(positions, _)| positions.contains(&position));
        let (positions, bytes) = found.ok_or_else(|| self.corrupt("a record is in no block"))?;
        let stored = self.read(bytes.start, bytes.end - bytes.start)?;
        let mut plain = Vec::with_capacity(BLOCK_BYTES + BLOCK_BYTES / 8);
        let inflated = DeflateDecoder::new(codec::unseal(&self.what, &stored)?)
            .take(MAX_PART_BYTES)
            .read_to_end(&mut plain);
        let block = inflated.ok().and_then(|_| AuditBlock::decode(Bytes::from(plain)).ok());
        let block = block.filter(|block| block.records.len() as u64 == positions.end - positions.start);
        let block = block.and_then(|AuditBlock { frontier, records, checkpoints }| {
            Some(Block { before: Frontier::read(positions.start, &frontier)?, records, checkpoints })
        });
        #[cfg(test)]
        positions.for_each(|_| crate::testing::counts::add(|it| &mut it.audit_records));
        block.ok_or_else(|| self.corrupt("a block cannot be decoded"))
    }

    /// Verifies the checksum of each block, and that the footer has this root. Returns the footer.
    pub fn check(self, root: Option<&[u8]>) -> Result<SealedAuditFooter, StorageError> {
        if root.zip(self.footer.entry.as_ref()).is_some_and(|(root, entry)| entry.root != root) {
            return Err(self.corrupt("its records differ from those in the catalog"));
        }
        // The check must read the disk, and must not displace the registry from the page cache. This is only a hint.
        let uncache = || fadvise(self.file.raw(), 0, None, Advice::DontNeed).is_ok();
        uncache();
        for (_, bytes) in self.blocks() {
            codec::unseal(&self.what, &self.read(bytes.start, bytes.end - bytes.start)?)?;
        }
        uncache();
        Ok(self.footer)
    }
}
