//! The server side of the [peer protocol](super). It checks the cluster, sender and receiver that each call specifies, and passes
//! the call to Raft.

mod acknowledging;
mod admission;
mod backlog;
mod forwarding;
mod installing;
mod reading;

use parking_lot::Mutex;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::ready;
use futures::{Stream, StreamExt, TryStreamExt};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::{AppendError, AppendResult, TransferLeaderRequest};
use prost::Message;
use tokio_util::sync::CancellationToken;
use tonic::codec::CompressionEncoding;
use tonic::{Request, Response, Status, Streaming};

use dancu_domain::level::{HIGHEST, LOWEST};
use dancu_proto::cluster::Member;
use dancu_proto::peer::peer_server::{Peer, PeerServer};
use dancu_proto::peer::{
    AdminRequest, AdminResponse, AdoptRequest, AdoptResponse, AnnounceRequest, AnnounceResponse, AppendDone,
    AppendRequest, AppendResponse, ConfirmRequest, ConfirmResponse, DrainRequest, DrainResponse,
    FenceRequest, FenceResponse, ForwardRequest, ForwardResponse, ForwardStreamRequest,
    ForwardStreamResponse, HoldLevelRequest, HoldLevelResponse, IdentifyRequest, IdentifyResponse,
    ListAuditLogsRequest, ListAuditLogsResponse, NodeStatusRequest, NodeStatusResponse, OfferSnapshotRequest,
    OfferSnapshotResponse, ReadAuditExcerptRequest, ReadAuditExcerptResponse, ReadAuditRequest,
    ReadAuditResponse, ReadIndexRequest, ReadIndexResponse, SendSnapshotResponse, SnapshotChunk,
    TransferLeaderResponse, VoteRequest, VoteResponse, append_response, snapshot_chunk,
};
use dancu_proto::store::Sender;
use dancu_runtime::cork::Corked;
use dancu_runtime::machine::Connection;

use self::acknowledging::PendingAppends;
use self::backlog::Backlog;
use self::installing::{hold_entries, install, supported};
use crate::raft::convert::{self, Malformed};
use crate::raft::error::Error;
#[cfg(test)]
use crate::raft::hooks;
use crate::raft::leader;
use crate::raft::node::Node;
use crate::raft::peer::append::{Reader, Refusals};
use crate::raft::peer::channel::MAX_MESSAGE_BYTES;
use crate::raft::peer::forward::Class;
use crate::raft::peer::progress::Progress;
use crate::raft::peer::{auth, compression, snapshot};
use crate::raft::replica::Replica;
use crate::raft::trust::{self, Rpc, Rule, Standing};
use crate::raft::types::{TypeConfig, Vote};
use crate::tasks::{audit_copies, draining};
use dancu_store::storage::state::{Incoming, Snapshot};

/// Bytes of entries in flight on one append stream.
const WINDOW_BYTES: u32 = 4 << 20;

/// The interval of keepalive pings on an idle connection. The timeout for the response is longer, because on a slow link a ping
/// is queued behind snapshot data.
const KEEP_ALIVE: Duration = Duration::from_secs(5);

/// Maximum number of canceled requests waiting to be read before the connection is closed. A node that resumes after a pause
/// finds everything that its peers have sent and canceled meanwhile. The default of 20 protects against untrusted clients,
/// whereas peers have certificates.
const MAX_CANCELED: usize = 10_000;

/// Serves peers until `end` is canceled. That also closes their append streams, which would otherwise never end.
pub async fn serve<I: Connection>(
    node: Arc<Node>,
    incoming: impl Stream<Item = io::Result<I>> + Send,
    end: CancellationToken,
) {
    let service = PeerServer::new(PeerService {
        node,
        offered: Mutex::default(),
        refusals: Refusals::default(),
        backlog: Arc::default(),
        end: end.clone(),
    })
    .send_compressed(CompressionEncoding::Gzip)
    .max_decoding_message_size(MAX_MESSAGE_BYTES)
    .max_encoding_message_size(MAX_MESSAGE_BYTES);
    let served = tonic::transport::Server::builder()
        .initial_stream_window_size(WINDOW_BYTES)
        .initial_connection_window_size(2 * WINDOW_BYTES)
        .http2_keepalive_interval(Some(KEEP_ALIVE))
        .http2_keepalive_timeout(Some(4 * KEEP_ALIVE))
        .http2_max_pending_accept_reset_streams(Some(MAX_CANCELED))
        .add_service(service)
        .serve_with_incoming_shutdown(incoming.map_ok(Corked::new), end.cancelled_owned());
    if let Err(error) = served.await {
        tracing::error!(%error, "the peer listener stopped");
    }
}

/// Has no effect.
#[deprecated = "openraft orders snapshots and entries itself"]
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Installing;

/// The responses on a stream.
type ResponseStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

struct PeerService {
    node: Arc<Node>,
    /// The last offered snapshot, until its data arrives.
    offered: Mutex<Option<Offered>>,
    /// Append requests that were unreadable.
    refusals: Refusals,
    backlog: Arc<Backlog>,
    /// Canceled when the node stops.
    end: CancellationToken,
}

/// An offered snapshot.
enum Offered {
    /// Its data has yet to arrive.
    Arriving(Box<Incoming>),
    /// This node already has the whole snapshot, because only the response to an earlier transfer was lost.
    Here(Snapshot),
}

impl Offered {
    fn id(&self) -> &str {
        match self {
            Offered::Arriving(incoming) => &incoming.manifest().id,
            Offered::Here(held) => &held.manifest().id,
        }
    }
}

fn not_ready(error: &Error) -> Status {
    Status::unavailable(error.to_string())
}

fn malformed(error: &Malformed) -> Status {
    Status::invalid_argument(error.to_string())
}

fn fatal(error: impl std::fmt::Display) -> Status {
    Status::unavailable(error.to_string())
}

fn append_response(result: AppendResult<TypeConfig>, level: u32) -> AppendResponse {
    use append_response::Result as Answer;
    let answer = match result {
        Ok(log_id) => Answer::Done(AppendDone { log_id: log_id.as_ref().map(convert::log_id) }),
        Err(AppendError::Conflict { log_id, .. }) => Answer::Conflict(convert::log_id(&log_id)),
        Err(AppendError::HigherVote(vote)) => Answer::HigherVote(convert::vote(&vote)),
    };
    AppendResponse { result: Some(answer), level }
}

fn raft_vote_request(
    replica: &Replica,
    request: &VoteRequest,
) -> Result<openraft::raft::VoteRequest<TypeConfig>, Status> {
    let vote = convert::required_vote(request.vote.as_ref()).map_err(|e| malformed(&e))?;
    // The request does not say which leader handed over, but its successor stands in the next term. This only lifts the lease,
    // which no read relies on.
    let predecessor = replica.log.vote().filter(|held| Some(held.term) == vote.leader_id.term.checked_sub(1));
    let predecessor = predecessor.map(|held| Vote::new_committed(held.term, held.node_id));
    Ok(openraft::raft::VoteRequest {
        vote,
        last_log_id: request.last_log_id.as_ref().map(convert::raft_log_id),
        leadership_transfer_from: predecessor.filter(|_| request.leadership_transfer),
    })
}

fn vote_response(response: &openraft::raft::VoteResponse<TypeConfig>) -> Response<VoteResponse> {
    Response::new(VoteResponse {
        vote: Some(convert::vote(&response.vote)),
        granted: response.vote_granted,
        last_log_id: response.last_log_id.as_ref().map(convert::log_id),
    })
}

#[tonic::async_trait]
impl Peer for PeerService {
    type AppendStream = ResponseStream<AppendResponse>;

    async fn append(
        &self,
        request: Request<Streaming<AppendRequest>>,
    ) -> Result<Response<Self::AppendStream>, Status> {
        let (replica, trust::Peer { id: from, .. }) = self.admit(Rpc::Append, &request).await?;
        let (receiver, backlog) = (replica.clone(), self.backlog.clone());
        let requests = request.into_inner().and_then(move |request| {
            let (receiver, backlog) = (receiver.clone(), backlog.clone());
            async move {
                #[cfg(test)]
                hooks::delay(hooks::Stage::Receive).await;
                receiver.stalls.called_by(from);
                hold_entries(&receiver, &request).await?;
                if request.max_part > 0 {
                    receiver.credit.limit_parts(request.max_part);
                }
                let request = compression::decompress(request)?;
                let bytes = request.entries.iter().map(Bytes::len).sum();
                backlog
                    .admit(bytes, receiver.log.committed().map(|id| id.index), receiver.state.watch())
                    .await;
                Ok(request)
            }
        });
        let reader = Arc::new(Reader::new(replica.clone(), from, self.refusals.clone()));
        let unanswered = Arc::new(PendingAppends::default());
        let (read, adding, receiver) = (reader.clone(), unanswered.clone(), replica.clone());
        let accept = move |request| {
            let (request, state) = read.read(request).filter(|(request, _)| receiver.accepts(request))?;
            acknowledging::prefetch(&receiver, &request);
            adding.add(request.vote, state);
            #[cfg(test)]
            hooks::message(&receiver, || hooks::Message::Received((&request).into()));
            Some(request)
        };
        let requests = requests.scan((), move |(), request| ready(accept(request)));
        let answers = replica.raft.stream_append(requests.take_until(self.end.clone().cancelled_owned()));
        let follower = replica.clone();
        let answers = answers.then(move |answer| {
            let (follower, unanswered) = (follower.clone(), unanswered.clone());
            async move {
                let answer = answer.map_err(fatal)?;
                unanswered.acknowledge(&follower, from, answer.as_ref().ok().copied().flatten()).await?;
                Ok(append_response(answer, follower.offered_level()))
            }
        });
        // Tell the leader why the remaining requests get no response.
        let refusal = futures::stream::once(async move { reader.refusal() });
        let answers = answers.chain(refusal.filter_map(|refusal| ready(refusal.map(Err))));
        // A node that stops serving acknowledges nothing more.
        let (stopping, fault) = (replica.stopping.clone(), replica.fault.clone());
        let answers = answers.take_until(async move {
            tokio::select! {
                () = stopping.cancelled() => {}
                _ = fault.declared() => {}
            }
        });
        Ok(Response::new(Box::pin(answers)))
    }

    async fn vote(&self, request: Request<VoteRequest>) -> Result<Response<VoteResponse>, Status> {
        let (replica, _) = self.admit(Rpc::Vote, &request).await?;
        let response =
            replica.raft.vote(raft_vote_request(&replica, request.get_ref())?).await.map_err(fatal)?;
        #[cfg(test)]
        if response.vote_granted {
            hooks::message(&replica, || {
                hooks::Message::Granted(convert::vote(&response.vote), request.get_ref().last_log_id)
            });
        }
        Ok(vote_response(&response))
    }

    async fn pre_vote(&self, request: Request<VoteRequest>) -> Result<Response<VoteResponse>, Status> {
        let (replica, _) = self.admit(Rpc::PreVote, &request).await?;
        let response =
            replica.raft.pre_vote(raft_vote_request(&replica, request.get_ref())?).await.map_err(fatal)?;
        Ok(vote_response(&response))
    }

    async fn transfer_leader(
        &self,
        request: Request<dancu_proto::peer::TransferLeaderRequest>,
    ) -> Result<Response<TransferLeaderResponse>, Status> {
        let (replica, _) = self.admit(Rpc::TransferLeader, &request).await?;
        let message = request.get_ref();
        let from = convert::required_vote(message.from_leader.as_ref()).map_err(|e| malformed(&e))?;
        let last = message.last_log_id.as_ref().map(convert::raft_log_id);
        let transfer = TransferLeaderRequest::new(from, message.to_node_id, last);
        let answer = replica.raft.handle_transfer_leader(transfer).await.map_err(fatal)?;
        let refused = answer.err().map(|why| why.to_string()).unwrap_or_default();
        Ok(Response::new(TransferLeaderResponse { refused }))
    }

    async fn offer_snapshot(
        &self,
        request: Request<OfferSnapshotRequest>,
    ) -> Result<Response<OfferSnapshotResponse>, Status> {
        let (replica, trust::Peer { id: from, .. }) = self.admit(Rpc::OfferSnapshot, &request).await?;
        let OfferSnapshotRequest { vote, manifest } = request.into_inner();
        let vote = convert::required_vote(vote.as_ref()).map_err(|e| malformed(&e))?;
        let manifest = manifest.ok_or_else(|| Status::invalid_argument("the offer has no manifest"))?;
        let is_deposed = vote < replica.raft.metrics().borrow_watched().vote;
        if is_deposed && !replica.receiving.continues(&manifest.id, replica.applied().unwrap_or(0)) {
            return Err(Status::failed_precondition("this node follows a later leader"));
        }
        supported(&replica, &manifest)?;
        let (id, files) = (manifest.id.clone(), manifest.files.len());
        // An installation may be in progress for a sender that lost its connection before the response.
        let _installed = replica.receiving.installing.lock().await;
        let held = replica.state.snapshot().filter(|held| held.manifest().id == manifest.id);
        let (have, offered) = if let Some(held) = held {
            (manifest.files.iter().map(|file| file.size).collect(), Offered::Here(held))
        } else {
            let state = replica.state.clone();
            let mut incoming = snapshot::blocking(move || state.receive(manifest)).await?;
            incoming.pace = snapshot::pace_for(replica.identity.node_id, &replica.state);
            let progress = Progress::new(incoming.manifest(), incoming.have());
            tracing::info!(
                from,
                snapshot = id,
                files,
                here = progress.said(),
                "another node offers a snapshot"
            );
            replica.receiving.begins(progress);
            (incoming.have().to_vec(), Offered::Arriving(Box::new(incoming)))
        };
        *self.offered.lock() = Some(offered);
        Ok(Response::new(OfferSnapshotResponse { have }))
    }

    async fn send_snapshot(
        &self,
        request: Request<Streaming<SnapshotChunk>>,
    ) -> Result<Response<SendSnapshotResponse>, Status> {
        let (replica, _) = self.admit(Rpc::SendSnapshot, &request).await?;
        let mut chunks = request.into_inner();
        let Some(snapshot_chunk::Part::Start(start)) = chunks.message().await?.and_then(|first| first.part)
        else {
            return Err(Status::invalid_argument("a snapshot stream must begin with its start"));
        };
        let offered = self.offered.lock().take();
        let offered = offered.filter(|offered| offered.id() == start.id);
        let offered = offered.ok_or_else(|| Status::failed_precondition("this snapshot was not offered"))?;
        let metrics = self.node.metrics();
        let count = |bytes: usize| {
            metrics.snapshot_received_bytes_total.inc_by(bytes as u64);
            if let Some(progress) = replica.receiving.add(bytes) {
                tracing::info!(snapshot = start.id, here = progress.said(), "receiving a snapshot");
            }
        };
        let vote = convert::required_vote(start.vote.as_ref()).map_err(|e| malformed(&e))?;
        let received = match offered {
            Offered::Arriving(incoming) => {
                Offered::Arriving(snapshot::receive(*incoming, chunks, count).await?.into())
            }
            here @ Offered::Here(_) => here,
        };
        // In its own task, so that a broken connection does not waste the whole transfer.
        let (installing, metrics) =
            (replica.receiving.installing.clone().lock_owned().await, metrics.clone());
        let installed = tokio::spawn(async move {
            let is_new = matches!(received, Offered::Arriving(_));
            let response = install(&replica, vote, received).await;
            metrics.snapshots_installed_total.inc_by(u64::from(is_new && response.is_ok()));
            drop(installing);
            response
        });
        installed.await.map_err(fatal)?.map(Response::new)
    }

    type ReadIndexStream = ResponseStream<ReadIndexResponse>;

    async fn read_index(
        &self,
        request: Request<Streaming<ReadIndexRequest>>,
    ) -> Result<Response<Self::ReadIndexStream>, Status> {
        let (replica, trust::Peer { id: from, .. }) = self.admit(Rpc::ReadIndex, &request).await?;
        let requests = request.into_inner().take_until(self.end.clone().cancelled_owned());
        let answers = requests.then(move |asked| {
            let replica = replica.clone();
            async move { reading::read_index(&replica, from, &asked?).await }
        });
        Ok(Response::new(Box::pin(answers)))
    }

    type ConfirmStream = ResponseStream<ConfirmResponse>;

    async fn confirm(
        &self,
        request: Request<Streaming<ConfirmRequest>>,
    ) -> Result<Response<Self::ConfirmStream>, Status> {
        let (replica, trust::Peer { id: from, .. }) = self.admit(Rpc::Confirm, &request).await?;
        let requests = request.into_inner().take_until(self.end.clone().cancelled_owned());
        let answers = requests.map(move |asked| reading::confirm(&replica, from, &asked?));
        Ok(Response::new(Box::pin(answers)))
    }

    type ForwardStreamStream = ResponseStream<ForwardStreamResponse>;

    async fn forward_stream(
        &self,
        request: Request<Streaming<ForwardStreamRequest>>,
    ) -> Result<Response<Self::ForwardStreamStream>, Status> {
        let (replica, trust::Peer { id: from, .. }) = self.admit(Rpc::ForwardStream, &request).await?;
        let class = Class::of(&request);
        let messages = request.into_inner().take_until(self.end.clone().cancelled_owned());
        Ok(Response::new(forwarding::serve(replica, (from, class), messages)))
    }

    async fn forward(&self, request: Request<ForwardRequest>) -> Result<Response<ForwardResponse>, Status> {
        let (replica, trust::Peer { id: from, .. }) = self.admit(Rpc::Forward, &request).await?;
        forwarding::one(&replica, from, request).await
    }

    async fn admin(&self, request: Request<AdminRequest>) -> Result<Response<AdminResponse>, Status> {
        let (replica, peer) = self.admit(Rpc::Admin, &request).await?;
        replica
            .authorize(&peer, Rule::of_admin(request.get_ref().op.as_ref()))
            .map_err(Status::permission_denied)?;
        if !replica.leads() {
            return Err(Status::failed_precondition("this node is not the leader"));
        }
        let operator =
            request.metadata().get_bin(auth::SENDER).and_then(|it| Sender::decode(it.to_bytes().ok()?).ok());
        match replica.lead_admin(request.get_ref(), &peer.vouching_for(operator)).await {
            Ok(Some(response)) => Ok(Response::new(response)),
            Ok(None) => Err(Status::failed_precondition("this node is no longer the leader")),
            Err(error) => {
                Ok(Response::new(AdminResponse { refused: error.to_string(), ..AdminResponse::default() }))
            }
        }
    }

    async fn adopt(&self, request: Request<AdoptRequest>) -> Result<Response<AdoptResponse>, Status> {
        let is_waiting = self.node.replica().is_err();
        if !is_waiting {
            self.authorize(Rpc::Adopt, &request)?;
        }
        let AdoptRequest { cluster_id, node_id, lineage, provincial_names } = request.into_inner();
        if node_id != 0 {
            let adopted = self.node.join(cluster_id, node_id, lineage.unwrap_or_default()).await;
            adopted.map_err(|error| Status::already_exists(error.to_string()))?;
            if is_waiting && let Ok(replica) = self.node.replica() {
                replica.trust.provincial_names.get_or_init(|| provincial_names);
            }
        }
        let (cluster_id, node_id) =
            self.node.identity.get().map(|it| (it.cluster_id.clone(), it.node_id)).unwrap_or_default();
        let lineage = self.node.replica().ok().map(|replica| replica.calls.me().lineage.as_ref().clone());
        Ok(Response::new(AdoptResponse {
            member: Some(Member { node_id, ..self.node.member() }),
            cluster_id,
            formed: self.node.formed(),
            lineage,
            lowest_level: Some(LOWEST),
            highest_level: Some(HIGHEST),
        }))
    }

    async fn hold_level(
        &self,
        request: Request<HoldLevelRequest>,
    ) -> Result<Response<HoldLevelResponse>, Status> {
        let (replica, trust::Peer { id: from, .. }) = self.admit(Rpc::HoldLevel, &request).await?;
        let hold = request.into_inner().hold;
        tracing::info!(from, hold, "an operator holds or releases the cluster version");
        let level = replica.hold_level(hold).await.map_err(fatal)?;
        Ok(Response::new(HoldLevelResponse { level }))
    }

    async fn read_audit(
        &self,
        request: Request<ReadAuditRequest>,
    ) -> Result<Response<ReadAuditResponse>, Status> {
        let (replica, trust::Peer { id: from, .. }) = self.admit(Rpc::ReadAudit, &request).await?;
        audit_copies::read_own(&replica, from, request.into_inner()).await.map(Response::new)
    }

    async fn list_audit_logs(
        &self,
        request: Request<ListAuditLogsRequest>,
    ) -> Result<Response<ListAuditLogsResponse>, Status> {
        let (replica, _) = self.admit(Rpc::ListAuditLogs, &request).await?;
        Ok(Response::new(audit_copies::list(&replica).await?.0))
    }

    async fn read_audit_excerpt(
        &self,
        request: Request<ReadAuditExcerptRequest>,
    ) -> Result<Response<ReadAuditExcerptResponse>, Status> {
        let (replica, peer) = self.admit(Rpc::ReadAuditExcerpt, &request).await?;
        let ReadAuditExcerptRequest { node_id, from, max_bytes } = request.into_inner();
        let rule = trust::Rule::of_excerpt(node_id == peer.id);
        replica.authorize(&peer, rule).map_err(Status::permission_denied)?;
        let excerpt = audit_copies::read(&replica, node_id, from, max_bytes).await?;
        Ok(Response::new(ReadAuditExcerptResponse { excerpt: Some(excerpt) }))
    }

    async fn drain(&self, request: Request<DrainRequest>) -> Result<Response<DrainResponse>, Status> {
        let (replica, _) = self.admit(Rpc::Drain, &request).await?;
        let ListAuditLogsResponse { logs, missing } = draining::stop_serving(&replica).await?.0;
        Ok(Response::new(DrainResponse { logs, missing }))
    }

    async fn identify(
        &self,
        request: Request<IdentifyRequest>,
    ) -> Result<Response<IdentifyResponse>, Status> {
        let (replica, peer) = self.authorize(Rpc::Identify, &request)?;
        let claimed = auth::claimed(request.metadata());
        replica.handle_identify(&peer, claimed, request.into_inner()).await.map(Response::new)
    }

    async fn node_status(
        &self,
        request: Request<NodeStatusRequest>,
    ) -> Result<Response<NodeStatusResponse>, Status> {
        if self.node.replica().is_ok() {
            self.authorize(Rpc::NodeStatus, &request)?;
        }
        Ok(Response::new(NodeStatusResponse { status: Some(self.node.status()) }))
    }

    async fn announce(
        &self,
        request: Request<AnnounceRequest>,
    ) -> Result<Response<AnnounceResponse>, Status> {
        let (replica, peer) = self.authorize(Rpc::Announce, &request)?;
        replica.in_service().map_err(|error| not_ready(&error))?;
        let removed = peer.standing == Standing::Removed;
        if let Some(member) = request.into_inner().member.filter(|_| !removed) {
            replica.handle_announcement(peer.id, member);
        }
        Ok(Response::new(AnnounceResponse { removed }))
    }

    async fn fence(&self, request: Request<FenceRequest>) -> Result<Response<FenceResponse>, Status> {
        // A node that waits for a cluster has no cluster that could have been replaced.
        let Ok(replica) = self.node.replica() else { return Ok(Response::new(FenceResponse::default())) };
        if request.get_ref().cluster_id != replica.identity.cluster_id {
            self.authorize(Rpc::Fence, &request)?;
        }
        let refused = replica.handle_fence(request.into_inner()).await?;
        Ok(Response::new(FenceResponse { refused }))
    }
}

/// Records a request on an open stream, and repeats the checks whose result may have changed since the stream was opened.
fn still_admitted(replica: &Replica, from: u64) -> Result<(), Status> {
    replica.stalls.called_by(from);
    replica.in_service().map_err(|error| not_ready(&error))?;
    match leader::is_member(&replica.raft, from) {
        true => Ok(()),
        false => Err(Status::permission_denied(format!("node {from} is no longer a member of this cluster"))),
    }
}
