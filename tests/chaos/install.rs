//! Watches a node's disk while it installs a snapshot, and kills the node at a chosen step.

use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, io};

use dancu::cli::lab::fleet::Process;

/// How often to poll the disk.
const POLL: Duration = Duration::from_micros(200);
/// How long to wait for a node to start receiving a snapshot. It does not need one if the leader still has the whole log.
const LIMIT: Duration = Duration::from_secs(10);
/// The name of the first state generation in a new data directory.
const FIRST: &[u8] = b"g000001";

/// The steps of an installation, in order; see `src/store/storage/state/snapshot/install.rs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// The snapshot's files are arriving.
    Receiving,
    /// All files have arrived.
    Received,
    /// The next generation has been created from the files.
    Linked,
    /// The new generation is live.
    Swapped,
}

impl Step {
    /// All of them.
    const ALL: [Self; 4] = [Self::Receiving, Self::Received, Self::Linked, Self::Swapped];

    /// Its name in the report.
    pub fn name(self) -> &'static str {
        match self {
            Self::Receiving => "receiving",
            Self::Received => "received",
            Self::Linked => "installing",
            Self::Swapped => "installed",
        }
    }

    /// The step that a node has reached, given that its data directory started out empty.
    fn reached(data: &Path) -> Option<Self> {
        let state = data.join("state");
        // The file has a checksum beside the name of the live generation, and is never encrypted. It is missing until the node
        // has created its first generation.
        let current = fs::read(state.join("CURRENT")).unwrap_or_default();
        if !current.is_empty() && !current.windows(FIRST.len()).any(|part| part == FIRST) {
            return Some(Self::Swapped);
        }
        let generations = names(&state).iter().filter(|name| name.contains("g0")).count();
        if generations > 1 {
            Some(Self::Linked)
        } else if names(&data.join("snapshots")).iter().any(|name| !name.starts_with('.')) {
            Some(Self::Received)
        } else {
            (!names(&data.join("incoming")).is_empty()).then_some(Self::Receiving)
        }
    }
}

/// Kills and restarts a node that is about to receive a snapshot, once at each step or as soon as possible after it. Returns the
/// steps at which the node was actually killed; empty if it received no snapshot.
///
/// # Errors
/// If the process cannot be killed or started.
pub async fn cut(process: &mut Process) -> io::Result<Vec<Step>> {
    let data = process.config().data_dir.clone();
    let mut cuts = Vec::new();
    for step in Step::ALL {
        let deadline = Instant::now() + LIMIT;
        while Step::reached(&data) < Some(step) {
            if Instant::now() > deadline {
                return Ok(cuts);
            }
            tokio::time::sleep(POLL).await;
        }
        process.kill()?;
        cuts.extend(Step::reached(&data));
        process.start()?;
    }
    cuts.dedup();
    Ok(cuts)
}

fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().filter_map(Result::ok);
    entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}
