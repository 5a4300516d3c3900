//! Everything in a cluster that needs a person, the most urgent first, each with the commands that help. `diagnosis` has the most
//! important problem alone, in one line.

#[cfg(test)]
mod tests;

use dancu_proto::cluster::NodeStatus;
use dancu_runtime::tls::{Circle, Expiring};

use super::diagnosis::{Diagnosis, Finding, Trouble, is_electing, name, trouble};
use super::upgrade::Upgrade;
use crate::cluster::certificates;
use crate::language::{fill, tr};
use crate::time::{local, local_date};

/// A backup without a new entry for this long is interrupted. The alert rules have the same limit.
const BACKUP_LATE_MS: u64 = 300_000;

/// A certificate that ends within this time needs a person this week. The alert rules have the same limit.
const CERTIFICATE_SOON_MS: u64 = 21 * 86_400_000;

/// Shows why a node is in trouble.
const LOG: &str = "journalctl -u dancu@node -n 50";

/// How soon a person is needed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    /// Calls fail, or will within hours.
    Now,
    /// It can wait until the next morning.
    Soon,
    /// It can wait for weeks.
    Later,
}

/// Where commands are to be run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// On the machine of each node concerned.
    Node,
    /// On the machine of the operator.
    Operator,
}

/// A problem with its remedy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Advice {
    /// How soon it is needed.
    pub urgency: Urgency,
    /// Names of the nodes concerned; empty for the whole cluster.
    pub nodes: Vec<String>,
    /// The problem and its remedy.
    pub text: String,
    /// The reason in a node's own words; may be empty.
    pub reason: String,
    /// Where the commands are to be run.
    pub place: Place,
    /// The commands, one a line.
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

/// Everything that needs a person at the time `now_ms`. The first node is the contacted one, as for [`Diagnosis::of`].
pub fn advice(nodes: &[NodeStatus], now_ms: u64) -> Vec<Advice> {
    // Without a majority no node is ready, and the voters that are down are named already.
    let stands_still = Diagnosis::of(nodes).finding == Finding::NoWrites;
    let is_told = |node: &NodeStatus| match trouble(node) {
        Some(Trouble::NotReady) => stands_still,
        Some(Trouble::Silent) => stands_still && node.voter && !is_electing(nodes),
        _ => false,
    };
    let mut all: Vec<Advice> = of_cluster(nodes).into_iter().collect();
    all.extend(nodes.iter().filter(|node| !is_told(node)).filter_map(of_node));
    all.extend(nodes.iter().filter_map(|node| of_backup(node, now_ms)));
    all.extend(nodes.iter().flat_map(|node| of_certificates(node, now_ms)));
    all.extend(of_upgrade(nodes));
    let mut all = grouped(all);
    all.sort_by_key(|advice| advice.urgency);
    all
}

/// One advice for all nodes with the same problem.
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

/// A problem of the whole cluster.
fn of_cluster(nodes: &[NodeStatus]) -> Option<Advice> {
    let diagnosis = Diagnosis::of(nodes);
    let first = nodes.first();
    let (place, commands) = match diagnosis.finding {
        Finding::NoWrites if first.is_none_or(|asked| asked.removed) => {
            (Place::Operator, "dancu console -e HOST:PORT".to_owned())
        }
        Finding::NoWrites if is_electing(nodes) => (Place::Node, LOG.to_owned()),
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

/// The problem of a node, worded so that it fits several nodes too.
fn of_node(node: &NodeStatus) -> Option<Advice> {
    let soon = |text: &str, commands: String| Advice::new(Urgency::Soon, tr(text), Place::Node, commands);
    let advice = match trouble(node)? {
        Trouble::Silent => soon(
            "no answer: start it again, or repair the network",
            "systemctl restart dancu@node".to_owned(),
        )
        .because(&node.problem),
        Trouble::Emptied => Advice::new(
            Urgency::Soon,
            tr("the data folder is lost: remove the node, and add it again as a new one"),
            Place::Operator,
            added_again(node),
        ),
        Trouble::OutOfService => of_reason("out of service", &node.problem),
        Trouble::NotReady => of_reason("not ready: only old data is served there", &node.not_ready),
        Trouble::DiskStalled | Trouble::Stalled => {
            of_reason("stalled", node.stall.as_ref().map_or("", |stall| &stall.detail))
        }
        Trouble::DiskFills(free) => Advice {
            urgency: if free < 5 { Urgency::Now } else { Urgency::Soon },
            text: fill(
                "{} % of the disk is free: make room. A node with a full disk leaves service",
                &[&free],
            ),
            ..soon("", "du -xh --max-depth=3 / | sort -h | tail -n 20".to_owned())
        },
        // See `of_backup`.
        Trouble::Backup => return None,
    };
    Some(advice.about(node))
}

/// A node says why it does not serve. Its text often has the command that helps.
fn of_reason(text: &str, reason: &str) -> Advice {
    let quoted: Vec<&str> =
        reason.split('`').skip(1).step_by(2).filter(|part| part.starts_with("dancu ")).collect();
    let (place, commands) =
        if quoted.is_empty() { (Place::Node, LOG.to_owned()) } else { (Place::Operator, quoted.join("\n")) };
    Advice::new(Urgency::Soon, tr(text), place, commands).because(reason)
}

/// The commands that replace an emptied node by itself.
fn added_again(node: &NodeStatus) -> String {
    let member = node.member.clone().unwrap_or_default();
    let mut commands =
        format!("dancu cluster remove {}\ndancu cluster add {}", member.node_id, member.peer_address);
    if node.voter {
        commands += &format!("\ndancu cluster promote {}", member.name);
    }
    commands
}

fn of_backup(node: &NodeStatus, now_ms: u64) -> Option<Advice> {
    let backup = node.backup.as_ref()?;
    let advice = if now_ms.saturating_sub(backup.newest_ms) > BACKUP_LATE_MS {
        let text = "nothing was written to the backup since {}: the log of the node says why";
        Advice::new(Urgency::Now, fill(text, &[&local(backup.newest_ms)]), Place::Node, LOG)
            .because(&backup.problem)
    } else if !backup.problem.is_empty() {
        let text = "the backup fails or is incomplete: if all disks failed now, changes would be lost";
        Advice::new(Urgency::Soon, tr(text), Place::Node, LOG).because(&backup.problem)
    } else if backup.gaps > 0 {
        let text = "the backup has a gap: some instants cannot be restored. Check the connection to it";
        let shown = "runuser -u dancu -- dancu backup status --config /etc/dancu/node.toml";
        Advice::new(Urgency::Soon, tr(text), Place::Node, shown)
    } else {
        return None;
    };
    Some(advice.about(node))
}

fn of_certificates(node: &NodeStatus, now_ms: u64) -> impl Iterator<Item = Advice> {
    let about = move |(circle, what, ends): (Circle, Expiring, u64)| {
        let text = match (what, circle) {
            (Expiring::Certificate, Circle::Clients) => {
                "the certificate for clients ends on {}: make a new one, and copy it to the node"
            }
            (Expiring::Certificate, Circle::Peers) => {
                "the certificate for other nodes ends on {}: make a new one, and copy it to the node"
            }
            (Expiring::Authority, Circle::Clients) => {
                "the authority of all certificates for clients ends on {}: replace it in three steps"
            }
            (Expiring::Authority, Circle::Peers) => {
                "the authority of all certificates for nodes ends on {}: replace it in three steps"
            }
        };
        let urgency = match (what, ends.saturating_sub(now_ms)) {
            (_, 0) => Urgency::Now,
            (Expiring::Certificate, left) if left < CERTIFICATE_SOON_MS => Urgency::Soon,
            _ => Urgency::Later,
        };
        let command = match what {
            Expiring::Certificate => "dancu certs renew",
            Expiring::Authority => "dancu certs replace-authority announce",
        };
        Advice::new(urgency, fill(text, &[&local_date(ends)]), Place::Operator, command).about(node)
    };
    certificates::due(node, now_ms).map(about)
}

fn of_upgrade(nodes: &[NodeStatus]) -> Option<Advice> {
    let upgrade = Upgrade::of(nodes)?;
    let advice = Advice::new(Urgency::Later, upgrade.remark()?, Place::Operator, "dancu cluster upgrade");
    let keepers: Vec<&str> = upgrade.waits_for.iter().map(|keeper| keeper.name.as_str()).collect();
    Some(match upgrade.rises_at_ms {
        _ if !keepers.is_empty() => advice.because(&fill("it waits for {}", &[&keepers.join(", ")])),
        0 => advice,
        at_ms => advice.because(&fill("it rises by itself at {}", &[&local(at_ms)])),
    })
}
