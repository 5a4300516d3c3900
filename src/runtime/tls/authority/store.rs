//! Reads and writes a CA's files. Changes are atomic, and durable on return. If a file is missing, the error message names the
//! command that creates the file.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use dancu_files::Replacement;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;

use super::{AuthorityError, CERTIFICATE, Result};
use crate::tls::files;

/// Who may read a file.
#[derive(Clone, Copy)]
pub(super) enum Visibility {
    Public,
    Private,
}

pub(super) fn entries(folder: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(folder).map_err(at(folder))?;
    entries.map(|entry| entry.map(|entry| entry.path()).map_err(at(folder))).collect()
}

/// The directories of all subjects of a CA, sorted by name.
pub(super) fn holders(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut folders = entries(folder)?;
    folders.retain(|folder| folder.join(CERTIFICATE).exists());
    folders.sort();
    Ok(folders)
}

/// The first certificate of a file.
pub(super) fn certificate(path: &Path) -> Result<CertificateDer<'static>> {
    CertificateDer::from_pem_slice(read(path)?.as_bytes()).map_err(unusable(path))
}

/// Writes a file atomically. A private file is not readable by other users at any time.
pub(super) fn write(path: &Path, text: &str, secrecy: Visibility) -> Result<()> {
    #[cfg(test)]
    super::tests::interruption(path)?;
    let written = || {
        let file = Replacement::new(path)?;
        if let Visibility::Public = secrecy {
            file.file().set_permissions(Permissions::from_mode(0o644))?;
        }
        file.write(text.as_bytes())
    };
    written().map_err(at(path))
}

pub(super) fn create_directory(path: &Path) -> Result<()> {
    dancu_files::create_directory(path, 0o777).map_err(at(path))
}

pub(super) fn read(path: &Path) -> Result<String> {
    let hint = ". `dancu certs init` creates the CAs, and `dancu certs issue` a certificate";
    let text = files::read(path).and_then(|text| String::from_utf8(text).map_err(io::Error::other));
    text.map_err(|source| AuthorityError::File { path: path.to_owned(), source, hint })
}

pub(super) fn rename(from: &Path, to: &Path) -> Result<()> {
    #[cfg(test)]
    super::tests::interruption(to)?;
    dancu_files::rename(from, to).map_err(at(to))
}

pub(super) fn remove(path: &Path) -> Result<()> {
    #[cfg(test)]
    super::tests::interruption(path)?;
    dancu_files::remove_file(path).map_err(at(path))
}

pub(super) fn at(path: &Path) -> impl FnOnce(std::io::Error) -> AuthorityError {
    let path = path.to_owned();
    move |source| AuthorityError::File { path, source, hint: "" }
}

pub(super) fn unusable<E: std::fmt::Display>(path: &Path) -> impl FnOnce(E) -> AuthorityError {
    let path = path.to_owned();
    move |error| AuthorityError::Unusable { path, why: error.to_string() }
}
