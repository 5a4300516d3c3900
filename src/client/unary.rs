//! Calls with one request and one response.
//!
//! Generic functions and futures are compiled in each crate that uses them. A call through a generated stub would therefore put a
//! copy of tonic's client, the retry loop and the protobuf code into its caller, for every method. Instead, all methods share one
//! function that sends bytes.

use bytes::{Buf, BufMut, Bytes};
use dancu_proto::UnaryMethod;
use futures::future::BoxFuture;
use hyper::http::uri::PathAndQuery;
use parking_lot::Mutex;
use prost::{DecodeError, Message};
use tonic::Status;
use tonic::client::Grpc;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::transport::Channel;

use super::endpoints::Target;
use super::retry::Kind;
use super::{Client, ClientError};

/// Selects one of an endpoint's channels.
pub(super) type Route = fn(&Target) -> &Channel;

/// The protobuf code of a method. `method!` puts it into a static, which is compiled in this crate.
pub(super) struct Method<M: UnaryMethod> {
    encode: fn(M::Request) -> Bytes,
    decode: fn(Bytes) -> Result<M::Response, DecodeError>,
}

impl<M: UnaryMethod> Method<M> {
    pub(super) const NEW: Self =
        Self { encode: |request| request.encode_to_vec().into(), decode: |bytes| M::Response::decode(bytes) };
}

impl Client {
    /// Calls a method, with the retries of [`Client::call`].
    pub(super) async fn unary<M: UnaryMethod>(
        &self,
        method: &Method<M>,
        route: Route,
        kind: Kind,
        request: M::Request,
    ) -> Result<M::Response, ClientError> {
        let response = Mutex::default();
        let accept = |bytes| (method.decode)(bytes).map(|decoded| *response.lock() = decoded);
        self.send_encoded(M::PATH, route, kind, (method.encode)(request), &accept).await?;
        Ok(response.into_inner())
    }

    /// Sends a request until `accept` takes a response. One that it cannot decode counts as a failed attempt.
    #[inline(never)]
    fn send_encoded<'a>(
        &'a self,
        path: &'static str,
        route: Route,
        kind: Kind,
        request: Bytes,
        accept: &'a (dyn Fn(Bytes) -> Result<(), DecodeError> + Sync),
    ) -> BoxFuture<'a, Result<(), ClientError>> {
        let limit = self.options.max_message_bytes;
        Box::pin(self.call(route, kind, request, move |channel, request| async move {
            let mut grpc =
                Grpc::new(channel).max_decoding_message_size(limit).max_encoding_message_size(limit);
            grpc.ready().await.map_err(|error| Status::unknown(format!("Service was not ready: {error}")))?;
            let mut response = grpc.unary(request, PathAndQuery::from_static(path), Encoded).await?;
            accept(std::mem::take(response.get_mut()))
                .map_err(|error| Status::internal(error.to_string()))?;
            Ok(response.map(drop))
        }))
    }
}

/// The codec for messages that are already encoded.
struct Encoded;

impl Codec for Encoded {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        dancu_proto::small_buffer()
    }
}

impl Decoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }

    fn buffer_settings(&self) -> BufferSettings {
        dancu_proto::small_buffer()
    }
}
