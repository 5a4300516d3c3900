//! Keeps a cluster that has been replaced from serving callers that already use its replacement.
//!
//! Recovery from a loss of quorum replaces a cluster with a successor that has a new id. If the old cluster later comes back,
//! its responses are out of date, and any writes that it accepts are lost.
//!
//! Each response therefore carries this node's cluster id in the header `dancu-cluster-id`. The caller sends the last id that it
//! received in the same header of its next request. The node accepts the id of its own cluster and the ids of that cluster's
//! predecessors. It rejects a request with any other id, because that id may belong to a successor.
//!
//! Requests without the header are served, because older clients do not send it and other callers are not required to.

use dancu_defects::{self as defect, Defect};
use dancu_messages::api;
use dancu_methods::Role;
use dancu_proto::CLUSTER_ID;
use dancu_proto::registry::ErrorReason;
use hyper::HeaderMap;
use hyper::header::HeaderValue;
use tonic::Status;

use super::{Shared, status};

impl Shared {
    /// Checks the cluster that last served the caller. For agencies, also checks that an operator has confirmed any recovery.
    ///
    /// # Errors
    /// `OTHER_CLUSTER`, `RECOVERY_UNCONFIRMED`.
    pub(super) fn check_lineage(&self, role: Role, headers: &HeaderMap) -> Result<(), Status> {
        let known = headers.get(CLUSTER_ID).filter(|known| Some(*known) != self.cluster.get());
        let known = known.and_then(|id| id.to_str().ok());
        let is_other = |id: &str| self.node.replica().is_ok() && !self.node.goes_on_from(id, 0);
        if known.is_some_and(is_other) {
            return Err(status::denied(ErrorReason::OtherCluster, api::CLUSTER_NOT_CONTINUED));
        }
        if role.is_agency() {
            self.check_recovery_confirmed()?;
        }
        Ok(())
    }

    /// Recovered policies may be out of date, so they permit nothing until an operator has confirmed the recovery.
    pub(super) fn check_recovery_confirmed(&self) -> Result<(), Status> {
        if defect::has(Defect::UnconfirmedRecovery) {
            return Ok(());
        }
        self.node.serves_agencies().map_err(|why| status::denied(ErrorReason::RecoveryUnconfirmed, why))
    }

    /// Adds the id of this cluster to a response.
    pub(super) fn add_cluster_id_header(&self, headers: &mut HeaderMap) {
        if self.cluster.get().is_none()
            && let Ok(replica) = self.node.replica()
            && let Ok(id) = HeaderValue::from_str(&replica.identity.cluster_id)
        {
            // Another call may have set the same id first.
            let _ = self.cluster.set(id);
        }
        if let Some(id) = self.cluster.get() {
            headers.insert(CLUSTER_ID, id.clone());
        }
    }
}
