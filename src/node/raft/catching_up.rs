//! Lagging nodes from the leader's view: the snapshot being sent to each, and how to abort a transfer to a node that is too far
//! behind. `trimming` decides when to abort. The leader also sends, with each heartbeat, the first entry that it keeps for
//! lagging nodes, so that the next leader has these entries too.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::storage::state::Snapshot;

/// How long a node keeps the log that a leader asked for, after the leader's last request. A new leader hears from the lagging
/// nodes within this time.
const ASKED: Duration = Duration::from_mins(5);

/// The transfers to lagging nodes, and the log kept for them. Clones share it.
#[derive(Clone, Default)]
pub struct CatchingUp(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    followers: BTreeMap<u64, Follower>,
    /// The first entry that this node keeps as the leader.
    kept_from: Option<u64>,
    /// The first entry that a leader asked to keep, and when.
    asked: Option<(u64, Instant)>,
}

#[derive(Default)]
struct Follower {
    /// Expires when the transfer ends, whatever its result.
    sending: Weak<Snapshot>,
    /// The last entry of the last snapshot that it installed.
    installed: Option<u64>,
    aborted: CancellationToken,
}

impl CatchingUp {
    /// Notes that a snapshot is being sent to a node, for as long as the handle lives.
    pub fn sends(&self, node: u64, snapshot: Snapshot) -> Arc<Snapshot> {
        let sending = Arc::new(snapshot);
        self.0.lock().followers.entry(node).or_default().sending = Arc::downgrade(&sending);
        sending
    }

    /// Notes that a node has installed a snapshot. openraft reports it slightly later.
    pub fn installed(&self, node: u64, snapshot: &Snapshot) {
        self.0.lock().followers.entry(node).or_default().installed = snapshot.index();
    }

    /// The entry from which a node needs the log after its last or current snapshot, and the snapshot being sent.
    pub fn snapshot(&self, node: u64) -> (Option<u64>, Option<Arc<Snapshot>>) {
        let state = self.0.lock();
        let Some(follower) = state.followers.get(&node) else { return (None, None) };
        let sending = follower.sending.upgrade();
        (follower.installed.max(sending.as_ref().and_then(|snapshot| snapshot.index())), sending)
    }

    /// Cancelled when the leader gives up on the node's current transfer.
    pub fn aborted(&self, node: u64) -> CancellationToken {
        self.0.lock().followers.entry(node).or_default().aborted.clone()
    }

    /// Aborts the transfer to a node, so that a new one starts with a newer snapshot.
    pub fn abort_transfer(&self, node: u64) {
        if let Some(follower) = self.0.lock().followers.get_mut(&node) {
            std::mem::take(&mut follower.aborted).cancel();
        }
    }

    /// Sets the first entry that this node keeps for lagging nodes, as the leader.
    pub fn set_kept_from(&self, index: Option<u64>) {
        self.0.lock().kept_from = index;
    }

    /// The same entry, for the leader's heartbeats.
    pub fn kept_from(&self) -> Option<u64> {
        self.0.lock().kept_from
    }

    /// Notes the first entry that the leader keeps.
    pub fn note_kept_by_leader(&self, index: u64) {
        self.0.lock().asked = Some((index, Instant::now()));
    }

    /// The first entry that a leader keeps, or kept until recently.
    pub fn asked(&self) -> Option<u64> {
        self.0.lock().asked.filter(|(_, at)| at.elapsed() < ASKED).map(|(index, _)| index)
    }
}
