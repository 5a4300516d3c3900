//! TLS for connections to servers outside the cluster, such as object stores. Their certificates are verified against the
//! system's trusted CAs, or against a given CA bundle.

use std::path::Path;
use std::sync::Arc;
use std::{fmt, io};

use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{CertificateError, ClientConfig, Error, InvalidMessage, RootCertStore};

use super::{HANDSHAKE_TIMEOUT, Tls, files};

/// A configuration for TLS 1.2 and 1.3 that trusts the system's CAs or a given CA bundle.
#[derive(Clone)]
pub struct PublicTls {
    config: Arc<ClientConfig>,
    /// The advice to give when a server's CA is unknown.
    remedy: &'static str,
}

impl fmt::Debug for PublicTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PublicTls").finish_non_exhaustive()
    }
}

impl PublicTls {
    /// Loads the system's CAs, or those in the file that `SSL_CERT_FILE` specifies.
    ///
    /// # Errors
    /// When there are no CAs.
    pub fn load() -> io::Result<Self> {
        let machine = Self::for_servers_of(None, None)?;
        Ok(Self { remedy: "set SSL_CERT_FILE to a file with that CA's certificate (PEM)", ..machine })
    }

    /// Loads the CAs from a PEM file if one is given, and otherwise the system's. If a server requests a client certificate,
    /// it gets the one that `shown` has at the time of this call.
    ///
    /// # Errors
    /// When there are no CAs, or a file is unusable.
    pub fn for_servers_of(authorities: Option<&Path>, shown: Option<&Tls>) -> io::Result<Self> {
        let found = match authorities {
            Some(path) => {
                let read =
                    files::read(path).and_then(|pem| files::certificates(&pem).map_err(io::Error::other));
                read.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))?
            }
            None => rustls_native_certs::load_native_certs().certs,
        };
        let mut roots = RootCertStore::empty();
        let (added, _unusable) = roots.add_parsable_certificates(found);
        if added == 0 {
            let why = match authorities {
                Some(path) => format!("{} has no CA certificate", path.display()),
                None => "this machine trusts no CA: install ca-certificates, or set SSL_CERT_FILE to a file"
                    .to_owned(),
            };
            return Err(io::Error::new(io::ErrorKind::NotFound, why));
        }
        let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()));
        let config = config.with_safe_default_protocol_versions().map_err(io::Error::other)?;
        let config = config.with_root_certificates(roots);
        let config = match shown {
            None => config.with_no_client_auth(),
            Some(tls) => {
                config.with_client_cert_resolver(tls.current().client.client_auth_cert_resolver.clone())
            }
        };
        let remedy = "pass a file with that CA's certificate (PEM) with --authority";
        Ok(Self { config: Arc::new(config), remedy })
    }

    /// The configuration, for the HTTP client.
    #[doc(hidden)]
    pub fn config(&self) -> ClientConfig {
        ClientConfig::clone(&self.config)
    }

    /// Performs the TLS handshake with the server `host`.
    ///
    /// # Errors
    /// When the server's certificate is for another name or was signed by an untrusted CA.
    pub async fn connect(&self, host: &str, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let name =
            ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(io::Error::other)?;
        let shaken =
            timeout(HANDSHAKE_TIMEOUT, TlsConnector::from(self.config.clone()).connect(name, stream)).await?;
        shaken.map_err(|error| {
            let why =
                error.get_ref().and_then(|cause| cause.downcast_ref()).and_then(|why| self.explain(why));
            why.map_or(error, |why| io::Error::new(io::ErrorKind::InvalidData, why))
        })
    }

    /// Explains a permanent handshake failure and its remedy. In the messages, "it" is the server. Returns `None` for other
    /// errors, whose own messages are sufficient.
    #[doc(hidden)]
    pub fn explain(&self, error: &Error) -> Option<String> {
        use CertificateError as Why;
        let why = match error {
            Error::InvalidCertificate(why) => why,
            Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
                return Some("it does not speak TLS at this port".to_owned());
            }
            _ => return None,
        };
        Some(match why {
            // A rotated CA may have the same name as the old one, which shows up as a bad signature.
            Why::UnknownIssuer | Why::BadSignature => {
                format!("its certificate was signed by a CA that is unknown here: {}", self.remedy)
            }
            Why::Expired | Why::ExpiredContext { .. } => {
                "its certificate has expired, or this machine's clock is wrong".to_owned()
            }
            Why::NotValidYet | Why::NotValidYetContext { .. } => {
                "its certificate is not valid yet, or this machine's clock is wrong".to_owned()
            }
            Why::NotValidForNameContext { presented, .. } => {
                // For example `DnsName("tax.example")`.
                let host = |name: &String| {
                    let (kind, name) = name.split_once('(')?;
                    matches!(kind, "DnsName" | "IpAddress").then(|| name.trim_matches(['"', ')']).to_owned())
                };
                let names: Vec<_> = presented.iter().filter_map(host).collect();
                format!("its certificate is for other names: {}", names.join(", "))
            }
            Why::InvalidPurpose | Why::InvalidPurposeContext { .. } => {
                "its certificate is for clients, such as that of an agency: it needs one for servers".to_owned()
            }
            // The library has no type for these two.
            other if other.to_string().contains("CaUsedAsEndEntity") => {
                "its certificate is that of a CA, for example self-signed, and cannot be used for a server: it needs one without \
                 CA:TRUE, which that CA may sign"
                    .to_owned()
            }
            other if other.to_string().contains("UnsupportedCertVersion") => {
                "its certificate is of the old version 1: it needs one of version 3, with its name as subjectAltName".to_owned()
            }
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use futures::StreamExt as _;
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::TcpListener;
    use tokio_rustls::rustls::client::WebPkiServerVerifier;
    use tokio_rustls::rustls::client::danger::ServerCertVerifier as _;
    use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};
    use tonic::transport::server::TcpIncoming;

    use super::*;
    use crate::metrics::Metrics;
    use crate::tls::authority::Authority;
    use crate::tls::{Principal, TrustDomain};

    /// An X.509 version 1 certificate for localhost. It is embedded because the certificate library cannot generate that version.
    const VERSION_1: &[u8] = b"-----BEGIN CERTIFICATE-----
MIIBJDCBywIULo7tFEMRZA3VYNipgxwbrwIQtKMwCgYIKoZIzj0EAwIwFDESMBAG
A1UEAwwJbG9jYWxob3N0MCAXDTI2MTIyMjAxNDYwMFoYDzIxMjYxMTI4MDE0NjAw
WjAUMRIwEAYDVQQDDAlsb2NhbGhvc3QwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNC
AARH3U/hc6jyEDXgDZXeT7wWN0Le4lWaUf+Kn3w1rX3nAGRjNJ5UQxTzAGOaMtFv
yBI2M+EWa2dlagDjQbcA1K6ZMAoGCCqGSM49BAMCA0gAMEUCIQC4RwRJIuXv2qg2
P1ecCTieAXgwffTSXZxdkebKimtkSgIgZtfXIdQSd8iQ+dH+i4Xjh7kqUUoNcion
YhUfn7iooKQ=
-----END CERTIFICATE-----
";

    fn authority() -> (tempfile::TempDir, Authority, std::path::PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let authority = Authority::init(folder.path(), TrustDomain::Clients, 100).unwrap();
        let file = folder.path().join("clients/authority.pem");
        (folder, authority, file)
    }

    /// Returns the message that a user who trusts these CAs gets for a server with this certificate.
    fn judged(shown: &CertificateDer<'_>, trusted: &[CertificateDer<'static>], host: &str) -> Option<String> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.to_vec());
        let provider = Arc::new(ring::default_provider());
        let verifier =
            WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build().unwrap();
        let now = UnixTime::since_unix_epoch(std::time::Duration::from_secs(files::now()));
        let host = ServerName::try_from(host.to_owned()).unwrap();
        let refused = verifier.verify_server_cert(shown, &[], &host, &[], now).err()?;
        let tls = PublicTls::for_servers_of(Some(&authority().2), None).unwrap();
        Some(tls.explain(&refused).unwrap_or_else(|| panic!("no words for {refused}")))
    }

    #[test]
    fn refused_certificates_are_explained() {
        let (_folder, issuer, file) = authority();
        let own = files::certificates(&files::read(&file).unwrap()).unwrap();
        let other = files::certificates(&files::read(&authority().2).unwrap());
        let issued = issuer.issue(&Principal::node("receiver"), &["localhost".to_owned()], 5).unwrap();
        let good = &files::certificates(&files::read(&issued.join("holder.pem")).unwrap()).unwrap()[0];
        let old = files::certificates(VERSION_1).unwrap();
        let issued = issuer.issue(&Principal::agency("TAX"), &["localhost".to_owned()], 5).unwrap();
        let agency = files::certificates(&files::read(&issued.join("holder.pem")).unwrap()).unwrap();
        assert_eq!(judged(good, &own, "localhost"), None);
        for (shown, trusted, host, words) in [
            (good, &other.unwrap(), "localhost", "a CA that is unknown here: pass a file"),
            (good, &own, "tax.example", "is for other names: localhost"),
            (&own[0], &own, "localhost", "is that of a CA"),
            (&old[0], &old, "localhost", "is of the old version 1"),
            (&agency[0], &own, "localhost", "is for clients"),
        ] {
            let told = judged(shown, trusted, host).unwrap();
            assert!(told.contains(words), "{told}");
        }
    }

    #[tokio::test]
    async fn renewed_certificate_is_shown() {
        let (_folder, issuer, file) = authority();
        let agency = Principal::agency("TAX");
        let server = issuer.issue(&Principal::node("receiver"), &["localhost".to_owned()], 5).unwrap();
        let server = Arc::new(Tls::load(&server, None).unwrap());
        let own = Tls::load(&issuer.issue(&agency, &[], 5).unwrap(), None).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let incoming = TcpIncoming::from(listener);
        let mut accepted =
            Box::pin(server.accept(TrustDomain::Clients, incoming, Arc::new(Metrics::new()), |_| ()));
        for days in [5, 50] {
            issuer.issue(&agency, &[], days).unwrap();
            own.reload().unwrap();
            let tls = PublicTls::for_servers_of(Some(&file), Some(&own)).unwrap();
            let stream = TcpStream::connect(address).await.unwrap();
            let (shaken, met) = tokio::join!(tls.connect("localhost", stream), accepted.next());
            shaken.unwrap().shutdown().await.unwrap();
            let shown = files::ends(&met.unwrap().unwrap().accepted().chain[0]).unwrap();
            assert_eq!(shown, own.expires(), "the certificate for {days} days");
        }
    }
}
