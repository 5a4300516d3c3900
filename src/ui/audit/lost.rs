//! Describes the parts of the audit trail that were lost, for example in a restore, or that a node cannot search now.

use std::collections::BTreeMap;

use dancu_proto::registry::{AuditGap, LogCoverage};

use super::writes::log_name;
use crate::language::localize;
use crate::output::grouped;
use crate::{m, time};

/// Returns one message for all gaps that end at the same time, because one restore leaves a gap in the log of every node.
pub(super) fn remarks(coverage: &[LogCoverage]) -> Vec<String> {
    let mut by_end = BTreeMap::<u64, Vec<&AuditGap>>::new();
    let (unavailable, lost): (Vec<_>, Vec<_>) =
        coverage.iter().flat_map(|of| &of.gaps).partition(|gap| gap.unavailable);
    for gap in lost {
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
    by_end.into_iter().map(remark).chain(unavailable_remark(&unavailable)).collect()
}

fn unavailable_remark(gaps: &[&AuditGap]) -> Option<String> {
    /// The number of parts that are named.
    const SHOWN: usize = 5;
    let part = |gap: &&AuditGap| {
        let log = if gap.name.is_empty() { log_name(gap.node_id) } else { gap.name.clone() };
        let records = format!("{log}/{}..{}", gap.from_position, gap.until_position.saturating_sub(1));
        if gap.until_ms == 0 { records } else { format!("{records} ({})", period(gap.from_ms, gap.until_ms)) }
    };
    let parts: Vec<_> =
        gaps.iter().take(SHOWN).map(part).chain((gaps.len() > SHOWN).then(|| "...".to_owned())).collect();
    let count = gaps
        .iter()
        .map(|gap| gap.until_position.saturating_sub(gap.from_position))
        .fold(0, u64::saturating_add);
    (count > 0).then(|| localize(m::AuditUnavailable { count: grouped(count), parts: parts.join(", ") }))
}

/// Replaces the coverage of a search with that of its next page, but keeps the gaps of the earlier pages.
pub fn next_page(coverage: &mut Vec<LogCoverage>, next: Vec<LogCoverage>) {
    for earlier in std::mem::replace(coverage, next) {
        let Some(of) = coverage.iter_mut().find(|of| of.node_id == earlier.node_id) else { continue };
        // A part that a node is fetching shrinks from page to page.
        for gap in earlier.gaps.into_iter().filter(|gap| gap.unavailable) {
            let contains = |outer: &AuditGap, inner: &AuditGap| {
                outer.from_position <= inner.from_position && inner.until_position <= outer.until_position
            };
            if !of.gaps.iter().any(|later| contains(later, &gap)) {
                of.gaps.retain(|later| !(later.unavailable && contains(&gap, later)));
                of.gaps.push(gap);
            }
        }
    }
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
        let gap = AuditGap {
            node_id,
            name,
            from_position: 5,
            until_position,
            open_ended: true,
            from_ms,
            until_ms,
            unavailable: false,
        };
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

    #[test]
    fn part_that_an_earlier_page_could_not_search_is_still_reported() {
        let page = |from_position| {
            let gap = AuditGap {
                node_id: 4,
                from_position,
                until_position: 900,
                unavailable: true,
                ..AuditGap::default()
            };
            let gaps = (from_position < 900).then_some(gap).into_iter().collect();
            vec![LogCoverage { node_id: 4, asked_at_ms: 1, gaps, ..LogCoverage::default() }]
        };
        let mut coverage = Vec::new();
        for from_position in [100, 500, 900] {
            next_page(&mut coverage, page(from_position));
        }
        assert_eq!(coverage, page(100));
        let said = crate::audit::gaps(&coverage).concat();
        assert!(said.contains("800 audit records") && said.contains("4/100..899"), "{said}");
    }
}
