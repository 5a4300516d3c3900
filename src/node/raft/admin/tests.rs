//! Tests that forming a cluster and adding a node can be repeated, and what they reject.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use dancu_domain::level::HIGHEST;
use dancu_proto::cluster::{AddNodeRequest, Member, NodeRole, NodeState, RemoveNodeRequest};
use dancu_proto::peer::AdminRequest;
use dancu_proto::peer::admin_request::Op;
use dancu_proto::store::Lineage;
use dancu_runtime::config::{NodeConfig, Role};
use dancu_runtime::metrics::Metrics;
use dancu_runtime::tls::authority::Authority;
use dancu_runtime::tls::{Principal, TrustDomain};
use tempfile::TempDir;
use tokio::time::Instant;

use crate::raft::{Error, Node, leader};

fn deadline() -> Instant {
    Instant::now() + Duration::from_secs(60)
}

/// Nodes on loopback. The first three are the central nodes c1, c2 and c3.
struct Site {
    nodes: Vec<Arc<Node>>,
    directory: TempDir,
}

impl Site {
    fn empty() -> Self {
        Self { nodes: Vec::new(), directory: tempfile::tempdir().unwrap() }
    }

    async fn waiting() -> Self {
        let mut site = Self::empty();
        for name in ["c1", "c2", "c3"] {
            site.start(name, Role::Central, None).await;
        }
        site
    }

    /// Starts a node with an empty data directory, and returns its position.
    async fn start(&mut self, name: &str, role: Role, known_peers: Option<String>) -> usize {
        self.start_with(name, role, |config| config.known_peers = known_peers).await
    }

    async fn start_with(&mut self, name: &str, role: Role, change: impl FnOnce(&mut NodeConfig)) -> usize {
        let data = self.directory.path().join(self.nodes.len().to_string());
        let mut config = NodeConfig::loopback(name, role, &data);
        change(&mut config);
        self.nodes.push(Node::start(config, Arc::new(Metrics::new())).await.unwrap());
        self.nodes.len() - 1
    }

    fn address(&self, node: usize) -> String {
        self.nodes[node].member().peer_address
    }

    async fn init(&self, at: usize, listed: &[usize]) -> Result<(String, Vec<Member>), Error> {
        self.nodes[at].init(listed.iter().map(|node| self.address(*node)).collect(), deadline()).await
    }

    async fn add(&self, peer_address: String) -> Result<Member, Error> {
        let op = Some(Op::Add(AddNodeRequest { peer_address }));
        Ok(self.nodes[0].admin(AdminRequest { op }, deadline()).await?.added.unwrap())
    }

    /// Does the first step of `init` for a node.
    async fn assign_id(&self, node: usize) {
        self.nodes[node].join("earlier".to_owned(), node as u64 + 1, Lineage::default()).await.unwrap();
    }

    /// Does all steps of `init` except for raising the cluster version.
    async fn initialize(&self) {
        for node in 0..3 {
            self.assign_id(node).await;
        }
        let voters = self.nodes.iter().map(|node| (node.member().node_id, node.member()));
        let voters: std::collections::BTreeMap<_, _> = voters.collect();
        self.nodes[0].replica().unwrap().raft.initialize(voters).await.unwrap();
    }

    fn level(&self) -> u32 {
        self.nodes.iter().map(|node| node.replica().unwrap().state.level()).max().unwrap()
    }

    async fn stop(self) {
        for node in &self.nodes {
            node.stop().await;
        }
    }
}

#[track_caller]
fn assert_rejected<T: std::fmt::Debug>(result: Result<T, Error>, expected: &str) {
    let error = result.unwrap_err().to_string();
    assert!(error.contains(expected), "`{expected}` is missing in: {error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_init_succeeds_only_for_the_same_nodes() {
    let mut site = Site::waiting().await;
    let formed = site.init(0, &[0, 1, 2]).await.unwrap();
    assert_eq!(site.init(0, &[0, 1, 2]).await.unwrap(), formed);
    assert_eq!(site.init(2, &[2, 0, 1]).await.unwrap(), formed);

    assert_rejected(site.init(0, &[0]).await, "voters differ from the listed nodes: c1 at");
    let new = site.start("c4", Role::Central, None).await;
    assert_rejected(site.init(0, &[0, 1, new]).await, "c4 has an empty data directory");
    assert_rejected(site.init(new, &[0, 1, 2]).await, "must contain the node that receives");
    site.add(site.address(new)).await.unwrap();
    assert_rejected(site.init(0, &[0, 1, new]).await, "voters differ");
    assert_eq!(site.init(0, &[0, 1, 2]).await.unwrap(), formed, "a learner makes no difference");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn init_never_forms_a_second_cluster_from_nodes_that_lost_their_disks() {
    let mut site = Site::waiting().await;
    let (cluster_id, _) = site.init(0, &[0, 1, 2]).await.unwrap();
    let survivor = Some(format!("127.0.0.1:1, {}", site.address(2)));
    let wiped = site.start("c1", Role::Central, survivor).await;
    assert_rejected(site.init(wiped, &[wiped, 1, 2]).await, "`dancu cluster remove c1`");
    assert_rejected(site.init(0, &[wiped]).await, "already formed");
    assert_rejected(site.init(wiped, &[wiped]).await, &format!("holds the data of cluster {cluster_id}"));
    assert_rejected(site.add(site.address(wiped)).await, "`dancu cluster remove c1`");
    assert_eq!(site.nodes[wiped].about().cluster_id, "");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn init_continues_after_some_nodes_got_their_ids() {
    let site = Site::waiting().await;
    site.assign_id(1).await;
    assert_eq!(site.init(0, &[0, 1, 2]).await.unwrap().0, "earlier");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn init_continues_after_raft_was_initialized() {
    let site = Site::waiting().await;
    site.initialize().await;
    assert_eq!(site.init(1, &[0, 1, 2]).await.unwrap().0, "earlier");
    assert_eq!(site.level(), HIGHEST);
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_init_does_not_end_a_hold_on_the_cluster_version() {
    let site = Site::waiting().await;
    site.initialize().await;
    site.nodes[1].replica().unwrap().hold_level(true).await.unwrap();
    site.init(1, &[0, 1, 2]).await.unwrap();
    assert_eq!(site.level(), 0);
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_inits_form_one_cluster() {
    let site = Site::waiting().await;
    let all = [0, 1, 2];
    let results = tokio::join!(site.init(0, &all), site.init(1, &all), site.init(2, &all));
    let formed = site.init(0, &all).await.unwrap();
    let succeeded: Vec<_> = [results.0, results.1, results.2].into_iter().flatten().collect();
    assert!(!succeeded.is_empty() && succeeded.iter().all(|one| *one == formed), "{succeeded:?}");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_add_changes_nothing() {
    let mut site = Site::waiting().await;
    site.init(0, &[0]).await.unwrap();
    let province = site.start("p1", Role::Provincial, None).await;
    // The operator need not spell the address as the node does.
    let address = site.address(province).replace("127.0.0.1", "localhost");
    let (first, second) = tokio::join!(site.add(address.clone()), site.add(address.clone()));
    let added = first.unwrap();
    assert_eq!(second.unwrap(), added);
    let membership = || leader::membership_id(&site.nodes[0].replica().unwrap().raft);
    let before = membership();
    assert_eq!(site.add(address.clone()).await.unwrap(), added);
    assert_eq!(site.add(site.address(province)).await.unwrap(), added);
    assert_eq!(membership(), before);

    let op = Some(Op::Remove(RemoveNodeRequest { node_id: added.node_id }));
    site.nodes[0].admin(AdminRequest { op }, deadline()).await.unwrap();
    assert_rejected(site.add(address).await, "was removed");
    site.init(1, &[1]).await.unwrap();
    assert_rejected(site.add(site.address(1)).await, "belongs to another cluster");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_reports_a_role_that_differs_from_the_membership() {
    let mut site = Site::waiting().await;
    let province = site.start("p1", Role::Provincial, None).await;
    for (position, is_changed) in [(0, false), (province, true)] {
        site.assign_id(position).await;
        let node = &site.nodes[position];
        let member = Member { role: NodeRole::Central.into(), ..node.member() };
        let voters = std::collections::BTreeMap::from([(member.node_id, member)]);
        node.replica().unwrap().raft.initialize(voters).await.unwrap();
        let end = deadline();
        while node.status().state() != NodeState::Leader {
            assert!(Instant::now() < end, "{:?}", node.status());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        let status = node.status();
        assert_eq!(status.problem.contains("set role = \"central\""), is_changed, "{status:?}");
        assert_eq!(status.member.unwrap().role(), NodeRole::Central);
    }
    site.stop().await;
}

/// Creates a CA, and returns its directory and those of the certificates that it issues to these nodes.
fn certified<const N: usize>(names: [&str; N]) -> (TempDir, [PathBuf; N]) {
    let root = tempfile::tempdir().unwrap();
    let authority = Authority::init(root.path(), TrustDomain::Peers, 1000).unwrap();
    (root, names.map(|name| authority.issue(&Principal::node(name), &[], 100).unwrap()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn init_is_rejected_while_a_known_peer_answers_with_a_tls_error() {
    let ((_new, [central, fresh]), (_old, [stale])) = (certified(["c1", "p2"]), certified(["p1"]));
    let mut site = Site::empty();
    for (name, tls) in [("p1", stale), ("p2", fresh)] {
        site.start_with(name, Role::Provincial, |config| config.peer_tls = Some(tls)).await;
    }
    for (known, is_rejected) in [(0, true), (1, false)] {
        let settings = (Some(central.clone()), Some(site.address(known)));
        let change = |config: &mut NodeConfig| (config.peer_tls, config.known_peers) = settings;
        let node = site.start_with("c1", Role::Central, change).await;
        let formed = site.init(node, &[node]).await;
        assert_eq!(site.nodes[node].about().cluster_id.is_empty(), is_rejected, "{formed:?}");
        if is_rejected {
            assert_rejected(formed, "cannot be asked until TLS works");
        }
    }
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_reports_an_untrusted_certificate_that_open_connections_hide() {
    let names = ["c1", "c2", "c3"];
    let ((_old, folders), (_new, [renewed])) = (certified(names), certified(["c3"]));
    let mut site = Site::empty();
    for (name, tls) in names.into_iter().zip(&folders) {
        site.start_with(name, Role::Central, |config| config.peer_tls = Some(tls.clone())).await;
    }
    site.init(0, &[0, 1, 2]).await.unwrap();
    // Waits until the node gets a status from all three, with this many certificate problems.
    let reports = async |node: usize, expected: usize| {
        let end = deadline();
        loop {
            let all = site.nodes[node].cluster_status().await;
            let listeners: Vec<_> = all.iter().flat_map(|status| &status.certificates).collect();
            let problems = listeners.iter().filter(|it| !it.problem.is_empty()).count();
            if (listeners.len(), problems) == (3, expected) {
                break;
            }
            assert!(Instant::now() < end, "{listeners:?}");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    reports(0, 0).await;
    reports(2, 0).await;

    let both = [&folders[2], &renewed].map(|it| fs::read_to_string(it.join("authority.pem")).unwrap());
    fs::write(folders[2].join("authority.pem"), both.concat()).unwrap();
    for file in ["holder.key", "holder.pem"] {
        fs::copy(renewed.join(file), folders[2].join(file)).unwrap();
    }
    site.nodes[2].reload_certificates().await;
    reports(0, 1).await;
    reports(2, 2).await;
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_reports_a_node_without_an_audit_log() {
    let mut site = Site::empty();
    for is_enabled in [true, false] {
        let node = site.start_with("c1", Role::Central, |config| config.audit.enabled = is_enabled).await;
        site.init(node, &[node]).await.unwrap();
        let status = site.nodes[node].status();
        assert_eq!(status.problem.contains("audit.enabled"), !is_enabled, "{status:?}");
        assert_ne!(status.state(), NodeState::OutOfService);
    }
    site.stop().await;
}
