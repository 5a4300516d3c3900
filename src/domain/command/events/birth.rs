//! Records a birth, which adds the child and links it to its registered parents, and the later recognition of a parent.
//! `inheritance.rs` fills in what follows from the parents' records.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Address, Birth, Doubt, ErrorReason, Fact, FactKind, MaritalStatus, PartialDate, Person, PersonKey,
    Recognition, Rejection, RelationKind, UnitEdition,
};

use super::inheritance;
use crate::command::records::numbers;
use crate::command::rules::act::Act;
use crate::command::rules::age::younger;
use crate::command::rules::{checks, chronology, parties, protected_fields, spouse};
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::links::{link, linked, relation, remove};
use crate::command::view::{Step, Stop, View};
use crate::law::WOMAN_MARRIES;
use crate::level::VERSION_7;
use crate::{date, facts, units};

/// Records a birth.
pub(crate) fn birth<V: View>(people: &mut Drafts<'_, V>, birth: &Birth) -> Step<V> {
    let mut child = birth.child.clone().unwrap_or_default();
    protected_fields::default_physical_status(None, &mut child)?;
    let born = child.birth_date.unwrap_or_default();
    let uid = people.add(child, "birth.child");
    let parents = [
        (RelationKind::Mother, birth.mother.as_ref(), "birth.mother"),
        (RelationKind::Father, birth.father.as_ref(), "birth.father"),
    ];
    for (kind, key, field) in parents {
        let Some(key) = key else { continue };
        let parent = become_parent(people, uid, kind, key, field)?;
        check_parent_was_alive(kind, people.get(parent), &born, field)?;
    }

    if let Some(new) = &birth.new_personal_id {
        numbers::generate(people, uid, new, "birth.new_personal_id")?;
    }
    if !people.has_current_rules() {
        return Ok(());
    }
    raise_warnings(people, uid, &born)?;
    inheritance::descent(people, uid);
    inheritance::nationality(people, uid)?;
    inheritance::residence(people, uid)?;
    let stamp = people.stamp;
    let today = date::day_in_viet_nam(stamp.counters.time_ms);
    let child = people.edit(uid);
    if child.marital_status() == MaritalStatus::Unspecified && younger(child, WOMAN_MARRIES, &today) {
        child.set_marital_status(MaritalStatus::NeverMarried);
    }
    if child.birth_registration_place.is_none() {
        child.birth_registration_place = registration_place(&child.personal_id);
    }
    if stamp.counters.level >= VERSION_7 {
        child.registering_unit = stamp.origin.permissions.registering_unit(child);
    }

    for holder in people.drafts().keys().copied().collect::<Vec<_>>() {
        let is_by_birth = |it: &&mut Fact| match it.kind() {
            FactKind::Parentage => holder == uid || it.other_uid == uid,
            kind => holder == uid && kind == FactKind::Nationality,
        };
        people.change_facts(holder, |all, _| {
            all.iter_mut().filter(is_by_birth).for_each(|it| it.since = Some(born));
        });
    }
    Ok(())
}

/// Records the recognition of a mother or a father. Recording it again corrects its date.
pub(crate) fn recognize<V: View>(people: &mut Drafts<'_, V>, recognition: &Recognition) -> Step<V> {
    let child = people.name(recognition.child.as_ref(), "recognition.child", "recognition.child")?;
    let born = people.get(child).birth_date.unwrap_or_default();
    check_date(people, child, recognition.on.as_ref(), "recognition.on")?;
    let parents = [
        (RelationKind::Mother, recognition.mother.as_ref(), "recognition.mother"),
        (RelationKind::Father, recognition.father.as_ref(), "recognition.father"),
    ];
    for (kind, key, field) in parents {
        let Some(key) = key else { continue };
        let parent = people.name(Some(key), field, field)?;
        match relation(people.get(child), kind).cloned() {
            Some(held) if held.person_uid == parent => {
                date_parentage(people, (child, parent), recognition.on, field);
                continue;
            }
            Some(held) if held.person_uid != 0 => {
                return Stop::rejected(ErrorReason::EventConflict, field, api::RECOGNITION_HAS_PARENT);
            }
            Some(stated) if !spouse::names(&stated, people.get(parent)) => {
                let is_mother = kind == RelationKind::Mother;
                people
                    .doubts
                    .push((if is_mother { Doubt::MotherReplaced } else { Doubt::FatherReplaced }, field));
            }
            _ => {}
        }
        remove(people.edit(child), kind);
        become_parent(people, child, kind, key, field)?;
        check_parent_was_alive(kind, people.get(parent), &born, field)?;
        date_parentage(people, (child, parent), recognition.on, field);
    }
    Ok(())
}

/// Dates the present parentage of two drafted people, if an event of this kind has recorded it. They can have only one, so a second
/// event is a correction.
pub(crate) fn date_parentage<V: View>(
    people: &mut Drafts<'_, V>,
    (child, parent): (u64, u64),
    on: Option<PartialDate>,
    field: &'static str,
) {
    for (uid, other) in [(child, parent), (parent, child)].into_iter().filter(|_| on.is_some()) {
        let all = people.facts(uid);
        let is_meant = |it: &Fact| {
            it.other_uid == other
                && facts::write_of(it) == people.kind
                && facts::is_shown(&all, it)
                && it.since != on
        };
        let Some(position) = all.iter().position(is_meant) else { continue };
        if all[position].since.is_some() {
            Act::Correction(position).notice(people, field);
        }
        people
            .change_facts(uid, |all, source| facts::correct(&mut all[position], source, |it| it.since = on));
    }
}

/// Checks that a recognition or an adoption took place between the child's birth and today.
pub(crate) fn check_date<V: View>(
    people: &Drafts<'_, V>,
    child: u64,
    on: Option<&PartialDate>,
    field: &str,
) -> Step<V> {
    people.not_in_future(on, field)?;
    if on.zip(people.get(child).birth_date).is_some_and(|(on, born)| date::surely_before(on, &born)) {
        return Stop::rejected(ErrorReason::EventConflict, field, api::DATE_BEFORE_BIRTH);
    }
    Ok(())
}

/// Raises plausibility warnings about the father and the child's residence.
fn raise_warnings<V: View>(people: &mut Drafts<'_, V>, child: u64, born: &PartialDate) -> Step<V> {
    let today = date::day_of(people.stamp.counters.time_ms);
    let home = people.get(child).permanent_residence.as_ref();
    if home.is_some_and(|home| !people.map().exists_today(home, &today)) {
        people.doubts.push((Doubt::FormerUnit, "birth.child.permanent_residence"));
    }
    for kind in [RelationKind::Mother, RelationKind::Father] {
        let stated = relation(people.get(child), kind).cloned().unwrap_or_default();
        parties::warn_if_registered(people, &stated, "birth.child.relations")?;
    }
    let parent = |kind| linked(people.get(child), kind);
    let (Some(mother), Some(father)) = (parent(RelationKind::Mother), parent(RelationKind::Father)) else {
        return Ok(());
    };
    let mother = people.get(mother);
    let since = relation(mother, RelationKind::Spouse).and_then(|spouse| spouse.since);
    let was_single = since.is_some_and(|since| date::surely_before(born, &since));
    let husband = spouse::registered(people, mother)?.filter(|_| !was_single);
    if husband.is_some_and(|husband| husband != father) {
        people.doubts.push((Doubt::OtherFather, "birth.father"));
    }
    Ok(())
}

/// The province that a personal id names as the place of birth registration; `None` for a country. A current province includes the
/// former one whose code it took over, so it is correct whichever of the two was meant.
fn registration_place(personal_id: &str) -> Option<Address> {
    let code = personal_id.strip_prefix('0')?.get(..2)?;
    let mut editions = [UnitEdition::V34, UnitEdition::V63].into_iter();
    let edition = editions.find(|edition| units::find(*edition, code).is_some())?;
    Some(Address { unit_code: code.to_owned(), unit_edition: edition.into(), ..Address::default() })
}

/// Drafts the parent identified by `key`, links parent and child, and returns the parent's uid.
pub(crate) fn become_parent<V: View>(
    people: &mut Drafts<'_, V>,
    child: u64,
    kind: RelationKind,
    key: &PersonKey,
    field: &str,
) -> Step<V, u64> {
    let parent = people.name(Some(key), field, field)?;
    checks::parent(kind, people.get(parent), people.get(child), field)?;
    let other = if kind == RelationKind::Mother { RelationKind::Father } else { RelationKind::Mother };
    if relation(people.get(child), other).is_some_and(|other| other.person_uid == parent) {
        let detail = api::PARENT_BOTH_ROLES;
        return Stop::rejected(ErrorReason::EventConflict, field, detail);
    }
    link(people.edit(child), kind, parent);
    link(people.edit(parent), RelationKind::Child, child);
    Ok(parent)
}

/// Checks that the mother was alive on the birth date, or the father within the year before it, as far as the dates are known.
fn check_parent_was_alive(
    kind: RelationKind,
    parent: &Person,
    born: &PartialDate,
    field: &str,
) -> Result<(), Rejection> {
    if chronology::had_died_before(kind, parent, born) {
        let detail = api::PARENT_DIED_BEFORE_BIRTH;
        return Err(reject(ErrorReason::EventConflict, field, detail));
    }
    Ok(())
}
