//! Completes an interrupted change of voters.
//!
//! A change takes two entries (joint consensus). After the first entry, a quorum needs majorities of both the old and the new
//! voters. After the second, it needs only a majority of the new voters. Normally the operator's request writes both entries. If
//! the request times out or the leader changes after the first entry, the current leader writes the second one.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use openraft::ChangeMembers;

use crate::raft::leader;
use crate::raft::replica::{Replica, upgrade_after};

/// The interval between checks. A change that two consecutive checks see is considered abandoned by its request.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Starts the task; it ends with the replica.
pub fn start(replica: &Arc<Replica>) {
    tokio::spawn(finish(Arc::downgrade(replica)));
}

async fn finish(replica: Weak<Replica>) {
    let mut seen = None;
    while let Some(replica) = upgrade_after(&replica, POLL_INTERVAL).await {
        let unfinished = leader::voter_change(&replica.raft).filter(|_| replica.leads());
        // The entry that started the change.
        let begun = unfinished.and_then(|_| leader::membership_id(&replica.raft));
        if begun.is_none() || begun != seen {
            seen = begun;
            continue;
        }
        // Adding no voters makes openraft take the next step toward the set of voters that was already chosen.
        let next = ChangeMembers::AddVoterIds(BTreeSet::new());
        match replica.raft.change_membership(next, true).await {
            Ok(_) => tracing::info!("completed an interrupted change of voters"),
            // Most likely the first entry is not committed yet.
            Err(error) => tracing::debug!(%error, "a change of voters cannot be completed yet"),
        }
    }
}
