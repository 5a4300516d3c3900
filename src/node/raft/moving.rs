//! Changes of a member's address, by an operator or because the node restarted at another address.
//!
//! ```text
//! node 3, at a new address   Peer.Announce to every voter: "node 3 is at B"
//! voter                      asks at A, the address known to the cluster. If node 3 answers there, nothing changes
//!                            otherwise it calls node 3 at B from now on; the leader also has the cluster agree on B
//! ```
//!
//! **Safety.** The announcement arrives over a connection with that node's certificate, and each call to B names the cluster
//! and the node, so any other node there refuses it. A wrong address therefore costs a connection and never creates a second
//! leader. A copy of the node's folder that runs elsewhere changes nothing while the original answers.
//!
//! **If a majority moves at once**, the cluster cannot agree on new addresses, and announcements go to the old ones, where no
//! node listens. `known_peers` in the configuration lists other addresses; the node asks each for its identity.

use std::collections::BTreeMap;
use std::sync::Arc;

use dancu_proto::cluster::Member;
use futures::future::join_all;
use openraft::ChangeMembers;

use crate::raft::error::Error;
use crate::raft::leader;
use crate::raft::peer::channel::To;
use crate::raft::peer::client::adopt;
use crate::raft::replica::Replica;

/// Checks that the node answers at this address, over a connection with its certificate.
async fn is_at(replica: &Replica, node: &Member, address: &str) -> Result<Member, Error> {
    let to = To { id: 0, name: Some(&node.name), address };
    let state = |what: String| Error::ClusterState(what);
    let answer = adopt(replica.calls.me(), to, "").await;
    let answer = answer.map_err(|status| {
        state(format!("{} does not answer at {address}: {}", node.name, status.message()))
    })?;
    let found = answer.member.unwrap_or_default();
    if answer.cluster_id == replica.identity.cluster_id && found.node_id == node.node_id {
        return Ok(found);
    }
    Err(state(format!("the node at {address} is not node {} {} of this cluster", node.node_id, node.name)))
}

/// True when two descriptions of a node have the same addresses.
pub fn same_place(one: &Member, other: &Member) -> bool {
    (&one.peer_address, &one.client_address) == (&other.peer_address, &other.client_address)
}

impl Replica {
    /// Has the cluster accept new addresses of a member. Leader only.
    async fn agree_on(&self, member: Member) -> Result<(), Error> {
        let _one_at_a_time = self.turns.adding.lock().await;
        let (name, address) = (member.name.clone(), member.peer_address.clone());
        self.change(ChangeMembers::SetNodes(BTreeMap::from([(member.node_id, member)])), true).await?;
        tracing::info!("the cluster accepted {address} as the address of {name}");
        Ok(())
    }

    /// Changes a member's address at an operator's request. Leader only.
    ///
    /// # Errors
    /// [`Error::ClusterState`] when the node does not answer there.
    pub(super) async fn relocate(&self, id: u64, address: &str) -> Result<Member, Error> {
        let known = self.member_named(id)?;
        let found = is_at(self, &known, address).await?;
        let moved = Member {
            peer_address: address.to_owned(),
            client_address: found.client_address,
            ..known.clone()
        };
        if !same_place(&moved, &known) {
            self.agree_on(moved.clone()).await?;
        }
        Ok(moved)
    }

    /// Handles a member's announcement of its address. Continues after the call that delivered it.
    pub(super) fn hear(self: &Arc<Self>, from: u64, said: Member) {
        let replica = self.clone();
        tokio::spawn(async move {
            // Announcements arrive every second, so checking one at a time is sufficient.
            let Ok(_hearing) = replica.contact.hearing.try_lock() else { return };
            let Some(known) = leader::member(&replica.raft, from) else { return };
            if same_place(&said, &known) {
                // A copy of its folder may have called from elsewhere while the node was down.
                if replica.calls.me().addresses.find(from, &known.peer_address) {
                    tracing::info!("{} is at {} again", known.name, known.peer_address);
                }
                return;
            }
            if said.peer_address != known.peer_address {
                if is_at(&replica, &known, &known.peer_address).await.is_ok() {
                    tracing::debug!(
                        node_id = from,
                        "a member announces another address but answers at the known one"
                    );
                    return;
                }
                if replica.calls.me().addresses.find(from, &said.peer_address) {
                    tracing::info!(
                        "{} was at {} and is at {} now",
                        known.name,
                        known.peer_address,
                        said.peer_address
                    );
                }
            }
            if replica.leads() {
                let Member { peer_address, client_address, .. } = said;
                let agreed = replica.agree_on(Member { peer_address, client_address, ..known }).await;
                if let Err(error) = agreed {
                    tracing::debug!(node_id = from, %error, "the cluster has not accepted a member's new address yet");
                }
            }
        });
    }

    /// Has the cluster accept this node's own addresses, if it leads and there are other members.
    pub(super) async fn settle(&self) {
        let known = leader::members(&self.raft);
        let own = known.iter().find(|(member, _)| member.node_id == self.identity.node_id);
        let Some((own, _)) = own.filter(|(own, _)| known.len() > 1 && !same_place(own, &self.member)) else {
            return;
        };
        let Member { peer_address, client_address, .. } = self.member.clone();
        if let Err(error) = self.agree_on(Member { peer_address, client_address, ..own.clone() }).await {
            tracing::debug!(%error, "the cluster has not accepted this node's new address yet");
        }
    }
}

/// Asks the nodes at these addresses for their identity, and uses the address for those of this cluster.
pub async fn find(replica: &Replica, known_peers: &[String]) {
    let asked = known_peers.iter().map(|address| async move {
        let Ok(answer) = adopt(replica.calls.me(), To::stranger(address), "").await else { return };
        let found = answer.member.unwrap_or_default();
        if answer.cluster_id != replica.identity.cluster_id || found.node_id == replica.identity.node_id {
            return;
        }
        if replica.calls.me().addresses.find(found.node_id, address) {
            tracing::info!("{} was found at {address}, which known_peers names", found.name);
        }
    });
    join_all(asked).await;
}
