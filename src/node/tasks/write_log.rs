//! Maintains the write log, which is the audit log of applied writes (see `audit::writes`).
//!
//! A central node copies new records from its state every second, and before it answers a search. It signs checkpoints of its
//! copy like those of its own log. The leader proposes to delete the records whose segments have expired from the state too.
//!
//! The state and the audit files are used in separate blocking calls, so a hung audit disk never holds on to the state.

use std::sync::Arc;

use dancu_domain::level::VERSION_4;
use dancu_proto::registry::{Checkpoint, LogCoverage, WriteCoverage};
use dancu_proto::store::CompactHistory;
use dancu_proto::store::command::Op;
use dancu_proto::{WRITE_LOG, WRITE_LOG_NAME};
use dancu_runtime::machine::{self, now_ms};
use tokio::time::Instant;

use crate::tasks::audit_sync::commit;
use dancu_consensus::Consensus;
use dancu_consensus::Error;
use dancu_store::audit::writes::start_after_retention;
use dancu_store::audit::{self, Audit};
use dancu_store::storage::state::WriteRecords;

/// The bytes of records that are copied in one step.
const COPY_BYTES: usize = 1 << 20;

/// The bytes of records that one log entry deletes: about 2,000 single writes.
const DELETE_BYTES: usize = 256 << 10;

/// Copies the records that this node has applied. Starts no further step after `deadline`.
pub(super) async fn copy(consensus: &Consensus, audit: &Arc<Audit>, deadline: Instant) -> Result<(), Error> {
    let recorded = consensus.state.recorded_writes();
    let (copies, head) = (audit.clone(), consensus.state.audit_head(WRITE_LOG)?);
    let open = move || if head.end > 0 { copies.open_copy(WRITE_LOG, &head) } else { copies.copied_writes() };
    let mut held = audit::blocking(open).await??;
    while held < recorded {
        // The last record of the copy is read too, to confirm that the new ones continue it.
        let (read, audit) = (read(consensus, held.saturating_sub(1), COPY_BYTES).await?, audit.clone());
        let before = std::mem::replace(&mut held, audit::blocking(move || audit.copy_writes(&read)).await??);
        if held == before {
            return Err(Error::Fault(format!("the state lacks record {held} of the write log")));
        }
        if Instant::now() >= deadline {
            break;
        }
    }
    Ok(())
}

pub(super) async fn read(consensus: &Consensus, from: u64, max_bytes: usize) -> Result<WriteRecords, Error> {
    let state = consensus.state.clone();
    Ok(machine::blocking(move || state.write_records(from, max_bytes)).await??)
}

/// Copies the records of all acknowledged writes, as far as that is possible by `deadline`. Returns the size of the write
/// log, and the time at which this node confirmed that it had applied all writes, or 0 if it could not.
pub(super) async fn catch_up(consensus: &Consensus, audit: &Arc<Audit>, deadline: Instant) -> (u64, u64) {
    let asked_at_ms = now_ms();
    let is_confirmed = consensus.reader.pass(deadline).await.is_ok();
    let known = consensus.state.recorded_writes();
    if let Err(error) = copy(consensus, audit, deadline).await {
        // The coverage shows the missing records, and the periodic task reports the error.
        tracing::debug!(%error, "copying the write log failed");
    }
    (known, if is_confirmed { asked_at_ms } else { 0 })
}

/// How much of the write log is indexed. `known` is its size at `asked_at_ms`.
pub(super) async fn coverage(
    consensus: &Consensus,
    audit: &Arc<Audit>,
    (known, asked_at_ms): (u64, u64),
) -> Result<LogCoverage, Error> {
    let (state, audit) = (consensus.state.clone(), audit.clone());
    let revision = state.view().revision();
    let start = machine::blocking(move || state.write_log_start()).await??;
    let looked = audit::blocking(move || {
        // An unusable copy is reported as empty.
        let Ok(before) = audit.revision_before_writes() else { return Ok((0, None)) };
        let tail_first = audit.segments_of(WRITE_LOG).ok().flatten().map_or(0, |log| log.tail_first());
        audit.archive().index()?.next(WRITE_LOG).map(|held| (held.max(tail_first), before))
    });
    let (held, before) = looked.await??;
    let after_revision = before.unwrap_or(revision).max(start.after_revision);
    Ok(LogCoverage {
        node_id: WRITE_LOG,
        name: WRITE_LOG_NAME.to_owned(),
        held,
        known: known.max(held),
        asked_at_ms,
        writes: Some(WriteCoverage { recording: consensus.state.level() >= VERSION_4, after_revision }),
        ..LogCoverage::default()
    })
}

/// Returns this node's newest checkpoint of the write log, signing a new one if the last does not cover the whole copy.
pub(super) async fn checkpoint(
    consensus: &Consensus,
    audit: &Arc<Audit>,
    deadline: Instant,
) -> Result<Option<Checkpoint>, Error> {
    let known = || consensus.state.write_log_checkpoint(audit.owner().node_id);
    let (signer, last) = (audit.clone(), known()?);
    let before = last.clone();
    match audit::blocking(move || signer.sign_writes(before.as_ref())).await?? {
        Some(signed) => commit(consensus, signed, known, deadline).await.map(Some),
        None => Ok(last),
    }
}

/// On the leader, deletes from the state some records before the position `expired` that every voter has copied and signed. Returns
/// true if it deleted any.
pub(crate) async fn retain(consensus: &Consensus, expired: u64) -> Result<bool, Error> {
    if !consensus.leads() {
        return Ok(false);
    }
    let mut end = consensus.state.recorded_writes().min(expired);
    for voter in consensus.voters() {
        end = end.min(consensus.state.write_log_checkpoint(voter)?.map_or(0, |signed| signed.size));
    }
    let first = consensus.state.write_log_start()?.first;
    if end <= first {
        return Ok(false);
    }
    let oldest = read(consensus, first, DELETE_BYTES).await?;
    let write_log_start = start_after_retention(&oldest, end)?;
    if write_log_start.is_none() {
        return Ok(false);
    }
    let op = Op::CompactHistory(CompactHistory { write_log_start, ..CompactHistory::default() });
    // After a failure, the next leader or the next call tries again.
    Ok(consensus.writer.propose_background(op).await.is_ok())
}
