//! The requests to a node that its tasks handle.

use bytes::Bytes;
use dancu_consensus::Error;
use dancu_messages::{Text, api};
use dancu_proto::cluster::{
    SalvageAuditRecordsResponse, SupplyAuditRecordsRequest, SupplyAuditRecordsResponse,
};
use dancu_proto::registry::LogCoverage;
use dancu_runtime::machine;
use dancu_store::audit::Segments;
use tokio::time::Instant;

use crate::host::node::Node;
use crate::tasks::encryption::next_start::ConfigSource;

impl Node {
    /// Fetches new audit records from the other nodes that can be reached by `deadline`, and returns how much of each log is
    /// indexed here. The write log is the last one.
    ///
    /// # Errors
    /// [`Error::ClusterState`] if this node has no audit log, or is a learner and therefore has only its own; [`Error::Fault`] if
    /// the disk fails.
    pub async fn fetch_audit(&self, deadline: Instant) -> Result<Vec<LogCoverage>, Error> {
        self.replica()?.trail.fetch_all(deadline).await
    }

    pub(crate) fn first_audit_record(&self, node_id: u64, log: &Segments) -> Result<u64, Error> {
        self.replica()?.trail.first_audit_record(node_id, log)
    }

    pub(crate) async fn salvage_audit_records(
        &self,
        excerpt: Bytes,
        deadline: Instant,
    ) -> Result<SalvageAuditRecordsResponse, Error> {
        self.replica()?.trail.salvage_audit_records(excerpt, deadline).await
    }

    pub(crate) async fn supply_audit_records(
        &self,
        request: SupplyAuditRecordsRequest,
    ) -> Result<SupplyAuditRecordsResponse, Error> {
        self.replica()?.trail.supply_audit_records(request).await
    }

    /// Generates a new key for signing receipts and registers it with the cluster. Returns its id and the time from which it is
    /// used.
    ///
    /// # Errors
    /// [`Error::ClusterState`] when this node signs no receipts; [`Error::NoQuorum`] when the cluster does not accept the key by
    /// `deadline`. This node then signs no receipts until it does.
    pub async fn rotate_receipt_key(&self, deadline: Instant) -> Result<(String, u64), Error> {
        let Some(keys) = &self.replica()?.receipts else {
            let why = "this node cannot sign receipts, because it has no audit log";
            return Err(Error::ClusterState(why.to_owned()));
        };
        keys.rotate(deadline).await
    }

    /// Sets how the configuration of the next start is read. Without it, the node assumes that nothing has changed.
    #[doc(hidden)]
    pub fn set_config_source(&self, source: ConfigSource) {
        // Only the first call counts.
        let _ = self.config_source.set(source);
    }

    /// Writes the keyring again if its file is missing or damaged, and logs the outcome.
    #[doc(hidden)]
    pub async fn repair_keyring(&self) {
        let Ok(state) = self.replica().map(|replica| replica.state.clone()) else { return };
        match machine::blocking(move || (!state.keyring().is_stored()).then(|| state.keyring().store_again()))
            .await
        {
            Ok(Some(Ok(()))) => tracing::warn!("the keyring was written again from memory"),
            Ok(Some(Err(error))) => tracing::error!(%error, "the keyring cannot be written"),
            Ok(None) | Err(_) => {}
        }
    }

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
