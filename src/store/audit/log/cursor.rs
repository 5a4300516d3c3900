//! Reads single records of a log for a search, which asks for the newest first.
//!
//! A record can only be reached by reading from an earlier one whose offset is known. The cursor keeps the records that it passes,
//! because a search asks for those next. A scan therefore reads each part of a segment once.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;

use super::segments::Segments;
use crate::audit::error::AuditError;

/// The bytes of earlier records that a cursor keeps.
const KEPT_BYTES: usize = 1 << 20;

/// A reader of one log.
#[non_exhaustive]
pub struct Cursor {
    segments: Arc<Segments>,
    /// Consecutive records, the last of which is at the position `last`.
    kept: VecDeque<Bytes>,
    last: u64,
}

impl Cursor {
    /// A cursor that has read nothing yet.
    pub fn new(segments: Arc<Segments>) -> Self {
        Self { segments, kept: VecDeque::new(), last: 0 }
    }

    /// The record at a position; `None` if it is missing, or is not durable yet. Blocks.
    ///
    /// # Errors
    /// `Damaged` if the record, or one on the way to it, is damaged. Disk failures.
    pub fn get(&mut self, position: u64) -> Result<Option<&[u8]>, AuditError> {
        if self.kept_at(position).is_none() {
            self.kept.clear();
            (self.kept, self.last) = (self.read_up_to(position)?, position);
        }
        Ok(self.kept_at(position))
    }

    fn kept_at(&self, position: u64) -> Option<&[u8]> {
        let distance = usize::try_from(self.last.checked_sub(position)?).ok()?;
        self.kept.iter().nth_back(distance).map(AsRef::as_ref)
    }

    fn read_up_to(&self, position: u64) -> Result<VecDeque<Bytes>, AuditError> {
        let (mut records, mut bytes) = (VecDeque::<Bytes>::new(), 0);
        let visited = self.segments.visit_up_to(position, |record| {
            while bytes > KEPT_BYTES {
                bytes -= records.pop_front().unwrap_or_default().len();
            }
            bytes += record.len();
            records.push_back(record);
        });
        match visited {
            Ok(()) => Ok(records),
            // The file was deleted in the meantime, and its records have expired or are sealed.
            Err(_) if position < self.segments.first() => Ok(VecDeque::new()),
            Err(_) if self.segments.sealed().held().contains(position) => self.read_up_to(position),
            Err(error) => Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::log::disk::Disk;
    use crate::audit::log::{Owner, frame};
    use crate::testing::counts;

    /// A log with 600 records in each of three segments.
    fn log(folder: &tempfile::TempDir, record: impl Fn(u64) -> Vec<u8>) -> Disk {
        let owner = Owner { cluster_id: "a-cluster".to_owned(), node_id: 1 };
        let mut disk = Disk::open(folder.path(), &owner, 1_000).unwrap();
        for first in [0, 600, 1_200] {
            disk.append(&frame::join(&(first..first + 600).map(&record).collect::<Vec<_>>())).unwrap();
        }
        disk
    }

    #[test]
    fn scan_reads_each_record_once() {
        let (folder, record) =
            (tempfile::tempdir().unwrap(), |position: u64| position.to_be_bytes().to_vec());
        let mut disk = log(&folder, record);
        let mut cursor = Cursor::new(disk.segments().clone());
        let counted = counts::of(|| {
            for position in (0..1_800).rev() {
                assert_eq!(cursor.get(position).unwrap(), Some(&record(position)[..]));
            }
        });
        assert_eq!(counted.audit_records, 1_800);
        assert_eq!(disk.forget(600).unwrap(), 1);
        for position in [1_799, 599, 600, 1_800, 855, 856, 0, u64::MAX] {
            let expected = (600..1_800).contains(&position).then(|| record(position));
            assert_eq!(cursor.get(position).unwrap(), expected.as_deref(), "{position}");
        }
    }

    #[test]
    fn large_records_are_kept_within_a_bound() {
        let size = |position| if position < 40 { KEPT_BYTES / 8 } else { 1 };
        let (folder, record) =
            (tempfile::tempdir().unwrap(), |position: u64| vec![position as u8; size(position)]);
        let disk = log(&folder, record);
        let mut cursor = Cursor::new(disk.segments().clone());
        for position in (0..50).rev() {
            assert!(cursor.get(position).unwrap() == Some(&record(position)[..]), "{position}");
            assert!(cursor.kept.iter().map(Bytes::len).sum::<usize>() <= KEPT_BYTES + size(0));
        }
    }
}
