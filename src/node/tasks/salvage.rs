//! Accepts the last audit records of a node that could not be drained, from `dancu audit salvage`.
//!
//! The node must have been removed, so that its log has no other writer. The other voters and the backup then fetch the records
//! like those of any former member.

use bytes::Bytes;
use dancu_proto::cluster::SalvageAuditRecordsResponse;
use dancu_proto::store::AuditExcerpt;
use dancu_store::audit::{self, AuditError};
use prost::Message;
use tokio::time::Instant;

use super::audit_fetch::catch_up_with_voters;
use super::draining::Copies;
use crate::tasks::audit_trail::AuditTrail;
use dancu_consensus::Error;

impl AuditTrail {
    /// Handles `ClusterAdmin.SalvageAuditRecords`.
    ///
    /// # Errors
    /// [`Error::ClusterState`] if this node is not a voter with an audit log, or rejects the excerpt; [`Error::NoQuorum`];
    /// [`Error::Fault`] if the disk fails.
    pub(crate) async fn salvage_audit_records(
        &self,
        excerpt: Bytes,
        deadline: Instant,
    ) -> Result<SalvageAuditRecordsResponse, Error> {
        let rejected = |why: &str| Error::ClusterState(format!("the audit records were rejected: {why}"));
        let audit = self.central_audit()?;
        let excerpt = AuditExcerpt::decode(excerpt).map_err(|_| rejected("they cannot be decoded"))?;
        self.consensus.reader.pass(deadline).await?;
        let (node_id, state) = (excerpt.node_id, &self.consensus.state);
        if excerpt.cluster_id != audit.owner().cluster_id
            || !(1..state.applied().next_node_id).contains(&node_id)
        {
            return Err(rejected("their node does not belong to this cluster"));
        }
        if self.consensus.is_member(node_id) {
            return Err(rejected(&format!(
                "their node is still a member. Run `dancu cluster remove {node_id}` first"
            )));
        }
        if state.view().policies().restriction().withdrawn_node_ids.contains(&node_id) {
            return Err(rejected("the keys of their node were withdrawn"));
        }
        // The excerpt must agree with the longest copy, not only with this one.
        catch_up_with_voters(self, audit, node_id).await;
        let (copies, head, committed) =
            (audit.clone(), state.audit_head(node_id)?, state.audit_checkpoint(node_id)?);
        let store = move || Ok((copies.open_copy(node_id, &head)?, copies.salvage(excerpt, committed)?));
        let stored = {
            let _turn = self.transfers.copying.lock().await;
            audit::blocking(store).await?
        };
        let (first, size) = stored.map_err(|error| match error {
            AuditError::Closed(why) => rejected(&why),
            other => other.into(),
        })?;
        if first < size {
            tracing::info!(node_id, first, end = size, "stored salvaged audit records of a removed node");
        }
        let copies = Copies::list(self, node_id).await;
        Ok(SalvageAuditRecordsResponse {
            size,
            pending_records: copies.lacking_of_log(node_id, size, copies.majority()),
            known_size: copies.known_size(self, node_id)?.max(size),
        })
    }
}
