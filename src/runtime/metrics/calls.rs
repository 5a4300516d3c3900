//! The total numbers of client calls, as shown in a node's status. The Prometheus metrics count the same calls, but broken down
//! by method and status code.

use prometheus_client::metrics::counter::Counter;

use crate::machine::now_ms;

/// What a call does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallKind {
    /// Verifies claims.
    Verification,
    /// Any other read of personal data.
    Read,
    /// Writes personal data.
    Write,
    /// Concerns the cluster, or no particular person.
    Other,
}

/// The totals since the start of the node.
#[derive(Debug, Default)]
pub struct CallTotals {
    /// Start of the node, in milliseconds since 1970.
    pub since_ms: u64,
    /// Verifications served.
    pub verifications: Counter,
    /// Other reads served.
    pub reads: Counter,
    /// Writes served.
    pub writes: Counter,
    /// Calls denied for lack of permission.
    pub refused: Counter,
    /// Calls that the node could not serve.
    pub failed: Counter,
}

impl CallTotals {
    /// Totals at zero.
    pub(super) fn new() -> Self {
        Self { since_ms: now_ms(), ..Self::default() }
    }

    /// Counts a call that ended with `code`. A client error, such as an unknown person, counts as served.
    pub(super) fn count(&self, kind: CallKind, code: &str) {
        let total = match (code, kind) {
            // The caller disconnected.
            ("CANCELLED", _) => return,
            ("PERMISSION_DENIED" | "UNAUTHENTICATED", _) => &self.refused,
            (
                "UNAVAILABLE" | "DEADLINE_EXCEEDED" | "RESOURCE_EXHAUSTED" | "INTERNAL" | "UNKNOWN"
                | "DATA_LOSS",
                _,
            ) => &self.failed,
            (_, CallKind::Verification) => &self.verifications,
            (_, CallKind::Read) => &self.reads,
            (_, CallKind::Write) => &self.writes,
            (_, CallKind::Other) => return,
        };
        total.inc();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_are_counted_by_kind_and_outcome() {
        let totals = CallTotals::new();
        for (kind, code) in [
            (CallKind::Verification, "OK"),
            (CallKind::Verification, "NOT_FOUND"),
            (CallKind::Verification, "CANCELLED"),
            (CallKind::Verification, "PERMISSION_DENIED"),
            (CallKind::Read, "OK"),
            (CallKind::Write, "UNAVAILABLE"),
            (CallKind::Write, "ABORTED"),
            (CallKind::Other, "OK"),
            (CallKind::Other, "PERMISSION_DENIED"),
        ] {
            totals.count(kind, code);
        }
        let CallTotals { verifications, reads, writes, refused, failed, .. } = &totals;
        let counted = [verifications, reads, writes, refused, failed].map(Counter::get);
        assert_eq!(counted, [2, 1, 1, 2, 1]);
    }
}
