//! RocksDB table files, written row by row in key order.

use std::path::PathBuf;

use rocksdb::{Options, SstFileWriter};

use crate::storage::error::StorageError;

/// A table file under construction.
pub(super) struct TableFile<'a> {
    writer: SstFileWriter<'a>,
    path: PathBuf,
    bytes: usize,
}

impl<'a> TableFile<'a> {
    /// Starts a file, replacing any existing one. The caller must add at least one row.
    pub fn create(options: &'a Options, path: PathBuf) -> Result<Self, StorageError> {
        let writer = SstFileWriter::create(options);
        writer.open(&path).map_err(StorageError::rocks("write", &path))?;
        Ok(Self { writer, path, bytes: 0 })
    }

    /// Adds a row. Its key must be greater than all before it.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), StorageError> {
        self.bytes += key.len() + value.len();
        self.writer.put(key, value).map_err(StorageError::rocks("write", &self.path))
    }

    /// Size of keys and values so far.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Completes the file, durably.
    pub fn finish(mut self) -> Result<PathBuf, StorageError> {
        self.writer.finish().map_err(StorageError::rocks("write", &self.path))?;
        Ok(self.path)
    }
}
