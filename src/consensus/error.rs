//! Errors of writes and reads.

use std::fmt;
use std::time::Duration;

use dancu_messages::{Message, api};
use dancu_proto::error::reject;
use dancu_proto::registry::ErrorReason;
use dancu_proto::status::Answer;
use dancu_proto::store::reply;
use tokio::task::JoinError;
use tonic::Status;

use dancu_store::audit::AuditError;
use dancu_store::storage::error::StorageError;

/// The retry delay for a node that has no leader or is starting: about the duration of an election.
pub const RETRY_SOON: Duration = Duration::from_millis(200);

/// Errors returned by this crate. Each message says what happened, what it means for the request,
/// and what to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Error {
    /// The node is starting, waiting for a cluster, or stopping.
    NotReady(String),
    /// No leader or no quorum was reached before the deadline.
    NoQuorum(String),
    /// The deadline passed.
    Deadline(String),
    /// This node's copy is too old for a bounded-stale read.
    StalenessExceeded {
        /// The age of the copy in milliseconds; `u32::MAX` if this node has not completed a
        /// ReadIndex round yet.
        bound_ms: u32,
    },
    /// The requested revision or point in time is in the future.
    RevisionFuture {
        /// The registry's revision.
        current: u64,
    },
    /// The revision belonged to an earlier cluster and was lost in a recovery or a restore.
    RevisionLost {
        revision: u64,
        /// The last revision that was kept.
        last: u64,
    },
    /// The write queue is full.
    Overloaded {
        /// The retry delay.
        retry_after: Duration,
    },
    /// This node has a fault and no longer serves.
    Fault(String),
    /// This node is no longer a member.
    Removed,
    /// The cluster's state does not allow the operation.
    ClusterState(String),
    /// An invalid argument.
    Invalid {
        field: String,
        /// The problem.
        detail: String,
    },
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Self::Invalid { field, .. } = self {
            write!(f, "{field}: ")?;
        }
        f.write_str(&self.message().english())
    }
}

impl std::error::Error for Error {}

impl Error {
    /// The error as a localizable message, without the field of an invalid argument. Explanations
    /// for operators stay English.
    pub fn message(&self) -> Message {
        match self {
            Self::NotReady(detail) => api::NodeNotReady { detail }.into(),
            Self::NoQuorum(detail) => api::ClusterNoQuorum { detail }.into(),
            Self::Deadline(detail) => api::ClusterDeadlineExceeded { detail }.into(),
            Self::StalenessExceeded { bound_ms: u32::MAX } => api::NODE_STALENESS_UNKNOWN.into(),
            Self::StalenessExceeded { bound_ms } => api::NodeStale { age_ms: bound_ms }.into(),
            Self::RevisionFuture { current } => {
                api::ReadRevisionInFuture { current_revision: current }.into()
            }
            Self::RevisionLost { revision, last } => {
                api::ReadRevisionLost { revision, last_revision: last }.into()
            }
            Self::Overloaded { retry_after } => {
                api::NodeWriteQueueFull { retry_after_ms: retry_after.as_millis() }.into()
            }
            // Only for logs: the API reports a fault without its cause.
            Self::Fault(cause) => Message::verbatim(format!("this node is out of service: {cause}")),
            Self::Removed => api::NODE_REMOVED.into(),
            Self::ClusterState(detail) => api::ClusterOperationRefused { detail }.into(),
            Self::Invalid { detail, .. } => api::ClusterArgumentInvalid { detail }.into(),
        }
    }

    /// An error for an invalid argument.
    pub fn invalid(field: &str, detail: impl Into<String>) -> Self {
        Error::Invalid { field: field.to_owned(), detail: detail.into() }
    }

    /// Converts the state machine's reply to a command that it did not execute into an error.
    pub fn refused(reply: Option<reply::Reply>) -> Self {
        match reply {
            Some(reply::Reply::Rejected(rejection)) => Self::ClusterState(rejection.detail),
            _ => Self::Fault("the state machine's reply has the wrong kind".to_owned()),
        }
    }
}

impl From<Error> for Status {
    fn from(error: Error) -> Self {
        let message = error.message();
        let answer = match error {
            Error::NotReady(_) => Answer::new(ErrorReason::NotReady, message).retry_after(RETRY_SOON),
            Error::NoQuorum(_) => Answer::new(ErrorReason::NoQuorum, message).retry_after(RETRY_SOON),
            Error::Deadline(_) => Answer::new(ErrorReason::Deadline, message),
            Error::StalenessExceeded { bound_ms } => Answer::new(ErrorReason::StalenessExceeded, message)
                .with("staleness_bound_ms", bound_ms)
                .retry_after(RETRY_SOON),
            Error::RevisionFuture { current } => {
                Answer::new(ErrorReason::RevisionFuture, message).with("current_revision", current)
            }
            Error::RevisionLost { last, .. } => {
                Answer::new(ErrorReason::RevisionLost, message).with("last_revision", last)
            }
            Error::Overloaded { retry_after } => {
                Answer::new(ErrorReason::Overloaded, message).retry_after(retry_after)
            }
            Error::Fault(_) => Answer::new(ErrorReason::NodeFault, api::NODE_OUT_OF_SERVICE),
            // A retry at this node would return the same error; the caller must use another node.
            Error::Removed => Answer::new(ErrorReason::NotReady, message),
            Error::ClusterState(_) => Answer::new(ErrorReason::ClusterState, message),
            Error::Invalid { field, .. } => return reject(ErrorReason::FieldInvalid, &field, message).into(),
        };
        answer.status()
    }
}

/// A node with a failed disk does not serve.
impl From<StorageError> for Error {
    fn from(error: StorageError) -> Self {
        Self::Fault(error.to_string())
    }
}

impl From<AuditError> for Error {
    fn from(error: AuditError) -> Self {
        Self::Fault(error.to_string())
    }
}

impl From<JoinError> for Error {
    fn from(error: JoinError) -> Self {
        Self::Fault(error.to_string())
    }
}

/// The error of a write that certainly has no effect.
pub(crate) fn not_applied(why: &str) -> Error {
    Error::NoQuorum(format!("{why}. Nothing of this write was applied"))
}

/// The error of a write that was given up. `unknown` says why it may still take effect, if it may.
pub(crate) fn timeout_error(unknown: Option<String>) -> Error {
    Error::NoQuorum(match unknown {
        Some(why) => {
            format!(
                "{why}; the write may still take effect: retry it with the same request_id to learn its outcome"
            )
        }
        None => "no leader could be reached; nothing was applied, a retry is safe".to_owned(),
    })
}

/// The failure of a proposal to the local Raft. It determines whether a retry is safe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProposeError {
    /// Not appended: this node is not the leader. Contains the leader's id, if known.
    NotLeader(Option<u64>),
    /// The outcome is unknown: only a retry with the same request id is safe.
    Unknown(String),
    /// Not appended: the queue is full.
    Overloaded,
    /// Not appended: the leader runs an earlier version, which would drop a part of the command.
    TooNew,
    /// Not appended: the leader's state may have diverged, and no quorum has resolved that yet. The
    /// message says what to do.
    InDoubt(String),
    /// Not appended: the node that forwarded the command may not do so.
    Denied(String),
    /// This node has stopped.
    Stopped(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_age_is_not_shown_as_a_number() {
        let message = |bound_ms| Error::StalenessExceeded { bound_ms }.to_string();
        assert!(message(250).contains("250 ms old"));
        assert!(!message(u32::MAX).contains(char::is_numeric), "{}", message(u32::MAX));
    }
}
