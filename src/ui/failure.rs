//! Failures of commands. Every subcommand returns `Ok` or one `Failure`, which `main` prints as one line and turns into
//! the exit code. And the files of commands, whose errors name the file.

use std::fs::File;
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use dancu_proto::registry::Rejection;
use dancu_runtime::tls::authority::AuthorityError;
use serde::de::DeserializeOwned;

/// A failed command. The text says what happened, what it means for the data, and what to do next.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The cluster answered, and the answer is negative: a mismatch, a conflict, an unknown person. Exit code 1.
    #[error("{0}")]
    Negative(String),
    /// The command line, the configuration or the input is invalid. Exit code 2.
    #[error("{0}")]
    Input(String),
    /// No node could be reached, or there is no majority. Exit code 3.
    #[error("{0}")]
    Unavailable(String),
    /// A fault of a node: its disk, its data folder, its port. Exit code 4.
    #[error("{0}")]
    Fault(String),
}

impl Failure {
    /// Invalid input, as another part of the program describes it.
    pub fn input(why: impl ToString) -> Self {
        Self::Input(why.to_string())
    }

    /// A fault, as another part of the program describes it.
    pub fn fault(why: impl ToString) -> Self {
        Self::Fault(why.to_string())
    }

    /// 1 to 4; see the variants.
    pub fn code(&self) -> u8 {
        match self {
            Self::Negative(_) => 1,
            Self::Input(_) => 2,
            Self::Unavailable(_) => 3,
            Self::Fault(_) => 4,
        }
    }

    /// The same with another text, made from the present one.
    pub fn reworded(self, text: impl FnOnce(String) -> String) -> Self {
        match self {
            Self::Negative(now) => Self::Negative(text(now)),
            Self::Input(now) => Self::Input(text(now)),
            Self::Unavailable(now) => Self::Unavailable(text(now)),
            Self::Fault(now) => Self::Fault(text(now)),
        }
    }

    /// The same for a yes/no question: exit code 1 means "no" and never a missing answer.
    pub fn unanswered(self) -> Self {
        match self {
            Self::Negative(text) => Self::Input(text),
            other => other,
        }
    }
}

/// Turns a failed read or write of a file into an input failure that names the file.
pub fn file_failure(action: &str, path: &Path, error: &io::Error) -> Failure {
    Failure::Input(format!("cannot {action} {}: {error}", path.display()))
}

/// The text of a file.
///
/// # Errors
/// When it cannot be read.
pub fn read_text(path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|error| file_failure("read", path, &error))
}

/// What a TOML file says.
///
/// # Errors
/// When it cannot be read, or says something else.
pub fn read_toml<T: DeserializeOwned>(path: &Path) -> Result<T, Failure> {
    let read = toml::from_str(&read_text(path)?);
    read.map_err(|problem| Failure::Input(format!("{}: {problem}", path.display())))
}

/// Creates or empties a file with personal data, which only its owner can read.
///
/// # Errors
/// Those of the file system.
pub fn create_private(path: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(true).mode(0o600).open(path)
}

/// The failure for invalid JSON.
pub fn malformed(rejection: &Rejection) -> Failure {
    match rejection.field.as_str() {
        "" => Failure::Input(rejection.detail.clone()),
        field => Failure::Input(format!("{field}: {}", rejection.detail)),
    }
}

impl From<AuthorityError> for Failure {
    fn from(error: AuthorityError) -> Self {
        Self::Input(error.to_string())
    }
}
