//! Bulk import of people as a stream of chunks. The server acknowledges each chunk once it is durable.
//!
//! Resending a chunk after a broken connection never adds a person twice. The server stores each chunk's result under a request
//! id that it derives from the import's id and the chunk's number. If the same chunk arrives again, the server returns the
//! stored result.

use std::time::Duration;

use dancu_proto::registry::population_registry_client::PopulationRegistryClient;
use dancu_proto::registry::{ImportRequest, ImportResponse, Person, RequestContext};

use super::retry::Kind;
use super::session::{Session, SessionSpec};
use super::{Client, ClientError};

/// Timeout for the response to a chunk on a live connection. It is long because an import yields to other work and to thin
/// links, and a node responds with an error if it makes no progress. Keepalive pings detect a dead node sooner.
const CHUNK_TIMEOUT: Duration = Duration::from_mins(15);

/// A running import. Dropping it stops the import after the chunks already sent; running it again adds no person twice.
#[derive(Debug)]
pub struct ImportSession {
    context: RequestContext,
    chunks: Session<ImportRequest, ImportResponse>,
}

impl Client {
    /// Starts an import. The request id in `context` identifies it: at most 28 characters, unique to this list of people, and the
    /// same if the list is imported again.
    pub fn import(&self, context: RequestContext) -> ImportSession {
        let spec = SessionSpec {
            kind: Kind::Write,
            names: ("import", "chunk"),
            window: self.options.import_window,
            response_timeout: CHUNK_TIMEOUT,
            wait_counts_toward_deadline: false,
            open: |client, channel, chunks| {
                Box::pin(send!(client, PopulationRegistryClient.import)(channel, chunks))
            },
            number: |answer| answer.chunk,
            failure: |_| None,
        };
        ImportSession { context, chunks: Session::new(self, spec) }
    }
}

impl ImportSession {
    /// Sends the next chunk (1 to 1,000 people, 1 MiB in total). If the window is full, waits for responses and returns them:
    /// none for the first chunks, then usually one per call.
    ///
    /// # Errors
    /// As [`ImportSession::answer`].
    pub async fn send(&mut self, persons: Vec<Person>) -> Result<Vec<ImportResponse>, ClientError> {
        let (context, chunk) = (Some(self.context.clone()), self.chunks.next_number());
        self.chunks.push(ImportRequest { context, chunk, persons }).await
    }

    /// Waits for the response to the oldest chunk in flight. Returns `None` if no chunk is in flight.
    ///
    /// # Errors
    /// The rejection of the whole chunk, or an unknown outcome if the client's deadline passed without a response.
    /// Earlier chunks are safe, and importing again under the same request id adds no person twice.
    pub async fn answer(&mut self) -> Result<Option<ImportResponse>, ClientError> {
        self.chunks.answer().await
    }

    /// Waits for all outstanding responses, and ends the import.
    ///
    /// # Errors
    /// As [`ImportSession::answer`].
    pub async fn finish(self) -> Result<Vec<ImportResponse>, ClientError> {
        self.chunks.finish().await
    }
}
