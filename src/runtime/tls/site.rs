//! TLS for a website, whose clients are browsers without certificates.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::server::TlsStream;

use super::{HANDSHAKE_TIMEOUT, files};

const MAX_NOTICE_SECONDS: u64 = 14 * 24 * 60 * 60;

/// A certificate chain and its key, from two PEM files.
pub struct SiteTls {
    certificate: PathBuf,
    key: PathBuf,
    acceptor: Mutex<TlsAcceptor>,
}

impl SiteTls {
    /// # Errors
    /// The file that is unusable, with the reason.
    pub fn load(certificate: PathBuf, key: PathBuf) -> Result<Self, String> {
        Ok(Self { acceptor: acceptor(&certificate, &key)?.0.into(), certificate, key })
    }

    /// Reads the files again.
    ///
    /// # Errors
    /// As [`SiteTls::load`]. The earlier certificate then stays in use. One that has expired, or soon will, is used but reported.
    pub fn reload(&self) -> Result<(), String> {
        let (acceptor, validity) = acceptor(&self.certificate, &self.key)?;
        *self.acceptor.lock() = acceptor;
        // Automatic renewal happens long before the last tenth of a certificate's life.
        let notice = (validity.end.saturating_sub(validity.start) / 10).min(MAX_NOTICE_SECONDS);
        if files::now() + notice < validity.end {
            return Ok(());
        }
        Err(format!(
            "{} is valid only until {}: renew it",
            self.certificate.display(),
            files::date(validity.end)
        ))
    }

    pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        stream.set_nodelay(true)?;
        let acceptor = self.acceptor.lock().clone();
        timeout(HANDSHAKE_TIMEOUT, acceptor.accept(stream)).await?
    }
}

/// The acceptor, and the seconds since 1970 in which its certificate is valid.
fn acceptor(certificate: &Path, key: &Path) -> Result<(TlsAcceptor, Range<u64>), String> {
    let read = |path: &Path| files::read(path).map_err(|error| format!("{}: {error}", path.display()));
    let chain = files::certificates(&read(certificate)?)
        .map_err(|why| format!("{}: {why}", certificate.display()))?;
    let parsed = chain.first().and_then(|own| x509_parser::parse_x509_certificate(own).ok());
    let [start, end] = parsed.map_or([0; 2], |(_, own)| {
        [own.validity().not_before, own.validity().not_after].map(|it| it.timestamp().try_into().unwrap_or(0))
    });
    let private = PrivateKeyDer::from_pem_slice(&read(key)?)
        .map_err(|_| format!("{} has no unencrypted private key (PEM)", key.display()))?;
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .and_then(|config| config.with_no_client_auth().with_single_cert(chain, private))
        .map_err(|error| {
            format!("{} cannot be used with {}: {error}", certificate.display(), key.display())
        })?;
    Ok((Arc::new(config).into(), start..end))
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    #[test]
    fn expiry_is_reported_in_time() {
        let (directory, pair) = (tempfile::tempdir().unwrap(), rcgen::KeyPair::generate().unwrap());
        let [certificate, key] = ["site.pem", "site.key"].map(|name| directory.path().join(name));
        std::fs::write(&key, pair.serialize_pem()).unwrap();
        let day = Duration::from_secs(24 * 60 * 60);
        for (age, life, is_due) in
            [(60, 90, false), (85, 90, true), (91, 90, true), (4, 6, false), (345, 365, false)]
        {
            let (mut params, issued) = (
                rcgen::CertificateParams::default(),
                UNIX_EPOCH + Duration::from_secs(files::now()) - day * age,
            );
            (params.not_before, params.not_after) = (issued.into(), (issued + day * life).into());
            std::fs::write(&certificate, params.self_signed(&pair).unwrap().pem()).unwrap();
            assert_eq!(
                SiteTls::load(certificate.clone(), key.clone()).unwrap().reload().is_err(),
                is_due,
                "{age} of {life}"
            );
        }
    }
}
