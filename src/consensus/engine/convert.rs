//! Conversion between openraft's types and the protobuf types: log ids, votes, memberships,
//! entries.
//!
//! Decoding never panics: any bytes from disk or from a peer yield either a value or a
//! [`Malformed`] error.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use dancu_proto::cluster::Member;
use dancu_proto::store;
use openraft::EntryPayload;
use openraft::vote::{RaftLeaderId, RaftVote};
use prost::Message;

use crate::engine::types::{
    Entry, LogId, Membership, Payload, Proposal, SnapshotMeta, StoredMembership, TypeConfig, Vote,
};

type LeaderId = openraft::alias::LeaderIdOf<TypeConfig>;

/// A message with missing or contradictory parts.
#[derive(Debug, thiserror::Error)]
#[error("malformed {0}")]
pub struct Malformed(pub &'static str);

impl From<Malformed> for std::io::Error {
    fn from(malformed: Malformed) -> Self {
        std::io::Error::new(std::io::ErrorKind::InvalidData, malformed)
    }
}

/// From openraft to protobuf.
pub fn log_id(id: &LogId) -> store::LogId {
    store::LogId { term: id.leader_id.term, leader_id: id.leader_id.node_id, index: id.index }
}

/// From protobuf to openraft.
pub fn raft_log_id(id: &store::LogId) -> LogId {
    LogId::new(LeaderId { term: id.term, node_id: id.leader_id }, id.index)
}

/// From openraft to protobuf.
pub fn vote(vote: &Vote) -> store::Vote {
    store::Vote { term: vote.leader_id.term, node_id: vote.leader_id.node_id, committed: vote.is_committed() }
}

/// From protobuf to openraft.
pub fn raft_vote(vote: &store::Vote) -> Vote {
    Vote::from_leader_id(LeaderId::new(vote.term, vote.node_id), vote.committed)
}

/// The vote of a message, which is required.
pub fn required_vote(vote: Option<&store::Vote>) -> Result<Vote, Malformed> {
    vote.map(raft_vote).ok_or(Malformed("message without a vote"))
}

/// From openraft to protobuf.
pub fn membership(membership: &Membership) -> store::Membership {
    let voter_sets = membership.get_joint_config().iter();
    store::Membership {
        voter_sets: voter_sets
            .map(|set| store::VoterSet { node_ids: set.iter().copied().collect() })
            .collect(),
        members: membership.nodes().map(numbered).collect(),
    }
}

fn numbered((node_id, member): (&u64, &Member)) -> store::NumberedMember {
    store::NumberedMember { node_id: *node_id, member: Some(member.clone()) }
}

/// From protobuf to openraft.
pub fn raft_membership(membership: &store::Membership) -> Result<Membership, Malformed> {
    let voter_sets: Vec<BTreeSet<u64>> =
        membership.voter_sets.iter().map(|set| set.node_ids.iter().copied().collect()).collect();
    let members: BTreeMap<u64, Member> = membership
        .members
        .iter()
        .map(|entry| (entry.node_id, entry.member.clone().unwrap_or_default()))
        .collect();
    if voter_sets.is_empty() {
        return Ok(Membership::default());
    }
    Membership::new(voter_sets, members).map_err(|_| Malformed("membership: a voter without a description"))
}

/// From openraft to protobuf.
#[cfg(test)]
pub fn stored_membership(stored: &StoredMembership) -> store::StoredMembership {
    store::StoredMembership {
        log_id: stored.log_id().as_ref().map(log_id),
        membership: Some(membership(stored.membership())),
    }
}

/// From protobuf to openraft; an absent one is the empty membership of a new node.
pub fn raft_stored_membership(
    stored: Option<&store::StoredMembership>,
) -> Result<StoredMembership, Malformed> {
    let Some(stored) = stored else { return Ok(StoredMembership::default()) };
    let inner = match &stored.membership {
        Some(membership) => raft_membership(membership)?,
        None => Membership::default(),
    };
    Ok(StoredMembership::new(stored.log_id.as_ref().map(raft_log_id), inner))
}

/// From openraft to protobuf. Shares the payload's bytes without copying.
pub fn entry(entry: &Entry) -> store::Entry {
    use store::entry::Payload as ProtoPayload;
    let payload = match &entry.payload {
        EntryPayload::Blank => ProtoPayload::Blank(store::Blank {}),
        EntryPayload::Normal(Proposal::Batch(bytes)) => ProtoPayload::Batch(bytes.clone()),
        EntryPayload::Normal(Proposal::Changes(bytes)) => ProtoPayload::Changes(bytes.clone()),
        EntryPayload::Membership(members) => ProtoPayload::Membership(membership(members)),
    };
    store::Entry { log_id: Some(log_id(&entry.log_id)), payload: Some(payload) }
}

/// From protobuf to openraft.
pub fn raft_entry(entry: store::Entry) -> Result<Entry, Malformed> {
    use store::entry::Payload as ProtoPayload;
    let log_id = entry.log_id.as_ref().map(raft_log_id).ok_or(Malformed("entry without a log id"))?;
    let payload: Payload = match entry.payload {
        Some(ProtoPayload::Blank(_)) => EntryPayload::Blank,
        Some(ProtoPayload::Batch(bytes)) => EntryPayload::Normal(Proposal::Batch(bytes)),
        Some(ProtoPayload::Changes(bytes)) => EntryPayload::Normal(Proposal::Changes(bytes)),
        Some(ProtoPayload::Membership(members)) => EntryPayload::Membership(raft_membership(&members)?),
        None => return Err(Malformed("entry without a payload")),
    };
    Ok(Entry { log_id, payload })
}

/// Decodes an entry in its format on disk and on the wire.
pub fn decode_entry(bytes: Bytes) -> Result<Entry, Malformed> {
    raft_entry(store::Entry::decode(bytes).map_err(|_| Malformed("entry"))?)
}

/// The position and membership in a snapshot's manifest.
pub fn snapshot_meta(manifest: &store::SnapshotManifest) -> Result<SnapshotMeta, Malformed> {
    let applied = manifest.applied.as_ref().ok_or(Malformed("snapshot manifest without its state"))?;
    Ok(SnapshotMeta {
        last_log_id: applied.log_id.as_ref().map(raft_log_id),
        last_membership: raft_stored_membership(applied.membership.as_ref())?,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn member(node_id: u64) -> Member {
        Member { node_id, name: format!("node-{node_id}"), role: 1, ..Default::default() }
    }

    fn one_membership() -> impl Strategy<Value = Membership> {
        (proptest::collection::btree_set(1u64..9, 1..5), proptest::collection::btree_set(10u64..20, 0..4))
            .prop_map(|(voters, learners)| {
                let members: BTreeMap<u64, Member> =
                    voters.iter().chain(&learners).map(|id| (*id, member(*id))).collect();
                Membership::new(vec![voters], members).expect("every voter is described")
            })
    }

    fn an_entry() -> impl Strategy<Value = Entry> {
        let payload = prop_oneof![
            Just(EntryPayload::Blank),
            proptest::collection::vec(any::<u8>(), 0..64)
                .prop_map(|bytes| EntryPayload::Normal(Proposal::Batch(bytes.into()))),
            proptest::collection::vec(any::<u8>(), 0..64)
                .prop_map(|bytes| EntryPayload::Normal(Proposal::Changes(bytes.into()))),
            one_membership().prop_map(EntryPayload::Membership),
        ];
        (any::<u64>(), any::<u64>(), any::<u64>(), payload).prop_map(|(term, node_id, index, payload)| {
            Entry { log_id: LogId::new(LeaderId { term, node_id }, index), payload }
        })
    }

    proptest! {
        #![proptest_config(dancu_testkit::seeds::random_cases())]

        #[test]
        fn entries_survive_the_round_trip(original in an_entry()) {
            let bytes = Bytes::from(entry(&original).encode_to_vec());
            prop_assert_eq!(decode_entry(bytes).expect("decodes"), original);
        }

        #[test]
        fn votes_survive_the_round_trip(term in any::<u64>(), node_id in any::<u64>(), committed in any::<bool>()) {
            let original = store::Vote { term, node_id, committed };
            prop_assert_eq!(vote(&raft_vote(&original)), original);
        }

        #[test]
        fn memberships_survive_the_round_trip(inner in one_membership(), index in any::<u64>()) {
            let stored = StoredMembership::new(Some(LogId::new(LeaderId { term: 1, node_id: 1 }, index)), inner);
            prop_assert_eq!(raft_stored_membership(Some(&stored_membership(&stored))).expect("decodes"), stored);
        }

        #[test]
        fn garbage_is_refused_or_decoded_but_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = decode_entry(bytes.into());
        }
    }

    #[test]
    fn entry_without_parts_is_malformed() {
        assert!(raft_entry(store::Entry::default()).is_err());
        let only_id = store::Entry { log_id: Some(store::LogId::default()), payload: None };
        assert!(raft_entry(only_id).is_err());
    }
}
