//! VerifyStream, which processes a stream of verifications concurrently.
//!
//! Up to 64 requests are in flight at once, and the responses keep the order of the requests.
//!
//! Each request is handled like a separate call: it passes admission control, gets the default deadline, and does its own read.
//! All requests run in the stream's task, and concurrent linearizable reads share a ReadIndex round. The stream therefore waits
//! for one round trip to the voters per group of up to 64 requests, instead of one per request.
//!
//! The node reads a request from the stream only when it has buffer space for the response, so HTTP/2 flow control slows down a
//! client that sends faster than it reads. A failed request gets an error message as its response, and the stream continues. The
//! stream ends early only if the node stops or the stream itself breaks.

use std::pin::pin;
use std::sync::Arc;

use dancu_methods::Method;
use dancu_proto::registry::verify_stream_response::Result as Answer;
use dancu_proto::registry::{VerifyResponse, VerifyStreamRequest, VerifyStreamResponse};
use futures::stream::{self, BoxStream, StreamExt};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};
use tracing::{Instrument, Span};

use super::claims;
use crate::service::dispatch::{self, CallTimer, ConnectionContext};
use crate::service::endpoints::receipts;
use crate::service::lookup::Lookup;
use crate::service::{Shared, status};

/// The maximum number of requests in flight on one stream.
const IN_FLIGHT: usize = 64;

/// A response, or the error that ends the stream.
type Part = Result<VerifyStreamResponse, Status>;

/// Returns the responses to the requests of a stream, in order.
pub fn answers(
    shared: Arc<Shared>,
    (connection, place): (Arc<ConnectionContext>, OwnedSemaphorePermit),
    requests: Streaming<VerifyStreamRequest>,
) -> BoxStream<'static, Part> {
    let (answers, ready) = mpsc::channel(IN_FLIGHT);
    let reader = Reader { shared: shared.clone(), requests, answers, _place: place };
    let serving = tokio::spawn(serve(shared, connection, reader, Span::current()));
    // Without this, a stream whose task panicked would look complete.
    let died = stream::once(serving).filter_map(async |ended| {
        ended.err().map(|_| Err(status::internal_bug("the task of a stream panicked")))
    });
    ReceiverStream::new(ready).chain(died).boxed()
}

async fn serve(shared: Arc<Shared>, connection: Arc<ConnectionContext>, reader: Reader, span: Span) {
    let received = stream::unfold(Some(reader), |reader| async {
        let mut reader = reader?;
        // This fails, and ends the stream, once the client has dropped the response stream.
        let room = reader.answers.clone().reserve_owned().await.ok()?;
        match reader.shared.next_part(&mut reader.requests).await {
            Ok(None) => None,
            Ok(Some(request)) => Some(((room, Ok(request)), Some(reader))),
            Err(status) => Some(((room, Err(status)), None)),
        }
    });
    let answered = received.map(|(room, request)| async {
        let answer = match request {
            Ok(request) => {
                Ok(answer(&shared, connection.clone(), request).instrument(dispatch::part_span(&span)).await)
            }
            Err(broken) => Err(broken),
        };
        (room, answer)
    });
    let mut answered = pin!(answered.buffered(IN_FLIGHT));
    while let Some((room, answer)) = answered.next().await {
        room.send(answer);
    }
}

/// Reads the requests of one stream.
struct Reader {
    shared: Arc<Shared>,
    requests: Streaming<VerifyStreamRequest>,
    answers: mpsc::Sender<Part>,
    _place: OwnedSemaphorePermit,
}

async fn answer(
    shared: &Arc<Shared>,
    connection: Arc<ConnectionContext>,
    request: VerifyStreamRequest,
) -> VerifyStreamResponse {
    let sequence = request.sequence;
    let answer = CallTimer::measure_part(
        &shared.metrics,
        Method::VerificationVerifyStream,
        one(shared, connection, request),
    )
    .await;
    // A request's error is sent as a message, because a gRPC status would end the stream.
    let result = answer.map_or_else(|status| Answer::Error(status::within_stream(&status)), Answer::Response);
    VerifyStreamResponse { sequence, result: Some(result) }
}

async fn one(
    shared: &Arc<Shared>,
    connection: Arc<ConnectionContext>,
    request: VerifyStreamRequest,
) -> Result<VerifyResponse, Status> {
    let serve = async |call: &Lookup, asked: VerifyStreamRequest| {
        receipts::serve(call, status::required(asked.request, "request")?, claims::verify).await
    };
    let (pending, position) =
        shared.lookup_part(Method::VerificationVerifyStream, connection, request, serve).await?;
    pending.finish(position)
}
