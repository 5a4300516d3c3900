//! Checks that a person's permanent residences and death are in a possible order, whichever kind of write sets their dates.
//!
//! A contradiction raises the plausibility warning `EVENT_DATE` instead of a rejection, because the stored date may be the wrong
//! one: a move without a date counts from the day on which it was recorded.

use dancu_proto::registry::{
    Doubt, EndCause, Fact, FactEnd, FactKind, FactSource, PartialDate, Person, PersonField, RelatedPerson,
    RelationKind, WriteKind,
};

use super::age::{marriage_age, younger};
use super::{act, couple};
use crate::command::transaction::drafts::{Draft, Drafts};
use crate::command::transaction::links::{has_link, is_link, linked, relation};
use crate::command::view::{Step, View};
use crate::date::{surely_before, years_after};
use crate::facts;

/// Whether a write dates a birth after another event, a death before one, or the last move before the previous one. New records are
/// not checked.
pub(crate) fn is_broken<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V, bool> {
    let after = &draft.after;
    let Some(before) = draft.before().filter(|_| people.has_current_rules()) else { return Ok(false) };
    if before.birth_date != after.birth_date && contradicts_birth(people, after)? {
        return Ok(true);
    }
    let is_redated = before.permanent_residence_since != after.permanent_residence_since;
    if !is_redated && before.physical_status == after.physical_status {
        return Ok(false);
    }
    let all = people.facts(after.uid);
    // The event checks that itself.
    if people.kind != WriteKind::Death
        && before.physical_status != after.physical_status
        && let Some(died) = facts::last(&all, FactKind::Death).and_then(|death| all[death].since)
        && (has_married_after(&all, &died) || has_activity_after(people, after.uid, &died)?)
        && people.may_warn(&[PersonField::MaritalStatus, PersonField::PhysicalStatus])
    {
        return Ok(true);
    }
    let mut homes = facts::valid(&all, FactKind::PermanentResidence).map(|(_, home)| home).rev();
    let (Some(present), previous) = (homes.next(), homes.next()) else { return Ok(false) };
    let precedes =
        |one: &Fact, other: &Fact| one.since.is_some_and(|since| facts::begins_after(other, &since));
    let has_died_before =
        facts::last(&all, FactKind::Death).is_some_and(|death| precedes(&all[death], present));
    Ok((has_died_before && people.may_warn(&[PersonField::PermanentResidence, PersonField::PhysicalStatus]))
        || (is_redated
            && previous.is_some_and(|previous| precedes(present, previous))
            && people.may_warn(&[PersonField::PermanentResidence])))
}

/// Whether an event would have been rejected if the record had had its new birth date, as far as the writer may know that event.
fn contradicts_birth<V: View>(people: &Drafts<'_, V>, person: &Person) -> Step<V, bool> {
    let (born, permissions) = (person.birth_date.unwrap_or_default(), people.stamp.origin.permissions);
    if !people.may_warn(&[]) || !permissions.reads_history() || permissions.may_read_whole().is_err() {
        return Ok(false);
    }
    for kind in [RelationKind::Mother, RelationKind::Father] {
        let parent = people.record(linked(person, kind).unwrap_or_default())?;
        if parent.is_some_and(|parent| permissions.covers(&parent) && had_died_before(kind, &parent, &born)) {
            return Ok(true);
        }
    }
    let is_too_early = |fact: &Fact| match (facts::write_of(fact), fact.since) {
        (WriteKind::Marriage, Some(on)) => younger(person, marriage_age(person), &on),
        (WriteKind::Move | WriteKind::NationalityChange | WriteKind::Deregistration, Some(on)) => {
            surely_before(&on, &born)
        }
        _ => false,
    };
    Ok(people.facts(person.uid).iter().any(|fact| facts::is_valid(fact) && is_too_early(fact)))
}

/// Whether the mother had certainly died before a birth, or the father more than a year before it.
pub(crate) fn had_died_before(kind: RelationKind, parent: &Person, born: &PartialDate) -> bool {
    let died = parent.physical_status.filter(|_| parent.is_dead()).and_then(|status| status.since);
    died.is_some_and(|died| {
        surely_before(
            &PartialDate { year: died.year + u32::from(kind == RelationKind::Father), ..died },
            born,
        )
    })
}

/// Whether a correction gives a fact a content that an earlier correction of `old` has replaced.
fn undoes_correction<V: View>(people: &Drafts<'_, V>, old: &Fact, new: &Fact) -> bool {
    match old.undo.as_ref().map(|undo| &undo.superseded).filter(|it| !it.is_empty()) {
        Some(superseded) => act::is_documented_in(people, old) && superseded.contains(&facts::digest(new)),
        // Cluster version 5 stores only the document of the correction.
        None => {
            (old.since, facts::term(old)) != (new.since, facts::term(new))
                && old.corrected.is_some()
                && act::is_same_document(people, old.recorded.as_ref())
                && !act::is_same_document(people, old.corrected.as_ref())
        }
    }
}

/// The warning for an event that may come from an outdated list: it has been annulled or corrected, or the record has a newer value.
pub(crate) fn stale_event<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Option<Doubt> {
    let is_dated = people.event.is_some_and(|kind| kind.warnings.contains(&Doubt::AnnulledBefore));
    if !is_dated || !people.has_current_rules() {
        return None;
    }
    let (all, source) = (people.facts(draft.after.uid), people.fact_source());
    let is_new = |it: &Option<FactSource>| it.as_ref() == Some(&source);
    let has_document = |it: &Option<FactSource>| act::is_same_document(people, it.as_ref());

    for fact in &all {
        let divorce = fact.ends.iter().find(|end| couple::is_dissolution(end) && is_new(&end.recorded));
        let is_same_divorce = |old: &FactEnd| {
            old.annulled.is_some()
                && has_document(&old.recorded)
                && divorce.is_some_and(|new| new.on == old.on)
        };
        let is_same_fact = |old: &Fact| {
            old.annulled.is_some()
                && has_document(&old.recorded)
                && (old.kind, old.since, old.other_uid) == (fact.kind, fact.since, fact.other_uid)
        };
        if fact.ends.iter().any(is_same_divorce) || (is_new(&fact.recorded) && all.iter().any(is_same_fact)) {
            return Some(Doubt::AnnulledBefore);
        }
        let old = draft
            .row
            .iter()
            .flat_map(|row| &row.facts)
            .find(|old| (old.kind, old.number) == (fact.kind, fact.number));
        if is_new(&fact.corrected)
            && people.corrects == 0
            && old.is_some_and(|old| undoes_correction(people, old, fact))
        {
            return Some(Doubt::CorrectedBefore);
        }
        if divorce.is_some_and(|end| observation_of(&all, fact).is_some_and(|it| is_outdated(it, end.on)))
            && people.may_warn(&[PersonField::MaritalStatus])
        {
            return Some(Doubt::OlderThanRecord);
        }
    }
    replaces_newer_value(people, &all).then_some(Doubt::OlderThanRecord)
}

/// The undated marriage that a marriage is, or has replaced.
fn observation_of<'a>(all: &'a [Fact], marriage: &'a Fact) -> Option<&'a Fact> {
    let is_by_it = |end: &FactEnd| end.cause() == EndCause::Replaced && end.recorded == marriage.recorded;
    let replaced = all.iter().find(|it| it.kind == marriage.kind && it.ends.iter().any(is_by_it));
    replaced.or(Some(marriage).filter(|it| facts::revision(it) == 0)).filter(|it| it.since.is_none())
}

/// Like [`stale_event`], for an update that restores an annulled value, or one that a correction has replaced. It is only for a writer
/// who may read the past.
pub(crate) fn stale_update<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Option<Doubt> {
    use WriteKind::{AnnulDeath, AnnulFact, AnnulMarriage, Patch, Update};
    let (stored, permissions) = (&draft.row.as_ref()?.facts, people.stamp.origin.permissions);
    let is_annulled = |it: &Fact| {
        it.annulled.as_ref().is_some_and(|by| matches!(by.write(), AnnulDeath | AnnulFact | AnnulMarriage))
    };
    let is_corrected = |it: &Fact| it.undo.as_ref().is_some_and(|undo| !undo.superseded.is_empty());
    if !matches!(people.kind, Patch | Update)
        || !stored.iter().any(|it| is_annulled(it) || is_corrected(it))
        || !people.may_warn(&[])
        || !permissions.reads_history()
        || permissions.may_read_whole().is_err()
    {
        return None;
    }
    let source = Some(people.fact_source());
    people.facts(draft.after.uid).iter().find_map(|new| {
        let mut alike = stored.iter().filter(|old| old.kind == new.kind);
        if new.recorded == source {
            return alike.any(|old| is_annulled(old) && restates(new, old)).then_some(Doubt::AnnulledBefore);
        }
        let old = alike.find(|old| old.number == new.number && new.corrected == source)?;
        let digest = facts::digest(new);
        (digest != facts::digest(old) && old.undo.as_ref()?.superseded.contains(&digest))
            .then_some(Doubt::CorrectedBefore)
    })
}

/// Whether a fact that an update states says nothing that another fact of its kind does not.
fn restates(new: &Fact, old: &Fact) -> bool {
    let is_same_relative = |new: &RelatedPerson| {
        old.relative.as_ref().is_some_and(|old| {
            old.kind == new.kind
                && (old.name == new.name || (is_link(old) && old.kind() == RelationKind::Spouse))
        })
    };
    new.since.is_none_or(|since| old.since == Some(since))
        && new.relative.as_ref().is_none_or(is_same_relative)
        && facts::homes::share_address(new, old)
        && (&new.nationalities, new.marital_status) == (&old.nationalities, old.marital_status)
}

/// Whether the record still had an undated value more than a year after an event.
fn is_outdated(held: &Fact, on: Option<PartialDate>) -> bool {
    on.is_some_and(|on| surely_before(&years_after(&on, 1), &facts::known_from(held)))
}

/// Whether this write's event replaces such a residence or nationality.
fn replaces_newer_value<V: View>(people: &Drafts<'_, V>, all: &[Fact]) -> bool {
    let replaces_newer = |(kind, field)| {
        let mut newest = facts::valid(all, kind).map(|(_, fact)| fact).rev();
        let (Some(new), Some(held)) = (newest.next(), newest.next()) else { return false };
        let has_value = held.address.is_some() || !held.nationalities.is_empty();
        facts::revision(new) == people.stamp.revision
            && has_value
            && (held.nationalities != new.nationalities || !facts::homes::share_address(held, new))
            && held.since.is_none()
            && is_outdated(held, new.since)
            && people.may_warn(&[field])
    };
    let kinds = [
        (FactKind::PermanentResidence, PersonField::PermanentResidence),
        (FactKind::Nationality, PersonField::Nationalities),
    ];
    kinds.into_iter().any(replaces_newer)
}

/// Whether a person married or divorced after a day.
pub(crate) fn has_married_after(all: &[Fact], on: &PartialDate) -> bool {
    facts::valid(all, FactKind::Marriage).any(|(_, marriage)| {
        let divorced = facts::end_of(all, marriage).filter(|end| end.cause == EndCause::Divorce);
        facts::begins_after(marriage, on)
            || divorced.and_then(|end| end.on).is_some_and(|day| surely_before(on, &day))
    })
}

/// Whether something that happened on a day may have happened before the person's death, or the person is not dead.
pub(crate) fn precedes_death(person: &Person, day: &PartialDate) -> bool {
    let died = person.physical_status.and_then(|status| status.since);
    !person.is_dead() || died.is_some_and(|died| !surely_before(&died, day))
}

/// Whether the records show that the person married, had a child or was issued a document after `on`. Cards continue to be
/// issued until a death is reported, so a document counts only if it was issued more than a year later.
pub(crate) fn has_activity_after<V: View>(
    people: &Drafts<'_, V>,
    uid: u64,
    on: &PartialDate,
) -> Step<V, bool> {
    let person = people.get(uid);
    let married = relation(person, RelationKind::Spouse).and_then(|spouse| spouse.since);
    let next_year = years_after(on, 1);
    let mut issued = person.credentials.iter().filter_map(|paper| paper.issued_on);
    if married.is_some_and(|day| surely_before(on, &day)) || issued.any(|day| surely_before(&next_year, &day))
    {
        return Ok(true);
    }
    for link in person.relations.iter().filter(|it| is_link(it) && it.kind() == RelationKind::Child) {
        let child = people.record(link.person_uid)?.unwrap_or_default();
        // A father may die before the birth.
        let is_mother = has_link(&child, RelationKind::Mother, uid);
        let last = if is_mother { *on } else { next_year };
        if child.birth_date.is_some_and(|born| surely_before(&last, &born)) {
            return Ok(true);
        }
    }
    Ok(false)
}
