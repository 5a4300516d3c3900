//! The snapshot that this node is receiving. The node stays with its supplier, whichever voter
//! leads.
//!
//! A new leader first sends entries, to find the end of this node's log. If Raft answered, the
//! leader would start to send its own snapshot, which has different files. So entries are held back
//! while the supplier continues. Once the snapshot is installed, the leader finds that its log
//! connects to it.
//!
//! The node abandons the transfer if the supplier stays silent while a leader is waiting, if the
//! snapshot cannot be installed, or if the cluster may need this node in order to commit. An offer
//! from the current leader always replaces the transfer.
//!
//! # Why a former leader's snapshot is safe
//!
//! 1. Only a voter may supply a snapshot: the node's permissions for peer calls admit no other
//!    sender. The receiver cannot verify the content, so it must come from a node that is trusted
//!    with the log. A provincial node is not.
//! 2. A snapshot has only entries that were committed when its supplier began the transfer, as the
//!    leader with the vote `v`. Every leader with `v` or a later vote therefore has the same
//!    entries.
//! 3. Raft gets the snapshot under `v` if it still accepts `v`. That is a delayed message.
//!    Otherwise Raft gets it under the vote of a later leader, which could have sent the same
//!    state. This happens only when a request of that leader arrives, so it renews no lease that
//!    the leader has not renewed itself.
//! 4. No leader is told that this node has more than it has. The response goes to the supplier, and
//!    later leaders learn the end of the log from their own requests.

use std::sync::Arc;
use std::time::Duration;

use dancu_runtime::machine;
use dancu_store::storage::error::StorageError;
use dancu_store::storage::state::StateStore;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::engine::types::Vote;
use crate::replication::progress::Progress;

/// How often a held request checks whether it must still wait.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The rate of the slowest supported link, in bytes per second. This node waits for a silent
/// supplier for as long as the received data would take at this rate.
const SLOWEST_RATE: u64 = 125_000;

/// The bounds of that wait. The upper one allows for restarting the supplier's machine.
const MIN_SILENCE: Duration = Duration::from_secs(5);
const MAX_SILENCE: Duration = Duration::from_mins(10);

/// The snapshot that this node is receiving, if any.
#[derive(Default)]
pub struct Receiving {
    transfer: Mutex<Option<IncomingTransfer>>,
    /// Locked while a snapshot is checked and installed.
    pub(crate) installing: Arc<tokio::sync::Mutex<()>>,
    /// The vote in the last append request. It is updated only while an installation waits for one.
    leader_votes: watch::Sender<Option<Vote>>,
}

struct IncomingTransfer {
    progress: Progress,
    /// How long a leader's entries have waited since the supplier last sent anything. Time without
    /// such entries does not count, because this node's own link may be down.
    silence: Duration,
    last_check: Instant,
}

impl Receiving {
    /// Finds the transfer that was in progress when this node stopped.
    pub(crate) async fn open(state: &StateStore) -> Result<Self, StorageError> {
        let receiving = Self::default();
        let state = state.clone();
        if let Some((manifest, have)) = machine::blocking(move || state.partly_received()).await?? {
            receiving.begins(Progress::new(&manifest, &have));
        }
        Ok(receiving)
    }

    /// Records that a transfer starts or resumes. Only data ends a supplier's silence: it may be able
    /// to repeat its offer, but not to send anything.
    pub fn begins(&self, progress: Progress) {
        let mut transfer = self.transfer.lock();
        let resumed = transfer.take().filter(|earlier| earlier.progress.id == progress.id);
        let silence = resumed.map_or(Duration::ZERO, |earlier| earlier.silence);
        *transfer = Some(IncomingTransfer { progress, silence, last_check: Instant::now() });
    }

    /// Stops waiting for the supplier. Only the current leader can resume the transfer.
    pub(crate) fn abandon(&self) {
        *self.transfer.lock() = None;
    }

    /// Adds received bytes. Returns the progress when a log line is due.
    pub fn add(&self, bytes: usize) -> Option<Progress> {
        let mut transfer = self.transfer.lock();
        let transfer = transfer.as_mut()?;
        transfer.silence = Duration::ZERO;
        transfer.progress.add(bytes).then(|| transfer.progress.clone())
    }

    /// The progress of the transfer to this node, which has applied the log up to `applied`. `None`
    /// once the node has applied everything that the snapshot contains, from whatever source.
    pub fn now(&self, applied: u64) -> Option<Progress> {
        let transfer = self.transfer.lock();
        transfer
            .as_ref()
            .map(|transfer| &transfer.progress)
            .filter(|progress| progress.index > applied)
            .cloned()
    }

    /// True if this node is receiving the snapshot with this id, and has not abandoned it.
    pub(crate) fn continues(&self, id: &str, applied: u64) -> bool {
        self.now(applied).is_some_and(|progress| progress.id == id)
    }

    /// True if a leader's entries must wait for the transfer. Call it every [`POLL_INTERVAL`] while
    /// they do. `is_needed` says whether the cluster may need this node in order to commit.
    pub(crate) fn holds_entries(&self, applied: u64, is_needed: impl FnOnce() -> bool) -> bool {
        let mut current = self.transfer.lock();
        let Some(transfer) = current.as_mut() else { return false };
        if transfer.progress.index <= applied {
            *current = None;
            return false;
        }
        if self.installing.try_lock().is_err() {
            return true;
        }

        transfer.silence += transfer.last_check.elapsed().min(POLL_INTERVAL);
        transfer.last_check = Instant::now();
        let limit =
            Duration::from_secs(transfer.progress.have / SLOWEST_RATE).clamp(MIN_SILENCE, MAX_SILENCE);
        let reason = if transfer.silence >= limit {
            "its supplier is silent"
        } else if is_needed() {
            "the leader cannot commit"
        } else {
            return true;
        };

        tracing::warn!(here = transfer.progress.said(), "abandoning a snapshot transfer, because {reason}");
        *current = None;
        false
    }

    /// Records that an append request with this vote has arrived.
    pub(crate) fn leader_called(&self, vote: Vote) {
        if self.leader_votes.receiver_count() > 0 {
            self.leader_votes.send_replace(Some(vote));
        }
    }

    /// Waits for the next request of a leader with a vote later than `vote`, and returns that
    /// leader's vote.
    pub(crate) async fn next_leader_after(&self, vote: Vote) -> Vote {
        let mut votes = self.leader_votes.subscribe();
        loop {
            // `self` holds the sender, so the channel stays open.
            drop(votes.changed().await);
            if let Some(later) = votes.borrow().filter(|leader_vote| *leader_vote > vote) {
                return later;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::{Applied, LogId, SnapshotFile, SnapshotManifest};
    use futures::poll;
    use tokio::time::advance;

    use super::*;

    /// A node that has this many bytes of the snapshot "one", which ends with entry 100.
    fn receiving(have: u64) -> Receiving {
        let manifest = SnapshotManifest {
            id: "one".to_owned(),
            applied: Some(Applied {
                log_id: Some(LogId { index: 100, ..LogId::default() }),
                ..Applied::default()
            }),
            files: vec![SnapshotFile { size: 1 << 40, ..SnapshotFile::default() }],
            keys: Vec::new(),
        };
        let receiving = Receiving::default();
        receiving.begins(Progress::new(&manifest, &[have]));
        receiving
    }

    /// How long entries wait if the supplier sends nothing more.
    async fn wait(receiving: &Receiving) -> Duration {
        let begun = Instant::now();
        while receiving.holds_entries(0, || false) {
            advance(POLL_INTERVAL).await;
        }
        begun.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn wait_for_a_silent_supplier_grows_with_the_received_data() {
        for (have, expected) in
            [(0, MIN_SILENCE), (60 * SLOWEST_RATE, Duration::from_mins(1)), (1 << 36, MAX_SILENCE)]
        {
            let receiving = receiving(have);
            assert!(receiving.continues("one", 0) && !receiving.continues("another", 0));
            assert_eq!(wait(&receiving).await, expected);
            assert!(!receiving.continues("one", 0));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn repeated_offers_without_data_do_not_hold_entries_forever() {
        let receiving = receiving(0);
        let offered = receiving.now(0).unwrap();
        let begun = Instant::now();
        while receiving.holds_entries(0, || false) {
            assert!(begun.elapsed() < 2 * MIN_SILENCE);
            receiving.begins(offered.clone());
            advance(POLL_INTERVAL).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn outage_of_the_own_link_is_no_silence_of_the_supplier() {
        let receiving = receiving(0);
        for _ in 0..100 {
            advance(Duration::from_hours(1)).await;
            assert!(receiving.holds_entries(0, || false));
            receiving.add(1);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn entries_wait_neither_in_a_needed_node_nor_for_an_obsolete_snapshot() {
        assert!(!receiving(1 << 36).holds_entries(0, || true));
        assert!(!receiving(1 << 36).holds_entries(100, || false));

        let complete = receiving(1 << 40);
        let _installing = complete.installing.lock().await;
        assert!(complete.holds_entries(0, || true), "nothing is faster than finishing the installation");
    }

    #[tokio::test]
    async fn installation_waits_for_a_new_request_of_a_later_leader() {
        let receiving = Receiving::default();
        receiving.leader_called(Vote::new_committed(4, 2));
        let mut next = std::pin::pin!(receiving.next_leader_after(Vote::new_committed(3, 1)));
        assert!(poll!(&mut next).is_pending());

        receiving.leader_called(Vote::new_committed(2, 3));
        assert!(poll!(&mut next).is_pending());
        receiving.leader_called(Vote::new_committed(4, 2));
        assert_eq!(next.await, Vote::new_committed(4, 2));
    }
}
