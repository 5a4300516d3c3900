//! Log compaction: decides when this node takes a snapshot, and how much of the log it purges afterward.
//!
//! openraft's own policy is not sufficient. It counts entries and ignores their size, although one entry of an import holds
//! hundreds of people's records. It also ignores nodes that are still receiving a snapshot. This file applies these rules
//! instead:
//!
//! - After a snapshot, the node keeps the last `raft.keep_entries` entries before the snapshot. It keeps fewer if their size
//!   exceeds half of `raft.snapshot_every_mb`. It purges older entries, unless a lagging node needs them.
//! - The leader retains the entries that a lagging node lacks. If that node is receiving a snapshot, these are the entries after
//!   the snapshot. If they exceed `raft.catch_up_mb` or the free disk space, the leader aborts the transfer to that node and
//!   sends it a newer snapshot.
//! - While a node takes a snapshot, it cannot apply entries until RocksDB has flushed its memtables. To keep that pause short,
//!   most of the data is flushed beforehand. Snapshots are also staggered, so that the nodes never all pause at the same entry.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::NodeRole;
use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine::disk_space;
use openraft::async_runtime::watch::WatchReceiver;

use crate::raft::leader;
use crate::raft::replica::{Replica, upgrade_after};
use dancu_store::storage::state::Snapshot;

/// The interval of checks.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Number of size samples taken between two snapshots, which determines how precisely the log's size is known.
const SAMPLES: u64 = 16;

/// Starts the task; it ends with the replica.
pub fn start(replica: &Arc<Replica>, config: &NodeConfig) {
    let limits = Limits {
        every_entries: config.raft.snapshot_every_entries,
        every_bytes: config.raft.snapshot_every_mb << 20,
        keep_entries: config.raft.keep_entries,
        catch_up_bytes: config.raft.catch_up_mb << 20,
    };
    let upto = |index: Option<u64>| index.map_or(0, |index| replica.log.bytes_upto(index));
    let all = upto(replica.log.last().map(|id| id.index));
    let now = log_status(replica, all);
    let initial = InitialLog {
        purged: replica.log.purged().map(|id| id.index),
        upto_snapshot: upto(now.snapshot).min(all),
        all,
    };
    let trimming = Trimming::new(limits, &now, initial);
    tokio::spawn(trim_log(Arc::downgrade(replica), trimming, config.data_dir.clone()));
}

/// The configured limits.
#[derive(Clone, Copy)]
struct Limits {
    every_entries: u64,
    every_bytes: u64,
    keep_entries: u64,
    catch_up_bytes: u64,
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
    /// The newest snapshot that openraft knows of. It learns of a snapshot after the store does, and until then ignores a request
    /// to purge the entries in it.
    raft_snapshot: Option<u64>,
    /// The bytes that were in the log when this node started, plus those appended since.
    logged: u64,
    /// This node's position among the members, and the number of members. Used to stagger snapshots.
    turn: (u64, u64),
}

/// A node for which the log may have to be retained. The leader tracks every other node. The other central nodes track only the
/// one that lags most, as reported by the leader.
struct Follower {
    id: u64,
    /// The last entry that the node has, or will have after its current snapshot transfer.
    has: Option<u64>,
    /// Disk space used only by the snapshot being sent to it.
    snapshot_bytes: u64,
}

struct Trimming {
    limits: Limits,
    initial: InitialLog,
    samples: SizeSamples,
    snapshot: Option<u64>,
    /// Bytes logged when the last snapshot was first seen; `None` for one from before this node started.
    begin: Option<u64>,
    /// True while a snapshot is being made.
    asked: bool,
    /// The entry up to which a purge was requested. openraft may take a while to carry it out.
    purged: Option<u64>,
    /// The first entry kept only for lagging nodes.
    kept_from: Option<u64>,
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
            begin: None,
            asked: false,
            purged: None,
            kept_from: None,
        }
    }

    /// True when a snapshot is due.
    fn is_due(&mut self, now: &LogStatus) -> bool {
        self.samples.record(now.applied, now.logged, self.limits.every_bytes / SAMPLES);
        if now.snapshot != self.snapshot {
            (self.snapshot, self.begin, self.asked) = (now.snapshot, Some(now.logged), false);
        }
        let (mine, all) = now.turn;
        // By entries, each node's snapshots fall on fixed indexes, regardless of which node built the last snapshot.
        let (every, made) = (self.limits.every_entries, count(now.snapshot));
        let next = made + every - (made + every * mine / all) % every;
        // By bytes, nodes that start together begin at different offsets.
        let since = match self.begin {
            Some(begin) => now.logged - begin,
            None => now.logged - self.initial.upto_snapshot + self.limits.every_bytes * mine / all,
        };
        count(now.applied) >= next || since >= self.limits.every_bytes
    }

    /// The last entry that could be purged if no node were lagging.
    fn purgeable(&self, now: &LogStatus) -> Option<u64> {
        let snapshot = now.snapshot.min(now.raft_snapshot)?;
        let by_entries = snapshot.checked_sub(self.limits.keep_entries);
        by_entries.max(self.samples.before(snapshot, self.limits.every_bytes / 2))
    }

    /// Returns the entry up to which the log should be purged now, if any. Also returns the nodes whose transfers must be
    /// aborted, because retaining the log for them would take more than `room` bytes.
    fn purge(&mut self, now: &LogStatus, followers: &[Follower], room: u64) -> Option<(u64, Vec<u64>)> {
        let purgeable = self.purgeable(now);
        let mut upto = purgeable;
        let mut aborted = Vec::new();
        // A node that lacks purged entries would not benefit from the rest.
        for follower in followers.iter().filter(|it| it.has >= self.purged && it.has < purgeable) {
            if self.samples.since(follower.has, now.logged) + follower.snapshot_bytes > room {
                aborted.push((follower.id, follower.has));
            } else {
                upto = upto.min(follower.has);
            }
        }
        self.kept_from = (upto < purgeable).then(|| count(upto));
        // Entries retained for a lagging node are purged in batches. Others are purged immediately, because one entry may be
        // large.
        let batch = if upto == purgeable { 1 } else { self.limits.keep_entries.clamp(1, 1024) };
        if count(upto) < count(self.purged) + batch {
            return None;
        }
        self.purged = upto;
        self.samples.forget(upto);
        let aborted = aborted.into_iter().filter(|(_, has)| *has < upto).map(|(id, _)| id);
        Some((upto?, aborted.collect()))
    }
}

/// The number of entries up to and including this index.
fn count(index: Option<u64>) -> u64 {
    index.map_or(0, |index| index + 1)
}

/// Samples of the log's cumulative size in bytes, as pairs of entry index and size, in order.
struct SizeSamples(VecDeque<(Option<u64>, u64)>);

impl SizeSamples {
    fn record(&mut self, applied: Option<u64>, logged: u64, step: u64) {
        if self.0.back().is_none_or(|(_, last)| logged - last >= step.max(1)) {
            self.0.push_back((applied, logged));
        }
    }

    /// The bytes logged after an entry. Entries before the first sample count as empty.
    fn since(&self, index: Option<u64>, logged: u64) -> u64 {
        let mark = self.0.iter().rev().find(|(at, _)| *at <= index).or(self.0.front());
        mark.map_or(0, |(_, then)| logged - then)
    }

    /// The last entry with at least `bytes` of log between it and the entry `index`. Entries between two samples are assumed to
    /// be of equal size. A whole import may lie between two samples.
    fn before(&self, index: u64, bytes: u64) -> Option<u64> {
        let (_, end) = self.0.iter().rev().find(|(at, _)| *at <= Some(index))?;
        let begin = end.checked_sub(bytes)?;
        let mark = self.0.iter().rposition(|(_, then)| *then <= begin)?;
        let (at, then) = self.0[mark];
        let (next, later) = self.0.get(mark + 1).copied().unwrap_or((at, then + 1));
        let between = u128::from(count(next).saturating_sub(count(at)));
        let passed = between * u128::from(begin - then) / u128::from(later - then);
        (count(at) + u64::try_from(passed).unwrap_or(0)).checked_sub(1)
    }

    /// Removes the samples up to an entry, except for the last of them.
    fn forget(&mut self, upto: Option<u64>) {
        while self.0.get(1).is_some_and(|(at, _)| *at <= upto) {
            self.0.pop_front();
        }
    }
}

async fn trim_log(replica: Weak<Replica>, mut trimming: Trimming, dir: PathBuf) {
    while let Some(replica) = upgrade_after(&replica, POLL_INTERVAL).await {
        let now = log_status(&replica, trimming.initial.all);
        if trimming.is_due(&now) {
            if !std::mem::replace(&mut trimming.asked, true) {
                replica.flush().await;
            }
            // Repeated requests have no effect while a snapshot is being made.
            if replica.raft.trigger().snapshot().await.is_err() {
                // Raft has stopped, which is handled elsewhere.
                return;
            }
        }
        trimming.purged = trimming.purged.max(replica.log.purged().map(|id| id.index));
        let mut followers = followers(&replica, now.snapshot);
        let me = &replica.member;
        if let Some(index) = replica.catching_up.asked().filter(|_| me.role() == NodeRole::Central) {
            followers.push(Follower { id: me.node_id, has: index.checked_sub(1), snapshot_bytes: 0 });
        }
        if let Some(archiving) = &replica.archiving {
            let archive = |has| Follower { id: me.node_id, has, snapshot_bytes: 0 };
            followers.extend(archiving.has().map(archive));
        }
        let free = disk_space(&dir).map_or(u64::MAX, |disk| disk.free);
        let room = trimming.limits.catch_up_bytes.min(free);
        let purge = trimming.purge(&now, &followers, room);
        replica.catching_up.set_kept_from(trimming.kept_from.filter(|_| replica.leads()));
        let Some((upto, aborted)) = purge else { continue };
        if replica.raft.trigger().purge_log(upto).await.is_err() {
            return;
        }
        // Abort only after the purge, so that the new transfer does not start from entries that are about to be purged.
        for node in aborted.into_iter().filter(|node| *node != me.node_id) {
            tracing::warn!(
                node,
                room_mb = room >> 20,
                "a node is so far behind that the log entries it needs are purged: it gets another snapshot. A faster link, or a \
                 higher raft.catch_up_mb, lets it catch up"
            );
            replica.metrics.left_behind_total.inc();
            replica.catching_up.abort_transfer(node);
        }
    }
}

fn log_status(replica: &Replica, initial_bytes: u64) -> LogStatus {
    let members = leader::members(&replica.raft);
    let mine = members.iter().position(|(member, _)| member.node_id == replica.identity.node_id);
    LogStatus {
        applied: replica.state.last_applied().map(|id| id.index),
        snapshot: replica.state.snapshot().and_then(|snapshot| snapshot.index()),
        raft_snapshot: replica.raft.metrics().borrow_watched().snapshot.map(|id| id.index),
        logged: initial_bytes + replica.metrics.log_bytes_total.get(),
        turn: (mine.unwrap_or(0) as u64, members.len().max(1) as u64),
    }
}

/// The other nodes, if this node is the leader.
fn followers(replica: &Replica, newest: Option<u64>) -> Vec<Follower> {
    let metrics = replica.raft.metrics();
    let metrics = metrics.borrow_watched();
    let others = metrics.replication.iter().flatten().filter(|(id, _)| **id != replica.identity.node_id);
    let follower = |(id, matched): (&u64, &Option<_>)| {
        let (has, sending) = replica.catching_up.snapshot(*id);
        let replaced = sending.filter(|snapshot| snapshot.index() != newest);
        Follower {
            id: *id,
            has: has.max(matched.as_ref().map(|id: &crate::raft::types::LogId| id.index)),
            snapshot_bytes: replaced.as_deref().map_or(0, Snapshot::unshared_bytes),
        }
    };
    others.map(follower).collect()
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;
    use crate::testing::cluster::{Cluster, TIMEOUT};

    const MB: u64 = 1 << 20;

    fn trimming(every_entries: u64, every_bytes: u64, keep_entries: u64) -> Trimming {
        let start = LogStatus { applied: None, snapshot: None, raft_snapshot: None, logged: 0, turn: (0, 1) };
        Trimming::new(
            Limits { every_entries, every_bytes, keep_entries, catch_up_bytes: 0 },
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

    #[test]
    fn purge_keeps_a_number_of_entries_and_bytes() {
        let end = now(99, Some(99), 1000);
        assert_eq!(logged(30, MB).purge(&end, &[], 0), Some((69, vec![])));
        assert_eq!(logged(30, 160).purge(&end, &[], 0), Some((91, vec![])), "80 bytes are 8 entries");
        assert_eq!(logged(200, 160).purge(&end, &[], 0), Some((91, vec![])), "few entries may be many bytes");
        assert_eq!(logged(200, MB).purge(&end, &[], 0), None);
        assert_eq!(
            logged(0, MB).purge(&now(99, None, 1000), &[], 0),
            None,
            "without a snapshot nothing is purged"
        );
        let mut at_once = trimming(1 << 40, 160, 200);
        at_once.is_due(&now(99, None, 1000));
        assert_eq!(at_once.purge(&end, &[], 0), Some((91, vec![])), "a whole import between two checks");
        let mut again = logged(30, MB);
        again.purge(&end, &[], 0);
        assert_eq!(again.purge(&end, &[], 0), None);
    }

    #[test]
    fn purge_waits_for_lagging_nodes_within_a_limit() {
        let end = now(99, Some(99), 1000);
        let behind = |has| Follower { id: 7, has: Some(has), snapshot_bytes: 0 };
        let mut trimming = logged(10, 160);
        assert_eq!(trimming.purge(&end, &[behind(95)], 0), Some((91, vec![])), "it needs no purged entry");
        let mut trimming = logged(10, 160);
        assert_eq!(trimming.purge(&end, &[behind(49)], 500), Some((49, vec![])));
        assert_eq!(trimming.kept_from, Some(50));
        assert_eq!(trimming.purge(&end, &[behind(49)], 500), None);
        assert_eq!(trimming.purge(&end, &[behind(69)], 500), Some((69, vec![])), "it has caught up a little");
        assert_eq!(trimming.purge(&end, &[behind(69)], 299), Some((91, vec![7])));
        assert_eq!(trimming.kept_from, None);
        assert_eq!(trimming.purge(&end, &[behind(69)], 299), None, "a purge is requested once");
        // The files of the snapshot being sent to it count too.
        let mut trimming = logged(10, 160);
        let sent = Follower { snapshot_bytes: 1, ..behind(49) };
        assert_eq!(trimming.purge(&end, &[sent], 500), Some((91, vec![7])));
    }

    /// A purge is requested only once, so one that openraft ignores would leave the log in place until the next snapshot.
    #[tokio::test(flavor = "multi_thread")]
    async fn purge_waits_until_raft_knows_the_snapshot() {
        let (cluster, timeout) = (Cluster::formed(1, |_| ()).await, TIMEOUT);
        let node = &cluster.nodes[0];
        let replica = node.replica().unwrap();
        replica.raft.wait(Some(timeout)).applied_index_at_least(Some(1), "an entry").await.unwrap();
        let mut trimming = trimming(1 << 40, MB, 0);
        let mut purge = || trimming.purge(&log_status(replica, 0), &[], 0).map(|(upto, _)| upto);

        assert!(replica.state.freeze().unwrap().finish().unwrap().index().is_some());
        assert_eq!(purge(), None);
        let index = node.trigger_snapshot(Instant::now() + timeout).await.unwrap();
        assert_eq!(purge(), Some(index));
        node.stop().await;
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
