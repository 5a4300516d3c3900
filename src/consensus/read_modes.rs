//! The four read modes ([`ReadMode`]), and what each of them waits for before the local database
//! may be read. A read can be linearizable, reflect at least a given revision, have a bounded
//! staleness, or be historical.

use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_proto::registry::Consistency;
use tokio::time::Instant;

use crate::consensus::Consensus;
use crate::error::Error;
use crate::fault::Fault;
use dancu_store::storage::state::{AsOf, StateStore};

/// How long a bounded-stale read waits for a ReadIndex round when the local state is too old. The
/// wait is short, so that a partitioned node fails fast.
const ROUND_WAIT: Duration = Duration::from_secs(1);

/// The read mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadMode {
    /// Reflects every write acknowledged anywhere before the read began.
    Linearizable,
    /// Reflects at least this revision.
    AtLeast(u64),
    /// Is at most this old.
    BoundedStale(Duration),
    /// The registry at an earlier position.
    AsOf(AsOf),
}

/// Permission to read local state, and the metadata for the response.
pub struct Reading {
    /// The state to read.
    pub state: StateStore,
    /// The position in the history; `None` for the current state.
    pub at: Option<AsOf>,
    /// The read mode served.
    pub served: Consistency,
    /// An upper bound on the age of the result in milliseconds; `u32::MAX` if unknown.
    pub staleness_bound_ms: u32,
    /// Where to declare a disk failure that occurs during the read.
    pub fault: Fault,
}

impl Consensus {
    /// Waits until local state may be read in `mode`.
    ///
    /// # Errors
    /// - [`Error::NoQuorum`] if the barrier did not return by `deadline`.
    /// - [`Error::StalenessExceeded`] if the local state stays older than the mode allows.
    /// - [`Error::RevisionFuture`] if the requested revision or time has not been reached.
    /// - [`Error::RevisionLost`] if the requested revision was lost in a recovery or a restore.
    /// - [`Error::Fault`] if this node has stopped serving.
    pub async fn read(&self, mode: ReadMode, deadline: Instant) -> Result<Reading, Error> {
        self.in_service()?;

        let reading = match mode {
            ReadMode::Linearizable => {
                self.reader.pass(deadline).await?;
                self.reading(None, Consistency::Linearizable, 0)
            }
            ReadMode::AtLeast(revision) => {
                // Boxed, like the last case, so that the far more common linearizable reads do not
                // need space for this future.
                Box::pin(self.wait_for_revision(revision, deadline)).await?;
                self.check_not_lost(revision)?;
                self.reading(None, Consistency::AtLeast, self.reader.staleness_bound_ms())
            }
            ReadMode::BoundedStale(max) => {
                let bound_ms = self.wait_until_fresh(max, deadline).await?;
                self.reading(None, Consistency::BoundedStale, bound_ms)
            }
            ReadMode::AsOf(at) => {
                match at {
                    AsOf::Revision(revision) => Box::pin(self.wait_for_revision(revision, deadline)).await?,
                    AsOf::Instant(ms) => Box::pin(self.writer.reach_instant(ms, deadline)).await?,
                }
                self.reading(Some(at), Consistency::AsOf, self.reader.staleness_bound_ms())
            }
        };

        // A fault may have been declared while this read waited.
        self.in_service()?;
        Ok(reading)
    }

    fn reading(&self, at: Option<AsOf>, served: Consistency, staleness_bound_ms: u32) -> Reading {
        Reading { state: self.state.clone(), at, served, staleness_bound_ms, fault: self.fault.clone() }
    }

    async fn wait_for_revision(&self, revision: u64, deadline: Instant) -> Result<(), Error> {
        let mut watch = self.state.watch();
        let reached = async { watch.wait_for(|mark| mark.revision >= revision).await.is_ok() };
        tokio::select! {
            biased;
            // The revision usually arrives soon, because a follower learns of a commit only
            // slightly later than the writer.
            true = reached => return Ok(()),
            passed = self.reader.pass(deadline) => passed?,
        }

        let current = self.state.watch().borrow().revision;
        if current < revision { Err(Error::RevisionFuture { current }) } else { Ok(()) }
    }

    /// Checks that a revision was not lost in a recovery or a restore. The current revision is
    /// higher than all lost ones, so reaching it proves nothing.
    fn check_not_lost(&self, revision: u64) -> Result<(), Error> {
        let last = self
            .state
            .view()
            .policies()
            .last_before_lost(revision)
            .filter(|_| !defect::has(Defect::LostRevisionExists));
        last.map_or(Ok(()), |last| Err(Error::RevisionLost { revision, last }))
    }

    /// Returns the staleness bound in milliseconds once the local state is at most `max` old.
    async fn wait_until_fresh(&self, max: Duration, deadline: Instant) -> Result<u32, Error> {
        let is_fresh = || self.reader.age().is_some_and(|age| age <= max);
        if !is_fresh() {
            // The age is measured afterwards: a round that ends too late does not help.
            self.reader.barrier.pass(deadline.min(Instant::now() + ROUND_WAIT)).await;
        }
        let bound_ms = self.reader.staleness_bound_ms();
        if is_fresh() { Ok(bound_ms) } else { Err(Error::StalenessExceeded { bound_ms }) }
    }
}
