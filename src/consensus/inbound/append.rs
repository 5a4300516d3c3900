//! Decodes incoming append requests. What happens when an entry cannot be decoded depends on the
//! cause:
//!
//! - If the entry is of a kind that this release does not know, and it is committed, this node is
//!   too old to continue. It stops serving.
//! - If the entry is of an unknown kind but is not committed, another leader may still overwrite
//!   it. This node only rejects the request.
//! - In all other cases the sender is at fault, and this node rejects the request.
//!
//! A node that rejects a request keeps serving and voting, so that a broken leader cannot take
//! healthy nodes down. An entry that a majority rejects is never committed.

use std::fmt;
use std::sync::{Arc, OnceLock};

use dancu_proto::peer::{AppendRequest, StateMark};
use dancu_proto::store::Entry;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use prost::Message;
use tonic::Status;

use crate::context::Context;
use crate::engine::convert::{self, Malformed};
use crate::engine::types::{self, TypeConfig};
use crate::replication::mark;

/// The last rejection and the sender of that request. The leader keeps retrying, but the rejection
/// is logged only once.
#[derive(Clone, Default)]
pub struct Refusals(Arc<Mutex<Option<(u64, Refused)>>>);

impl Refusals {
    fn is_new(&self, from: u64, refused: Refused) -> bool {
        let mut last = self.0.lock();
        last.replace((from, refused)) != Some((from, refused))
    }
}

/// Reads the requests of one stream.
pub struct AppendReader {
    context: Arc<Context>,
    from: u64,
    refusals: Refusals,
    refusal: OnceLock<Status>,
}

impl AppendReader {
    /// Creates a reader for a stream from the node `from`.
    pub fn new(context: Arc<Context>, from: u64, refusals: Refusals) -> Self {
        Self { context, from, refusals, refusal: OnceLock::new() }
    }

    /// Returns the decoded request and the leader's state hash. `None` ends the stream: either the
    /// connection broke, or the request is rejected.
    pub fn read(
        &self,
        request: Result<AppendRequest, Status>,
    ) -> Option<(AppendEntriesRequest<TypeConfig>, Option<StateMark>)> {
        let from = self.from;
        let request = request.map_err(|status| {
            tracing::debug!(from, error = status.message(), "an append stream ends");
            // The leader gets this only if the connection still works.
            let _ = self.refusal.set(status);
        });
        let Some(request) = mark::incoming(request.ok()?) else {
            let _ = self.refusal.set(Status::failed_precondition("the sender is no longer the leader"));
            return None;
        };

        let malformed = match decode(&request) {
            Ok(decoded) => return Some((decoded, request.state)),
            Err(malformed) => malformed,
        };

        let refused = Refused::of(&request, &malformed);
        // The commit index of a deposed leader is not trusted.
        let is_current_leader = convert::required_vote(request.vote.as_ref())
            .is_ok_and(|vote| vote >= self.context.raft.metrics().borrow_watched().vote);
        if refused.is_final() && is_current_leader {
            self.context.fault.declare(refused.to_string());
        } else if self.refusals.is_new(from, refused) {
            tracing::error!(from, "this node refuses a leader's entries: {refused}");
        }

        // Set once: the stream ends here.
        let _ = self.refusal.set(Status::failed_precondition(refused.to_string()));
        None
    }

    /// The reason why the stream ended, if a request was rejected.
    pub fn refusal(&self) -> Option<Status> {
        self.refusal.get().cloned()
    }
}

/// Converts a request for openraft.
///
/// # Errors
/// Fails if the vote is missing, the entries have a gap, or an entry cannot be decoded.
/// [`Refused::of`] classifies the failure.
pub fn decode(request: &AppendRequest) -> Result<AppendEntriesRequest<TypeConfig>, Malformed> {
    let entries =
        request.entries.iter().cloned().map(convert::decode_entry).collect::<Result<Vec<_>, _>>()?;

    // openraft does not check for gaps, and the log store fails permanently if it cannot append
    // what openraft has accepted.
    let first = request.prev.as_ref().map_or(0, |prev| prev.index.saturating_add(1));
    let is_next =
        |(entry, position): (&types::Entry, u64)| entry.log_id.index.checked_sub(first) == Some(position);
    if !entries.iter().zip(0..).all(is_next) {
        return Err(Malformed("list of entries with a gap"));
    }

    Ok(AppendEntriesRequest {
        vote: convert::required_vote(request.vote.as_ref())?,
        prev_log_id: request.prev.as_ref().map(convert::raft_log_id),
        entries,
        leader_commit: request.commit.as_ref().map(convert::raft_log_id),
    })
}

/// The reason for rejecting a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refused {
    /// The entry at this index is of a kind unknown to this version.
    Newer {
        index: u64,
        /// True when the cluster has committed it, so that it cannot be replaced.
        committed: bool,
    },
    /// The sender's request is malformed.
    Malformed(&'static str),
}

impl Refused {
    /// Classifies a request that failed to decode.
    pub fn of(request: &AppendRequest, malformed: &Malformed) -> Self {
        let undecodable =
            request.entries.iter().position(|bytes| convert::decode_entry(bytes.clone()).is_err());
        // protobuf skips unknown fields: such an entry has an id but no payload.
        let newer = undecodable.and_then(|position| {
            let first = request.prev.as_ref().map_or(Some(0), |prev| prev.index.checked_add(1))?;
            let index = first.checked_add(position as u64)?;
            let entry = Entry::decode(&request.entries[position][..]).ok()?;
            (entry.payload.is_none() && entry.log_id?.index == index).then_some(index)
        });

        match newer {
            Some(index) => {
                let committed = request.commit.as_ref().is_some_and(|commit| commit.index >= index);
                Self::Newer { index, committed }
            }
            None => Self::Malformed(malformed.0),
        }
    }

    /// True if this node cannot continue with its current version.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Newer { committed: true, .. })
    }
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Newer { index, committed } => {
                let state = if *committed { "committed" } else { "not committed" };
                write!(
                    f,
                    "entry {index}, which is {state}, is of a kind unknown to this version of dancu: a newer \
                     version wrote it. Nothing on this node is damaged or lost. Install the version that the leader \
                     runs, then start this node again"
                )
            }
            Self::Malformed(what) => write!(
                f,
                "the leader sends a malformed {what}. Nothing on this node is damaged. Restart the leader, and \
                 replace it if that does not help"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::entry::Payload;
    use dancu_proto::store::{Blank, LogId, Vote};
    use prost::bytes::Bytes;

    use super::*;

    fn id(index: u64) -> LogId {
        LogId { term: 2, leader_id: 1, index }
    }

    fn blank(index: u64) -> Bytes {
        Entry { log_id: Some(id(index)), payload: Some(Payload::Blank(Blank {})) }.encode_to_vec().into()
    }

    /// An entry with a payload of a later version: field 15, empty.
    fn newer(index: u64) -> Bytes {
        let mut bytes = Entry { log_id: Some(id(index)), payload: None }.encode_to_vec();
        bytes.extend([15 << 3 | 2, 0]);
        bytes.into()
    }

    /// The result for entries 8, 9 and so on, with the commit index `commit`.
    fn verdict(entries: &[Bytes], commit: u64) -> Option<Refused> {
        let vote = Some(Vote { term: 2, node_id: 1, committed: true });
        let request = AppendRequest {
            vote,
            prev: Some(id(7)),
            entries: entries.to_vec(),
            commit: Some(id(commit)),
            ..AppendRequest::default()
        };
        decode(&request).err().map(|malformed| Refused::of(&request, &malformed))
    }

    #[test]
    fn unknown_entry_kind_is_final_only_once_committed() {
        assert_eq!(verdict(&[blank(8), blank(9)], 9), None);
        let refused = verdict(&[blank(8), newer(9)], 8).unwrap();
        assert_eq!(refused, Refused::Newer { index: 9, committed: false });
        assert!(!refused.is_final());
        assert!(verdict(&[blank(8), newer(9)], 9).unwrap().is_final());
    }

    #[test]
    fn malformed_entry_is_the_leaders_fault() {
        let garbage = Bytes::from_static(b"\xff\xff\xff");
        // An entry at the wrong position does not count as one of a newer version.
        let gaps = [vec![blank(9)], vec![blank(8), blank(10)], vec![blank(7), blank(8)]];
        let unreadable = [vec![garbage], vec![newer(12)], vec![Bytes::new()], vec![blank(8), Bytes::new()]];
        for entries in gaps.into_iter().chain(unreadable) {
            let refused = verdict(&entries, 100).unwrap();
            assert!(matches!(refused, Refused::Malformed(_)) && !refused.is_final(), "{refused:?}");
        }
        let request = AppendRequest::default();
        let refused = Refused::of(&request, &decode(&request).unwrap_err());
        assert_eq!(refused, Refused::Malformed("message without a vote"));
    }
}
