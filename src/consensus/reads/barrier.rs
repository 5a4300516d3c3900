//! The read barrier, which makes local reads linearizable on every node.
//!
//! Reads are batched into *ReadIndex rounds*. A round obtains a *read index* and has a quorum
//! confirm it. The read index is a log position that covers every write acknowledged before the
//! round began. Once this node has applied the log up to that position, all reads of the round are
//! served from the local database. Leases are never used.
//!
//! A read index is a whole log id. A node that has applied a different entry at that position stops
//! serving (`engine::history`).
//!
//! `leadership.rs` implements a round on the leader, and `quorum_read.rs` implements it on
//! followers and learners.
//!
//! Normally one round is in flight at a time. A read that arrives during a round joins the next
//! round, because the index of the current round may predate a write that was acknowledged before
//! the read arrived. A failed round is retried, and a late response to the failed round is never
//! used.
//!
//! If the voters are far away, rounds overlap: the next round starts once the current round has
//! lasted for [`PIPELINE_AFTER`]. A read then takes one round trip instead of up to two.
//!
//! The same rounds also bound the staleness of the local database: see `age.rs`.

use std::sync::Arc;
use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_proto::store::LogId;
use dancu_runtime::machine::Moment;
use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::context::Context;
#[cfg(debug_assertions)]
use crate::engine::hooks;
use crate::peers::ROUND_TIMEOUT;
use crate::reads::Rounds;
use crate::reads::age::ConfirmedRounds;
use crate::reads::leadership::Confirmations;
use crate::reads::read_index::{PIPELINE_AFTER, RETRY_DELAY};
use dancu_store::storage::state::StateStore;

/// Maximum number of rounds in flight. At one round per [`PIPELINE_AFTER`], this is enough for a
/// round trip of 300 ms.
const MAX_PIPELINED: usize = 32;

/// Maximum number of reads queued for the next round. Further reads wait for a slot until their own
/// deadlines. Without a limit, reads with short deadlines would pile up during a slow round.
const MAX_QUEUED_READS: usize = 1024;

/// A read waiting for a round.
type Waiter = oneshot::Sender<()>;

/// Groups reads into rounds. Cheap to clone.
#[derive(Clone)]
pub struct Barrier {
    arrivals: mpsc::Sender<Waiter>,
    task: AbortHandle,
    state: StateStore,
    confirmed: Arc<Mutex<ConfirmedRounds>>,
    started: Moment,
}

impl Barrier {
    /// Starts the task that runs the rounds; it ends when the last handle is dropped.
    pub fn start(rounds: Arc<Rounds>) -> Self {
        let (arrivals, waiting) = mpsc::channel(MAX_QUEUED_READS);
        let state = rounds.context.state.clone();
        let confirmed = Arc::new(Mutex::default());
        let task = tokio::spawn(run(rounds, waiting, confirmed.clone())).abort_handle();
        Self { arrivals, task, state, confirmed, started: Moment::now() }
    }

    /// Stops the task. Once this returns, no round sends any more requests to Raft, and waiting
    /// reads have failed. Call it before Raft stops, because Raft reports later requests as errors.
    pub async fn stop(&self) {
        self.task.abort();
        // The task owns the receiver.
        self.arrivals.closed().await;
    }

    /// Returns true once the local state has every write that was acknowledged before this call.
    /// Returns false if `deadline` passes or the node stops first.
    pub async fn pass(&self, deadline: Instant) -> bool {
        let pass = async {
            loop {
                let unproven = self.state.watch().borrow().unproven;
                let (waiter, passed) = oneshot::channel();
                if self.arrivals.send(waiter).await.is_err() || passed.await.is_err() {
                    return false;
                }

                // If `unproven` has changed, the state may have diverged after the round compared
                // it, so run another round.
                if self.state.watch().borrow().unproven == unproven {
                    return true;
                }
            }
        };
        tokio::time::timeout_at(deadline, pass).await.unwrap_or(false)
    }

    /// The time since a round last confirmed the local state.
    pub fn unconfirmed_for(&self) -> Duration {
        self.age().unwrap_or_else(|| self.started.elapsed())
    }

    /// The time since a round last succeeded, whether or not the local state has caught up with it.
    pub fn cut_off_for(&self) -> Duration {
        self.confirmed.lock().last_success().unwrap_or(self.started).elapsed()
    }

    /// An upper bound on the age of the local state; `None` before the first round.
    pub fn age(&self) -> Option<Duration> {
        let mark = *self.state.watch().borrow();
        let applied = self.state.last_applied()?;
        self.confirmed.lock().fresh_at(&mark, &applied).map(Moment::elapsed)
    }
}

async fn run(
    rounds: Arc<Rounds>,
    mut arrivals: mpsc::Receiver<Waiter>,
    confirmed: Arc<Mutex<ConfirmedRounds>>,
) {
    let voters = Confirmations::default();
    let stopped = CancellationToken::new();
    let _stop_with_this_task = stopped.clone().drop_guard();
    let mut in_flight = FuturesUnordered::new();
    let mut waiters = Vec::new();
    let mut last_start = Instant::now();

    loop {
        while !in_flight.is_empty()
            && (last_start.elapsed() < PIPELINE_AFTER || in_flight.len() == MAX_PIPELINED)
        {
            tokio::select! {
                biased;
                Some(to_retry) = in_flight.next() => waiters.extend(to_retry),
                () = tokio::time::sleep_until(last_start + PIPELINE_AFTER),
                    if in_flight.len() < MAX_PIPELINED => {}
            }
        }

        while waiters.is_empty() {
            tokio::select! {
                biased;
                Some(to_retry) = in_flight.next() => waiters.extend(to_retry),
                first = arrivals.recv() => match first {
                    Some(first) => waiters.push(first),
                    None => return,
                },
            }
        }

        // Lets other tasks that are ready join this round.
        tokio::task::yield_now().await;
        // Only reads that arrived before the round starts may use its result.
        while let Ok(waiter) = arrivals.try_recv() {
            waiters.push(waiter);
        }
        waiters.retain(|waiter| !waiter.is_closed());

        if !waiters.is_empty() {
            last_start = Instant::now();
            in_flight.push(attempt(&rounds, &voters, &confirmed, &stopped, std::mem::take(&mut waiters)));
        }
    }
}

/// Runs one round for these reads. Returns the reads that must be retried in another round.
async fn attempt(
    rounds: &Arc<Rounds>,
    voters: &Confirmations,
    confirmed: &Mutex<ConfirmedRounds>,
    stopped: &CancellationToken,
    mut waiters: Vec<Waiter>,
) -> Vec<Waiter> {
    let context = &rounds.context;
    let started = Moment::now();
    let unproven = context.unproven();
    let Some(id) = rounds.confirm(voters).await else {
        context.leader_changed(RETRY_DELAY).await;
        return waiters;
    };

    #[cfg(debug_assertions)]
    hooks::message(&context.history, || hooks::Message::ReadIndex(id));
    context.metrics.observe_read_round(waiters.len());
    confirmed.lock().record(id, started, unproven);

    if context.applied() >= Some(id.index) {
        release(context, &id, waiters);
    } else {
        // Wait in a separate task, so that the next round can start before this index is applied. A
        // removed node may get an index that it never receives, so the wait must end when the
        // barrier stops.
        let rounds = rounds.clone();
        let stopped = stopped.clone();
        tokio::spawn(async move {
            if stopped.run_until_cancelled(rounds.wait_applied(id.index, &mut waiters)).await == Some(true) {
                release(&rounds.context, &id, waiters);
            }
        });
    }
    Vec::new()
}

/// Lets the reads proceed, or fails them if the state has reached the index of `id` with other
/// entries.
fn release(context: &Context, id: &LogId, waiters: Vec<Waiter>) {
    if !context.history.agrees_with_committed(id) {
        return;
    }
    for waiter in waiters {
        // The read may have been canceled meanwhile.
        let _ = waiter.send(());
    }
}

impl Rounds {
    /// Waits until `index` is applied, but only while some read still needs it, so that tasks do
    /// not pile up on a hung disk.
    async fn wait_applied(&self, index: u64, waiters: &mut Vec<Waiter>) -> bool {
        let mut watch = self.context.state.watch();
        loop {
            let reached = watch.wait_for(|mark| mark.index >= Some(index));
            match tokio::time::timeout(ROUND_TIMEOUT, reached).await {
                Ok(reached) => return reached.is_ok(),
                Err(_) => waiters.retain(|waiter| !waiter.is_closed()),
            }
            if waiters.is_empty() {
                return false;
            }
        }
    }

    /// Runs one round and returns the read index, which the local state must reach before it is
    /// read.
    async fn confirm(&self, voters: &Confirmations) -> Option<LogId> {
        if self.context.fault.is_declared() {
            return None;
        }

        match self.context.leader() {
            Some(leader) if leader == *self.context.raft.node_id() => {
                if defect::has(Defect::LocalLeaderRead) {
                    return self.context.state.last_applied();
                }
                voters.round(self, Instant::now() + ROUND_TIMEOUT).await
            }
            leader => self.ask_voters(voters, leader).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::SoleVoter;

    #[tokio::test]
    async fn other_entry_at_the_read_index_fails_the_read_and_the_node() {
        let voter = SoleVoter::start().await;
        let context = &voter.consensus.context;
        let applied = context.state.last_applied().unwrap();

        for id in [applied, LogId { term: applied.term + 1, ..applied }] {
            let (waiter, passed) = oneshot::channel();
            release(context, &id, vec![waiter]);
            assert_eq!((passed.await.is_ok(), context.in_service().is_ok()), (id == applied, id == applied));
        }

        voter.consensus.stop().await;
    }
}
