//! Evaluates a write without applying it.
//!
//! A check runs the code of the write itself and discards the result, so the two cannot disagree. Its reply omits what only an
//! applied write would have: a revision, the uid of a new person, and a generated personal id.

use dancu_proto::registry::{Person, RecordChange, Write, Written};
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{CheckedWrite, PersonRow};

use super::context::CommandContext;
use super::veiled::Veiled;
use super::{Decision, Effect, Step, Stop, View, decision, write};
use crate::level::FACTS;
use crate::{editions, validate};

/// The most records in a preview.
const PREVIEWED: usize = 32;

/// Decides a write, and returns a decision that has no effects and leaves the counters as they are.
pub(super) fn decide<V: View>(
    at: &CommandContext<'_, V>,
    write: &Write,
    wants_preview: bool,
) -> Step<V, Decision> {
    let licence = at.origin.licence;
    validate::context_for_write(at.origin.context)?;
    licence.may_do(write, "")?;
    let written = match write::decide(at.view, &at.write_context(0), write) {
        Ok(applied) => applied.written,
        Err(Stop::Rejected(why)) => return Ok(decision(Vec::new(), Reply::Write(why.into()), at.counters)),
        Err(fault) => return Err(fault),
    };
    // A write that changes nothing concerns an existing person, whom the audit record must list.
    let person_uid = if written.changed { 0 } else { written.person_uid };
    let outcome =
        Written { person_uid, changed: written.changed, unusual: written.unusual, ..Written::default() };
    let has_preview = wants_preview && at.counters.level >= FACTS && licence.may_read_whole().is_ok();
    let changes = if has_preview { preview(at, write)? } else { Vec::new() };
    let needs_approval = licence.needs_approval(write);
    let reply = if needs_approval || !changes.is_empty() {
        Reply::Checked(CheckedWrite { outcome: Some(outcome.into()), needs_approval, changes }.into())
    } else {
        Reply::Write(outcome.into())
    };
    Ok(decision(Vec::new(), reply, at.counters))
}

/// The records that a write would change, as the writer sees them. On a view that is veiled already, the write finds no hidden
/// value to put back.
fn preview<V: View>(at: &CommandContext<'_, V>, write: &Write) -> Step<V, Vec<RecordChange>> {
    let licence = at.origin.licence;
    let applied = write::decide(&Veiled::new(at.view, licence, at.counters), &at.write_context(0), write)?;
    let record = |row: &PersonRow| editions::reworded(row, at.counters.level).or_else(|| row.person.clone());
    let mut changes = Vec::new();
    for effect in &applied.effects {
        let Effect::PutPerson { row, previous } = effect else { continue };
        let (before, Some(mut after)) = (previous.as_deref().and_then(record), record(row)) else { continue };
        if after.personal_id == applied.written.new_personal_id {
            after.personal_id.clear();
        }
        if before.as_ref().is_none_or(|before| licence.covers(before)) {
            let visible = |person: Person| licence.visible(person);
            changes.push(RecordChange { before: before.map(visible), after: Some(visible(after)) });
        }
    }
    changes.sort_by_key(|change| change.after.as_ref().is_none_or(|it| it.uid != applied.written.person_uid));
    changes.truncate(PREVIEWED);
    Ok(changes)
}
