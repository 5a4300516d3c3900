//! Implements openraft's network traits over gRPC.
//!
//! openraft creates a separate [`Network`] for each target node and each purpose:
//!
//! - Entries are pipelined on an append stream, which has its own connection and stays open until
//!   openraft drops it.
//! - Heartbeats use another stream that stays open. openraft treats each heartbeat as a separate
//!   call, but the stream saves the cost of setting up a call.
//! - Each vote request gets a new `Network`. These instances share one open connection to the
//!   target node, so that a vote request does not have to wait for a handshake.
//!
//! openraft never cancels a request in flight, not even when it stops. Timeouts and shutdown are
//! therefore enforced here.

use std::collections::VecDeque;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use dancu_defects::{self as defect, Defect};
use dancu_domain::level::VERSION_6;
use dancu_proto::cluster::{Member, NodeRole};
use dancu_proto::peer;
use futures::{Stream, StreamExt};
use openraft::OptionalSend;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{
    Backoff, NetBackoff, NetSnapshot, NetStreamAppend, NetTransferLeader, NetVote, RPCOption,
    RaftNetworkFactory,
};
use openraft::raft::{
    AppendEntriesRequest, AppendError, SnapshotResponse, TransferLeaderError, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use parking_lot::Mutex;
use prost::Message;
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status};

use super::Replication;
use crate::engine::convert::{self, Malformed};
#[cfg(debug_assertions)]
use crate::engine::hooks;
use crate::engine::types::{RaftSnapshot, TypeConfig, Vote};
use crate::peers::channel::{self, BULK_KEEP_ALIVE, Client, KEEP_ALIVE, To};
use crate::peers::persistent_stream::PersistentStream;
use crate::reads::leadership::AdvertisedCommit;
use crate::replication::commit_piggyback;
use crate::replication::mark;
use crate::replication::responses::{ResponseCheck, Sent};
use crate::replication::stream_end::{RESPONSE_TIMEOUT, until_purged, with_response_limit};
use crate::replication::supplier;
use dancu_store::storage::state::{Delivery, Snapshot};

/// A follower's response.
pub(crate) type AppendResult = Result<openraft::raft::AppendResult<TypeConfig>, RPCError<TypeConfig>>;

/// Creates the networks of this node.
pub struct NetworkFactory(pub Replication);

impl NetworkFactory {
    fn network(&self, target: u64, node: &Member, append_mode: AppendMode) -> Network {
        let Self(replication) = self;
        let is_provincial = node.role() == NodeRole::Provincial;
        let keep_alive = if is_provincial { BULK_KEEP_ALIVE } else { KEEP_ALIVE };
        let client = channel::client(replication.calls.me(), To::member(target, node), keep_alive)
            .map_err(|e| e.to_string());
        let urgent = replication.calls.urgent(node).map_err(|status| status.message().to_owned());
        let check = ResponseCheck::new(target, node);
        Network {
            target,
            member: node.clone(),
            client,
            urgent,
            append_mode,
            heartbeat_stream: None,
            is_reported: false,
            check,
            replication: replication.clone(),
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for NetworkFactory {
    type Network = Network;

    async fn new_client(&mut self, target: u64, node: &Member) -> Network {
        self.network(target, node, AppendMode::Streamed)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Member) -> Network {
        self.network(target, node, AppendMode::OneByOne)
    }
}

/// How a network sends append requests.
#[derive(Clone, Copy)]
enum AppendMode {
    /// Pipelined on one stream.
    Streamed,
    /// One at a time, for heartbeats.
    OneByOne,
}

/// The connection to one node.
pub struct Network {
    target: u64,
    member: Member,
    /// A dedicated connection, for entries.
    client: Result<Client, String>,
    /// The node's shared connection, for heartbeats and votes.
    urgent: Result<Client, String>,
    append_mode: AppendMode,
    /// The stream kept open between heartbeats.
    heartbeat_stream: Option<PersistentStream<peer::AppendRequest, peer::AppendResponse>>,
    /// Whether this network has reported that its node needs a snapshot. openraft uses it for all
    /// attempts.
    is_reported: bool,
    check: ResponseCheck,
    replication: Replication,
}

impl Network {
    fn client(&self) -> Result<Client, RPCError<TypeConfig>> {
        usable(&self.client)
    }

    fn urgent(&self) -> Result<Client, RPCError<TypeConfig>> {
        usable(&self.urgent)
    }

    /// Returns the client for a vote request, or an error if this node must not ask for votes.
    async fn vote_client(&self) -> Result<Client, RPCError<TypeConfig>> {
        // The other voters must first have told this node what they remember of it.
        self.replication.incarnations.compared().await;
        if self.replication.history.may_lead() && self.replication.stalls.refusal().is_none() {
            return self.urgent();
        }
        let why =
            "this node cannot lead: it lacks an entry that is known to be committed, or its disk is stalled";
        Err(RPCError::Unreachable(Unreachable::from_string(why)))
    }

    /// Opens an append stream, and returns the follower's responses.
    async fn replicate(
        &self,
        mut requests: impl Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    ) -> Result<BoxStream<'static, AppendResult>, RPCError<TypeConfig>> {
        let Some(first) = requests.next().await else { return Ok(Box::pin(futures::stream::empty())) };
        // A yielding leader must stay silent, and retries of a rejected or broken stream would act
        // as heartbeats.
        if self.replication.stalls.is_yielding() {
            return Err(RPCError::Unreachable(Unreachable::from_string("this leader yields")));
        }

        let mut client = self.client()?;
        let vote = convert::vote(&first.vote);
        let matched = first.prev_log_id.map(|id| id.index);
        let requests = futures::stream::iter([first]).chain(requests);
        if defect::has(Defect::AckBeforeCommit) {
            return Ok(premature_acks(client, requests, self.replication.advertised.clone()));
        }

        let requests = commit_piggyback::coalesce(requests, self.replication.read_indexes.watch(self.target));
        #[cfg(debug_assertions)]
        let requests = requests.then(hooks::sending);
        let sent = Arc::new(AtomicU64::new(0));
        let unanswered = Arc::new(Mutex::new(VecDeque::new()));
        let counter = sent.clone();
        let queue = unanswered.clone();
        let replication = self.replication.clone();
        let stream = self.replication.followers.open();
        let is_provincial = self.member.role() == NodeRole::Provincial;
        let sending = Arc::downgrade(&stream);
        let requests = requests.then(move |request| {
            counter.fetch_add(1, Ordering::Relaxed);
            queue.lock().push_back(Sent::entries(&request));
            let request = marked_request(&request, &replication);
            sending.upgrade().inspect(|it| it.sent(request.entries.iter().map(Bytes::len).sum()));
            let compressor = (is_provincial && replication.state.level() >= VERSION_6)
                .then(|| replication.compressor.clone());
            async move {
                match compressor {
                    Some(compressor) => compressor.compress(request).await,
                    None => request,
                }
            }
        });

        let call = response_of(client.append(requests));
        let responses = with_timeout(RESPONSE_TIMEOUT, &self.replication.stopping, call).await?;

        let check = self.check;
        let replication = self.replication.clone();
        let target = self.target;
        let responses = responses.map(move |response| {
            let response = response.map_err(|status| rpc_error(&status))?;
            replication.calls.offers.record(target, response.level);
            let response = append_result(response)?;
            let sent = unanswered.lock().pop_front();
            check.append(&replication, sent, &response)?;
            if let Ok(Some(id)) = &response {
                replication.incarnations.acknowledged(target, vote, convert::log_id(id));
            }
            if let Ok(matched) = &response {
                stream.acknowledged(matched.map_or(0, |id| id.index));
            }
            Ok(response)
        });

        let responses = with_response_limit(responses, sent);
        let responses = until_purged(responses, matched, self.replication.purge_upto.subscribe());
        Ok(Box::pin(responses.take_until(self.replication.stopping.clone().cancelled_owned())))
    }

    /// Warns once if a node that has followed this leader needs a snapshot.
    fn report_left_behind(&mut self, vote: &Vote) {
        let has_followed = self.check.acknowledged(&self.replication, vote).is_some();
        if has_followed && !std::mem::replace(&mut self.is_reported, true) {
            tracing::warn!(
                node = self.target,
                "a node is so far behind that the log entries it needs are purged: it gets a snapshot. A faster \
                 link, or a higher raft.catch_up_mb, lets it catch up"
            );
            self.replication.metrics.left_behind_total.inc();
        }
    }

    /// Sends a heartbeat on the persistent stream and waits for its response.
    async fn heartbeat(&mut self, request: AppendEntriesRequest<TypeConfig>) -> AppendResult {
        #[cfg(debug_assertions)]
        let request = hooks::sending(request).await;
        let sent = Sent::heartbeat(&request);
        let max_part = self.replication.credit.part();
        let request = peer::AppendRequest { max_part, ..marked_request(&request, &self.replication) };

        let exchanged = match self.heartbeat_stream.take() {
            Some(stream) => stream.exchange(request).await,
            None => {
                let mut client = self.urgent()?;
                PersistentStream::open(|requests| async move { client.append(requests).await }, request).await
            }
        };
        let (response, stream) = exchanged.map_err(|status| rpc_error(&status))?;

        self.replication.calls.offers.record(self.target, response.level);
        let response = append_result(response)?;
        self.check.append(&self.replication, Some(sent), &response)?;
        if response.is_ok() {
            // After a rejection the peer closes its side, so only a successful stream is kept.
            self.heartbeat_stream = Some(stream);
        }
        Ok(response)
    }
}

fn usable(client: &Result<Client, String>) -> Result<Client, RPCError<TypeConfig>> {
    client.clone().map_err(|why| RPCError::Unreachable(Unreachable::from_string(why)))
}

/// Awaits the response of a unary call.
async fn response_of<T>(
    call: impl Future<Output = Result<tonic::Response<T>, Status>>,
) -> Result<T, RPCError<TypeConfig>> {
    call.await.map(tonic::Response::into_inner).map_err(|status| rpc_error(&status))
}

/// Cancels a call when its timeout expires or this node stops.
async fn with_timeout<T>(
    limit: Duration,
    stopping: &CancellationToken,
    call: impl Future<Output = Result<T, RPCError<TypeConfig>>>,
) -> Result<T, RPCError<TypeConfig>> {
    match stopping.run_until_cancelled(tokio::time::timeout(limit, call)).await {
        Some(Ok(result)) => result,
        Some(Err(_)) => Err(rpc_error(&Status::unavailable("the peer did not respond in time"))),
        None => Err(rpc_error(&Status::unavailable("this node is stopping"))),
    }
}

/// Converts a failed call for openraft, which backs off from an unreachable node and retries at
/// once after other errors.
fn rpc_error(status: &Status) -> RPCError<TypeConfig> {
    match status.code() {
        Code::Unavailable | Code::FailedPrecondition | Code::PermissionDenied => {
            RPCError::Unreachable(Unreachable::new(status))
        }
        _ => RPCError::Network(NetworkError::new(status)),
    }
}

fn malformed(malformed: &Malformed) -> RPCError<TypeConfig> {
    RPCError::Network(NetworkError::new(malformed))
}

/// Converts a request. Every commit index sent to followers passes through here, also in
/// heartbeats.
fn append_request(
    request: &AppendEntriesRequest<TypeConfig>,
    advertised: &AdvertisedCommit,
) -> peer::AppendRequest {
    advertised.record(request.leader_commit.as_ref().map(|id| id.index));
    let entries = request.entries.iter().map(|entry| convert::entry(entry).encode_to_vec().into());
    peer::AppendRequest {
        vote: Some(convert::vote(&request.vote)),
        prev: request.prev_log_id.as_ref().map(convert::log_id),
        entries: entries.collect(),
        commit: request.leader_commit.as_ref().map(convert::log_id),
        ..peer::AppendRequest::default()
    }
}

/// Converts a request, and adds the hash of this node's state.
fn marked_request(
    request: &AppendEntriesRequest<TypeConfig>,
    replication: &Replication,
) -> peer::AppendRequest {
    #[cfg(debug_assertions)]
    hooks::message(&replication.history, || hooks::Message::Sent(request.into()));
    let mut converted = append_request(request, &replication.advertised);
    converted.state = mark::outgoing(&replication.agreement, converted.commit);
    converted
}

fn append_result(response: peer::AppendResponse) -> AppendResult {
    use peer::append_response::Result as Answer;
    Ok(match response.result {
        Some(Answer::Done(done)) => Ok(done.log_id.as_ref().map(convert::raft_log_id)),
        Some(Answer::Conflict(id)) => {
            Err(AppendError::Conflict { log_id: convert::raft_log_id(&id), hint: None })
        }
        Some(Answer::HigherVote(vote)) => Err(AppendError::HigherVote(convert::raft_vote(&vote))),
        None => return Err(malformed(&Malformed("append response"))),
    })
}

impl NetStreamAppend<TypeConfig> for Network {
    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, AppendResult>, RPCError<TypeConfig>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        Box::pin(async move {
            match self.append_mode {
                AppendMode::Streamed => self.replicate(input).await,
                AppendMode::OneByOne => {
                    let limit = option.hard_ttl();
                    let responses =
                        futures::stream::unfold((self, input), move |(network, mut input)| async move {
                            let request = input.next().await?;
                            let stopping = network.replication.stopping.clone();
                            let response = with_timeout(limit, &stopping, network.heartbeat(request)).await;
                            Some((response, (network, input)))
                        });
                    Ok(Box::pin(responses) as BoxStream<'s, AppendResult>)
                }
            }
        })
    }
}

/// The injected bug [`Defect::AckBeforeCommit`]: acknowledges each request as soon as it is sent,
/// and passes on only the follower's rejections.
fn premature_acks(
    mut client: Client,
    requests: impl Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + 'static,
    advertised: AdvertisedCommit,
) -> BoxStream<'static, AppendResult> {
    let (sender, responses) = tokio::sync::mpsc::unbounded_channel();
    let ack_sender = sender.clone();
    tokio::spawn(async move {
        let requests = requests.map(move |request| {
            let last = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
            let _ = ack_sender.send(Ok(Ok(last)));
            append_request(&request, &advertised)
        });
        match client.append(requests).await {
            Ok(responses) => {
                let mut responses = responses.into_inner();
                while let Some(response) = responses.next().await {
                    let response = response.map_err(|status| rpc_error(&status)).and_then(append_result);
                    if !matches!(response, Ok(Ok(_))) {
                        let _ = sender.send(response);
                    }
                }
            }
            Err(status) => drop(sender.send(Err(rpc_error(&status)))),
        }
    });
    Box::pin(tokio_stream::wrappers::UnboundedReceiverStream::new(responses))
}

fn vote_request(rpc: &VoteRequest<TypeConfig>) -> peer::VoteRequest {
    peer::VoteRequest {
        vote: Some(convert::vote(&rpc.vote)),
        last_log_id: rpc.last_log_id.as_ref().map(convert::log_id),
        leadership_transfer: rpc.leadership_transfer_from.is_some(),
    }
}

fn vote_response(response: &peer::VoteResponse) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
    let vote = convert::required_vote(response.vote.as_ref()).map_err(|e| malformed(&e))?;
    let last_log_id = response.last_log_id.as_ref().map(convert::raft_log_id);
    Ok(VoteResponse { vote, vote_granted: response.granted, last_log_id })
}

impl NetVote<TypeConfig> for Network {
    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let call = async { response_of(self.vote_client().await?.vote(vote_request(&rpc))).await };
        vote_response(&with_timeout(option.hard_ttl(), &self.replication.stopping, call).await?)
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let call = async { response_of(self.vote_client().await?.pre_vote(vote_request(&rpc))).await };
        vote_response(&with_timeout(option.hard_ttl(), &self.replication.stopping, call).await?)
    }
}

impl NetSnapshot<TypeConfig> for Network {
    type SnapshotData = Snapshot;

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        self.report_left_behind(&vote);
        let last = snapshot.meta.last_log_id;
        let delivery = Delivery::new(self.target, convert::vote(&vote), snapshot.snapshot);
        let receiver_vote = tokio::select! {
            biased;
            // The transfer continues without this leadership.
            closed = cancel => return Err(StreamingError::Closed(closed)),
            sent = supplier::send(&self.replication, &self.member, delivery) => sent.map_err(|status| rpc_error(&status))?,
        };

        let receiver_vote = convert::raft_vote(&receiver_vote);
        if receiver_vote != vote {
            self.check.require_voter(&self.replication)?;
        } else if let Some(last) = &last {
            self.replication.incarnations.acknowledged(
                self.target,
                convert::vote(&vote),
                convert::log_id(last),
            );
        }
        Ok(SnapshotResponse::new(receiver_vote))
    }
}

impl NetTransferLeader<TypeConfig> for Network {
    async fn transfer_leader(
        &mut self,
        req: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        let message = peer::TransferLeaderRequest {
            from_leader: Some(convert::vote(req.from_leader())),
            to_node_id: *req.to_node_id(),
            last_log_id: req.last_log_id().map(convert::log_id),
        };
        let mut client = self.urgent()?;
        let call = response_of(client.transfer_leader(message));
        let response = with_timeout(option.hard_ttl(), &self.replication.stopping, call).await?;
        Ok(match response.refused.as_str() {
            "" => Ok(()),
            _ => {
                Err(TransferLeaderError::LogNotFlushed { expected: req.last_log_id().copied(), actual: None })
            }
        })
    }
}

impl NetBackoff<TypeConfig> for Network {
    fn backoff(&self) -> Option<Backoff> {
        None
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::store;

    use super::*;

    #[test]
    fn every_append_request_notes_its_commit_index() {
        let id = |index| convert::raft_log_id(&store::LogId { term: 3, leader_id: 1, index });
        let request = |committed: Option<u64>| AppendEntriesRequest::<TypeConfig> {
            vote: Vote::new_committed(3, 1),
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: committed.map(id),
        };
        let advertised = AdvertisedCommit::default();
        append_request(&request(None), &advertised);
        assert_eq!(advertised.read_index(4), 4);
        let sent = append_request(&request(Some(9)), &advertised);
        assert_eq!((sent.commit.map(|id| id.index), advertised.read_index(4)), (Some(9), 9));
    }
}
