//! Sample cluster states for the tests of the console's pages.

use std::time::{Duration, Instant};

use dancu_proto::cluster::{
    BackupStatus, CallCounters, CertificateStatus, LevelStatus, Member, NodeRole, NodeState, NodeStatus,
    RoundTrip,
};

use super::ClusterView;
use super::history::History;

/// The current time in the samples.
pub const NOW: u64 = 1_800_000_000_000;

const DAY: u64 = 86_400_000;

/// A healthy cluster of three central and 34 provincial nodes, after ten busy minutes.
pub fn country() -> ClusterView {
    let (begun, mut history) = (Instant::now(), History::default());
    for second in (0..=600).step_by(2) {
        history.record(&nodes(second), begun + Duration::from_secs(second), NOW - 600_000 + second * 1000);
    }
    let nodes = nodes(600);
    let distances = (1..=37).map(|node_id| (node_id, Duration::from_micros(node_id * 700))).collect();
    ClusterView { cluster_id: "c".to_owned(), nodes, distances, problem: None, seen_ms: NOW, history }
}

fn nodes(second: u64) -> Vec<NodeStatus> {
    (1..=37).map(|node_id| node(node_id, second)).collect()
}

fn node(node_id: u64, second: u64) -> NodeStatus {
    let is_central = node_id <= 3;
    let (role, name) = if is_central {
        (NodeRole::Central, format!("central-{node_id}"))
    } else {
        (NodeRole::Provincial, format!("province-{node_id:02}-thanh-pho"))
    };
    let state = match node_id {
        1 => NodeState::Leader,
        2 | 3 => NodeState::Follower,
        _ => NodeState::Learner,
    };
    let calls = second * (node_id * 97 + second);
    let certificate = |listener: &str| CertificateStatus {
        listener: listener.to_owned(),
        ends_ms: NOW + 200 * DAY,
        authority_ends_ms: NOW + 2000 * DAY,
        ..CertificateStatus::default()
    };
    NodeStatus {
        member: Some(Member {
            node_id,
            peer_address: format!("{name}.dancu.example:7002"),
            client_address: format!("{name}.dancu.example:7001"),
            name,
            role: role.into(),
        }),
        state: state.into(),
        voter: is_central,
        term: 7,
        leader_id: 1,
        last_log_index: 5000 + second,
        applied_index: 5000 + second - node_id % 3,
        revision: 4000 + second,
        chain_hash: "5f".repeat(32),
        version: "0.2.0".to_owned(),
        data_bytes: 8 << 30,
        disk_free_bytes: 60 << 30,
        disk_size_bytes: 100 << 30,
        certificates: vec![certificate("clients"), certificate("peers")],
        levels: Some(LevelStatus { level: 2, lowest: 0, highest: 2, held: false, rises_at_ms: 0 }),
        persons: 1_234_567,
        calls: Some(CallCounters {
            since_ms: NOW - 30 * DAY,
            verifications: calls * 9,
            reads: calls,
            writes: calls / 7,
            refused: calls / 90,
            failed: calls / 2000,
            connections: 12,
        }),
        round_trips: (1..=3).map(|to| RoundTrip { node_id: to, micros: 900 * to as u32 }).collect(),
        backup: (node_id == 4).then(|| BackupStatus {
            location: "s3://backup/dancu".to_owned(),
            newest_ms: NOW - 8000,
            gaps: 0,
            problem: String::new(),
        }),
        ..NodeStatus::default()
    }
}
