//! Errors in certificate files. Each message states the file, the problem and the remedy.

use std::path::PathBuf;

use dancu_messages::{Message, api};

use super::Principal;

/// Why the files in a certificate directory are unusable.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file is unreadable.
    #[error("{}", self.message().english())]
    Read {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        source: std::io::Error,
    },
    /// A file has invalid content.
    #[error("{path} cannot be used: {why}")]
    Unusable {
        /// The file.
        path: PathBuf,
        /// The reason and the remedy.
        why: String,
    },
    /// The certificate belongs to another principal.
    #[error(
        "{path} is the certificate of {found}, this is {wanted}: give it its own certificate, with the URI {}",
        wanted.urn()
    )]
    OtherHolder {
        /// The file.
        path: PathBuf,
        /// The certificate's actual subject.
        found: Principal,
        /// The expected subject.
        wanted: Principal,
    },
    /// A certificate that `dancu certs` issued has expired.
    #[error("{path}, of {holder}, expired on {ended}: issue a new one with `dancu certs renew`")]
    Expired {
        /// The file.
        path: PathBuf,
        /// Its expiry.
        ended: String,
        /// The certificate's subject.
        holder: Principal,
    },
}

impl TlsError {
    /// The error as a localizable message. Errors without a translation are verbatim.
    pub fn message(&self) -> Message {
        match self {
            Self::Read { path, source } => {
                api::TlsFileUnreadable { path: path.display(), error: source }.into()
            }
            _ => Message::verbatim(self.to_string()),
        }
    }
}
