//! Tests that forming a cluster and adding a node can be repeated, and what they reject.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use dancu_domain::level::HIGHEST;
use dancu_proto::cluster::{Member, NodeRole, NodeState, PromoteRequest, RemoveNodeRequest};
use dancu_proto::peer::admin_request::Op;
use dancu_proto::store::Lineage;
use dancu_runtime::config::{NodeConfig, Role};
use dancu_runtime::tls::authority::Authority;
use dancu_runtime::tls::{Principal, TrustDomain};
use tempfile::TempDir;
use tokio::time::Instant;

use crate::testing::cluster::{Cluster, deadline, eventually};
use dancu_consensus::Error;

async fn three_waiting() -> Cluster {
    Cluster::waiting(3, |_| ()).await
}

/// Does the first step of `init` for a node.
async fn assign_id(site: &Cluster, node: usize) {
    site.nodes[node].join("earlier".to_owned(), node as u64 + 1, Lineage::default()).await.unwrap();
}

/// Does all steps of `init` except for raising the cluster version.
async fn initialize(site: &Cluster) {
    for node in 0..3 {
        assign_id(site, node).await;
    }
    let voters: Vec<_> = site.nodes.iter().map(|node| node.member()).collect();
    site.nodes[0].replica().unwrap().membership.initialize(&voters).await.unwrap();
}

fn level(site: &Cluster) -> u32 {
    site.nodes.iter().map(|node| node.replica().unwrap().state.level()).max().unwrap()
}

#[track_caller]
fn assert_rejected<T: std::fmt::Debug>(result: Result<T, Error>, expected: &str) {
    let error = result.unwrap_err().to_string();
    assert!(error.contains(expected), "`{expected}` is missing in: {error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_init_succeeds_only_for_the_same_nodes() {
    let mut site = three_waiting().await;
    let formed = site.init(0, &[0, 1, 2]).await.unwrap();
    assert_eq!(site.init(0, &[0, 1, 2]).await.unwrap(), formed);
    assert_eq!(site.init(2, &[2, 0, 1]).await.unwrap(), formed);

    assert_rejected(site.init(0, &[0]).await, "voters differ from the listed nodes: c1 at");
    let new = site.start("c4", Role::Central).await;
    assert_rejected(site.init(0, &[0, 1, new]).await, "c4 has an empty data directory");
    assert_rejected(site.init(new, &[0, 1, 2]).await, "must contain the node that receives");
    site.add(site.address(new)).await.unwrap();
    assert_rejected(site.init(0, &[0, 1, new]).await, "voters differ");
    assert_eq!(site.init(0, &[0, 1, 2]).await.unwrap(), formed, "a learner makes no difference");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn init_never_forms_a_second_cluster_from_nodes_that_lost_their_disks() {
    let mut site = three_waiting().await;
    let (cluster_id, _) = site.init(0, &[0, 1, 2]).await.unwrap();
    let survivor = Some(format!("127.0.0.1:1, {}", site.address(2)));
    let wiped = site.start_with("c1", Role::Central, |config| config.known_peers = survivor).await;
    assert_rejected(site.init(wiped, &[wiped, 1, 2]).await, "`dancu cluster remove c1`");
    assert_rejected(site.init(0, &[wiped]).await, "already formed");
    assert_rejected(site.init(wiped, &[wiped]).await, &format!("holds the data of cluster {cluster_id}"));
    assert_rejected(site.add(site.address(wiped)).await, "`dancu cluster remove c1`");
    assert_eq!(site.nodes[wiped].about().cluster_id, "");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn init_continues_after_some_nodes_got_their_ids() {
    let site = three_waiting().await;
    assign_id(&site, 1).await;
    assert_eq!(site.init(0, &[0, 1, 2]).await.unwrap().0, "earlier");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn init_continues_after_raft_was_initialized() {
    let site = three_waiting().await;
    initialize(&site).await;
    assert_eq!(site.init(1, &[0, 1, 2]).await.unwrap().0, "earlier");
    assert_eq!(level(&site), HIGHEST);
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_init_does_not_end_a_hold_on_the_cluster_version() {
    let site = three_waiting().await;
    initialize(&site).await;
    site.nodes[1].replica().unwrap().version.hold(true).await.unwrap();
    site.init(1, &[0, 1, 2]).await.unwrap();
    assert_eq!(level(&site), 0);
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_inits_form_one_cluster() {
    let site = three_waiting().await;
    let all = [0, 1, 2];
    let results = tokio::join!(site.init(0, &all), site.init(1, &all), site.init(2, &all));
    let formed = site.init(0, &all).await.unwrap();
    let succeeded: Vec<_> = [results.0, results.1, results.2].into_iter().flatten().collect();
    assert!(!succeeded.is_empty() && succeeded.iter().all(|one| *one == formed), "{succeeded:?}");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_add_changes_nothing() {
    let mut site = three_waiting().await;
    site.init(0, &[0]).await.unwrap();
    let province = site.start("p1", Role::Provincial).await;
    // The operator need not spell the address as the node does.
    let address = site.address(province).replace("127.0.0.1", "localhost");
    let (first, second) = tokio::join!(site.add(address.clone()), site.add(address.clone()));
    let added = first.unwrap();
    assert_eq!(second.unwrap(), added);
    let membership = || site.nodes[0].replica().unwrap().membership_id();
    let before = membership();
    assert_eq!(site.add(address.clone()).await.unwrap(), added);
    assert_eq!(site.add(site.address(province)).await.unwrap(), added);
    assert_eq!(membership(), before);

    site.admin(Op::Remove(RemoveNodeRequest { node_id: added.node_id, ..Default::default() })).await.unwrap();
    assert_rejected(site.add(address).await, "was removed");
    site.init(1, &[1]).await.unwrap();
    assert_rejected(site.add(site.address(1)).await, "belongs to another cluster");
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_reports_a_role_that_differs_from_the_membership() {
    let mut site = three_waiting().await;
    let province = site.start("p1", Role::Provincial).await;
    for (position, is_changed) in [(0, false), (province, true)] {
        assign_id(&site, position).await;
        let node = &site.nodes[position];
        let member = Member { role: NodeRole::Central.into(), ..node.member() };
        node.replica().unwrap().membership.initialize(&[member]).await.unwrap();
        eventually(|| async { node.status().state() == NodeState::Leader }).await;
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
    let mut site = Cluster::empty();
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
    let mut site = Cluster::empty();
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
    let mut site = Cluster::empty();
    for is_enabled in [true, false] {
        let node = site.start_with("c1", Role::Central, |config| config.audit.enabled = is_enabled).await;
        site.init(node, &[node]).await.unwrap();
        let status = site.nodes[node].status();
        assert_eq!(status.problem.contains("audit.enabled"), !is_enabled, "{status:?}");
        assert_ne!(status.state(), NodeState::OutOfService);
    }
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn add_succeeds_when_repeated_after_the_key_command_failed() {
    let mut site = Cluster::formed(1, |_| ()).await;
    let key = site.directory.path().join("key");
    let provide = || std::fs::write(&key, "1".repeat(64)).unwrap();
    provide();
    let command = Some(vec!["cat".to_owned(), key.display().to_string()]);
    site.start_with("p1", Role::Provincial, |config| config.encryption.key_command = command).await;
    std::fs::remove_file(&key).unwrap();
    for _ in 0..2 {
        assert_rejected(site.add(site.address(1)).await, "key_command");
    }
    provide();
    assert_eq!(site.add(site.address(1)).await.unwrap().node_id, 2);
    site.ready().await;
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_has_just_died_is_not_promoted_into_the_quorum() {
    let mut site = Cluster::formed(1, |_| ()).await;
    site.start("c2", Role::Central).await;
    let node_id = site.add(site.address(1)).await.unwrap().node_id;
    site.ready().await;
    site.nodes[1].stop().await;
    site.admin(Op::Promote(PromoteRequest { node_id })).await.unwrap_err();
    assert_eq!(site.nodes[0].status().voter_change, None);
    site.nodes[0].stop().await;
}
