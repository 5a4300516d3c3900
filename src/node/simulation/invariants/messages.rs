//! Every message is true, whether or not its receiver would be harmed by a false one:
//!
//! - An append request names only entries from the log that its sender had as the leader with that vote, and its commit index is
//!   committed. This is checked when it is sent, and again when it is passed to Raft.
//! - An acknowledgment covers only entries on the node's disk.
//! - A vote is stored before it is granted, and goes only to a candidate that has what the voter has applied.
//! - A read index is committed.

use dancu_proto::store::Vote;

use super::entries::{Entries, Leadership, leadership};
use crate::simulation::coverage::RareState;
use dancu_consensus::hooks::{Message, NodeState};

fn leader(vote: &Vote) -> Leadership {
    (vote.term, vote.node_id)
}

pub fn check(message: &Message, node: &NodeState, entries: &mut Entries) -> Result<(), String> {
    match message {
        Message::Sent(append) | Message::Received(append) => {
            let mut named = append.prev.iter().chain(&append.entries).chain(&append.commit);
            if let Some(id) = named.find(|id| entries.is_in_log_of(leader(&append.vote), id) != Some(true)) {
                return Err(format!("{id:?} is not in the log of the request's leader"));
            }
            append.commit.map_or(Ok(()), |commit| entries.commit(commit))
        }
        // A later leader may already have truncated the log.
        Message::Acknowledged(vote, id)
            if leader(vote) >= leader(&node.vote) && node.durable < Some(id.index) =>
        {
            Err("it acknowledges an entry that is not on disk".to_owned())
        }
        Message::Granted(vote, _) if leader(vote) > leader(&node.vote) => {
            Err("the vote is not stored".to_owned())
        }
        Message::Granted(vote, last)
            if *vote == node.vote && node.applied.is_some_and(|id| !entries.leads_to(&id, *last)) =>
        {
            Err("the candidate lacks an applied entry".to_owned())
        }
        Message::ReadIndex(id) => entries.commit(*id),
        Message::Acknowledged(..) | Message::Granted(..) => Ok(()),
    }
}

/// The rare state that a message shows, if any.
pub fn rare_state(message: &Message, node: &NodeState, entries: &Entries) -> Option<RareState> {
    match message {
        Message::Sent(append) if leader(&append.vote) < leader(&node.vote) => {
            let former = leader(&append.vote);
            Some(match node.applied.filter(|id| entries.is_in_log_of(former, id) == Some(false)) {
                Some(id) if leadership(&id) < former => RareState::SentAfterApplyingEarlierTerm,
                Some(_) => RareState::SentAfterApplyingLaterTerm,
                None => RareState::SentAfterDeposition,
            })
        }
        Message::Received(append) if leader(&append.vote) < leader(&node.vote) => {
            Some(RareState::OutdatedRequest)
        }
        Message::Received(append) => append
            .entries
            .last()
            .is_some_and(|id| entries.is_discarded(id))
            .then_some(RareState::DiscardedEntriesReceived),
        Message::Acknowledged(vote, _) if leader(vote) < leader(&node.vote) => {
            Some(RareState::AcknowledgedAfterVoting)
        }
        Message::ReadIndex(id) if leadership(id) > leader(&node.vote) => {
            Some(RareState::ReadIndexOfUnknownLeader)
        }
        _ => None,
    }
}
