//! Lets a follower withdraw from a leader that it cannot call.
//!
//! A leader yields only if it hears from a quorum that could replace it (see `stall`). Suppose that
//! it reaches one follower, which cannot call it back, and does not reach the other. The leader
//! cannot know that the two could do better. Its heartbeats make the first follower reject the
//! second one's pre-votes, so neither can ever forward a write.
//!
//! A follower therefore *withdraws* if all of these hold:
//!
//! - The leader has not responded to it for the stall limit.
//! - Another voter has asked it for a pre-vote in that time.
//! - It reaches a quorum.
//!
//! It then drops that leader's requests for three election timeouts, which lets the lease expire and
//! the candidate try again. If no successor is elected, it backs off as a yielding leader does.
//! Dropping requests affects only timing, never safety.

use std::time::Duration;

use dancu_proto::cluster::StallCause;
use tokio::time::Instant;

use super::stall::{Backoff, Wait};

/// A term, and the id of a leader in it.
pub(crate) type Leadership = (u64, u64);

/// What a follower has observed since the previous check.
#[derive(Clone, Copy)]
pub(super) struct Observation {
    /// The current leader, unless it has responded.
    pub silent_leader: Option<Leadership>,
    pub was_asked_for_pre_vote: bool,
    pub reaches_quorum: bool,
}

#[derive(Default)]
pub(super) struct Withdrawal {
    silence: Wait,
    /// True if a pre-vote was requested during this silence, and since the last withdrawal began.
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
        let silence = self.silence.check(observed.silent_leader);
        self.has_candidate = !silence.is_zero() && (self.has_candidate || observed.was_asked_for_pre_vote);

        let leadership @ (term, _) = observed.silent_leader?;
        let is_due = self.backoff.is_due(term, StallCause::Leader, silence, limit);
        if !(is_due && self.has_candidate && observed.reaches_quorum) {
            return None;
        }

        let until = Instant::now() + 3 * election_timeout;
        self.backoff.record(term, StallCause::Leader, until);
        self.has_candidate = false;
        Some((leadership, until))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::stall::TICK;

    const STRANDED: Observation =
        Observation { silent_leader: Some((3, 1)), was_asked_for_pre_vote: true, reaches_quorum: true };

    /// The checks of 25 seconds at which a withdrawal begins.
    async fn withdrawals(observe: impl Fn(u64) -> Observation) -> Vec<u64> {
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
    }

    #[tokio::test(start_paused = true)]
    async fn follower_stays_unless_a_quorum_may_want_another_leader() {
        assert!(withdrawals(|_| Observation { reaches_quorum: false, ..STRANDED }).await.is_empty());
        assert!(withdrawals(|_| Observation { was_asked_for_pre_vote: false, ..STRANDED }).await.is_empty());

        // Neither the silence of the previous leader nor the election of this one counts.
        let after_election = |tick| match tick {
            ..7 => STRANDED,
            _ => Observation { silent_leader: Some((4, 2)), was_asked_for_pre_vote: false, ..STRANDED },
        };
        assert!(withdrawals(after_election).await.is_empty());
    }
}
