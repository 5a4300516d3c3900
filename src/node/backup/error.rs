//! The errors of backup and restore.

use tokio::task::JoinError;

use crate::storage::error::StorageError;
use crate::storage::state::{ReadError, ReceiveError};

/// The reason why a backup or a restore failed. The message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// An operation on the backup directory or object store failed.
    #[error("cannot {action} {object} in {place}: {source}")]
    Store {
        /// The failed action, as a verb.
        action: &'static str,
        object: String,
        /// The directory or object store.
        place: String,
        /// The underlying error.
        #[source]
        source: Box<object_store::Error>,
    },
    /// A key, a backup location or a recovery target is unusable.
    #[error("{0}")]
    Input(String),
    /// An object was damaged or changed after it was written.
    #[error(
        "{object} is damaged: {detail}. Nothing was changed. Restore an instant before it, or from another copy of the backup"
    )]
    Damaged {
        /// Its name.
        object: String,
        /// How the damage was detected.
        detail: String,
    },
    /// A failure of the local disk, or corrupt data on it.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// A failure while reading the local state.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The files of a base backup cannot be imported into the local state store.
    #[error(transparent)]
    Receive(#[from] ReceiveError),
}

impl From<JoinError> for BackupError {
    fn from(error: JoinError) -> Self {
        Self::Storage(error.into())
    }
}

impl BackupError {
    /// Reports that an object was damaged or changed after it was written.
    pub fn damaged(object: &str, detail: impl Into<String>) -> Self {
        Self::Damaged { object: object.to_owned(), detail: detail.into() }
    }
}
