//! Checks who takes part in an event: that each name agrees with its number, and which [outsiders] the writer may name.

use std::cmp::Ordering;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::{
    Doubt, ErrorReason, Fact, FactSource, MatchStrength, Party, Person, PersonKey, Rejection, RelatedPerson,
    Write,
};

use super::book;
use crate::command::transaction::context::{Applied, WriteContext};
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Alias, Step, Stop, View, uid_of};
use crate::level::VERSION_7;
use crate::policy::outsiders;
use crate::policy::refusal::named;
use crate::{date, matching, text};

/// The outsiders whom a write may name only because of the writer's own act, each with the request field.
#[derive(Default)]
pub(crate) struct Strangers {
    /// The write must annul such an act. Each has a uid.
    of_annulment: Vec<(String, u64)>,
    /// The write must correct an entry of the writer's register book.
    of_entry: Vec<String>,
}

/// Compares the parties of a write with their records, and lets the write find the outsiders that it may name. This precedes all
/// other rules, so that a wrong name reveals nothing else. The result is for [`check_own_act`] and [`check_own_entry`].
pub(crate) fn admit<V: View>(people: &mut Drafts<'_, V>, write: &Write) -> Step<V, Strangers> {
    let permissions = people.stamp.origin.permissions;
    people.from_anywhere = outsiders::moves_in(write, permissions);
    let strangers = identify(people, write)?;
    if people.from_anywhere && permissions.is_limited_to_units() && people.has_current_rules() {
        check_backdating(people, write)?;
    }
    Ok(strangers)
}

fn identify<V: View>(people: &mut Drafts<'_, V>, write: &Write) -> Step<V, Strangers> {
    let (permissions, parties) = (people.stamp.origin.permissions, outsiders::parties(write));
    let may_be_own = outsiders::may_annul_for_outsider(write) && permissions.is_limited_to_units();
    if !people.has_current_rules() || (parties.is_empty() && !may_be_own) {
        return Ok(Strangers::default());
    }
    let mut found = Vec::new();
    for (field, key) in named(write) {
        found.push((lookup(people, &key, &field)?, field, key));
    }
    let home = match outsiders::event_of(write) {
        Some(Life::Birth(birth)) => birth.child.as_ref().and_then(|child| child.permanent_residence.as_ref()),
        _ => None,
    };
    let has_resident = home.is_some_and(|home| permissions.covers_address(home))
        || found.iter().filter_map(|(person, ..)| person.as_ref()).any(|it| permissions.covers(it));
    let mut strangers = Strangers::default();
    for (person, field, key) in found {
        let mut given = parties.iter().filter(|party| outsiders::is_key_of(&key, party)).peekable();
        let is_welcome = people.from_anywhere || (has_resident && outsiders::identifies(write, &key));
        let unknown = match given.peek() {
            None => api::PERSON_NOT_FOUND,
            Some(_) if is_welcome || !permissions.is_limited_to_units() => api::PARTY_NOT_FOUND,
            Some(_) => api::PARTY_NEEDS_RESIDENT,
        };
        let Some(person) = person else {
            return Stop::rejected(ErrorReason::PersonNotFound, &field, unknown);
        };
        permissions.check_consent_subject(person.uid, &field)?;
        match (permissions.covers(&person), given.all(|party| describes(party, &person))) {
            (true, true) => continue,
            (true, false) => return Stop::rejected(ErrorReason::EventConflict, &field, api::PARTY_DIFFERS),
            (false, true) if is_welcome => {}
            (false, true)
                if may_be_own && own_acts(people, &people.facts_of(person.uid)?).next().is_some() =>
            {
                strangers.of_annulment.push((field, person.uid));
            }
            (false, true)
                if outsiders::identifies(write, &key) && has_own_entry(people, write, person.uid)? =>
            {
                strangers.of_entry.push(field);
            }
            (false, _) => return Stop::rejected(ErrorReason::PersonNotFound, &field, unknown),
        }
        people.outsiders.push(person.uid);
    }
    Ok(strangers)
}

fn check_backdating<V: View>(people: &Drafts<'_, V>, write: &Write) -> Step<V> {
    let origin = people.stamp.origin;
    let confirmed: Vec<_> = origin.context.confirmed().collect();
    let Some(warning) = outsiders::backdated_move(write, people.stamp.counters.time_ms, &confirmed) else {
        return Ok(());
    };
    for (field, key) in named(write) {
        if lookup(people, &key, &field)?.is_some_and(|person| !origin.permissions.covers(&person)) {
            return Err(warning.into());
        }
    }
    Ok(())
}

/// Whether the writer's register book has an entry about a person that this write can correct.
fn has_own_entry<V: View>(people: &Drafts<'_, V>, write: &Write, uid: u64) -> Step<V, bool> {
    let kinds = outsiders::corrected_entries(write);
    if people.stamp.counters.level < VERSION_7 || kinds.is_empty() {
        return Ok(false);
    }
    let acts = book::acts_of(people.view, uid)?;
    Ok(acts.iter().any(|act| book::keeps(people.stamp, &act.agency_id) && kinds.contains(&act.kind())))
}

/// The record that a key leads to, wherever the person lives. A CMND number leads only to people whom the write may find anyway.
fn lookup<V: View>(people: &Drafts<'_, V>, key: &PersonKey, field: &str) -> Step<V, Option<Person>> {
    match people.find_row(Some(key), field) {
        Err(Stop::Rejected(why)) if why.reason() == ErrorReason::PersonNotFound => Ok(None),
        row => people.record(people.survivor(uid_of(&*row?))?),
    }
}

/// Whether a name and a birth date are a person's. Some scanners drop diacritics.
pub fn describes(party: &Party, person: &Person) -> bool {
    let dates = party.birth_date.zip(person.birth_date);
    dates.is_some_and(|(given, held)| {
        date::compare(&given, &held) == (Ordering::Equal, date::precision(&held))
    }) && matching::strength(&text::nfc_trimmed(&party.name), &person.full_name())
        != MatchStrength::Unspecified
}

/// The sources of the facts and ends that the writer has recorded, each with whether it is annulled.
fn own_acts<'f, V: View>(
    people: &Drafts<'_, V>,
    all: &'f [Fact],
) -> impl Iterator<Item = (&'f FactSource, bool)> {
    let ends = all.iter().flat_map(|fact| &fact.ends).map(|end| (&end.recorded, &end.annulled));
    let acts = all.iter().map(|fact| (&fact.recorded, &fact.annulled)).chain(ends);
    acts.filter_map(|(recorded, annulled)| Some((recorded.as_ref()?, annulled.is_some())))
        .filter(|(source, _)| super::act::is_by_writer(people, source))
}

/// Checks that an annulment about strangers has annulled an act of the writer, or repeats such an annulment.
pub(crate) fn check_own_act<V: View>(people: &Drafts<'_, V>, strangers: &Strangers) -> Step<V> {
    for (field, uid) in &strangers.of_annulment {
        let is_meant =
            |source: &FactSource| people.annuls.as_ref().is_none_or(|it| it.revision == source.revision);
        if !own_acts(people, &people.facts_of(*uid)?)
            .any(|(source, is_annulled)| is_annulled && is_meant(source))
        {
            return Stop::rejected(ErrorReason::EventConflict, field, api::ANNUL_FACT_NOT_RECORDED);
        }
    }
    Ok(())
}

/// Checks that a correction about strangers has corrected an entry of the writer, or has changed nothing.
pub(crate) fn check_own_entry(
    stamp: &WriteContext<'_>,
    strangers: &Strangers,
    applied: &Applied,
) -> Result<(), Rejection> {
    match strangers.of_entry.first() {
        Some(field) if applied.written.changed && !book::has_noted(&applied.effects, stamp) => {
            Err(reject(ErrorReason::EventConflict, field, api::ENTRY_NOT_CORRECTED))
        }
        _ => Ok(()),
    }
}

/// Warns if a record has the number of a relative whom an event gives as unregistered. Anybody who writes may learn that a number
/// is taken.
pub(crate) fn warn_if_registered<V: View>(
    people: &mut Drafts<'_, V>,
    stated: &RelatedPerson,
    field: &'static str,
) -> Step<V> {
    let (view, old) = (people.view, Alias::OldId(stated.old_id_number.clone()));
    if (!stated.personal_id.is_empty()
        && view.personal_id(&stated.personal_id).map_err(Stop::View)?.is_some())
        || (!stated.old_id_number.is_empty() && !view.holders(&old, 1).map_err(Stop::View)?.is_empty())
    {
        people.doubts.push((Doubt::PartyRegistered, field));
    }
    Ok(())
}
