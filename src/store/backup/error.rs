//! The errors of backup and restore.

use dancu_runtime::diagnostics::without_credentials;
use tokio::task::JoinError;

use crate::storage::error::StorageError;
use crate::storage::state::{ReadError, ReceiveError};

/// The reason why a backup or a restore failed. The message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// An operation on the backup directory or object store failed. The message omits the credentials that an object store may
    /// repeat in its response.
    #[error("cannot {action} {object} in {place}: {}", without_credentials(&.source.to_string()))]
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
        "{object} is damaged: {detail}. Nothing was changed. Restore a point in time before it, or from another copy of the backup"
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_of_the_store_is_shown_without_credentials() {
        let response = "403: <Error><Code>ExpiredToken</Code><Token-0>SECRET</Token-0></Error>";
        let source = Box::new(object_store::Error::Generic { store: "S3", source: response.into() });
        let (object, place) = ("newest".to_owned(), "s3://bucket".to_owned());
        let text = BackupError::Store { action: "write", object, place, source }.to_string();
        assert!(text.contains("ExpiredToken") && !text.contains("SECRET"), "{text}");
    }
}
