//! Storage errors. Each error affects only this machine: the node stops serving, and the other nodes still have every
//! acknowledged write. Each message says what happened, what is safe and what to do next. Messages may contain file names, sizes
//! and log positions, but never the content of a record.

use std::io;
use std::path::{Path, PathBuf};

use dancu_domain::level::{self, HIGHEST, LOWEST};
use dancu_encryption::HeaderError;
use tokio::task::JoinError;

/// A storage failure of this node. None is retried: the node stops and the operator decides.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    /// A call to the file system failed.
    #[error(
        "cannot {action} {}: {source}. The node stops; everything it acknowledged is on disk and on the other nodes. Check the \
         disk and the directory's permissions, then start the node again", path.display()
    )]
    Io {
        /// The failed action as a verb: "open", "sync".
        action: String,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        #[source]
        source: io::Error,
    },

    /// The disk, or the quota, is full.
    #[error(
        "the disk is full: cannot {action} {}. Nothing acknowledged is lost. Free space on it, then start the node \
         again", path.display()
    )]
    Full {
        /// The failed action.
        action: String,
        /// The file or directory.
        path: PathBuf,
    },

    /// A RocksDB operation failed.
    #[error(
        "RocksDB cannot {action} {}: {source}. The node stops; everything it acknowledged is on disk and on the \
         other nodes. Check the disk, then start the node again", path.display()
    )]
    Rocks {
        /// The failed action.
        action: String,
        /// The database's directory.
        path: PathBuf,
        /// RocksDB's error.
        #[source]
        source: rocksdb::Error,
    },

    /// Data is corrupt: a checksum does not match, or something that must exist is missing.
    #[error(
        "{what} is damaged: {detail}. The node does not use it, and the other nodes are not affected. Check the disk; then remove \
         this node from the cluster, run `dancu audit salvage`, empty its data directory and add it again: it copies everything \
         from the others"
    )]
    Corrupt {
        /// The damaged object: a file, or a row of a table by its position.
        what: String,
        /// How the damage was detected.
        detail: String,
    },

    /// Data written by a newer version of dancu.
    #[error(
        "{what} is in format {found}, and this version of dancu reads up to format {supported}. Nothing was changed. Start the \
         version of dancu that last ran on this data directory, or a newer one"
    )]
    Format {
        /// The object read.
        what: String,
        /// The format found.
        found: u32,
        /// The newest format this version reads.
        supported: u32,
    },

    /// The data is at a cluster version (level) that this release of dancu does not support.
    #[error("{}", not_supported(what, *level, raised_by))]
    Level {
        /// The data that was read.
        what: String,
        /// The cluster version found.
        level: u32,
        /// The release that raised the cluster version; empty if unknown.
        raised_by: String,
    },

    /// Data in a format that this version no longer reads.
    #[error(
        "{what} is in format {found}, and this version of dancu reads format {supported} only. Nothing was changed. Continue with \
         the version that wrote this directory, or give the node an empty directory and add it to a cluster again"
    )]
    OldFormat {
        /// The object read.
        what: String,
        /// The format found.
        found: u32,
        /// The format this version reads.
        supported: u32,
    },

    /// Another process uses the directory.
    #[error(
        "{} is in use by another process. Nothing was changed. Stop the other node first, or give this one a data directory of \
         its own", path.display()
    )]
    Locked {
        /// The directory.
        path: PathBuf,
    },

    /// The directory belongs to another node, or cannot get the new identity.
    #[error("{} keeps its identity: {detail}", path.display())]
    Identity {
        /// The data directory.
        path: PathBuf,
        /// What does not match, and what to do.
        detail: String,
    },

    /// The directory is not suitable for the command.
    #[error("{}: {detail}", path.display())]
    Folder {
        /// The data directory.
        path: PathBuf,
        /// The directory's content and what to do.
        detail: String,
    },

    /// An encryption key is missing or unusable.
    #[error("{what} cannot be used: {detail}")]
    Keys {
        /// The keys concerned.
        what: String,
        /// The reason, what is safe and what to do.
        detail: String,
    },

    /// The command that prints a master key failed. Unlike with `Keys`, another attempt may succeed without any change.
    #[error(
        "cannot get the master key from {what}: {detail}. Nothing was changed. Try again when the key service is reachable. To see \
         the command's own messages, run it as the node's user"
    )]
    KeyUnavailable {
        /// The command's program and setting.
        what: String,
        /// How it failed.
        detail: String,
    },

    /// The log is behind its durability watermark: entries or votes that this node has acknowledged are missing from its disk.
    #[error(
        "the log in {} has less than this node acknowledged: it has {recovered}, but {mark} was synced before. The node must not \
         vote or acknowledge with it. Nothing is lost on the other nodes. Remove this node from the cluster, \
         run `dancu audit salvage`, empty its data directory and add it again", path.display()
    )]
    BehindMark {
        /// The data directory.
        path: PathBuf,
        /// The last position found in the log.
        recovered: String,
        /// The last position recorded in the watermark.
        mark: String,
    },

    /// The directory was rolled back to an older copy, or is a copy of a directory that is in use.
    #[error("no node may start on the data directory {}: {reason}", path.display())]
    Disowned {
        /// The data directory.
        path: PathBuf,
        /// The explanation and what to do.
        reason: String,
    },

    /// The store was closed, or an earlier failure stopped it.
    #[error("the store has stopped: {reason}")]
    Stopped {
        /// The first failure with its full text, or that the store was closed.
        reason: String,
    },
}

fn not_supported(what: &str, level: u32, raised_by: &str) -> String {
    let needed =
        if raised_by.is_empty() { "a later version" } else { &format!("version {raised_by} or a later one") };
    format!(
        "{what} is at cluster version {level}, and dancu {} supports the cluster versions {LOWEST} to {HIGHEST}. Nothing on this \
         node is damaged or lost. Install {needed}, then start the node again",
        env!("CARGO_PKG_VERSION")
    )
}

impl StorageError {
    /// For `map_err`: the file system failed to `action` (a verb) `path`.
    pub fn io<'a>(action: &'a str, path: &'a Path) -> impl FnOnce(io::Error) -> Self + 'a {
        move |source| {
            if let Some(header) = source.get_ref().and_then(|inner| inner.downcast_ref::<HeaderError>()) {
                return Self::corrupt(path.display().to_string(), header.to_string());
            }
            let (action, path) = (action.to_owned(), path.to_owned());
            match source.kind() {
                io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::Full { action, path },
                _ => Self::Io { action, path, source },
            }
        }
    }

    /// For `map_err`: RocksDB failed to `action` (a verb) the database in `path`. Failures that call for different operator
    /// actions map to different variants. RocksDB tells some of them apart only in its message text.
    pub fn rocks<'a>(action: &'a str, path: &'a Path) -> impl FnOnce(rocksdb::Error) -> Self + 'a {
        move |source| {
            let (action, path) = (action.to_owned(), path.to_owned());
            let text = source.as_ref();
            if text.contains("No space left on device") || text.contains("Disk quota exceeded") {
                Self::Full { action, path }
            } else if text.contains("/LOCK:") && text.contains("lock") {
                Self::Locked { path }
            } else if source.kind() == rocksdb::ErrorKind::Corruption {
                Self::corrupt(format!("the database in {}", path.display()), text)
            } else {
                Self::Rocks { action, path, source }
            }
        }
    }

    /// Reports that `what` is damaged.
    pub fn corrupt(what: impl Into<String>, detail: impl Into<String>) -> Self {
        Self::Corrupt { what: what.into(), detail: detail.into() }
    }

    /// Checks that this release supports `level`, the cluster version of `what`.
    ///
    /// # Errors
    /// `Level` if not.
    pub fn check_level(what: &str, level: u32, raised_by: &str) -> Result<(), Self> {
        if level::is_known(level) {
            return Ok(());
        }
        Err(Self::Level { what: what.to_owned(), level, raised_by: raised_by.to_owned() })
    }

    /// Reports that the store had stopped before the call.
    pub fn stopped(reason: impl Into<String>) -> Self {
        Self::Stopped { reason: reason.into() }
    }
}

/// A blocking task panicked, or the node stopped before the task began.
impl From<JoinError> for StorageError {
    fn from(error: JoinError) -> Self {
        Self::stopped(error.to_string())
    }
}

/// Keeps the full message, and the error kind if there is one, for callers that use `io::Error`.
impl From<StorageError> for io::Error {
    fn from(error: StorageError) -> Self {
        let kind = match &error {
            StorageError::Io { source, .. } => source.kind(),
            StorageError::Full { .. } => io::ErrorKind::StorageFull,
            StorageError::Corrupt { .. } | StorageError::BehindMark { .. } => io::ErrorKind::InvalidData,
            StorageError::Format { .. } | StorageError::OldFormat { .. } | StorageError::Level { .. } => {
                io::ErrorKind::Unsupported
            }
            StorageError::Locked { .. } => io::ErrorKind::ResourceBusy,
            StorageError::Rocks { .. }
            | StorageError::Identity { .. }
            | StorageError::Folder { .. }
            | StorageError::Keys { .. }
            | StorageError::KeyUnavailable { .. }
            | StorageError::Disowned { .. }
            | StorageError::Stopped { .. } => io::ErrorKind::Other,
        };
        Self::new(kind, error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_disk_has_its_own_error() {
        let path = Path::new("/data/raft");
        let error = StorageError::io("write", path)(io::Error::from(io::ErrorKind::StorageFull));
        assert!(matches!(error, StorageError::Full { .. }));
        assert!(error.to_string().contains("Free space"));
        assert_eq!(io::Error::from(error).kind(), io::ErrorKind::StorageFull);
    }

    #[test]
    fn unsupported_level_names_the_required_version() {
        StorageError::check_level("the state", HIGHEST, "").unwrap();
        let later = StorageError::check_level("the state", HIGHEST + 1, "9.1.0").unwrap_err().to_string();
        assert!(later.contains("version 9.1.0 or a later one"), "{later}");
        let unknown = StorageError::check_level("the state", HIGHEST + 1, "").unwrap_err().to_string();
        assert!(unknown.contains("Install a later version"), "{unknown}");
    }

    #[test]
    fn message_survives_the_conversion() {
        let error: io::Error = StorageError::corrupt("entry 7", "its checksum differs").into();
        assert_eq!(error.kind(), io::ErrorKind::InvalidData);
        assert!(error.to_string().starts_with("entry 7 is damaged: its checksum differs"));
    }
}
