//! Adds a person.
//!
//! An import may contain people who are already registered. They are recognized by their personal id. If that finds nobody, they
//! are matched by name, birth date and gender. However, two different people can share those three values. Such a match
//! therefore counts as the same person only if all other fields are equal too. If any differ, the write is rejected, because
//! only the sender can tell whether it is the same person.

use std::sync::Arc;

use dancu_messages::api;
use dancu_proto::registry::{CreatePerson, ErrorReason, Person};
use dancu_proto::store::{PersonRow, PersonalIdRow};

use crate::command::rules::identity::may_be_one;
use crate::command::rules::protected_fields;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View, name_of, revision_of};
use crate::matching::VIETNAMESE;

/// The maximum number of namesakes (same name and birth date) compared with a new person who has no personal id.
const NAMESAKES: usize = 100;
/// The maximum number of namesakes compared with a new person who has a personal id. Thousands of people may share a name and a
/// birth year, and nearly all of them have their own ids.
const NAMESAKES_WITH_ID: usize = 10;

/// The maximum number of versions read to determine whether one agency wrote every version of a record.
const OWN_VERSIONS: usize = 16;

/// Adds a person, or finds the existing record.
pub(crate) fn create<V: View>(people: &mut Drafts<'_, V>, create: &CreatePerson) -> Step<V> {
    add(people, create.person.clone().unwrap_or_default(), create.accept_existing)
}

/// Like [`create`], but takes ownership of the record instead of copying it.
pub(crate) fn add<V: View>(people: &mut Drafts<'_, V>, mut person: Person, accept_existing: bool) -> Step<V> {
    let is_first_version = people.stamp.counters.level == 0;
    if accept_existing && person.personal_id.is_empty() && is_first_version {
        let detail = api::CREATE_PERSONAL_ID_REQUIRED;
        return Stop::rejected(ErrorReason::FieldInvalid, "person.personal_id", detail);
    }
    protected_fields::default_physical_status(None, &mut person)?;
    people.is_import = accept_existing;
    if accept_existing {
        let existing = match people.view.personal_id(&person.personal_id).map_err(Stop::View)? {
            Some(alias) => {
                let same = same_person(people, &person, &alias)?;
                if same.is_none() && !is_first_version {
                    // Reject here, because for a duplicate head of household this message is more useful than the later one
                    // about a second head.
                    let detail = api::PERSONAL_ID_TAKEN;
                    return Stop::rejected(ErrorReason::IdentifierTaken, "person.personal_id", detail);
                }
                same
            }
            None if is_first_version => None,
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

/// Returns the uid of the person whose active personal id this is, if the caller-supplied content is equal. An agency that may
/// not read the record gets a match only if it wrote the entire record. Otherwise it could discover the content by guessing.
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
        existing.filter(|existing| as_imported(people, existing, person) == protected_fields::stated(person));
    let Some(same) = same else { return Ok(None) };
    Ok(may_compare(people, &row, same)?.then_some(same.uid))
}

/// Whether the writer may learn that a record equals the one it sent. It must be allowed to read the whole record, or have
/// written all of it.
fn may_compare<V: View>(people: &Drafts<'_, V>, row: &Arc<PersonRow>, existing: &Person) -> Step<V, bool> {
    let origin = &people.stamp.origin;
    if origin.permissions.may_touch(existing, "").is_err() {
        return Ok(false);
    }
    if origin.permissions.may_read_whole().is_ok() {
        return Ok(true);
    }
    let mut version = row.clone();
    for _ in 0..OWN_VERSIONS {
        let is_own = version.written_by.as_ref().is_some_and(|by| by.agency_id == origin.context.agency_id);
        if !is_own || !people.has_current_rules() {
            return Ok(is_own);
        }
        let before = people.view.version_before(existing.uid, revision_of(&version)).map_err(Stop::View)?;
        let Some(before) = before else { return Ok(true) };
        version = before;
    }
    Ok(false)
}

/// Returns the uid of the person with the same name, birth date and gender, if the caller-supplied content is equal.
///
/// # Errors
/// `IDENTIFIER_TAKEN` when a namesake may be the same person but has different content.
fn namesake<V: View>(people: &Drafts<'_, V>, person: &Person) -> Step<V, Option<u64>> {
    let Some(alias) = name_of(person) else { return Ok(None) };
    let has_number = !person.personal_id.is_empty();
    let most = if has_number { NAMESAKES_WITH_ID } else { NAMESAKES };
    let holders = people.view.holders(&alias, most).map_err(Stop::View)?;
    // With this many namesakes, a person without a personal id is almost certainly registered already. A personal id, in
    // contrast, distinguishes the person from the namesakes.
    let mut doubtful = !has_number && holders.len() == most;
    for uid in holders {
        let Some(row) = people.view.person(uid).map_err(Stop::View)? else { continue };
        let permissions = &people.stamp.origin.permissions;
        let near = |existing: &&Person| permissions.may_touch(existing, "").is_ok();
        let Some(stored) = row.person.as_ref().filter(near).filter(|it| may_be_one(it, person)) else {
            continue;
        };
        let reworded = people.reworded(&row);
        let existing = reworded.as_ref().unwrap_or(stored);
        // If the request has an id that the record lacks, the contents differ.
        let same = !has_number
            && without_ids(as_imported(people, existing, person))
                == without_ids(protected_fields::stated(person));
        if same && may_compare(people, &row, existing)? {
            return Ok(Some(uid));
        }
        doubtful = true;
    }
    if doubtful {
        let detail = api::CREATE_NAMESAKE_EXISTS;
        return Stop::rejected(ErrorReason::IdentifierTaken, "person.birth_name", detail);
    }
    Ok(None)
}

/// The caller-supplied content of a record, for comparison with the imported record `sent`. A file from before cluster version 4
/// has no dates of moves and may omit the nationality VN, but it must still match the records that it created.
fn as_imported<V: View>(people: &Drafts<'_, V>, existing: &Person, sent: &Person) -> Person {
    let mut stated = protected_fields::stated(existing);
    if people.has_current_rules() {
        if sent.nationalities.is_empty() && stated.nationalities == [VIETNAMESE] {
            stated.nationalities.clear();
        }
        stated.permanent_residence_since =
            sent.permanent_residence_since.and(stated.permanent_residence_since);
    }
    stated
}

fn without_ids(person: Person) -> Person {
    Person { personal_id: String::new(), cancelled_personal_ids: Vec::new(), ..person }
}
