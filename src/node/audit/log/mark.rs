//! The number of acknowledged records, stored next to the log. A torn tail after this number was never acknowledged; before it,
//! it is damage. Written after each sync without a sync of its own, like `raft.mark`: it survives the end of the process, and
//! after a power cut it may be older than the log but never newer.

use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::mark::{self, Promised};

/// The open file.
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
