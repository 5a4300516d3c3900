//! Sends one HTTP request to the provider. Redirects are not followed, because they could carry the client secret elsewhere.

use std::io;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::header::HOST;
use dancu_runtime::tls::PublicTls;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use oauth2::{HttpRequest, HttpResponse};
use tokio::net::TcpStream;
use tokio_util::either::Either;
use tokio_util::task::AbortOnDropHandle;

const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// # Errors
/// If there is no complete response in time, or if the request would leave this machine unencrypted.
pub async fn send(tls: PublicTls, request: HttpRequest) -> io::Result<HttpResponse> {
    tokio::time::timeout(TIMEOUT, exchange(tls, request)).await?
}

async fn exchange(tls: PublicTls, mut request: HttpRequest) -> io::Result<HttpResponse> {
    let uri = request.uri().clone();
    let (authority, path) =
        uri.authority().zip(uri.path_and_query()).ok_or_else(|| io::Error::other("the URL is incomplete"))?;
    let (host, is_secure) = (authority.host().trim_matches(['[', ']']), uri.scheme_str() == Some("https"));
    if !is_secure && !["localhost", "127.0.0.1", "::1"].contains(&host) {
        return Err(io::Error::other("a provider on another machine needs https"));
    }
    let stream =
        TcpStream::connect((host, uri.port_u16().unwrap_or(if is_secure { 443 } else { 80 }))).await?;
    let stream =
        if is_secure { Either::Left(tls.connect(host, stream).await?) } else { Either::Right(stream) };
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
    let _connection = AbortOnDropHandle::new(tokio::spawn(connection));
    request.headers_mut().insert(HOST, authority.as_str().parse().map_err(io::Error::other)?);
    *request.uri_mut() = path.clone().into();
    let (head, body) =
        sender.send_request(request.map(Body::from)).await.map_err(io::Error::other)?.into_parts();
    Ok(HttpResponse::from_parts(
        head,
        to_bytes(Body::new(body), MAX_RESPONSE_BYTES).await.map_err(io::Error::other)?.into(),
    ))
}
