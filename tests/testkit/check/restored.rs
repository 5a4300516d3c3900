//! Adapts a history to a restore from backup. The restore reports the last revision that it recovered. Any later revisions that
//! the old cluster assigned are lost, and the calls are treated as follows:
//!
//! | the call | treatment |
//! |---|---|
//! | returned a lost revision | It is removed. If it was a write, it counts as lost. |
//! | retries a lost write | It counts as a new write. It is removed if it was conditional and got a conflict. |
//! | is conditional on a lost revision | It must be rejected, even if the value of that revision has been written again. |
//! | anything else | It is unchanged. |
//!
//! The remaining history must be linearizable: every other acknowledged write is present, and no lost write reappears.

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
