//! Reuse of files when another node offers a snapshot. RocksDB never changes a table file, so two snapshots of one node share
//! most of theirs, and a transfer that continues with a newer snapshot need not send them again.
//!
//! | source | reuse |
//! |---|---|
//! | an interrupted transfer of another snapshot | files are moved, including partly received ones |
//! | this node's own newest snapshot | table files are linked |
//!
//! Two files are considered equal when name, size and checksum are equal. `Incoming::finish` reads every file back before it is
//! used. RocksDB also compares the unique id within each table file with its own manifest (`verify_sst_unique_id_in_manifest`),
//! so a different file that happens to have the same checksum does not open.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use dancu_proto::store::{SnapshotFile, SnapshotManifest};

use super::StateStore;
use super::snapshot::{is_table, read_manifest, write_manifest};
use crate::storage::error::StorageError;
use crate::storage::files;
use crate::testing::failpoint::{Failpoint, reached};

/// Leaves a single folder in `incoming/`: that of this manifest, with all its files that are available here.
pub(super) fn prepare(store: &StateStore, manifest: &SnapshotManifest) -> Result<(), StorageError> {
    let incoming = store.incoming_folder();
    let folder = incoming.join(&manifest.id);
    // An unreadable manifest means a new start.
    let is_begun = read_manifest(&folder).is_ok_and(|there| there.as_ref() == Some(manifest));
    if !is_begun {
        files::remove_folder(&folder)?;
        files::create_dir(&folder)?;
        write_manifest(&folder, manifest)?;
        files::fsync_dir(&incoming)?;
        reached(Failpoint::ReceiveBegun);
    }
    // Only once: if a linked file turns out to be damaged, it must be sent, not linked again.
    if let Some(own) = store.snapshot().filter(|_| !is_begun) {
        let tables = own.manifest().files.iter().filter(|file| is_table(&file.name));
        give(tables, own.folder(), manifest, &folder, |from, to| fs::hard_link(from, to))?;
    }
    for name in files::names(&incoming)? {
        if name == manifest.id {
            continue;
        }
        let other = incoming.join(name);
        if let Ok(Some(there)) = read_manifest(&other) {
            give(there.files.iter(), &other, manifest, &folder, |from, to| fs::rename(from, to))?;
        }
        files::remove_folder(&other)?;
    }
    Ok(())
}

/// Moves or links the manifest's files from `from` to `to`, unless they exist there.
fn give<'a>(
    there: impl Iterator<Item = &'a SnapshotFile>,
    from: &Path,
    manifest: &SnapshotManifest,
    to: &Path,
    place: impl Fn(&Path, &Path) -> io::Result<()>,
) -> Result<(), StorageError> {
    let there: BTreeMap<&str, &SnapshotFile> = there.map(|file| (file.name.as_str(), file)).collect();
    for file in &manifest.files {
        let (source, target) = (from.join(&file.name), to.join(&file.name));
        if there.get(file.name.as_str()) != Some(&file) || target.exists() {
            continue;
        }
        match place(&source, &target) {
            // Nothing of it had arrived.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            placed => placed.map_err(StorageError::io("reuse", &source))?,
        }
    }
    Ok(())
}
