//! Cluster administration: forming a cluster, adding, promoting and removing nodes, and transferring leadership.
//!
//! The leader executes every operation except [`Node::init`]. Other nodes forward the request to the leader. Forming a cluster
//! and adding a node are idempotent, so that deployment tools can run them on every rollout.
//!
//! The audit record of a change of members is committed first, so that no change lacks one. A change that then fails leaves the
//! record of the attempt.

mod init;
mod restriction;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_domain::level::VERSION_6;
use dancu_proto::cluster::{Member, NodeRole, RemoveNodeRequest, RemoveNodeResponse};
use dancu_proto::peer::{AdminRequest, AdminResponse, AdoptResponse, admin_request};
use dancu_proto::registry::RequestContext;
use dancu_proto::store::{AllocateNode, Command, NodeRow, Reply, RetireNode, Sender, command, reply};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use openraft::{ChangeMembers, Instant as _, RaftMetrics};
use tokio::time::Instant;

use crate::raft::address_change::has_valid_addresses;
use crate::raft::error::{Error, ProposeError};
use crate::raft::node::Node;
use crate::raft::peer::channel::{Me, To};
use crate::raft::peer::client::{adopt, adopt_among};
use crate::raft::read::ReadMode;
use crate::raft::replica::Replica;
use crate::raft::types::TypeConfig;
use crate::raft::{leader, voter_change};
use dancu_store::storage::error::StorageError;

/// The agency id under which the cluster's own commands are stored in the request table.
const CLUSTER_AGENCY: &str = "dancu.cluster";

/// A learner may be promoted, and a voter may receive the leadership, if it is at most this many entries behind.
const MAX_LAG: u64 = 1000;

/// How long a node has to respond and catch up before a change of voters.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);

/// How often a leader hands over to its successor, if it is re-elected each time.
const TRANSFER_ATTEMPTS: u32 = 3;

/// Timeout for a membership change.
const TIMEOUT: Duration = Duration::from_secs(30);

fn state(what: impl Into<String>) -> Error {
    Error::ClusterState(what.into())
}

fn membership_error(error: &RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> Error {
    match error.api_error() {
        Some(
            ClientWriteError::ForwardToLeader(_)
            | ClientWriteError::ChangeMembershipError(ChangeMembershipError::UncommittedLeaderLog(_)),
        ) => Error::NotReady("this node is not an established leader".to_owned()),
        _ => state(format!("the membership was not changed: {error}")),
    }
}

/// Requests a node's description, or assigns it an identity. In the second case its certificate must match the name in `to`.
async fn ask(me: &Me, to: To<'_>, cluster_id: &str) -> Result<AdoptResponse, Error> {
    adopt(me, to, cluster_id).await.map_err(|status| not_adopted(to.address, &status))
}

fn not_adopted(address: &str, status: &tonic::Status) -> Error {
    match status.code() {
        tonic::Code::AlreadyExists => state(format!(
            "the node at {address} did not accept its id. If another request ran at the same time, retry this one. It says: {}",
            status.message()
        )),
        _ => state(format!("the node at {address} did not respond: {}", status.message())),
    }
}

fn described(answer: &AdoptResponse, address: &str) -> Result<Member, Error> {
    let member = answer.member.clone().filter(has_valid_addresses);
    member.ok_or_else(|| state(format!("the node at {address} did not send a valid description")))
}

impl Node {
    /// Executes an operator's request, on this node if it is the leader and on the leader otherwise.
    ///
    /// # Errors
    /// [`Error::ClusterState`] with the reason for a rejection; [`Error::NoQuorum`] if there is no leader.
    pub async fn admin(&self, request: AdminRequest, deadline: Instant) -> Result<AdminResponse, Error> {
        self.admin_as(request, Sender::default(), deadline).await
    }

    /// Like [`Node::admin`], and names the operator for the audit trail.
    pub(crate) async fn admin_as(
        &self,
        request: AdminRequest,
        by: Sender,
        deadline: Instant,
    ) -> Result<AdminResponse, Error> {
        let replica = self.replica()?;
        let by = Sender { node_id: replica.identity.node_id, ..by };
        if replica.contact.is_removed() {
            // Removal is permanent, so the client must not retry.
            return Err(state(Error::Removed.to_string()));
        }
        loop {
            let answer = match leader::current(&replica.raft) {
                Some(id) if id == replica.identity.node_id => replica.lead_admin(&request, &by).await,
                Some(id) => replica.send_admin(id, &request, &by, deadline).await,
                None => Ok(None),
            };
            if let Some(response) = answer? {
                return Ok(response);
            }
            if Instant::now() >= deadline {
                return Err(Error::NoQuorum("no leader accepted the request".to_owned()));
            }
            leader::changed(&replica.raft, Duration::from_millis(100)).await;
        }
    }
}

impl Replica {
    async fn send_admin(
        &self,
        leader: u64,
        request: &AdminRequest,
        by: &Sender,
        deadline: Instant,
    ) -> Result<Option<AdminResponse>, Error> {
        let Some(member) = leader::member(&self.raft, leader) else { return Ok(None) };
        let left = deadline.saturating_duration_since(Instant::now());
        match self.calls.admin_as(&member, request.clone(), by, left).await {
            Ok(response) if response.refused.is_empty() => Ok(Some(response)),
            Ok(response) => Err(state(response.refused)),
            // This node has not learned yet that it was restricted or removed.
            Err(status)
                if status.code() == tonic::Code::PermissionDenied
                    && !leader::is_voter(&self.raft, by.node_id) =>
            {
                Err(Error::NotReady(status.message().to_owned()))
            }
            // That node is no longer the leader or has stopped, and another one will take over.
            Err(_) => Ok(None),
        }
    }

    /// Executes a request as the leader. Returns `None` if this node is no longer the leader and the request must go elsewhere.
    ///
    /// # Errors
    /// [`Error::ClusterState`] with the reason for a rejection.
    pub async fn lead_admin(
        &self,
        request: &AdminRequest,
        by: &Sender,
    ) -> Result<Option<AdminResponse>, Error> {
        match self.lead(request, by).await {
            Err(Error::NotReady(_)) => Ok(None),
            done => done,
        }
    }

    /// Implements [`Self::lead_admin`]. Fails with [`Error::NotReady`] if this node is no longer the leader or is transferring
    /// leadership.
    async fn lead(&self, request: &AdminRequest, by: &Sender) -> Result<Option<AdminResponse>, Error> {
        use admin_request::Op;
        // While a divergence is unresolved, a membership change could not be committed, and would take effect unexpectedly later.
        let doubt = self
            .agreement
            .unresolved_divergence(&self.raft)
            .filter(|_| !matches!(request.op, Some(Op::Transfer(_))));
        if let Some(why) = doubt {
            return Err(state(why));
        }
        let mut response = AdminResponse::default();
        match &request.op {
            Some(Op::Add(add)) => response.added = Some(self.add(&add.peer_address, by).await?),
            Some(Op::Promote(promote)) => self.promote(promote.node_id, by).await?,
            Some(Op::Remove(remove)) if remove.node_id == self.identity.node_id => {
                // A leader cannot remove itself; its successor does.
                self.transfer(0).await?;
                return Ok(None);
            }
            Some(Op::Remove(remove)) => response.removal = Some(self.remove(*remove, by).await?),
            Some(Op::Relocate(to)) => {
                response.added = Some(self.relocate(to.node_id, &to.peer_address, by).await?);
            }
            Some(Op::Transfer(transfer)) => response.leader_id = self.transfer(transfer.node_id).await?,
            Some(Op::Raise(_)) => response.level = self.raise_level().await?,
            Some(Op::Restrict(restrict)) => response.restriction = Some(self.restrict(*restrict, by).await?),
            Some(Op::Assign(assignment)) => response.restriction = Some(self.assign(assignment, by).await?),
            Some(Op::WithdrawKeys(of)) => response.withdrawn = Some(self.withdraw_keys(&of.node, by).await?),
            None => return Err(Error::invalid("op", "the request has no operation")),
        }
        Ok(Some(response))
    }

    async fn add(&self, address: &str, by: &Sender) -> Result<Member, Error> {
        let me = self.calls.me();
        // Taken before the node is asked, so that the second of two identical requests sees the result of the first.
        let one_at_a_time = self.locks.adding.lock().await;
        let answer = ask(me, To::unknown(address), "").await?;
        let mut member = described(&answer, address)?;
        let known = leader::member(&self.raft, member.node_id);
        if let Some(known) = known.filter(|_| answer.cluster_id == self.identity.cluster_id) {
            drop(one_at_a_time);
            if known.peer_address != address && known.peer_address != member.peer_address {
                // An existing member at a new address.
                return self.relocate(member.node_id, address, by).await;
            }
            self.confirm_membership(Instant::now() + TIMEOUT).await?;
            return self.member_named(member.node_id);
        }
        self.check_name_and_role(&member)?;
        if answer.cluster_id.is_empty() {
            self.supports_level(&answer, &member.name)?;
            self.free_name(&member.name, address).await?;
            let allocate = command::Op::AllocateNode(AllocateNode { name: member.name.clone() });
            member.node_id = match self.cluster_write(allocate).await?.reply {
                Some(reply::Reply::NodeId(id)) if defect::has(Defect::ReusedNodeId) => self.reused(id)?,
                Some(reply::Reply::NodeId(id)) => id,
                other => return Err(Error::refused(other)),
            };
        } else if answer.cluster_id != self.identity.cluster_id {
            return Err(state(format!("{} belongs to another cluster, {}", member.name, answer.cluster_id)));
        } else if self.retired(member.node_id)? {
            return Err(state(format!(
                "{} was removed as node {}, and ids are never reused: stop it, run `dancu audit salvage`, empty its data \
                 directory, add it again",
                member.name, member.node_id
            )));
        } else if self.state.node(member.node_id)?.is_none_or(|row| row.name != member.name) {
            return Err(state(format!(
                "{} claims to be node {}, but this cluster did not give it that id: stop it, empty its data directory, add it again",
                member.name, member.node_id
            )));
        }
        // Also for a node that has its id from an earlier request, because it may have failed to start, or still be starting.
        let provincial = self.known_members().into_iter().filter(|it| it.role() == NodeRole::Provincial);
        let to = To { address, ..To::member(member.node_id, &member) };
        let adopted =
            adopt_among(me, to, &self.identity.cluster_id, provincial.map(|it| it.name).collect()).await;
        adopted.map_err(|status| not_adopted(address, &status))?;
        self.record_membership(format!("adding {} at {address}", label(&member)), by).await?;
        let adding = self.raft.add_learner(member.node_id, member.clone(), false);
        let added = tokio::time::timeout(TIMEOUT, adding).await;
        let added = added.map_err(|_| {
            state("no majority has confirmed the new member yet; check `dancu cluster status`")
        })?;
        added.map_err(|error| membership_error(&error))?;
        Ok(member)
    }

    /// Retires an id that an earlier request allocated for this name but that belongs to no member. Either that request was
    /// interrupted before the node received the id, or the node lost its data directory before it became a member. No other
    /// request can be adding the node now: additions run one at a time, and a former leader's entry that is missing from this log
    /// can no longer be committed. Fails if a member has the name.
    async fn free_name(&self, name: &str, address: &str) -> Result<(), Error> {
        match self.state.live_node_named(name)? {
            Some(id) if leader::member(&self.raft, id).is_none() => self.retire(id).await,
            Some(id) => Err(state(format!(
                "the node at {address} is named {name} and has an empty data directory, but node {id} has this name. If that node \
                 lost its disk, run `dancu cluster remove {name}` and add it again. Otherwise, choose another name"
            ))),
            None => Ok(()),
        }
    }

    /// Waits until a quorum has confirmed that this node's membership is current and committed.
    async fn confirm_membership(&self, deadline: Instant) -> Result<(), Error> {
        Box::pin(self.read(ReadMode::Linearizable, deadline)).await?;
        let is_applied = |metrics: &RaftMetrics<TypeConfig>| {
            let set_at = metrics.membership_config.log_id().as_ref().map(|log_id| log_id.index);
            set_at.is_some() && set_at <= metrics.last_applied.map(|log_id| log_id.index)
        };
        let wait = self.raft.wait(Some(deadline.saturating_duration_since(Instant::now())));
        let applied = wait.metrics(is_applied, "a committed membership").await;
        applied.map(drop).map_err(|_| {
            state("no majority has confirmed the last change of members yet; check `dancu cluster status`")
        })
    }

    async fn retire(&self, id: u64) -> Result<(), Error> {
        match self.cluster_write(command::Op::RetireNode(RetireNode { node_id: id })).await?.reply {
            Some(reply::Reply::Retired(_)) => Ok(()),
            other => Err(Error::refused(other)),
        }
    }

    async fn promote(&self, id: u64, by: &Sender) -> Result<(), Error> {
        let member = self.member_named(id)?;
        if member.role() != NodeRole::Central {
            return Err(state(format!("{} is provincial: only central nodes vote", member.name)));
        }
        let _trusted = self.calls.promotions.begin(id);
        self.catch_up(&member).await?;
        if let Some(why) = self.agreement.unresolved_divergence(&self.raft) {
            return Err(state(format!("{} cannot vote yet: {why}", member.name)));
        }
        let with_it = &leader::voters(&self.raft) | &BTreeSet::from([id]);
        self.check_majority(&with_it, &format!("{} cannot vote yet", member.name)).await?;
        let _one_at_a_time = self.locks.adding.lock().await;
        if !leader::is_voter(&self.raft, id) {
            self.record_membership(format!("promoting {}", label(&member)), by).await?;
        }
        self.change(ChangeMembers::AddVoterIds(BTreeSet::from([id])), true).await
    }

    async fn remove(&self, request: RemoveNodeRequest, by: &Sender) -> Result<RemoveNodeResponse, Error> {
        let (id, mut outcome) = (request.node_id, RemoveNodeResponse::default());
        if let Ok(member) = self.member_named(id) {
            // Before draining, so that the node does not stop serving in vain, and after it, because it may take long.
            self.check_majority_without(&member).await?;
            outcome = Box::pin(self.drain(&member, request)).await?;
            if outcome.pending_audit_records > 0 {
                return Ok(outcome);
            }
            self.check_majority_without(&member).await?;
            let _one_at_a_time = self.locks.adding.lock().await;
            self.record_membership(format!("removing {}", label(&member)), by).await?;
            let only = BTreeSet::from([id]);
            if leader::voters(&self.raft).contains(&id) {
                self.change(ChangeMembers::RemoveVoters(only.clone()), false).await?;
            }
            if leader::is_member(&self.raft, id) {
                self.change(ChangeMembers::RemoveNodes(only), false).await?;
            }
        }
        // Retire the id last, so that a retry completes an interrupted removal.
        self.retire(id).await.map(|()| outcome)
    }

    async fn check_majority_without(&self, member: &Member) -> Result<(), Error> {
        let mut voters = leader::voters(&self.raft);
        if !voters.remove(&member.node_id) {
            return Ok(());
        }
        self.check_majority(&voters, &format!("{} cannot be removed", member.name)).await
    }

    /// Transfers leadership to the voter `to`, or to the most up-to-date voter when `to` is 0. Returns the new leader.
    ///
    /// # Errors
    /// [`Error::ClusterState`] when no voter is nearly up to date, or none takes over.
    pub async fn transfer(&self, to: u64) -> Result<u64, Error> {
        if to == self.identity.node_id {
            return Ok(to);
        }
        let successor = match to {
            0 => self.furthest_voter().ok_or_else(|| state("no other voter has caught up"))?,
            id if leader::voters(&self.raft).contains(&id) => id,
            id => return Err(state(format!("node {id} does not vote"))),
        };
        let successor = self.member_named(successor)?;
        // The leader accepts no writes during a transfer, so the transfer must not wait for a lagging successor.
        self.caught_up(&successor)?;
        for _ in 0..TRANSFER_ATTEMPTS {
            let leader = self.offer_leadership(successor.node_id).await?;
            if leader != self.identity.node_id {
                return Ok(leader);
            }
            // One slow fsync can cost the successor its election. Writes continue while it recovers.
            self.catch_up(&successor).await?;
        }
        Err(state(format!("{} was too slow to take over, and the leader was re-elected", successor.name)))
    }

    /// Makes `successor` start an election. Returns the next leader, which may be any voter, including this node.
    async fn offer_leadership(&self, successor: u64) -> Result<u64, Error> {
        let (me, term) = (self.identity.node_id, leader::term(&self.raft));
        let fatal = |e: openraft::errors::Fatal<_>| Error::Fault(e.to_string());
        self.raft.trigger().transfer_leader(successor).await.map_err(fatal)?;
        let is_decided = |metrics: &RaftMetrics<TypeConfig>| {
            metrics.current_leader.is_some_and(|id| id != me || metrics.current_term > term)
        };
        let decided =
            self.raft.wait(Some(Duration::from_secs(10))).metrics(is_decided, "the next leader").await;
        decided.ok().and_then(|metrics| metrics.current_leader).ok_or_else(|| {
            state(format!("node {successor} did not take over in time; there will be an election"))
        })
    }

    fn furthest_voter(&self) -> Option<u64> {
        let voters = leader::voters(&self.raft);
        let watch = self.raft.metrics();
        let metrics = watch.borrow_watched();
        let known = metrics.replication.iter().flatten();
        let others = known.filter(|(id, _)| **id != self.identity.node_id && voters.contains(id));
        others.max_by_key(|(_, matched)| matched.map(|log_id| log_id.index)).map(|(id, _)| *id)
    }

    /// Waits a few seconds for a member to catch up, because it may have been added, or this leader elected, only a moment ago.
    async fn catch_up(&self, member: &Member) -> Result<(), Error> {
        // Only the leader has replication metrics.
        let is_decided = |metrics: &RaftMetrics<TypeConfig>| {
            metrics.replication.is_none()
                || lag(metrics, member.node_id).is_some_and(|entries| entries <= MAX_LAG)
        };
        // A timeout is ignored here: the check below reports how far behind the member is.
        drop(
            self.raft
                .wait(Some(2 * CATCH_UP_TIMEOUT))
                .metrics(is_decided, "a member that has caught up")
                .await,
        );
        self.caught_up(member)
    }

    fn caught_up(&self, member: &Member) -> Result<(), Error> {
        let watch = self.raft.metrics();
        match lag(&watch.borrow_watched(), member.node_id) {
            Some(entries) if entries <= MAX_LAG => Ok(()),
            Some(entries) => Err(state(format!(
                "{} lacks {entries} entries: retry when `dancu cluster status` shows less than {MAX_LAG}",
                member.name
            ))),
            None => Err(state(format!("{} has not responded to this leader yet: retry", member.name))),
        }
    }

    /// Rejects a change of voters that would block all writes. A quorum of the new voters must acknowledge a request sent from now on,
    /// and the whole log as it is now. An earlier response, or a lag of few entries, proves nothing: an entry may be megabytes.
    async fn check_majority(&self, voters: &BTreeSet<u64>, what: &str) -> Result<(), Error> {
        let (me, begun, end) = (self.identity.node_id, Instant::now(), self.log.last().map(|id| id.index));
        let enough = |metrics: &RaftMetrics<TypeConfig>| {
            let heard = |id: &u64| metrics.heartbeat.as_ref().and_then(|all| all.get(id).copied().flatten());
            let matched = |id: &u64| Some((*metrics.replication.as_ref()?.get(id)?)?.index);
            let is_current =
                |id: &u64| heard(id).is_some_and(|at| at.elapsed() <= begun.elapsed()) && matched(id) >= end;
            let answers = |id: &&u64| **id == me || is_current(id);
            voters.iter().filter(answers).count() > voters.len() / 2
        };
        let wait = self.raft.wait(Some(CATCH_UP_TIMEOUT));
        let answered = wait.metrics(enough, "responses of the future voters").await;
        answered.map(drop).map_err(|_| {
            state(format!(
                "{what}: no majority of the {} future voters responds and has the whole log. Bring the others back, or let them \
                 catch up; `dancu cluster status` shows them",
                voters.len()
            ))
        })
    }

    pub(crate) async fn change(&self, change: ChangeMembers<u64, Member>, retain: bool) -> Result<(), Error> {
        let changed =
            tokio::time::timeout(TIMEOUT, voter_change::change_membership(&self.raft, change, retain)).await;
        match changed {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(membership_error(&error)),
            Err(_) => Err(state(
                "no majority has confirmed the change of members yet: it completes as soon as one does, and \
                 `dancu cluster status` shows it until then",
            )),
        }
    }

    pub(super) fn member_named(&self, id: u64) -> Result<Member, Error> {
        leader::member(&self.raft, id).ok_or_else(|| state(format!("node {id} is not a member")))
    }

    /// The present and former nodes with this name, in order of id.
    pub(crate) fn nodes_named(&self, name: &str) -> Result<Vec<(u64, NodeRow)>, StorageError> {
        let mut found = Vec::new();
        for id in 1..self.state.applied().next_node_id {
            found.extend(self.state.node(id)?.filter(|row| row.name == name).map(|row| (id, row)));
        }
        Ok(found)
    }

    /// The ids of the present and former nodes that an operator means by a name or an id.
    pub(crate) fn resolve_nodes(&self, typed: &str) -> Result<Vec<u64>, Error> {
        Ok(match typed.parse() {
            Ok(id) if self.state.node(id)?.is_some() => vec![id],
            _ => self.nodes_named(typed)?.into_iter().map(|(id, _)| id).collect(),
        })
    }

    /// Commits the audit record of a change of members, if the cluster version has such records.
    pub(super) async fn record_membership(&self, change: String, by: &Sender) -> Result<(), Error> {
        if self.state.level() < VERSION_6 {
            return Ok(());
        }
        self.commit_for(by, command::Op::RecordMembership(change)).await
    }

    /// Commits an operator's change, as the leader. It is never shed, so no other node can crowd it out.
    async fn commit_for(&self, by: &Sender, op: command::Op) -> Result<(), Error> {
        let command = Command { op: Some(op), sender: Some(by.clone()), ..Command::default() };
        let proposed = tokio::time::timeout(TIMEOUT, self.proposer.propose_unshed(command)).await;
        let late = |_| state("no majority has confirmed the change yet; check `dancu cluster status`");
        match proposed.map_err(late)?.map_err(not_committed)?.reply {
            Some(reply::Reply::PolicyChanged(_)) => Ok(()),
            other => Err(Error::refused(other)),
        }
    }

    fn retired(&self, id: u64) -> Result<bool, Error> {
        Ok(self.state.node(id)?.is_some_and(|row| row.retired))
    }

    /// For the injected bug `ReusedNodeId`: the highest retired id, or `new` if there is none.
    fn reused(&self, new: u64) -> Result<u64, Error> {
        for id in (1..new).rev() {
            if self.retired(id)? {
                return Ok(id);
            }
        }
        Ok(new)
    }

    #[expect(clippy::disallowed_methods, reason = "the command carries the id to all nodes")]
    async fn cluster_write(&self, op: command::Op) -> Result<Reply, Error> {
        let context = RequestContext {
            request_id: uuid::Uuid::new_v4().simple().to_string(),
            agency_id: CLUSTER_AGENCY.to_owned(),
            ..RequestContext::default()
        };
        let command = Command { context: Some(context), op: Some(op), ..Command::default() };
        self.write(command, Instant::now() + TIMEOUT).await
    }
}

/// The error for an idempotent command, which the next leader may repeat.
fn not_committed(error: ProposeError) -> Error {
    match error {
        ProposeError::InDoubt(why) => state(why),
        _ => Error::NotReady("this node is no longer the leader".to_owned()),
    }
}

/// Names a member in an audit record.
fn label(member: &Member) -> String {
    let role = if member.role() == NodeRole::Central { "central" } else { "provincial" };
    format!("{role} node {} {}", member.node_id, member.name)
}

/// The number of entries by which a node lags; `None` until it has responded to this leader.
fn lag(metrics: &RaftMetrics<TypeConfig>, node_id: u64) -> Option<u64> {
    let matched = (*metrics.replication.as_ref()?.get(&node_id)?)?;
    Some(metrics.last_log_index.unwrap_or(0).saturating_sub(matched.index))
}
