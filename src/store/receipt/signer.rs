//! This node's key for signing receipts. It is generated at the first start, rotated at an operator's request, and used for
//! nothing else.
//!
//! A new key is first stored on disk and then registered with the cluster. The node issues no receipts until the cluster has
//! accepted the key, and then signs with it until the next rotation.
//!
//! A receipt is valid only if its time falls within its key's validity period, so the receipt's time and the period are taken
//! from the same clock. A new key's period starts after the last receipt signed with the previous key, even if the clock was set
//! back.
//!
//! With a master key, the key file is encrypted. A key that was stored in plaintext is *exposed*, because encrypting the file
//! would not remove the key from the disk's free blocks. The node replaces such a key instead. The plaintext file stays until
//! then, so that a restart does not forget the exposure.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use dancu_encryption::Files;
use dancu_proto::store::{NewReceiptKey, ReceiptKeyFile};
use dancu_runtime::machine::now_ms;
use parking_lot::Mutex;
use prost::Message as _;
use ring::rand::SystemRandom;
use ring::signature::{Ed25519KeyPair, KeyPair as _};

use super::{jws, thumbprint};
use crate::storage::error::StorageError;
use crate::storage::{codec, files};

const FOLDER: &str = "receipts";
const FILE: &str = "key";

/// The signing key in use.
pub struct Keyring {
    node_id: u64,
    cluster_id: String,
    path: PathBuf,
    files: Files,
    state: Mutex<SignerState>,
}

struct SignerState {
    pair: Arc<Pair>,
    /// True once the cluster has accepted the key.
    agreed: bool,
    /// True if the key is stored in plaintext although this node has a master key.
    is_exposed: bool,
    /// The latest time given to a receipt.
    last_ms: u64,
}

struct Pair {
    keys: Ed25519KeyPair,
    kid: String,
    since_ms: u64,
}

impl Keyring {
    /// Like [`Keyring::open_with`], without encryption.
    ///
    /// # Errors
    /// As [`Keyring::open_with`].
    pub fn open(data: &Path, cluster_id: &str, node_id: u64) -> Result<Self, StorageError> {
        Self::open_with(data, cluster_id, node_id, &Files::default())
    }

    /// Reads the node's key, or generates its first one. Blocks.
    ///
    /// # Errors
    /// When the file is damaged, and disk failures.
    pub fn open_with(
        data: &Path,
        cluster_id: &str,
        node_id: u64,
        files: &Files,
    ) -> Result<Self, StorageError> {
        let folder = data.join(FOLDER);
        files::create_dir(&folder)?;
        let path = folder.join(FILE);
        let is_exposed = rewrite_unless_exposed(&path, files)?;
        let pair =
            if path.exists() { read_key(&path, files)? } else { generate_key(&path, now_ms(), files)? };
        let last_ms = pair.since_ms;
        let state = Mutex::new(SignerState { pair: Arc::new(pair), agreed: false, is_exposed, last_ms });
        Ok(Self { node_id, cluster_id: cluster_id.to_owned(), path, files: files.clone(), state })
    }

    /// Brings the key file of a node that signs no receipts under the active data key. Deletes an exposed key, so that the node
    /// generates a new one if it ever signs again. Blocks.
    #[doc(hidden)]
    pub fn rewrite_unused(data: &Path, files: &Files) -> Result<(), StorageError> {
        let path = data.join(FOLDER).join(FILE);
        if rewrite_unless_exposed(&path, files)? {
            files::remove(&path)?;
        }
        Ok(())
    }

    /// True if the key must be rotated because it is stored in plaintext although this node has a master key.
    pub fn is_exposed(&self) -> bool {
        self.state.lock().is_exposed
    }

    /// Returns the key to propose to the cluster, or `None` if the cluster has already accepted it.
    pub fn proposal(&self) -> Option<NewReceiptKey> {
        let state = self.state.lock();
        (!state.agreed).then(|| NewReceiptKey {
            node_id: self.node_id,
            public_key: state.pair.public_key(),
            since_ms: state.pair.since_ms,
        })
    }

    /// Records that the cluster has accepted this key.
    pub fn agreed(&self, key: &NewReceiptKey) {
        let mut state = self.state.lock();
        state.agreed |= state.pair.public_key() == key.public_key;
    }

    /// The key's id and the start of its validity period.
    pub fn current(&self) -> (String, u64) {
        let state = self.state.lock();
        (state.pair.kid.clone(), state.pair.since_ms)
    }

    /// Rotates the key. The new period starts after every receipt so far and after `after_ms`. Nothing is signed until the
    /// cluster accepts the new key. Must not be called concurrently. Blocks.
    ///
    /// # Errors
    /// Disk failures, after which the previous key is proposed again.
    pub fn renew(&self, after_ms: u64) -> Result<(), StorageError> {
        let since_ms = {
            let mut state = self.state.lock();
            state.agreed = false;
            now_ms().max(state.last_ms.max(after_ms) + 1)
        };
        let pair = Arc::new(generate_key(&self.path, since_ms, &self.files)?);
        let mut state = self.state.lock();
        state.pair = pair;
        state.is_exposed = false;
        state.last_ms = since_ms;
        Ok(())
    }

    /// Returns a signer for one receipt at the current time, or `None` until the cluster has accepted the key.
    pub fn signer(&self) -> Option<Signer> {
        let now = now_ms();
        let mut state = self.state.lock();
        if !state.agreed {
            return None;
        }
        // Stay within the key's period even if the clock was set back.
        let time_ms = now.max(state.pair.since_ms);
        state.last_ms = state.last_ms.max(time_ms);
        Some(Signer {
            pair: state.pair.clone(),
            time_ms,
            node_id: self.node_id,
            cluster_id: self.cluster_id.clone(),
        })
    }
}

impl Pair {
    fn of(what: String, file: &ReceiptKeyFile) -> Result<Self, StorageError> {
        let keys = Ed25519KeyPair::from_pkcs8(&file.pkcs8);
        let keys = keys.map_err(|_| StorageError::corrupt(what, "it is not an Ed25519 key"))?;
        let kid = thumbprint(keys.public_key().as_ref());
        Ok(Self { keys, kid, since_ms: file.since_ms })
    }

    fn public_key(&self) -> Bytes {
        Bytes::copy_from_slice(self.keys.public_key().as_ref())
    }
}

/// Moves the key file, if any, from an older data key to the active one. Returns true, and leaves the file, if it is exposed.
fn rewrite_unless_exposed(path: &Path, files: &Files) -> Result<bool, StorageError> {
    // A crash may have left a key that was never used.
    files::remove(&path.with_extension("tmp"))?;
    if !path.exists() || !files.is_stale(path).map_err(StorageError::io("read", path))? {
        return Ok(false);
    }
    if files.key_of(path).map_err(StorageError::io("read", path))?.is_none() {
        return Ok(true);
    }
    files.rewrite(path).map_err(StorageError::io("encrypt", path))?;
    Ok(false)
}

fn read_key(path: &Path, files: &Files) -> Result<Pair, StorageError> {
    let what = path.display().to_string();
    let file = codec::unseal_message(&what, &files.read(path).map_err(StorageError::io("read", path))?)?;
    Pair::of(what, &file)
}

/// Generates a key, replacing an existing one. Only the owner may read the file.
fn generate_key(path: &Path, since_ms: u64, files: &Files) -> Result<Pair, StorageError> {
    let what = path.display().to_string();
    let pkcs8 = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new());
    let pkcs8 = pkcs8.map_err(|_| StorageError::corrupt(&what, "the system provides no random numbers"))?;
    let file = ReceiptKeyFile { since_ms, pkcs8: Bytes::copy_from_slice(pkcs8.as_ref()) };
    let stored = files.encode(&codec::seal(&file.encode_to_vec()));
    files::write_atomically(path, &stored.map_err(StorageError::io("encrypt", path))?)?;
    Pair::of(what, &file)
}

/// Signs one receipt, with a key and a time in its period.
pub struct Signer {
    pair: Arc<Pair>,
    pub(super) time_ms: u64,
    pub(super) node_id: u64,
    pub(super) cluster_id: String,
}

impl Signer {
    /// The signed receipt.
    pub(super) fn sign(&self, payload: &[u8]) -> String {
        jws::sign(&self.pair.keys, &self.pair.kid, payload)
    }
}
