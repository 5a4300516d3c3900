//! The file `keyring` in the data directory. It holds the *data keys* and the id of the active one. The data keys are wrapped
//! (encrypted) with the operator's master key.
//!
//! What happens at startup depends on whether the node has a master key:
//!
//! - Without a master key, the node refuses to start if the file has wrapped keys. Otherwise it leaves the file unchanged. If it
//!   later receives value keys from other nodes, it stores them in plaintext.
//! - With a master key, the node wraps every data key that is still in plaintext or wrapped with the previous master key. It
//!   generates a new active key if there is none for files, if the active key is too old, or if the master key has changed.
//!
//! The file is replaced atomically and synced. A crash during an update therefore never loses a key that the file already had.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dancu_encryption::{Files, KEY_LEN, KeyId};
use dancu_proto::store::{DataKey, KeptKey, KeyringFile};
use parking_lot::{Mutex, RwLock};

use super::{Keyring, Known, MasterKey, Masters, Stored, ValueKey, random};
use crate::storage::error::StorageError;
use crate::storage::{data_dir, encryption, files};

const NAME: &str = "keyring";
const DAY_MS: u64 = 86_400_000;

/// The unwrapped keys of a keyring file.
type Unwrapped = BTreeMap<KeyId, [u8; KEY_LEN]>;

impl Keyring {
    /// Opens the keyring of a data directory. With a master key, the directory has the format for encrypted files on return, and
    /// a data key is active. That key is new if the last one is older than `data_key_days` at `now_ms`, or was wrapped with the
    /// previous master key.
    ///
    /// # Errors
    /// `Keys` if there are wrapped keys and no master key that decrypts them; `Corrupt`, `Format`, `Io` and `Full` for the
    /// file.
    pub fn open(
        data: &Path,
        masters: Masters,
        data_key_days: u64,
        now_ms: u64,
    ) -> Result<Arc<Self>, StorageError> {
        let path = data.join(NAME);
        let found = read(data)?;
        let (mut keys, mut file) = (unwrap_all(&path, &found, &masters)?, found.clone());
        if let Some(master) = &masters.current {
            let is_young =
                |key: &KeptKey| now_ms.saturating_sub(key.made_at_ms) < data_key_days.saturating_mul(DAY_MS);
            if !active(&file).is_some_and(|key| is_young(key) && is_wrapped_by(key, master)) {
                activate_new_key(&mut file, &mut keys, now_ms)?;
            }
            for key in file.keys.iter_mut().filter(|key| !is_wrapped_by(key, master)) {
                *key = with_secret(key.clone(), &keys[&key.id], Some(master))?;
            }
            // First, because an earlier release would take the new key for a value key.
            data_dir::reach_encryption(data)?;
            if file != found {
                files::write_message(&path, &file)?;
            }
        }
        Ok(Self::new(Some(path), Stored { file, master: masters.current }, &keys))
    }

    /// Opens the keyring without changing the file.
    ///
    /// # Errors
    /// As [`Keyring::open`].
    pub fn open_to_read(data: &Path, masters: Masters) -> Result<Arc<Self>, StorageError> {
        let path = data.join(NAME);
        let file = read(data)?;
        let keys = unwrap_all(&path, &file, &masters)?;
        Ok(Self::new(None, Stored { file, master: masters.current }, &keys))
    }

    fn new(path: Option<PathBuf>, stored: Stored, keys: &Unwrapped) -> Arc<Self> {
        let secret = |key: &KeptKey| (key.id, keys[&key.id]);
        let (of_files, of_values): (Vec<_>, Vec<_>) =
            stored.file.keys.iter().partition(|key| key.encrypts_files);
        let files = active(&stored.file).map(|key| Files::new(secret(key), of_files.into_iter().map(secret)));
        let values =
            of_values.into_iter().map(secret).map(|(id, bytes)| (id, ValueKey::new(bytes))).collect();
        let known = Known { values, old: stored.file.keys.len() - usize::from(files.is_some()) };
        let files = files.unwrap_or_default();
        let active = stored.master.as_ref().zip(active(&stored.file));
        let active = active.map(|(master, key)| (master.fingerprint().to_owned(), key.made_at_ms));
        Arc::new(Self { path, files, active, known: RwLock::new(known), stored: Mutex::new(stored) })
    }

    /// True if the file still has the keys that are in memory. Blocks.
    #[doc(hidden)]
    pub fn is_stored(&self) -> bool {
        let stored = self.stored.lock();
        let matches = |path| {
            files::read_message::<KeyringFile>(path).is_ok_and(|file| file.unwrap_or_default() == stored.file)
        };
        self.path.as_deref().is_none_or(matches)
    }

    /// Writes the file again from memory; durable on return.
    ///
    /// # Errors
    /// `Io` and `Full`.
    #[doc(hidden)]
    pub fn store_again(&self) -> Result<(), StorageError> {
        let mut stored = self.stored.lock();
        let file = stored.file.clone();
        self.store(&mut stored, file)
    }

    /// Adds the value keys that came with a snapshot; durable on return.
    ///
    /// # Errors
    /// `Keys` if a key is unusable; `Io` and `Full`. No key is added in these cases.
    pub(in crate::storage) fn import(&self, keys: &[DataKey]) -> Result<(), StorageError> {
        let mut stored = self.stored.lock();
        let mut file = stored.file.clone();
        let mut new = BTreeMap::new();
        for DataKey { id, key } in keys {
            let bytes: [u8; KEY_LEN] =
                key[..].try_into().map_err(|_| import_error("is not 32 bytes long"))?;
            let known = self.known.read().values.get(id).or(new.get(id)).map(|known| known.bytes);
            let is_stored = file.keys.iter().any(|key| key.id == *id);
            if known.map_or(is_stored, |known| known != bytes) {
                return Err(import_error("has the id of another key of this node"));
            }
            if !is_stored {
                file.keys.push(with_secret(
                    KeptKey { id: *id, ..KeptKey::default() },
                    &bytes,
                    stored.master.as_ref(),
                )?);
                new.insert(*id, ValueKey::new(bytes));
            }
        }
        if new.is_empty() {
            return Ok(());
        }
        self.store(&mut stored, file)?;
        let mut known = self.known.write();
        known.old += new.len();
        known.values.extend(new);
        Ok(())
    }

    /// Deletes every key but the active one from the file; durable on return. No stored data may need them anymore.
    ///
    /// # Errors
    /// `Io` and `Full`.
    pub(in crate::storage) fn delete_old_keys(&self) -> Result<(), StorageError> {
        let mut stored = self.stored.lock();
        let mut file = stored.file.clone();
        file.keys.retain(|key| Some(key.id) == self.files.active_key());
        self.store(&mut stored, file)?;
        let mut known = self.known.write();
        known.old = 0;
        for key in known.values.values_mut() {
            key.is_stored = false;
        }
        Ok(())
    }

    fn store(&self, stored: &mut Stored, file: KeyringFile) -> Result<(), StorageError> {
        let path = self.path.as_deref().ok_or_else(|| StorageError::Keys {
            what: "the keyring".to_owned(),
            detail: "it was opened for reading only. Nothing was changed".to_owned(),
        })?;
        files::write_message(path, &file)?;
        stored.file = file;
        Ok(())
    }
}

/// Reads the file. It may be missing only if nothing of a node's data is encrypted, because a new keyring could not decrypt that.
fn read(data: &Path) -> Result<KeyringFile, StorageError> {
    let path = data.join(NAME);
    match files::read_message(&path)? {
        None if data_dir::Identity::read(data)?.is_some() && encryption::has_encrypted_files(data)? => Err(StorageError::Keys {
            what: format!("the keyring {}", path.display()),
            detail: "it is missing, but the data directory has encrypted files. Nothing was changed. If the node is still running, \
                     send it SIGHUP, and it writes the file again. Otherwise put the file back, or replace the node"
                .to_owned(),
        }),
        file => Ok(file.unwrap_or_default()),
    }
}

/// True if the keyring of a data directory has a key for files.
pub(in crate::storage) fn has_file_keys(data: &Path) -> Result<bool, StorageError> {
    Ok(files::read_message(&data.join(NAME))?.is_some_and(|file| active(&file).is_some()))
}

/// The key for new files. The active key of an earlier release does not qualify, because other nodes and backups have it too.
fn active(file: &KeyringFile) -> Option<&KeptKey> {
    file.keys.iter().find(|key| key.id == file.active && key.encrypts_files)
}

fn is_wrapped_by(key: &KeptKey, master: &MasterKey) -> bool {
    master.unwrap(key.id, &key.wrapped).is_some()
}

fn unwrap_all(path: &Path, file: &KeyringFile, masters: &Masters) -> Result<Unwrapped, StorageError> {
    file.keys.iter().map(|key| Ok((key.id, unwrap(path, key, masters)?))).collect()
}

/// Generates a key and makes it the active one. Does not wrap it or write the file.
fn activate_new_key(file: &mut KeyringFile, keys: &mut Unwrapped, now_ms: u64) -> Result<(), StorageError> {
    // 0 means that no key is active.
    let mut id = 0;
    while id == 0 || keys.contains_key(&id) {
        id = KeyId::from_be_bytes(random()?);
    }
    keys.insert(id, random()?);
    file.keys.push(KeptKey { id, made_at_ms: now_ms, encrypts_files: true, ..KeptKey::default() });
    (file.active, file.starts) = (id, 0);
    Ok(())
}

/// Stores `secret` in `key`: wrapped if there is a master key, otherwise in plaintext.
fn with_secret(
    key: KeptKey,
    secret: &[u8; KEY_LEN],
    master: Option<&MasterKey>,
) -> Result<KeptKey, StorageError> {
    let (wrapped, bare) = match master {
        Some(master) => (master.wrap(key.id, secret)?, Vec::new()),
        None => (Vec::new(), secret.to_vec()),
    };
    Ok(KeptKey { wrapped: wrapped.into(), bare: bare.into(), ..key })
}

fn unwrap(path: &Path, stored: &KeptKey, masters: &Masters) -> Result<[u8; KEY_LEN], StorageError> {
    let shown = path.display();
    if stored.wrapped.is_empty() {
        let bare = stored.bare[..].try_into();
        return bare
            .map_err(|_| StorageError::corrupt(shown.to_string(), "a key in it is not 32 bytes long"));
    }
    let refused = |what: &str, detail: &str| StorageError::Keys {
        what: format!("{what} of the data keys in {shown}"),
        detail: format!(
            "{detail}. Nothing was changed, and nothing is lost: the encrypted data stays as it is. Set the right key as \
             encryption.key_file or key_command (and, when it was replaced, the one before it as encryption.previous_key_file or \
             previous_key_command), then start the node again. If the key is permanently lost, remove this node from the cluster, \
             empty its data directory and add it again: it copies everything from the others"
        ),
    };
    if masters.current.is_none() {
        return Err(refused("the master key", "none is configured, but this directory has encrypted data"));
    }
    let both = masters.current.iter().chain(&masters.previous);
    let opened = both.filter_map(|master| master.unwrap(stored.id, &stored.wrapped)).next();
    opened.ok_or_else(|| {
        refused("the master key", "they were wrapped under another key than the configured one")
    })
}

fn import_error(detail: &str) -> StorageError {
    StorageError::Keys {
        what: "a data key received with a snapshot".to_owned(),
        detail: format!("it {detail}. It was refused, and nothing was changed"),
    }
}
