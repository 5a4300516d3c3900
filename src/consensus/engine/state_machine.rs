//! Adapts the state store to openraft's state machine trait. An entry is applied only once the
//! local log is durable up to it.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_proto::store;
use dancu_runtime::metrics::Metrics;
use dancu_runtime::{background, machine};
use futures::{Stream, StreamExt};
use openraft::OptionalSend;
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use prost::Message;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::engine::agreement::Agreement;
use crate::engine::convert;
#[cfg(debug_assertions)]
use crate::engine::hooks;
use crate::engine::types::{LogId, RaftSnapshot, SnapshotMeta, StoredMembership, TypeConfig};
use dancu_store::storage::error::StorageError;
use dancu_store::storage::state::{Frozen, Outcome, Snapshot, StateStore};

/// Maximum number of entries in one write of the state store.
const MAX_ENTRIES_PER_WRITE: usize = 256;

/// Entries up to this total size are applied on the current thread, because handing one or two
/// writes to another thread takes as long as the writes themselves. They go to another thread after
/// all if they need the disk.
pub(crate) const MAX_INLINE_BYTES: usize = 16 << 10;

/// How often a snapshot checks whether a quorum has confirmed its state.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The state store as openraft's state machine.
pub struct StateMachine {
    state: StateStore,
    durable: watch::Receiver<Option<store::LogId>>,
    agreement: Agreement,
    metrics: Arc<Metrics>,
}

impl StateMachine {
    /// Wraps the store; `durable` is the id of the log's last durable entry.
    pub fn new(
        state: StateStore,
        durable: watch::Receiver<Option<store::LogId>>,
        agreement: Agreement,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self { state, durable, agreement, metrics }
    }

    /// Waits until the log is durable up to `id`.
    ///
    /// openraft may apply an entry that is durable on a quorum but not on this node's disk. After a
    /// crash the state could then be ahead of the log, and the node would not start.
    async fn wait_durable(&mut self, id: &store::LogId) -> io::Result<()> {
        let reached = |durable: &Option<store::LogId>| {
            durable.as_ref().is_some_and(|last| (last.term, last.index) >= (id.term, id.index))
        };
        let stopped =
            || io::Error::other("the log store has stopped: entries above its durable end are not applied");
        self.durable.wait_for(reached).await.map_err(|_| stopped())?;
        Ok(())
    }

    async fn apply_batch(&mut self, batch: Vec<EntryResponder<TypeConfig>>) -> io::Result<()> {
        let Some(last) = batch.last().map(|(entry, _)| convert::log_id(&entry.log_id)) else { return Ok(()) };

        #[cfg(debug_assertions)]
        hooks::delay(hooks::Stage::Apply).await;
        self.wait_durable(&last).await?;
        #[cfg(debug_assertions)]
        for (entry, _) in &batch {
            hooks::record(|| hooks::Event::Applied(convert::log_id(&entry.log_id)));
        }

        let entries: Vec<store::Entry> = batch.iter().map(|(entry, _)| convert::entry(entry)).collect();
        let is_small = entries.iter().map(Message::encoded_len).sum::<usize>() <= MAX_INLINE_BYTES;
        let state = self.state.clone();
        let _applying = self.metrics.disk.apply.begin();
        let inline_outcomes = if is_small { state.apply_at_once(&entries)? } else { None };
        let outcomes = match inline_outcomes {
            Some(outcomes) => outcomes,
            None => machine::blocking(move || prefetch_and_apply(&state, &entries)).await??,
        };

        for ((_, responder), outcome) in batch.into_iter().zip(outcomes) {
            if let Some(responder) = responder {
                responder.send(outcome);
            }
        }
        Ok(())
    }
}

/// Applies entries with many disk reads in flight, as needed when the log is replayed after a
/// restart. Blocks.
fn prefetch_and_apply(state: &StateStore, entries: &[store::Entry]) -> Result<Vec<Outcome>, StorageError> {
    for entry in entries {
        if let Some(store::entry::Payload::Changes(changes)) = &entry.payload {
            state.prefetch_replaced(changes);
        }
    }
    state.apply(entries)
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = Snapshot;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let applied = self.state.applied();
        let membership = convert::raft_stored_membership(applied.membership.as_ref())?;
        Ok((applied.log_id.as_ref().map(convert::raft_log_id), membership))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let mut batch = Vec::new();
        let limit = MAX_ENTRIES_PER_WRITE;
        #[cfg(debug_assertions)]
        let limit = limit.min(hooks::batch_limit());

        while let Some(entry) = entries.next().await {
            batch.push(entry?);
            if batch.len() == limit {
                self.apply_batch(std::mem::take(&mut batch)).await?;
            }
        }
        self.apply_batch(batch).await
    }

    async fn try_create_snapshot_builder(&mut self, _force: bool) -> Option<Self::SnapshotBuilder> {
        Some(self.get_snapshot_builder().await)
    }

    async fn get_snapshot_builder(&mut self) -> Self::SnapshotBuilder {
        // The state is frozen here, between two applies. The snapshot is then built while later
        // entries are applied.
        let state = self.state.clone();
        let started = Instant::now();
        let _freezing = self.metrics.disk.apply.begin();
        let frozen =
            Some(machine::blocking(move || state.freeze()).await.map_err(StorageError::from).flatten());
        let agreement = self.agreement.clone();
        let log = self.durable.clone();
        SnapshotBuilder { frozen, started, agreement, log, metrics: self.metrics.clone() }
    }

    async fn install_snapshot(&mut self, _meta: &SnapshotMeta, snapshot: Snapshot) -> Result<(), io::Error> {
        #[cfg(debug_assertions)]
        if let Some(last) = snapshot.manifest().applied.as_ref().and_then(|applied| applied.log_id) {
            hooks::record(|| hooks::Event::Applied(last));
        }
        let state = self.state.clone();
        machine::blocking(move || state.install(&snapshot)).await??;
        self.agreement.installed();
        self.metrics.snapshots_installed_total.inc();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<RaftSnapshot>, io::Error> {
        self.state.snapshot().map(raft_snapshot).transpose()
    }
}

/// Builds a durable snapshot from a frozen view.
pub struct SnapshotBuilder {
    frozen: Option<Result<Frozen, StorageError>>,
    started: Instant,
    agreement: Agreement,
    /// Closed when the node stops.
    log: watch::Receiver<Option<store::LogId>>,
    metrics: Arc<Metrics>,
}

impl SnapshotBuilder {
    /// Waits until a quorum is known to have had this node's state after the entry `index`. Without
    /// such a quorum nothing is committed either, so the log does not grow during the wait.
    async fn wait_for_quorum_match(&self, index: u64) -> io::Result<()> {
        while !self.agreement.has_quorum_match(index) {
            if self.log.has_changed().is_err() {
                return Err(io::Error::other("the node stops before a majority has compared this snapshot"));
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = Snapshot;

    async fn build_snapshot(&mut self) -> Result<RaftSnapshot, io::Error> {
        let frozen =
            self.frozen.take().ok_or_else(|| io::Error::other("this snapshot is already built"))??;
        if let Some(last) = frozen.index() {
            self.wait_for_quorum_match(last).await?;
        }

        let snapshot = background::run(move || frozen.finish()).await??;
        self.metrics.observe_snapshot_build(self.started.elapsed());
        raft_snapshot(snapshot)
    }
}

fn raft_snapshot(snapshot: Snapshot) -> io::Result<RaftSnapshot> {
    Ok(RaftSnapshot { meta: convert::snapshot_meta(snapshot.manifest())?, snapshot })
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::poll;

    use super::*;
    use crate::fault::Fault;
    use dancu_store::storage::state::StateOptions;

    fn id(term: u64, index: u64) -> store::LogId {
        store::LogId { term, leader_id: 1, index }
    }

    fn machine() -> (tempfile::TempDir, watch::Sender<Option<store::LogId>>, StateMachine) {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let state = StateStore::open(dir.path(), &StateOptions::default(), Arc::new(())).expect("opens");
        let (disk, durable) = watch::channel(None);
        let agreement = Agreement::new(1, state.clone(), Fault::default(), Arc::default());
        (dir, disk, StateMachine::new(state, durable, agreement, Arc::default()))
    }

    /// Apply waits for a committed entry that is not on this node's disk yet, even if the disk
    /// still has an entry of an older term at that index.
    #[tokio::test]
    async fn apply_may_start_once_the_log_is_durable() {
        let (_dir, disk, mut machine) = machine();
        let wanted = id(2, 2);

        let mut gate = pin!(machine.wait_durable(&wanted));
        for not_yet in [None, Some(id(1, 1)), Some(id(1, 2)), Some(id(1, 3)), Some(id(2, 1))] {
            disk.send_replace(not_yet);
            assert!(poll!(gate.as_mut()).is_pending(), "opened at {not_yet:?}");
        }
        disk.send_replace(Some(id(2, 2)));
        gate.await.expect("durable");
    }

    #[tokio::test]
    async fn apply_waits_for_a_durable_log() {
        let (_dir, disk, mut machine) = machine();
        let state = machine.state.clone();
        let blank = store::Entry {
            log_id: Some(id(1, 0)),
            payload: Some(store::entry::Payload::Blank(store::Blank {})),
        };
        let entry = convert::raft_entry(blank).expect("well-formed");

        {
            let mut applying = pin!(machine.apply(futures::stream::iter([Ok((entry.clone(), None))])));
            assert!(poll!(applying.as_mut()).is_pending());
            disk.send_replace(Some(id(1, 0)));
            applying.await.expect("applies");
        }
        assert_eq!(state.watch().borrow().index, Some(0));

        // A log that stopped never becomes durable: openraft gets the error and stops.
        drop(disk);
        let mut later = entry;
        later.log_id.index = 1;
        machine.apply(futures::stream::iter([Ok((later, None))])).await.expect_err("refused");
        assert_eq!(state.watch().borrow().index, Some(0));
    }
}
