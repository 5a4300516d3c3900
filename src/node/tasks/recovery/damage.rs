//! Verifies the table files of a stopped node, so that a recovery never starts from a node that would refuse to serve.

use std::collections::BTreeSet;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::{fs, io};

use dancu_encryption::Files;

use dancu_store::storage::error::StorageError;
use dancu_store::storage::verify::TableCheck;

/// The last bytes of every complete table file (`kBlockBasedTableMagicNumber` in RocksDB).
const TABLE_MAGIC: [u8; 8] = 0x88e2_41b7_85f4_cff7_u64.to_le_bytes();

/// Describes the first of these table files that is corrupt. Reads every block.
pub(super) fn first_in(files: &Files, tables: &[PathBuf]) -> Result<Option<String>, StorageError> {
    match tables.iter().try_for_each(|path| verify(files, path)) {
        Ok(()) => Ok(None),
        Err(StorageError::Corrupt { what, detail }) => Ok(Some(format!("{what} is damaged: {detail}"))),
        Err(error) => Err(error),
    }
}

fn verify(files: &Files, path: &Path) -> Result<(), StorageError> {
    let file = match files.open(path) {
        // A compaction has replaced it.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        opened => opened.map_err(StorageError::io("open", path))?,
    };
    let mut check = TableCheck::begin(file, path)?;
    while check.advance()?.is_some() {}
    Ok(())
}

/// Lists the table files of the snapshots, the log and the state without opening a database. Hard links count once.
///
/// A killed node may leave the unfinished output of a flush or a compaction, which RocksDB deletes at the next start. A file
/// without a footer is therefore skipped, unless a snapshot has it.
pub(super) fn tables_in(files: &Files, data: &Path) -> Result<Vec<PathBuf>, StorageError> {
    let (mut tables, mut inodes) = (Vec::new(), BTreeSet::new());
    for (name, may_be_unfinished) in [("snapshots", false), ("raft", true), ("state", true)] {
        let directory = data.join(name);
        for path in tables_below(&directory).map_err(StorageError::io("list", &directory))? {
            let file = fs::metadata(&path).map_err(StorageError::io("read", &path))?;
            if may_be_unfinished && lacks_footer(files, &path) {
                continue;
            }
            if inodes.insert((file.dev(), file.ino())) {
                tables.push(path);
            }
        }
    }
    Ok(tables)
}

fn tables_below(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut tables = Vec::new();
    if !directory.try_exists()? {
        return Ok(tables);
    }
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "sst") {
            tables.push(path);
        } else if path.is_dir() && !path.ends_with("lost+found") {
            tables.extend(tables_below(&path)?);
        }
    }
    Ok(tables)
}

/// False for a file that cannot be read, so that its verification reports why.
fn lacks_footer(files: &Files, path: &Path) -> bool {
    let read = || {
        let (file, mut end) = (files.open(path)?, [0; TABLE_MAGIC.len()]);
        let Some(offset) = file.len()?.checked_sub(end.len() as u64) else { return Ok(true) };
        file.read_exact_at(&mut end, offset).map(|()| end != TABLE_MAGIC)
    };
    read().unwrap_or(false)
}
