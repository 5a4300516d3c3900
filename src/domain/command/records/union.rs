//! Gives the survivor of a merge the facts of the duplicate. Each keeps its source, and is marked with the revision of the merge, by
//! which an annulment separates them again.
//!
//! The undated values with which the duplicate was created stay behind, because nothing orders them against the survivor's. So do
//! its stated parents and spouse, and its death, which `merge.rs` compares.

use dancu_messages::api;
use dancu_proto::registry::{
    Doubt, EndCause, ErrorReason, Fact, FactKind, MaritalStatus, Person, PersonField, WriteKind,
};

use crate::command::rules::{citizenship, couple, spouse};
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::date::day_before;
use crate::editions::stores_merges;
use crate::facts::{self, homes};

const DUPLICATE: &str = "duplicate";

/// Adds the facts of a duplicate that this write has merged.
pub(super) fn unite<V: View>(
    people: &mut Drafts<'_, V>,
    survivor: u64,
    duplicate: u64,
    theirs: &[Fact],
) -> Step<V> {
    let is_whole = stores_merges(people.stamp.counters.level);
    add(people, (survivor, duplicate), theirs, people.stamp.revision, |fact| {
        is_whole || is_link(theirs, fact)
    })
}

/// Adds the facts that a merge has left behind, because it preceded cluster version 6 or a protection hid them from its writer.
pub(super) fn complete<V: View>(people: &mut Drafts<'_, V>, survivor: u64, duplicate: u64) -> Step<V> {
    let row = people.row(duplicate).unwrap_or_default();
    let merged_at = people.get(duplicate).record_revision;
    let mut carried = people.facts(survivor);
    carried.retain(|it| facts::merged_at(it) == merged_at);
    let is_complete =
        (stores_merges(row.level) || !carried.is_empty()) && people.get(survivor).protections.is_empty();
    if is_complete || !stores_merges(people.stamp.counters.level) {
        return Ok(());
    }
    // The merge took the duplicate out of its household, which may have changed since.
    let without_household = |fact| Fact { residence_file_no: String::new(), household_role: 0, ..fact };
    let theirs: Vec<_> = facts::of_row(&row).into_iter().map(without_household).collect();
    add(people, (survivor, duplicate), &theirs, merged_at, |fact| {
        !is_link(&theirs, fact)
            && !carried.iter().any(|it| it.kind == fact.kind && facts::revision(it) == facts::revision(fact))
    })
}

fn is_link(all: &[Fact], fact: &Fact) -> bool {
    fact.other_uid != 0 && facts::is_shown(all, fact)
}

fn add<V: View>(
    people: &mut Drafts<'_, V>,
    (survivor, duplicate): (u64, u64),
    theirs: &[Fact],
    merged_at: u64,
    is_wanted: impl Fn(&Fact) -> bool,
) -> Step<V> {
    let (own, source) = (people.facts(survivor), people.fact_source());
    // The duplicate's own facts replace those of the links that the merge has just moved.
    let kept: Vec<_> = own.iter().filter(|it| facts::revision(it) != source.revision).cloned().collect();
    let mut all = kept.clone();
    for (position, fact) in theirs
        .iter()
        .enumerate()
        .filter(|(at, it)| is_wanted(it) && is_carried(theirs, *at) && it.other_uid != survivor)
    {
        if kept.iter().any(|it| is_same((&kept, it), (theirs, fact))) {
            continue;
        }
        let mut carried = Fact { number: facts::next_number(&all, fact.kind()), ..fact.clone() };
        carried.undo.get_or_insert_default().merged_at = merged_at;
        if fact.kind() == FactKind::Marriage && facts::is_valid(fact) && facts::end_of(theirs, fact).is_none()
        {
            make_way_for_marriage(people, survivor, &mut all, fact)?;
        }
        let place = place(&all, theirs, position);
        let previous =
            facts::valid(&all[..place], FactKind::PermanentResidence).next_back().map(|(_, it)| it);
        // A deregistration ends only the residence that it was about.
        let ended = facts::last(&theirs[..position], fact.kind()).map(|it| &theirs[it]);
        if fact.kind() == FactKind::PermanentResidence
            && fact.address.is_none()
            && previous.zip(ended).is_some_and(|(own, ended)| !homes::share_address(own, ended))
        {
            let is_present = facts::last(theirs, fact.kind()) == Some(position);
            if is_present && people.may_warn(&[PersonField::PermanentResidence]) {
                people.doubts.push((Doubt::ValuesDropped, DUPLICATE));
            }
            continue;
        }
        if let Some(home) = previous.filter(|it| {
            it.kind == fact.kind && homes::share_address(it, fact) && fact.residence_file_no.is_empty()
        }) {
            (carried.residence_file_no, carried.household_role) =
                (home.residence_file_no.clone(), home.household_role);
        }
        all.insert(place, carried);
    }
    if overlaps(&all) > overlaps(&own) + overlaps(theirs) {
        return Stop::rejected(ErrorReason::EventConflict, DUPLICATE, api::MERGE_DIFFERENT_SPOUSES);
    }
    let before = people.get(survivor).clone();
    people.change_facts(survivor, |held, _| *held = all);
    if replaces_observation(&own, &before, people.get(survivor))
        && people.may_warn(&[PersonField::PermanentResidence])
    {
        people.doubts.push((Doubt::OlderThanRecord, DUPLICATE));
    }
    if before.temporary_residences != people.get(survivor).temporary_residences {
        // A stay that gave no access to the duplicate gives none to the survivor.
        let mut marks = people.get(duplicate).unconfirmed_provinces.clone();
        marks.retain(|it| !before.unconfirmed_provinces.contains(it));
        people.edit(survivor).unconfirmed_provinces.append(&mut marks);
    }
    citizenship::revoke_cards(people, survivor);
    couple::settle(people, survivor, DUPLICATE)
}

/// Whether the duplicate's events have replaced a value of the survivor that has no date, and so may be the later one.
fn replaces_observation(own: &[Fact], before: &Person, after: &Person) -> bool {
    let is_observed = |kind| facts::last(own, kind).is_some_and(|it| own[it].since.is_none());
    let was_parted = before.marital_status() == MaritalStatus::DivorcedOrWidowed
        && facts::last(own, FactKind::Marriage).is_none();
    (before.nationalities != after.nationalities && is_observed(FactKind::Nationality))
        || (before.permanent_residence != after.permanent_residence
            && is_observed(FactKind::PermanentResidence))
        || (before.marital_status != after.marital_status && was_parted)
}

fn is_carried(theirs: &[Fact], position: usize) -> bool {
    let fact = &theirs[position];
    match fact.kind() {
        FactKind::Death | FactKind::Missing | FactKind::Unspecified => false,
        FactKind::Marriage | FactKind::Parentage => fact.other_uid != 0 || !facts::is_shown(theirs, fact),
        _ => fact.since.is_some() || facts::revision(fact) > 0 || follows_another(theirs, position),
    }
}

fn follows_another(all: &[Fact], position: usize) -> bool {
    facts::last(&all[..position], all[position].kind()).is_some()
}

/// Whether both records have recorded one fact. Each comes with all facts of its record.
fn is_same((own, held): (&[Fact], &Fact), (theirs, fact): (&[Fact], &Fact)) -> bool {
    let is_alike = match fact.kind() {
        FactKind::Parentage => facts::is_shown(own, held) == facts::is_shown(theirs, fact),
        FactKind::Marriage => {
            held.since == fact.since && facts::is_shown(own, held) == facts::is_shown(theirs, fact)
        }
        _ => facts::known_from(held) == facts::known_from(fact) && facts::term(held) == facts::term(fact),
    };
    is_alike
        && facts::is_valid(held)
        && homes::share_address(held, fact)
        && (held.kind, &held.relative, &held.nationalities, held.marital_status)
            == (fact.kind, &fact.relative, &fact.nationalities, fact.marital_status)
}

/// The position among `all` for a fact of the duplicate. Where the dates leave the order open, the survivor's values stay the present
/// ones.
fn place(all: &[Fact], theirs: &[Fact], position: usize) -> usize {
    let (fact, kind) = (&theirs[position], theirs[position].kind());
    let by_date = |since| facts::neighbors(all, &Fact { since, ..fact.clone() })[1].unwrap_or(all.len());
    let place = match (kind, fact.since) {
        (FactKind::Parentage, _) => all.len(),
        (FactKind::Marriage, _) => match facts::end_of(theirs, fact) {
            None => by_date(fact.since),
            Some(end) => {
                let open = facts::valid(all, kind)
                    .find(|(_, it)| it.since.is_none() && facts::end_of(all, it).is_none());
                fact.since.or(end.on).map_or(0, |day| {
                    by_date(Some(day_before(&day))).min(open.map_or(all.len(), |(at, _)| at))
                })
            }
        },
        (FactKind::Nationality, _) if facts::write_of(fact) != WriteKind::NationalityChange => 0,
        (_, Some(since)) => by_date(Some(day_before(&since))),
        (FactKind::PermanentResidence, None) if follows_another(theirs, position) => {
            let later = facts::valid(&theirs[position..], kind).find_map(|(_, it)| it.since);
            by_date(Some(day_before(&later.unwrap_or(facts::known_from(fact)))))
        }
        _ => 0,
    };
    // The duplicate's facts keep their order.
    let is_earlier = |it: &Fact| {
        it.kind() == kind
            && facts::is_valid(it)
            && facts::merged_at(it) != 0
            && theirs[..position].iter().any(|own| own.kind() == kind && own.recorded == it.recorded)
    };
    place.max(all.iter().rposition(is_earlier).map_or(0, |it| it + 1))
}

/// Prepares the survivor's facts for the duplicate's present marriage. It replaces one that only states the same spouse, or nobody.
fn make_way_for_marriage<V: View>(
    people: &mut Drafts<'_, V>,
    survivor: u64,
    all: &mut [Fact],
    marriage: &Fact,
) -> Step<V> {
    if people.get(survivor).is_dead() {
        let died = people.get(survivor).physical_status.and_then(|it| it.since);
        if died.is_none_or(|died| facts::begins_after(marriage, &died)) {
            return Stop::rejected(ErrorReason::EventConflict, "survivor", api::MERGE_MARRIED_INTO_DECEASED);
        }
        people.doubts.push((Doubt::EndsMarriage, "survivor"));
    }
    let spouse = people.record(marriage.other_uid)?.unwrap_or_default();
    let is_stated = |it: &Fact| {
        it.other_uid == 0
            && it.ends.is_empty()
            && it.relative.as_ref().is_none_or(|it| !it.personal_id.is_empty() && spouse::names(it, &spouse))
    };
    if let Some(position) = facts::last(all, FactKind::Marriage).filter(|it| is_stated(&all[*it])) {
        facts::end(&mut all[position], EndCause::Replaced, None, &people.fact_source());
    }
    Ok(())
}

/// The number of marriages that had not ended when the next one began.
fn overlaps(all: &[Fact]) -> usize {
    let marriages = || facts::valid(all, FactKind::Marriage).map(|(_, it)| it);
    let is_unended = |it: &Fact| {
        facts::end_of(all, it).is_some_and(|end| matches!(end.cause, EndCause::Remarriage | EndCause::Death))
    };
    marriages().rev().skip(1).filter(|it| is_unended(it)).count()
}
