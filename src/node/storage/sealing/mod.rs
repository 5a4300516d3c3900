//! Encryption at rest: values are encrypted before they are written to disk, and decrypted when read.
//!
//! ```text
//! master key      a file or a variable of the environment        never in the data folder
//!   | wraps
//! data keys       DATA/keyring, random, one of them active        this node's own keys and those of other nodes
//!   | encrypt
//! values          tables person, history, request, policy; the log's entries
//!
//! sealed value    [2 u8][key id u64 BE][nonce 12][ciphertext][tag 16]       an unencrypted one begins with 1: see `codec`
//! nonce           [start u32 BE][counter u64 BE]
//! bound to        table u8 | key of the row, or 0 | index of the entry: a value moved elsewhere is refused
//! ```
//!
//! AES-256-GCM throughout. Replicated and compared data (chain hash, digest, entries in transit) is not encrypted this way, so
//! that nodes with different keys, or without any, agree. A folder may have both kinds of values: those written before
//! encryption was turned on stay as they are until they are rewritten.
//!
//! # Why no nonce repeats under a key
//! Only one node encrypts with a data key; others receive it with a snapshot, for decryption. Each start of that node has a
//! number, which the keyring stores durably before the first value is encrypted, and each value has a counter. So a key is good
//! for 2^32 starts of 2^64 values. The counter begins at a random value. If an old copy of the keyring is restored, a start
//! with a repeated number therefore still does not repeat an earlier nonce, except with a probability of about one in 2^63 for
//! each value written.
//!
//! # Deliberately absent
//! The keys of RocksDB rows are not encrypted, because it searches by them: personal numbers, old numbers and folded names are
//! in the keys of the alias table. The values of the tables alias, expiry, superseded, node and meta reveal no more than their
//! keys. Data keys are never deleted, because a file may still have a value that needs them. An intruder with write access to
//! the disk may put back an old value at its own position, or an unencrypted one. The row keys, the audit log and the private
//! signing keys are readable on a stolen disk, which therefore still identifies everyone in the register. A running machine has the
//! encryption keys in memory.

mod file;
mod master;
#[cfg(test)]
pub(super) mod tests;

use parking_lot::{Mutex, RwLock};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};

pub use self::master::{MasterKey, Masters};
use dancu_proto::store::{DataKey, KeyringFile};

use super::codec::SEALED;
use super::error::StorageError;

/// Bytes of every key.
pub(super) const KEY_LEN: usize = 32;
/// Format byte, key id and nonce.
const HEAD_LEN: usize = 1 + 8 + NONCE_LEN;
/// Length of the tag after the ciphertext.
const TAG_LEN: usize = 16;
/// The number for the log in the associated data, in place of a table.
const LOG: u8 = 0;

/// The data keys of a node. Without an active one it writes values unencrypted.
#[derive(Default)]
pub struct Keyring {
    /// The file of the keyring; `None` in tests that need none.
    path: Option<PathBuf>,
    /// The key used for encryption.
    active: Option<Active>,
    /// All keys, including the active one.
    keys: RwLock<BTreeMap<u64, Arc<Key>>>,
    kept: Mutex<Kept>,
}

/// A data key.
struct Key {
    /// The key itself, for wrapping, and for sending with a snapshot.
    bytes: [u8; KEY_LEN],
    aead: LessSafeKey,
}

/// The key used for encryption, and the state of its nonces.
struct Active {
    id: u64,
    key: Arc<Key>,
    start: u32,
    counter: AtomicU64,
}

/// The content of the file, and the key that wraps it.
#[derive(Default)]
struct Kept {
    file: KeyringFile,
    master: Option<MasterKey>,
}

/// The position of a value, to which its encryption is bound.
pub(super) enum AssociatedData {
    /// The bytes and their number: nearly every key fits without an allocation.
    Short([u8; 64], usize),
    /// Longer ones.
    Long(Vec<u8>),
}

impl AssociatedData {
    /// A row of a table, by the table's number.
    pub(super) fn row(table: u8, key: &[u8]) -> Self {
        let mut bytes = [0; 64];
        match bytes.get_mut(1..=key.len()) {
            Some(room) => {
                room.copy_from_slice(key);
                bytes[0] = table;
                Self::Short(bytes, key.len() + 1)
            }
            None => Self::Long([&[table], key].concat()),
        }
    }

    /// An entry of the log.
    pub(super) fn entry(index: u64) -> Self {
        Self::row(LOG, &index.to_be_bytes())
    }

    fn bytes(&self) -> &[u8] {
        match self {
            Self::Short(bytes, length) => &bytes[..*length],
            Self::Long(bytes) => bytes,
        }
    }
}

impl Key {
    fn new(bytes: [u8; KEY_LEN]) -> Self {
        Self { bytes, aead: cipher(&bytes) }
    }
}

impl Active {
    fn nonce(&self) -> [u8; NONCE_LEN] {
        let mut nonce = [0; NONCE_LEN];
        nonce[..4].copy_from_slice(&self.start.to_be_bytes());
        nonce[4..].copy_from_slice(&self.counter.fetch_add(1, Ordering::Relaxed).to_be_bytes());
        nonce
    }
}

impl Keyring {
    /// True if values are encrypted when written.
    pub fn seals(&self) -> bool {
        self.active.is_some()
    }

    /// Appends the value in the form for the disk: encrypted, or unchanged without an active key.
    pub(super) fn seal_onto(&self, place: &AssociatedData, plain: &[u8], out: &mut Vec<u8>) {
        let Some(active) = &self.active else { return out.extend_from_slice(plain) };
        let nonce = active.nonce();
        out.reserve(HEAD_LEN + plain.len() + TAG_LEN);
        out.push(SEALED);
        out.extend_from_slice(&active.id.to_be_bytes());
        out.extend_from_slice(&nonce);
        let begin = out.len();
        out.extend_from_slice(plain);
        let nonce = Nonce::assume_unique_for_key(nonce);
        let aad = Aad::from(place.bytes());
        let tag = active.key.aead.seal_in_place_separate_tag(nonce, aad, &mut out[begin..]);
        out.extend_from_slice(tag.expect("a value is smaller than 64 GiB").as_ref());
    }

    /// Decrypts a value; an unencrypted one is returned unchanged. `what` identifies it in errors.
    ///
    /// # Errors
    /// `Corrupt` if the value was not encrypted for this position, or needs a key that is missing here.
    pub(super) fn open_value<'a>(
        &self,
        what: &str,
        place: &AssociatedData,
        value: &'a [u8],
    ) -> Result<Cow<'a, [u8]>, StorageError> {
        if value.first() != Some(&SEALED) {
            return Ok(Cow::Borrowed(value));
        }
        let damaged = |detail: &str| StorageError::corrupt(what, detail);
        let sealed = value.get(HEAD_LEN..).filter(|sealed| sealed.len() >= TAG_LEN);
        let sealed = sealed.ok_or_else(|| damaged("it is encrypted but truncated"))?;
        let (id, nonce) = value[1..HEAD_LEN].split_first_chunk().expect("the head is longer than an id");
        let key = self.key(u64::from_be_bytes(*id)).ok_or_else(|| {
            let id = u64::from_be_bytes(*id);
            damaged(&format!("it is encrypted with data key {id:016x}, which the file keyring does not have"))
        })?;
        let nonce = Nonce::try_assume_unique_for_key(nonce).expect("the head ends with a nonce");
        let mut opened = sealed.to_vec();
        let aad = Aad::from(place.bytes());
        let length = key.aead.open_in_place(nonce, aad, &mut opened).map(|plain| plain.len());
        opened
            .truncate(length.map_err(|_| damaged("it differs from the value encrypted for this position"))?);
        Ok(Cow::Owned(opened))
    }

    fn key(&self, id: u64) -> Option<Arc<Key>> {
        match &self.active {
            Some(active) if active.id == id => Some(active.key.clone()),
            _ => self.keys.read().get(&id).cloned(),
        }
    }

    /// All keys, for a node that receives a snapshot from this one.
    pub(super) fn to_send(&self) -> Vec<DataKey> {
        let keys = self.keys.read();
        keys.iter().map(|(id, key)| DataKey { id: *id, key: key.bytes.to_vec().into() }).collect()
    }
}

/// Shows the number of keys and nothing of the keys.
impl fmt::Debug for Keyring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = self.keys.read().len();
        f.debug_struct("Keyring").field("seals", &self.seals()).field("keys", &keys).finish_non_exhaustive()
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
