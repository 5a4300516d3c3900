//! Counts the marriages and permanent moves that are recorded facts. A change adds the difference between the cells of its two
//! versions, so a correction or an annulment needs no history.

use dancu_proto::registry::{Fact, FactKind, Gender, Person, PopulationEvent, WriteKind};
use dancu_proto::store::PersonRow;

use super::Month;
use super::population::known;
use super::table::Cell;
use crate::facts::{is_valid, merged_at, revision};
use crate::feed::PersonChange;
use crate::units::Territory;

/// The cells whose counts a change alters, and by how much.
pub(super) fn differences(change: &PersonChange) -> Vec<(Cell, i64)> {
    let (Some(before), after) = (&change.before, &change.after) else { return Vec::new() };
    let written = after.person.as_ref().map_or(0, |person| person.record_revision);
    let annulled = after.annuls.as_ref().map_or(0, |it| it.revision);
    // An old fact that only one version has was dropped or is hidden. Its event still happened.
    let is_in = |row: &PersonRow, fact: &Fact| {
        [0, written].contains(&revision(fact))
            || (merged_at(fact) != 0 && [written, annulled].contains(&merged_at(fact)))
            || row.facts.iter().any(|it| (it.kind, it.number) == (fact.kind, fact.number))
    };
    let count = |row: &PersonRow, other: &PersonRow, people: i64| -> Vec<_> {
        let Some(person) = row.person.as_ref().filter(|person| person.merged_into == 0) else {
            return Vec::new();
        };
        let all: Vec<_> = row.facts.iter().filter(|fact| is_valid(fact) && is_in(other, fact)).collect();
        (0..all.len()).filter_map(|position| Some((cell(&all, position, person)?, people))).collect()
    };
    let (mut removed, mut added) = (count(before, after, -1), count(after, before, 1));
    added.retain(|(cell, _)| {
        removed.iter().position(|(old, _)| old == cell).map(|it| removed.swap_remove(it)).is_none()
    });
    [removed, added].concat()
}

/// The cell in which one of the valid facts is counted, if any.
fn cell(all: &[&Fact], position: usize, person: &Person) -> Option<Cell> {
    let fact = all[position];
    // These annulments restore a fact from before there were facts, which `ledger.rs` has counted.
    let is_restored = |write| matches!(write, WriteKind::AnnulDeath | WriteKind::AnnulMarriage);
    let source = fact.recorded.as_ref().filter(|it| it.revision > 0 && !is_restored(it.write()))?;
    let recorded = Month::of_change(source.written_at_ms);
    let month = Some(
        fact.since.filter(|since| since.month > 0).map_or(recorded, |since| Month::of(&since).min(recorded)),
    );
    let is_home = |it: &&&Fact| it.kind() == FactKind::PermanentResidence;
    let territory = |home: &Fact| Territory::of(home.address.as_ref());
    match fact.kind() {
        FactKind::Marriage
            if fact.relative.is_some() && (fact.since.is_some() || source.write() != WriteKind::Merge) =>
        {
            let province = match all.iter().any(|it| is_home(&it)) {
                true => all
                    .iter()
                    .filter(is_home)
                    .rfind(|it| revision(it) <= source.revision)
                    .map_or(Territory::NONE, |it| territory(it)),
                false => Territory::of(person.permanent_residence.as_ref()),
            };
            Some(Cell {
                event: PopulationEvent::Marriage,
                month,
                province,
                gender: known(person.gender()),
                ..Cell::default()
            })
        }
        FactKind::PermanentResidence => {
            let (from, province) = (territory(all[..position].iter().rfind(is_home)?), territory(fact));
            let is_far = from != province && from != Territory::NONE && province != Territory::NONE;
            is_far.then(|| Cell {
                event: PopulationEvent::Move,
                month,
                province,
                from,
                gender: Gender::Unspecified,
                ..Cell::default()
            })
        }
        _ => None,
    }
}
