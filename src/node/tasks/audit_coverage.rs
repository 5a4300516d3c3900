//! Says what a search on this node covers of each audit log. The catalog says what must exist, so whatever this node lacks is reported.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use dancu_proto::WRITE_LOG;
use dancu_proto::registry::{AuditGap, LogCoverage};
use dancu_runtime::machine::now_ms;
use dancu_store::audit::{self, Audit, AuditError};
use dancu_store::storage::ranges::Ranges;

use crate::tasks::audit_listing::Catalog;
use crate::tasks::audit_trail::AuditTrail;
use crate::tasks::{audit_copies, write_log};
use dancu_consensus::Consensus;
use dancu_consensus::Error;

/// The coverage of all logs, with the write log last. `writes` is the size of the write log, and when that was confirmed.
pub(super) async fn of_all(
    trail: &AuditTrail,
    audit: &Arc<Audit>,
    writes: (u64, u64),
) -> Result<Vec<LogCoverage>, Error> {
    let consensus = &trail.consensus;
    let members = consensus.members().into_iter().map(|(member, _)| (member.node_id, member.name));
    let (names, logs, catalog) = (members.collect(), audit.clone(), Catalog::of(consensus)?);
    let (coverage, mut unsearched) = audit::blocking(move || of_nodes(&logs, &catalog, names)).await??;
    let mut coverage = audit_copies::with_gaps(trail, audit, coverage).await?;
    coverage.push(write_log::coverage(consensus, audit, writes).await?);
    for of in &mut coverage {
        // A lost end has no last position.
        let reported = of
            .gaps
            .iter()
            .map(|gap| gap.from_position..if gap.open_ended { u64::MAX } else { gap.until_position });
        let unsearched = unsearched.remove(&of.node_id).unwrap_or_default().without(&reported.collect());
        for records in unsearched.iter() {
            let gap = gap(consensus, of.node_id, records)?;
            of.gaps.push(AuditGap { name: of.name.clone(), ..gap });
        }
    }
    Ok(coverage)
}

/// Describes records that this node cannot search.
pub(super) fn gap(consensus: &Consensus, node_id: u64, records: Range<u64>) -> Result<AuditGap, Error> {
    let entry = |position| consensus.state.audit_entry(node_id, position);
    let (first, last) =
        (entry(records.start)?.filter(|it| it.first <= records.start), entry(records.end - 1)?);
    // A restore or a recovery has reported the loss of records from before it.
    let me = consensus.calls.me();
    let lost = me.lineage.forks.iter().flat_map(|fork| &fork.audit_gaps).find(|lost| {
        let reaches = lost.open_ended && last.as_ref().is_some_and(|it| it.dated_ms <= lost.until_ms);
        lost.node_id == node_id
            && lost.from_position <= records.start
            && (reaches || records.end <= lost.until_position)
    });
    Ok(AuditGap {
        node_id,
        from_position: records.start,
        until_position: records.end,
        from_ms: first.map(|entry| entry.from_ms).or(lost.map(|lost| lost.from_ms)).unwrap_or(0),
        until_ms: last
            .map(|entry| entry.until_ms.max(entry.dated_ms))
            .or(lost.map(|lost| lost.until_ms))
            .unwrap_or(0),
        unavailable: lost.is_none(),
        ..AuditGap::default()
    })
}

/// How much of each log is indexed, for the members in `names` and for former ones. Also returns the records before that position which
/// cannot be searched, and those that the catalog has beyond it. Blocks.
fn of_nodes(
    audit: &Audit,
    catalog: &Catalog,
    mut names: BTreeMap<u64, String>,
) -> Result<(Vec<LogCoverage>, BTreeMap<u64, Ranges>), AuditError> {
    let own = audit.owner().node_id;
    for node_id in audit.archive().nodes()?.into_iter().chain([own]).chain(catalog.heads.keys().copied()) {
        names.entry(node_id).or_default();
    }
    let (index, mut coverage, mut unsearched) = (audit.archive().index()?, Vec::new(), BTreeMap::new());
    for (node_id, name) in names {
        let (head, indexed) = (catalog.head(node_id), index.indexed(node_id)?);
        let (known, asked_at_ms) = match node_id {
            WRITE_LOG => (0, 0),
            _ if node_id == own => (audit.log().map_or(0, |log| log.segments().size()), now_ms()),
            _ => audit
                .archive()
                .coverage(node_id)
                .map_or((0, 0), |found| (found.known.max(found.held), found.asked_at_ms)),
        };
        // An unusable copy is reported as empty.
        let log = audit.segments_of(node_id).ok().flatten();
        let first = log.as_ref().map_or(head.first, |log| catalog.first(node_id, log));
        let searchable = log.as_ref().map(|log| log.held().within(&indexed)).unwrap_or_default();
        let held = log.as_ref().map_or(0, |log| searchable.end().max(log.tail_first()));
        unsearched.insert(node_id, Ranges::from(first..held.max(head.end)).without(&searchable));
        if node_id != WRITE_LOG {
            let first_ms = if first == 0 { 0 } else { audit.time_of(node_id, first).unwrap_or(0) };
            let known = known.max(indexed.end()).max(head.end).max(held);
            coverage.push(LogCoverage {
                node_id,
                name,
                held,
                known,
                asked_at_ms,
                first,
                first_ms,
                ..LogCoverage::default()
            });
        }
    }
    Ok((coverage, unsearched))
}
