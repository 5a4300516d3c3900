//! Reports the progress of an upgrade: the current and the next cluster version, and the nodes that block the upgrade. The
//! cluster version (`level` in the code) determines which kinds of entries the Raft log may contain.

use std::fmt::Write as _;

use dancu_domain::level;
use dancu_proto::cluster::{NodeState, NodeStatus};
use serde::Serialize;
use serde_json::{Value, json};

use crate::language::{localize, tr};
use crate::m;
use crate::output::{folded, table};
use crate::time::{local, utc};

/// The progress of an upgrade.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Upgrade {
    /// The current cluster version.
    pub level: u32,
    /// The highest cluster version that any node supports.
    pub highest: u32,
    /// The release of the node that supports `highest`.
    version: String,
    /// When the leader will raise the cluster version automatically, in milliseconds since the Unix epoch; 0 while a node blocks
    /// it.
    pub rises_at_ms: u64,
    /// The nodes that block the upgrade.
    pub waits_for: Vec<Blocker>,
}

impl Upgrade {
    /// Computes the progress from the status of the nodes. Returns `None` if no node reports a cluster version.
    pub fn of(nodes: &[NodeStatus]) -> Option<Self> {
        let levels = || nodes.iter().filter_map(|node| node.levels.as_ref());
        let newest = nodes.iter().max_by_key(|node| node.levels.as_ref().map(|levels| levels.highest))?;
        let (level, highest) = (levels().map(|it| it.level).max()?, newest.levels.as_ref()?.highest);
        let mut upgrade = Self {
            level,
            highest,
            version: newest.version.clone(),
            rises_at_ms: levels().map(|it| it.rises_at_ms).max()?,
            waits_for: Vec::new(),
        };
        if !upgrade.is_finished() {
            upgrade.waits_for = nodes.iter().filter_map(|node| upgrade.blocker(node)).collect();
        }
        Some(upgrade)
    }

    /// Whether the cluster version is the highest that any node supports.
    pub fn is_finished(&self) -> bool {
        self.level >= self.highest
    }

    fn blocker(&self, node: &NodeStatus) -> Option<Blocker> {
        let member = node.member.clone().unwrap_or_default();
        let name = &member.name;
        let help = match (node.state(), &node.levels) {
            (NodeState::Unspecified | NodeState::Waiting | NodeState::OutOfService, _) => {
                format!(
                    "does not participate: start it, or `dancu cluster remove {name}` if it is permanently lost"
                )
            }
            (_, Some(levels)) if levels.held => {
                "holds the cluster version: `dancu cluster upgrade --now` releases it".to_owned()
            }
            (_, Some(levels)) if levels.highest > self.level => return None,
            _ => format!("install version {} on it, and restart it", self.version),
        };
        let version = if node.version.is_empty() { "-".to_owned() } else { node.version.clone() };
        Some(Blocker { node_id: member.node_id, name: member.name, version, help })
    }

    pub fn json(&self) -> Value {
        json!({
            "level": self.level,
            "highest": self.highest,
            "finished": self.is_finished(),
            "rises_at": (self.rises_at_ms != 0).then(|| utc(self.rises_at_ms)),
            "waits_for": self.waits_for,
        })
    }

    pub fn text(&self) -> String {
        let Self { level, highest, .. } = self;
        if self.is_finished() {
            return format!("cluster version {level}, the highest that these nodes support: nothing to do");
        }
        let added: Vec<&str> =
            (*level + 1..=*highest).map(level::added).filter(|added| !added.is_empty()).collect();
        let added = if added.is_empty() { String::new() } else { format!(" ({})", added.join("; ")) };
        let mut text = folded(&format!(
            "cluster version {level}; dancu {} supports cluster version {highest}{added}",
            self.version
        ));
        if self.waits_for.is_empty() {
            let when = match self.rises_at_ms {
                0 => "as soon as the leader has heard it from all nodes for long enough".to_owned(),
                at => format!("at {} (UTC+7)", local(at)),
            };
            let line = format!(
                "All nodes support it. The cluster version is raised {when}; `--now` raises it at once, `--hold` keeps version \
                 {level}. Until then each node can be downgraded, and afterwards none can"
            );
            write!(text, "\n{}", folded(&line)).expect("a string takes it");
            return text;
        }
        let row =
            |it: &Blocker| vec![it.node_id.to_string(), it.name.clone(), it.version.clone(), it.help.clone()];
        let rows = table(
            &["node", tr(m::UPGRADE_COLUMN_NAME), "version", "what to do"],
            self.waits_for.iter().map(row).collect(),
        );
        write!(text, "\nThe cluster version is raised automatically once all nodes support a higher one. It waits for:\n{rows}")
            .expect("a string takes it");
        text
    }

    /// A one-line notice for other commands; `None` if there is nothing to do.
    pub fn remark(&self) -> Option<String> {
        let Self { level, highest, .. } = self;
        (!self.is_finished()).then(|| localize(m::UpgradePending { level, highest }))
    }
}

/// A node that keeps the cluster version from being raised.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Blocker {
    node_id: u64,
    pub name: String,
    version: String,
    /// The remedy for the operator.
    help: String,
}

#[cfg(test)]
mod tests {
    use super::*;
    use dancu_proto::cluster::{LevelStatus, Member};

    fn node(node_id: u64, state: NodeState, levels: Option<LevelStatus>) -> NodeStatus {
        NodeStatus {
            member: Some(Member { node_id, name: format!("n{node_id}"), ..Member::default() }),
            state: state.into(),
            version: if levels.is_some() { "0.9.0".to_owned() } else { String::new() },
            levels,
            ..NodeStatus::default()
        }
    }

    const NEW: LevelStatus = LevelStatus { level: 3, lowest: 0, highest: 4, held: false, rises_at_ms: 0 };

    #[test]
    fn blocking_node_is_listed_with_a_remedy() {
        use NodeState::{Follower, Leader, Learner, Unspecified};
        let leader = node(1, Leader, Some(NEW));
        let nodes = [
            leader.clone(),
            node(2, Follower, Some(LevelStatus { held: true, ..NEW })),
            node(3, Follower, None),
            node(4, Learner, Some(LevelStatus { highest: 3, ..NEW })),
            node(5, Unspecified, None),
            node(6, Learner, Some(NEW)),
        ];
        let upgrade = Upgrade::of(&nodes).unwrap();
        let found: Vec<(u64, &str)> = upgrade.waits_for.iter().map(|it| (it.node_id, &*it.help)).collect();
        let expected = [
            (2, "--now"),
            (3, "install version 0.9.0"),
            (4, "install version 0.9.0"),
            (5, "cluster remove n5"),
        ];
        assert_eq!(found.len(), expected.len(), "{found:?}");
        for ((id, help), (expected, part)) in found.into_iter().zip(expected) {
            assert!(id == expected && help.contains(part), "{id}: {help}");
        }
        let text = upgrade.text();
        assert!(
            text.contains("version 3; dancu 0.9.0 supports cluster version 4") && text.contains("n5"),
            "{text}"
        );
        assert!(upgrade.remark().is_some());
        assert_eq!(Upgrade::of(&[node(3, Follower, None)]), None, "all are of an earlier version");
    }

    #[test]
    fn unblocked_upgrade_shows_its_scheduled_time() {
        let due = LevelStatus { rises_at_ms: 1_769_792_407_000, ..NEW };
        let mut nodes = [node(1, NodeState::Leader, Some(due)), node(2, NodeState::Follower, Some(NEW))];
        let upgrade = Upgrade::of(&nodes).unwrap();
        assert!(upgrade.text().contains("2026-01-31 00:00:07"), "{}", upgrade.text());
        assert_eq!(upgrade.json()["rises_at"], "2026-01-30T17:00:07Z");
        for node in &mut nodes {
            node.levels = Some(LevelStatus { level: 4, ..NEW });
        }
        let upgrade = Upgrade::of(&nodes).unwrap();
        assert!(upgrade.is_finished() && upgrade.remark().is_none());
        assert!(upgrade.text().contains("nothing to do") && upgrade.json()["rises_at"].is_null());
    }
}
