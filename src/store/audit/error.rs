//! Audit log errors. While its audit log is unusable, a node serves no lookups of people's records. Such a lookup would go
//! unrecorded, so the person could never learn of it. The node keeps voting in Raft and accepting writes. If the cause is a full
//! disk, the node recovers automatically once there is space. Any other error requires an operator.

use std::path::PathBuf;

use crate::storage::error::StorageError;

/// The reason why a log is unusable.
#[derive(Debug, thiserror::Error)]
pub enum AuditError {
    /// The disk failed.
    #[error(transparent)]
    Storage(#[from] StorageError),

    /// A damaged record.
    #[error(
        "the audit log is damaged at record {position}, in {} at byte {offset}: {detail}. The records before it are intact. \
         Check the disk and keep the directory as evidence; then remove this node from the \
         cluster, run `dancu audit salvage`, give it an empty data directory and add it again: it starts a new log",
        file.display()
    )]
    Damaged {
        /// The position of the first bad record.
        position: u64,
        file: PathBuf,
        /// Its offset in the file.
        offset: u64,
        /// A description of the damage.
        detail: String,
    },

    /// Acknowledged records are missing at the end.
    #[error(
        "the audit log in {} ends after {found} records, but {acknowledged} were acknowledged: the first missing one is record \
         {found}. The central nodes have their copies. Keep the directory as evidence; then remove this node from the cluster, \
         run `dancu audit salvage`, give it an empty data directory and add it again: it starts a new log",
        folder.display()
    )]
    Behind {
        folder: PathBuf,
        /// Number of records found.
        found: u64,
        /// Number of records acknowledged.
        acknowledged: u64,
    },

    /// The log belongs to another node or cluster.
    #[error("the audit log in {} belongs to node {node_id} of cluster {cluster_id}. Move the directory back to that node", folder.display())]
    Foreign {
        folder: PathBuf,
        /// The node to which it belongs.
        node_id: u64,
        cluster_id: String,
    },

    /// The record exceeds the maximum size. It is not written, and the log stays open.
    #[error("the record of this access is larger than 16 MiB: ask for fewer people at once")]
    TooLarge,

    /// Closed by an earlier error, or because the node is stopping.
    #[error("the audit log is closed: {0}")]
    Closed(String),
}

impl AuditError {
    /// True if the disk was full. This is the only failure that a node recovers from automatically: the acknowledged records are
    /// intact, and the rest is truncated before the log is reopened. After any other failure the disk is not trusted.
    pub fn is_full(&self) -> bool {
        matches!(self, Self::Storage(StorageError::Full { .. }))
    }
}
