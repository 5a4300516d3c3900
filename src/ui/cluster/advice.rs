//! Says what to do about each of a cluster's `problems`, most urgent first, with the commands that fix it.
//!
//! In contrast, the `diagnosis` module reports only the most important problem, in one line.

#[cfg(test)]
mod tests;

use dancu_proto::cluster::{NodeState, NodeStatus};

use super::diagnosis::{Diagnosis, Finding, Trouble, is_electing, name, trouble};
use super::problems::{self, Problem};
use super::upgrade::Upgrade;
use crate::language::{Text, localize, tr};
use crate::m;
use crate::time::local;

/// A backup counts as interrupted if nothing was archived for this long.
const BACKUP_STALE_MS: u64 = 300_000;

/// The command that shows the end of a node's log.
pub(super) const SHOW_LOG: &str = "journalctl -u dancu@node -n 50";

/// The command that restarts a node.
pub(super) const RESTART: &str = "systemctl restart dancu@node";

/// How soon an operator must act.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    /// Requests are failing, or will fail within hours.
    Now,
    /// It can wait until the next morning.
    Soon,
    /// It can wait for weeks.
    Later,
}

/// Where commands are to be run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// On the machine of each affected node.
    Node,
    /// On the machine of the operator.
    Operator,
}

/// A problem with its remedy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Advice {
    /// How soon an operator must act.
    pub urgency: Urgency,
    /// Names of the affected nodes; empty if the problem affects the whole cluster.
    pub nodes: Vec<String>,
    /// The problem and its remedy.
    pub text: String,
    /// The reason as the node reported it; may be empty.
    pub reason: String,
    /// Where the commands are to be run.
    pub place: Place,
    /// The commands, one per line.
    pub commands: String,
}

impl Advice {
    pub(super) fn new(
        urgency: Urgency,
        text: impl Into<String>,
        place: Place,
        commands: impl Into<String>,
    ) -> Self {
        let (text, commands) = (text.into(), commands.into());
        Self { urgency, nodes: Vec::new(), text, reason: String::new(), place, commands }
    }

    pub(super) fn about(self, node: &NodeStatus) -> Self {
        Self { nodes: vec![name(node)], ..self }
    }

    pub(super) fn because(self, reason: &str) -> Self {
        Self { reason: reason.to_owned(), ..self }
    }
}

/// Returns all problems that need attention at the time `now_ms`. The first node must be the contacted one, as for
/// [`Diagnosis::of`].
pub fn advice(nodes: &[NodeStatus], now_ms: u64) -> Vec<Advice> {
    let mut all =
        grouped(problems::of_cluster(nodes, now_ms).into_iter().map(|problem| problem.advice).collect());
    all.sort_by_key(|advice| advice.urgency);
    all
}

/// The problems that keep the cluster or a node from serving.
pub(super) fn of_service(nodes: &[NodeStatus]) -> Vec<Problem> {
    // Without a quorum, no node is ready and the cluster-wide advice lists the voters that are down. Do not repeat either per
    // node.
    let no_writes = Diagnosis::of_service(nodes).finding == Finding::NoWrites;
    let is_covered = |node: &NodeStatus| match trouble(node) {
        Some(Trouble::NotReady) => no_writes,
        Some(Trouble::Silent) => no_writes && node.voter && !is_electing(nodes),
        _ => false,
    };
    of_cluster(nodes)
        .into_iter()
        .chain(nodes.iter().filter(|node| !is_covered(node)).filter_map(of_trouble))
        .collect()
}

/// Merges the advice for nodes that have the same problem.
fn grouped(all: Vec<Advice>) -> Vec<Advice> {
    let mut groups: Vec<Advice> = Vec::new();
    for advice in all {
        let is_same = |group: &&mut Advice| {
            !group.nodes.is_empty() && Advice { nodes: group.nodes.clone(), ..advice.clone() } == **group
        };
        match groups.iter_mut().find(is_same) {
            Some(group) => group.nodes.extend(advice.nodes),
            None => groups.push(advice),
        }
    }
    groups
}

/// The problem that affects the whole cluster's service, if any.
fn of_cluster(nodes: &[NodeStatus]) -> Option<Problem> {
    let diagnosis = Diagnosis::of_service(nodes);
    let first = nodes.first();
    let (place, commands) = match diagnosis.finding {
        Finding::NoWrites if first.is_none_or(|asked| asked.removed) => {
            (Place::Operator, "dancu console -e HOST:PORT".to_owned())
        }
        Finding::NoWrites if is_electing(nodes) => (Place::Node, SHOW_LOG.to_owned()),
        Finding::NoWrites => (Place::Node, RESTART.to_owned()),
        Finding::Waiting => {
            let peer =
                first.and_then(|node| node.member.as_ref()).map_or("", |member| member.peer_address.as_str());
            (Place::Operator, format!("dancu cluster add {peer}"))
        }
        _ if nodes.iter().any(|node| node.awaits_confirmation) => {
            (Place::Operator, "dancu recover confirm".to_owned())
        }
        _ => return None,
    };
    let (kind, urgency) = match diagnosis.finding {
        Finding::Waiting => ("no_cluster", Urgency::Soon),
        Finding::NoWrites => ("no_writes", Urgency::Now),
        Finding::Trouble | Finding::Well => ("unconfirmed_recovery", Urgency::Now),
    };
    Some(Problem::new(
        kind,
        Advice::new(urgency, diagnosis.text, place, commands),
        diagnosis.finding != Finding::Waiting,
    ))
}

/// The problem of a node's service, if any. The text does not mention the node, so that it can be merged with others.
pub(super) fn of_trouble(node: &NodeStatus) -> Option<Problem> {
    let trouble = trouble(node)?;
    let kind = match trouble {
        Trouble::Silent => "silent",
        Trouble::Emptied => "emptied",
        Trouble::OutOfService => "out_of_service",
        Trouble::NotReady => "not_ready",
        Trouble::DiskStalled | Trouble::Stalled => "stalled",
        Trouble::DiskFills(_) => "disk_low",
        Trouble::Backup => "backup",
    };
    let advice = match trouble {
        Trouble::Silent => {
            Advice::new(Urgency::Soon, tr(m::ADVICE_SILENT), Place::Node, RESTART).because(&node.problem)
        }
        Trouble::Emptied => {
            Advice::new(Urgency::Soon, tr(m::ADVICE_EMPTIED), Place::Operator, readd_commands(node))
        }
        Trouble::OutOfService => advice_from_reason(m::ADVICE_OUT_OF_SERVICE, &node.problem),
        Trouble::NotReady => advice_from_reason(m::ADVICE_NOT_READY, &node.not_ready),
        Trouble::DiskStalled | Trouble::Stalled => {
            advice_from_reason(m::ADVICE_STALLED, node.stall.as_ref().map_or("", |stall| &stall.detail))
        }
        Trouble::DiskFills(percent) => Advice::new(
            if percent < 5 { Urgency::Now } else { Urgency::Soon },
            localize(m::AdviceDiskLow { percent }),
            Place::Node,
            "du -xh --max-depth=3 / | sort -h | tail -n 20",
        ),
        // Handled by `backup_advice`.
        Trouble::Backup => return None,
    };
    Some(Problem::new(kind, advice.about(node), true))
}

/// Builds the advice from the reason that a node reported. If the reason quotes `dancu` commands, they become the remedy.
fn advice_from_reason(text: Text, reason: &str) -> Advice {
    let quoted: Vec<&str> =
        reason.split('`').skip(1).step_by(2).filter(|part| part.starts_with("dancu ")).collect();
    let (place, commands) = if quoted.is_empty() {
        (Place::Node, SHOW_LOG.to_owned())
    } else {
        (Place::Operator, quoted.join("\n"))
    };
    Advice::new(Urgency::Soon, tr(text), place, commands).because(reason)
}

/// Returns the commands that remove a wiped node and add it again as a new member.
fn readd_commands(node: &NodeStatus) -> String {
    let member = node.member.clone().unwrap_or_default();
    let mut commands =
        format!("dancu cluster remove {}\ndancu cluster add {}", member.node_id, member.peer_address);
    if node.voter {
        commands += &format!("\ndancu cluster promote {}", member.name);
    }
    commands
}

pub(super) fn backup_advice(node: &NodeStatus, now_ms: u64) -> Option<Advice> {
    // A node that is out of service has a backup that has stopped.
    let backup = node.backup.as_ref().filter(|_| node.state() != NodeState::OutOfService)?;
    let advice = if now_ms.saturating_sub(backup.newest_ms) > BACKUP_STALE_MS {
        let text = localize(m::AdviceBackupStale { time: local(backup.newest_ms) });
        Advice::new(Urgency::Now, text, Place::Node, SHOW_LOG).because(&backup.problem)
    } else if !backup.problem.is_empty() {
        Advice::new(Urgency::Soon, tr(m::ADVICE_BACKUP_FAILING), Place::Node, SHOW_LOG)
            .because(&backup.problem)
    } else if backup.gaps > 0 {
        let shown = "runuser -u dancu -- dancu backup status --config /etc/dancu/node.toml";
        Advice::new(Urgency::Soon, tr(m::ADVICE_BACKUP_GAP), Place::Node, shown)
    } else {
        return None;
    };
    Some(advice.about(node))
}

pub(super) fn of_upgrade(nodes: &[NodeStatus]) -> Option<Problem> {
    let upgrade = Upgrade::of(nodes)?;
    let advice = Advice::new(Urgency::Later, upgrade.remark()?, Place::Operator, "dancu cluster upgrade");
    let keepers: Vec<&str> = upgrade.waits_for.iter().map(|keeper| keeper.name.as_str()).collect();
    let advice = match upgrade.rises_at_ms {
        _ if !keepers.is_empty() => {
            advice.because(&localize(m::AdviceUpgradeBlocked { nodes: keepers.join(", ") }))
        }
        0 => advice,
        at_ms => advice.because(&localize(m::AdviceUpgradeScheduled { time: local(at_ms) })),
    };
    Some(Problem::new("upgrade", advice, false))
}
