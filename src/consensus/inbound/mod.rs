//! Handles the calls of other nodes that concern consensus. The node around this crate serves the
//! protocol, and has verified the sender and its permission before a call arrives here.
//!
//! | file | contents |
//! |---|---|
//! | this file | append streams, votes and leadership transfers |
//! | `append` | decoding append requests |
//! | `backlog` | receiving entries no faster than they are applied |
//! | `acknowledging` | comparing states before entries are acknowledged |
//! | `installing` | receiving and installing a snapshot |
//! | `reading` | the calls that precede another node's linearizable read |

mod acknowledging;
pub mod append;
mod backlog;
pub mod fuzz;
mod installing;
mod reading;

use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use dancu_proto::peer::{
    AppendDone, AppendRequest, AppendResponse, TransferLeaderRequest, TransferLeaderResponse, VoteRequest,
    VoteResponse, append_response,
};
use futures::future::ready;
use futures::{Stream, StreamExt, TryStreamExt};
use openraft::raft::{AppendError, AppendResult};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};

use self::acknowledging::PendingAppends;
use self::append::{AppendReader, Refusals};
use self::backlog::Backlog;
use self::installing::Offered;
use crate::context::Context;
use crate::engine::convert::{self, Malformed};
#[cfg(debug_assertions)]
use crate::engine::hooks;
use crate::engine::types::{TypeConfig, Vote};
use crate::peers::compression;
use crate::reads::Reader;
use crate::replication::Replication;
use crate::replication::receiving::Receiving;
use crate::writes::version::ClusterVersion;

/// The responses on a stream.
pub type ResponseStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// The handle for the calls of other nodes.
pub struct Inbound {
    context: Arc<Context>,
    reader: Reader,
    version: Arc<ClusterVersion>,
    replication: Replication,
    pub(crate) receiving: Receiving,
    /// The last offered snapshot, until its data arrives.
    offered: Mutex<Option<Offered>>,
    /// Append requests that were unreadable.
    refusals: Refusals,
    backlog: Backlog,
}

impl Inbound {
    pub(crate) fn new(
        context: Arc<Context>,
        reader: Reader,
        version: Arc<ClusterVersion>,
        replication: Replication,
        receiving: Receiving,
    ) -> Self {
        Self {
            context,
            reader,
            version,
            replication,
            receiving,
            offered: Mutex::default(),
            refusals: Refusals::default(),
            backlog: Backlog::default(),
        }
    }

    /// Passes the append requests of the node `from` to Raft until `end` is canceled, and returns
    /// the responses.
    pub fn append(
        self: &Arc<Self>,
        from: u64,
        requests: Streaming<AppendRequest>,
        end: CancellationToken,
    ) -> ResponseStream<AppendResponse> {
        let inbound = self.clone();
        let requests = requests.and_then(move |request| inbound.clone().admit_append(from, request));

        let reader = Arc::new(AppendReader::new(self.context.clone(), from, self.refusals.clone()));
        let pending = Arc::new(PendingAppends::default());
        let accept = {
            let reader = reader.clone();
            let pending = pending.clone();
            let context = self.context.clone();
            move |request| {
                let (request, mark) =
                    reader.read(request).filter(|(request, _)| context.history.accepts(request))?;
                acknowledging::prefetch(&context, &request);
                pending.add(request.vote, mark);
                #[cfg(debug_assertions)]
                hooks::message(&context.history, || hooks::Message::Received((&request).into()));
                Some(request)
            }
        };
        let requests = requests.scan((), move |(), request| ready(accept(request)));

        let inbound = self.clone();
        let responses = self.context.raft.stream_append(requests.take_until(end.cancelled_owned()));
        let responses = responses.then(move |response| {
            let inbound = inbound.clone();
            let pending = pending.clone();
            async move {
                let response = response.map_err(unavailable)?;
                pending
                    .acknowledge(&inbound.context, from, response.as_ref().ok().copied().flatten())
                    .await?;
                Ok(append_response(response, inbound.version.offered()))
            }
        });

        // Tell the leader why the remaining requests get no response.
        let refusal = futures::stream::once(async move { reader.refusal() });
        let responses = responses.chain(refusal.filter_map(|refusal| ready(refusal.map(Err))));

        // A node that stops serving acknowledges nothing more.
        let context = self.context.clone();
        Box::pin(responses.take_until(async move {
            tokio::select! {
                () = context.stopping.cancelled() => {}
                _ = context.fault.declared() => {}
            }
        }))
    }

    /// Waits until a request may be passed to Raft, and decompresses it.
    async fn admit_append(
        self: Arc<Self>,
        from: u64,
        request: AppendRequest,
    ) -> Result<AppendRequest, Status> {
        #[cfg(debug_assertions)]
        hooks::delay(hooks::Stage::Receive).await;
        self.replication.stalls.called_by(from);
        if request.vote.is_some_and(|vote| self.replication.stalls.has_withdrawn_from((vote.term, from))) {
            return Err(Status::unavailable("this node ignores its leader, and awaits an election"));
        }
        self.hold_entries(&request).await?;
        if request.max_part > 0 {
            self.replication.credit.limit_parts(request.max_part);
        }

        let request = compression::decompress(request)?;
        let bytes = request.entries.iter().map(Bytes::len).sum();
        let committed = self.context.log.committed().map(|id| id.index);
        self.backlog.admit(bytes, committed, self.context.state.watch()).await;
        Ok(request)
    }

    pub async fn vote(&self, request: &VoteRequest) -> Result<VoteResponse, Status> {
        let response =
            self.context.raft.vote(raft_vote_request(&self.context, request)?).await.map_err(unavailable)?;
        #[cfg(debug_assertions)]
        if response.vote_granted {
            let granted = || hooks::Message::Granted(convert::vote(&response.vote), request.last_log_id);
            hooks::message(&self.context.history, granted);
        }
        Ok(vote_response(&response))
    }

    pub async fn pre_vote(&self, request: &VoteRequest) -> Result<VoteResponse, Status> {
        self.replication.stalls.asked_for_pre_vote();
        let response = self.context.raft.pre_vote(raft_vote_request(&self.context, request)?).await;
        Ok(vote_response(&response.map_err(unavailable)?))
    }

    pub async fn transfer_leader(
        &self,
        request: &TransferLeaderRequest,
    ) -> Result<TransferLeaderResponse, Status> {
        let from = convert::required_vote(request.from_leader.as_ref()).map_err(|e| malformed(&e))?;
        let last = request.last_log_id.as_ref().map(convert::raft_log_id);
        let transfer = openraft::raft::TransferLeaderRequest::new(from, request.to_node_id, last);

        let response = self.context.raft.handle_transfer_leader(transfer).await.map_err(unavailable)?;
        Ok(TransferLeaderResponse { refused: response.err().map(|why| why.to_string()).unwrap_or_default() })
    }

    /// Records a request on an open stream, and repeats the checks whose result may have changed
    /// since it was opened.
    pub fn still_admitted(&self, from: u64) -> Result<(), Status> {
        self.replication.stalls.called_by(from);
        self.context.in_service().map_err(unavailable)?;
        if !self.context.is_member(from) {
            return Err(Status::permission_denied(format!(
                "node {from} is no longer a member of this cluster"
            )));
        }
        Ok(())
    }
}

fn unavailable(error: impl std::fmt::Display) -> Status {
    Status::unavailable(error.to_string())
}

fn malformed(error: &Malformed) -> Status {
    Status::invalid_argument(error.to_string())
}

fn append_response(result: AppendResult<TypeConfig>, version: u32) -> AppendResponse {
    use append_response::Result as Answer;
    let outcome = match result {
        Ok(log_id) => Answer::Done(AppendDone { log_id: log_id.as_ref().map(convert::log_id) }),
        Err(AppendError::Conflict { log_id, .. }) => Answer::Conflict(convert::log_id(&log_id)),
        Err(AppendError::HigherVote(vote)) => Answer::HigherVote(convert::vote(&vote)),
    };
    AppendResponse { result: Some(outcome), level: version }
}

fn raft_vote_request(
    context: &Context,
    request: &VoteRequest,
) -> Result<openraft::raft::VoteRequest<TypeConfig>, Status> {
    let vote = convert::required_vote(request.vote.as_ref()).map_err(|e| malformed(&e))?;

    // The request does not say which leader handed over, but its successor is a candidate in the
    // next term. This only lifts the lease, which no read relies on.
    let predecessor = context.log.vote().filter(|held| Some(held.term) == vote.leader_id.term.checked_sub(1));
    let predecessor = predecessor.map(|held| Vote::new_committed(held.term, held.node_id));

    Ok(openraft::raft::VoteRequest {
        vote,
        last_log_id: request.last_log_id.as_ref().map(convert::raft_log_id),
        leadership_transfer_from: predecessor.filter(|_| request.leadership_transfer),
    })
}

fn vote_response(response: &openraft::raft::VoteResponse<TypeConfig>) -> VoteResponse {
    VoteResponse {
        vote: Some(convert::vote(&response.vote)),
        granted: response.vote_granted,
        last_log_id: response.last_log_id.as_ref().map(convert::log_id),
    }
}
