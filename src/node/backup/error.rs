//! Why a backup, or a restore from it, does not go on.

use tokio::task::JoinError;

use crate::storage::error::StorageError;
use crate::storage::state::{ReadError, ReceiveError};

/// Why a backup, or a restore from it, does not go on. The text says what to do.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The folder or store refused.
    #[error("cannot {action} {object} in {place}: {source}")]
    Store {
        /// A verb.
        action: &'static str,
        object: String,
        /// The folder or store.
        place: String,
        /// What it said.
        #[source]
        source: Box<object_store::Error>,
    },
    /// A key, a place or an instant that cannot be used.
    #[error("{0}")]
    Input(String),
    /// An object was damaged or changed after it was written.
    #[error(
        "{object} is damaged: {detail}. Nothing was changed. Restore an instant before it, or from another copy of the backup"
    )]
    Damaged {
        /// Its name.
        object: String,
        /// How that shows.
        detail: String,
    },
    /// A fault of this machine's disk, or of what it holds.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The same, while a state was read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The files of a base cannot be taken over.
    #[error(transparent)]
    Receive(#[from] ReceiveError),
}

impl From<JoinError> for BackupError {
    fn from(error: JoinError) -> Self {
        Self::Storage(error.into())
    }
}

impl BackupError {
    /// An object was damaged or changed after it was written.
    pub fn damaged(object: &str, detail: impl Into<String>) -> Self {
        Self::Damaged { object: object.to_owned(), detail: detail.into() }
    }
}
