//! Raises the cluster version, which determines what the log may contain. Identifiers call the
//! cluster version `level`: see `dancu_domain::level`.
//!
//! In its responses to the leader, each member *offers* the highest cluster version that it
//! supports. Once all members have been offering more than the current version for
//! `raft.raise_level_after_ms`, the leader appends an entry that raises the version. Entries that
//! need the new version may appear only after that entry.
//!
//! A member that does not respond blocks the upgrade, because it may come back running its previous
//! release. Removed members do not count. An operator can postpone the upgrade with
//! `dancu cluster upgrade --hold`, which makes a member offer only the current version (see
//! `dancu_store::storage::hold`).

use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_domain::level::{self, CHANGES, HIGHEST, LOWEST};
use dancu_messages::api;
use dancu_proto::cluster::{HoldLevelResponse, LevelStatus};
use dancu_proto::error::reject;
use dancu_proto::peer::AdoptResponse;
use dancu_proto::registry::ErrorReason;
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Reply, reply};
use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine::{self, now_ms};
use futures::future::join_all;

use crate::context::{Context, upgrade_after};
use crate::error::{Error, ProposeError};
use crate::reads::Reader;
use crate::writes::proposer::Proposer;
use dancu_store::storage::hold::Hold;

/// The shortest and the longest interval between a leader's checks.
const POLL_INTERVAL: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));

/// The handle for the cluster version.
pub struct ClusterVersion {
    context: Arc<Context>,
    reader: Reader,
    proposer: Proposer,
    /// Whether this node has a hold on the cluster version.
    hold: Arc<Hold>,
    /// How long all members must have offered a higher version before it is raised.
    raise_after: Duration,
}

async fn raise_when_ready(version: Weak<ClusterVersion>, interval: Duration) {
    while let Some(version) = upgrade_after(&version, interval).await {
        if !version.context.leads() || version.context.in_service().is_err() {
            version.context.calls.offers.forget();
            continue;
        }

        if let Some((level, offered_for)) = version.next_version()
            && offered_for >= version.raise_after
            && let Err(error) = version.propose(level).await
        {
            tracing::debug!(?error, "the cluster version was not raised; it will be retried");
        }
    }
}

impl ClusterVersion {
    /// Starts the task that raises the cluster version while this node is the leader. It ends with
    /// the handle.
    pub(crate) fn start(
        context: Arc<Context>,
        reader: Reader,
        proposer: Proposer,
        config: &NodeConfig,
    ) -> Arc<Self> {
        let hold = Arc::new(Hold::of(&config.data_dir));
        let raise_after = Duration::from_millis(config.raft.raise_level_after_ms);
        let version = Arc::new(Self { context, reader, proposer, hold, raise_after });

        let interval = (raise_after / 10).clamp(POLL_INTERVAL.0, POLL_INTERVAL.1);
        tokio::spawn(raise_when_ready(Arc::downgrade(&version), interval));
        version
    }

    /// The highest cluster version that this node offers.
    pub fn offered(&self) -> u32 {
        if self.hold.is_held() { self.context.state.level() } else { HIGHEST }
    }

    /// The cluster version as known to this node.
    pub fn status(&self) -> LevelStatus {
        let next = if self.context.leads() { self.next_version() } else { None };
        let ms_left = |offered_for: Duration| self.raise_after.saturating_sub(offered_for).as_millis();
        let rises_in_ms =
            next.map(|(_, offered_for)| u64::try_from(ms_left(offered_for)).unwrap_or(u64::MAX));
        LevelStatus {
            level: self.context.state.level(),
            lowest: LOWEST,
            highest: HIGHEST,
            held: self.hold.is_held(),
            rises_at_ms: rises_in_ms.map_or(0, |ms| now_ms().saturating_add(ms)),
        }
    }

    /// The higher version that all members offer, and for how long they have offered it; `None` if
    /// any member does not offer one. Only the leader receives offers.
    fn next_version(&self) -> Option<(u32, Duration)> {
        self.context.calls.offers.record(self.context.identity.node_id, self.offered());
        let members: Vec<u64> = self.context.members().iter().map(|(member, _)| member.node_id).collect();
        let common = self.context.calls.offers.common(&members);
        common.filter(|(level, _)| *level > self.context.state.level())
    }

    /// The names of the members that do not offer a version.
    fn members_below(&self, level: u32) -> String {
        let members = self.context.members().into_iter().map(|(member, _)| member);
        let below = members.filter(|member| !self.context.calls.offers.has(member.node_id, level));
        below.map(|member| member.name).collect::<Vec<_>>().join(", ")
    }

    /// Raises a cluster that [cannot be written to](level::is_read_only). Returns the reply to the
    /// write if a member blocks that.
    pub(crate) async fn raise_for_write(
        &self,
        deadline: tokio::time::Instant,
    ) -> Result<Option<Reply>, ProposeError> {
        if !self.context.leads() {
            return Err(ProposeError::NotLeader(None));
        }

        if let Some((next, _)) = self.next_version().filter(|(next, _)| !level::is_read_only(*next)) {
            // The write itself has not been proposed, so it can be retried.
            let raised = tokio::time::timeout_at(deadline, self.propose(next)).await;
            return if matches!(raised, Ok(Ok(()))) { Ok(None) } else { Err(ProposeError::NotLeader(None)) };
        }

        let rejection = reject(
            ErrorReason::ClusterState,
            "",
            api::WriteUpgradeBlocked { nodes: self.members_below(level::FACTS) },
        );
        let blocked = Reply { reply: Some(reply::Reply::Rejected(rejection)), revision: 0 };
        Ok(level::is_read_only(self.context.state.level()).then_some(blocked))
    }

    /// Appends the entry that raises the version, whatever the members offer. Leader only.
    pub async fn propose(&self, level: u32) -> Result<(), ProposeError> {
        self.context.calls.offers.raise_to(level);
        // An empty command, which has no effect because all releases reject it in the same way.
        let proposed = self.proposer.propose_own(None::<Op>).await;
        self.context.calls.offers.raise_to(0);
        proposed?;

        let added = level::added(level);
        tracing::info!(
            level,
            added,
            "the cluster version has been raised: releases that do not support it can no longer participate"
        );
        Ok(())
    }

    /// Releases all holds and immediately raises the cluster version to the highest that all
    /// members offer. Returns the resulting version. Leader only.
    ///
    /// # Errors
    /// - [`Error::ClusterState`] with the members that block the upgrade.
    /// - [`Error::NotReady`] if this node is no longer the leader.
    pub async fn raise(&self) -> Result<u32, Error> {
        self.hold(false).await?;
        let requests = self.context.others().map(|(member, _)| async move {
            match self.context.calls.hold_level(&member, false).await {
                Ok(highest) => self.context.calls.offers.record(member.node_id, highest),
                Err(status) => tracing::debug!(node_id = member.node_id, %status, "a member could not release its hold on the cluster version"),
            }
        });
        join_all(requests).await;

        let level = self.context.state.level();
        if level >= HIGHEST {
            return Ok(level);
        }
        let Some((next, _)) = self.next_version() else {
            return Err(Error::ClusterState(format!(
                "the cluster version stays {level}: {} must run this release and respond; `dancu cluster upgrade` says more",
                self.members_below(level + 1)
            )));
        };

        match self.propose(next).await {
            Ok(()) => Ok(next),
            Err(ProposeError::NotLeader(_)) => Err(Error::NotReady("this node is not the leader".to_owned())),
            Err(error) => Err(Error::NoQuorum(format!("the cluster version may still be raised: {error:?}"))),
        }
    }

    /// Sets or releases this node's hold on the cluster version. Returns the version that the node
    /// now offers.
    ///
    /// # Errors
    /// [`Error::Fault`] when the setting cannot be written to disk.
    pub async fn hold(&self, hold: bool) -> Result<u32, Error> {
        let file = self.hold.clone();
        machine::blocking(move || file.set(hold)).await??;
        Ok(self.offered())
    }

    /// Sets the hold on all reachable members, starting with this node. One hold is sufficient, but
    /// the others keep it in force if that member is removed.
    ///
    /// # Errors
    /// [`Error::Fault`] if this node cannot write its own hold to disk.
    pub async fn hold_everywhere(&self) -> Result<HoldLevelResponse, Error> {
        self.hold(true).await?;
        let requests = self.context.others().map(|(member, _)| async move {
            let held = self.context.calls.hold_level(&member, true).await;
            held.err().map(|_| member.name)
        });
        let not_reached = join_all(requests).await.into_iter().flatten().collect();
        Ok(HoldLevelResponse { level: self.context.state.level(), not_reached })
    }

    /// Checks that a node that is about to be added supports the cluster version.
    ///
    /// # Errors
    /// [`Error::ClusterState`] if it does not.
    pub fn check_supported_by(&self, response: &AdoptResponse, name: &str) -> Result<(), Error> {
        let level = self.context.state.level();
        // Releases that do not report their versions predate log entries that carry decided rows
        // (`CHANGES`).
        let lowest = response.lowest_level.unwrap_or(0);
        let highest = response.highest_level.unwrap_or(CHANGES - 1);
        if (lowest..=highest).contains(&level) {
            return Ok(());
        }
        Err(Error::ClusterState(format!(
            "{name} runs a release that supports the cluster versions {lowest} to {highest}, and this cluster is at version \
             {level}. Install the release of the other nodes on it"
        )))
    }

    /// Checks that the cluster version allows a command. An earlier release would drop the fields
    /// that it does not know.
    ///
    /// # Errors
    /// - [`Error::ClusterState`] if the cluster version is too low.
    /// - [`Error::NoQuorum`] if the version cannot be confirmed.
    pub async fn check_allows(&self, command: &Command, deadline: tokio::time::Instant) -> Result<(), Error> {
        if self.context.state.level() == level::HIGHEST {
            return Ok(());
        }

        let needed = level::needed(command);
        if needed > self.context.state.level() {
            // This node may lag behind.
            self.reader.pass(deadline).await?;
        }

        // A leader of this release raises the version for such a write.
        let raises = level::is_read_only(self.context.state.level())
            && needed <= level::FACTS
            && !command.writes().is_empty();
        if needed <= self.context.state.level() || (raises && self.context.leads()) {
            return Ok(());
        }
        Err(Error::ClusterState(format!(
            "this needs cluster version {needed}, but the cluster is at version {}: some nodes run an earlier release that does \
             not support it. Nothing was changed; `dancu cluster upgrade` shows what is missing",
            self.context.state.level()
        )))
    }
}
