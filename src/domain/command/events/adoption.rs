//! Records an adoption. The adoptive mother replaces the child's mother, and the adoptive father replaces the child's father.

use dancu_messages::api;
use dancu_proto::registry::{
    Adoption, Doubt, ErrorReason, FactKind, PartialDate, PersonField, RelatedPerson, RelationKind,
};

use super::birth::{become_parent, check_date, date_parentage};
use crate::command::rules::age::younger;
use crate::command::rules::couple::is_stated_spouse;
use crate::command::rules::{act, checks};
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::links::{linked, relation, remove, unlink};
use crate::command::view::{Step, Stop, View};
use crate::date::{day_of, surely_before, years_after};
use crate::facts;
use crate::law::{ADOPTED_BY_KIN_UNDER, ADOPTED_UNDER, ADOPTER_OLDER_BY};

/// Records an adoption. An adopter who is already that parent of the child is left unchanged.
pub(crate) fn adopt<V: View>(people: &mut Drafts<'_, V>, adoption: &Adoption) -> Step<V> {
    let child = people.name(adoption.child.as_ref(), "adoption.child", "adoption")?;
    checks::alive(people.get(child), "adoption.child")?;
    check_date(people, child, adoption.on.as_ref(), "adoption.on")?;
    let adopters = [
        (RelationKind::Mother, adoption.mother.as_ref(), "adoption.mother"),
        (RelationKind::Father, adoption.father.as_ref(), "adoption.father"),
    ];
    let mut new = Vec::new();
    for (kind, key, field) in adopters {
        let Some(key) = key else { continue };
        let before = linked(people.get(child), kind);
        let adopter = people.name(Some(key), field, field)?;
        checks::alive(people.get(adopter), field)?;
        if before == Some(adopter) {
            date_parentage(people, (child, adopter), adoption.on, field);
            continue;
        }
        if people.has_current_rules() && is_overtaken(people, (child, adopter), kind, adoption.on)? {
            continue;
        }
        if let Some(before) = before {
            unlink(people.take(before, "adoption.child", "adoption.child")?, RelationKind::Child, child);
        }
        if people.has_current_rules() {
            remove_stated_child(people, child, kind)?;
        }
        if relation(people.get(child), kind).is_some() && people.may_warn(&[]) {
            let is_mother = kind == RelationKind::Mother;
            people
                .doubts
                .push((if is_mother { Doubt::MotherReplaced } else { Doubt::FatherReplaced }, field));
        }
        remove(people.edit(child), kind);
        new.push((kind, key, field));
    }
    // Add the new parents only after removing all replaced ones: after a gender correction, the former father may be the
    // adoptive mother.
    let remaining = [RelationKind::Mother, RelationKind::Father].map(|kind| linked(people.get(child), kind));
    for (kind, key, field) in new {
        let adopter = become_parent(people, child, kind, key, field)?;
        if people.has_current_rules() && !may_adopt(people, adopter, child, remaining, adoption.on) {
            people.doubts.push((Doubt::AdopterAge, field));
        }
        date_parentage(people, (child, adopter), adoption.on, field);
    }
    if adoption.mother.is_some()
        && adoption.father.is_some()
        && people.may_warn(&[PersonField::MaritalStatus])
        && !has_married_parents(people, child)
    {
        people.doubts.push((Doubt::AdoptersNotMarried, "adoption.father"));
    }
    if let Some(name) = &adoption.birth_name {
        people.edit(child).birth_name = Some(name.clone());
    }
    Ok(())
}

/// Whether an adoption repeats one that a later adoption has ended. Rejects any other that precedes the present parent.
fn is_overtaken<V: View>(
    people: &Drafts<'_, V>,
    (child, adopter): (u64, u64),
    kind: RelationKind,
    on: Option<PartialDate>,
) -> Step<V, bool> {
    let all = people.facts(child);
    let parents = || {
        facts::valid(&all, FactKind::Parentage)
            .map(|(_, it)| it)
            .filter(|it| it.relative.as_ref().is_some_and(|it| it.kind() == kind))
    };
    if parents().any(|it| {
        it.other_uid == adopter && it.since == on && (on.is_some() || act::is_documented_in(people, it))
    }) {
        return Ok(true);
    }
    if on.is_some_and(|on| parents().any(|it| facts::begins_after(it, &on))) {
        return Stop::rejected(ErrorReason::EventConflict, "adoption.on", api::ADOPTION_BEFORE_PARENT);
    }
    Ok(false)
}

/// Removes a child from the record of its parent of this kind, where that record states the child by personal id, as imported
/// records do. The entry would otherwise lead from the birth parent to the child after the child's past is sealed.
fn remove_stated_child<V: View>(people: &mut Drafts<'_, V>, child: u64, kind: RelationKind) -> Step<V> {
    let Some(entry) = relation(people.get(child), kind) else { return Ok(()) };
    let uid = if entry.person_uid == 0 { stated_uid(people, entry)? } else { entry.person_uid };
    let Some(parent) = people.record(uid)? else { return Ok(()) };
    for stated in parent.relations.iter().filter(|it| it.kind() == RelationKind::Child) {
        if stated_uid(people, stated)? == child {
            people.take(uid, "adoption.child", "adoption.child")?.relations.retain(|it| it != stated);
        }
    }
    Ok(())
}

/// The uid of the person whom a relation states by personal id, after any merges; 0 if there is none.
fn stated_uid<V: View>(people: &Drafts<'_, V>, stated: &RelatedPerson) -> Step<V, u64> {
    if stated.personal_id.is_empty() {
        return Ok(0);
    }
    let holder = people.view.personal_id(&stated.personal_id).map_err(Stop::View)?;
    let mut uid = holder.map_or(0, |row| row.person_uid);
    while let Some(survivor) = people.record(uid)?.map(|it| it.merged_into).filter(|into| *into != 0) {
        uid = survivor;
    }
    Ok(uid)
}

/// Whether a child's mother and father, who must be drafted, are linked as spouses or stated as such in either record.
fn has_married_parents<V: View>(people: &Drafts<'_, V>, child: u64) -> bool {
    let parent = |kind| linked(people.get(child), kind).map(|uid| people.get(uid));
    parent(RelationKind::Mother).zip(parent(RelationKind::Father)).is_some_and(|(mother, father)| {
        linked(mother, RelationKind::Spouse) == Some(father.uid)
            || is_stated_spouse(mother, father)
            || is_stated_spouse(father, mother)
    })
}

/// Whether the ages of an adopter and a child are legal, as far as the dates show. A step-parent is recognized by a spouse link
/// to a remaining parent. An uncle or an aunt is not recognized.
fn may_adopt<V: View>(
    people: &Drafts<'_, V>,
    adopter: u64,
    child: u64,
    remaining: [Option<u64>; 2],
    on: Option<PartialDate>,
) -> bool {
    let (adopter, child) = (people.get(adopter), people.get(child));
    let spouse = linked(adopter, RelationKind::Spouse);
    let is_step_parent = spouse.is_some() && remaining.contains(&spouse);
    let under = if is_step_parent { ADOPTED_BY_KIN_UNDER } else { ADOPTED_UNDER };
    let born = child.birth_date.unwrap_or_default();
    let is_child =
        !surely_before(&years_after(&born, under), &on.unwrap_or(day_of(people.stamp.counters.time_ms)));
    is_child && (is_step_parent || !younger(adopter, ADOPTER_OLDER_BY, &born))
}
