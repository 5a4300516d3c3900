//! Records a birth: adds the child and links it to its registered parents.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Birth, Doubt, ErrorReason, PartialDate, Person, PersonKey, Rejection, RelationKind,
};

use super::drafts::Drafts;
use super::links::{link, linked, relation};
use super::{Step, Stop, View, checks, numbers, protected_fields, spouse};
use crate::consistency::exists_today;
use crate::date;
use crate::level::CHANGES;

/// Records a birth.
pub(super) fn birth<V: View>(people: &mut Drafts<'_, V>, birth: &Birth) -> Step<V> {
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
    if people.stamp.counters.level >= CHANGES {
        raise_warnings(people, uid, &born)?;
        inherit(people, uid);
    }
    if let Some(new) = &birth.new_personal_id {
        numbers::generate(people, uid, new, "birth.new_personal_id")?;
    }
    Ok(())
}

/// Raises plausibility warnings about the father and the child's residence.
fn raise_warnings<V: View>(people: &mut Drafts<'_, V>, child: u64, born: &PartialDate) -> Step<V> {
    let today = date::day_of(people.stamp.counters.time_ms);
    let home = people.get(child).permanent_residence.as_ref();
    if home.is_some_and(|home| !exists_today(home, &today)) {
        people.doubts.push((Doubt::FormerUnit, "birth.child.permanent_residence"));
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

/// Copies the parents' ethnicity and place of origin to the child if the request omits them and all known parents agree (law
/// 91/2015/QH13 article 29). Nothing is copied if a parent is only stated by a document, because that parent's values may differ.
fn inherit<V: View>(people: &mut Drafts<'_, V>, uid: u64) {
    let (kinds, all) = ([RelationKind::Mother, RelationKind::Father], people.drafts());
    let stated = kinds.into_iter().filter_map(|kind| relation(&all[&uid].after, kind));
    let parents: Option<Vec<&Person>> =
        stated.map(|parent| all.get(&parent.person_uid).map(|draft| &draft.after)).collect();
    let Some([first, others @ ..]) = parents.as_deref() else { return };
    let is_common = others
        .iter()
        .all(|other| (&other.ethnicity, &other.ethnicity_name) == (&first.ethnicity, &first.ethnicity_name));
    let ethnicity = is_common.then(|| (first.ethnicity.clone(), first.ethnicity_name.clone()));
    let is_common = others.iter().all(|other| other.place_of_origin == first.place_of_origin);
    let origin = first.place_of_origin.clone().filter(|_| is_common);
    let child = people.edit(uid);
    if let Some(common) = ethnicity.filter(|_| child.ethnicity.is_empty() && child.ethnicity_name.is_empty())
    {
        (child.ethnicity, child.ethnicity_name) = common;
    }
    child.place_of_origin = child.place_of_origin.take().or(origin);
}

/// Drafts the parent identified by `key`, links parent and child, and returns the parent's uid.
pub(super) fn become_parent<V: View>(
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
    let died = parent.physical_status.filter(|_| parent.is_dead()).and_then(|status| status.since);
    let Some(mut last) = died else { return Ok(()) };
    if kind == RelationKind::Father {
        last.year += 1;
    }
    if date::surely_before(&last, born) {
        let detail = api::PARENT_DIED_BEFORE_BIRTH;
        return Err(reject(ErrorReason::EventConflict, field, detail));
    }
    Ok(())
}
