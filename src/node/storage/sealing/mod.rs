//! Encryption at rest (*sealing*): values are encrypted before they are written to disk, and decrypted when they are read.
//!
//! There are two levels of keys:
//!
//! - The *master key* comes from a file or an environment variable, and is never stored in the data directory. It wraps
//!   (encrypts) the data keys.
//! - The *data keys* are random, and are stored in the file `keyring`, which holds this node's own keys and those of other nodes.
//!   They encrypt log entries and the values of the tables `person`, `history`, `request` and `policy`. One data key is active
//!   and encrypts all new values.
//!
//! ```text
//! encrypted value              [format u8 = 2][key id u64 BE][nonce, 12 bytes][ciphertext][tag, 16 bytes]
//! nonce                        [number of node starts u32 BE][counter u64 BE]
//! associated data of a row     [table u8][row key]
//! associated data of an entry  [u8 = 0][entry index]
//! ```
//!
//! The cipher is AES-256-GCM throughout. Because of the associated data, a value that was moved to another row or index fails to
//! decrypt. A directory may also contain plaintext values, whose format byte is 1 (see the `codec` module): values written before
//! encryption was enabled stay in plaintext until they are rewritten.
//!
//! These keys do not encrypt the entries that nodes send to each other. The hashes that nodes compare to detect divergence are
//! computed over plaintext. One cluster can therefore contain nodes with different keys, or with none.
//!
//! # Why a nonce is never reused with a key
//! Only one node encrypts with a given data key. Other nodes receive the key with a snapshot and use it only to decrypt. The
//! nonce has two parts. The first is the number of times that the node has started, which the keyring stores durably before the
//! first value is encrypted. The second is a counter that increases with each value. A key therefore lasts for 2^32 starts, with
//! 2^64 values after each start.
//!
//! A start number can repeat if someone restores an old copy of the keyring. The counter begins at a random value, so even then
//! the probability of reusing a nonce is only about one in 2^63 for each value written.
//!
//! # Deliberately absent
//! - Row keys are not encrypted, because RocksDB searches by them. The row keys of the `alias` table, which indexes the records,
//!   contain personal ids, old ID card numbers, and names without diacritics or spaces.
//! - The values of the tables `alias`, `request_expiry`, `superseded`, `node` and `meta` are not encrypted, because they reveal
//!   no more than their row keys.
//! - Data keys are never deleted, because a file may still contain a value that needs them.
//! - There is no protection against an attacker who can write to the disk: such an attacker can put an old value back at its
//!   original position, or insert a plaintext value.
//! - The row keys, the audit log and the private signing keys are readable on a stolen disk, so the disk still identifies
//!   everyone in the registry.
//! - A running machine has the encryption keys in memory.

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

/// The length of every key in bytes.
pub(super) const KEY_LEN: usize = 32;
/// The length of the header: format byte, key id and nonce.
const HEAD_LEN: usize = 1 + 8 + NONCE_LEN;
/// Length of the tag after the ciphertext.
const TAG_LEN: usize = 16;
/// The table number that stands for the Raft log in the associated data.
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
    stored: Mutex<Stored>,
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

/// The content of the keyring file, and the master key that wraps the keys in it.
#[derive(Default)]
struct Stored {
    file: KeyringFile,
    master: Option<MasterKey>,
}

/// The position of a value, to which its encryption is bound.
pub(super) enum AssociatedData {
    /// An inline buffer and the length in use. Nearly every key fits, which saves an allocation.
    Short([u8; 64], usize),
    /// For keys that do not fit inline.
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

    /// Appends the value to `out` in its on-disk form: encrypted, or unchanged if there is no active key.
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
