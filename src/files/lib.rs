//! File operations that survive a power failure. Each one is durable when it returns.
//!
//! Creating, renaming or removing a file changes its directory, so syncing the file is not enough: the directory must be synced
//! too. A failed sync is returned to the caller and never retried. This crate depends on no other dancu crate.

pub mod testing;
#[cfg(test)]
mod tests;

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use tempfile::{NamedTempFile, TempPath};

/// The new content of a file, under a temporary name in the same directory. After a crash, the file has either its former content
/// or all of the new one. Dropping the replacement before [`Replacement::commit`] removes it.
#[derive(Debug)]
pub struct Replacement {
    temporary: NamedTempFile,
    path: PathBuf,
}

/// The steps of a commit after which a crash leaves different files behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The content is durable under its temporary name.
    Written,
    /// The file has its final name, but the directory is not synced.
    Renamed,
}

impl Replacement {
    /// Starts an empty replacement that only its owner can read, under a unique temporary name.
    ///
    /// # Errors
    /// If the directory is missing or not writable.
    pub fn new(path: &Path) -> io::Result<Self> {
        Ok(Self { temporary: NamedTempFile::new_in(parent_of(path))?, path: path.to_owned() })
    }

    /// Starts an empty replacement under the given temporary name, for a caller that must recognize what a crash left behind. No
    /// other process may use that name. The umask restricts `mode`.
    ///
    /// # Errors
    /// If the directory is missing or not writable.
    pub fn named(path: &Path, temporary: &Path, mode: u32) -> io::Result<Self> {
        let file = OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(temporary)?;
        let mut name = TempPath::try_from_path(temporary)?;
        // Only a regular file is removed after a failure, never a link to a device such as /dev/full.
        name.disable_cleanup(!file.metadata()?.is_file());
        Ok(Self { temporary: NamedTempFile::from_parts(file, name), path: path.to_owned() })
    }

    /// The temporary file.
    pub fn file(&self) -> &File {
        self.temporary.as_file()
    }

    /// Appends `bytes`, and commits.
    ///
    /// # Errors
    /// As [`Replacement::commit`].
    pub fn write(self, bytes: &[u8]) -> io::Result<()> {
        self.file().write_all(bytes)?;
        self.commit()
    }

    /// Gives the new content the file's name.
    ///
    /// # Errors
    /// Disk failures. If the sync of the directory fails, it is unknown which content a crash would leave.
    pub fn commit(self) -> io::Result<()> {
        self.commit_with(|_| ())
    }

    /// Like [`Replacement::commit`], but reports each completed step, for failpoints.
    ///
    /// # Errors
    /// As [`Replacement::commit`].
    pub fn commit_with(self, reached: impl Fn(Step)) -> io::Result<()> {
        self.file().sync_all()?;
        reached(Step::Written);
        #[expect(clippy::disallowed_methods, reason = "the directory is synced next")]
        self.temporary.persist(&self.path)?;
        reached(Step::Renamed);
        sync_directory(parent_of(&self.path))
    }
}

/// `<path>.tmp`, the temporary name of a file in a directory that one process owns.
pub fn temporary_name(path: &Path) -> PathBuf {
    path.with_added_extension("tmp")
}

/// Renames a file or directory, and replaces an existing target. The caller must have synced its content.
///
/// # Errors
/// As [`fs::rename`], and disk failures.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync_directory(parent_of(to))?;
    if parent_of(from) != parent_of(to) {
        sync_directory(parent_of(from))?;
    }
    Ok(())
}

/// Removes a file, if it exists.
///
/// # Errors
/// As [`fs::remove_file`], and disk failures.
pub fn remove_file(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Ok(()) => sync_directory(parent_of(path)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Creates a directory and its missing parents. The umask restricts `mode`.
///
/// # Errors
/// As [`fs::create_dir_all`], and disk failures.
pub fn create_directory(path: &Path, mode: u32) -> io::Result<()> {
    let is_missing = |directory: &&Path| !directory.as_os_str().is_empty() && !directory.is_dir();
    let missing: Vec<&Path> = path.ancestors().take_while(is_missing).collect();
    for directory in missing.into_iter().rev() {
        // Recursive, so that it succeeds if another process has just created the directory.
        DirBuilder::new().recursive(true).mode(mode).create(directory)?;
        sync_directory(parent_of(directory))?;
    }
    Ok(())
}

/// Makes the creations, renames and removals in a directory durable.
///
/// # Errors
/// Disk failures, or if the directory is not readable.
pub fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()?;
    if cfg!(any(test, debug_assertions)) {
        testing::record_sync(path);
    }
    Ok(())
}

/// The directory that contains `path`. For a bare file name, this is the current directory.
pub fn parent_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}
