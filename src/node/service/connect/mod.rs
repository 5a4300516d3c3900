//! The Connect protocol (connectrpc.com), which lets clients without gRPC call the API by POST over HTTP/1.1 or HTTP/2.
//!
//! Each POST is translated into a gRPC request and passed to `Dispatcher::call`, so the same limits, authorization, auditing and
//! metrics apply. The gRPC response is then translated into an HTTP status and body. The content type selects the format:
//!
//! - With `application/json` or `application/proto`, the request is one message. The response is one message, or an error with
//!   its HTTP status.
//! - With `application/connect+json` or `application/connect+proto`, request and response are streams in which each message is
//!   wrapped in an *envelope*. The last envelope of the response holds the status as JSON.
//!
//! | file | purpose |
//! |---|---|
//! | `body.rs` | reads the rest of a rejected request, so that its connection stays usable |
//! | `codec.rs` | negotiates the format of a call, and converts single messages |
//! | `json.rs`, `canonical.rs` | the two JSON dialects |
//! | `gzip.rs` | compression |
//! | `unary.rs`, `streaming.rs`, `envelope.rs` | the bodies of requests and responses |
//! | `error.rs` | errors and their HTTP statuses |
//!
//! The server also responds to GET and HEAD requests for these paths:
//!
//! | path | response |
//! |---|---|
//! | `/openapi.json` | the OpenAPI description of the unary methods, generated at build time by `proto/openapi.rs` |
//! | `/descriptors.binpb` | all methods and messages as a `FileDescriptorSet`, for code generators and dynamic clients |
//! | `/.well-known/jwks.json` | the public keys for checking receipts (signed verification results) |
//!
//! Deliberately absent: calls by GET, which would put personal data into URLs, and trailing metadata, which no method uses.

mod body;
mod canonical;
mod codec;
mod envelope;
mod error;
mod gzip;
mod json;
mod streaming;
mod unary;

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use dancu_messages::api;
use dancu_proto::DESCRIPTORS;
use dancu_runtime::machine::now_ms;
use hyper::header::{ALLOW, CONNECTION, CONTENT_LENGTH, DATE, EXPECT, HOST, HeaderName, HeaderValue};
use hyper::{HeaderMap, Method, Request, Response, StatusCode, Version};
use tokio::time::Instant;
use tonic::Status;
use tonic::body::Body;

use self::body::SharedBody;
use self::codec::Codec;
use super::dispatch::{ConnectionContext, Dispatcher};
use super::status;
use dancu_store::receipt::KEYS_PATH;

const VERSION: HeaderName = HeaderName::from_static("connect-protocol-version");
const TIMEOUT: HeaderName = HeaderName::from_static("connect-timeout-ms");
const GRPC_TIMEOUT: HeaderName = HeaderName::from_static("grpc-timeout");

/// Handles any request that is not gRPC over HTTP/2.
pub(super) async fn answer(
    calls: &Dispatcher,
    connection: &Arc<ConnectionContext>,
    request: Request<Body>,
    arrived: Instant,
) -> Response<Body> {
    let (head, body) = request.into_parts();
    let (is_http_2, is_head) = (head.version == Version::HTTP_2, head.method == Method::HEAD);
    let (expects_continue, body) = (head.headers.contains_key(EXPECT), SharedBody::new(body));
    // hyper sends "100 Continue" only over HTTP/1.1. Most clients send the body anyway after a second.
    let mut response = if is_http_2 && expects_continue && !body.begins().await {
        let why = "over HTTP/2 this server does not send 100 Continue: retry the request without Expect";
        error::refusal(StatusCode::EXPECTATION_FAILED, why)
    } else {
        route(calls, connection, Request::from_parts(head, Body::new(body.clone())), arrived).await
    };
    let is_complete = body.finish(expects_continue).await;
    let headers = response.headers_mut();
    if is_http_2 {
        // Over HTTP/1.1, hyper adds the date.
        let date = httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_millis(now_ms()));
        headers.extend(HeaderValue::try_from(date).ok().map(|date| (DATE, date)));
    } else if !is_complete {
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
    }
    if is_head {
        *response.body_mut() = Body::empty();
    }
    response
}

async fn route(
    calls: &Dispatcher,
    connection: &Arc<ConnectionContext>,
    request: Request<Body>,
    arrived: Instant,
) -> Response<Body> {
    // RFC 9112, section 3.2.
    let hosts = request.headers().get_all(HOST).iter().count();
    let lacks_host = hosts == 0 && request.version() == Version::HTTP_11 && request.uri().host().is_none();
    if lacks_host || hosts > 1 {
        return error::refusal(StatusCode::BAD_REQUEST, "a request needs exactly one Host header");
    }
    let (path, reads) = (request.uri().path(), matches!(*request.method(), Method::GET | Method::HEAD));
    match path {
        "/openapi.json" if reads => error::response(StatusCode::OK, "application/json", dancu_proto::OPENAPI),
        "/descriptors.binpb" if reads => error::response(StatusCode::OK, "application/proto", DESCRIPTORS),
        KEYS_PATH if reads => match calls.receipt_keys(connection).await {
            Ok(keys) => {
                error::response(StatusCode::OK, "application/jwk-set+json", keys.to_json().to_string())
            }
            Err(refused) => error::refused(&refused),
        },
        "/openapi.json" | "/descriptors.binpb" | KEYS_PATH => not_allowed("GET, HEAD"),
        _ if request.method() == Method::POST => call(calls, connection, request, arrived).await,
        _ if dancu_methods::Method::from_path(path).is_some() => not_allowed("POST"),
        _ => error::refusal(StatusCode::NOT_FOUND, "no such path; GET /openapi.json describes the methods"),
    }
}

fn not_allowed(allowed: &'static str) -> Response<Body> {
    let why = format!("this path takes only {allowed}; GET /openapi.json describes the methods");
    let mut response = error::refusal(StatusCode::METHOD_NOT_ALLOWED, &why);
    response.headers_mut().insert(ALLOW, HeaderValue::from_static(allowed));
    response
}

/// Translates a call to gRPC, and its response back.
async fn call(
    calls: &Dispatcher,
    connection: &Arc<ConnectionContext>,
    request: Request<Body>,
    arrived: Instant,
) -> Response<Body> {
    let (mut head, body) = request.into_parts();
    let codec = match Codec::of(&head, calls.max_message_bytes) {
        Ok(codec) => Arc::new(codec),
        Err((status, why)) => return error::refusal(status, &why),
    };
    let translated = translate_headers(&mut head.headers, codec.streams);
    let timeout = head.headers.get(GRPC_TIMEOUT).and_then(|it| dancu_proto::grpc_timeout(it.to_str().ok()?));
    let response = match translated {
        Ok(()) => {
            let translate = if codec.streams { streaming::request } else { unary::request };
            calls.call(connection, Request::from_parts(head, translate(body, codec.clone())), arrived).await
        }
        Err(status) => status.into_http(),
    };
    match codec.streams {
        true => streaming::response(response, codec, timeout),
        false => unary::response(response, &codec).await,
    }
}

/// Checks the Connect headers, and replaces them with their gRPC equivalents.
fn translate_headers(headers: &mut HeaderMap, streams: bool) -> Result<(), Status> {
    if headers.remove(VERSION).is_some_and(|version| version != "1") {
        return Err(status::invalid(
            "metadata.connect-protocol-version",
            api::RPC_CONNECT_VERSION_UNSUPPORTED,
        ));
    }
    gzip::check_encoding(headers, streams)?;
    // The translated body has another length, and is never compressed.
    for name in [CONTENT_LENGTH, HeaderName::from_static("grpc-encoding"), GRPC_TIMEOUT] {
        headers.remove(name);
    }
    let timeout = headers.remove(TIMEOUT).map(|millis| grpc_timeout(&millis)).transpose()?;
    headers.extend(timeout.map(|timeout| (GRPC_TIMEOUT, timeout)));
    Ok(())
}

/// Converts a timeout in milliseconds to gRPC's format, which allows at most 8 digits.
fn grpc_timeout(millis: &HeaderValue) -> Result<HeaderValue, Status> {
    let digits = millis
        .to_str()
        .ok()
        .filter(|text| (1..=10).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit()));
    let timeout = digits.map(|digits| match digits.len() {
        ..=8 => format!("{digits}m"),
        length => format!("{}S", &digits[..length - 3]),
    });
    timeout
        .and_then(|timeout| HeaderValue::try_from(timeout).ok())
        .ok_or_else(|| status::invalid("metadata.connect-timeout-ms", api::RPC_CONNECT_TIMEOUT_INVALID))
}
