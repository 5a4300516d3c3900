//! Plans a recovery from the permanent loss of quorum. The plan says which of several stopped nodes starts the new cluster (the
//! *survivor*), and which of the others can keep their data. This file does no I/O. Its input is one report per node, which
//! describes that node's log. An operator produces each report by running `dancu recover look` on the node's data directory.
//!
//! The survivor is chosen as in Raft's elections: it is the node with the most recent last entry. Entries are compared by term,
//! then by the id of the leader that proposed them, then by index. The survivor's log therefore contains every entry that the
//! other nodes know to be committed. For example:
//!
//! | node | term of last entry | index of last entry | commit index | result |
//! |---|---|---|---|---|
//! | A | 7 | 102 | 100 | A is the survivor, because its last entry is the most recent. |
//! | B | 7 | 101 | 101 | B keeps its data, because its committed entries are a prefix of A's log. |
//! | C | 6 | 80 | 80 | C keeps its data for the same reason, but has more entries to catch up on. |
//!
//! A node with a corrupt table file cannot serve. It is never the survivor, even if it has the most recent entry, and it does not
//! count toward a quorum.

use dancu_proto::store::LogId;
use serde::{Deserialize, Serialize};

use super::joining;

/// The position of an entry in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// The term of the leader that proposed it.
    pub term: u64,
    /// That leader's id; 0 if written by an earlier version.
    #[serde(default)]
    pub leader_id: u64,
    /// The log index.
    pub index: u64,
}

impl From<LogId> for Place {
    fn from(id: LogId) -> Self {
        Self { term: id.term, leader_id: id.leader_id, index: id.index }
    }
}

impl From<Place> for LogId {
    fn from(place: Place) -> Self {
        Self { term: place.term, leader_id: place.leader_id, index: place.index }
    }
}

/// A member, as described in the log of a stopped node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownMember {
    pub node_id: u64,
    pub name: String,
    /// "central" or "provincial".
    pub role: String,
    /// Whether it votes.
    pub voter: bool,
    /// `host:port` for the other nodes.
    #[serde(default)]
    pub peer_address: String,
    /// `host:port` for clients.
    #[serde(default)]
    pub client_address: String,
}

/// An earlier cluster from which the node's registry descends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownFork {
    pub cluster_id: String,
    /// The last revision that was kept.
    pub revision: Option<u64>,
    /// The last entry that was kept.
    #[serde(default)]
    pub last: Option<Place>,
    /// The time of the recovery or restore, in milliseconds since 1970-01-01T00:00:00Z.
    pub at_ms: u64,
}

/// The result of `look` for one data directory. It can be printed as JSON and read on another machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// The cluster of the node.
    pub cluster_id: String,
    /// Its id in that cluster.
    pub node_id: u64,
    pub name: String,
    /// The term of its vote.
    pub term: Option<u64>,
    /// The last entry of its log.
    pub last: Option<Place>,
    /// The last entry known to be committed.
    pub committed: Option<Place>,
    /// Number of later entries, which may or may not have been acknowledged.
    pub uncertain_entries: u64,
    /// The last entry in its tables on disk.
    pub applied: Option<Place>,
    /// The revision of its tables.
    pub revision: u64,
    /// Number of people in them.
    pub persons: u64,
    /// The newest membership in its log.
    pub members: Vec<KnownMember>,
    /// Ids of the voters: two sets during an unfinished change of voters.
    #[serde(default)]
    pub voter_sets: Vec<Vec<u64>>,
    /// The earlier clusters from which its registry descends, oldest first.
    #[serde(default)]
    pub lineage: Vec<KnownFork>,
    /// Describes a corrupt table file. Absent if there is none, or if an earlier version wrote the report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub damage: Option<String>,
}

impl Found {
    /// True if this node's last entry is more recent than that of another node of the same cluster.
    pub fn is_ahead_of(&self, other: &Self) -> bool {
        self.cluster_id == other.cluster_id && self.log_end() > other.log_end()
    }

    fn log_end(&self) -> (u64, u64, u64) {
        self.last.map_or((0, 0, 0), |last| (last.term, last.leader_id, last.index))
    }

    /// Orders nodes by their last entry. A tie goes to a voter, which does not need to change its role.
    fn rank(&self) -> ((u64, u64, u64), bool) {
        (self.log_end(), self.votes())
    }

    /// True if the node is a voter according to its own log.
    fn votes(&self) -> bool {
        self.members.iter().any(|member| member.node_id == self.node_id && member.voter)
    }

    /// The highest entry known here to be committed.
    fn known(&self) -> Option<LogId> {
        joining::highest(self.applied.map(LogId::from), self.committed.map(LogId::from))
    }

    /// True if this node's cluster descends from the given cluster.
    fn goes_on_from(&self, cluster_id: &str) -> bool {
        self.lineage.iter().any(|fork| fork.cluster_id == cluster_id)
    }

    /// The last entry that this node's log has in common with another cluster.
    fn shares(&self, other: &Self) -> Option<Place> {
        let fork = self.lineage.iter().find(|fork| fork.cluster_id == other.cluster_id);
        fork.map_or(self.last, |fork| fork.last)
    }

    fn voter_sets(&self) -> Vec<Vec<u64>> {
        let voters = || self.members.iter().filter(|member| member.voter).map(|member| member.node_id);
        if self.voter_sets.is_empty() { vec![voters().collect()] } else { self.voter_sets.clone() }
    }
}

/// What happens to a replica other than the survivor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It joins with its data.
    Joins {
        /// Number of entries that it gets from the new cluster.
        lacks: u64,
        /// Number of entries at the end of its log that the new cluster lacks. As far as any survivor knows, they were never
        /// committed.
        drops: u64,
    },
    /// It is damaged, or has committed entries that contradict the survivor's log. It must start with an empty data directory.
    Filled,
}

/// The plan.
#[derive(Debug, PartialEq, Eq)]
pub struct Plan<'a> {
    /// The node that starts the new cluster.
    pub survivor: &'a Found,
    /// True if an earlier `apply` has already started the new cluster.
    pub has_begun: bool,
    pub others: Vec<(&'a Found, Fate)>,
    /// The members whose data directories were not examined.
    pub unseen: Vec<&'a KnownMember>,
}

/// The reason why there is no plan.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoPlan {
    /// No node was given.
    #[error("specify the data directories of stopped nodes, or files that `dancu recover look --json` wrote")]
    Nothing,
    /// The nodes belong to different clusters.
    #[error(
        "{one} belongs to cluster {of_one} and {other} to cluster {of_other}: look at the nodes of one cluster"
    )]
    Strangers {
        /// One node.
        one: String,
        /// Its cluster.
        of_one: String,
        /// The other node.
        other: String,
        /// Its cluster.
        of_other: String,
    },
    /// Every node that could start the new cluster has a corrupt table file.
    #[error(
        "{}. A damaged node cannot start a new cluster. Examine other nodes, or restore a backup. Nothing was changed",
        reports.join("; ")
    )]
    Damaged {
        /// Each node's name and its damage.
        reports: Vec<String>,
    },
    /// A quorum is still available.
    #[error(
        "{}: these are a majority of the voters, so nothing is lost. Start them, and the cluster continues automatically. Nothing \
         was changed",
        names.join(" and ")
    )]
    MajorityIsHere {
        /// The voters whose data directories are readable.
        names: Vec<String>,
    },
}

/// Chooses the undamaged node with the highest last entry as the survivor, and determines the fate of the others.
///
/// # Errors
/// [`NoPlan`]; also when a majority of the voters is available, which makes a recovery unnecessary.
pub fn plan(found: &[Found]) -> Result<Plan<'_>, NoPlan> {
    let newest = found.iter().max_by_key(|node| node.lineage.len()).ok_or(NoPlan::Nothing)?;
    let is_newest = |node: &&Found| node.cluster_id == newest.cluster_id;
    let stranger = found.iter().find(|node| !is_newest(node) && !newest.goes_on_from(&node.cluster_id));
    if let Some(other) = stranger {
        return Err(NoPlan::Strangers {
            one: newest.name.clone(),
            of_one: newest.cluster_id.clone(),
            other: other.name.clone(),
            of_other: other.cluster_id.clone(),
        });
    }
    let usable = || found.iter().filter(is_newest).filter(|node| node.damage.is_none());
    let Some(survivor) = usable().max_by_key(|node| node.rank()) else {
        let report = |node: &Found| Some(format!("{}: {}", node.name, node.damage.as_ref()?));
        return Err(NoPlan::Damaged { reports: found.iter().filter_map(report).collect() });
    };
    let here: Vec<u64> = usable().map(|node| node.node_id).collect();
    // After an earlier `apply`, the survivor alone is a quorum of the new cluster, but the others still need a plan to join it.
    let has_begun = found.iter().any(|node| !is_newest(&node));
    let has_majority =
        |set: &Vec<u64>| 2 * set.iter().filter(|voter| here.contains(voter)).count() > set.len();
    if !has_begun && survivor.voter_sets().iter().all(has_majority) {
        let voters = usable().filter(|node| node.votes()).map(|node| node.name.clone());
        return Err(NoPlan::MajorityIsHere { names: voters.collect() });
    }
    let others = found.iter().filter(|node| !std::ptr::eq(*node, survivor));
    let is_unseen = |member: &&KnownMember| !found.iter().any(|node| node.name == member.name);
    Ok(Plan {
        survivor,
        has_begun,
        others: others.map(|node| (node, fate(survivor, node))).collect(),
        unseen: survivor.members.iter().filter(is_unseen).collect(),
    })
}

fn fate(survivor: &Found, other: &Found) -> Fate {
    let Some(end) = survivor.shares(other).map(LogId::from) else { return Fate::Filled };
    if other.damage.is_some() || !joining::is_part_of(end, other.known()) {
        return Fate::Filled;
    }
    let count = |index: Option<u64>| index.map_or(0, |index| index + 1);
    let held = count(other.last.map(|last| last.index));
    let (shared, all) = (count(Some(end.index)), count(survivor.last.map(|last| last.index)));
    Fate::Joins { lacks: all.saturating_sub(held), drops: held.saturating_sub(shared) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(term: u64, index: u64) -> Place {
        Place { term, leader_id: 1, index }
    }

    /// A node of a cluster with three voters and two provincial nodes.
    fn node(node_id: u64, last: Place, committed: u64) -> Found {
        let name = |id: u64| if id < 4 { format!("central-{id}") } else { format!("province-{}", id - 3) };
        let member = |id: u64| KnownMember {
            node_id: id,
            name: name(id),
            role: if id < 4 { "central" } else { "provincial" }.to_owned(),
            voter: id < 4,
            peer_address: String::new(),
            client_address: String::new(),
        };
        Found {
            cluster_id: "old".to_owned(),
            node_id,
            name: name(node_id),
            term: Some(last.term),
            last: Some(last),
            committed: Some(Place { index: committed, ..last }),
            uncertain_entries: last.index - committed,
            applied: None,
            revision: committed,
            persons: 1,
            members: (1..=5).map(member).collect(),
            voter_sets: vec![vec![1, 2, 3]],
            lineage: Vec::new(),
            damage: None,
        }
    }

    #[test]
    fn highest_last_entry_survives_provincial_nodes_included() {
        let found = [node(3, place(7, 90), 88), node(4, place(7, 91), 89), node(5, place(6, 99), 70)];
        let planned = plan(&found).unwrap();
        assert_eq!((planned.survivor.name.as_str(), planned.has_begun), ("province-1", false));
        let fates: Vec<_> = planned.others.iter().map(|(node, fate)| (node.node_id, *fate)).collect();
        assert_eq!(fates, [(3, Fate::Joins { lacks: 1, drops: 0 }), (5, Fate::Joins { lacks: 0, drops: 8 })]);
        let unseen: Vec<_> = planned.unseen.iter().map(|member| member.node_id).collect();
        assert_eq!(unseen, [1, 2]);
        // Among equals a voter is preferred, because its role stays the same.
        let equal = [node(4, place(7, 90), 88), node(3, place(7, 90), 80)];
        assert_eq!(plan(&equal).unwrap().survivor.node_id, 3);
    }

    #[test]
    fn damaged_node_is_never_the_survivor() {
        let damaged = |node: Found| Found { damage: Some("7.sst is damaged".to_owned()), ..node };
        // The damaged voter has the same entries or more. With node 1 it would be a quorum.
        for (last, healthy) in [(90, 4), (91, 4), (90, 1)] {
            let found = [node(healthy, place(7, 90), 88), damaged(node(3, place(7, last), 88))];
            let planned = plan(&found).unwrap();
            assert_eq!((planned.survivor.node_id, planned.has_begun), (healthy, false));
            assert_eq!(planned.others, [(&found[1], Fate::Filled)]);
            assert_eq!(found[1].is_ahead_of(planned.survivor), last > 90);
        }
        let refused = plan(&[damaged(node(3, place(7, 90), 88))]).unwrap_err().to_string();
        assert!(refused.starts_with("central-3: 7.sst is damaged"), "{refused}");
    }

    #[test]
    fn majority_needs_no_recovery() {
        let found = [node(1, place(7, 90), 88), node(3, place(7, 89), 88)];
        let refused = plan(&found).unwrap_err();
        assert!(
            refused.to_string().starts_with("central-1 and central-3: these are a majority"),
            "{refused}"
        );
        // During a change of voters a majority of both sets is required.
        let changing = found.map(|node| Found { voter_sets: vec![vec![1, 2, 3], vec![2, 4, 5]], ..node });
        plan(&changing).unwrap();
    }

    #[test]
    fn nodes_of_another_cluster_are_refused() {
        let stranger = Found { cluster_id: "other".to_owned(), ..node(4, place(7, 90), 90) };
        let refused = plan(&[node(3, place(7, 90), 88), stranger]).unwrap_err();
        assert!(matches!(refused, NoPlan::Strangers { .. }), "{refused}");
        assert_eq!(plan(&[]), Err(NoPlan::Nothing));
    }

    #[test]
    fn others_join_a_cluster_that_was_recovered_already() {
        let last = Some(place(7, 90));
        let fork = KnownFork { cluster_id: "old".to_owned(), revision: Some(90), last, at_ms: 1 };
        let mut begun =
            Found { cluster_id: "new".to_owned(), lineage: vec![fork], ..node(3, place(8, 92), 92) };
        begun.voter_sets = vec![vec![3]];
        let found = [node(1, place(7, 91), 91), node(4, place(7, 80), 80), begun];
        let planned = plan(&found).unwrap();
        assert!(planned.has_begun && planned.survivor.cluster_id == "new");
        // The first one has an entry committed without the survivor.
        assert_eq!(
            planned.others.iter().map(|(_, fate)| *fate).collect::<Vec<_>>(),
            [Fate::Filled, Fate::Joins { lacks: 12, drops: 0 }]
        );
    }

    #[test]
    fn output_of_look_can_be_read_again() {
        let found = node(3, place(7, 90), 88);
        let text = serde_json::to_string(&found).unwrap();
        assert_eq!(serde_json::from_str::<Found>(&text).unwrap(), found);
        // An earlier version wrote neither the leader of an entry nor the sets of voters.
        let mut earlier = serde_json::to_value(&found).unwrap();
        earlier["last"].as_object_mut().unwrap().remove("leader_id");
        earlier.as_object_mut().unwrap().remove("voter_sets");
        let read: Found = serde_json::from_value(earlier).unwrap();
        assert_eq!(read.voter_sets(), [[1, 2, 3]]);
    }
}
