//! Checks the health of an archive from its listing: gaps, missing files and staleness. This module is pure and does no I/O.

use super::archive::Survey;
use super::catalog::{Point, Range};

/// A problem with an archive that needs an operator's attention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Complaint {
    /// There is no complete base backup, so nothing can be restored.
    Nothing,
    /// No point in this gap between two ranges can be restored.
    Gap(Range),
    /// Entries after this point were archived but cannot be restored, because a base backup or a log segment is missing.
    EndMissing(Point),
    /// A base backup has lost files. Its state can still be reached by replaying the log from the previous base backup, if that
    /// is retained.
    BaseIncomplete(Point),
    /// The archive is stale: it has nothing newer than this time, in milliseconds since 1970-01-01T00:00:00Z.
    Old(u64),
    /// The newest archived time is in the future. Either this machine's clock is wrong, or the clock of the node that wrote it
    /// was.
    Future(u64),
}

impl Survey {
    /// All problems as of `now_ms`. The archive is stale if it has nothing from the last `late_ms` milliseconds.
    pub fn complaints(&self, now_ms: u64, late_ms: u64) -> Vec<Complaint> {
        let ranges = self.catalog.ranges();
        let mut all = Vec::new();
        for two in ranges.windows(2) {
            all.push(Complaint::Gap(Range { from: two[0].to, to: two[1].from }));
        }
        let archived = self.catalog.end().max(self.catalog.newest.map(|(index, _)| index));
        match ranges.last() {
            None => all.push(Complaint::Nothing),
            Some(range) if archived > Some(range.to.index) => all.push(Complaint::EndMissing(range.to)),
            Some(_) => {}
        }
        all.extend(self.incomplete.iter().map(|base| Complaint::BaseIncomplete(base.point)));
        let newest_ms = self.catalog.newest.map_or(0, |(_, at_ms)| at_ms);
        if newest_ms > now_ms.saturating_add(late_ms) {
            all.push(Complaint::Future(newest_ms));
        } else if now_ms.saturating_sub(newest_ms) > late_ms {
            all.push(Complaint::Old(newest_ms));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::catalog::{Base, Catalog, Segment};

    const LATE: u64 = 300_000;

    fn point(index: u64) -> Point {
        Point { index, revision: index, at_ms: index * 1000 }
    }

    fn survey(bases: &[u64], segments: &[(u64, u64)], newest: Option<(u64, u64)>) -> Survey {
        let segment = |(first, last): &(u64, u64)| Segment { first: *first, end: point(*last) }.to_string();
        let bases: Vec<String> = bases.iter().map(|index| point(*index).to_string()).collect();
        let segments: Vec<String> = segments.iter().map(segment).collect();
        Survey { catalog: Catalog::new(&bases, &segments, newest), ..Survey::default() }
    }

    #[test]
    fn only_a_complete_and_fresh_backup_has_no_complaints() {
        let complaints = |survey: Survey| survey.complaints(10_000, LATE);
        let newest = Some((9, 10_000));
        assert_eq!(complaints(survey(&[4], &[(0, 4), (5, 9)], newest)), []);
        assert_eq!(complaints(survey(&[], &[(0, 9)], newest)), [Complaint::Nothing]);
        let gap = Complaint::Gap(Range { from: point(5), to: point(8) });
        assert_eq!(complaints(survey(&[4, 8], &[(0, 5), (9, 9)], newest)), [gap]);
        // A gap that occurred during the upload of a base backup, and a segment that has disappeared.
        assert_eq!(complaints(survey(&[4], &[(0, 5), (8, 9)], newest)), [Complaint::EndMissing(point(5))]);
        assert_eq!(complaints(survey(&[4], &[(0, 5)], newest)), [Complaint::EndMissing(point(5))]);
        let incomplete = Survey {
            incomplete: vec![Base { point: point(7), files: 1 }],
            ..survey(&[4], &[(0, 9)], newest)
        };
        assert_eq!(complaints(incomplete), [Complaint::BaseIncomplete(point(7))]);
    }

    #[test]
    fn age_is_that_of_the_last_confirmation() {
        let complaints = |newest, now_ms| survey(&[9], &[], newest).complaints(now_ms, LATE);
        assert_eq!(complaints(Some((9, 10_000)), 10_000 + LATE), []);
        assert_eq!(complaints(Some((9, 10_000)), 10_001 + LATE), [Complaint::Old(10_000)]);
        assert_eq!(complaints(None, 10_001 + LATE), [Complaint::Old(0)]);
        assert_eq!(complaints(Some((9, 10_001 + LATE)), 10_000), [Complaint::Future(10_001 + LATE)]);
    }
}
