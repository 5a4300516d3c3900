//! When this node acknowledges a leader's entries, and when Raft may install a snapshot.
//!
//! ```text
//! request  entries 41 to 44, the leader's state after 40    appended, on disk, entry 40 applied here with the same hash: acknowledged
//!                                                           another hash: refused, and the leader cannot commit 41 through this node
//! ```
//!
//! Entry 40 is committed, and is usually applied while the new entries are written to disk, so that the comparison costs no time. A
//! lagging node acknowledges the entries up to 40 at once. A voter also compares the records that entries 41 to 44 replace
//! with its own (`storage::state::replaced`).

use std::collections::VecDeque;
use std::future::ready;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};

use dancu_proto::peer::StateMark;
use dancu_proto::store::ReplacedRecord;
use dancu_runtime::background::Caller;
use dancu_runtime::machine;
use futures::stream::{BoxStream, Fuse, FusedStream};
use futures::{Stream, StreamExt};
use openraft::raft::{AppendEntriesRequest, SnapshotResponse};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{OwnedRwLockReadGuard, RwLock, oneshot};
use tokio_util::sync::CancellationToken;
use tonic::Status;

use crate::raft::agreement::Verdict;
use crate::raft::leader;
use crate::raft::replica::Replica;
use crate::raft::types::{LogId, RaftSnapshot, TypeConfig, Vote};
use crate::storage::state::replaced_by;
use crate::testing::defect::{self, Defect};

/// Up to this many records are looked up on the current thread, for the reason given at `state_machine::AT_ONCE`.
const AT_ONCE: usize = 8;

/// The requests of one append stream that Raft has not answered yet, in order.
#[derive(Default)]
pub(super) struct Unanswered {
    requests: Mutex<VecDeque<Request>>,
    /// The last entry whose replaced records were compared.
    compared: AtomicU64,
}

struct Request {
    /// The leader's state when it sent the request.
    state: Option<StateMark>,
    /// The leader, and so those who write.
    _caller: Caller,
    _turn: OwnedRwLockReadGuard<()>,
}

impl Unanswered {
    /// Notes a request before it is passed to Raft. Waits while a snapshot is handed over.
    pub async fn add(&self, installing: &Installing, state: Option<StateMark>) {
        let _turn = installing.0.clone().read_owned().await;
        let request = Request { state, _caller: Caller::waits(), _turn };
        self.requests.lock().push_back(request);
    }

    /// Checks that the first request may be acknowledged up to the entry `last`, and removes it.
    ///
    /// # Errors
    /// `FAILED_PRECONDITION` when the leader's state differs from this node's.
    pub async fn acknowledge(&self, replica: &Replica, from: u64, last: Option<LogId>) -> Result<(), Status> {
        let request = self.requests.lock().pop_front();
        let Some(state) = request.and_then(|request| request.state) else { return Ok(()) };
        let Some((applied, last)) =
            state.applied.zip(last).filter(|(applied, last)| last.index > applied.index)
        else {
            return Ok(());
        };
        let stopping = |_| Status::unavailable("this node is stopping");
        replica.state.watch().wait_for(|mark| mark.index >= Some(applied.index)).await.map_err(stopping)?;
        match replica.agreement.compare(&replica.raft, from, &state) {
            Verdict::Alike | Verdict::Unknown => {
                self.compare_records(replica, from, applied.index, last.index).await
            }
            Verdict::TheOther | Verdict::Open if defect::has(Defect::AckAcrossStates) => Ok(()),
            Verdict::TheOther | Verdict::Open => Err(Status::failed_precondition(
                "the states of the leader and of this node differ, so it acknowledges no entries",
            )),
        }
    }

    /// Checks that this node has the records that the entries after `applied`, up to `last`, replace.
    async fn compare_records(
        &self,
        replica: &Replica,
        from: u64,
        applied: u64,
        last: u64,
    ) -> Result<(), Status> {
        let first = applied.max(self.compared.load(Ordering::Relaxed)) + 1;
        if first > last || !leader::voters(&replica.raft).contains(&replica.identity.node_id) {
            return Ok(());
        }
        let term = replica.log.vote().map(|vote| vote.term);
        for entry in replica.log.read(first, last + 1, usize::MAX).map_err(super::fatal)? {
            // No client gets a reply to an entry of a former leadership. Refusing it would block the log for ever.
            let is_current = Some(entry.id.term) == term && entry.id.leader_id == from;
            // Checked after the lookups: a committed entry may have been applied meanwhile.
            let is_open =
                || replica.log.committed().map(|id| id.index).max(replica.applied()) < Some(entry.id.index);
            if is_current && !has_records(replica, replaced_by(&entry)).await? && is_open() {
                replica.agreement.refuses(entry.id.index);
                return Err(Status::failed_precondition(
                    "an entry replaces a record that differs at this node",
                ));
            }
        }
        self.compared.store(last, Ordering::Relaxed);
        Ok(())
    }
}

async fn has_records(replica: &Replica, records: Vec<ReplacedRecord>) -> Result<bool, Status> {
    let found = if records.len() <= AT_ONCE {
        replica.state.has_records(&records)
    } else {
        let state = replica.state.clone();
        machine::blocking(move || state.has_records(&records)).await.map_err(super::fatal)?
    };
    found.inspect_err(|error| replica.fault.declare(error.to_string())).map_err(super::fatal)
}

/// Raft's answers to one append stream.
///
/// When the leader has gone, the stream of its requests ends, and what Raft has yet to answer is still awaited. Otherwise the unanswered
/// requests, and the next one that waits for its turn after them, would hold up [`Installing`] for ever.
pub(super) struct AwaitedAnswers<T: Send + 'static> {
    answers: Fuse<BoxStream<'static, T>>,
    gone: CancellationToken,
}

impl<T: Send + 'static> AwaitedAnswers<T> {
    /// `gone` ends the stream of requests.
    pub fn new(answers: impl Stream<Item = T> + Send + 'static, gone: CancellationToken) -> Self {
        Self { answers: answers.boxed().fuse(), gone }
    }
}

impl<T: Send + 'static> Stream for AwaitedAnswers<T> {
    type Item = T;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
        self.answers.poll_next_unpin(context)
    }
}

impl<T: Send + 'static> Drop for AwaitedAnswers<T> {
    fn drop(&mut self) {
        self.gone.cancel();
        // Without a runtime the node has stopped.
        if let (false, Ok(runtime)) = (self.answers.is_terminated(), Handle::try_current()) {
            let owed = std::mem::replace(&mut self.answers, futures::stream::empty().boxed().fuse());
            runtime.spawn(owed.for_each(|_| ready(())));
        }
    }
}

/// Adds the leader's applied entry to a request as committed, because openraft may send an older commit index.
pub(super) fn with_commit(
    request: AppendEntriesRequest<TypeConfig>,
    state: Option<&StateMark>,
) -> AppendEntriesRequest<TypeConfig> {
    let applied = state.and_then(|state| state.applied.as_ref()).map(crate::raft::convert::raft_log_id);
    AppendEntriesRequest { leader_commit: request.leader_commit.max(applied), ..request }
}

/// Locked while a snapshot is handed over to Raft.
///
/// When a snapshot is installed, openraft forgets the entries before it at once, also those that it has yet to apply after a
/// pending write to the log, and then panics (openraft #2116). So all requests before it are answered first, and none is passed on
/// until openraft has begun the installation.
#[derive(Clone, Default)]
pub struct Installing(Arc<RwLock<()>>);

impl Installing {
    /// Installs a snapshot.
    pub(super) async fn install(
        &self,
        replica: &Replica,
        vote: Vote,
        snapshot: RaftSnapshot,
    ) -> Result<SnapshotResponse<TypeConfig>, Status> {
        let turn = self.0.clone().write_owned().await;
        let (tell, has_begun) = oneshot::channel();
        // Raft handles requests in order, so this one is answered when the installation has begun.
        let begun = async {
            let asked = replica.raft.external_request(move |_| {
                // This node may be stopping.
                let _ = tell.send(());
            });
            let asked = asked.await;
            if asked.is_ok() {
                drop(has_begun.await);
            }
            drop(turn);
        };
        let (installed, ()) = tokio::join!(biased; replica.raft.install_full_snapshot(vote, snapshot), begun);
        installed.map_err(super::fatal)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::sync::mpsc;
    use tokio_stream::wrappers::UnboundedReceiverStream;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn snapshot_waits_for_requests_of_a_leader_that_has_gone() {
        let (installing, unanswered) = (Installing::default(), Arc::new(Unanswered::default()));
        unanswered.add(&installing, None).await;
        let (answer, answers) = mpsc::unbounded_channel::<()>();
        let (answered, gone) = (unanswered.clone(), CancellationToken::new());
        let answers =
            UnboundedReceiverStream::new(answers).map(move |()| answered.requests.lock().pop_front());
        let answers = AwaitedAnswers::new(answers, gone.clone());
        let lock = installing.0.clone();
        let installed = tokio::spawn(async move { drop(lock.write_owned().await) });
        tokio::task::yield_now().await;
        // As openraft does: it reads the next request, which waits behind the snapshot, until the stream of requests ends.
        let reading = tokio::spawn(async move {
            tokio::select! {
                () = unanswered.add(&installing, None) => panic!("a request overtook the snapshot"),
                () = gone.cancelled() => {}
            }
        });
        tokio::task::yield_now().await;
        drop(answers);
        reading.await.unwrap();
        tokio::time::sleep(Duration::from_secs(1)).await;
        assert!(!installed.is_finished(), "Raft still has a request");
        answer.send(()).unwrap();
        tokio::time::timeout(Duration::from_secs(1), installed).await.unwrap().unwrap();
    }
}
