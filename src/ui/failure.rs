//! The error type of commands, and file helpers whose errors include the file name.
//!
//! Every subcommand returns either `Ok` or a `Failure`, which `main` prints and converts to the exit code.

use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

use dancu_proto::registry::Rejection;
use dancu_runtime::tls::authority::AuthorityError;
use serde::de::DeserializeOwned;

use crate::language::{Message, localize};
use crate::m;

/// The file mode that gives access only to the owner.
const PRIVATE: u32 = 0o600;

/// A failed command. The message says what happened, what it means for the data, and what to do next. It is already in the
/// reader's language.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The cluster gave a negative answer, such as a mismatch, a conflict or an unknown person. Exit code 1.
    #[error("{0}")]
    Negative(String),
    /// The command line, the configuration or the input is invalid. Exit code 2.
    #[error("{0}")]
    Input(String),
    /// No node could be reached, or there is no quorum. Exit code 3.
    #[error("{0}")]
    Unavailable(String),
    /// A node has a fault, for example with its disk, its data directory or a port. Exit code 4.
    #[error("{0}")]
    Fault(String),
}

impl Failure {
    /// Wraps an error as [`Failure::Input`].
    pub fn input(why: impl ToString) -> Self {
        Self::Input(why.to_string())
    }

    /// Wraps an error as [`Failure::Fault`].
    pub fn fault(why: impl ToString) -> Self {
        Self::Fault(why.to_string())
    }

    /// Returns the exit code, from 1 to 4.
    pub fn code(&self) -> u8 {
        match self {
            Self::Negative(_) => 1,
            Self::Input(_) => 2,
            Self::Unavailable(_) => 3,
            Self::Fault(_) => 4,
        }
    }

    /// Transforms the message and keeps the exit code.
    pub fn reworded(self, text: impl FnOnce(String) -> String) -> Self {
        match self {
            Self::Negative(now) => Self::Negative(text(now)),
            Self::Input(now) => Self::Input(text(now)),
            Self::Unavailable(now) => Self::Unavailable(text(now)),
            Self::Fault(now) => Self::Fault(text(now)),
        }
    }

    /// Converts `Negative` to `Input`, for commands that answer a yes/no question. There, exit code 1 must mean "no" and never
    /// "no answer".
    pub fn unanswered(self) -> Self {
        match self {
            Self::Negative(text) => Self::Input(text),
            other => other,
        }
    }
}

/// Turns a failed read or write of a file into an input failure that names the file.
pub fn file_failure(action: &str, path: &Path, error: &io::Error) -> Failure {
    Failure::Input(localize(file_message(action, path, error)))
}

/// The message of [`file_failure`]. Only operators see other actions than reading and writing, so those are not translated.
pub fn file_message(action: &str, path: &Path, error: &io::Error) -> Message {
    let path = path.display();
    match action {
        "read" => m::FileUnreadable { path, error }.into(),
        "write" => m::FileUnwritable { path, error }.into(),
        "write to" => m::FileUnwritableTarget { path, error }.into(),
        _ => Message::verbatim(format!("cannot {action} {path}: {error}")),
    }
}

/// Reads a file as a string.
///
/// # Errors
/// When it cannot be read.
pub fn read_text(path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|error| file_failure("read", path, &error))
}

/// Reads and parses a TOML file.
///
/// # Errors
/// If the file cannot be read or parsed.
pub fn read_toml<T: DeserializeOwned>(path: &Path) -> Result<T, Failure> {
    let read = toml::from_str(&read_text(path)?);
    read.map_err(|problem| Failure::Input(format!("{}: {problem}", path.display())))
}

/// Creates or truncates a file for personal data, and makes it accessible only to its owner. Pipes and devices keep their mode.
///
/// # Errors
/// If the file cannot be opened, or if others can access it and its mode cannot be changed. Its content is then unchanged.
pub fn create_private(path: &Path) -> io::Result<File> {
    // The mode given here applies only to a new file.
    let file = File::options().write(true).create(true).truncate(false).mode(PRIVATE).open(path)?;
    let metadata = file.metadata()?;
    if metadata.is_file() {
        if metadata.permissions().mode() & 0o077 != 0 {
            file.set_permissions(Permissions::from_mode(PRIVATE))?;
        }
        file.set_len(0)?;
    }
    Ok(file)
}

/// Converts a JSON parse error to a failure.
pub fn malformed(rejection: &Rejection) -> Failure {
    Failure::Input(localize(malformed_message(rejection)))
}

/// The message of [`malformed`].
pub fn malformed_message(rejection: &Rejection) -> Message {
    match rejection.field.as_str() {
        "" => rejection.message(),
        field => m::InputMalformedField { field, cause: rejection.message() }.into(),
    }
}

impl From<AuthorityError> for Failure {
    fn from(error: AuthorityError) -> Self {
        Self::Input(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write as _;
    use std::os::fd::AsRawFd as _;

    use super::*;

    #[test]
    fn new_and_overwritten_files_are_private() {
        let directory = tempfile::tempdir().unwrap();
        let [new, existing] = ["new", "existing"].map(|name| directory.path().join(name));
        fs::write(&existing, "longer, earlier content").unwrap();
        fs::set_permissions(&existing, Permissions::from_mode(0o644)).unwrap();
        for path in [new, existing] {
            create_private(&path).unwrap().write_all(b"personal").unwrap();
            assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600, "{path:?}");
            assert_eq!(fs::read_to_string(&path).unwrap(), "personal");
        }
    }

    #[test]
    fn private_output_can_be_a_pipe() {
        let (reader, writer) = io::pipe().unwrap();
        let path = format!("/dev/fd/{}", writer.as_raw_fd());
        create_private(Path::new(&path)).unwrap().write_all(b"personal").unwrap();
        drop(writer);
        assert_eq!(io::read_to_string(reader).unwrap(), "personal");
    }
}
