//! The rare states in which consensus bugs hide. A long run fails if it never reaches one of them, because it would prove nothing
//! about that state.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RareState {
    /// A node removes uncommitted entries from its log.
    LogTruncated,
    /// A deposed leader sends a request that it created as the leader.
    SentAfterDeposition,
    /// It does so after applying an entry of a successor.
    SentAfterApplyingLaterTerm,
    /// It does so after applying an entry of a predecessor that its own log lacked (figure 8 of the Raft paper).
    SentAfterApplyingEarlierTerm,
    /// A node receives a request from a leader that it knows to be deposed.
    OutdatedRequest,
    /// A node that knows of no later leader receives entries that the cluster has discarded.
    DiscardedEntriesReceived,
    /// A node acknowledges a leader's entries after it has voted for a successor.
    AcknowledgedAfterVoting,
    /// A node gets a read index from a leader that has not reached it yet.
    ReadIndexOfUnknownLeader,
}

impl RareState {
    pub const ALL: [Self; 8] = [
        Self::LogTruncated,
        Self::SentAfterDeposition,
        Self::SentAfterApplyingLaterTerm,
        Self::SentAfterApplyingEarlierTerm,
        Self::OutdatedRequest,
        Self::DiscardedEntriesReceived,
        Self::AcknowledgedAfterVoting,
        Self::ReadIndexOfUnknownLeader,
    ];
}
