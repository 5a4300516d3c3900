//! This node's key for signing receipts. It is generated at the first start, rotated at an operator's request, and used for
//! nothing else.
//!
//! A new key is first stored on disk and then registered with the cluster. The node issues no receipts until the cluster has
//! accepted the key, and then signs with it until the next rotation.
//!
//! A receipt is valid only if its time falls within its key's validity period, so the receipt's time and the period are taken
//! from the same clock. A new key's period starts after the last receipt signed with the previous key, even if the clock was set
//! back.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use dancu_proto::store::{NewReceiptKey, ReceiptKeyFile};
use dancu_runtime::machine::now_ms;
use parking_lot::Mutex;
use ring::rand::SystemRandom;
use ring::signature::{Ed25519KeyPair, KeyPair as _};

use super::content::Content;
use super::jws;
use super::keys::thumbprint;
use crate::storage::error::StorageError;
use crate::storage::files;

const FOLDER: &str = "receipts";
const FILE: &str = "key";

/// The signing key in use.
pub struct Keyring {
    node_id: u64,
    cluster_id: String,
    path: PathBuf,
    state: Mutex<SignerState>,
}

struct SignerState {
    pair: Arc<Pair>,
    /// True once the cluster has accepted the key.
    agreed: bool,
    /// The latest time given to a receipt.
    last_ms: u64,
}

struct Pair {
    keys: Ed25519KeyPair,
    kid: String,
    since_ms: u64,
}

impl Keyring {
    /// Reads the node's key, or generates its first one. Blocks.
    ///
    /// # Errors
    /// When the file is damaged, and disk failures.
    pub fn open(data: &Path, cluster_id: &str, node_id: u64) -> Result<Self, StorageError> {
        let folder = data.join(FOLDER);
        files::create_dir(&folder)?;
        let path = folder.join(FILE);
        let pair = match files::read_message(&path)? {
            Some(file) => Pair::of(path.display().to_string(), &file)?,
            None => generate_key(&path, now_ms())?,
        };
        let last_ms = pair.since_ms;
        let state = Mutex::new(SignerState { pair: Arc::new(pair), agreed: false, last_ms });
        Ok(Self { node_id, cluster_id: cluster_id.to_owned(), path, state })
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
        let pair = Arc::new(generate_key(&self.path, since_ms)?);
        let mut state = self.state.lock();
        state.pair = pair;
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

/// Generates a key, replacing an existing one. Only the owner may read the file.
fn generate_key(path: &Path, since_ms: u64) -> Result<Pair, StorageError> {
    let what = path.display().to_string();
    let pkcs8 = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new());
    let pkcs8 = pkcs8.map_err(|_| StorageError::corrupt(&what, "the system provides no random numbers"))?;
    let file = ReceiptKeyFile { since_ms, pkcs8: Bytes::copy_from_slice(pkcs8.as_ref()) };
    files::write_message(path, &file)?;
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
    pub(super) fn sign(&self, content: &Content) -> String {
        let payload = serde_json::to_vec(content).expect("texts and numbers are JSON");
        jws::sign(&self.pair.keys, &self.pair.kid, &payload)
    }
}
