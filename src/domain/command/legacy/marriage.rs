//! Marriages and divorces, judged by the present state of the records.

use std::cmp::Ordering;

use dancu_messages::{Text, api};
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Divorce, Doubt, ErrorReason, Gender, MaritalStatus, Marriage, PartialDate, Person, PersonField,
    RelatedPerson, RelationKind,
};

use super::history::{ended_marriages, wedding};
use crate::command::drafts::Drafts;
use crate::command::links::{date_marriage, is_link, link, linked, relation, remove};
use crate::command::marriage::{check_marriage_age, marriage_age, younger};
use crate::command::{Step, Stop, View, checks, household, spouse};
use crate::date::{self, surely_before};
use crate::level::{CHANGES, MARRIAGE_DAYS, VERSION_4};

/// Records a marriage. The second person need not be registered. Recording the same marriage with another date corrects the date.
pub(in crate::command) fn marriage<V: View>(people: &mut Drafts<'_, V>, marriage: &Marriage) -> Step<V> {
    people.not_in_future(marriage.on.as_ref(), "marriage.on")?;
    let on = marriage.on.unwrap_or_default();
    let one = people.name(marriage.one.as_ref(), "marriage.one", "marriage.one")?;
    if let Some(stated) = &marriage.unregistered {
        return unregistered(people, one, stated, &on);
    }
    let other = people.name(marriage.other.as_ref(), "marriage.other", "marriage.other")?;
    if one == other {
        return Stop::rejected(ErrorReason::FieldInvalid, "marriage.other", api::PERSON_NAMED_TWICE);
    }
    if linked(people.get(one), RelationKind::Spouse) == Some(other) {
        return correct_marriage_date(people, &[one, other], &on);
    }
    may_marry(people, one, Some(other), &on, "marriage.one")?;
    may_marry(people, other, Some(one), &on, "marriage.other")?;
    let genders = [people.get(one).gender(), people.get(other).gender()];
    if matches!(genders, [Gender::Male, Gender::Male] | [Gender::Female, Gender::Female]) {
        let detail = api::MARRIAGE_SAME_GENDER;
        return Stop::rejected(ErrorReason::EventConflict, "marriage.other", detail);
    }
    // If either spouse has died since, the marriage has already ended.
    let is_over = [one, other].iter().any(|uid| people.get(*uid).is_dead());
    if !is_over && has_ended(people, one, other, &on)? {
        people.doubts.push((Doubt::EndedMarriage, "marriage.on"));
    }
    warn_of_other_marriages(people, one, Some(other), &on, "marriage.one")?;
    warn_of_other_marriages(people, other, Some(one), &on, "marriage.other")?;
    let since = Some(on).filter(|_| people.stamp.counters.level >= MARRIAGE_DAYS);
    for (uid, spouse) in [(one, other), (other, one)] {
        let person = people.edit(uid);
        if is_over {
            mark_marriage_ended(person);
            continue;
        }
        remove(person, RelationKind::Spouse);
        link(person, RelationKind::Spouse, spouse);
        date_marriage(person, spouse, since);
        person.set_marital_status(MaritalStatus::Married);
    }
    Ok(())
}

/// Corrects the date of an existing marriage, and adds a new document to its sources. A less precise form of the stored date
/// changes nothing.
fn correct_marriage_date<V: View>(people: &mut Drafts<'_, V>, spouses: &[u64], on: &PartialDate) -> Step<V> {
    let level = people.stamp.counters.level;
    for &uid in spouses {
        let held = relation(people.get(uid), RelationKind::Spouse).and_then(|spouse| spouse.since);
        let document = people.source.map(|source| &source.document).filter(|document| !document.is_empty());
        let is_new_document = level >= VERSION_4
            && document
                .is_some_and(|new| people.get(uid).provenance.iter().all(|held| held.document != *new));
        if is_new_document {
            people.must_change(uid);
        }
        // Only a reader of whole records may see the sources.
        let reports_document = is_new_document && people.stamp.origin.licence.may_read_whole().is_ok();
        let is_redated = held.is_some_and(|held| date::compare(&held, on).0.is_ne());
        if (is_redated || reports_document) && people.may_warn(&[]) {
            people.doubts.push((Doubt::MarriageRecorded, "marriage.on"));
        }
        let is_known =
            held.is_some_and(|held| date::compare(&held, on) == (Ordering::Equal, date::precision(on)));
        if level < MARRIAGE_DAYS || is_known {
            continue;
        }
        check_marriage_age(people.get(uid), on, "marriage.on", level)?;
        let other = linked(people.get(uid), RelationKind::Spouse);
        warn_of_other_marriages(people, uid, other, on, "marriage.on")?;
        let relations = people.edit(uid).relations.iter_mut();
        relations.filter(|it| it.kind() == RelationKind::Spouse).for_each(|it| it.since = Some(*on));
    }
    Ok(())
}

/// Whether the two people had a marriage that ended after `on`. If so, the request most likely resends that marriage.
fn has_ended<V: View>(people: &Drafts<'_, V>, one: u64, other: u64, on: &PartialDate) -> Step<V, bool> {
    let parted = |uid: &u64| people.get(*uid).marital_status() == MaritalStatus::DivorcedOrWidowed;
    if people.stamp.counters.level < CHANGES || ![one, other].iter().all(parted) {
        return Ok(false);
    }
    let wedding = wedding(people.view, one, other)?.filter(|wedding| !wedding.annulled);
    Ok(wedding.is_some_and(|wedding| surely_before(on, &date::day_in_viet_nam(wedding.ended_ms))))
}

/// Warns if a person who marries `other` may still be married to somebody else, or may have been on that date.
fn warn_of_other_marriages<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    other: Option<u64>,
    on: &PartialDate,
    field: &'static str,
) -> Step<V> {
    // The warnings reveal the marital status, which no other rule for a marriage of two registered people reads.
    let may_know = people.stamp.origin.licence.may_read(&[PersonField::MaritalStatus], "").is_ok();
    if people.stamp.counters.level < VERSION_4 || !may_know {
        return Ok(());
    }
    let (person, other) = (people.get(uid), other.map(|other| people.get(other)));
    let is_unnamed =
        person.marital_status() == MaritalStatus::Married && relation(person, RelationKind::Spouse).is_none();
    if is_unnamed && !other.is_some_and(|other| spouse::confirms_marriage(other, person)) {
        people.doubts.push((Doubt::MarriedAlready, field));
    } else if was_married_after(people, person, other, on)? {
        people.doubts.push((Doubt::EarlierMarriage, field));
    }
    Ok(())
}

/// Whether a marriage to somebody else than `other` may have ended after `on`. The date of a divorce is not stored, so the day on
/// which the end was recorded counts, unless either spouse died before that day.
fn was_married_after<V: View>(
    people: &Drafts<'_, V>,
    person: &Person,
    other: Option<&Person>,
    on: &PartialDate,
) -> Step<V, bool> {
    let died = |it: &Person| it.physical_status.filter(|_| it.is_dead()).and_then(|status| status.since);
    let mut marriages = ended_marriages(people.view, person.uid)?;
    // An imported record may still state a spouse who has died.
    if let Some(stated) = relation(person, RelationKind::Spouse)
        && spouse::is_deceased(people, stated)?
    {
        marriages.push((Some(stated.clone()), people.stamp.counters.time_ms));
    }
    for (stated, ended_ms) in marriages {
        let former = stated.as_ref().map(|it| spouse::record_of(people, it)).transpose()?.flatten();
        let is_same = other.is_some_and(|other| match &former {
            Some(former) => former.uid == other.uid,
            None => stated.as_ref().is_some_and(|stated| spouse::names(stated, other)),
        });
        let ends = [Some(date::day_in_viet_nam(ended_ms)), died(person), former.as_ref().and_then(died)];
        if !is_same && ends.iter().flatten().all(|end| surely_before(on, end)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Records a marriage to somebody who is not registered.
fn unregistered<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    stated: &RelatedPerson,
    on: &PartialDate,
) -> Step<V> {
    let stated =
        RelatedPerson { kind: RelationKind::Spouse.into(), person_uid: 0, since: None, ..stated.clone() };
    let held = relation(people.get(uid), RelationKind::Spouse).cloned();
    if held.is_some_and(|held| RelatedPerson { since: None, ..held } == stated) {
        return correct_marriage_date(people, &[uid], on);
    }
    may_marry(people, uid, None, on, "marriage.one")?;
    let counters = people.stamp.counters;
    let was_married = people.get(uid).marital_status() == MaritalStatus::DivorcedOrWidowed;
    let long_ago = surely_before(&date::years_after(on, 1), &date::day_of(counters.time_ms));
    if counters.level >= CHANGES && was_married && long_ago {
        people.doubts.push((Doubt::EndedMarriage, "marriage.unregistered"));
    } else {
        warn_of_other_marriages(people, uid, None, on, "marriage.one")?;
    }
    let person = people.edit(uid);
    if person.is_dead() {
        mark_marriage_ended(person);
        return Ok(());
    }
    let since = Some(*on).filter(|_| counters.level >= MARRIAGE_DAYS);
    remove(person, RelationKind::Spouse);
    person.relations.push(RelatedPerson { since, ..stated });
    person.set_marital_status(MaritalStatus::Married);
    Ok(())
}

/// Records a divorce. The request must identify both spouses if they are linked. It may omit a spouse who is only stated by a
/// document, or not at all. From [`VERSION_4`] on, it may also identify a spouse whom the records allow but do not lead to.
pub(in crate::command) fn divorce<V: View>(people: &mut Drafts<'_, V>, divorce: &Divorce) -> Step<V> {
    people.not_in_future(divorce.on.as_ref(), "divorce.on")?;
    let one = people.name(divorce.one.as_ref(), "divorce.one", "divorce.one")?;
    let stated = relation(people.get(one), RelationKind::Spouse).cloned();
    let mut spouse = spouse::registered(people, people.get(one))?;
    let status_suffices = people.stamp.counters.level >= VERSION_4
        && people.get(one).marital_status() == MaritalStatus::Married;
    if stated.is_none() && spouse.is_none() && !status_suffices {
        return Stop::rejected(ErrorReason::EventConflict, "divorce.one", api::DIVORCE_NOT_MARRIED);
    }
    let other = match &divorce.other {
        // A spouse whose record is out of use is still a spouse.
        Some(key) => people.find(Some(key), "divorce.other", "divorce.other")?,
        None => 0,
    };
    if status_suffices && spouse.is_none() && other != 0 && spouse::may_be_couple(people, one, other)? {
        spouse = Some(other);
    }
    let may_be_left_out = stated.as_ref().is_none_or(|stated| !is_link(stated));
    if other != spouse.unwrap_or_default() && !(other == 0 && may_be_left_out) {
        let detail = api::DIVORCE_NOT_SPOUSE;
        return Stop::rejected(ErrorReason::EventConflict, "divorce.other", detail);
    }
    let since = stated.and_then(|stated| stated.since);
    // An imported marriage has no date.
    let is_too_young = |on: PartialDate| {
        let mut named = [one, other].into_iter().filter(|uid| *uid != 0).map(|uid| people.get(uid));
        named.any(|person| younger(person, marriage_age(person), &on))
    };
    if since.zip(divorce.on).is_some_and(|(since, on)| surely_before(&on, &since))
        || (people.may_warn(&[PersonField::BirthDate, PersonField::Gender])
            && divorce.on.is_some_and(is_too_young))
    {
        people.doubts.push((Doubt::EventDate, "divorce.on"));
    }
    mark_marriage_ended(people.edit(one));
    if let Some(spouse) = spouse {
        mark_marriage_ended(people.take(spouse, "divorce.other", "divorce.other")?);
        household::part(people, one, spouse);
    }
    Ok(())
}

/// Ends the marriage of a drafted person, if there is one, in both records.
pub(super) fn end<V: View>(people: &mut Drafts<'_, V>, uid: u64, field: &str) -> Step<V> {
    let spouse = spouse::registered(people, people.get(uid))?;
    if spouse.is_none() && relation(people.get(uid), RelationKind::Spouse).is_none() {
        return Ok(());
    }
    mark_marriage_ended(people.edit(uid));
    if let Some(spouse) = spouse {
        mark_marriage_ended(people.take(spouse, field, field)?);
    }
    Ok(())
}

fn mark_marriage_ended(person: &mut Person) {
    remove(person, RelationKind::Spouse);
    person.set_marital_status(MaritalStatus::DivorcedOrWidowed);
}

/// Checks that a person was alive on the date, is unmarried, and was not certainly too young. A spouse who is only stated by a
/// document does not prevent the marriage if that spouse is `other` or has died.
fn may_marry<V: View>(
    people: &Drafts<'_, V>,
    uid: u64,
    other: Option<u64>,
    on: &PartialDate,
    field: &str,
) -> Step<V> {
    let (person, level) = (people.get(uid), people.stamp.counters.level);
    let gone = person.physical_status.and_then(|status| status.since);
    // A marriage from before a death may be recorded after it.
    if level < CHANGES || !gone.is_some_and(|gone| surely_before(on, &gone)) {
        checks::alive(person, field)?;
    }
    let conflict = |detail: Text| Err(reject(ErrorReason::EventConflict, field, detail).into());
    if let Some(spouse) = relation(person, RelationKind::Spouse) {
        let is_same = |other: u64| spouse::names(spouse, people.get(other));
        let is_free = level >= CHANGES
            && !is_link(spouse)
            && (other.is_some_and(is_same) || spouse::is_deceased(people, spouse)?);
        if !is_free {
            return conflict(api::MARRIAGE_HAS_SPOUSE);
        }
    }
    Ok(check_marriage_age(person, on, field, level)?)
}
