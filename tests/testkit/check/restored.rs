//! The history of a register that was restored from a backup. The restore names the last revision that came back; revisions that
//! the lost cluster gave out after it are a future that never was.
//!
//! | the call | afterwards |
//! |---|---|
//! | returned a revision of the lost future | left out; if it was a write, it is lost |
//! | repeats a lost write | a new write; left out if that was refused, because it changed the record only at a certain revision |
//! | changes the record only at a lost revision | can only be refused, also if the value of that revision was written again |
//! | anything else | as it was |
//!
//! What is left must be the history of a single register: each other acknowledged write is there, and nothing lost comes back.

use std::ops::Range;

use super::history::{Answer, Call, Micros, NEVER, Operation};

/// The history of one record without the lost future.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Restored {
    /// The calls that still count.
    pub kept: Vec<Operation>,
    /// Acknowledged writes that were lost.
    pub lost: Vec<Operation>,
}

/// Divides a history by the revisions that were lost.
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

/// The history up to an instant, without the answers that came later.
pub fn until(operations: &[Operation], end: Micros) -> Vec<Operation> {
    let before = operations.iter().filter(|operation| operation.start < end).cloned();
    before
        .filter_map(|operation| match operation.end {
            answered if answered <= end || answered == NEVER => Some(operation),
            _ => operation.writes().map(|_| Operation { end: NEVER, answer: Answer::Unknown, ..operation }),
        })
        .collect()
}
