//! Reads the *sealed* values of earlier releases, which encrypted log entries and the values of some tables with AES-256-GCM.
//! They occur in old data directories, in old backups, and in snapshots from old nodes, and their keys come with them.
//!
//! ```text
//! sealed value                 [format u8 = 2][key id u64 BE][nonce, 12 bytes][ciphertext][tag, 16 bytes]
//! associated data of a row     [table u8][row key]
//! associated data of an entry  [u8 = 0][entry index]
//! ```

use std::borrow::Cow;

use dancu_encryption::{KEY_LEN, KeyId};
use dancu_proto::store::DataKey;
use ring::aead::{Aad, LessSafeKey, NONCE_LEN, Nonce};

use super::{Keyring, cipher};
use crate::storage::codec::SEALED;
use crate::storage::error::StorageError;

/// The length of the header: format byte, key id and nonce.
const HEAD_LEN: usize = 1 + 8 + NONCE_LEN;
/// The length of the tag after the ciphertext.
const TAG_LEN: usize = 16;
/// The table number that stands for the Raft log in the associated data.
const LOG: u8 = 0;

/// A key with which an earlier release sealed values.
pub(super) struct ValueKey {
    pub(super) bytes: [u8; KEY_LEN],
    aead: LessSafeKey,
    /// False once the key has been deleted from the keyring file. It stays in memory for readers of an older view of the state.
    pub(super) is_stored: bool,
}

impl ValueKey {
    pub(super) fn new(bytes: [u8; KEY_LEN]) -> Self {
        Self { bytes, aead: cipher(&bytes), is_stored: true }
    }
}

/// The position of a value, to which its encryption is bound.
pub(in crate::storage) enum AssociatedData {
    /// An inline buffer and the length in use. Nearly every key fits, which saves an allocation.
    Short([u8; 64], usize),
    /// For keys that do not fit inline.
    Long(Vec<u8>),
}

impl AssociatedData {
    /// A row of a table, by the table's number.
    pub(in crate::storage) fn row(table: u8, key: &[u8]) -> Self {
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
    pub(in crate::storage) fn entry(index: u64) -> Self {
        Self::row(LOG, &index.to_be_bytes())
    }

    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Self::Short(bytes, length) => &bytes[..*length],
            Self::Long(bytes) => bytes,
        }
    }
}

impl Keyring {
    /// True if the keyring file has value keys. Otherwise no sealed value is left on this node.
    pub fn has_value_keys(&self) -> bool {
        self.known.read().values.values().any(|key| key.is_stored)
    }

    /// Decrypts a sealed value; any other value is returned unchanged. `what` identifies it in errors.
    ///
    /// # Errors
    /// `Corrupt` if the value was not encrypted for this position, or needs a key that is missing here.
    pub(in crate::storage) fn open_value<'a>(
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
        let (id, known) = (KeyId::from_be_bytes(*id), self.known.read());
        let key = known.values.get(&id).ok_or_else(|| {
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

    /// The value keys, for a snapshot or a base backup that may contain sealed values.
    pub(in crate::storage) fn to_send(&self) -> Vec<DataKey> {
        let known = self.known.read();
        let stored = known.values.iter().filter(|(_, key)| key.is_stored);
        stored.map(|(id, key)| DataKey { id: *id, key: key.bytes.to_vec().into() }).collect()
    }
}
