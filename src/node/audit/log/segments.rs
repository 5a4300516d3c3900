//! The files of a log for readers, who may read up to the published size while the writer appends.
//!
//! ```text
//! 00000000000000000000.log    frame(AuditSegment), frame(record 0), frame(record 1), ..
//! 00000000000000004711.log    frame(AuditSegment), frame(record 4711), ..
//! ```
//!
//! The first frame of a file has the node and cluster, the position of its first record, and the frontier of the Merkle tree
//! before that record. So opening a log reads only its last file.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use dancu_proto::store::AuditSegment;
use parking_lot::{Mutex, RwLock};

use super::Owner;
use super::frame::{Found, Frames};
use super::tree::Tree;
use crate::audit::error::AuditError;
use crate::audit::merkle::Frontier;
use crate::storage::codec;
use crate::storage::error::StorageError;

/// The offset of every record with a multiple of this number is remembered.
const STRIDE: u64 = 256;

/// The name of the file with this first record.
pub fn name(first: u64) -> String {
    format!("{first:020}.log")
}

/// The first record of each file in a folder, in order.
///
/// # Errors
/// Disk failures.
pub fn list(folder: &Path) -> Result<Vec<u64>, StorageError> {
    let failed = || StorageError::io("read", folder);
    let mut firsts = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(failed())? {
        let name = entry.map_err(failed())?.file_name();
        let number = name.to_str().and_then(|name| name.strip_suffix(".log")).filter(|name| name.len() == 20);
        firsts.extend(number.and_then(|number| number.parse::<u64>().ok()));
    }
    firsts.sort_unstable();
    Ok(firsts)
}

/// A file. Opened only while it is read, because there may be thousands.
pub struct Segment {
    /// Its first record.
    pub first: u64,
    pub path: PathBuf,
    /// The known offsets of records `first`, `first + STRIDE` and so on.
    places: Mutex<Vec<u64>>,
}

/// The content of a file's first frame.
pub struct Head {
    /// The node and cluster.
    pub owner: Owner,
    /// The frontier before its first record.
    pub before: Frontier,
}

impl Segment {
    /// The file in a folder with this first record.
    pub fn new(folder: &Path, first: u64) -> Self {
        Self { first, path: folder.join(name(first)), places: Mutex::default() }
    }

    /// Opens the file to read it.
    ///
    /// # Errors
    /// Disk failures.
    pub fn open(&self) -> Result<File, StorageError> {
        File::open(&self.path).map_err(StorageError::io("open", &self.path))
    }

    /// Reads the first frame.
    ///
    /// # Errors
    /// `Damaged` when it does not fit this file; disk failures.
    pub fn head(&self) -> Result<Head, AuditError> {
        let path = &self.path;
        let bad = |detail: &str| AuditError::Damaged {
            position: self.first,
            file: path.clone(),
            offset: 0,
            detail: detail.to_owned(),
        };
        let file = self.open()?;
        let mut frames = Frames::from(&file, 0);
        let head = match frames.advance().map_err(StorageError::io("read", path))? {
            Found::Record(bytes) => bytes,
            Found::End => return Err(bad("the file is empty")),
            Found::Bad(detail) => return Err(bad(&format!("the head of the file: {detail}"))),
        };
        let AuditSegment { cluster_id, node_id, first: begins, frontier } =
            codec::decode(&format!("the head of {}", path.display()), head)?;
        let before = Frontier::read(begins, &frontier).filter(|_| begins == self.first);
        let before = before.ok_or_else(|| bad("the head belongs to another file"))?;
        Ok(Head { owner: Owner { cluster_id, node_id }, before })
    }

    /// The time since its last write; `None` when the system does not provide it.
    pub fn age(&self) -> Option<Duration> {
        std::fs::metadata(&self.path).ok()?.modified().ok()?.elapsed().ok()
    }

    /// Remembers the offset of a record. Called in the order of the records.
    pub fn note(&self, position: u64, offset: u64) {
        let number = position - self.first;
        if number.is_multiple_of(STRIDE) {
            let mut places = self.places.lock();
            if number / STRIDE == places.len() as u64 {
                places.push(offset);
            }
        }
    }

    /// The nearest known offset at or before a record, and the record at that offset.
    fn near(&self, position: u64, file: &File) -> io::Result<(u64, u64)> {
        let number = (position - self.first) / STRIDE;
        let mut places = self.places.lock();
        if places.is_empty() {
            let mut frames = Frames::from(file, 0);
            frames.advance()?;
            places.push(frames.offset);
        }
        let at = usize::try_from(number).unwrap_or(usize::MAX).min(places.len() - 1);
        Ok((self.first + at as u64 * STRIDE, places[at]))
    }

    /// Calls `each` with the records from `from` to before `end`, until it returns false.
    ///
    /// # Errors
    /// `Damaged` for the first damaged record.
    pub fn visit(
        &self,
        from: u64,
        end: u64,
        mut each: impl FnMut(u64, &[u8]) -> bool,
    ) -> Result<(), AuditError> {
        let file = self.open()?;
        let (mut position, offset) = self.near(from, &file).map_err(StorageError::io("read", &self.path))?;
        let mut frames = Frames::from(&file, offset);
        while position < end {
            let offset = frames.offset;
            self.note(position, offset);
            let detail = match frames.advance().map_err(StorageError::io("read", &self.path))? {
                Found::Record(bytes) => {
                    if position >= from && !each(position, bytes) {
                        return Ok(());
                    }
                    position += 1;
                    continue;
                }
                Found::End => "the file ends before it",
                Found::Bad(detail) => detail,
            };
            return Err(AuditError::Damaged {
                position,
                file: self.path.clone(),
                offset,
                detail: detail.to_owned(),
            });
        }
        Ok(())
    }
}

/// All files of a log, and their readable part.
pub struct Segments {
    files: RwLock<Vec<Arc<Segment>>>,
    /// The tree over the records.
    pub tree: Tree,
    /// Number of durable records.
    size: AtomicU64,
    /// The first record that still exists.
    first: AtomicU64,
}

impl Segments {
    /// The files in order, with `size` records.
    pub fn new(files: Vec<Arc<Segment>>, tree: Tree, size: u64) -> Self {
        let first = files.first().map_or(0, |file| file.first).into();
        Self { files: RwLock::new(files), tree, size: size.into(), first }
    }

    /// Number of durable records.
    pub fn size(&self) -> u64 {
        self.size.load(Ordering::Acquire)
    }

    /// The first record that still exists.
    pub fn first(&self) -> u64 {
        self.first.load(Ordering::Acquire)
    }

    /// Sets the number of durable records.
    pub fn publish(&self, size: u64) {
        self.size.store(size, Ordering::Release);
    }

    /// Adds a file at the end.
    pub fn add(&self, segment: Arc<Segment>) {
        self.files.write().push(segment);
    }

    /// The files, in order.
    pub fn files(&self) -> Vec<Arc<Segment>> {
        self.files.read().clone()
    }

    /// Removes the first file, unless it is the only one.
    pub fn remove_first(&self) -> Option<Arc<Segment>> {
        let mut files = self.files.write();
        if files.len() < 2 {
            return None;
        }
        self.first.store(files[1].first, Ordering::Release);
        Some(files.remove(0))
    }

    /// The records from `from` on: see [`Segments::visit`].
    ///
    /// # Errors
    /// As for [`Segments::visit`].
    pub fn read(&self, from: u64, max_bytes: usize) -> Result<Vec<(u64, Vec<u8>)>, AuditError> {
        let mut records = Vec::new();
        self.visit(from, max_bytes, |position, record| records.push((position, record.to_vec())))?;
        Ok(records)
    }

    /// Calls `each` with the records from `from` on, until they exceed `max_bytes` together, but with at least one if there is
    /// any. Skips deleted records.
    ///
    /// # Errors
    /// `Damaged` for a damaged record.
    pub fn visit(
        &self,
        from: u64,
        max_bytes: usize,
        mut each: impl FnMut(u64, &[u8]),
    ) -> Result<(), AuditError> {
        let (size, from) = (self.size(), from.max(self.first()));
        let files = self.files();
        let mut bytes = 0;
        let begin = files.partition_point(|file| file.first <= from).saturating_sub(1);
        for (number, file) in files.iter().enumerate().skip(begin) {
            let end = files.get(number + 1).map_or(size, |next| next.first.min(size));
            let visited = file.visit(from.max(file.first), end, |position, record| {
                let is_first = bytes == 0;
                bytes += record.len();
                let is_wanted = is_first || bytes <= max_bytes;
                if is_wanted {
                    each(position, record);
                }
                is_wanted
            });
            // An error in a file deleted meanwhile does not matter.
            if file.first >= self.first() {
                visited?;
            }
            if bytes > max_bytes {
                break;
            }
        }
        Ok(())
    }
}
