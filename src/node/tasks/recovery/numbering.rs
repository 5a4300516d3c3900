//! Chooses the number after which a new cluster's revisions and uids start.
//!
//! The new cluster must not reuse a number that any other cluster of the registry has assigned. It cannot know all of those
//! clusters: the same backup may have been restored before from another copy. The only thing that all restores share is the time.
//! A cluster therefore starts at the number of microseconds since 2020. No cluster sustains a million changes per second, so this
//! number is above everything that any cluster has assigned so far.
//!
//! The numbers have at most 15 digits, which spreadsheets keep, until 2051. They stay below 2^53, the limit for exact integers in
//! JSON, until 2305.
//!
//! The clock is used only if it agrees with what the data shows. Otherwise, the cluster starts at a random distance above the
//! highest known revision, so that a wrong clock neither blocks a recovery nor makes two restores start at the same number.
//!
//! # Deliberately absent
//! Protection for two clusters that both stay in service. They start a million numbers apart for each second between their
//! starts, and the earlier one reaches the numbers of the later one after that many changes.

use std::ops::Range;

use dancu_proto::store::Fork;
use serde::{Deserialize, Serialize};

/// 2020-01-01T00:00:00Z, in milliseconds since 1970.
const EPOCH_MS: u64 = 1_577_836_800_000;

const NUMBERS_PER_MS: u64 = 1000;

/// A clock that is further ahead of the data than this, ten years, is considered wrong. Following it would use up the numbers.
const MAX_AGE_MS: u64 = 3653 * 86_400_000;

/// The distance above the highest known revision if the clock is not used. The lower bound exceeds what a lost cluster can have
/// assigned since, even at 6,000 changes per second for five years.
pub(super) const RANDOM_DISTANCE: Range<u64> = 1_000_000_000_000..11_000_000_000_000;

/// The highest revision and the latest time that any cluster is known to have reached. The revision also bounds the uids, because
/// each new person takes a revision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HighWater {
    pub revision: u64,
    /// In milliseconds since 1970-01-01T00:00:00Z.
    pub at_ms: u64,
}

impl HighWater {
    /// Includes one more state.
    pub fn with(self, revision: u64, at_ms: u64) -> Self {
        Self { revision: self.revision.max(revision), at_ms: self.at_ms.max(at_ms) }
    }

    /// The number after which a cluster that begins at `now_ms` starts. `distance` is a random number in [`RANDOM_DISTANCE`].
    pub(super) fn resume_at(self, now_ms: u64, distance: u64) -> u64 {
        let is_plausible = now_ms.checked_sub(self.at_ms).is_some_and(|age_ms| age_ms <= MAX_AGE_MS);
        match number_at(now_ms) {
            number if is_plausible && number > self.revision => number,
            _ => self.revision.saturating_add(distance),
        }
    }
}

/// Whether the cluster that began at this fork started at a random number, because the clock disagreed with the data.
pub(super) fn is_random(fork: &Fork) -> bool {
    fork.first_uid != 0 && fork.resumed_at != number_at(fork.at_ms)
}

fn number_at(now_ms: u64) -> u64 {
    now_ms.saturating_sub(EPOCH_MS).saturating_mul(NUMBERS_PER_MS)
}

#[cfg(test)]
mod tests {
    use dancu_testkit::seeds::random_cases;
    use proptest::prelude::*;

    use super::*;

    /// 26 December 2026.
    const NOW_MS: u64 = 1_798_243_200_000;

    const DAY_MS: u64 = 86_400_000;

    #[test]
    fn later_restore_starts_above_a_sibling_that_it_does_not_know() {
        // The second backup is of a cluster that an earlier release recovered three times.
        for revision in [500, 3_000_000_000_500] {
            let backup = HighWater { revision, at_ms: NOW_MS - DAY_MS };
            let first = backup.resume_at(NOW_MS, RANDOM_DISTANCE.start);
            assert!((100 * RANDOM_DISTANCE.start..10_u64.pow(15)).contains(&first), "{first}");
            assert_eq!(backup.resume_at(NOW_MS + 5000, RANDOM_DISTANCE.start), first + 5_000_000);
        }
    }

    #[test]
    fn clock_that_disagrees_with_the_data_is_not_used() {
        let backup = HighWater { revision: 500, at_ms: NOW_MS };
        let ahead_of_the_clock = backup.with(number_at(NOW_MS + DAY_MS), 0);
        for (known, now_ms, random) in [
            (backup, NOW_MS, false),
            (backup, NOW_MS + 3000 * DAY_MS, false),
            (backup, 0, true),
            (backup, NOW_MS - 1, true),
            (backup, NOW_MS + 4000 * DAY_MS, true),
            (backup, u64::MAX, true),
            (ahead_of_the_clock, NOW_MS + DAY_MS, true),
        ] {
            let distance = RANDOM_DISTANCE.start + 7;
            let resumed_at = known.resume_at(now_ms, distance);
            assert_eq!(resumed_at == known.revision + distance, random, "{known:?} at {now_ms}");
            let fork = Fork { at_ms: now_ms, resumed_at, first_uid: resumed_at + 1, ..Fork::default() };
            assert_eq!(is_random(&fork), random, "{known:?} at {now_ms}");
        }
    }

    proptest! {
        #![proptest_config(random_cases())]

        #[test]
        fn start_is_above_everything_known_and_exact_in_json(
            revision in 0..1_u64 << 52,
            at_ms in 0..2 * NOW_MS,
            now_ms in prop_oneof![0..2 * NOW_MS, any::<u64>()],
            distance in RANDOM_DISTANCE,
        ) {
            let start = HighWater { revision, at_ms }.resume_at(now_ms, distance);
            prop_assert!(start > revision && start < 1 << 53);
        }
    }
}
