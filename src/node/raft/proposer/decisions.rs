//! The leader's decisions, in the order of its log.
//!
//! ```text
//! commands -> decided on all entries in flight -> appended in this order -> committed, applied here -> the replies
//!                       ^                                |                            |
//!                       +---- the next commands ---------+                            +- without effect: decided again
//! ```
//!
//! A leader begins to decide once it has applied an entry of its own leadership and that entry is the last one in the log.
//! Everything that earlier leaders could still commit comes before it. Its decisions end with the leadership: a [`Decider`] is
//! dropped as soon as one of its entries was refused, had no effect, or was lost.
//!
//! Replies, rejections included, are held back until their entry has taken effect, because they describe a state that must be
//! committed.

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

/// Commands up to this size are decided on the current thread, for the reason given at `state_machine::AT_ONCE`.
const AT_ONCE: usize = 4 << 10;

/// The interval at which a leader that waits for its state checks whether it still leads.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Decides the writes of a leader.
pub struct Decisions {
    context: Context,
    making: Making,
    /// One entry in this many carries an account.
    account_every: u64,
    /// `None` until this node leads.
    current: Option<Current>,
}

struct Current {
    decider: Decider,
    /// Set when one of its entries did not take effect.
    is_over: Arc<AtomicBool>,
}

/// A decided entry, and what is needed to handle its result.
pub struct Ready {
    /// The entry.
    pub decided: Decided,
    /// The commands as submitted; those that fitted into the entry come first.
    pub commands: Vec<Command>,
    /// To be set if the entry does not take effect.
    pub is_over: Arc<AtomicBool>,
}

impl Decisions {
    /// Without a decider.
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
            let at_once = commands.size() <= AT_ONCE;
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

    /// The decider for these commands, when it is ready.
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
            if let Some(why) = self.context.agreement.doubt(&self.context.raft) {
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
