//! Tests that a voter knows which members write a backup while they are down.

use std::sync::Arc;

use dancu_proto::cluster::{AddNodeRequest, RemoveNodeRequest};
use dancu_runtime::config::{BackupConfig, LimitsConfig, NodeConfig, Role};
use dancu_ui::cluster::{BackupHealth, Diagnosis};
use tokio::time::Instant;

use super::{Server, TIMEOUT, eventually};
use crate::raft::Node;

/// A public backup key. No test reads the backup, so its private key is not needed.
const BACKUP_KEY: &str = "dancu-backup-public-f09f9261406a4fc80258037d339fb9a28d5aeb634410819d87b94283669d8378\
                          d6494e41d239bd8f193944380c2ab7e0bb9d5ca669b0347714a8ba61f8676ecda24cc2a4";

/// Starts a node as soon as its predecessor has released the data directory, and fixes its port for later starts.
async fn start(config: &mut NodeConfig) -> Arc<Node> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match Node::start(config.clone(), Arc::default()).await {
            Ok(node) => {
                config.peer_listen = node.member().peer_address.parse().unwrap();
                return node;
            }
            Err(error) => assert!(Instant::now() < deadline, "{error}"),
        }
        tokio::task::yield_now().await;
    }
}

async fn stop(node: Arc<Node>) {
    node.stop().await;
}

/// Waits until the voter's status and its metric agree with the expectation.
async fn reports(voter: &Node, health: BackupHealth, backup_nodes: u64) {
    eventually(|| async {
        BackupHealth::of(&voter.cluster_status().await) == health
            && voter.metrics().backup_nodes.get() == backup_nodes
    })
    .await;
}

/// Adds a provincial node that writes a backup, waits until the voter knows that, and stops the node.
async fn with_stopped_backup() -> (Server, NodeConfig, [tempfile::TempDir; 2]) {
    let server = Server::ready(LimitsConfig::default()).await;
    reports(&server.node, BackupHealth::Absent, 0).await;
    let [data, place] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut config = NodeConfig::loopback("node2", Role::Provincial, data.path());
    config.backup.to = Some(place.path().display().to_string());
    config.backup.key = Some(BACKUP_KEY.to_owned());
    // Nothing is archived during the test.
    config.backup.log_every_ms = 3_600_000;
    let writer = start(&mut config).await;
    server.admin().add_node(AddNodeRequest { peer_address: writer.member().peer_address }).await.unwrap();
    reports(&server.node, BackupHealth::Current, 1).await;
    stop(writer).await;
    reports(&server.node, BackupHealth::Stopped, 1).await;
    (server, config, [data, place])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_backup_is_reported_after_a_restart_until_its_node_reports_none() {
    let (server, mut writer, _directories) = with_stopped_backup().await;
    let mut config = NodeConfig::loopback("node1", Role::Central, server.folder.path());
    config.peer_listen = server.node.member().peer_address.parse().unwrap();
    let Server { node, channel, stop: stop_serving, serving, folder: _folder, .. } = server;
    drop((channel, stop_serving));
    serving.await.unwrap().unwrap();
    stop(node).await;

    let voter = start(&mut config).await;
    reports(&voter, BackupHealth::Stopped, 1).await;
    let line = Diagnosis::of(&voter.cluster_status().await).text;
    assert!(line.contains("BACKUP STOPPED on node2"), "{line}");

    writer.backup = BackupConfig::default();
    let writer = start(&mut writer).await;
    reports(&voter, BackupHealth::Absent, 0).await;
    stop(writer).await;
    stop(voter).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_node_no_longer_counts_as_a_stopped_backup() {
    let (server, _, _directories) = with_stopped_backup().await;
    server.admin().remove_node(RemoveNodeRequest { node_id: 2 }).await.unwrap();
    reports(&server.node, BackupHealth::Absent, 0).await;
    server.shutdown().await;
}
