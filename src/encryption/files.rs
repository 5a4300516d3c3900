//! Creates, opens, inspects and rewrites files with the data keys of a node.

use std::fmt;
use std::fs::{self, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use std::sync::Arc;

use dancu_files::{Replacement, temporary_name};

use crate::file::File;
use crate::format::{Form, HEADER, HEADER_LEN, Header, KEY_LEN, KeyId, Keys};
use crate::rocks;

/// The number of bytes that a rewrite copies between two syncs.
const REWRITE_PIECE: usize = 1 << 20;

/// The data keys of a node, and the file operations that use them. It is cheap to clone, and its keys never change. The default
/// has no keys and writes plaintext.
///
/// Every method that reads a header fails with a [`HeaderError`](crate::HeaderError) if the header is damaged.
#[derive(Clone, Default)]
pub struct Files(Arc<Keys>);

impl Files {
    /// Encrypts new files with the key `active`, and also reads the files of the `others`.
    pub fn new(
        active: (KeyId, [u8; KEY_LEN]),
        others: impl IntoIterator<Item = (KeyId, [u8; KEY_LEN])>,
    ) -> Self {
        Self(Arc::new(Keys::new(active, others)))
    }

    /// True if new files are encrypted.
    pub fn encrypts(&self) -> bool {
        self.0.active.is_some()
    }

    /// The key that encrypts new files.
    pub fn active_key(&self) -> Option<KeyId> {
        self.0.active
    }

    /// Creates or truncates a file for reading and writing, accessible only to its owner. Nothing is synced.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn create(&self, path: impl AsRef<Path>) -> io::Result<File> {
        self.begin(writable().truncate(true).open(path)?)
    }

    /// Opens a file for reading.
    ///
    /// # Errors
    /// Those of the file system; a [`HeaderError`](crate::HeaderError), also if the file's key is missing.
    pub fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        self.wrap(fs::File::open(path)?)
    }

    /// Opens a file for reading and writing, with the cursor at its end. A file with content keeps its form, even if it
    /// [is stale](Files::is_stale). A missing or empty file is created.
    ///
    /// # Errors
    /// As [`Files::open`].
    pub fn append(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let mut file = self.wrap(writable().truncate(false).open(path)?)?;
        if file.seek(SeekFrom::End(0))? > 0 {
            return Ok(file);
        }
        file.raw().set_len(0)?;
        self.begin(file.raw().try_clone()?)
    }

    /// The content of a file.
    ///
    /// # Errors
    /// As [`Files::open`].
    pub fn read(&self, path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
        let mut file = self.open(path)?;
        let mut content = Vec::with_capacity(usize::try_from(file.len()?).unwrap_or(0));
        file.read_to_end(&mut content)?;
        Ok(content)
    }

    /// The bytes to store for a new file with this content.
    ///
    /// # Errors
    /// If the system provides no random bytes.
    pub fn encode(&self, content: &[u8]) -> io::Result<Vec<u8>> {
        let Some((header, cipher)) = self.0.begin()? else { return Ok(content.to_vec()) };
        let mut bytes = [&header, content].concat();
        cipher.apply(0, &mut bytes[HEADER..]);
        Ok(bytes)
    }

    /// The length of a file's content. Does not need the file's key.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn len(&self, path: impl AsRef<Path>) -> io::Result<u64> {
        Ok(describe(path.as_ref())?.0)
    }

    /// The key that a file's content needs; `None` if the file is plaintext or empty.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn key_of(&self, path: impl AsRef<Path>) -> io::Result<Option<KeyId>> {
        Ok(describe(path.as_ref())?.1)
    }

    /// True if a file has content that is not stored as a new file would be: under the active key, or without one as plaintext.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn is_stale(&self, path: impl AsRef<Path>) -> io::Result<bool> {
        let (len, key) = describe(path.as_ref())?;
        Ok(len > 0 && key != self.active_key())
    }

    /// Replaces a file with a copy under the active key and a fresh salt, atomically and durably. The copy is written to
    /// `<path>.tmp`, which a crash may leave behind. The modification time stays the same. Open handles and other links
    /// keep the former file.
    ///
    /// # Errors
    /// As [`Files::open`]. The file has the same content in any case.
    pub fn rewrite(&self, path: impl AsRef<Path>) -> io::Result<()> {
        self.rewrite_with(path, u64::MAX, || Ok(()))
    }

    /// As [`Files::rewrite`], but keeps at most `len` bytes, and calls `between` after each synced megabyte.
    ///
    /// # Errors
    /// As [`Files::open`], and those of `between`, which leave the file unchanged.
    pub fn rewrite_with(
        &self,
        path: impl AsRef<Path>,
        len: u64,
        between: impl FnMut() -> io::Result<()>,
    ) -> io::Result<()> {
        let path = path.as_ref();
        let (from, tmp) = (self.open(path)?, temporary_name(path));
        let replacement = Replacement::named(path, &tmp, 0o600)?;
        copy(&from, &self.create(&tmp)?, len.min(from.len()?), between)?;
        replacement.commit()
    }

    /// An environment in which RocksDB encrypts and decrypts all its files with these keys. It does not support memory-mapped
    /// files or direct writes. Without keys, this is RocksDB's default environment.
    pub fn rocksdb_env(&self) -> rocksdb::Env {
        if self.encrypts() {
            return rocks::env(self.clone());
        }
        rocksdb::Env::new().expect("RocksDB's default environment always exists")
    }

    pub(crate) fn keys(&self) -> &Keys {
        &self.0
    }

    /// Writes the header of a file that has no bytes.
    fn begin(&self, raw: fs::File) -> io::Result<File> {
        let Some((header, cipher)) = self.0.begin()? else { return Ok(File::new(raw, Form::Plaintext)) };
        raw.write_all_at(&header, 0)?;
        Ok(File::new(raw, Form::Encrypted(cipher)))
    }

    fn wrap(&self, raw: fs::File) -> io::Result<File> {
        let form = self.0.inspect(&head(&raw)?)?;
        Ok(File::new(raw, form))
    }
}

/// Shows the id of the active key, and nothing of the keys.
impl fmt::Debug for Files {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Files").field("active_key", &self.0.active).finish_non_exhaustive()
    }
}

fn writable() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.read(true).write(true).create(true).mode(0o600);
    options
}

/// The first bytes of a file that has just been opened, for [`Header::parse`].
fn head(raw: &fs::File) -> io::Result<Vec<u8>> {
    let mut head = Vec::with_capacity(HEADER + 1);
    raw.take(HEADER_LEN + 1).read_to_end(&mut head)?;
    Ok(head)
}

/// The length of a file's content, and the key that this content needs.
fn describe(path: &Path) -> io::Result<(u64, Option<KeyId>)> {
    // This also keeps RocksDB's LOCK files closed: closing any descriptor of a file releases the process's POSIX lock on it.
    if fs::metadata(path)?.len() == 0 {
        return Ok((0, None));
    }
    let raw = fs::File::open(path)?;
    let (form, stored) = (Header::parse(&head(&raw)?)?, raw.metadata()?.len());
    Ok(match form {
        Form::Plaintext => (stored, None),
        Form::Encrypted(header) if stored > HEADER_LEN => (stored - HEADER_LEN, Some(header.key)),
        Form::Encrypted(_) | Form::Stub => (0, None),
    })
}

fn copy(from: &File, to: &File, len: u64, mut between: impl FnMut() -> io::Result<()>) -> io::Result<()> {
    let mut buffer = vec![0; REWRITE_PIECE];
    for offset in (0..len).step_by(REWRITE_PIECE) {
        let count = usize::try_from(len - offset).map_or(REWRITE_PIECE, |left| left.min(REWRITE_PIECE));
        from.read_exact_at(&mut buffer[..count], offset)?;
        to.write_all_at(&buffer[..count], offset)?;
        to.sync_data()?;
        between()?;
    }
    to.raw().set_modified(from.raw().metadata()?.modified()?)
}
