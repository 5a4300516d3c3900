//! The durability watermark of an audit log: the number of records that have been synced to disk. It is stored in the file
//! `mark`.
//!
//! Recovery uses the watermark to distinguish a torn write from corruption. A bad record beyond the watermark is treated as a
//! torn write and can be truncated, whereas a bad record below it is corruption.
//!
//! The file `mark` is written after each sync of the log, but is not synced itself. It therefore survives a process crash. After
//! a power failure, the watermark may be lower than the number of synced records, but it is never higher.

use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::mark::{self, Promised};

/// The open watermark file.
pub type Mark = mark::Mark<Records>;

/// Number of acknowledged records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Records(pub u64);

impl Promised for Records {
    const FILE: &str = "mark";
    const SLOT_LEN: usize = codec::SEAL_LEN + 16;

    /// `seal([number u64 BE][records u64 BE])`.
    fn slot(&self, number: u64) -> Result<Vec<u8>, StorageError> {
        Ok(codec::seal([number, self.0].map(u64::to_be_bytes).as_flattened()))
    }

    fn parse(what: &str, sealed: &[u8]) -> Result<(u64, Self), StorageError> {
        match codec::unseal(what, sealed)?.as_chunks() {
            ([number, records], []) => Ok((u64::from_be_bytes(*number), Self(u64::from_be_bytes(*records)))),
            _ => Err(StorageError::corrupt(what, "it is not two numbers")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_survive_the_end_of_the_process() {
        let folder = tempfile::tempdir().unwrap();
        assert!(Mark::open(folder.path()).unwrap().is_none());
        Mark::create(folder.path()).unwrap();
        let mut mark = Mark::open(folder.path()).unwrap().unwrap();
        for records in [3, 5, 9] {
            mark.raise(Records(records)).unwrap();
            assert_eq!(Mark::open(folder.path()).unwrap().unwrap().promise(), Records(records));
        }
    }
}
