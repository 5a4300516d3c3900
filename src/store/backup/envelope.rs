//! Encrypts and decrypts backup objects. Each object gets an ephemeral X25519 key and is encrypted with AES-256-GCM in chunks, so
//! an object of any size can be written and read with little memory.
//!
//! ```text
//! object   ["DANCUBK"][version u8 = 1][ephemeral public key, 32 bytes][chunk][chunk]..
//! chunk    [64 KiB of ciphertext, or less in the last chunk][tag, 16 bytes]
//! nonce    [chunk number u64 BE][three zero bytes][u8: 1 for the last chunk, otherwise 0]
//! ```
//!
//! The AES key is derived with HKDF-SHA-256. Its input is the X25519 shared secret between the ephemeral key and the backup key.
//! Its salt is the ephemeral public key, and its info parameter is the name of the object.
//!
//! Decryption fails if a chunk was moved, dropped or repeated, or if the object was truncated or renamed. This is the STREAM
//! construction (Hoang, Reyhanitabar, Rogaway, Vizár: "Online Authenticated-Encryption and its Nonce-Reuse Misuse-Resistance").

use dancu_defects::{self as defect, Defect};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Salt};

use super::error::BackupError;
use super::keys::{PrivateKey, PublicKey};

const MAGIC: &[u8; 7] = b"DANCUBK";
const VERSION: u8 = 1;
const HEAD_LEN: usize = MAGIC.len() + 1 + 32;
const CHUNK: usize = 64 << 10;
const TAG_LEN: usize = 16;

/// The size in bytes of the encrypted object for `content` bytes of plaintext.
pub fn sealed_len(content: u64) -> u64 {
    HEAD_LEN as u64 + content + TAG_LEN as u64 * content.div_ceil(CHUNK as u64).max(1)
}

/// The key of one object, and the number of chunks processed so far.
struct Chunks {
    key: LessSafeKey,
    done: u64,
}

impl Chunks {
    fn new(shared: [u8; 32], ephemeral: &[u8], name: &str) -> Self {
        let info = [&b"dancu backup object "[..], name.as_bytes()];
        let secret = Salt::new(HKDF_SHA256, ephemeral).extract(&shared);
        let key = secret.expand(&info, &AES_256_GCM).expect("32 bytes are not too long");
        Self { key: LessSafeKey::new(UnboundKey::from(key)), done: 0 }
    }

    fn nonce(&mut self, last: bool) -> Nonce {
        let mut nonce = [0; NONCE_LEN];
        nonce[..8].copy_from_slice(&self.done.to_be_bytes());
        nonce[NONCE_LEN - 1] = u8::from(last);
        self.done += 1;
        Nonce::assume_unique_for_key(nonce)
    }
}

/// Encrypts one object.
pub struct Sealer {
    chunks: Chunks,
    /// Buffered plaintext. A chunk is held back until more data or the end shows whether it is the last one.
    rest: Vec<u8>,
}

impl Sealer {
    /// Starts the object `name` and appends its header to `out`.
    ///
    /// # Errors
    /// If the system provides no random bytes.
    pub fn new(key: &PublicKey, name: &str, out: &mut Vec<u8>) -> Result<Self, BackupError> {
        let (ephemeral, shared) = key.agree()?;
        out.extend_from_slice(MAGIC);
        out.push(VERSION);
        out.extend_from_slice(&ephemeral);
        Ok(Self { chunks: Chunks::new(shared, &ephemeral, name), rest: Vec::new() })
    }

    /// Takes plaintext, and appends the chunks that it completes to `out`.
    pub fn push(&mut self, content: &[u8], out: &mut Vec<u8>) {
        self.rest.extend_from_slice(content);
        let mut begin = 0;
        while self.rest.len() - begin > CHUNK {
            let chunk = &self.rest[begin..begin + CHUNK];
            seal(&mut self.chunks, chunk, false, out);
            begin += CHUNK;
        }
        self.rest.drain(..begin);
    }

    /// Appends the last chunk.
    pub fn finish(mut self, out: &mut Vec<u8>) {
        seal(&mut self.chunks, &self.rest, true, out);
    }
}

fn seal(chunks: &mut Chunks, chunk: &[u8], last: bool, out: &mut Vec<u8>) {
    if defect::has(Defect::PlaintextBackup) {
        out.extend_from_slice(chunk);
    }
    let begin = out.len();
    out.extend_from_slice(chunk);
    let nonce = chunks.nonce(last);
    let tag = chunks.key.seal_in_place_separate_tag(nonce, Aad::empty(), &mut out[begin..]);
    out.extend_from_slice(tag.expect("a chunk is not too long").as_ref());
}

/// Decrypts one object.
pub struct Opener<'k> {
    key: &'k PrivateKey,
    name: String,
    /// Set once the header has been read.
    chunks: Option<Chunks>,
    rest: Vec<u8>,
}

impl<'k> Opener<'k> {
    /// Starts to decrypt the object `name`.
    pub fn new(key: &'k PrivateKey, name: &str) -> Self {
        Self { key, name: name.to_owned(), chunks: None, rest: Vec::new() }
    }

    /// Takes ciphertext, and appends the plaintext of the chunks that it completes to `out`.
    ///
    /// # Errors
    /// `Damaged` if the bytes are not what was written; `Input` if a later release wrote them in a newer format.
    pub fn push(&mut self, bytes: &[u8], out: &mut Vec<u8>) -> Result<(), BackupError> {
        self.rest.extend_from_slice(bytes);
        if self.chunks.is_none() {
            if self.rest.len() < HEAD_LEN {
                return Ok(());
            }
            self.begin()?;
        }
        let mut begin = 0;
        // A chunk is known not to be the last one only once at least one byte follows it.
        while self.rest.len() - begin > CHUNK + TAG_LEN {
            self.open(begin..begin + CHUNK + TAG_LEN, false, out)?;
            begin += CHUNK + TAG_LEN;
        }
        self.rest.drain(..begin);
        Ok(())
    }

    /// Appends the content of the last chunk.
    ///
    /// # Errors
    /// `Damaged` if the object was truncated.
    pub fn finish(mut self, out: &mut Vec<u8>) -> Result<(), BackupError> {
        if self.chunks.is_none() {
            return Err(BackupError::damaged(&self.name, format!("only {} bytes are left", self.rest.len())));
        }
        self.open(0..self.rest.len(), true, out)
    }

    fn begin(&mut self) -> Result<(), BackupError> {
        let (magic, rest) = self.rest.split_at(MAGIC.len());
        if magic != MAGIC {
            return Err(BackupError::damaged(&self.name, "it does not begin as an object of a backup"));
        }
        if rest[0] != VERSION {
            return Err(BackupError::Input(format!(
                "{} is in format {}, and this version of dancu reads format {VERSION}. Nothing was changed. Restore with the \
                 version that wrote it, or a later one",
                self.name, rest[0]
            )));
        }
        let ephemeral: [u8; 32] = rest[1..33].try_into().expect("32 bytes");
        self.chunks = Some(Chunks::new(self.key.agree(ephemeral), &ephemeral, &self.name));
        self.rest.drain(..HEAD_LEN);
        Ok(())
    }

    fn open(
        &mut self,
        chunk: std::ops::Range<usize>,
        last: bool,
        out: &mut Vec<u8>,
    ) -> Result<(), BackupError> {
        let chunks = self.chunks.as_mut().expect("its caller saw the head");
        let (nonce, sealed) = (chunks.nonce(last), &mut self.rest[chunk]);
        let opened = chunks.key.open_in_place(nonce, Aad::empty(), sealed);
        let detail = "it was changed, cut or renamed";
        out.extend_from_slice(opened.map_err(|_| BackupError::damaged(&self.name, detail))?);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "log/1-2";

    fn key() -> PrivateKey {
        PrivateKey::parse(&PrivateKey::generate().unwrap()).unwrap()
    }

    fn sealed(key: &PrivateKey, content: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        let mut sealer = Sealer::new(&key.public(), NAME, &mut out).unwrap();
        content.chunks(100_000).for_each(|part| sealer.push(part, &mut out));
        sealer.finish(&mut out);
        out
    }

    fn opened(key: &PrivateKey, name: &str, bytes: &[u8], step: usize) -> Result<Vec<u8>, BackupError> {
        let (mut out, mut opener) = (Vec::new(), Opener::new(key, name));
        bytes.chunks(step).try_for_each(|part| opener.push(part, &mut out))?;
        opener.finish(&mut out)?;
        Ok(out)
    }

    #[test]
    fn object_is_unreadable_without_its_private_key() {
        let content = b"001190987654";
        let bytes = sealed(&key(), content);
        assert!(bytes.windows(content.len()).all(|part| part != content));
        assert!(opened(&key(), NAME, &bytes, bytes.len()).is_err());
    }

    #[test]
    fn objects_of_every_length_are_read_as_they_were_written() {
        let key = key();
        for length in [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 5 * CHUNK + 77] {
            let content: Vec<u8> = (0..length).map(|place| (place % 251) as u8).collect();
            let bytes = sealed(&key, &content);
            assert_eq!(sealed_len(length as u64), bytes.len() as u64);
            for step in [4099, bytes.len()] {
                assert!(opened(&key, NAME, &bytes, step).unwrap() == content, "{length} bytes by {step}");
            }
        }
    }

    #[test]
    fn changed_cut_or_renamed_objects_are_refused() {
        let key = key();
        let bytes = sealed(&key, &vec![7; 2 * CHUNK + 9]);
        for place in [0, 7, 8, HEAD_LEN, HEAD_LEN + CHUNK + 3, bytes.len() - 1] {
            let mut damaged = bytes.clone();
            damaged[place] ^= 1;
            assert!(opened(&key, NAME, &damaged, bytes.len()).is_err(), "byte {place} changed");
        }
        for length in [0, 3, HEAD_LEN, HEAD_LEN + CHUNK + TAG_LEN, bytes.len() - 1] {
            assert!(opened(&key, NAME, &bytes[..length], bytes.len()).is_err(), "cut to {length}");
        }
        // Swap two chunks.
        let mut swapped = bytes.clone();
        let (first, second) =
            swapped[HEAD_LEN..HEAD_LEN + 2 * (CHUNK + TAG_LEN)].split_at_mut(CHUNK + TAG_LEN);
        first.swap_with_slice(second);
        assert!(opened(&key, NAME, &swapped, bytes.len()).is_err());
        assert!(opened(&key, "log/1-3", &bytes, bytes.len()).is_err());
        let other = self::key();
        assert!(opened(&other, NAME, &bytes, bytes.len()).is_err());
    }

    #[test]
    fn later_format_is_refused_by_name() {
        let key = key();
        let mut bytes = sealed(&key, b"");
        bytes[MAGIC.len()] = 2;
        let error = opened(&key, NAME, &bytes, 4096).unwrap_err().to_string();
        assert!(error.contains("in format 2") && error.contains("Nothing was changed"), "{error}");
    }
}
