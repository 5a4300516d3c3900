//! Errors of writes and reads.

use std::time::Duration;

use dancu_proto::store::reply;
use tokio::task::JoinError;

use crate::audit::AuditError;
use crate::storage::error::StorageError;

/// Errors returned by this module. Each message says what happened, what it means for the request, and what to do.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The node is starting, waiting for a cluster, or stopping.
    #[error("this node is not ready: {0}")]
    NotReady(String),
    /// No leader or no quorum was reached before the deadline.
    #[error("no majority of the cluster answered: {0}")]
    NoQuorum(String),
    /// The deadline passed.
    #[error("the deadline passed: {0}")]
    Deadline(String),
    /// This node's copy is too old for a bounded-stale read.
    #[error("{}", too_old(*bound_ms))]
    StalenessExceeded {
        /// The age of the copy in milliseconds; `u32::MAX` if this node has not completed a ReadIndex round yet.
        bound_ms: u32,
    },
    /// The requested revision or point in time is in the future.
    #[error("the registry is at revision {current}: the requested revision or instant is in the future")]
    RevisionFuture {
        /// The registry's revision.
        current: u64,
    },
    /// The revision belonged to an earlier cluster and was lost in a recovery or a restore.
    #[error(
        "revision {revision} was lost with an earlier cluster, from which this one took over everything up to revision {last}. Nothing \
         was read; read again without the revision"
    )]
    RevisionLost {
        revision: u64,
        /// The last revision that was kept.
        last: u64,
    },
    /// The write queue is full.
    #[error("the write queue is full: nothing was applied; retry in {} ms", retry_after.as_millis())]
    Overloaded {
        /// The retry delay.
        retry_after: Duration,
    },
    /// This node has a fault and no longer serves.
    #[error("this node is out of service: {0}")]
    Fault(String),
    /// This node is no longer a member.
    #[error(
        "this node was removed from the cluster: ask another one. Stop it and delete its data folder; with an empty one it \
         can be added again, under a new id"
    )]
    Removed,
    /// The cluster's state does not allow the operation.
    #[error("{0}")]
    ClusterState(String),
    /// An invalid argument.
    #[error("{field}: {detail}")]
    Invalid {
        field: String,
        /// The problem.
        detail: String,
    },
}

fn too_old(bound_ms: u32) -> String {
    match bound_ms {
        u32::MAX => {
            "no leader has confirmed this node's copy since the node started, so its age is unknown: try another node".to_owned()
        }
        _ => format!(
            "this node's copy is {bound_ms} ms old and the leader cannot be reached: ask for a larger max_staleness_ms, or \
             another node"
        ),
    }
}

impl Error {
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
    /// Not appended: the leader's state may have diverged, and no quorum has resolved that yet. The message says what to do.
    InDoubt(String),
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
