//! WriteStream, which carries independent single writes in batches (see `dancu_runtime::multiplex`).
//!
//! Each write is handled like a separate call: it has its own timeout, authorization, audit record and trace. A failed write gets an
//! error as its result, and the stream continues. The writes are bulk work (see `raft::bulk`), so load only slows them down.

use std::sync::Arc;

use dancu_methods::Method;
use dancu_proto::registry::streamed_write_result::Result as Answer;
use dancu_proto::registry::{
    StreamedWrite, StreamedWriteResult, Write, WriteResponse, WriteStreamRequest, WriteStreamResponse,
};
use dancu_runtime::multiplex;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use prost::Message;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;
use tonic::{Status, Streaming};
use tracing::{Instrument, Span};

use crate::service::dispatch::{self, CallTimer, ConnectionContext};
use crate::service::status::{required, within_stream};
use crate::service::{Shared, deadline, write};

/// How much a stream may have in flight: about 900 typical writes.
const WINDOW_BYTES: usize = 2 << 20;

/// Returns the results of the writes of a stream, in the order in which they end.
pub fn answers(
    shared: Arc<Shared>,
    (connection, place): (Arc<ConnectionContext>, OwnedSemaphorePermit),
    messages: Streaming<WriteStreamRequest>,
) -> BoxStream<'static, Result<WriteStreamResponse, Status>> {
    let writes = stream::try_unfold((shared.clone(), messages), |(shared, mut messages)| async {
        let message = shared.next_part(&mut messages).await?;
        Ok(message.map(|message| (message.writes, (shared, messages))))
    });
    let (node, span) = (shared.node.clone(), Span::current());
    let start = move |write: StreamedWrite| {
        let deadline = deadline::after_ms(write.timeout_ms, &shared.limits);
        let (bytes, answering) =
            (write.encoded_len(), answer(shared.clone(), connection.clone(), deadline, write));
        (bytes, answering.instrument(dispatch::part_span(&span)))
    };
    let message = move |results| {
        let _held_until_the_stream_ends = &place;
        let leader = node.replica().ok().and_then(|replica| replica.other_leader());
        WriteStreamResponse {
            results,
            leader_address: leader.map(|it| it.client_address).unwrap_or_default(),
        }
    };
    multiplex::serve(writes, WINDOW_BYTES, start).map_ok(message).boxed()
}

async fn answer(
    shared: Arc<Shared>,
    connection: Arc<ConnectionContext>,
    deadline: Instant,
    asked: StreamedWrite,
) -> StreamedWriteResult {
    let sequence = asked.sequence;
    // Boxed, because each level of futures would otherwise hold its own copy of this one.
    let applying = Box::pin(apply(&shared, connection, deadline, asked));
    let (result, status_details) =
        match CallTimer::measure_part(&shared.metrics, Method::PopulationRegistryWriteStream, applying).await
        {
            Ok(response) => (Answer::Response(response), Vec::new()),
            Err(status) => (Answer::Error(within_stream(&status)), status.details().to_vec()),
        };
    StreamedWriteResult { sequence, result: Some(result), status_details: status_details.into() }
}

async fn apply(
    shared: &Arc<Shared>,
    connection: Arc<ConnectionContext>,
    deadline: Instant,
    asked: StreamedWrite,
) -> Result<WriteResponse, Status> {
    let call = shared.admit_bulk(connection, Method::PopulationRegistryWriteStream, deadline)?;
    let kind = |write: Option<Write>| required(write.and_then(|write| write.write), "write");
    write::one(&call, asked.context, asked.write, kind)?.await
}
