//! The sealed segments of one log. A sealed segment is an immutable, compressed file that can be verified alone.
//!
//! A log's newest records are in its *tail*, which is optimized for appending (see `log`). Once the replicated catalog has an entry
//! for some of them (see `storage::state::audit_catalog`), each node builds that segment and drops those records from its tail. A
//! node that lacks the records builds the segment from another node's, or from the backup. A damaged segment simply counts as missing.
//!
//! | module | responsibility |
//! |---|---|
//! | `file` | the format of a segment, and reading it |
//! | `builder` | verifying records against their catalog entry, and writing the file |
//! | `keys` | the keys that encrypt the segments |

mod builder;
mod file;
mod keys;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use dancu_encryption::Files;
use dancu_proto::store::SealedAuditFooter;
use parking_lot::RwLock;

pub use self::builder::Builder;
pub(super) use self::file::Block;
use self::file::Sealed;
use self::keys::Keys;
pub(super) use self::keys::is_key_file;
use super::merkle::{self, Frontier, Hash};
use crate::storage::error::StorageError;
use crate::storage::files::{fsync_dir, remove};
use crate::storage::ranges::Ranges;

/// The name of the file with these records.
fn name(records: &Range<u64>) -> String {
    format!("{:020}-{:020}.sealed", records.start, records.end)
}

/// The records in the file with this name, if it is a sealed segment.
pub(super) fn records_in(name: &str) -> Option<Range<u64>> {
    let (first, end) = name.strip_suffix(".sealed")?.split_once('-')?;
    Some(first.parse().ok()?..end.parse().ok()?)
        .filter(|records| self::name(records) == name && !records.is_empty())
}

/// The sealed segments in a log's directory.
#[derive(Default)]
pub struct SealedSegments {
    folder: PathBuf,
    keys: Keys,
    /// Never locked during disk I/O.
    listed: RwLock<Listed>,
}

#[derive(Default)]
struct Listed {
    /// The end of each usable segment, by its first position. Segments overlap only after a recovery, which may start another catalog,
    /// and none contains another.
    usable: BTreeMap<u64, u64>,
    /// The records in those.
    held: Ranges,
    /// The files that are damaged, or that another one contains. They stay until their records are held or have expired.
    unused: Vec<Range<u64>>,
}

impl Listed {
    fn containing(&self, position: u64) -> Option<Range<u64>> {
        self.usable
            .range(..=position)
            .next_back()
            .map(|(first, end)| *first..*end)
            .filter(|it| position < it.end)
    }

    fn add(&mut self, new: Range<u64>) {
        self.unused.retain(|unused| *unused != new);
        if let Some(outer) = self.containing(new.start).filter(|outer| outer.end >= new.end) {
            return self.unused.extend((outer != new).then_some(new));
        }
        let inner = self.usable.extract_if(new.clone(), |_, end| *end <= new.end);
        self.unused.extend(inner.map(|(first, end)| first..end));
        self.usable.insert(new.start, new.end);
        self.held.insert(new);
    }

    fn set_aside(&mut self, segment: Range<u64>) {
        if self.usable.get(&segment.start) != Some(&segment.end) {
            return;
        }
        self.usable.remove(&segment.start);
        self.held.remove(segment.clone());
        let neighbors = [self.containing(segment.start), self.containing(segment.end - 1)];
        let overlapping = self.usable.range(segment.clone()).map(|(first, end)| *first..*end);
        overlapping.chain(neighbors.into_iter().flatten()).for_each(|other| self.held.insert(other));
        self.unused.push(segment);
    }
}

impl SealedSegments {
    /// Lists the segments in a directory. `files` has the node's data keys.
    pub(super) fn open(folder: &Path, files: &Files) -> Result<Self, StorageError> {
        let mut found = Vec::new();
        for entry in std::fs::read_dir(folder).map_err(StorageError::io("list", folder))? {
            found.extend(
                entry.map_err(StorageError::io("list", folder))?.file_name().to_str().and_then(records_in),
            );
        }
        found.sort_unstable_by_key(|records| (records.start, records.end));
        let mut listed = Listed::default();
        found.into_iter().for_each(|records| listed.add(records));
        Ok(Self { folder: folder.to_owned(), keys: Keys::new(folder, files), listed: listed.into() })
    }

    /// The keys for rewriting a plaintext segment in a directory.
    pub(super) fn files_for_writing(folder: &Path, files: &Files) -> Result<Files, StorageError> {
        Keys::new(folder, files).for_writing()
    }

    pub(super) fn restore_keys(&self) -> Result<(), StorageError> {
        self.keys.restore()
    }

    /// The records in the segments that are not known to be damaged.
    pub fn held(&self) -> Ranges {
        self.listed.read().held.clone()
    }

    /// The position of the first record in any file.
    pub(super) fn first(&self) -> Option<u64> {
        let listed = self.listed.read();
        listed.unused.iter().map(|unused| unused.start).chain(listed.usable.keys().next().copied()).min()
    }

    /// The records in the files that are damaged or superfluous.
    pub fn unused(&self) -> Ranges {
        self.listed.read().unused.iter().cloned().collect()
    }

    /// The records in each file, including the damaged ones.
    pub fn files(&self) -> Vec<Range<u64>> {
        let listed = self.listed.read();
        listed.usable.iter().map(|(first, end)| *first..*end).chain(listed.unused.iter().cloned()).collect()
    }

    /// Reads a file, and sets it aside if that fails.
    fn read<T>(
        &self,
        segment: Range<u64>,
        read: impl FnOnce(Sealed) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let path = self.folder.join(name(&segment));
        let found = self.keys.open(&path).and_then(|file| Sealed::open(file, &path, &segment)).and_then(read);
        if let Err(error) = &found {
            let mut listed = self.listed.write();
            if listed.usable.get(&segment.start) == Some(&segment.end) {
                tracing::warn!(file = %path.display(), cause = cause(error), "a segment of the audit trail is unreadable");
                listed.set_aside(segment);
            }
        }
        found
    }

    /// The block that has a position; `None` if no usable segment has it. Blocks.
    pub(super) fn block(&self, position: u64) -> Result<Option<Block>, StorageError> {
        let segment = self.listed.read().containing(position);
        segment.map(|segment| self.read(segment, |file| file.block(position))).transpose()
    }

    /// Verifies the checksums of a file, and its root if that is known. Returns its footer. A file that passes is usable again. Blocks.
    ///
    /// # Errors
    /// If the file is damaged or cannot be read.
    pub fn check(&self, segment: Range<u64>, root: Option<&[u8]>) -> Result<SealedAuditFooter, StorageError> {
        let footer = self.read(segment.clone(), |file| file.check(root))?;
        let mut listed = self.listed.write();
        if listed.unused.contains(&segment) {
            listed.add(segment);
        }
        Ok(footer)
    }

    /// The frontier of the first `size` records, if a segment has the record before or after it. Blocks.
    pub(super) fn frontier(&self, size: u64) -> Option<Frontier> {
        let mut near = [Some(size), size.checked_sub(1)].into_iter().flatten();
        Some(near.find_map(|position| self.block(position).ok()?)?.frontier(size))
    }

    /// The hash of a complete subtree, if the segments determine it. Blocks.
    pub(super) fn subtree(&self, level: u32, index: u64) -> Option<Hash> {
        let last = ((index + 1) << level) - 1;
        if let Ok(Some(block)) = self.block(last) {
            return block.subtree(level, last);
        }
        // A subtree of missing records may be a part of the frontier after them.
        let next = self.listed.read().held.next(last)?.start;
        let frontier = self.frontier(next)?;
        merkle::peaks(next).zip(frontier.peaks()).find(|(at, _)| *at == (level, index)).map(|(_, hash)| *hash)
    }

    /// Deletes the files that have only records before `expired`, and those that other files have replaced. Blocks.
    pub(super) fn remove_obsolete(&self, expired: u64) -> Result<(), StorageError> {
        let obsolete: Vec<Range<u64>> = {
            let mut listed = self.listed.write();
            let old =
                listed.usable.iter().map(|(first, end)| *first..*end).take_while(|it| it.end <= expired);
            old.collect::<Vec<_>>().into_iter().for_each(|segment| listed.set_aside(segment));
            let covered = listed.held.clone().with(&(0..expired).into());
            listed.unused.iter().filter(|unused| covered.covers((*unused).clone())).cloned().collect()
        };
        if obsolete.is_empty() {
            return Ok(());
        }
        for segment in &obsolete {
            remove(&self.folder.join(name(segment)))?;
        }
        let gone: Ranges = obsolete.into_iter().collect();
        self.listed.write().unused.retain(|unused| !gone.covers(unused.clone()));
        fsync_dir(&self.folder)
    }
}

/// The cause of an error, without the advice for a node that has to stop.
pub(super) fn cause(error: &StorageError) -> String {
    match error {
        StorageError::Corrupt { detail, .. } => detail.clone(),
        StorageError::Io { source, .. } => source.to_string(),
        error => error.to_string(),
    }
}
