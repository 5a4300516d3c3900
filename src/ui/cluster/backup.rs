//! Determines the health of a cluster's backup from the status of its nodes.
//!
//! A node that is down cannot report on its backup. The voters therefore remember which members write one
//! (`NodeStatus.backup_node_ids`).

use dancu_proto::cluster::{NodeState, NodeStatus};

use super::diagnosis::id;

/// The health of a cluster's backup. If several nodes write a backup, the worst one counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum BackupHealth {
    /// Every backup is up to date.
    Current,
    /// A node reports that its backup is failing, late or incomplete.
    Failing,
    /// A node that writes a backup is down.
    Stopped,
    /// No node is configured to write a backup.
    Absent,
    /// No node is known to write a backup, but some nodes are down.
    Unknown,
}

impl BackupHealth {
    /// Judges the backup of the cluster that consists of these nodes.
    pub fn of(nodes: &[NodeStatus]) -> Self {
        if stopped(nodes).next().is_some() {
            Self::Stopped
        } else if failing(nodes).next().is_some() {
            Self::Failing
        } else if nodes.iter().any(|node| node.backup.is_some()) {
            Self::Current
        } else if nodes.is_empty() || nodes.iter().any(is_down) {
            Self::Unknown
        } else {
            Self::Absent
        }
    }

    /// The name in JSON output.
    pub fn word(self) -> &'static str {
        match self {
            Self::Current => "current",
            Self::Failing => "failing",
            Self::Stopped => "stopped",
            Self::Absent => "absent",
            Self::Unknown => "unknown",
        }
    }
}

/// The nodes that should write a backup, whether or not they are running.
pub fn writers(nodes: &[NodeStatus]) -> impl Iterator<Item = &NodeStatus> {
    let is_remembered = |node_id: u64| nodes.iter().any(|node| node.backup_node_ids.contains(&node_id));
    nodes.iter().filter(move |node| node.backup.is_some() || is_remembered(id(node)))
}

/// The nodes that should write a backup, and are down.
pub fn stopped(nodes: &[NodeStatus]) -> impl Iterator<Item = &NodeStatus> {
    writers(nodes).filter(|node| is_down(node))
}

/// The running nodes that report a problem with their backup.
pub fn failing(nodes: &[NodeStatus]) -> impl Iterator<Item = &NodeStatus> {
    let has_problem =
        |node: &NodeStatus| node.backup.as_ref().is_some_and(|backup| !backup.problem.is_empty());
    nodes.iter().filter(move |node| !is_down(node) && has_problem(node))
}

/// True if the node does not respond, has lost its data directory, or has stopped serving.
fn is_down(node: &NodeStatus) -> bool {
    matches!(node.state(), NodeState::Unspecified | NodeState::Waiting | NodeState::OutOfService)
}
