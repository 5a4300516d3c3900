//! Durability watermarks (*marks*): small files that record what this node has acknowledged. A watermark is stored apart from the
//! data that it protects, so that a loss of that data can be detected. The recorded value is called the *promise*.
//!
//! The file has two slots, at byte offsets 0 and 4096. Each slot holds a promise, a counter that increases with every write, and
//! a checksum. The intact slot with the higher counter is current, and the next write goes to the other slot. Each slot has its
//! own page, so a torn write destroys at most that slot, and the other slot still holds the previous promise.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::error::StorageError;
use super::files::write_atomically;
use crate::testing::failpoint::{Failpoint, reached};

/// The offsets of the slots.
pub const SLOTS: [u64; 2] = [0, 4096];

/// The value that a watermark records.
pub trait Promised: Copy + Default {
    /// The name of the file.
    const FILE: &str;
    /// The size of a slot in bytes.
    const SLOT_LEN: usize;

    /// Encodes the promise as a checksummed slot with the sequence number `number`.
    ///
    /// # Errors
    /// `Corrupt` if it cannot be encoded, which is a bug.
    fn slot(&self, number: u64) -> Result<Vec<u8>, StorageError>;

    /// Decodes a slot into its sequence number and promise.
    ///
    /// # Errors
    /// `Corrupt` if it is not intact, `Format` if a newer version wrote it.
    fn parse(what: &str, sealed: &[u8]) -> Result<(u64, Self), StorageError>;
}

/// An open watermark file.
pub struct Mark<P> {
    file: File,
    path: PathBuf,
    number: u64,
    promise: P,
}

impl<P: Promised> Mark<P> {
    /// Opens the watermark in a directory. If there is none, durably creates one with an empty promise.
    ///
    /// # Errors
    /// As [`Mark::open`]; `Full`.
    pub fn create(folder: &Path) -> Result<Self, StorageError> {
        if let Some(mark) = Self::open(folder)? {
            return Ok(mark);
        }
        let path = folder.join(P::FILE);
        let second = usize::try_from(SLOTS[1]).expect("4096 fits");
        let mut bytes = P::default().slot(0)?;
        bytes.resize(second, 0);
        bytes.extend(P::default().slot(1)?);
        write_atomically(&path, &bytes)?;
        let gone =
            || StorageError::corrupt(path.display().to_string(), "it disappeared right after its creation");
        Self::open(folder)?.ok_or_else(gone)
    }

    /// Opens the watermark in a directory; `None` if there is none.
    ///
    /// # Errors
    /// `Corrupt` if neither slot is intact, `Format` if a newer version wrote one.
    pub fn open(folder: &Path) -> Result<Option<Self>, StorageError> {
        let path = folder.join(P::FILE);
        if !path.exists() {
            return Ok(None);
        }
        let file =
            OpenOptions::new().read(true).write(true).open(&path).map_err(StorageError::io("open", &path))?;
        let mut newest: Option<(u64, P)> = None;
        for offset in SLOTS {
            let found = match read_slot(&file, &path, offset) {
                Ok(found) => found,
                Err(StorageError::Corrupt { .. }) => continue,
                Err(e) => return Err(e),
            };
            if newest.is_none_or(|(number, _)| number < found.0) {
                newest = Some(found);
            }
        }
        match newest {
            Some((number, promise)) => Ok(Some(Self { file, path, number, promise })),
            None => Err(StorageError::corrupt(path.display().to_string(), "neither of its copies is intact")),
        }
    }

    /// The current promise.
    pub fn promise(&self) -> P {
        self.promise
    }

    /// Raises the promise. Not synced: if the write is lost, the previous, lower promise remains.
    ///
    /// # Errors
    /// `Io` or `Full`.
    pub fn raise(&mut self, promise: P) -> Result<(), StorageError> {
        let number = self.number + 1;
        self.file
            .write_all_at(&promise.slot(number)?, offset(number))
            .map_err(StorageError::io("write", &self.path))?;
        reached(Failpoint::MarkWritten);
        (self.number, self.promise) = (number, promise);
        Ok(())
    }

    /// Replaces the promise by a higher or lower one in both slots; durable on return. The slots are written one after the
    /// other, so that one is always intact.
    ///
    /// # Errors
    /// `Io` or `Full`.
    pub fn replace(&mut self, promise: P) -> Result<(), StorageError> {
        for _slot in SLOTS {
            self.raise(promise)?;
            self.sync()?;
        }
        Ok(())
    }

    /// Makes the current promise durable.
    ///
    /// # Errors
    /// `Io`; never retried.
    pub fn sync(&self) -> Result<(), StorageError> {
        self.file.sync_data().map_err(StorageError::io("sync", &self.path))
    }
}

/// Odd numbers use slot B, so that the previous promise is never overwritten.
fn offset(number: u64) -> u64 {
    SLOTS[usize::from(!number.is_multiple_of(2))]
}

fn read_slot<P: Promised>(file: &File, path: &Path, offset: u64) -> Result<(u64, P), StorageError> {
    let what = path.display().to_string();
    let mut bytes = vec![0; P::SLOT_LEN];
    match file.read_exact_at(&mut bytes, offset) {
        Ok(()) => P::parse(&what, &bytes),
        Err(e) if e.kind() == std::io::ErrorKind::UnexpectedEof => {
            Err(StorageError::corrupt(what, "it is truncated"))
        }
        Err(e) => Err(StorageError::io("read", path)(e)),
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::{LogId, Vote};

    use super::*;
    use crate::storage::log::mark::Promise;

    type Mark = super::Mark<Promise>;

    fn promise(index: u64) -> Promise {
        Promise {
            writes: index * 2,
            vote: Some(Vote { term: 7, node_id: 2, committed: true }),
            last: Some(LogId { term: 7, leader_id: 2, index }),
        }
    }

    fn damage(dir: &Path, offset: u64) {
        let file = OpenOptions::new().write(true).open(dir.join(Promise::FILE)).unwrap();
        file.write_all_at(&[0xee; 40], offset + 20).unwrap();
    }

    #[test]
    fn newest_promise_is_found_again() {
        let dir = tempfile::tempdir().unwrap();
        assert!(Mark::open(dir.path()).unwrap().is_none());
        Mark::create(dir.path()).unwrap();
        let mut mark = Mark::open(dir.path()).unwrap().unwrap();
        assert_eq!(mark.promise(), Promise::default());
        for index in 0..5 {
            mark.raise(promise(index)).unwrap();
            let again = Mark::open(dir.path()).unwrap().unwrap();
            assert_eq!(again.promise(), promise(index));
        }
        Mark::create(dir.path()).unwrap();
        assert_eq!(Mark::open(dir.path()).unwrap().unwrap().promise(), promise(4));
    }

    #[test]
    fn torn_slot_leaves_the_previous_promise() {
        let dir = tempfile::tempdir().unwrap();
        Mark::create(dir.path()).unwrap();
        let mut mark = Mark::open(dir.path()).unwrap().unwrap();
        for index in 1..=4 {
            mark.raise(promise(index)).unwrap();
        }
        damage(dir.path(), offset(mark.number));
        assert_eq!(Mark::open(dir.path()).unwrap().unwrap().promise(), promise(3));
        damage(dir.path(), offset(mark.number + 1));
        assert!(matches!(Mark::open(dir.path()), Err(StorageError::Corrupt { .. })));
    }

    #[test]
    fn lowered_promise_is_in_both_slots() {
        let dir = tempfile::tempdir().unwrap();
        Mark::create(dir.path()).unwrap();
        let mut mark = Mark::open(dir.path()).unwrap().unwrap();
        mark.raise(promise(9)).unwrap();
        mark.replace(promise(5)).unwrap();
        damage(dir.path(), SLOTS[0]);
        assert_eq!(Mark::open(dir.path()).unwrap().unwrap().promise(), promise(5));
    }

    #[test]
    fn newer_format_is_refused_even_if_the_other_slot_is_readable() {
        let dir = tempfile::tempdir().unwrap();
        Mark::create(dir.path()).unwrap();
        let file = OpenOptions::new().write(true).open(dir.path().join(Promise::FILE)).unwrap();
        file.write_all_at(&[2], SLOTS[1]).unwrap();
        assert!(matches!(Mark::open(dir.path()), Err(StorageError::Format { found: 2, .. })));
    }
}
