//! The read barrier, which makes local reads linearizable at every node.
//!
//! ```text
//! reads ---> waiting ---\
//! reads ---> waiting ----+--> one round: a majority of the voters confirms a read index (never a lease).
//! reads ---> waiting ---/                The leader asks them for its own (leadership), other nodes ask all (quorum_read)
//!                                           |
//!            applied >= index  <------------/    then all of that round read locally
//! ```
//!
//! One round is in progress at a time. A read that arrives meanwhile joins the next round, because the current index may be
//! older than a write acknowledged before the read arrived. A failed round is repeated; its late answer is never used. If the
//! voters are far away, the next round does not wait for the current one: it starts [`LONG`] after it, so that a read takes one
//! round trip instead of up to two.
//!
//! The same rounds bound the age of local state: see `age`.

use std::sync::Arc;
use std::time::Duration;

use dancu_runtime::machine::Moment;
use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::raft::age::Confirmed;
use crate::raft::context::Context;
use crate::raft::leader;
use crate::raft::leadership::Confirmations;
use crate::raft::read_index::{ATTEMPT, LONG, PAUSE};
use crate::storage::state::{AppliedMark, StateStore};
use crate::testing::defect::{self, Defect};

/// Maximum number of concurrent rounds: with one per [`LONG`], enough for a round trip of 300 ms.
const ON_THE_LINE: usize = 32;

/// Maximum number of reads that wait for the next round; more wait for room within their own deadlines. Without a limit, reads
/// with short deadlines would pile up behind a slow round.
const ARRIVALS: usize = 1024;

/// A read waiting for a round.
type Waiter = oneshot::Sender<()>;

/// Groups reads into rounds. Cheap to clone.
#[derive(Clone)]
pub struct Barrier {
    arrivals: mpsc::Sender<Waiter>,
    rounds: AbortHandle,
    state: StateStore,
    confirmed: Arc<Mutex<Confirmed>>,
}

impl Barrier {
    /// Starts the task that runs the rounds; it ends when the last handle is dropped.
    pub fn start(context: Context) -> Self {
        let (arrivals, waiting) = mpsc::channel(ARRIVALS);
        let (state, confirmed) = (context.state.clone(), Arc::new(Mutex::default()));
        let rounds = tokio::spawn(run(context, waiting, confirmed.clone())).abort_handle();
        Self { arrivals, rounds, state, confirmed }
    }

    /// Ends the rounds. Once this returns, they make no more requests to Raft, and waiting reads have failed. Call it before
    /// Raft stops, because Raft reports later requests as errors.
    pub async fn stop(&self) {
        self.rounds.abort();
        // The task owns the receiver.
        self.arrivals.closed().await;
    }

    /// Returns true once local state has every write that was acknowledged before this call; `false` when `deadline` passed or
    /// the node stopped first.
    pub async fn pass(&self, deadline: Instant) -> bool {
        let pass = async {
            loop {
                let (unproven, (waiter, passed)) = (self.state.watch().borrow().unproven, oneshot::channel());
                if self.arrivals.send(waiter).await.is_err() || passed.await.is_err() {
                    return false;
                }
                // Otherwise the states may have parted after the round had compared them.
                if self.state.watch().borrow().unproven == unproven {
                    return true;
                }
            }
        };
        tokio::time::timeout_at(deadline, pass).await.unwrap_or(false)
    }

    /// The upper bound of local state's age; `None` before the first round.
    pub fn age(&self) -> Option<Duration> {
        let AppliedMark { index, unproven, .. } = *self.state.watch().borrow();
        self.confirmed.lock().fresh_at(index, unproven).map(Moment::elapsed)
    }
}

async fn run(context: Context, mut arrivals: mpsc::Receiver<Waiter>, confirmed: Arc<Mutex<Confirmed>>) {
    let voters = Confirmations::default();
    let stopped = CancellationToken::new();
    let _stop_with_this_task = stopped.clone().drop_guard();
    let mut under_way = FuturesUnordered::new();
    let (mut waiters, mut last) = (Vec::new(), Instant::now());
    loop {
        while !under_way.is_empty() && (last.elapsed() < LONG || under_way.len() == ON_THE_LINE) {
            tokio::select! {
                biased;
                Some(refused) = under_way.next() => waiters.extend(refused),
                () = tokio::time::sleep_until(last + LONG), if under_way.len() < ON_THE_LINE => {}
            }
        }
        while waiters.is_empty() {
            tokio::select! {
                biased;
                Some(refused) = under_way.next() => waiters.extend(refused),
                first = arrivals.recv() => match first {
                    Some(first) => waiters.push(first),
                    None => return,
                },
            }
        }
        // Lets other tasks that are ready join this round.
        tokio::task::yield_now().await;
        // Reads that arrived before the attempt starts may use its answer.
        while let Ok(waiter) = arrivals.try_recv() {
            waiters.push(waiter);
        }
        waiters.retain(|waiter| !waiter.is_closed());
        if !waiters.is_empty() {
            last = Instant::now();
            under_way.push(attempt(&context, &voters, &confirmed, &stopped, std::mem::take(&mut waiters)));
        }
    }
}

/// One attempt for these reads; returns those that need another one.
async fn attempt(
    context: &Context,
    voters: &Confirmations,
    confirmed: &Mutex<Confirmed>,
    stopped: &CancellationToken,
    mut waiters: Vec<Waiter>,
) -> Vec<Waiter> {
    let (started, unproven) = (Moment::now(), context.unproven());
    let Some(index) = context.confirm(voters).await else {
        leader::changed(&context.raft, PAUSE).await;
        return waiters;
    };
    context.metrics.observe_read_round(waiters.len());
    confirmed.lock().note(index, started, unproven);
    if context.applied() >= Some(index) {
        release(waiters);
    } else {
        // The next round need not wait until this index is applied. A removed node may get an index that it never receives, so the
        // wait must end with the rounds.
        let (context, stopped) = (context.clone(), stopped.clone());
        tokio::spawn(async move {
            if stopped.run_until_cancelled(context.wait_applied(index, &mut waiters)).await == Some(true) {
                release(waiters);
            }
        });
    }
    Vec::new()
}

fn release(waiters: Vec<Waiter>) {
    for waiter in waiters {
        // The read may have ended meanwhile.
        let _ = waiter.send(());
    }
}

impl Context {
    /// Index of the last entry applied here.
    pub(super) fn applied(&self) -> Option<u64> {
        self.state.watch().borrow().index
    }

    /// The entry after which the state must have been compared.
    pub(super) fn unproven(&self) -> Option<u64> {
        self.state.watch().borrow().unproven
    }

    /// Waits for an index only as long as some read waits for it, so that a hanging disk does not accumulate tasks.
    async fn wait_applied(&self, index: u64, waiters: &mut Vec<Waiter>) -> bool {
        let mut watch = self.state.watch();
        loop {
            let reached = watch.wait_for(|mark| mark.index >= Some(index));
            match tokio::time::timeout(ATTEMPT, reached).await {
                Ok(reached) => return reached.is_ok(),
                Err(_) => waiters.retain(|waiter| !waiter.is_closed()),
            }
            if waiters.is_empty() {
                return false;
            }
        }
    }

    /// One attempt: returns the index that local state must have applied.
    async fn confirm(&self, voters: &Confirmations) -> Option<u64> {
        if self.fault.is_declared() {
            return None;
        }
        match leader::current(&self.raft) {
            Some(leader) if leader == *self.raft.node_id() => {
                if defect::has(Defect::LocalLeaderRead) {
                    return self.applied();
                }
                voters.round(self, Instant::now() + ATTEMPT).await
            }
            leader => self.ask_voters(voters, leader).await,
        }
    }
}
