//! Detects that another program, such as a cleaner of `*.log` files, has deleted a live file of RocksDB's write-ahead log (WAL).
//! Writes and fsyncs to a deleted file succeed, but its content is lost when the process ends.
//!
//! RocksDB appends each batch to its newest WAL file, and creates a new file before a write if a memtable is full. After a write,
//! the known file has therefore grown, or a newer file exists. Otherwise the batch is in a file that has left the directory.
//!
//! RocksDB deletes an older file only after a flush has raised `min-log-number-to-keep` above the file's number. A missing file
//! is therefore lost if that property, read afterward, still includes it.
//!
//! The check compares only the lengths of one file over time, so the header of an encrypted file does not affect it.
//!
//! A check costs one `stat` for the newest file, and one for one of the older files in turn.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::{fs, io};

use rocksdb::{DB, properties};

use crate::storage::error::StorageError;
use crate::storage::files;

/// The WAL files that have received batches since the database was opened, by their numbers.
#[derive(Default)]
pub(super) struct LiveWal {
    /// The file that received the last batch.
    newest: Option<u64>,
    /// Its length after that batch.
    length: u64,
    /// The earlier files that RocksDB may still need. The first one is checked next.
    older: VecDeque<u64>,
}

impl LiveWal {
    /// Checks that the last batch is in a file of the database's directory. Must follow every write.
    ///
    /// # Errors
    /// `Corrupt` if a live file is missing; disk failures.
    pub(super) fn check(&mut self, db: &DB) -> Result<(), StorageError> {
        let length = self.newest.map(|number| length_of(db, number)).transpose()?.flatten();
        match length {
            Some(length) if length > self.length => self.length = length,
            _ => self.switch(db)?,
        }
        if let Some(number) = self.older.pop_front() {
            if length_of(db, number)?.is_some() {
                self.older.push_back(number);
            } else if is_needed(db, number)? {
                return Err(deleted(&path_of(db, number)));
            }
        }
        Ok(())
    }

    /// Finds the file that RocksDB has switched to.
    fn switch(&mut self, db: &DB) -> Result<(), StorageError> {
        let names = files::names(db.path())?;
        let found = names.iter().filter_map(|name| name.strip_suffix(".log")?.parse::<u64>().ok()).max();
        let Some(number) = found.filter(|number| Some(*number) > self.newest) else {
            return Err(deleted(&db.path().join("*.log")));
        };
        self.length = length_of(db, number)?.ok_or_else(|| deleted(&path_of(db, number)))?;
        if let Some(previous) = self.newest.replace(number) {
            self.older.push_front(previous);
        }
        Ok(())
    }
}

fn path_of(db: &DB, number: u64) -> PathBuf {
    db.path().join(format!("{number:06}.log"))
}

/// The length of a WAL file; `None` if it does not exist.
fn length_of(db: &DB, number: u64) -> Result<Option<u64>, StorageError> {
    let path = path_of(db, number);
    match fs::metadata(&path) {
        Ok(file) => Ok(Some(file.len())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(StorageError::io("check", &path)(error)),
    }
}

/// Whether RocksDB needs a WAL file to recover.
fn is_needed(db: &DB, number: u64) -> Result<bool, StorageError> {
    let oldest = db.property_int_value(properties::MIN_LOG_NUMBER_TO_KEEP);
    Ok(oldest.map_err(StorageError::rocks("read", db.path()))?.is_some_and(|oldest| number >= oldest))
}

fn deleted(path: &Path) -> StorageError {
    StorageError::corrupt(
        format!("the write-ahead log {}", path.display()),
        "another program deleted or replaced a file that is in use (exclude the data directory from log cleaners)",
    )
}
