//! Reuses local files when another node offers a snapshot, so that those files need not be transferred. RocksDB never modifies a
//! table file, so two snapshots of one node share most of their files. There are two sources of reusable files:
//!
//! - An interrupted transfer of another snapshot. Its files, including partly received ones, are moved to the new transfer.
//! - This node's own newest snapshot. Its table files are hard-linked into the new transfer.
//!
//! Two files count as equal if their names, sizes and checksums are equal. `Incoming::finish` reads every file back before it is
//! used. RocksDB also checks the unique id in each table file against its own manifest (`verify_sst_unique_id_in_manifest`), so
//! it refuses to open a different file that happens to have the same checksum.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use dancu_proto::store::{SnapshotFile, SnapshotManifest};

use crate::storage::error::StorageError;
use crate::storage::files;
use crate::storage::state::handle::StateStore;
use crate::storage::state::handle::snapshot::{read_manifest, write_manifest};
use crate::storage::verify::is_table;
use crate::testing::failpoint::{Failpoint, reached};

/// Prepares this manifest's directory in `incoming/`, fills it with the files that are available locally, and deletes all other
/// directories there.
pub(crate) fn prepare(store: &StateStore, manifest: &SnapshotManifest) -> Result<(), StorageError> {
    let incoming = store.incoming_folder();
    let folder = incoming.join(&manifest.id);
    // If the stored manifest is unreadable, start over.
    let is_begun = read_manifest(&folder).is_ok_and(|existing| existing.as_ref() == Some(manifest));
    if !is_begun {
        files::remove_folder(&folder)?;
        files::create_dir(&folder)?;
        write_manifest(&folder, manifest)?;
        files::fsync_dir(&incoming)?;
        reached(Failpoint::ReceiveBegun);
    }
    // Link only on the first attempt: if a linked file turns out to be corrupt, it must be sent instead of linked again.
    if let Some(own) = store.snapshot().filter(|_| !is_begun) {
        let tables = own.manifest().files.iter().filter(|file| is_table(&file.name));
        reuse_files(tables, own.folder(), manifest, &folder, |from, to| fs::hard_link(from, to))?;
    }
    for name in files::names(&incoming)? {
        if name == manifest.id {
            continue;
        }
        let other = incoming.join(name);
        if let Ok(Some(existing)) = read_manifest(&other) {
            reuse_files(existing.files.iter(), &other, manifest, &folder, |from, to| fs::rename(from, to))?;
        }
        files::remove_folder(&other)?;
    }
    Ok(())
}

/// Moves or links the manifest's files from `from` to `to`, unless they exist there.
fn reuse_files<'a>(
    existing: impl Iterator<Item = &'a SnapshotFile>,
    from: &Path,
    manifest: &SnapshotManifest,
    to: &Path,
    place: impl Fn(&Path, &Path) -> io::Result<()>,
) -> Result<(), StorageError> {
    let existing: BTreeMap<&str, &SnapshotFile> = existing.map(|file| (file.name.as_str(), file)).collect();
    for file in &manifest.files {
        let (source, target) = (from.join(&file.name), to.join(&file.name));
        if existing.get(file.name.as_str()) != Some(&file) || target.exists() {
            continue;
        }
        match place(&source, &target) {
            // No part of this file had arrived.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            placed => placed.map_err(StorageError::io("reuse", &source))?,
        }
    }
    Ok(())
}
