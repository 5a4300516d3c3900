//! Handles the calls that other nodes make before a linearizable read: `ReadIndex` on the leader, and `Confirm` on any voter.

use dancu_proto::peer::{ConfirmRequest, ConfirmResponse, ReadIndexRequest, ReadIndexResponse, StateMark};
use dancu_proto::store::LogId;
use dancu_runtime::machine::now_ms;
use prost::bytes::Bytes;
use tonic::Status;

use super::still_admitted;
use crate::raft::agreement::StateCheck;
use crate::raft::replica::Replica;
use crate::raft::{leader, quorum_read};

/// Compares the state of a reading node with this node's. Also returns the last entry after which the two matched.
fn compare(replica: &Replica, from: u64, asked: &ReadIndexRequest) -> (StateCheck, Option<u64>) {
    let mark = |index, hash: &Bytes| {
        let applied = (index > 0).then(|| LogId { index, ..LogId::default() });
        StateMark { applied, chain_hash: hash.clone(), ..StateMark::default() }
    };
    // Compare the newest hash last, because it covers the most entries.
    let newest = asked.state.clone().unwrap_or_else(|| mark(asked.applied_index, &asked.applied_hash));
    // Only a voter may say what a quorum has agreed on, and it does so in responses.
    let newest = StateMark { agreed: 0, ..newest };
    let (mut worst, mut alike) = (StateCheck::Match, None);
    for mark in [mark(asked.hash_index, &asked.chain_hash), newest] {
        let verdict = match replica.agreement.compare(&replica.raft, from, &mark) {
            StateCheck::PeerDiverged if !replica.agreement.is_proven_wrong(&replica.raft, from) => {
                StateCheck::Undecided
            }
            verdict => verdict,
        };
        match verdict {
            StateCheck::Match => alike = mark.applied.map(|id| id.index),
            StateCheck::Unknown => {}
            StateCheck::Undecided if worst == StateCheck::PeerDiverged => {}
            differs => worst = differs,
        }
    }
    (worst, alike)
}

/// Handles a request for a read index.
pub(super) async fn read_index(
    replica: &Replica,
    from: u64,
    asked: &ReadIndexRequest,
) -> Result<ReadIndexResponse, Status> {
    still_admitted(replica, from)?;
    let (verdict, alike) = compare(replica, from, asked);
    if verdict == StateCheck::Undecided {
        return Err(Status::unavailable("two nodes differ, and no majority shows yet which one is right"));
    }
    let diverged = verdict == StateCheck::PeerDiverged;
    match replica.read_index(from, asked.vote.as_ref()).await {
        Some(id) => {
            replica.read_indexes.record(from, id.index);
            let state = replica.agreement.mark_for(&replica.raft, alike);
            Ok(ReadIndexResponse { index: id.index, diverged, committed: Some(id), state })
        }
        None => Err(Status::unavailable("this node could not confirm that it is the leader")),
    }
}

/// Handles a `Confirm` request, from a leader that is confirming its leadership or from a node that is doing a quorum read.
pub(super) fn confirm(
    replica: &Replica,
    from: u64,
    asked: &ConfirmRequest,
) -> Result<ConfirmResponse, Status> {
    still_admitted(replica, from)?;
    let mut answer = ConfirmResponse {
        clock_ms: now_ms(),
        waiting_ms: replica.stalls.waiting_ms(),
        ..ConfirmResponse::default()
    };
    if let Some(read) = &asked.read {
        let (verdict, alike) = compare(replica, from, read);
        answer.state = replica.agreement.mark_for(&replica.raft, alike);
        match verdict {
            StateCheck::Match | StateCheck::Unknown => {
                // Read the membership first, so that a later leader's membership is never paired with this node's read index.
                let membership = leader::membership_id(&replica.raft);
                answer.read_index = replica.leader_claim().map(|claim| claim.read_id());
                answer.membership = membership.filter(|_| answer.read_index.is_some());
                answer.log_end = quorum_read::log_end(&replica.raft, &replica.log);
                if let Some(id) = answer.read_index {
                    replica.read_indexes.record(from, id.index);
                    replica.metrics.read_index_served_total.inc();
                }
            }
            StateCheck::PeerDiverged => answer.diverged = true,
            StateCheck::Undecided => {}
        }
    } else {
        answer.state = replica.agreement.mark();
    }
    answer.vote = replica.log.vote();
    Ok(answer)
}
