//! Determines which parts of a former member's log are lost. This module is pure.
//!
//! A restore or a recovery records in the lineage what the new cluster lacks (`Fork.audit_gaps`). Those gaps can shrink later: a
//! surviving node rejoins with its log, or another central node turns out to have a longer copy. A query therefore compares them
//! with the records that exist now. The log's last committed checkpoint also proves that records existed, which reveals the loss
//! when a dead node was removed before its last records had been fetched.

use dancu_proto::registry::{AuditGap, Checkpoint};

/// The records of a log that exist.
#[derive(Clone, Copy, Debug, Default)]
pub struct Present {
    /// The position of the first one.
    pub first: u64,
    /// The position after the last one.
    pub size: u64,
    /// The time of the last one, in milliseconds since 1970-01-01T00:00:00Z; 0 if it is unknown.
    pub last_ms: u64,
}

/// The gaps of one log, in the order of their positions: at most one before the present records, and one after them. `recorded`
/// are the log's gaps in the lineage, oldest first.
pub fn remaining(recorded: &[AuditGap], present: Present, committed: Option<&Checkpoint>) -> Vec<AuditGap> {
    let is_before = |gap: &&AuditGap| {
        !gap.open_ended && gap.from_position < present.first && gap.until_position <= present.size
    };
    // A node that wrote records after the recovery has rejoined with its log.
    let is_after = |gap: &&AuditGap| {
        gap.until_position > present.size || (gap.open_ended && present.last_ms < gap.until_ms)
    };
    let signed = committed.map(|checkpoint| AuditGap {
        node_id: checkpoint.node_id,
        until_position: checkpoint.size,
        until_ms: checkpoint.time_ms,
        ..AuditGap::default()
    });
    let mut after: Option<AuditGap> = None;
    for gap in recorded.iter().chain(&signed).filter(is_after) {
        let all = after.get_or_insert_with(|| AuditGap {
            from_position: present.size,
            until_position: present.size,
            from_ms: present.last_ms,
            ..gap.clone()
        });
        if gap.from_position <= present.size {
            // Everything before that time is present.
            all.from_ms = all.from_ms.max(gap.from_ms);
        }
        all.until_position = all.until_position.max(gap.until_position);
        all.until_ms = all.until_ms.max(gap.until_ms).max(all.from_ms);
        all.open_ended |= gap.open_ended;
    }
    recorded.iter().rfind(is_before).cloned().into_iter().chain(after).collect()
}

/// A time by another node's clock, or 0 if it is far in the future. A gap that began then would be missing from today's searches.
pub(crate) fn credible(time_ms: u64, now_ms: u64) -> u64 {
    const TOLERANCE_MS: u64 = 3_600_000;
    if time_ms <= now_ms.saturating_add(TOLERANCE_MS) { time_ms } else { 0 }
}

/// True if a gap may contain records of the period `from_ms..until_ms`. An `until_ms` of 0 means no end.
pub fn overlaps(gap: &AuditGap, from_ms: u64, until_ms: u64) -> bool {
    from_ms <= gap.until_ms && (until_ms == 0 || gap.from_ms < until_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gap(positions: (u64, u64), open_ended: bool, (from_ms, until_ms): (u64, u64)) -> AuditGap {
        let (from_position, until_position) = positions;
        AuditGap {
            node_id: 2,
            from_position,
            until_position,
            open_ended,
            from_ms,
            until_ms,
            ..Default::default()
        }
    }

    fn present(first: u64, size: u64, last_ms: u64) -> Present {
        Present { first, size, last_ms }
    }

    #[test]
    fn lost_end_shrinks_when_records_turn_up() {
        let restored = [gap((10, 12), true, (500, 900))];
        assert_eq!(remaining(&restored, present(0, 10, 100), None), restored);
        assert_eq!(remaining(&restored, present(0, 13, 600), None), [gap((13, 13), true, (600, 900))]);
        // The only complete copy was removed before this node had fetched it.
        assert_eq!(remaining(&restored, present(0, 4, 40), None), [gap((4, 12), true, (40, 900))]);
        // The node rejoined, wrote more records and left.
        assert!(remaining(&restored, present(0, 20, 901), None).is_empty());
    }

    #[test]
    fn committed_checkpoint_reveals_lost_records() {
        let committed = Checkpoint { node_id: 2, size: 15, time_ms: 700, ..Checkpoint::default() };
        let gaps = |recorded: &[AuditGap], size| remaining(recorded, present(0, size, 100), Some(&committed));
        assert_eq!(gaps(&[], 10), [gap((10, 15), false, (100, 700))]);
        assert!(gaps(&[], 15).is_empty());
        assert_eq!(gaps(&[gap((0, 0), true, (0, 900))], 10), [gap((10, 15), true, (100, 900))]);
    }

    #[test]
    fn gaps_of_several_restores_are_reported_once() {
        let (start, end) = (gap((0, 5), false, (0, 50)), gap((10, 10), true, (500, 900)));
        let twice = [start.clone(), end.clone(), start.clone(), gap((10, 12), false, (100, 600))];
        assert_eq!(remaining(&twice, present(5, 10, 100), None), [start, gap((10, 12), true, (500, 900))]);
        // The second restore found the start in another archive.
        assert_eq!(remaining(&twice[..2], present(0, 10, 100), None), [end]);
    }

    #[test]
    fn gap_concerns_only_periods_that_overlap_it() {
        let lost = gap((1, 2), true, (500, 900));
        let periods = [(0, 0), (0, 500), (0, 501), (900, 0), (901, 0), (600, 700)];
        assert_eq!(
            periods.map(|(from, until)| overlaps(&lost, from, until)),
            [true, false, true, true, false, true]
        );
    }
}
