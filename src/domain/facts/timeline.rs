//! What the facts establish about one day: a value, that there was none, or nothing. The record is the result for [`PRESENT`].
//!
//! A dated fact holds from its date. An undated one is an *observation*, which holds from the day on which it was recorded. If it
//! disagrees with the fact before it, the time between the two is unknown.

use dancu_proto::registry::{
    EndCause, Fact, FactKind, MaritalStatus, PartialDate, Person, PersonField, PhysicalStatus,
    PhysicalStatusKind, WriteKind,
};

use super::period::{day_of, end_of, known_from};
use super::{begins_after, homes, is_listed, last, merged_at, revision, stays, valid, write_of};
use crate::date::{bounds, surely_before};

/// A day after everything that has been recorded. A record has no clock, so this stands for today.
pub(super) const PRESENT: PartialDate = PartialDate { year: 9999, month: 12, day: 31 };

/// A record that has only the value of one field on a day. The field is empty if the person had no such value, and the result is
/// `None` if that is unknown. `day` has a month and a day.
pub fn record_on(facts: &[Fact], field: PersonField, day: &PartialDate) -> Option<Person> {
    let mut person = Person::default();
    match field {
        PersonField::MaritalStatus => person.set_marital_status(marital_status(facts, day)?),
        PersonField::PhysicalStatus => person.physical_status = Some(physical_status(facts, day)?),
        PersonField::Nationalities => {
            person.nationalities.clone_from(&in_force(facts, FactKind::Nationality, day)?.nationalities);
        }
        PersonField::PermanentResidence => {
            // Only a deregistration establishes that there was none.
            let home = home_at_death(facts, day)
                .or_else(|| in_force(facts, FactKind::PermanentResidence, day))
                .filter(|it| it.address.is_some() || it.since.is_some())?;
            person.permanent_residence.clone_from(&home.address);
        }
        PersonField::TemporaryResidences => {
            let begun = valid(facts, FactKind::TemporaryResidence).filter(|(_, stay)| has_begun(stay, day));
            person.temporary_residences = begun.filter_map(|(_, stay)| stays::period(facts, stay)).collect();
        }
        _ => return None,
    }
    Some(person)
}

/// Whether a date is certainly on or before a day.
fn is_by(date: &PartialDate, day: &PartialDate) -> bool {
    !surely_before(day, &bounds(date)[1])
}

fn has_begun(fact: &Fact, day: &PartialDate) -> bool {
    is_by(&known_from(fact), day)
}

fn may_have_begun(fact: &Fact, day: &PartialDate) -> bool {
    !surely_before(day, &known_from(fact))
}

/// The fact that certainly held on a day, of a kind in which each fact ends the previous one.
pub(super) fn in_force<'a>(facts: &'a [Fact], kind: FactKind, day: &PartialDate) -> Option<&'a Fact> {
    let (position, fact) = valid(facts, kind).rfind(|(_, fact)| may_have_begun(fact, day))?;
    let next = valid(facts, kind).find(|(at, _)| *at > position && !homes::is_outdated(facts, *at));
    let agrees = |it: &Fact| it.nationalities == fact.nationalities && homes::continues(fact, it);
    let may_have_ended =
        next.is_some_and(|(_, next)| next.since.is_none() && !agrees(next)) && known_from(fact) != *day;
    (has_begun(fact, day) && !may_have_ended).then_some(fact)
}

/// The last residence, if the person had died by this day. An address that was observed later must have held at the death.
fn home_at_death<'a>(facts: &'a [Fact], day: &PartialDate) -> Option<&'a Fact> {
    let died = facts[last(facts, FactKind::Death)?].since?;
    let home = last(facts, FactKind::PermanentResidence)?;
    (is_by(&died, day) && facts[home].since.is_none() && !homes::is_outdated(facts, home))
        .then(|| &facts[home])
}

pub(super) fn physical_status(facts: &[Fact], day: &PartialDate) -> Option<PhysicalStatus> {
    let alive = PhysicalStatus { kind: PhysicalStatusKind::Alive.into(), since: None };
    let may_apply =
        |kind| valid(facts, kind).rfind(|(_, fact)| !begins_after(fact, day)).map(|(_, fact)| fact);
    let status = |fact: &Fact, kind: PhysicalStatusKind| {
        has_begun(fact, day).then(|| PhysicalStatus { kind: kind.into(), since: fact.since })
    };
    if let Some(death) = may_apply(FactKind::Death) {
        return status(death, PhysicalStatusKind::Deceased);
    }
    let open = valid(facts, FactKind::Missing).rfind(|(_, it)| it.ends.is_empty() && !begins_after(it, day));
    let Some(missing) = open.map(|(_, it)| it).or_else(|| may_apply(FactKind::Missing)) else {
        return Some(alive);
    };
    // The return of a missing person has no date.
    match missing.ends.first() {
        Some(returned) => is_by(&day_of(returned.recorded.as_ref()), day).then_some(alive),
        None => status(missing, PhysicalStatusKind::Missing),
    }
}

pub(super) fn marital_status(facts: &[Fact], day: &PartialDate) -> Option<MaritalStatus> {
    let stated = stated_status(facts);
    if let Some(stated) = stated.filter(|it| has_begun(it, day)) {
        return Some(stated.marital_status());
    }
    let marriages = || valid(facts, FactKind::Marriage);
    let ended =
        |marriage| end_of(facts, marriage).filter(|end| end.cause != EndCause::Death).and_then(|end| end.on);
    let latest =
        marriages().rfind(|(_, it)| may_have_begun(it, day) || ended(it).is_some_and(|on| is_by(&on, day)));
    let status = match latest {
        Some((_, marriage)) => status_by(facts, marriage, day)?,
        None => status_before_marriages(facts, day)?,
    };
    if status == MaritalStatus::Married
        && let Some((_, marriage)) = latest
        && let Some(end) = ended(marriage)
    {
        let denies = |it: &Fact| {
            is_listed(it)
                && it.marital_status() == MaritalStatus::DivorcedOrWidowed
                && revision(it) > revision(marriage)
                && surely_before(&known_from(it), &end)
        };
        return valid(facts, FactKind::MaritalStatus).all(|(_, it)| !denies(it)).then_some(status);
    }
    let next = marriages()
        .find(|(at, it)| latest.is_none_or(|(latest, _)| *at > latest) && !is_explained(facts, it));
    let may_have_changed = match next {
        Some((_, next)) => next.since.is_none(),
        None => stated.is_some_and(|it| it.marital_status() != status),
    };
    (!may_have_changed).then_some(status)
}

/// The status that a marriage gives on a day that does not precede it. A person who died married stays so.
pub(super) fn status_by(facts: &[Fact], marriage: &Fact, day: &PartialDate) -> Option<MaritalStatus> {
    let married = has_begun(marriage, day).then_some(MaritalStatus::Married);
    let Some(end) = end_of(facts, marriage).filter(|end| end.cause != EndCause::Death) else {
        return married;
    };
    let is_open = end.cause == EndCause::Remarriage;
    if !is_by(&end.on.unwrap_or(end.recorded_on), day) {
        return married.filter(|_| !is_open && end.on.is_some_and(|on| surely_before(day, &on)));
    }
    // If the spouse married again while this person was registered as dead, the later marriage stands: Law 52/2014/QH13, article 67.
    let was_dead = facts.iter().any(|fact| fact.kind() == FactKind::Death && fact.annulled.is_some());
    // Otherwise the spouse married again without a recorded divorce, and only a court can tell which marriage stands.
    Some(if is_open && !was_dead { MaritalStatus::Unknown } else { MaritalStatus::DivorcedOrWidowed })
}

/// The status on a day that precedes all known marriages. Somebody who has never married had not married before either.
fn status_before_marriages(facts: &[Fact], day: &PartialDate) -> Option<MaritalStatus> {
    let follows_marriage = |stated: &Fact| {
        let mut ends = valid(facts, FactKind::Marriage).filter_map(|(_, it)| end_of(facts, it));
        stated.marital_status() == MaritalStatus::DivorcedOrWidowed
            && ends.any(|end| end.is_before(&known_from(stated)))
    };
    let (_, stated) = valid(facts, FactKind::MaritalStatus).rfind(|(_, it)| !follows_marriage(it))?;
    (stated.marital_status() == MaritalStatus::NeverMarried || has_begun(stated, day))
        .then(|| stated.marital_status())
}

/// Whether a marriage is only a list's word "married", and the event that the list meant has arrived since.
fn is_explained(facts: &[Fact], marriage: &Fact) -> bool {
    let explains = |it: &Fact| {
        it.since.is_some()
            && has_begun(it, &known_from(marriage))
            && revision(it).max(merged_at(it)) > revision(marriage)
    };
    is_listed(marriage)
        && marriage.relative.is_none()
        && valid(facts, FactKind::Marriage).any(|(_, it)| explains(it))
}

/// The last stated marital status, unless a marriage has been recorded or ended since, or an event contradicts it.
pub(super) fn stated_status(facts: &[Fact]) -> Option<&Fact> {
    let stated = &facts[last(facts, FactKind::MaritalStatus)?];
    let contradicts = |it: &Fact| {
        (it.other_uid != 0 && end_of(facts, it).is_none())
            || (stated.marital_status() == MaritalStatus::NeverMarried && write_of(it) == WriteKind::Marriage)
    };
    let is_contradicted = valid(facts, FactKind::Marriage).any(|(_, it)| contradicts(it));
    (!is_contradicted && revision(stated) >= last_marriage_change(facts)).then_some(stated)
}

/// The last revision that recorded or ended a marriage, other than by the person's own death.
pub(super) fn last_marriage_change(facts: &[Fact]) -> u64 {
    let change = |marriage: &Fact| {
        let end = end_of(facts, marriage).filter(|end| end.cause != EndCause::Death);
        revision(marriage).max(merged_at(marriage)).max(end.map_or(0, |end| end.revision))
    };
    valid(facts, FactKind::Marriage).map(|(_, marriage)| change(marriage)).max().unwrap_or(0)
}
