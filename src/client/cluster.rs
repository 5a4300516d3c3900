//! Calls for operators, over connections with an operator's certificate.
//!
//! Changes of members have no request id, so they are sent only once. If the answer is lost, the outcome is unknown
//! ([`ClientError::is_unknown`]), and [`Client::status`] shows it.

use dancu_proto::cluster::cluster_admin_client::ClusterAdminClient;
use dancu_proto::cluster::{
    DigestRequest, DigestResponse, HoldLevelResponse, InitResponse, Member, ReadRecoveryResponse,
    RotateReceiptKeyResponse, StatusResponse,
};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    cluster::cluster_admin_client::ClusterAdminClient;

    /// Forms a cluster of waiting nodes, given by their peer addresses.
    ///
    /// # Errors
    /// `CLUSTER_STATE` when one of them is no longer waiting; an unknown outcome when the answer was lost.
    operate init(peer_addresses: Vec<String>) -> InitResponse = init(InitRequest { peer_addresses });

    /// Adds a waiting node to the cluster as a learner.
    ///
    /// # Errors
    /// `CLUSTER_STATE` when it is not waiting or its name is taken; an unknown outcome when the answer was lost.
    operate add_node(peer_address: String) -> Member =
        add_node(AddNodeRequest { peer_address }).map(|answer| answer.member.unwrap_or_default());

    /// Makes a central learner a voter.
    ///
    /// # Errors
    /// `CLUSTER_STATE` when it is provincial or too far behind; an unknown outcome when the answer was lost.
    operate promote(node_id: u64) -> () = promote(PromoteRequest { node_id }).map(drop);

    /// Removes a node from the cluster permanently.
    ///
    /// # Errors
    /// `CLUSTER_STATE` when the rest would have no majority; an unknown outcome when the answer was lost.
    operate remove_node(node_id: u64) -> () = remove_node(RemoveNodeRequest { node_id }).map(drop);

    /// Changes the peer address of a member, which must already run there.
    ///
    /// # Errors
    /// `CLUSTER_STATE` when it does not answer there; an unknown outcome when the answer was lost.
    operate move_node(node_id: u64, peer_address: String) -> Member =
        move_node(MoveNodeRequest { node_id, peer_address }).map(|answer| answer.member.unwrap_or_default());

    /// Transfers leadership to a voter, 0 for any; returns the new leader.
    ///
    /// # Errors
    /// `CLUSTER_STATE` when that voter is too far behind; an unknown outcome when the answer was lost.
    operate transfer_leadership(node_id: u64) -> u64 =
        transfer_leadership(TransferLeadershipRequest { node_id }).map(|answer| answer.leader_id);

    /// The state of the answering node, and of all others unless `local_only`.
    ///
    /// # Errors
    /// Only when no endpoint answers within the deadline.
    inspect status(local_only: bool) -> StatusResponse = status(StatusRequest { local_only });

    /// Builds a snapshot on the answering node; returns the index of its last entry.
    ///
    /// # Errors
    /// `NODE_FAULT` when its disk failed; an unknown outcome when the answer was lost.
    operate trigger_snapshot() -> u64 =
        trigger_snapshot(TriggerSnapshotRequest {}).map(|answer| answer.snapshot_index);

    /// Makes the answering node sign receipts with a new key.
    ///
    /// # Errors
    /// `CLUSTER_STATE` if it signs no receipts; an unknown outcome if the answer was lost.
    operate rotate_receipt_key() -> RotateReceiptKeyResponse = rotate_receipt_key(RotateReceiptKeyRequest {});

    /// Raises the level of the cluster to the highest that all nodes support; returns the level.
    ///
    /// # Errors
    /// `CLUSTER_STATE` with the nodes that prevent it; an unknown outcome when the response was lost.
    operate raise_level() -> u32 = raise_level(RaiseLevelRequest {}).map(|answer| answer.level);

    /// Holds the level of the cluster until [`Client::raise_level`].
    ///
    /// # Errors
    /// `NODE_FAULT` if the answering node cannot store it; an unknown outcome when the response was lost.
    operate hold_level() -> HoldLevelResponse = hold_level(HoldLevelRequest {});

    /// How the cluster continued the register of an earlier one.
    ///
    /// # Errors
    /// Only when no endpoint answers within the deadline.
    inspect recovery() -> ReadRecoveryResponse = read_recovery(ReadRecoveryRequest {});

    /// Admits agencies after a recovery or a restore. Returns whether they were refused before.
    ///
    /// # Errors
    /// `CLUSTER_STATE` if the cluster is a new one.
    // Confirming twice changes nothing, so the call may be repeated like a read.
    inspect confirm_recovery() -> bool =
        confirm_recovery(ConfirmRecoveryRequest {}).map(|answer| answer.changed);
}

impl Client {
    /// The digest of the answering node's state, once it has applied `at_least_revision`. This reads the whole state:
    /// set a long deadline.
    ///
    /// # Errors
    /// `DEADLINE` when the node does not reach the revision in time.
    pub async fn digest(&self, at_least_revision: u64) -> Result<DigestResponse, ClientError> {
        let request = DigestRequest { at_least_revision };
        let send = send!(self, ClusterAdminClient.digest);
        self.call(|target| &target.operators, Kind::LongRead, request, send).await
    }

    /// Adds the client addresses of all members, as reported by any node, so that calls continue if the initial
    /// endpoints disappear. Returns the number of new addresses.
    ///
    /// # Errors
    /// Those of [`Client::status`].
    pub async fn discover(&self) -> Result<usize, ClientError> {
        let mut found = 0;
        for node in self.status(false).await?.nodes {
            let address = node.member.unwrap_or_default().client_address;
            if !address.is_empty() && self.endpoints.add(&address)? {
                found += 1;
            }
        }
        Ok(found)
    }
}
