//! An *observation* is a value that an import or an update has stated. An event that agrees with one is not a repeat: it replaces the
//! observation, and has all the consequences that it would have had alone.

use dancu_proto::registry::{EndCause, Fact, FactKind, Move, Person, WriteKind};

use crate::command::transaction::drafts::Drafts;
use crate::command::view::View;
use crate::consistency::is_same_home;
use crate::date::{day_in_viet_nam, surely_before};
use crate::facts;

/// Whether a fact of a drafted person is an observation. An event from before cluster version 5 has left an opening fact too, but also
/// its document among the record's sources.
pub(crate) fn is_observation<V: View>(people: &Drafts<'_, V>, uid: u64, fact: &Fact) -> bool {
    let document = people.source.map(|source| &source.document).filter(|document| !document.is_empty());
    let is_resent = || people.get(uid).provenance.iter().any(|source| Some(&source.document) == document);
    matches!(facts::write_of(fact), WriteKind::Patch | WriteKind::Update)
        || (facts::revision(fact) == 0 && !is_resent())
}

/// Takes the observation at a position out of a drafted person's record, for the event to take its place.
pub(crate) fn replace<V: View>(people: &mut Drafts<'_, V>, uid: u64, position: usize) {
    people.change_facts(uid, |all, source| facts::end(&mut all[position], EndCause::Replaced, None, source));
}

/// The record that a permanent move starts from. If an update has already stated the new address, this is the record before it, so that
/// the person still leaves the former home and its household. The observation stays: it is true, whatever else arrives.
pub(crate) fn before_move<V: View>(people: &Drafts<'_, V>, uid: u64, change: &Move) -> Person {
    let mut person = people.get(uid).clone();
    let since = change.since.unwrap_or_else(|| day_in_viet_nam(people.stamp.counters.time_ms));
    let is_there = |address| change.to.as_ref().is_some_and(|to| is_same_home(address, to));
    if !person.permanent_residence.as_ref().is_some_and(is_there) {
        return person;
    }

    let all = people.facts(uid);
    let anticipates = |fact: &Fact| {
        facts::is_listed(fact)
            && fact
                .address
                .as_ref()
                .is_some_and(|address| change.to.as_ref().is_some_and(|to| is_same_home(address, to)))
            && !surely_before(&facts::known_from(fact), &since)
    };
    let former = facts::valid(&all, FactKind::PermanentResidence).rfind(|(_, fact)| !anticipates(fact));
    // An update that also gave a new household has said what the move did to it.
    if let Some((_, former)) =
        former.filter(|(_, former)| former.residence_file_no == person.residence_file_no)
    {
        person.permanent_residence.clone_from(&former.address);
    }
    person
}
