//! Lets the followers replace a leader that serves them badly, but cannot see that it should yield.
//!
//! A leader yields only if it hears from a quorum that could replace it (see `stall`). Suppose that
//! it does not hear from one follower, and that the other cannot call it, or receives its entries too
//! slowly for any commit. The leader cannot know that the two could do better. As long as its
//! heartbeats reach either of them, they elect nobody else.
//!
//! The followers can know. A leader *fails* a voter while it does not respond to that voter, or
//! reports that its writes are stalled. If the voters other than the leader form a working quorum,
//! the voter then *withdraws*:
//!
//! - after the stall limit, if another voter has asked it for a pre-vote, and
//! - otherwise after twice that time, so that a leader that can yield does so first.
//!
//! It drops that leader's requests for three election timeouts. Its lease then expires and it asks
//! for pre-votes, which makes the other failed voters withdraw too. A voter that the leader serves
//! well never does, so one voter's broken link causes no election.
//!
//! Withdrawals back off as a leader's yields do. Dropping requests affects only timing, never safety.

use std::time::Duration;

use dancu_proto::cluster::StallCause;
use tokio::time::Instant;

use super::stall::{Backoff, Wait};

/// A term, and the id of a leader in it.
pub(crate) type Leadership = (u64, u64);

/// What a node has observed since the previous check.
#[derive(Clone, Copy)]
pub(super) struct Observation {
    /// The current leader, if this node is a voter that follows one.
    pub leader: Option<Leadership>,
    pub is_leader_silent: bool,
    /// How long the leader's writes have been stalled, by its last response.
    pub reported_wait: Duration,
    pub was_asked_for_pre_vote: bool,
    /// True if the voters other than the leader form a quorum that responds and is not stalled.
    pub has_working_quorum: bool,
}

#[derive(Default)]
pub(super) struct Withdrawal {
    silence: Wait,
    /// How long there has been a working quorum.
    quorum: Wait,
    /// True if a pre-vote was requested during this failure, and since the last withdrawal began.
    has_candidate: bool,
    backoff: Backoff,
}

impl Withdrawal {
    /// Returns the leader to withdraw from and until when, if a withdrawal is due.
    pub(super) fn check(
        &mut self,
        observed: Observation,
        limit: Duration,
        election_timeout: Duration,
    ) -> Option<(Leadership, Instant)> {
        let silence = self.silence.check(observed.leader.filter(|_| observed.is_leader_silent));
        let failed_for = silence.max(observed.reported_wait);
        self.has_candidate = !failed_for.is_zero() && (self.has_candidate || observed.was_asked_for_pre_vote);

        // Voters that have only just recovered may themselves have caused the reported wait.
        let quorum_for = self.quorum.check(observed.has_working_quorum.then_some((0, 0)));
        let leadership @ (term, _) = observed.leader.filter(|_| quorum_for >= limit / 2)?;

        let (cause, limit) = if self.has_candidate {
            (StallCause::Leader, limit)
        } else if silence == failed_for {
            (StallCause::Leader, 2 * limit)
        } else {
            // All links may be slow, so this limit also grows from one leader to the next.
            (StallCause::Commit, 2 * limit)
        };
        if !self.backoff.is_due(term, cause, failed_for, limit) {
            return None;
        }

        let until = Instant::now() + 3 * election_timeout;
        self.backoff.record(term, cause, until);
        self.has_candidate = false;
        Some((leadership, until))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::stall::TICK;

    const SERVED: Observation = Observation {
        leader: Some((3, 1)),
        is_leader_silent: false,
        reported_wait: Duration::ZERO,
        was_asked_for_pre_vote: false,
        has_working_quorum: true,
    };
    const ALONE: Observation = Observation { is_leader_silent: true, ..SERVED };
    const STRANDED: Observation = Observation { was_asked_for_pre_vote: true, ..ALONE };

    /// The checks of 25 seconds at which a withdrawal begins. The stall limit is 8 checks.
    async fn withdrawals(observe: impl Fn(u32) -> Observation) -> Vec<u32> {
        let mut withdrawal = Withdrawal::default();
        let mut begun = Vec::new();
        for tick in 0..100 {
            begun.extend(withdrawal.check(observe(tick), 8 * TICK, 4 * TICK).map(|_| tick));
            tokio::time::advance(TICK).await;
        }
        begun
    }

    #[tokio::test(start_paused = true)]
    async fn follower_withdraws_after_the_limit_and_then_backs_off() {
        assert_eq!(withdrawals(|_| STRANDED).await, [8, 36, 80]);
        assert_eq!(withdrawals(|_| ALONE).await, [16, 60]);
    }

    #[tokio::test(start_paused = true)]
    async fn limit_for_stalled_writes_doubles_from_leader_to_leader() {
        let stalled = |tick| Observation {
            leader: Some((u64::from(tick / 40), 1)),
            reported_wait: TICK * (tick % 40),
            ..SERVED
        };
        assert_eq!(withdrawals(stalled).await, [16, 40 + 32]);
    }

    #[tokio::test(start_paused = true)]
    async fn follower_stays_unless_the_leader_fails_it_and_could_be_replaced() {
        assert!(withdrawals(|_| Observation { was_asked_for_pre_vote: true, ..SERVED }).await.is_empty());
        assert!(withdrawals(|_| Observation { has_working_quorum: false, ..STRANDED }).await.is_empty());

        let flickering = |tick| Observation { has_working_quorum: tick % 8 < 4, ..STRANDED };
        assert!(withdrawals(flickering).await.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn silence_and_candidates_from_before_an_election_do_not_count() {
        let after_election = |tick| match tick {
            ..7 => STRANDED,
            _ => Observation { leader: Some((4, 2)), ..ALONE },
        };
        assert_eq!(withdrawals(after_election).await[0], 7 + 16);
    }
}
