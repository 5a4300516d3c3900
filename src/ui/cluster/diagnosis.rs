//! Diagnoses a cluster from the status of its nodes, in one line. The line reports the most important problem of the nodes'
//! service and its remedy, and then one example of each other kind in the list of `problems`.
//!
//! Each diagnosis has a severity (`Finding` in the code), which determines the exit code of `dancu cluster status`:
//!
//! | severity | meaning | exit code |
//! |---|---|---|
//! | `Well` | There is no problem. | 0 |
//! | `Waiting` | The contacted node does not belong to a cluster yet. | 0 |
//! | `Trouble` | The cluster needs attention, but still accepts writes. | 0, or 1 if `--check` is given |
//! | `NoWrites` | The cluster cannot accept writes. | 3 |
//!
//! A cluster that is not configured to write a backup can be `Well`, because clusters for development have none. Its line says so.

#[cfg(test)]
mod tests;

use dancu_proto::cluster::{NodeRole, NodeState, NodeStatus, StallCause};
use dancu_runtime::config::StorageConfig;
use dancu_runtime::machine::{DiskSpace, now_ms};

use super::backup::BackupHealth;
use super::certificates;
use super::problems::{self, Problem};
use crate::language::{localize, tr};
use crate::m;

/// Severity of a diagnosis.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Finding {
    /// No problem.
    Well,
    /// The contacted node does not belong to a cluster yet.
    Waiting,
    /// There is a problem, but writes are possible.
    Trouble,
    /// No write can be acknowledged.
    NoWrites,
}

impl Finding {
    /// The name in JSON output.
    pub fn word(self) -> &'static str {
        match self {
            Self::Well => "well",
            Self::Waiting => "waiting",
            Self::Trouble => "trouble",
            Self::NoWrites => "no_writes",
        }
    }
}

/// A severity and its description.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diagnosis {
    /// The severity.
    pub finding: Finding,
    /// The problem and its remedy, in one line.
    pub text: String,
}

impl Diagnosis {
    fn new(finding: Finding, text: impl Into<String>) -> Self {
        Self { finding, text: text.into() }
    }

    /// Adds a problem that does not affect writes yet.
    fn and(self, problem: Option<String>) -> Self {
        match (self.finding, problem) {
            (_, None) => self,
            (Finding::Well, Some(problem)) => Self::new(Finding::Trouble, problem),
            (finding, Some(next)) => {
                Self::new(finding, localize(m::HealthNextProblem { first: self.text, next }))
            }
        }
    }

    /// Adds the first problem of each kind.
    fn and_all(self, problems: Vec<Problem>) -> Self {
        let mut kinds = Vec::new();
        let stated = problems.into_iter().filter(|problem| !problem.line.is_empty());
        stated.fold(self, |diagnosis, Problem { kind, line, .. }| {
            let is_first = !kinds.contains(&kind);
            kinds.push(kind);
            diagnosis.and(is_first.then_some(line))
        })
    }

    /// Diagnoses a single node.
    pub fn of_node(node: &NodeStatus) -> Self {
        let diagnosis = match trouble(node) {
            _ if node.state() == NodeState::Waiting => waiting(node),
            Some(trouble) if trouble != Trouble::Backup => Self::new(Finding::Trouble, trouble.text(node)),
            _ => Self::new(Finding::Well, tr(m::DIAGNOSIS_NODE_WELL)),
        };
        diagnosis.and_all(problems::conditions(std::slice::from_ref(node), now_ms()))
    }

    /// Diagnoses a cluster. The first node must be the contacted one. The status of the others is as that node sees it.
    pub fn of(nodes: &[NodeStatus]) -> Self {
        Self::at(nodes, now_ms())
    }

    /// Like [`Diagnosis::of`], at a time in milliseconds since the Unix epoch.
    pub fn at(nodes: &[NodeStatus], now_ms: u64) -> Self {
        let diagnosis = Self::of_problems(nodes, now_ms);
        if !is_asked_a_member(nodes) {
            return diagnosis;
        }
        let mut diagnosis = match (BackupHealth::of(nodes), diagnosis.finding) {
            (BackupHealth::Absent, Finding::Well) => {
                Self::new(Finding::Well, localize(m::HealthWellWithoutBackup { count: nodes.len() }))
            }
            (BackupHealth::Absent, _) => diagnosis.and(Some(localize(m::HEALTH_BACKUP_ABSENT))),
            (BackupHealth::Unknown, Finding::Trouble) => {
                diagnosis.and(Some(localize(m::HEALTH_BACKUP_UNKNOWN)))
            }
            _ => diagnosis,
        };
        // Both also occur in a healthy cluster, while nodes are added or lists are distributed, so they do not change the finding.
        for next in unpromoted(nodes).into_iter().chain(differing_revocation_lists(nodes)) {
            diagnosis.text = localize(m::HealthNextProblem { first: diagnosis.text, next });
        }
        diagnosis
    }

    /// Like [`Diagnosis::at`], with the same finding, but without the remarks on an absent backup, central nodes that do not vote
    /// and differing revocation lists. JSON output has separate fields for those, and programs compare its summary with
    /// `all well: N nodes`.
    pub fn of_problems(nodes: &[NodeStatus], now_ms: u64) -> Self {
        let service = Self::of_service(nodes);
        if !is_asked_a_member(nodes) {
            return service;
        }
        service.and_all(problems::conditions(nodes, now_ms))
    }

    /// Diagnoses whether the nodes serve calls, without regard to backups and expiry dates.
    pub(super) fn of_service(nodes: &[NodeStatus]) -> Self {
        let Some(asked) = nodes.first() else {
            return Self::new(Finding::NoWrites, tr(m::DIAGNOSIS_NO_ANSWER));
        };
        if asked.state() == NodeState::Waiting {
            return waiting(asked);
        }
        if asked.removed {
            let what = localize(m::DiagnosisRemoved { node: name(asked) });
            return Self::new(Finding::NoWrites, what);
        }
        let voters: Vec<_> = nodes.iter().filter(|node| node.voter).collect();
        let (needed, participating) =
            (voters.len() / 2 + 1, voters.iter().filter(|node| is_participating(node)).count());
        let missing: Vec<_> =
            voters.iter().filter(|node| !is_participating(node)).map(|node| name(node)).collect();
        if participating < needed {
            let what = localize(m::DiagnosisNoQuorum {
                reachable: participating,
                voters: voters.len(),
                needed,
                missing: missing.join(tr(m::DIAGNOSIS_NODE_SEPARATOR)),
            });
            return Self::new(Finding::NoWrites, what);
        }
        let stalled: Vec<_> = voters
            .iter()
            .filter(|node| is_participating(node) && cannot_store(node))
            .map(|node| name(node))
            .collect();
        let Some(spare) = (participating - stalled.len()).checked_sub(needed) else {
            let what =
                localize(m::DiagnosisDisksStalled { nodes: stalled.join(tr(m::DIAGNOSIS_NODE_SEPARATOR)) });
            return Self::new(Finding::NoWrites, what);
        };
        let Some(leader) = leader_id(nodes) else {
            return Self::new(Finding::NoWrites, tr(m::DIAGNOSIS_NO_LEADER));
        };
        if commits_nothing(nodes, leader) {
            return Self::new(Finding::NoWrites, tr(m::DIAGNOSIS_NO_COMMITS));
        }
        if nodes.iter().any(|node| node.awaits_confirmation) {
            return Self::new(Finding::Trouble, tr(m::DIAGNOSIS_RECOVERY_UNCONFIRMED));
        }
        degraded(nodes, spare, &[missing, stalled].concat())
    }
}

/// Whether the contacted node belongs to a cluster.
fn is_asked_a_member(nodes: &[NodeStatus]) -> bool {
    nodes.first().is_some_and(|asked| !asked.removed && asked.state() != NodeState::Waiting)
}

/// Lists the names of nodes; `None` if there are none.
pub(super) fn names<'a>(nodes: impl Iterator<Item = &'a NodeStatus>) -> Option<String> {
    let names: Vec<String> = nodes.map(name).collect();
    (!names.is_empty()).then(|| names.join(tr(m::DIAGNOSIS_NODE_SEPARATOR)))
}

pub(super) fn is_serving(node: &NodeStatus) -> bool {
    is_participating(node) || node.state() == NodeState::Learner
}

/// Warns that the cluster from which this one was recovered or restored is still running.
#[doc(hidden)]
pub fn former_cluster(nodes: &[NodeStatus]) -> Option<String> {
    let leader = nodes.iter().find(|node| !node.running_former_voters.is_empty())?;
    let nodes = leader.running_former_voters.join(", ");
    Some(match leader.awaits_confirmation {
        true => localize(m::HealthOriginalRunning { nodes }),
        false => localize(m::HealthTwoClusters { nodes }),
    })
}

/// Describes a node that lacks one of the revocation lists of another node.
fn differing_revocation_lists(nodes: &[NodeStatus]) -> Option<String> {
    let gap = certificates::list_gaps(nodes).into_iter().find(|gap| !gap.has_none)?;
    let (node, other, setting) = (name(gap.node), name(gap.other), gap.setting);
    Some(localize(m::HealthRevocationListsDiffer { node, other, setting }))
}

/// Lists the central nodes that serve but do not vote.
fn unpromoted(nodes: &[NodeStatus]) -> Option<String> {
    let is_central =
        |node: &NodeStatus| node.member.as_ref().is_some_and(|it| it.role() == NodeRole::Central);
    let learners = nodes.iter().filter(|node| is_central(node) && is_serving(node) && !node.voter);
    names(learners).map(|nodes| localize(m::HealthUnpromoted { nodes }))
}

fn waiting(node: &NodeStatus) -> Diagnosis {
    let peer = node.member.as_ref().map(|member| member.peer_address.clone()).unwrap_or_default();
    let what = localize(m::DiagnosisWaiting { node: name(node), address: peer });
    Diagnosis::new(Finding::Waiting, what)
}

/// Diagnoses a cluster that has a quorum. `spare` is the number of further voters that it can lose.
fn degraded(nodes: &[NodeStatus], spare: usize, missing: &[String]) -> Diagnosis {
    let troubled = nodes.iter().filter_map(|node| Some((node, trouble(node)?)));
    let troubled: Vec<_> = troubled.filter(|(_, trouble)| *trouble != Trouble::Backup).collect();
    // Voters first, because writes depend on them.
    let first = troubled.iter().find(|(node, _)| node.voter).or(troubled.first());
    let Some((node, trouble)) = first else {
        return Diagnosis::new(Finding::Well, localize(m::DiagnosisClusterWell { count: nodes.len() }));
    };
    let mut text = trouble.text(node);
    if troubled.len() > 1 {
        text = localize(m::DiagnosisMoreNodes { problem: text, count: troubled.len() - 1 });
    }
    // Do not promise that writes continue if the leader is not ready: it may reject writes while two voters have diverged.
    let leader_is_ready =
        !nodes.iter().any(|node| node.state() == NodeState::Leader && !node.not_ready.is_empty());
    if !missing.is_empty() && leader_is_ready {
        text = match spare {
            0 => localize(m::DiagnosisNoSpareVoter { problem: text }),
            count => localize(m::DiagnosisSpareVoters { problem: text, count }),
        };
    }
    Diagnosis::new(Finding::Trouble, text)
}

/// The problem of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trouble {
    /// The node does not respond.
    Silent,
    /// The node runs with an empty data directory.
    Emptied,
    /// The node has stopped serving.
    OutOfService,
    /// The node does not serve linearizable requests.
    NotReady,
    /// The node is low on disk space. The value is the percentage that is free.
    DiskFills(u64),
    /// The node's backup is failing, stale or incomplete.
    Backup,
    /// A disk operation on the node does not complete.
    DiskStalled,
    /// The node is waiting for other nodes, or they cannot connect to it.
    Stalled,
}

impl Trouble {
    /// Describes the problem of this node.
    pub(super) fn text(self, node: &NodeStatus) -> String {
        let node = name(node);
        match self {
            Self::Silent => localize(m::DiagnosisSilent { node }),
            Self::Emptied => localize(m::DiagnosisEmptied { node }),
            Self::OutOfService => localize(m::DiagnosisOutOfService { node }),
            Self::NotReady => localize(m::DiagnosisNotReady { node }),
            Self::DiskStalled => localize(m::DiagnosisDiskStalled { node }),
            Self::Stalled => localize(m::DiagnosisStalled { node }),
            Self::Backup => localize(m::DiagnosisBackup { node }),
            Self::DiskFills(percent) => localize(m::DiagnosisDiskLow { node, percent }),
        }
    }
}

/// Whether a node has less free disk space than its setting `storage.low_disk_percent` requires.
pub fn is_disk_low(node: &NodeStatus) -> bool {
    let percent = match node.low_disk_percent {
        // An earlier version, which has no such setting.
        0 => StorageConfig::default().low_disk_percent,
        percent => percent,
    };
    DiskSpace { free: node.disk_free_bytes, size: node.disk_size_bytes }.is_below(percent)
}

/// The problem of a node, if it has one.
pub fn trouble(node: &NodeStatus) -> Option<Trouble> {
    let free = node.disk_free_bytes.saturating_mul(100).checked_div(node.disk_size_bytes);
    match node.state() {
        NodeState::Unspecified => Some(Trouble::Silent),
        NodeState::Waiting => Some(Trouble::Emptied),
        NodeState::OutOfService => Some(Trouble::OutOfService),
        _ if cannot_store(node) || stall(node) == Some(StallCause::AuditDisk) => Some(Trouble::DiskStalled),
        _ if !node.not_ready.is_empty() => Some(Trouble::NotReady),
        _ if node.stall.is_some() => Some(Trouble::Stalled),
        _ if is_disk_low(node) => free.map(Trouble::DiskFills),
        _ => node.backup.as_ref().filter(|backup| !backup.problem.is_empty()).map(|_| Trouble::Backup),
    }
}

fn stall(node: &NodeStatus) -> Option<StallCause> {
    node.stall.as_ref().map(dancu_proto::cluster::Stall::cause)
}

/// Whether a stalled disk keeps the node from acknowledging log entries.
fn cannot_store(node: &NodeStatus) -> bool {
    matches!(stall(node), Some(StallCause::LogDisk | StallCause::StateDisk))
}

/// Whether the leader reports that writes do not commit. If the leader is unreachable, uses the reports of the other nodes.
fn commits_nothing(nodes: &[NodeStatus], leader: u64) -> bool {
    let awaits_commit = |node: &NodeStatus| stall(node) == Some(StallCause::Commit);
    match nodes.iter().find(|node| id(node) == leader && is_participating(node)) {
        Some(leader) => cannot_store(leader) || awaits_commit(leader),
        None => nodes.iter().any(awaits_commit),
    }
}

fn is_participating(node: &NodeStatus) -> bool {
    matches!(node.state(), NodeState::Follower | NodeState::Candidate | NodeState::Leader)
}

/// Returns the id of the leader. That is the node that reports itself as leader or, if the contacted node cannot reach it, the
/// node that a quorum follows.
pub fn leader_id(nodes: &[NodeStatus]) -> Option<u64> {
    let leaders = nodes.iter().filter(|node| node.state() == NodeState::Leader);
    if let Some(leader) = leaders.max_by_key(|node| node.term) {
        return Some(id(leader));
    }
    let voters = || nodes.iter().filter(|node| node.voter);
    let followers =
        |leader: u64| voters().filter(move |node| is_participating(node) && node.leader_id == leader);
    // Followers keep reporting a dead leader until they elect a new one, so at least one of them must still hear from it.
    let leads = |leader: u64| {
        followers(leader).count() > voters().count() / 2
            && followers(leader).any(|node| stall(node) != Some(StallCause::Leader))
    };
    let mut named = voters().map(|node| node.leader_id);
    named.find(|leader| *leader != 0 && leads(*leader))
}

/// Whether an election is probably in progress: a quorum is reachable, but there is no leader. The status may change soon.
pub fn is_electing(nodes: &[NodeStatus]) -> bool {
    let voters = || nodes.iter().filter(|node| node.voter);
    voters().filter(|node| is_participating(node)).count() > voters().count() / 2
        && !nodes.iter().any(|node| node.state() == NodeState::Leader)
}

/// Returns a warning if removing this node would lose the quorum or looks like a mistake. Returns `None` in most cases.
pub fn against_removal(nodes: &[NodeStatus], node_id: u64) -> Option<String> {
    let is_it = |node: &&NodeStatus| id(node) == node_id;
    let it = nodes.iter().filter(is_it).find(|node| node.voter)?;
    let others: Vec<_> = nodes.iter().filter(|node| node.voter && !is_it(node)).collect();
    if others.is_empty() {
        return Some(format!("{} is the only voter: add and promote another central node first", name(it)));
    }
    let missing: Vec<_> =
        others.iter().filter(|node| !is_participating(node)).map(|node| name(node)).collect();
    let (left, needed) = (others.len() - missing.len(), others.len() / 2 + 1);
    let who = missing.join(" and ");
    if left < needed {
        return Some(format!(
            "without {} there are {} voters, {left} of them can be reached, and {needed} are needed for any write. Start {who} again first",
            name(it),
            others.len()
        ));
    }
    (is_participating(it) && !missing.is_empty()).then(|| {
        format!(
            "{} votes and works, and {who} cannot be reached: is it the node that you want to remove?",
            name(it)
        )
    })
}

/// Returns the id of a node, or 0 if it is not a member.
pub fn id(node: &NodeStatus) -> u64 {
    node.member.as_ref().map_or(0, |member| member.node_id)
}

/// Returns the name of a node for use in messages.
pub fn name(node: &NodeStatus) -> String {
    match &node.member {
        Some(member) if !member.name.is_empty() => member.name.clone(),
        Some(member) => format!("node {}", member.node_id),
        None => "a node".to_owned(),
    }
}
