//! Builds missing segments from records that an operator sends with `dancu audit fetch`.
//!
//! Nodes cannot read a backup, because they lack its private key. The operator's command therefore asks what is missing, and sends it.
//! It needs no trust: a segment is kept only if it has the root of a catalog entry, or of a former member's committed checkpoint. If
//! the backup has only the beginning of a segment, its entry is split at the last checkpoint in that part.

use std::collections::BTreeSet;
use std::sync::Arc;

use dancu_proto::WRITE_LOG;
use dancu_proto::cluster::{SupplyAuditRecordsRequest, SupplyAuditRecordsResponse};
use dancu_proto::store::{AuditCatalogEntry, AuditExcerpt, SealAuditSegment};
use dancu_store::audit::sealed::Builder;
use dancu_store::audit::{self, Audit, AuditError};
use dancu_store::storage::ranges::Ranges;
use prost::Message;

use super::catalog;
use crate::tasks::audit_listing::Catalog;
use crate::tasks::audit_trail::AuditTrail;
use dancu_consensus::Error;

/// The segment that an operator is sending.
pub type Supplied = tokio::sync::Mutex<Option<Builder>>;

/// What this node lacks of one log.
struct Lacking {
    node_id: u64,
    records: Ranges,
    /// The records after the catalog that a former member has signed.
    unsealed: Option<AuditCatalogEntry>,
}

async fn lacking(trail: &AuditTrail, audit: &Arc<Audit>) -> Result<Vec<Lacking>, Error> {
    let catalog = Catalog::of(&trail.consensus)?;
    let logs: BTreeSet<u64> =
        (1..trail.consensus.state.applied().next_node_id).chain(catalog.heads.keys().copied()).collect();
    let mut all = Vec::new();
    for node_id in logs.into_iter().filter(|node_id| *node_id != WRITE_LOG) {
        let (audit, head) = (audit.clone(), catalog.head(node_id));
        let log = audit::blocking(move || audit.segments_of(node_id).ok().flatten()).await?;
        let held = log.as_ref().map(|log| log.held().with(&log.sealed().held())).unwrap_or_default();
        // This node's copy may end before a hole in another one.
        let listings = trail.consensus.others().filter_map(|(it, _)| trail.transfers.listing(it.node_id));
        let own = log.as_ref().map(|log| catalog.missing(node_id, log)).unwrap_or_default();
        let holes = listings.fold(own, |all, listing| all.with(&listing.missing(node_id)));
        let holes = holes.without(&held).without(&(0..head.end).into());
        let signed =
            trail.consensus.state.audit_checkpoint(node_id)?.filter(|_| !trail.consensus.is_member(node_id));
        // Without a catalog, it is unknown where the log starts.
        let first =
            if catalog.knows_start(node_id) { head.end } else { held.next(0).map_or(0, |held| held.start) };
        let unsealed = signed.filter(|it| it.size > first).map(|it| AuditCatalogEntry {
            node_id,
            first,
            end: it.size,
            root: it.root,
            bytes: u64::MAX,
            ..Default::default()
        });
        let wanted: Ranges =
            unsealed.iter().map(|it| it.first..it.end).chain(std::iter::once(head.first..head.end)).collect();
        all.push(Lacking { node_id, records: wanted.without(&held).with(&holes), unsealed });
    }
    Ok(all)
}

/// The first segment with missing records at or after a position.
fn next_entry(
    trail: &AuditTrail,
    lacking: &[Lacking],
    (node_id, position): (u64, u64),
) -> Result<Option<AuditCatalogEntry>, Error> {
    for log in lacking.iter().filter(|log| log.node_id >= node_id) {
        let mut from = if log.node_id == node_id { position } else { 0 };
        while let Some(missing) = log.records.next(from) {
            let unsealed = || log.unsealed.clone().filter(|it| it.first <= missing.start);
            let entry = trail.consensus.state.audit_entry(log.node_id, missing.start)?.or_else(unsealed);
            match entry.filter(|entry| missing.start < entry.end) {
                Some(entry) if entry.first < missing.end => return Ok(Some(entry)),
                // The catalog does not have these records yet.
                _ => from = missing.end,
            }
        }
    }
    Ok(None)
}

/// Adds an excerpt to a segment. Returns the builder unless the segment is complete. Blocks.
fn add(audit: &Audit, mut builder: Builder, excerpt: &[u8]) -> Result<Option<Builder>, AuditError> {
    let excerpt = AuditExcerpt::decode(excerpt)
        .map_err(|_| AuditError::Closed("the excerpt cannot be decoded".to_owned()))?;
    builder.add(&excerpt)?;
    if builder.is_complete() { audit.install_segment(builder).map(|()| None) } else { Ok(Some(builder)) }
}

/// Makes the signed beginning of an incomplete segment an entry of its own. Returns its position.
async fn split(trail: &AuditTrail, builder: &Builder) -> Result<Option<u64>, Error> {
    let Some(part) = builder.signed_part() else { return Ok(None) };
    let (node_id, first, end) = (part.node_id, part.first, part.end);
    let after = trail.consensus.state.audit_head(node_id)?.end;
    if end < after {
        catalog::submit(
            &trail.consensus,
            SealAuditSegment { entry: Some(part), after, ..Default::default() },
        )
        .await;
    }
    Ok(trail.consensus.state.audit_entry(node_id, first)?.filter(|it| it.end == end).map(|it| it.first))
}

impl AuditTrail {
    /// Handles `ClusterAdmin.SupplyAuditRecords`.
    ///
    /// # Errors
    /// [`Error::ClusterState`] unless this node is a voter with an audit log; [`Error::Fault`] if the disk fails.
    pub(crate) async fn supply_audit_records(
        &self,
        SupplyAuditRecordsRequest { node_id, mut position, excerpt }: SupplyAuditRecordsRequest,
    ) -> Result<SupplyAuditRecordsResponse, Error> {
        let audit = self.central_audit()?;
        let (mut supplied, mut rejected) = (self.supplied.lock().await, String::new());
        let is_skipped = |it: &&Builder| (it.entry().node_id, it.entry().end) == (node_id, position);
        if let Some(skipped) = supplied.as_ref().filter(is_skipped).filter(|_| excerpt.is_empty()) {
            position = split(self, skipped).await?.unwrap_or(position);
        }
        let mut builder = supplied
            .take()
            .filter(|it| (it.entry().node_id, it.next()) == (node_id, position) && !excerpt.is_empty());
        let mut missing = lacking(self, audit).await?;
        let mut entry = next_entry(self, &missing, (node_id, position))?;
        if let Some(begun) =
            entry.clone().filter(|it| (it.node_id, it.first) == (node_id, position) && !excerpt.is_empty())
        {
            let (audit, head) = (audit.clone(), self.consensus.state.audit_head(node_id)?);
            let key = self.consensus.state.audit_checkpoint(node_id)?.unwrap_or_default().public_key;
            let begin = move || {
                if node_id != audit.owner().node_id {
                    audit.open_copy(node_id, &head)?;
                }
                audit.begin_segment(&begun, &key)
            };
            builder = Some(audit::blocking(begin).await??);
        }
        if let Some(builder) = builder {
            let (logs, first) = (audit.clone(), builder.entry().first);
            match audit::blocking(move || add(&logs, builder, &excerpt)).await? {
                Ok(builder) => *supplied = builder,
                Err(AuditError::Closed(why)) => rejected = why,
                Err(error) => return Err(error.into()),
            }
            if supplied.is_none() {
                missing = lacking(self, audit).await?;
                entry = next_entry(self, &missing, (node_id, first))?;
            }
        }
        let entry = supplied.as_ref().map(|builder| builder.entry().clone()).or(entry).unwrap_or_default();
        Ok(SupplyAuditRecordsResponse {
            cluster_id: audit.owner().cluster_id.clone(),
            node_id: entry.node_id,
            position: supplied.as_ref().map_or(entry.first, Builder::next),
            end: entry.end,
            missing_records: missing.iter().map(|log| log.records.count()).sum(),
            rejected,
        })
    }
}
