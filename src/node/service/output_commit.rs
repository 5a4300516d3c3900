//! Output commit: an answer leaves the node only when its audit record is on disk. The connection holds written answers until
//! the audit log is synced up to the records of all of them.
//!
//! ```text
//! request 1 ─ read, compare ─ record ─ answer ─┐
//! request 2 ─ read, compare ─ record ─ answer ─┼─> connection: held ─ the records are durable ─> one write for all
//! request 3 ─ read, compare ─ record ─ answer ─┘
//! ```
//!
//! So no call waits for the disk itself, which would cost a timer, two wake-ups and a cold cache each. The technique is known
//! as output commit or external synchrony (Nightingale et al., Rethink the Sync, OSDI 2006). Other answers on the same
//! connection wait too, for one or two syncs. If the log fails, the connection closes without sending what it holds; the client
//! retries and gets an error that names the cause. When the log is reopened, a connection from before closes at its next
//! answer, because it may hold answers without a record.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use dancu_runtime::cork::{Gate, Opening};

use crate::audit::Recorded;
use crate::audit::log::Log;

/// The audit records that the answers of one connection wait for.
#[derive(Default)]
pub(super) struct OutputCommit {
    log: OnceLock<Arc<Log>>,
    /// The number of records that must be durable.
    records: AtomicU64,
    /// Set once an answer has its record in a reopened log.
    outlived: AtomicBool,
}

impl OutputCommit {
    /// Registers an answer, about to be written, with the position of its record.
    pub fn hold(&self, recorded: Recorded) {
        if Arc::ptr_eq(self.log.get_or_init(|| recorded.log.clone()), &recorded.log) {
            self.records.fetch_max(recorded.position + 1, Ordering::Release);
        } else {
            self.outlived.store(true, Ordering::Release);
        }
    }
}

impl Gate for OutputCommit {
    fn opens(&self) -> Option<Opening> {
        let log = self.log.get()?;
        if self.outlived.load(Ordering::Acquire) {
            let why = "the audit log was reopened after this connection began: reconnect";
            return Some(Box::pin(async move { Err(io::Error::other(why)) }));
        }
        let durable = log.durable(self.records.load(Ordering::Acquire))?;
        Some(Box::pin(async move { durable.await.map_err(io::Error::other) }))
    }
}
