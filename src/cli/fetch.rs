//! Sends requests to a node's HTTP listener, and to `dancu cluster join`. Neither uses TLS.

use std::io;
use std::time::Duration;

use dancu_client::bare;
use reqwest::redirect::Policy;
use reqwest::{Client, StatusCode};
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
    let (status, body) = timeout(limit, request(&format!("http://{}{path}", bare(address)), body)).await??;
    if status == StatusCode::OK {
        return Ok(body);
    }
    Err(io::Error::other(format!("it answered: HTTP/1.1 {status} {}", body.trim())))
}

/// Contacts only the given address: ignores proxy settings and does not follow redirects.
async fn request(url: &str, body: Option<String>) -> io::Result<(StatusCode, String)> {
    let client = Client::builder().no_proxy().redirect(Policy::none()).build().map_err(root_cause)?;
    let request = body.map_or_else(|| client.get(url), |body| client.post(url).body(body));
    let mut response = request.send().await.map_err(root_cause)?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(root_cause)? {
        if body.len() + chunk.len() > MAX_BYTES {
            return Err(io::Error::other(format!("its response is larger than {MAX_BYTES} bytes")));
        }
        body.extend_from_slice(&chunk);
    }
    Ok((response.status(), String::from_utf8(body).map_err(io::Error::other)?))
}

/// Returns the innermost error, which gives the cause. reqwest's own message says only that the request failed.
fn root_cause(error: reqwest::Error) -> io::Error {
    let mut cause: &(dyn std::error::Error + 'static) = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    let kind = cause.downcast_ref::<io::Error>().map_or(io::ErrorKind::Other, io::Error::kind);
    io::Error::new(kind, cause.to_string())
}
