//! The timestamps that a leader assigns to log entries.
//!
//! The state machine takes the current time only from these timestamps, and that time never
//! decreases. If a leader's clock were a month ahead, all nodes would permanently jump ahead with
//! it. The request ids that deduplicate writes would expire before clients could retry, old record
//! versions would be deleted too early, and people's consents would expire.
//!
//! To prevent this, the leader compares its clock with the median of the voters' clocks, and uses
//! the median if the two are far apart. The voters report their clocks in their responses to
//! `Confirm`, an RPC that they call on each other twice a second.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_runtime::machine::{Moment, now_ms};
use parking_lot::Mutex;

use crate::engine::leader;
use crate::engine::types::Raft;

/// The leader uses its own clock if it is within this distance of the median. The value is larger
/// than the skew between synchronized clocks, and smaller than the shortest request window.
const TOLERANCE_MS: u64 = 10_000;

/// How long a voter's clock reading stays valid. Voters send one twice a second.
const READING_TTL: Duration = Duration::from_secs(10);

/// The voters' clocks, from their responses.
#[derive(Default)]
pub struct Clocks {
    /// Each voter's clock reading, and when it was received.
    readings: Mutex<BTreeMap<u64, (u64, Moment)>>,
    /// True when this node's clock was far off at the last check.
    is_off: AtomicBool,
}

impl Clocks {
    /// Records a voter's clock reading. Earlier versions do not report their clock and send 0.
    pub fn record(&self, voter: u64, clock_ms: u64) {
        let clock_ms = if clock_ms == 0 { now_ms() } else { clock_ms };
        let mut readings = self.readings.lock();
        readings.insert(voter, (clock_ms, Moment::now()));
    }

    /// The timestamp for an entry; `None` until the clocks of a quorum are known.
    pub fn agreed(&self, raft: &Raft) -> Option<u64> {
        let me = raft.node_id();
        let mut readings = self.readings.lock();
        readings.retain(|_, (_, received)| received.elapsed() < READING_TTL);
        if !leader::is_majority(raft, |voter| voter == me || readings.contains_key(voter)) {
            return None;
        }

        let elapsed_ms =
            |received: &Moment| u64::try_from(received.elapsed().as_millis()).unwrap_or(u64::MAX);
        let others = readings
            .values()
            .map(|(clock_ms, received)| clock_ms.saturating_add(elapsed_ms(received)))
            .collect();
        let own = now_ms();
        let agreed = agreed_time(own, others);

        let is_off = agreed != own;
        if self.is_off.swap(is_off, Ordering::Relaxed) != is_off && is_off {
            tracing::warn!(
                own_ms = own,
                agreed_ms = agreed,
                "this node's clock is far from those of the other voters: writes get the voters' median time. Correct the clock"
            );
        }
        Some(agreed)
    }
}

/// The leader's clock, or the median if the leader's clock is far from it. With an even number of
/// clocks the lower median is used, because a log time that stands still for a while does less harm
/// than one that jumps ahead.
fn agreed_time(own: u64, mut clocks: Vec<u64>) -> u64 {
    clocks.push(own);
    clocks.sort_unstable();
    let median = clocks[(clocks.len() - 1) / 2];
    if own.abs_diff(median) > TOLERANCE_MS && !defect::has(Defect::TrustedClock) { median } else { own }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outlying_clock_is_ignored() {
        const NOW: u64 = 1_800_000_000_000;
        const MONTH: u64 = 30 * 86_400_000;
        let cases = [
            ("alone", NOW, vec![], NOW),
            ("all are kept right", NOW, vec![NOW - 900, NOW + 700], NOW),
            ("the leader's is ahead", NOW + MONTH, vec![NOW, NOW + 5], NOW + 5),
            ("the leader's is behind", NOW - MONTH, vec![NOW, NOW + 5], NOW),
            ("another one is ahead", NOW, vec![NOW + MONTH, NOW + 5], NOW),
            ("one of two is ahead", NOW, vec![NOW + MONTH], NOW),
            ("the leader's, of two", NOW + MONTH, vec![NOW], NOW),
            ("two of five", NOW + MONTH, vec![NOW, NOW + 1, NOW + 2, NOW + MONTH], NOW + 2),
        ];
        for (case, own, others, expected) in cases {
            assert_eq!(agreed_time(own, others), expected, "{case}");
        }
    }
}
