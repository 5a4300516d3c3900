//! Starts a change of voters, and completes one that was interrupted.
//!
//! A change takes two entries (joint consensus). After the first entry, a quorum needs majorities
//! of both the old and the new voters. After the second, it needs only a majority of the new
//! voters. Normally the operator's request writes both entries. If the request times out or the
//! leader changes after the first entry, the current leader writes the second one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::Member;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};
use openraft::membership::RaftMembershipEdit;
use openraft::{ChangeMembers, Precondition};

use crate::context::{Context, upgrade_after};
use crate::engine::leader;
use crate::engine::types::{Membership, Payload, Raft, TypeConfig};

/// The interval between checks. A change that two consecutive checks see is considered abandoned by
/// its request.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Changes the membership, always through a joint configuration if the voters change. openraft
/// would add or remove a single voter in one step, but the status API guarantees joint consensus,
/// and `reads::quorum_read` is checked against it.
pub async fn change_membership(
    raft: &Raft,
    change: ChangeMembers<u64, Member>,
    retain: bool,
) -> Result<(), RaftError<TypeConfig, ClientWriteError<TypeConfig>>> {
    let current = raft.server_metrics().borrow_watched().membership_config.clone();
    if let Some(joint) = joint(current.membership(), change.clone()) {
        let unchanged = Precondition::LastMembershipLogId { last_membership_log_id: *current.log_id() };
        raft.append_membership(joint, Payload::Blank, [unchanged]).await?;
    }
    raft.change_membership(change, retain).await.map(drop)
}

/// The joint configuration for a change. `None` if the voters stay the same, or if openraft will
/// reject the change.
fn joint(current: &Membership, change: ChangeMembers<u64, Member>) -> Option<Membership> {
    let target = change.apply(current, true).ok()?;
    let before = current.get_joint_config().last()?;
    let after = target.get_joint_config().last()?;
    let members: BTreeMap<_, _> = current.nodes().map(|(id, member)| (*id, member.clone())).collect();
    Membership::new(vec![before.clone(), after.clone()], members).ok().filter(|_| before != after)
}

/// Starts the task; it ends with the context.
pub fn start(context: &Arc<Context>) {
    tokio::spawn(finish_abandoned_changes(Arc::downgrade(context)));
}

async fn finish_abandoned_changes(context: Weak<Context>) {
    let mut last_seen = None;
    while let Some(context) = upgrade_after(&context, POLL_INTERVAL).await {
        let unfinished = leader::voter_change(&context.raft).filter(|_| context.leads());
        // The entry that started the change.
        let started_by = unfinished.and_then(|_| leader::membership_id(&context.raft));
        if started_by.is_none() || started_by != last_seen {
            last_seen = started_by;
            continue;
        }

        // Adding no voters makes openraft take the next step toward the set of voters that was
        // already chosen.
        let next = ChangeMembers::AddVoterIds(BTreeSet::new());
        match context.raft.change_membership(next, true).await {
            Ok(_) => tracing::info!("completed an interrupted change of voters"),
            // Most likely the first entry is not committed yet.
            Err(error) => tracing::debug!(%error, "a change of voters cannot be completed yet"),
        }
    }
}
