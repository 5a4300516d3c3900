//! An HTTPS endpoint on loopback whose responses the test controls.

use std::future::Future;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use dancu_runtime::metrics::Metrics;
use dancu_runtime::tls::authority::Authority;
use dancu_runtime::tls::{Principal, Tls, TrustDomain};
use futures::StreamExt as _;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper::{HeaderMap, Method, Request, Response, Uri};
use hyper_util::rt::TokioIo;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tonic::transport::server::TcpIncoming;

use crate::feed::receiver::{Receiver, TlsConfig, parse_url};
use crate::feed::state::State;

/// A received request.
pub struct RecordedRequest {
    pub method: Method,
    pub path: String,
    pub headers: HeaderMap,
    pub body: String,
}

impl RecordedRequest {
    /// A header as text; empty if absent.
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }
}

/// A response status and headers. `None` closes the connection without a response.
pub type Answer = Option<(u16, Vec<(&'static str, &'static str)>)>;

/// Returns the handshake response that permits the agency to send.
pub fn allowed() -> Answer {
    Some((200, vec![("webhook-allowed-origin", "TAX")]))
}

/// Returns a response without headers.
pub fn status(status: u16) -> Answer {
    Some((status, Vec::new()))
}

/// The certificates of an agency and its endpoints.
pub struct Certificates {
    folder: TempDir,
    authority: Authority,
}

impl Certificates {
    pub fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let authority = Authority::init(folder.path(), TrustDomain::Clients, 10).unwrap();
        Self { folder, authority }
    }

    /// The path of the CA certificate.
    pub fn file(&self) -> PathBuf {
        self.folder.path().join("clients/authority.pem")
    }

    /// The certificate of the agency.
    pub fn agency(&self) -> Arc<Tls> {
        let issued = self.authority.issue(&Principal::agency("TAX"), &[], 5).unwrap();
        Arc::new(Tls::load(&issued, None).unwrap())
    }

    /// Serves requests on a free port until the test ends.
    pub async fn listen<F>(&self, answer: impl Fn(RecordedRequest) -> F + Clone + Send + 'static) -> Uri
    where
        F: Future<Output = Answer> + Send + 'static,
    {
        let hosts = ["localhost".to_owned()];
        let server = self.authority.issue(&Principal::node("receiver"), &hosts, 5).unwrap();
        let tls = Arc::new(Tls::load(&server, None).unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            let incoming = TcpIncoming::from(listener);
            let mut incoming =
                Box::pin(tls.accept(TrustDomain::Clients, incoming, Arc::new(Metrics::new()), |_| ()));
            while let Some(Ok(stream)) = incoming.next().await {
                let answer = answer.clone();
                let service = service_fn(move |request: Request<Incoming>| {
                    let answer = answer.clone();
                    async move {
                        let (head, body) = request.into_parts();
                        let body = body.collect().await.map_err(io::Error::other)?.to_bytes();
                        let sent = RecordedRequest {
                            method: head.method,
                            path: head.uri.to_string(),
                            headers: head.headers,
                            body: String::from_utf8(body.to_vec()).unwrap(),
                        };
                        let (status, headers) =
                            answer(sent).await.ok_or_else(|| io::Error::other("no answer"))?;
                        let answer = Response::builder().status(status);
                        let answer =
                            headers.iter().fold(answer, |answer, (name, value)| answer.header(*name, *value));
                        answer.body(String::new()).map_err(io::Error::other)
                    }
                });
                let http = hyper::server::conn::http1::Builder::new();
                tokio::spawn(http.serve_connection(TokioIo::new(stream), service));
            }
        });
        parse_url(&format!("https://localhost:{port}/changes?of=1")).unwrap()
    }

    /// Builds the webhook client as `dancu feed post` does, but with a short timeout and backoff.
    pub fn receiver(&self, url: Uri, state: &State) -> Receiver {
        Receiver {
            url,
            trust: TlsConfig::load(Some(self.file()), Some(self.agency())).unwrap(),
            proxies: dancu_outbound::Proxies::default(),
            keys: state.keys().unwrap(),
            origin: "TAX".to_owned(),
            token: None,
            max_bytes: 1_000_000,
            timeout: Duration::from_millis(500),
            initial_backoff: Duration::from_millis(1),
            agreed: None,
        }
    }
}
