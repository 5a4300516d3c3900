//! Replaces a whole record, or only the fields that an update mask lists.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    ErrorReason, Fact, FactKind, MaritalStatus, PatchPerson, Person, Rejection, UpdatePerson, WriteKind,
};
use dancu_proto::store::PersonRow;

use crate::command::rules::{act, aliases, couple, listed, places, protected_fields};
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::consistency::is_same_home;
use crate::fields::RESIDENCE_SINCE;
use crate::{facts, patch};

/// Replaces a whole record.
pub(crate) fn update<V: View>(people: &mut Drafts<'_, V>, update: &UpdatePerson) -> Step<V> {
    let uid = people.name(update.key.as_ref(), "key", "person")?;
    expect_revision(people.get(uid), update.expected_record_revision)?;
    let before = people.row(uid);
    *people.edit(uid) = update.person.clone().unwrap_or_default();
    let refinements = places::align_update(people, uid);

    let record = people.edit(uid);
    settle_move_date(before.as_deref(), record);
    keep(before.as_deref(), record, true)?;
    follow_up(people, uid)?;
    places::refine(people, uid, &refinements);
    Ok(())
}

/// Replaces the fields that the mask names.
pub(crate) fn patch<V: View>(people: &mut Drafts<'_, V>, patch: &PatchPerson) -> Step<V> {
    let uid = people.name(patch.key.as_ref(), "key", "person")?;
    expect_revision(people.get(uid), patch.expected_record_revision)?;
    let before = people.row(uid);
    let paths = patch.update_mask.as_ref().map_or(&[][..], |mask| &mask.paths);
    patch::apply(people.edit(uid), patch.person.as_ref().unwrap_or(&Person::default()), paths);
    let is_listed = people.stamp.origin.context.from_list && people.has_current_rules();
    if is_listed {
        places::keep_current_communes(people, uid);
    }
    let refinements = places::align_update(people, uid);

    let record = people.edit(uid);
    if !paths.iter().any(|path| path == RESIDENCE_SINCE) {
        settle_move_date(before.as_deref(), record);
    }
    keep(before.as_deref(), record, paths.iter().any(|path| protected_fields::may_be_at(path)))?;
    if is_listed {
        listed::check(people, uid)?;
    }
    follow_up(people, uid)?;
    places::refine(people, uid, &refinements);
    Ok(())
}

/// Applies the consequences of a replaced value: a person whose permanent residence is removed leaves the household, and a corrected
/// date of death also dates the end of the spouse's marriage. Rejects a value that denies a recorded event.
fn follow_up<V: View>(people: &mut Drafts<'_, V>, uid: u64) -> Step<V> {
    let Some(row) = people.row(uid).filter(|_| people.has_current_rules()) else { return Ok(()) };
    check_recorded_acts(people, uid, &row.facts)?;
    let (Some(before), after) = (&row.person, people.edit(uid)) else { return Ok(()) };
    let is_by = |it: &Fact, write| facts::write_of(it) == write;
    let has_married =
        facts::valid(&row.facts, FactKind::Marriage).any(|(_, it)| is_by(it, WriteKind::Marriage));
    if has_married
        && before.marital_status != after.marital_status
        && after.marital_status() == MaritalStatus::NeverMarried
    {
        return Stop::rejected(
            ErrorReason::EventConflict,
            "person.marital_status",
            api::RECORD_CONTRADICTS_EVENT,
        );
    }
    let nationality = facts::last(&row.facts, FactKind::Nationality).map(|it| &row.facts[it]);
    if before.nationalities != after.nationalities
        && nationality.is_some_and(|it| is_by(it, WriteKind::NationalityChange))
    {
        return Stop::rejected(
            ErrorReason::EventConflict,
            "person.nationalities",
            api::RECORD_CONTRADICTS_EVENT,
        );
    }
    let is_homeless = before.permanent_residence.is_some() && after.permanent_residence.is_none();
    if is_homeless && before.residence_file_no == after.residence_file_no {
        (after.residence_file_no, after.household_role) = Default::default();
    }
    let is_redated = before.is_dead() && after.is_dead() && before.physical_status != after.physical_status;
    if before.permanent_residence != after.permanent_residence {
        observe_home(people, uid, &row.facts);
    }
    if is_redated {
        couple::settle_death(people, uid, "person.physical_status")?;
    }
    Ok(())
}

/// Checks what an update does to the stored facts that events have recorded.
fn check_recorded_acts<V: View>(people: &mut Drafts<'_, V>, uid: u64, stored: &[Fact]) -> Step<V> {
    if stored.is_empty() {
        return Ok(());
    }
    let draft = &people.drafts()[&uid];
    let changes_marriage = draft.before().is_some_and(|it| {
        (&it.relations, it.marital_status) != (&draft.after.relations, draft.after.marital_status)
    });
    if people.may_undo && !changes_marriage {
        return Ok(());
    }
    let all = people.facts(uid);
    for old in stored.iter().filter(|it| matches!(facts::write_of(it), WriteKind::Marriage | WriteKind::Move))
    {
        let Some(new) = all.iter().find(|it| (it.kind, it.number) == (old.kind, old.number)) else {
            continue;
        };
        if old.relative.is_some() && new.relative.is_none() {
            return Stop::rejected(
                ErrorReason::EventConflict,
                "person.relations",
                api::RECORD_CONTRADICTS_EVENT,
            );
        }
        if (old.since, &old.relative, &old.ends) != (new.since, &new.relative, &new.ends) {
            act::may_correct(people, old.recorded.as_ref())?;
        }
    }
    Ok(())
}

/// Compares a new permanent residence with the stored facts, which may date it.
fn observe_home<V: View>(people: &mut Drafts<'_, V>, uid: u64, stored: &[Fact]) {
    let person = people.get(uid);
    let Some(home) = &person.permanent_residence else { return };
    let is_dated = person.permanent_residence_since.is_some();
    let is_known = stored
        .iter()
        .any(|it| it.since.is_some() && it.address.as_ref().is_some_and(|it| is_same_home(it, home)));
    if is_dated || is_known {
        people.set_facts(uid, people.facts(uid));
    }
}

/// Keeps the date of the last move while the home stays the same, and drops it when the home changes without a new date. A client
/// that does not know the field either omits it or sends it back unchanged.
fn settle_move_date(before: Option<&PersonRow>, after: &mut Person) {
    let Some(before) = before.and_then(|row| row.person.as_ref()) else { return };
    let Some(held) = before.permanent_residence_since else { return };
    if after.permanent_residence_since.is_none_or(|sent| sent == held) {
        let homes = before.permanent_residence.as_ref().zip(after.permanent_residence.as_ref());
        let stays = homes.is_some_and(|(before, after)| is_same_home(before, after));
        after.permanent_residence_since = stays.then_some(held);
    }
}

/// Keeps the protected fields of a record that a caller replaces. They are compared only if the caller may have changed them.
fn keep(before: Option<&PersonRow>, after: &mut Person, may_differ: bool) -> Result<(), Rejection> {
    let Some(before) = before.and_then(|row| row.person.as_ref()) else { return Ok(()) };
    if may_differ {
        protected_fields::keep(before, after)?;
    } else {
        protected_fields::default_physical_status(Some(before), after)?;
    }
    aliases::keep_cancelled_ids(before, after)
}

fn expect_revision(person: &Person, expected: u64) -> Result<(), Rejection> {
    if expected == 0 || expected == person.record_revision {
        return Ok(());
    }
    let detail = api::REVISION_OUTDATED;
    Err(Rejection {
        current_record_revision: person.record_revision,
        ..reject(ErrorReason::RevisionConflict, "expected_record_revision", detail)
    })
}
