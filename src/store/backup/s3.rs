//! Access to S3-compatible object stores: the endpoint and credentials, which come from the environment, and the HTTP transport.
//!
//! | variable | meaning |
//! |---|---|
//! | `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` | Required, unless a credentials file is specified. |
//! | `AWS_SESSION_TOKEN` | The session token, if the credentials have one. |
//! | `AWS_SHARED_CREDENTIALS_FILE` | A file with the three values above. It is reread for each request, so it can be refreshed. |
//! | `AWS_PROFILE` | The profile to use from that file. |
//! | `AWS_REGION` | Defaults to `us-east-1`. |
//! | `AWS_ENDPOINT_URL` | The endpoint of a store other than Amazon's. |
//!
//! No other source of credentials is consulted: neither the default locations of a credentials file nor a cloud's metadata
//! service.
//!
//! Objects are written with a SHA-256 checksum, which buckets with Object Lock require. They are deleted one by one, because some
//! stores do not support bulk deletes.

use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{env, fs, io};

use dancu_runtime::tls::PublicTls;
use futures::future::BoxFuture;
use http_body_util::BodyExt;
use hyper::client::conn::http1;
use hyper::header::{HOST, HeaderValue};
use hyper::{Request, Uri};
use hyper_util::rt::TokioIo;
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsCredential, Checksum};
use object_store::client::{
    ClientOptions, HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpService,
};
use object_store::retry::{RetryContext, RetryFailure, RetryPolicy};
use object_store::{CredentialProvider, Extensions, PutMultipartOptions};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tokio_util::task::AbortOnDropHandle;

/// The timeout for establishing a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// A request fails if no byte is transferred for this long. There is no overall timeout, because the link may be slow.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);

/// The maximum delay before a part of a large object is retried.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

/// Opens a bucket with the settings in the environment.
///
/// # Errors
/// A message that says what is missing from the environment.
pub fn open(bucket: &str) -> Result<AmazonS3, String> {
    open_with(bucket, |name| env::var(name).ok().filter(|value| !value.is_empty()))
}

fn open_with(bucket: &str, given: impl Fn(&str) -> Option<String>) -> Result<AmazonS3, String> {
    let (builder, transport) = configured(bucket, given)?;
    builder.with_http_connector(transport).build().map_err(|error| error.to_string())
}

/// Configures the store and its transport from the variables that `given` looks up.
pub(super) fn configured(
    bucket: &str,
    given: impl Fn(&str) -> Option<String>,
) -> Result<(AmazonS3Builder, Transport), String> {
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(bucket)
        .with_region(given("AWS_REGION").unwrap_or_else(|| "us-east-1".to_owned()))
        .with_checksum_algorithm(Checksum::SHA256)
        .with_disable_bulk_delete(true);
    if let Some(file) = given("AWS_SHARED_CREDENTIALS_FILE") {
        let profile = given("AWS_PROFILE").unwrap_or_else(|| "default".to_owned());
        let file = CredentialsFile { path: file.into(), profile };
        file.read()?;
        builder = builder.with_credentials(Arc::new(file));
    } else {
        let required =
            |name: &str| given(name).ok_or_else(|| format!("the environment variable {name} is not set"));
        builder = builder
            .with_access_key_id(required("AWS_ACCESS_KEY_ID")?)
            .with_secret_access_key(required("AWS_SECRET_ACCESS_KEY")?);
        if let Some(token) = given("AWS_SESSION_TOKEN") {
            builder = builder.with_token(token);
        }
    }
    let endpoint = given("AWS_ENDPOINT_URL");
    let clear = endpoint.as_ref().is_some_and(|endpoint| endpoint.starts_with("http://"));
    if let Some(endpoint) = endpoint {
        builder = builder.with_endpoint(endpoint).with_allow_http(clear);
    }
    let tls = if clear { None } else { Some(PublicTls::load().map_err(|error| error.to_string())?) };
    Ok((builder, Transport { tls }))
}

/// A file with credentials that expire. Another program renews it.
#[derive(Debug)]
struct CredentialsFile {
    path: PathBuf,
    profile: String,
}

impl CredentialsFile {
    fn read(&self) -> Result<AwsCredential, String> {
        let text = fs::read_to_string(&self.path)
            .map_err(|error| format!("cannot read {}: {error}", self.path.display()))?;
        credentials(&text, &self.profile).map_err(|lacks| {
            format!("{} has no {lacks} in the section [{}]", self.path.display(), self.profile)
        })
    }
}

impl CredentialProvider for CredentialsFile {
    type Credential = AwsCredential;

    fn get_credential<'life0, 'async_trait>(
        &'life0 self,
    ) -> BoxFuture<'async_trait, object_store::Result<Arc<AwsCredential>>>
    where
        'life0: 'async_trait,
        Self: 'async_trait,
    {
        let read = self.read().map(Arc::new);
        let failed = |error: String| object_store::Error::Generic { store: "S3", source: error.into() };
        Box::pin(async move { read.map_err(failed) })
    }
}

/// Parses the credentials in one section of a credentials file. The error is the name of the missing setting.
fn credentials(text: &str, profile: &str) -> Result<AwsCredential, &'static str> {
    let mut lines = text.lines().map(str::trim);
    let is_section = |line: &str| {
        line.strip_prefix('[').and_then(|line| line.strip_suffix(']')).map(str::trim) == Some(profile)
    };
    lines.find(|line| is_section(line));
    let section: Vec<_> =
        lines.take_while(|line| !line.starts_with('[')).filter_map(|line| line.split_once('=')).collect();
    let value = |name: &'static str| {
        let found = section.iter().find(|(key, _)| key.trim() == name);
        found.map(|(_, value)| value.trim().to_owned()).filter(|value| !value.is_empty()).ok_or(name)
    };
    Ok(AwsCredential {
        key_id: value("aws_access_key_id")?,
        secret_key: value("aws_secret_access_key")?,
        token: value("aws_session_token").ok(),
    })
}

/// The retry policy for multipart uploads: a failed part is signed and sent again for up to `longest`, and the other parts are
/// kept.
pub fn retry_for(longest: Duration) -> Extensions {
    PutMultipartOptions::default().with_retry_policy(Arc::new(RetryFor(longest))).extensions
}

#[derive(Debug)]
struct RetryFor(Duration);

impl RetryPolicy for RetryFor {
    fn retry<'life0, 'async_trait>(&'life0 self, context: RetryContext) -> BoxFuture<'async_trait, bool>
    where
        'life0: 'async_trait,
        Self: 'async_trait,
    {
        Box::pin(async move {
            // Any other status is a definite answer, for example that the credentials may not write or that the upload no longer
            // exists.
            let is_transient = match context.failure {
                RetryFailure::Status(status) => {
                    status.is_success() || status.is_server_error() || matches!(status.as_u16(), 408 | 429)
                }
                _ => true,
            };
            if !is_transient || context.elapsed > self.0 {
                return false;
            }
            tokio::time::sleep(MAX_RETRY_DELAY.min(Duration::from_secs(context.attempt as u64))).await;
            true
        })
    }
}

/// Sends each request over its own connection, because requests are either large or infrequent.
#[derive(Clone)]
pub(super) struct Transport {
    /// `None` for a plain HTTP endpoint. Backup data is already encrypted before it is sent.
    tls: Option<PublicTls>,
}

impl std::fmt::Debug for Transport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Transport").field("tls", &self.tls.is_some()).finish()
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

impl HttpService for Transport {
    fn call<'life0, 'async_trait>(
        &'life0 self,
        request: HttpRequest,
    ) -> BoxFuture<'async_trait, Result<HttpResponse, HttpError>>
    where
        'life0: 'async_trait,
        Self: 'async_trait,
    {
        Box::pin(async move {
            let uri = request.uri().clone();
            let connected = timeout(CONNECT_TIMEOUT, self.connect(&uri)).await;
            let stream = connected
                .map_err(io::Error::from)
                .flatten()
                .map_err(|error| HttpError::new(HttpErrorKind::Connect, error))?;
            exchange(stream, request).await
        })
    }
}

/// A connection, with or without TLS.
trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

impl Transport {
    async fn connect(&self, uri: &Uri) -> io::Result<Box<dyn Stream>> {
        let host = uri.host().ok_or_else(|| io::Error::other("the address of the store names no host"))?;
        let secure = uri.scheme_str() == Some("https");
        let port = uri.port_u16().unwrap_or(if secure { 443 } else { 80 });
        let stream = TcpStream::connect((host.trim_matches(['[', ']']), port)).await?;
        stream.set_nodelay(true)?;
        match &self.tls {
            Some(tls) => Ok(Box::new(tls.connect(host, stream).await?)),
            None if secure => {
                Err(io::Error::other("the store redirected to TLS: specify an https:// endpoint"))
            }
            None => Ok(Box::new(stream)),
        }
    }
}

/// Tracks when a byte was last transferred over a connection.
struct IdleTimer {
    started: Instant,
    /// The time of the last transfer, in milliseconds after `started`.
    last: AtomicU64,
}

impl Default for IdleTimer {
    fn default() -> Self {
        Self { started: Instant::now(), last: AtomicU64::new(0) }
    }
}

impl IdleTimer {
    fn reset(&self) {
        let now = u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.last.store(now, Ordering::Relaxed);
    }

    /// Returns once nothing has been transferred for [`IDLE_TIMEOUT`].
    async fn expired(&self) {
        loop {
            let ends = self.started + Duration::from_millis(self.last.load(Ordering::Relaxed)) + IDLE_TIMEOUT;
            if Instant::now() >= ends {
                return;
            }
            tokio::time::sleep_until(ends).await;
        }
    }
}

/// A connection that records each transfer in an [`IdleTimer`].
struct Watched<S> {
    stream: S,
    idle: Arc<IdleTimer>,
}

impl<S: AsyncRead + Unpin> AsyncRead for Watched<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = ready!(Pin::new(&mut self.stream).poll_read(cx, buffer));
        self.idle.reset();
        Poll::Ready(read)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Watched<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write(cx, bytes));
        self.idle.reset();
        Poll::Ready(written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// Sends a request over a dedicated connection. Fails if the connection is idle for [`IDLE_TIMEOUT`].
pub(super) async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let idle = Arc::new(IdleTimer::default());
    tokio::select! {
        sent = send(Watched { stream, idle: idle.clone() }, request) => sent,
        () = idle.expired() => {
            let text = format!("no data was transferred for {} s", IDLE_TIMEOUT.as_secs());
            Err(HttpError::new(HttpErrorKind::Timeout, io::Error::new(io::ErrorKind::TimedOut, text)))
        }
    }
}

async fn send(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let failed = |error: hyper::Error| HttpError::new(HttpErrorKind::Interrupted, error);
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(failed)?;
    // The connection task ends with this request, even if the request is canceled.
    let _connection = AbortOnDropHandle::new(tokio::spawn(connection));
    let response = sender.send_request(to_origin_form(request)?).await.map_err(failed)?;
    let (parts, body) = response.into_parts();
    let content = body.collect().await.map_err(failed)?.to_bytes();
    Ok(HttpResponse::from_parts(parts, content.into()))
}

/// Converts a request to HTTP/1 origin form: the host goes into a header, and the request line has only the path.
fn to_origin_form(request: HttpRequest) -> Result<HttpRequest, HttpError> {
    let (mut parts, body) = request.into_parts();
    let malformed = |error: hyper::http::Error| HttpError::new(HttpErrorKind::Request, error);
    let host = parts.uri.authority().map_or("", |authority| authority.as_str());
    let host = HeaderValue::from_str(host).map_err(|error| malformed(error.into()))?;
    parts.headers.entry(HOST).or_insert(host);
    let path = parts.uri.path_and_query().map_or("/", |path| path.as_str());
    parts.uri = path.parse::<Uri>().map_err(|error| malformed(error.into()))?;
    Ok(Request::from_parts(parts, body))
}

#[cfg(test)]
mod tests {
    use object_store::path::Path;
    use object_store::{ObjectStoreExt as _, PutPayload};
    use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    /// Responds to `count` requests with success, and returns the head of each.
    async fn heads(listener: TcpListener, count: usize) -> Vec<String> {
        let mut heads = Vec::new();
        for _ in 0..count {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") {
                stream.read_line(&mut head).await.unwrap();
            }
            let head = head.to_lowercase();
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
            let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
            stream.read_exact(&mut body).await.unwrap();
            stream.write_all(b"HTTP/1.1 200 OK\r\netag: \"1\"\r\ncontent-length: 0\r\n\r\n").await.unwrap();
            heads.push(head);
        }
        heads
    }

    /// Buckets with Object Lock reject objects without a checksum, and some stores do not support bulk deletes.
    #[tokio::test]
    async fn objects_are_written_with_a_checksum_and_deleted_one_by_one() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let store = open_with("bucket", |name| match name {
            "AWS_ENDPOINT_URL" => Some(endpoint.clone()),
            "AWS_ACCESS_KEY_ID" | "AWS_SECRET_ACCESS_KEY" => Some("key".to_owned()),
            _ => None,
        });
        let (store, path) = (store.unwrap(), Path::from("log/1"));
        let served = tokio::spawn(heads(listener, 2));
        store.put(&path, PutPayload::from_static(b"content")).await.unwrap();
        store.delete(&path).await.unwrap();
        let heads = served.await.unwrap();
        assert!(
            heads[0].starts_with("put /bucket/log/1 ") && heads[0].contains("x-amz-checksum-sha256: "),
            "{heads:?}"
        );
        assert!(heads[1].starts_with("delete /bucket/log/1 "), "{heads:?}");
    }

    #[test]
    fn keys_are_read_from_the_section_of_their_profile() {
        let text = "[default]\naws_access_key_id = a\n\n[ backup ]\n# renewed hourly\naws_access_key_id=b\naws_secret_access_key = \
                    s/e=c\naws_session_token = t\n[x]\naws_secret_access_key = x\n";
        let found = credentials(text, "backup").unwrap();
        assert_eq!((&*found.key_id, &*found.secret_key, found.token.as_deref()), ("b", "s/e=c", Some("t")));
        assert_eq!(credentials(text, "default").unwrap_err(), "aws_secret_access_key");
        assert_eq!(credentials(text, "other").unwrap_err(), "aws_access_key_id");
    }

    #[tokio::test]
    async fn renewed_keys_are_used_without_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let file = CredentialsFile { path: folder.path().join("keys"), profile: "default".to_owned() };
        for token in ["first", "second"] {
            let text =
                format!("[default]\naws_access_key_id=a\naws_secret_access_key=b\naws_session_token={token}");
            fs::write(&file.path, text).unwrap();
            assert_eq!(file.get_credential().await.unwrap().token.as_deref(), Some(token));
        }
    }

    /// A request on a slow link does not fail, however long it takes. A request on a stalled link does.
    #[tokio::test(start_paused = true)]
    async fn only_an_idle_connection_times_out() {
        let (near, mut far) = tokio::io::duplex(1);
        let idle = Arc::new(IdleTimer::default());
        let mut watched = Watched { stream: near, idle: idle.clone() };
        let started = Instant::now();
        let slow = async {
            for _ in 0..20 {
                tokio::time::sleep(IDLE_TIMEOUT - Duration::from_secs(1)).await;
                far.read_u8().await.unwrap();
            }
            std::future::pending::<()>().await;
        };
        let sent = async {
            watched.write_all(&[0; 21]).await.unwrap();
            std::future::pending::<()>().await;
        };
        tokio::select! {
            () = idle.expired() => {}
            () = slow => {}
            () = sent => {}
        }
        let took = started.elapsed();
        assert!(took > IDLE_TIMEOUT * 19 && took < IDLE_TIMEOUT * 22, "{took:?}");
    }
}
