//! Adds, promotes and removes members, and transfers leadership. Only the leader does this. Adding
//! a node is idempotent, so that deployment tools can do it on every rollout.
//!
//! A record of the change is committed first, so that no change lacks one. A change that then fails
//! leaves the record of the attempt.

use std::collections::BTreeSet;
use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_domain::level::VERSION_6;
use dancu_proto::cluster::{Member, NodeRole};
use dancu_proto::peer::AdoptResponse;
use dancu_proto::registry::RequestContext;
use dancu_proto::store::{AllocateNode, Command, Reply, RetireNode, Sender, command, reply};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use openraft::{ChangeMembers, Instant as _, RaftMetrics};
use tokio::time::Instant;

use super::address_change::has_valid_addresses;
use super::{Members, voter_change};
use crate::engine::types::TypeConfig;
use crate::error::{Error, ProposeError};
use crate::peers::channel::{Me, To};
use crate::peers::client::{adopt, adopt_among};

/// The agency id under which the cluster's own commands are stored in the request table.
const CLUSTER_AGENCY: &str = "dancu.cluster";

/// A learner may be promoted, and a voter may receive the leadership, if it is at most this many
/// entries behind.
const MAX_LAG: u64 = 1000;

/// How long a node has to respond and catch up before a change of voters.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);

/// How often a leader hands over to its successor, if it is re-elected each time.
const TRANSFER_ATTEMPTS: u32 = 3;

/// Timeout for a membership change.
pub const TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn state(what: impl Into<String>) -> Error {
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

/// Requests a node's description, or assigns it an identity. In the second case its certificate
/// must match the name in `to`.
pub async fn ask(me: &Me, to: To<'_>, cluster_id: &str) -> Result<AdoptResponse, Error> {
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

/// The description in the response of the node at an address.
pub fn described(response: &AdoptResponse, address: &str) -> Result<Member, Error> {
    let member = response.member.clone().filter(has_valid_addresses);
    member.ok_or_else(|| state(format!("the node at {address} did not send a valid description")))
}

impl Members {
    /// Adds the waiting node at an address as a learner. `check` may reject the description that it
    /// gives of itself.
    pub async fn add(
        &self,
        address: &str,
        by: &Sender,
        check: impl FnOnce(&Member) -> Result<(), Error>,
    ) -> Result<Member, Error> {
        let me = self.context.calls.me();
        // Taken before the node is asked, so that the second of two identical requests sees the
        // result of the first.
        let one_at_a_time = self.changing.lock().await;
        let response = ask(me, To::unknown(address), "").await?;
        let mut member = described(&response, address)?;

        let known = self.context.find_member(member.node_id);
        if let Some(known) = known.filter(|_| response.cluster_id == self.context.identity.cluster_id) {
            drop(one_at_a_time);
            if known.peer_address != address && known.peer_address != member.peer_address {
                // An existing member at a new address.
                return self.relocate(member.node_id, address, by).await;
            }
            self.confirm_membership(Instant::now() + TIMEOUT).await?;
            return self.member_named(member.node_id);
        }

        check(&member)?;
        if response.cluster_id.is_empty() {
            self.writer.version.check_supported_by(&response, &member.name)?;
            self.free_name(&member.name, address).await?;
            let allocate = command::Op::AllocateNode(AllocateNode { name: member.name.clone() });
            member.node_id = match self.cluster_write(allocate).await?.reply {
                Some(reply::Reply::NodeId(id)) if defect::has(Defect::ReusedNodeId) => self.reused_id(id)?,
                Some(reply::Reply::NodeId(id)) => id,
                other => return Err(Error::refused(other)),
            };
        } else if response.cluster_id != self.context.identity.cluster_id {
            return Err(state(format!(
                "{} belongs to another cluster, {}",
                member.name, response.cluster_id
            )));
        } else if self.is_retired(member.node_id)? {
            return Err(state(format!(
                "{} was removed as node {}, and ids are never reused: stop it, run `dancu audit salvage`, empty its data \
                 directory, add it again",
                member.name, member.node_id
            )));
        } else if self.context.state.node(member.node_id)?.is_none_or(|row| row.name != member.name) {
            return Err(state(format!(
                "{} claims to be node {}, but this cluster did not give it that id: stop it, empty its data directory, add it again",
                member.name, member.node_id
            )));
        }

        // Also for a node that has its id from an earlier request, because it may have failed to
        // start, or still be starting.
        let provincial =
            self.context.known_members().into_iter().filter(|node| node.role() == NodeRole::Provincial);
        let to = To { address, ..To::member(member.node_id, &member) };
        let provincial_names = provincial.map(|node| node.name).collect();
        let adopted = adopt_among(me, to, &self.context.identity.cluster_id, provincial_names).await;
        adopted.map_err(|status| not_adopted(address, &status))?;

        self.record_membership(format!("adding {} at {address}", label(&member)), by).await?;
        let adding = self.context.raft.add_learner(member.node_id, member.clone(), false);
        let added = tokio::time::timeout(TIMEOUT, adding).await;
        let added = added.map_err(|_| {
            state("no majority has confirmed the new member yet; check `dancu cluster status`")
        })?;
        added.map_err(|error| membership_error(&error))?;
        Ok(member)
    }

    /// Retires an id that an earlier request allocated for this name but that belongs to no member.
    /// Either that request was interrupted before the node received the id, or the node lost its
    /// data directory before it became a member. No other request can be adding the node now:
    /// additions run one at a time, and a former leader's entry that is missing from this log can
    /// no longer be committed. Fails if a member has the name.
    async fn free_name(&self, name: &str, address: &str) -> Result<(), Error> {
        match self.context.state.live_node_named(name)? {
            Some(id) if self.context.find_member(id).is_none() => self.retire(id).await,
            Some(id) => Err(state(format!(
                "the node at {address} is named {name} and has an empty data directory, but node {id} has this name. If that node \
                 lost its disk, run `dancu cluster remove {name}` and add it again. Otherwise, choose another name"
            ))),
            None => Ok(()),
        }
    }

    /// Waits until a quorum has confirmed that this node's membership is current and committed.
    pub async fn confirm_membership(&self, deadline: Instant) -> Result<(), Error> {
        self.context.in_service()?;
        self.reader.pass(deadline).await?;

        let is_applied = |metrics: &RaftMetrics<TypeConfig>| {
            let set_at = metrics.membership_config.log_id().as_ref().map(|log_id| log_id.index);
            set_at.is_some() && set_at <= metrics.last_applied.map(|log_id| log_id.index)
        };
        let wait = self.context.raft.wait(Some(deadline.saturating_duration_since(Instant::now())));
        let applied = wait.metrics(is_applied, "a committed membership").await;
        applied.map(drop).map_err(|_| {
            state("no majority has confirmed the last change of members yet; check `dancu cluster status`")
        })
    }

    /// Makes sure that the id of a former member is never used again.
    pub async fn retire(&self, id: u64) -> Result<(), Error> {
        match self.cluster_write(command::Op::RetireNode(RetireNode { node_id: id })).await?.reply {
            Some(reply::Reply::Retired(_)) => Ok(()),
            other => Err(Error::refused(other)),
        }
    }

    /// Makes a central learner a voter, once it has caught up.
    pub async fn promote(&self, id: u64, by: &Sender) -> Result<(), Error> {
        let member = self.member_named(id)?;
        if member.role() != NodeRole::Central {
            return Err(state(format!("{} is provincial: only central nodes vote", member.name)));
        }

        let _trusted = self.context.calls.promotions.begin(id);
        self.wait_for_catch_up(&member).await?;
        if let Some(why) = self.context.unresolved_divergence() {
            return Err(state(format!("{} cannot vote yet: {why}", member.name)));
        }
        let future_voters = &self.context.voters() | &BTreeSet::from([id]);
        self.check_majority(&future_voters, &format!("{} cannot vote yet", member.name)).await?;

        let _one_at_a_time = self.changing.lock().await;
        if !self.context.is_voter(id) {
            self.record_membership(format!("promoting {}", label(&member)), by).await?;
        }
        self.change(ChangeMembers::AddVoterIds(BTreeSet::from([id])), true).await
    }

    /// Removes a member. Its id must then be [retired](Members::retire).
    pub async fn remove(&self, member: &Member, by: &Sender) -> Result<(), Error> {
        self.check_removal(member).await?;
        let _one_at_a_time = self.changing.lock().await;
        self.record_membership(format!("removing {}", label(member)), by).await?;

        let ids = BTreeSet::from([member.node_id]);
        if self.context.is_voter(member.node_id) {
            self.change(ChangeMembers::RemoveVoters(ids.clone()), false).await?;
        }
        if self.context.is_member(member.node_id) {
            self.change(ChangeMembers::RemoveNodes(ids), false).await?;
        }
        Ok(())
    }

    /// Fails if the remaining voters could not commit without a member.
    pub async fn check_removal(&self, member: &Member) -> Result<(), Error> {
        let mut voters = self.context.voters();
        if !voters.remove(&member.node_id) {
            return Ok(());
        }
        self.check_majority(&voters, &format!("{} cannot be removed", member.name)).await
    }

    /// Transfers leadership to the voter `to`, or to the most up-to-date voter when `to` is 0.
    /// Returns the new leader.
    ///
    /// # Errors
    /// [`Error::ClusterState`] when no voter is nearly up to date, or none takes over.
    pub async fn transfer(&self, to: u64) -> Result<u64, Error> {
        if to == self.context.identity.node_id {
            return Ok(to);
        }

        let successor = match to {
            0 => self.most_up_to_date_voter().ok_or_else(|| state("no other voter has caught up"))?,
            id if self.context.voters().contains(&id) => id,
            id => return Err(state(format!("node {id} does not vote"))),
        };
        let successor = self.member_named(successor)?;
        // The leader accepts no writes during a transfer, so the transfer must not wait for a
        // lagging successor.
        self.check_caught_up(&successor)?;

        for _ in 0..TRANSFER_ATTEMPTS {
            let leader = self.offer_leadership(successor.node_id).await?;
            if leader != self.context.identity.node_id {
                return Ok(leader);
            }
            // One slow fsync can cost the successor its election. Writes continue while it
            // recovers.
            self.wait_for_catch_up(&successor).await?;
        }
        Err(state(format!("{} was too slow to take over, and the leader was re-elected", successor.name)))
    }

    /// Makes `successor` start an election. Returns the next leader, which may be any voter,
    /// including this node.
    async fn offer_leadership(&self, successor: u64) -> Result<u64, Error> {
        let me = self.context.identity.node_id;
        let term = self.context.term();
        let fatal = |e: openraft::errors::Fatal<_>| Error::Fault(e.to_string());
        self.context.raft.trigger().transfer_leader(successor).await.map_err(fatal)?;

        let is_decided = |metrics: &RaftMetrics<TypeConfig>| {
            metrics.current_leader.is_some_and(|id| id != me || metrics.current_term > term)
        };
        let decided = self
            .context
            .raft
            .wait(Some(Duration::from_secs(10)))
            .metrics(is_decided, "the next leader")
            .await;
        decided.ok().and_then(|metrics| metrics.current_leader).ok_or_else(|| {
            state(format!("node {successor} did not take over in time; there will be an election"))
        })
    }

    fn most_up_to_date_voter(&self) -> Option<u64> {
        let voters = self.context.voters();
        let watch = self.context.raft.metrics();
        let metrics = watch.borrow_watched();
        let known = metrics.replication.iter().flatten();
        let others = known.filter(|(id, _)| **id != self.context.identity.node_id && voters.contains(id));
        others.max_by_key(|(_, matched)| matched.map(|log_id| log_id.index)).map(|(id, _)| *id)
    }

    /// Waits a few seconds for a member to catch up, because it may have been added, or this leader
    /// elected, only a moment ago.
    async fn wait_for_catch_up(&self, member: &Member) -> Result<(), Error> {
        // Only the leader has replication metrics.
        let is_decided = |metrics: &RaftMetrics<TypeConfig>| {
            metrics.replication.is_none()
                || lag(metrics, member.node_id).is_some_and(|entries| entries <= MAX_LAG)
        };
        // A timeout is ignored here: the check below reports how far behind the member is.
        drop(
            self.context
                .raft
                .wait(Some(2 * CATCH_UP_TIMEOUT))
                .metrics(is_decided, "a member that has caught up")
                .await,
        );
        self.check_caught_up(member)
    }

    fn check_caught_up(&self, member: &Member) -> Result<(), Error> {
        let watch = self.context.raft.metrics();
        match lag(&watch.borrow_watched(), member.node_id) {
            Some(entries) if entries <= MAX_LAG => Ok(()),
            Some(entries) => Err(state(format!(
                "{} lacks {entries} entries: retry when `dancu cluster status` shows less than {MAX_LAG}",
                member.name
            ))),
            None => Err(state(format!("{} has not responded to this leader yet: retry", member.name))),
        }
    }

    /// Rejects a change of voters that would block all writes. A quorum of the new voters must
    /// acknowledge a request sent from now on, and the whole log as it is now. An earlier response,
    /// or a lag of few entries, proves nothing: an entry may be megabytes.
    async fn check_majority(&self, voters: &BTreeSet<u64>, what: &str) -> Result<(), Error> {
        let me = self.context.identity.node_id;
        let started = Instant::now();
        let log_end = self.context.log.last().map(|id| id.index);

        let has_quorum = |metrics: &RaftMetrics<TypeConfig>| {
            let last_response =
                |id: &u64| metrics.heartbeat.as_ref().and_then(|all| all.get(id).copied().flatten());
            let matched = |id: &u64| Some((*metrics.replication.as_ref()?.get(id)?)?.index);
            let is_current = |id: &u64| {
                last_response(id).is_some_and(|at| at.elapsed() <= started.elapsed())
                    && matched(id) >= log_end
            };
            let responds = |id: &&u64| **id == me || is_current(id);
            voters.iter().filter(responds).count() > voters.len() / 2
        };

        let wait = self.context.raft.wait(Some(CATCH_UP_TIMEOUT));
        let responded = wait.metrics(has_quorum, "responses of the future voters").await;
        responded.map(drop).map_err(|_| {
            state(format!(
                "{what}: no majority of the {} future voters responds and has the whole log. Bring the others back, or let them \
                 catch up; `dancu cluster status` shows them",
                voters.len()
            ))
        })
    }

    /// Changes the membership without any check. With `retain`, removed voters stay as learners.
    pub async fn change(&self, change: ChangeMembers<u64, Member>, retain: bool) -> Result<(), Error> {
        let changed = tokio::time::timeout(
            TIMEOUT,
            voter_change::change_membership(&self.context.raft, change, retain),
        )
        .await;
        match changed {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(membership_error(&error)),
            Err(_) => Err(state(
                "no majority has confirmed the change of members yet: it completes as soon as one does, and \
                 `dancu cluster status` shows it until then",
            )),
        }
    }

    pub(crate) fn member_named(&self, id: u64) -> Result<Member, Error> {
        self.context.find_member(id).ok_or_else(|| state(format!("node {id} is not a member")))
    }

    /// Commits the record of a change of members, if the cluster version has such records.
    pub(crate) async fn record_membership(&self, change: String, by: &Sender) -> Result<(), Error> {
        if self.context.state.level() < VERSION_6 {
            return Ok(());
        }
        self.commit_for(by, command::Op::RecordMembership(change)).await
    }

    /// Commits an operator's change, as the leader. It is never shed, so no other node can crowd it
    /// out.
    pub async fn commit_for(&self, by: &Sender, op: command::Op) -> Result<(), Error> {
        let command = Command { op: Some(op), sender: Some(by.clone()), ..Command::default() };
        let proposed = tokio::time::timeout(TIMEOUT, self.writer.proposer.propose_unshed(command)).await;
        let timed_out = |_| state("no majority has confirmed the change yet; check `dancu cluster status`");
        match proposed.map_err(timed_out)?.map_err(not_committed)?.reply {
            Some(reply::Reply::PolicyChanged(_)) => Ok(()),
            other => Err(Error::refused(other)),
        }
    }

    fn is_retired(&self, id: u64) -> Result<bool, Error> {
        Ok(self.context.state.node(id)?.is_some_and(|row| row.retired))
    }

    /// For the injected bug `ReusedNodeId`: the highest retired id, or `new` if there is none.
    fn reused_id(&self, new: u64) -> Result<u64, Error> {
        for id in (1..new).rev() {
            if self.is_retired(id)? {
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
        self.writer.write(command, Instant::now() + TIMEOUT).await
    }
}

/// The error for an idempotent command, which the next leader may retry.
pub fn not_committed(error: ProposeError) -> Error {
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
