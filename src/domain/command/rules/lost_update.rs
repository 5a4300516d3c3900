//! Prevents lost updates when two officers edit the same person. A write is rejected if it would replace a value that changed
//! after the sender read the record.
//!
//! For example, the sender reads a record at revision 12, and someone else changes the name at revision 14. If the sender then
//! changes the name, the write is rejected. If the sender changes only the address, the write is applied.
//!
//! The sender passes the revision that it read in `RequestContext.seen_revision`. The check covers every person that the write
//! changes, but only the fields that it replaces. A person's list of children never causes a conflict, because a birth adds to
//! the list and replaces nothing.
//!
//! An update can also specify `expected_record_revision`, which is a separate check. It protects only one record, and fails if
//! any field of that record has changed.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, Person, Rejection, RelationKind};
use dancu_proto::store::PersonRow;

use crate::command::transaction::drafts::{Draft, Drafts};
use crate::command::view::{Step, Stop, View, revision_of};
use crate::patch::{copy, paths};

/// Fields that events only append to, and that therefore never conflict.
const APPEND_ONLY: [&str; 1] = ["provenance"];

/// Compares the changed drafts with what the sender saw.
pub(crate) fn check<V: View>(people: &Drafts<'_, V>) -> Step<V> {
    let seen = people.stamp.origin.context.seen_revision;
    if seen == 0 || !people.has_current_rules() {
        return Ok(());
    }
    for draft in people.drafts().values() {
        if let Some(field) = conflicting_field(people, draft, seen)? {
            let detail = api::REVISION_FIELD_CHANGED;
            let field = [&draft.path, ".", field].concat();
            return Err(Stop::Rejected(Rejection {
                current_record_revision: draft.before().map_or(0, |before| before.record_revision),
                ..reject(ErrorReason::RevisionConflict, field, detail)
            }));
        }
    }
    Ok(())
}

/// Returns the first field that has changed since revision `seen` and that this write also changes.
fn conflicting_field<V: View>(
    people: &Drafts<'_, V>,
    draft: &Draft,
    seen: u64,
) -> Step<V, Option<&'static str>> {
    let mut row = draft.row.clone();
    // Earlier writes of the same batch are the sender's own.
    let request_id = &people.stamp.origin.context.request_id;
    while let Some(own) = row.clone().filter(|row| {
        revision_of(row) > seen && row.written_by.as_ref().is_some_and(|by| by.request_id == *request_id)
    }) {
        row = people.view.version_before(draft.after.uid, revision_of(&own)).map_err(Stop::View)?;
    }
    let Some(latest) = row.filter(|row| revision_of(row) > seen) else { return Ok(None) };
    // If the person was added later or the history was compacted, there is no earlier version to compare with.
    let then = people.view.version_before(draft.after.uid, seen + 1).map_err(Stop::View)?;
    let read = |row: &PersonRow| people.reworded(row).or_else(|| row.person.clone()).map(without_children);
    let (Some(then), Some(latest)) = (then.and_then(|row| read(&row)), read(&latest)) else {
        return Ok(None);
    };
    let before = without_children(draft.before().cloned().unwrap_or_default());
    let after = without_children(draft.after.clone());
    let mut fields = paths().filter(|path| !path.contains('.') && !APPEND_ONLY.contains(path));
    let differs = |path: &str, one: &Person, other: &Person| {
        let mut copied = one.clone();
        copy(path, &mut copied, other);
        copied != *one
    };
    Ok(fields.find(|path| differs(path, &then, &latest) && differs(path, &before, &after)))
}

fn without_children(mut person: Person) -> Person {
    person.relations.retain(|relation| relation.kind() != RelationKind::Child);
    person
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::event::Event as Life;
    use dancu_proto::registry::person_key::Key;
    use dancu_proto::registry::write::Write as Kind;
    use dancu_proto::registry::write_outcome::Outcome;
    use dancu_proto::registry::{
        Atomicity, Birth, Correction, Gender, PersonName, Provenance, RequestContext, Write, WriteOutcome,
    };
    use dancu_proto::store::command::Op;
    use dancu_proto::store::reply::Reply;
    use dancu_proto::store::{Command, WriteSet};
    use dancu_testkit::fixtures::{context, plain_person};

    use super::*;
    use crate::command::tests::life_events::{event, key, run_as};
    use crate::command::tests::model::Register;
    use crate::command::tests::{applied, create, patch, record, refused};
    use crate::level::HIGHEST;

    fn name(given: &str) -> Option<PersonName> {
        Some(PersonName { family: "Trần".into(), middle: String::new(), given: given.into() })
    }

    fn renamed(given: &str) -> Kind {
        let correction = Correction { person: key(1), birth_name: name(given), ..Correction::default() };
        event(Life::Correction(correction))
    }

    /// The context of another request, whose sender read the registry at this revision.
    fn seeing(seen_revision: u64) -> RequestContext {
        RequestContext { seen_revision, request_id: "r-2".into(), ..context() }
    }

    /// Hoa (1), whose record has revision 1.
    fn hoa() -> Register {
        let mut r = Register::default();
        r.counters.level = HIGHEST;
        applied(&r.write(create(plain_person("Hoa", ""))));
        r
    }

    #[test]
    fn later_value_is_not_replaced_by_somebody_who_did_not_see_it() {
        let mut r = hoa();
        applied(&run_as(&mut r, context(), renamed("Hoà Bình")));
        let outcome = run_as(&mut r, seeing(1), renamed("Hòa"));
        let Some(Outcome::Rejected(why)) = &outcome.outcome else { panic!("refused") };
        assert_eq!(refused(&outcome), (ErrorReason::RevisionConflict, "correction.birth_name"));
        assert_eq!((why.current_record_revision, why.detail.contains("Hoà")), (2, false));
        assert_eq!(record(&r, 1).birth_name, name("Hoà Bình"));
        // No conflict if the value is unchanged, if the sender saw the latest value, or if the sender gives no revision.
        applied(&run_as(&mut r, seeing(1), renamed("Hoà Bình")));
        applied(&run_as(&mut r, seeing(2), renamed("Hòa")));
        applied(&run_as(&mut r, seeing(0), renamed("Hoa")));
        assert_eq!(r.persons[&1].written_by, Some(seeing(0)), "the history does not keep what was seen");
    }

    #[test]
    fn changes_of_other_fields_do_not_conflict() {
        let mut r = hoa();
        let phone = Person { phone_numbers: vec!["0901234567".into()], ..Person::default() };
        applied(&r.write(patch(Key::PersonUid(1), &["phone_numbers"], phone.clone(), 0)));
        applied(&run_as(&mut r, seeing(1), renamed("Hòa")));
        let Write { write: Some(again) } = patch(Key::PersonUid(1), &["phone_numbers"], Person::default(), 0)
        else {
            panic!("a write has a kind")
        };
        let outcome = run_as(&mut r, seeing(1), again);
        assert_eq!(refused(&outcome), (ErrorReason::RevisionConflict, "person.phone_numbers"));
        // Children and sources are added, and never replace others.
        for (n, given) in ["Ba", "Tư"].into_iter().enumerate() {
            let birth_date = Some(crate::date::tests::date(2012 + 2 * n as u32, 0, 0));
            let child = Some(Person { birth_date, gender: Gender::Male.into(), ..plain_person(given, "") });
            let birth = Life::Birth(Birth { child, mother: key(1), ..Birth::default() });
            let source = Some(Provenance { document: format!("GKS {n}"), ..Provenance::default() });
            let Kind::Event(mut birth) = event(birth) else { panic!("an event") };
            birth.source = source;
            applied(&run_as(&mut r, seeing(1), Kind::Event(birth)));
        }
        // In earlier cluster versions all nodes must decide identically, and older builds do not know the field.
        r.counters.level = 1;
        applied(&run_as(&mut r, seeing(1), renamed("Hoa")));
    }

    #[test]
    fn writes_of_one_batch_see_each_other() {
        let mut r = hoa();
        let writes = ["Hòa", "Hoan"].map(|given| Write { write: Some(renamed(given)) }).to_vec();
        let set = WriteSet { writes, atomicity: Atomicity::Each.into() };
        let command = Command { context: Some(seeing(1)), op: Some(Op::WriteSet(set)), ..Command::default() };
        let Ok(decision) = crate::command::decide(&r, r.counters, &command);
        let Some(Reply::WriteSet(reply)) = decision.reply.reply.clone() else { panic!("a set's reply") };
        let outcomes: Vec<WriteOutcome> = reply.outcomes;
        outcomes.iter().for_each(|outcome| assert!(applied(outcome).2));
        r.execute(&decision);
        assert_eq!(record(&r, 1).birth_name, name("Hoan"));
    }
}
