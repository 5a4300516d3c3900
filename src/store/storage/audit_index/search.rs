//! Searches the audit index.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::rows::{self, BUCKETS, PERIOD_MS, Span, Tag};
use super::{AuditIndex, PERSON, RecordPosition, TIME};
use crate::storage::error::StorageError;

/// The bytes of spans after which a search returns what it has. They describe about ten million records.
const SEARCHED_BYTES: usize = 32 << 20;

/// The records that a search wants.
#[derive(Default)]
pub struct Wanted<'a> {
    /// The tags that a record must all have.
    pub tags: Vec<Tag<'a>>,
    /// The logs to search; all if it is empty.
    pub logs: Vec<u64>,
    /// The earliest time.
    pub from_ms: u64,
}

/// The result of a search.
#[derive(Debug, Default)]
pub struct Candidates {
    /// The wanted records and some of their neighbors, newest first.
    pub places: Vec<RecordPosition>,
    /// The position after which the search continues, if it has stopped before its limit and before the end of the index.
    pub resume: Option<RecordPosition>,
}

/// A sort key that puts the newest record first.
fn order(place: &RecordPosition) -> (Reverse<u64>, u64, Reverse<u64>) {
    (Reverse(place.time_ms), place.node_id, Reverse(place.position))
}

/// The first `limit` records after a position, among those that it is offered.
struct Newest {
    after: Option<RecordPosition>,
    limit: usize,
    places: Vec<RecordPosition>,
    /// No record from before this time can be among them.
    from_ms: u64,
}

impl Newest {
    fn new(after: Option<RecordPosition>, limit: usize, from_ms: u64) -> Self {
        Self { after, limit, places: Vec::new(), from_ms }
    }

    fn offer(&mut self, places: impl Iterator<Item = RecordPosition>) {
        let (after, from_ms) = (self.after.as_ref().map(order), self.from_ms);
        self.places.extend(places.filter(|place| place.time_ms >= from_ms && Some(order(place)) > after));
        if self.places.len() / 2 > self.limit {
            self.settle();
        }
    }

    fn settle(&mut self) {
        self.places.sort_by_key(order);
        self.places.dedup();
        self.places.truncate(self.limit);
        if self.places.len() == self.limit {
            self.from_ms = self.places.last().map_or(u64::MAX, |last| last.time_ms);
        }
    }

    /// Offers the records in those of some encoded spans that may be wanted.
    fn offer_spans(&mut self, bytes: &[u8], logs: &[u64], tags: &[u32]) {
        let until_ms = self.after.map_or(u64::MAX, |after| after.time_ms);
        let is_wanted = |span: &Span<'_>| {
            span.earliest_ms <= until_ms && (logs.is_empty() || logs.contains(&span.node_id))
        };
        let mut spans: Vec<_> = Span::all(bytes).filter(is_wanted).collect();
        spans.sort_by_key(|span| Reverse(span.latest_ms));
        for span in spans {
            if span.latest_ms >= self.from_ms && span.has_all(tags) {
                self.offer(span.places());
            }
        }
    }
}

impl AuditIndex {
    /// Up to `limit` records about any of these people after the position `after`, each once, newest first.
    ///
    /// # Errors
    /// Disk failures.
    pub fn of_persons(
        &self,
        uids: &[u64],
        after: Option<RecordPosition>,
        limit: usize,
    ) -> Result<Vec<RecordPosition>, StorageError> {
        let mut found = Newest::new(after, limit, 0);
        // The buffer is read before the files, so rows that are written in between are found twice instead of never.
        found.offer(
            self.buffer.lock().persons.iter().filter(|(uid, _)| uids.contains(uid)).map(|(_, place)| *place),
        );
        for uid in uids {
            let bucket = uid % BUCKETS;
            for part in self.parts(PERSON, bucket..=bucket) {
                found.offer(rows::places_of(&part?.1, *uid));
            }
        }
        found.settle();
        Ok(found.places)
    }

    /// Up to `limit` records after the position `after`, newest first.
    ///
    /// # Errors
    /// Disk failures.
    pub fn all(
        &self,
        after: Option<RecordPosition>,
        limit: usize,
    ) -> Result<Vec<RecordPosition>, StorageError> {
        Ok(self.search_within(&Wanted::default(), after, limit, usize::MAX)?.places)
    }

    /// Up to `limit` records after the position `after` that may be wanted. Reads a bounded part of the index.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn search(
        &self,
        wanted: &Wanted<'_>,
        after: Option<RecordPosition>,
        limit: usize,
    ) -> Result<Candidates, StorageError> {
        self.search_within(wanted, after, limit, SEARCHED_BYTES)
    }

    pub(super) fn search_within(
        &self,
        wanted: &Wanted<'_>,
        after: Option<RecordPosition>,
        limit: usize,
        max_bytes: usize,
    ) -> Result<Candidates, StorageError> {
        let tags: Vec<u32> = wanted.tags.iter().filter_map(|tag| tag.fingerprint()).collect();
        let (oldest, newest) =
            (wanted.from_ms / PERIOD_MS, after.map_or(u64::MAX, |after| after.time_ms) / PERIOD_MS);
        let mut found = Newest::new(after, limit, wanted.from_ms);
        let buffered: BTreeMap<u64, Vec<u8>> = self.buffer.lock().spans_until(newest);
        buffered.values().rev().for_each(|spans| found.offer_spans(spans, &wanted.logs, &tags));
        let (mut period, mut spans, mut bytes, mut resume) = (newest, Vec::new(), 0, None);
        for part in self.parts(TIME, !newest..=!oldest) {
            let (bucket, value) = part?;
            if !bucket != period {
                found.offer_spans(&std::mem::take(&mut spans), &wanted.logs, &tags);
                let (is_first, end_ms) = (period == newest, (!bucket + 1).saturating_mul(PERIOD_MS));
                if end_ms <= found.from_ms {
                    break;
                }
                // The first period may be the one in which the previous search stopped.
                if bytes > max_bytes && !is_first {
                    resume = Some(RecordPosition { time_ms: end_ms, node_id: u64::MAX, position: 0 });
                    break;
                }
                period = !bucket;
            }
            bytes += value.len();
            spans.extend_from_slice(&value);
        }
        found.offer_spans(&spans, &wanted.logs, &tags);
        found.places.retain(|place| resume.is_none_or(|resume| place.time_ms >= resume.time_ms));
        found.settle();
        Ok(Candidates { resume: resume.filter(|_| found.places.len() < limit), places: found.places })
    }
}
