//! Reads the current leader and membership, as known to this node, from openraft's metrics.

use std::collections::BTreeSet;
use std::time::Duration;

use dancu_proto::cluster::{Member, VoterChange};
use dancu_proto::store::{LogId, Membership};
use openraft::async_runtime::watch::WatchReceiver;

use crate::engine::convert;
use crate::engine::types::Raft;

/// The leader's id.
pub fn current(raft: &Raft) -> Option<u64> {
    raft.server_metrics().borrow_watched().current_leader
}

/// The entry that set the newest membership in this node's log.
pub fn membership_id(raft: &Raft) -> Option<LogId> {
    raft.server_metrics().borrow_watched().membership_config.log_id().as_ref().map(convert::log_id)
}

/// The description of a member.
pub fn member(raft: &Raft, id: u64) -> Option<Member> {
    raft.server_metrics().borrow_watched().membership_config.membership().get_node(&id).cloned()
}

/// All members in order of id, each with a flag that is true for voters.
pub fn members(raft: &Raft) -> Vec<(Member, bool)> {
    let metrics = raft.server_metrics();
    let metrics = metrics.borrow_watched();
    let membership = metrics.membership_config.membership();
    let voters: Vec<u64> = membership.voter_ids().collect();
    membership.nodes().map(|(id, member)| (member.clone(), voters.contains(id))).collect()
}

/// Like [`members`], without this node.
pub fn others(raft: &Raft) -> impl Iterator<Item = (Member, bool)> + use<> {
    let me = *raft.node_id();
    members(raft).into_iter().filter(move |(member, _)| member.node_id != me)
}

/// The other members that are not known to have the entry with the newest membership. Empty unless
/// this node leads.
pub fn lacking_membership(raft: &Raft) -> Vec<Member> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let newest = metrics.membership_config.log_id().as_ref().map(|id| id.index);

    let replication = metrics.replication.iter().flatten();
    let lacking = replication
        .filter(|(id, matched)| *id != raft.node_id() && matched.as_ref().map(|id| id.index) < newest);
    lacking.filter_map(|(id, _)| metrics.membership_config.membership().get_node(id).cloned()).collect()
}

/// Returns when the leader changes, or after `pause`.
pub async fn changed(raft: &Raft, pause: Duration) {
    let before = current(raft);
    let mut metrics = raft.server_metrics();

    let new_leader = async {
        while metrics.changed().await.is_ok() {
            let leader = metrics.borrow_watched().current_leader;
            if leader.is_some() && leader != before {
                return;
            }
        }
        std::future::pending::<()>().await;
    };
    drop(tokio::time::timeout(pause, new_leader).await);
}

/// Returns when this node no longer considers `leader` the leader.
pub async fn lost(raft: &Raft, leader: u64) {
    let mut metrics = raft.server_metrics();
    while metrics.borrow_watched().current_leader == Some(leader) {
        if metrics.changed().await.is_err() {
            return;
        }
    }
}

/// The ids of the voters in a stored membership. In a joint configuration, this is the union of
/// both sets.
pub fn voters_of(membership: &Membership) -> BTreeSet<u64> {
    membership.voter_sets.iter().flat_map(|set| set.node_ids.iter().copied()).collect()
}

/// The ids of the voters.
pub fn voters(raft: &Raft) -> BTreeSet<u64> {
    raft.server_metrics().borrow_watched().membership_config.membership().voter_ids().collect()
}

/// The change of voters in progress, if any.
pub fn voter_change(raft: &Raft) -> Option<VoterChange> {
    let metrics = raft.server_metrics();
    let metrics = metrics.borrow_watched();
    let ids = |voters: &BTreeSet<u64>| voters.iter().copied().collect();
    match metrics.membership_config.membership().get_joint_config().as_slice() {
        [before, .., after] => Some(VoterChange { before: ids(before), after: ids(after) }),
        _ => None,
    }
}

pub fn term(raft: &Raft) -> u64 {
    raft.server_metrics().borrow_watched().vote.leader_id.term
}

/// True if `has` holds for a majority of the voters, and in a joint configuration for a majority of
/// each set.
///
/// openraft's internal configuration may already be one step ahead of its metrics. That is safe:
/// any two majorities of consecutive configurations intersect, and a configuration is proposed only
/// after the previous one is committed.
pub fn is_majority(raft: &Raft, has: impl Fn(&u64) -> bool) -> bool {
    let metrics = raft.server_metrics();
    let metrics = metrics.borrow_watched();
    let voters = metrics.membership_config.membership().get_joint_config();
    let has_majority = |set: &BTreeSet<u64>| set.iter().filter(|id| has(id)).count() > set.len() / 2;
    !voters.is_empty() && voters.iter().all(has_majority)
}

/// True when a node is a member of the cluster.
pub fn is_member(raft: &Raft, id: u64) -> bool {
    raft.server_metrics().borrow_watched().membership_config.membership().get_node(&id).is_some()
}

/// True when a node is a voter, in either set of a joint configuration.
pub fn is_voter(raft: &Raft, id: u64) -> bool {
    let metrics = raft.server_metrics();
    let metrics = metrics.borrow_watched();
    metrics.membership_config.membership().get_joint_config().iter().any(|voters| voters.contains(&id))
}
