//! openraft's type parameters.

use std::fmt;

use bytes::Bytes;
use dancu_proto::cluster::Member;

use crate::engine::state_machine::StateMachine;
use dancu_store::storage::state::Outcome;

/// The payload of a log entry. It is kept as bytes, so that the proposer encodes it once and the
/// log, the network and the state machine share the buffer.
#[derive(Clone, PartialEq, Eq)]
pub enum Proposal {
    /// An encoded `store::Batch`: commands that every node decides.
    Batch(Bytes),
    /// An encoded `store::Changes`: rows decided by the leader.
    Changes(Bytes),
}

impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Batch(bytes) => write!(f, "Batch({} bytes)", bytes.len()),
            Self::Changes(bytes) => write!(f, "Changes({} bytes)", bytes.len()),
        }
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// The error message of a store. openraft's own error type would wrap it in type names.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Reason(String);

impl openraft::errors::ErrorSource for Reason {
    fn from_error<E: std::error::Error + 'static>(error: &E) -> Self {
        Self(error.to_string())
    }

    fn from_string(text: impl ToString) -> Self {
        Self(text.to_string())
    }
}

openraft::declare_raft_types!(
    /// dancu's instantiation of openraft.
    pub TypeConfig:
        D = Proposal,
        R = Outcome,
        NodeId = u64,
        Node = Member,
        ErrorSource = Reason,
);

/// The Raft handle.
pub type Raft = openraft::Raft<TypeConfig, StateMachine>;
pub type LogId = openraft::alias::LogIdOf<TypeConfig>;
pub type Vote = openraft::alias::VoteOf<TypeConfig>;
/// A log entry.
pub type Entry = openraft::alias::EntryOf<TypeConfig>;
/// The payload of a log entry.
pub type Payload = openraft::alias::PayloadOf<TypeConfig>;
/// Voters and learners.
pub type Membership = openraft::Membership<u64, Member>;
/// A membership and the entry that set it.
pub type StoredMembership = openraft::alias::StoredMembershipOf<TypeConfig>;
/// The position and membership of a snapshot.
pub type SnapshotMeta = openraft::alias::SnapshotMetaOf<TypeConfig>;
/// A snapshot: its metadata and a handle to its files.
pub type RaftSnapshot = openraft::alias::SnapshotOf<TypeConfig, dancu_store::storage::state::Snapshot>;
