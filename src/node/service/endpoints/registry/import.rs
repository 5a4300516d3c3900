//! Import, which loads people from a stream of chunks. Each chunk becomes one command with its own request id.
//!
//! Up to four chunks are validated and written concurrently. Each chunk gets one response, and the responses keep the order of
//! the chunks.
//!
//! The node reads the next chunk from the stream only when fewer than four are in flight, so HTTP/2 flow control slows the sender
//! to the speed of the disks. Each chunk runs in its own task, so its write continues even if the client reads slowly. Chunks
//! are bulk work (see `raft::bulk`). If a whole chunk fails, and not just individual people in it, the stream ends. All chunks that were acknowledged
//! before the failure are durable, and the client sends the remaining chunks on a new stream.

use std::sync::Arc;

use dancu_domain::validate;
use dancu_messages::api;
use dancu_methods::Method;
use dancu_proto::registry::write::Write as Op;
use dancu_proto::registry::{
    Atomicity, CreatePerson, ImportReject, ImportRequest, ImportResponse, Person, RequestContext,
    ResponseMeta, Write, WriteOutcome, write_outcome,
};
use dancu_proto::store::{WriteSet, command};
use futures::stream::{self, BoxStream, StreamExt};
use tokio::sync::OwnedSemaphorePermit;
use tokio_util::task::AbortOnDropHandle;
use tonic::{Status, Streaming};
use tracing::{Instrument, Span};

use crate::service::dispatch::{CallTimer, ConnectionContext};
use crate::service::{Shared, deadline, status, write};

/// The maximum number of chunks in flight on one stream.
const CHUNKS: usize = 4;
/// The upper bound on chunk numbers, chosen so that the import's id, a "/" and the number fit into a request id.
const MAX_CHUNK: u64 = 100_000_000_000;

/// Returns the responses to the chunks of a stream, in order.
pub fn answers(
    shared: Arc<Shared>,
    (connection, place): (Arc<ConnectionContext>, OwnedSemaphorePermit),
    chunks: Streaming<ImportRequest>,
) -> BoxStream<'static, Result<ImportResponse, Status>> {
    let state = Reader { shared, connection, chunks, import: None, next: 0, _place: place };
    let jobs = stream::unfold(Some(state), |reader| async {
        let mut reader = reader?;
        match reader.chunk().await {
            Ok(None) => None,
            Ok(Some(job)) => Some((Ok(job), Some(reader))),
            Err(status) => Some((Err(status), None)),
        }
    });
    let span = Span::current();
    jobs.map(move |job| {
        let span = span.clone();
        async move {
            AbortOnDropHandle::new(tokio::spawn(job?.run().instrument(span)))
                .await
                .unwrap_or_else(|_| Err(died()))
        }
    })
    .buffered(CHUNKS)
    .boxed()
}

fn died() -> Status {
    status::internal_bug("the task of an import chunk panicked")
}

/// Reads and checks the chunks of one stream.
struct Reader {
    shared: Arc<Shared>,
    connection: Arc<ConnectionContext>,
    chunks: Streaming<ImportRequest>,
    import: Option<RequestContext>,
    next: u64,
    _place: OwnedSemaphorePermit,
}

impl Reader {
    /// The next valid chunk; `None` at the end of the stream.
    async fn chunk(&mut self) -> Result<Option<Chunk>, Status> {
        let Some(request) = self.shared.next_part(&mut self.chunks).await? else { return Ok(None) };
        if self.import.is_none() {
            self.import = Some(import_context(&self.shared, &self.connection, request.context)?);
            // A resumed import starts at its first unacknowledged chunk.
            self.next = request.chunk;
        }
        if request.chunk != self.next || !(1..MAX_CHUNK).contains(&request.chunk) {
            let expected = self.next.max(1);
            return Err(status::invalid(
                "chunk",
                api::RpcChunkOutOfOrder { expected, received: request.chunk },
            ));
        }
        self.next += 1;
        validate::import_chunk(&request.persons)?;
        let mut context = self.import.clone().expect("it was set from the first message");
        context.request_id = format!("{}/{}", context.request_id, request.chunk);
        Ok(Some(Chunk {
            shared: self.shared.clone(),
            connection: self.connection.clone(),
            context,
            number: request.chunk,
            persons: request.persons,
        }))
    }
}

/// The context of an import, from its first message.
fn import_context(
    shared: &Shared,
    connection: &ConnectionContext,
    context: Option<RequestContext>,
) -> Result<RequestContext, Status> {
    let mut context = context.unwrap_or_default();
    validate::context_for_import(&context)?;
    let is_own = connection.caller.agency(&context).map(drop);
    let identified = is_own.and_then(|()| shared.identify_officer(connection, &mut context));
    identified.inspect_err(|why| {
        shared.record_mismatch(Method::PopulationRegistryImport, connection, &context, why);
    })?;
    Ok(context)
}

/// A chunk in progress.
struct Chunk {
    shared: Arc<Shared>,
    connection: Arc<ConnectionContext>,
    context: RequestContext,
    number: u64,
    persons: Vec<Person>,
}

impl Chunk {
    async fn run(self) -> Result<ImportResponse, Status> {
        let metrics = self.shared.metrics.clone();
        CallTimer::measure_part(&metrics, Method::PopulationRegistryImport, self.apply()).await
    }

    /// Leaves validation of the people to the state machine, which rejects them individually. One bad record therefore does not
    /// block the others, and a retry sends the same command.
    async fn apply(self) -> Result<ImportResponse, Status> {
        let deadline = deadline::after_ms(0, &self.shared.limits);
        let call = self.shared.admit_bulk(self.connection, Method::PopulationRegistryImport, deadline)?;
        let create = |person| Op::Create(CreatePerson { person: Some(person), accept_existing: true }.into());
        let writes = self.persons.into_iter().map(|person| Write { write: Some(create(person)) }).collect();
        let set = WriteSet { writes, atomicity: Atomicity::Each.into() };
        let (outcomes, revision) = write::decided(&call, self.context, command::Op::WriteSet(set)).await?;
        Ok(summary(outcomes, self.number, call.meta_of_write(revision, 0)))
    }
}

fn summary(outcomes: Vec<WriteOutcome>, chunk: u64, meta: ResponseMeta) -> ImportResponse {
    let mut answer = ImportResponse { meta: Some(meta), chunk, ..ImportResponse::default() };
    for (position, outcome) in (0..).zip(outcomes) {
        match outcome.outcome {
            Some(write_outcome::Outcome::Written(written)) if written.changed => answer.created += 1,
            Some(write_outcome::Outcome::Written(_)) => answer.existing += 1,
            Some(write_outcome::Outcome::Rejected(rejection)) => {
                answer.rejects.push(ImportReject { position, rejection: Some(rejection) });
            }
            None => {}
        }
    }
    answer
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{Rejection, Written};

    use super::*;

    #[test]
    fn summary_counts_created_existing_and_rejected_people() {
        let written = |changed| write_outcome::Outcome::Written(Written { changed, ..Written::default() });
        let rejected = write_outcome::Outcome::Rejected(Rejection::default());
        let outcomes = [written(true), rejected, written(false), written(true)]
            .map(|outcome| WriteOutcome { outcome: Some(outcome) });
        let answer = summary(outcomes.to_vec(), 7, ResponseMeta::default());
        assert_eq!((answer.chunk, answer.created, answer.existing), (7, 2, 1));
        assert_eq!(answer.rejects.iter().map(|reject| reject.position).collect::<Vec<_>>(), [1]);
    }

    #[test]
    fn longest_chunk_id_is_a_valid_request_id() {
        let longest = format!("{}/{}", "x".repeat(validate::IMPORT_ID_CHARS), MAX_CHUNK - 1);
        assert_eq!(longest.len(), validate::REQUEST_ID_CHARS);
    }
}
