//! Upper bound of the age of a node's state, without comparing clocks of different machines.
//!
//! A read round that *started* at local time t returned an index i to wait for. Once i is applied, local state is at most now -
//! t old, whether or not the round's reads still wait. The start counts, because a node that applies slowly would otherwise
//! report the age since it was last idle. The clock also runs while the machine is suspended ([`Moment`]).

use std::collections::VecDeque;
use std::time::Duration;

use dancu_runtime::machine::Moment;

/// Maximum number of rounds kept until their index is applied. A node with more than that behind reports slightly too high an
/// age.
const PENDING: usize = 64;

/// Confirmed rounds, and the newest of them that local state includes.
#[derive(Debug, Default)]
pub struct Confirmed {
    /// Index and start of each round not yet applied; both increase.
    pending: VecDeque<(u64, Moment)>,
    /// [`AppliedMark::unproven`] when the pending rounds compared the states.
    ///
    /// [`AppliedMark::unproven`]: crate::storage::state::AppliedMark::unproven
    unproven: Option<u64>,
    fresh_at: Option<Moment>,
}

impl Confirmed {
    /// Adds a round that started at `started` and requires `index`. Ignored when a later round required no more.
    pub fn note(&mut self, index: u64, started: Moment, unproven: Option<u64>) {
        if self.unproven != unproven {
            self.pending.clear();
            self.unproven = unproven;
        }
        if self.pending.back().is_some_and(|(_, last)| *last > started) {
            return;
        }
        while self.pending.back().is_some_and(|(last, _)| *last >= index) {
            self.pending.pop_back();
        }
        // The oldest rounds are applied first, so only the last one is ever dropped.
        self.pending.truncate(PENDING - 1);
        self.pending.push_back((index, started));
    }

    /// The start of the newest round that is included in local state, which is applied up to `applied`. A round counts for nothing if the
    /// states may have parted since.
    pub fn fresh_at(&mut self, applied: Option<u64>, unproven: Option<u64>) -> Option<Moment> {
        if self.unproven != unproven {
            return self.fresh_at;
        }
        let reached = self.pending.partition_point(|(index, _)| Some(*index) <= applied);
        let newest = self.pending.drain(..reached).map(|(_, started)| started).max();
        self.fresh_at = self.fresh_at.max(newest);
        self.fresh_at
    }
}

/// An age as stated in responses. Rounded up: otherwise a response could lack a write of the last moment that its age bound
/// promises.
pub fn in_ms(age: Duration) -> u32 {
    u32::try_from(age.as_micros().div_ceil(1000)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn age_is_rounded_up() {
        for (us, ms) in [(0, 0), (1, 1), (999, 1), (1000, 1), (1001, 2), (u64::MAX, u32::MAX)] {
            assert_eq!(in_ms(Duration::from_micros(us)), ms);
        }
    }

    #[test]
    fn age_counts_from_the_start_of_the_applied_round() {
        let (mut confirmed, t) = (Confirmed::default(), Moment::now());
        let at = |ms| t + Duration::from_millis(ms);
        assert_eq!(confirmed.fresh_at(Some(9), None), None, "no round, no age");
        confirmed.note(5, at(0), None);
        confirmed.note(8, at(10), None);
        assert_eq!(confirmed.fresh_at(None, None), None);
        assert_eq!(confirmed.fresh_at(Some(4), None), None);
        assert_eq!(confirmed.fresh_at(Some(7), None), Some(at(0)));
        assert_eq!(confirmed.fresh_at(Some(8), None), Some(at(10)));
        confirmed.note(8, at(20), None);
        confirmed.note(8, at(30), None);
        assert_eq!(
            confirmed.fresh_at(Some(8), None),
            Some(at(30)),
            "an idle cluster confirms the same index"
        );
        confirmed.note(6, at(40), None);
        assert_eq!(confirmed.fresh_at(Some(8), None), Some(at(40)), "a lower index is reached already");
        confirmed.note(9, at(50), None);
        assert_eq!(confirmed.fresh_at(Some(9), Some(9)), Some(at(40)), "entry 9 had no effect here");
        confirmed.note(9, at(60), Some(9));
        assert_eq!(confirmed.fresh_at(Some(9), Some(9)), Some(at(60)));
    }

    #[test]
    fn lagging_node_keeps_a_bounded_number_of_rounds() {
        let (mut confirmed, t) = (Confirmed::default(), Moment::now());
        let at = |n| t + Duration::from_millis(n);
        for n in 1..=10_000 {
            confirmed.note(n, at(n), None);
        }
        assert_eq!(confirmed.pending.len(), PENDING);
        let applied = PENDING as u64 / 2;
        assert_eq!(confirmed.fresh_at(Some(applied), None), Some(at(applied)));
        assert_eq!(confirmed.fresh_at(Some(10_000), None), Some(at(10_000)));
    }
}
