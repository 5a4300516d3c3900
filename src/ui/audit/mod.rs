//! Formats the audit trail as text and as JSON, for `dancu audit` and the console.

pub mod usage;
pub mod words;

pub use words::Names;

use dancu_proto::registry::{AccessRecord, ErrorReason, LogCoverage};

use crate::language::{fill, tr};
use crate::time;

/// Returns a message for each node whose audit log was not searched completely.
pub fn gaps(coverage: &[LogCoverage]) -> Vec<String> {
    let behind = coverage.iter().filter(|of| of.held < of.known || of.asked_at_ms == 0);
    let remark = |of: &LogCoverage| {
        let when = match of.asked_at_ms {
            0 => tr("it was not reached").to_owned(),
            ms => fill("it had {} at {}", &[&of.known, &time::local(ms)]),
        };
        let name = if of.name.is_empty() { of.node_id.to_string() } else { of.name.clone() };
        fill("of node {} only the first {} records were searched: {}", &[&name, &of.held, &when])
    };
    behind.map(remark).collect()
}

/// Returns the reason why an access was rejected, or an empty string if it succeeded.
pub fn reason(record: &AccessRecord) -> &'static str {
    match record.reason() {
        ErrorReason::Unspecified => "",
        reason => dancu_proto::error::reason_name(reason),
    }
}
