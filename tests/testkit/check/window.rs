//! Truncates a record's history of calls once it has passed the linearizability check, so that a run of several hours needs no
//! more memory than a run of minutes. Only the few calls that a later response could contradict are kept.
//!
//! A record's history is cut at a quiescent point, which must meet two conditions. First, all calls on the record have ended,
//! except for writes with an unknown outcome. Second, the last response contained both the record's newest revision and the value
//! at that revision.
//!
//! After the cut, clients only make linearizable reads of the record and retry acknowledged writes. A retry needs no history,
//! because it is checked only against the revision that the original write returned. To check the reads, the following are kept:
//!
//! * The newest revision and its value, represented as a write that ends at the cut.
//! * Each write with an unknown outcome that can still take effect. Such a write can take effect only if no client has seen its
//!   value yet. A conditional write must also expect the newest revision.
//!
//! In one case, a history is not cut even at a quiescent point. A conflict or a failed verification returns a revision without
//! its value, and a write with an unknown outcome may have created that revision. The `search` checker, which looks for a valid
//! order of the calls, then needs the whole history to infer that the write took effect.
//!
//! Truncation hides no violation: a later read that contradicts the whole history also contradicts the kept calls. For each
//! possible result of such a read, the table shows what the checkers report with and without truncation. "Stuck" means that
//! `search` finds no linearization, and the names in backticks are rules of the `versions` checker.
//!
//! | A later read returns | With the whole history | With the kept calls |
//! |---|---|---|
//! | An older revision, or no record | `stale`, stuck | `stale`, stuck |
//! | The newest revision, with another value | `two-values` | `two-values` |
//! | A newer revision, with an earlier value | `two-revisions` | `two-revisions`, `never-written` |
//! | A newer revision, with a value that was rejected or never written | `never-written` | `never-written` |
//! | A newer revision, with the value of a write that was conditional on an outdated revision | Stuck | `never-written` |
//! | A newer revision, with the value of a write whose outcome is unknown | No violation | No violation |
//!
//! A test compares the two results for every revision and value that a read could return.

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
