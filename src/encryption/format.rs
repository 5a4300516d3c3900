//! The header of an encrypted file, and the cipher of its content. The crate's documentation shows the layout.

use std::collections::BTreeMap;
use std::ffi::CStr;
use std::ops::Range;
use std::{error, fmt, io};

use aes::Aes256Enc;
use aes::cipher::{InnerIvInit, KeyInit, StreamCipher, StreamCipherSeek};
use ctr::{Ctr64BE, CtrCore};
use dancu_defects::{self as defect, Defect};
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};

/// The id of a data key.
pub type KeyId = u64;

/// The length of a data key in bytes.
pub const KEY_LEN: usize = 32;

/// The number of bytes that precede the content of an encrypted file.
pub const HEADER_LEN: u64 = HEADER as u64;

pub(crate) const HEADER: usize = 4096;
const MAGIC: &[u8; 16] = b"\x89dancu\0encrypted";
const CRC: Range<usize> = 16..20;
const VERSION: Range<usize> = 20..24;
const KEY: Range<usize> = 24..32;
const SALT: Range<usize> = 32..64;
const CURRENT_VERSION: [u8; 4] = 1_u32.to_be_bytes();

/// A file has a header if this many bytes of the magic are in place, so that a damaged magic is not mistaken for plaintext.
const MAGIC_QUORUM: usize = 10;

/// Why an encrypted file cannot be decrypted. It is the inner error of an [`io::Error`] of the kind `InvalidData`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeaderError {
    /// The header does not match its checksum.
    Damaged,
    /// The header is intact, but has a later version.
    UnknownVersion,
    /// The header names a data key that is missing.
    UnknownKey,
}

impl HeaderError {
    pub(crate) fn text(self) -> &'static CStr {
        match self {
            Self::Damaged => c"its encryption header does not match its checksum",
            Self::UnknownVersion => c"it is encrypted in a format that this version of dancu does not know",
            Self::UnknownKey => c"it is encrypted with a data key that the file keyring does not have",
        }
    }
}

impl fmt::Display for HeaderError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text().to_string_lossy())
    }
}

impl error::Error for HeaderError {}

impl From<HeaderError> for io::Error {
    fn from(error: HeaderError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// How a file is stored. `T` is its [`Header`], or its [`Cipher`] once the key has been found.
pub(crate) enum Form<T> {
    /// Without a header. This includes a file of no bytes.
    Plaintext,
    Encrypted(T),
    /// A header that is unusable, with nothing after it. The file counts as empty.
    Stub,
}

/// The fields of an intact header.
pub(crate) struct Header {
    pub(crate) key: KeyId,
    salt: [u8; 32],
}

impl Header {
    /// Determines the form of a file from its first bytes: more than [`HEADER`] of them, unless the file is shorter.
    pub(crate) fn parse(head: &[u8]) -> Result<Form<Self>, HeaderError> {
        let matching = head.iter().zip(MAGIC).filter(|(found, expected)| found == expected).count();
        if head.is_empty() || matching < MAGIC_QUORUM.min(head.len()) {
            return Ok(Form::Plaintext);
        }
        or_stub(head, Self::decode(head))
    }

    fn decode(head: &[u8]) -> Result<Self, HeaderError> {
        let bytes = head.first_chunk::<HEADER>().ok_or(HeaderError::Damaged)?;
        if !bytes.starts_with(MAGIC) || bytes[CRC] != checksum(bytes) {
            return Err(HeaderError::Damaged);
        }
        if bytes[VERSION] != CURRENT_VERSION {
            return Err(HeaderError::UnknownVersion);
        }
        let (mut key, mut salt) = ([0; 8], [0; 32]);
        key.copy_from_slice(&bytes[KEY]);
        salt.copy_from_slice(&bytes[SALT]);
        Ok(Self { key: KeyId::from_be_bytes(key), salt })
    }

    fn encode(&self) -> [u8; HEADER] {
        let mut bytes = [0; HEADER];
        bytes[..MAGIC.len()].copy_from_slice(MAGIC);
        bytes[VERSION].copy_from_slice(&CURRENT_VERSION);
        bytes[KEY].copy_from_slice(&self.key.to_be_bytes());
        bytes[SALT].copy_from_slice(&self.salt);
        let crc = checksum(&bytes);
        bytes[CRC].copy_from_slice(&crc);
        bytes
    }
}

fn checksum(header: &[u8; HEADER]) -> [u8; 4] {
    crc32fast::hash(&header[CRC.end..]).to_be_bytes()
}

/// Ignores an error if the file has no content to decrypt: a crash may have torn its header, and its key may have been deleted.
fn or_stub<T>(head: &[u8], found: Result<T, HeaderError>) -> Result<Form<T>, HeaderError> {
    match found {
        Err(_) if head.len() <= HEADER => Ok(Form::Stub),
        found => found.map(Form::Encrypted),
    }
}

/// The data keys of a node.
#[derive(Default)]
pub(crate) struct Keys {
    all: BTreeMap<KeyId, hmac::Key>,
    pub(crate) active: Option<KeyId>,
}

impl Keys {
    pub(crate) fn new(
        active: (KeyId, [u8; KEY_LEN]),
        others: impl IntoIterator<Item = (KeyId, [u8; KEY_LEN])>,
    ) -> Self {
        let all = others.into_iter().chain([active]);
        let all = all.map(|(id, key)| (id, hmac::Key::new(hmac::HMAC_SHA256, &key))).collect();
        Self { all, active: Some(active.0) }
    }

    /// The header and the cipher of a new file; `None` without an active key.
    pub(crate) fn begin(&self) -> io::Result<Option<([u8; HEADER], Cipher)>> {
        let Some(key) = self.active else { return Ok(None) };
        let mut header = Header { key, salt: [0; 32] };
        let filled = SystemRandom::new().fill(&mut header.salt);
        filled.map_err(|_| io::Error::other("the system provides no random bytes"))?;
        Ok(Some((header.encode(), self.cipher(&header)?)))
    }

    /// As [`Header::parse`], with the file's cipher.
    pub(crate) fn inspect(&self, head: &[u8]) -> Result<Form<Cipher>, HeaderError> {
        match Header::parse(head)? {
            Form::Plaintext => Ok(Form::Plaintext),
            Form::Encrypted(header) => or_stub(head, self.cipher(&header)),
            Form::Stub => Ok(Form::Stub),
        }
    }

    fn cipher(&self, header: &Header) -> Result<Cipher, HeaderError> {
        let data_key = self.all.get(&header.key).ok_or(HeaderError::UnknownKey)?;
        let file_key = hmac::sign(data_key, &[b"dancu file key ".as_slice(), &header.salt].concat());
        let aes = Aes256Enc::new_from_slice(file_key.as_ref()).expect("SHA-256 is as long as an AES-256 key");
        Ok(Cipher { key: header.key, aes })
    }
}

/// The key stream of one file, with its round keys prepared.
pub(crate) struct Cipher {
    /// The data key from which it was derived.
    pub(crate) key: KeyId,
    aes: Aes256Enc,
}

impl Cipher {
    /// Encrypts or decrypts `data`, which is at `offset` of the plaintext. Does not allocate.
    pub(crate) fn apply(&self, offset: u64, data: &mut [u8]) {
        // A counter of 64 bits covers 2^68 bytes, so neither call can reach the end of the key stream.
        let mut stream = Ctr64BE::from_core(CtrCore::inner_iv_init(&self.aes, &[0; 16].into()));
        stream.seek(offset);
        if !defect::has(Defect::PlaintextFiles) {
            stream.apply_keystream(data);
        }
    }
}
