//! Errors of certificate files. The text names the file, the reason and the remedy.

use std::path::PathBuf;

use super::Principal;

/// The reason why the files of a folder are unusable.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file is unreadable.
    #[error("cannot read {path}: {source}. `dancu certs issue` creates such a folder")]
    Read {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: std::io::Error,
    },
    /// A file has invalid content.
    #[error("{path} cannot be used: {why}. `dancu certs issue` creates such a folder")]
    Unusable {
        /// The file.
        path: PathBuf,
        /// The reason.
        why: String,
    },
    /// The certificate belongs to another principal.
    #[error(
        "{path} is the certificate of {found}, this is {wanted}: give it its own certificate, issued by `dancu certs issue`"
    )]
    OtherHolder {
        /// The file.
        path: PathBuf,
        /// The principal that it names.
        found: Principal,
        /// The principal that it must name.
        wanted: Principal,
    },
    /// The certificate has expired.
    #[error("{path}, of {holder}, expired on {ended}: issue a new one with `dancu certs renew`")]
    Expired {
        /// The file.
        path: PathBuf,
        /// Its expiry.
        ended: String,
        /// The principal that it names.
        holder: Principal,
    },
}
