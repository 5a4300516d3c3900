//! The catalog of an archive: its base backups and log segments, as derived from their object names. The catalog determines what
//! can be restored, how to restore it, and what is outdated. This module is pure and does no I/O.
//!
//! A base backup and the consecutive log segments after it form a restorable *range*. If log entries are missing, the range ends
//! there, and the next range begins at the next base backup. No point in the gap between two ranges can be restored.

use std::collections::BTreeSet;
use std::fmt;

use super::error::BackupError;

/// A point in the history of a registry: the state after one log entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Point {
    /// Index of the entry.
    pub index: u64,
    /// The revision after the entry.
    pub revision: u64,
    /// The timestamp that writes carried at that point, in milliseconds since 1970-01-01T00:00:00Z.
    pub at_ms: u64,
}

/// A span of history in which every point can be restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    /// The first point.
    pub from: Point,
    /// The last point.
    pub to: Point,
}

/// A log segment: consecutive log entries that are archived as one object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Segment {
    /// Index of the first one.
    pub first: u64,
    /// The state after the last one.
    pub end: Point,
}

/// The recovery target: the state to restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// The latest state that was archived.
    Newest,
    /// The state at a point in time, in milliseconds since 1970-01-01T00:00:00Z.
    Instant(u64),
    /// The state at a revision. Writes that share a log entry are never separated, so the result may be up to 255 revisions
    /// earlier.
    Revision(u64),
    /// The state after a log entry.
    Index(u64),
}

impl Target {
    /// Whether a state is beyond the target.
    pub fn excludes(self, point: Point) -> bool {
        match self {
            Self::Newest => false,
            Self::Instant(at_ms) => point.at_ms > at_ms,
            Self::Revision(revision) => point.revision > revision,
            Self::Index(index) => point.index > index,
        }
    }

    /// Whether the entries up to this point are enough to restore the target.
    fn is_reached(self, point: Point) -> bool {
        match self {
            Self::Newest => true,
            Self::Instant(at_ms) => point.at_ms >= at_ms,
            Self::Revision(revision) => point.revision >= revision,
            Self::Index(index) => point.index >= index,
        }
    }
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { index, revision, at_ms } = self;
        write!(f, "{index:020}-{revision:020}-{at_ms:015}")
    }
}

impl fmt::Display for Segment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:020}-{}", self.first, self.end)
    }
}

fn numbers<const N: usize>(name: &str) -> Option<[u64; N]> {
    let numbers: Option<Vec<u64>> = name.split('-').map(|part| part.parse().ok()).collect();
    numbers?.try_into().ok()
}

/// A base backup: the state at a point, and the files that hold it. Two nodes that archive the same state have different files,
/// so each base backup has a unique name and never overwrites another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Base {
    /// The state.
    pub point: Point,
    /// A digest of the names of its files; 0 for a base backup that an earlier release wrote.
    pub files: u64,
}

/// The object name of the base backup, which is also the name of its file list.
impl fmt::Display for Base {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.files {
            0 => self.point.fmt(f),
            files => write!(f, "{}-{files:020}", self.point),
        }
    }
}

impl Base {
    /// Parses the object name of a base backup.
    pub fn parse(name: &str) -> Option<Self> {
        let own = numbers(name)
            .or_else(|| numbers(name).map(|[index, revision, at_ms]| [index, revision, at_ms, 0]));
        own.map(|[index, revision, at_ms, files]| Self { point: Point { index, revision, at_ms }, files })
    }
}

impl Segment {
    /// Parses the object name of a log segment.
    pub fn parse(name: &str) -> Option<Self> {
        let [first, index, revision, at_ms] = numbers(name)?;
        Some(Self { first, end: Point { index, revision, at_ms } })
            .filter(|segment| first <= segment.end.index)
    }
}

/// A restore plan: the base backup to start from, and the log segments that lead from there to the target.
#[derive(Debug, PartialEq, Eq)]
pub struct Plan {
    pub base: Base,
    /// The segments, in order. They may overlap.
    pub segments: Vec<Segment>,
}

impl Plan {
    /// The furthest point that the plan can reach.
    pub fn end(&self) -> Point {
        self.segments.last().map_or(self.base.point, |segment| segment.end)
    }

    /// A point shortly before the target, or at it. The target may be anywhere in the last segment.
    #[doc(hidden)]
    pub fn before_target(&self) -> Point {
        self.segments.iter().rev().nth(1).map_or(self.base.point, |segment| segment.end)
    }
}

/// The base backups and log segments in an archive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Catalog {
    /// The base backups, in order.
    pub bases: Vec<Base>,
    /// The segments, in order.
    pub segments: Vec<Segment>,
    /// The index of the last archived entry and the time at which it was last confirmed to be the newest, if known. An idle
    /// registry can be restored to times after its last entry.
    pub newest: Option<(u64, u64)>,
}

impl Catalog {
    /// Builds a catalog from object names. Ignores names that it cannot parse.
    pub fn new(bases: &[String], segments: &[String], newest: Option<(u64, u64)>) -> Self {
        let mut bases: Vec<Base> = bases.iter().filter_map(|name| Base::parse(name)).collect();
        let mut segments: Vec<Segment> = segments.iter().filter_map(|name| Segment::parse(name)).collect();
        bases.sort_unstable();
        segments.sort_unstable();
        Self { bases, segments, newest }
    }

    /// The chain of segments that continues after entry `index` without a gap. Where segments overlap, it picks the one that
    /// reaches furthest.
    fn following(&self, index: u64) -> Vec<Segment> {
        let (mut chain, mut last) = (Vec::new(), index);
        let mut farthest: Option<Segment> = None;
        for segment in &self.segments {
            if segment.first > last + 1 {
                let Some(next) = farthest.take().filter(|next| next.end.index > last) else { break };
                last = next.end.index;
                chain.push(next);
                if segment.first > last + 1 {
                    break;
                }
            }
            if farthest.is_none_or(|farthest| segment.end.index > farthest.end.index) {
                farthest = Some(*segment);
            }
        }
        chain.extend(farthest.filter(|next| next.end.index > last));
        chain
    }

    fn plan_from(&self, base: Base) -> Plan {
        Plan { base, segments: self.following(base.point.index) }
    }

    /// The contiguous stretches of the archived log, in order. Each is given by its first entry and the point after its last
    /// entry.
    fn stretches(&self) -> Vec<(u64, Point)> {
        let mut all: Vec<(u64, Point)> = Vec::new();
        for segment in &self.segments {
            match all.last_mut() {
                Some((_, end)) if segment.first <= end.index + 1 => *end = segment.end.max(*end),
                _ => all.push((segment.first, segment.end)),
            }
        }
        all
    }

    /// The restorable ranges, in order. Consecutive ranges are separated by a gap.
    pub fn ranges(&self) -> Vec<Range> {
        let (stretches, mut ranges) = (self.stretches(), Vec::<Range>::new());
        for base in self.bases.iter().map(|base| base.point) {
            let after = stretches.partition_point(|(first, _)| *first <= base.index + 1);
            let to = after.checked_sub(1).map_or(base, |last| stretches[last].1.max(base));
            match ranges.last_mut() {
                Some(range) if range.to.index + 1 >= base.index => range.to = range.to.max(to),
                _ => ranges.push(Range { from: base, to }),
            }
        }
        if let (Some(range), Some((index, at_ms))) = (ranges.last_mut(), self.newest)
            && range.to.index == index
        {
            range.to.at_ms = range.to.at_ms.max(at_ms);
        }
        ranges
    }

    /// The last entry of the log that was archived.
    pub fn end(&self) -> Option<u64> {
        self.segments.iter().map(|segment| segment.end.index).max()
    }

    /// The end of the archive.
    pub fn tail(&self) -> Tail {
        let log = self.stretches().last().map(|(first, end)| (*first, end.index));
        Tail { base: self.bases.last().map(|base| base.point), log }
    }

    /// Plans the restore of a target, starting from the latest base backup that leads to it.
    ///
    /// # Errors
    /// `Input` if the target cannot be restored. The message says how to find out what can be.
    pub fn plan(&self, target: Target) -> Result<Plan, BackupError> {
        let refused = |detail: &str| Err(BackupError::Input(format!("{detail}. Nothing was changed")));
        let Some(newest) = self.ranges().last().copied() else {
            return refused("the backup holds no complete base backup yet");
        };
        let lacks_end = self.newest.is_some_and(|(index, _)| index > newest.to.index);
        if lacks_end && (target == Target::Newest || !target.is_reached(newest.to)) {
            return refused(
                "the last entries that were archived cannot be restored: a segment is missing or listed late by the store, or the \
                 base backup after a gap is not complete yet. Try again in a minute, or specify a time that `dancu backup status` \
                 shows",
            );
        }
        let before = self.bases.iter().rev().filter(|base| !target.excludes(base.point));
        let mut plans = before.map(|base| self.plan_from(*base));
        let reaches = |plan: &Plan| {
            target.is_reached(plan.end())
                || (plan.end().index == newest.to.index && target.is_reached(newest.to))
        };
        match plans.find(reaches) {
            Some(mut plan) => {
                // Drop the segments after the first one that goes beyond the target.
                let needed = plan.segments.iter().position(|segment| target.excludes(segment.end));
                plan.segments.truncate(needed.map_or(plan.segments.len(), |last| last + 1));
                Ok(plan)
            }
            None if target.is_reached(newest.to) => refused(
                "the backup does not reach back so far, or has a gap there: `dancu backup status` shows what it holds",
            ),
            None => refused("the backup ends before that: `dancu backup status` shows what it holds"),
        }
    }

    /// The base backups and segments that are not needed to restore any time from `since_ms` on. Also includes segments that were
    /// merged, that is, whose entries are all in another segment.
    pub fn outdated(&self, since_ms: u64) -> (Vec<Base>, Vec<Segment>) {
        let first = self.bases.iter().rfind(|base| base.point.at_ms <= since_ms).copied();
        let bases = self.bases.iter().filter(|base| Some(**base) < first).copied().collect();
        let is_passed = |segment: &Segment| first.is_some_and(|first| segment.end.index <= first.point.index);
        let merged = self.merged();
        let segments = self.segments.iter().filter(|segment| is_passed(segment) || merged.contains(segment));
        (bases, segments.copied().collect())
    }

    /// The segments whose entries are all in a longer one.
    fn merged(&self) -> BTreeSet<Segment> {
        let (mut merged, mut longest) = (BTreeSet::new(), None::<Segment>);
        for segment in &self.segments {
            match longest {
                // Of two segments with the same first entry, the longer one sorts later.
                Some(before) if before.first == segment.first => {
                    merged.insert(before);
                    longest = Some(*segment);
                }
                Some(before) if segment.end.index <= before.end.index => {
                    merged.insert(*segment);
                }
                _ => longest = Some(*segment),
            }
        }
        merged
    }
}

/// The end of an archive, which is all that its writer needs to know in order to continue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tail {
    /// The newest base backup.
    base: Option<Point>,
    /// The first and the last entry of the newest contiguous stretch of the archived log.
    log: Option<(u64, u64)>,
}

impl Tail {
    /// Whether nothing was archived yet.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The index of the first entry after the archived log.
    pub fn next(&self) -> Option<u64> {
        self.log.map(|(_, last)| last + 1)
    }

    /// The newest base backup.
    pub fn base(&self) -> Option<Point> {
        self.base
    }

    /// Records a new segment.
    pub fn add_segment(&mut self, segment: Segment) {
        self.log = match self.log {
            Some((first, last)) if segment.first <= last + 1 => Some((first, last.max(segment.end.index))),
            _ => Some((segment.first, segment.end.index)),
        };
    }

    /// Records a new base backup.
    pub fn add_base(&mut self, base: Point) {
        self.base = self.base.max(Some(base));
    }

    /// Whether the newest entries can be restored, which requires a base backup with no gap between it and them.
    pub fn is_covered(&self) -> bool {
        self.base.is_some_and(|base| self.log.is_none_or(|(first, _)| base.index + 1 >= first))
    }

    /// Whether a registry at the point `end` needs a new base backup. One is due every `every_ms` of the registry's own time, and
    /// immediately if the newest entries cannot be restored.
    pub fn is_base_due(&self, end: Point, every_ms: u64) -> bool {
        let Some(base) = self.base else { return true };
        end.index > base.index && (!self.is_covered() || end.at_ms >= base.at_ms.saturating_add(every_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One entry per second, and one revision per two entries.
    fn point(index: u64) -> Point {
        Point { index, revision: index / 2, at_ms: index * 1000 }
    }

    fn segment(first: u64, last: u64) -> Segment {
        Segment { first, end: point(last) }
    }

    fn catalog(bases: &[u64], segments: &[(u64, u64)]) -> Catalog {
        let bases: Vec<String> = bases.iter().map(|index| point(*index).to_string()).collect();
        let segments: Vec<String> =
            segments.iter().map(|(first, last)| segment(*first, *last).to_string()).collect();
        Catalog::new(&bases, &segments, None)
    }

    fn ranges(catalog: &Catalog) -> Vec<(u64, u64)> {
        catalog.ranges().iter().map(|range| (range.from.index, range.to.index)).collect()
    }

    #[test]
    fn names_sort_numerically_and_invalid_ones_are_ignored() {
        assert!(point(9).to_string() < point(10).to_string());
        let names = ["1-2", "x-1-1", "", "5-4-1-1-1"].map(str::to_owned);
        assert_eq!(Catalog::new(&names, &names, None), Catalog::default());
    }

    #[test]
    fn ranges_end_where_a_segment_is_missing() {
        assert_eq!(ranges(&catalog(&[], &[(0, 9)])), [], "a log without a base");
        assert_eq!(ranges(&catalog(&[4], &[])), [(4, 4)]);
        assert_eq!(ranges(&catalog(&[4], &[(0, 3), (4, 6), (7, 9)])), [(4, 9)]);
        assert_eq!(ranges(&catalog(&[4], &[(0, 3), (7, 9)])), [(4, 4)]);
        assert_eq!(ranges(&catalog(&[4, 6], &[(0, 4), (7, 9)])), [(4, 4), (6, 9)]);
        assert_eq!(ranges(&catalog(&[4, 8], &[(5, 6), (7, 9)])), [(4, 9)]);
        // Two nodes archived the same log.
        assert_eq!(ranges(&catalog(&[4], &[(0, 5), (3, 7), (4, 6), (7, 8), (8, 12)])), [(4, 12)]);
    }

    #[test]
    fn idle_registry_can_be_restored_to_times_after_its_last_entry() {
        let mut idle = catalog(&[4], &[(5, 9)]);
        let at = |catalog: &Catalog, at_ms| catalog.plan(Target::Instant(at_ms)).map(|plan| plan.end().index);
        assert!(at(&idle, 9001).is_err());
        idle.newest = Some((9, 60_000));
        assert_eq!(at(&idle, 60_000).unwrap(), 9);
        assert!(at(&idle, 60_001).unwrap_err().to_string().contains("ends before that"));
        // The store does not list the last segment yet.
        idle.newest = Some((12, 60_000));
        assert!(at(&idle, 60_000).unwrap_err().to_string().contains("listed late"));
        assert!(idle.plan(Target::Newest).is_err());
        assert_eq!(at(&idle, 7000).unwrap(), 9);
    }

    #[test]
    fn restore_begins_at_the_last_base_before_its_target() {
        let catalog = catalog(&[4, 20, 30], &[(5, 9), (10, 14), (15, 22), (31, 35)]);
        let plan = |target| -> Result<(u64, Vec<u64>), String> {
            let plan = catalog.plan(target).map_err(|error| error.to_string())?;
            Ok((plan.base.point.index, plan.segments.iter().map(|segment| segment.first).collect()))
        };
        assert_eq!(plan(Target::Index(12)), Ok((4, vec![5, 10])));
        assert_eq!(
            plan(Target::Instant(9000)),
            Ok((4, vec![5, 10])),
            "the next entry may bear the same time"
        );
        assert_eq!(plan(Target::Revision(10)), Ok((20, vec![15])));
        assert_eq!(plan(Target::Newest), Ok((30, vec![31])));
        for (target, says) in [
            (Target::Index(3), "reach back"),
            (Target::Instant(25_000), "gap"),
            (Target::Index(36), "ends before"),
        ] {
            assert!(plan(target).unwrap_err().contains(says), "{target:?}");
        }
    }

    #[test]
    fn objects_not_needed_within_the_retention_period_are_outdated() {
        let catalog = catalog(&[4, 20, 30], &[(5, 9), (10, 14), (15, 22), (23, 35)]);
        let outdated = |since_ms| {
            let (bases, segments) = catalog.outdated(since_ms);
            (bases.len(), segments.iter().map(|segment| segment.first).collect::<Vec<_>>())
        };
        assert_eq!(outdated(3999), (0, vec![]));
        assert_eq!(outdated(19_999), (0, vec![]));
        assert_eq!(outdated(20_000), (1, vec![5, 10]));
        assert_eq!(outdated(u64::MAX), (2, vec![5, 10, 15]));
    }

    #[test]
    fn merged_segments_are_outdated() {
        let catalog = catalog(&[4], &[(0, 3), (4, 6), (4, 20), (7, 9), (10, 20), (15, 22), (21, 22)]);
        let (_, segments) = catalog.outdated(0);
        let names: Vec<_> = segments.iter().map(|segment| (segment.first, segment.end.index)).collect();
        assert_eq!(names, [(4, 6), (7, 9), (10, 20), (21, 22)]);
        assert_eq!(ranges(&catalog), [(4, 22)]);
    }

    #[test]
    fn base_is_due_weekly_and_while_the_newest_entries_cannot_be_restored() {
        let due = |catalog: &Catalog, end| catalog.tail().is_base_due(point(end), 100_000);
        assert!(due(&catalog(&[], &[(0, 9)]), 9));
        let whole = catalog(&[4], &[(0, 4), (5, 9)]);
        assert!(whole.tail().is_covered() && !due(&whole, 103) && due(&whole, 104));
        // Nothing was written since.
        assert!(!due(&catalog(&[4], &[(0, 4)]), 4));
        // A gap occurred while the base backup was being uploaded.
        let gap = catalog(&[4], &[(0, 6), (8, 9)]);
        assert!(!gap.tail().is_covered() && due(&gap, 9));
        assert!(catalog(&[4, 7], &[(0, 6), (8, 9)]).tail().is_covered());
    }

    #[test]
    fn tail_tracks_new_segments_and_bases() {
        let mut tail = Tail::default();
        let (mut bases, mut segments) = (Vec::new(), Vec::new());
        for (first, last) in [(3, 5), (6, 9), (12, 13), (14, 20), (10, 30)] {
            segments.push((first, last));
            tail.add_segment(segment(first, last));
            if last == 9 || last == 20 {
                bases.push(last);
                tail.add_base(point(last));
            }
            let expected = catalog(&bases, &segments).tail();
            // Another node's segment may close a gap, which the writer only learns when it next lists the archive.
            assert!(tail == expected || last == 30, "{tail:?} {expected:?}");
            assert_eq!(tail.is_covered(), expected.is_covered());
        }
    }
}
