//! Handles the calls that other nodes make before a linearizable read: `ReadIndex` on the leader,
//! and `Confirm` on any voter.

use dancu_proto::peer::{ConfirmRequest, ConfirmResponse, ReadIndexRequest, ReadIndexResponse, StateMark};
use dancu_proto::store::LogId;
use dancu_runtime::machine::now_ms;
use prost::bytes::Bytes;
use tonic::Status;

use super::Inbound;
use crate::context::Context;
use crate::engine::agreement::StateCheck;
use crate::reads::quorum_read;

/// Compares the state of a reading node with this node's. Also returns the last entry after which
/// the two matched.
fn compare(context: &Context, from: u64, request: &ReadIndexRequest) -> (StateCheck, Option<u64>) {
    let mark = |index, hash: &Bytes| {
        let applied = (index > 0).then(|| LogId { index, ..LogId::default() });
        StateMark { applied, chain_hash: hash.clone(), ..StateMark::default() }
    };
    // Compare the newest hash last, because it covers the most entries.
    let newest = request.state.clone().unwrap_or_else(|| mark(request.applied_index, &request.applied_hash));
    // Only a voter may say what a quorum has agreed on, and it does so in responses.
    let newest = StateMark { agreed: 0, ..newest };

    let mut worst = StateCheck::Match;
    let mut last_match = None;
    for mark in [mark(request.hash_index, &request.chain_hash), newest] {
        let check = match context.agreement.compare(&context.raft, from, &mark) {
            StateCheck::PeerDiverged if !context.agreement.is_proven_wrong(&context.raft, from) => {
                StateCheck::Undecided
            }
            check => check,
        };
        match check {
            StateCheck::Match => last_match = mark.applied.map(|id| id.index),
            StateCheck::Unknown => {}
            StateCheck::Undecided if worst == StateCheck::PeerDiverged => {}
            mismatch => worst = mismatch,
        }
    }
    (worst, last_match)
}

impl Inbound {
    /// Handles a request for a read index.
    pub async fn read_index(
        &self,
        from: u64,
        request: &ReadIndexRequest,
    ) -> Result<ReadIndexResponse, Status> {
        self.still_admitted(from)?;
        let context = &self.context;
        let (check, last_match) = compare(context, from, request);
        if check == StateCheck::Undecided {
            return Err(Status::unavailable(
                "two nodes differ, and no majority shows yet which one is right",
            ));
        }

        let diverged = check == StateCheck::PeerDiverged;
        match self.reader.read_index(from, request.vote.as_ref()).await {
            Some(id) => {
                self.replication.read_indexes.record(from, id.index);
                let state = context.agreement.mark_for(&context.raft, last_match);
                Ok(ReadIndexResponse { index: id.index, diverged, committed: Some(id), state })
            }
            None => Err(Status::unavailable("this node could not confirm that it is the leader")),
        }
    }

    /// Handles a `Confirm` request, from a leader that is confirming its leadership or from a node
    /// that is doing a quorum read.
    pub fn confirm(&self, from: u64, request: &ConfirmRequest) -> Result<ConfirmResponse, Status> {
        self.still_admitted(from)?;
        let context = &self.context;
        let mut response = ConfirmResponse {
            clock_ms: now_ms(),
            waiting_ms: self.replication.stalls.waiting_ms(),
            ..ConfirmResponse::default()
        };

        if let Some(read) = &request.read {
            let (check, last_match) = compare(context, from, read);
            response.state = context.agreement.mark_for(&context.raft, last_match);
            match check {
                StateCheck::Match | StateCheck::Unknown => {
                    // Read the membership first, so that a later leader's membership is never
                    // paired with this node's read index.
                    let membership = context.membership_id();
                    response.read_index = self.reader.rounds.leader_claim().map(|claim| claim.read_id());
                    response.membership = membership.filter(|_| response.read_index.is_some());
                    response.log_end = quorum_read::log_end(&context.raft, &context.log);
                    if let Some(id) = response.read_index {
                        self.replication.read_indexes.record(from, id.index);
                        context.metrics.read_index_served_total.inc();
                    }
                }
                StateCheck::PeerDiverged => response.diverged = true,
                StateCheck::Undecided => {}
            }
        } else {
            response.state = context.agreement.mark();
        }

        response.vote = context.log.vote();
        Ok(response)
    }
}
