//! Sets of positions that consist of a few long ranges.

use std::ops::Range;

/// A set of positions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ranges(
    /// In ascending order. None is empty, and no two touch.
    Vec<Range<u64>>,
);

impl Ranges {
    /// The ranges, in ascending order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Range<u64>> {
        self.0.iter().cloned()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The number of positions.
    pub fn count(&self) -> u64 {
        self.iter().map(|range| range.end - range.start).sum()
    }

    /// The position after the last one; 0 if there is none.
    pub fn end(&self) -> u64 {
        self.0.last().map_or(0, |last| last.end)
    }

    /// The first consecutive positions from `position` on.
    pub fn next(&self, position: u64) -> Option<Range<u64>> {
        let range = self.0.get(self.0.partition_point(|range| range.end <= position))?;
        Some(range.start.max(position)..range.end)
    }

    /// The first position from `position` on that is not in the set.
    pub fn next_absent(&self, position: u64) -> u64 {
        self.next(position).filter(|range| range.start == position).map_or(position, |range| range.end)
    }

    pub fn contains(&self, position: u64) -> bool {
        self.next_absent(position) > position
    }

    /// True if the set has all positions of a range.
    pub fn covers(&self, range: Range<u64>) -> bool {
        self.next_absent(range.start) >= range.end
    }

    pub fn insert(&mut self, new: Range<u64>) {
        if new.is_empty() {
            return;
        }
        let touched = self.0.partition_point(|range| range.end < new.start)
            ..self.0.partition_point(|range| range.start <= new.end);
        let merged =
            self.0[touched.clone()].iter().fold(new, |all, it| all.start.min(it.start)..all.end.max(it.end));
        self.0.splice(touched, [merged]);
    }

    pub fn remove(&mut self, gone: Range<u64>) {
        if gone.is_empty() {
            return;
        }
        let sides = |range: Range<u64>| {
            [range.start..range.end.min(gone.start), range.start.max(gone.end)..range.end]
        };
        self.0 = self.iter().flat_map(sides).filter(|side| !side.is_empty()).collect();
    }

    /// The positions that are in either set.
    #[must_use]
    pub fn with(mut self, other: &Self) -> Self {
        other.iter().for_each(|range| self.insert(range));
        self
    }

    /// The positions that are not in the other set.
    #[must_use]
    pub fn without(mut self, other: &Self) -> Self {
        other.iter().for_each(|range| self.remove(range));
        self
    }

    /// The positions that are in both sets.
    #[must_use]
    pub fn within(self, other: &Self) -> Self {
        self.without(&Self::from(0..u64::MAX).without(other))
    }
}

impl From<Range<u64>> for Ranges {
    fn from(range: Range<u64>) -> Self {
        std::iter::once(range).collect()
    }
}

impl FromIterator<Range<u64>> for Ranges {
    fn from_iter<I: IntoIterator<Item = Range<u64>>>(ranges: I) -> Self {
        let mut all = Self::default();
        ranges.into_iter().for_each(|range| all.insert(range));
        all
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use dancu_testkit::seeds::random_cases;
    use proptest::prelude::*;

    use super::*;

    fn drawn() -> impl Strategy<Value = Vec<Range<u64>>> {
        prop::collection::vec((0..40_u64, 0..40_u64).prop_map(|(start, end)| start..end), 0..5)
    }

    proptest! {
        #![proptest_config(random_cases())]

        #[test]
        fn ranges_behave_like_sets(one in drawn(), other in drawn(), at in 0..41_u64) {
            let [a, b] = [&one, &other].map(|ranges| ranges.iter().cloned().collect::<Ranges>());
            let [x, y] = [one, other].map(|ranges| ranges.into_iter().flatten().collect::<BTreeSet<u64>>());
            for (found, expected) in [(a.clone().with(&b), &x | &y), (a.clone().without(&b), &x - &y), (a.within(&b), &x & &y)] {
                prop_assert!(found.iter().flatten().eq(expected.iter().copied()));
                prop_assert!(found.0.windows(2).all(|pair| pair[0].end < pair[1].start));
                prop_assert_eq!(found.count(), expected.len() as u64);
                prop_assert_eq!(found.next(at).map(|range| range.start), expected.range(at..).next().copied());
                prop_assert_eq!(Some(found.next_absent(at)), (at..50).find(|it| !expected.contains(it)));
            }
        }
    }
}
