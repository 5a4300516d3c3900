//! A background task that contacts the voters when this node may have been cut off from the
//! cluster, or has moved to an address that the membership does not list yet.
//!
//! A node assumes that it may have been cut off if it is *unconfirmed*: no quorum has recently
//! responded to its ReadIndex requests.
//!
//! - A node that is unconfirmed or has moved sends its address to every voter (`Peer.Announce`).
//!   The voter either replies that the node was removed from the cluster, or starts using the new
//!   address.
//! - An unconfirmed node also calls the addresses in the setting `known_peers`, to find members
//!   that have moved. See `address_change.rs`.
//! - The leader sends its address to every member that lacks the newest membership.
//!
//! **Removal.** A removed node learns of its removal from such a reply. It never receives the log
//! entry that removes it, because the leader stops replicating to the node as soon as it appends
//! that entry.
//!
//! The voter looks the node up in the replicated table of nodes. A removal stays in that table
//! forever, so even a voter with an outdated table never reports a removal wrongly. Once a node
//! knows that it was removed, it rejects every request with an error that says so, but its process
//! keeps running.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::Member;
use dancu_proto::peer::AnnounceResponse;
use futures::future::join_all;

use super::Members;
use crate::context::{Context, upgrade_after};
use crate::engine::leader;
use crate::error::Error;
use crate::membership::address_change::{self, same_addresses};

/// How often a node checks whether it needs to contact the voters.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A node contacts the voters when it has been unconfirmed for this long. A healthy follower is
/// confirmed twice a second.
const UNCONFIRMED: Duration = Duration::from_secs(1);

/// After this many checks, a node that has moved and that no member reaches logs an error for the
/// operator.
const LOST_AFTER_CHECKS: u32 = 30;

/// Starts the task. It ends with the handle.
pub fn start(handle: &Arc<Members>, known_peers: Option<&str>) {
    let known_peers = known_peers.unwrap_or_default().split(',').map(str::trim);
    let known_peers = known_peers.filter(|address| !address.is_empty()).map(str::to_owned).collect();
    tokio::spawn(run(Arc::downgrade(handle), known_peers));
}

async fn run(handle: Weak<Members>, known_peers: Vec<String>) {
    // For how many seconds the membership has had a different address for this node.
    let mut moved_checks = 0_u32;
    // For how many of the most recent of those seconds this node was also unconfirmed.
    let mut lost_checks = 0_u32;
    while let Some(handle) = upgrade_after(&handle, POLL_INTERVAL).await {
        let context = &handle.context;
        if context.in_service().is_err() || context.stopping.is_cancelled() {
            return;
        }

        let members = context.members();
        for (member, _) in &members {
            context.calls.me().addresses.agree(member.node_id, &member.peer_address);
        }
        context.calls.retain(&members);

        if context.leads() {
            handle.commit_own_address().await;
            announce(context, leader::lacking_membership(&context.raft)).await;
        }

        let is_confirmed = handle.reader.age().is_some_and(|age| age < UNCONFIRMED);
        let own =
            members.iter().map(|(member, _)| member).find(|own| own.node_id == context.identity.node_id);
        let outdated = own.filter(|own| members.len() > 1 && !same_addresses(own, &context.member));
        moved_checks = if outdated.is_some() { moved_checks.saturating_add(1) } else { 0 };
        lost_checks = if outdated.is_some() && !is_confirmed { lost_checks.saturating_add(1) } else { 0 };
        if let Some(outdated) = outdated.filter(|_| lost_checks == LOST_AFTER_CHECKS) {
            log_unreachable(context, &outdated.peer_address);
        }

        if !is_confirmed {
            address_change::find(context, &known_peers).await;
        }
        // If the members can still reach the node at its former address, its announcements change
        // nothing, so they back off exponentially.
        if (!is_confirmed || moved_checks.is_power_of_two()) && is_removed(context).await {
            leave(&handle).await;
            return;
        }
    }
}

fn log_unreachable(context: &Context, known: &str) {
    let name = &context.member.name;
    let now = &context.member.peer_address;
    tracing::error!(
        "the other members look for this node at {known}, and it is at {now}. If they run, `dancu cluster move {name} {now}` tells \
         them. If most voters have moved, set known_peers on each node to the present addresses of the others, and restart it"
    );
}

/// Announces this node's addresses to the voters. Returns true if one responds that this node was
/// removed.
async fn is_removed(context: &Context) -> bool {
    let voters = context.others().filter_map(|(member, votes)| votes.then_some(member));
    announce(context, voters.collect()).await.iter().any(|response| response.removed)
}

/// Announces this node's addresses to these members, and returns the responses that arrive.
async fn announce(context: &Context, members: Vec<Member>) -> Vec<AnnounceResponse> {
    let calls = members.into_iter().map(|member| async move {
        let response = context.calls.announce(&member, context.member.clone()).await;
        if let Err(status) = &response {
            tracing::debug!(node_id = member.node_id, code = ?status.code(), "a member did not respond");
        }
        response
    });
    join_all(calls).await.into_iter().flatten().collect()
}

/// Stops participating in the cluster after this node was removed.
async fn leave(handle: &Members) {
    handle.context.removed.store(true, Ordering::Release);
    tracing::warn!("{}", Error::Removed);
    // Otherwise it would keep asking for votes that no voter grants.
    handle.timers.stop().await;
    // Fails reads that wait for a leader.
    handle.reader.barrier.stop().await;
}
