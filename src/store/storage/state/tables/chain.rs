//! Keeps recent hashes of the state machine's data, which nodes compare to detect divergence. A *point* is a log index together
//! with the hash after the entry at that index.
//!
//! Two nodes can compare hashes only for the same index, but they have rarely applied the same number of entries. Each node
//! therefore keeps two series of points:
//!
//! - One point for each of the most recently applied entries. Nodes that are nearly in sync compare these points, so even an
//!   idle cluster detects a difference.
//! - One point for each index that is a multiple of 64. This series reaches further back, and is used for a node that lags. Its
//!   latest point is also stored on disk, with the state machine's position in the log.

use std::collections::VecDeque;

/// Chain hashes at multiples of this index are kept longer.
pub(crate) const POINT_EVERY: u64 = 64;

/// A fingerprint of the state after an entry. Equal states have equal fingerprints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateHash {
    /// The SHA-256 chain over all applied entries and the rows that they wrote.
    pub chain: [u8; 32],
    /// A digest of the counters, which the chain does not cover; 0 when unknown.
    pub counters: u64,
}

impl StateHash {
    /// False if the states differ.
    pub fn is_alike(&self, other: &Self) -> bool {
        let unknown = self.counters == 0 || other.counters == 0;
        self.chain == other.chain && (unknown || self.counters == other.counters)
    }
}

/// Maximum number of points of each kind.
const POINTS_MAX: usize = 4096;

/// The most recent points, by ascending index.
#[derive(Default)]
pub(crate) struct ChainPoints {
    /// The points after each of the last applied entries.
    recent: Points,
    /// The points at multiples of [`POINT_EVERY`].
    sparse: Points,
}

type Points = VecDeque<(u64, StateHash)>;

impl ChainPoints {
    /// Adds a point, unless there is one at its index or later.
    pub fn push(&mut self, index: u64, hash: StateHash) {
        add(&mut self.recent, index, hash);
        if index.is_multiple_of(POINT_EVERY) {
            add(&mut self.sparse, index, hash);
        }
    }

    /// The hash after the entry at `index`, if it is still available.
    pub fn at(&self, index: u64) -> Option<StateHash> {
        find(&self.recent, index).or_else(|| find(&self.sparse, index))
    }

    /// The newest point at a multiple of [`POINT_EVERY`].
    pub fn latest(&self) -> Option<(u64, StateHash)> {
        self.sparse.back().copied()
    }
}

fn add(points: &mut Points, index: u64, hash: StateHash) {
    if points.back().is_some_and(|(last, _)| *last >= index) {
        return;
    }
    if points.len() == POINTS_MAX {
        points.pop_front();
    }
    points.push_back((index, hash));
}

fn find(points: &Points, index: u64) -> Option<StateHash> {
    let place = points.binary_search_by_key(&index, |(index, _)| *index).ok()?;
    Some(points[place].1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sparse_points_are_kept_longer() {
        let hash = |byte| StateHash { chain: [byte; 32], counters: 0 };
        let mut points = ChainPoints::default();
        assert_eq!(points.latest(), None);
        let last = POINTS_MAX as u64 + 200;
        for index in 0..=last {
            points.push(index, hash(0));
            // A second point at the same index is ignored. `go_live` pushes such duplicates.
            points.push(index, hash(1));
        }
        assert_eq!(points.at(last), Some(hash(0)));
        assert_eq!((points.at(65), points.at(64)), (None, Some(hash(0))));
        assert_eq!(points.latest().unwrap().0, last - last % POINT_EVERY);
        for index in
            (last + 1..last + POINTS_MAX as u64 * POINT_EVERY).filter(|n| n.is_multiple_of(POINT_EVERY))
        {
            points.push(index, hash(0));
        }
        assert_eq!(points.at(64), None);
    }

    #[test]
    fn counters_are_compared_only_if_both_sides_know_them() {
        let hash = |chain, counters| StateHash { chain: [chain; 32], counters };
        assert!(hash(1, 7).is_alike(&hash(1, 7)) && hash(1, 7).is_alike(&hash(1, 0)));
        assert!(!hash(1, 7).is_alike(&hash(1, 8)) && !hash(1, 0).is_alike(&hash(2, 0)));
    }
}
