//! Formats the audit trail as text and as JSON, for `dancu audit` and the console.

pub mod lost;
pub mod usage;
pub mod words;
pub mod writes;

pub use words::Names;

use dancu_proto::registry::{AccessRecord, ErrorReason, LogCoverage};

use crate::language::{localize, tr};
use crate::{m, time};

/// Returns a message for each node whose audit log was not searched completely, and for the records that were lost.
pub fn gaps(coverage: &[LogCoverage]) -> Vec<String> {
    let behind = coverage.iter().filter(|of| of.held < of.known || of.asked_at_ms == 0);
    let remark = |of: &LogCoverage| {
        if of.writes.is_some() {
            return writes::gap(of);
        }
        let detail = match of.asked_at_ms {
            0 => tr(m::AUDIT_GAP_UNREACHABLE).to_owned(),
            ms => localize(m::AuditGapKnown { count: of.known, time: time::local(ms) }),
        };
        let name = if of.name.is_empty() { of.node_id.to_string() } else { of.name.clone() };
        localize(m::AuditGap { node: name, count: of.held, detail })
    };
    behind.map(remark).chain(lost::remarks(coverage)).collect()
}

/// Returns the reason why an access was rejected, or an empty string if it succeeded.
pub fn reason(record: &AccessRecord) -> &'static str {
    match record.reason() {
        ErrorReason::Unspecified => "",
        reason => dancu_proto::error::reason_name(reason),
    }
}
