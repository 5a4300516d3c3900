//! The file `keyring` in the data directory. It holds the *data keys*, which encrypt stored values, and the id of the active
//! data key, which encrypts new values. The data keys are wrapped (encrypted) with the operator's master key.
//!
//! What happens at startup depends on whether the node has a master key:
//!
//! - Without a master key, the node refuses to start if the file has wrapped keys. Otherwise it leaves the file unchanged. If it
//!   later receives data keys from other nodes, it stores them in plaintext.
//! - With a master key, the node wraps every data key that is still in plaintext or wrapped with the previous master key. It
//!   then makes one data key active. The file also counts the node's starts, and this count is part of every nonce. The node
//!   increments the count before it encrypts any value.
//!
//! The file is replaced atomically and synced. A crash during an update therefore never loses a key that the file already had.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use dancu_proto::store::{DataKey, KeptKey, KeyringFile};
use parking_lot::{Mutex, RwLock};

use super::{Active, KEY_LEN, Key, Keyring, MasterKey, Masters, Stored, random};
use crate::storage::error::StorageError;
use crate::storage::files;

const NAME: &str = "keyring";
const DAY_MS: u64 = 86_400_000;

impl Keyring {
    /// Opens the keyring of a data directory. With a master key, a data key is active on return: a new one if there was none, or
    /// if it is older than `data_key_days` at `now_ms`. Keys wrapped with the previous master key are wrapped again.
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
        let mut file: KeyringFile = files::read_message(&path)?.unwrap_or_default();
        let mut keys = unwrap_all(&path, &file, &masters)?;
        let active = match &masters.current {
            None => None,
            Some(master) => {
                let active = activate(&mut file, &mut keys, data_key_days, now_ms)?;
                rewrap(&mut file, &keys, master)?;
                files::write_message(&path, &file)?;
                Some(active)
            }
        };
        let stored = Mutex::new(Stored { file, master: masters.current });
        Ok(Arc::new(Self { path: Some(path), active, keys: RwLock::new(keys), stored }))
    }

    /// Opens the keyring for decryption only, without changing the file.
    ///
    /// # Errors
    /// As [`Keyring::open`].
    pub fn open_to_read(data: &Path, masters: Masters) -> Result<Arc<Self>, StorageError> {
        let path = data.join(NAME);
        let file = files::read_message(&path)?.unwrap_or_default();
        let keys = RwLock::new(unwrap_all(&path, &file, &masters)?);
        let stored = Mutex::new(Stored { file, master: masters.current });
        Ok(Arc::new(Self { path: None, active: None, keys, stored }))
    }

    /// Adds keys of another node, to decrypt its values; durable on return.
    ///
    /// # Errors
    /// `Keys` if a key is unusable; `Io` and `Full`. No key is added in these cases.
    pub(in crate::storage) fn import(&self, keys: &[DataKey]) -> Result<(), StorageError> {
        let mut stored = self.stored.lock();
        let mut file = stored.file.clone();
        let mut new = Vec::new();
        {
            let known = self.keys.read();
            for DataKey { id, key } in keys {
                let bytes: [u8; KEY_LEN] =
                    key[..].try_into().map_err(|_| import_error("is not 32 bytes long"))?;
                match known.get(id) {
                    Some(known) if known.bytes == bytes => continue,
                    Some(_) => return Err(import_error("has the id of another key of this node")),
                    None => {}
                }
                // This node never encrypts with it, so its age does not matter.
                file.keys.push(to_stored(*id, 0, &bytes, stored.master.as_ref())?);
                new.push((*id, Arc::new(Key::new(bytes))));
            }
        }
        if new.is_empty() {
            return Ok(());
        }
        let path = self
            .path
            .as_deref()
            .ok_or_else(|| import_error("cannot be stored, because the keyring has no file"))?;
        files::write_message(path, &file)?;
        stored.file = file;
        self.keys.write().extend(new);
        Ok(())
    }
}

fn unwrap_all(
    path: &Path,
    file: &KeyringFile,
    masters: &Masters,
) -> Result<BTreeMap<u64, Arc<Key>>, StorageError> {
    let key = |stored: &KeptKey| Ok((stored.id, Arc::new(Key::new(unwrap(path, stored, masters)?))));
    file.keys.iter().map(key).collect()
}

/// Selects or generates the active key and increments the start counter. Does not write the file.
fn activate(
    file: &mut KeyringFile,
    keys: &mut BTreeMap<u64, Arc<Key>>,
    data_key_days: u64,
    now_ms: u64,
) -> Result<Active, StorageError> {
    let found = file.keys.iter().find(|stored| stored.id == file.active);
    let young =
        |stored: &KeptKey| now_ms.saturating_sub(stored.made_at_ms) < data_key_days.saturating_mul(DAY_MS);
    let next = file.starts.checked_add(1);
    match (found, next) {
        (Some(stored), Some(next)) if young(stored) => file.starts = next,
        _ => {
            let id = u64::from_be_bytes(random()?);
            // 0 means that no key is active.
            let id = if id == 0 || keys.contains_key(&id) { u64::from_be_bytes(random()?) } else { id };
            let key = Key::new(random()?);
            file.keys.push(KeptKey { id, made_at_ms: now_ms, ..KeptKey::default() });
            keys.insert(id, Arc::new(key));
            (file.active, file.starts) = (id, 0);
        }
    }
    let key = keys.get(&file.active).cloned().expect("it was found or generated above");
    let counter = AtomicU64::new(u64::from_be_bytes(random()?));
    Ok(Active { id: file.active, key, start: file.starts, counter })
}

/// Wraps the keys that are not wrapped with this master key.
fn rewrap(
    file: &mut KeyringFile,
    keys: &BTreeMap<u64, Arc<Key>>,
    master: &MasterKey,
) -> Result<(), StorageError> {
    for stored in &mut file.keys {
        if stored.wrapped.is_empty() || master.unwrap(stored.id, &stored.wrapped).is_none() {
            let key = keys.get(&stored.id).expect("every key of the file was read");
            *stored = to_stored(stored.id, stored.made_at_ms, &key.bytes, Some(master))?;
        }
    }
    Ok(())
}

/// Converts a key to its stored form: wrapped if there is a master key, otherwise plaintext.
fn to_stored(
    id: u64,
    made_at_ms: u64,
    key: &[u8; KEY_LEN],
    master: Option<&MasterKey>,
) -> Result<KeptKey, StorageError> {
    let stored = KeptKey { id, made_at_ms, ..KeptKey::default() };
    Ok(match master {
        Some(master) => KeptKey { wrapped: master.wrap(id, key)?.into(), ..stored },
        None => KeptKey { bare: key.to_vec().into(), ..stored },
    })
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
            "{detail}. Nothing was changed, and nothing is lost: the encrypted values stay as they are. Set the right key as \
             encryption.key_file (and, when it was replaced, the one before it as encryption.previous_key_file), then \
             start the node again. Is the key gone for good, remove this node from the cluster, empty its data folder and \
             add it again: it copies everything from the others"
        ),
    };
    if masters.current.is_none() {
        return Err(refused(
            "the master key",
            "the configuration names none, but this folder has encrypted values",
        ));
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
