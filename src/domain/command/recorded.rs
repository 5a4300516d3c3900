//! Detects added people who seem to be registered already: a birth that two officers send, or a form that is sent
//! twice.
//!
//! * A **child of registered parents**: a child of the same mother has the same name and gender, or one of the same father has the
//!   same name and was born at about that time. Twins have different names; if they have none yet, the second one must be
//!   confirmed.
//! * A **record without a personal id**: another record has the same name and birth date, and neither gender, parents
//!   nor CMND numbers differ. A person with a personal id is identified by that.

use std::collections::BTreeSet;

use dancu_proto::registry::{MatchStrength, PartialDate, Person, PersonStatus, RelationKind};
use dancu_proto::store::PersonRow;

use super::aliases::name_of;
use super::drafts::Drafts;
use super::identity::{likeness, may_be_one};
use super::links::{is_link, linked};
use super::{Step, View};
use crate::command::Stop;
use crate::level::CHANGES;

/// Two births of one mother that are closer than this, in months, count as one.
const PREGNANCY: u32 = 7;
/// The most namesakes (same name and birth date) that are compared: thousands share a name and a birth year.
const NAMESAKES: usize = 100;

/// The uid of a person who seems to be the new one; 0 if the writer may not know it.
pub(super) fn already<V: View>(people: &Drafts<'_, V>, new: &Person) -> Step<V, Option<u64>> {
    let parents = new.relations.iter().filter(|relation| {
        is_link(relation) && matches!(relation.kind(), RelationKind::Father | RelationKind::Mother)
    });
    let mut siblings = BTreeSet::new();
    for parent in parents {
        let parent = people.record(parent.person_uid)?.unwrap_or_default();
        let children = parent.relations.iter().filter(|relation| relation.kind() == RelationKind::Child);
        siblings.extend(children.map(|child| child.person_uid).filter(|&uid| uid != 0 && uid != new.uid));
    }
    let is_current = people.stamp.counters.level >= CHANGES;
    let is_one = |other: &Person| {
        same_name(other, new) && (born_together(other, new) || is_current && have_one_mother(other, new))
    };
    if let Some(uid) = first(people, siblings, |other, _| is_one(other))? {
        return Ok(Some(uid));
    }
    let brings_number = !new.personal_id.is_empty() && new.personal_id != people.new_personal_id;
    if brings_number {
        return Ok(None);
    }
    let Some(name) = name_of(new) else { return Ok(None) };
    let namesakes = people.view.holders(&name, NAMESAKES).map_err(Stop::View)?;
    // The generated personal id says nothing about identity.
    let new = Person { personal_id: String::new(), ..new.clone() };
    // People outside the writer's provinces are ignored.
    first(people, namesakes, |other, is_near| is_near && may_be_one(other, &new) && !apart(other, &new))
}

/// The first of these people whose record is in use and for whom `is_one` holds. Its second argument says whether the
/// writer may know of them.
fn first<V: View>(
    people: &Drafts<'_, V>,
    uids: impl IntoIterator<Item = u64>,
    is_one: impl Fn(&Person, bool) -> bool,
) -> Step<V, Option<u64>> {
    for uid in uids {
        let Some(row) = people.view.person(uid).map_err(Stop::View)? else { continue };
        let Some(person) = row.person.as_ref().filter(|it| it.person_status() != PersonStatus::Inactive)
        else {
            continue;
        };
        let is_near = may_know(people, person, &row);
        if is_one(person, is_near) {
            return Ok(Some(if is_near { uid } else { 0 }));
        }
    }
    Ok(None)
}

/// Whether the writer may know of a person: one who lives in its provinces, or whom it recorded.
fn may_know<V: View>(people: &Drafts<'_, V>, person: &Person, row: &PersonRow) -> bool {
    let origin = &people.stamp.origin;
    let is_own = row.written_by.as_ref().is_some_and(|by| by.agency_id == origin.context.agency_id);
    is_own || origin.licence.covers(person)
}

/// Compares names: Thúy and Thùy differ; Thúy and Thuý are equal, and so are Quí and Quý.
fn same_name(one: &Person, other: &Person) -> bool {
    use MatchStrength::{Canonical, Exact, Variant};
    matches!(likeness(one, other), Exact | Canonical | Variant)
}

/// Whether two children of one gender have one mother. She gives a name once, so the date of birth is the mistake.
fn have_one_mother(one: &Person, other: &Person) -> bool {
    let mother = linked(one, RelationKind::Mother);
    mother.is_some() && mother == linked(other, RelationKind::Mother) && one.gender == other.gender
}

/// Whether two children of one mother may come from one birth, allowing for a mistake in one of the dates.
fn born_together(one: &Person, other: &Person) -> bool {
    let months = |person: &Person| {
        let PartialDate { year, month, .. } = person.birth_date.unwrap_or_default();
        let (first, last) = if month == 0 { (1, 12) } else { (month, month) };
        (year * 12 + first, year * 12 + last)
    };
    let (one, other) = (months(one), months(other));
    one.0.max(other.0).saturating_sub(one.1.min(other.1)) <= PREGNANCY
}

/// Whether two records have different CMND numbers, or links to different parents.
fn apart(one: &Person, other: &Person) -> bool {
    let numbers = (&one.old_id_numbers, &other.old_id_numbers);
    let is_held = |number| numbers.1.contains(number);
    let parents = [RelationKind::Father, RelationKind::Mother];
    let mut parents = parents.into_iter().filter_map(|kind| linked(one, kind).zip(linked(other, kind)));
    (!numbers.0.is_empty() && !numbers.1.is_empty() && !numbers.0.iter().any(is_held))
        || parents.any(|(one, other)| one != other)
}
