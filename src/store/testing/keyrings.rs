//! Keyrings with fixed master keys, for tests.

#![allow(clippy::unwrap_used)]

use std::path::Path;
use std::sync::Arc;

use dancu_encryption::KEY_LEN;

use crate::storage::error::StorageError;
use crate::storage::sealing::{Keyring, MasterKey, Masters};

const DAY_MS: u64 = 86_400_000;

/// A master key made of this byte.
pub(crate) fn master(byte: u8) -> MasterKey {
    MasterKey::parse("a test", &format!("{byte:02x}").repeat(KEY_LEN)).unwrap()
}

/// The keyring of a directory, with the master key made of this byte.
pub fn sealed(folder: &Path, byte: u8) -> Arc<Keyring> {
    open_keyring(folder, Some(byte), None, 0).unwrap()
}

/// The keyring of a directory whose master key has been replaced.
pub fn rotated(folder: &Path, old: u8, new: u8) -> Arc<Keyring> {
    open_keyring(folder, Some(new), Some(old), 0).unwrap()
}

pub(crate) fn open_keyring(
    folder: &Path,
    current: Option<u8>,
    previous: Option<u8>,
    days: u64,
) -> Result<Arc<Keyring>, StorageError> {
    let masters = Masters { current: current.map(master), previous: previous.map(master) };
    Keyring::open(folder, masters, 90, days * DAY_MS)
}
