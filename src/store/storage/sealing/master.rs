//! The master key: a 32-byte key that the operator provides. It wraps (encrypts) the data keys, which encrypt the files.

use std::fmt;
use std::fs::File;
use std::io::Read as _;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use dancu_runtime::config::EncryptionConfig;
use dancu_sha256::{Sha256, hex, unhex};
use ring::aead::{Aad, LessSafeKey, NONCE_LEN, Nonce};

use super::{KEY_LEN, cipher, command, random};
use crate::storage::error::StorageError;

/// Associated data that separates the wrapping of data keys from other uses of a key.
const PURPOSE: &[u8] = b"dancu data key ";

/// The most that is read of a key file or of a command's output.
pub(super) const MAX_TEXT_BYTES: u64 = 4096;
/// The permissions that a key file must not have: any for others, and writing for the group. The group may read it, because
/// systemd credentials and Kubernetes secrets belong to root and reach the node through a group or an ACL.
const FORBIDDEN_MODE: u32 = 0o027;

/// A key that encrypts data keys.
pub struct MasterKey {
    cipher: LessSafeKey,
    fingerprint: String,
}

/// The master keys that a node is started with.
#[derive(Debug, Default)]
pub struct Masters {
    /// The current one; without it files are written unencrypted.
    pub current: Option<MasterKey>,
    /// The previous one, needed for the first start after a key rotation.
    pub previous: Option<MasterKey>,
}

impl Masters {
    /// Loads the keys that the configuration specifies. Blocks while a key command runs.
    ///
    /// # Errors
    /// `Keys` when one cannot be read, is readable by others, or is invalid. `KeyUnavailable` when a key command fails.
    pub fn of(config: &EncryptionConfig) -> Result<Self, StorageError> {
        let timeout = Duration::from_millis(config.key_command_timeout_ms);
        let current = match (&config.key_file, &config.key_env, &config.key_command) {
            (Some(path), ..) => Some(MasterKey::read(path)?),
            (_, Some(name), _) => Some(MasterKey::from_env(name)?),
            (.., Some(command)) => Some(MasterKey::from_command("key_command", command, timeout)?),
            (None, None, None) => None,
        };
        let previous = match (&config.previous_key_file, &config.previous_key_command) {
            (Some(path), _) => Some(MasterKey::read(path)?),
            (_, Some(command)) => Some(MasterKey::from_command("previous_key_command", command, timeout)?),
            (None, None) => None,
        };
        Ok(Self { current, previous })
    }
}

impl MasterKey {
    /// Reads a key file, following symbolic links. Only its owner and its group may read it, and only its owner may write it.
    ///
    /// # Errors
    /// `Keys`, as [`Masters::of`].
    pub fn read(path: &Path) -> Result<Self, StorageError> {
        let shown = path.display().to_string();
        let failed = |e: std::io::Error| unusable(&shown, &format!("it cannot be read ({e})"));
        let file = File::open(path).map_err(failed)?;
        let metadata = file.metadata().map_err(failed)?;
        if metadata.is_dir() {
            return Err(unusable(&shown, "it is a directory; specify the key's file in it"));
        }
        if metadata.mode() & FORBIDDEN_MODE != 0 {
            let detail = format!(
                "other users have access to it, or its group can write it (mode {:o}); run chmod 600 on it, or set defaultMode: \
                 0440 for a Kubernetes secret",
                metadata.mode() & 0o777
            );
            return Err(unusable(&shown, &detail));
        }
        let mut text = Vec::new();
        file.take(MAX_TEXT_BYTES).read_to_end(&mut text).map_err(failed)?;
        Self::parse(&shown, &String::from_utf8_lossy(&text))
    }

    /// Generates a key as text for a file.
    ///
    /// # Errors
    /// When the system provides no random bytes.
    pub fn generate() -> Result<String, StorageError> {
        Ok(hex(&random::<KEY_LEN>()?) + "\n")
    }

    fn from_env(name: &str) -> Result<Self, StorageError> {
        let what = format!("the environment variable {name}");
        let text = std::env::var(name);
        Self::parse(&what, &text.map_err(|_| unusable(&what, "it is not set, or not text"))?)
    }

    fn from_command(setting: &str, command: &[String], timeout: Duration) -> Result<Self, StorageError> {
        // A whole command line may have been given as the program by mistake, and its arguments and variables may be secret.
        let program = command
            .first()
            .and_then(|program| program.trim().split([' ', '\t', '\n', '=']).next())
            .unwrap_or_default();
        let what = format!("the command {program} (encryption.{setting})");
        Self::parse(&what, &String::from_utf8_lossy(&command::output(&what, command, timeout)?))
    }

    /// Parses a key of 32 bytes in hexadecimal, or in base64 as key management services print it. Surrounding whitespace is
    /// ignored. `what` identifies the key in errors.
    ///
    /// # Errors
    /// `Keys` if the text is anything else.
    pub fn parse(what: &str, text: &str) -> Result<Self, StorageError> {
        let text = text.trim();
        let bytes = unhex(text).or_else(|| STANDARD.decode(text).ok());
        let bytes = bytes.and_then(|bytes| bytes.try_into().ok()).ok_or_else(|| {
            unusable(what, "it is neither 64 hexadecimal digits, as `openssl rand -hex 32` prints them, nor 32 bytes in base64")
        })?;
        Ok(Self { cipher: cipher(&bytes), fingerprint: hex(&Sha256::digest(hex(&bytes))[..8]) })
    }

    /// Identifies the key without revealing it: the first 16 digits of the SHA-256 of its lowercase hexadecimal form.
    pub fn fingerprint(&self) -> &str {
        &self.fingerprint
    }

    /// Encrypts a data key for storage. The result is the nonce, the ciphertext and the tag.
    pub(super) fn wrap(&self, id: u64, key: &[u8; KEY_LEN]) -> Result<Vec<u8>, StorageError> {
        // A random nonce is safe: a master key wraps far too few keys in its lifetime for a collision.
        let nonce: [u8; NONCE_LEN] = random()?;
        let mut bytes = key.to_vec();
        let sealed = self.cipher.seal_in_place_append_tag(
            Nonce::assume_unique_for_key(nonce),
            Aad::from(purpose(id)),
            &mut bytes,
        );
        sealed.expect("32 bytes are not too long");
        Ok([&nonce[..], &bytes].concat())
    }

    /// Decrypts the output of [`MasterKey::wrap`]; `None` if it was wrapped with another master key or was modified.
    pub(super) fn unwrap(&self, id: u64, wrapped: &[u8]) -> Option<[u8; KEY_LEN]> {
        let (nonce, sealed) = wrapped.split_first_chunk::<NONCE_LEN>()?;
        let mut bytes = sealed.to_vec();
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let plain = self.cipher.open_in_place(nonce, Aad::from(purpose(id)), &mut bytes).ok()?;
        plain.try_into().ok()
    }
}

/// Shows nothing of the key.
impl fmt::Debug for MasterKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MasterKey(..)")
    }
}

fn purpose(id: u64) -> Vec<u8> {
    [PURPOSE, &id.to_be_bytes()].concat()
}

pub(super) fn unusable(what: &str, detail: &str) -> StorageError {
    StorageError::Keys {
        what: format!("the master key in {what}"),
        detail: format!(
            "{detail}. Nothing was changed, and nothing is lost: correct it and start the node again"
        ),
    }
}
