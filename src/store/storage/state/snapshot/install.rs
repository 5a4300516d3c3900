//! Installs a snapshot. The snapshot becomes a new *generation*: a RocksDB database next to the state machine's live database. A
//! single rename then makes the new generation live.
//!
//! Crash tests can kill the process at a named failpoint after each step. In this example, the new generation is `g000002`:
//!
//! ```text
//! failpoint    step that has just completed                                 live generation after a crash
//! Linked       the snapshot's files are linked or copied to .tmp-g000002    old
//! Named        that directory is synced and renamed to g000002              old
//! Opened       g000002 is opened and checked                                old
//! Swapped      the file CURRENT is replaced, and now specifies g000002      new
//! Published    new readers use g000002 (a change in memory only)            new
//! ```
//!
//! The snapshot's own directory stays intact, so a crash before `Swapped` loses no work. At the next start, the node finds that
//! the snapshot is ahead of the live database, and installs it.

use std::path::Path;
use std::{fs, io};

use dancu_defects::{self as defect, Defect};

use crate::storage::error::StorageError;
use crate::storage::state::database::generation;
use crate::storage::state::database::generation::Generation;
use crate::storage::state::handle::snapshot::Snapshot;
use crate::storage::state::handle::{Live, StateStore};
use crate::storage::state::tables::chain::ChainPoints;
use crate::storage::verify::is_table;
use crate::storage::{data_dir, files};
use crate::testing::failpoint::{Failpoint, reached};

impl StateStore {
    /// Replaces the state by a snapshot made or received by this node, and makes it the newest snapshot. Existing views keep
    /// their state. A snapshot that is not ahead of the state has no effect.
    ///
    /// # Errors
    /// `Corrupt` when the files contradict the manifest, or a disk failure. The state on disk is then completely old or
    /// completely new, and this store accepts no more entries.
    pub fn install(&self, snapshot: &Snapshot) -> Result<(), StorageError> {
        let mut writer = self.0.writer.lock();
        writer.check()?;
        let live = self.live();
        if snapshot.index() > live.position.index() {
            let swapped = self.swap(snapshot, &live);
            writer.record_failure(swapped)?;
            writer.earliest_expiry = 0;
        }
        self.publish_snapshot(snapshot);
        reached(Failpoint::InstallPublished);
        Ok(())
    }

    fn swap(&self, snapshot: &Snapshot, old: &Live) -> Result<(), StorageError> {
        let state = self.state_folder();
        let number = old.generation.number() + 1;
        let folder = state.join(generation::name(number));
        let tmp = files::tmp_of(&folder);
        link(snapshot, &tmp)?;
        reached(Failpoint::InstallLinked);
        files::rename(&tmp, &folder)?;
        reached(Failpoint::InstallNamed);
        let new = Generation::open(&state, number, &self.0.rocks, &self.0.options, false)?;
        let position = new.position()?;
        if Some(position.to_applied()) != snapshot.manifest().applied {
            new.delete_when_unused();
            let what = format!("snapshot {}", snapshot.folder().display());
            return Err(StorageError::corrupt(what, "its tables are not at the position in its manifest"));
        }
        if defect::has(Defect::SnapshotWithoutRequests) {
            new.forget_requests()?;
        }
        data_dir::reach_level(&self.0.folder, position.counters.level)?;
        reached(Failpoint::InstallOpened);
        generation::write_current(&state, number)?;
        reached(Failpoint::InstallSwapped);
        old.generation.delete_when_unused();
        // Hashes of the former state say nothing about this one.
        *self.0.points.lock() = ChainPoints::default();
        let unproven = position.index();
        self.go_live(Live { generation: new, position: position.into() }, Vec::new(), unproven);
        Ok(())
    }
}

/// Creates a directory with the snapshot's files. Table files are linked, because they never change; the others are copied,
/// because RocksDB keeps writing to them. Each copy gets a key stream of its own.
fn link(snapshot: &Snapshot, to: &Path) -> Result<(), StorageError> {
    if to.exists() {
        fs::remove_dir_all(to).map_err(StorageError::io("remove", to))?;
    }
    files::create_dir(to)?;
    for file in &snapshot.manifest().files {
        let (source, target) = (snapshot.folder().join(&file.name), to.join(&file.name));
        if is_table(&file.name) {
            fs::hard_link(&source, &target).map_err(StorageError::io("link", &target))?;
        } else {
            let mut source = snapshot.files().open(&source).map_err(StorageError::io("open", &source))?;
            let copied = snapshot.files().create(&target).and_then(|mut copy| {
                io::copy(&mut source, &mut copy)?;
                copy.sync_all()
            });
            copied.map_err(StorageError::io("copy to", &target))?;
        }
    }
    files::fsync_dir(to)
}
