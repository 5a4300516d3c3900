//! Tests `dancu recover` after a quorum of the central nodes (the voters) is lost, along with their disks. A new cluster starts
//! from the data of the surviving central node, or from that of a provincial node (a learner).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::load::Ack;
use dancu::config::Role;
use dancu::proto::cluster::NodeState;
use dancu::proto::registry::{Person, PersonKey};
use dancu::sha256::{Sha256, hex};
use dancu_harness::people::citizen;
use dancu_harness::{Cluster, TIMEOUT, api, command, eventually};
use serde_json::Value;

/// `dancu recover` for a node, as run by an operator.
fn recover(cluster: &Cluster, i: usize, words: &[&str]) -> (i32, String, String) {
    let config = cluster.fleet.nodes[i].config_file().to_str().unwrap().to_owned();
    command::run([&["recover"][..], words, &["--config", &config]].concat())
}

fn json(ended: (i32, String, String)) -> Value {
    assert_eq!(ended.0, 0, "{}{}", ended.1, ended.2);
    serde_json::from_str(&ended.1).unwrap()
}

/// All files under a directory, with their content.
fn content(folder: &Path) -> BTreeMap<PathBuf, String> {
    let mut all = BTreeMap::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            all.extend(content(&path));
        } else {
            let digest = hex(&Sha256::digest(std::fs::read(&path).unwrap()));
            all.insert(path, digest);
        }
    }
    all
}

/// Starts a cluster of three central nodes and one provincial node. Also returns the writes that all of them have, and the uid
/// that one creation request returned.
async fn with_people() -> (Cluster, Vec<Ack>, u64) {
    let cluster = Cluster::start(3, 1).await;
    let load = cluster.load(2);
    assert!(load.advance(50, TIMEOUT).await);
    let acks = load.stop().await.unwrap();
    let uid = create_again(&cluster, 0).await;
    cluster.holds_exactly(&expected(&acks)).await;
    (cluster, acks, uid)
}

fn expected(acks: &[Ack]) -> Vec<(PersonKey, Person)> {
    let created = citizen(8_000_000);
    let own = (api::by_id(&created.personal_id), created);
    acks.iter().map(Ack::expected).chain([own]).collect()
}

/// Retries that creation with the same request id, and returns the person's uid.
async fn create_again(cluster: &Cluster, i: usize) -> u64 {
    let address = cluster.fleet.nodes[i].client_address();
    eventually("an answer to the creation", TIMEOUT, async || {
        let created = api::registry(&address).create_person(api::create("once", citizen(8_000_000))).await;
        created.ok()?.into_inner().written.map(|written| written.person_uid)
    })
    .await
}

/// Adds wiped nodes to the cluster of node `of`, and promotes the central ones.
async fn joined_by(cluster: &mut Cluster, of: usize, others: &[usize]) {
    for &i in others {
        cluster.node(i).wipe().unwrap();
        cluster.node(i).start().unwrap();
        cluster.node(i).wait_serving(TIMEOUT).unwrap();
        let peer = cluster.node(i).peer_address();
        let member = bootstrap::add(&cluster.only(of), &peer, TIMEOUT).await.unwrap();
        cluster.ready(i).await;
        if cluster.node(i).config().role == Role::Central {
            eventually("it to be promoted", TIMEOUT, async || {
                cluster.only(of).promote(member.node_id).await.ok()
            })
            .await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_recover_from_the_last_central_node() {
    let (mut cluster, acks, uid) = with_people().await;
    let left = 2;
    let receipt = tempfile::tempdir().unwrap();
    let receipt = receipt.path().join("receipt");
    let (address, shown) = (cluster.node(left).client_address(), receipt.to_str().unwrap().to_owned());
    let number = citizen(8_000_000).personal_id;
    let verify = ["verify", "-e", &address, "--id", &number, "--born", "1998-05-17", "--receipt", &shown];
    eventually("a receipt", TIMEOUT, async || (command::run(verify).0 == 0).then_some(())).await;

    let (code, _, error) = recover(&cluster, left, &["look"]);
    assert_eq!(code, 4, "{error}");
    assert!(error.contains("in use"), "{error}");
    for i in 0..4 {
        cluster.node(i).kill().unwrap();
    }
    let data = cluster.node(left).config().data_dir.clone();
    let before = content(&data);
    let found = json(recover(&cluster, left, &["look", "--json"]));
    assert_eq!(found["members"].as_array().unwrap().len(), 4, "{found}");
    let (code, _, error) = recover(&cluster, left, &["apply"]);
    assert_eq!(code, 2, "{error}");
    assert!(error.contains("--yes"), "{error}");
    assert_eq!(content(&data), before, "a look changes nothing");

    let recovered = json(recover(&cluster, left, &["apply", "--yes", "--json"]));
    assert_ne!(recovered["cluster_id"], found["cluster_id"]);
    let (code, _, error) = recover(&cluster, left, &["apply", "--yes"]);
    assert_eq!(code, 4, "{error}");
    assert!(error.contains("only voter"), "{error}");
    let after = json(recover(&cluster, left, &["look", "--json"]));
    assert_eq!(after["lineage"][0]["cluster_id"], found["cluster_id"]);
    assert_eq!(after["lineage"][0]["revision"], recovered["revision"]);

    cluster.restart(left).await;
    assert!(cluster.only(left).confirm_recovery().await.unwrap());
    cluster.holds_exactly(&expected(&acks)).await;
    assert_eq!(create_again(&cluster, left).await, uid, "the request was answered before");

    let status = cluster.only(left).status(false).await.unwrap();
    assert_eq!((status.nodes.len(), status.nodes[0].state()), (1, NodeState::Leader));
    joined_by(&mut cluster, left, &[0, 1, 3]).await;
    cluster.node(left).kill().unwrap();
    assert_eq!(create_again(&cluster, 0).await, uid, "any two of the three go on");
    cluster.restart(left).await;
    cluster.holds_exactly(&expected(&acks)).await;

    // Earlier signatures are still valid with the keys that any node publishes now.
    let http = cluster.node(0).config().http_listen.unwrap().to_string();
    let keys = receipt.with_extension("keys");
    let (code, published, error) = command::run(["receipt", "keys", &http]);
    assert_eq!(code, 0, "{error}");
    std::fs::write(&keys, published).unwrap();
    let (code, out, error) = command::run(["receipt", "verify", &shown, "--keys", keys.to_str().unwrap()]);
    assert_eq!(code, 0, "{out}{error}");
    for i in 0..4 {
        assert!(cluster.metric(i, "audit_closed") < 1.0, "node {i} records no accesses");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_recover_from_a_province() {
    let (mut cluster, acks, uid) = with_people().await;
    let left = cluster.named("province-1");
    for i in 0..4 {
        cluster.node(i).kill().unwrap();
    }
    let (code, _, error) = recover(&cluster, left, &["apply", "--yes"]);
    assert_eq!(code, 2, "{error}");
    assert!(error.contains("role = \"central\""), "{error}");
    let file = cluster.node(left).config_file().to_owned();
    let text = std::fs::read_to_string(&file).unwrap();
    let changed = text.replace("role = \"provincial\"", "role = \"central\"");
    assert_ne!(text, changed);
    std::fs::write(&file, changed).unwrap();

    json(recover(&cluster, left, &["apply", "--yes", "--json"]));
    cluster.restart(left).await;
    assert!(cluster.only(left).confirm_recovery().await.unwrap());
    assert_eq!(create_again(&cluster, left).await, uid);
    joined_by(&mut cluster, left, &[0, 1]).await;
    cluster.node(left).kill().unwrap();
    assert_eq!(create_again(&cluster, 1).await, uid, "the new ones go on without it");
    cluster.restart(left).await;
    cluster.holds_exactly(&expected(&acks)).await;
    cluster.assert_no_errors();
}
