//! Small files of the feed commands. They run at an agency, where no node is: an error names the file and the remedy.

use std::fs::{File, TryLockError};
use std::io::ErrorKind;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use dancu_node::storage::error::StorageError;
use dancu_node::storage::files;
use dancu_sha256::hex;
use dancu_ui::Failure;
use dancu_ui::failure::{file_failure, read_text};
use ring::rand::{SecureRandom as _, SystemRandom};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The file that a command locks in its folder.
const LOCK: &str = "LOCK";

/// Creates a folder that only its owner can read, unless it exists.
///
/// # Errors
/// When it cannot be created.
pub fn create_folder(path: &Path) -> Result<(), Failure> {
    files::create_dir(path).map_err(|error| not_written(path, error))
}

/// Replaces a file atomically. Only its owner can read it.
///
/// # Errors
/// When it cannot be written.
pub fn write(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    files::write_atomically(path, bytes).map_err(|error| not_written(path, error))
}

/// The JSON in a file, and its bytes; `None` if there is no file.
///
/// # Errors
/// When it cannot be read or used.
pub fn read<T: DeserializeOwned>(path: &Path) -> Result<Option<(T, Vec<u8>)>, Failure> {
    let bytes = match std::fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(file_failure("read", path, &error)),
    };
    let unusable = |error| Failure::Input(format!("{} cannot be used: {error}", path.display()));
    Ok(Some((serde_json::from_slice(&bytes).map_err(unusable)?, bytes)))
}

/// The content of a JSON file, for people to read.
pub fn pretty(content: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec_pretty(content).expect("texts and numbers are JSON")
}

fn not_written(path: &Path, error: StorageError) -> Failure {
    let path = path.display();
    Failure::Input(match error {
        StorageError::Io { source, .. } => format!(
            "cannot write {path}: {source}. Allow the user of this command to write there, or name another place"
        ),
        StorageError::Full { .. } => {
            format!("cannot write {path}: the disk is full. Free space on it, then run the command again")
        }
        other => format!("cannot write {path}: {other}"),
    })
}

/// Locks a folder for one command, until the file is dropped or the process ends.
///
/// # Errors
/// When another command uses the folder, or it cannot be written.
pub fn lock(folder: &Path) -> Result<File, Failure> {
    let file = lock_file(folder)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(Failure::Input(format!(
            "another command uses {}: nothing was sent or changed. End that command first, or name another folder",
            folder.display()
        ))),
        Err(TryLockError::Error(error)) => Err(file_failure("lock", &folder.join(LOCK), &error)),
    }
}

/// The same for a moment: waits while another command has the lock.
///
/// # Errors
/// When the folder cannot be written.
pub fn lock_soon(folder: &Path) -> Result<File, Failure> {
    let file = lock_file(folder)?;
    file.lock().map_err(|error| file_failure("lock", &folder.join(LOCK), &error))?;
    Ok(file)
}

fn lock_file(folder: &Path) -> Result<File, Failure> {
    let path = folder.join(LOCK);
    let mut options = File::options();
    let file = options.write(true).create(true).truncate(false).mode(0o600).open(&path);
    file.map_err(|error| not_written(&path, StorageError::io("open", &path)(error)))
}

/// The secret in a file, without the byte order mark and the line end that editors add.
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

/// Random bytes, in hexadecimal digits.
///
/// # Errors
/// When the system has none.
pub fn random(bytes: usize) -> Result<String, Failure> {
    let mut random = vec![0; bytes];
    let made = SystemRandom::new().fill(&mut random);
    made.map_err(|_| Failure::Fault("the system gives no random numbers".to_owned()))?;
    Ok(hex(&random))
}

#[cfg(test)]
mod tests {
    use super::super::folder::Folder;
    use super::super::state::State;
    use super::*;

    /// A file stands where a folder is needed, because the tests may run as a user who can write everywhere.
    #[test]
    fn errors_at_an_agency_name_the_file_and_no_node() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("file");
        std::fs::write(&file, "").unwrap();
        let path = file.join("key");
        let errors =
            [write(&path, b"").unwrap_err(), create_folder(&path).unwrap_err(), lock(&file).unwrap_err()];
        for error in errors.map(|error| error.to_string()) {
            assert!(error.starts_with(&format!("cannot write {}/", file.display())), "{error}");
            assert!(error.contains("name another place") && !error.contains("node"), "{error}");
        }
    }

    #[test]
    fn folder_is_used_by_one_command_at_a_time() {
        let folder = tempfile::tempdir().unwrap();
        let first = lock(folder.path()).unwrap();
        let refused = lock(folder.path()).unwrap_err();
        assert!(refused.to_string().starts_with("another command uses "), "{refused}");
        // `feed post` with its state, and `feed follow --to` with its files.
        assert!(
            State::open(folder.path(), "tax", "").is_err()
                && Folder::open(folder.path(), "tax", None).is_err()
        );
        drop(first);
        lock(folder.path()).unwrap();
    }
}
