//! Crash-safe file operations: after a power failure, a file or directory is either complete or absent.
//!
//! This module adds storage errors and failpoints to the operations of `dancu-files`. A small file is written under a name that
//! ends with
//! `.tmp`, and a directory is built under a name that begins with `.tmp-`. A rename then makes the file or directory appear
//! atomically. Before a directory is deleted, it is renamed to a temporary name. At startup, the node deletes everything that
//! has a temporary name in the state machine's directories.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use dancu_files::{Replacement, Step, parent_of, temporary_name};
use prost::Message;

use super::codec;
use super::error::StorageError;
use crate::testing::failpoint::{Failpoint, reached};

/// The name prefix of temporary files and directories.
pub(super) const TMP: &str = ".tmp-";

/// The temporary name for `path`: its last component prefixed with [`TMP`].
pub(super) fn tmp_of(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    path.with_file_name(format!("{TMP}{name}"))
}

/// Makes the content of a file durable.
pub(super) fn sync_file(path: &Path) -> Result<(), StorageError> {
    File::open(path).and_then(|file| file.sync_all()).map_err(StorageError::io("sync", path))
}

/// Renames within one directory, durably. Replaces an existing target.
pub(super) fn rename(from: &Path, to: &Path) -> Result<(), StorageError> {
    fs::rename(from, to).map_err(StorageError::io("rename to", to))?;
    reached(Failpoint::StateNamed);
    fsync_dir(parent_of(to))
}

/// Creates the directory and its missing parents, accessible only to the owner. All are durable on return: each is synced before
/// the next one is created in it.
///
/// # Errors
/// `Io` or `Full`.
pub fn create_dir(path: &Path) -> Result<(), StorageError> {
    dancu_files::create_directory(path, 0o700).map_err(|error| {
        let first_missing =
            path.ancestors().take_while(|it| !it.as_os_str().is_empty() && !it.is_dir()).last();
        StorageError::io("create the directory", first_missing.unwrap_or(path))(error)
    })
}

/// Makes creations, renames and removals in the directory durable.
///
/// # Errors
/// `Io`; never retried.
pub fn fsync_dir(path: &Path) -> Result<(), StorageError> {
    dancu_files::sync_directory(path).map_err(StorageError::io("sync the directory", path))
}

/// Replaces a file atomically: after a crash it has either its former content or all of `bytes`. Durable on return. Only its
/// owner may read it. Uses `<path>.tmp` as a temporary file.
///
/// # Errors
/// `Io` or `Full`.
pub fn write_atomically(path: &Path, bytes: &[u8]) -> Result<(), StorageError> {
    let tmp = temporary_name(path);
    let file =
        Replacement::named(path, &tmp, 0o600).and_then(|new| new.file().write_all(bytes).map(|()| new));
    let committed = file.map_err(StorageError::io("write", &tmp))?.commit_with(|step| match step {
        Step::Written => reached(Failpoint::FileWritten),
        Step::Renamed => reached(Failpoint::FileNamed),
    });
    committed.map_err(StorageError::io("replace", path))
}

/// The content of a small file; `None` if it does not exist.
pub(super) fn read_if_there(path: &Path) -> Result<Option<Vec<u8>>, StorageError> {
    match fs::read(path) {
        Ok(content) => Ok(Some(content)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(StorageError::io("read", path)(error)),
    }
}

/// The message in a small file that is written by [`write_message`]; `None` if it does not exist.
///
/// # Errors
/// `Corrupt`, `Format` and `Io`.
pub fn read_message<M: Message + Default>(path: &Path) -> Result<Option<M>, StorageError> {
    let Some(sealed) = read_if_there(path)? else { return Ok(None) };
    codec::unseal_message(&path.display().to_string(), &sealed).map(Some)
}

/// Replaces a small file by a message with a checksum: see [`write_atomically`].
///
/// # Errors
/// `Io` or `Full`.
pub fn write_message(path: &Path, message: &impl Message) -> Result<(), StorageError> {
    write_atomically(path, &codec::seal(&message.encode_to_vec()))
}

/// Removes a file or directory, if it exists.
pub fn remove(path: &Path) -> Result<(), StorageError> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(StorageError::io("remove", path)(error)),
        _ => Ok(()),
    }
}

/// Removes a directory and its content. After a crash, the directory is either intact or has a temporary name.
pub(super) fn remove_folder(path: &Path) -> Result<(), StorageError> {
    let tmp = tmp_of(path);
    match fs::rename(path, &tmp) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        other => other.map_err(StorageError::io("rename to", &tmp))?,
    }
    reached(Failpoint::FolderDoomed);
    fs::remove_dir_all(&tmp).map_err(StorageError::io("remove", &tmp))
}

/// Removes the temporary files and directories in a directory.
pub(super) fn clean(folder: &Path) -> Result<(), StorageError> {
    for name in names(folder)? {
        if name.starts_with(TMP) || name.ends_with(".tmp") {
            remove(&folder.join(name))?;
        }
    }
    Ok(())
}

/// The sorted names in a directory. Skips names that are not UTF-8, which are never dancu's.
pub(super) fn names(folder: &Path) -> Result<Vec<String>, StorageError> {
    let list = || -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(folder)? {
            if let Ok(name) = entry?.file_name().into_string() {
                names.push(name);
            }
        }
        names.sort();
        Ok(names)
    };
    list().map_err(StorageError::io("list", folder))
}

/// The table files of a database. RocksDB may delete any of them at any time.
pub(super) fn tables_of(db: &rocksdb::DB) -> Result<Vec<PathBuf>, StorageError> {
    let live = db.live_files().map_err(StorageError::rocks("list the files of", db.path()))?;
    Ok(live.iter().map(|file| db.path().join(file.name.trim_start_matches('/'))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If a directory's entry in its parent was not synced, a power failure may remove the directory and all synced files in it.
    #[test]
    fn each_new_parent_folder_is_durable() {
        let tmp = tempfile::tempdir().unwrap();
        let create = || create_dir(&tmp.path().join("a/b/c")).unwrap();
        assert_eq!(dancu_files::testing::unsynced_by(tmp.path(), create), [].into());
    }

    #[test]
    fn files_are_replaced_atomically() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("CURRENT");
        write_atomically(&path, b"g000001").unwrap();
        write_atomically(&path, b"g000002").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"g000002");
        assert_eq!(fs::read_dir(tmp.path()).unwrap().count(), 1);
    }
}
