//! Converts the messages of each public method between dancu JSON (`dancu_proto::json`) and protobuf.
//!
//! This table instantiates the JSON and protobuf codecs of the whole API. In a crate of its own, that code is compiled once: not
//! again with the node's unit tests, and not at all for a client.

use std::collections::HashMap;
use std::sync::LazyLock;

use bytes::Bytes;
use dancu_proto::json;
use dancu_proto::registry::Rejection;
use prost::Message;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The conversions between dancu JSON and protobuf for one method.
pub struct Messages {
    /// Converts a request from JSON.
    pub request: fn(&[u8]) -> Result<Bytes, Rejection>,
    /// Converts a response to JSON. Returns `None` if the message is not the method's response.
    pub response: fn(&[u8]) -> Option<Bytes>,
}

impl Messages {
    const fn of<Q: Message + DeserializeOwned, A: Message + Default + Serialize>() -> Self {
        Self {
            request: |text| Ok(json::read::<Q>(text)?.encode_to_vec().into()),
            response: |message| serde_json::to_vec(&A::decode(message).ok()?).ok().map(Bytes::from),
        }
    }
}

/// Lists each method's path and messages.
macro_rules! methods {
    ($(($path:literal, $request:ty, $answer:ty),)+) => {
        &[$(($path, Messages::of::<$request, $answer>())),+]
    };
}

const METHODS: &[(&str, Messages)] = dancu_proto::with_public_methods!(methods);

/// The conversions of the public method with this HTTP path.
pub fn messages(path: &str) -> Option<&'static Messages> {
    static BY_PATH: LazyLock<HashMap<&str, &Messages>> =
        LazyLock::new(|| METHODS.iter().map(|(path, messages)| (*path, messages)).collect());
    BY_PATH.get(path).copied()
}
