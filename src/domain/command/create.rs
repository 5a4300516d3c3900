//! Adds a person.
//!
//! An import may add people who are already registered. A personal id identifies them. Without one, name, birth date
//! and gender do, which two people may share: an existing record with otherwise equal content is taken for the same
//! person; with different content the write is rejected, because only the sender can decide.

use std::sync::Arc;

use dancu_proto::registry::{CreatePerson, ErrorReason, Person};
use dancu_proto::store::{PersonRow, PersonalIdRow};

use super::aliases::name_of;
use super::drafts::Drafts;
use super::identity::may_be_one;
use super::{Step, Stop, View, protected_fields, revision_of};
use crate::level::CHANGES;

/// The most namesakes (same name and birth date) that are compared with a new person who has no personal id.
const NAMESAKES: usize = 100;
/// The same limit for a new person with a personal id. Thousands may share a name and a year of birth, and nearly all
/// of them have ids too.
const NUMBERED_NAMESAKES: usize = 10;

/// The most versions of a record that are read to learn whether one agency wrote all of them.
const OWN_VERSIONS: usize = 16;

/// Adds a person, or finds the existing record.
pub(super) fn create<V: View>(people: &mut Drafts<'_, V>, create: &CreatePerson) -> Step<V> {
    add(people, create.person.clone().unwrap_or_default(), create.accept_existing)
}

/// The same without a copy of the record.
pub(super) fn add<V: View>(people: &mut Drafts<'_, V>, mut person: Person, accept_existing: bool) -> Step<V> {
    let without_names = people.stamp.counters.level == 0;
    if accept_existing && person.personal_id.is_empty() && without_names {
        let detail = "required with accept_existing";
        return Stop::rejected(ErrorReason::FieldInvalid, "person.personal_id", detail);
    }
    protected_fields::state_status(None, &mut person)?;
    if accept_existing {
        let existing = match people.view.personal_id(&person.personal_id).map_err(Stop::View)? {
            Some(alias) => {
                let same = same_person(people, &person, &alias)?;
                if same.is_none() && !without_names {
                    // Checked first: for a repeated head of household this message is more useful than the one about a
                    // second head.
                    let detail = "this personal id belongs to another person";
                    return Stop::rejected(ErrorReason::IdentifierTaken, "person.personal_id", detail);
                }
                same
            }
            None if without_names => None,
            None => namesake(people, &person)?,
        };
        if let Some(uid) = existing {
            people.take(uid, "person.personal_id", "person")?;
            return Ok(());
        }
    }
    people.add(person, "person");
    Ok(())
}

/// The person who has this personal id as the active one, if the stated content is equal. An agency that may not read
/// the record gets a match only if it wrote all of the record itself; otherwise it could guess the content by trial.
fn same_person<V: View>(
    people: &Drafts<'_, V>,
    person: &Person,
    alias: &PersonalIdRow,
) -> Step<V, Option<u64>> {
    if alias.cancelled {
        return Ok(None);
    }
    let Some(row) = people.view.person(alias.person_uid).map_err(Stop::View)? else { return Ok(None) };
    let reworded = people.reworded(&row);
    let existing = reworded.as_ref().or(row.person.as_ref());
    let same =
        existing.filter(|existing| protected_fields::stated(existing) == protected_fields::stated(person));
    let Some(same) = same else { return Ok(None) };
    Ok(may_compare(people, &row, same)?.then_some(same.uid))
}

/// Whether the writer may learn if a record equals its own: if it may read all of it, or wrote all of it.
fn may_compare<V: View>(people: &Drafts<'_, V>, row: &Arc<PersonRow>, existing: &Person) -> Step<V, bool> {
    let origin = &people.stamp.origin;
    if origin.licence.may_touch(existing, "").is_err() {
        return Ok(false);
    }
    if origin.licence.may_read_whole().is_ok() {
        return Ok(true);
    }
    let mut version = row.clone();
    for _ in 0..OWN_VERSIONS {
        let is_own = version.written_by.as_ref().is_some_and(|by| by.agency_id == origin.context.agency_id);
        if !is_own || people.stamp.counters.level < CHANGES {
            return Ok(is_own);
        }
        let before = people.view.version_before(existing.uid, revision_of(&version)).map_err(Stop::View)?;
        let Some(before) = before else { return Ok(true) };
        version = before;
    }
    Ok(false)
}

/// The person with the same name, birth date and gender, if the stated content is equal.
///
/// # Errors
/// `IDENTIFIER_TAKEN` when a namesake may be the same person but has different content.
fn namesake<V: View>(people: &Drafts<'_, V>, person: &Person) -> Step<V, Option<u64>> {
    let Some(alias) = name_of(person) else { return Ok(None) };
    let has_number = !person.personal_id.is_empty();
    let most = if has_number { NUMBERED_NAMESAKES } else { NAMESAKES };
    let holders = people.view.holders(&alias, most).map_err(Stop::View)?;
    // Among this many namesakes, a person without a personal id is almost certainly registered already. A personal id
    // tells people apart.
    let mut doubtful = !has_number && holders.len() == most;
    for uid in holders {
        let Some(row) = people.view.person(uid).map_err(Stop::View)? else { continue };
        let licence = &people.stamp.origin.licence;
        let near = |existing: &&Person| licence.may_touch(existing, "").is_ok();
        let reworded = people.reworded(&row);
        let Some(existing) = reworded.as_ref().or(row.person.as_ref()).filter(near) else { continue };
        if !may_be_one(existing, person) {
            continue;
        }
        // With an id that the record lacks, the request has more content than the record.
        let same = !has_number && without_ids(existing) == without_ids(person);
        if same && may_compare(people, &row, existing)? {
            return Ok(Some(uid));
        }
        doubtful = true;
    }
    if doubtful {
        let detail = "a person of this name, birth date and gender is there, with other particulars: change that record if the \
                      two are one person, or add this one without accept_existing";
        return Stop::rejected(ErrorReason::IdentifierTaken, "person.birth_name", detail);
    }
    Ok(None)
}

/// The content that a caller stated, without the personal ids.
fn without_ids(person: &Person) -> Person {
    Person {
        personal_id: String::new(),
        cancelled_personal_ids: Vec::new(),
        ..protected_fields::stated(person)
    }
}
