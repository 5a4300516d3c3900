//! Imports many people in a session of chunks. Each chunk is answered once it is durable.
//!
//! The server derives each chunk's request id from the import's id and the chunk's number. So a chunk that was applied
//! before a connection broke is answered from the request table, and no person is added twice.

use std::time::Duration;

use dancu_proto::registry::population_registry_client::PopulationRegistryClient;
use dancu_proto::registry::{ImportRequest, ImportResponse, Person, RequestContext};

use super::retry::Kind;
use super::session::{Exchange, Session};
use super::{Client, ClientError};

/// Time limit for the answer to a chunk on a live connection. A node answers within its own longest deadline, if only with an
/// error, and sending the whole window again would add to the load that makes it slow. Keepalive detects a dead node sooner.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A running import. Dropping it stops the import after the chunks already sent; running it again adds no person twice.
#[derive(Debug)]
pub struct ImportSession {
    context: RequestContext,
    chunks: Session<ImportRequest, ImportResponse>,
}

impl Client {
    /// Starts an import. The request id in the context names it: at most 28 characters, unique to this list of people,
    /// and the same if the list is imported again.
    pub fn import(&self, context: RequestContext) -> ImportSession {
        let exchange = Exchange {
            kind: Kind::Write,
            names: ("import", "chunk"),
            window: self.options.import_window,
            patience: TIMEOUT,
            counts_waiting: false,
            open: |client, channel, chunks| {
                Box::pin(send!(client, PopulationRegistryClient.import)(channel, chunks))
            },
            number: |answer| answer.chunk,
            failure: |_| None,
        };
        ImportSession { context, chunks: Session::new(self, exchange) }
    }
}

impl ImportSession {
    /// Sends the next chunk (1 to 1,000 people, 1 MiB in all). If the window is full, it first waits for answers, which
    /// it returns: none at first, usually one later on.
    ///
    /// # Errors
    /// As [`ImportSession::answer`].
    pub async fn send(&mut self, persons: Vec<Person>) -> Result<Vec<ImportResponse>, ClientError> {
        let (context, chunk) = (Some(self.context.clone()), self.chunks.next_number());
        self.chunks.push(ImportRequest { context, chunk, persons }).await
    }

    /// Waits for the answer to the oldest unanswered chunk; `None` when all are answered.
    ///
    /// # Errors
    /// The rejection of the whole chunk, or an unknown outcome if the client's deadline passed without an answer.
    /// Earlier chunks are safe, and importing again under the same request id adds no person twice.
    pub async fn answer(&mut self) -> Result<Option<ImportResponse>, ClientError> {
        self.chunks.answer().await
    }

    /// Waits for all outstanding answers, and ends the import.
    ///
    /// # Errors
    /// As [`ImportSession::answer`].
    pub async fn finish(self) -> Result<Vec<ImportResponse>, ClientError> {
        self.chunks.finish().await
    }
}
