//! The deprecated methods `Lineage::read` and `Lineage::write`, which access a file that lists a cluster's predecessors. Nodes
//! do not use them.
//!
//! The methods duplicate the storage code's implementation of the file format. They cannot call that code, because only this
//! crate can define methods on `Lineage`, and this crate must not depend on the storage code. The file has three parts: the
//! format number 1, a big-endian CRC-32 of the other two parts, and the protobuf message.

use std::path::{Path, PathBuf};
use std::{fs, io};

use dancu_files::{Replacement, temporary_name};
use prost::Message as _;

use crate::store::Lineage;

/// A lineage file cannot be read or written. Converts into `StorageError`.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} {}: {source}", path.display())]
pub struct LineageFileError {
    /// "read" or "write".
    pub action: &'static str,
    /// The file.
    pub path: PathBuf,
    /// The cause; `InvalidData` if the file is damaged or has another format.
    pub source: io::Error,
}

fn framed(message: &[u8]) -> Vec<u8> {
    let checksum = crc32fast::hash(&[&[1], message].concat());
    [&[1][..], &checksum.to_be_bytes(), message].concat()
}

impl Lineage {
    /// Reads the lineage from a data directory.
    ///
    /// # Errors
    /// If the file is unreadable or damaged.
    #[deprecated(note = "use dancu::storage::lineage::read")]
    pub fn read(data: &Path) -> Result<Self, LineageFileError> {
        let path = data.join("lineage");
        let read = fs::read(&path).and_then(|bytes| {
            let message = bytes.get(5..).filter(|message| framed(message) == bytes);
            let lineage = message.and_then(|message| Self::decode(message).ok());
            lineage
                .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "its format or checksum differs"))
        });
        match read {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Self::default()),
            read => read.map_err(|source| LineageFileError { action: "read", path, source }),
        }
    }

    /// Replaces the lineage in a data directory atomically. Durable on return.
    ///
    /// # Errors
    /// If a file system operation fails.
    #[deprecated(note = "use dancu::storage::lineage::write")]
    pub fn write(&self, data: &Path) -> Result<(), LineageFileError> {
        let path = data.join("lineage");
        Replacement::named(&path, &temporary_name(&path), 0o600)
            .and_then(|file| file.write(&framed(&self.encode_to_vec())))
            .map_err(|source| LineageFileError { action: "write", path, source })
    }
}
