//! Creates snapshots of the state machine's database. A snapshot is a durable RocksDB checkpoint with a manifest of its files.
//!
//! A snapshot is created in two steps:
//!
//! 1. The *freeze* step hard-links the database's files into `snapshots/.tmp-<id>/`. No log entries are applied during this step.
//! 2. The *finish* step runs in parallel with the application of new entries. It computes the files' checksums, writes the
//!    manifest (`MANIFEST.dancu`), syncs the directory, and renames it to `snapshots/<id>/`.
//!
//! A RocksDB table file is verified block by block the first time that a snapshot includes it (see `storage::verify`). The same
//! pass computes the file's CRC-32, which is used to detect corruption in later snapshots, in transfers and in backups.
//!
//! The manifest has the sizes and checksums of the files' plaintext, so they are the same on every node.
//!
//! Because the rename comes last, a directory named `snapshots/<id>/` is always complete. A snapshot's files are kept as long as
//! a clone of its [`Snapshot`] exists. Another node can therefore finish copying a snapshot even if a newer snapshot has replaced
//! it.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, fs};

use dancu_encryption::Files;
use dancu_proto::store::{SnapshotFile, SnapshotManifest};
use dancu_runtime::background::Pace;
use rocksdb::checkpoint::Checkpoint;

use super::position::Position;
use super::{Live, StateStore, generation};
use crate::storage::error::StorageError;
use crate::storage::files;
use crate::storage::sealing::Keyring;
use crate::storage::verify;
pub(super) use crate::storage::verify::is_table;
use crate::testing::failpoint::{Failpoint, reached};

/// The name of the manifest, which lists the other files.
pub(super) const MANIFEST: &str = "MANIFEST.dancu";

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
    pub(super) fn new(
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
    pub(super) fn load(folder: PathBuf, keyring: Arc<Keyring>) -> Result<Self, StorageError> {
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

    pub(super) fn is_unsealed(&self) -> bool {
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

    pub(super) fn keep(&self, keep: bool) {
        self.0.keep.store(keep, Ordering::Release);
    }

    /// Checksums of the table files by inode. RocksDB never changes such a file, so the next snapshot need not read the files
    /// that both share.
    fn checksums_by_inode(&self) -> BTreeMap<(u64, u64), SnapshotFile> {
        let tables = self.0.manifest.files.iter().filter(|file| is_table(&file.name));
        tables.filter_map(|file| Some((inode(&self.0.folder.join(&file.name)).ok()?, file.clone()))).collect()
    }
}

impl fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Snapshot").field("id", &self.0.manifest.id).field("index", &self.index()).finish()
    }
}

/// A checkpoint that has no manifest and is not durable yet. It is deleted if it is dropped unfinished.
pub struct Frozen {
    store: StateStore,
    id: String,
    position: Arc<Position>,
    folder: PathBuf,
    is_unsealed: bool,
}

impl StateStore {
    /// Starts a snapshot of the current state. Waits for `apply` and blocks it while RocksDB flushes; [`Frozen::finish`] does
    /// the rest of the work.
    ///
    /// # Errors
    /// Disk failures.
    pub fn freeze(&self) -> Result<Frozen, StorageError> {
        let writer = self.0.writer.lock();
        writer.check()?;
        let Live { generation, position } = self.live();
        let (id, is_unsealed) = (new_id(&position), generation.unsealing.is_done());
        let folder = files::tmp_of(&self.snapshots_folder().join(&id));
        let failed = || StorageError::rocks("create a checkpoint of", generation.path());
        // Without data in a write-ahead log, RocksDB flushes its memtables first.
        let checkpoint = Checkpoint::new(generation.db()).map_err(failed())?;
        checkpoint.create_checkpoint(&folder).map_err(failed())?;
        reached(Failpoint::SnapshotFrozen);
        Ok(Frozen { store: self.clone(), id, position, folder, is_unsealed })
    }

    /// The table files of the state, and those that only its newest snapshot has. Any of them may be deleted at any time.
    ///
    /// # Errors
    /// Those of RocksDB.
    pub fn table_files(&self) -> Result<Vec<PathBuf>, StorageError> {
        let mut all = files::tables_of(self.live().generation.db())?;
        if let Some(snapshot) = self.snapshot() {
            let live: BTreeSet<_> = all.iter().filter_map(|path| inode(path).ok()).collect();
            let tables = snapshot.manifest().files.iter().filter(|file| is_table(&file.name));
            let paths = tables.map(|file| snapshot.folder().join(&file.name));
            all.extend(paths.filter(|path| inode(path).is_ok_and(|inode| !live.contains(&inode))));
        }
        Ok(all)
    }
}

impl Frozen {
    /// Index of the last log entry in it.
    pub fn index(&self) -> Option<u64> {
        self.position.index()
    }

    /// Writes the manifest, makes everything durable, and makes this the store's newest snapshot. The previous one is deleted
    /// with its last reader. May run concurrently with `apply`. On return the log up to [`Frozen::index`] may be purged.
    ///
    /// # Errors
    /// `Corrupt` for a damaged file, and disk failures; nothing is left behind.
    pub fn finish(self) -> Result<Snapshot, StorageError> {
        let checksums_by_inode =
            self.store.snapshot().map(|snapshot| snapshot.checksums_by_inode()).unwrap_or_default();
        let (names, keyring) = (files::names(&self.folder)?, &self.store.0.options.keyring);
        let size = names.iter().filter_map(|name| keyring.files().len(self.folder.join(name)).ok()).sum();
        let (mut listed, mut done) = (Vec::new(), 0);
        for name in names {
            self.store.0.observer.snapshot_progress(Some((done, size)));
            let path = self.folder.join(&name);
            let of_table = || checksums_by_inode.get(&inode(&path).ok()?).cloned();
            let file = match is_table(&name).then(of_table).flatten() {
                Some(file) => SnapshotFile { name, ..file },
                None => {
                    let (size, crc32) = verify::checksum(keyring.files(), &path, &mut Pace::default())
                        .inspect_err(|error| verify::remember(&self.store.0.folder, &path, error))?;
                    SnapshotFile { name, size, crc32 }
                }
            };
            files::sync_file(&path)?;
            done += file.size;
            listed.push(file);
        }
        // RocksDB verifies its own manifest when it opens a database.
        generation::read_applied(&self.folder, keyring)?;
        reached(Failpoint::SnapshotListed);
        let applied = Some(self.position.to_applied());
        let manifest = SnapshotManifest { id: self.id.clone(), applied, files: listed, keys: Vec::new() };
        write_manifest(&self.folder, &manifest)?;
        let folder = self.store.snapshots_folder().join(&self.id);
        files::rename(&self.folder, &folder)?;
        reached(Failpoint::SnapshotNamed);
        let snapshot = Snapshot::new(manifest, folder, keyring.clone(), self.is_unsealed);
        self.store.publish_snapshot(&snapshot);
        Ok(snapshot)
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        self.store.0.observer.snapshot_progress(None);
        // The directory no longer exists if the snapshot was finished. RocksDB may have left its own temporary directory.
        for folder in [self.folder.clone(), self.folder.with_extension("tmp")] {
            if folder.exists()
                && let Err(error) = fs::remove_dir_all(&folder).map_err(StorageError::io("remove", &folder))
            {
                tracing::warn!(%error, "deleting an unfinished snapshot failed: it stays until the next start");
            }
        }
    }
}

/// A unique name for a snapshot.
fn new_id(position: &Position) -> String {
    #[expect(clippy::disallowed_methods, reason = "names a directory of this node")]
    let unique = uuid::Uuid::new_v4().simple();
    let (term, index) = position.log_id.map_or((0, 0), |id| (id.term, id.index));
    format!("{term}-{index}-{unique}")
}

/// Index of the last log entry in a snapshot.
pub(super) fn index(manifest: &SnapshotManifest) -> Option<u64> {
    Some(manifest.applied.as_ref()?.log_id?.index)
}

/// Reads the manifest in a directory, if there is one.
pub(super) fn read_manifest(folder: &Path) -> Result<Option<SnapshotManifest>, StorageError> {
    files::read_message(&folder.join(MANIFEST))
}

/// Writes the manifest into a directory, durably.
pub(super) fn write_manifest(folder: &Path, manifest: &SnapshotManifest) -> Result<(), StorageError> {
    files::write_message(&folder.join(MANIFEST), manifest)
}

/// The identity of a file on disk, independent of its name.
fn inode(path: &Path) -> std::io::Result<(u64, u64)> {
    fs::metadata(path).map(|file| (file.dev(), file.ino()))
}
