//! Evaluates write commands on the leader, in log order. Evaluating a command against the state yields the rows to write and the
//! reply. The log entry then carries the rows. The code calls this step *deciding*, which has nothing to do with consensus.
//!
//! 1. The leader evaluates each command against the applied state plus the changes of all entries that are still in flight.
//! 2. It appends the resulting entries in the same order.
//! 3. Once an entry is committed and applied on the leader, the replies are sent. An entry has no effect if it is applied to a
//!    different state than it was evaluated against. Its commands are then evaluated again.
//!
//! A leader starts evaluating once it has applied an entry that it proposed since its election, and no other entry follows in the
//! log. Everything that earlier leaders could still commit precedes that entry. The changes in flight are held by a [`Decider`],
//! which is dropped as soon as one of its entries is rejected, has no effect, or is lost. They therefore never carry over into
//! a later term.
//!
//! Replies, including rejections, are held back until their entry has taken effect, because the state that they describe must be
//! committed first.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use dancu_proto::store::{Batch, Command};
use dancu_runtime::config::RaftConfig;
use dancu_runtime::machine;
use tokio::time::sleep;

use crate::raft::context::Context;
use crate::raft::error::ProposeError;
use crate::raft::leader;
use crate::storage::state::{Commands, Decided, Decider, Making, Readiness};
use crate::testing::defect::{self, Defect};

/// Commands up to this size are decided on the current thread, for the reason given at `state_machine::MAX_INLINE_BYTES`.
const MAX_INLINE_BYTES: usize = 4 << 10;

/// The interval at which a leader that is waiting for its state checks whether it is still the leader.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Decides the writes of a leader.
pub struct Decisions {
    context: Context,
    making: Making,
    /// One entry in this many carries an account of its decision, with which other nodes check the decision.
    account_every: u64,
    /// `None` until this node is the leader.
    current: Option<Current>,
}

struct Current {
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
    pub fn new(context: Context, config: &RaftConfig) -> Self {
        let making = Making { max_bytes: config.max_entry_bytes, with_account: false };
        Self { context, making, account_every: config.check_every_entries, current: None }
    }

    /// Decides commands.
    ///
    /// # Errors
    /// `NotLeader`, and `Stopped` for a failed disk. The log is unchanged in both cases.
    pub async fn decide(&mut self, batch: Batch) -> Result<Ready, ProposeError> {
        let mut commands = Commands::of(batch);
        loop {
            let Current { mut decider, is_over } = self.current(&commands).await?;
            let next = decider.last().map_or(0, |last| last.index + 1);
            let making = Making { with_account: next.is_multiple_of(self.account_every), ..self.making };
            let at_once = commands.size() <= MAX_INLINE_BYTES;
            let work = move || {
                let decided = decider.decide(&commands, making);
                (decider, commands, decided)
            };
            let decided;
            (decider, commands, decided) = self.run(at_once, work).await?;
            match decided {
                Ok(Some(decided)) => {
                    self.current = Some(Current { decider, is_over: is_over.clone() });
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

    async fn run<T: Send + 'static>(
        &self,
        at_once: bool,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ProposeError> {
        if at_once {
            return Ok(work());
        }
        machine::blocking(work).await.map_err(|error| ProposeError::Stopped(error.to_string()))
    }

    /// Waits until a decider is ready for these commands, and returns it.
    async fn current(&mut self, commands: &Commands) -> Result<Current, ProposeError> {
        let mut applied = self.context.state.watch();
        loop {
            if leader::current(&self.context.raft) != Some(*self.context.raft.node_id()) {
                self.current =
                    self.current.take().filter(|_| defect::has(Defect::DecisionsOutliveLeadership));
                return Err(ProposeError::NotLeader(leader::current(&self.context.raft)));
            }
            let goes_on = |current: &Current| {
                !current.is_over.load(Ordering::Acquire) || defect::has(Defect::DecisionsOutliveLeadership)
            };
            let current = self.current.take().filter(goes_on);
            if let Some(mut current) = current.or_else(|| self.begin()) {
                match current.decider.readiness(commands) {
                    Readiness::Ready => return Ok(current),
                    Readiness::Waits => self.current = Some(current),
                    Readiness::Astray => continue,
                }
            }
            if let Some(why) = self.context.agreement.unresolved_divergence(&self.context.raft) {
                return Err(ProposeError::InDoubt(why));
            }
            tokio::select! {
                biased;
                _ = applied.changed() => {}
                () = sleep(POLL_INTERVAL) => {}
            }
        }
    }

    /// Creates a decider if everything in the log is applied and the last entry belongs to this leadership.
    fn begin(&self) -> Option<Current> {
        if self.context.state.last_applied() != self.context.log.last() {
            return None;
        }
        let decider = Decider::new(&self.context.state);
        let last = decider.last()?;
        let own =
            (last.term, last.leader_id) == (leader::term(&self.context.raft), *self.context.raft.node_id());
        let is_last = self.context.log.last() == Some(last);
        (own && is_last).then(|| Current { decider, is_over: Arc::default() })
    }
}
