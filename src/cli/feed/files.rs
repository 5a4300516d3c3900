//! File helpers for the feed commands.
//!
//! These commands run on an agency's machine, not on a node. Their error messages therefore name the file and say what to do, and
//! do not mention a node.

use std::fs::{File, TryLockError};
use std::io::ErrorKind;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use dancu_sha256::hex;
use dancu_store::storage::error::StorageError;
use dancu_store::storage::files;
use dancu_ui::Failure;
use dancu_ui::failure::{file_failure, read_text};
use dancu_ui::language::localize;
use ring::rand::{SecureRandom as _, SystemRandom};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::m;

/// Name of the lock file in a command's directory.
const LOCK: &str = "LOCK";

/// Creates a directory that only its owner can read, unless it exists.
///
/// # Errors
/// When it cannot be created.
pub fn create_private_dir(path: &Path) -> Result<(), Failure> {
    files::create_dir(path).map_err(|error| write_failure(path, error))
}

/// Replaces a file atomically. Only its owner can read it.
///
/// # Errors
/// When it cannot be written.
pub fn write(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    files::write_atomically(path, bytes).map_err(|error| write_failure(path, error))
}

/// Reads a JSON file and returns the parsed value and the raw bytes, or `None` if the file does not exist.
///
/// # Errors
/// If the file cannot be read or parsed.
pub fn read<T: DeserializeOwned>(path: &Path) -> Result<Option<(T, Vec<u8>)>, Failure> {
    let bytes = match std::fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(file_failure("read", path, &error)),
    };
    let unusable = |error| Failure::Input(format!("{} cannot be used: {error}", path.display()));
    Ok(Some((serde_json::from_slice(&bytes).map_err(unusable)?, bytes)))
}

/// Serializes a value as indented JSON.
pub fn pretty(content: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec_pretty(content).expect("texts and numbers are JSON")
}

fn write_failure(path: &Path, error: StorageError) -> Failure {
    let error = match error {
        StorageError::Io { source, .. } => {
            format!("{source}. Allow the user of this command to write there, or specify another location")
        }
        StorageError::Full { .. } => {
            "the disk is full. Free space on it, then run the command again".to_owned()
        }
        other => other.to_string(),
    };
    Failure::Input(localize(m::FileUnwritable { path: path.display(), error }))
}

/// Locks a directory exclusively until the returned file is dropped or the process exits.
///
/// # Errors
/// If another command holds the lock, or the directory is not writable.
pub fn lock(folder: &Path) -> Result<File, Failure> {
    let file = lock_file(folder)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(Failure::Input(format!(
            "another command uses {}: nothing was sent or changed. Stop that command first, or specify another directory",
            folder.display()
        ))),
        Err(TryLockError::Error(error)) => Err(file_failure("lock", &folder.join(LOCK), &error)),
    }
}

/// Like [`lock`], but blocks while another command holds the lock. Use it only for locks that are held briefly.
///
/// # Errors
/// If the directory is not writable.
pub fn lock_blocking(folder: &Path) -> Result<File, Failure> {
    let file = lock_file(folder)?;
    file.lock().map_err(|error| file_failure("lock", &folder.join(LOCK), &error))?;
    Ok(file)
}

fn lock_file(folder: &Path) -> Result<File, Failure> {
    let path = folder.join(LOCK);
    let mut options = File::options();
    let file = options.write(true).create(true).truncate(false).mode(0o600).open(&path);
    file.map_err(|error| write_failure(&path, StorageError::io("open", &path)(error)))
}

/// Reads a secret from a file, stripping the byte order mark and the line ending that editors add.
///
/// # Errors
/// When the file is empty or cannot be read.
pub fn secret(path: &Path) -> Result<String, Failure> {
    let text = read_text(path)?;
    match text.trim_start_matches('\u{FEFF}').trim() {
        "" => Err(Failure::Input(format!("{} is empty: it must contain a secret", path.display()))),
        secret => Ok(secret.to_owned()),
    }
}

/// Returns `bytes` random bytes in hexadecimal.
///
/// # Errors
/// If the system's random number generator fails.
pub fn random(bytes: usize) -> Result<String, Failure> {
    let mut random = vec![0; bytes];
    let made = SystemRandom::new().fill(&mut random);
    made.map_err(|_| Failure::Fault("the system provides no random numbers".to_owned()))?;
    Ok(hex(&random))
}

#[cfg(test)]
mod tests {
    use super::super::folder::FeedDirectory;
    use super::super::state::State;
    use super::*;

    /// Provokes the errors with a file in place of a directory. Permissions would not work, because the tests may run as root.
    #[test]
    fn errors_mention_the_file_and_not_a_node() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("file");
        std::fs::write(&file, "").unwrap();
        let path = file.join("key");
        let errors = [
            write(&path, b"").unwrap_err(),
            create_private_dir(&path).unwrap_err(),
            lock(&file).unwrap_err(),
        ];
        for error in errors.map(|error| error.to_string()) {
            assert!(error.starts_with(&format!("cannot write {}/", file.display())), "{error}");
            assert!(error.contains("specify another location") && !error.contains("node"), "{error}");
        }
    }

    #[test]
    fn directory_is_used_by_one_command_at_a_time() {
        let folder = tempfile::tempdir().unwrap();
        let first = lock(folder.path()).unwrap();
        let refused = lock(folder.path()).unwrap_err();
        assert!(refused.to_string().starts_with("another command uses "), "{refused}");
        // The lock excludes both `feed post` and `feed follow --to`.
        assert!(
            State::open(folder.path(), "tax", "").is_err()
                && FeedDirectory::open(folder.path(), "tax", None).is_err()
        );
        drop(first);
        lock(folder.path()).unwrap();
    }
}
