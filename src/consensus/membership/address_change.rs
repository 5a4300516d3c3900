//! Changes the address of a member, at an operator's request or because the node restarted at a
//! different address.
//!
//! Suppose that the membership lists node 3 at address A, and the node restarts at address B:
//!
//! 1. Node 3 reports its new address to every voter, in a `Peer.Announce` call.
//! 2. Each voter probes address A. If node 3 still responds there, nothing changes.
//! 3. Otherwise the voter uses B for node 3 from then on. The leader also commits B to the
//!    membership.
//!
//! **If node 3 is the leader**, it also reports its address to every member that lacks the newest
//! membership: a learner, a voter that was down, or a new node with an older snapshot. Such a
//! member accepts entries only after it has called the leader back (see `identify.rs`), so it could
//! never receive the entry that contains B.
//!
//! **Safety.** The announcement arrives on a connection authenticated with node 3's certificate.
//! Each call to B specifies the cluster and the node id, so any other node at B rejects the call. A
//! wrong address therefore only wastes a connection and can never create a second leader. If a
//! clone of node 3 announces another address, nothing changes as long as the original responds.
//!
//! **If a majority of the voters moves at once**, the cluster cannot commit the new addresses, and
//! announcements go to the old addresses, where no node is listening. For this case, an operator
//! can list the new addresses in the setting `known_peers`. A node calls each of these addresses to
//! find out which member is listening there.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::Member;
use dancu_proto::store::Sender;
use futures::future::join_all;
use openraft::ChangeMembers;

use super::Members;
use crate::context::Context;
use crate::error::Error;
use crate::peers::channel::To;
use crate::peers::client::adopt;

/// The maximum length of a host name with a port.
const MAX_ADDRESS_BYTES: usize = 260;

/// The pause after a member has changed its own address, so that it cannot keep the membership
/// changing all the time.
const CHANGE_PAUSE: Duration = Duration::from_secs(2);

/// True if the addresses that a node states for itself can be stored and printed.
pub fn has_valid_addresses(member: &Member) -> bool {
    [&member.peer_address, &member.client_address]
        .iter()
        .all(|it| it.len() <= MAX_ADDRESS_BYTES && it.bytes().all(|byte| byte.is_ascii_graphic()))
}

/// Checks that the node responds at this address and presents its certificate.
async fn verify_address(context: &Context, node: &Member, address: &str) -> Result<Member, Error> {
    let to = To { id: 0, name: Some(&node.name), address };
    let state = |what: String| Error::ClusterState(what);
    let response = adopt(context.calls.me(), to, "").await;
    let response = response.map_err(|status| {
        state(format!("{} does not respond at {address}: {}", node.name, status.message()))
    })?;

    let found = response.member.unwrap_or_default();
    if response.cluster_id == context.identity.cluster_id
        && found.node_id == node.node_id
        && has_valid_addresses(&found)
    {
        return Ok(found);
    }
    Err(state(format!("the node at {address} is not node {} {} of this cluster", node.node_id, node.name)))
}

/// True when two descriptions of a node have the same addresses.
pub fn same_addresses(one: &Member, other: &Member) -> bool {
    (&one.peer_address, &one.client_address) == (&other.peer_address, &other.client_address)
}

impl Members {
    /// Commits a member's new addresses to the membership. Leader only.
    async fn commit_address(&self, member: Member, by: &Sender) -> Result<(), Error> {
        let _one_at_a_time = self.changing.lock().await;
        // `SetNodes` would add a node again that was removed in the meantime.
        self.member_named(member.node_id)?;

        let name = member.name.clone();
        let address = member.peer_address.clone();
        self.change(ChangeMembers::SetNodes(BTreeMap::from([(member.node_id, member)])), true).await?;
        tracing::info!("the cluster accepted {address} as the address of {name}");

        // Recorded afterward, because the quorum for the record may need the new address.
        self.record_membership(format!("{name} moved to {address}"), by).await
    }

    /// Changes a member's address at an operator's request. Leader only.
    ///
    /// # Errors
    /// [`Error::ClusterState`] if the node does not respond at the new address.
    pub async fn relocate(&self, id: u64, address: &str, by: &Sender) -> Result<Member, Error> {
        let known = self.member_named(id)?;
        let found = verify_address(&self.context, &known, address).await?;
        let moved = Member {
            peer_address: address.to_owned(),
            client_address: found.client_address,
            ..known.clone()
        };
        if !same_addresses(&moved, &known) {
            self.commit_address(moved.clone(), by).await?;
        }
        Ok(moved)
    }

    /// Handles a member's announcement of its address in a background task, which outlives the call
    /// that delivered it.
    pub fn handle_announcement(self: &Arc<Self>, from: u64, announced: Member) {
        // Announcements arrive every second, so checking one at a time is sufficient.
        if has_valid_addresses(&announced) && self.announcing.lock().insert(from) {
            let members = self.clone();
            tokio::spawn(self.context.stopping.clone().run_until_cancelled_owned(async move {
                members.follow_announcement(from, announced).await;
                members.announcing.lock().remove(&from);
            }));
        }
    }

    async fn follow_announcement(&self, from: u64, announced: Member) {
        let Some(known) = self.context.find_member(from) else { return };
        if same_addresses(&announced, &known) {
            // A clone of the node may have announced a different address while the node was down.
            if self.context.calls.me().addresses.find(from, &known.peer_address) {
                tracing::info!("{} is at {} again", known.name, known.peer_address);
            }
            return;
        }

        if announced.peer_address != known.peer_address {
            if verify_address(&self.context, &known, &known.peer_address).await.is_ok() {
                tracing::debug!(
                    node_id = from,
                    "a member announces another address but responds at the known one"
                );
                return;
            }
            if self.context.calls.me().addresses.find(from, &announced.peer_address) {
                tracing::info!(
                    "{} was at {} and is at {} now",
                    known.name,
                    known.peer_address,
                    announced.peer_address
                );
            }
        }

        if self.context.leads() {
            let Member { peer_address, client_address, .. } = announced;
            let by = announced_by(&known);
            let committed = self.commit_address(Member { peer_address, client_address, ..known }, &by).await;
            if let Err(error) = committed {
                tracing::debug!(node_id = from, %error, "the cluster has not accepted a member's new address yet");
            }
            tokio::time::sleep(CHANGE_PAUSE).await;
        }
    }

    /// Commits the leader's own addresses to the membership, if they have changed and there are
    /// other members.
    pub(crate) async fn commit_own_address(&self) {
        let known = self.context.members();
        let own = known.iter().find(|(member, _)| member.node_id == self.context.identity.node_id);
        let Some((own, _)) =
            own.filter(|(own, _)| known.len() > 1 && !same_addresses(own, &self.context.member))
        else {
            return;
        };

        let Member { peer_address, client_address, .. } = self.context.member.clone();
        let moved = Member { peer_address, client_address, ..own.clone() };
        if let Err(error) = self.commit_address(moved, &announced_by(own)).await {
            tracing::debug!(%error, "the cluster has not accepted this node's new address yet");
        }
    }
}

/// The sender in the audit record of a node's change of its own address.
fn announced_by(member: &Member) -> Sender {
    let caller = format!("node {}", member.name);
    Sender {
        method: "ClusterAdmin/MoveNode".to_owned(),
        caller,
        node_id: member.node_id,
        ..Sender::default()
    }
}

/// Asks each of these addresses which node it is, and starts using the address if the node belongs
/// to this cluster.
pub async fn find(context: &Context, known_peers: &[String]) {
    let probes = known_peers.iter().map(|address| async move {
        let Ok(response) = adopt(context.calls.me(), To::unknown(address), "").await else { return };
        let found = response.member.unwrap_or_default();
        if response.cluster_id != context.identity.cluster_id || found.node_id == context.identity.node_id {
            return;
        }

        // Any node could claim to be that member, and so keep this node from reaching it.
        let Some(found) = context.find_member(found.node_id) else { return };
        if verify_address(context, &found, address).await.is_ok()
            && context.calls.me().addresses.find(found.node_id, address)
        {
            tracing::info!("{} was found at {address}, which is in known_peers", found.name);
        }
    });
    join_all(probes).await;
}
