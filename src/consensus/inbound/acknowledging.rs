//! Decides when this node may acknowledge a leader's entries.
//!
//! An entry is acknowledged only if this node's state (its replicated database) matches the
//! leader's. For example, suppose that a request contains entries 41 to 44, and the hash of the
//! leader's state after entry 40:
//!
//! - If this node has the same hash after entry 40, it acknowledges entries 41 to 44 once they are
//!   on disk.
//! - If it has a different hash, it rejects the request, and so does not count toward the quorum
//!   for entry 41.
//!
//! The comparison has to wait until this node has applied entry 40. That entry is already committed
//! and is usually applied while the new entries are being written to disk, so the comparison adds
//! no latency. If this node is lagging and is still receiving the entries up to 40, it acknowledges
//! those entries without waiting for the comparison.
//!
//! Each entry also carries checksums of the records that it overwrites. Before it acknowledges the
//! entry, a voter checks them against its own copies of those records (see
//! `dancu_store::storage::state::replaced`). The entry is decoded and the records are read only
//! once, for this check and for applying the entry (see `dancu_store::storage::state::prepared`).

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_defects::{self as defect, Defect};
use dancu_proto::peer::StateMark;
use dancu_runtime::background::Caller;
use dancu_runtime::{machine, reads};
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use tonic::Status;

use crate::context::Context;
use crate::engine::agreement::StateCheck;
use crate::engine::convert;
#[cfg(debug_assertions)]
use crate::engine::hooks;
use crate::engine::state_machine::MAX_INLINE_BYTES;
use crate::engine::types::{LogId, Payload, Proposal, TypeConfig, Vote};
use dancu_store::storage::log::LogEntry;

/// The requests of one append stream to which Raft has not responded yet, in order.
#[derive(Default)]
pub(crate) struct PendingAppends {
    requests: Mutex<VecDeque<Request>>,
    /// The last entry whose replaced records were compared.
    compared: AtomicU64,
}

struct Request {
    vote: Vote,
    /// The leader's state when it sent the request.
    state: Option<StateMark>,
    /// Marks the leader, and through it the clients that write, as waiting callers to which
    /// background work gives way.
    _caller: Caller,
}

impl PendingAppends {
    /// Records a request before it is passed to Raft.
    pub fn add(&self, vote: Vote, state: Option<StateMark>) {
        self.requests.lock().push_back(Request { vote, state, _caller: Caller::waits() });
    }

    /// Checks that the first request may be acknowledged up to the entry `last`, and removes it.
    ///
    /// # Errors
    /// `FAILED_PRECONDITION` when the leader's state differs from this node's.
    pub async fn acknowledge(&self, context: &Context, from: u64, last: Option<LogId>) -> Result<(), Status> {
        let request = self.requests.lock().pop_front();
        #[cfg(debug_assertions)]
        {
            hooks::delay(hooks::Stage::Acknowledge).await;
            hooks::acknowledged(&context.history, request.as_ref().map(|request| request.vote), last);
        }

        let Some((vote, state)) = request.and_then(|request| Some((request.vote, request.state?))) else {
            return Ok(());
        };
        let Some((applied, last)) =
            state.applied.zip(last).filter(|(applied, last)| last.index > applied.index)
        else {
            return Ok(());
        };

        let stopping = |_| Status::unavailable("this node is stopping");
        context.state.watch().wait_for(|mark| mark.index >= Some(applied.index)).await.map_err(stopping)?;
        match context.agreement.compare(&context.raft, from, &state) {
            StateCheck::Match | StateCheck::Unknown => {
                self.compare_records(context, vote, applied.index, last.index).await
            }
            StateCheck::PeerDiverged | StateCheck::Undecided if defect::has(Defect::AckAcrossStates) => {
                Ok(())
            }
            StateCheck::PeerDiverged | StateCheck::Undecided => Err(Status::failed_precondition(
                "the states of the leader and of this node differ, so it acknowledges no entries",
            )),
        }
    }

    /// Checks that this node's records match those that the entries after `applied`, up to `last`,
    /// replace.
    async fn compare_records(
        &self,
        context: &Context,
        vote: Vote,
        applied: u64,
        last: u64,
    ) -> Result<(), Status> {
        let first = applied.max(self.compared.load(Ordering::Relaxed)) + 1;
        if first > last || !context.voters().contains(&context.identity.node_id) {
            return Ok(());
        }

        for entry in context.log.read(first, last + 1, usize::MAX).map_err(super::unavailable)? {
            // No client gets a reply for an entry of a former leader, and rejecting such an entry
            // would block the log forever.
            let is_current = convert::raft_log_id(&entry.id).leader_id == vote.leader_id;
            // Checked after the lookups: a committed entry may have been applied meanwhile.
            let is_uncommitted =
                || context.log.committed().map(|id| id.index).max(context.applied()) < Some(entry.id.index);
            if is_current && !has_replaced(context, &entry).await? && is_uncommitted() {
                context.agreement.log_rejected_entry(entry.id.index);
                return Err(Status::failed_precondition(
                    "an entry replaces a record that differs at this node",
                ));
            }
        }

        self.compared.store(last, Ordering::Relaxed);
        Ok(())
    }
}

/// Prepares the entries of a request.
pub(crate) fn prefetch(context: &Context, request: &AppendEntriesRequest<TypeConfig>) {
    for entry in &request.entries {
        if let Payload::Normal(Proposal::Changes(changes)) = &entry.payload {
            context.state.prefetch_replaced(changes);
        }
    }
}

async fn has_replaced(context: &Context, entry: &LogEntry) -> Result<bool, Status> {
    let is_small = entry.bytes.len() <= MAX_INLINE_BYTES;
    let cached = if is_small { reads::cached(|| context.state.has_replaced(entry)) } else { None };
    let found = match cached {
        Some(found) => found,
        None => {
            let state = context.state.clone();
            let entry = entry.clone();
            machine::blocking(move || state.has_replaced(&entry)).await.map_err(super::unavailable)?
        }
    };
    found.inspect_err(|error| context.fault.declare(error.to_string())).map_err(super::unavailable)
}
