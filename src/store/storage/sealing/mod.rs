//! The keys for encryption at rest. There are two levels:
//!
//! - The *master key* comes from a file, an environment variable or a command, and is never stored in the data directory. It
//!   wraps (encrypts) the data keys with AES-256-GCM.
//! - The *data keys* are random, and are stored in the file `keyring`. One of them is active, and encrypts all new files through
//!   [`Keyring::files`]. The active key changes only when the node starts. The module [`encryption`](super::encryption) then
//!   rewrites the files of the other keys, and deletes those keys.
//!
//! Encryption is local to a node. Log entries, snapshots and backups leave a node decrypted, so the keys of its files never leave
//! it. One cluster can therefore contain nodes with different keys, or with none.
//!
//! Earlier releases encrypted (*sealed*) single values instead of files. Their data keys are the *value keys*, which this release
//! uses only to read such values: see the module `value`.
//!
//! # Deliberately absent
//! - Turning encryption off. Replace the node with one that has no master key.
//! - Protection of a running machine, which has the keys in memory.

mod command;
mod file;
mod master;
#[cfg(test)]
pub(super) mod tests;
mod value;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use dancu_encryption::{Files, KEY_LEN, KeyId};
use dancu_proto::store::KeyringFile;
use parking_lot::{Mutex, RwLock};
use ring::aead::{AES_256_GCM, LessSafeKey, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};

pub(super) use self::file::has_file_keys;
pub use self::master::{MasterKey, Masters};
pub(super) use self::value::AssociatedData;
use self::value::ValueKey;
use super::error::StorageError;

/// The data keys of a node. Without an active one, the node writes its files unencrypted.
#[derive(Default)]
pub struct Keyring {
    /// The file of the keyring; `None` if it must not be changed.
    path: Option<PathBuf>,
    files: Files,
    /// The fingerprint of the master key, and the creation time of the active data key.
    active: Option<(String, u64)>,
    /// Separate from `stored`, which stays locked during an fsync.
    known: RwLock<Known>,
    stored: Mutex<Stored>,
}

/// The part of the keyring that changes while the node runs.
#[derive(Default)]
struct Known {
    values: BTreeMap<KeyId, ValueKey>,
    /// The number of stored keys other than the active one.
    old: usize,
}

/// The content of the keyring file, and the master key that wraps the keys in it.
#[derive(Default)]
struct Stored {
    file: KeyringFile,
    master: Option<MasterKey>,
}

impl Keyring {
    /// Reads and writes the node's files.
    pub fn files(&self) -> &Files {
        &self.files
    }

    /// True if new files are encrypted.
    pub fn seals(&self) -> bool {
        self.files.encrypts()
    }

    /// The fingerprint of the master key, and when the active data key was created, in milliseconds since 1970-01-01T00:00:00Z.
    #[doc(hidden)]
    pub fn active(&self) -> Option<(String, u64)> {
        self.active.clone()
    }

    /// The number of data keys in the keyring file other than the active one.
    pub fn old_keys(&self) -> usize {
        self.known.read().old
    }
}

/// Shows the number of keys and nothing of the keys.
impl fmt::Debug for Keyring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Keyring");
        fields.field("seals", &self.seals()).field("old_keys", &self.old_keys()).finish_non_exhaustive()
    }
}

fn cipher(bytes: &[u8; KEY_LEN]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM, bytes).expect("the length is that of the algorithm"))
}

/// Unpredictable bytes.
///
/// # Errors
/// When the system provides none.
pub fn random<const N: usize>() -> Result<[u8; N], StorageError> {
    let mut bytes = [0; N];
    match SystemRandom::new().fill(&mut bytes) {
        Ok(()) => Ok(bytes),
        Err(_) => {
            Err(StorageError::stopped("the system provides no random bytes for a key; restart the node"))
        }
    }
}
