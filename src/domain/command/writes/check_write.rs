//! Evaluates a write without applying it.
//!
//! A check runs the code of the write itself and discards the result, so the two cannot disagree. Its reply omits what only an
//! applied write would have: a revision, the uid of a new person, and a generated personal id.

use dancu_proto::registry::{Person, RecordChange, Write, Written};
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{CheckedWrite, PersonRow};

use super::write;
use crate::command::transaction::context::CommandContext;
use crate::command::transaction::redacted::Redacted;
use crate::command::view::{Decision, Effect, Step, Stop, View, decision};
use crate::policy::outsiders;
use crate::{editions, validate};

/// The most records in a preview.
const PREVIEWED: usize = 32;

/// Decides a write, and returns a decision that has no effects and leaves the counters as they are.
pub(crate) fn decide<V: View>(
    at: &CommandContext<'_, V>,
    write: &Write,
    wants_preview: bool,
) -> Step<V, Decision> {
    let permissions = at.origin.permissions;
    validate::context_for_write(at.origin.context)?;
    permissions.may_do(write, "")?;
    let (written, needs_approval) = match write::decide_or_propose(at.view, &at.write_context(0), write) {
        Ok((applied, needs_approval)) => (applied.written, needs_approval),
        Err(Stop::Rejected(why)) => return Ok(decision(Vec::new(), Reply::Write(why.into()), at.counters)),
        Err(fault) => return Err(fault),
    };
    // A write that changes nothing concerns an existing person, whom the audit record must list.
    let person_uid = if written.changed { 0 } else { written.person_uid };
    let Written { changed, unusual, entry, .. } = written;
    let outcome = Written { person_uid, changed, unusual, entry, ..Written::default() };
    let has_preview = wants_preview && permissions.may_read_whole().is_ok();
    let changes = if has_preview { preview(at, write)? } else { Vec::new() };

    let reply = if needs_approval || !changes.is_empty() {
        Reply::Checked(CheckedWrite { outcome: Some(outcome.into()), needs_approval, changes }.into())
    } else {
        Reply::Write(outcome.into())
    };
    Ok(decision(Vec::new(), reply, at.counters))
}

/// The records that a write would change, as the writer sees them. On a view that is redacted already, the write finds no hidden
/// value to put back.
fn preview<V: View>(at: &CommandContext<'_, V>, write: &Write) -> Step<V, Vec<RecordChange>> {
    let permissions = at.origin.permissions;
    let (applied, _) = write::decide_or_propose(
        &Redacted::new(at.view, permissions, at.counters),
        &at.write_context(0),
        write,
    )?;
    let record = |row: &PersonRow| editions::reworded(row, at.counters.level).or_else(|| row.person.clone());
    let mut changes = Vec::new();
    for effect in &applied.effects {
        let Effect::PutPerson { row, previous } = effect else { continue };
        let (before, Some(mut after)) = (previous.as_deref().and_then(record), record(row)) else { continue };
        let generates_personal_id =
            !after.personal_id.is_empty() && after.personal_id == applied.written.new_personal_id;
        if generates_personal_id {
            after.personal_id.clear();
        }
        if before.as_ref().is_none_or(|before| permissions.covers(before)) {
            let visible = |person: Person| permissions.visible(person);
            changes.push(RecordChange {
                before: before.map(visible),
                after: Some(visible(after)),
                generates_personal_id,
            });
        } else if !outsiders::parties(write).is_empty() {
            // A part of the changes would pass for all of them. Without a preview, clients show the write itself.
            return Ok(Vec::new());
        }
    }
    changes.sort_by_key(|change| change.after.as_ref().is_none_or(|it| it.uid != applied.written.person_uid));
    // A change of the past would look like no change.
    let bare = |it: &Option<Person>| {
        it.clone().map(|it| Person { record_revision: 0, provenance: Vec::new(), ..it })
    };
    let is_of_past =
        outsiders::event_of(write).is_some() && changes.iter().all(|it| bare(&it.before) == bare(&it.after));
    changes.truncate(if is_of_past { 0 } else { PREVIEWED });
    Ok(changes)
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::write_outcome::Outcome;
    use dancu_proto::registry::{ErrorReason, RequestContext};
    use dancu_proto::store::command::Op;
    use dancu_proto::store::{Command, reply};
    use dancu_testkit::events::Events;
    use dancu_testkit::fixtures::context;
    use dancu_testkit::seeds::seed;

    use super::*;
    use crate::command::entropy_bytes;
    use crate::command::tests::model::Register;
    use crate::command::tests::random_events::NOW_MS;
    use crate::command::view::Counters;
    use crate::level::{HIGHEST, VERSION_4, needed};

    fn decided(register: &Register, context: &RequestContext, op: Op, random: u64) -> Decision {
        let mut command = Command { context: Some(context.clone()), op: Some(op), ..Command::default() };
        command.entropy = random.to_be_bytes().repeat(entropy_bytes(&command) / 8).into();
        let Ok(decision) = crate::command::decide(register, register.counters, &command);
        decision
    }

    fn registry_at(level: u32) -> Register {
        Register {
            counters: Counters { time_ms: NOW_MS, level, ..Counters::default() },
            ..Register::default()
        }
    }

    #[test]
    #[ignore = "slow"]
    fn check_agrees_with_the_write_and_changes_nothing() {
        let mut register = registry_at(HIGHEST);
        let confirming = RequestContext { confirmed: Events::confirmed(), ..context() };
        let (mut accepted, mut rejected, mut numbered) = (0, 0, 0);
        for (n, event) in (0..3_000).zip(Events::new(seed())) {
            // The unconfirmed write raises warnings. The confirmed one is applied, as the generator expects.
            for (context, is_applied) in [(&context(), false), (&confirming, true)] {
                // A check and its write get different random bytes.
                let check = decided(&register, context, Op::CheckWrite(event.write.clone()), !n);
                let write = decided(&register, context, Op::Write(event.write.clone()), n);
                assert!(check.effects.is_empty(), "event {n}");
                assert_eq!(check.counters, register.counters, "event {n}");
                assert_eq!(check.reply.revision, register.counters.revision, "event {n}");
                let expected = match write.reply.outcomes()[0].outcome.clone().unwrap() {
                    Outcome::Written(Written {
                        person_uid,
                        changed,
                        unusual,
                        new_personal_id,
                        entry,
                        ..
                    }) => {
                        accepted += 1;
                        numbered += usize::from(!new_personal_id.is_empty());
                        let person_uid = if changed { 0 } else { person_uid };
                        Outcome::Written(Written {
                            person_uid,
                            changed,
                            unusual,
                            entry,
                            ..Written::default()
                        })
                    }
                    Outcome::Rejected(why) => {
                        rejected += 1;
                        assert!(
                            why.person_uid <= register.counters.persons,
                            "event {n} reveals an unused uid"
                        );
                        Outcome::Rejected(why)
                    }
                };
                assert_eq!(check.reply.outcomes()[0].outcome, Some(expected), "event {n}");
                if is_applied {
                    register.execute(&write);
                }
            }
        }
        assert!(accepted > 1_000 && rejected > 100 && numbered > 10, "{accepted} {rejected} {numbered}");
    }

    #[test]
    fn check_is_an_unknown_command_in_earlier_cluster_versions() {
        let write = Events::new(1).next().unwrap().write;
        let command = Command { op: Some(Op::CheckWrite(write.clone())), ..Command::default() };
        assert_eq!(needed(&command), VERSION_4);
        for level in 0..VERSION_4 {
            let decision = decided(&registry_at(level), &context(), Op::CheckWrite(write.clone()), 1);
            let Some(reply::Reply::Rejected(why)) = decision.reply.reply else { panic!("version {level}") };
            assert_eq!((why.reason(), why.field.as_str()), (ErrorReason::FieldInvalid, "op"));
        }
    }
}
