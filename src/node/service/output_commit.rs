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
//!
//! The connection also holds the traces of the calls whose responses it holds, so that the log of slow calls includes the wait.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use dancu_defects::{self as defect, Defect};
use dancu_runtime::cork::{Gate, Opening};
use dancu_runtime::trace::{self, Trace};
use parking_lot::Mutex;
use tokio::time::Instant;

use dancu_store::audit::Recorded;
use dancu_store::audit::log::Log;

/// The maximum number of traces that a connection holds between two writes to its socket. Further calls are reported without
/// their wait for the audit log.
const MAX_TRACES: usize = 2048;

type Traces = Vec<Arc<Trace>>;

/// Tracks the audit records that the responses on one connection are waiting for.
#[derive(Default)]
pub(super) struct OutputCommit {
    log: OnceLock<Arc<Log>>,
    /// The number of records that must be durable.
    records: AtomicU64,
    /// Set when the record of a response went to a reopened log instead of to `log`.
    log_was_reopened: AtomicBool,
    /// The calls whose records were added since the gate was last asked to open.
    traces: Arc<Mutex<Traces>>,
}

impl OutputCommit {
    /// Holds back the connection's output until this record is durable. Call it before the response is written.
    pub fn hold(&self, recorded: Recorded) {
        if Arc::ptr_eq(self.log.get_or_init(|| recorded.log.clone()), &recorded.log) {
            self.records.fetch_max(recorded.position + 1, Ordering::Release);
        } else {
            self.log_was_reopened.store(true, Ordering::Release);
        }
        let mut traces = self.traces.lock();
        if traces.len() < MAX_TRACES {
            traces.extend(trace::current());
        }
    }
}

impl Gate for OutputCommit {
    fn opens(&self) -> Option<Opening> {
        let log = self.log.get().filter(|_| !defect::has(Defect::ReplyBeforeAudit))?;
        if self.log_was_reopened.load(Ordering::Acquire) {
            let why = "the audit log was reopened after this connection began: reconnect";
            return Some(Box::pin(async move { Err(io::Error::other(why)) }));
        }
        // Taken first, so that `records` covers all of them.
        let covered = std::mem::take(&mut *self.traces.lock());
        let durable = log.durable(self.records.load(Ordering::Acquire))?;
        let wait = AuditWait { began: Instant::now(), covered, later: self.traces.clone() };
        Some(Box::pin(async move {
            let _wait = wait;
            durable.await.map_err(io::Error::other)
        }))
    }
}

/// A connection's wait for the audit log. When it ends, or the connection closes, its time is added to the calls that it delayed.
struct AuditWait {
    began: Instant,
    /// The calls whose records it waits for.
    covered: Traces,
    /// The calls whose responses were buffered in the meantime.
    later: Arc<Mutex<Traces>>,
}

impl Drop for AuditWait {
    fn drop(&mut self) {
        let now = Instant::now();
        for trace in self.covered.iter().chain(self.later.lock().iter()) {
            trace.waited_for_audit(self.began, now);
        }
    }
}
