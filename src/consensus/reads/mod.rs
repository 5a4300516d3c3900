//! Linearizable reads on every node, and the age of the local state.
//!
//! | file | contents |
//! |---|---|
//! | this file | the handle, and the grace period of a node that reaches no quorum |
//! | `barrier` | batching reads into ReadIndex rounds |
//! | `leadership` | ReadIndex rounds on the leader |
//! | `quorum_read` | ReadIndex rounds on followers and learners |
//! | `read_index` | the fallback for those rounds, in which a node asks only the leader |
//! | `age` | the staleness bound of a node's state |
//!
//! **Grace period.** An election interrupts linearizable requests on all nodes at once. A node that
//! reaches no quorum therefore lets calls wait for one during a grace period, which is three times
//! `raft.election_timeout_max_ms` but at least ten seconds. From its last second on, they are
//! rejected at once, so that the client can try another node.

pub mod age;
mod barrier;
pub mod leadership;
pub mod quorum_read;
mod read_index;

use std::sync::Arc;
use std::time::Duration;

use dancu_proto::store::{LogId, Vote};
use dancu_runtime::config::RaftConfig;
use tokio::time::Instant;

use self::barrier::Barrier;
use self::leadership::AdvertisedCommit;
use crate::context::Context;
use crate::error::{Error, not_applied, timeout_error};
use crate::health::stall::Stalls;
use crate::peers::ROUND_TIMEOUT;

/// The minimum grace period.
const MIN_GRACE: Duration = Duration::from_secs(10);

/// Calls stop waiting for a quorum this long before the grace period ends, so that their retries
/// finish within it.
const RETRY_TIME: Duration = Duration::from_secs(1);

/// Runs ReadIndex rounds, and responds to those of other nodes.
pub(crate) struct Rounds {
    pub context: Arc<Context>,
    pub stalls: Stalls,
    pub advertised: AdvertisedCommit,
}

/// The handle for reading. Cheap to clone.
#[derive(Clone)]
pub struct Reader {
    context: Arc<Context>,
    pub(crate) rounds: Arc<Rounds>,
    pub(crate) barrier: Barrier,
    grace: Duration,
}

impl Reader {
    pub(crate) fn start(rounds: Rounds, config: &RaftConfig) -> Self {
        let rounds = Arc::new(rounds);
        let barrier = Barrier::start(rounds.clone());
        Self { context: rounds.context.clone(), rounds, barrier, grace: grace(config) }
    }

    /// Waits until the local state has every write that was acknowledged before this call.
    pub async fn pass(&self, deadline: Instant) -> Result<(), Error> {
        if self.barrier.pass(deadline).await {
            return Ok(());
        }
        self.context.in_service()?;
        Err(unconfirmed())
    }

    /// An upper bound on the age of the local state; `None` before the first ReadIndex round.
    pub fn age(&self) -> Option<Duration> {
        self.barrier.age()
    }

    pub fn grace(&self) -> Duration {
        self.grace
    }

    /// Returns the committed entry that a read on the node `from`, which holds `vote`, must wait
    /// for. `None` unless this node is the leader and a quorum confirms that in time.
    pub(crate) async fn read_index(&self, from: u64, vote: Option<&Vote>) -> Option<LogId> {
        self.context.in_service().ok()?;
        let claim = self.rounds.leader_claim()?;

        let me = self.context.identity.node_id;
        let is_me_or_caller = |voter: &u64| *voter == me || *voter == from;
        if claim.is_confirmed_by(vote) && self.context.is_majority(is_me_or_caller) {
            return Some(claim.read_id());
        }

        self.context.metrics.read_index_served_total.inc();
        let passed = self.barrier.pass(Instant::now() + ROUND_TIMEOUT).await;
        if passed { self.context.state.last_applied() } else { None }
    }

    /// An upper bound on the age of the local state in milliseconds; `u32::MAX` before the first
    /// ReadIndex round.
    pub fn staleness_bound_ms(&self) -> u32 {
        self.barrier.age().map_or(u32::MAX, age::in_ms)
    }

    /// Checks that this node has reached a quorum recently enough to accept a write. Its state may
    /// be old, because a node that lags can still forward.
    ///
    /// # Errors
    /// Fails once no round has succeeded for the grace period less [`RETRY_TIME`].
    pub fn reaches_a_leader(&self) -> Result<(), Error> {
        if self.barrier.cut_off_for() + RETRY_TIME < self.grace {
            return Ok(());
        }
        self.context.in_service()?;
        let divergence = self.context.unresolved_divergence();
        Err(divergence.map_or_else(|| timeout_error(None), |why| not_applied(&why)))
    }

    /// The deadline until which a read may wait for a quorum. Late in the grace period, that is no
    /// later than [`RETRY_TIME`] before its end.
    ///
    /// # Errors
    /// Fails once that time has passed, until a background round succeeds.
    pub fn quorum_deadline(&self, deadline: Instant) -> Result<Instant, Error> {
        match self.grace.checked_sub(self.barrier.unconfirmed_for() + RETRY_TIME) {
            Some(left) if left > self.grace / 2 => Ok(deadline),
            Some(left) => Ok(deadline.min(Instant::now() + left)),
            None => self.context.in_service().and(Err(unconfirmed())),
        }
    }
}

/// The grace period without a leader.
fn grace(config: &RaftConfig) -> Duration {
    MIN_GRACE.max(Duration::from_millis(config.election_timeout_max_ms) * 3)
}

/// The error for a read that needs a quorum and did not reach one.
pub(crate) fn unconfirmed() -> Error {
    let hint = "no leader confirmed this node's state in time; use BOUNDED_STALE for an older response that states its age";
    Error::NoQuorum(hint.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grace_period_is_longer_than_an_election() {
        let with = |election_timeout_max_ms| RaftConfig { election_timeout_max_ms, ..RaftConfig::default() };
        assert_eq!(grace(&with(1_200)), Duration::from_secs(10));
        assert_eq!(grace(&with(4_000)), Duration::from_secs(12));
    }
}
