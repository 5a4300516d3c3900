//! Records a temporary residence, or *stay*, and a current residence. A stay ends when the next one begins; see `facts::period`.
//!
//! What a commune records about a person from elsewhere counts only once an agency with access has confirmed it. Until then, a stay
//! is an unconfirmed fact, and a current residence is only in its change request.

use dancu_proto::registry::{
    ChangeRequestKind, Doubt, Fact, FactKind, FactUndo, Move, PartialDate, Person, ResidenceKind,
    TemporaryResidence,
};

use crate::command::rules::act::{self, Act, Likeness};
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, View};
use crate::consistency::{is_within_term, overlap};
use crate::date::{day_in_viet_nam, day_of, surely_before};
use crate::facts::{self, stays};
use crate::policy::Permissions;
use crate::units::Map;

const STAY: FactKind = FactKind::TemporaryResidence;

/// Records a temporary or current residence of a drafted person.
pub(crate) fn record<V: View>(people: &mut Drafts<'_, V>, uid: u64, change: &Move) -> Step<V> {
    let (permissions, today) =
        (people.stamp.origin.permissions, day_in_viet_nam(people.stamp.counters.time_ms));
    let has_ended = change.until.is_some_and(|last| surely_before(&last, &today));
    let is_unconfirmed = people.stamp.request != Some(ChangeRequestKind::Stay)
        && needs_confirmation(permissions, people.get(uid), change, &today);
    if is_unconfirmed {
        people.must_change(uid);
    } else if let Some(to) = &change.to {
        permissions.vouch_for(people.edit(uid), to, has_ended);
    }
    match change.kind() {
        ResidenceKind::Temporary if people.stamp.request == Some(ChangeRequestKind::Stay) => {
            confirm(people, uid, &stay_of(change));
        }
        ResidenceKind::Temporary => add(people, uid, stay_of(change), is_unconfirmed)?,
        _ if is_unconfirmed => {}
        _ => people.edit(uid).current_residence.clone_from(&change.to),
    }
    Ok(())
}

/// Whether another agency must confirm a temporary or current residence that this writer records.
pub(crate) fn needs_confirmation(
    permissions: &Permissions,
    person: &Person,
    change: &Move,
    today: &PartialDate,
) -> bool {
    let is_past = |day: Option<PartialDate>| day.is_some_and(|day| surely_before(&day, today));
    let (home, mut stays) = (person.permanent_residence.as_ref(), person.temporary_residences.iter());
    if !permissions.has_commune_limit() || home.is_some_and(|home| permissions.covers_address(home)) {
        return false;
    }
    if permissions.covers(person) {
        // A host may renew a stay, but not claim days from before it.
        let first_day = TemporaryResidence { address: None, since: change.since, until: change.since };
        return is_past(change.since)
            && !stays.any(|it| {
                overlap(it, &first_day)
                    && it.address.as_ref().is_some_and(|it| permissions.covers_address(it))
            });
    }
    // A person without any residence has no commune to confirm a past stay, which gives no access either.
    !is_past(change.until)
        || home.or(person.current_residence.as_ref()).is_some()
        || stays.any(|it| !is_past(it.until))
}

fn stay_of(change: &Move) -> TemporaryResidence {
    TemporaryResidence { address: change.to.clone(), since: change.since, until: change.until }
}

/// A stay with the dates for which it is registered.
fn registered(fact: &Fact) -> TemporaryResidence {
    TemporaryResidence { address: fact.address.clone(), since: fact.since, until: facts::term(fact) }
}

/// Whether the stay of a move is among the facts, and has been neither annulled nor corrected.
pub(crate) fn is_recorded(all: &[Fact], change: &Move) -> bool {
    facts::valid(all, STAY).any(|(_, it)| registered(it) == stay_of(change))
}

/// Confirms a recorded stay, unless it has been corrected since.
fn confirm<V: View>(people: &mut Drafts<'_, V>, uid: u64, stay: &TemporaryResidence) {
    people.change_facts(uid, |all, source| {
        let is_meant = |it: &&mut Fact| facts::is_valid(it) && registered(it) == *stay;
        all.iter_mut().filter(is_meant).for_each(|it| stays::confirm(it, source));
    });
}

/// Adds a stay, or extends or corrects a recorded one.
fn add<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    new: TemporaryResidence,
    is_unconfirmed: bool,
) -> Step<V> {
    let (all, today, had_access) =
        (people.facts(uid), day_of(people.stamp.counters.time_ms), people.had_access(uid) && !is_unconfirmed);
    let compare = |held: &Fact| {
        let likeness = (held.kind() == STAY).then(|| compare(people, &all, held, &new))?;
        let may_change =
            had_access || (act::is_own(people, held) && stays::is_unconfirmed(held) == is_unconfirmed);
        likeness.filter(|it| may_change || *it == Likeness::Equal)
    };
    let likeness: Vec<_> = all.iter().map(compare).collect();
    let act = act::identify(people, (&all, STAY), |at, _| likeness[at])?;
    // An unconfirmed stay is exactly what its request shows, so it is never joined with another.
    let held = act.held().filter(|at| {
        !stays::is_unconfirmed(&all[*at])
            || (new.since.is_some() && !is_another_period(&registered(&all[*at]), &new))
    });
    let old = held.map(|at| registered(&all[at]));
    let meant = if let Act::New { similar } = act { similar } else { held };
    let is_documented = meant.is_some_and(|at| act::is_documented_in(people, &all[at]));
    let is_renewal = people.corrects == 0 && old.as_ref().is_some_and(|old| renews(people, old, &new));
    let renewed =
        likeness.iter().rposition(|it| *it == Some(Likeness::Adjoining)).map(|at| registered(&all[at]));
    if exceeds_term(&new, old.as_ref().or(renewed.as_ref()), today) {
        people.doubts.push((Doubt::TemporaryTerm, "move.until"));
    }
    let stay = match &old {
        Some(old) if is_renewal => joined(old, new, &today),
        Some(old) => TemporaryResidence { since: new.since.or(old.since), ..new },
        None => new,
    };
    // Another document that adds no day may have been meant to shorten the stay.
    let is_surprising = match &old {
        Some(old) => {
            !is_same_stay(people.map(), old, &stay)
                || (is_documented && (is_renewal || is_another_period(old, &stay)))
        }
        None => is_documented || renewed.is_some_and(|it| joined(&it, stay.clone(), &today) == it),
    };
    if !is_unconfirmed {
        check_loss(people, uid, (act, &all), &stay)?;
    }
    if had_access && is_surprising {
        act.notice(people, "move.until");
    }
    people.change_facts(uid, |all, source| {
        let position = held.unwrap_or_else(|| {
            let undo = Some(FactUndo { exclusive: true, ..FactUndo::default() });
            facts::record(all, Fact { undo, ..facts::new(STAY, stay.since) }, source)
        });
        if registered(&all[position]) != stay {
            stays::forget_confirmation(&mut all[position]);
        }
        facts::correct(&mut all[position], source, |fact| {
            (fact.address, fact.since) = (stay.address, stay.since);
            stays::set_term(fact, stay.until, source);
        });
        if had_access {
            stays::confirm(&mut all[position], source);
        } else if is_unconfirmed && held.is_none() {
            stays::mark_unconfirmed(&mut all[position]);
        }
    });
    Ok(())
}

/// Whether a stay lasts longer than the law permits. Its term begins today at the earliest, and after the stay that it continues.
fn exceeds_term(
    new: &TemporaryResidence,
    continued: Option<&TemporaryResidence>,
    today: PartialDate,
) -> bool {
    let later = |from: PartialDate, day: PartialDate| if surely_before(&from, &day) { day } else { from };
    let begins = new.since.into_iter().chain(continued.and_then(|it| it.until)).fold(today, later);
    !is_within_term(&begins, new.until.as_ref())
}

/// Whether a stay renews a recorded one, and does not correct it. Both dates differ in a renewal, but so they do if a document
/// narrows its own period, or moves it back.
fn renews<V: View>(people: &Drafts<'_, V>, old: &TemporaryResidence, new: &TemporaryResidence) -> bool {
    let today = day_of(people.stamp.counters.time_ms);
    let begins_earlier = new.since.zip(old.since).is_some_and(|(new, old)| surely_before(&new, &old));
    is_same_stay(people.map(), old, new)
        && is_another_period(old, new)
        && (!act::has_document(people) || (!begins_earlier && joined(old, new.clone(), &today) != *old))
}

/// Checks a stay that takes days from a recorded one, which it corrects or displaces from its first day.
fn check_loss<V: View>(
    people: &Drafts<'_, V>,
    uid: u64,
    (act, all): (Act, &[Fact]),
    stay: &TemporaryResidence,
) -> Step<V> {
    let Some(held) = act.held().map(|at| &all[at]) else {
        return act::check_displacement(people, uid, act, all, &facts::new(STAY, stay.since)).map(drop);
    };
    let (old, today) = (registered(held), day_of(people.stamp.counters.time_ms));
    let keeps_days = is_same_stay(people.map(), &old, stay) && joined(&old, stay.clone(), &today) == *stay;
    if keeps_days { Ok(()) } else { act::may_correct(people, held.recorded.as_ref()) }
}

/// Compares a new stay with a recorded one; `None` if that no longer covers any day.
fn compare<V: View>(
    people: &Drafts<'_, V>,
    all: &[Fact],
    held: &Fact,
    new: &TemporaryResidence,
) -> Option<Likeness> {
    let period = if stays::is_unconfirmed(held) { Some(registered(held)) } else { stays::period(all, held) };
    if new.since.is_some()
        && registered(held) == *new
        && (period.is_some() || act::is_documented_in(people, held))
    {
        return Some(Likeness::Equal);
    }
    let (period, today) = (period?, day_of(people.stamp.counters.time_ms));
    // A stay that another one has displaced cannot be extended by a move without a date.
    let since = new.since.or((period.until != facts::term(held)).then_some(today));
    Some(if is_same_stay(people.map(), &period, &TemporaryResidence { since, ..new.clone() }) {
        Likeness::Adjoining
    } else if new.since.is_some() && new.since == held.since {
        Likeness::Related
    } else {
        Likeness::Other
    })
}

/// Whether two stays overlap, at one address.
fn is_same_stay(map: &Map, held: &TemporaryResidence, new: &TemporaryResidence) -> bool {
    let homes = held.address.as_ref().zip(new.address.as_ref());
    homes.is_some_and(|(held, new)| {
        held.detail.is_empty() == new.detail.is_empty() && map.is_one_home(held, new)
    }) && overlap(held, new)
}

/// Whether a stay differs from the recorded one in both dates, as a renewal does. A change of one date is a correction.
fn is_another_period(held: &TemporaryResidence, new: &TemporaryResidence) -> bool {
    new.since.is_some() && new.since != held.since && new.until != held.until
}

/// One stay that covers the days of two overlapping stays. A date that the recorded stay lacks is taken from the new one, unless
/// the stay would then begin in the future.
fn joined(held: &TemporaryResidence, new: TemporaryResidence, today: &PartialDate) -> TemporaryResidence {
    let latest_start = held.since.unwrap_or(*today);
    let since = new.since.filter(|since| surely_before(since, &latest_start)).or(held.since);
    let until =
        held.until.filter(|held| new.until.is_some_and(|new| surely_before(&new, held))).or(new.until);
    TemporaryResidence { since, until, ..new }
}
