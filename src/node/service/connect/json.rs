//! Converts a call's requests from JSON and its responses to JSON. There are two dialects:
//!
//! - *ProtoJSON* (`canonical.rs`), which the Connect protocol requires.
//! - *dancu JSON* (`proto::json`), which the OpenAPI description defines, and which is easier to write by hand.
//!
//! Connect libraries send the header `connect-protocol-version`, and curl and generated OpenAPI clients do not. A call without that
//! header is in dancu JSON. A call with it is in ProtoJSON, unless its first message is valid only as dancu JSON. No library sends
//! such a message, but a handwritten program may send the header. Responses use the dialect of the request.

mod invalid_items;

use std::sync::OnceLock;

use bytes::Bytes;
use dancu_messages::api;
use dancu_methods::Method;
use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, Rejection};
use dancu_proto::{is_json_within_limits, too_many_parts};
use dancu_transcoding::{Messages, messages};
use prost_reflect::MethodDescriptor;
use tonic::Status;

use self::invalid_items::InvalidItems;
use super::canonical;
use crate::service::status;

/// The path of an unknown field comes from the request, and a status repeats it several times.
const MAX_FIELD_BYTES: usize = 256;

/// The conversions of one call.
pub struct Json {
    method: &'static MethodDescriptor,
    /// `None` for the standard gRPC services, which have only ProtoJSON.
    dancu: Option<&'static Messages>,
    /// Unset until the first message decides it.
    dialect: OnceLock<Dialect>,
    /// Present if the method's stream continues after an invalid request.
    invalid_items: Option<InvalidItems>,
}

#[derive(Clone, Copy)]
enum Dialect {
    Canonical,
    Dancu(&'static Messages),
}

impl Json {
    /// Returns the conversions for a call of the method at this path, or `None` if there is no such method.
    pub fn of(path: &str, has_version_header: bool) -> Option<Self> {
        let (method, dancu) = (canonical::method(path)?, messages(path));
        let dialect = match dancu {
            Some(_) if has_version_header => OnceLock::new(),
            Some(messages) => Dialect::Dancu(messages).into(),
            None => Dialect::Canonical.into(),
        };
        let invalid_items =
            (Method::from_path(path) == Some(Method::VerificationVerifyStream)).then(InvalidItems::default);
        Some(Self { method, dancu, dialect, invalid_items })
    }

    /// Converts a request to protobuf.
    ///
    /// # Errors
    /// If the text is not the method's request. The error identifies the field, and never quotes a value.
    pub fn request(&self, text: &[u8]) -> Result<Bytes, Status> {
        // Windows programs begin UTF-8 with a byte order mark.
        let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
        let parsed = self.parse(text).map_err(|mut rejection| {
            rejection.field.truncate(rejection.field.floor_char_boundary(MAX_FIELD_BYTES));
            Status::from(rejection)
        });
        match &self.invalid_items {
            Some(items) => Ok(items.request(text, parsed)),
            None => parsed,
        }
    }

    fn parse(&self, text: &[u8]) -> Result<Bytes, Rejection> {
        if !is_json_within_limits(text) {
            return Err(too_many_parts());
        }
        let canonical = || canonical::request(self.method, text);
        match self.dialect.get() {
            Some(Dialect::Canonical) => canonical(),
            Some(Dialect::Dancu(messages)) => (messages.request)(text).map_err(|rejection| {
                let is_camel_case = rejection.field.contains(|letter: char| letter.is_ascii_uppercase());
                match is_camel_case && canonical().is_ok() {
                    true => reject(ErrorReason::FieldInvalid, &rejection.field, api::JSON_OTHER_DIALECT),
                    false => rejection,
                }
            }),
            None => {
                let (dialect, message) = match (canonical(), self.dancu) {
                    (Ok(message), _) => (Dialect::Canonical, message),
                    (Err(rejection), None) => return Err(rejection),
                    (Err(rejection), Some(messages)) => {
                        // If both dialects fail, the spelling of the field shows which one the caller meant.
                        let meant = |own| if rejection.field.contains('_') { own } else { rejection };
                        (Dialect::Dancu(messages), (messages.request)(text).map_err(meant)?)
                    }
                };
                self.dialect.get_or_init(|| dialect);
                Ok(message)
            }
        }
    }

    /// Converts a response from protobuf.
    ///
    /// # Errors
    /// `NODE_FAULT` if the message is not the method's response.
    pub fn response(&self, message: &[u8]) -> Result<Bytes, Status> {
        let replaced = self.invalid_items.as_ref().and_then(InvalidItems::response);
        let message = replaced.as_deref().unwrap_or(message);
        let text = match self.dialect.get_or_init(|| Dialect::Canonical) {
            Dialect::Canonical => canonical::response(self.method, message),
            Dialect::Dancu(messages) => (messages.response)(message),
        };
        text.ok_or_else(|| status::internal_bug("a response has no JSON form"))
    }
}
