//! The state that the tasks of the audit logs share.

use std::sync::Arc;

use dancu_consensus::{Consensus, Error};
use dancu_runtime::config::NodeConfig;
use dancu_store::audit::Audit;

use crate::tasks::audit_backlog::Backlogs;
use crate::tasks::audit_fetch::Transfers;
use crate::tasks::audit_health::Health;
use crate::tasks::audit_segments::supply::Supplied;
use crate::tasks::draining::Draining;
use crate::tasks::{audit_segments, audit_sync};

/// This node's audit log, and its copies of the others.
pub struct AuditTrail {
    pub(super) consensus: Arc<Consensus>,
    /// `None` when auditing is off.
    pub audit: Option<Arc<Audit>>,
    /// The transfers of other nodes' audit logs to this node.
    pub(super) transfers: Transfers,
    /// How far the copying of audit logs is behind.
    pub backlogs: Backlogs,
    /// The problems of the audit logs on this node.
    pub health: Health,
    /// The segment of the audit trail that an operator is sending.
    pub(super) supplied: Supplied,
    /// Whether this node is about to be removed.
    pub(super) draining: Draining,
}

impl AuditTrail {
    /// Starts the tasks; they end with the result.
    pub fn start(consensus: Arc<Consensus>, audit: Option<Arc<Audit>>, config: &NodeConfig) -> Arc<Self> {
        let trail = Arc::new(Self {
            consensus,
            audit,
            transfers: Transfers::default(),
            backlogs: Backlogs::default(),
            health: Health::default(),
            supplied: Supplied::default(),
            draining: Draining::default(),
        });
        audit_sync::start(&trail, &config.audit);
        audit_segments::start(&trail, config);
        trail
    }

    /// The audit logs of all nodes. Only a voter has them.
    pub(super) fn central_audit(&self) -> Result<&Arc<Audit>, Error> {
        let Some(audit) = &self.audit else {
            return Err(Error::ClusterState("this node has no audit log".to_owned()));
        };
        if !audit_sync::is_central(&self.consensus) {
            let voters = self.consensus.members().into_iter().filter(|(_, is_voter)| *is_voter);
            let names = voters.map(|(member, _)| member.name).collect::<Vec<_>>().join(", ");
            return Err(Error::ClusterState(format!("this node has only its own log: query one of {names}")));
        }
        Ok(audit)
    }
}
