//! Log compaction: decides when this node takes a snapshot, and how much of the log it purges
//! afterward.
//!
//! openraft's own policy counts entries and ignores their size, although one entry of an import
//! holds hundreds of people's records. This file applies these rules instead:
//!
//! - Every node keeps the last `raft.keep_entries` entries before its snapshot. It keeps fewer if
//!   their size exceeds half of `raft.snapshot_every_mb`.
//! - A central node also keeps the log of the last [`MAX_AGE`], whether or not it leads. No node
//!   tracks what the others lack, so a lagging node can catch up from any leader.
//! - The node around this crate may need further entries, as it does for a backup.
//! - What the last two rules keep is limited by a *budget*: `raft.catch_up_mb`, or the free disk
//!   space if that is less. The oldest entries go first.
//! - While a node takes a snapshot, it cannot apply entries until RocksDB has flushed its
//!   memtables. To keep that pause short, most of the data is flushed beforehand. Snapshots are
//!   also staggered, so that the nodes never all pause at the same entry.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::NodeRole;
use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine::{self, disk_space, now_ms};
use openraft::async_runtime::watch::WatchReceiver;
use tokio::sync::watch;
use tokio::time::Instant;

use super::Replication;
use super::supplier::Supplier;
use crate::context::{Context, upgrade_after};
use crate::replication::log_age;

/// The interval between checks.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Number of size samples per snapshot interval or budget, which determines how precisely the log's
/// size is known.
const SAMPLES: u64 = 16;

/// How long a central node keeps its log. A snapshot of the whole country takes a week on the
/// slowest supported link, and its receiver then needs the log of that week. The log holds personal
/// data, so it is not kept forever.
const MAX_AGE: Duration = Duration::from_hours(14 * 24);

/// The interval at which the log is searched for entries that are older than [`MAX_AGE`].
const AGE_INTERVAL: Duration = Duration::from_hours(1);

/// Returns the last entry that the node around this crate no longer needs, if there is one.
pub type UnneededLog = Box<dyn Fn() -> Option<u64> + Send + Sync>;

/// Starts the task; it ends with the context.
pub fn start(
    context: &Arc<Context>,
    replication: &Replication,
    config: &NodeConfig,
    unneeded_log: UnneededLog,
) {
    let limits = Limits {
        every_entries: config.raft.snapshot_every_entries,
        every_bytes: config.raft.snapshot_every_mb << 20,
        keep_entries: config.raft.keep_entries,
        catch_up_bytes: config.raft.catch_up_mb << 20,
    };
    #[cfg(debug_assertions)]
    let limits =
        Limits { catch_up_bytes: limits.catch_up_bytes.min(crate::engine::hooks::log_budget()), ..limits };

    let upto = |index: Option<u64>| index.map_or(0, |index| context.log.bytes_upto(index));
    let all = upto(context.log.last().map(|id| id.index));
    let now = log_status(context, all);
    let initial = InitialLog {
        purged: context.log.purged().map(|id| id.index),
        upto_snapshot: upto(now.snapshot).min(all),
        all,
    };

    let trimming = Trimming::new(limits, &now, initial);
    let task = Task {
        trimming,
        supplier: replication.supplier.clone(),
        purge_upto: replication.purge_upto.clone(),
        unneeded_log,
        data_dir: config.data_dir.clone(),
    };
    tokio::spawn(trim_log(Arc::downgrade(context), task));
}

/// The configured limits.
#[derive(Clone, Copy)]
struct Limits {
    every_entries: u64,
    every_bytes: u64,
    keep_entries: u64,
    catch_up_bytes: u64,
}

impl Limits {
    /// The bytes between two size samples.
    fn step(&self) -> u64 {
        (self.every_bytes.min(self.catch_up_bytes) / SAMPLES).max(1)
    }
}

/// The log as it was when this node started. Sizes are in bytes.
#[derive(Clone, Copy, Default)]
struct InitialLog {
    purged: Option<u64>,
    upto_snapshot: u64,
    all: u64,
}

/// The current state of the log.
#[derive(Clone, Copy)]
struct LogStatus {
    applied: Option<u64>,
    snapshot: Option<u64>,
    /// The newest snapshot that openraft knows of. It learns of a snapshot after the store does,
    /// and until then ignores a request to purge the entries in it.
    raft_snapshot: Option<u64>,
    /// The bytes that were in the log when this node started, plus those appended since.
    logged: u64,
    /// This node's position among the members, and the number of members. Used to stagger
    /// snapshots.
    turn: (u64, u64),
}

struct Trimming {
    limits: Limits,
    initial: InitialLog,
    samples: SizeSamples,
    snapshot: Option<u64>,
    /// Bytes logged when the last snapshot was first seen; `None` for one from before this node
    /// started.
    logged_at_snapshot: Option<u64>,
    /// True while a snapshot is being made.
    snapshot_requested: bool,
    /// The entry up to which a purge was requested. openraft may take a while to carry it out.
    purged: Option<u64>,
}

impl Trimming {
    /// The state at the start of the node.
    fn new(limits: Limits, now: &LogStatus, initial: InitialLog) -> Self {
        let snapshot = (now.snapshot.max(initial.purged), initial.upto_snapshot);
        Self {
            limits,
            initial,
            samples: SizeSamples([(initial.purged, 0), snapshot, (now.applied, now.logged)].into()),
            snapshot: now.snapshot,
            logged_at_snapshot: None,
            snapshot_requested: false,
            purged: None,
        }
    }

    /// True when a snapshot is due.
    fn is_due(&mut self, now: &LogStatus) -> bool {
        self.samples.record(now.applied, now.logged, self.limits.step());
        if now.snapshot != self.snapshot {
            self.snapshot = now.snapshot;
            self.logged_at_snapshot = Some(now.logged);
            self.snapshot_requested = false;
        }

        let (position, members) = now.turn;
        // By entries, each node's snapshots fall on fixed indexes, regardless of which node built
        // the last snapshot.
        let every = self.limits.every_entries;
        let in_snapshot = entry_count(now.snapshot);
        let next_due = in_snapshot + every - (in_snapshot + every * position / members) % every;

        // By bytes, nodes that start together begin at different offsets.
        let bytes_since = match self.logged_at_snapshot {
            Some(begin) => now.logged - begin,
            None => now.logged - self.initial.upto_snapshot + self.limits.every_bytes * position / members,
        };

        entry_count(now.applied) >= next_due || bytes_since >= self.limits.every_bytes
    }

    /// The last entry that every node may purge.
    fn purgeable(&self, now: &LogStatus) -> Option<u64> {
        let snapshot = now.snapshot.min(now.raft_snapshot)?;
        let by_entries = snapshot.checked_sub(self.limits.keep_entries);
        by_entries.max(self.samples.before(snapshot, self.limits.every_bytes / 2))
    }

    /// The last entry that does not fit into the budget.
    fn over_budget(&self, now: &LogStatus, free_bytes: u64) -> Option<u64> {
        let budget = self.limits.catch_up_bytes.min(free_bytes);
        let excess = now.logged.checked_sub(budget)?;
        // Rounded down, so that a full log is purged in batches and not at every check.
        let batch = (budget / SAMPLES).clamp(1, self.limits.step());
        self.samples.entry_at(excess - excess % batch)
    }

    /// Returns the entry up to which the log should be purged now, if any. The entries after
    /// `unneeded` are kept as far as the budget allows.
    fn purge(&mut self, now: &LogStatus, unneeded: Option<u64>, free_bytes: u64) -> Option<u64> {
        let upto = self.purgeable(now).min(unneeded.max(self.over_budget(now, free_bytes)));
        if upto <= self.purged {
            return None;
        }
        self.purged = upto;
        self.samples.forget(upto);
        upto
    }
}

/// The number of entries up to and including this index.
fn entry_count(index: Option<u64>) -> u64 {
    index.map_or(0, |index| index + 1)
}

/// Samples of the log's cumulative size in bytes, as pairs of entry index and size, in order.
struct SizeSamples(VecDeque<(Option<u64>, u64)>);

impl SizeSamples {
    /// Adds a sample. It replaces the last one unless that lies at least `step` bytes after its
    /// predecessor.
    fn record(&mut self, applied: Option<u64>, logged: u64, step: u64) {
        let mut newest = self.0.iter().rev();
        if let (Some((_, last)), Some((_, previous))) = (newest.next(), newest.next())
            && last - previous < step
        {
            self.0.pop_back();
        }
        self.0.push_back((applied, logged));
    }

    /// The last entry with at least `bytes` of log between it and the entry `index`.
    fn before(&self, index: u64, bytes: u64) -> Option<u64> {
        let (_, end) = self.0.iter().rev().find(|(at, _)| *at <= Some(index))?;
        self.entry_at(end.checked_sub(bytes)?)
    }

    /// The last entry that ends within the first `offset` bytes. Entries between two samples are
    /// assumed to be of equal size. A whole import may lie between two samples.
    fn entry_at(&self, offset: u64) -> Option<u64> {
        let sample = self.0.iter().rposition(|(_, size)| *size <= offset)?;
        let (index, size) = self.0[sample];
        let (next_index, next_size) = self.0.get(sample + 1).copied().unwrap_or((index, size + 1));
        let between = u128::from(entry_count(next_index).saturating_sub(entry_count(index)));
        let passed = between * u128::from(offset - size) / u128::from(next_size - size);
        (entry_count(index) + u64::try_from(passed).unwrap_or(0)).checked_sub(1)
    }

    /// Removes the samples up to an entry, except for the last of them.
    fn forget(&mut self, upto: Option<u64>) {
        while self.0.get(1).is_some_and(|(at, _)| *at <= upto) {
            self.0.pop_front();
        }
    }
}

struct Task {
    trimming: Trimming,
    supplier: Supplier,
    purge_upto: watch::Sender<Option<u64>>,
    unneeded_log: UnneededLog,
    data_dir: PathBuf,
}

async fn trim_log(context: Weak<Context>, task: Task) {
    let Task { mut trimming, supplier, purge_upto, unneeded_log, data_dir } = task;
    let mut expiry = Expiry { last_expired: None, next_search: Instant::now() };
    while let Some(context) = upgrade_after(&context, POLL_INTERVAL).await {
        let now = log_status(&context, trimming.initial.all);
        if trimming.is_due(&now) {
            if !std::mem::replace(&mut trimming.snapshot_requested, true) {
                context.flush().await;
            }
            // Repeated requests have no effect while a snapshot is being made.
            if context.raft.trigger().snapshot().await.is_err() {
                // Raft has stopped, which is handled elsewhere.
                return;
            }
        }

        let free_bytes = disk_space(&data_dir).map_or(u64::MAX, |disk| disk.free);
        end_useless_deliveries(&context, &supplier, now.snapshot, free_bytes);

        let mut unneeded = now.applied.min(unneeded_log());
        if context.member.role() == NodeRole::Central {
            unneeded = unneeded.min(expiry.last_expired(&context).await);
        }

        trimming.purged = trimming.purged.max(context.log.purged().map(|id| id.index));
        if let Some(upto) = trimming.purge(&now, unneeded, free_bytes) {
            if context.raft.trigger().purge_log(upto).await.is_err() {
                return;
            }
            // Only after the request, so that a new stream does not start from entries that are
            // about to be purged.
            purge_upto.send_replace(Some(upto));
        }
    }
}

/// Ends the transfers to removed nodes, and those of replaced snapshots that take more disk space
/// than is free.
fn end_useless_deliveries(context: &Context, supplier: &Supplier, newest: Option<u64>, free_bytes: u64) {
    for (to, snapshot) in supplier.deliveries() {
        if !context.is_member(to) {
            supplier.give_up(to);
        } else if snapshot.index() != newest && snapshot.unshared_bytes() > free_bytes {
            tracing::warn!(
                node = to,
                "the disk has no space for the snapshot that a node is receiving, so it gets a newer one"
            );
            supplier.give_up(to);
        }
    }
}

/// The entries that are older than [`MAX_AGE`].
struct Expiry {
    last_expired: Option<u64>,
    next_search: Instant,
}

impl Expiry {
    async fn last_expired(&mut self, context: &Context) -> Option<u64> {
        if Instant::now() >= self.next_search {
            self.next_search = Instant::now() + AGE_INTERVAL;
            let log = context.log.clone();
            let cutoff_ms = now_ms().saturating_sub(MAX_AGE.as_secs() * 1000);
            match machine::blocking(move || log_age::last_before(&log, cutoff_ms)).await {
                Ok(Ok(found)) => self.last_expired = found,
                Ok(Err(error)) => {
                    tracing::warn!(%error, "cannot find the age of the log; it will be retried");
                }
                // The node is stopping.
                Err(_) => {}
            }
        }
        self.last_expired
    }
}

fn log_status(context: &Context, initial_bytes: u64) -> LogStatus {
    let members = context.members();
    let position = members.iter().position(|(member, _)| member.node_id == context.identity.node_id);
    LogStatus {
        applied: context.state.last_applied().map(|id| id.index),
        snapshot: context.state.snapshot().and_then(|snapshot| snapshot.index()),
        raft_snapshot: context.raft.metrics().borrow_watched().snapshot.map(|id| id.index),
        logged: initial_bytes + context.metrics.log_bytes_total.get(),
        turn: (position.unwrap_or(0) as u64, members.len().max(1) as u64),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{SoleVoter, TIMEOUT};

    const MB: u64 = 1 << 20;

    fn trimming(every_entries: u64, every_bytes: u64, keep_entries: u64) -> Trimming {
        let start = LogStatus { applied: None, snapshot: None, raft_snapshot: None, logged: 0, turn: (0, 1) };
        Trimming::new(
            Limits { every_entries, every_bytes, keep_entries, catch_up_bytes: every_bytes },
            &start,
            InitialLog::default(),
        )
    }

    fn now(applied: u64, snapshot: Option<u64>, logged: u64) -> LogStatus {
        LogStatus { applied: Some(applied), snapshot, raft_snapshot: snapshot, logged, turn: (0, 1) }
    }

    /// The entries, up to 1000, after which a node makes its snapshots.
    fn snapshots(mine: u64, mut snapshot: Option<u64>) -> Vec<u64> {
        let mut trimming = trimming(300, MB, 0);
        trimming.snapshot = snapshot;
        let mut made = Vec::new();
        for applied in snapshot.unwrap_or(0)..1000 {
            if trimming.is_due(&LogStatus { turn: (mine, 3), ..now(applied, snapshot, 0) }) {
                snapshot = Some(applied);
                made.push(applied + 1);
            }
        }
        made
    }

    #[test]
    fn nodes_take_turns_with_their_snapshots() {
        assert_eq!(snapshots(0, None), [300, 600, 900]);
        assert_eq!(snapshots(1, None), [200, 500, 800]);
        assert_eq!(snapshots(2, None), [100, 400, 700, 1000]);
        // Also after another node's snapshot was installed.
        assert_eq!(snapshots(2, Some(299)), [400, 700, 1000]);
    }

    #[test]
    fn snapshot_is_due_after_a_number_of_bytes() {
        let mut first = trimming(1 << 40, 90, 0);
        assert!(!first.is_due(&now(1, None, 89)));
        assert!(first.is_due(&now(2, None, 90)));
        assert!(first.is_due(&now(3, None, 95)), "a snapshot stays due until it exists");
        assert!(!first.is_due(&now(4, Some(3), 100)));
        assert!(!first.is_due(&now(5, Some(3), 189)), "only bytes logged since the last snapshot count");
        assert!(first.is_due(&now(6, Some(3), 190)));
        // Nodes that start together make their snapshots at different times.
        let mut second = trimming(1 << 40, 90, 0);
        let later = |logged| LogStatus { turn: (1, 3), ..now(2, None, logged) };
        assert!(!second.is_due(&later(59)));
        assert!(second.is_due(&later(60)));
    }

    /// A log of 100 entries of 10 bytes each, with a snapshot at the last one.
    fn logged(keep_entries: u64, every_bytes: u64) -> Trimming {
        let mut trimming = trimming(1 << 40, every_bytes, keep_entries);
        for applied in 0..100 {
            trimming.is_due(&now(applied, None, 10 * (applied + 1)));
        }
        trimming
    }

    /// Purges a log of which only the minimum is needed.
    fn purge_all(trimming: &mut Trimming, now: &LogStatus) -> Option<u64> {
        trimming.purge(now, now.applied, u64::MAX)
    }

    #[test]
    fn purge_keeps_a_number_of_entries_and_bytes() {
        let end = now(99, Some(99), 1000);
        assert_eq!(purge_all(&mut logged(30, MB), &end), Some(69));
        assert_eq!(purge_all(&mut logged(30, 160), &end), Some(91), "80 bytes are 8 entries");
        assert_eq!(purge_all(&mut logged(200, 160), &end), Some(91), "few entries may be many bytes");
        assert_eq!(purge_all(&mut logged(200, MB), &end), None);
        assert_eq!(purge_all(&mut logged(0, MB), &now(99, None, 1000)), None, "there is no snapshot");

        let mut at_once = trimming(1 << 40, 160, 200);
        at_once.is_due(&now(99, None, 1000));
        assert_eq!(purge_all(&mut at_once, &end), Some(91), "a whole import between two checks");
        assert_eq!(purge_all(&mut at_once, &end), None, "a purge is requested once");
    }

    #[test]
    fn needed_entries_are_kept_within_the_budget() {
        let end = now(99, Some(99), 1000);
        let purged = |catch_up_bytes, unneeded, free_bytes| {
            let mut trimming = logged(10, 160);
            trimming.limits.catch_up_bytes = catch_up_bytes;
            trimming.purge(&end, unneeded, free_bytes)
        };
        assert_eq!(purged(MB, None, MB), None);
        assert_eq!(purged(MB, Some(49), MB), Some(49));
        assert_eq!(purged(MB, Some(95), MB), Some(91), "the minimum stays");
        assert_eq!(purged(300, None, MB), Some(69), "30 entries fit into the budget");
        assert_eq!(purged(MB, None, 300), Some(69), "30 entries fit into the free space");
        assert_eq!(purged(300, Some(79), MB), Some(79));
        assert_eq!(purged(0, None, MB), Some(91));
    }

    #[test]
    fn full_log_is_purged_in_batches() {
        let mut trimming = trimming(1 << 40, 1600, 0);
        let purges = (0..1000).filter_map(|applied| {
            let now = now(applied, Some(applied), 10 * (applied + 1));
            trimming.is_due(&now);
            trimming.purge(&now, None, u64::MAX).map(|upto| applied - upto)
        });
        assert_eq!(purges.collect::<Vec<_>>(), [160; 84], "each purge leaves the budget of 160 entries");
    }

    /// A purge is requested only once, so one that openraft ignores would leave the log in place
    /// until the next snapshot.
    #[tokio::test(flavor = "multi_thread")]
    async fn purge_waits_until_raft_knows_the_snapshot() {
        let voter = SoleVoter::start().await;
        let context = &voter.consensus.context;
        let mut trimming = trimming(1 << 40, MB, 0);
        let mut purge = || purge_all(&mut trimming, &log_status(context, 0));

        assert!(context.state.freeze().unwrap().finish().unwrap().index().is_some());
        assert_eq!(purge(), None);
        let index = context.take_snapshot(Instant::now() + TIMEOUT).await.unwrap();
        assert_eq!(purge(), Some(index));
        voter.consensus.stop().await;
    }

    #[test]
    fn log_from_before_a_restart_counts() {
        let limits =
            Limits { every_entries: 1 << 40, every_bytes: 90, keep_entries: 1000, catch_up_bytes: 0 };
        let initial = InitialLog { purged: None, upto_snapshot: 20, all: 100 };
        let mut restarted = Trimming::new(limits, &now(99, Some(19), 100), initial);
        assert!(!restarted.is_due(&now(100, Some(19), 109)));
        assert!(restarted.is_due(&now(101, Some(19), 110)));
        // All but half of `every_bytes` can then be purged.
        assert_eq!(restarted.purgeable(&now(101, Some(99), 110)), Some(54));
    }
}
