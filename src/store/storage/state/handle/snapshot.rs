//! A complete snapshot on disk: a durable RocksDB checkpoint with a manifest of its files.
//!
//! The manifest has the sizes and checksums of the files' plaintext, so they are the same on every node.
//!
//! A directory named `snapshots/<id>/` is always complete. A snapshot's files are kept as long as
//! a clone of its [`Snapshot`] exists. Another node can therefore finish copying a snapshot even if a newer snapshot has replaced
//! it.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, fs};

use dancu_encryption::Files;
use dancu_proto::store::{SnapshotFile, SnapshotManifest};

use crate::storage::error::StorageError;
use crate::storage::files;
use crate::storage::sealing::Keyring;
use crate::storage::verify::is_table;

/// The name of the manifest, which lists the other files.
pub(crate) const MANIFEST: &str = "MANIFEST.dancu";

/// A complete snapshot on this node's disk. Cheap to clone; its files are kept while a clone exists.
#[derive(Clone)]
pub struct Snapshot(Arc<Inner>);

struct Inner {
    manifest: SnapshotManifest,
    folder: PathBuf,
    /// The keys that decrypt the files, and any sealed values in them.
    keyring: Arc<Keyring>,
    /// True if no row in the files has a sealed value.
    is_unsealed: bool,
    /// If false, the files are deleted when the last handle is dropped.
    keep: AtomicBool,
}

impl Drop for Inner {
    fn drop(&mut self) {
        if !self.keep.load(Ordering::Acquire)
            && let Err(error) = files::remove_folder(&self.folder)
        {
            tracing::warn!(%error, "deleting an old snapshot failed: it stays until the next start");
        }
    }
}

impl Snapshot {
    /// A snapshot whose files are deleted with the last handle, unless the store keeps it as the newest one. Unless it is
    /// known to be unsealed, it may have values that are sealed with any value key in the keyring.
    pub(crate) fn new(
        manifest: SnapshotManifest,
        folder: PathBuf,
        keyring: Arc<Keyring>,
        is_known_unsealed: bool,
    ) -> Self {
        let is_unsealed = is_known_unsealed || !keyring.has_value_keys();
        Self(Arc::new(Inner { manifest, folder, keyring, is_unsealed, keep: AtomicBool::new(false) }))
    }

    /// Opens the snapshot in a directory that has its final name.
    ///
    /// # Errors
    /// `Corrupt` when files are missing, truncated or damaged, as far as that is visible without reading them completely.
    pub(crate) fn load(folder: PathBuf, keyring: Arc<Keyring>) -> Result<Self, StorageError> {
        let damaged =
            |detail: String| StorageError::corrupt(format!("snapshot {}", folder.display()), detail);
        let manifest = read_manifest(&folder)?.ok_or_else(|| damaged(format!("it has no {MANIFEST}")))?;
        for file in &manifest.files {
            let path = folder.join(&file.name);
            let size = match keyring.files().len(&path) {
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
                size => Some(size.map_err(StorageError::io("read", &path))?),
            };
            if size != Some(file.size) {
                return Err(damaged(format!(
                    "{} is {size:?} bytes long instead of {}",
                    file.name, file.size
                )));
            }
        }
        let snapshot = Self::new(manifest, folder, keyring, false);
        snapshot.keep(true);
        Ok(snapshot)
    }

    /// The manifest for a receiving node, with the value keys if the files may have sealed values.
    pub fn offer(&self) -> SnapshotManifest {
        let keys = if self.is_unsealed() { Vec::new() } else { self.0.keyring.to_send() };
        SnapshotManifest { keys, ..self.0.manifest.clone() }
    }

    /// Decrypts its files. Their bytes on disk are of no use to another node.
    pub fn files(&self) -> &Files {
        self.0.keyring.files()
    }

    pub(crate) fn is_unsealed(&self) -> bool {
        self.0.is_unsealed
    }

    /// The manifest without keys.
    pub fn manifest(&self) -> &SnapshotManifest {
        &self.0.manifest
    }

    /// The directory of its files.
    pub fn folder(&self) -> &Path {
        &self.0.folder
    }

    /// Index of the last log entry in it.
    pub fn index(&self) -> Option<u64> {
        index(&self.0.manifest)
    }

    /// The disk space that only this snapshot uses. Its other files are shared with the state or with another snapshot.
    pub fn unshared_bytes(&self) -> u64 {
        let alone = |file: &&SnapshotFile| {
            fs::metadata(self.0.folder.join(&file.name)).is_ok_and(|there| there.nlink() == 1)
        };
        self.0.manifest.files.iter().filter(alone).map(|file| file.size).sum()
    }

    pub(crate) fn keep(&self, keep: bool) {
        self.0.keep.store(keep, Ordering::Release);
    }

    /// Checksums of the table files by inode. RocksDB never changes such a file, so the next snapshot need not read the files
    /// that both share.
    pub(crate) fn checksums_by_inode(&self) -> BTreeMap<(u64, u64), SnapshotFile> {
        let tables = self.0.manifest.files.iter().filter(|file| is_table(&file.name));
        tables.filter_map(|file| Some((inode(&self.0.folder.join(&file.name)).ok()?, file.clone()))).collect()
    }
}

impl fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Snapshot").field("id", &self.0.manifest.id).field("index", &self.index()).finish()
    }
}

/// Index of the last log entry in a snapshot.
pub(crate) fn index(manifest: &SnapshotManifest) -> Option<u64> {
    Some(manifest.applied.as_ref()?.log_id?.index)
}

/// Reads the manifest in a directory, if there is one.
pub(crate) fn read_manifest(folder: &Path) -> Result<Option<SnapshotManifest>, StorageError> {
    files::read_message(&folder.join(MANIFEST))
}

/// Writes the manifest into a directory, durably.
pub(crate) fn write_manifest(folder: &Path, manifest: &SnapshotManifest) -> Result<(), StorageError> {
    files::write_message(&folder.join(MANIFEST), manifest)
}

/// The identity of a file on disk, independent of its name.
pub(crate) fn inode(path: &Path) -> std::io::Result<(u64, u64)> {
    fs::metadata(path).map(|file| (file.dev(), file.ino()))
}
