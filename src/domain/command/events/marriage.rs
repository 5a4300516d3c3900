//! Records a marriage (law 52/2014/QH13). It is compared with the periods of the other marriages of both spouses, so it may arrive
//! after a later marriage or a death.

use std::cmp::Ordering;

use dancu_messages::api;
use dancu_proto::registry::{
    Doubt, EndCause, ErrorReason, Fact, FactEnd, FactKind, Gender, HouseholdRole, MaritalStatus, Marriage,
    PartialDate, Person, PersonField, RelatedPerson, RelationKind, WriteKind,
};

use crate::command::rules::act::{self, Act, Likeness};
use crate::command::rules::age::check_marriage_age;
use crate::command::rules::observation;
use crate::command::rules::{checks, couple, parties, spouse};
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::links::is_link;
use crate::command::view::{Step, Stop, View};
use crate::date::surely_before;
use crate::matching::VIETNAMESE;
use crate::{date, facts, text};

const ON: &str = "marriage.on";

/// One of the people who marry, as seen from their own record.
struct Side {
    uid: u64,
    /// The other one.
    spouse: RelatedPerson,
    field: &'static str,
}

/// Records a marriage. The second person need not be registered.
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

/// The position of the marriage that the request repeats or corrects.
fn recorded<V: View>(people: &mut Drafts<'_, V>, side: &Side, on: &PartialDate) -> Step<V, Option<usize>> {
    let all = people.facts(side.uid);
    let mut likeness = vec![None; all.len()];
    for (position, held) in facts::valid(&all, FactKind::Marriage) {
        let is_same_spouse = match &held.relative {
            Some(link) if is_link(link) => people.survivor(link.person_uid)? == side.spouse.person_uid,
            stated => stated.as_ref() == Some(&side.spouse),
        };
        let is_open = facts::end_of(&all, held).is_none_or(|end| {
            end.on.map_or(end.cause == EndCause::Remarriage, |ended| surely_before(on, &ended))
        });
        // A couple may marry again on the day of their divorce. Only the certificate tells that from a repeat.
        let is_of_that_day = !is_open && held.since == Some(*on);
        if is_same_spouse && is_of_that_day && !act::has_document(people) && people.corrects == 0 {
            people.doubts.push((Doubt::EndedMarriage, ON));
        }
        let is_equal = held.since.map_or(is_open, |since| date::compare(&since, on).0.is_eq())
            && (is_open || (is_of_that_day && act::is_documented_in(people, held)));
        likeness[position] = match (is_same_spouse, is_equal, is_open) {
            (true, true, _) => Some(Likeness::Equal),
            (true, _, true) => Some(Likeness::Adjoining),
            (true, ..) => Some(Likeness::Other),
            // The description of a spouse who has no record can be corrected.
            (false, ..) if held.other_uid == 0 && !is_link(&side.spouse) => {
                Some(if is_equal { Likeness::Related } else { Likeness::Other })
            }
            (false, ..) => None,
        };
    }
    match act::identify(people, (&all, FactKind::Marriage), |at, _| likeness[at])? {
        Act::New { similar: Some(held) }
            if likeness[held] == Some(Likeness::Adjoining) && !facts::begins_after(&all[held], on) =>
        {
            Stop::rejected(ErrorReason::EventConflict, ON, api::MARRIAGE_OTHER_DOCUMENT)
        }
        // A spouse without a record, whom a list has named.
        Act::Repeat(held)
            if all[held].other_uid == 0
                && all[held].ends.is_empty()
                && observation::is_observation(people, side.uid, &all[held]) =>
        {
            observation::replace(people, side.uid, held);
            Ok(None)
        }
        act => Ok(act.held()),
    }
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
    if let [Side { spouse, .. }] = sides {
        parties::warn_if_registered(people, spouse, "marriage.unregistered")?;
        if spouse.personal_id.is_empty()
            && ["", VIETNAMESE].contains(&spouse.nationality.as_str())
            && people.may_warn(&[])
        {
            people.doubts.push((Doubt::CitizenUnregistered, "marriage.unregistered"));
        }
    }
    warn_if_spouse_of_head(people, sides);
    // A stated status tells of a marriage whose dates are unknown.
    let has_unknown_past = |side: &Side| {
        people.get(side.uid).marital_status() == MaritalStatus::DivorcedOrWidowed
            && facts::last(&people.facts(side.uid), FactKind::Marriage).is_none()
    };
    let is_long_ago = surely_before(&date::years_after(on, 1), &date::day_of(people.stamp.counters.time_ms));
    let may_know = people.stamp.origin.permissions.may_read(&[PersonField::MaritalStatus], "").is_ok();
    if is_long_ago && (may_know || sides.len() == 1) && sides.iter().all(has_unknown_past) {
        people
            .doubts
            .push((Doubt::EndedMarriage, if sides.len() == 1 { "marriage.unregistered" } else { ON }));
    }
    Ok(())
}

/// An imported record may show a marriage only by its role in the household.
fn warn_if_spouse_of_head<V: View>(people: &mut Drafts<'_, V>, sides: &[Side]) {
    use PersonField as F;
    let known =
        |uid| (uid != 0).then(|| people.get(uid)).filter(|it| people.stamp.origin.permissions.covers(it));
    let is_married = |side: &&Side| {
        let head = known(side.spouse.person_uid).filter(|it| it.household_role() == HouseholdRole::Head);
        known(side.uid).is_some_and(|it| {
            (it.household_role(), it.marital_status()) == (HouseholdRole::Spouse, MaritalStatus::Unspecified)
                && head.is_none_or(|head| head.residence_file_no != it.residence_file_no)
        })
    };
    if let Some(side) = sides.iter().find(is_married)
        && people.may_warn(&[F::HouseholdRole, F::ResidenceFileNo, F::MaritalStatus])
    {
        people.doubts.push((Doubt::MarriedAlready, side.field));
    }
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
        // The first document identifies the act from now on.
        people.change_facts(side.uid, |all, source| {
            let fact = &mut all[position];
            if [&fact.recorded, &fact.corrected].into_iter().flatten().all(|it| it.document.is_empty()) {
                fact.corrected = Some(source.clone());
            }
        });
    }
    // Only a reader of whole records may see the sources.
    let reports_document =
        is_new_document && people.corrects == 0 && people.stamp.origin.permissions.may_read_whole().is_ok();
    let is_redated = people.corrects == 0 && held.is_some_and(|held| date::compare(&held, on).0.is_ne());
    if is_redated
        && !act::has_document(people)
        && facts::end_of(&all, &all[position]).is_some_and(|end| end.cause == EndCause::Divorce)
    {
        people.doubts.push((Doubt::EndedMarriage, ON));
    } else if is_redated && *on == date::day_in_viet_nam(people.stamp.counters.time_ms) {
        // Today is the default of a form.
        people.doubts.push((Doubt::EventDate, ON));
    } else if (is_redated || reports_document) && people.may_warn(&[]) {
        people.doubts.push((Doubt::MarriageRecorded, ON));
    }
    if !is_link(&side.spouse) {
        if all[position].relative.as_ref() != Some(&side.spouse) {
            Act::Correction(position).notice(people, "marriage.unregistered");
        }
        people.change_facts(side.uid, |all, source| {
            facts::correct(&mut all[position], source, |it| it.relative = Some(side.spouse.clone()));
        });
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
    if overlaps || facts::end_of(&all, &all[position]).is_some_and(|end| end.is_before(on)) {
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
fn insert<V: View>(
    people: &mut Drafts<'_, V>,
    side: &Side,
    mut marriage: Fact,
    field: &'static str,
) -> Step<V> {
    let (on, all) = (marriage.since.unwrap_or_default(), people.facts(side.uid));
    let [previous, next] = facts::neighbors(&all, &marriage);
    // A marriage that is known only by its later divorce is this one, or else follows it.
    let is_divorced_later = |it: &Fact| {
        it.since.is_none() && lasted_beyond(&all, it, &on) && it.ends.iter().any(couple::is_dissolution)
    };
    let undated = facts::valid(&all, FactKind::Marriage)
        .find(|(at, it)| Some(*at) <= previous && is_divorced_later(it))
        .map(|(at, _)| at);
    let previous = undated.map_or(previous, |it| facts::last(&all[..it], FactKind::Marriage));
    let mut first = None;
    for (position, held) in
        facts::valid(&all, FactKind::Marriage).filter(|(at, _)| Some(*at) <= undated.or(previous))
    {
        if people.survivor(held.other_uid)? == side.spouse.person_uid {
            first = Some(position);
        }
    }
    if let Some(position) = previous {
        end_previous(people, side, position, on)?;
    }
    check_marriage_age(people.get(side.uid), &on, field, people.stamp.counters.level)?;
    people.change_facts(side.uid, |all, source| {
        // The divorce may have arrived first, and has then ended an earlier marriage of the couple, or one without a date.
        if let Some(first) = first {
            let is_later = |end: &mut FactEnd| {
                couple::is_dissolution(end)
                    && end.annulled.is_none()
                    && end.on.is_some_and(|day| surely_before(&on, &day))
            };
            marriage.ends = all[first].ends.extract_if(.., is_later).collect();
            if undated == Some(first) {
                facts::end(&mut all[first], EndCause::Replaced, None, source);
            }
        }
        facts::record_at(all, undated.or(next).unwrap_or(all.len()), marriage, source);
    });
    Ok(())
}

/// Checks that the marriage at a position had ended by the day of the next one, and records the end that the next one implies.
fn end_previous<V: View>(
    people: &mut Drafts<'_, V>,
    side: &Side,
    position: usize,
    on: PartialDate,
) -> Step<V> {
    let (all, field) = (people.facts(side.uid), side.field);
    let end = facts::end_of(&all, &all[position]);
    let implied = match end.map(|end| end.cause) {
        None | Some(EndCause::Death | EndCause::SpouseDeath) => {
            // A marriage that an import has dated is not replaced by a certificate of a later year.
            let is_later =
                all[position].since.is_some_and(|since| since.year < on.year) && act::has_document(people);
            implied_end(people, (side, &on), &all[position], end.is_none())?
                .filter(|(cause, _)| !is_later || *cause != EndCause::Replaced)
        }
        Some(_) => None,
    };
    match (implied, end) {
        (Some((_, Some(died))), _) if surely_before(&on, &died) => {
            return Stop::rejected(ErrorReason::EventConflict, field, api::MARRIAGE_OVERLAPS);
        }
        (Some((cause, ended)), _) => {
            if cause == EndCause::Replaced {
                check_replacement(people, &all[position], &on)?;
            }
            people.change_facts(side.uid, |all, source| facts::end(&mut all[position], cause, ended, source));
        }
        (None, None) => {
            return Stop::rejected(ErrorReason::EventConflict, field, api::MARRIAGE_HAS_SPOUSE);
        }
        (None, Some(end)) if end.cause == EndCause::Death || lasted_beyond(&all, &all[position], &on) => {
            return Stop::rejected(ErrorReason::EventConflict, field, api::MARRIAGE_OVERLAPS);
        }
        (None, Some(end)) if end.cause == EndCause::Remarriage && people.may_warn(&[]) => {
            people.doubts.push((Doubt::UnendedMarriage, field));
        }
        (None, Some(end))
            if end.on.is_none_or(|end| surely_before(&on, &end)) && end.cause != EndCause::Removed =>
        {
            people.doubts.push((Doubt::EarlierMarriage, field));
        }
        (None, Some(_)) => {}
    }
    Ok(())
}

/// Checks a marriage that takes the place of one without a link, which corrects it. The spouse may only be a namesake.
fn check_replacement<V: View>(people: &mut Drafts<'_, V>, held: &Fact, on: &PartialDate) -> Step<V> {
    if facts::write_of(held) == WriteKind::Marriage {
        act::may_correct(people, held.recorded.as_ref())?;
    }
    if let Some(since) = held.since.filter(|since| date::compare(since, on).0.is_ne() && people.may_warn(&[]))
    {
        people.doubts.push((Doubt::MarriageRecorded, ON));
        people.blocking.extend((since.year != on.year).then_some(Doubt::MarriageRecorded));
    }
    Ok(())
}

/// The end that a new marriage implies for a previous one without a link: the new one replaces it if it is to the same person or to
/// nobody named, and a spouse who is registered as dead has ended it.
fn implied_end<V: View>(
    people: &mut Drafts<'_, V>,
    (side, on): (&Side, &PartialDate),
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
        let may_know = people.stamp.origin.permissions.may_read(&[PersonField::MaritalStatus], "").is_ok();
        let before = |uid: u64| people.drafts()[&uid].before().unwrap_or(people.get(uid));
        if may_know && !other.is_some_and(|other| spouse::confirms_marriage(before(other), before(side.uid)))
        {
            people.doubts.push((Doubt::MarriedAlready, side.field));
            // A record that said "married" before the wedding meant another marriage.
            let is_another = !surely_before(on, &facts::known_from(previous));
            people.blocking.extend(is_another.then_some(Doubt::MarriedAlready));
        }
        return Ok(Some((EndCause::Replaced, None)));
    };
    let is_same_person = match other {
        Some(other) => spouse::names(stated, people.get(other)),
        // A list describes a spouse who has no record in less detail than a certificate.
        None => {
            observation::is_observation(people, side.uid, previous)
                && text::folded(&stated.name) == text::folded(&side.spouse.name)
                && [&String::new(), &side.spouse.personal_id].contains(&&stated.personal_id)
        }
    };
    if is_same_person {
        return Ok(Some((EndCause::Replaced, None)));
    }
    let deceased = spouse::record_of(people, stated)?.filter(Person::is_dead);
    Ok(deceased.map(|it| (EndCause::SpouseDeath, it.physical_status.and_then(|status| status.since))))
}
