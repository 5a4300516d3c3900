//! An upper bound on the staleness of a node's database, computed without comparing the clocks of
//! different machines.
//!
//! A ReadIndex round is the exchange in which a node learns from a quorum which log entry it must
//! apply to be up to date. Suppose that a round *started* at local time `t` and returned the index
//! `i`. Once entry `i` is applied, the local database is at most `now - t` out of date. This holds
//! even if the read that started the round is no longer waiting for it.
//!
//! Staleness is measured from the start of the round, not from the moment when `i` is applied.
//! Otherwise a node that applies entries slowly would report old data as fresh. The clock
//! ([`Moment`]) keeps running while the machine is suspended.

use std::collections::VecDeque;
use std::time::Duration;

use dancu_proto::store::LogId;
use dancu_runtime::machine::Moment;

use crate::engine::history::contradicts;
use dancu_store::storage::state::AppliedMark;

/// Maximum number of rounds that are kept until their index is applied. A node that is further
/// behind slightly overestimates its age.
const MAX_PENDING: usize = 64;

/// The completed ReadIndex rounds, and the newest one whose index has been applied.
#[derive(Debug, Default)]
pub struct ConfirmedRounds {
    /// The read index and start time of each round that is not applied yet. Both are increasing.
    pending: VecDeque<(LogId, Moment)>,
    /// The value of [`AppliedMark::unproven`] when the pending rounds compared this node's state
    /// with the voters'.
    unproven: Option<u64>,
    fresh_at: Option<Moment>,
    last_success: Option<Moment>,
}

impl ConfirmedRounds {
    /// Adds a round that started at `started` and returned the read index `id`. It is ignored if a
    /// round that started later is already pending.
    pub fn record(&mut self, id: LogId, started: Moment, unproven: Option<u64>) {
        self.last_success = self.last_success.max(Some(started));
        if self.unproven != unproven {
            self.pending.clear();
            self.unproven = unproven;
        }

        if self.pending.back().is_some_and(|(_, last)| *last > started) {
            return;
        }
        while self.pending.back().is_some_and(|(last, _)| last.index >= id.index) {
            self.pending.pop_back();
        }

        // The oldest rounds are applied first, so only the last one is ever dropped.
        self.pending.truncate(MAX_PENDING - 1);
        self.pending.push_back((id, started));
    }

    /// The start time of the newest round.
    pub fn last_success(&self) -> Option<Moment> {
        self.last_success
    }

    /// The start time of the newest round that the local state at `mark` includes. `applied` is the
    /// entry at that position, or a later one. A round does not count if the state has a different
    /// entry at its read index, or may have diverged since.
    pub fn fresh_at(&mut self, mark: &AppliedMark, applied: &LogId) -> Option<Moment> {
        if self.unproven != mark.unproven {
            return self.fresh_at;
        }

        let reached = self.pending.partition_point(|(id, _)| Some(id.index) <= mark.index);
        let included = self.pending.drain(..reached).filter(|(id, _)| !contradicts(applied, id));
        let newest = included.map(|(_, started)| started).max();
        self.fresh_at = self.fresh_at.max(newest);
        self.fresh_at
    }
}

/// An age in milliseconds, as reported in responses. It is rounded up, because a response could
/// otherwise miss a very recent write that its staleness bound guarantees.
pub fn in_ms(age: Duration) -> u32 {
    u32::try_from(age.as_micros().div_ceil(1000)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(index: u64) -> LogId {
        LogId { term: 1, leader_id: 1, index }
    }

    fn fresh_at(confirmed: &mut ConfirmedRounds, applied: u64, unproven: Option<u64>) -> Option<Moment> {
        confirmed
            .fresh_at(&AppliedMark { index: Some(applied), unproven, ..AppliedMark::default() }, &id(applied))
    }

    #[test]
    fn entries_of_a_deposed_leader_do_not_complete_a_round() {
        for applied in [5, 6] {
            let mut confirmed = ConfirmedRounds::default();
            confirmed.record(LogId { term: 2, ..id(5) }, Moment::now(), None);
            assert_eq!(fresh_at(&mut confirmed, applied, None), None);
        }
    }

    #[test]
    fn age_is_rounded_up() {
        for (us, ms) in [(0, 0), (1, 1), (999, 1), (1000, 1), (1001, 2), (u64::MAX, u32::MAX)] {
            assert_eq!(in_ms(Duration::from_micros(us)), ms);
        }
    }

    #[test]
    fn age_counts_from_the_start_of_the_applied_round() {
        let mut confirmed = ConfirmedRounds::default();
        let start = Moment::now();
        let at = |ms| start + Duration::from_millis(ms);
        assert_eq!(fresh_at(&mut confirmed, 9, None), None, "no round, no age");

        confirmed.record(id(5), at(0), None);
        confirmed.record(id(8), at(10), None);
        assert_eq!(fresh_at(&mut confirmed, 4, None), None);
        assert_eq!(fresh_at(&mut confirmed, 7, None), Some(at(0)));
        assert_eq!(fresh_at(&mut confirmed, 8, None), Some(at(10)));

        confirmed.record(id(8), at(20), None);
        confirmed.record(id(8), at(30), None);
        assert_eq!(
            fresh_at(&mut confirmed, 8, None),
            Some(at(30)),
            "an idle cluster confirms the same index"
        );

        confirmed.record(id(6), at(40), None);
        assert_eq!(fresh_at(&mut confirmed, 8, None), Some(at(40)), "a lower index is reached already");

        confirmed.record(id(9), at(50), None);
        assert_eq!(fresh_at(&mut confirmed, 9, Some(9)), Some(at(40)), "entry 9 had no effect here");
        confirmed.record(id(9), at(60), Some(9));
        assert_eq!(fresh_at(&mut confirmed, 9, Some(9)), Some(at(60)));
    }

    #[test]
    fn lagging_node_keeps_a_bounded_number_of_rounds() {
        let mut confirmed = ConfirmedRounds::default();
        let start = Moment::now();
        let at = |n| start + Duration::from_millis(n);
        for n in 1..=10_000 {
            confirmed.record(id(n), at(n), None);
        }
        assert_eq!(confirmed.pending.len(), MAX_PENDING);

        let applied = MAX_PENDING as u64 / 2;
        assert_eq!(fresh_at(&mut confirmed, applied, None), Some(at(applied)));
        assert_eq!(fresh_at(&mut confirmed, 10_000, None), Some(at(10_000)));
    }
}
