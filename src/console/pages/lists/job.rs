//! The list that a console compares, from its upload until the clerk is done: at most one.
//!
//! ```text
//! open -> running -> done           the copy can be downloaded
//!           |   ^
//!           v   |                   without a connection it tries again by itself, and then waits for the clerk
//!         stopped
//! ```
//!
//! List and copy are in a folder that only this user can read. It is deleted with the job: when the clerk is done or chooses another
//! list, and when the console ends.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use dancu_client::Client;
use dancu_lists::check::{Finding, Format, List, Progress, Summary, compare, person};
use dancu_lists::import::{Corrections, Understood};
use dancu_proto::registry::{Person, ReadOptions};
use dancu_ui::Failure;
use dancu_ui::language::told;
use parking_lot::Mutex;
use tempfile::TempDir;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use crate::frame::Reader;

/// Attempts while no node answers. They take some minutes.
const ATTEMPTS: u32 = 20;

/// The most seconds between two of them.
const PAUSE: u64 = 15;

/// The list of the console.
#[derive(Default)]
pub struct Desk(Mutex<Option<Arc<Job>>>);

impl Desk {
    /// The present job.
    pub fn job(&self) -> Option<Arc<Job>> {
        self.0.lock().clone()
    }

    /// Ends the present job, and begins another one if there is any.
    pub fn replace(&self, next: Option<Job>) {
        let mut job = self.0.lock();
        if let Some(ended) = std::mem::replace(&mut *job, next.map(Arc::new)) {
            ended.end();
        }
    }
}

/// A list and what became of it.
pub struct Job {
    folder: TempDir,
    list: PathBuf,
    copy: PathBuf,
    /// Its columns by their titles; none for JSON.
    pub columns: Vec<Understood>,
    /// What the clerk said of them before the first attempt.
    corrections: OnceLock<Corrections>,
    /// Its length in bytes.
    pub length: u64,
    state: Mutex<State>,
    ended: CancellationToken,
}

/// How far a job is.
#[derive(Clone)]
pub enum State {
    /// The clerk looks at the columns.
    Open,
    /// The register is asked. The text says why no node answers at the moment.
    Running(Progress, Option<String>),
    /// It ended early, for this reason.
    Stopped(Progress, String),
    /// The copy is written.
    Done(Arc<Checked>),
}

/// What the register says of the list.
pub struct Checked {
    /// The counts.
    pub summary: Summary,
    /// Rows that need attention, the most urgent first.
    pub rows: Vec<Checkable>,
}

/// A row that needs attention.
pub struct Checkable {
    /// What the register says.
    pub finding: Finding,
    /// Its sheet, empty if there is only one, and its line there.
    pub place: (String, u64),
    /// What the list says; none for a row that cannot be read.
    pub person: Option<Person>,
}

/// A new folder for a list.
///
/// # Errors
/// If this machine has no room for it.
pub fn folder() -> std::io::Result<TempDir> {
    tempfile::Builder::new().prefix("dancu-").permissions(Permissions::from_mode(0o700)).tempdir()
}

impl Job {
    /// Reads the columns of a list in its folder.
    ///
    /// # Errors
    /// Why it cannot be compared, in the reader's language.
    pub async fn open(folder: TempDir, list: PathBuf, reader: Reader) -> Result<Self, String> {
        let read = move || {
            let opened =
                reader.write(|| List::open(&list, None).map_err(|why| without(&why, folder.path())))?;
            Ok(Self {
                copy: Format::of_list(&opened).beside(&list),
                folder,
                list,
                length: opened.source.length().unwrap_or_default(),
                columns: opened.columns,
                corrections: OnceLock::new(),
                state: Mutex::new(State::Open),
                ended: CancellationToken::new(),
            })
        };
        spawn_blocking(read).await.map_err(|panic| panic.to_string())?
    }

    /// The name of the list.
    pub fn name(&self) -> String {
        self.list.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// The list with the results.
    pub fn copy(&self) -> &Path {
        &self.copy
    }

    /// How far it is.
    pub fn state(&self) -> State {
        self.state.lock().clone()
    }

    /// Changes the state, unless the change gives none. Says whether it did.
    fn set(&self, change: impl FnOnce(&State) -> Option<State>) -> bool {
        let mut state = self.state.lock();
        let Some(next) = change(&state) else { return false };
        *state = next;
        true
    }

    /// Asks the register, unless it is being asked. Findings of an earlier attempt stay, and so do its corrections.
    pub fn start(self: Arc<Self>, client: Client, reader: Reader, corrections: Corrections) {
        self.corrections.get_or_init(|| corrections);
        let starts = self.set(|state| match state {
            State::Open => Some(State::Running(Progress::default(), None)),
            State::Stopped(progress, _) => Some(State::Running(*progress, None)),
            State::Running(..) | State::Done(_) => None,
        });
        if starts {
            // One thread for everything, because the language of a text is that of its thread.
            let runtime = Handle::current();
            let run = move || {
                let ended = self.ended.clone();
                reader.write(|| runtime.block_on(ended.run_until_cancelled(self.run(client))))
            };
            drop(spawn_blocking(run));
        }
    }

    async fn run(&self, client: Client) {
        let (mut attempts, mut rows) = (0, 0);
        loop {
            let failure = match self.attempt(client.clone()).await {
                Ok(checked) => {
                    self.set(|_| Some(State::Done(Arc::new(checked))));
                    return;
                }
                Err(failure) => failure,
            };
            let State::Running(progress, _) = self.state() else { return };
            if progress.rows > rows {
                (attempts, rows) = (0, progress.rows);
            }
            let why = without(&failure, self.folder.path());
            attempts += 1;
            if attempts == ATTEMPTS || !matches!(failure, Failure::Unavailable(_)) {
                self.set(|_| Some(State::Stopped(progress, why)));
                return;
            }
            self.set(|_| Some(State::Running(progress, Some(why))));
            tokio::time::sleep(Duration::from_secs(PAUSE.min(1 << attempts))).await;
        }
    }

    async fn attempt(&self, client: Client) -> Result<Checked, Failure> {
        let list = List::corrected(&self.list, None, self.corrections.get_or_init(Corrections::new))?;
        let reader = list.source.reader();
        let mut summary =
            compare(list, &self.copy, client, ReadOptions::default(), |now| self.tell(now)).await?;
        let urgent = summary.outcomes().filter(|(outcome, ..)| outcome.needs_attention());
        let findings: Vec<Finding> = urgent.flat_map(|(_, _, kept)| kept).cloned().collect();
        let rows = findings.into_iter().map(|finding| {
            let row = summary.take(&finding);
            let person = row.and_then(|row| person(&reader, row).ok()).map(|(person, _)| person);
            Checkable { place: reader.place(finding.line), finding, person }
        });
        let rows = rows.collect();
        Ok(Checked { rows, summary })
    }

    /// An attempt begins with the rows of the one before. Only further ones show that nodes answer again.
    fn tell(&self, now: Progress) {
        self.set(|state| match state {
            State::Running(before, Some(_)) if now.rows <= before.rows => None,
            _ => Some(State::Running(now, None)),
        });
    }

    /// Ends it, and deletes everything. What still runs can write nothing more.
    fn end(&self) {
        self.ended.cancel();
        // If a file is just being made, the folder is deleted when the last task has ended.
        drop(std::fs::remove_dir_all(self.folder.path()));
    }
}

/// A failure in the reader's language, which names the list as the clerk does.
fn without(failure: &Failure, folder: &Path) -> String {
    told(&failure.to_string()).replace(&format!("{}/", folder.display()), "")
}
