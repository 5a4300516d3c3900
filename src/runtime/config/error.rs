//! Errors in a node's configuration.

use std::path::{Path, PathBuf};

use dancu_messages::{Message, api};

use super::environment::is_setting;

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
    #[error("{}, line {line}: {problem}; compare it with a sample in cluster/", .file.display())]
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
        // toml's message omits the key. Whatever else the line has may be secret, so only the name of a setting is quoted.
        let name = here.split('=').next().unwrap_or_default().trim();
        let problem = match without_value(error) {
            message if is_setting(name) && !message.starts_with("missing field") => {
                format!("{message}, in `{name}`")
            }
            message => message,
        };
        Self::Parse { file: file.to_path_buf(), line, problem }
    }
}

/// The message of a TOML error, without the value that serde quotes in it. No error shows such a value, because it may be a key or
/// a token.
pub(super) fn without_value(error: &toml::de::Error) -> String {
    let message = error.message().trim();
    let (found, expected) = message.rsplit_once(", expected ").unwrap_or((message, "another value"));
    let expected = expected.replace("a sequence", r#"a list such as ["program", "argument"]"#);
    let (kind, quoted) = found.split_once(['"', '`']).unwrap_or((found, ""));
    match kind.trim_end() {
        "unknown variant" => format!("unknown value, expected {expected}"),
        "unknown field" if !resembles_key(quoted.trim_end_matches('`')) => message.to_owned(),
        kind if ["invalid type", "invalid value", "unknown field"].iter().any(|it| kind.starts_with(it)) => {
            format!("{kind}, expected {expected}")
        }
        _ => message.lines().next().unwrap_or_default().to_owned(),
    }
}

/// Whether a text looks like a master key in hexadecimal or base64, even with a few digits missing or with `NAME=` before it.
pub(super) fn resembles_key(text: &str) -> bool {
    let text = text.trim();
    let last = text.trim_end_matches('=').rsplit('=').next().unwrap_or_default();
    let is_hexadecimal = last.len() >= 48 && last.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hexadecimal || (last.len() == 43 && text.ends_with('='))
}
