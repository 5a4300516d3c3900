//! Raises the cluster version, which determines what the log may contain. Identifiers call the cluster version `level`: see
//! `domain::level`.
//!
//! In its responses to the leader, each member *offers* the highest cluster version that it supports. Once all members have been
//! offering more than the current version for `raft.raise_level_after_ms`, the leader appends an entry that raises the version.
//! Entries that need the new version may appear only after that entry.
//!
//! A member that does not respond blocks the upgrade, because it may come back running its previous release. Removed members do
//! not count. An operator can postpone the upgrade with `dancu cluster upgrade --hold`, which makes a member offer only the
//! current version (see `storage::hold`).

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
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
use dancu_runtime::machine::{self, Moment, now_ms};
use futures::future::join_all;
use parking_lot::Mutex;

use crate::raft::error::{Error, ProposeError};
use crate::raft::leader;
use crate::raft::replica::{Replica, upgrade_after};
use dancu_store::storage::hold::Hold;

/// A member that has not responded for this long may have been rolled back to its previous release.
const SILENT: Duration = Duration::from_secs(10);

/// The shortest and the longest interval between a leader's checks.
const POLL_INTERVAL: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));

/// The highest cluster version that a member offers.
#[derive(Clone, Copy)]
struct Offer {
    highest: u32,
    /// When the member first offered this version.
    since: Moment,
    /// When the member last responded.
    heard: Moment,
}

/// The cluster versions that the members offer, taken from their responses to this node as the leader.
#[derive(Default)]
pub struct Offers {
    offers: Mutex<BTreeMap<u64, Offer>>,
    /// The version to which the next entry raises the cluster; 0 to keep the current one.
    raises_to: AtomicU32,
}

impl Offers {
    /// Records a member's offer. Releases that do not report one send 0.
    pub fn record(&self, member: u64, highest: u32) {
        let now = Moment::now();
        let new = Offer { highest, since: now, heard: now };
        let mut offers = self.offers.lock();
        let offer = offers.entry(member).or_insert(new);
        *offer = if offer.highest == highest { Offer { heard: now, ..*offer } } else { new };
    }

    /// The highest version that all these members offer, and for how long all offers have been unchanged. `None` while any of the
    /// members does not respond.
    fn common(&self, members: &[u64]) -> Option<(u32, Duration)> {
        let offers = self.offers.lock();
        let offers = members.iter().map(|id| offers.get(id).filter(|offer| offer.heard.elapsed() < SILENT));
        offers
            .map(|offer| offer.map(|offer| (offer.highest, offer.since.elapsed())))
            .reduce(|one, other| one.zip(other).map(|(one, other)| (one.0.min(other.0), one.1.min(other.1))))
            .flatten()
    }

    /// True if a member is responding and offers at least this version.
    fn has(&self, member: u64, level: u32) -> bool {
        self.offers
            .lock()
            .get(&member)
            .is_some_and(|offer| offer.highest >= level && offer.heard.elapsed() < SILENT)
    }

    /// The version to which the next entry raises the cluster; 0 to keep the current one.
    pub fn raises_to(&self) -> u32 {
        self.raises_to.load(Ordering::Relaxed)
    }

    /// Clears the offers when another node is the leader, because the members then respond to that node.
    fn forget(&self) {
        self.offers.lock().clear();
        self.raises_to.store(0, Ordering::Relaxed);
    }
}

/// This node's settings for raising the cluster version.
pub struct Levels {
    /// Whether this node has a hold on the cluster version.
    hold: Arc<Hold>,
    /// How long all members must have offered a higher version before it is raised.
    after: Duration,
}

impl Levels {
    /// The settings of a node.
    pub fn new(config: &NodeConfig) -> Self {
        let after = Duration::from_millis(config.raft.raise_level_after_ms);
        Self { hold: Arc::new(Hold::of(&config.data_dir)), after }
    }
}

/// Starts the task that raises the cluster version while this node is the leader. It ends with the replica.
pub fn start(replica: &Arc<Replica>) {
    tokio::spawn(raise_when_ready(
        Arc::downgrade(replica),
        (replica.levels.after / 10).clamp(POLL_INTERVAL.0, POLL_INTERVAL.1),
    ));
}

async fn raise_when_ready(replica: Weak<Replica>, look: Duration) {
    while let Some(replica) = upgrade_after(&replica, look).await {
        if !replica.leads() || replica.in_service().is_err() {
            replica.calls.offers.forget();
            continue;
        }
        if let Some((level, offered_for)) = replica.next_level()
            && offered_for >= replica.levels.after
            && let Err(error) = replica.propose_level(level).await
        {
            tracing::debug!(?error, "the cluster version was not raised; it will be retried");
        }
    }
}

impl Replica {
    /// The highest cluster version that this node offers.
    pub fn offered_level(&self) -> u32 {
        if self.levels.hold.is_held() { self.state.level() } else { HIGHEST }
    }

    /// The cluster version as known to this node.
    pub fn level_status(&self) -> LevelStatus {
        let next = if self.leads() { self.next_level() } else { None };
        let left = |offered_for: Duration| self.levels.after.saturating_sub(offered_for).as_millis();
        let rises_in_ms = next.map(|(_, offered_for)| u64::try_from(left(offered_for)).unwrap_or(u64::MAX));
        LevelStatus {
            level: self.state.level(),
            lowest: LOWEST,
            highest: HIGHEST,
            held: self.levels.hold.is_held(),
            rises_at_ms: rises_in_ms.map_or(0, |ms| now_ms().saturating_add(ms)),
        }
    }

    /// The higher version that all members offer, and for how long they have offered it; `None` if any member does not offer one.
    /// Only the leader receives offers.
    fn next_level(&self) -> Option<(u32, Duration)> {
        self.calls.offers.record(self.identity.node_id, self.offered_level());
        let members: Vec<u64> =
            leader::members(&self.raft).iter().map(|(member, _)| member.node_id).collect();
        let common = self.calls.offers.common(&members);
        common.filter(|(level, _)| *level > self.state.level())
    }

    /// The names of the members that do not offer a version.
    fn members_below(&self, level: u32) -> String {
        let members = leader::members(&self.raft).into_iter().map(|(member, _)| member);
        let below = members.filter(|member| !self.calls.offers.has(member.node_id, level));
        below.map(|member| member.name).collect::<Vec<_>>().join(", ")
    }

    /// Raises a cluster that [cannot be written to](level::is_read_only). Returns the reply to the write if a member blocks that.
    pub(super) async fn raise_for_write(
        &self,
        deadline: tokio::time::Instant,
    ) -> Result<Option<Reply>, ProposeError> {
        if !self.leads() {
            return Err(ProposeError::NotLeader(None));
        }
        if let Some((next, _)) = self.next_level().filter(|(next, _)| !level::is_read_only(*next)) {
            // The write itself has not been proposed, so it can be retried.
            let raised = tokio::time::timeout_at(deadline, self.propose_level(next)).await;
            return if matches!(raised, Ok(Ok(()))) { Ok(None) } else { Err(ProposeError::NotLeader(None)) };
        }
        let why = reject(
            ErrorReason::ClusterState,
            "",
            api::WriteUpgradeBlocked { nodes: self.members_below(level::FACTS) },
        );
        let blocked = Reply { reply: Some(reply::Reply::Rejected(why)), revision: 0 };
        Ok(level::is_read_only(self.state.level()).then_some(blocked))
    }

    pub(super) async fn propose_level(&self, level: u32) -> Result<(), ProposeError> {
        self.calls.offers.raises_to.store(level, Ordering::Relaxed);
        // An empty command, which has no effect because all releases reject it in the same way.
        let proposed = self.proposer.propose_own(None::<Op>).await;
        self.calls.offers.raises_to.store(0, Ordering::Relaxed);
        proposed?;
        let added = level::added(level);
        tracing::info!(
            level,
            added,
            "the cluster version has been raised: releases that do not support it can no longer participate"
        );
        Ok(())
    }

    /// Releases all holds and immediately raises the cluster version to the highest that all members offer. Returns the resulting
    /// version. Leader only.
    ///
    /// # Errors
    /// [`Error::ClusterState`] with the members that block the upgrade; [`Error::NotReady`] if this node is no longer the leader.
    pub async fn raise_level(&self) -> Result<u32, Error> {
        self.hold_level(false).await?;
        let asked = leader::others(&self.raft).map(|(member, _)| async move {
            match self.calls.hold_level(&member, false).await {
                Ok(highest) => self.calls.offers.record(member.node_id, highest),
                Err(status) => tracing::debug!(node_id = member.node_id, %status, "a member could not release its hold on the cluster version"),
            }
        });
        join_all(asked).await;
        let level = self.state.level();
        if level >= HIGHEST {
            return Ok(level);
        }
        let Some((next, _)) = self.next_level() else {
            return Err(Error::ClusterState(format!(
                "the cluster version stays {level}: {} must run this release and respond; `dancu cluster upgrade` says more",
                self.members_below(level + 1)
            )));
        };
        match self.propose_level(next).await {
            Ok(()) => Ok(next),
            Err(ProposeError::NotLeader(_)) => Err(Error::NotReady("this node is not the leader".to_owned())),
            Err(error) => Err(Error::NoQuorum(format!("the cluster version may still be raised: {error:?}"))),
        }
    }

    /// Sets or releases this node's hold on the cluster version. Returns the version that the node now offers.
    ///
    /// # Errors
    /// [`Error::Fault`] when the setting cannot be written to disk.
    pub async fn hold_level(&self, hold: bool) -> Result<u32, Error> {
        let file = self.levels.hold.clone();
        machine::blocking(move || file.set(hold)).await??;
        Ok(self.offered_level())
    }

    /// Sets the hold on all reachable members, starting with this node. One hold is sufficient, but the others keep it in force
    /// if that member is removed.
    ///
    /// # Errors
    /// As [`Replica::hold_level`], for this node.
    pub async fn hold_everywhere(&self) -> Result<HoldLevelResponse, Error> {
        self.hold_level(true).await?;
        let asked = leader::others(&self.raft).map(|(member, _)| async move {
            let held = self.calls.hold_level(&member, true).await;
            held.err().map(|_| member.name)
        });
        let not_reached = join_all(asked).await.into_iter().flatten().collect();
        Ok(HoldLevelResponse { level: self.state.level(), not_reached })
    }

    /// Checks that a node that is about to be added supports the cluster version.
    ///
    /// # Errors
    /// [`Error::ClusterState`] if it does not.
    pub fn supports_level(&self, answer: &AdoptResponse, name: &str) -> Result<(), Error> {
        let level = self.state.level();
        // Releases that do not report their versions predate log entries that carry decided rows (`CHANGES`).
        let (lowest, highest) =
            (answer.lowest_level.unwrap_or(0), answer.highest_level.unwrap_or(CHANGES - 1));
        if (lowest..=highest).contains(&level) {
            return Ok(());
        }
        Err(Error::ClusterState(format!(
            "{name} runs a release that supports the cluster versions {lowest} to {highest}, and this cluster is at version \
             {level}. Install the release of the other nodes on it"
        )))
    }

    /// Checks that the cluster version allows a command. An earlier release would drop the fields that it does not know.
    ///
    /// # Errors
    /// [`Error::ClusterState`] if the cluster version is too low; [`Error::NoQuorum`] if the version cannot be confirmed.
    pub async fn level_allows(&self, command: &Command, deadline: tokio::time::Instant) -> Result<(), Error> {
        if self.state.level() == level::HIGHEST {
            return Ok(());
        }
        let needed = level::needed(command);
        if needed > self.state.level() {
            // This node may lag behind.
            self.pass(deadline).await?;
        }
        // A leader of this release raises the version for such a write.
        let raises =
            level::is_read_only(self.state.level()) && needed <= level::FACTS && !command.writes().is_empty();
        if needed <= self.state.level() || (raises && self.leads()) {
            return Ok(());
        }
        Err(Error::ClusterState(format!(
            "this needs cluster version {needed}, but the cluster is at version {}: some nodes run an earlier release that does \
             not support it. Nothing was changed; `dancu cluster upgrade` shows what is missing",
            self.state.level()
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn level_rises_to_what_all_members_offer() {
        let offers = Offers::default();
        let common = |members: &[u64]| offers.common(members).map(|(level, _)| level);
        assert_eq!((common(&[]), common(&[1])), (None, None), "nobody was heard");
        offers.record(1, 3);
        offers.record(2, 2);
        assert_eq!((common(&[1]), common(&[1, 2]), common(&[1, 2, 3])), (Some(3), Some(2), None));
        assert!(offers.has(1, 3) && !offers.has(2, 3) && !offers.has(3, 0));
        offers.record(2, 1);
        assert_eq!(common(&[2, 1]), Some(1), "it went back to its former version");
        offers.forget();
        assert_eq!(common(&[1]), None);
    }

    #[test]
    fn member_that_changes_its_offer_starts_over() {
        let offers = Offers::default();
        let since = |offers: &Offers| offers.offers.lock()[&1].since;
        offers.record(1, 1);
        let first = since(&offers);
        offers.record(1, 1);
        assert_eq!(since(&offers), first);
        offers.record(1, 2);
        while Moment::now() <= since(&offers) {}
        offers.record(1, 1);
        assert!(since(&offers) > first);
    }
}
