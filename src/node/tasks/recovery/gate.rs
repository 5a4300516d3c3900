//! Rejects all requests from agencies after a recovery or a restore, until an operator has run `dancu recover confirm`.

use dancu_messages::{Text, api};

use crate::raft::node::Node;

impl Node {
    /// Checks that agencies may be served.
    ///
    /// # Errors
    /// The reason why not, and what to do.
    pub fn serves_agencies(&self) -> Result<(), Text> {
        // A node that waits for a cluster rejects every request anyway.
        let Ok(replica) = self.replica() else { return Ok(()) };
        // Once open, the gate stays open while the node runs.
        if replica.is_open.get().is_some() {
            return Ok(());
        }
        if replica.state.view().policies().awaits_confirmation() {
            return Err(api::CLUSTER_RECOVERY_UNCONFIRMED);
        }
        // A replica that joined with its old data does not know yet whether the recovery has been confirmed.
        if !replica.has_begun() {
            return Err(api::NODE_NOT_CAUGHT_UP);
        }
        // Another call may have opened it.
        let _ = replica.is_open.set(());
        Ok(())
    }
}
