//! Tries every RPC, command and administrative request with the certificates of a voter, a learner, a removed node and a stranger.

use std::fmt::Write as _;
use std::sync::Arc;

use bytes::Bytes;
use dancu_proto::cluster::{Member, NodeAssignment, RemoveNodeRequest, RestrictRequest};
use dancu_proto::peer::admin_request::Op as AdminOp;
use dancu_proto::peer::{ForwardRequest, IdentifyRequest, Remembered};
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AccessPolicy, Agency, ApplyPoliciesRequest, CreatePerson, LegalBasis, Operation, RequestContext, Write,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Lineage, LogId, NewReceiptKey, Sender, Vote};
use dancu_proto::{DESCRIPTORS, WRITE_LOG};
use dancu_runtime::config::{RaftConfig, Role};
use dancu_runtime::machine;
use dancu_runtime::tls::authority::Authority;
use dancu_runtime::tls::{Principal, Tls, TrustDomain};
use dancu_store::audit::record;
use dancu_store::storage::data_dir::Identity;
use dancu_testkit::people::citizen;
use dancu_testkit::raw::Raw;
use futures::FutureExt as _;
use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, Value};
use tonic::service::Interceptor as _;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Status};

use super::Rpc;
use super::forwarded::QueueShares;
use crate::host::replica::Replica;
use crate::testing::cluster::{Cluster, deadline, eventually};
use dancu_consensus::peers::auth::Claim;

/// Makes peer calls with any content to one node.
#[derive(Clone)]
pub struct Caller {
    id: u64,
    claim: Claim,
    channel: Channel,
}

impl Caller {
    pub fn new(from: &Identity, tls: Option<&Arc<Tls>>, to: &Member) -> Self {
        let endpoint = Endpoint::from_shared(format!("http://{}", to.peer_address)).unwrap();
        let channel = match tls {
            Some(tls) => tls.connect_to_peer(&endpoint, Some(&to.name)),
            None => machine::connect_lazy(&endpoint),
        };
        Self { id: from.node_id, claim: Claim::new(from, to.node_id, None), channel }
    }

    /// Sends one message, with further numeric headers.
    pub async fn call(
        &self,
        rpc: Rpc,
        message: Vec<u8>,
        headers: &[(&'static str, u64)],
    ) -> Result<(), Status> {
        let mut request =
            self.claim.clone().call(Request::new(()))?.map(|()| tokio_stream::once(Bytes::from(message)));
        for (name, value) in headers {
            request.metadata_mut().insert(*name, (*value).into());
        }
        let mut client = tonic::client::Grpc::new(self.channel.clone());
        client.ready().await.map_err(|error| Status::unknown(error.to_string()))?;
        let path = format!("/dancu.peer.v1.Peer/{}", rpc.name()).parse().unwrap();
        client.streaming(request, path, Raw).await?.into_inner().message().await.map(drop)
    }

    async fn may(&self, rpc: Rpc, message: Vec<u8>) -> bool {
        !self.call(rpc, message, &[]).await.is_err_and(|status| status.code() == Code::PermissionDenied)
    }

    async fn may_forward(&self, command: &Command) -> bool {
        self.may(
            Rpc::Forward,
            ForwardRequest { command: Some(command.encode_to_vec().into()) }.encode_to_vec(),
        )
        .await
    }
}

/// The agencies `HANOI`, `WARD` within it, `TWO` with another province, and `NATION`, which may all write.
pub fn agencies() -> Command {
    let policy = AccessPolicy {
        name: "write".to_owned(),
        law: "a law".to_owned(),
        purposes: vec!["*".to_owned()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        operations: [Operation::Create, Operation::SetStatus].map(Into::into).to_vec(),
        ..AccessPolicy::default()
    };
    let agency = |(id, provinces, communes): (&str, &str, &str)| Agency {
        agency_id: id.to_owned(),
        policies: vec![policy.name.clone()],
        provinces: provinces.split_whitespace().map(str::to_owned).collect(),
        communes: communes.split_whitespace().map(str::to_owned).collect(),
        calls_per_day: 1000,
        ..Agency::default()
    };
    let agencies = [("HANOI", "01", ""), ("WARD", "", "00070"), ("TWO", "01 79", ""), ("NATION", "", "")]
        .map(agency)
        .to_vec();
    let asked = ApplyPoliciesRequest { policies: vec![policy], agencies, ..ApplyPoliciesRequest::default() };
    Command { op: Some(Op::ApplyPolicies(asked)), ..Command::default() }
}

pub fn command_of(agency: &str, request_id: &str, op: Op) -> Command {
    let (agency_id, request_id) = (agency.to_owned(), request_id.to_owned());
    let context = Some(RequestContext { agency_id, request_id, ..RequestContext::default() });
    Command { context, op: Some(op), ..Command::default() }
}

fn create(agency: &str, number: u32) -> Command {
    let create = Kind::Create(CreatePerson { person: Some(citizen(number)), accept_existing: false }.into());
    command_of(agency, &number.to_string(), Op::Write(Write { write: Some(create) }))
}

/// The voters c1 and c2, the provinces `learner` and `removed`, and the central learner `unpromoted`, with the ids 1 to 5.
struct Site {
    cluster: Cluster,
    authority: Authority,
}

impl Site {
    async fn start() -> Self {
        let cluster = Cluster::empty();
        Authority::init(cluster.directory.path(), TrustDomain::Peers, 30).unwrap();
        let authority = Authority::open(cluster.directory.path(), TrustDomain::Peers).unwrap();
        let mut site = Self { cluster, authority };
        site.node("c1", Role::Central).await;
        site.cluster.init(0, &[0]).await.unwrap();
        site.leader().trust.set_client_tls();
        let others = [
            ("c2", Role::Central),
            ("learner", Role::Provincial),
            ("removed", Role::Provincial),
            ("unpromoted", Role::Central),
        ];
        for (name, role) in others {
            let address = site.node(name, role).await;
            site.cluster.add(address).await.unwrap();
        }
        site.cluster.ready().await;
        site.admin(AdminOp::Promote(dancu_proto::cluster::PromoteRequest { node_id: 2 })).await;
        site.admin(AdminOp::Remove(RemoveNodeRequest { node_id: 4, force: true, poll: false })).await;
        site.leader().write(agencies(), deadline()).await.unwrap();
        site
    }

    /// Starts a node, and returns its address.
    async fn node(&mut self, name: &str, role: Role) -> String {
        let directory = self.authority.ensure(&Principal::node(name), &[], 30).unwrap();
        let node = self.cluster.start_with(name, role, |config| {
            config.peer_tls = Some(directory);
            config.audit.enabled = false;
            // No election may move the leader, however busy the machine is.
            (config.raft.election_timeout_min_ms, config.raft.election_timeout_max_ms) = (30_000, 60_000);
        });
        let node = node.await;
        self.cluster.address(node)
    }

    async fn admin(&self, op: AdminOp) {
        self.cluster.admin(op).await.unwrap();
    }

    async fn restrict(&self) {
        self.admin(AdminOp::Restrict(RestrictRequest::default())).await;
    }

    fn leader(&self) -> &Replica {
        self.cluster.nodes[0].replica().unwrap()
    }

    /// Calls the node at the position `to` with the certificate of `name`.
    fn caller(&self, name: &str, node_id: u64, to: usize) -> Caller {
        let directory = self.authority.ensure(&Principal::node(name), &[], 30).unwrap();
        let identity = Identity { node_id, ..self.leader().identity.clone() };
        Caller::new(
            &identity,
            Some(&Arc::new(Tls::load(&directory, None).unwrap())),
            &self.cluster.nodes[to].member(),
        )
    }

    /// Who may send what, with a line for each message that the protocol defines.
    async fn matrix(&self) -> Vec<(String, Vec<bool>)> {
        // Calls go to the follower, where an accepted one has no effect. Commands go to the leader.
        let callers = |voter, to| {
            [voter, ("learner", 3), ("unpromoted", 5), ("removed", 4), ("stranger", 9)]
                .map(|(name, id)| self.caller(name, id, to))
        };
        self.cluster.nodes[1].replica().unwrap().reader.pass(deadline()).await.unwrap();
        let (mut rows, of_follower, of_leader) = (Vec::new(), callers(("c1", 1), 1), callers(("c2", 2), 0));
        let calls = Rpc::ALL.iter().map(|rpc| (rpc.name().to_owned(), *rpc, Vec::new()));
        let requests = cases("dancu.peer.v1.AdminRequest")
            .map(|(name, bytes)| (format!("Admin {name}"), Rpc::Admin, bytes));
        for (name, rpc, message) in calls.chain(requests) {
            let tried = of_follower.iter().map(|caller| caller.may(rpc, message.clone()));
            rows.push((name, futures::future::join_all(tried).await));
        }
        for (name, bytes) in cases("dancu.store.v1.Command") {
            let mut results = Vec::new();
            for caller in &of_leader {
                let mut op = Command::decode(&bytes[..]).unwrap().op.unwrap();
                match &mut op {
                    Op::AuditCheckpoint(own) => own.node_id = caller.id,
                    Op::ReceiptKey(own) => own.node_id = caller.id,
                    _ => {}
                }
                results.push(caller.may_forward(&command_of("NATION", "", op)).await);
            }
            rows.push((format!("Forward {name}"), results));
        }
        rows
    }
}

/// A message for each case of a message's oneof.
fn cases(message: &str) -> impl Iterator<Item = (String, Vec<u8>)> + use<> {
    let descriptor = DescriptorPool::decode(DESCRIPTORS).unwrap().get_message_by_name(message).unwrap();
    let fields: Vec<_> = descriptor.oneofs().next().unwrap().fields().collect();
    fields.into_iter().map(move |field| {
        let mut message = DynamicMessage::new(descriptor.clone());
        message.set_field(&field, Value::default_value_for_field(&field));
        (field.name().to_owned(), message.encode_to_vec())
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn every_message_is_tried_by_every_kind_of_node() {
    let site = Site::start().await;
    let before = site.matrix().await;
    site.restrict().await;
    let line = |cells: &[&str]| {
        format!("{:31}{:7}{:18}{:18}{:9}{}", cells[0], cells[1], cells[2], cells[3], cells[4], cells[5])
    };
    let mut found = line(&["", "voter", "province", "central learner", "removed", "stranger"]);
    for ((name, before), (_, after)) in before.into_iter().zip(site.matrix().await) {
        let cells = before.into_iter().zip(after).map(|results| match results {
            (true, true) => "yes",
            (true, false) => "until restricted",
            (false, false) => "-",
            (false, true) => "only restricted",
        });
        write!(found, "\n{}", line(&[name.as_str()].into_iter().chain(cells).collect::<Vec<_>>())).unwrap();
    }
    assert!(found == include_str!("matrix.txt").trim_end(), "matrix.txt differs from:\n{found}");
    site.cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn restricted_node_writes_only_for_its_agencies_and_is_named_in_the_record() {
    let site = Site::start().await;
    let (learner, state) = (site.caller("learner", 3, 0), &site.leader().state);
    assert!(learner.may_forward(&create("NOBODY", 1)).await);
    assert_eq!(
        state.applied().persons,
        0,
        "the policies apply although the command is not marked as licensed"
    );
    let refusals = site.cluster.nodes[0].status().refusals;
    assert!(
        matches!(&refusals[..], [it] if it.what == "writes for agency NOBODY" && !it.enforced),
        "{refusals:?}"
    );

    let own = NodeAssignment {
        node: "learner".to_owned(),
        provinces: vec!["01".to_owned()],
        ..NodeAssignment::default()
    };
    site.admin(AdminOp::Assign(own.clone())).await;
    site.restrict().await;
    let lie = Sender { caller: "operator hoa (admin)".to_owned(), node_id: 2, ..Sender::default() };
    assert!(learner.may_forward(&Command { sender: Some(lie), ..create("HANOI", 2) }).await);
    let (position, bytes) = state.write_records(0, usize::MAX).unwrap().records.pop().unwrap();
    let record = record::decode(&bytes, WRITE_LOG, position).unwrap();
    assert_eq!((record.via_node_id, record.caller.as_str(), record.persons.len()), (3, "agency HANOI", 1));
    for (agency, is_own) in [("WARD", true), ("TWO", false), ("NATION", false), ("NOBODY", false)] {
        assert_eq!(learner.may_forward(&create(agency, 3)).await, is_own, "{agency}");
    }
    assert!(!learner.may_forward(&command_of("NATION", "taken", Op::ReserveCalls(1))).await);
    let key = NewReceiptKey { node_id: 1, ..NewReceiptKey::default() };
    assert!(!learner.may_forward(&command_of("", "", Op::ReceiptKey(key))).await);

    site.admin(AdminOp::Assign(NodeAssignment { agencies: vec!["NATION".to_owned()], backup: true, ..own }))
        .await;
    assert!(
        learner.may_forward(&create("NATION", 4)).await && learner.may(Rpc::ListAuditLogs, Vec::new()).await
    );
    site.cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_voter_can_report_a_node_as_outdated() {
    let site = Site::start().await;
    let (vote, last) =
        (Vote { term: 1000, ..Vote::default() }, LogId { index: u64::MAX, ..LogId::default() });
    let remembered = Some(Remembered { incarnation: 0, vote: Some(vote), acknowledged: Some(last) });
    let request = IdentifyRequest { remembered, ..IdentifyRequest::default() }.encode_to_vec();
    for (name, id) in [("learner", 3), ("removed", 4), ("unpromoted", 5), ("stranger", 9), ("c2", 2)] {
        assert_eq!(site.leader().fault.what(), None, "before {name}");
        drop(site.caller(name, id, 0).call(Rpc::Identify, request.clone(), &[]).await);
    }
    assert!(site.leader().fault.is_declared());
    assert_eq!(site.leader().metrics.learner_rollback_reports_total.get(), 2);
    site.cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn node_without_a_quorum_follows_an_unknown_leader_but_never_a_province() {
    let site = Site::start().await;
    site.cluster.nodes[1].stop().await;
    let unknown = site.caller("c9", 9, 0);
    eventually(|| unknown.may(Rpc::Vote, Vec::new())).await;
    for name in ["learner", "removed"] {
        for id in [2, 3, 4, 5, 9] {
            assert!(!site.caller(name, id, 0).may(Rpc::Vote, Vec::new()).await, "{name} as node {id}");
        }
    }
    site.cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn province_that_poses_as_another_node_is_reported_until_it_is_removed() {
    let site = Site::start().await;
    for id in [2, 4, 9] {
        let caller = site.caller("learner", id, 0);
        site.leader().reader.pass(deadline()).await.unwrap();
        assert!(!caller.may(Rpc::Vote, Vec::new()).await);
    }
    let refusals = site.cluster.nodes[0].status().refusals;
    assert!(matches!(&refusals[..], [it] if it.node == "learner" && it.count == 3), "{refusals:?}");
    site.admin(AdminOp::Remove(RemoveNodeRequest { node_id: 3, force: true, poll: false })).await;
    assert_eq!(site.cluster.nodes[0].status().refusals, []);
    site.cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn new_node_chooses_neither_its_id_nor_its_role() {
    let mut site = Site::start().await;
    site.restrict().await;
    let address = site.node("removed", Role::Central).await;
    let refused = site.cluster.add(address).await.unwrap_err().to_string();
    assert!(refused.contains("name of a provincial node"), "{refused}");

    let address = site.node("new", Role::Provincial).await;
    let cluster_id = site.leader().identity.cluster_id.clone();
    site.cluster.nodes[6].join(cluster_id, u64::MAX, Lineage::default()).await.unwrap();
    let refused = site.cluster.add(address).await.unwrap_err().to_string();
    assert!(refused.contains("did not give it that id"), "{refused}");

    let node = "removed".to_owned();
    site.admin(AdminOp::WithdrawKeys(dancu_proto::cluster::WithdrawReceiptKeysRequest { node })).await;
    let refused = site.cluster.add(site.cluster.address(5)).await.unwrap_err().to_string();
    assert!(refused.contains("Choose a new name"), "{refused}");
    site.cluster.stop().await;
}

#[test]
fn node_gets_a_bounded_share_of_the_write_queue() {
    let (shares, write) = (QueueShares::new(&RaftConfig::default()), create("HANOI", 1));
    let mut held = Vec::new();
    for (node, command, bytes, expected) in [
        (1, &write, 100, 128),
        (2, &write, 4 << 20, 2),
        (3, &write, 60 << 20, 1),
        (4, &Command::default(), 0, 1),
    ] {
        let taken: Vec<_> =
            std::iter::from_fn(|| shares.take(node, command, bytes).now_or_never()?).take(1000).collect();
        assert_eq!(taken.len(), expected, "{bytes} bytes");
        held.push(taken);
    }
}
