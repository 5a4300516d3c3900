//! Evaluates a command that contains one write or a set of writes: computes the rows to store and the outcome of each write.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{Atomicity, ErrorReason, Rejection, Write, WriteOutcome};
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{WriteSet, WriteSetReply};
use prost::Message;

use super::trail::Trail;
use super::write;
use crate::command::transaction::context::{Applied, CommandContext, WriteContext};
use crate::command::view::{Counters, Decision, Effect, Overlay, Step, Stop, View, decision, next};
use crate::policy::located;
use crate::validate;

/// Decides a single write. A rejected write is reported as the write's outcome. An invalid context rejects the whole command.
pub(crate) fn one<V: View>(
    at: &CommandContext<'_, V>,
    write: &Write,
    trail: &mut Trail,
) -> Step<V, Decision> {
    validate::context_for_write(at.origin.context)?;
    at.origin.permissions.may_apply(write, "")?;
    let (outcome, effects, counters) = single(at, 0, write, trail)?;
    Ok(decision(effects, Reply::Write(outcome), counters))
}

/// Decides a write set. An empty or oversized one is rejected as a whole.
pub(crate) fn several<V: View>(
    at: &CommandContext<'_, V>,
    set: &WriteSet,
    trail: &mut Trail,
) -> Step<V, Decision> {
    validate::context_for_write(at.origin.context)?;
    validate::writes(&set.writes)?;
    for (position, write) in set.writes.iter().enumerate() {
        located(|path| at.origin.permissions.may_apply(write, path), || format!("writes[{position}]"))?;
    }
    let (outcomes, effects, counters) = match Atomicity::try_from(set.atomicity) {
        Ok(Atomicity::Each) => each(at, &set.writes, trail)?,
        Ok(Atomicity::AllOrNothing | Atomicity::Unspecified) => all(at, &set.writes, trail)?,
        Err(_) => return Stop::rejected(ErrorReason::FieldInvalid, "atomicity", api::UNKNOWN_ATOMICITY),
    };
    Ok(decision(effects, Reply::WriteSet(WriteSetReply { outcomes }), counters))
}

type Decided<Outcome> = (Outcome, Vec<Effect>, Counters);

fn single<V: View>(
    at: &CommandContext<'_, V>,
    position: usize,
    write: &Write,
    trail: &mut Trail,
) -> Step<V, Decided<WriteOutcome>> {
    let stamp = at.write_context(position);
    match write::decide(at.view, &stamp, write) {
        Ok(applied) => {
            trail.add(write, &applied);
            let counters = count(at.counters, &applied, stamp.revision);
            Ok((applied.written.into(), applied.effects, counters))
        }
        Err(Stop::Rejected(rejection)) => Ok((rejection.into(), Vec::new(), at.counters)),
        Err(fault) => Err(fault),
    }
}

fn each<V: View>(
    at: &CommandContext<'_, V>,
    writes: &[Write],
    trail: &mut Trail,
) -> Step<V, Decided<Vec<WriteOutcome>>> {
    let (mut overlay, mut counters) = (Overlay::new(at.view), at.counters);
    let (mut outcomes, mut effects) = (Vec::with_capacity(writes.len()), Vec::new());
    let mut bytes = 0;
    for (position, write) in writes.iter().enumerate() {
        if bytes > validate::BATCH_ROW_BYTES {
            outcomes.push(batch_too_large().into());
            continue;
        }
        let now = CommandContext { view: &overlay, counters, origin: at.origin };
        let (outcome, rows, after) = single(&now, position, write, trail)?;
        overlay.apply(&rows);
        bytes += row_bytes(&rows);
        effects.extend(rows);
        outcomes.push(outcome);
        counters = after;
    }
    Ok((outcomes, effects, counters))
}

fn all<V: View>(
    at: &CommandContext<'_, V>,
    writes: &[Write],
    trail: &mut Trail,
) -> Step<V, Decided<Vec<WriteOutcome>>> {
    let (mut overlay, mut counters) = (Overlay::new(at.view), at.counters);
    let mut named = BTreeSet::new();
    let (mut outcomes, mut effects) = (Vec::with_capacity(writes.len()), Vec::new());
    let mut bytes = 0;
    for (position, write) in writes.iter().enumerate() {
        let mut abort = |culprit| {
            trail.abort();
            (WriteOutcome::aborted(writes.len(), position, culprit), Vec::new(), at.counters)
        };
        if bytes > validate::BATCH_ROW_BYTES {
            return Ok(abort(batch_too_large()));
        }
        let stamp = WriteContext { counters, named: Some(&named), ..at.write_context(position) };
        let applied = match write::decide(&overlay, &stamp, write) {
            Ok(applied) => applied,
            Err(Stop::Rejected(culprit)) => return Ok(abort(culprit)),
            Err(fault) => return Err(fault),
        };
        trail.add(write, &applied);
        counters = count(counters, &applied, stamp.revision);
        named.extend(&applied.drafted);
        overlay.apply(&applied.effects);
        bytes += row_bytes(&applied.effects);
        effects.extend(applied.effects);
        outcomes.push(applied.written.into());
    }
    Ok((outcomes, effects, counters))
}

/// The counters after a write.
pub(crate) fn count(counters: Counters, applied: &Applied, revision: u64) -> Counters {
    let mut after = counters;
    if applied.written.changed {
        after.revision = revision;
    }
    if applied.created {
        after.next_person_uid = next(counters.next_person_uid) + 1;
        after.persons += 1;
    }
    after
}

/// Bytes of the records that effects write and move into the history.
fn row_bytes(effects: &[Effect]) -> usize {
    let bytes = |effect: &Effect| match effect {
        Effect::PutPerson { row, previous } => {
            row.encoded_len() + previous.as_deref().map_or(0, Message::encoded_len)
        }
        _ => 0,
    };
    effects.iter().map(bytes).sum()
}

/// The rejection for a batch that produces too many bytes. The output of a command is bounded because a small write to a large
/// record creates a large row on every node.
fn batch_too_large() -> Rejection {
    reject(ErrorReason::TooLarge, "", api::BATCH_CHANGES_TOO_LARGE)
}
