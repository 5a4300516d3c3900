//! Negotiates the format of a call from its headers, and converts its messages between that format and plain protobuf.

use bytes::Bytes;
use dancu_messages::api;
use dancu_methods::Method;
use hyper::StatusCode;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::http::request::Parts;
use tonic::Status;

use super::envelope::Envelope;
use super::json::Json;
use super::{VERSION, gzip};
use crate::service::{dispatch, status};

/// How the messages of one call are framed, encoded and compressed.
pub struct Codec {
    /// True if the messages are in envelopes, false if the whole body is one message.
    pub streams: bool,
    /// True if the request declares gzip.
    pub gzip_request: bool,
    /// True if the client accepts gzip.
    pub gzip_response: bool,
    /// The maximum size of a request message, both before and after decompression.
    pub max_bytes: usize,
    /// `None` for protobuf.
    pub json: Option<Json>,
}

impl Codec {
    /// Determines the format of a request.
    ///
    /// # Errors
    /// The HTTP status and the reason, if the content type is not supported.
    pub fn of(head: &Parts, max_bytes: usize) -> Result<Self, (StatusCode, String)> {
        let (path, headers) = (head.uri.path(), &head.headers);
        if dispatch::is_grpc(headers) {
            return Err((StatusCode::HTTP_VERSION_NOT_SUPPORTED, "gRPC needs HTTP/2".to_owned()));
        }
        let declared = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        // Browsers add a character set.
        let declared = declared.and_then(|value| value.split(';').next()).unwrap_or_default().trim();
        let known = Method::from_path(path).map(Method::is_streaming);
        let streams = known.unwrap_or_else(|| declared.starts_with("application/connect+"));
        let is_declared = |is_json| declared.eq_ignore_ascii_case(content_type(streams, is_json));
        let json = is_declared(true).then(|| Json::of(path, headers.contains_key(VERSION))).flatten();
        // The dispatcher rejects a call of an unknown method, and counts it in the metrics.
        if known.is_some() && json.is_none() && !is_declared(false) {
            let [json, proto] = [true, false].map(|is_json| content_type(streams, is_json));
            let why = format!("this method needs the content type {json} or {proto}");
            return Err((StatusCode::UNSUPPORTED_MEDIA_TYPE, why));
        }
        let gzip_request = gzip::is_listed(headers, gzip::encoding_header(streams));
        let gzip_response = gzip::is_listed(headers, gzip::accept_header(streams));
        Ok(Self { streams, gzip_request, gzip_response, max_bytes, json })
    }

    pub fn content_type(&self) -> HeaderValue {
        HeaderValue::from_static(content_type(self.streams, self.json.is_some()))
    }

    /// Returns the uncompressed form of a request message.
    ///
    /// # Errors
    /// If the message is too long, or is not compressed as the request declares.
    pub fn decompress(&self, envelope: Envelope) -> Result<Bytes, Status> {
        match (envelope.is_compressed, self.gzip_request) {
            (false, _) => Ok(envelope.message),
            (true, true) => gzip::decompress(&envelope.message, self.max_bytes),
            (true, false) => Err(status::invalid("", api::RPC_ENCODING_UNDECLARED)),
        }
    }

    /// Converts an uncompressed request message to protobuf.
    ///
    /// # Errors
    /// If it is invalid JSON for this method.
    pub fn decode(&self, message: &Bytes) -> Result<Bytes, Status> {
        self.json.as_ref().map_or_else(|| Ok(message.clone()), |json| json.request(message))
    }

    /// Converts a response message from protobuf, and compresses it if that is worthwhile.
    ///
    /// # Errors
    /// `NODE_FAULT` if the message is not the method's response.
    pub fn encode(&self, message: Bytes) -> Result<Envelope, Status> {
        let message = match &self.json {
            Some(json) => json.response(&message)?,
            None => message,
        };
        Ok(match self.gzip_response.then(|| gzip::compress(&message)).flatten() {
            Some(message) => Envelope { is_compressed: true, message },
            None => Envelope::plain(message),
        })
    }
}

fn content_type(streams: bool, is_json: bool) -> &'static str {
    match (streams, is_json) {
        (false, false) => "application/proto",
        (false, true) => "application/json",
        (true, false) => "application/connect+proto",
        (true, true) => "application/connect+json",
    }
}
