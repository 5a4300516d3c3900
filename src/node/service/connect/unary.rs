//! Translates the bodies of a unary call, each of which is one message.

use std::sync::Arc;

use bytes::Bytes;
use futures::stream;
use http_body::Frame;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited, StreamBody};
use hyper::Response;
use hyper::header::{CONTENT_LENGTH, CONTENT_TYPE};
use tonic::body::Body;
use tonic::{Code, Status};

use super::codec::Codec;
use super::envelope::{Envelope, PREFIX, too_long};
use super::{error, gzip};
use crate::service::status;

/// Translates the request body into that of a gRPC request. Nothing is read before admission control asks for it.
pub fn request(body: Body, codec: Arc<Codec>) -> Body {
    Body::new(StreamBody::new(stream::once(framed(body, codec))))
}

async fn framed(body: Body, codec: Arc<Codec>) -> Result<Frame<Bytes>, Status> {
    let body = Limited::new(body, codec.max_bytes).collect().await;
    let body = body.map_err(|error| match error.downcast::<LengthLimitError>() {
        Ok(_) => too_long(),
        Err(error) => Status::from_error(error),
    })?;
    let message =
        codec.decompress(Envelope { is_compressed: codec.gzip_request, message: body.to_bytes() })?;
    Envelope::plain(codec.decode(&message)?).framed().map(Frame::data)
}

/// Translates a gRPC response into an HTTP status and a body.
pub async fn response(response: Response<Body>, codec: &Codec) -> Response<Body> {
    let (mut head, body) = response.into_parts();
    let answered = match Status::from_header_map(&head.headers) {
        Some(refused) => Err(refused),
        None => only_message(body).await.and_then(|message| codec.encode(message)),
    };
    error::remove_status(&mut head.headers);
    head.headers.insert(gzip::accept_header(false), gzip::GZIP);
    let message = match answered {
        Ok(Envelope { is_compressed, message }) => {
            head.headers.insert(CONTENT_TYPE, codec.content_type());
            head.headers.extend(is_compressed.then(|| (gzip::encoding_header(false), gzip::GZIP)));
            message
        }
        Err(refused) => error::unary(&refused, &mut head),
    };
    head.headers.insert(CONTENT_LENGTH, message.len().into());
    Response::from_parts(head, Body::new(Full::new(message)))
}

/// Extracts the single message from the body of a gRPC response.
async fn only_message(body: Body) -> Result<Bytes, Status> {
    let body = body.collect().await?;
    if let Some(status) = body.trailers().and_then(Status::from_header_map)
        && status.code() != Code::Ok
    {
        return Err(status);
    }
    let framed = body.to_bytes();
    if framed.len() < PREFIX {
        return Err(status::internal_bug("a method responded without a message"));
    }
    Ok(framed.slice(PREFIX..))
}
