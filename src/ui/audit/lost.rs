//! Describes the parts of the audit trail that were lost, for example in a restore.

use std::collections::BTreeMap;

use dancu_proto::registry::{AuditGap, LogCoverage};

use crate::language::localize;
use crate::output::grouped;
use crate::{m, time};

/// Returns one message for all gaps that end at the same time, because one restore leaves a gap in the log of every node.
pub(super) fn remarks(coverage: &[LogCoverage]) -> Vec<String> {
    let mut by_end = BTreeMap::<u64, Vec<&AuditGap>>::new();
    for gap in coverage.iter().flat_map(|of| &of.gaps) {
        by_end.entry(gap.until_ms).or_default().push(gap);
    }
    let remark = |(until_ms, gaps): (u64, Vec<&AuditGap>)| {
        let nodes = gaps.iter().map(|gap| node(gap)).collect::<Vec<_>>().join(", ");
        let period = period(gaps.iter().map(|gap| gap.from_ms).min().unwrap_or(0), until_ms);
        let counts = gaps.iter().map(|gap| gap.until_position.saturating_sub(gap.from_position));
        match counts.fold(0, u64::saturating_add) {
            0 => localize(m::AuditLostPossible { nodes, period }),
            count => localize(m::AuditLostKnown { nodes, period, count: grouped(count) }),
        }
    };
    by_end.into_iter().map(remark).collect()
}

/// Names the node whose log has the gap.
pub fn node(gap: &AuditGap) -> String {
    let id = gap.node_id.to_string();
    match gap.name.as_str() {
        "" => localize(m::AuditLostNode { id }),
        name => localize(m::AuditLostNamedNode { id, name }),
    }
}

/// Describes the period of a gap. A `from_ms` of 0 means that its start is unknown.
pub fn period(from_ms: u64, until_ms: u64) -> String {
    let until = time::local(until_ms);
    match from_ms {
        0 => localize(m::AuditLostBefore { until }),
        from_ms => localize(m::AuditLostBetween { from: time::local(from_ms), until }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lost(node_id: u64, name: &str, records: u64, (from_ms, until_ms): (u64, u64)) -> LogCoverage {
        let (name, until_position) = (name.to_owned(), 5 + records);
        let gap =
            AuditGap { node_id, name, from_position: 5, until_position, open_ended: true, from_ms, until_ms };
        LogCoverage { node_id, held: 5, known: 5, asked_at_ms: 1, gaps: vec![gap], ..LogCoverage::default() }
    }

    #[test]
    fn search_reports_each_restore_once() {
        let coverage = [
            lost(1, "central-1", 2, (7000, 9000)),
            lost(2, "", 3, (4000, 9000)),
            lost(4, "", 0, (0, 20_000)),
        ];
        let [first, second] = <[String; 2]>::try_from(crate::audit::gaps(&coverage)).unwrap();
        let between = format!("between {} and {}", time::local(4000), time::local(9000));
        assert!(first.contains(&format!("node 1 (central-1), node 2 {between}; at least 5 ")), "{first}");
        assert!(second.contains("may lack records of node 4 before"), "{second}");
        assert!(first.contains("former uid") && second.contains("former uid"));
    }
}
