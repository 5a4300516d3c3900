//! Encrypted files: their format, an API like that of [`std::fs`], and a RocksDB environment that uses the same format.
//!
//! [`Files`] holds a node's *data keys*. It encrypts new files with the *active* key, and reads plaintext files and files of any
//! of its keys side by side. All offsets and lengths in the API are those of the plaintext.
//!
//! ```text
//! file      [header, 4096 bytes][ciphertext, as long as the plaintext]
//! header    [magic, 16 bytes][CRC-32 of the rest, u32 BE][version u32 BE = 1][key id u64 BE][salt, 32 bytes][zeros]
//! file key  HMAC-SHA256(data key, "dancu file key " + salt)
//! cipher    AES-256-CTR under the file key; the counter is the plaintext offset divided by 16
//! ```
//!
//! Each file has a random salt, and therefore its own key. The header identifies the data key, so a file can be renamed or linked,
//! and no registry of files is needed. It fills a page, so that later writes never touch it and direct I/O stays aligned.
//!
//! # The rule for writers
//! Never write different bytes at a position that may have been written before. An attacker who recovers both versions from the
//! disk learns their XOR. To continue after a truncation or a torn write, start a new file or call [`Files::rewrite_with`]. To
//! preallocate space, call [`File::write_blank`]. The RocksDB environment enforces the rule: it only appends to new files.
//!
//! # Crashes
//! A file that ends within its header is empty. A part of a file that never reached the disk decrypts to noise instead of zeros;
//! [`File::is_blank`] recognizes it.
//!
//! # Deliberately absent
//! - Authentication. The checksums of the content detect accidental damage, but an attacker who can write to the disk can alter a
//!   file undetected. Damage that obliterates the magic makes a file look like plaintext, which those checksums also reject.
//! - Key management, which is in the module `storage::sealing` of `dancu-store`. Of dancu's crates, this one uses only `dancu-files`.

mod file;
mod files;
mod format;
#[expect(unsafe_code, reason = "RocksDB accepts a file system only as a C++ class")]
mod rocks;
#[cfg(test)]
mod tests;

pub use self::file::File;
pub use self::files::Files;
pub use self::format::{HEADER_LEN, HeaderError, KEY_LEN, KeyId};
