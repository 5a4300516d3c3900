//! Which audit records a node has, and which it lacks.

use std::collections::BTreeMap;
use std::sync::Arc;

use dancu_proto::WRITE_LOG;
use dancu_proto::peer::ListAuditLogsResponse;
use dancu_proto::store::{AuditCatalogHead, AuditLogExtent, AuditRange};
use dancu_store::audit::{self, Audit, Segments};
use dancu_store::storage::error::StorageError;
use dancu_store::storage::ranges::Ranges;

use crate::tasks::audit_sync::is_central;
use dancu_consensus::Consensus;
use dancu_consensus::Error;

/// A node's description of its logs.
#[derive(Clone, Debug, Default)]
pub struct Listing(pub ListAuditLogsResponse);

impl Listing {
    /// Describes the logs on this node, except the write log.
    pub async fn of(consensus: &Consensus, audit: &Arc<Audit>) -> Result<Self, Error> {
        let (catalog, audit) = (Catalog::of(consensus)?, audit.clone());
        let describe = move || {
            let (logs, mut missing) = (audit.extents()?, Vec::new());
            for node_id in logs.iter().map(|log| log.node_id) {
                let Ok(Some(log)) = audit.segments_of(node_id) else { continue };
                let range = |it: std::ops::Range<u64>| AuditRange { node_id, first: it.start, end: it.end };
                missing.extend(catalog.missing(node_id, &log).iter().map(range));
            }
            Ok::<_, StorageError>(Self(ListAuditLogsResponse { logs, missing }))
        };
        Ok(audit::blocking(describe).await??)
    }

    pub fn log(&self, node_id: u64) -> Option<&AuditLogExtent> {
        self.0.logs.iter().find(|log| log.node_id == node_id)
    }

    /// The records of a log that the node should have, but cannot read.
    pub fn missing(&self, node_id: u64) -> Ranges {
        self.0.missing.iter().filter(|it| it.node_id == node_id).map(|it| it.first..it.end).collect()
    }

    /// The records of a log that the node can send.
    pub fn held(&self, node_id: u64) -> Ranges {
        self.log(node_id)
            .map(|log| log.first..log.size)
            .into_iter()
            .collect::<Ranges>()
            .without(&self.missing(node_id))
    }
}

/// What the replicated catalog demands of this node, at one time.
#[derive(Clone)]
pub struct Catalog {
    pub heads: BTreeMap<u64, AuditCatalogHead>,
    is_central: bool,
}

impl Catalog {
    pub fn of(consensus: &Consensus) -> Result<Self, StorageError> {
        let mut heads = consensus.state.audit_heads()?;
        // Earlier releases deleted records of the write log without a catalog.
        let deleted = consensus.state.write_log_start()?.first;
        let writes = heads.entry(WRITE_LOG).or_default();
        writes.expired = writes.expired.max(deleted);
        Ok(Self { heads, is_central: is_central(consensus) })
    }

    /// The head of a log, which is empty before its first segment.
    pub fn head(&self, node_id: u64) -> AuditCatalogHead {
        self.heads.get(&node_id).cloned().unwrap_or_default()
    }

    /// True if the catalog says where a log starts. Otherwise, only its copies do.
    pub fn knows_start(&self, node_id: u64) -> bool {
        self.heads.get(&node_id).is_some_and(|head| head.end > 0 || head.starts_at_zero)
    }

    /// The first record of a log that this node must have. A node that does not vote may have expired records on its own.
    pub fn first(&self, node_id: u64, log: &Segments) -> u64 {
        let head = self.head(node_id);
        if self.knows_start(node_id) && self.is_central {
            head.first
        } else {
            log.first().max(head.first).max(head.expired)
        }
    }

    /// The records of a log that this node must have, and cannot read.
    pub fn missing(&self, node_id: u64, log: &Segments) -> Ranges {
        Ranges::from(self.first(node_id, log)..log.size().max(self.head(node_id).end)).without(&log.held())
    }

    /// The records of a log for which this node must have sealed segments, and has none.
    pub fn unbuilt(&self, node_id: u64, log: &Segments) -> Ranges {
        Ranges::from(self.first(node_id, log)..self.head(node_id).end).without(&log.sealed().held())
    }
}
