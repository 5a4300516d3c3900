//! Makes the facts agree with a record that a write has edited directly. Applied to no facts, this yields the opening facts.
//!
//! | the record has | change |
//! |---|---|
//! | a new relative, home, stay or death | record |
//! | lost a relative or a stay, or is no longer missing | end; annul, if the write is an annulment or a merge |
//! | another date, spelling, household or nationality | correct |
//! | lost the death | annul |
//!
//! An undated address that its own agency replaces on the day on which it was recorded has no period, so it is corrected too.

use dancu_proto::registry::{
    EndCause, Fact, FactEnd, FactKind, FactSource, MaritalStatus, PartialDate, Person, PhysicalStatusKind,
    RelatedPerson, RelationKind, WriteKind,
};
use dancu_sha256::Sha256;
use prost::Message as _;

use super::period::{end_of, term};
use super::{Topic, homes, is_update, last, new, project, record_at, stays, timeline, valid};
use crate::consistency::{is_same_address, is_same_home};
use crate::units::Map;

/// The number of replaced contents that a fact remembers.
const SUPERSEDED: usize = 4;

/// Changes the facts so that they project to this record.
pub(crate) fn translate(facts: &mut Vec<Fact>, person: &Person, source: &FactSource) {
    Topic::ALL.into_iter().for_each(|topic| topic.translate(facts, person, source));
}

impl Topic {
    pub(super) fn translate(self, facts: &mut Vec<Fact>, person: &Person, source: &FactSource) {
        match self {
            Self::Life => life(facts, person, source),
            Self::Marriage => {
                relatives(facts, self, person, source);
                marital_status(facts, person, source);
            }
            Self::Parentage => relatives(facts, self, person, source),
            Self::Home => home(facts, person, source),
            Self::Stays => stays(facts, person, source),
            Self::Nationality => nationality(facts, person, source),
        }
    }
}

/// Edits a fact, and notes the correction if that changes it.
pub(crate) fn correct(fact: &mut Fact, source: &FactSource, edit: impl FnOnce(&mut Fact)) {
    let before = fact.clone();
    edit(fact);
    if *fact != before && fact.recorded.as_ref() != Some(source) && fact.corrected.as_ref() != Some(source) {
        fact.corrected = Some(source.clone());
        if [&before.recorded, &before.corrected].into_iter().flatten().any(|it| !it.document.is_empty()) {
            let superseded = &mut fact.undo.get_or_insert_default().superseded;
            superseded.insert(0, digest(&before));
            superseded.truncate(SUPERSEDED);
        }
        if fact.kind() == FactKind::PermanentResidence {
            fact.undo.get_or_insert_default().former_role = before.household_role;
        }
    }
}

/// A digest of the values of a fact that an event can correct.
pub(crate) fn digest(fact: &Fact) -> u64 {
    let Fact { since, address, residence_file_no, household_role, nationalities, .. } = fact.clone();
    let content = Fact {
        since,
        until: term(fact),
        address,
        residence_file_no,
        household_role,
        nationalities,
        ..Fact::default()
    };
    let hash = Sha256::new().chain_update(content.encode_to_vec()).finalize();
    hash[..8].iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// Records an end of a fact.
pub(crate) fn end(fact: &mut Fact, cause: EndCause, on: Option<PartialDate>, source: &FactSource) {
    fact.ends.push(FactEnd { cause: cause.into(), on, recorded: Some(source.clone()), annulled: None });
}

fn append(facts: &mut Vec<Fact>, fact: Fact, source: &FactSource) -> usize {
    record_at(facts, facts.len(), fact, source)
}

/// Ends or annuls a fact whose value the record has lost.
fn remove(fact: &mut Fact, cause: EndCause, source: &FactSource) {
    use WriteKind::{AnnulDeath, AnnulFact, AnnulMarriage, AnnulMerge, Merge};
    match source.write() {
        AnnulDeath | AnnulMarriage | AnnulMerge | AnnulFact | Merge if cause != EndCause::Replaced => {
            fact.annulled = Some(source.clone());
        }
        WriteKind::Adoption => end(fact, EndCause::Adoption, None, source),
        _ => end(fact, cause, None, source),
    }
}

fn life(facts: &mut Vec<Fact>, person: &Person, source: &FactSource) {
    let status = project::physical_status_in(person);
    if project::physical_status(facts) == status {
        return;
    }
    if !person.is_dead()
        && let Some(death) = last(facts, FactKind::Death)
    {
        facts[death].annulled = Some(source.clone());
    }
    let kind = match status.map(|status| status.kind()) {
        Some(PhysicalStatusKind::Deceased) => FactKind::Death,
        _ => FactKind::Missing,
    };
    let held = last(facts, kind).filter(|held| end_of(facts, &facts[*held]).is_none());
    match (held, status) {
        (Some(held), Some(status)) => correct(&mut facts[held], source, |fact| fact.since = status.since),
        (Some(held), None) => remove(&mut facts[held], EndCause::Removed, source),
        (None, Some(status)) => drop(append(facts, new(kind, status.since), source)),
        (None, None) => {}
    }
}

fn relatives(facts: &mut Vec<Fact>, topic: Topic, person: &Person, source: &FactSource) {
    let shown = facts.iter().enumerate().filter(|(_, fact)| Topic::of(fact) == topic);
    let shown: Vec<_> = shown.filter_map(|(at, fact)| Some((at, project::relative(facts, fact)?))).collect();
    let is_new = |it: &&RelatedPerson| {
        project::topic_of(it) == Some(topic) && shown.iter().all(|(_, held)| held != *it)
    };
    let mut added: Vec<_> = person.relations.iter().filter(is_new).collect();
    let stays_married = person.marital_status() == MaritalStatus::Married;
    for (position, lost) in shown.iter().filter(|(_, held)| !person.relations.contains(held)) {
        let fact = &mut facts[*position];
        let successor = added.iter().position(|it| it.kind == lost.kind);
        match successor {
            Some(it) if is_same_relative(lost, added[it], source) => {
                let relative = added.remove(it);
                correct(fact, source, |fact| set_relative(fact, relative));
            }
            Some(it) if lost.person_uid == 0 && added[it].person_uid != 0 => {
                remove(fact, EndCause::Replaced, source);
            }
            None if topic == Topic::Marriage && lost.person_uid == 0 && stays_married => {
                correct(fact, source, |fact| fact.relative = None);
            }
            _ => remove(fact, EndCause::Removed, source),
        }
    }
    for relative in added {
        let kind = if topic == Topic::Marriage { FactKind::Marriage } else { FactKind::Parentage };
        let mut fact = new(kind, None);
        set_relative(&mut fact, relative);
        if relative.kind() == RelationKind::SpouseUntilDeath {
            // Only the annulment of an old merge adds such a link. The marriage must not end the present one.
            end(
                &mut fact,
                if person.is_dead() { EndCause::Death } else { EndCause::SpouseDeath },
                None,
                source,
            );
            record_at(facts, 0, fact, source);
        } else if let Some(unnamed) = unnamed_marriage(facts).filter(|_| topic == Topic::Marriage) {
            correct(&mut facts[unnamed], source, |fact| set_relative(fact, relative));
        } else {
            append(facts, fact, source);
        }
    }
}

/// Whether two relations of one kind are versions of one fact.
fn is_same_relative(old: &RelatedPerson, new: &RelatedPerson, source: &FactSource) -> bool {
    match (old.person_uid, new.person_uid) {
        (0, 0) => old.kind() != RelationKind::Spouse || old.name == new.name || old.since == new.since,
        (0, _) | (_, 0) => false,
        (old, new) => old == new || matches!(source.write(), WriteKind::Merge | WriteKind::AnnulMerge),
    }
}

fn set_relative(fact: &mut Fact, relative: &RelatedPerson) {
    let mut relative = relative.clone();
    match relative.kind() {
        RelationKind::Spouse => fact.since = relative.since.take(),
        RelationKind::SpouseUntilDeath => relative.set_kind(RelationKind::Spouse),
        _ => {}
    }
    (fact.other_uid, fact.relative) = (relative.person_uid, Some(relative));
}

/// The marriage of a person who is married, but not to anybody whom the record names.
fn unnamed_marriage(facts: &[Fact]) -> Option<usize> {
    let is_unnamed = |it: &usize| facts[*it].relative.is_none() && facts[*it].other_uid == 0;
    last(facts, FactKind::Marriage).filter(is_unnamed).filter(|_| project::is_married(facts))
}

fn marital_status(facts: &mut Vec<Fact>, person: &Person, source: &FactSource) {
    let is_married = person.marital_status() == MaritalStatus::Married;
    if is_married && !project::is_married(facts) {
        append(facts, new(FactKind::Marriage, None), source);
    } else if !is_married && let Some(unnamed) = unnamed_marriage(facts) {
        remove(&mut facts[unnamed], EndCause::Removed, source);
    }
    if project::marital_status(facts) != person.marital_status() {
        let revision = source.revision.max(timeline::last_marriage_change(facts));
        let fact = Fact { marital_status: person.marital_status, ..new(FactKind::MaritalStatus, None) };
        append(facts, fact, &FactSource { revision, ..source.clone() });
    }
}

fn home(facts: &mut Vec<Fact>, person: &Person, source: &FactSource) {
    let (address, since) = (&person.permanent_residence, person.permanent_residence_since);
    let held = last(facts, FactKind::PermanentResidence);
    // Release 0.5.0 gave the record the date of the last fact, even if the one before had the same address.
    let is_redated =
        held.is_some_and(|held| facts[held].since != since) && homes::present_since(facts) != since;
    let kept = held.filter(|held| match (&facts[*held].address, address) {
        (None, None) => true,
        (Some(old), Some(new)) => {
            // The former commune stays true of its time, so the current one is a further observation.
            let is_renamed = !is_redated && is_update(source.write()) && Map::base().is_recoded(old, new);
            is_same_address(old, new) && !is_renamed && !(is_redated && source.write() == WriteKind::Move)
        }
        _ => false,
    });
    // A record that gives its home in other detail keeps the date of the move.
    let is_there = |held: usize| {
        facts[held].address.as_ref().zip(address.as_ref()).is_some_and(|(old, new)| is_same_home(old, new))
    };
    let since = since.filter(|_| is_redated || !held.is_some_and(is_there));
    let position = match (kept, held) {
        (Some(kept), _) => {
            if is_redated || facts[kept].address != *address {
                let first =
                    homes::at_present_address(facts).last().filter(|_| is_redated && address.is_some());
                first.into_iter().for_each(|first| correct(&mut facts[first], source, |it| it.since = since));
                correct(&mut facts[kept], source, |it| it.address.clone_from(address));
            }
            kept
        }
        (_, Some(held))
            if since.is_none()
                && address.is_some()
                && facts[held].address.is_some()
                && homes::is_replaced_by(&facts[held], source) =>
        {
            correct(&mut facts[held], source, |it| it.address.clone_from(address));
            held
        }
        (_, None) if address.is_none() && person.residence_file_no.is_empty() => return,
        _ => append(
            facts,
            Fact { address: address.clone(), ..new(FactKind::PermanentResidence, since) },
            source,
        ),
    };
    // The fact keeps the household in which the person lived until death.
    let (home, household) = (&mut facts[position], (&person.residence_file_no, person.household_role));
    if !person.is_dead() && (&home.residence_file_no, home.household_role) != household {
        correct(home, source, |it| {
            (it.residence_file_no, it.household_role) = (household.0.clone(), household.1);
        });
    }
}

/// Afterward, every stay has the period that the record states, even if the periods overlap.
fn stays(facts: &mut Vec<Fact>, person: &Person, source: &FactSource) {
    let stated = &person.temporary_residences;
    let shown = valid(facts, FactKind::TemporaryResidence)
        .filter_map(|(at, fact)| Some((at, stays::period(facts, fact)?)))
        .filter(|(at, stay)| stated.contains(stay) || !stays::is_archived(facts, &facts[*at]));
    let mut shown: Vec<_> = shown.collect();
    if shown.len() == stated.len() && stated.iter().all(|stay| shown.iter().any(|(_, held)| held == stay)) {
        return;
    }
    let held: Vec<_> = valid(facts, FactKind::TemporaryResidence)
        .filter(|(_, it)| !stays::is_archived(facts, it))
        .map(|(at, _)| at)
        .collect();
    let mut kept = Vec::new();
    for stay in stated {
        let is_free = |held: &_| *held == *stay || !stated.contains(held);
        let same = shown.iter().position(|(_, held)| held.address == stay.address && is_free(held));
        let position = match same {
            Some(same) => shown.remove(same).0,
            None => append(facts, new(FactKind::TemporaryResidence, None), source),
        };
        kept.push(position);
        facts[position].undo.iter_mut().for_each(|undo| undo.exclusive = false);
        facts[position].ends.retain(|end| end.cause() != EndCause::Succeeded);
        correct(&mut facts[position], source, |fact| {
            (fact.address, fact.since) = (stay.address.clone(), stay.since);
            stays::set_term(fact, stay.until, source);
        });
    }
    for position in held.into_iter().filter(|position| !kept.contains(position)) {
        if facts[position].ends.iter().all(|end| end.cause() != EndCause::Removed || end.annulled.is_some()) {
            remove(&mut facts[position], EndCause::Removed, source);
        }
    }
}

fn nationality(facts: &mut Vec<Fact>, person: &Person, source: &FactSource) {
    let edit = |fact: &mut Fact| fact.nationalities.clone_from(&person.nationalities);
    match last(facts, FactKind::Nationality) {
        Some(held) => correct(&mut facts[held], source, edit),
        None if person.nationalities.is_empty() => {}
        None => {
            let position = append(facts, new(FactKind::Nationality, None), source);
            edit(&mut facts[position]);
        }
    }
}
