//! Enters a new civil act into its office's [register book](crate::book). A repeated or corrected act keeps its entry.

use dancu_proto::registry::{CivilAct, Doubt, WriteKind};

use crate::book::{self, EntryKey, Index};
use crate::command::transaction::drafts::Drafts;
use crate::command::view::RowAccess as _;
use crate::command::view::{Effect, Step, Stop, View};
use crate::date::day_in_viet_nam;
use crate::level::VERSION_6;

/// A number that is further ahead of its book than this may be mistyped. The book continues from it only once the next number is given.
const MAX_LEAP: u32 = 50;

/// Returns the rows of the entry for the drafted write, if it is a new act. Warns if its number is taken or far ahead, or has an
/// impossible year.
pub(crate) fn enter<V: View>(people: &mut Drafts<'_, V>) -> Step<V, Vec<Effect>> {
    let Some(mut act) = new_act(people) else { return Ok(Vec::new()) };
    let (context, this_year) = (people.stamp.origin.context, day_in_viet_nam(act.recorded_at_ms).year);
    let proposer = context.proposal.as_ref().map(|it| &it.agency_id).filter(|it| !it.is_empty());
    let office = proposer.unwrap_or(&context.agency_id);
    let own = people.source.filter(|source| source.agency.is_empty() || source.agency == *office);
    let stated = own.and_then(|source| book::given_number(people.kind, &source.document));
    let given = stated.filter(|(_, year)| (act.on.map_or(1900, |on| on.year)..=this_year).contains(year));
    (act.agency_id, act.year) = (office.clone(), given.map_or(this_year, |(_, year)| year));

    let book = Index::Book(office, people.kind, act.year);
    let read = |position: &str| EntryKey { index: book, position }.read(people.view).map_err(Stop::View);
    let highest = read("")?.map_or(0, |last| last.number);
    act.number = given.map_or(highest.saturating_add(1), |(number, _)| number);
    let is_taken = |number: u32| read(&format!("{number:010}")).map(|row| row.is_some());
    while given.is_none() && is_taken(act.number)? {
        act.number += 1;
    }
    let leaps = highest > 0 && act.number > highest + MAX_LEAP && !is_taken(act.number - 1)?;
    let mut numbered = format!("{:010}", act.number);
    act.duplicate = is_taken(act.number)?;
    // The writes of an atomic batch share their revision.
    let (revision, position) = (act.revision, people.stamp.position as u32);
    if act.duplicate {
        numbered += &format!("{revision:016x}{position:08x}");
    }
    if (act.duplicate || leaps || given != stated) && people.may_warn(&[]) {
        people.doubts.push((Doubt::NumberUsed, "source"));
    }
    let dated = format!("{:016x}{:08x}", !revision, !position);
    let mut places = vec![(book, numbered.as_str()), (Index::Office(office), &dated)];
    places.extend(act.person_uids.iter().map(|uid| (Index::Person(*uid), dated.as_str())));
    places.extend((act.number > highest && !leaps).then_some((book, "")));
    Ok(places.into_iter().map(|(index, position)| EntryKey { index, position }.put(act.clone())).collect())
}

/// The entry without its office and number.
fn new_act<V: View>(people: &Drafts<'_, V>) -> Option<CivilAct> {
    let (kind, stamp) = (people.kind, people.stamp);
    if stamp.counters.level < VERSION_6 || book::KINDS.iter().all(|(known, _)| *known != kind) {
        return None;
    }
    let draft = people.drafts().get(&people.first)?;
    let (on, spouse) = match kind {
        WriteKind::Birth => draft.row.is_none().then_some((draft.after.birth_date, 0))?,
        WriteKind::Correction => (draft.before() != Some(&draft.after)).then_some((None, 0))?,
        _ => book::state(kind, stamp.revision, &people.facts(people.first)).map(|it| (it.on, it.spouse))?,
    };
    Some(CivilAct {
        kind: kind.into(),
        on,
        recorded_at_ms: stamp.counters.time_ms,
        revision: stamp.revision,
        person_uids: [people.first, spouse].into_iter().filter(|uid| *uid != 0).collect(),
        ..CivilAct::default()
    })
}
