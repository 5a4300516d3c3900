//! Prepares a generation for fast lookups after it has become the live one. It opens the table files, which reads their indexes,
//! and then loads the `projection`: first the personal ids, and then the summaries.
//!
//! A large database is prepared in the background. Lookups do not wait for that, but take more disk reads until it is done.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};

use dancu_runtime::background::Pace;
use dancu_runtime::reads;
use rocksdb::ReadOptions;

use super::generation::{Generation, RawRow};
use super::projection::Source;
use crate::storage::error::StorageError;
use crate::storage::state::tables::{PERSONAL_IDS, Table};

/// The number of rows that one step loads.
pub(crate) const ROWS_AT_ONCE: usize = 4096;

/// The number of table files that RocksDB opens by itself when it opens a database.
const OPENED_BY_ROCKSDB: usize = 16;

/// The preparation of a generation. Dropping it ends the work and releases the generation.
pub(crate) struct WarmUp {
    /// The number of the generation.
    pub generation: u64,
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

enum Step {
    /// Open the files of a table that contain this key.
    Open(Table, Vec<u8>),
    /// Load the rows of a table from this key on.
    Load(Table, Vec<u8>),
}

impl WarmUp {
    /// Starts the preparation. A small database is prepared when this returns. A failure only makes lookups slower.
    pub fn start(generation: &Arc<Generation>, max_open_files: i32) -> Self {
        let stop = Arc::<AtomicBool>::default();
        let ids = Step::Load(Table::Alias, PERSONAL_IDS.to_vec()).take(generation);
        let summaries = Step::Load(Table::Person, Vec::new()).take(generation);
        // The last step is the first to be taken.
        let mut steps: Vec<_> = summaries.into_iter().chain(ids).collect();
        steps.extend(files_to_open(generation, usize::try_from(max_open_files).unwrap_or(usize::MAX)));
        // Whether the node or this work finds a damaged file first must not depend on the timing of a real thread.
        while dancu_runtime::hooks::is_simulated()
            && let Some(step) = steps.pop()
        {
            steps.extend(step.take(generation));
        }
        let thread = (!steps.is_empty()).then(|| {
            let (generation, stop) = (generation.clone(), stop.clone());
            let work = move || take_all(steps, &generation, &stop);
            let started = thread::Builder::new().name("warm-up".to_owned()).spawn(work);
            started.inspect_err(|error| tracing::warn!(%error, "cannot start a thread: lookups stay slower"))
        });
        Self { generation: generation.number(), stop, thread: thread.and_then(Result::ok) }
    }

    /// Waits until the work has ended.
    pub fn wait(&mut self) {
        // A panic has ended the process.
        drop(self.thread.take().map(JoinHandle::join));
    }
}

impl Drop for WarmUp {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        self.wait();
    }
}

fn take_all(mut steps: Vec<Step>, generation: &Generation, stop: &AtomicBool) {
    let (mut pace, projection) = (Pace::default(), &generation.projection);
    projection.is_loading.store(!projection.is_full(Table::Person), Ordering::Relaxed);
    while let Some(step) = steps.pop() {
        pace.rest_blocking();
        if stop.load(Ordering::Relaxed) {
            return;
        }
        steps.extend(pace.piece(|| step.take(generation)));
    }
    projection.is_loading.store(false, Ordering::Relaxed);
    tracing::info!(people = projection.people(), bytes = projection.bytes(), "loaded the projection");
}

fn files_to_open(generation: &Generation, most: usize) -> Vec<Step> {
    let files = generation.db().live_files().unwrap_or_default();
    if files.len() <= OPENED_BY_ROCKSDB || files.len() > most {
        return Vec::new();
    }
    let step = |file: rocksdb::LiveFile| {
        let table = Table::ALL.into_iter().find(|table| table.name() == file.column_family_name)?;
        Some(Step::Open(table, file.start_key?))
    };
    files.into_iter().filter_map(step).collect()
}

impl Step {
    /// Takes this step, and returns the one that follows from it.
    fn take(self, generation: &Generation) -> Option<Self> {
        let rows = |table, from: &[u8]| {
            let mut options = ReadOptions::default();
            options.fill_cache(false);
            generation.rows_from(table, from, options)
        };
        let next = reads::waiting(|| match self {
            Self::Open(table, key) => rows(table, &key).next().transpose().map(|_| None),
            Self::Load(table, _) if generation.projection.is_full(table) => Ok(None),
            Self::Load(table, from) => load(generation, table, rows(table, &from)),
        });
        next.inspect_err(|error| tracing::warn!(%error, "reading ahead failed: lookups stay slower")).ok()?
    }
}

fn load(
    generation: &Generation,
    table: Table,
    rows: impl Iterator<Item = RawRow>,
) -> Result<Option<Step>, StorageError> {
    for (loaded, row) in rows.enumerate() {
        let (key, value) = row?;
        if table == Table::Alias && !key.starts_with(PERSONAL_IDS) {
            break;
        }
        if loaded == ROWS_AT_ONCE {
            return Ok(Some(Step::Load(table, key.into())));
        }
        generation.projection.put(table, &key, Some(&value), Source::Load);
    }
    if table == Table::Alias {
        generation.projection.mark_ids_loaded();
    }
    Ok(None)
}
