//! Reconciles the addresses of a write with the recorded ones when communes have been amended.
//!
//! Facts compare addresses by the built-in list alone. So an address that names a recorded home under an amended commune gets the
//! recorded unit before any rule sees it. If it says which part of a divided commune the home is in, the facts are refined afterward.

use dancu_messages::api;
use dancu_proto::registry::{Address, ErrorReason, Fact, Move, Person, UnitEdition, WriteKind};

use crate::command::transaction::drafts::{Draft, Drafts};
use crate::command::view::{Step, Stop, View};
use crate::facts;
use crate::level::VERSION_7;
use crate::units::{Map, Relation, Unit, addresses};

/// A home in a divided commune, and the same home in the successor that it belongs to.
pub(crate) struct Refinement {
    recorded: Address,
    stated: Address,
}

/// Gives a stated address the unit of a recorded one, if they are one home under different codes.
fn align(map: &'static Map, recorded: &Address, stated: &mut Address) -> Option<Refinement> {
    let is_amended = map.has_amended(recorded) || map.has_amended(stated);
    let has_communes = !map.communes_of(recorded).is_empty() && !map.communes_of(stated).is_empty();
    if !is_amended || !has_communes || has_unit_of(recorded, stated) || !map.is_same_home(recorded, stated) {
        return None;
    }
    let is_withdrawn = map.find(recorded.unit_edition(), &recorded.unit_code).is_some_and(Unit::is_withdrawn);
    let is_implied = matches!(map.compare(recorded, stated), Relation::Within | Relation::Same);
    let says_more = map.is_recoded(recorded, stated) && (is_withdrawn || !is_implied);
    let refinement = says_more.then(|| Refinement { recorded: recorded.clone(), stated: stated.clone() });
    set_unit(stated, recorded);
    refinement
}

fn has_unit_of(one: &Address, other: &Address) -> bool {
    (one.unit_edition, &one.unit_code, one.former_extent)
        == (other.unit_edition, &other.unit_code, other.former_extent)
}

fn set_unit(address: &mut Address, from: &Address) {
    (address.unit_edition, address.former_extent) = (from.unit_edition, from.former_extent);
    address.unit_code.clone_from(&from.unit_code);
}

fn stays(person: &Person) -> impl Iterator<Item = &Address> {
    person.temporary_residences.iter().filter_map(|stay| stay.address.as_ref())
}

/// Aligns an address with the first of a person's homes that it names: the `present` ones, and then all that the facts have had. A
/// commune without a street names only a present one.
fn align_with_any<'a>(
    map: &'static Map,
    present: impl Iterator<Item = &'a Address>,
    all: &'a [Fact],
    stated: &mut Address,
) -> Option<Refinement> {
    let earlier = all.iter().rev().filter(|it| it.annulled.is_none()).filter_map(|it| it.address.as_ref());
    let mut recorded = present.chain(earlier.filter(|it| !it.detail.is_empty()));
    let home = recorded.find(|it| map.is_same_home(it, stated))?;
    align(map, home, stated)
}

/// Aligns the residences that an update has replaced. Pass the result to [`refine`].
pub(crate) fn align_update<V: View>(people: &mut Drafts<'_, V>, uid: u64) -> Vec<Refinement> {
    let map = people.map();
    let Some(row) = people.row(uid).filter(|_| !map.is_base()) else { return Vec::new() };
    let (Some(before), all) = (&row.person, facts::of_row(&row)) else { return Vec::new() };

    let after = people.edit(uid);
    let mut refinements = Vec::new();
    for (recorded, stated) in [
        (&before.permanent_residence, &mut after.permanent_residence),
        (&before.current_residence, &mut after.current_residence),
    ] {
        if let Some(stated) = stated.as_mut().filter(|stated| recorded.as_ref() != Some(stated)) {
            refinements.extend(align_with_any(map, recorded.iter(), &all, stated));
        }
    }
    for stated in after.temporary_residences.iter_mut().filter_map(|stay| stay.address.as_mut()) {
        if !stays(before).any(|recorded| recorded == stated) {
            refinements.extend(align_with_any(map, stays(before), &all, stated));
        }
    }
    refinements
}

/// Keeps the current commune of a home for which a list has a former one.
pub(crate) fn keep_current_communes<V: View>(people: &mut Drafts<'_, V>, uid: u64) {
    let (map, row) = (people.map(), people.row(uid));
    let Some(before) = row.as_ref().and_then(|row| row.person.as_ref()) else { return };
    let after = people.edit(uid);
    for (recorded, stated) in [
        (&before.permanent_residence, &mut after.permanent_residence),
        (&before.current_residence, &mut after.current_residence),
    ] {
        if let (Some(recorded), Some(stated)) = (recorded, stated)
            && map.is_recoded(stated, recorded)
            && map.is_same_home(recorded, stated)
        {
            set_unit(stated, recorded);
        }
    }
}

/// Aligns the destination of a move with the homes of a mover. Pass the result to [`refine`].
pub(crate) fn align_move<V: View>(people: &Drafts<'_, V>, uid: u64, change: &mut Move) -> Option<Refinement> {
    let (person, all) = (people.get(uid), people.facts(uid));
    // A commune alone does not say that a new move stays in the same part of it.
    let present = person.permanent_residence.iter().chain(stays(person)).filter(|_| change.since.is_none());
    let of_its_date =
        all.iter().filter(|it| it.annulled.is_none() && it.since.is_some() && it.since == change.since);
    let known = present.chain(of_its_date.filter_map(|it| it.address.as_ref()));
    align_with_any(people.map(), known, &all, change.to.as_mut()?)
}

/// Records in which successor of a divided commune a person's home lies.
pub(crate) fn refine<V: View>(people: &mut Drafts<'_, V>, uid: u64, refinements: &[Refinement]) {
    let map = people.map();
    for Refinement { recorded, stated } in refinements {
        let is_home = |it: &Address| has_unit_of(it, recorded) && map.is_same_home(it, recorded);
        people.change_facts(uid, |all, source| {
            for fact in
                all.iter_mut().filter(|it| it.annulled.is_none() && it.address.as_ref().is_some_and(is_home))
            {
                facts::correct(fact, source, |it| {
                    it.undo.get_or_insert_default().former_address.get_or_insert_with(|| recorded.clone());
                    set_unit(it.address.get_or_insert_default(), stated);
                });
            }
        });
        if people.get(uid).current_residence.as_ref().is_some_and(is_home) {
            set_unit(people.edit(uid).current_residence.get_or_insert_default(), stated);
        }
    }
}

/// Rejects a new address whose code of V34 is on no list. Its person would belong to no commune.
pub(crate) fn check_codes<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V> {
    use WriteKind::{Birth, Create, Move, Patch, Update};
    if people.stamp.counters.level < VERSION_7
        || !matches!(people.kind, Create | Update | Patch | Birth | Move)
    {
        return Ok(());
    }
    fn all_of(person: &Person) -> impl Iterator<Item = (&'static str, &Address)> {
        addresses(person).chain(stays(person).map(|it| ("temporary_residences", it)))
    }
    let is_unknown = |it: &Address| {
        it.unit_edition() == UnitEdition::V34
            && people.map().find(UnitEdition::V34, &it.unit_code).is_none_or(Unit::is_withdrawn)
    };
    // A newborn may inherit such an address from a parent.
    let is_recorded = |address: &Address| {
        let mut before = people.drafts().values().filter_map(|it| it.before()).flat_map(all_of);
        before.any(|(_, it)| has_unit_of(it, address))
    };
    // A late move changes only the facts.
    let stored = draft.row.iter().flat_map(|row| &row.facts).filter_map(|it| it.address.as_ref());
    let of_facts = draft.facts.iter().flatten().filter_map(|it| it.address.as_ref());
    let of_facts =
        of_facts.filter(|new| !stored.clone().any(|it| it == *new)).map(|it| ("permanent_residence", it));

    match all_of(&draft.after).chain(of_facts).find(|(_, it)| is_unknown(it) && !is_recorded(it)) {
        None => Ok(()),
        Some(_) if people.kind == Move => {
            Stop::rejected(ErrorReason::FieldInvalid, "move.to.unit_code", api::ADDRESS_UNIT_NOT_LISTED)
        }
        Some((name, _)) => {
            let field = format!("{}.{name}.unit_code", draft.path);
            Stop::rejected(ErrorReason::FieldInvalid, &field, api::ADDRESS_UNIT_NOT_LISTED)
        }
    }
}
