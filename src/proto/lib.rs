//! The generated protobuf types and services, with `Debug` implementations that redact personal data.
//!
//! This crate owns the messages, their JSON form, and the methods and trait implementations that Rust allows only in the crate
//! that defines a type. It must not depend on the registry's rules, the node or the client.
//!
//! The modules are nested like the packages (`dancu.store.v1` is `store::v1`), because generated code uses these paths.

use std::marker::PhantomData;
use std::time::Duration;

use bytes::Buf;
use prost::{Message, Name};
use tonic::Status;
use tonic::codec::{BufferSettings, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic_prost::{ProstCodec, ProstDecoder};

pub mod error;
pub mod json;
mod lineage;
#[cfg(unix)]
mod lineage_file;
#[cfg(feature = "clap")]
mod option_values;
mod outcome;
mod parts;
pub mod person;
pub mod status;

#[cfg(unix)]
pub use self::lineage_file::LineageFileError;
pub use self::parts::{is_json_within_limits, too_many_parts};

/// The digest of this crate's source files, which is part of the rules digest of `dancu-store`.
#[doc(hidden)]
pub const SOURCE_DIGEST: &str = env!("SOURCE_DIGEST");

/// Public API: persons, writes, reads, verification.
pub mod registry {
    /// Version 1. The parent module re-exports its contents.
    pub mod v1 {
        #![allow(clippy::all, clippy::pedantic)]
        tonic::include_proto!("dancu.registry.v1");
    }
    pub use v1::*;
}

/// Public API for operators.
pub mod cluster {
    /// Version 1. The parent module re-exports its contents.
    pub mod v1 {
        #![allow(clippy::all, clippy::pedantic)]
        tonic::include_proto!("dancu.cluster.v1");
    }
    pub use v1::*;
}

/// API between nodes.
#[doc(hidden)]
pub mod peer {
    /// Version 1. The parent module re-exports its contents.
    pub mod v1 {
        #![allow(clippy::all, clippy::pedantic)]
        tonic::include_proto!("dancu.peer.v1");
    }
    pub use v1::*;
}

/// Formats of files and log entries.
#[doc(hidden)]
pub mod store {
    /// Version 1. The parent module re-exports its contents.
    pub mod v1 {
        #![allow(clippy::all, clippy::pedantic)]
        tonic::include_proto!("dancu.store.v1");
    }
    pub use v1::*;
}

/// The metadata key for the cluster ID. In a response, it identifies the responding cluster; in a request, the cluster that last
/// responded to the caller.
pub const CLUSTER_ID: &str = "dancu-cluster-id";
/// The metadata key for the leader's client address. Set in the response to a write that was sent to another node.
pub const LEADER_ADDRESS: &str = "dancu-leader-address";

/// The node id of the write log: the audit log of applied writes, which belongs to the whole cluster.
pub const WRITE_LOG: u64 = u32::MAX as u64;
/// The name of the write log, where other audit logs have the name of their node.
pub const WRITE_LOG_NAME: &str = "writes";

/// All descriptors, for reflection and for the tests that walk the API.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/dancu.descriptors.bin"));

/// The OpenAPI description of the public non-streaming methods.
pub const OPENAPI: &str = include_str!(concat!(env!("OUT_DIR"), "/dancu.openapi.json"));

/// A method with one request and one response. The module `unary` has a type for each.
#[doc(hidden)]
pub trait UnaryMethod {
    const PATH: &str;
    type Request: Message;
    type Response: Message + Default;
}

include!(concat!(env!("OUT_DIR"), "/dancu.methods.rs"));

// Redacting `Debug` implementations for messages that may contain personal data or secrets, which must not reach logs or errors.
// An option in the .proto files marks the messages that are safe to show; see proto/dancu/options.proto.
include!(concat!(env!("OUT_DIR"), "/dancu.debug.rs"));

include!(concat!(env!("OUT_DIR"), "/dancu.registry.rs"));

/// Encodes and decodes messages like [`ProstCodec`], but sizes each buffer to fit instead of allocating 8 KiB. Most messages are
/// a few hundred bytes long, and touching uncached memory is slow.
#[derive(Debug, Clone, Copy)]
pub struct Codec<T, U>(PhantomData<(T, U)>);

/// An initial buffer size that fits most messages; larger ones reserve more. Responses on a stream are batched up to 32 KiB,
/// which is tonic's default.
#[doc(hidden)]
pub fn small_buffer() -> BufferSettings {
    BufferSettings::new(512, 32 << 10)
}

impl<T, U> Default for Codec<T, U> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<T, U> tonic::codec::Codec for Codec<T, U>
where
    T: Message + Send + 'static,
    U: Message + Name + Default + Send + 'static,
{
    type Encode = T;
    type Decode = U;
    type Encoder = ExactEncoder<T>;
    type Decoder = CheckedDecoder<U>;

    fn encoder(&mut self) -> ExactEncoder<T> {
        ExactEncoder(PhantomData)
    }

    fn decoder(&mut self) -> CheckedDecoder<U> {
        CheckedDecoder(ProstCodec::<T, U>::raw_decoder(small_buffer()))
    }
}

/// Checks how many nested messages a request contains before decoding it; see [`parts`].
#[derive(Debug)]
pub struct CheckedDecoder<U>(ProstDecoder<U>);

impl<U: Message + Name + Default> Decoder for CheckedDecoder<U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        if !parts::is_within_limits::<U>(buffer.chunk()) {
            return Err(too_many_parts().into());
        }
        self.0.decode(buffer)
    }

    fn buffer_settings(&self) -> BufferSettings {
        self.0.buffer_settings()
    }
}

/// Reserves the encoded size of a message before it encodes it.
#[derive(Debug, Clone, Copy)]
pub struct ExactEncoder<T>(PhantomData<T>);

impl<T: Message> Encoder for ExactEncoder<T> {
    type Item = T;
    type Error = Status;

    fn encode(&mut self, item: T, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.reserve(item.encoded_len());
        item.encode_raw(buffer);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffer()
    }
}

/// Parses the value of gRPC's `grpc-timeout` header: 1 to 8 digits and a unit. Returns `None` for anything else.
pub fn grpc_timeout(text: &str) -> Option<Duration> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    if !(1..=8).contains(&digits.len()) || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let count: u64 = digits.parse().ok()?;
    match unit {
        "H" => Some(Duration::from_secs(count * 3600)),
        "M" => Some(Duration::from_secs(count * 60)),
        "S" => Some(Duration::from_secs(count)),
        "m" => Some(Duration::from_millis(count)),
        "u" => Some(Duration::from_micros(count)),
        "n" => Some(Duration::from_nanos(count)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_shows_only_fields_marked_shown() {
        use registry::{NewPersonalId, Person, PersonName, Rejection, Written, event};
        let name = PersonName { given: "Hoa".to_owned(), ..PersonName::default() };
        let person = Person { uid: 7, record_revision: 9, birth_name: Some(name), ..Person::default() };
        assert_eq!(format!("{person:?}"), "Person { uid: 7, record_revision: 9, .. }");
        let written = Written { new_personal_id: "001190000001".to_owned(), ..Written::default() };
        assert!(!format!("{written:?}").contains("001190000001"));
        // The .proto files do not mark these two as `shown`.
        let id = NewPersonalId { place_code: "001".to_owned() };
        assert_eq!(format!("{id:?}"), "NewPersonalId(redacted)");
        let birth = registry::Birth { new_personal_id: Some(id), ..registry::Birth::default() };
        assert_eq!(format!("{:?}", event::Event::Birth(birth)), "event(redacted)");
        let rejection = Rejection { field: "person.gender".to_owned(), ..Rejection::default() };
        assert!(format!("{rejection:?}").contains("person.gender"));
    }

    #[test]
    fn status_code_matches_proto_comment() {
        use registry::ErrorReason;
        assert_eq!(ErrorReason::IdentifierTaken.status_code(), tonic::Code::AlreadyExists);
        assert_eq!(ErrorReason::Overloaded.status_code(), tonic::Code::ResourceExhausted);
        assert_eq!(ErrorReason::Unspecified.status_code(), tonic::Code::Internal);
    }

    #[test]
    fn only_valid_timeouts_are_read() {
        assert_eq!(grpc_timeout("2H"), Some(Duration::from_secs(7200)));
        assert_eq!(grpc_timeout("3M"), Some(Duration::from_secs(180)));
        assert_eq!(grpc_timeout("4S"), Some(Duration::from_secs(4)));
        assert_eq!(grpc_timeout("500m"), Some(Duration::from_millis(500)));
        assert_eq!(grpc_timeout("99999999u"), Some(Duration::from_micros(99_999_999)));
        assert_eq!(grpc_timeout("0n"), Some(Duration::ZERO));
        for bad in ["", "S", "5", "5s", "-5S", "+5S", "5.0S", "123456789S", " 5S", "5é", "é"] {
            assert_eq!(grpc_timeout(bad), None, "{bad:?}");
        }
    }
}
