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

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use dancu_proto::store::{SnapshotFile, SnapshotManifest};
use dancu_runtime::background::Pace;
use rocksdb::checkpoint::Checkpoint;

use crate::storage::error::StorageError;
use crate::storage::files;
use crate::storage::state::database::generation;
use crate::storage::state::handle::snapshot::{Snapshot, inode, write_manifest};
use crate::storage::state::handle::{Live, StateStore};
use crate::storage::state::tables::position::Position;
use crate::storage::verify;
use crate::storage::verify::is_table;
use crate::testing::failpoint::{Failpoint, reached};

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
