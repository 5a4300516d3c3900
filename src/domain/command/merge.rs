//! Merges two records of one person.
//!
//! One record, the *survivor*, keeps its content. It takes over the personal ids, former identity card (CMND) numbers, documents
//! and family links of the other record, the *duplicate*. The duplicate also loses its household and its electronic identity
//! account. It keeps its other fields, such as its name and dates, and can still be read by its uid (internal record id).

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    ErrorReason, HouseholdRole, MaritalStatus, MergePersons, Person, PersonStatus, Rejection, RelatedPerson,
    RelationKind,
};

use super::drafts::{Drafts, in_use};
use super::links::{date_marriage, has_link, is_link, is_single, link, relation, remove, unlink};
use super::{Step, Stop, View};

/// Merges two records. Repeating a merge changes nothing if the duplicate is named by its uid: its other identifiers
/// already lead to the survivor.
pub(super) fn merge<V: View>(people: &mut Drafts<'_, V>, merge: &MergePersons) -> Step<V> {
    let survivor = people.find_unmerged(merge.survivor.as_ref(), "survivor")?;
    let duplicate = people.find_unmerged(merge.duplicate.as_ref(), "duplicate")?;
    if survivor == duplicate {
        return Stop::rejected(ErrorReason::FieldInvalid, "duplicate", api::MERGE_SAME_RECORD);
    }
    in_use(people.get(survivor), "survivor")?;
    if people.get(duplicate).merged_into == survivor {
        return Ok(());
    }
    in_use(people.get(duplicate), "duplicate")?;
    move_links(people, survivor, duplicate)?;
    let source = people.edit(duplicate);
    let taken = std::mem::replace(source, merged_record(source.clone(), survivor));
    take_numbers(people.edit(survivor), taken);
    Ok(())
}

/// The duplicate's record after the merge.
fn merged_record(mut person: Person, into: u64) -> Person {
    person.set_person_status(PersonStatus::Merged);
    person.merged_into = into;
    person.personal_id.clear();
    person.cancelled_personal_ids.clear();
    person.old_id_numbers.clear();
    person.credentials.clear();
    person.relations.clear();
    person.eid_account = None;
    person.residence_file_no.clear();
    person.set_household_role(HouseholdRole::Unspecified);
    person
}

fn take_numbers(survivor: &mut Person, duplicate: Person) {
    let active = Some(duplicate.personal_id).filter(|number| !number.is_empty());
    // In order of cancellation.
    survivor.cancelled_personal_ids.extend(duplicate.cancelled_personal_ids.into_iter().chain(active));
    for number in duplicate.old_id_numbers {
        if !survivor.old_id_numbers.contains(&number) {
            survivor.old_id_numbers.push(number);
        }
    }
    survivor.credentials.extend(duplicate.credentials);
}

/// Moves the duplicate's links to the survivor, in the records of both ends.
fn move_links<V: View>(people: &mut Drafts<'_, V>, survivor: u64, duplicate: u64) -> Step<V> {
    let relations = people.get(duplicate).relations.clone();
    for RelatedPerson { kind, person_uid: relative, since, .. } in relations.iter().filter(|r| is_link(r)) {
        let kind = RelationKind::try_from(*kind).unwrap_or_default();
        if *relative == survivor {
            return Stop::rejected(ErrorReason::EventConflict, "duplicate", api::MERGE_RELATED);
        }
        let other = people.take(*relative, "duplicate", "duplicate")?;
        let back = kind.backward().iter().copied().filter(|&back| has_link(other, back, duplicate));
        let back: Vec<_> = back.collect();
        // Redirect the relative's link from the duplicate to the survivor, or drop it if the relative already has that link.
        for &back in &back {
            unlink(other, back, duplicate);
            if other_parent(other, back, survivor) {
                return Stop::rejected(ErrorReason::EventConflict, "duplicate", api::MERGE_MOTHER_AND_FATHER);
            }
            link(other, back, survivor);
        }
        if other_parent(people.get(survivor), kind, *relative) {
            return Stop::rejected(ErrorReason::EventConflict, "duplicate", api::MERGE_MOTHER_AND_FATHER);
        }
        adopt_link(people, survivor, kind, *relative)?;
        for (uid, spouse) in [(survivor, *relative), (*relative, survivor)] {
            date_marriage(people.edit(uid), spouse, *since);
        }
    }
    let stated = relations.iter().find(|r| r.kind() == RelationKind::Spouse && !is_link(r));
    if let (Some(stated), Some(spouse)) = (stated, relation(people.get(survivor), RelationKind::Spouse))
        && !same_spouse(people, spouse, stated)?
    {
        return Stop::rejected(ErrorReason::EventConflict, "duplicate", api::MERGE_DIFFERENT_SPOUSES);
    }
    Ok(())
}

/// Whether a person is already the child's other parent.
fn other_parent(child: &Person, kind: RelationKind, parent: u64) -> bool {
    match kind {
        RelationKind::Father => has_link(child, RelationKind::Mother, parent),
        RelationKind::Mother => has_link(child, RelationKind::Father, parent),
        _ => false,
    }
}

/// Gives the survivor one of the duplicate's links. The link replaces a father or mother who is only stated by a document.
fn adopt_link<V: View>(
    people: &mut Drafts<'_, V>,
    survivor: u64,
    kind: RelationKind,
    relative: u64,
) -> Step<V> {
    let link_of_duplicate =
        RelatedPerson { kind: kind.into(), person_uid: relative, ..RelatedPerson::default() };
    let single = is_single(kind);
    let there = relation(people.get(survivor), kind).filter(|_| single).cloned();
    match there {
        Some(there) if is_link(&there) && there.person_uid != relative => {
            let detail = if kind == RelationKind::Spouse {
                api::MERGE_DIFFERENT_SPOUSES
            } else {
                api::MERGE_DIFFERENT_PARENTS
            };
            return Stop::rejected(ErrorReason::EventConflict, "duplicate", detail);
        }
        Some(there) if kind == RelationKind::Spouse && !same_spouse(people, &link_of_duplicate, &there)? => {
            return Stop::rejected(ErrorReason::EventConflict, "duplicate", api::MERGE_DIFFERENT_SPOUSES);
        }
        _ => {}
    }
    if kind == RelationKind::Spouse {
        mark_married(people.edit(survivor))?;
    }
    let person = people.edit(survivor);
    if single {
        remove(person, kind);
    }
    link(person, kind, relative);
    Ok(())
}

fn mark_married(survivor: &mut Person) -> Result<(), Rejection> {
    if survivor.is_dead() {
        let detail = api::MERGE_MARRIED_INTO_DECEASED;
        return Err(reject(ErrorReason::EventConflict, "survivor", detail));
    }
    survivor.set_marital_status(MaritalStatus::Married);
    Ok(())
}

/// Whether two relations refer to the same spouse: they are the same link or the same statement, or one states a personal id of
/// the person that the other links to.
fn same_spouse<V: View>(people: &Drafts<'_, V>, one: &RelatedPerson, other: &RelatedPerson) -> Step<V, bool> {
    let (link, stated) = match (is_link(one), is_link(other)) {
        (false, false) => return Ok(one == other),
        (true, true) => return Ok(one.person_uid == other.person_uid),
        (true, false) => (one, other),
        (false, true) => (other, one),
    };
    let spouse = people.record(link.person_uid)?.unwrap_or_default();
    let number = &stated.personal_id;
    Ok(!number.is_empty() && spouse.has_personal_id(number))
}
