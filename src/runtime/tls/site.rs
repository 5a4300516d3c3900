//! TLS for a website, whose clients are browsers without certificates.

use std::io;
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
        Ok(Self { acceptor: acceptor(&certificate, &key)?.into(), certificate, key })
    }

    /// Reads the files again.
    ///
    /// # Errors
    /// As [`SiteTls::load`]. The earlier certificate then stays in use.
    pub fn reload(&self) -> Result<(), String> {
        *self.acceptor.lock() = acceptor(&self.certificate, &self.key)?;
        Ok(())
    }

    pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        stream.set_nodelay(true)?;
        let acceptor = self.acceptor.lock().clone();
        timeout(HANDSHAKE_TIMEOUT, acceptor.accept(stream)).await?
    }
}

fn acceptor(certificate: &Path, key: &Path) -> Result<TlsAcceptor, String> {
    let read = |path: &Path| files::read(path).map_err(|error| format!("{}: {error}", path.display()));
    let chain = files::certificates(&read(certificate)?)
        .map_err(|why| format!("{}: {why}", certificate.display()))?;
    let private = PrivateKeyDer::from_pem_slice(&read(key)?)
        .map_err(|_| format!("{} has no unencrypted private key (PEM)", key.display()))?;
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .and_then(|config| config.with_no_client_auth().with_single_cert(chain, private))
        .map_err(|error| {
            format!("{} cannot be used with {}: {error}", certificate.display(), key.display())
        })?;
    Ok(Arc::new(config).into())
}
