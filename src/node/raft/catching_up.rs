//! The leader's bookkeeping for lagging nodes. For each such node, it records the snapshot that is being sent, and a cancellation
//! token that aborts the transfer if the node falls too far behind. `trimming.rs` decides when to abort.
//!
//! The leader retains the log entries that lagging nodes still need, and each heartbeat carries the index of the first such
//! entry. The other central nodes (those that can become the leader) retain the same entries, so that the next leader has them
//! too.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use dancu_store::storage::state::Snapshot;

/// How long a node retains the entries that a leader asked it to retain, counted from the leader's last request. A new leader
/// hears from the lagging nodes within this time.
const RETAIN_FOR: Duration = Duration::from_mins(5);

/// The snapshot transfers to lagging nodes, and the part of the log retained for them. Clones share the same state.
#[derive(Clone, Default)]
pub struct CatchingUp(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    followers: BTreeMap<u64, Follower>,
    /// The first entry that this node, as the leader, retains for lagging nodes.
    kept_from: Option<u64>,
    /// The first entry that a leader asked this node to retain, and when it asked.
    asked: Option<(u64, Instant)>,
}

#[derive(Default)]
struct Follower {
    /// Expires when the transfer ends, whatever its result.
    sending: Weak<Snapshot>,
    /// The last entry of the last snapshot that the follower installed.
    installed: Option<u64>,
    aborted: CancellationToken,
}

impl CatchingUp {
    /// Records that a snapshot is being sent to a node, for as long as the returned handle lives.
    pub fn sends(&self, node: u64, snapshot: Snapshot) -> Arc<Snapshot> {
        let sending = Arc::new(snapshot);
        self.0.lock().followers.entry(node).or_default().sending = Arc::downgrade(&sending);
        sending
    }

    /// Records that a node has installed a snapshot. openraft's metrics show this slightly later.
    pub fn installed(&self, node: u64, snapshot: &Snapshot) {
        self.0.lock().followers.entry(node).or_default().installed = snapshot.index();
    }

    /// The last entry of the last snapshot that a node has installed.
    pub fn last_installed(&self, node: u64) -> Option<u64> {
        self.0.lock().followers.get(&node)?.installed
    }

    /// The last entry of the snapshot that a node has installed or is receiving, and the snapshot being sent, if any. The node
    /// needs the log after that entry.
    pub fn snapshot(&self, node: u64) -> (Option<u64>, Option<Arc<Snapshot>>) {
        let state = self.0.lock();
        let Some(follower) = state.followers.get(&node) else { return (None, None) };
        let sending = follower.sending.upgrade();
        (follower.installed.max(sending.as_ref().and_then(|snapshot| snapshot.index())), sending)
    }

    /// Canceled when the leader gives up on the node's current transfer.
    pub fn aborted(&self, node: u64) -> CancellationToken {
        self.0.lock().followers.entry(node).or_default().aborted.clone()
    }

    /// Aborts the transfer to a node, so that a new one starts with a newer snapshot.
    pub fn abort_transfer(&self, node: u64) {
        if let Some(follower) = self.0.lock().followers.get_mut(&node) {
            std::mem::take(&mut follower.aborted).cancel();
        }
    }

    /// Sets the first entry that this node, as the leader, retains for lagging nodes.
    pub fn set_kept_from(&self, index: Option<u64>) {
        self.0.lock().kept_from = index;
    }

    /// The first entry retained for lagging nodes, which the leader sends in its heartbeats.
    pub fn kept_from(&self) -> Option<u64> {
        self.0.lock().kept_from
    }

    /// Records the first entry that the leader retains.
    pub fn record_kept_by_leader(&self, index: u64) {
        self.0.lock().asked = Some((index, Instant::now()));
    }

    /// The first entry that a leader retains, or retained until recently.
    pub fn asked(&self) -> Option<u64> {
        self.0.lock().asked.filter(|(_, at)| at.elapsed() < RETAIN_FOR).map(|(index, _)| index)
    }
}
