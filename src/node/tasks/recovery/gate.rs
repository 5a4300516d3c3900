//! Keeps a recovered or restored cluster inert until an operator has run `dancu recover confirm`.

use dancu_messages::{Text, api};

use crate::raft::node::Node;
use crate::raft::replica::Replica;

impl Replica {
    /// True if the cluster has no predecessor, or if this node has applied its confirmation.
    pub(crate) fn is_confirmed(&self) -> bool {
        let Some(fork) = self.calls.me().lineage.forks.last().and_then(|fork| fork.last) else { return true };
        // The second entry after the fork asks for the confirmation. Before it, the state is still that of the predecessor.
        self.state.last_applied().is_some_and(|applied| applied.index >= fork.index + 2)
            && !self.state.view().policies().awaits_confirmation()
    }
}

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
