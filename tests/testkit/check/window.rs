//! Truncates a checked history to the few calls that a later answer can contradict. So a run of hours needs no more
//! memory than one of minutes.
//!
//! A record's history is cut at a quiet point: all its calls have ended, except for writes without an answer, and the
//! last answer had the newest revision with its value. After the cut the record is only read linearizably, and
//! acknowledged writes are repeated, for which only their own two revisions are compared. These calls are kept:
//!
//! ```text
//! the newest revision with its value, as the write that made it, ended at the cut
//! each write without an answer that can still take effect: never seen so far, and if conditional, on the newest revision
//! ```
//!
//! The history is not cut if a revision was returned without its value, by a conflict or a failed verification, and a
//! write without an answer may have created it. The search on the whole history could infer that this write took
//! effect, but not from the kept calls.
//!
//! No violation is missed. A later read that contradicts the whole history also contradicts the kept calls:
//!
//! | a later read returns | result with the whole history | result with the kept calls |
//! |---|---|---|
//! | an older revision, or no record | stale, stuck | stale, stuck |
//! | the newest revision with another value | two-values | two-values |
//! | a newer revision with an earlier value | two-revisions | two-revisions, never-written |
//! | a newer revision with the value of a rejected write, or with an unwritten value | never-written | never-written |
//! | a newer revision with a conditional write on an older one | stuck | never-written |
//! | a newer revision with the value of a write without an answer | correct | correct |
//!
//! A test compares both results for every revision and value that a read could return.

use std::collections::{BTreeMap, BTreeSet};

use super::history::{Answer, Call, Operation};
use super::versions::shown;

/// The calls to keep of a checked history. `None` if it cannot be cut: there is no record yet, the value of the newest
/// revision is unknown, or that of an earlier revision which a write without an answer may have created.
pub fn keep(operations: &[Operation]) -> Option<Vec<Operation>> {
    let values: BTreeMap<u64, u64> = operations.iter().filter_map(shown).collect();
    let (newest, value) = values.last_key_value().map(|(revision, value)| (*revision, *value))?;
    let ended = operations.iter().filter(|one| one.answer != Answer::Unknown);
    let last = ended.clone().max_by_key(|one| one.end)?;
    let found =
        ended.filter(|one| matches!(one.answer, Answer::Wrote { .. })).filter_map(|one| match one.call {
            Call::PatchIf { found, .. } => Some(found),
            _ => None,
        });
    let seen: BTreeSet<u64> = values.values().copied().chain(found).collect();
    let may_come = |one: &&Operation| match one.call {
        Call::Patch { value } => !seen.contains(&value),
        Call::PatchIf { value, revision, .. } => !seen.contains(&value) && revision == newest,
        _ => false,
    };
    let open: Vec<&Operation> =
        operations.iter().filter(|one| one.answer == Answer::Unknown).filter(may_come).collect();
    let unseen = |revision: u64| revision > newest || (!open.is_empty() && !values.contains_key(&revision));
    if operations.iter().filter_map(Operation::revision).any(|revision| revision > 0 && unseen(revision)) {
        return None;
    }
    let writer = Operation {
        start: last.end,
        call: Call::Create { value },
        answer: Answer::Wrote { revision: newest },
        ..last.clone()
    };
    Some(std::iter::once(&writer).chain(open).cloned().collect())
}
