//! Describes the audit trail of a backup, for `dancu backup status`, `dancu backup drill` and `dancu restore`.

use dancu_proto::registry::AuditGap;
use dancu_store::backup::{TrailBacklog, TrailReport};
use dancu_ui::audit::lost;
use dancu_ui::json::whole;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::grouped;
use dancu_ui::time;
use serde_json::{Value, json};

use crate::m;

/// The report with all fields of each gap, including those that are zero.
pub fn as_json(trail: &TrailReport) -> Value {
    let mut value = json!(trail);
    value["in_backup"] = json!(!trail.is_absent());
    value["missing"] = trail.missing.iter().map(whole).collect();
    value
}

/// Says how much the audit trail has.
pub fn summary(trail: &TrailReport) -> String {
    let logs = trail.logs.chunk_by(|one, next| one.node_id == next.node_id).count();
    let (records, logs) = (grouped(trail.records()), logs.to_string());
    match trail.newest_ms {
        _ if trail.is_absent() => tr(m::BACKUP_TRAIL_ABSENT).to_owned(),
        Some(at_ms) => localize(m::BackupTrailSummary { records, logs, time: time::local(at_ms) }),
        None => localize(m::BackupTrailSummaryUndated { records, logs }),
    }
}

/// The problems that `dancu backup status` reports. The audit trail is stale if it is older than `stale_before_ms`.
pub fn complaints(trail: &TrailReport, stale_before_ms: u64) -> Vec<String> {
    let stale = match trail.newest_ms {
        _ if trail.is_absent() => None,
        Some(at_ms) if at_ms >= stale_before_ms => None,
        Some(at_ms) => Some(localize(m::BackupTrailOld { time: time::local(at_ms) })),
        None => Some(tr(m::BACKUP_TRAIL_NEVER_COMPARED).to_owned()),
    };
    let gaps = trail.missing.iter().map(|gap| localize(m::BackupTrailLacks { gap: gap_text(gap) }));
    gaps.chain(stale).collect()
}

/// One line for each node whose newest records have not reached the central nodes.
pub(super) fn backlog_lines(trail: &TrailReport) -> Vec<String> {
    let line = |TrailBacklog { name, records, reached_ms, .. }: &TrailBacklog| match reached_ms {
        Some(at_ms) => {
            localize(m::BackupTrailBacklog { name, count: grouped(*records), time: time::local(*at_ms) })
        }
        None => localize(m::BackupTrailUnreached { name }),
    };
    trail.backlog.iter().map(line).collect()
}

/// The lines that a drill prints.
pub fn drilled_text(trail: &TrailReport) -> String {
    let summary = summary(trail);
    let first = if trail.is_absent() || !trail.problems.is_empty() {
        localize(m::BackupTrailUnverified { summary })
    } else {
        localize(m::BackupTrailVerified { summary })
    };
    [vec![first], backlog_lines(trail), missing_lines(trail)].concat().join("\n")
}

/// The lines that a restore prints, each with its line feed.
pub fn restored_text(trail: &TrailReport) -> String {
    let mut lines = vec![if trail.is_absent() {
        tr(m::RESTORE_TRAIL_ABSENT).to_owned()
    } else {
        localize(m::RestoreTrailRestored { summary: summary(trail) })
    }];
    let unsigned: u64 = trail.logs.iter().map(|log| log.size.saturating_sub(log.signed.max(log.first))).sum();
    if unsigned > 0 {
        lines.push(localize(m::RestoreTrailUnsigned { count: grouped(unsigned) }));
    }
    if trail.deferred > 0 {
        lines.push(localize(m::RestoreTrailDeferred { count: grouped(trail.deferred) }));
    }
    if trail.undone_writes > 0 {
        lines.push(localize(m::RestoreTrailUndone { count: grouped(trail.undone_writes) }));
    }
    lines.extend(missing_lines(trail));
    lines.extend(trail.problems.iter().map(|problem| localize(m::RestoreTrailProblem { problem })));
    lines.join("\n") + "\n"
}

fn missing_lines(trail: &TrailReport) -> Vec<String> {
    let heading = (!trail.missing.is_empty()).then(|| tr(m::RESTORE_TRAIL_MISSING).to_owned());
    heading.into_iter().chain(trail.missing.iter().map(|gap| format!("  {}", gap_text(gap)))).collect()
}

fn gap_text(gap: &AuditGap) -> String {
    let (first, last) = (gap.from_position.to_string(), gap.until_position.saturating_sub(1).to_string());
    let positions = match (gap.from_position < gap.until_position, gap.open_ended) {
        (true, false) => localize(m::BackupTrailPositions { first, last }),
        (true, true) => localize(m::BackupTrailPositionsAndLater { first, last }),
        (false, _) => localize(m::BackupTrailPositionsLater { first }),
    };
    localize(m::BackupTrailGap {
        positions,
        node: lost::node(gap),
        period: lost::period(gap.from_ms, gap.until_ms),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(newest_ms: Option<u64>, missing: Vec<AuditGap>) -> TrailReport {
        let mut report = TrailReport::default();
        (report.newest_ms, report.missing) = (newest_ms, missing);
        report
    }

    #[test]
    fn backup_without_an_audit_trail_says_so_but_is_not_unhealthy() {
        let old = report(None, Vec::new());
        assert!(restored_text(&old).starts_with("THIS BACKUP HOLDS NO AUDIT LOGS"));
        assert!(summary(&old).starts_with("none") && !drilled_text(&old).contains("verified"));
        assert!(complaints(&old, u64::MAX).is_empty());
        assert_eq!(as_json(&old)["in_backup"], false);
    }

    #[test]
    fn missing_records_are_listed_by_node_position_and_time() {
        let gap = |until_position, open_ended| {
            let name = "central-2".to_owned();
            AuditGap {
                node_id: 2,
                name,
                from_position: 0,
                until_position,
                open_ended,
                from_ms: 0,
                until_ms: 9000,
                unavailable: false,
            }
        };
        let trail = report(Some(5000), vec![gap(7, false), gap(7, true), gap(0, true)]);
        let text = restored_text(&trail);
        for positions in ["records 0 to 6", "records 0 to 6 and any later ones", "any records from 0 on"] {
            let line = format!("\n  {positions} of node 2 (central-2), before {}\n", time::local(9000));
            assert!(text.contains(&line), "{text}");
        }
        assert_eq!(as_json(&trail)["missing"][0]["from_position"], 0);
        assert_eq!([5000, 5001].map(|before_ms| complaints(&trail, before_ms).len()), [3, 4]);
    }
}
