//! Opens the state machine's storage: finds the live database and the newest snapshot, and deletes unfinished files.

use parking_lot::{Mutex, RwLock};
use std::path::Path;
use std::sync::Arc;

use tokio::sync::watch;

use crate::storage::error::StorageError;
use crate::storage::sealing::Keyring;
use crate::storage::state::database::generation::Generation;
use crate::storage::state::database::options::{StateObserver, StateOptions};
use crate::storage::state::database::{generation, options};
use crate::storage::state::handle::outgoing::Outgoing;
use crate::storage::state::handle::snapshot::Snapshot;
use crate::storage::state::handle::{AppliedMark, Inner, Live, StateStore, snapshot};
use crate::storage::{data_dir, files};

impl StateStore {
    /// Opens the state in a data directory, or creates an empty one. Deletes the remains of an interrupted snapshot, transfer or
    /// installation, and installs the newest snapshot if it is ahead of the state. A directory must have only one open store.
    /// Across processes, the data directory's lock ensures that.
    ///
    /// # Errors
    /// `Corrupt` or `Format` for unusable files, and disk failures.
    pub fn open(
        data_folder: &Path,
        options: &StateOptions,
        observer: Arc<dyn StateObserver>,
    ) -> Result<Self, StorageError> {
        let [state, snapshots, incoming] = ["state", "snapshots", "incoming"].map(|it| data_folder.join(it));
        for folder in [&state, &snapshots, &incoming] {
            files::create_dir(folder)?;
            files::clean(folder)?;
        }
        files::fsync_dir(data_folder)?;
        let rocks = options::rocks(options);
        let generation = open_generation(&state, &rocks, options)?;
        let live = Live { position: generation.position()?.into(), generation };
        data_dir::reach_level(data_folder, live.position.counters.level)?;
        let snapshots = complete_snapshots(&snapshots, &options.keyring)?;
        let outgoing = Outgoing::open(data_folder, &snapshots)?;
        let newest = keep_newest(snapshots);
        let store = Self(Arc::new(Inner {
            folder: data_folder.to_owned(),
            options: options.clone(),
            rocks,
            observer,
            warm_up: Mutex::default(),
            live: RwLock::new(live.clone()),
            writer: Mutex::default(),
            mark: watch::Sender::new(AppliedMark::default()),
            points: Mutex::default(),
            newest: Mutex::new(newest.clone()),
            outgoing,
            incoming_turn: Mutex::new(0),
        }));
        let unproven = live.position.index();
        store.go_live(live, Vec::new(), unproven);
        if let Some(snapshot) = newest {
            store.install(&snapshot)?;
        }
        Ok(store)
    }
}

/// Opens the live generation, or creates the first one; deletes all others.
fn open_generation(
    state: &Path,
    rocks: &options::Rocks,
    options: &StateOptions,
) -> Result<Arc<Generation>, StorageError> {
    let current = generation::read_current(state)?;
    generation::remove_stale(state, current)?;
    if let Some(number) = current {
        return Generation::open(state, number, rocks, options, false);
    }
    let first = Generation::open(state, 1, rocks, options, true)?;
    generation::write_current(state, 1)?;
    Ok(first)
}

/// Loads the complete snapshots and deletes all others.
fn complete_snapshots(snapshots: &Path, keyring: &Arc<Keyring>) -> Result<Vec<Snapshot>, StorageError> {
    let mut complete = Vec::new();
    for name in files::names(snapshots)? {
        let folder = snapshots.join(name);
        if snapshot::read_manifest(&folder)?.is_some() {
            complete.push(Snapshot::load(folder, keyring.clone())?);
        } else {
            files::remove_folder(&folder)?;
        }
    }
    Ok(complete)
}

/// Returns the newest snapshot. Each of the others is deleted, at once or when its last delivery ends.
fn keep_newest(mut snapshots: Vec<Snapshot>) -> Option<Snapshot> {
    snapshots.sort_by_key(Snapshot::index);
    let newest = snapshots.pop();
    for older in snapshots {
        older.keep(false);
    }
    newest
}
