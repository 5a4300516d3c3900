//! Decides whether an event is a new act, repeats a recorded one, or corrects it. The first row that applies wins.
//!
//! | the event | is |
//! |---|---|
//! | names a fact in `Event.corrects` | a correction |
//! | has the content of a fact | a repeat |
//! | has the document of exactly one fact, and its date or its value | a correction |
//! | has no document, and differs from an adjoining fact only in its date | a correction |
//! | anything else | new |
//!
//! A document alone proves nothing, because each office numbers its own, and some clients send the name of a form. The facts of all
//! parties to an act have the revision that recorded it, also after a merge.

use dancu_messages::api;
use dancu_proto::registry::{Doubt, ErrorReason, Fact, FactKind, FactSource, WriteKind};

use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::date::{day_in_viet_nam, surely_before};
use crate::{facts, text};

/// How an event compares with a fact that it could be about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Likeness {
    Equal,
    /// Only the dates differ, and no other fact lies between them.
    Adjoining,
    /// They share the date or the value.
    Related,
    Other,
}

/// What an event is, with the position of its fact.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Act {
    /// `similar` is the position of a fact that the sender may have meant to correct.
    New {
        similar: Option<usize>,
    },
    Repeat(usize),
    Correction(usize),
}

impl Act {
    pub(crate) fn held(self) -> Option<usize> {
        match self {
            Self::New { .. } => None,
            Self::Repeat(position) | Self::Correction(position) => Some(position),
        }
    }

    /// Tells the sender how the event was understood, if they may have meant it otherwise and may know the past.
    pub(crate) fn notice<V: View>(self, people: &mut Drafts<'_, V>, field: &'static str) {
        let doubt = match self {
            Self::New { similar: Some(_) } => Doubt::SimilarAct,
            Self::Correction(_) if people.corrects == 0 => Doubt::ActCorrected,
            _ => return,
        };
        if people.may_warn(&[]) && people.stamp.origin.permissions.reads_history() {
            people.doubts.push((doubt, field));
        }
    }
}

/// Identifies the act of an event among the facts of one party. `compare` returns `None` for a fact that the event cannot be about.
pub(crate) fn identify<V: View>(
    people: &mut Drafts<'_, V>,
    (all, kind): (&[Fact], FactKind),
    compare: impl Fn(usize, &Fact) -> Option<Likeness>,
) -> Step<V, Act> {
    let candidates: Vec<_> =
        facts::valid(all, kind).filter_map(|(at, fact)| Some((at, compare(at, fact)?))).collect();
    if people.corrects != 0 {
        let is_named = |it: &Fact| {
            people.corrected_act.map_or(it.number == people.corrects, |act| facts::revision(it) == act)
        };
        let Some(&(position, _)) = candidates.iter().find(|(at, _)| is_named(&all[*at])) else {
            return Stop::rejected(ErrorReason::EventConflict, "corrects", api::CORRECTS_NO_SUCH_FACT);
        };
        people.corrected_act = Some(facts::revision(&all[position]));
        return Ok(Act::Correction(position));
    }
    let with = |likeness| candidates.iter().filter(move |(_, it)| *it == likeness).map(|(at, _)| *at);
    let documented: Vec<_> =
        candidates.iter().copied().filter(|(at, _)| is_documented_in(people, &all[*at])).collect();
    let act = match (with(Likeness::Equal).next_back(), &documented[..], with(Likeness::Adjoining).next()) {
        (Some(position), ..) => Act::Repeat(position),
        (_, &[(position, likeness)], _) if likeness != Likeness::Other => Act::Correction(position),
        (_, _, Some(position)) if !has_document(people) => Act::Correction(position),
        (_, &[(position, _)], None) => Act::New { similar: Some(position) },
        (.., similar) => Act::New { similar },
    };
    // A renewal of a stay undoes nothing, so `events::stay` checks those corrections itself.
    if let Act::Correction(position) = act
        && kind != FactKind::TemporaryResidence
    {
        may_correct(people, all[position].recorded.as_ref())?;
    }
    Ok(act)
}

/// Checks that a correction does not evade the approval of annulments. It can undo an act as they do.
pub(crate) fn may_correct<V: View>(people: &Drafts<'_, V>, recorded: Option<&FactSource>) -> Step<V> {
    if people.may_undo || recorded.is_none_or(|it| it.revision == 0 || is_by_writer(people, it)) {
        return Ok(());
    }
    Stop::rejected(ErrorReason::ApprovalRequired, "", api::WRITE_NEEDS_APPROVAL)
}

/// Checks a new residence or deregistration that is backdated to the first day of a recorded one. That one then holds on no day, as
/// if it were annulled.
pub(crate) fn check_displacement<V: View>(
    people: &Drafts<'_, V>,
    uid: u64,
    act: Act,
    all: &[Fact],
    new: &Fact,
) -> Step<V, Act> {
    let today = day_in_viet_nam(people.stamp.counters.time_ms);
    let is_backdated = act.held().is_none() && new.since.is_some_and(|since| surely_before(&since, &today));
    let is_displaced = |held: &Fact| {
        held.since == new.since
            && matches!(facts::write_of(held), WriteKind::Move | WriteKind::Deregistration)
            && !facts::stays::is_unconfirmed(held)
    };
    let Some((position, held)) =
        facts::valid(all, new.kind()).rfind(|(_, it)| is_backdated && is_displaced(it))
    else {
        return Ok(act);
    };
    may_correct(people, held.recorded.as_ref())?;
    Ok(if people.had_access(uid) { Act::New { similar: Some(position) } } else { act })
}

pub(crate) fn has_document<V: View>(people: &Drafts<'_, V>) -> bool {
    people.source.is_some_and(|source| !source.document.trim().is_empty())
}

/// Whether a source has the event's document, ignoring case, diacritics and spaces.
pub(crate) fn is_same_document<V: View>(people: &Drafts<'_, V>, held: Option<&FactSource>) -> bool {
    held.is_some_and(|held| has_this_document(people, &held.document))
}

/// Like [`is_same_document`], for the document alone.
pub(crate) fn has_this_document<V: View>(people: &Drafts<'_, V>, document: &str) -> bool {
    let letters = |document| text::plain(document).filter(|it| !it.is_whitespace());
    has_document(people) && people.source.is_some_and(|new| letters(&new.document).eq(letters(document)))
}

/// Whether an event of this kind with the same document has recorded or corrected a fact.
pub(crate) fn is_documented_in<V: View>(people: &Drafts<'_, V>, fact: &Fact) -> bool {
    // Another member's move corrects the household role in a residence.
    let is_own = fact.kind() != FactKind::PermanentResidence
        || fact.undo.as_ref().is_some_and(|it| it.former_role == fact.household_role);
    let corrected = fact.corrected.as_ref().filter(|it| is_own && it.write() == people.kind);
    is_same_document(people, fact.recorded.as_ref()) || is_same_document(people, corrected)
}

/// Whether the writer recorded a fact.
pub(crate) fn is_own<V: View>(people: &Drafts<'_, V>, fact: &Fact) -> bool {
    fact.recorded.as_ref().is_some_and(|it| is_by_writer(people, it))
}

/// Whether a source is the writer, or an agency that the writer succeeds.
pub(crate) fn is_by_writer<V: View>(people: &Drafts<'_, V>, source: &FactSource) -> bool {
    let origin = &people.stamp.origin;
    source.agency_id == origin.context.agency_id || origin.permissions.succeeds(&source.agency_id)
}

/// Stores the fact of an act among those of a drafted person, and returns its position. A fact that is there already gets the
/// date, address, household and nationalities of `new`.
pub(crate) fn store<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    act: Act,
    new: Fact,
    field: &'static str,
) -> usize {
    let position = people.change_facts(uid, |all, source| {
        let Some(position) = act.held() else { return facts::record(all, new, source) };
        let is_redated = all[position].since != new.since;
        facts::correct(&mut all[position], source, |it| {
            (it.since, it.address, it.nationalities) = (new.since, new.address, new.nationalities);
            (it.residence_file_no, it.household_role) = (new.residence_file_no, new.household_role);
        });
        if is_redated { facts::reorder(all, position) } else { position }
    });
    if act.held().is_some_and(|held| held != position) && people.may_warn(&[]) {
        people.doubts.push((Doubt::EventDate, field));
    }
    position
}
