//! Answers to nodes that read: the leader's read index, and a voter's part of a round.

use dancu_proto::peer::{ConfirmRequest, ConfirmResponse, ReadIndexRequest, ReadIndexResponse, StateMark};
use dancu_proto::store::LogId;
use dancu_runtime::machine::now_ms;
use prost::bytes::Bytes;
use tonic::Status;

use super::still_admitted;
use crate::raft::agreement::Verdict;
use crate::raft::replica::Replica;
use crate::raft::{leader, quorum_read};

/// Compares the state of a reading node with this node's. Also returns the last entry after which they were alike.
fn compare(replica: &Replica, from: u64, asked: &ReadIndexRequest) -> (Verdict, Option<u64>) {
    let mark = |index, hash: &Bytes| {
        let applied = (index > 0).then(|| LogId { index, ..LogId::default() });
        StateMark { applied, chain_hash: hash.clone(), ..StateMark::default() }
    };
    // The newest point last, because it covers the most.
    let newest = asked.state.clone().unwrap_or_else(|| mark(asked.applied_index, &asked.applied_hash));
    let (mut worst, mut alike) = (Verdict::Alike, None);
    for mark in [mark(asked.hash_index, &asked.chain_hash), newest] {
        let verdict = match replica.agreement.compare(&replica.raft, from, &mark) {
            Verdict::TheOther if !replica.agreement.is_proven_wrong(&replica.raft, from) => Verdict::Open,
            verdict => verdict,
        };
        match verdict {
            Verdict::Alike => alike = mark.applied.map(|id| id.index),
            Verdict::Unknown => {}
            Verdict::Open if worst == Verdict::TheOther => {}
            differs => worst = differs,
        }
    }
    (worst, alike)
}

/// Answers a request for a read index.
pub(super) async fn read_index(
    replica: &Replica,
    from: u64,
    asked: &ReadIndexRequest,
) -> Result<ReadIndexResponse, Status> {
    still_admitted(replica, from)?;
    let (verdict, alike) = compare(replica, from, asked);
    if verdict == Verdict::Open {
        return Err(Status::unavailable("two nodes differ, and no majority shows yet which one is right"));
    }
    let diverged = verdict == Verdict::TheOther;
    match replica.read_index(from, asked.vote.as_ref()).await {
        Some(id) => {
            let state = replica.agreement.mark_for(&replica.raft, alike);
            Ok(ReadIndexResponse { index: id.index, diverged, committed: Some(id), state })
        }
        None => Err(Status::unavailable("this node could not confirm that it leads")),
    }
}

/// Answers a leader that confirms its leadership, or a node that asks all voters for a read.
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
            Verdict::Alike | Verdict::Unknown => {
                // Before the proof of leadership: the membership of a later leader must not appear beside this node's read index.
                let membership = leader::membership_id(&replica.raft);
                answer.read_index = replica.standing().map(|standing| standing.read_id());
                answer.membership = membership.filter(|_| answer.read_index.is_some());
                answer.log_end = quorum_read::log_end(&replica.raft, &replica.log);
                replica.metrics.read_index_served_total.inc_by(u64::from(answer.read_index.is_some()));
            }
            Verdict::TheOther => answer.diverged = true,
            Verdict::Open => {}
        }
    } else {
        answer.state = replica.agreement.mark();
    }
    answer.vote = replica.log.vote();
    Ok(answer)
}
