//! The rows of the audit index, and their encoding. All numbers are varints, and a difference is a zigzag varint.
//!
//! ```text
//! person row   uid / BUCKETS, node id, difference of the position, difference of the time
//! span         node id, first position, earliest time, latest - earliest, length of the tags, tags, length of the times, times
//! tags         the sorted fingerprints of the span's tags, each as its distance from the previous one
//! times        for each record, the difference from the previous time, starting with the earliest
//! ```

use prost::encoding::{decode_varint, encode_varint};
use twox_hash::XxHash3_64;

use super::RecordPosition;

/// Number of buckets for people. With fewer, each search reads more; with more, writing takes longer.
pub(super) const BUCKETS: u64 = 1 << 14;

/// The period of one time bucket, in milliseconds.
pub(super) const PERIOD_MS: u64 = 10_000;

/// The maximum number of records in a span. A search reads all records of a span that has the tags that it wants.
const SPAN_RECORDS: usize = 512;

/// With this many bits, one in four thousand full spans seems to have a tag that it lacks. A fingerprint takes about two bytes.
const FINGERPRINT_BITS: u32 = 22;

/// A property of a record by which a search can select it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Tag<'a> {
    Agency(&'a str),
    Officer(&'a str),
    Method(&'a str),
    Request(&'a str),
    Refused,
    ThroughProtection,
}

impl Tag<'_> {
    /// `None` for an empty text, which selects every record.
    pub(super) fn fingerprint(self) -> Option<u32> {
        let (kind, text) = match self {
            Self::Agency(text) => (1, text),
            Self::Officer(text) => (2, text),
            Self::Method(text) => (3, text),
            Self::Request(text) => (4, text),
            Self::Refused => (5, "1"),
            Self::ThroughProtection => (6, "1"),
        };
        let hash =
            || (XxHash3_64::oneshot_with_seed(kind, text.as_bytes()) >> (64 - FINGERPRINT_BITS)) as u32;
        (!text.is_empty()).then(hash)
    }
}

/// Index rows for some records.
#[derive(Default)]
pub struct Rows {
    /// One row for each person of a record.
    pub(super) persons: Vec<(u64, RecordPosition)>,
    /// Each record, and the end of its fingerprints in `tags`.
    records: Vec<(RecordPosition, usize)>,
    tags: Vec<u32>,
}

impl Rows {
    /// Adds a record that concerns these people.
    pub fn add(&mut self, place: RecordPosition, uids: impl Iterator<Item = u64>) {
        self.add_tagged(place, uids, std::iter::empty());
    }

    /// Like [`Rows::add`], for a record with tags.
    #[doc(hidden)]
    pub fn add_tagged<'a>(
        &mut self,
        place: RecordPosition,
        uids: impl Iterator<Item = u64>,
        tags: impl Iterator<Item = Tag<'a>>,
    ) {
        self.persons.extend(uids.map(|uid| (uid, place)));
        self.tags.extend(tags.filter_map(Tag::fingerprint));
        self.records.push((place, self.tags.len()));
    }

    /// True when there is no record.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// The records, each with its fingerprints.
    pub(super) fn records(&self) -> impl Iterator<Item = (RecordPosition, &[u32])> {
        self.records
            .iter()
            .scan(0, |start, (place, end)| Some((*place, &self.tags[std::mem::replace(start, *end)..*end])))
    }
}

pub(super) fn numbers(mut bytes: &[u8]) -> impl Iterator<Item = u64> {
    std::iter::from_fn(move || if bytes.is_empty() { None } else { decode_varint(&mut bytes).ok() })
}

pub(super) fn put_numbers(bytes: &mut Vec<u8>, numbers: impl IntoIterator<Item = u64>) {
    numbers.into_iter().for_each(|number| encode_varint(number, bytes));
}

/// Encodes the step from `last` to `next`, and takes it.
fn difference(last: &mut u64, next: u64) -> u64 {
    let step = next.wrapping_sub(std::mem::replace(last, next));
    step << 1 ^ 0_u64.wrapping_sub(step >> 63)
}

/// Takes an encoded step.
fn advance(last: &mut u64, difference: u64) -> u64 {
    *last = last.wrapping_add(difference >> 1 ^ 0_u64.wrapping_sub(difference & 1));
    *last
}

/// Encodes the person rows of one bucket.
pub(super) fn put_persons(bytes: &mut Vec<u8>, rows: &[(u64, RecordPosition)]) {
    let (mut position, mut time_ms) = (0, 0);
    for (uid, place) in rows {
        let steps = [difference(&mut position, place.position), difference(&mut time_ms, place.time_ms)];
        put_numbers(bytes, [uid / BUCKETS, place.node_id].into_iter().chain(steps));
    }
}

/// The records about one person among the encoded rows of that person's bucket.
pub(super) fn places_of(bytes: &[u8], uid: u64) -> impl Iterator<Item = RecordPosition> {
    let (mut numbers, mut position, mut time_ms) = (numbers(bytes), 0, 0);
    let rows = std::iter::from_fn(move || {
        let (person, node_id) = (numbers.next()?, numbers.next()?);
        let position = advance(&mut position, numbers.next()?);
        Some((person, RecordPosition { node_id, position, time_ms: advance(&mut time_ms, numbers.next()?) }))
    });
    rows.filter(move |(person, _)| *person == uid / BUCKETS).map(|(_, place)| place)
}

/// A span that can still grow.
pub(super) struct OpenSpan {
    node_id: u64,
    first: u64,
    /// The number of its period.
    pub period: u64,
    times: Vec<u64>,
    tags: Vec<u32>,
}

impl OpenSpan {
    /// An empty span that takes this record next.
    pub fn before(RecordPosition { time_ms, node_id, position }: RecordPosition) -> Self {
        Self { node_id, first: position, period: time_ms / PERIOD_MS, times: Vec::new(), tags: Vec::new() }
    }

    /// True if a record of the same log continues the span.
    pub fn takes(&self, place: RecordPosition) -> bool {
        self.times.len() < SPAN_RECORDS
            && place.time_ms / PERIOD_MS == self.period
            && self.first.checked_add(self.times.len() as u64) == Some(place.position)
    }

    pub fn push(&mut self, time_ms: u64, tags: &[u32]) {
        self.times.push(time_ms);
        self.tags.extend_from_slice(tags);
    }

    pub fn encode(&mut self, bytes: &mut Vec<u8>) {
        self.tags.sort_unstable();
        self.tags.dedup();
        let earliest = self.times.iter().copied().min().unwrap_or(0);
        let latest = self.times.iter().copied().max().unwrap_or(0);
        put_numbers(bytes, [self.node_id, self.first, earliest, latest - earliest]);
        let (mut tags, mut times, mut tag, mut time_ms) = (Vec::new(), Vec::new(), 0, earliest);
        put_numbers(
            &mut tags,
            self.tags.iter().map(|next| u64::from(next - std::mem::replace(&mut tag, *next))),
        );
        put_numbers(&mut times, self.times.iter().map(|next| difference(&mut time_ms, *next)));
        for part in [tags, times] {
            put_numbers(bytes, [part.len() as u64]);
            bytes.extend(part);
        }
    }
}

/// An encoded span: consecutive records of one log within one period.
pub(super) struct Span<'a> {
    pub node_id: u64,
    first: u64,
    pub earliest_ms: u64,
    pub latest_ms: u64,
    tags: &'a [u8],
    times: &'a [u8],
}

impl<'a> Span<'a> {
    /// Decodes consecutive spans.
    pub fn all(mut bytes: &'a [u8]) -> impl Iterator<Item = Self> {
        let part = |bytes: &mut &'a [u8]| {
            let length = usize::try_from(decode_varint(bytes).ok()?).ok()?;
            bytes.split_off(..length)
        };
        std::iter::from_fn(move || {
            if bytes.is_empty() {
                return None;
            }
            let mut number = || decode_varint(&mut bytes).ok();
            let (node_id, first, earliest_ms, lasts_ms) = (number()?, number()?, number()?, number()?);
            let (latest_ms, tags) = (earliest_ms.saturating_add(lasts_ms), part(&mut bytes)?);
            Some(Self { node_id, first, earliest_ms, latest_ms, tags, times: part(&mut bytes)? })
        })
    }

    /// True if each of these fingerprints is that of a tag of some record.
    pub fn has_all(&self, wanted: &[u32]) -> bool {
        wanted.iter().map(|wanted| u64::from(*wanted)).all(|wanted| {
            let mut tags = numbers(self.tags).scan(0_u64, |tag, distance| {
                *tag = tag.saturating_add(distance);
                Some(*tag)
            });
            tags.find(|tag| *tag >= wanted) == Some(wanted)
        })
    }

    pub fn places(&self) -> impl Iterator<Item = RecordPosition> {
        let (node_id, mut last) = (self.node_id, self.earliest_ms);
        let place =
            move |(step, position)| RecordPosition { time_ms: advance(&mut last, step), node_id, position };
        numbers(self.times).zip(self.first..).map(place)
    }
}
