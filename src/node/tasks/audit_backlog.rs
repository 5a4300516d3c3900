//! Measures how far the copying of audit logs is behind, for the status and the metrics.

use std::collections::BTreeMap;
use std::sync::Arc;

use dancu_proto::cluster::AuditBacklog;
use dancu_runtime::machine::now_ms;
use dancu_runtime::metrics::NodeLabels;
use parking_lot::Mutex;

use crate::tasks::audit_trail::AuditTrail;
use dancu_consensus::Error;
use dancu_store::audit::{self, Audit};

/// The last measurements. The status reads these instead of the logs, which stay locked while their disk hangs.
#[derive(Default)]
pub struct Backlogs(Mutex<BTreeMap<u64, AuditBacklog>>);

impl Backlogs {
    /// For this node, the records that no other voter has. For another node, those that this node knows of and lacks.
    pub(crate) fn get(&self, node_id: u64) -> Option<AuditBacklog> {
        self.0.lock().get(&node_id).copied()
    }
}

/// Measures the backlog of each log that this node has.
pub(super) async fn measure(trail: &AuditTrail, audit: &Arc<Audit>) -> Result<(), Error> {
    let (logs, metrics, own) = (audit.clone(), &trail.consensus.metrics, trail.consensus.identity.node_id);
    for log in audit::blocking(move || logs.extents()).await?? {
        let signed =
            trail.consensus.state.audit_checkpoint(log.node_id)?.map_or(0, |checkpoint| checkpoint.size);
        let backlog = if log.node_id == own {
            let voters: Vec<u64> = trail.consensus.voters().into_iter().filter(|id| *id != own).collect();
            // Until a voter has called, the last committed checkpoint is the best estimate of what the voters have.
            let copied =
                if voters.is_empty() { log.size } else { audit.fetched_by_any(&voters).unwrap_or(signed) };
            let (records, logs) = (log.size.saturating_sub(copied.max(log.first)), audit.clone());
            let oldest =
                if records > 0 { audit::blocking(move || logs.time_of(own, copied)).await? } else { None };
            let age_ms = oldest.map_or(0, |at_ms| now_ms().saturating_sub(at_ms));
            metrics.audit_backlog_records.set(records);
            metrics.audit_backlog_seconds.set(age_ms / 1000);
            AuditBacklog { records, age_ms }
        } else {
            metrics.audit_carried.get_or_create(&NodeLabels { node: log.node_id }).set(log.size);
            AuditBacklog { records: log.known.max(signed).saturating_sub(log.size), age_ms: 0 }
        };
        trail.backlogs.0.lock().insert(log.node_id, backlog);
    }
    Ok(())
}
