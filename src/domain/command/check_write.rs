//! Evaluates a write without applying it.
//!
//! A check runs the code of the write itself and discards the result, so the two cannot disagree. Its reply omits what only an
//! applied write would have: a revision, the uid of a new person, and a generated personal id.

use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{Write, Written};

use super::context::CommandContext;
use super::trail::Trail;
use super::{Decision, Step, View, set};

/// Decides a write, and returns a decision that has no effects and leaves the counters as they are.
pub(super) fn decide<V: View>(at: &CommandContext<'_, V>, write: &Write) -> Step<V, Decision> {
    let mut reply = set::one(at, write, &mut Trail::default())?.reply;
    reply.revision = at.counters.revision;
    for outcome in reply.outcomes_mut() {
        if let Some(Outcome::Written(written)) = &mut outcome.outcome {
            // A write that changes nothing concerns an existing person, whom the audit record must list.
            let person_uid = if written.changed { 0 } else { written.person_uid };
            let unusual = std::mem::take(&mut written.unusual);
            *written = Written { person_uid, changed: written.changed, unusual, ..Written::default() };
        }
    }
    Ok(Decision { effects: Vec::new(), reply, counters: at.counters })
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{ErrorReason, RequestContext};
    use dancu_proto::store::command::Op;
    use dancu_proto::store::{Command, reply};
    use dancu_testkit::events::Events;
    use dancu_testkit::fixtures::context;
    use dancu_testkit::seeds::seed;

    use super::super::model::Register;
    use super::super::random_events::NOW_MS;
    use super::super::{Counters, entropy_bytes};
    use super::*;
    use crate::level::{HIGHEST, STANDING, needed};

    fn decided(register: &Register, context: &RequestContext, op: Op, random: u64) -> Decision {
        let mut command = Command { context: Some(context.clone()), op: Some(op), ..Command::default() };
        command.entropy = random.to_be_bytes().repeat(entropy_bytes(&command) / 8).into();
        let Ok(decision) = super::super::decide(register, register.counters, &command);
        decision
    }

    fn registry_at(level: u32) -> Register {
        Register {
            counters: Counters { time_ms: NOW_MS, level, ..Counters::default() },
            ..Register::default()
        }
    }

    #[test]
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
                    Outcome::Written(Written { person_uid, changed, unusual, new_personal_id, .. }) => {
                        accepted += 1;
                        numbered += usize::from(!new_personal_id.is_empty());
                        let person_uid = if changed { 0 } else { person_uid };
                        Outcome::Written(Written { person_uid, changed, unusual, ..Written::default() })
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
        assert_eq!(needed(&command), STANDING);
        for level in 0..STANDING {
            let decision = decided(&registry_at(level), &context(), Op::CheckWrite(write.clone()), 1);
            let Some(reply::Reply::Rejected(why)) = decision.reply.reply else { panic!("version {level}") };
            assert_eq!((why.reason(), why.field.as_str()), (ErrorReason::FieldInvalid, "op"));
        }
    }
}
