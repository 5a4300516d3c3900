//! Tests the detection of an outdated copy of a node. There are two scenarios: a node's machine is rolled back to a disk image,
//! or a node's data directory is copied and both the original and the copy run. The cluster must detect and exclude the outdated
//! copy as soon as that copy contacts another node, and must lose no acknowledged write.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use dancu::config::NodeConfig;
use dancu::proto::cluster::{NodeState, NodeStatus};
use dancu::proto::registry::{Person, PersonKey};
use dancu_harness::command::dancu;
use dancu_harness::people::citizen;
use dancu_harness::{Cluster, TIMEOUT, api, eventually, image};

/// The error message of an outdated copy.
const OUTDATED: &str = "its data directory is an outdated copy";

/// Writes people through a node.
async fn write(cluster: &Cluster, through: usize, numbers: std::ops::Range<u32>) {
    let mut registry = api::registry(&cluster.fleet.nodes[through].client_address());
    for n in numbers {
        registry.create_person(api::create(&format!("copies-{n}"), citizen(n))).await.unwrap();
    }
}

fn people(count: u32) -> Vec<(PersonKey, Person)> {
    (0..count).map(|n| (api::by_id(&citizen(n).personal_id), citizen(n))).collect()
}

/// Starts a node and expects it to exit with [`OUTDATED`].
async fn leaves(cluster: &mut Cluster, victim: usize) {
    cluster.node(victim).start().unwrap();
    let node = cluster.node(victim);
    let status = eventually("the outdated copy to end", TIMEOUT, async || node.ended().unwrap()).await;
    assert!(!status.success(), "{status}");
    assert!(node.log_tail(1).contains(OUTDATED), "it says {:?}", node.log_tail(1));
    node.kill().unwrap();
}

/// The status of a node as seen by another one.
async fn seen_from(cluster: &Cluster, from: usize, of: &str) -> NodeStatus {
    let all = cluster.only(from).status(false).await.unwrap().nodes;
    all.into_iter().find(|node| node.member.as_ref().is_some_and(|member| member.name == of)).unwrap()
}

/// Starts a cluster with five people. Also returns the indexes of the leader, the node to be restored and the third node, and the
/// data directory of the node to be restored.
async fn with_people() -> (Cluster, [usize; 3], PathBuf) {
    let mut cluster = Cluster::start(3, 0).await;
    let leader = cluster.leader().await;
    let victim = (leader + 1) % 3;
    let data = cluster.node(victim).config().data_dir.clone();
    write(&cluster, leader, 0..5).await;
    (cluster, [leader, victim, (leader + 2) % 3], data)
}

fn put_back(data: &Path, image: &Path) {
    fs::remove_dir_all(data).unwrap();
    fs::rename(image, data).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_copies_voter_restored_from_an_image_is_excluded() {
    let (mut cluster, [leader, victim, third], data) = with_people().await;
    let kept = data.with_extension("kept");

    // An image of a stopped node, which then continues and acknowledges writes.
    cluster.node(victim).stop(TIMEOUT).unwrap();
    image::take(&data, &kept);
    cluster.restart(victim).await;
    cluster.node(third).kill().unwrap();
    write(&cluster, leader, 5..10).await;
    cluster.node(victim).kill().unwrap();
    put_back(&data, &kept);
    leaves(&mut cluster, victim).await;
    assert!(cluster.node(victim).log_tail(30).contains(" ERROR "));

    // The node must also exit after its next start, even if no node with newer data is running.
    cluster.node(leader).kill().unwrap();
    leaves(&mut cluster, victim).await;

    // The other nodes have all writes, continue, and report the problem.
    cluster.node(third).start().unwrap();
    cluster.restart(leader).await;
    cluster.ready(third).await;
    write(&cluster, third, 10..12).await;
    let name = cluster.node(victim).name().to_owned();
    let seen = seen_from(&cluster, leader, &name).await;
    assert_eq!(seen.state(), NodeState::OutOfService);
    assert!(seen.problem.contains(OUTDATED) && seen.problem.contains("add it again"), "{}", seen.problem);
    cluster.holds_exactly(&people(12)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_copies_image_of_a_running_voter_is_excluded() {
    let (mut cluster, [leader, victim, third], data) = with_people().await;
    let kept = data.with_extension("kept");
    cluster.ready(victim).await;

    // The image contains the node's latest incarnation, but the leader knows of later acknowledgments.
    image::take(&data, &kept);
    cluster.node(third).kill().unwrap();
    write(&cluster, leader, 5..10).await;
    cluster.node(victim).kill().unwrap();
    put_back(&data, &kept);
    leaves(&mut cluster, victim).await;

    cluster.restart(third).await;
    write(&cluster, third, 10..12).await;
    cluster.holds_exactly(&people(12)).await;
}

/// The configuration for a node that runs on a copy of another node's data directory, with different ports.
fn twin(of: &NodeConfig, data_dir: PathBuf) -> NodeConfig {
    let anywhere = |address: std::net::SocketAddr| (address.ip(), 0).into();
    NodeConfig {
        data_dir,
        client_listen: anywhere(of.client_listen),
        peer_listen: anywhere(of.peer_listen),
        http_listen: of.http_listen.map(anywhere),
        ..of.clone()
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_copies_copy_running_alongside_its_original_is_excluded() {
    let (mut cluster, [_, original, _], _) = with_people().await;
    let config = cluster.node(original).config().clone();
    // Copy a stopped node first, then a running one, whose copy contains the original's latest incarnation.
    for (round, stopped) in [true, false].into_iter().enumerate() {
        let copy = twin(&config, config.data_dir.with_extension(format!("copy-{round}")));
        if stopped {
            cluster.node(original).stop(TIMEOUT).unwrap();
        }
        image::take(&config.data_dir, &copy.data_dir);
        if stopped {
            cluster.restart(original).await;
        }
        let (file, log) = (copy.data_dir.with_extension("toml"), copy.data_dir.with_extension("txt"));
        fs::write(&file, toml::to_string(&copy).unwrap()).unwrap();
        let output = File::create(&log).unwrap();
        let mut command = dancu(["node", "--config", file.to_str().unwrap()]);
        let mut process = command.stdout(output.try_clone().unwrap()).stderr(output).spawn().unwrap();
        let status = eventually("the copy to end", TIMEOUT, async || process.try_wait().unwrap()).await;
        let said = fs::read_to_string(&log).unwrap();
        assert!(!status.success() && said.contains(OUTDATED), "{status}: {said}");
    }

    // The original is not affected.
    cluster.ready(original).await;
    let leader = cluster.leader().await;
    cluster.node(leader).kill().unwrap();
    write(&cluster, original, 5..10).await;
    cluster.restart(leader).await;
    cluster.holds_exactly(&people(10)).await;
    cluster.assert_no_errors();
}
