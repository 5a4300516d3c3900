//! Merges two records of one person.
//!
//! One record, the *survivor*, takes over the facts (`union.rs`), personal ids, former identity card (CMND) numbers, documents and
//! family links of the other record, the *duplicate*. The duplicate also loses its household and its electronic identity account. It
//! keeps its other fields, such as its name and dates, and can still be read by its uid (internal record id).
//!
//! A merge is rejected if it would lose a death, a missing-person declaration, an account lock, a
//! marriage without a link, or the only active personal id. These are not carried over, because each is an event with its own
//! permission, consequences and annulment. Any other value that the survivor does not take over raises a warning.

use dancu_messages::{Text, api};
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Doubt, EidState, ErrorReason, HouseholdRole, MaritalStatus, MergePersons, Person, PersonField as F,
    PersonStatus, Rejection, RelatedPerson, RelationKind, Standing,
};

use super::union;
use crate::command::rules::chronology::has_activity_after;
use crate::command::transaction::drafts::{Drafts, in_use};
use crate::command::transaction::links::{has_link, is_link, is_single, link, relation, remove, unlink};
use crate::command::view::{Step, Stop, View};
use crate::date;

/// Merges two records. A merge can be repeated if the duplicate is named by its uid, because its other identifiers already lead to
/// the survivor. That changes nothing, unless the merge has left facts behind.
pub(crate) fn merge<V: View>(people: &mut Drafts<'_, V>, merge: &MergePersons) -> Step<V> {
    let survivor = people.find_unmerged(merge.survivor.as_ref(), "survivor")?;
    let duplicate = people.find_unmerged(merge.duplicate.as_ref(), "duplicate")?;
    if survivor == duplicate {
        return Stop::rejected(ErrorReason::FieldInvalid, "duplicate", api::MERGE_SAME_RECORD);
    }
    in_use(people.get(survivor), "survivor")?;
    if people.get(duplicate).merged_into == survivor {
        return union::complete(people, survivor, duplicate);
    }
    in_use(people.get(duplicate), "duplicate")?;
    if people.has_current_rules() {
        check_losses(people, survivor, duplicate)?;
    }
    let theirs = people.has_current_rules().then(|| people.facts(duplicate));
    move_links(people, survivor, duplicate)?;
    let source = people.edit(duplicate);
    let taken = std::mem::replace(source, merged_record(source.clone(), survivor));
    take_numbers(people.edit(survivor), taken.clone());
    let Some(theirs) = theirs else { return Ok(()) };
    union::unite(people, survivor, duplicate, &theirs)?;
    warn_of_dropped_values(people, survivor, &taken);
    Ok(())
}

/// Rejects a merge that would lift a restriction or cancel the only personal id, and warns of other conflicts.
fn check_losses<V: View>(people: &mut Drafts<'_, V>, survivor: u64, duplicate: u64) -> Step<V> {
    let (kept, merged) = (people.get(survivor), people.get(duplicate));
    if let Some(detail) = lost_restriction(kept, merged) {
        return Stop::rejected(ErrorReason::EventConflict, "duplicate", detail);
    }
    if kept.personal_id.is_empty() && !merged.personal_id.is_empty() {
        return Stop::rejected(ErrorReason::EventConflict, "duplicate", api::MERGE_LOSES_PERSONAL_ID);
    }
    // The survivor's death will apply to the duplicate's documents and children too.
    let died = kept.physical_status.and_then(|it| it.since).filter(|_| kept.is_dead() && !merged.is_dead());

    let [own, theirs] =
        [kept, merged].map(|it| it.physical_status.filter(|_| it.is_dead()).and_then(|it| it.since));
    let dies_twice = own.zip(theirs).is_some_and(|(own, theirs)| date::compare(&own, &theirs).0.is_ne());
    if dies_twice || died.map_or(Ok(false), |died| has_activity_after(people, duplicate, &died))? {
        people.doubts.push((Doubt::EventDate, "duplicate"));
    }
    Ok(())
}

fn warn_of_dropped_values<V: View>(people: &mut Drafts<'_, V>, survivor: u64, duplicate: &Person) {
    let permissions = people.stamp.origin.permissions;
    let dropped = dropped_fields(people.get(survivor), duplicate)
        .filter(|field| permissions.may_read(&[*field], "").is_ok());
    people.doubts.extend(dropped.map(|field| match field {
        F::MaritalStatus => (Doubt::MaritalStatusDropped, "duplicate"),
        F::Nationalities => (Doubt::NationalityDropped, "duplicate"),
        _ => (Doubt::ValuesDropped, "duplicate"),
    }));
}

/// Describes a restriction that the duplicate has and the survivor lacks. A death implies the other restrictions.
fn lost_restriction(survivor: &Person, duplicate: &Person) -> Option<Text> {
    let is_locked =
        |person: &Person| person.eid_account.as_ref().is_some_and(|it| it.state() == EidState::Locked);
    let is_married = |person: &Person| {
        person.marital_status() == MaritalStatus::Married || relation(person, RelationKind::Spouse).is_some()
    };
    let is_linked = relation(duplicate, RelationKind::Spouse).is_some_and(is_link);
    match (survivor.standing(), duplicate.standing()) {
        (Standing::Deceased, _) => None,
        (_, Standing::Deceased) => Some(api::MERGE_LOSES_DEATH),
        (Standing::Alive, Standing::Missing) => Some(api::MERGE_LOSES_MISSING),
        _ if is_married(duplicate) && !is_linked && !is_married(survivor) => Some(api::MERGE_LOSES_MARRIAGE),
        _ => (is_locked(duplicate) && !is_locked(survivor)).then_some(api::MERGE_LOSES_LOCK),
    }
}

/// The fields in which the duplicate has a value that the survivor neither has nor takes over.
fn dropped_fields(survivor: &Person, duplicate: &Person) -> impl Iterator<Item = F> + use<> {
    // The pattern has no `..`, so that a new field does not compile until it is handled here.
    let Person {
        // These have their own warnings.
        birth_name: _,
        birth_date: _,
        gender: _,
        // The survivor takes these over.
        personal_id: _,
        cancelled_personal_ids: _,
        old_id_numbers: _,
        credentials: _,
        protections: _,
        // These qualify another field.
        permanent_residence_since: _,
        unconfirmed_provinces: _,
        registering_unit: _,
        household_role: _,
        // These describe the record, not the person.
        uid: _,
        record_revision: _,
        provenance: _,
        person_status: _,
        merged_into: _,
        other_names,
        birth_place,
        birth_registration_place,
        place_of_origin,
        permanent_residence,
        current_residence,
        nationalities,
        physical_status,
        ethnicity,
        ethnicity_name,
        religion,
        blood_type,
        relations,
        temporary_residences,
        absence,
        residence_file_no,
        marital_status,
        phone_numbers,
        email_addresses,
        extensions,
        eid_account,
    } = duplicate;

    let is_linked_spouse = relation(duplicate, RelationKind::Spouse).is_some_and(is_link);
    let is_alive = duplicate.standing() == Standing::Alive;
    let fields = [
        (F::OtherNames, lacks_item(&survivor.other_names, other_names)),
        (F::BirthPlace, lacks_value(&survivor.birth_place, birth_place)),
        (
            F::BirthRegistrationPlace,
            lacks_value(&survivor.birth_registration_place, birth_registration_place),
        ),
        (F::PlaceOfOrigin, lacks_value(&survivor.place_of_origin, place_of_origin)),
        (F::PermanentResidence, lacks_value(&survivor.permanent_residence, permanent_residence)),
        (F::CurrentResidence, lacks_value(&survivor.current_residence, current_residence)),
        (F::Nationalities, lacks_item(&survivor.nationalities, nationalities)),
        (F::PhysicalStatus, !is_alive && survivor.physical_status != *physical_status),
        (F::Ethnicity, lacks_value(&survivor.ethnicity, ethnicity)),
        (F::EthnicityName, lacks_value(&survivor.ethnicity_name, ethnicity_name)),
        (F::Religion, lacks_value(&survivor.religion, religion)),
        (F::BloodType, lacks_value(&survivor.blood_type, blood_type)),
        (F::Relations, relations.iter().any(|it| !is_link(it) && !survivor.relations.contains(it))),
        (F::TemporaryResidences, lacks_item(&survivor.temporary_residences, temporary_residences)),
        (F::Absence, lacks_value(&survivor.absence, absence)),
        (F::ResidenceFileNo, lacks_value(&survivor.residence_file_no, residence_file_no)),
        (F::MaritalStatus, !is_linked_spouse && lacks_value(&survivor.marital_status, marital_status)),
        (F::PhoneNumbers, lacks_item(&survivor.phone_numbers, phone_numbers)),
        (F::EmailAddresses, lacks_item(&survivor.email_addresses, email_addresses)),
        (F::Extensions, lacks_item(&survivor.extensions, extensions)),
        (F::EidAccount, lacks_value(&survivor.eid_account, eid_account)),
    ];
    fields.into_iter().filter_map(|(field, is_dropped)| is_dropped.then_some(field))
}

fn lacks_value<T: Default + PartialEq>(kept: &T, other: &T) -> bool {
    *other != T::default() && other != kept
}

fn lacks_item<T: PartialEq>(kept: &[T], others: &[T]) -> bool {
    others.iter().any(|other| !kept.contains(other))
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
    for RelatedPerson { kind, person_uid: relative, .. } in relations.iter().filter(|r| is_link(r)) {
        let kind = RelationKind::try_from(*kind).unwrap_or_default();
        if *relative == survivor {
            return Stop::rejected(ErrorReason::EventConflict, "duplicate", api::MERGE_RELATED);
        }
        // These links follow from the united facts.
        if people.has_current_rules() && matches!(kind, RelationKind::Spouse | RelationKind::SpouseUntilDeath)
        {
            continue;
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

#[cfg(test)]
mod tests {
    use dancu_proto::registry::event::Event as Life;
    use dancu_proto::registry::{
        Credential, CredentialStatus, CredentialType, Death, EidAccountState, Gender,
    };
    use dancu_testkit::fixtures::context;

    use super::*;
    use crate::command::tests::households::at;
    use crate::command::tests::life_events::{event, key, merge, run};
    use crate::command::tests::model::Register;
    use crate::command::tests::warnings::{NONE, date, doubts, person, register};
    use crate::command::tests::{applied, record, refused};

    /// Two records of one person. `change` edits the second one.
    fn twice(change: impl FnOnce(&mut Person)) -> Register {
        let lan = |id: &str| Person { personal_id: id.into(), ..person("Lê Lan", Gender::Female, "1990") };
        let mut second = lan("001190000002");
        change(&mut second);
        register([lan("001190000001"), second])
    }

    fn record_death(r: &mut Register, uid: u64, missing: bool) {
        let death = Death { person: key(uid), on: Some(date("2020-01-01")), missing };
        applied(&run(r, event(Life::Death(death))));
    }

    #[test]
    fn death_or_missing_declaration_is_not_lost() {
        for missing in [false, true] {
            let mut r = twice(|_| {});
            record_death(&mut r, 2, missing);
            assert_eq!(refused(&run(&mut r, merge(1, 2))), (ErrorReason::EventConflict, "duplicate"));
            assert_eq!(doubts(&mut r.clone(), context(), merge(2, 1)), NONE, "the other record is kept");
            let mut earlier = r.clone();
            earlier.counters.level = 1;
            applied(&run(&mut earlier, merge(1, 2)));
            record_death(&mut r, 1, missing);
            assert_eq!(doubts(&mut r, context(), merge(1, 2)), NONE, "both records agree");
        }
    }

    #[test]
    fn lock_is_lost_only_to_a_death() {
        let account = |state: EidState| Person {
            eid_account: Some(EidAccountState { state: state.into(), ..EidAccountState::default() }),
            ..Person::default()
        };
        let locked = account(EidState::Locked);
        for survivor in [Person::default(), account(EidState::Unlocked)] {
            assert_eq!(lost_restriction(&survivor, &locked), Some(api::MERGE_LOSES_LOCK));
            assert_eq!(lost_restriction(&locked, &survivor), None);
        }
        assert_eq!(lost_restriction(&locked, &locked), None);
        let mut r = twice(|_| {});
        record_death(&mut r, 1, false);
        assert_eq!(lost_restriction(&record(&r, 1), &locked), None);
    }

    #[test]
    fn document_issued_after_the_death_of_the_survivor_is_doubted() {
        let permissions = Credential {
            r#type: CredentialType::DrivingLicence.into(),
            number: "790123456789".into(),
            status: CredentialStatus::Valid.into(),
            issued_on: Some(date("2024-01-01")),
            ..Credential::default()
        };
        let mut r = twice(|it| it.credentials.push(permissions));
        record_death(&mut r, 1, false);
        assert_eq!(doubts(&mut r, context(), merge(1, 2)), [Doubt::EventDate]);
    }

    #[test]
    fn dropped_values_are_unusual() {
        let changes: [fn(&mut Person); 3] = [
            |it| it.phone_numbers.push("0901234567".into()),
            |it| it.permanent_residence = at("00070", "Số 9"),
            |it| it.religion = "01".into(),
        ];
        for change in changes {
            let mut r = twice(change);
            assert_eq!(doubts(&mut r.clone(), context(), merge(2, 1)), NONE);
            assert_eq!(doubts(&mut r, context(), merge(1, 2)), [Doubt::ValuesDropped]);
            applied(&run(&mut r, merge(1, 2)));
        }
    }
}
