//! Sends requests to a node's HTTP listener, and to `dancu cluster join`. Neither uses TLS.

use std::io;
use std::time::Duration;

use dancu_client::bare;
use dancu_outbound::{Client, Proxies, Timeouts};
use hyper::{Method, Request, StatusCode};
use tokio::time::timeout;

/// Timeout for a request.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum size of a response body, in bytes.
const MAX_BYTES: usize = 64 << 20;

/// Sends a GET request to `address` (host:port) and returns the response body.
///
/// # Errors
/// If the request fails or times out, or the status is not 200.
pub async fn get(address: &str, path: &str) -> io::Result<String> {
    send(address, path, None, TIMEOUT).await
}

/// Like [`get`], with another timeout. Sends a POST request if there is a body.
pub(crate) async fn send(
    address: &str,
    path: &str,
    body: Option<String>,
    limit: Duration,
) -> io::Result<String> {
    let method = if body.is_some() { Method::POST } else { Method::GET };
    let request = Request::builder().method(method).uri(format!("http://{}{path}", bare(address)));
    let request = request.body(body.unwrap_or_default().into()).map_err(io::Error::other)?;

    // Nodes are called directly, as they are over gRPC.
    let client = Client { tls: None, proxies: Proxies::default(), timeouts: Timeouts::each(limit) };
    let response = timeout(limit, async { client.send(request).await?.read(MAX_BYTES).await }).await??;

    let status = response.status();
    let body = String::from_utf8(response.into_body().into()).map_err(io::Error::other)?;
    if status == StatusCode::OK {
        return Ok(body);
    }
    Err(io::Error::other(format!("it answered: HTTP/1.1 {status} {}", body.trim())))
}
