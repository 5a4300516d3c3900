//! Adjusts a history of calls so that it can be checked for linearizability across a restore from backup.
//!
//! The restore reports the last revision that it recovered. Any later revision that the old cluster assigned is *lost*. The calls
//! are adjusted as follows:
//!
//! - A call that returned a lost revision is removed from the history. If the call was a write, it counts as a lost write.
//! - A retry of a lost write counts as a new write. If the retry got a conflict, it is removed instead.
//! - A write that is conditional on a lost revision must be rejected. This holds even if a client has since written the same
//!   value that the record had at the lost revision.
//! - All other calls are unchanged.
//!
//! The remaining history must be linearizable: every acknowledged write that was not lost is present, and no lost write
//! reappears.

use std::ops::Range;

use super::history::{Answer, Call, Micros, NEVER, Operation};

/// The history of one record, with the lost revisions separated out.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Restored {
    /// The calls that still count.
    pub kept: Vec<Operation>,
    /// Acknowledged writes that were lost.
    pub lost: Vec<Operation>,
}

/// Splits a history into surviving and lost calls. `future` is the range of lost revisions.
pub fn divide(operations: &[Operation], future: &Range<u64>) -> Restored {
    let mut restored = Restored::default();
    for operation in operations {
        let call = match operation.call {
            Call::Again { revision, .. }
                if future.contains(&revision) && matches!(operation.answer, Answer::Conflict { .. }) =>
            {
                continue;
            }
            Call::Again { value, revision } if future.contains(&revision) => Call::Patch { value },
            Call::PatchIf { value, revision, .. } if future.contains(&revision) => {
                Call::PatchIf { value, revision, found: u64::MAX }
            }
            call => call,
        };
        let wrote = match operation.answer {
            Answer::Wrote { revision } => Some(revision),
            _ => None,
        };
        let shown = [wrote, operation.revision(), operation.registry()];
        if !shown.into_iter().flatten().any(|revision| future.contains(&revision)) {
            restored.kept.push(Operation { call, ..operation.clone() });
        } else if wrote.is_some() && operation.writes().is_some() {
            restored.lost.push(operation.clone());
        }
    }
    restored
}

/// The history up to a point in time, without the responses that arrived later.
pub fn until(operations: &[Operation], end: Micros) -> Vec<Operation> {
    let before = operations.iter().filter(|operation| operation.start < end).cloned();
    before
        .filter_map(|operation| match operation.end {
            answered if answered <= end || answered == NEVER => Some(operation),
            _ => operation.writes().map(|_| Operation { end: NEVER, answer: Answer::Unknown, ..operation }),
        })
        .collect()
}
