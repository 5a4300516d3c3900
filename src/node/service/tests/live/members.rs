//! Tests that need a second node. They cover retrying an interrupted attempt to add a node, the calls that a node may make to
//! its peers, and a cluster in which one node has stopped.

use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::{AddNodeRequest, NodeState, RemoveNodeRequest, VoterChange};
use dancu_proto::peer::admin_request::Op;
use dancu_proto::peer::peer_client::PeerClient;
use dancu_proto::peer::{
    AdminRequest, AppendRequest, OfferSnapshotRequest, SnapshotChunk, TransferLeaderRequest, VoteRequest,
};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::verification_client::VerificationClient;
use dancu_proto::registry::{
    Attribute, BatchVerifyRequest, Claim, Gender, ReadPersonRequest, RequestContext, Subject, claim,
};
use dancu_proto::store::{AllocateNode, Command, Entry, LogId, Vote, command, reply};
use dancu_runtime::config::{LimitsConfig, NodeConfig, Role};
use futures::{poll, stream};
use prost::Message as _;
use tokio::time::Instant;
use tonic::transport::Channel;
use tonic::{Code, Status};
use tonic_health::pb::health_check_response::ServingStatus;

use super::{Server, eventually, key};
use crate::raft::{Error, Node, ReadMode};
use crate::testing::cluster::Cluster;
use dancu_consensus::peers::auth;

/// Starts another node beside a server. It waits for a cluster.
async fn waiting(server: &mut Server, name: &str, role: Role) -> Arc<Node> {
    let position = server.cluster.start(name, role).await;
    server.cluster.nodes[position].clone()
}

/// An interrupted request leaves an assigned id without a node. Found by the simulation.
#[tokio::test]
async fn interrupted_add_node_completes_on_retry() {
    let mut server = Server::ready(LimitsConfig::default()).await;
    let op = command::Op::AllocateNode(AllocateNode { name: "node2".to_owned() });
    let context = RequestContext { request_id: "broke-off".to_owned(), ..RequestContext::default() };
    let command = Command { context: Some(context), op: Some(op), ..Command::default() };
    let allocated = server.node.write(command, Instant::now() + Duration::from_secs(30)).await.unwrap();
    assert_eq!(allocated.reply, Some(reply::Reply::NodeId(2)));

    let node = waiting(&mut server, "node2", Role::Provincial).await;
    let request = || AddNodeRequest { peer_address: node.member().peer_address };
    let added = server.admin().add_node(request()).await.unwrap().into_inner().member.unwrap();
    assert_eq!(added.node_id, 3, "an id is given once");
    assert_ne!(node.status().state(), NodeState::Waiting);

    // A member's name cannot be reused.
    let other = waiting(&mut server, "node2", Role::Provincial).await;
    let request = AddNodeRequest { peer_address: other.member().peer_address };
    let refused = server.admin().add_node(request).await.unwrap_err();
    assert!(refused.message().contains("node 3 has this name"), "{refused}");
    node.stop().await;
    other.stop().await;
}

/// Otherwise the cluster would stay in joint consensus, and permanently need a quorum of both voter sets.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn unfinished_change_of_voters_is_completed() {
    let mut cluster = Cluster::formed(1, |_| ()).await;
    let second = cluster.start("c2", Role::Central).await;
    cluster.add(cluster.address(second)).await.unwrap();

    // The request is cancelled while its first entry waits for the new voter.
    cluster.nodes[second].stop().await;
    let leader = cluster.nodes[0].clone();
    let change = async || leader.replica().unwrap().membership.change([1, 2].into(), true).await.is_ok();
    tokio::select! {
        done = change() => panic!("a voter that does not run has agreed: {done}"),
        () = eventually(|| async { leader.status().voter_change.is_some() }) => {}
    }
    let expected = VoterChange { before: vec![1], after: vec![1, 2] };
    assert_eq!(leader.status().voter_change, Some(expected));

    cluster.start_again(second).await;
    let is_finished = |node: &Arc<Node>| node.status().voter && node.status().voter_change.is_none();
    eventually(|| async { cluster.nodes.iter().all(is_finished) }).await;
    cluster.stop().await;
}

/// Injects a fault into a node as soon as it has joined, so that it never votes.
async fn breaks_when_joining(node: &Node) {
    while node.replica().is_err() {
        tokio::task::yield_now().await;
    }
    node.replica().unwrap().fault.declare("its disk fails, for a test");
}

#[tokio::test]
async fn failed_init_names_the_missing_nodes() {
    let mut server = Server::waiting(LimitsConfig::default()).await;
    let node2 = waiting(&mut server, "node2", Role::Central).await;
    let node3 = waiting(&mut server, "node3", Role::Central).await;
    let all = [&server.node, &node2, &node3];
    let peer_addresses = all.map(|node| node.member().peer_address).to_vec();
    let init = server.node.init(peer_addresses, Instant::now() + Duration::from_secs(2));
    let (formed, (), ()) = tokio::join!(init, breaks_when_joining(&node2), breaks_when_joining(&node3));
    let refused = formed.unwrap_err();
    assert!(matches!(refused, Error::ClusterState(_)), "{refused:?}");
    let refused = refused.to_string();
    for part in ["have not elected a leader yet", "node2 at 127.0.0.1", "node3 at", "its disk fails"] {
        assert!(refused.contains(part), "`{part}` is missing in: {refused}");
    }
    node2.stop().await;
    node3.stop().await;
    server.shutdown().await;
}

/// ReadIndex rounds that continued after the node stopped would pass commit indexes to a terminated Raft instance, which logs
/// that as an error.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_node_sends_no_more_read_rounds() {
    let mut server = Server::ready(LimitsConfig::default()).await;
    let node = waiting(&mut server, "node2", Role::Provincial).await;
    let request = AddNodeRequest { peer_address: node.member().peer_address };
    server.admin().add_node(request).await.unwrap();
    let read = async || node.read(ReadMode::Linearizable, Instant::now() + Duration::from_secs(30)).await;
    read().await.expect("it takes part");
    node.stop().await;
    assert!(read().await.is_err(), "a stopped node still vouches for its state");
    server.shutdown().await;
}

/// The removed node never receives the entry that removes it. It learns of the removal by asking the other nodes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_node_refuses_at_once_with_the_reason() {
    let mut server = Server::ready(LimitsConfig::default()).await;
    let node = waiting(&mut server, "node2", Role::Provincial).await;
    let request = AddNodeRequest { peer_address: node.member().peer_address };
    let added = server.admin().add_node(request).await.unwrap().into_inner().member.unwrap();
    eventually(|| async { node.readiness().is_ok() }).await;
    assert_eq!(node.serves_stale(), Ok(()));

    // A read that waits for a leader ends as soon as the node learns of its removal.
    let read_timeout = Duration::from_secs(60);
    let reading = {
        let node = node.clone();
        tokio::spawn(async move {
            let begun = Instant::now();
            while node.read(ReadMode::Linearizable, Instant::now() + read_timeout).await.is_ok() {}
            begun.elapsed()
        })
    };
    server
        .admin()
        .remove_node(RemoveNodeRequest { node_id: added.node_id, ..Default::default() })
        .await
        .unwrap();
    assert!(reading.await.unwrap() < read_timeout, "the read went on until its deadline");
    eventually(|| async { node.readiness().is_err_and(|why| why.contains("removed from the cluster")) })
        .await;
    assert!(node.serves_stale().is_err());
    for mode in [ReadMode::Linearizable, ReadMode::BoundedStale(read_timeout), ReadMode::AtLeast(1)] {
        let refused = node.read(mode, Instant::now() + read_timeout).await.err();
        assert_eq!(refused, Some(Error::Removed));
    }
    let status = node.status();
    assert_eq!(status.state(), NodeState::OutOfService);
    assert!(status.problem.contains("removed from the cluster"), "{}", status.problem);
    let remove =
        AdminRequest { op: Some(Op::Remove(RemoveNodeRequest { node_id: 1, ..Default::default() })) };
    let refused = node.admin(remove, Instant::now() + read_timeout).await.unwrap_err();
    assert!(refused.to_string().contains("removed from the cluster"), "{refused}");
    node.stop().await;
    server.shutdown().await;
}

/// Otherwise a provincial node could depose the leader with a higher term, and write arbitrary entries.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn provincial_node_neither_leads_nor_votes() {
    let mut server = Server::ready(LimitsConfig::default()).await;
    let node = waiting(&mut server, "node2", Role::Provincial).await;
    let request = AddNodeRequest { peer_address: node.member().peer_address };
    let added = server.admin().add_node(request).await.unwrap().into_inner().member.unwrap();
    let address = format!("http://{}", server.node.member().peer_address);
    let channel = Channel::from_shared(address).unwrap().connect().await.unwrap();
    let answers = async |node_id| {
        let mut me = node.replica().unwrap().identity.clone();
        me.node_id = node_id;
        let mut peer = PeerClient::with_interceptor(channel.clone(), auth::Claim::new(&me, 1, None));
        let of = |answer: Result<(), Status>| answer.map_or_else(|refused| refused.code(), |()| Code::Ok);
        [
            of(peer.vote(VoteRequest::default()).await.map(drop)),
            of(peer.pre_vote(VoteRequest::default()).await.map(drop)),
            of(peer.transfer_leader(TransferLeaderRequest::default()).await.map(drop)),
            of(peer.append(stream::empty::<AppendRequest>()).await.map(drop)),
            of(peer.offer_snapshot(OfferSnapshotRequest::default()).await.map(drop)),
            of(peer.send_snapshot(stream::empty::<SnapshotChunk>()).await.map(drop)),
        ]
    };
    assert_eq!(answers(added.node_id).await, [Code::PermissionDenied; 6]);
    // The only voter knows that no unknown node can have been elected.
    server.node.read(ReadMode::Linearizable, Instant::now() + Duration::from_secs(30)).await.unwrap();
    assert_eq!(answers(9).await, [Code::PermissionDenied; 6]);
    node.stop().await;
    server.shutdown().await;
}

/// Sends entry 1001 from a leader of term 100, in a format that this release does not know.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unknown_entry_kind_stops_the_node_once_committed() {
    let mut server = Server::ready(LimitsConfig::default()).await;
    let voter = waiting(&mut server, "node2", Role::Central).await;
    server.admin().add_node(AddNodeRequest { peer_address: voter.member().peer_address }).await.unwrap();
    server.admin().promote(dancu_proto::cluster::PromoteRequest { node_id: 2 }).await.unwrap();
    let address = format!("http://{}", server.node.member().peer_address);
    let channel = Channel::from_shared(address).unwrap().connect().await.unwrap();
    let me = voter.replica().unwrap().identity.clone();
    let peer = PeerClient::with_interceptor(channel, auth::Claim::new(&me, 1, None));
    let id = |index| Some(LogId { term: 100, leader_id: 2, index });
    let refusal = async |entry: &[u8], term, committed| {
        let vote = Some(Vote { term, node_id: 2, committed: true });
        let entries = vec![entry.to_vec().into()];
        let request = AppendRequest {
            vote,
            prev: id(1000),
            entries,
            commit: id(committed),
            ..AppendRequest::default()
        };
        let mut answers = peer.clone().append(stream::iter([request])).await.unwrap().into_inner();
        let answer = answers.message().await;
        assert!(!matches!(answer, Ok(Some(_))), "it cannot be read");
        (answer.err(), server.node.status())
    };
    let newer = Entry { log_id: id(1001), payload: None }.encode_to_vec();
    // The last case is an entry of a former leader.
    for (entry, term, committed, why) in [
        (&b"garbage"[..], 100, 1001, "malformed entry"),
        (&newer[..], 100, 1000, "not committed"),
        (&newer[..], 0, 1001, "newer version"),
    ] {
        let (refused, status) = refusal(entry, term, committed).await;
        assert!(refused.is_some_and(|refused| refused.message().contains(why)), "{why}");
        assert_eq!(status.problem, "", "{why}");
    }
    let (_, status) = refusal(&newer[..], 100, 1001).await;
    assert!(status.problem.contains("newer version"), "{}", status.problem);
    assert_eq!(status.state(), NodeState::OutOfService);
    voter.stop().await;
    server.shutdown().await;
}

/// Without announcements, the log would sync for only a few responses at a time. The only symptom would be lower
/// throughput. Runs on one thread, so that requests are served in order.
#[tokio::test]
#[ignore = "slow"]
async fn running_lookup_is_announced_to_the_audit_log_unless_it_will_take_long() {
    let leader = Server::ready(LimitsConfig::default()).await;
    let provincial = |config: &mut NodeConfig| {
        "node2".clone_into(&mut config.name);
        config.role = Role::Provincial;
    };
    let server = Server::waiting_as(LimitsConfig::default(), provincial).await;
    let peer_address = server.node.member().peer_address;
    leader.admin().add_node(AddNodeRequest { peer_address }).await.unwrap();
    eventually(|| async { server.health("").await == Ok(ServingStatus::Serving) }).await;
    leader.shutdown().await;

    // Both wait for a leader that has stopped.
    let announced = || server.node.audit().unwrap().log().unwrap().announced();
    let person = Some(key(Key::PersonUid(1)));
    let gender = claim::Value::Gender(Gender::Male.into());
    let claim = Claim { attribute: Attribute::Gender.into(), value: Some(gender), ..Claim::default() };
    let subject = Subject { key: person.clone(), claims: vec![claim], ..Subject::default() };
    let batch = BatchVerifyRequest { subjects: vec![subject], ..BatchVerifyRequest::default() };
    let mut verification = VerificationClient::new(server.channel.clone());
    let mut batch = Box::pin(verification.batch_verify(batch));
    assert!(poll!(&mut batch).is_pending());
    server.health("").await.expect("it came on the same connection, behind the batch, and leaves no record");
    assert_eq!(announced(), 0);
    assert!(poll!(&mut batch).is_pending(), "the batch is under way");

    let request = ReadPersonRequest { key: person, ..ReadPersonRequest::default() };
    let mut registry = server.registry();
    let mut read = Box::pin(registry.read_person(request.clone()));
    assert!(poll!(&mut read).is_pending());
    eventually(|| async { announced() == 1 }).await;
    drop(read);
    eventually(|| async { announced() == 0 }).await;
    drop(batch);

    // Once a read has waited long for the voters, no sync waits for the next one.
    registry.read_person(request.clone()).await.unwrap_err();
    let mut read = Box::pin(registry.read_person(request));
    assert!(poll!(&mut read).is_pending());
    server.health("").await.unwrap();
    assert_eq!(announced(), 0);
    drop(read);
    server.shutdown().await;
}
