//! Errors in a node's configuration.

use std::path::{Path, PathBuf};

use dancu_messages::{Message, api};

/// A configuration that cannot be used. The node does not start and changes nothing.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("{}", self.message().english())]
    Read {
        /// The requested file.
        file: PathBuf,
        /// The underlying I/O error.
        source: std::io::Error,
    },
    /// The file is not valid TOML, or a key is unknown, missing or of the wrong type.
    #[error("{}, line {line}: {problem}; correct it after a sample in cluster/", .file.display())]
    Parse {
        /// The file read.
        file: PathBuf,
        /// The line number, starting at 1. For a missing key, this is the line of the table that should contain it.
        line: usize,
        /// The error, with the key.
        problem: String,
    },
    /// A setting is missing, is invalid or contradicts another one, or an environment variable is misspelled.
    #[error("{}: {problem}", .file.display())]
    Invalid {
        /// The file read, or the words "the environment".
        file: PathBuf,
        /// The error, with the key and the remedy.
        problem: Problem,
    },
}

/// An invalid value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{key} {what}")]
pub struct Problem {
    /// The key, qualified by its table, such as `raft.heartbeat_interval_ms`.
    pub key: String,
    /// The error and its remedy.
    pub what: String,
}

impl Problem {
    pub(super) fn new(key: &str, what: impl Into<String>) -> Self {
        Self { key: key.to_string(), what: what.into() }
    }
}

impl ConfigError {
    /// The error as a localizable message. Errors without a translation are verbatim.
    pub fn message(&self) -> Message {
        match self {
            Self::Read { file, source } => {
                api::ConfigFileUnreadable { path: file.display(), error: source }.into()
            }
            _ => Message::verbatim(self.to_string()),
        }
    }

    pub(super) fn parse(file: &Path, text: &str, error: &toml::de::Error) -> Self {
        let start = error.span().map_or(0, |span| span.start.min(text.len()));
        let line = 1 + text.as_bytes()[..start].iter().filter(|byte| **byte == b'\n').count();
        let here = text.lines().nth(line - 1).unwrap_or_default().trim();
        // toml's message for a value of the wrong type omits the key, so quote the line.
        let problem = match error.message().lines().next().unwrap_or_default() {
            message if here.is_empty() || message.contains("missing field") => message.to_string(),
            message => format!("{message}, in `{here}`"),
        };
        Self::Parse { file: file.to_path_buf(), line, problem }
    }
}
