//! Compares the sources from which a registry can be rebuilt: surviving nodes, and the archives of backups. This module is pure.
//!
//! A source holds a prefix of the log of each cluster in its lineage. Choosing it discards whatever the other sources have beyond
//! those prefixes.

use std::collections::BTreeMap;

use dancu_store::backup::{Overview, TrailReport};
use dancu_ui::output::{grouped, table};
use dancu_ui::time;
use serde_json::{Value, json};

use super::nodes::Report;

/// A node or an archive.
#[derive(Clone, Debug, Default)]
pub struct Source {
    /// The name of the node, or the location of the backup.
    pub name: String,
    pub is_backup: bool,
    pub cluster_id: String,
    /// The first cluster of the registry.
    pub registry: String,
    /// The earlier clusters, each with the last revision that was kept of it.
    inherited: BTreeMap<String, u64>,
    /// When its cluster began; `None` for the first one of a registry.
    began_ms: Option<u64>,
    /// The index of the last log entry.
    index: u64,
    pub revision: u64,
    /// The last archived revision, if a gap in the backup keeps it from being restored.
    pub beyond_gap: Option<u64>,
    /// `None` in a report that does not state it.
    last_write_ms: Option<u64>,
    /// True for a node that copies the audit logs of the others.
    is_voter: bool,
    /// The size of each audit log.
    audit_logs: BTreeMap<u64, u64>,
    /// Why it must not be used.
    pub excluded: Option<&'static str>,
}

/// The reason for excluding a node of an unconfirmed cluster.
pub const UNCONFIRMED: &str = "an unconfirmed restore or recovery";

impl Source {
    pub fn node(Report { node, log_end, audit_logs }: &Report, include_unconfirmed: bool) -> Self {
        let unconfirmed =
            log_end.filter(|end| end.awaits_confirmation && !include_unconfirmed).map(|_| UNCONFIRMED);
        Self {
            name: node.name.clone(),
            is_backup: false,
            cluster_id: node.cluster_id.clone(),
            registry: node.lineage.first().map_or(&node.cluster_id, |fork| &fork.cluster_id).clone(),
            inherited: node
                .lineage
                .iter()
                .map(|fork| (fork.cluster_id.clone(), fork.revision.unwrap_or(0)))
                .collect(),
            began_ms: node.lineage.last().map(|fork| fork.at_ms),
            index: node.last.map_or(0, |last| last.index),
            revision: log_end.map_or(node.revision, |end| end.revision),
            last_write_ms: log_end.map(|end| end.last_write_ms),
            beyond_gap: None,
            audit_logs: audit_logs.iter().flatten().copied().collect(),
            is_voter: node.members.iter().any(|it| it.node_id == node.node_id && it.voter),
            excluded: unconfirmed.or(node.damage.as_ref().map(|_| "damaged")),
        }
    }

    /// Describes one of `all` archives in the examined locations.
    pub fn backup(location: &str, archive: &Overview, trail: &TrailReport, all: &[Overview]) -> Self {
        let end = archive.end.unwrap_or_default();
        let incomplete = archive.end.is_none().then_some("it has no complete base backup");
        Self {
            name: location.to_owned(),
            is_backup: true,
            cluster_id: archive.cluster_id.clone(),
            registry: archive.registry().to_owned(),
            inherited: archive
                .predecessors
                .iter()
                .map(|fork| (fork.cluster_id.clone(), fork.revision))
                .collect(),
            began_ms: archive.predecessors.last().map(|fork| fork.at_ms),
            index: end.index,
            revision: end.revision,
            last_write_ms: archive.end.map(|end| end.at_ms),
            beyond_gap: archive.beyond_gap,
            is_voter: false,
            audit_logs: trail.logs.iter().map(|log| (log.node_id, log.size)).collect(),
            excluded: incomplete.or(archive.is_test_copy(all).then_some("a test copy")),
        }
    }

    pub fn is_newer_than(&self, other: &Self) -> bool {
        let is_same_cluster = self.cluster_id == other.cluster_id;
        // A later cluster starts with a higher revision.
        let is_further =
            if is_same_cluster { self.index > other.index } else { self.revision > other.revision };
        // The time comes first, because a deposed leader may have a long tail of entries that were never committed.
        match self.last_write_ms.zip(other.last_write_ms) {
            Some((own, its)) if own != its || is_same_cluster => (own, self.revision) > (its, other.revision),
            _ => is_further,
        }
    }

    /// The last revision that this source has of a cluster; `None` if it does not descend from it.
    fn revision_of(&self, cluster_id: &str) -> Option<u64> {
        if self.cluster_id == cluster_id {
            Some(self.revision)
        } else {
            self.inherited.get(cluster_id).copied()
        }
    }

    /// The number of changes that other sources have of the clusters in this source's lineage, and that it lacks.
    pub fn discarded_changes(&self, all: &[Self]) -> u64 {
        let lacking =
            self.inherited.iter().chain([(&self.cluster_id, &self.revision)]).map(|(cluster_id, own)| {
                let most = all
                    .iter()
                    .filter_map(|it| {
                        it.beyond_gap.filter(|_| it.cluster_id == *cluster_id).or(it.revision_of(cluster_id))
                    })
                    .max();
                most.unwrap_or(0).saturating_sub(*own)
            });
        lacking.fold(0, u64::saturating_add)
    }

    /// The usable sources of the same kind. Nodes join with their audit logs, and a restore reads those of a location's other archives.
    fn with_peers<'a>(&'a self, all: &'a [Self]) -> impl Iterator<Item = &'a Self> {
        let is_peer = |it: &&Self| it.is_backup == self.is_backup && (!it.is_backup || it.name == self.name);
        all.iter().filter(|it| it.excluded.is_none()).filter(is_peer)
    }

    /// The number of audit records that other sources have, and that the new cluster would lack.
    fn discarded_audit_records(&self, all: &[Self]) -> u64 {
        audit_records(all.iter().filter(|it| it.excluded.is_none())) - audit_records(self.with_peers(all))
    }

    /// What choosing this source discards.
    fn discards(&self, all: &[Self]) -> Vec<String> {
        let usable = || all.iter().filter(|it| it.excluded.is_none());
        let foreign = usable().filter(|it| self.revision_of(&it.cluster_id).is_none());
        let mut discards: Vec<_> =
            foreign.map(|it| format!("all writes of cluster {}", it.cluster_id)).collect();
        discards.sort();
        discards.dedup();
        if let count @ 1.. = self.discarded_changes(all) {
            discards.push(format!("{} changes to records", grouped(count)));
        }
        // A change of access has no revision, so any entry that this source lacks may be one.
        let ran_on =
            |it: &Self| self.inherited.contains_key(&it.cluster_id) && it.last_write_ms > self.began_ms;
        if all.iter().any(|it| it.is_newer_than(self) || ran_on(it)) {
            discards.push("any later change of access".to_owned());
        }
        if self.beyond_gap.is_some() {
            discards.push("everything after A GAP IN THE BACKUP".to_owned());
        }
        if let count @ 1.. = self.discarded_audit_records(all) {
            discards.push(format!("{} audit records", grouped(count)));
        }
        if !self.is_backup && !self.with_peers(all).any(|it| it.is_voter) {
            discards.push("the audit logs of lost nodes".to_owned());
        }
        discards
    }

    /// True if this backup is a better choice than a node. In a tie, it wins only if it keeps more audit records.
    pub fn is_better_than(&self, node: &Self, all: &[Self]) -> bool {
        let keeps_more = self.discarded_audit_records(all) < node.discarded_audit_records(all);
        self.is_newer_than(node) || (!node.is_newer_than(self) && keeps_more)
    }

    pub fn label(&self) -> String {
        if self.is_backup { format!("backup {}", self.name) } else { self.name.clone() }
    }

    pub fn json(&self, all: &[Self]) -> Value {
        json!({
            "kind": if self.is_backup { "backup" } else { "node" },
            "name": self.name,
            "cluster_id": self.cluster_id,
            "revision": self.revision,
            "last_write_at": self.last_write_ms.map(time::utc),
            "excluded": self.excluded,
            "discarded_changes": self.discarded_changes(all),
            "discarded_audit_records": self.discarded_audit_records(all),
            "discards": self.discards(all),
        })
    }
}

/// The number of distinct audit records in these sources.
fn audit_records<'a>(sources: impl Iterator<Item = &'a Source>) -> u64 {
    let mut longest = BTreeMap::new();
    for (node_id, size) in sources.flat_map(|it| &it.audit_logs) {
        longest.entry(node_id).and_modify(|most: &mut u64| *most = (*most).max(*size)).or_insert(*size);
    }
    longest.into_values().fold(0, u64::saturating_add)
}

/// Formats the sources as a table, newest first.
pub fn text(all: &[Source]) -> String {
    let row = |it: &Source| {
        let discards = match (it.excluded, it.discards(all)) {
            (Some(why), _) => format!("NOT USED: {why}"),
            (None, discards) if discards.is_empty() => "no write that is listed here".to_owned(),
            (None, discards) => discards.join(", "),
        };
        let last_write = it.last_write_ms.map_or("unknown".to_owned(), time::local);
        vec![it.label(), it.cluster_id.chars().take(8).collect(), last_write, grouped(it.revision), discards]
    };
    let mut sorted: Vec<_> = all.iter().collect();
    sorted.sort_by_key(|it| std::cmp::Reverse(it.last_write_ms));
    table(
        &["source", "cluster", "last write (UTC+7)", "revision", "choosing it discards"],
        sorted.into_iter().map(row).collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(cluster_id: &str, revision: u64, at_ms: u64) -> Source {
        let (cluster_id, last_write_ms) = (cluster_id.to_owned(), Some(at_ms));
        Source {
            cluster_id,
            revision,
            index: revision,
            last_write_ms,
            is_voter: true,
            audit_logs: [(1, 9)].into(),
            ..Source::default()
        }
    }

    #[test]
    fn newer_source_wins_and_a_tie_goes_to_the_audit_trail() {
        let backup = Source { is_backup: true, ..source("a", 43, 90) };
        for (node, is_backup_better) in [
            (source("a", 3, 10), true),
            (source("a", 44, 91), false),
            (source("a", 43, 89), true),
            (source("a", 50, 20), true),
            (source("a", 43, 90), false),
            (Source { audit_logs: [(1, 5), (2, 1)].into(), ..source("a", 43, 90) }, true),
            (Source { last_write_ms: None, ..source("a", 3, 0) }, true),
            (Source { last_write_ms: None, ..source("a", 44, 0) }, false),
        ] {
            assert_eq!(
                backup.is_better_than(&node, &[backup.clone(), node.clone()]),
                is_backup_better,
                "{node:?}"
            );
        }
    }

    #[test]
    fn each_choice_names_what_the_others_have_beyond_it() {
        let restored =
            Source { inherited: [("a".to_owned(), 40)].into(), began_ms: Some(95), ..source("b", 1005, 99) };
        let all = [source("a", 3, 10), source("a", 43, 90), restored];
        assert_eq!(all.each_ref().map(|it| it.discarded_changes(&all)), [40, 0, 3]);
        assert_eq!(all[1].discards(&all), ["all writes of cluster b", "any later change of access"]);
        assert_eq!(all[2].discards(&all), ["3 changes to records"]);
        let unconfirmed = Source { excluded: Some(UNCONFIRMED), ..all[2].clone() };
        for (own, other) in [(&all[2], source("a", 40, 96)), (&all[1], unconfirmed)] {
            assert_eq!(own.discards(&[own.clone(), other]), ["any later change of access"]);
        }

        let backup = Source { is_backup: true, beyond_gap: Some(45), ..source("a", 43, 90) };
        let all = [Source { audit_logs: [(1, 5)].into(), ..source("a", 43, 90) }, backup];
        assert_eq!(all[0].discards(&all), ["2 changes to records", "4 audit records"]);
        assert_eq!(all[1].discards(&all), ["2 changes to records", "everything after A GAP IN THE BACKUP"]);
    }
}
