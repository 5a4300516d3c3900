//! Verifies every block of a RocksDB table file against the checksum that was computed when the block was written.
//!
//! RocksDB verifies a block only when it reads it, and a checkpoint links files without reading them. RocksDB's C API can verify
//! only a whole database at once, which is far too much work for each snapshot. So this module parses the files itself. It
//! supports versions 6 and 7 of the block-based format with XXH3 checksums, as defined in RocksDB's `table/format.cc` and
//! `table/block_based/block_builder.cc`.
//!
//! ```text
//! file    [data blocks][filter and index partitions][top-level indexes, dictionary, properties][metaindex][footer]
//! block   [content][compression type, 1 byte][checksum, 4 bytes]
//! ```
//!
//! Verification starts at the footer, which points to the metaindex. The metaindex points to the top-level indexes, which point
//! to the filter and index partitions. The index partitions point to the data blocks.
//!
//! The blocks must cover the file without a gap, so no byte goes unchecked. Data blocks are not decompressed. An encrypted file is
//! decrypted first, and all offsets, sizes and checksums are those of its plaintext.

use std::io::{self, Read as _};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use dancu_encryption::{File, Files};
use dancu_runtime::background::Pace;
use prost::encoding::decode_varint;
use rustix::fs::{OFlags, fcntl_setfl};
use ruzstd::decoding::StreamingDecoder;
use twox_hash::XxHash3_64;

use super::error::StorageError;
use super::files;

/// The file in the data directory that records the name of a corrupt table file.
const DAMAGED: &str = "damaged";

const FOOTER: usize = 53;
const TRAILER: usize = 5;

/// The number of bytes read at once, unless a single block is larger.
const READ_BYTES: u64 = 256 << 10;

/// Direct I/O requires the offset, the length and the buffer's address to be multiples of the device's block size.
const ALIGNMENT: usize = 4096;

/// The value of the property [`INDEX_TYPE`] for a partitioned index.
const PARTITIONED: [u8; 4] = 2_u32.to_le_bytes();
const INDEX_TYPE: &[u8] = b"rocksdb.block.based.table.index.type";

/// True for table files, which RocksDB never changes.
pub(super) fn is_table(name: &str) -> bool {
    name.ends_with(".sst")
}

/// Computes the length and CRC-32 of a database file. For a table file, also verifies its blocks in the same pass.
///
/// # Errors
/// `Corrupt` for a damaged table file; disk failures.
pub(super) fn checksum(files: &Files, path: &Path, pace: &mut Pace) -> Result<(u64, u32), StorageError> {
    let file = files.open(path).map_err(StorageError::io("open", path))?;
    if !is_table(&path.to_string_lossy()) {
        return checksum_of_all(file, pace).map_err(StorageError::io("read", path));
    }
    let mut check = pace.piece(|| TableCheck::begin(file, path))?;
    loop {
        pace.rest_blocking();
        if pace.piece(|| check.advance())?.is_none() {
            check.crc32.update(&check.table.footer);
            return Ok((check.table.footer_offset + FOOTER as u64, check.crc32.finalize()));
        }
    }
}

/// Computes the length and CRC-32 (IEEE) of a file of any format.
fn checksum_of_all(mut file: File, pace: &mut Pace) -> io::Result<(u64, u32)> {
    let (mut hasher, mut size) = (crc32fast::Hasher::new(), 0);
    let mut chunk = vec![0; length(READ_BYTES)?];
    loop {
        pace.rest_blocking();
        let read = pace.piece(|| file.read(&mut chunk).inspect(|read| hasher.update(&chunk[..*read])))?;
        size += read as u64;
        if read == 0 {
            return Ok((size, hasher.finalize()));
        }
    }
}

/// If `error` reports corruption, records the name of the table file at `path` in the data directory, for [`check_remembered`].
pub fn remember(data: &Path, path: &Path, error: &StorageError) {
    let name = path.file_name().unwrap_or_default().as_encoded_bytes();
    if matches!(error, StorageError::Corrupt { .. })
        && let Err(error) = files::write_atomically(&data.join(DAMAGED), name)
    {
        tracing::warn!(%error, "the damage was not noted: after a restart, this node serves until it finds it again");
    }
}

/// Verifies those of `tables` whose name [`remember`] recorded, so that a restart does not put a node with a corrupt file back
/// into service. Deletes the record if these files are intact or no longer exist.
///
/// # Errors
/// `Corrupt`, and disk failures.
pub fn check_remembered(files: &Files, data: &Path, tables: &[PathBuf]) -> Result<(), StorageError> {
    let note = data.join(DAMAGED);
    let Some(name) = files::read_if_there(&note)? else { return Ok(()) };
    for path in
        tables.iter().filter(|path| path.file_name().is_some_and(|own| own.as_encoded_bytes() == name))
    {
        checksum(files, path, &mut Pace::urgent())?;
    }
    std::fs::remove_file(&note).map_err(StorageError::io("remove", &note))
}

/// Opens a file for [`TableCheck`] with direct I/O (`O_DIRECT`), which reads the device and leaves the page cache unchanged. Falls
/// back to buffered I/O if the file system does not support direct I/O.
///
/// # Errors
/// `Corrupt` for a damaged header, and `Io` if the file cannot be opened.
pub fn open_direct(files: &Files, path: &Path) -> Result<File, StorageError> {
    let file = files.open(path).map_err(StorageError::io("open", path))?;
    let header = || read_raw(file.raw(), 0, length(file.start())?);
    let cached = header().map_err(failed(path))?;
    let _unsupported = fcntl_setfl(file.raw(), OFlags::DIRECT);
    // Opening the file has verified only the header's copy in the page cache.
    if header().map_err(failed(path))? != cached {
        return Err(failed(path)(damaged("its header has changed on the disk")));
    }
    Ok(file)
}

/// Reads and decrypts `count` bytes at `offset` from a file that may use direct I/O.
fn read_range(file: &File, offset: u64, count: usize) -> io::Result<Vec<u8>> {
    let mut bytes = read_raw(file.raw(), file.start() + offset, count)?;
    file.decrypt(offset, &mut bytes);
    Ok(bytes)
}

/// Reads bytes as they are on the disk.
fn read_raw(file: &std::fs::File, offset: u64, count: usize) -> io::Result<Vec<u8>> {
    let before = length(offset % ALIGNMENT as u64)?;
    let aligned = (before + count).next_multiple_of(ALIGNMENT);
    let mut buffer = vec![0_u8; aligned + ALIGNMENT];
    let address = buffer.as_ptr().addr();
    let start = address.next_multiple_of(ALIGNMENT) - address;
    let wanted = start + before..start + before + count;
    match file.read_at(&mut buffer[start..start + aligned], offset - before as u64) {
        Ok(read) if read >= before + count => {}
        Err(error) if !matches!(error.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Interrupted) => {
            return Err(error);
        }
        // The read was incomplete, or the file system refuses direct I/O with this alignment.
        _ => {
            fcntl_setfl(file, OFlags::empty())?;
            file.read_exact_at(&mut buffer[wanted.clone()], offset)?;
        }
    }
    buffer.truncate(wanted.end);
    buffer.drain(..wanted.start);
    Ok(buffer)
}

/// The position of a block, without its trailer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Handle {
    offset: u64,
    size: u64,
}

impl Handle {
    fn decode(bytes: &mut &[u8]) -> io::Result<Self> {
        Ok(Self { offset: varint(bytes)?, size: varint(bytes)? })
    }

    fn end(self) -> u64 {
        self.offset.saturating_add(self.size).saturating_add(TRAILER as u64)
    }
}

/// An incremental verification of one table file.
pub struct TableCheck {
    path: PathBuf,
    table: TableFile,
    /// All blocks in the order of the file, and how many of them are verified.
    blocks: Vec<Handle>,
    verified: usize,
    crc32: crc32fast::Hasher,
}

impl TableCheck {
    /// Reads and verifies the footer and the indexes of an open file.
    ///
    /// # Errors
    /// `Corrupt`, and disk failures.
    pub fn begin(file: File, path: &Path) -> Result<Self, StorageError> {
        let table = TableFile::open(file).map_err(failed(path))?;
        let blocks = table.blocks().map_err(failed(path))?;
        Ok(Self { path: path.to_owned(), table, blocks, verified: 0, crc32: crc32fast::Hasher::new() })
    }

    /// Verifies the next blocks and returns their size in bytes; `None` once the whole file is verified.
    ///
    /// # Errors
    /// `Corrupt`, and disk failures.
    pub fn advance(&mut self) -> Result<Option<u64>, StorageError> {
        let rest = &self.blocks[self.verified..];
        let Some(first) = rest.first() else { return Ok(None) };
        let some = &rest[..rest.partition_point(|block| block.end() <= first.offset + READ_BYTES).max(1)];
        let bytes = self.table.read(some).map_err(failed(&self.path))?;
        self.crc32.update(&bytes);
        self.verified += some.len();
        Ok(Some(bytes.len() as u64))
    }
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> StorageError + '_ {
    move |error| match error.kind() {
        io::ErrorKind::InvalidData => {
            StorageError::corrupt(format!("the table file {}", path.display()), error.to_string())
        }
        _ => StorageError::io("read", path)(error),
    }
}

fn damaged(detail: impl ToString) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, detail.to_string())
}

/// A table file with a verified footer.
struct TableFile {
    file: File,
    footer: [u8; FOOTER],
    footer_offset: u64,
}

impl TableFile {
    fn open(file: File) -> io::Result<Self> {
        let footer_offset =
            file.len()?.checked_sub(FOOTER as u64).ok_or_else(|| damaged("it is too short"))?;
        let mut footer = [0; FOOTER];
        footer.copy_from_slice(&read_range(&file, footer_offset, FOOTER)?);
        let table = Self { file, footer, footer_offset };
        // The footer's checksum is computed with zeros in its own place.
        footer[5..9].fill(0);
        if table.checksum(&footer, footer_offset) != table.footer_field(5) {
            return Err(damaged("its footer has a wrong checksum"));
        }
        Ok(table)
    }

    fn footer_field(&self, at: usize) -> u32 {
        u32::from_le_bytes([0, 1, 2, 3].map(|byte| self.footer[at + byte]))
    }

    /// The checksum of bytes at an offset. It depends on the file and the offset, so that a misplaced block is found too.
    #[expect(clippy::cast_possible_truncation, reason = "the format uses halves of 64-bit numbers")]
    fn checksum(&self, bytes: &[u8], offset: u64) -> u32 {
        let Some((last, before)) = bytes.split_last() else { return 0 };
        let plain = XxHash3_64::oneshot(before) as u32 ^ u32::from(*last).wrapping_mul(0x6b90_83d9);
        plain.wrapping_add(self.footer_field(9) ^ (offset as u32).wrapping_add((offset >> 32) as u32))
    }

    /// Reads and verifies adjacent blocks.
    fn read(&self, blocks: &[Handle]) -> io::Result<Vec<u8>> {
        let (Some(first), Some(last)) = (blocks.first(), blocks.last()) else { return Ok(Vec::new()) };
        if last.end() > self.footer_offset {
            return Err(damaged("a block lies beyond its end"));
        }
        let bytes = read_range(&self.file, first.offset, length(last.end() - first.offset)?)?;
        let mut rest = &bytes[..];
        for block in blocks {
            let covered = take(&mut rest, block.size + 1)?;
            if self.checksum(covered, block.offset).to_le_bytes() != take(&mut rest, 4)? {
                return Err(damaged(format!("the block at offset {} has a wrong checksum", block.offset)));
            }
        }
        Ok(bytes)
    }

    /// The entries of a block, decompressed and without the restart points after them.
    fn entries(&self, block: Handle) -> io::Result<Vec<u8>> {
        let stored = self.read(&[block])?;
        let (mut content, trailer) = stored.split_at(stored.len() - TRAILER);
        let mut plain = match trailer[0] {
            0 => content.to_vec(),
            4 => {
                let size = length(varint(&mut content)?)?;
                lz4_flex::decompress(content, size).map_err(damaged)?
            }
            7 => {
                let mut plain = Vec::with_capacity(length(varint(&mut content)?)?);
                StreamingDecoder::new(content).map_err(damaged)?.read_to_end(&mut plain).map_err(damaged)?;
                plain
            }
            other => return Err(damaged(format!("an index has the unknown compression {other}"))),
        };
        // The upper four bits are flags.
        let restarts = plain.last_chunk().map_or(0, |count| u32::from_le_bytes(*count) & 0x0fff_ffff);
        plain.truncate(plain.len().saturating_sub(4 * (length(restarts.into())? + 1)));
        Ok(plain)
    }

    /// The keys and values of the metaindex, or of the properties.
    fn pairs(&self, block: Handle) -> io::Result<Vec<(Vec<u8>, Vec<u8>)>> {
        let entries = self.entries(block)?;
        let (mut rest, mut key, mut pairs) = (&entries[..], Vec::new(), Vec::new());
        while !rest.is_empty() {
            let (shared, unshared, value) = (varint(&mut rest)?, varint(&mut rest)?, varint(&mut rest)?);
            key.truncate(length(shared)?);
            key.extend_from_slice(take(&mut rest, unshared)?);
            pairs.push((key.clone(), take(&mut rest, value)?.to_vec()));
        }
        Ok(pairs)
    }

    /// Adds a block to `all`, along with the blocks that it references through `depth` levels of indexes.
    fn collect(&self, block: Handle, depth: u8, all: &mut Vec<Handle>) -> io::Result<()> {
        all.push(block);
        let Some(below) = depth.checked_sub(1) else { return Ok(()) };
        let entries = self.entries(block)?;
        let mut rest = &entries[..];
        while !rest.is_empty() {
            // With the default restart interval of an index, no entry shares anything with the one before it.
            let (_shared, key) = (varint(&mut rest)?, varint(&mut rest)?);
            take(&mut rest, key)?;
            self.collect(Handle::decode(&mut rest)?, below, all)?;
        }
        Ok(())
    }

    /// All blocks, in the order of the file.
    fn blocks(&self) -> io::Result<Vec<Handle>> {
        let size = u64::from(self.footer_field(13));
        let metaindex = Handle { offset: self.footer_offset.saturating_sub(size + TRAILER as u64), size };
        let (mut all, mut index, mut is_partitioned) = (vec![metaindex], None, false);
        for (name, value) in self.pairs(metaindex)? {
            let block = Handle::decode(&mut &value[..])?;
            if name == b"rocksdb.index" {
                index = Some(block);
                continue;
            }
            if name == b"rocksdb.properties" {
                is_partitioned =
                    self.pairs(block)?.iter().any(|(key, value)| key == INDEX_TYPE && *value == PARTITIONED);
            }
            self.collect(block, u8::from(name.starts_with(b"partitionedfilter.")), &mut all)?;
        }
        self.collect(
            index.ok_or_else(|| damaged("it has no index"))?,
            1 + u8::from(is_partitioned),
            &mut all,
        )?;
        all.sort_unstable();
        let end = all.iter().try_fold(0, |end, block| (block.offset == end).then(|| block.end()));
        if end != Some(self.footer_offset) {
            return Err(damaged("its indexes do not cover it"));
        }
        Ok(all)
    }
}

fn varint(bytes: &mut &[u8]) -> io::Result<u64> {
    decode_varint(bytes).map_err(damaged)
}

fn length(number: u64) -> io::Result<usize> {
    usize::try_from(number).map_err(damaged)
}

fn take<'a>(bytes: &mut &'a [u8], count: u64) -> io::Result<&'a [u8]> {
    bytes.split_off(..length(count)?).ok_or_else(|| damaged("an index is cut short"))
}
