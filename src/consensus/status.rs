//! The status and the gauges of a member.

use std::time::Duration;

use dancu_domain::level::HIGHEST;
use dancu_proto::cluster::{Member, NodeRole, NodeState, NodeStatus, RoundTrip, SnapshotProgress};
use dancu_sha256::hex;
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;

use crate::consensus::Consensus;
use crate::context::Context;
use crate::engine::leader;
use crate::engine::types::LogId;
use crate::error::Error;
use crate::reads::age;

impl Consensus {
    /// The part of the status that concerns consensus.
    pub fn status(&self) -> NodeStatus {
        let watch = self.raft.metrics();
        let metrics = watch.borrow_watched();
        let id = self.identity.node_id;
        let applied = self.state.applied();
        let problem = match self.in_service() {
            Ok(()) => String::new(),
            Err(Error::Fault(what)) => what,
            Err(error) => error.to_string(),
        };
        let applied_index = applied.log_id.map_or(0, |log_id| log_id.index);
        let receiving = self.inbound.receiving.now(applied_index);

        let state = match metrics.state {
            _ if !problem.is_empty() => NodeState::OutOfService,
            ServerState::Learner => NodeState::Learner,
            ServerState::Follower => NodeState::Follower,
            ServerState::Candidate => NodeState::Candidate,
            ServerState::Leader => NodeState::Leader,
            ServerState::Shutdown => NodeState::OutOfService,
        };

        // The role in the membership is the one that counts. It was copied from the configuration
        // when the node joined.
        let role =
            metrics.membership_config.membership().get_node(&id).map_or(self.member.role(), Member::role);
        let problem =
            if problem.is_empty() && role != self.member.role() { changed_role(role) } else { problem };

        NodeStatus {
            member: Some(Member { role: role.into(), ..self.member.clone() }),
            state: state.into(),
            voter: metrics.membership_config.membership().voter_ids().any(|voter| voter == id),
            term: metrics.current_term,
            leader_id: metrics.current_leader.unwrap_or(0),
            last_log_index: metrics.last_log_index.unwrap_or(0),
            applied_index,
            revision: applied.revision,
            snapshot_index: metrics.snapshot.map_or(0, |log_id| log_id.index),
            purged_index: metrics.purged.map_or(0, |log_id| log_id.index),
            chain_hash: hex(&applied.chain_hash),
            staleness_bound_ms: self.reader.staleness_bound_ms(),
            problem,
            receiving: receiving.map(|transfer| SnapshotProgress {
                size_bytes: transfer.total,
                present_bytes: transfer.have,
            }),
            voter_change: leader::voter_change(&self.raft),
            levels: Some(self.version.status()),
            removed: self.is_removed(),
            round_trips: round_trips(self),
            stall: self.stalls.current().filter(|_| self.in_service().is_ok()),
            ..NodeStatus::default()
        }
    }

    /// Sets the gauges of a member.
    pub(crate) fn publish_gauges(&self) {
        let metrics = &self.metrics;
        let watch = self.raft.metrics();
        let raft = watch.borrow_watched();

        let last = raft.last_log_index.unwrap_or(0);
        let lag = |matched: &Option<LogId>| last.saturating_sub(matched.map_or(0, |log_id| log_id.index));
        let lags: Vec<(u64, u64)> =
            raft.replication.iter().flatten().map(|(id, matched)| (*id, lag(matched))).collect();
        // A node with a stalled disk cannot store its successor's vote, and so still considers
        // itself the leader.
        let leads = raft.current_leader == Some(self.identity.node_id) && self.stalls.refusal().is_none();
        metrics.set_raft(raft.current_term, leads, &lags);

        let age = self.reader.age();
        metrics.staleness_bound_seconds.set(age.map_or(f64::INFINITY, |age| age.as_secs_f64()));
        metrics.staleness_bound_ms.set(u64::from(age.map_or(u32::MAX, age::in_ms)));

        let applied = self.state.applied();
        let applied_index = applied.log_id.map_or(0, |log_id| log_id.index);
        metrics.applied_index.set(applied_index);
        let receiving = self.inbound.receiving.now(applied_index);
        metrics.snapshot_size_bytes.set(receiving.as_ref().map_or(0, |transfer| transfer.total));
        metrics.snapshot_present_bytes.set(receiving.map_or(0, |transfer| transfer.have));
        metrics.level.set(applied.level.into());
        metrics.highest_level.set(HIGHEST.into());
        metrics.revision.set(applied.revision);
    }
}

/// The round-trip times from a member to the voters that it calls.
fn round_trips(context: &Context) -> Vec<RoundTrip> {
    let micros = |time: Duration| u32::try_from(time.as_micros()).unwrap_or(u32::MAX);
    let distances = context.calls.distances().into_iter();
    distances.map(|(time, node_id)| RoundTrip { node_id, micros: micros(time) }).collect()
}

/// The problem of a node whose configuration contradicts its role in the cluster.
fn changed_role(role: NodeRole) -> String {
    let role = if role == NodeRole::Central { "central" } else { "provincial" };
    format!(
        "its setting `role` has changed, but the cluster still has it as a {role} node: set role = \"{role}\" and restart it. To \
         change its role, remove the node and add it again"
    )
}
