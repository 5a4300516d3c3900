//! The four read modes ([`ReadMode`]), and what each of them waits for before the local database may be read. A read can be
//! linearizable, reflect at least a given revision, have a bounded staleness, or be historical.
//!
//! A historical read returns the data as of a time T. Its result must never change, so the read has to wait until no more writes
//! at or before T are possible. Each entry carries the time at which its leader proposed it, and that time never decreases along
//! the log. The read is therefore safe once this node has applied an entry that is later than T. In a busy cluster such an entry
//! arrives soon, but in an idle cluster it does not. The read takes the following steps, and stops as soon as it is safe:
//!
//! 1. Check the last applied entry. If T is far enough in the past, the read is served immediately, even on a partitioned node.
//! 2. Catch up as for a linearizable read, because this node may be behind.
//! 3. Propose a no-op entry. All reads that are waiting at this step share one entry.
//! 4. If even the no-op entry is not later than T, the leader's clock is behind. Wait until that clock passes T, and propose
//!    another no-op.

use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_proto::registry::Consistency;
use dancu_proto::store::Command;
use dancu_runtime::machine::now_ms;
use tokio::time::Instant;

use crate::raft::error::Error;
use crate::raft::fault::Fault;
use crate::raft::replica::Replica;
use dancu_store::storage::state::{AsOf, StateStore};

/// How long a bounded-stale read waits for a ReadIndex round when the local state is too old. The wait is short, so that a
/// partitioned node fails fast.
const ONE_ROUND: Duration = Duration::from_secs(1);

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

impl Replica {
    /// Waits until local state may be read in `mode`.
    ///
    /// # Errors
    /// [`Error::NoQuorum`] when the barrier did not return by `deadline`, [`Error::StalenessExceeded`],
    /// [`Error::RevisionFuture`], [`Error::RevisionLost`], [`Error::Fault`].
    pub async fn read(&self, mode: ReadMode, deadline: Instant) -> Result<Reading, Error> {
        self.in_service()?;
        let reading = match mode {
            ReadMode::Linearizable => {
                self.pass(deadline).await?;
                self.reading(None, Consistency::Linearizable, 0)
            }
            ReadMode::AtLeast(revision) => {
                // Boxed, like the last case, so that the far more common linearizable reads do not need space for this future.
                Box::pin(self.reach(revision, deadline)).await?;
                self.exists(revision)?;
                self.reading(None, Consistency::AtLeast, self.staleness_bound_ms())
            }
            ReadMode::BoundedStale(max) => {
                let bound_ms = self.within(max, deadline).await?;
                self.reading(None, Consistency::BoundedStale, bound_ms)
            }
            ReadMode::AsOf(at) => {
                match at {
                    AsOf::Revision(revision) => Box::pin(self.reach(revision, deadline)).await?,
                    AsOf::Instant(ms) => Box::pin(self.reach_instant(ms, deadline)).await?,
                }
                self.reading(Some(at), Consistency::AsOf, self.staleness_bound_ms())
            }
        };
        // A fault may have been declared while this read waited.
        self.in_service()?;
        Ok(reading)
    }

    fn reading(&self, at: Option<AsOf>, served: Consistency, staleness_bound_ms: u32) -> Reading {
        Reading { state: self.state.clone(), at, served, staleness_bound_ms, fault: self.fault.clone() }
    }

    pub(crate) async fn pass(&self, deadline: Instant) -> Result<(), Error> {
        if self.barrier.pass(deadline).await {
            return Ok(());
        }
        self.in_service()?;
        Err(unconfirmed())
    }

    async fn reach(&self, revision: u64, deadline: Instant) -> Result<(), Error> {
        let mut watch = self.state.watch();
        let there = async { watch.wait_for(|mark| mark.revision >= revision).await.is_ok() };
        tokio::select! {
            biased;
            // The revision usually arrives soon, because a follower learns of a commit only slightly later than the writer.
            true = there => return Ok(()),
            passed = self.pass(deadline) => passed?,
        }
        let current = self.state.watch().borrow().revision;
        if current < revision { Err(Error::RevisionFuture { current }) } else { Ok(()) }
    }

    /// Checks that a revision was not lost in a recovery or a restore. The current revision is higher than all lost ones, so
    /// reaching it proves nothing.
    fn exists(&self, revision: u64) -> Result<(), Error> {
        let last = self
            .state
            .view()
            .policies()
            .last_before_lost(revision)
            .filter(|_| !defect::has(Defect::LostRevisionExists));
        last.map_or(Ok(()), |last| Err(Error::RevisionLost { revision, last }))
    }

    async fn within(&self, max: Duration, deadline: Instant) -> Result<u32, Error> {
        let fresh = |replica: &Self| replica.barrier.age().is_some_and(|age| age <= max);
        if !fresh(self) {
            // The age is measured afterwards: a round that ends too late does not help.
            self.barrier.pass(deadline.min(Instant::now() + ONE_ROUND)).await;
        }
        let bound_ms = self.staleness_bound_ms();
        if fresh(self) { Ok(bound_ms) } else { Err(Error::StalenessExceeded { bound_ms }) }
    }
}

impl Replica {
    /// Waits until no more writes are possible at or before a point in time, and all such writes are applied here.
    ///
    /// # Errors
    /// [`Error::RevisionFuture`] if that time is in the future by this node's clock or by the log's time; [`Error::NoQuorum`] if
    /// the cluster cannot establish by `deadline` that it has passed.
    async fn reach_instant(&self, instant_ms: u64, deadline: Instant) -> Result<(), Error> {
        if self.is_over(instant_ms) {
            return Ok(());
        }
        self.pass(deadline).await?;
        if self.is_over(instant_ms) {
            return Ok(());
        }
        let now_ms = now_ms();
        if instant_ms > now_ms {
            return Err(self.future_error());
        }
        // An entry proposed within the same millisecond would not be later.
        let mut pause = Duration::from_millis(u64::from(instant_ms == now_ms));
        loop {
            tokio::time::sleep(pause).await;
            self.advance_time(instant_ms, deadline).await?;
            let time_ms = self.state.watch().borrow().time_ms;
            if time_ms > instant_ms {
                return Ok(());
            }
            pause = (2 * pause).max(Duration::from_millis(instant_ms - time_ms + 1));
            if Instant::now() + pause >= deadline {
                return Err(self.future_error());
            }
        }
    }

    fn is_over(&self, instant_ms: u64) -> bool {
        self.state.watch().borrow().time_ms > instant_ms
    }

    fn future_error(&self) -> Error {
        Error::RevisionFuture { current: self.state.watch().borrow().revision }
    }

    /// Proposes a no-op entry to advance the log's time, unless an entry later than `instant_ms` arrives first.
    async fn advance_time(&self, instant_ms: u64, deadline: Instant) -> Result<(), Error> {
        // One read proposes at a time. The others then usually find that the entry has been applied.
        let Ok(_turn) = tokio::time::timeout_at(deadline, self.locks.advancing_time.lock()).await else {
            return Err(unconfirmed());
        };
        if self.is_over(instant_ms) {
            return Ok(());
        }
        // An empty command has no effect: all versions reject it in the same way when they apply it.
        let written = self.write(Command::default(), deadline).await;
        if !self.is_over(instant_ms) {
            self.pass(deadline).await?;
        }
        match written {
            // A failure does not matter if other writes have advanced the time, as they do when the queue is full.
            Err(error) if !self.is_over(instant_ms) => Err(error),
            _ => Ok(()),
        }
    }
}

/// The error for a read that needs a quorum and did not reach one.
pub(super) fn unconfirmed() -> Error {
    let hint = "no leader confirmed this node's state in time; use BOUNDED_STALE for an older response that states its age";
    Error::NoQuorum(hint.to_owned())
}
