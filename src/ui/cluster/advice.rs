//! Lists every problem in a cluster that needs an operator's attention, most urgent first, each with the commands that fix it.
//!
//! In contrast, the `diagnosis` module reports only the most important problem, in one line.

#[cfg(test)]
mod tests;

use dancu_proto::cluster::{NodeState, NodeStatus};

use super::diagnosis::{Diagnosis, Finding, Trouble, has_wrong_setting, is_electing, name, trouble};
use super::upgrade::Upgrade;
use crate::cluster::{backup, certificates};
use crate::language::{Text, localize, tr};
use crate::m;
use crate::time::local;

/// A backup counts as interrupted if nothing was archived for this long.
const BACKUP_STALE_MS: u64 = 300_000;

/// The command that shows the end of a node's log.
const SHOW_LOG: &str = "journalctl -u dancu@node -n 50";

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
    fn new(urgency: Urgency, text: impl Into<String>, place: Place, commands: impl Into<String>) -> Self {
        let (text, commands) = (text.into(), commands.into());
        Self { urgency, nodes: Vec::new(), text, reason: String::new(), place, commands }
    }

    fn about(self, node: &NodeStatus) -> Self {
        Self { nodes: vec![name(node)], ..self }
    }

    fn because(self, reason: &str) -> Self {
        Self { reason: reason.to_owned(), ..self }
    }
}

/// Returns all problems that need attention at the time `now_ms`. The first node must be the contacted one, as for
/// [`Diagnosis::of`].
pub fn advice(nodes: &[NodeStatus], now_ms: u64) -> Vec<Advice> {
    // Without a quorum, no node is ready and the cluster-wide advice lists the voters that are down. Do not repeat either per
    // node.
    let no_writes = Diagnosis::of_service(nodes).finding == Finding::NoWrites;
    let is_covered = |node: &NodeStatus| match trouble(node) {
        Some(Trouble::NotReady) => no_writes,
        Some(Trouble::Silent) => no_writes && node.voter && !is_electing(nodes),
        _ => false,
    };
    let mut all: Vec<Advice> = cluster_advice(nodes).into_iter().collect();
    all.extend(nodes.iter().filter(|node| !is_covered(node)).filter_map(node_advice));
    all.extend(backup::stopped(nodes).map(|node| {
        Advice::new(Urgency::Now, tr(m::HEALTH_ADVICE_BACKUP_STOPPED), Place::Node, SHOW_LOG).about(node)
    }));
    all.extend(nodes.iter().filter_map(|node| backup_advice(node, now_ms)));
    all.extend(nodes.iter().flat_map(|node| certificate_advice(node, now_ms)));
    all.extend(nodes.iter().filter(|node| has_wrong_setting(node)).map(|node| {
        let text = tr(m::HEALTH_ADVICE_WRONG_SETTING);
        let advice = Advice::new(Urgency::Soon, text, Place::Node, "systemctl restart dancu@node");
        advice.because(&node.problem).about(node)
    }));
    all.extend(upgrade_advice(nodes));
    let mut all = grouped(all);
    all.sort_by_key(|advice| advice.urgency);
    all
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

/// Returns the advice for a problem that affects the whole cluster, if any.
fn cluster_advice(nodes: &[NodeStatus]) -> Option<Advice> {
    let diagnosis = Diagnosis::of_service(nodes);
    let first = nodes.first();
    let (place, commands) = match diagnosis.finding {
        Finding::NoWrites if first.is_none_or(|asked| asked.removed) => {
            (Place::Operator, "dancu console -e HOST:PORT".to_owned())
        }
        Finding::NoWrites if is_electing(nodes) => (Place::Node, SHOW_LOG.to_owned()),
        Finding::NoWrites => (Place::Node, "systemctl restart dancu@node".to_owned()),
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
    let urgency = if diagnosis.finding == Finding::Waiting { Urgency::Soon } else { Urgency::Now };
    Some(Advice::new(urgency, diagnosis.text, place, commands))
}

/// Returns the advice for a node's problem, if any. The text does not mention the node, so that it can be merged with others.
fn node_advice(node: &NodeStatus) -> Option<Advice> {
    let advice = match trouble(node)? {
        Trouble::Silent => {
            Advice::new(Urgency::Soon, tr(m::ADVICE_SILENT), Place::Node, "systemctl restart dancu@node")
                .because(&node.problem)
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
    Some(advice.about(node))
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

fn backup_advice(node: &NodeStatus, now_ms: u64) -> Option<Advice> {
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

fn certificate_advice(node: &NodeStatus, now_ms: u64) -> impl Iterator<Item = Advice> {
    let about = move |one: certificates::Warning| {
        Advice::new(one.urgency, one.text, one.place, one.command).about(node)
    };
    certificates::warnings(node, now_ms).into_iter().map(about)
}

fn upgrade_advice(nodes: &[NodeStatus]) -> Option<Advice> {
    let upgrade = Upgrade::of(nodes)?;
    let advice = Advice::new(Urgency::Later, upgrade.remark()?, Place::Operator, "dancu cluster upgrade");
    let keepers: Vec<&str> = upgrade.waits_for.iter().map(|keeper| keeper.name.as_str()).collect();
    Some(match upgrade.rises_at_ms {
        _ if !keepers.is_empty() => {
            advice.because(&localize(m::AdviceUpgradeBlocked { nodes: keepers.join(", ") }))
        }
        0 => advice,
        at_ms => advice.because(&localize(m::AdviceUpgradeScheduled { time: local(at_ms) })),
    })
}
