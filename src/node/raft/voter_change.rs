//! Completes an interrupted change of voters. A change takes two entries: after the first one both the former and the new
//! voters must agree, after the second one only the new voters. The request writes both, but it may have ended in between,
//! because of its deadline or a change of leader. The current leader then writes the second one.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use openraft::ChangeMembers;

use crate::raft::leader;
use crate::raft::replica::{Replica, after};

/// The interval of checks. A change seen at two checks is no longer being completed by its request.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Starts the task; it ends with the replica.
pub fn start(replica: &Arc<Replica>) {
    tokio::spawn(finish(Arc::downgrade(replica)));
}

async fn finish(replica: Weak<Replica>) {
    let mut seen = None;
    while let Some(replica) = after(&replica, POLL_INTERVAL).await {
        let unfinished = leader::voter_change(&replica.raft).filter(|_| replica.leads());
        // The entry that started it.
        let begun = unfinished.and_then(|_| leader::membership_id(&replica.raft));
        if begun.is_none() || begun != seen {
            seen = begun;
            continue;
        }
        // Adds no voter: openraft takes the next step towards the voters already decided.
        let next = ChangeMembers::AddVoterIds(BTreeSet::new());
        match replica.raft.change_membership(next, true).await {
            Ok(_) => tracing::info!("completed an interrupted change of voters"),
            // Most likely the first entry is not committed yet.
            Err(error) => tracing::debug!(%error, "a change of voters cannot be completed yet"),
        }
    }
}
