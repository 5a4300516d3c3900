//! The backup key pair. Nodes have only the public key, so they can write a backup but cannot read it. A restore needs the
//! private key. The two keys are written as these strings:
//!
//! ```text
//! dancu-backup-private-<seed, 32 bytes><checksum>
//! dancu-backup-public-<two public keys, 64 bytes><checksum>
//! ```
//!
//! The private key is a seed, from which two key pairs are derived. The X25519 pair encrypts and decrypts backup objects. The
//! Ed25519 pair signs and verifies the results of test restores (drills).
//!
//! Both strings are written in hexadecimal and end with a checksum, because the private key may be typed in from paper.

use std::fmt;

use dancu_sha256::{Sha256, hex, unhex};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};
use x25519_dalek::{X25519_BASEPOINT_BYTES, x25519};

use super::error::BackupError;
use crate::storage::sealing::random;

const PRIVATE: &str = "dancu-backup-private-";
const PUBLIC: &str = "dancu-backup-public-";
const CHECK_LEN: usize = 4;

/// The private backup key, which a restore needs.
pub struct PrivateKey {
    sealing: [u8; 32],
    signing: Ed25519KeyPair,
}

/// The public backup key, which nodes have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct PublicKey {
    sealing: [u8; 32],
    signing: [u8; 32],
}

impl PrivateKey {
    /// Generates a key and returns its text form.
    ///
    /// # Errors
    /// If the system provides no random bytes.
    pub fn generate() -> Result<String, BackupError> {
        Ok(encode(PRIVATE, &random::<32>()?))
    }

    /// Parses a key. Ignores lines that begin with `#`.
    ///
    /// # Errors
    /// `Input` if the text is not a private key, or was mistyped.
    pub fn parse(text: &str) -> Result<Self, BackupError> {
        let seed: [u8; 32] = decode(PRIVATE, "the private key of a backup", text)?;
        let derived = |purpose: &str| Sha256::new().chain_update(purpose).chain_update(seed).finalize();
        let signing = Ed25519KeyPair::from_seed_unchecked(&derived("dancu backup signing"));
        Ok(Self {
            sealing: derived("dancu backup sealing"),
            signing: signing.map_err(|_| BackupError::Input("the backup key cannot sign".to_owned()))?,
        })
    }

    /// The corresponding public key.
    pub fn public(&self) -> PublicKey {
        let signing = self.signing.public_key().as_ref();
        PublicKey {
            sealing: x25519(self.sealing, X25519_BASEPOINT_BYTES),
            signing: signing.try_into().expect("a public key of Ed25519 has 32 bytes"),
        }
    }

    /// The shared secret between this key and an object's ephemeral public key.
    pub(super) fn agree(&self, ephemeral: [u8; 32]) -> [u8; 32] {
        x25519(self.sealing, ephemeral)
    }

    /// Signs the result of a drill.
    pub fn sign(&self, message: &[u8]) -> Vec<u8> {
        self.signing.sign(message).as_ref().to_vec()
    }
}

impl PublicKey {
    /// Parses a key.
    ///
    /// # Errors
    /// `Input` if the text is not a public key.
    pub fn parse(text: &str) -> Result<Self, BackupError> {
        let bytes: [u8; 64] = decode(PUBLIC, "the public key of a backup", text)?;
        let (sealing, signing) = bytes.split_at(32);
        let half = |bytes: &[u8]| bytes.try_into().expect("each half has 32 bytes");
        Ok(Self { sealing: half(sealing), signing: half(signing) })
    }

    /// A short identifier of the key: 32 hexadecimal digits.
    pub fn id(&self) -> String {
        hex(&Sha256::digest(self.bytes())[..16])
    }

    fn bytes(&self) -> [u8; 64] {
        let mut bytes = [0; 64];
        bytes[..32].copy_from_slice(&self.sealing);
        bytes[32..].copy_from_slice(&self.signing);
        bytes
    }

    /// Generates an ephemeral key for one object. Returns its public key, and the secret shared with the holder of the private
    /// backup key.
    pub(super) fn agree(&self) -> Result<([u8; 32], [u8; 32]), BackupError> {
        let ephemeral = random()?;
        Ok((x25519(ephemeral, X25519_BASEPOINT_BYTES), x25519(ephemeral, self.sealing)))
    }

    /// Whether `signature` is a valid signature of `message` by the private key.
    pub fn signed(&self, message: &[u8], signature: &[u8]) -> bool {
        UnparsedPublicKey::new(&ED25519, self.signing).verify(message, signature).is_ok()
    }
}

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&encode(PUBLIC, &self.bytes()))
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PublicKey({})", self.id())
    }
}

/// Prints only the key id.
impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PrivateKey({})", self.public().id())
    }
}

fn encode(prefix: &str, bytes: &[u8]) -> String {
    format!("{prefix}{}{}", hex(bytes), hex(&Sha256::digest(bytes)[..CHECK_LEN]))
}

fn decode<const N: usize>(prefix: &str, what: &str, text: &str) -> Result<[u8; N], BackupError> {
    let unusable = |detail: String| BackupError::Input(format!("this is not {what}: {detail}"));
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let (Some(line), None) = (lines.next(), lines.next()) else {
        return Err(unusable("it must be one line".to_owned()));
    };
    let digits = line.strip_prefix(prefix).ok_or_else(|| unusable(format!("it begins with {prefix}")))?;
    let bytes = unhex(digits).filter(|bytes| bytes.len() == N + CHECK_LEN).ok_or_else(|| {
        unusable(format!("{} hexadecimal digits must follow {prefix}", 2 * (N + CHECK_LEN)))
    })?;
    let (key, check) = bytes.split_at(N);
    if Sha256::digest(key)[..CHECK_LEN] != *check {
        return Err(unusable("its checksum differs, so a digit is wrong".to_owned()));
    }
    Ok(key.try_into().expect("it was split there"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_read_as_they_were_written() {
        let text = PrivateKey::generate().unwrap();
        let key = PrivateKey::parse(&format!("# keep it safe\n\n {text}\n")).unwrap();
        let public = key.public();
        assert_eq!(PublicKey::parse(&public.to_string()).unwrap(), public);
        assert_eq!(public.id().len(), 32);
        let (ephemeral, shared) = public.agree().unwrap();
        assert_eq!(key.agree(ephemeral), shared);
        assert!(public.signed(b"passed", &key.sign(b"passed")));
        assert!(!public.signed(b"failed", &key.sign(b"passed")));
        assert!(!format!("{key:?} {public:?}").contains(&text[PRIVATE.len()..PRIVATE.len() + 8]));
    }

    #[test]
    fn mistyped_key_is_refused() {
        let text = PrivateKey::generate().unwrap();
        let refused = |text: &str| PrivateKey::parse(text).unwrap_err().to_string();
        let place = PRIVATE.len() + 5;
        let digit = if &text[place..=place] == "0" { "1" } else { "0" };
        let mistyped = format!("{}{digit}{}", &text[..place], &text[place + 1..]);
        assert!(refused(&mistyped).contains("a digit is wrong"));
        assert!(refused(&text[..text.len() - 1]).contains("72 hexadecimal digits"));
        assert!(refused("").contains("one line"));
        assert!(refused(&format!("{text}\n{text}")).contains("one line"));
        let public = PrivateKey::parse(&text).unwrap().public().to_string();
        assert!(refused(&public).contains(PRIVATE));
    }
}
