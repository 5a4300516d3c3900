//! Evaluates write commands on the leader, in log order. Evaluating a command against the database
//! yields the rows to write and the reply for the client. The leader replicates the rows in a log
//! entry. The code calls this evaluation *deciding*, although it has nothing to do with consensus.
//!
//! 1. The leader evaluates each command against its database plus the changes of all entries that
//!    are still in flight.
//! 2. It appends the resulting entries in the same order.
//! 3. Once an entry is committed and applied on the leader, the replies are sent. Even a rejection
//!    waits until then, because it may depend on changes that were still in flight.
//!
//! An entry takes effect only if it is applied to exactly the data that it was evaluated against.
//! Otherwise the leader evaluates its commands again.
//!
//! A new leader starts evaluating once it has applied its whole log, and the last entry is one that
//! it proposed since its election. Everything that earlier leaders could still commit precedes that
//! entry. The voters may have acknowledged it without comparing states (see `replication::mark`),
//! so the leader also waits until a quorum is known to have its state.
//!
//! A [`Decider`] holds the changes in flight. The leader drops it as soon as openraft rejects or
//! loses one of its entries, or an entry does not take effect. Changes in flight therefore never
//! carry over into a later term.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_proto::store::Command;
use dancu_runtime::config::RaftConfig;
use dancu_runtime::machine;
use tokio::time::sleep;

use super::MAX_INLINE_BYTES;
use super::prefetch::Prefetcher;
use crate::context::Context;
use crate::error::ProposeError;
use crate::health::stall::Stalls;
use dancu_store::storage::state::{Commands, Decided, Decider, Making, Readiness, counting_reads};

/// The interval at which a leader that is waiting for its state checks whether it is still the
/// leader.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Decides the writes of a leader.
pub struct Decisions {
    context: Arc<Context>,
    stalls: Stalls,
    making: Making,
    prefetcher: Prefetcher,
    /// One entry in this many carries an account of its decision, with which other nodes check the
    /// decision.
    account_every: u64,
    /// `None` until this node is the leader.
    current: Option<ActiveDecider>,
    /// The last term in which this node, as the leader, knew that a quorum had its state.
    compared_in: Option<u64>,
}

struct ActiveDecider {
    decider: Decider,
    /// Set when one of the decider's entries did not take effect.
    is_over: Arc<AtomicBool>,
}

/// A decided entry, and what is needed to handle its result.
pub struct Ready {
    /// The entry.
    pub decided: Decided,
    /// The commands as submitted. Those that fit into the entry come first.
    pub commands: Vec<Command>,
    /// To be set if the entry does not take effect.
    pub is_over: Arc<AtomicBool>,
}

impl Decisions {
    /// Starts without a decider, which is created on first use.
    pub fn new(context: Arc<Context>, stalls: Stalls, config: &RaftConfig, prefetcher: Prefetcher) -> Self {
        let making = Making { max_bytes: config.max_entry_bytes, with_account: false };
        Self {
            context,
            stalls,
            making,
            prefetcher,
            account_every: config.check_every_entries,
            current: None,
            compared_in: None,
        }
    }

    /// Decides commands.
    ///
    /// # Errors
    /// `NotLeader` if this node is not the leader, `InDoubt` during an unresolved divergence, and
    /// `Stopped` for a failed disk. The log is unchanged in all cases.
    pub async fn decide(&mut self, mut commands: Commands) -> Result<Ready, ProposeError> {
        loop {
            let ActiveDecider { mut decider, is_over } = self.ready_decider(&commands).await?;
            let next = decider.last().map_or(0, |last| last.index + 1);
            let making = Making { with_account: next.is_multiple_of(self.account_every), ..self.making };

            let is_small = commands.size() <= MAX_INLINE_BYTES;
            let inline = if is_small { decider.decide_at_once(&commands, making) } else { None };
            let decided = match inline {
                Some(decided) => decided,
                None => {
                    let work = move || {
                        let decided = counting_reads(|| decider.decide(&commands, making));
                        (decider, commands, decided)
                    };
                    let _waits = self.stalls.write_waits();
                    let (decided, blocks);
                    (decider, commands, (decided, blocks)) = machine::blocking(work)
                        .await
                        .map_err(|error| ProposeError::Stopped(error.to_string()))?;
                    self.prefetcher.decided(&commands.commands, blocks);
                    decided
                }
            };

            match decided {
                Ok(Some(decided)) => {
                    self.current = Some(ActiveDecider { decider, is_over: is_over.clone() });
                    return Ok(Ready { decided, commands: commands.commands, is_over });
                }
                Ok(None) => {}
                Err(error) => {
                    let what = format!("a read of its state failed: {error}");
                    self.context.fault.declare(what.clone());
                    return Err(ProposeError::Stopped(what));
                }
            }
        }
    }

    /// Waits until a decider is ready for these commands, and returns it.
    async fn ready_decider(&mut self, commands: &Commands) -> Result<ActiveDecider, ProposeError> {
        let mut applied = self.context.state.watch();
        loop {
            if self.context.leader() != Some(*self.context.raft.node_id()) {
                self.current =
                    self.current.take().filter(|_| defect::has(Defect::DecisionsOutliveLeadership));
                return Err(ProposeError::NotLeader(self.context.leader()));
            }

            let is_usable = |current: &ActiveDecider| {
                !current.is_over.load(Ordering::Acquire) || defect::has(Defect::DecisionsOutliveLeadership)
            };
            let current = self.current.take().filter(is_usable);
            if let Some(mut current) = current.or_else(|| self.new_decider()) {
                match current.decider.readiness(commands) {
                    Readiness::Ready => return Ok(current),
                    Readiness::Waits => self.current = Some(current),
                    Readiness::Astray => continue,
                }
            }

            if let Some(why) = self.context.unresolved_divergence() {
                return Err(ProposeError::InDoubt(why));
            }
            tokio::select! {
                biased;
                _ = applied.changed() => {}
                () = sleep(POLL_INTERVAL) => {}
            }
        }
    }

    /// Creates a decider if everything in the log is applied and the last entry belongs to this
    /// leadership.
    fn new_decider(&mut self) -> Option<ActiveDecider> {
        if self.context.state.last_applied() != self.context.log.last() {
            return None;
        }

        let decider = Decider::new(&self.context.state);
        let last = decider.last()?;
        let is_own = (last.term, last.leader_id) == (self.context.term(), *self.context.raft.node_id());
        let is_last = self.context.log.last() == Some(last);
        (is_own && is_last && self.is_compared(last.term))
            .then(|| ActiveDecider { decider, is_over: Arc::default() })
    }

    /// Whether a quorum had this node's state after it could last have diverged. Voters compare
    /// states continuously, so this usually holds before an election. Once it has held in a term,
    /// the comparison of each entry takes over.
    fn is_compared(&mut self, term: u64) -> bool {
        if self.context.unproven().is_none_or(|since| self.context.agreement.has_quorum_match(since)) {
            self.compared_in = Some(term);
        }
        self.compared_in == Some(term) || defect::has(Defect::AckAcrossStates)
    }
}
