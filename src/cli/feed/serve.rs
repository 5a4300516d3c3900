//! `dancu feed serve`: serves a change feed over HTTP to programs on the same machine, for consumers that cannot use gRPC.
//!
//! * `GET /` starts the feed from the beginning, with a new snapshot of all the people that it covers.
//! * `GET /?after=CURSOR` continues from a position in the feed (a cursor). It is a long poll: it returns as soon as there are
//!   new events, or after 25 s.
//!
//! The body of a response is a batch of events in the CloudEvents format, like the webhooks of `dancu feed post`. The header
//! `Link: </?after=CURSOR>; rel="next"` gives the URL to request next. A consumer should store that link and the received data
//! in one database transaction, and then request the link.
//!
//! The server is stateless, so any request can be retried, even after a restart. Everything that the server needs is in the
//! cursor. This includes a random id for the latest snapshot, from which the server builds event ids (see `events.rs`).
//!
//! This command holds the agency's certificate, so the consumers do not need it. The command serves plaintext HTTP, and therefore
//! listens on loopback addresses only. Each request must present a bearer token, which the command reads from a file that only
//! its owner can read.
//!
//! A reverse proxy can add TLS for other machines, and can serve the feed under any path. The `next` link repeats the path of
//! the request. If the proxy strips a prefix from the path, it must pass that prefix in `X-Forwarded-Prefix`, so that the server
//! can add it to the link.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::header::{
    AUTHORIZATION, CACHE_CONTROL, CONNECTION, CONTENT_TYPE, HOST, LINK, RETRY_AFTER, WWW_AUTHENTICATE,
};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use dancu_client::{Client, ClientError};
use dancu_proto::registry::{FeedCursor, FollowResponse};
use dancu_runtime::http::serve_routes;
use dancu_sha256::Sha256;
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::output::Output;
use dancu_ui::signal::stop_signal;
use prost::Message as _;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tonic::Code;

use super::events::{Page, SNAPSHOT_ID_BYTES, events, snapshot_id};
use super::files;

/// Maximum duration of a long poll. It is shorter than the usual timeouts of HTTP clients and proxies.
const LONG_POLL_TIMEOUT: Duration = Duration::from_secs(25);
/// Maximum number of requests in flight. Each holds one page in memory and one of the agency's streams on a node.
const MAX_REQUESTS: usize = 8;
/// Number of random bytes in a generated secret.
const SECRET_BYTES: usize = 32;

/// Options of the command.
#[derive(clap::Args)]
pub struct Serve {
    #[command(flatten)]
    connect: Connect,
    /// Name of the feed
    name: String,
    /// File with the secret that requests must have (Authorization: Bearer SECRET); created if it is missing. Replacing the
    /// secret invalidates the old one immediately
    #[arg(long, value_name = "FILE")]
    secret: PathBuf,
    /// The address to listen on, which must be a loopback address
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:7400", value_parser = loopback)]
    listen: SocketAddr,
}

fn loopback(text: &str) -> Result<SocketAddr, String> {
    let address: SocketAddr = text.parse().map_err(|_| "expected an address like 127.0.0.1:7400")?;
    if address.ip().is_loopback() {
        return Ok(address);
    }
    Err("only this machine may connect, because HTTP is not encrypted: for others, put a proxy with TLS in front".to_owned())
}

/// The served feed.
struct Source {
    client: Client,
    feed: String,
    /// The file with the secret.
    secret: PathBuf,
    permits: Semaphore,
}

/// Serves the feed until the command is stopped.
///
/// # Errors
/// See [`Failure`]: the address is in use, or a file is unusable. If the feed is rejected, the consumer gets the error.
pub async fn run(args: Serve, output: &Output) -> Result<ExitCode, Failure> {
    secret(&args.secret)?;
    let source = Source {
        client: args.connect.client()?,
        feed: args.name,
        secret: args.secret,
        permits: Semaphore::new(MAX_REQUESTS),
    };
    let failed = |error| Failure::Input(format!("cannot listen on {}: {error}", args.listen));
    let listener = TcpListener::bind(args.listen).await.map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    output.remark(format!(
        "{} is at http://{address}/ for clients with the secret in {}",
        source.feed,
        source.secret.display()
    ))?;
    let routes =
        Router::new().route("/", get(pull)).route("/{*path}", get(pull)).with_state(Arc::new(source));
    // A failure to install the signal handlers also stops the server.
    serve_routes(listener, routes, async { drop(stop_signal().await) }).await;
    Ok(ExitCode::SUCCESS)
}

/// Reads the secret. On the first run, generates it in a file that only the owner can read.
fn secret(path: &Path) -> Result<String, Failure> {
    if !path.exists() {
        files::write(path, format!("{}\n", files::random(SECRET_BYTES)?).as_bytes())?;
    }
    files::secret(path)
}

/// Extracts the bearer secret from the `Authorization` header. The scheme name is case-insensitive.
fn bearer(headers: &HeaderMap) -> Option<&[u8]> {
    let shown = headers.get(AUTHORIZATION)?.as_bytes();
    let (scheme, secret) = shown.split_at(shown.iter().position(|byte| *byte == b' ')?);
    scheme.eq_ignore_ascii_case(b"Bearer").then(|| secret.trim_ascii())
}

/// Builds an error response.
fn refused(status: StatusCode, why: &str) -> Response {
    let mut response = (status, [(CONNECTION, "close")], format!("{why}\n")).into_response();
    let more = match status {
        StatusCode::SERVICE_UNAVAILABLE => Some((RETRY_AFTER, "1")),
        StatusCode::UNAUTHORIZED => Some((WWW_AUTHENTICATE, "Bearer realm=\"dancu feed\"")),
        _ => None,
    };
    let more = more.map(|(name, value)| (name, HeaderValue::from_static(value)));
    response.headers_mut().extend(more);
    response
}

async fn pull(State(source): State<Arc<Source>>, uri: Uri, headers: HeaderMap) -> Response {
    if !headers.get(HOST).and_then(|host| host.to_str().ok()).is_some_and(is_loopback_host) {
        // Prevents DNS rebinding, in which a web page makes its own host name resolve to this machine.
        return refused(StatusCode::MISDIRECTED_REQUEST, "the Host header must name this machine: localhost");
    }
    if let Some(refused) = source.check_secret(&headers) {
        return refused;
    }
    let Ok((after, snapshot)) = cursor(uri.query()) else {
        return refused(
            StatusCode::BAD_REQUEST,
            "after: not a cursor of this feed; fetch the last link again",
        );
    };
    let Ok(_permit) = source.permits.try_acquire() else {
        return refused(StatusCode::SERVICE_UNAVAILABLE, "too many requests at the same time");
    };
    let page = match source.page(after).await {
        Ok(page) => page,
        Err(error) => return refused(status(&error), &error.to_string()),
    };
    // The secret may have been replaced during the wait.
    if let Some(refused) = source.check_secret(&headers) {
        return refused;
    }
    let snapshot = match snapshot.filter(|_| page.snapshot == 0) {
        Some(snapshot) => Ok(snapshot),
        None => snapshot_id(),
    };
    match snapshot {
        Ok(snapshot) => answer(&source.feed, &path(&uri, &headers), &snapshot, &page),
        Err(error) => refused(StatusCode::SERVICE_UNAVAILABLE, &error.to_string()),
    }
}

/// Returns the path of the feed as the consumer sees it, possibly through a reverse proxy.
fn path(uri: &Uri, headers: &HeaderMap) -> String {
    let prefix =
        headers.get("x-forwarded-prefix").and_then(|prefix| prefix.to_str().ok()).unwrap_or_default();
    let path = format!("{}{}", prefix.trim_end_matches('/'), uri.path());
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !b"<>\"?#\\".contains(&byte);
    // In a link, a leading `//` would introduce another host name.
    let is_path = path.starts_with('/') && !path.starts_with("//") && path.bytes().all(is_plain);
    if is_path { path } else { "/".to_owned() }
}

/// Whether a `Host` header is `localhost` or a loopback address, with any port.
fn is_loopback_host(host: &str) -> bool {
    let name =
        host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(name, _)| name);
    let address = name.trim_start_matches('[').trim_end_matches(']').parse::<std::net::IpAddr>();
    name.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
}

/// Parses the cursor and the id of the last snapshot from a query string. The initial request has neither, and links from version
/// 0.2.0 have no snapshot id.
fn cursor(query: Option<&str>) -> Result<(Option<FeedCursor>, Option<String>), ()> {
    let Some(query) = query.filter(|query| !query.is_empty()) else { return Ok((None, None)) };
    let text = query.strip_prefix("after=").ok_or(())?;
    let (text, snapshot) = text.split_once('.').map_or((text, None), |(text, id)| (text, Some(id)));
    if snapshot.is_some_and(|id| {
        id.len() != 2 * SNAPSHOT_ID_BYTES || !id.bytes().all(|byte| byte.is_ascii_hexdigit())
    }) {
        return Err(());
    }
    let bytes = URL_SAFE_NO_PAD.decode(text).map_err(drop)?;
    let cursor = FeedCursor::decode(&bytes[..]).map_err(drop)?;
    Ok((Some(cursor), snapshot.map(str::to_owned)))
}

fn status(error: &ClientError) -> StatusCode {
    match error.code() {
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::PermissionDenied | Code::Unauthenticated => StatusCode::FORBIDDEN,
        Code::InvalidArgument => StatusCode::BAD_REQUEST,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    }
}

fn answer(feed: &str, path: &str, snapshot: &str, page: &FollowResponse) -> Response {
    let cursor = page.cursor.as_ref().map(FeedCursor::encode_to_vec).unwrap_or_default();
    let headers = [
        (CONTENT_TYPE, "application/cloudevents-batch+json; charset=utf-8".to_owned()),
        (LINK, format!("<{path}?after={}.{snapshot}>; rel=\"next\"", URL_SAFE_NO_PAD.encode(cursor))),
        (CACHE_CONTROL, "no-store".to_owned()),
        // Connections have a limited lifetime, so the client should not reuse this one.
        (CONNECTION, "close".to_owned()),
    ];
    (headers, Value::from(events(feed, snapshot, page)).to_string()).into_response()
}

impl Source {
    /// Returns an error response unless the request presents the secret. The file is read on every call, so that a replaced
    /// secret stops working immediately.
    fn check_secret(&self, headers: &HeaderMap) -> Option<Response> {
        let Ok(secret) = files::secret(&self.secret) else {
            return Some(refused(StatusCode::SERVICE_UNAVAILABLE, "the file with the secret cannot be read"));
        };
        let is_shown = bearer(headers).map(Sha256::digest) == Some(Sha256::digest(secret));
        let why = "the header Authorization must be: Bearer SECRET";
        (!is_shown).then(|| refused(StatusCode::UNAUTHORIZED, why))
    }

    /// Waits for the next deliverable page. Returns an empty page if the long poll times out.
    async fn page(&self, after: Option<FeedCursor>) -> Result<FollowResponse, ClientError> {
        let mut session = self.client.follow(&self.feed, after.clone());
        let (mut page, until) = (Page::after(after), Instant::now() + LONG_POLL_TIMEOUT);
        loop {
            page.take(session.next().await?);
            if page.is_deliverable() || (page.is_empty() && Instant::now() >= until) {
                return Ok(page.into_message());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderName;
    use dancu_client::ClientOptions;

    use super::*;

    const ID: &str = "5f0c2f9e81d3a6b4";

    fn link(path: &str, page: &FollowResponse) -> String {
        let response = answer("tax", path, ID, page);
        let link = response.headers()[LINK].to_str().unwrap();
        link.strip_prefix('<').and_then(|link| link.strip_suffix(">; rel=\"next\"")).unwrap().to_owned()
    }

    #[test]
    fn cursor_in_a_link_is_read_back() {
        let after = FeedCursor { revision: 9, next_uid: 3, ..FeedCursor::default() };
        let page = FollowResponse { cursor: Some(after.clone()), ..FollowResponse::default() };
        let link = link("/", &page);
        let query = link.strip_prefix("/?").unwrap();
        assert_eq!(cursor(Some(query)), Ok((Some(after.clone()), Some(ID.to_owned()))));
        // A consumer may have stored a link of version 0.2.0.
        assert_eq!(cursor(query.split('.').next()), Ok((Some(after), None)));
        assert_eq!((cursor(None), cursor(Some(""))), (Ok((None, None)), Ok((None, None))));
        for bad in ["after", "after=%", "after=////", "before=AA", "after=CA", "after=.", "after=.5f0c"] {
            assert_eq!(cursor(Some(bad)), Err(()), "{bad}");
        }
    }

    #[test]
    fn next_link_works_behind_a_proxy() {
        for (requested, prefix, expected) in [
            ("/", None, "/"),
            // The proxy passes the path on.
            ("/feeds/tax?after=CA", None, "/feeds/tax"),
            // The proxy removes the path.
            ("/", Some("/feeds/tax"), "/feeds/tax/"),
            ("/tax", Some("/feeds/"), "/feeds/tax"),
            // Not a path of this host.
            ("//tax.example/", None, "/"),
            ("/", Some("//tax.example"), "/"),
            ("/", Some("https://tax.example"), "/"),
            ("/", Some("/a>; rel=\"next\""), "/"),
        ] {
            let mut headers = HeaderMap::new();
            headers.extend(prefix.map(|prefix| {
                (HeaderName::from_static("x-forwarded-prefix"), HeaderValue::from_static(prefix))
            }));
            assert_eq!(path(&requested.parse().unwrap(), &headers), expected, "{requested} {prefix:?}");
        }
        assert!(link("/feeds/tax", &FollowResponse::default()).starts_with("/feeds/tax?after="));
    }

    #[test]
    fn only_this_machine_is_served() {
        for own in ["localhost", "LOCALHOST:7400", "127.0.0.1:7400", "127.0.0.2", "[::1]:7400"] {
            assert!(is_loopback_host(own), "{own}");
        }
        for other in ["tax.example", "tax.example:7400", "127.0.0.1.example", "10.0.0.1:7400", "", ":7400"] {
            assert!(!is_loopback_host(other), "{other}");
        }
        assert!(loopback("127.0.0.1:0").is_ok() && loopback("[::1]:7400").is_ok());
        assert!(loopback("0.0.0.0:7400").is_err() && loopback("7400").is_err());
    }

    #[test]
    fn secret_is_generated_once() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        let made = secret(&path).unwrap();
        assert_eq!((made.len(), secret(&path).unwrap()), (2 * SECRET_BYTES, made));
        std::fs::write(&path, " \n").unwrap();
        assert!(secret(&path).is_err(), "an empty secret");
    }

    #[tokio::test]
    async fn replaced_secret_is_rejected_immediately() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        let old = secret(&path).unwrap();
        let client = Client::connect(vec!["127.0.0.1:1".to_owned()], ClientOptions::default()).unwrap();
        let source = Source { client, feed: "tax".into(), secret: path.clone(), permits: Semaphore::new(1) };
        let status = |shown: &str| {
            let shown = HeaderValue::from_str(shown).unwrap();
            let Some(refused) = source.check_secret(&HeaderMap::from_iter([(AUTHORIZATION, shown)])) else {
                return StatusCode::OK;
            };
            let asks = refused.headers().contains_key(WWW_AUTHENTICATE);
            assert_eq!(asks, refused.status() == StatusCode::UNAUTHORIZED);
            refused.status()
        };
        for good in [format!("Bearer {old}"), format!("bearer {old}"), format!("BEARER  {old}")] {
            assert_eq!(status(&good), StatusCode::OK, "{good}");
        }
        for bad in [old.clone(), format!("Basic {old}"), "Bearer".to_owned(), "Bearer guessed".to_owned()] {
            assert_eq!(status(&bad), StatusCode::UNAUTHORIZED, "{bad}");
        }
        std::fs::write(&path, "\u{FEFF}a-new-secret\r\n").unwrap();
        assert_eq!(status(&format!("Bearer {old}")), StatusCode::UNAUTHORIZED);
        assert_eq!(status("Bearer a-new-secret"), StatusCode::OK);
        std::fs::remove_file(&path).unwrap();
        assert_eq!(status("Bearer a-new-secret"), StatusCode::SERVICE_UNAVAILABLE);
    }
}
