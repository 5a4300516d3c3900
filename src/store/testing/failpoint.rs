//! Failpoints: named points between two disk writes, at which a test can kill the process. As with `kill -9`, no destructors run
//! and nothing more is written. Failpoints are active only in builds with debug assertions, never in a production
//! node. `DANCU_FAILPOINT=NAME:N` kills the process the N-th time that it reaches the point NAME. `storage::tests` kills a
//! process at each point and checks the files that the process leaves behind.

use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use rustix::process::{Signal, getpid, kill_process};

/// Declares the failpoints in one list, so that the tests visit all of them.
macro_rules! failpoints {
    ($($(#[doc = $doc:literal])+ $name:ident = $text:literal,)+) => {
        /// Points at which a process may be killed, each named after the last completed step.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Failpoint {
            $($(#[doc = $doc])+ $name,)+
        }

        impl Failpoint {
            /// All of them, in the order of their numbers.
            pub const ALL: &[Self] = &[$(Self::$name),+];

            /// Its name in `DANCU_FAILPOINT`.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)+
                }
            }
        }
    };
}

failpoints! {
    /// The new content of a small file is on disk, under a temporary name.
    FileWritten = "file.written",
    /// The file has its final name, but the directory is not synced.
    FileNamed = "file.named",
    /// A file or directory of the state has its final name, but the parent directory is not synced.
    StateNamed = "state.named",
    /// A directory of the state was renamed for deletion, but not yet deleted.
    FolderDoomed = "state.doomed",
    /// The log's database is open, and the durability watermark is unchanged.
    LogOpened = "log.opened",
    /// The next write is known, and the watermark was lowered if that write truncates the log.
    LogWriting = "log.writing",
    /// A batch is written, but no caller knows whether it was synced.
    LogWritten = "log.written",
    /// A slot of the watermark is written but not synced.
    MarkWritten = "log.mark-written",
    /// The log and its watermark are on disk, but waiting callers have not been notified.
    LogDurable = "log.durable",
    /// Entries are decided, but none of their rows are written.
    ApplyDecided = "apply.decided",
    /// Their rows are written, but not visible in any view.
    ApplyWritten = "apply.written",
    /// The checkpoint of a snapshot exists under a temporary name.
    SnapshotFrozen = "snapshot.frozen",
    /// Its files are listed and synced, but it has no manifest.
    SnapshotListed = "snapshot.listed",
    /// It is complete, but not yet the newest of the store.
    SnapshotNamed = "snapshot.named",
    /// The directory for a snapshot from another node contains its manifest.
    ReceiveBegun = "receive.begun",
    /// A chunk is written and not synced.
    ReceiveWritten = "receive.written",
    /// All files are synced and verified.
    ReceiveChecked = "receive.checked",
    /// The received snapshot has been moved to this node's own snapshots.
    ReceiveNamed = "receive.named",
    /// The files of the next generation exist under a temporary name.
    InstallLinked = "install.linked",
    /// The generation's directory has its final name.
    InstallNamed = "install.named",
    /// RocksDB opened it, and its content matches the manifest.
    InstallOpened = "install.opened",
    /// It is the live generation on disk.
    InstallSwapped = "install.swapped",
    /// It is the live generation in memory, and the snapshot is the store's newest.
    InstallPublished = "install.published",
    /// A log segment is in the backup, but not yet referenced.
    SegmentArchived = "backup.segment",
    /// The files of a base backup are listed in the backup.
    BaseListed = "backup.listed",
    /// One of these files is in the backup.
    BaseFileArchived = "backup.file",
    /// The base backup is complete.
    BaseArchived = "backup.base",
    /// A base backup was deleted, but its files were not yet.
    BaseForgotten = "backup.forgotten",
    /// One step of rewriting files with the active data key is durable, and others may follow.
    RewriteStep = "encryption.step",
    /// No file needs an old data key, but the keyring still has them.
    RewriteFinished = "encryption.finished",
}

static PASSES: [AtomicU64; Failpoint::ALL.len()] = [const { AtomicU64::new(0) }; Failpoint::ALL.len()];

/// Ends the process here if `DANCU_FAILPOINT` selects this point.
#[inline]
pub fn reached(point: Failpoint) {
    if cfg!(debug_assertions) {
        count_pass(point);
    }
}

fn count_pass(point: Failpoint) {
    static ARMED: OnceLock<Option<(String, u64)>> = OnceLock::new();
    let pass = PASSES[point as usize].fetch_add(1, Ordering::SeqCst) + 1;
    let armed = ARMED.get_or_init(|| {
        let text = std::env::var("DANCU_FAILPOINT").ok()?;
        let (name, pass) = text.split_once(':').expect("DANCU_FAILPOINT is NAME:N");
        assert!(Failpoint::ALL.iter().any(|point| point.name() == name), "no failpoint is called {name}");
        Some((name.to_owned(), pass.parse().expect("DANCU_FAILPOINT is NAME:N")))
    });
    if armed.as_ref().is_some_and(|(name, nth)| name == point.name() && *nth == pass) {
        die();
    }
}

/// How often each point has been reached, in the order of [`Failpoint::ALL`].
pub fn passes() -> Vec<u64> {
    dancu_defects::require_hooks();
    PASSES.iter().map(|passes| passes.load(Ordering::SeqCst)).collect()
}

/// Runs a test in a child process that is killed the `pass`-th time that it reaches a point. The child finds its directory in
/// the environment variable `variable`. Returns whether the test completed before it was killed.
pub fn ends_before(test: &str, (variable, folder): (&str, &Path), point: Failpoint, pass: u32) -> bool {
    dancu_defects::require_hooks();
    let mut process = Command::new(std::env::current_exe().expect("a process has a program"));
    process.args([test, "--exact"]).env(variable, folder);
    let process = process.env("DANCU_FAILPOINT", format!("{}:{pass}", point.name())).output();
    let ended = process.expect("the program of this test runs");
    let text = String::from_utf8_lossy(&ended.stdout);
    assert!(ended.status.success() || ended.status.code().is_none(), "{point:?}:{pass}: {text}");
    ended.status.success()
}

/// Ends the process like `kill -9`.
pub fn die() -> ! {
    kill_process(getpid(), Signal::KILL).expect("a process may kill itself");
    loop {
        std::thread::park();
    }
}
