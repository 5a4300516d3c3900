//! A GET request to a node's HTTP listener, which uses no TLS.

use std::io;
use std::time::Duration;

use dancu_client::bare;
use reqwest::redirect::Policy;
use reqwest::{Client, StatusCode};
use tokio::time::timeout;

/// Time limit for a response.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The largest response that is read, in bytes.
const MAX_BYTES: usize = 64 << 20;

/// The response body of a GET request to `address` (host:port).
///
/// # Errors
/// If there is no response in time, or its status is not 200.
pub async fn get(address: &str, path: &str) -> io::Result<String> {
    let (status, body) = timeout(TIMEOUT, request(&format!("http://{}{path}", bare(address)))).await??;
    if status == StatusCode::OK {
        return Ok(body);
    }
    Err(io::Error::other(format!("it answered: HTTP/1.1 {status} {}", body.trim())))
}

/// Asks only the given address: without proxies or redirects.
async fn request(url: &str) -> io::Result<(StatusCode, String)> {
    let client = Client::builder().no_proxy().redirect(Policy::none()).build().map_err(root_cause)?;
    let mut response = client.get(url).send().await.map_err(root_cause)?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(root_cause)? {
        if body.len() + chunk.len() > MAX_BYTES {
            return Err(io::Error::other(format!("its response is larger than {MAX_BYTES} bytes")));
        }
        body.extend_from_slice(&chunk);
    }
    Ok((response.status(), String::from_utf8(body).map_err(io::Error::other)?))
}

/// reqwest's own message only says that a request failed; the innermost error says why.
fn root_cause(error: reqwest::Error) -> io::Error {
    let mut cause: &(dyn std::error::Error + 'static) = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    let kind = cause.downcast_ref::<io::Error>().map_or(io::ErrorKind::Other, io::Error::kind);
    io::Error::new(kind, cause.to_string())
}
