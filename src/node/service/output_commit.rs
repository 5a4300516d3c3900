//! Output commit: a response leaves the node only after its audit record is on disk.
//!
//! Each call appends its audit record and passes its response to the connection without waiting. The connection buffers outgoing
//! responses until the audit records of all of them have been synced, and then sends them in one socket write.
//!
//! The alternative is for each call to wait for the disk itself. That costs a timer and two wake-ups per call, and the call
//! resumes with a cold CPU cache. Buffering avoids these costs, but also delays the other responses on the same connection by
//! one or two syncs. Output commit is also known as external synchrony (Nightingale et al., Rethink the Sync, OSDI 2006).
//!
//! If the audit log fails, the connection closes without sending what it has buffered. The client retries and gets an error that
//! states the cause. The node may later reopen the audit log. A connection that existed before the reopening may still hold
//! responses whose audit records were lost, so it closes when it is given its next response.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use dancu_runtime::cork::{Gate, Opening};

use crate::audit::Recorded;
use crate::audit::log::Log;

/// Tracks the audit records that the responses on one connection are waiting for.
#[derive(Default)]
pub(super) struct OutputCommit {
    log: OnceLock<Arc<Log>>,
    /// The number of records that must be durable.
    records: AtomicU64,
    /// Set when the record of a response went to a reopened log instead of to `log`.
    log_was_reopened: AtomicBool,
}

impl OutputCommit {
    /// Holds back the connection's output until this record is durable. Call it before the response is written.
    pub fn hold(&self, recorded: Recorded) {
        if Arc::ptr_eq(self.log.get_or_init(|| recorded.log.clone()), &recorded.log) {
            self.records.fetch_max(recorded.position + 1, Ordering::Release);
        } else {
            self.log_was_reopened.store(true, Ordering::Release);
        }
    }
}

impl Gate for OutputCommit {
    fn opens(&self) -> Option<Opening> {
        let log = self.log.get()?;
        if self.log_was_reopened.load(Ordering::Acquire) {
            let why = "the audit log was reopened after this connection began: reconnect";
            return Some(Box::pin(async move { Err(io::Error::other(why)) }));
        }
        let durable = log.durable(self.records.load(Ordering::Acquire))?;
        Some(Box::pin(async move { durable.await.map_err(io::Error::other) }))
    }
}
