//! Records a marriage (law 52/2014/QH13). It is compared with the periods of the other marriages of both spouses, so it may arrive
//! after a later marriage or a death.

use std::cmp::Ordering;

use dancu_messages::api;
use dancu_proto::registry::{
    Doubt, EndCause, ErrorReason, Fact, FactKind, Gender, MaritalStatus, Marriage, PartialDate, Person,
    PersonField, RelatedPerson, RelationKind,
};

use crate::command::rules::age::check_marriage_age;
use crate::command::rules::{checks, couple, spouse};
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::history::resolve_merges;
use crate::command::transaction::links::is_link;
use crate::command::view::{Step, Stop, View};
use crate::date::surely_before;
use crate::{date, facts};

const ON: &str = "marriage.on";

/// One of the people who marry, as seen from their own record.
struct Side {
    uid: u64,
    /// The other one.
    spouse: RelatedPerson,
    field: &'static str,
}

/// Records a marriage. The second person need not be registered. Recording the same marriage with another date corrects the date.
pub(crate) fn marriage<V: View>(people: &mut Drafts<'_, V>, marriage: &Marriage) -> Step<V> {
    people.not_in_future(marriage.on.as_ref(), ON)?;
    let (on, sides) = (marriage.on.unwrap_or_default(), sides(people, marriage)?);
    let mut held = Vec::new();
    for side in &sides {
        held.push(recorded(people, side, &on)?);
    }
    if held.iter().all(Option::is_none) {
        check_couple(people, &sides, &on)?;
    }
    for (side, held) in sides.iter().zip(held) {
        match held {
            Some(position) => redate(people, side, position, &on)?,
            None => {
                let (relative, other_uid) = (Some(side.spouse.clone()), side.spouse.person_uid);
                insert(
                    people,
                    side,
                    Fact { relative, other_uid, ..facts::new(FactKind::Marriage, Some(on)) },
                    side.field,
                )?;
            }
        }
    }
    for side in &sides {
        couple::settle(people, side.uid, side.field)?;
    }
    let (all, revision) = (people.facts(sides[0].uid), people.stamp.revision);
    let mut new = facts::valid(&all, FactKind::Marriage).filter(|(_, it)| facts::revision(it) == revision);
    if new.any(|(_, it)| facts::end_of(&all, it).is_some_and(|end| end.cause == EndCause::Remarriage)) {
        people.doubts.push((Doubt::UnendedMarriage, ON));
    }
    Ok(())
}

/// Drafts the registered people who marry.
fn sides<V: View>(people: &mut Drafts<'_, V>, marriage: &Marriage) -> Step<V, Vec<Side>> {
    let side = |uid, spouse: RelatedPerson, person_uid, field| Side {
        uid,
        spouse: RelatedPerson { kind: RelationKind::Spouse.into(), person_uid, since: None, ..spouse },
        field,
    };
    let one = people.name(marriage.one.as_ref(), "marriage.one", "marriage.one")?;
    if let Some(stated) = &marriage.unregistered {
        return Ok(vec![side(one, stated.clone(), 0, "marriage.one")]);
    }
    let other = people.name(marriage.other.as_ref(), "marriage.other", "marriage.other")?;
    if one == other {
        return Stop::rejected(ErrorReason::FieldInvalid, "marriage.other", api::PERSON_NAMED_TWICE);
    }
    let link = RelatedPerson::default;
    Ok(vec![side(one, link(), other, "marriage.one"), side(other, link(), one, "marriage.other")])
}

/// The position of the marriage that the request repeats: one to the same spouse that had not ended by that date.
fn recorded<V: View>(people: &Drafts<'_, V>, side: &Side, on: &PartialDate) -> Step<V, Option<usize>> {
    let all = people.facts(side.uid);
    for (position, held) in facts::valid(&all, FactKind::Marriage) {
        let is_same_spouse = match &held.relative {
            Some(link) if is_link(link) => {
                resolve_merges(people.view, link.person_uid)? == side.spouse.person_uid
            }
            stated => stated.as_ref() == Some(&side.spouse),
        };
        // A couple may marry again on the day of their divorce.
        let is_open = facts::end_of(&all, held).is_none_or(|end| match end.on {
            Some(ended) if end.cause == EndCause::Divorce => surely_before(on, &ended),
            ended => held.since == Some(*on) || ended.is_some_and(|ended| surely_before(on, &ended)),
        });
        if is_same_spouse && is_open {
            return Ok(Some(position));
        }
    }
    Ok(None)
}

/// Checks the people of a marriage that neither record has.
fn check_couple<V: View>(people: &mut Drafts<'_, V>, sides: &[Side], on: &PartialDate) -> Step<V> {
    for side in sides {
        let person = people.get(side.uid);
        if !person
            .physical_status
            .and_then(|status| status.since)
            .is_some_and(|gone| surely_before(on, &gone))
        {
            checks::alive(person, side.field)?;
        }
    }
    if let [one, other] = sides
        && people.get(one.uid).gender() == people.get(other.uid).gender()
        && matches!(people.get(one.uid).gender(), Gender::Male | Gender::Female)
    {
        return Stop::rejected(ErrorReason::EventConflict, other.field, api::MARRIAGE_SAME_GENDER);
    }
    // A stated status tells of a marriage whose dates are unknown.
    let has_unknown_past = |side: &Side| {
        people.get(side.uid).marital_status() == MaritalStatus::DivorcedOrWidowed
            && facts::last(&people.facts(side.uid), FactKind::Marriage).is_none()
    };
    let is_long_ago = surely_before(&date::years_after(on, 1), &date::day_of(people.stamp.counters.time_ms));
    let may_know = people.stamp.origin.licence.may_read(&[PersonField::MaritalStatus], "").is_ok();
    if is_long_ago && (may_know || sides.len() == 1) && sides.iter().all(has_unknown_past) {
        people
            .doubts
            .push((Doubt::EndedMarriage, if sides.len() == 1 { "marriage.unregistered" } else { ON }));
    }
    Ok(())
}

/// Corrects the date of a marriage, and adds a new document to the sources. A less precise form of the stored date changes nothing.
fn redate<V: View>(people: &mut Drafts<'_, V>, side: &Side, position: usize, on: &PartialDate) -> Step<V> {
    let all = people.facts(side.uid);
    let held = all[position].since;
    let document = people.source.map(|source| &source.document).filter(|document| !document.is_empty());
    let is_new_document =
        document.is_some_and(|new| people.get(side.uid).provenance.iter().all(|it| it.document != *new));
    if is_new_document {
        people.must_change(side.uid);
    }
    // Only a reader of whole records may see the sources.
    let reports_document = is_new_document && people.stamp.origin.licence.may_read_whole().is_ok();
    let is_redated = held.is_some_and(|held| date::compare(&held, on).0.is_ne());
    if is_redated && facts::end_of(&all, &all[position]).is_some_and(|end| end.cause == EndCause::Divorce) {
        people.doubts.push((Doubt::EndedMarriage, ON));
    } else if is_redated && *on == date::day_in_viet_nam(people.stamp.counters.time_ms) {
        // Today is the default of a form.
        people.doubts.push((Doubt::EventDate, ON));
    } else if (is_redated || reports_document) && people.may_warn(&[]) {
        people.doubts.push((Doubt::MarriageRecorded, ON));
    }
    if held.is_some_and(|held| date::compare(&held, on) == (Ordering::Equal, date::precision(on))) {
        return Ok(());
    }
    check_marriage_age(people.get(side.uid), on, ON, people.stamp.counters.level)?;
    let marriages = || facts::valid(&all, FactKind::Marriage);
    let previous = marriages().rfind(|(other, _)| *other < position).map(|(_, it)| it);
    let overlaps = previous.is_some_and(|it| facts::begins_after(it, on) || lasted_beyond(&all, it, on))
        || marriages()
            .any(|(other, it)| other > position && it.since.is_some_and(|since| surely_before(&since, on)));
    if overlaps {
        return Stop::rejected(ErrorReason::EventConflict, ON, api::MARRIAGE_OVERLAPS);
    }
    people.change_facts(side.uid, |all, source| {
        facts::correct(&mut all[position], source, |it| it.since = Some(*on));
    });
    Ok(())
}

/// Whether a marriage has a recorded end that is certainly after a day.
fn lasted_beyond(all: &[Fact], marriage: &Fact, day: &PartialDate) -> bool {
    let end = facts::end_of(all, marriage).filter(|end| end.cause != EndCause::Remarriage);
    end.and_then(|end| end.on).is_some_and(|end| surely_before(day, &end))
}

/// Adds a marriage to the facts of one side, provided that the previous one had ended.
fn insert<V: View>(people: &mut Drafts<'_, V>, side: &Side, marriage: Fact, field: &'static str) -> Step<V> {
    let (on, all) = (marriage.since.unwrap_or_default(), people.facts(side.uid));
    let [previous, _] = facts::neighbors(&all, FactKind::Marriage, Some(&on));
    if let Some(position) = previous {
        let end = facts::end_of(&all, &all[position]);
        let implied = match end.map(|end| end.cause) {
            None | Some(EndCause::Death | EndCause::SpouseDeath) => {
                implied_end(people, side, &all[position], end.is_none())?
            }
            Some(_) => None,
        };
        match (implied, end) {
            (Some((_, Some(died))), _) if surely_before(&on, &died) => {
                return Stop::rejected(ErrorReason::EventConflict, field, api::MARRIAGE_OVERLAPS);
            }
            (Some((cause, on)), _) => {
                people
                    .change_facts(side.uid, |all, source| facts::end(&mut all[position], cause, on, source));
            }
            (None, None) => {
                return Stop::rejected(ErrorReason::EventConflict, field, api::MARRIAGE_HAS_SPOUSE);
            }
            (None, Some(end)) if end.cause == EndCause::Death || lasted_beyond(&all, &all[position], &on) => {
                return Stop::rejected(ErrorReason::EventConflict, field, api::MARRIAGE_OVERLAPS);
            }
            (None, Some(end))
                if end.on.is_none_or(|end| surely_before(&on, &end)) && end.cause != EndCause::Removed =>
            {
                people.doubts.push((Doubt::EarlierMarriage, field));
            }
            (None, Some(_)) => {}
        }
    }
    check_marriage_age(people.get(side.uid), &on, field, people.stamp.counters.level)?;
    people.change_facts(side.uid, |all, source| facts::record(all, marriage, source));
    Ok(())
}

/// The end that a new marriage implies for a previous one without a link: the new one replaces it if it is to the same person or to
/// nobody named, and a spouse who is registered as dead has ended it.
fn implied_end<V: View>(
    people: &mut Drafts<'_, V>,
    side: &Side,
    previous: &Fact,
    is_open: bool,
) -> Step<V, Option<(EndCause, Option<PartialDate>)>> {
    let other = Some(side.spouse.person_uid).filter(|uid| *uid != 0);
    let is_paired = other == Some(previous.other_uid) && !previous.relative.as_ref().is_some_and(is_link);
    if previous.other_uid != 0 || !(is_open || people.get(side.uid).is_dead()) {
        return Ok(is_paired.then_some((EndCause::Replaced, None)));
    }
    let Some(stated) = &previous.relative else {
        // The warning reveals the marital status, which no other rule for a marriage of two registered people reads.
        let may_know = people.stamp.origin.licence.may_read(&[PersonField::MaritalStatus], "").is_ok();
        let before = |uid: u64| people.drafts()[&uid].before().unwrap_or(people.get(uid));
        if may_know && !other.is_some_and(|other| spouse::confirms_marriage(before(other), before(side.uid)))
        {
            people.doubts.push((Doubt::MarriedAlready, side.field));
        }
        return Ok(Some((EndCause::Replaced, None)));
    };
    if other.is_some_and(|other| spouse::names(stated, people.get(other))) {
        return Ok(Some((EndCause::Replaced, None)));
    }
    let deceased = spouse::record_of(people, stated)?.filter(Person::is_dead);
    Ok(deceased.map(|it| (EndCause::SpouseDeath, it.physical_status.and_then(|status| status.since))))
}
