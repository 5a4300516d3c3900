//! Formats the audit trail as text and as JSON, for `dancu audit` and the console.

pub mod lost;
pub mod usage;
pub mod words;
pub mod writes;

pub use words::Names;

use dancu_proto::registry::{AccessRecord, ErrorReason, LogCoverage};

use crate::language::{localize, tr};
use crate::{m, time};

/// A central node polls every member's log once a second, so a member whose last poll is older than this is not being reached.
const STALE_POLL_MS: u64 = 10_000;

/// Returns a message for each node whose audit log was not searched completely, and for the records that were lost.
pub fn gaps(coverage: &[LogCoverage]) -> Vec<String> {
    // Only members have names. The responding node is one of them, and reports the current time for its own log.
    let is_member = |of: &LogCoverage| of.writes.is_none() && !of.name.is_empty();
    let now_ms = coverage.iter().filter(|of| is_member(of)).map(|of| of.asked_at_ms).max().unwrap_or(0);
    let is_stale = |of: &LogCoverage| is_member(of) && now_ms - of.asked_at_ms > STALE_POLL_MS;
    let behind = coverage.iter().filter(|of| of.held < of.known || of.asked_at_ms == 0 || is_stale(of));
    let remark = |of: &LogCoverage| {
        if of.writes.is_some() {
            return writes::gap(of);
        }
        let detail = match of.asked_at_ms {
            0 => tr(m::AUDIT_GAP_UNREACHABLE).to_owned(),
            ms if is_stale(of) => localize(m::AuditGapStale { time: time::local(ms) }),
            ms => localize(m::AuditGapKnown { count: of.known, time: time::local(ms) }),
        };
        localize(m::AuditGap { node: node(of), count: of.held, detail })
    };
    behind.map(remark).chain(lost::remarks(coverage)).collect()
}

/// Says where the logs start whose oldest records have been deleted, if there are any.
pub fn deleted(coverage: &[LogCoverage]) -> Option<String> {
    let start = |of: &LogCoverage| match of.first_ms {
        0 => format!("{}/{}", node(of), of.first),
        ms => format!("{}/{} ({})", node(of), of.first, time::local(ms)),
    };
    let starts: Vec<_> = coverage.iter().filter(|of| of.first > 0).map(start).collect();
    (!starts.is_empty()).then(|| localize(m::AuditDeleted { starts: starts.join(", ") }))
}

fn node(of: &LogCoverage) -> String {
    if of.name.is_empty() { of.node_id.to_string() } else { of.name.clone() }
}

/// Returns the reason why an access was rejected, or an empty string if it succeeded.
pub fn reason(record: &AccessRecord) -> &'static str {
    match record.reason() {
        ErrorReason::Unspecified => "",
        reason => dancu_proto::error::reason_name(reason),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_says_where_each_shortened_log_starts() {
        let log = |node_id, name: &str, first, first_ms| LogCoverage {
            node_id,
            name: name.to_owned(),
            first,
            first_ms,
            ..LogCoverage::default()
        };
        let coverage = [log(1, "central-1", 0, 0), log(2, "province-1", 700, 9_000), log(3, "", 20, 0)];
        assert_eq!(deleted(&coverage[..1]), None);
        let said = deleted(&coverage).unwrap();
        assert!(said.ends_with(&format!(": province-1/700 ({}), 3/20", time::local(9_000))), "{said}");
    }

    #[test]
    fn search_names_a_member_that_is_no_longer_reached() {
        let log = |name: &str, held, asked_at_ms| LogCoverage {
            name: name.to_owned(),
            held,
            known: 5,
            asked_at_ms,
            ..LogCoverage::default()
        };
        let said = |other| gaps(&[log("central-1", 5, 60_000), other]).concat();
        for held in [5, 3] {
            let said = said(log("province-1", held, 20_000));
            assert!(said.contains("province-1") && said.contains("later accesses are missing"), "{said}");
        }
        assert_eq!(said(log("province-1", 5, 58_000)), "");
        assert_eq!(said(log("", 5, 20_000)), "", "a former member serves no later accesses");
    }
}
