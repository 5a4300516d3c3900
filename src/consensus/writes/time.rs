//! Advances the log's time, so that a historical read has a final result.
//!
//! A historical read returns the data as of a time T. Its result must never change, so the read has
//! to wait until no more writes at or before T are possible. Each entry carries the time at which
//! its leader proposed it, and that time never decreases along the log. The read is therefore safe
//! once this node has applied an entry that is later than T. In a busy cluster such an entry
//! arrives soon, but in an idle cluster it does not. The read takes the following steps, and stops
//! as soon as it is safe:
//!
//! 1. Check the last applied entry. If T is far enough in the past, the read is served immediately,
//!    even on a partitioned node.
//! 2. Catch up as for a linearizable read, because this node may be behind.
//! 3. Propose a no-op entry. All reads that are waiting at this step share one entry.
//! 4. If even the no-op entry is not later than T, the leader's clock is behind. Wait until that
//!    clock passes T, and propose another no-op.

use std::time::Duration;

use dancu_proto::store::Command;
use dancu_runtime::machine::now_ms;
use tokio::time::Instant;

use super::Writer;
use crate::error::Error;
use crate::reads::unconfirmed;

impl Writer {
    /// Waits until no more writes are possible at or before a point in time, and all such writes
    /// are applied here.
    ///
    /// # Errors
    /// - [`Error::RevisionFuture`] if that time is in the future by this node's clock or by the
    ///   log's time.
    /// - [`Error::NoQuorum`] if the cluster cannot establish by `deadline` that it has passed.
    pub(crate) async fn reach_instant(&self, instant_ms: u64, deadline: Instant) -> Result<(), Error> {
        if self.log_time_is_after(instant_ms) {
            return Ok(());
        }

        self.reader.pass(deadline).await?;
        if self.log_time_is_after(instant_ms) {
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
            let time_ms = self.context.state.watch().borrow().time_ms;
            if time_ms > instant_ms {
                return Ok(());
            }

            pause = (2 * pause).max(Duration::from_millis(instant_ms - time_ms + 1));
            if Instant::now() + pause >= deadline {
                return Err(self.future_error());
            }
        }
    }

    fn log_time_is_after(&self, instant_ms: u64) -> bool {
        self.context.state.watch().borrow().time_ms > instant_ms
    }

    fn future_error(&self) -> Error {
        Error::RevisionFuture { current: self.context.state.watch().borrow().revision }
    }

    /// Proposes a no-op entry to advance the log's time, unless an entry later than `instant_ms`
    /// arrives first.
    async fn advance_time(&self, instant_ms: u64, deadline: Instant) -> Result<(), Error> {
        // One read proposes at a time. The others then usually find that the entry has been
        // applied.
        let Ok(_turn) = tokio::time::timeout_at(deadline, self.advancing_time.lock()).await else {
            return Err(unconfirmed());
        };
        if self.log_time_is_after(instant_ms) {
            return Ok(());
        }

        // An empty command has no effect: all versions reject it in the same way when they apply
        // it.
        let written = self.write(Command::default(), deadline).await;
        if !self.log_time_is_after(instant_ms) {
            self.reader.pass(deadline).await?;
        }

        match written {
            // A failure does not matter if other writes have advanced the time, as they do when the
            // queue is full.
            Err(error) if !self.log_time_is_after(instant_ms) => Err(error),
            _ => Ok(()),
        }
    }
}
