//! Numbers the entries of a book consecutively, and corrects a number.
//!
//! The empty position of a book holds the entry from which its numbers continue.

use dancu_messages::api;
use dancu_proto::registry::{
    ActChange, ActNote, ActNumber, CivilAct, Doubt, ErrorReason, Provenance, RenumberAct,
};
use dancu_proto::store::BookEntry;

use super::{entries_of, entry, notes, office};
use crate::book::{self, BookEntryKey, BookIndexKey, Index, position_of};
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Effect, RowAccess as _, Step, Stop, View};
use crate::date::day_in_viet_nam;
use crate::rows::RowKey as _;

/// The event's source, unless another agency has stated it.
pub(super) fn own_source<'a, V: View>(people: &Drafts<'a, V>) -> Option<&'a Provenance> {
    people.source.filter(|source| source.agency.is_empty() || source.agency == office(people.stamp))
}

/// Gives a new entry the number in the office's own document, or else the next one, and adds it to its book. Warns if the document's
/// number is not the next one, or its year is impossible.
pub(super) fn assign<V: View>(people: &mut Drafts<'_, V>, act: &mut CivilAct) -> Step<V, ActNumber> {
    let this_year = day_in_viet_nam(act.recorded_at_ms).year;
    let stated = own_source(people).and_then(|source| book::given_number(act.kind(), &source.document));
    let given = stated.filter(|(_, year)| (act.on.map_or(1900, |on| on.year)..=this_year).contains(year));
    act.year = given.map_or(this_year, |(_, year)| year);

    let index = Index::Book(office(people.stamp), act.kind(), act.year);
    let read = |position: &str| BookIndexKey { index, position }.read(people.view).map_err(Stop::View);
    let is_taken = |number: u32| read(&position_of(number)).map(|row| row.is_some());
    let last = read("")?.map_or(0, |last| last.number);
    let mut next = last.saturating_add(1);
    while is_taken(next)? {
        next += 1;
    }
    act.number = given.map_or(next, |(number, _)| number);
    act.duplicate = is_taken(act.number)?;

    // A sender who cannot confirm a gap shows that it was meant by giving the following number.
    let is_consecutive =
        !act.duplicate && (act.number == next || (act.number > next && is_taken(act.number - 1)?));
    // Proposals may be approved in any order.
    let is_overtaken = people.stamp.request.is_some() && !act.duplicate && act.number < next;
    if (!(is_consecutive || is_overtaken) || given != stated) && people.may_warn(&[]) {
        people.doubts.push((Doubt::NumberUsed, "source"));
    }

    let mut position = position_of(act.number);
    if act.duplicate {
        position += &format!("{:016x}{:08x}", act.revision, people.stamp.position as u32);
    }
    people.rows.push(BookIndexKey { index, position: &position }.put(act.clone()));
    if act.number > last && (is_consecutive || is_confirmed(people) || last == 0) {
        people.rows.push(BookIndexKey { index, position: "" }.put(act.clone()));
    }
    Ok(ActNumber { year: act.year, number: act.number, next })
}

fn is_confirmed<V: View>(people: &Drafts<'_, V>) -> bool {
    people.stamp.origin.context.confirmed().any(|doubt| doubt == Doubt::NumberUsed)
}

/// Gives one of the office's entries another number.
pub(crate) fn correct<'a, V: View>(people: &mut Drafts<'a, V>, event: &'a RenumberAct) -> Step<V> {
    const PERSON: &str = "renumber_act.person";
    const NEW_NUMBER: &str = "renumber_act.new_number";
    let uid = people.find(event.person.as_ref(), PERSON, PERSON)?;
    people.grounds = event.grounds.as_ref();

    let (mut act, fact_revision) = entry_to_renumber(people, uid, event)?;
    if act.number == event.new_number {
        return Ok(());
    }

    let office = act.agency_id.clone();
    let index = Index::Book(&office, act.kind(), act.year);
    let mut rows = people.view.book_index(index, "").map_err(Stop::View)?;
    let continues_from =
        rows.iter().find(|(position, _)| position.is_empty()).map_or(0, |(_, row)| row.number);
    rows.retain(|(position, _)| !position.is_empty());
    if rows.iter().any(|(_, row)| row.number == event.new_number) {
        return Stop::rejected(ErrorReason::EventConflict, NEW_NUMBER, api::ENTRY_NUMBER_TAKEN);
    }
    let (moved, others): (Vec<_>, Vec<_>) =
        rows.into_iter().partition(|(_, row)| BookEntryKey(row).untyped() == BookEntryKey(&act).untyped());
    let last = others.iter().map(|(_, row)| row).rfind(|row| row.number <= continues_from);
    let leaves_gap = event.new_number > last.map_or(0, |last| last.number) + 1
        && others.iter().all(|(_, row)| row.number != event.new_number - 1);
    if leaves_gap && people.may_warn(&[]) {
        people.doubts.push((Doubt::NumberUsed, NEW_NUMBER));
    }

    let is_meant = !leaves_gap || is_confirmed(people);
    for (position, row) in moved {
        let row = CivilAct { number: event.new_number, duplicate: false, ..row };
        let highest = last.filter(|last| last.number > row.number || !is_meant).unwrap_or(&row);
        people.rows.push(BookIndexKey { index, position: "" }.put(highest.clone()));
        people.rows.push(BookIndexKey { index, position: &position }.set(None));
        people.rows.push(BookIndexKey { index, position: &position_of(row.number) }.put(row));
    }
    let same_number = others.into_iter().find(|(_, row)| row.number == act.number && !act.duplicate);
    if let Some((position, row)) = same_number {
        people.rows.extend(promote(people.view, index, &position, row).map_err(Stop::View)?);
    }

    act.notes
        .push(ActNote { former_number: act.number, ..notes::note(ActChange::Number, &people.fact_source()) });
    act.number = event.new_number;
    act.duplicate = false;
    people.rows.push(BookEntryKey(&act).put(BookEntry { act: Some(act.clone()), fact_revision }));
    people.must_change(uid);
    Ok(())
}

/// The office's entry that an event names, with its `fact_revision`. It already has the new number if the event is a repeat.
fn entry_to_renumber<V: View>(
    people: &Drafts<'_, V>,
    uid: u64,
    event: &RenumberAct,
) -> Step<V, (CivilAct, u64)> {
    let is_repeat = |act: &CivilAct| {
        act.number == event.new_number && act.notes.iter().any(|note| note.former_number == event.number)
    };
    let is_named = |act: &CivilAct| {
        super::keeps(people.stamp, &act.agency_id)
            && act.kind == event.kind
            && [0, act.year].contains(&event.year)
            && (act.number == event.number || is_repeat(act))
    };

    let entries = entries_of(people.view, uid)?.into_iter();
    let mut named = entries.filter_map(|it| Some((it.act.filter(is_named)?, it.fact_revision)));
    let Some((act, fact_revision)) = named.next() else {
        return Stop::rejected(ErrorReason::EventConflict, "renumber_act.number", api::ENTRY_NOT_FOUND);
    };
    if named.any(|(other, _)| other.year != act.year) {
        return Stop::rejected(ErrorReason::EventConflict, "renumber_act.year", api::ENTRY_YEAR_REQUIRED);
    }
    Ok((act, fact_revision))
}

/// Makes an entry the first one with its number, when the earlier one gives that number up.
fn promote<V: View>(
    view: &V,
    index: Index<'_>,
    position: &str,
    row: CivilAct,
) -> Result<[Effect; 3], V::Error> {
    let mut content = entry(view, &row)?;
    content.act.iter_mut().for_each(|act| act.duplicate = false);
    Ok([
        BookEntryKey(&row).put(content),
        BookIndexKey { index, position }.set(None),
        BookIndexKey { index, position: &position_of(row.number) }.put(CivilAct { duplicate: false, ..row }),
    ])
}
