//! TLS for outgoing connections.

use std::io;
use std::sync::Arc;

use hyper_util::rt::TokioIo;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;
use tonic::transport::{Channel, Endpoint, Uri};

use super::{HANDSHAKE_TIMEOUT, Principal, Refusal, Secured, Tls, TrustDomain, files, verifier};
use crate::cork::Corked;
use crate::machine::{self, DialError};

impl Tls {
    /// Creates a channel to the node `name`, or to any peer while the name is unknown. It connects on the first call and
    /// reconnects when necessary.
    pub fn connect_to_peer(self: &Arc<Self>, endpoint: &Endpoint, name: Option<&str>) -> Channel {
        let name = files::dns_name(name);
        self.connect(endpoint, TrustDomain::Peers, move |_| name.clone())
    }

    /// Creates a channel to a server whose certificate must be valid for the endpoint's host, or for the name of
    /// [`Tls::expecting_server`]. Changed files are reloaded before each connection. If a failure is permanent, the error's source chain
    /// includes a [`Refusal`].
    pub fn connect_to_host(self: &Arc<Self>, endpoint: &Endpoint) -> Channel {
        let host = |uri: &Uri| uri.host().unwrap_or_default().trim_matches(['[', ']']).to_owned();
        let name = self.server_name.clone();
        self.connect(endpoint, TrustDomain::Clients, move |uri| name.clone().unwrap_or_else(|| host(uri)))
    }

    /// Opens a new connection to a peer, and returns why either end rejects it. Open connections cannot tell, because the
    /// certificates may have changed since their handshakes. Returns `None` if it succeeds, or fails for a transient reason.
    pub async fn probe_peer(&self, address: &str, name: Option<&str>) -> Option<Refusal> {
        let uri: Uri = format!("http://{address}").parse().ok()?;
        let stream = machine::dial(&uri).await.ok()?;
        let mut secured = match self.secure(stream, TrustDomain::Peers, files::dns_name(name)).await {
            Ok(secured) => secured,
            Err(error) => return error.downcast_ref::<Refusal>().cloned(),
        };
        // The peer's verdict on this node's certificate arrives after the handshake.
        let error = secured.read_u8().await.err()?;
        let current = self.current();
        Refusal::of(&error, (&current, TrustDomain::Peers), None)
    }

    fn connect(
        self: &Arc<Self>,
        endpoint: &Endpoint,
        circle: TrustDomain,
        expected: impl Fn(&Uri) -> String + Send + Sync + 'static,
    ) -> Channel {
        let tls = self.clone();
        let connect = move |uri: Uri| {
            let (tls, name) = (tls.clone(), expected(&uri));
            async move {
                let stream = machine::dial(&uri).await?;
                tls.refresh().await;
                let secured = tls.secure(stream, circle, name).await?;
                Result::<_, DialError>::Ok(TokioIo::new(Corked::new(secured)))
            }
        };
        endpoint.connect_with_connector_lazy(tower::service_fn(connect))
    }

    /// Performs the TLS handshake with a listener of this trust domain, whose certificate must be valid for `name`.
    pub(super) async fn secure(
        &self,
        stream: TcpStream,
        circle: TrustDomain,
        name: String,
    ) -> Result<Secured<TcpStream>, DialError> {
        if let (TrustDomain::Clients, Principal::Node(_)) = (circle, &self.holder) {
            return Err(Refusal::Server(self.holder.clone()).into());
        }
        let name = ServerName::try_from(name)?;
        let before = self.current();
        let connector = TlsConnector::from(before.client.clone());
        let handshaking = async {
            let mut stream = connector.connect(name, stream).await?;
            // In TLS 1.3 the client completes the handshake before the server has verified the client's certificate. Wait for
            // the server's first bytes as proof of acceptance; a node sends its HTTP/2 SETTINGS immediately. A request sent
            // before that could fail with an unknown outcome.
            if circle == TrustDomain::Clients && stream.fill_buf().await?.is_empty() {
                return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "it closed the connection"));
            }
            Ok(stream)
        };
        let (stream, refused) =
            verifier::observed(async { timeout(HANDSHAKE_TIMEOUT, handshaking).await? }).await;
        match stream {
            // Only peer connections are verified again later. A node's certificate for clients is not a client certificate.
            Ok(stream) if circle == TrustDomain::Peers => {
                Ok(self.keep(Secured::of(stream, circle)?, &before))
            }
            Ok(stream) => Ok(Secured::new(stream.into())?),
            Err(error) => Err(match Refusal::of(&error, (&before, circle), refused.as_ref()) {
                Some(refusal) => refusal.into(),
                None => error.into(),
            }),
        }
    }
}
