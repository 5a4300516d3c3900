//! Converts each method's requests from JSON and its responses to JSON. `proto::json` defines how a protobuf message looks in
//! JSON.

use std::collections::HashMap;
use std::sync::LazyLock;

use bytes::{BufMut, BytesMut};
use dancu_proto::{is_json_within_limits, json};
use prost::Message;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tonic::Status;

use super::envelope::{Translate, too_long};
use crate::service::status;

/// The path of an unknown field comes from the request, and a status repeats it several times.
const MAX_FIELD_BYTES: usize = 256;

/// The conversions for one method's request and response.
pub struct Messages {
    /// From JSON to protobuf.
    pub request: Translate,
    /// From protobuf to JSON.
    pub answer: Translate,
}

impl Messages {
    const fn of<Q: Message + DeserializeOwned, A: Message + Default + Serialize>() -> Self {
        Self { request: request::<Q>, answer: answer::<A> }
    }
}

fn request<Q: Message + DeserializeOwned>(text: &[u8], to: &mut BytesMut) -> Result<(), Status> {
    if !is_json_within_limits(text) {
        return Err(too_long());
    }
    let message: Q = json::read(text).map_err(|mut rejection| {
        rejection.field.truncate(rejection.field.floor_char_boundary(MAX_FIELD_BYTES));
        rejection
    })?;
    to.reserve(message.encoded_len());
    message.encode_raw(to);
    Ok(())
}

fn answer<A: Message + Default + Serialize>(message: &[u8], to: &mut BytesMut) -> Result<(), Status> {
    let message = A::decode(message).map_err(|_| status::internal_bug("an answer is not protobuf"))?;
    serde_json::to_writer(to.writer(), &message)
        .map_err(|_| status::internal_bug("an answer has no JSON form"))
}

/// Lists each method's path and messages.
macro_rules! methods {
    ($(($path:literal, $request:ty, $answer:ty),)+) => {
        &[$(($path, Messages::of::<$request, $answer>())),+]
    };
}

const METHODS: &[(&str, Messages)] = dancu_proto::with_public_methods!(methods);

/// Returns the conversions for the method at this path, or `None` for the standard gRPC services.
pub fn messages(path: &str) -> Option<&'static Messages> {
    static BY_PATH: LazyLock<HashMap<&str, &Messages>> =
        LazyLock::new(|| METHODS.iter().map(|(path, messages)| (*path, messages)).collect());
    BY_PATH.get(path).copied()
}
