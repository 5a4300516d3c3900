//! Tests that a voter knows which members write a backup while they are down.

use dancu_proto::cluster::RemoveNodeRequest;
use dancu_proto::peer::admin_request::Op;
use dancu_runtime::config::{BackupConfig, NodeConfig, Role};
use dancu_ui::cluster::{BackupHealth, Diagnosis};

use crate::raft::Node;
use crate::testing::cluster::{Cluster, eventually};

/// A public backup key. No test reads the backup, so its private key is not needed.
const BACKUP_KEY: &str = "dancu-backup-public-f09f9261406a4fc80258037d339fb9a28d5aeb634410819d87b94283669d8378\
                          d6494e41d239bd8f193944380c2ab7e0bb9d5ca669b0347714a8ba61f8676ecda24cc2a4";

/// Waits until the voter's status and its metric agree with the expectation.
async fn reports(voter: &Node, health: BackupHealth, backup_nodes: u64) {
    eventually(|| async {
        BackupHealth::of(&voter.cluster_status().await) == health
            && voter.metrics().backup_nodes.get() == backup_nodes
    })
    .await;
}

/// Adds a provincial node that writes a backup, waits until the voter knows that, and stops the node.
async fn with_stopped_backup() -> Cluster {
    let mut cluster = Cluster::formed(1, |_| ()).await;
    reports(&cluster.nodes[0], BackupHealth::Absent, 0).await;
    let place = cluster.directory.path().join("backup");
    std::fs::create_dir(&place).unwrap();
    let adjust = |config: &mut NodeConfig| {
        config.backup.to = Some(place.display().to_string());
        config.backup.key = Some(BACKUP_KEY.to_owned());
        // Nothing is archived during the test.
        config.backup.log_every_ms = 3_600_000;
    };
    let writer = cluster.start_with("node2", Role::Provincial, adjust).await;
    cluster.add(cluster.address(writer)).await.unwrap();
    reports(&cluster.nodes[0], BackupHealth::Current, 1).await;
    cluster.nodes[writer].stop().await;
    reports(&cluster.nodes[0], BackupHealth::Stopped, 1).await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_backup_is_reported_after_a_restart_until_its_node_reports_none() {
    let mut cluster = with_stopped_backup().await;
    cluster.nodes[0].stop().await;
    cluster.start_again(0).await;
    reports(&cluster.nodes[0], BackupHealth::Stopped, 1).await;
    let line = Diagnosis::of(&cluster.nodes[0].cluster_status().await).text;
    assert!(line.contains("BACKUP STOPPED on node2"), "{line}");

    cluster.configs[1].backup = BackupConfig::default();
    cluster.start_again(1).await;
    reports(&cluster.nodes[0], BackupHealth::Absent, 0).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_node_no_longer_counts_as_a_stopped_backup() {
    let cluster = with_stopped_backup().await;
    cluster.admin(Op::Remove(RemoveNodeRequest { node_id: 2, ..Default::default() })).await.unwrap();
    reports(&cluster.nodes[0], BackupHealth::Absent, 0).await;
    cluster.nodes[0].stop().await;
}
