//! The Connect protocol (connectrpc.com), which lets clients without gRPC call the API by POST over HTTP/1.1 or HTTP/2.
//!
//! Each POST is translated into a gRPC request and passed to `Dispatcher::call`, so the same limits, authorization, auditing and
//! metrics apply. The gRPC response is then translated into an HTTP status and body. The content type selects the format:
//!
//! - With `application/json` or `application/proto`, the request is one message. The response is one message, or an error with
//!   its HTTP status (`error.rs`).
//! - With `application/connect+json` or `application/connect+proto`, request and response are streams in which each message is
//!   wrapped in an *envelope*. The last envelope of the response holds the status as JSON.
//!
//! An envelope consists of a flags byte, a four-byte length and the message (`envelope.rs`). gRPC uses the same framing, so
//! protobuf messages pass through unchanged.
//!
//! The server also responds to GET requests for these paths:
//!
//! | path | response |
//! |---|---|
//! | `/openapi.json` | the OpenAPI description of the unary methods, generated at build time by `proto/openapi.rs` |
//! | `/descriptors.binpb` | all methods and messages as a `FileDescriptorSet`, for code generators and dynamic clients |
//! | `/.well-known/jwks.json` | the public keys for checking receipts (signed verification results) |
//!
//! Deliberately absent: other GET requests, compression, and trailing metadata. No method uses trailing metadata.

mod envelope;
mod error;
mod json;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use dancu_messages::api;
use dancu_proto::DESCRIPTORS;
use futures::{StreamExt, future, stream};
use http_body::Frame;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited, StreamBody};
use hyper::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::{HeaderMap, Method, Request, Response, StatusCode};
use tonic::body::Body;
use tonic::{Code, Status};

use self::envelope::{Envelopes, PREFIX, Translate, copy};
use self::json::Messages;
use super::dispatch::{self, ConnectionContext, Dispatcher};
use super::status;
use crate::receipt::KEYS_PATH;

const VERSION: HeaderName = HeaderName::from_static("connect-protocol-version");
const TIMEOUT: HeaderName = HeaderName::from_static("connect-timeout-ms");
const STREAM_ENCODING: HeaderName = HeaderName::from_static("connect-content-encoding");

/// How the messages of a call are framed and encoded.
#[derive(Clone, Copy)]
struct Format {
    /// True if the messages are in envelopes, false if the whole body is one message.
    streams: bool,
    /// The conversions to use for JSON, or `None` for protobuf.
    json: Option<&'static Messages>,
}

/// Handles any request that is not gRPC over HTTP/2.
pub(super) async fn answer(
    calls: &Dispatcher,
    connection: &Arc<ConnectionContext>,
    request: Request<Body>,
) -> Response<Body> {
    match request.uri().path() {
        "/openapi.json" if request.method() == Method::GET => {
            return error::response(StatusCode::OK, "application/json", dancu_proto::OPENAPI);
        }
        "/descriptors.binpb" if request.method() == Method::GET => {
            return error::response(StatusCode::OK, "application/proto", DESCRIPTORS);
        }
        KEYS_PATH if request.method() == Method::GET => {
            return match calls.receipt_keys(connection).await {
                Ok(keys) => {
                    error::response(StatusCode::OK, "application/jwk-set+json", keys.to_json().to_string())
                }
                Err(refused) => error::refused(&refused),
            };
        }
        _ => {}
    }
    let format = match Format::of(&request) {
        Ok(format) => format,
        Err((status, why)) => return error::refusal(status, &why),
    };
    let (mut head, body) = request.into_parts();
    let response = match translate_headers(&mut head.headers, format.streams) {
        Ok(()) => {
            let body = format.request(body, calls.max_message_bytes);
            calls.call(connection, Request::from_parts(head, body)).await
        }
        Err(status) => status.into_http(),
    };
    if format.streams { format.stream_response(response) } else { format.unary_response(response).await }
}

/// Replaces the Connect headers with their gRPC equivalents.
fn translate_headers(headers: &mut HeaderMap, streams: bool) -> Result<(), Status> {
    if headers.remove(VERSION).is_some_and(|version| version != "1") {
        return Err(status::invalid(
            "metadata.connect-protocol-version",
            api::RPC_CONNECT_VERSION_UNSUPPORTED,
        ));
    }
    // Translation changes the length of the body.
    headers.remove(CONTENT_LENGTH);
    let encoding = headers.remove(if streams { STREAM_ENCODING } else { CONTENT_ENCODING });
    let timeout = headers.remove(TIMEOUT).map(|millis| grpc_timeout(&millis)).transpose()?;
    for (name, value) in [("grpc-encoding", encoding), ("grpc-timeout", timeout)] {
        match value {
            Some(value) => headers.insert(name, value),
            None => headers.remove(name),
        };
    }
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

impl Format {
    /// Determines the format of a request, or returns why the request violates the protocol.
    fn of(request: &Request<Body>) -> Result<Self, (StatusCode, String)> {
        if request.method() != Method::POST {
            let why = "methods are called by POST; GET /openapi.json describes them";
            return Err((StatusCode::METHOD_NOT_ALLOWED, why.to_owned()));
        }
        let content_type = request.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        // Browsers add a character set.
        let content_type = content_type.and_then(|value| value.split(';').next()).unwrap_or_default().trim();
        if content_type.starts_with("application/grpc") {
            return Err((StatusCode::HTTP_VERSION_NOT_SUPPORTED, "gRPC needs HTTP/2".to_owned()));
        }
        let path = request.uri().path();
        let Some(streams) = dispatch::streams(path) else {
            // The method is unknown. The dispatcher rejects the call and counts it in the metrics.
            return Ok(Self { streams: content_type.starts_with("application/connect+"), json: None });
        };
        let [json, proto] = [json::messages(path), None].map(|json| Self { streams, json });
        let asked = [json, proto].into_iter().find(|it| content_type.eq_ignore_ascii_case(it.content_type()));
        asked.ok_or_else(|| {
            let why = format!("this method needs the content type {}", json.content_type());
            (StatusCode::UNSUPPORTED_MEDIA_TYPE, why)
        })
    }

    fn content_type(self) -> &'static str {
        match (self.streams, self.json.is_some()) {
            (false, false) => "application/proto",
            (false, true) => "application/json",
            (true, false) => "application/connect+proto",
            (true, true) => "application/connect+json",
        }
    }

    /// Translates the request body into that of a gRPC request.
    fn request(self, body: Body, max_bytes: usize) -> Body {
        let translate = self.json.map(|messages| messages.request);
        if !self.streams {
            let message = framed(body, max_bytes, translate.unwrap_or(copy));
            return Body::new(StreamBody::new(stream::once(message)));
        }
        let Some(translate) = translate else { return body };
        let mut envelopes = Envelopes::new(max_bytes, translate);
        let pieces = body.into_data_stream().map(Some).chain(stream::once(future::ready(None)));
        Body::new(StreamBody::new(pieces.map(move |piece| match piece {
            Some(piece) => envelopes.translate(&piece?).map(Frame::data),
            None => envelopes.end().map(|()| Frame::data(Bytes::new())),
        })))
    }

    /// Translates the response of a unary method.
    async fn unary_response(self, response: Response<Body>) -> Response<Body> {
        let (mut head, body) = response.into_parts();
        let answered = match Status::from_header_map(&head.headers) {
            Some(refused) => Err(refused),
            None => self.only_message(body).await,
        };
        error::remove_status(&mut head.headers);
        let message = match answered {
            Ok(message) => {
                head.headers.insert(CONTENT_TYPE, HeaderValue::from_static(self.content_type()));
                message
            }
            Err(refused) => error::unary(&refused, &mut head),
        };
        head.headers.insert(CONTENT_LENGTH, message.len().into());
        Response::from_parts(head, Body::new(Full::new(message)))
    }

    /// Extracts the single message from the body of a gRPC response.
    async fn only_message(self, body: Body) -> Result<Bytes, Status> {
        let body = body.collect().await?;
        if let Some(status) = body.trailers().and_then(Status::from_header_map)
            && status.code() != Code::Ok
        {
            return Err(status);
        }
        let framed = body.to_bytes();
        let message = framed
            .get(PREFIX..)
            .ok_or_else(|| status::internal_bug("a method answered without a message"))?;
        match self.json {
            None => Ok(framed.slice_ref(message)),
            Some(messages) => {
                let mut json = BytesMut::with_capacity(2 * message.len());
                (messages.answer)(message, &mut json)?;
                Ok(json.freeze())
            }
        }
    }

    /// Translates the response of a streaming method.
    fn stream_response(self, response: Response<Body>) -> Response<Body> {
        let (mut head, body) = response.into_parts();
        let refused = Status::from_header_map(&head.headers);
        error::remove_status(&mut head.headers);
        head.headers.insert(CONTENT_TYPE, HeaderValue::from_static(self.content_type()));
        let body = match refused {
            Some(refused) => Body::new(Full::new(error::end_of_stream(&refused))),
            None => {
                let envelopes = self.json.map(|messages| Envelopes::new(usize::MAX, messages.answer));
                Body::new(StreamingResponse { body, envelopes, ended: false })
            }
        };
        Response::from_parts(head, body)
    }
}

/// Reads a body that consists of one message, and frames the message for gRPC.
async fn framed(body: Body, max_bytes: usize, translate: Translate) -> Result<Frame<Bytes>, Status> {
    let body = Limited::new(body, max_bytes).collect().await;
    let body = body.map_err(|error| match error.downcast::<LengthLimitError>() {
        Ok(_) => envelope::too_long(),
        Err(error) => Status::from_error(error),
    })?;
    let message = body.to_bytes();
    let mut framed = BytesMut::with_capacity(PREFIX + message.len());
    envelope::put(&mut framed, 0, |buffer| translate(&message, buffer))?;
    Ok(Frame::data(framed.freeze()))
}

/// The body of a streaming response. It ends with the status in an envelope instead of in HTTP trailers.
struct StreamingResponse {
    body: Body,
    /// Translates to JSON.
    envelopes: Option<Envelopes>,
    ended: bool,
}

impl StreamingResponse {
    /// Translates the next frame of the gRPC response. The final status is returned as `Err`, even if it is OK.
    fn next(&mut self, frame: Option<Result<Frame<Bytes>, Status>>) -> Result<Bytes, Status> {
        let frame = frame.ok_or_else(|| status::internal_bug("a stream ended without a status"))??;
        match (frame.into_data(), &mut self.envelopes) {
            (Ok(answers), None) => Ok(answers),
            (Ok(answers), Some(envelopes)) => envelopes.translate(&answers),
            (Err(frame), _) => {
                let status = frame.trailers_ref().and_then(Status::from_header_map);
                Err(status.unwrap_or_else(|| status::internal_bug("a stream ended without a status")))
            }
        }
    }
}

impl http_body::Body for StreamingResponse {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.ended {
            return Poll::Ready(None);
        }
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        let data = self.next(frame).unwrap_or_else(|outcome| {
            self.ended = true;
            error::end_of_stream(&outcome)
        });
        Poll::Ready(Some(Ok(Frame::data(data))))
    }

    fn is_end_stream(&self) -> bool {
        self.ended
    }
}
