//! The client side of the peer protocol. It holds the connections to other members, and makes the
//! calls that do not go through openraft, such as ReadIndex requests, forwarded writes and status
//! requests.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use dancu_proto::cluster::{Member, NodeRole, NodeStatus};
use dancu_proto::peer::{
    AdminRequest, AdminResponse, AdoptRequest, AdoptResponse, AnnounceRequest, AnnounceResponse,
    ConfirmRequest, ConfirmResponse, HoldLevelRequest, IdentifyRequest, IdentifyResponse, NodeStatusRequest,
    ReadAuditRequest, ReadAuditResponse, ReadIndexRequest, ReadIndexResponse,
};
use dancu_proto::store::{Command, Reply, Sender};
use parking_lot::Mutex;
use prost::Message;
use tokio::time::Instant;
use tonic::codec::CompressionEncoding;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status};

use crate::error::ProposeError;
use crate::peers::auth;
use crate::peers::channel::{self, BULK_KEEP_ALIVE, CONNECT_TIMEOUT, Client, KEEP_ALIVE, Me, To};
use crate::peers::chunk_size::ChunkSize;
use crate::peers::clocks::Clocks;
use crate::peers::forward::{Class, Forwarder};
pub use crate::peers::forward::{LEADER_HINT, refusal};
use crate::peers::offers::Offers;
use crate::peers::persistent_stream::PersistentStream;
use crate::peers::round_trip::RoundTrips;

/// Timeout for a status request.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

/// Timeout for `Identify`. It allows for opening a connection to a distant node or over a busy
/// link.
const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for a call to a node outside the cluster.
pub const STRANGER_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for a node to start with its new identity, for which it runs its key command.
const ADOPT_TIMEOUT: Duration = Duration::from_secs(30);

/// The client for this node's calls to its peers. It keeps three connections to each peer, each
/// opened at its first call.
pub struct PeerCalls {
    me: Me,
    peers: Mutex<HashMap<(u64, String), Peer>>,
    last_responses: Mutex<BTreeMap<u64, LastResponse>>,
    /// The cluster versions that the members offer, taken from their responses to this node as the
    /// leader.
    pub offers: Offers,
    /// The voters' clocks, from their responses.
    pub clocks: Clocks,
    pub(crate) promotions: Promotions,
}

/// A voter's last response to a `Confirm` request from this node.
#[derive(Clone, Copy)]
pub(crate) struct LastResponse {
    pub at: Instant,
    pub waiting: Duration,
    /// The node for which the voter had voted. A leader has voted for itself.
    pub voted_for: Option<u64>,
}

impl LastResponse {
    /// Records a response that has just arrived.
    pub fn new(response: &ConfirmResponse) -> Self {
        let voted_for = response.vote.map(|vote| vote.node_id);
        Self { at: Instant::now(), waiting: Duration::from_millis(response.waiting_ms), voted_for }
    }
}

/// The learners that an operator is promoting, and has thereby declared trusted. One may have a
/// higher vote from an earlier promotion that was never committed, and could not catch up
/// otherwise.
#[derive(Default)]
pub(crate) struct Promotions(Mutex<BTreeMap<u64, Weak<()>>>);

impl Promotions {
    /// Trusts a node until the results of all calls for it are dropped.
    pub fn begin(&self, node: u64) -> Arc<()> {
        let mut handles = self.0.lock();
        let handle = handles.get(&node).and_then(Weak::upgrade).unwrap_or_default();
        handles.insert(node, Arc::downgrade(&handle));
        handle
    }

    pub fn contains(&self, node: u64) -> bool {
        self.0.lock().get(&node).is_some_and(|handle| handle.strong_count() > 0)
    }
}

/// The connections to a peer, and idle streams kept for the next request.
struct Peer {
    client: Client,
    forwarder: Option<Arc<Forwarder>>,
    read_index: Vec<PersistentStream<ReadIndexRequest, ReadIndexResponse>>,
    /// Only for heartbeats, votes and `confirm`, which are small messages that must not be queued
    /// behind others.
    urgent: Client,
    confirm: Vec<PersistentStream<ConfirmRequest, ConfirmResponse>>,
    round_trips: RoundTrips,
    /// Only for audit records and bulk writes, which may fill a slow link.
    bulk: Client,
    bulk_forwarder: Option<Arc<Forwarder>>,
    chunk_size: ChunkSize,
}

/// Keeps the stream for the next request. After a failure the other streams of the same connection
/// are dropped too.
fn put_back<Req, Res>(
    streams: &mut Vec<PersistentStream<Req, Res>>,
    result: Result<(Res, PersistentStream<Req, Res>), Status>,
) -> Result<Res, Status> {
    match result {
        Ok((response, stream)) => {
            streams.push(stream);
            Ok(response)
        }
        Err(status) => {
            streams.clear();
            Err(status)
        }
    }
}

/// A request with a timeout.
pub fn timed<T>(message: T, timeout: Duration) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(timeout);
    request
}

pub fn bad_address(error: &tonic::transport::Error) -> Status {
    Status::unavailable(format!("the member's address cannot be used: {error}"))
}

impl PeerCalls {
    /// Creates the client for calls from `me`.
    pub fn new(me: Me) -> Self {
        Self {
            me,
            peers: Mutex::default(),
            last_responses: Mutex::default(),
            offers: Offers::default(),
            clocks: Clocks::default(),
            promotions: Promotions::default(),
        }
    }

    /// This node as its peers see it.
    pub fn me(&self) -> &Me {
        &self.me
    }

    fn with_peer<T>(&self, member: &Member, f: impl FnOnce(&mut Peer) -> T) -> Result<T, Status> {
        let mut peers = self.peers.lock();
        let peer = match peers.entry((member.node_id, member.peer_address.clone())) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let to = To::member(member.node_id, member);
                let connect =
                    |keep_alive| channel::client(&self.me, to, keep_alive).map_err(|e| bad_address(&e));
                let mut bulk = connect(BULK_KEEP_ALIVE)?;
                if member.role() == NodeRole::Provincial {
                    bulk = bulk.accept_compressed(CompressionEncoding::Gzip);
                }
                entry.insert(Peer {
                    client: connect(KEEP_ALIVE)?,
                    forwarder: None,
                    read_index: Vec::new(),
                    urgent: connect(KEEP_ALIVE)?,
                    confirm: Vec::new(),
                    round_trips: RoundTrips::default(),
                    bulk,
                    bulk_forwarder: None,
                    chunk_size: ChunkSize::default(),
                })
            }
        };
        Ok(f(peer))
    }

    /// The connection for ordinary calls.
    #[doc(hidden)]
    pub fn to(&self, member: &Member) -> Result<Client, Status> {
        self.with_peer(member, |peer| peer.client.clone())
    }

    /// Makes a call with a short timeout and a small response.
    ///
    /// tonic starts a call's timeout only once it has a connection, and makes one attempt to
    /// connect for each waiting call in turn. This method's timeout allows for a single attempt,
    /// however many calls are waiting.
    #[doc(hidden)]
    pub async fn call<Req, Res, F: Future<Output = Result<Response<Res>, Status>>>(
        &self,
        member: &Member,
        message: Req,
        limit: Duration,
        send: impl FnOnce(Client, Request<Req>) -> F,
    ) -> Result<Res, Status> {
        let call =
            tokio::time::timeout(CONNECT_TIMEOUT + limit, send(self.to(member)?, timed(message, limit)));
        Ok(call.await.map_err(|_| Status::unavailable("the connection timed out"))??.into_inner())
    }

    /// The connection for heartbeats and votes. It is open before an election needs it, because the
    /// voters constantly call each other on it.
    ///
    /// # Errors
    /// When the member's address is invalid.
    pub fn urgent(&self, member: &Member) -> Result<Client, Status> {
        self.with_peer(member, |peer| peer.urgent.clone())
    }

    /// Closes the connections to removed members and former addresses.
    pub(crate) fn retain(&self, members: &[(Member, bool)]) {
        self.peers.lock().retain(|(id, address), _| {
            members.iter().any(|(member, _)| member.node_id == *id && member.peer_address == *address)
        });
    }

    /// The round-trip times to the responding voters, in ascending order.
    pub fn round_trips(&self) -> Vec<Duration> {
        self.distances().into_iter().map(|(round_trip, _)| round_trip).collect()
    }

    /// The round-trip times to the responding voters with their ids, in ascending order.
    pub fn distances(&self) -> Vec<(Duration, u64)> {
        let peers = self.peers.lock();
        let known = peers.iter().filter_map(|((id, _), peer)| Some((peer.round_trips.median()?, *id)));
        let mut known: Vec<_> = known.collect();
        known.sort_unstable();
        known
    }

    /// Each voter's last response to [`PeerCalls::confirm`].
    pub(crate) fn last_responses(&self) -> BTreeMap<u64, LastResponse> {
        self.last_responses.lock().clone()
    }

    /// Requests a confirmed read index from the leader. The caller applies the timeout. Canceling
    /// the request closes its stream.
    ///
    /// # Errors
    /// The stream's status. The caller must send a new request and never use an old response.
    pub async fn read_index(
        &self,
        leader: &Member,
        request: ReadIndexRequest,
    ) -> Result<ReadIndexResponse, Status> {
        let (mut client, idle_stream) =
            self.with_peer(leader, |peer| (peer.client.clone(), peer.read_index.pop()))?;
        let result = match idle_stream {
            Some(idle_stream) => idle_stream.exchange(request).await,
            None => {
                PersistentStream::open(|requests| async move { client.read_index(requests).await }, request)
                    .await
            }
        };
        self.with_peer(leader, |peer| put_back(&mut peer.read_index, result))?
    }

    /// Requests a voter's vote and, if `request.read` is set, its part of a quorum read. The caller
    /// applies the timeout, as for [`PeerCalls::read_index`].
    pub async fn confirm(&self, voter: &Member, request: ConfirmRequest) -> Result<ConfirmResponse, Status> {
        let (mut client, idle_stream) =
            self.with_peer(voter, |peer| (peer.urgent.clone(), peer.confirm.pop()))?;

        // A new connection takes several round trips, so its first call is not measured.
        let started = Instant::now();
        let is_open = idle_stream.is_some();
        let result = match idle_stream {
            Some(idle_stream) => idle_stream.exchange(request).await,
            None => {
                PersistentStream::open(|requests| async move { client.confirm(requests).await }, request)
                    .await
            }
        };

        if let Ok((response, _)) = &result {
            self.clocks.record(voter.node_id, response.clock_ms);
            self.last_responses.lock().insert(voter.node_id, LastResponse::new(response));
        }

        self.with_peer(voter, |peer| {
            if is_open && result.is_ok() {
                peer.round_trips.record(started.elapsed());
            }
            put_back(&mut peer.confirm, result)
        })?
    }

    /// Forwards a command to the leader, within `timeout`.
    ///
    /// # Errors
    /// Only a rejection by the leader itself guarantees that nothing was appended.
    pub async fn forward(
        &self,
        leader: &Member,
        command: &Command,
        timeout: Duration,
    ) -> Result<Reply, ProposeError> {
        self.forward_encoded(leader, Class::Interactive, command.encode_to_vec().into(), timeout).await
    }

    /// Like [`PeerCalls::forward`], for an encoded command.
    pub(crate) async fn forward_encoded(
        &self,
        leader: &Member,
        class: Class,
        command: Bytes,
        timeout: Duration,
    ) -> Result<Reply, ProposeError> {
        let forwarder = self.with_peer(leader, |peer| match class {
            Class::Interactive => Forwarder::current(&mut peer.forwarder, &peer.client, class),
            Class::Bulk => Forwarder::current(&mut peer.bulk_forwarder, &peer.bulk, class),
        });
        forwarder
            .map_err(|status| ProposeError::Unknown(status.message().to_owned()))?
            .forward(command, timeout)
            .await
    }

    /// Forwards an operator's request to the leader, within `timeout`.
    pub async fn admin(
        &self,
        leader: &Member,
        request: AdminRequest,
        timeout: Duration,
    ) -> Result<AdminResponse, Status> {
        self.admin_as(leader, request, &Sender::default(), timeout).await
    }

    /// Like [`PeerCalls::admin`], and names the operator for the audit trail.
    #[doc(hidden)]
    pub async fn admin_as(
        &self,
        leader: &Member,
        request: AdminRequest,
        by: &Sender,
        timeout: Duration,
    ) -> Result<AdminResponse, Status> {
        let mut request = timed(request, timeout);
        request.metadata_mut().insert_bin(auth::SENDER, MetadataValue::from_bytes(&by.encode_to_vec()));
        Ok(self.to(leader)?.admin(request).await?.into_inner())
    }

    /// Sets or releases a member's hold on the cluster version. Returns the highest version that
    /// the member then offers.
    ///
    /// # Errors
    /// The call's status; `UNIMPLEMENTED` from earlier versions.
    pub async fn hold_level(&self, member: &Member, hold: bool) -> Result<u32, Status> {
        let send = |mut client: Client, request| async move { client.hold_level(request).await };
        Ok(self.call(member, HoldLevelRequest { hold }, STATUS_TIMEOUT, send).await?.level)
    }

    /// Requests records of a member's audit log, within `timeout`. This method is here only because
    /// its path is part of the released API.
    pub async fn read_audit(
        &self,
        member: &Member,
        from: u64,
        timeout: Duration,
    ) -> Result<ReadAuditResponse, Status> {
        self.read_chunk(member, |mut client, max_bytes| async move {
            client.read_audit(timed(ReadAuditRequest { from, max_bytes }, timeout)).await
        })
        .await
    }

    /// Makes a call whose response is sized to the link.
    #[doc(hidden)]
    pub async fn read_chunk<T: Message, F: Future<Output = Result<Response<T>, Status>>>(
        &self,
        member: &Member,
        call: impl FnOnce(Client, u32) -> F,
    ) -> Result<T, Status> {
        let (client, max_bytes) =
            self.with_peer(member, |peer| (peer.bulk.clone(), peer.chunk_size.bytes()))?;
        let started = Instant::now();
        let response = call(client, max_bytes).await.map(Response::into_inner);

        self.with_peer(member, |peer| match &response {
            Ok(response) => peer.chunk_size.record(response.encoded_len(), started.elapsed()),
            Err(_) => peer.chunk_size = ChunkSize::default(),
        })?;
        response
    }

    /// Asks a member for its status.
    pub async fn status(&self, member: &Member) -> Result<NodeStatus, Status> {
        let send = |mut client: Client, request| async move { client.node_status(request).await };
        let response = self.call(member, NodeStatusRequest {}, STATUS_TIMEOUT, send).await?;
        response.status.ok_or_else(|| Status::internal("a response without a status"))
    }

    /// Exchanges incarnations with a member: see `membership::identify`.
    ///
    /// # Errors
    /// The call's status; `UNIMPLEMENTED` from earlier versions.
    pub async fn identify(
        &self,
        member: &Member,
        request: IdentifyRequest,
    ) -> Result<IdentifyResponse, Status> {
        let send = |mut client: Client, request| async move { client.identify(request).await };
        self.call(member, request, IDENTIFY_TIMEOUT, send).await
    }

    /// Sends this node's addresses to a voter, and asks whether this node is a member.
    ///
    /// # Errors
    /// The call's status; `UNIMPLEMENTED` from earlier versions.
    pub async fn announce(&self, voter: &Member, me: Member) -> Result<AnnounceResponse, Status> {
        let send = |mut client: Client, request| async move { client.announce(request).await };
        self.call(voter, AnnounceRequest { member: Some(me) }, STATUS_TIMEOUT, send).await
    }
}

/// Requests a node's description if `to` has no id, and otherwise assigns that identity to the
/// node. The receiver does not check the identification that other peer calls carry, so this also
/// works for nodes without a cluster.
///
/// # Errors
/// The call's status; `ALREADY_EXISTS` when the node has another identity.
pub async fn adopt(me: &Me, to: To<'_>, cluster_id: &str) -> Result<AdoptResponse, Status> {
    adopt_among(me, to, cluster_id, Vec::new()).await
}

/// Like [`adopt`], for a cluster with these provincial members.
pub(crate) async fn adopt_among(
    me: &Me,
    to: To<'_>,
    cluster_id: &str,
    provincial_names: Vec<String>,
) -> Result<AdoptResponse, Status> {
    let mut client = channel::client(me, to, KEEP_ALIVE).map_err(|e| bad_address(&e))?;
    let lineage = (to.id != 0 && !me.lineage.forks.is_empty()).then(|| me.lineage.as_ref().clone());
    let limit = if to.id == 0 { STRANGER_TIMEOUT } else { ADOPT_TIMEOUT };
    let request =
        AdoptRequest { cluster_id: cluster_id.to_owned(), node_id: to.id, lineage, provincial_names };
    Ok(client.adopt(timed(request, limit)).await?.into_inner())
}

#[cfg(test)]
mod tests {
    use dancu_store::storage::data_dir::Identity;

    use super::*;

    #[test]
    fn learner_is_trusted_until_its_last_promotion_ends() {
        let promotions = Promotions::default();
        let first = promotions.begin(4);
        drop(promotions.begin(4));
        assert!(promotions.contains(4));

        drop(first);
        assert!(!promotions.contains(4));
    }

    #[tokio::test(start_paused = true)]
    async fn calls_to_a_peer_that_drops_connection_attempts_time_out_together() {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = socket.local_addr().unwrap();
        // Linux drops connection attempts while the backlog is full.
        let _full = (socket.listen(0).unwrap(), std::net::TcpStream::connect(address).unwrap());
        let member = Member { node_id: 2, peer_address: address.to_string(), ..Member::default() };
        let identity = Identity { cluster_id: "cluster".to_owned(), node_id: 1, name: "one".to_owned() };
        let calls = PeerCalls::new(Me::new(identity, None));

        let started = Instant::now();
        let results = futures::future::join_all((0..20).map(|_| calls.status(&member))).await;
        assert_eq!(started.elapsed(), CONNECT_TIMEOUT + STATUS_TIMEOUT);
        // The first call gets the error of its own attempt to connect.
        assert!(
            results.into_iter().skip(1).all(|result| result.unwrap_err().code() == tonic::Code::Unavailable)
        );
    }
}
