//! Truncates a checked history to the few calls that a later response could contradict, so that a run of several hours needs no
//! more memory than a run of minutes.
//!
//! A record's history is cut at a quiescent point: all its calls have ended, except for writes with an unknown outcome, and the
//! last response contained the newest revision and its value. After the cut, the only calls on the record are linearizable reads
//! and retries of acknowledged writes. A retry is checked only against its own original revision. These calls are kept:
//!
//! * The newest revision and its value, represented as a write that ends at the cut.
//! * Each write with an unknown outcome that can still take effect: its value has not been seen and, if it is conditional, it
//!   expects the newest revision.
//!
//! The history is not cut if a conflict or a failed verification returned a revision without its value, and a write with an
//! unknown outcome may have created that revision. From the whole history the search could infer that the write took effect, but
//! from the kept calls it could not.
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
//! | a newer revision with the value of a write whose outcome is unknown | correct | correct |
//!
//! A test compares both results for every revision and value that a read could return.

use std::collections::{BTreeMap, BTreeSet};

use super::history::{Answer, Call, Operation};
use super::versions::shown;

/// The calls to keep from a checked history. Returns `None` if the history cannot be cut: the record does not exist yet, or the
/// value is unknown either for the newest revision or for an earlier one that a write with an unknown outcome may have created.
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
