//! Crash tests for a node's two stores: the Raft log and the state machine's database. A process that uses the stores is killed
//! at each [`Failpoint`] in turn. The stores are then reopened and compared with their expected contents.
//!
//! 1. From a seed, the parent process generates a sequence of committed log entries, and a script of actions such as appending
//!    entries, applying them, or installing a snapshot. It also creates the snapshots to be installed, and computes the expected
//!    contents of the database after each entry.
//! 2. A child process runs the script on real stores. It records which actions it began, which ones the log acknowledged as
//!    durable, and which ones it completed. It dies by SIGKILL once it has reached the failpoint a given number of times.
//! 3. The parent reopens the stores, once as the child left them and once after a simulated power failure, and checks three
//!    things:
//!    - The log equals the expected log after some action between the last one acknowledged and the last one begun.
//!    - The database has the expected contents after some entry. That entry is no older than the last purged entry, and no newer
//!      than the end of the log or the installed snapshot.
//!    - The current snapshot is the newest one that was created or installed.
//! 4. The parent applies the remaining entries, reopens the stores, and checks them once more.
//!
//! A kill leaves the page cache intact. The simulated power failure discards some unsynced data: any part of the write-ahead log
//! that was written since the last sync, and any part of the snapshot files that were being received.
//!
//! Two effects of a real power failure are not simulated. The first is the loss of a rename whose directory was not synced. The
//! second is the loss of unsynced writes to `raft.mark`, the file that records what the node has acknowledged. That file has its
//! own unit tests in `log::mark`. The chaos tests cover both effects, on disks that lose power.

mod child;
mod recovery;
mod script;

use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rand::{RngExt as _, SeedableRng};
use rand_chacha::ChaCha8Rng;

use self::recovery::Expected;
use self::script::Script;
use crate::storage::log::{LogObserver, LogOptions, LogStore};
use crate::storage::state::tests::copy_folder;
use crate::testing::failpoint::Failpoint;

/// The directory of a run: the node's data in `data`, the other node's snapshots, and the files below.
struct Run(PathBuf);

/// The progress of a script, counted in actions.
#[derive(Clone, Copy, Debug)]
struct Progress {
    /// The number of actions begun.
    begun: u64,
    /// The number of actions up to and including the last one that the log acknowledged.
    acknowledged: u64,
    /// The number of actions completed.
    done: u64,
}

impl Run {
    fn data(&self) -> PathBuf {
        self.0.join("data")
    }

    /// The other node's snapshot at an index.
    fn snapshot(&self, index: u64) -> PathBuf {
        self.0.join(format!("snapshot-{index}"))
    }

    /// The file with [`Progress`] as three numbers.
    fn ledger(&self) -> PathBuf {
        self.0.join("ledger")
    }

    /// The file with the write-ahead log's name and its length at the last sync.
    fn synced(&self) -> PathBuf {
        self.0.join("synced")
    }

    /// The file that records how often each failpoint was reached. It exists once the script has ended.
    fn passes(&self) -> PathBuf {
        self.0.join("passes")
    }

    fn progress(&self) -> Progress {
        let ledger = fs::read(self.ledger()).unwrap_or_default();
        let number = |at: usize| {
            ledger.get(at * 8..at * 8 + 8).map_or(0, |n| u64::from_le_bytes(n.try_into().unwrap()))
        };
        Progress { begun: number(0), acknowledged: number(1), done: number(2) }
    }
}

/// The write-ahead log in use, and its length.
fn newest_wal(data: &Path) -> Option<(PathBuf, u64)> {
    let files = fs::read_dir(data.join("raft")).ok()?.map(|file| file.unwrap().path());
    let newest = files.filter(|path| path.extension().is_some_and(|ending| ending == "log")).max()?;
    let length = fs::metadata(&newest).ok()?.len();
    Some((newest, length))
}

/// Opens the log with one operation per batch, so that a script reaches each failpoint about equally often in every run.
fn open_log(data: &Path, observer: Arc<dyn LogObserver>) -> LogStore {
    let options = LogOptions { batch_ops: 1, ..LogOptions::default() };
    LogStore::open(data, &options, observer).expect("the log opens")
}

/// Where a run is killed: when it reaches a failpoint for the N-th time, or after the last action.
#[derive(Clone, Copy)]
struct Kill(Option<(Failpoint, u64)>);

impl std::fmt::Display for Kill {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.0 {
            Some((point, pass)) => write!(f, "pass {pass} of {}", point.name()),
            None => write!(f, "the end of the script"),
        }
    }
}

/// The data shared by all runs of a seed.
struct Scenario {
    seed: u64,
    script: Script,
    expected: Expected,
    prepared: Run,
    root: tempfile::TempDir,
}

impl Scenario {
    fn new(seed: u64) -> Self {
        let root = tempfile::tempdir_in(folder()).unwrap();
        let prepared = Run(root.path().join("prepared"));
        let script = Script::new(seed);
        let expected = Expected::new(&script, &prepared);
        Self { seed, script, expected, prepared, root }
    }

    /// Starts a process that runs the script in a new directory until it is killed.
    fn run(&self, kill: Kill, number: usize) -> Run {
        let run = Run(self.root.path().join(number.to_string()));
        copy_folder(&self.prepared.0, &run.0);
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--exact", "storage::tests::child::runs_a_script", "--nocapture"]);
        command.env(child::FOLDER, &run.0).env("DANCU_SEED", self.seed.to_string()).stdin(Stdio::null());
        if let Some((point, pass)) = kill.0 {
            command.env("DANCU_FAILPOINT", format!("{}:{pass}", point.name()));
        }
        let output = command.output().unwrap();
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.signal(), Some(9), "until {kill}: {} {text}", output.status);
        run
    }

    /// Kills a process and compares its directory with the model, both as it is and after a simulated power failure.
    fn crash(&self, kill: Kill, number: usize) {
        let run = self.run(kill, number);
        if let Some((point, 1)) = kill.0 {
            assert!(!run.passes().exists(), "{} is never reached", point.name());
        }
        let cut = Run(self.root.path().join(format!("{number}-cut")));
        copy_folder(&run.0, &cut.0);
        let mut rng = ChaCha8Rng::seed_from_u64(self.seed ^ number as u64);
        recovery::lose_power(&cut, &mut rng);
        if let Some((point, _)) = kill.0 {
            recovery::check_swap(&run, point);
        }
        // The simulated power failure may remove nothing, so the unmodified directory is checked only for the first pass.
        let killed = (&run, "killed");
        let first = matches!(kill.0, None | Some((_, 1))).then_some(killed);
        for (run, how) in first.into_iter().chain([(&cut, "without power")]) {
            self.expected.check(&self.script, run, &format!("{how} at {kill}, {:?}", run.progress()));
            fs::remove_dir_all(&run.0).unwrap();
        }
    }
}

/// The directory for runs, in memory if possible. No real power failure occurs, so syncs do not need to reach a disk.
fn folder() -> PathBuf {
    let memory = PathBuf::from("/dev/shm");
    if memory.is_dir() { memory } else { std::env::temp_dir() }
}

#[test]
#[ignore = "slow"]
fn node_killed_at_any_failpoint_keeps_its_promises() {
    let seed = dancu_testkit::seeds::seed();
    let scenario = Scenario::new(seed);
    let whole = scenario.run(Kill(None), 0);
    let passes: Vec<u64> = serde_json::from_slice(&fs::read(whole.passes()).unwrap()).unwrap();
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut kills = vec![Kill(None)];
    let has_own_test =
        |point: &Failpoint| ["backup.", "encryption."].iter().any(|it| point.name().starts_with(it));
    let points = Failpoint::ALL.iter().zip(passes).filter(|(point, _)| !has_own_test(point));
    for (point, passes) in points {
        assert!(passes > 0, "{} is never reached", point.name());
        kills.push(Kill(Some((*point, 1))));
        if passes > 1 {
            kills.push(Kill(Some((*point, rng.random_range(2..=passes)))));
        }
    }
    let next = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(2, usize::from).min(4) {
            scope.spawn(|| {
                loop {
                    let number = next.fetch_add(1, Ordering::SeqCst);
                    let Some(kill) = kills.get(number) else { break };
                    // Run 0 was the one without a kill.
                    scenario.crash(*kill, number + 1);
                }
            });
        }
    });
    println!("{} processes killed, at {} failpoints", kills.len(), Failpoint::ALL.len());
}
