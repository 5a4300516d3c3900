//! The status of this node and of the cluster.

use std::time::Duration;

use dancu_domain::level::HIGHEST;
use dancu_domain::policy::Policies;
use dancu_proto::cluster::{
    BackgroundProgress, CallCounters, EncryptionState, Member, NodeRole, NodeState, NodeStatus, Retention,
    RoundTrip, SnapshotProgress,
};
use dancu_proto::json::Texts as _;
use dancu_runtime::metrics::Metrics;
use dancu_runtime::tls::{Refusal, TrustDomain};
use dancu_sha256::hex;
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use tokio::time::timeout;

use crate::raft::error::Error;
use crate::raft::node::Node;
use crate::raft::replica::Replica;
use crate::raft::types::LogId;
use crate::raft::{age, leader};
use crate::tasks::{encryption, memory};

/// Timeout for trying a new connection to a member. It equals that of the status request, which runs at the same time.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

/// The problem of a node that keeps no audit log.
const NOT_AUDITED: &str = "its setting `audit.enabled` is false, so the reads that it serves are missing from the audit \
                           history: set it to true and restart the node";

impl Node {
    pub fn status(&self) -> NodeStatus {
        let http_address = self.config.http_listen.map(|address| address.to_string()).unwrap_or_default();
        let status = match self.replica() {
            Ok(replica) => of(replica, &http_address),
            Err(_) => waiting(self.member(), &http_address),
        };
        let disk_usage = self.disk_usage.last();
        NodeStatus {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            data_bytes: disk_usage.data,
            disk_free_bytes: disk_usage.disk.free,
            disk_size_bytes: disk_usage.disk.size,
            low_disk_percent: self.config.storage.low_disk_percent,
            not_ready: self.readiness().err().unwrap_or_default(),
            certificates: self.certificates(),
            calls: Some(calls(self.metrics())),
            background: background(self.metrics()),
            backup_node_ids: self.replica().map(|replica| backup_node_ids(replica)).unwrap_or_default(),
            retention: Some(Retention {
                history_ms: self.config.history.retention_ms,
                audit_days: self.config.audit.retention_days,
                closed_days: self.config.storage.closed_retention_days,
            }),
            ..status
        }
    }

    /// The status of this node and of every other member, including those that cannot be reached.
    pub async fn cluster_status(&self) -> Vec<NodeStatus> {
        let Ok(replica) = self.replica() else { return vec![self.status()] };
        let asked = leader::others(&replica.raft).map(|(member, voter)| async move {
            let (answer, refusal) =
                futures::future::join(replica.calls.status(&member), probe(replica, &member)).await;
            match answer {
                Ok(status) => as_member(with_refusal(status, &replica.identity.name, refusal), member, voter),
                Err(error) => match replica.incarnations.problem(member.node_id) {
                    Some(problem) => left(member, voter, problem),
                    None => NodeStatus {
                        audit_backlog: replica.backlogs.get(member.node_id).filter(|it| it.records > 0),
                        ..unreachable(member, voter, error.message().to_owned())
                    },
                },
            }
        });
        let mut all = vec![self.status()];
        all.extend(futures::future::join_all(asked).await);
        all
    }
}

/// Why TLS rejects a new connection to a member. An open connection hides this until one of the two nodes restarts.
async fn probe(replica: &Replica, member: &Member) -> Option<Refusal> {
    let me = replica.calls.me();
    let address = me.addresses.of(member.node_id).unwrap_or_else(|| member.peer_address.clone());
    timeout(PROBE_TIMEOUT, me.tls.as_ref()?.probe_peer(&address, Some(member.name.as_str()))).await.ok()?
}

/// Reports a rejected connection from the node `from` as a problem of the member's peer listener, unless that already has one.
fn with_refusal(mut status: NodeStatus, from: &str, refusal: Option<Refusal>) -> NodeStatus {
    let listener = status.certificates.iter_mut().find(|it| it.listener == TrustDomain::Peers.name());
    if let (Some(listener), Some(refusal)) = (listener, refusal)
        && listener.problem.is_empty()
    {
        listener.problem =
            format!("{from} cannot open a new connection to it, so restart no node: {refusal}");
    }
    status
}

/// The node's request counters.
fn calls(metrics: &Metrics) -> CallCounters {
    let totals = &metrics.calls;
    CallCounters {
        since_ms: totals.since_ms,
        verifications: totals.verifications.get(),
        reads: totals.reads.get(),
        writes: totals.writes.get(),
        refused: totals.refused.get(),
        failed: totals.failed.get(),
        connections: metrics.connections.get(),
    }
}

/// The progress of long-running background tasks.
fn background(metrics: &Metrics) -> Vec<BackgroundProgress> {
    let progress =
        |(task, done, size): (&str, _, _)| BackgroundProgress { task: task.to_owned(), done, size };
    metrics.background().into_iter().map(progress).collect()
}

/// The members that a replica knows to write a backup, whether or not they are running.
fn backup_node_ids(replica: &Replica) -> Vec<u64> {
    let others = leader::others(&replica.raft).map(|(member, _)| member.node_id);
    let own = replica.archiving.is_some().then_some(replica.identity.node_id);
    others.filter(|id| replica.incarnations.writes_backup(*id)).chain(own).collect()
}

/// The round-trip times from a replica to the voters that it calls.
fn round_trips(replica: &Replica) -> Vec<RoundTrip> {
    let micros = |took: Duration| u32::try_from(took.as_micros()).unwrap_or(u32::MAX);
    let all = replica.calls.distances().into_iter();
    all.map(|(took, node_id)| RoundTrip { node_id, micros: micros(took) }).collect()
}

/// The status of a node that waits for a cluster.
fn waiting(member: Member, http_address: &str) -> NodeStatus {
    NodeStatus {
        member: Some(member),
        state: NodeState::Waiting.into(),
        staleness_bound_ms: u32::MAX,
        http_address: http_address.to_owned(),
        ..NodeStatus::default()
    }
}

fn unreachable(member: Member, voter: bool, problem: String) -> NodeStatus {
    NodeStatus { member: Some(member), voter, problem, staleness_bound_ms: u32::MAX, ..NodeStatus::default() }
}

/// The status of a member that reported why it stopped serving and has not responded since.
fn left(member: Member, voter: bool, problem: String) -> NodeStatus {
    NodeStatus { state: NodeState::OutOfService.into(), ..unreachable(member, voter, problem) }
}

/// Checks the status returned from a member's address. A node that has lost its data directory waits there without an id, so its
/// status is given the old id, which an operator needs in order to remove it.
fn as_member(answer: NodeStatus, member: Member, voter: bool) -> NodeStatus {
    if answer.member.as_ref().is_some_and(|answering| answering.node_id == member.node_id) {
        return if voter { answer } else { as_learner(answer, member) };
    }
    let problem = format!(
        "it lost its data directory and waits for a cluster: remove node {}, then add the node that waits at {}",
        member.node_id, member.peer_address
    );
    NodeStatus { state: answer.state, ..unreachable(member, voter, problem) }
}

/// Removes from a learner's status what it may not say: who it is, and how the cluster is. Commands look up node names here.
fn as_learner(mut status: NodeStatus, member: Member) -> NodeStatus {
    // A central node may know of its promotion before this node does.
    if member.role() == NodeRole::Provincial {
        if matches!(status.state(), NodeState::Leader | NodeState::Follower | NodeState::Candidate) {
            status.set_state(NodeState::Learner);
        }
        status.voter = false;
    }
    status.texts(&mut |text| text.retain(|letter| !letter.is_control()));
    let stated = status.member.take().unwrap_or_default();
    NodeStatus {
        member: Some(Member { name: member.name, role: member.role, ..stated }),
        running_former_voters: Vec::new(),
        restriction: None,
        refusals: Vec::new(),
        ..status
    }
}

/// The problem of a node whose configuration contradicts its role in the cluster.
fn changed_role(role: NodeRole) -> String {
    let role = if role == NodeRole::Central { "central" } else { "provincial" };
    format!(
        "its setting `role` has changed, but the cluster still has it as a {role} node: set role = \"{role}\" and restart it. To \
         change its role, remove the node and add it again"
    )
}

fn of(replica: &Replica, http_address: &str) -> NodeStatus {
    let watch = replica.raft.metrics();
    let metrics = watch.borrow_watched();
    let id = replica.identity.node_id;
    let applied = replica.state.applied();
    let problem = match replica.in_service() {
        Ok(()) => String::new(),
        Err(Error::Fault(what)) => what,
        Err(error) => error.to_string(),
    };
    let applied_index = applied.log_id.map_or(0, |log_id| log_id.index);
    let receiving = replica.receiving.now(applied_index);
    let state = match metrics.state {
        _ if !problem.is_empty() => NodeState::OutOfService,
        ServerState::Learner => NodeState::Learner,
        ServerState::Follower => NodeState::Follower,
        ServerState::Candidate => NodeState::Candidate,
        ServerState::Leader => NodeState::Leader,
        ServerState::Shutdown => NodeState::OutOfService,
    };
    // The role in the membership is the one that counts. It was copied from the configuration when the node joined.
    let role =
        metrics.membership_config.membership().get_node(&id).map_or(replica.member.role(), Member::role);
    let problem = match problem.is_empty() {
        true if role != replica.member.role() => changed_role(role),
        true if replica.audit.is_none() => NOT_AUDITED.to_owned(),
        _ => problem,
    };
    let restriction = replica.state.view().policies().restriction().clone();
    NodeStatus {
        member: Some(Member { role: role.into(), ..replica.member.clone() }),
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
        staleness_bound_ms: replica.staleness_bound_ms(),
        problem,
        http_address: http_address.to_owned(),
        receiving: receiving.map(|it| SnapshotProgress { size_bytes: it.total, present_bytes: it.have }),
        voter_change: leader::voter_change(&replica.raft),
        levels: Some(replica.level_status()),
        removed: replica.contact.is_removed(),
        awaits_confirmation: replica.state.view().policies().awaits_confirmation(),
        running_former_voters: replica.former_voters.running(),
        audit_backlog: replica.backlogs.get(id),
        persons: applied.persons,
        round_trips: round_trips(replica),
        stall: replica.stalls.current().filter(|_| replica.in_service().is_ok()),
        backup: replica.archiving.as_ref().map(|archiving| archiving.status(&replica.metrics)),
        encryption: Some(encryption::status(replica)),
        refusals: replica.trust.refusals.list(&restriction, |id| replica.known_member(id).is_some()),
        restriction: Some(restriction),
        problems: replica.audit_health.problems().into_iter().chain(memory::problem(replica)).collect(),
        ..NodeStatus::default()
    }
}

/// Exports the counters of all agencies before their first call, because Prometheus sees no increase in the first sample of a series.
/// Their number is bounded, so the agencies with the widest scope come first.
pub fn declare_agencies(metrics: &Metrics, policies: &Policies) {
    let mut agencies: Vec<_> = policies.agencies().collect();
    agencies.sort_by_key(|agency| (!agency.communes.is_empty(), !agency.provinces.is_empty()));
    let counters = [
        &metrics.agency_people_read_total,
        &metrics.agency_writes_total,
        &metrics.agency_officer_limit_rejections_total,
    ];
    for agency in agencies {
        counters.iter().for_each(|counter| counter.add(&agency.agency_id, 0));
    }
}

/// Sets the gauges of this replica.
pub fn publish(replica: &Replica) {
    let metrics = &replica.metrics;
    metrics.backup_nodes.set(backup_node_ids(replica).len() as u64);
    let watch = replica.raft.metrics();
    let raft = watch.borrow_watched();
    let last = raft.last_log_index.unwrap_or(0);
    let lacks = |matched: &Option<LogId>| last.saturating_sub(matched.map_or(0, |log_id| log_id.index));
    let lags: Vec<(u64, u64)> =
        raft.replication.iter().flatten().map(|(id, matched)| (*id, lacks(matched))).collect();
    // A node with a stalled disk cannot store its successor's vote, and so still considers itself the leader.
    let leads = raft.current_leader == Some(replica.identity.node_id) && replica.stalls.refusal().is_none();
    metrics.set_raft(raft.current_term, leads, &lags);
    let age = replica.barrier.age();
    metrics.staleness_bound_seconds.set(age.map_or(f64::INFINITY, |age| age.as_secs_f64()));
    metrics.staleness_bound_ms.set(u64::from(age.map_or(u32::MAX, age::in_ms)));
    let applied = replica.state.applied();
    let applied_index = applied.log_id.map_or(0, |log_id| log_id.index);
    metrics.applied_index.set(applied_index);
    let receiving = replica.receiving.now(applied_index);
    metrics.snapshot_size_bytes.set(receiving.as_ref().map_or(0, |it| it.total));
    metrics.snapshot_present_bytes.set(receiving.map_or(0, |it| it.have));
    metrics.level.set(applied.level.into());
    metrics.highest_level.set(HIGHEST.into());
    metrics.revision.set(applied.revision);
    metrics.persons.set(applied.persons);
    metrics.history_first_revision.set(applied.first_revision);
    let waits = replica.state.view().policies().awaits_confirmation();
    metrics.recovery_unconfirmed.set(u64::from(waits));
    let encryption = encryption::status(replica);
    metrics.encryption_complete.set(u64::from(encryption.state() == EncryptionState::Encrypted));
    metrics.encryption_remaining_bytes.set(encryption.remaining_bytes);
}
