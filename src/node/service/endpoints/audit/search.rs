//! Reads the records that the index has found, and keeps track of what a search has missed.

use std::collections::BTreeMap;
use std::sync::Arc;

use dancu_proto::registry::{AccessRecord, AuditGap, LogCoverage};
use dancu_store::audit::archive::{AuditIndex, RecordPosition};
use dancu_store::audit::log::cursor::Cursor;
use dancu_store::audit::{Audit, AuditError, Ranges, Segments, record};
use parking_lot::Mutex;
use prost::Message;
use tonic::Status;

use crate::service::lookup::Lookup;

/// A page of records.
#[derive(Default)]
pub(super) struct Page {
    /// The matching records.
    pub accesses: Vec<AccessRecord>,
    /// The last position searched; `None` on the last page.
    pub last: Option<RecordPosition>,
}

/// A search in the audit trail on this node.
pub(super) struct Search {
    audit: Arc<Audit>,
    /// What the search covered when it began.
    coverage: Vec<LogCoverage>,
    /// The records of each log that have turned out to be unreadable since.
    unread: Mutex<BTreeMap<u64, Ranges>>,
}

impl Search {
    /// Fetches new records from the reachable nodes.
    pub async fn begin(call: &Lookup) -> Result<Arc<Self>, Status> {
        let audit = call.audit()?.clone();
        Ok(Arc::new(Self { audit, coverage: call.fetch_audit().await?, unread: Mutex::default() }))
    }

    pub fn index(&self) -> Result<Arc<AuditIndex>, AuditError> {
        Ok(self.audit.archive().index()?)
    }

    /// How much of each log has been searched.
    pub fn coverage(&self) -> Vec<LogCoverage> {
        let mut coverage = self.coverage.clone();
        for of in &mut coverage {
            let reported: Ranges = of.gaps.iter().map(|gap| gap.from_position..gap.until_position).collect();
            let unread = self.unread.lock().get(&of.node_id).cloned().unwrap_or_default().without(&reported);
            of.gaps.extend(unread.iter().map(|records| AuditGap {
                node_id: of.node_id,
                name: of.name.clone(),
                from_position: records.start,
                until_position: records.end,
                unavailable: true,
                ..AuditGap::default()
            }));
        }
        coverage
    }

    /// Notes that a record cannot be read, unless it has expired. A gap never names one record, because the access may be secret.
    fn miss(&self, place: RecordPosition, log: Option<&Segments>) {
        let Some(of) = self.coverage.iter().find(|of| of.node_id == place.node_id) else { return };
        // The coverage of the write log has no first position.
        let first = if of.writes.is_some() { log.map_or(0, Segments::first) } else { of.first };
        if place.position < first {
            return;
        }
        let all = Ranges::from(first..of.known.max(place.position + 1));
        let lacking =
            log.map(|log| all.clone().without(&log.held())).filter(|it| it.contains(place.position));
        let mut unread = self.unread.lock();
        let unread = unread.entry(place.node_id).or_default();
        lacking.unwrap_or(all).iter().for_each(|records| unread.insert(records));
    }

    /// Reads the matching records among the first `searched` positions, up to a count and a size limit. If `places` has further
    /// positions, the page is marked as not being the last. Blocks.
    pub fn read(
        &self,
        places: &[RecordPosition],
        searched: usize,
        (limit, max_bytes): (usize, usize),
        fits: impl Fn(&AccessRecord) -> bool,
    ) -> Page {
        let (mut page, mut bytes, mut logs) = (Page::default(), 0, BTreeMap::new());
        let searched = places.len().min(searched);
        for (number, place) in places[..searched].iter().enumerate() {
            let open = || {
                self.audit
                    .segments_of(place.node_id)
                    .ok()
                    .flatten()
                    .map(|log| (Cursor::new(log.clone()), log))
            };
            let Some((cursor, log)) = logs.entry(place.node_id).or_insert_with(open) else {
                self.miss(*place, None);
                continue;
            };
            let found = cursor.get(place.position).ok().flatten();
            let Some(access) =
                found.and_then(|bytes| record::decode(bytes, place.node_id, place.position).ok())
            else {
                self.miss(*place, Some(log));
                continue;
            };
            if !fits(&access) {
                continue;
            }
            bytes += access.encoded_len();
            if bytes > max_bytes && !page.accesses.is_empty() {
                page.last = places.get(number - 1).copied();
                return page;
            }
            page.accesses.push(access);
            if page.accesses.len() == limit {
                page.last = (number + 1 < places.len()).then_some(*place);
                return page;
            }
        }
        page.last = (searched < places.len()).then(|| places[searched - 1]);
        page
    }
}

#[cfg(test)]
mod tests {
    use dancu_runtime::config::AuditConfig;
    use dancu_runtime::metrics::Metrics;
    use dancu_store::audit::Owner;

    use super::*;

    #[test]
    fn unreadable_record_is_reported_and_does_not_hide_later_ones() {
        let data = tempfile::tempdir().unwrap();
        let owner = Owner { cluster_id: "a-cluster".to_owned(), node_id: 1 };
        let audit =
            Audit::open(data.path(), owner, &AuditConfig::default(), &Arc::new(Metrics::new())).into();
        let coverage =
            vec![LogCoverage { node_id: 4, first: 5, held: 20, known: 20, ..LogCoverage::default() }];
        let search = Search { audit, coverage, unread: Mutex::default() };
        let places = [9, 8, 4].map(|time_ms| RecordPosition { time_ms, node_id: 4, position: time_ms });
        let page = |places, searched| search.read(places, searched, (2, 1_000), |_| true);
        assert_eq!(page(&places[2..], 1).last, None);
        assert!(search.coverage()[0].gaps.is_empty(), "that record has expired");
        assert_eq!((page(&places, 2).accesses.len(), page(&places, 2).last), (0, Some(places[1])));
        let gaps = search.coverage().remove(0).gaps;
        assert!(gaps.iter().map(|gap| (gap.from_position, gap.until_position)).eq([(5, 20)]), "{gaps:?}");
    }
}
