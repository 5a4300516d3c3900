//! How a node contacts the voters when no leader confirms it, or when the cluster has a wrong address for it.
//!
//! ```text
//! no leader confirms this node, or it moved -> Peer.Announce to every voter -> "removed", or calls go to its new address
//! no leader confirms this node              -> ask the addresses in known_peers for their identity: see `moving`
//! ```
//!
//! **Removal.** The leader stops sending to a node when it appends the entry that removes it, so the node never receives that
//! entry. A voter answers from the node table, in which retired ids stay forever, so even an outdated table gives no wrong
//! answer. From then on the node refuses every call with this reason; its process keeps running.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::join_all;

use crate::raft::error::Error;
use crate::raft::leader;
use crate::raft::moving::{self, same_place};
use crate::raft::replica::{Replica, after};

/// How often a node checks whether it needs to call.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A node calls when no leader has confirmed it for this long. A follower is confirmed twice a second.
const UNCONFIRMED: Duration = Duration::from_secs(1);

/// After this many checks, a moved node that no member reaches needs an operator.
const LOST: u32 = 30;

/// The result of this node's contact with the voters.
#[derive(Default)]
pub struct Contact {
    removed: AtomicBool,
    /// Held while a member's announcement of its address is checked.
    pub(super) hearing: tokio::sync::Mutex<()>,
}

impl Contact {
    /// True when this node was removed from the cluster.
    pub fn is_removed(&self) -> bool {
        self.removed.load(Ordering::Acquire)
    }
}

/// Starts the task. It ends with the replica.
pub fn start(replica: &Arc<Replica>, known_peers: Option<&str>) {
    let known_peers = known_peers.unwrap_or_default().split(',').map(str::trim);
    let known_peers = known_peers.filter(|address| !address.is_empty()).map(str::to_owned).collect();
    tokio::spawn(keep(Arc::downgrade(replica), known_peers));
}

async fn keep(replica: Weak<Replica>, known_peers: Vec<String>) {
    // Seconds since the cluster has had another address for this node, and how many of them were without a leader.
    let (mut moved, mut lost) = (0_u32, 0_u32);
    while let Some(replica) = after(&replica, POLL_INTERVAL).await {
        if replica.in_service().is_err() || replica.stopping.is_cancelled() {
            return;
        }
        let members = leader::members(&replica.raft);
        for (member, _) in &members {
            replica.calls.me().addresses.agree(member.node_id, &member.peer_address);
        }
        if replica.leads() {
            replica.settle().await;
        }
        let is_confirmed = replica.barrier.age().is_some_and(|age| age < UNCONFIRMED);
        let own =
            members.iter().map(|(member, _)| member).find(|own| own.node_id == replica.identity.node_id);
        let known = own.filter(|own| members.len() > 1 && !same_place(own, &replica.member));
        moved = if known.is_some() { moved.saturating_add(1) } else { 0 };
        lost = if known.is_some() && !is_confirmed { lost.saturating_add(1) } else { 0 };
        if let Some(known) = known.filter(|_| lost == LOST) {
            log_unreachable(&replica, &known.peer_address);
        }
        if !is_confirmed {
            moving::find(&replica, &known_peers).await;
        }
        // If members also reach the node at its former address, its announcements change nothing, so they become less and less
        // frequent.
        if (!is_confirmed || moved.is_power_of_two()) && is_removed(&replica).await {
            leave(&replica).await;
            return;
        }
    }
}

fn log_unreachable(replica: &Replica, known: &str) {
    let (name, now) = (&replica.member.name, &replica.member.peer_address);
    tracing::error!(
        "the other members look for this node at {known}, and it is at {now}. If they run, `dancu cluster move {name} {now}` tells \
         them. If most voters have moved, set known_peers on each node to the present addresses of the others, and restart it"
    );
}

/// Announces this node's addresses. True when a voter answers that it was removed.
async fn is_removed(replica: &Replica) -> bool {
    let voters = leader::others(&replica.raft).filter(|(_, votes)| *votes);
    let asked = voters.map(|(voter, _)| async move {
        match replica.calls.announce(&voter, replica.member.clone()).await {
            Ok(answer) => answer.removed,
            Err(status) => {
                tracing::debug!(voter = voter.node_id, code = ?status.code(), "a voter did not answer");
                false
            }
        }
    });
    join_all(asked).await.contains(&true)
}

/// Ends this node's part in the cluster.
async fn leave(replica: &Replica) {
    replica.contact.removed.store(true, Ordering::Release);
    tracing::warn!("{}", Error::Removed);
    // Otherwise it would keep asking for votes that no voter grants.
    replica.timers.stop().await;
    // Fails reads that wait for a leader.
    replica.barrier.stop().await;
}
