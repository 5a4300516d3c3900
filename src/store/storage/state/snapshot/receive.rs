//! Receives a snapshot from another node, in file chunks and over any number of connections.
//!
//! The received files are stored in `incoming/<id>/`, next to the manifest, which lists the snapshot's files and their checksums.
//! The length of each file shows how much of it has arrived, so the transfer resumes after a broken connection or a restart. If
//! the sender switches to a different snapshot, the files that both snapshots have in common are kept (see the `reuse` module).
//! At the end, every file is read back and checked against the manifest. A file that does not match is deleted and requested
//! again.
//!
//! The chunks are plaintext, and this node encrypts them with its active data key. A resumed transfer continues a file with the
//! same content, so no key stream ever covers two different texts. A file that starts over is a new file with a new key stream.

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::{fmt, fs, mem};

use dancu_encryption::{File, Files};
use dancu_proto::store::SnapshotManifest;
use dancu_runtime::background::{Pace, SYNC_EVERY};

use super::reuse;
use crate::storage::error::StorageError;
use crate::storage::state::handle::StateStore;
use crate::storage::state::handle::snapshot::{self, MANIFEST, Snapshot, read_manifest};
use crate::storage::{files, verify};
use crate::testing::failpoint::{Failpoint, reached};

/// Maximum number of keys with a snapshot.
const KEYS_MAX: usize = 1 << 16;

/// Maximum number of files of a snapshot.
const FILES_MAX: usize = 1 << 20;

/// The reason why a transfer cannot continue. Except for `Storage`, these are harmless for both nodes.
#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    /// The manifest is invalid.
    #[error("the offered snapshot is refused: {0}. Nothing was written")]
    Refused(String),
    /// Another transfer to this node started after this one.
    #[error("a later transfer replaced this one; the received data is kept for it")]
    Superseded,
    /// A chunk does not start at the current end of its file, or extends beyond the file's size.
    #[error(
        "file {file} has {have} of {size} bytes here, but received a chunk of {length} bytes for offset {offset}"
    )]
    Misplaced {
        /// Position of the file in the manifest.
        file: usize,
        /// Bytes present.
        have: u64,
        /// The expected size of the file.
        size: u64,
        /// The offset of the chunk.
        offset: u64,
        /// The length of the chunk.
        length: usize,
    },
    /// Files differ from the manifest. They were deleted and must be sent again.
    #[error("files of the snapshot arrived incomplete or damaged and must be sent again: {}", .0.join(", "))]
    Damaged(Vec<String>),
    /// A fault of this node's disk.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// A snapshot being received. When dropped, the received data is kept for the next attempt.
pub struct Incoming {
    store: StateStore,
    /// The number of this transfer; only the last one may write.
    turn: u64,
    folder: PathBuf,
    manifest: SnapshotManifest,
    /// Bytes of each file present.
    have: Vec<u64>,
    /// The last file written, with its position in the manifest.
    open: Option<(usize, File)>,
    /// Throttles receiving and verifying files. The default is the pace of optional background work.
    pub pace: Pace,
}

impl StateStore {
    /// Starts to receive a snapshot from another node, or resumes an earlier transfer of it. Any other transfer to this node
    /// ends with `Superseded`.
    ///
    /// # Errors
    /// `Refused` for an invalid manifest, or a disk failure.
    pub fn receive(&self, mut manifest: SnapshotManifest) -> Result<Incoming, ReceiveError> {
        check(&manifest, self.0.options.max_snapshot_bytes).map_err(ReceiveError::Refused)?;
        if self.snapshots_folder().join(&manifest.id).exists() {
            return Err(ReceiveError::Refused("this node already has it".to_owned()));
        }
        let mut last_turn = self.0.incoming_turn.lock();
        // Store the value keys first, so that no value is ever on this disk without its key. The lock keeps them from being deleted
        // before the transfer has a directory. Remove them from the manifest, which is stored in plaintext.
        self.0.options.keyring.import(&mem::take(&mut manifest.keys))?;
        *last_turn += 1;
        reuse::prepare(self, &manifest)?;
        let (turn, folder) = (*last_turn, self.incoming_folder().join(&manifest.id));
        let have = self.received_lengths(&manifest)?;
        Ok(Incoming { store: self.clone(), turn, folder, manifest, have, open: None, pace: Pace::default() })
    }

    /// The snapshot whose transfer to this node was interrupted, if any, and the bytes of each of its files that have
    /// arrived. Blocks.
    #[doc(hidden)]
    pub fn partly_received(&self) -> Result<Option<(SnapshotManifest, Vec<u64>)>, StorageError> {
        let _no_transfer = self.0.incoming_turn.lock();
        let incoming = self.incoming_folder();
        // A transfer with an unreadable manifest starts over.
        let names = files::names(&incoming)?;
        let manifests = names.iter().filter_map(|name| read_manifest(&incoming.join(name)).ok()?);
        let Some(manifest) = manifests.max_by_key(snapshot::index) else { return Ok(None) };
        let have = self.received_lengths(&manifest)?;
        Ok(Some((manifest, have)))
    }

    fn received_lengths(&self, manifest: &SnapshotManifest) -> Result<Vec<u64>, StorageError> {
        let folder = self.incoming_folder().join(&manifest.id);
        manifest
            .files
            .iter()
            .map(|file| received_len(self.files(), &folder.join(&file.name), file.size))
            .collect()
    }
}

impl Incoming {
    pub fn manifest(&self) -> &SnapshotManifest {
        &self.manifest
    }

    /// Bytes of each file already present, in the manifest's order. The sender continues from there.
    pub fn have(&self) -> &[u64] {
        &self.have
    }

    /// True if every file has its full length.
    pub fn is_whole(&self) -> bool {
        self.manifest.files.iter().zip(&self.have).all(|(file, have)| file.size == *have)
    }

    /// Appends a chunk to the file at index `file` of the manifest. Syncs the file every [`SYNC_EVERY`] bytes.
    ///
    /// # Errors
    /// `Misplaced`, `Superseded`, or a disk failure. The received data stays intact.
    pub fn write(&mut self, file: usize, offset: u64, bytes: &[u8]) -> Result<(), ReceiveError> {
        let size = self.manifest.files.get(file).map_or(0, |file| file.size);
        let have = self.have.get(file).copied().unwrap_or(0);
        let length = bytes.len();
        if offset != have || length as u64 > size - have {
            return Err(ReceiveError::Misplaced { file, have, size, offset, length });
        }
        let store = self.store.clone();
        let turn = store.0.incoming_turn.lock();
        if *turn != self.turn {
            return Err(ReceiveError::Superseded);
        }
        if self.open.as_ref().is_none_or(|(open, _)| *open != file) {
            self.open = Some((file, self.open(file)?));
        }
        if let Some((_, opened)) = &self.open {
            let written = opened.write_all_at(bytes, offset);
            let end = offset + length as u64;
            let is_due = offset / SYNC_EVERY as u64 != end / SYNC_EVERY as u64;
            let written = written.and_then(|()| if is_due { opened.sync_data() } else { Ok(()) });
            written.map_err(StorageError::io("write", &self.path(file)))?;
            reached(Failpoint::ReceiveWritten);
        }
        self.have[file] += length as u64;
        Ok(())
    }

    /// Checks every file against the manifest, makes everything durable, and returns the snapshot for installation. If the
    /// snapshot is not installed, its files are deleted when the handle is dropped.
    ///
    /// # Errors
    /// `Damaged` for files that differ or are incomplete. They are deleted, [`Incoming::have`] shows that, and the transfer may
    /// continue. `Superseded`, or a disk failure.
    pub fn finish(&mut self) -> Result<Snapshot, ReceiveError> {
        let store = self.store.clone();
        let turn = store.0.incoming_turn.lock();
        if *turn != self.turn {
            return Err(ReceiveError::Superseded);
        }
        self.open = None;
        let mut damaged = Vec::new();
        for file in 0..self.manifest.files.len() {
            if !self.check_file(file)? {
                damaged.push(self.manifest.files[file].name.clone());
            }
        }
        if !damaged.is_empty() {
            return Err(ReceiveError::Damaged(damaged));
        }
        files::fsync_dir(&self.folder)?;
        reached(Failpoint::ReceiveChecked);
        let folder = store.snapshots_folder().join(&self.manifest.id);
        files::rename(&self.folder, &folder)?;
        files::fsync_dir(&store.incoming_folder())?;
        reached(Failpoint::ReceiveNamed);
        Ok(Snapshot::new(self.manifest.clone(), folder, store.0.options.keyring.clone(), false))
    }

    /// Syncs a file and reads it back; deletes it if it differs from the manifest.
    fn check_file(&mut self, file: usize) -> Result<bool, StorageError> {
        let path = self.path(file);
        let listed = &self.manifest.files[file];
        let opened = self.open(file)?;
        opened.sync_all().map_err(StorageError::io("sync", &path))?;
        // Verify the blocks too: an earlier release may have computed the CRC of a file that was already corrupt.
        match verify::checksum(self.store.files(), &path, &mut self.pace) {
            Ok(found) if found == (listed.size, listed.crc32) => return Ok(true),
            Ok(_) => {}
            Err(StorageError::Corrupt { detail, .. }) => {
                tracing::warn!(
                    file = listed.name,
                    detail,
                    "a received table file is damaged. If this repeats, the sender's copy is"
                );
            }
            Err(error) => return Err(error),
        }
        fs::remove_file(&path).map_err(StorageError::io("remove", &path))?;
        self.have[file] = 0;
        Ok(false)
    }

    fn open(&self, file: usize) -> Result<File, StorageError> {
        let path = self.path(file);
        self.store.files().append(&path).map_err(StorageError::io("open", &path))
    }

    fn path(&self, file: usize) -> PathBuf {
        self.folder.join(&self.manifest.files[file].name)
    }
}

impl fmt::Debug for Incoming {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Incoming").field("id", &self.manifest.id).field("turn", &self.turn).finish()
    }
}

/// The number of bytes of a file that have been received. Deletes a file that is longer than `size`, has a damaged header, or is
/// not under the active key. So a received snapshot never needs an older key, and no plaintext is added to an unencrypted file.
fn received_len(files: &Files, path: &Path, size: u64) -> Result<u64, StorageError> {
    if !path.try_exists().map_err(StorageError::io("look at", path))? {
        return Ok(0);
    }
    let found = files.open(path).and_then(|file| Ok((file.key(), file.len()?)));
    match found.map_err(StorageError::io("look at", path)) {
        Ok((key, length)) if key == files.active_key() && length <= size => Ok(length),
        Ok(_) | Err(StorageError::Corrupt { .. }) => {
            fs::remove_file(path).map(|()| 0).map_err(StorageError::io("remove", path))
        }
        Err(error) => Err(error),
    }
}

/// Validates a manifest from another node. This matters because the manifest determines file names on this node.
pub(crate) fn check(manifest: &SnapshotManifest, bytes_max: u64) -> Result<(), String> {
    if !is_plain_name(&manifest.id) {
        return Err("its id is not a plain name".to_owned());
    }
    if snapshot::index(manifest).is_none() {
        return Err("it has no log entry".to_owned());
    }
    if manifest.files.is_empty() || manifest.files.len() > FILES_MAX {
        return Err(format!("it has {} files; allowed are 1 to {FILES_MAX}", manifest.files.len()));
    }
    if manifest.keys.len() > KEYS_MAX {
        return Err(format!("it comes with {} keys; at most {KEYS_MAX} are allowed", manifest.keys.len()));
    }
    let mut names: Vec<_> = manifest.files.iter().map(|file| file.name.as_str()).collect();
    if let Some(name) = names.iter().find(|name| !is_plain_name(name) || **name == MANIFEST) {
        return Err(format!("{name:?} is not allowed as the name of a file"));
    }
    names.sort_unstable();
    if names.windows(2).any(|pair| pair[0] == pair[1]) {
        return Err("two of its files have the same name".to_owned());
    }
    let total = manifest.files.iter().fold(0_u64, |total, file| total.saturating_add(file.size));
    if total > bytes_max {
        return Err(format!("it has {total} bytes; this node accepts at most {bytes_max}"));
    }
    Ok(())
}

/// True if the name has 1 to 200 letters, digits, `.`, `_` and `-`, and does not begin with a dot. Such a name cannot escape its
/// directory.
fn is_plain_name(name: &str) -> bool {
    let character = |c: u8| c.is_ascii_alphanumeric() || matches!(c, b'.' | b'_' | b'-');
    (1..=200).contains(&name.len()) && !name.starts_with('.') && name.bytes().all(character)
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::{Applied, LogId, SnapshotFile};

    use super::*;

    fn manifest(id: &str, names: &[&str], size: u64) -> SnapshotManifest {
        let file = |name: &&str| SnapshotFile { name: (*name).to_owned(), size, crc32: 0 };
        let applied =
            Applied { log_id: Some(LogId { term: 1, leader_id: 1, index: 1 }), ..Applied::default() };
        SnapshotManifest {
            id: id.to_owned(),
            applied: Some(applied),
            files: names.iter().map(file).collect(),
            keys: Vec::new(),
        }
    }

    #[test]
    fn manifest_cannot_reach_outside_its_folder() {
        assert_eq!(check(&manifest("1-2-ab", &["000012.sst", "CURRENT"], 5), 10), Ok(()));
        for id in ["", "..", ".tmp-1", "a/b", "a\\b", "a\0", "é", &"x".repeat(201)] {
            assert!(check(&manifest(id, &["f"], 1), 10).is_err(), "{id:?}");
        }
        for name in ["", "..", "../raft.mark", "/etc/passwd", ".tmp-a", MANIFEST, "a b"] {
            assert!(check(&manifest("id", &[name], 1), 10).is_err(), "{name:?}");
        }
        assert!(check(&manifest("id", &["a", "b", "a"], 1), 10).is_err());
        assert!(check(&manifest("id", &["a", "b"], 6), 10).is_err());
        assert!(check(&manifest("id", &["a", "b"], u64::MAX), 10).is_err());
        assert!(check(&manifest("id", &[], 1), 10).is_err());
        assert!(check(&SnapshotManifest { applied: None, ..manifest("id", &["a"], 1) }, 10).is_err());
    }
}
